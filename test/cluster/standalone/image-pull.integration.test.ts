/** A tag that moves in a real registry on loopback. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { docker } from "../../support/containers.ts";
import { startRegistry, whyNoRegistry } from "../../support/loopback-registry.ts";
import { because } from "../../support/skip-reasons.ts";

const whyNot = whyNoRegistry ?? whyNoBusyboxImage;

test.skipIf(because(whyNot))(
  "only restart --pull picks up a new image pushed to the same tag, and a failed pull leaves the app running",
  async () => {
    const workDir = mkdtempSync(join(tmpdir(), "provision-pull-"));
    const registry = await startRegistry(workDir);
    const image = `${registry.address}/web:latest`;
    const [first, second] = [`${registry.address}/web:first`, `${registry.address}/web:second`];
    const cluster = await runStandalone({
      workDir,
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:2;mem:1024;disk:1024",
      drainMs: 0,
      log: () => undefined,
    });
    onTestFinished(async () => {
      await Promise.all([cluster.stop({ keepTasks: false }), registry.stop()]);
      for (const name of [image, first, second]) removeImageAndContainers(name, join(workDir, "agent"));
      rmSync(workDir, { recursive: true, force: true });
    });
    const definition = {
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
      const env = { HOME: workDir, PROVISION_MARATHON_URL: cluster.marathon.url };
      const io = capturedIo({ env, readStdin: async () => Buffer.from(JSON.stringify(definition)) });
      expect(await runCommandLine(["app", ...line.split(" ")], io), io.errors()).toBe(code);
      return io.output() + io.errors();
    }
    const tasks = async (): Promise<{ id: string; image: { id: string } }[]> =>
      JSON.parse(await app("show web --json")).tasks;
    const builds = async (): Promise<string[]> => (await tasks()).map((task) => task.image.id);
    const push = (): string => {
      importBusybox(image);
      docker("push", image);
      return docker("inspect", "-f", "{{.Id}}", image).trim();
    };

    const oldBuild = push();
    docker("tag", image, first);
    expect(await app("deploy -")).toMatch(/^warning: .*the tag latest/m);
    const newBuild = push();
    expect(newBuild).not.toBe(oldBuild);
    // The agent shares this Docker engine. It must not have the new build before it pulls.
    docker("rmi", image);
    docker("tag", first, image);
    expect(await app("deploy -")).toMatch(
      /^No changes to \/web.*\n.*provision app restart \/web --pull\nDone/,
    );
    expect(await builds()).toEqual([oldBuild]);

    definition.upgradeStrategy = { canary: { instances: 1 } };
    await app("deploy -");
    expect(await app("restart web --pull")).toContain("keep the new build");
    expect(await app("abort web")).toMatch(/^warning: agents that have pulled keep the new build/m);
    expect(await builds()).toEqual([oldBuild]);
    delete definition.upgradeStrategy;
    await app("deploy -");

    expect(await app("restart web --pull")).toMatch(/now on build sha256:\w{12} \(was sha256:\w{12}\)/);
    const running = await tasks();
    expect(await builds()).toEqual([newBuild]);

    await registry.stop();
    expect(await app("restart web --pull", 2)).toContain("docker pull");
    expect(await tasks()).toMatchObject(running.map(({ id, image }) => ({ id, image })));

    docker("tag", image, second);
    docker("tag", first, image);
    await app("scale web 2");
    expect(await app("show web")).toMatch(
      /^image: .*web:latest .*\noutdated: instances run different builds/m,
    );
  },
);
