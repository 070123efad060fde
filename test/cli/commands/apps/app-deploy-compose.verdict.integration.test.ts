/** Checks what deploy reports about broken and slow services, on real daemons and this machine's Docker. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { type RunningStandalone, runStandalone } from "../../../../src/cluster/standalone/standalone.ts";
import {
  importBusybox,
  removeImageAndContainers,
  whyNoBusyboxImage,
} from "../../../support/busybox-image.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { composeEnv, whyNoCompose } from "../../../support/compose.ts";
import { because } from "../../../support/skip-reasons.ts";

const image = `provision-test.invalid/deploy-verdict:${process.pid}`;
const timeout = 120_000;
let directory: string;
let cluster: RunningStandalone;

async function provision(...words: readonly string[]) {
  const io = capturedIo({ cwd: directory, env: { HOME: directory, ...composeEnv } });
  const code = await runCommandLine(words.toSpliced(2, 0, "--url", cluster.marathon.url), io);
  return { code, output: io.output() + io.errors() };
}

const service = (script: string, more: object = {}) => ({
  image,
  init: true,
  command: ["sh", "-c", script],
  stop_grace_period: "1s",
  ...more,
});

function deploy(name: string, services: object, ...options: readonly string[]) {
  writeFileSync(
    join(directory, `${name}.yml`),
    JSON.stringify({ name, services, secrets: { key: { file: "key" } } }),
  );
  return provision("app", "deploy", `${name}.yml`, ...options);
}

describe
  .skipIf(because(whyNoCompose ?? whyNoBusyboxImage))
  .concurrent("the verdict of app deploy", { timeout }, () => {
    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), "provision-deploy-verdict-"));
      importBusybox(image);
      cluster = await runStandalone({
        workDir: join(directory, "state"),
        ports: { master: 0, agent: 0, marathon: 0 },
        resources: "cpus:2;mem:1024;ports:[27860-27879]",
        drainMs: 0,
        log: () => undefined,
      });
      writeFileSync(join(directory, ".env"), "TOKEN=hidden-token\n");
      writeFileSync(join(directory, "key"), "hidden-key\n");
      mkdirSync(join(directory, "site"));
      writeFileSync(join(directory, "site/index.html"), "up");
    });
    afterAll(async () => {
      await cluster?.stop({ keepTasks: false });
      removeImageAndContainers(image, join(directory, "state/agent"));
      rmSync(directory, { recursive: true, force: true });
    });

    test("a stop-first update that does not open its published port is rolled back", async () => {
      const web = { ports: ["7004:80"], deploy: { update_config: { order: "stop-first" } } };
      const first = await deploy("update", { web: service("exec httpd -f", web) });
      expect([first.code, first.output]).toEqual([
        0,
        expect.not.stringContaining("warning: nothing listens"),
      ]);
      const broken = service("exec httpd -f -p 127.0.0.1:80", { ...web, "x-provision": { deadline: 20 } });
      const { code, output } = await deploy("update", { web: broken });
      expect([code, output]).toEqual([
        2,
        expect.stringMatching(/Failed: .*nothing listens on container port 80.*rolling back/),
      ]);
    });

    test("a first deploy warns if nothing listens, and the server's exit with 0 is reported", async ({
      expect,
    }) => {
      const web = service("until [ -e /tmp/quit ]; do sleep 1; done", { ports: ["7005:80"] });
      const { code, output } = await deploy("silent", { web });
      expect([code, output]).toEqual([
        0,
        expect.stringContaining("warning: nothing listens on container port 80 of /silent/web"),
      ]);
      expect(await provision("app", "exec", "/silent/web", "--", "touch", "/tmp/quit")).toMatchObject({
        code: 0,
      });
      await expect
        .poll(async () => (await provision("app", "show", "/silent/web")).output, { timeout })
        .toContain("/silent/web exited");
    });

    test("a service that crashes four times while its dependency starts is deployed", async () => {
      const volumes = [`${join(directory, "runs")}:/runs`];
      const store = service("until [ -e /runs/4 ]; do sleep 1; done; touch /runs/ready; exec httpd -f", {
        expose: ["80"],
        volumes,
      });
      const script =
        "[ -e /runs/ready ] && exec sleep 600; touch /runs/$$(($$(ls /runs | wc -l) + 1)); exit 1";
      const client = service(script, { depends_on: ["store"], volumes });
      const { code, output } = await deploy("slow", { store, client });
      expect([code, output]).toEqual([0, expect.stringContaining("Done.")]);
    });

    test("a failing health check's output is shown without the app's secrets", async () => {
      const healthcheck = { test: 'echo "token $$TOKEN key $$(cat /key)"; absent-tool', interval: "1s" };
      const web = service("exec sleep 600", {
        healthcheck,
        env_file: ".env",
        volumes: ["./site:/site:ro"],
        secrets: [{ source: "key", target: "/key" }],
        "x-provision": { deadline: 20 },
      });
      const { code, output } = await deploy("check", { web });
      expect(code).toBe(2);
      for (const text of [output, (await provision("app", "show", "/check/web")).output]) {
        expect(text).toMatch(/exited with status 127: .*absent-tool: not found/);
        expect(text).toContain("token ******** key ********");
      }
    });

    test("a pre-deploy cmd runs although the app sets an entrypoint", async () => {
      const container = { docker: { image, parameters: [{ key: "entrypoint", value: "/bin/true" }] } };
      const app = {
        id: "/migrated",
        cpus: 0.1,
        mem: 32,
        portDefinitions: [],
        container,
        preDeploy: { cmd: "exit 7" },
      };
      writeFileSync(join(directory, "app.json"), JSON.stringify(app));
      const { code, output } = await provision("app", "deploy", "app.json");
      expect([code, output]).toEqual([2, expect.stringContaining("exited with status 7")]);
    });
  });
