/** `restartPolicy` and `runToCompletion` with real daemons, Docker and the command line. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { type RunningStandalone, runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { docker } from "../../support/containers.ts";
import { because } from "../../support/skip-reasons.ts";

describe.skipIf(because(whyNoBusyboxImage))("apps that may exit", () => {
  const image = `provision-test.invalid/restart-policy:${process.pid}`;
  const base = { cpus: 0.1, mem: 32, portDefinitions: [], container: { docker: { image } } };
  const server = {
    ...base,
    args: ["sh", "-c", "trap 'exit 0' TERM; trap : HUP; until [ -e /done ]; do sleep 0.2; done"],
    healthChecks: [{ protocol: "COMMAND", command: { value: "true" }, intervalSeconds: 1, delaySeconds: 0 }],
  };
  let workDir: string;
  let cluster: RunningStandalone;

  const start = async (): Promise<void> => {
    const ports = { master: 0, agent: 0, marathon: 0 };
    cluster = await runStandalone({
      workDir,
      ports,
      resources: "cpus:2;mem:1024",
      drainMs: 0,
      log: () => undefined,
    });
  };
  beforeAll(async () => {
    workDir = mkdtempSync(join(tmpdir(), "provision-restart-"));
    importBusybox(image);
    await start();
  });
  afterAll(async () => {
    await cluster.stop({ keepTasks: false });
    removeImageAndContainers(image, join(workDir, "agent"));
    rmSync(workDir, { recursive: true, force: true });
  });

  async function app(line: string, file: object = {}, code = 0): Promise<string> {
    const env = { HOME: workDir, PROVISION_MARATHON_URL: cluster.marathon.url };
    const io = capturedIo({ env, readStdin: async () => Buffer.from(JSON.stringify(file)) });
    expect(await runCommandLine(["app", ...line.split(" ")], io), io.output() + io.errors()).toBe(code);
    return io.output() + io.errors();
  }
  const show = async (id: string) => JSON.parse(await app(`show ${id} --json`));
  const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 60_000, interval: 250 });

  test("a server that exits with 0 is replaced after docker stop, but not when it exits by itself", async () => {
    const container = (): string => docker("ps", "-q", "--filter", `ancestor=${image}`).trim();
    await app("deploy -", { id: "db", ...server, restartPolicy: "on-failure" });
    const first = container();
    docker("stop", first);
    await eventually(container).not.toMatch(new RegExp(`^(${first})?$`));

    const second = container();
    await eventually(() => app("list")).toMatch(/\/db +running/);
    docker("kill", "-s", "HUP", second);
    docker("exec", second, "touch", "/done");
    await eventually(() => app("list")).toMatch(/\/db +completed +0\/1/);
    expect(container()).toBe("");
  });

  test("a service with a host path gets its files back after a crash and a reboot, until it is destroyed", async () => {
    const data = join(workDir, "data");
    mkdirSync(data);
    const owned = `label=provision.agent=${hostname()}:${join(workDir, "agent")}`;
    const containers = (...more: string[]): string =>
      docker("ps", "-q", "--filter=label=files", ...more).trim();
    const inside = (script: string): string => docker("exec", containers(), "sh", "-c", script);
    const listing =
      "cd /; find app bin/yes bin/vi -exec stat -c '%N %a %u %h' {} + 2>&1 | sort; cat app/file";
    const restart = async (cause: (container: string) => unknown): Promise<void> => {
      const [container, before] = [containers(), inside(listing)];
      await cause(container);
      await eventually(() => containers()).not.toMatch(new RegExp(`^(${container})?$`));
      expect(inside(listing)).toBe(before);
    };
    await app("deploy -", {
      id: "files/web",
      ...server,
      env: { PASSWORD: "not-for-images" },
      labels: { PROVISION_COMPOSE_SERVICE: "web" },
      container: {
        docker: { image, parameters: [{ key: "label", value: "files" }] },
        volumes: [{ containerPath: "/app/data", hostPath: data, mode: "RW" }],
      },
    });
    inside(
      `cd /app; echo invoice >file; ln file link; touch data/v "é$(printf %0120d 1)"; chown 3000000 . file data; rm /bin/yes`,
    );
    await restart((container) => docker("kill", container));

    inside("rm /bin/vi /app/link");
    await restart(async (container) => {
      await cluster.stop({ keepTasks: true });
      docker("kill", container);
      await start();
    });
    await eventually(() => containers("-a")).toBe(containers());
    const used = docker("inspect", "-f", "{{.Image}}", containers()).trim();
    expect(docker("image", "inspect", "-f", "{{len .RootFS.Layers}}", used).trim()).toBe("2");
    expect(docker("image", "inspect", used)).not.toContain("not-for-images");

    await eventually(() => app("list")).toMatch(/\/files\/web +running/);
    await app("destroy files/web --yes");
    await eventually(() => containers("-a") + docker("images", "-aq", "--filter", owned)).toBe("");
  });

  test("a migration runs once before the apps that depend on it, and they keep running if it fails", async () => {
    const shop = (cmd: string) => ({
      id: "shop",
      apps: [
        { id: "migrate", ...base, cmd, runToCompletion: true, restartPolicy: "never" },
        { id: "web", ...server, env: { RELEASE: cmd }, dependencies: ["/shop/migrate"] },
      ],
    });
    await app("deploy -", shop("echo tables created"));
    const [{ exitedTasks }, { tasks }] = [await show("shop/migrate"), await show("shop/web")];
    expect(exitedTasks).toMatchObject([{ state: "TASK_FINISHED" }]);
    expect(tasks[0].stagedAt >= exitedTasks[0].exitedAt).toBe(true);

    expect(await app("deploy -", shop("echo no such column >&2; exit 3"), 2)).toMatch(
      /status 3[\s\S]*no such column/,
    );
    await cluster.stop({ keepTasks: true });
    await start();
    await eventually(() => app("list")).toMatch(/\/shop\/web +running/);
    expect(await app("deploy -", shop("echo tables created"))).toContain("No changes");
    expect((await show("shop/migrate")).exitedTasks).toEqual(exitedTasks);
    expect((await show("shop/web")).tasks).toMatchObject([{ id: tasks[0].id }]);
    expect(await app("show shop/migrate")).toMatch(
      /^\/shop\/migrate completed[\s\S]*^completed: shop_migrate/m,
    );
    expect(await app("logs shop/migrate")).toContain("tables created");
  });
});
