/** Apps that share group volumes, with real daemons and Docker. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import type { VolumeJson } from "../../../src/scheduler/marathon/api/volumes-routes.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { docker } from "../../support/containers.ts";
import { because } from "../../support/skip-reasons.ts";

const waiting = { timeout: 90_000, interval: 200 };
const whyNot = whyNoBusyboxImage ?? (process.getuid?.() === 0 ? undefined : "it reads the volume as root");
const rolling = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };

test.skipIf(because(whyNot))("apps share a group volume, and its data outlives them", async () => {
  const workDir = mkdtempSync(join(tmpdir(), "provision-group-volumes-"));
  const image = `127.0.0.1:1/group-volumes-${randomUUID()}:1`;
  importBusybox(image);
  const ports = { master: 0, agent: 0, marathon: 0 };
  const cluster = await runStandalone({
    workDir,
    ports,
    resources: "cpus:2;mem:1024;disk:1024",
    drainMs: 0,
    log: () => {},
  });
  const containers = (...filters: string[]): string[] =>
    docker("ps", `--filter=ancestor=${image}`, "-q", ...filters)
      .split("\n")
      .filter(Boolean);
  onTestFinished(async () => {
    await cluster.stop({ keepTasks: false });
    removeImageAndContainers(image, join(workDir, "agent"));
    rmSync(workDir, { recursive: true, force: true });
  });
  const api = async <T>(method: string, path: string, json?: object): Promise<T> => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${cluster.marathon.url}/v2/${path}`, {
      method,
      headers,
      body: JSON.stringify(json),
    });
    const body = await response.json();
    expect(response.ok, JSON.stringify(body)).toBe(true);
    return body as T;
  };
  const volumes = async () => (await api<{ volumes: VolumeJson[] }>("GET", "volumes")).volumes;
  const deploy = (name: string, cmd: string, mount: object, more: object = {}) =>
    api("PUT", `apps/shop/${name}?force=true`, {
      cmd: `${cmd}; trap exit TERM; sleep 1000 & wait`,
      cpus: 0.1,
      mem: 32,
      container: {
        docker: { image, network: "NONE", parameters: [{ key: "label", value: `role=${name}` }] },
        volumes: [{ containerPath: "/data", groupVolume: { name: "files" }, ...mount }],
      },
      ...more,
    });
  const read = async (file: string): Promise<string> =>
    readFileSync(join((await volumes())[0]?.hostPath ?? "/nonexistent", file), "utf8");
  const reads = (file: string, text: string) => expect.poll(() => read(file), waiting).toBe(text);

  // The reader's image has nothing at /data, so the next app that has files at its mount point fills the volume.
  await deploy("reader", "touch /data/forbidden", { mode: "RO" });
  await expect.poll(() => containers("--filter=label=role=reader"), waiting).toHaveLength(1);
  await deploy("db", "echo db >>/bin/log", { containerPath: "/bin" });
  await reads("log", "db\n");
  const [reader = ""] = containers("--filter=label=role=reader");
  expect(
    docker("exec", reader, "sh", "-c", "cat /data/log; ls /data/busybox /data/forbidden 2>/dev/null; true"),
  ).toBe("db\n/data/busybox");

  const sub = { groupVolume: { name: "files", subPath: "a/b" } };
  await deploy("web", "echo web >>/data/log", sub, { instances: 2, upgradeStrategy: rolling });
  await reads("a/b/log", "web\nweb\n");

  // A container that the agent has lost track of is gone before the stop-first app starts again. Its siblings stay.
  const [first = ""] = containers("--filter=label=role=db");
  const label = /provision\.volume-user\.\w+/.exec(docker("inspect", "-f", "{{.Config.Labels}}", first))?.[0];
  execFileSync("docker", [
    "run",
    "-d",
    "--network=none",
    `--label=${label}`,
    "--label=role=lost",
    image,
    "sleep",
    "1000",
  ]);
  await api("POST", "apps/shop/db/restart?force=true");
  await reads("log", "db\ndb\n");
  expect([containers("--filter=label=role=lost"), containers().length]).toEqual([[], 4]);

  await api("DELETE", "groups/shop?force=true");
  await expect.poll(volumes, waiting).toMatchObject([{ state: "orphaned", group: "/shop", apps: [] }]);
  const [{ id, hostPath = "" } = expect.fail("no volume")] = await volumes();
  symlinkSync(workDir, join(hostPath, "away"));
  await deploy("bad", "true", { groupVolume: { name: "files", subPath: "away" } });
  await expect
    .poll(async () => JSON.stringify(await api("GET", "apps/shop/bad")), waiting)
    .toContain("it is a symlink");
  await deploy("renamed", "echo again >>/data/log", {});
  await reads("log", "db\ndb\nagain\n");

  await api("DELETE", "groups/shop?force=true");
  await expect.poll(volumes, waiting).toMatchObject([{ state: "orphaned" }]);
  await api("DELETE", `volumes/${encodeURIComponent(id)}`);
  await expect.poll(volumes, waiting).toEqual([]);
  expect(existsSync(hostPath)).toBe(false);
});
