/** A tag that moves in a real registry on loopback. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { composeEnv, whyNoCompose } from "../../support/compose.ts";
import { docker } from "../../support/containers.ts";
import { startRegistry, whyNoRegistry } from "../../support/loopback-registry.ts";
import { because } from "../../support/skip-reasons.ts";

const whyNot = whyNoCompose ?? whyNoRegistry ?? whyNoBusyboxImage;

test.skipIf(because(whyNot))(
  "a deploy pins a tag's build, the tag moves only on request, and a failed pull leaves the app running",
  async () => {
    const workDir = mkdtempSync(join(tmpdir(), "provision-pull-"));
    const registry = await startRegistry(workDir);
    const image = `${registry.address}/web:latest`;
    const made: string[] = [];
    const cluster = await runStandalone({
      workDir,
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:2;mem:1024;disk:1024",
      drainMs: 0,
      log: () => undefined,
    });
    onTestFinished(async () => {
      await Promise.all([cluster.stop({ keepTasks: false }), registry.stop()]);
      for (const name of made) removeImageAndContainers(name, join(workDir, "agent"));
      rmSync(workDir, { recursive: true, force: true });
    });
    const definition: Record<string, unknown> = {
      id: "web",
      cmd: "exec sleep 600",
      cpus: 0.1,
      portDefinitions: [],
      taskKillGracePeriodSeconds: 1,
      container: { docker: { image } },
      healthChecks: [
        { protocol: "COMMAND", command: { value: "true" }, intervalSeconds: 1, delaySeconds: 0 },
      ],
    };
    async function app(line: string, code = 0): Promise<string> {
      const env = { ...composeEnv, HOME: workDir, PROVISION_MARATHON_URL: cluster.marathon.url };
      const io = capturedIo({ env, readStdin: async () => Buffer.from(JSON.stringify(definition)) });
      expect(await runCommandLine(["app", ...line.split(" ")], io), io.errors()).toBe(code);
      return io.output() + io.errors();
    }
    const show = async (id: string) => JSON.parse(await app(`show ${id} --json`));
    const tasks = async (id = "web"): Promise<{ id: string; image: { id: string } }[]> =>
      (await show(id)).tasks;
    const builds = async (id = "web"): Promise<string[]> => (await tasks(id)).map((task) => task.image.id);
    const imageOf = async (id: string): Promise<string> => (await show(id)).container.docker.image;
    const api = (path: string, body?: object) =>
      fetch(`${cluster.marathon.url}/v2/apps/${path}`, {
        method: body === undefined ? "POST" : "PUT",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify(body ?? {}),
      });
    const settled = (id: string) =>
      expect.poll(async () => (await show(id)).deployments, { timeout: 60_000 }).toEqual([]);
    /** The agent shares this Docker engine, so its tag moves too. */
    const push = (): { id: string; pinned: string } => {
      importBusybox(image);
      const digest = /sha256:\w{64}/.exec(docker("push", image))?.[0];
      const id = docker("inspect", "-f", "{{.Id}}", image).trim();
      made.push(id);
      return { id, pinned: `${image}@${digest}` };
    };

    // An app without a pin, as the API and release 0.4.0 deploy it, gets the build that it runs.
    const first = push();
    expect((await api("web", definition)).status).toBe(201);
    await settled("web");
    const second = push();
    expect(await app("deploy - --dry-run")).toContain(`image: ${image} → ${first.pinned.slice(0, -52)}\n`);
    await app("deploy -");
    expect([await imageOf("web"), await builds()]).toEqual([first.pinned, [first.id]]);
    expect(await app("deploy -")).toMatch(
      /^No changes to \/web.*\n.*provision app restart \/web --pull\nDone/,
    );

    definition["upgradeStrategy"] = { canary: { instances: 1 } };
    await app("deploy -");
    expect(await app("restart web --pull")).not.toContain("warning");
    expect(await imageOf("web")).toBe(second.pinned);
    expect(await app("abort web")).not.toContain("warning");
    expect([await imageOf("web"), await builds()]).toEqual([first.pinned, [first.id]]);
    delete definition["upgradeStrategy"];
    await app("deploy -");
    expect(await app("restart web --pull")).toMatch(/now on build sha256:\w{12} \(was sha256:\w{12}\)/);
    expect(await builds()).toEqual([second.id]);
    await app("rollback web");
    expect(await builds()).toEqual([first.id]);

    const file = join(workDir, "compose.yml");
    const service = { image, command: "sleep 600", network_mode: "none", stop_grace_period: "1s" };
    const deployProject = (services: object, options = ""): Promise<string> => {
      writeFileSync(file, JSON.stringify({ name: "shop", services }));
      return app(`deploy ${file}${options}`);
    };
    await deployProject({ a: service });
    const third = push();
    expect(await deployProject({ a: service, b: service }, " --dry-run")).toContain("/shop/a: unchanged");
    expect(await builds("shop/a")).toEqual([second.id]);
    expect(await deployProject({ a: service }, " --pull")).not.toContain("not pulled again");
    expect(await builds("shop/a")).toEqual([third.id]);

    definition["container"] = { docker: { image, forcePullImage: true } };
    await app("deploy -");
    expect(await imageOf("web")).toBe(third.pinned);
    definition["container"] = { docker: { image } };
    await app("deploy -");

    await registry.stop();
    const running = await tasks();
    expect(await app("restart web --pull", 1)).toContain("docker pull");
    expect(await app("deploy - --pull", 1)).toContain("docker pull");
    expect(await app("deploy -")).toMatch(/^No changes/);
    expect(await deployProject({ a: service })).toMatch(/^No changes/);
    // The API's pull cannot wait for a digest, so it releases the bare tag.
    expect((await api("web/pull")).status).toBe(200);
    await settled("web");
    expect(await imageOf("web")).toBe(third.pinned);
    expect(await tasks()).toMatchObject(running.map(({ id, image }) => ({ id, image })));
  },
);
