/** Deploys small Compose projects through --url, on real daemons and this machine's Docker. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { CliIo } from "../../../../src/cli/io.ts";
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

const whyNot = whyNoCompose ?? whyNoBusyboxImage;
const image = `provision-test.invalid/deploy-compose:${process.pid}`;
const service = { image, network_mode: "none", command: ["sleep", "600"], stop_grace_period: "1s" };
let directory: string;
let cluster: RunningStandalone;

async function provision(words: string, given: Partial<CliIo> = {}) {
  const io = capturedIo({ cwd: directory, env: { HOME: directory, ...composeEnv }, ...given });
  const code = await runCommandLine([...words.split(" "), "--url", cluster.marathon.url], io);
  return { code, output: io.output() + io.errors() };
}

const write = (file: string, content: object | string) =>
  writeFileSync(join(directory, file), typeof content === "string" ? content : JSON.stringify(content));
const stored = async () => (await provision("app list")).output + (await provision("secret list")).output;

describe.skipIf(because(whyNot))("app deploy with a Compose file", () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "provision-deploy-compose-"));
    importBusybox(image);
    cluster = await runStandalone({
      workDir: join(directory, "state"),
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:2;mem:1024;ports:[27340-27349]",
      drainMs: 0,
      log: () => undefined,
    });
    write(".env", "TOKEN=first-token\n");
  });
  afterAll(async () => {
    await cluster?.stop({ keepTasks: false });
    removeImageAndContainers(image, join(directory, "state/agent"));
    rmSync(directory, { recursive: true, force: true });
  });

  test("all problems are reported together, and nothing is stored", async () => {
    const services = {
      a: { ...service, gpus: "all", stdin_open: true, env_file: ".env" },
      b: { ...service, "x-provision": { host: "a.test" } },
    };
    write("compose.yml", { name: "bad", services });
    const { code, output } = await provision("app deploy compose.yml");
    expect(code).toBe(1);
    for (const key of ["a.gpus", "a.stdin_open", "b.x-provision.host"])
      expect(output).toContain(`services.${key}:`);
    expect(await stored()).not.toContain("bad");
  });

  test("an override file that adds to the host names is refused before the build, with the fix", async () => {
    const web = { image, ports: ["3000"], deploy: { replicas: 0 }, "x-provision": { hosts: ["app.test"] } };
    const db = { ...web, ports: ["5432:5432"], "x-provision": {} };
    write("compose.yml", { name: "named", services: { web, db } });
    const first = await provision("app deploy compose.yml");
    expect(first).toMatchObject({
      code: 0,
      output: expect.stringMatching(/^note: services.db.ports: .*5432 stays/m),
    });
    const staging = "app deploy compose.yml staging.yml --project-name staging";
    write("staging.yml", "services: {web: {build: ., x-provision: {hosts: [staging.test]}}}");
    expect(await provision(staging)).toMatchObject({
      code: 1,
      output: expect.stringMatching(/app.test, which belongs to \/named\/web.*hosts: !override/s),
    });
    write("staging.yml", "services: {web: {x-provision: {hosts: !override [staging.test]}}}");
    expect(await provision(staging)).toMatchObject({ code: 0 });
    for (const id of ["/named", "/staging"])
      expect((await provision(`app destroy ${id} --group --force`)).code).toBe(0);
  });

  test("Marathon's rejection names the app, and no secret is stored", async () => {
    write("compose.yml", {
      name: "bad",
      services: { a: { ...service, env_file: ".env", secrets: ["key"] } },
      secrets: { key: { external: true } },
    });
    const { code, output } = await provision("app deploy compose.yml");
    expect([code, output]).toEqual([1, expect.stringMatching(/\/bad\/a: .*secret set bad\/key/)]);
    expect(await stored()).not.toContain("bad");
  });

  test("a build is rejected with --url, before anything is built", async () => {
    write("compose.yml", { name: "bad", services: { a: { build: "." } } });
    const { code, output } = await provision("app deploy compose.yml");
    expect([code, output]).toEqual([1, expect.stringContaining("-i INVENTORY")]);
  });

  test("a directory's override file, a profile and an env file apply", async () => {
    const command = ["sh", "-c", 'echo "$$A $$B"; exec sleep 600', "$TOKEN"];
    const services = {
      a: { ...service, command, environment: { A: "$TOKEN" } },
      b: { ...service, profiles: ["b"] },
    };
    write("compose.yml", { name: "shop", services });
    write("compose.override.yml", { services: { a: { environment: { B: "overridden" } } } });
    write("other.env", "TOKEN=other-token\n");
    const { code, output } = await provision("app deploy . --profile b --env-file other.env");
    expect([code, output]).toEqual([0, expect.stringMatching(/Done\.\nNo service publishes a port/)]);
    await expect
      .poll(async () => (await provision("app logs /shop/a")).output)
      .toContain("other-token overridden");
    expect(await stored()).toContain("/shop/b");
  });

  test("a dry run shows neither the old nor the new value of a variable used in a service's command", async () => {
    const { code, output } = await provision("app deploy . --profile b --dry-run");
    expect([code, output]).toEqual([0, expect.stringContaining("changes the value of TOKEN")]);
    expect(output).not.toMatch(/first-token|other-token/);
  });

  test("nothing changes if the user declines to destroy a deployed service whose Compose profile is no longer selected", async () => {
    const before = await stored();
    const { code, output } = await provision("app deploy .", {
      isTTY: true,
      canAsk: true,
      prompt: async () => "n",
    });
    expect([code, output]).toEqual([
      1,
      expect.stringContaining("destroys /shop/b, which the project does not list"),
    ]);
    expect(await stored()).toBe(before);
  });

  test("a failed migration prints its output, and the old instance keeps running", async () => {
    const tasks = async () => JSON.parse((await provision("app show /shop/a --json")).output).tasks;
    const [{ id }] = await tasks();
    const migrate = { ...service, restart: "no", command: ["sh", "-c", "echo no such table >&2; exit 3"] };
    const a = { depends_on: { migrate: { condition: "service_completed_successfully" } } };
    write("migrate.yml", { services: { a, migrate } });
    const { code, output } = await provision("app deploy . migrate.yml --profile b");
    expect([code, output]).toEqual([2, expect.stringMatching(/Failed: .*no such table/s)]);
    expect(await tasks()).toMatchObject([{ id }]);
  });

  test("renaming a volume warns that its data is not copied", async () => {
    const deployWith = (name: string) => {
      const a = { ...service, volumes: [`${name}:/data`], deploy: { replicas: 0 } };
      write("store.yml", { name: "store", services: { a }, volumes: { [name]: {} } });
      return provision("app deploy store.yml");
    };
    expect((await deployWith("uploads")).output).not.toContain("these volumes");
    expect((await deployWith("media")).output).toContain(
      "no service will mount these volumes any more: uploads. Their data is kept, but not copied to media.",
    );
  });

  test("replacing an app that came from an app file gets a warning", async () => {
    write("app.yml", { id: "/other/a", cmd: "true", instances: 0 });
    await provision("app deploy app.yml");
    const { output } = await provision("app deploy . --project-name other --dry-run");
    expect(output).toContain("replaces /other/a, which did not come from a Compose file");
  });
});
