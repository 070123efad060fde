/** Releases of a real Compose project on a standalone cluster. The tests build on each other. */
import { execFileSync } from "node:child_process";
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

const image = `provision-test.invalid/releases:${process.pid}`;
let directory: string;
let project: string;
let cluster: RunningStandalone;

async function provision(words: string) {
  const io = capturedIo({ cwd: project, env: { HOME: directory, ...composeEnv } });
  const code = await runCommandLine([...words.split(" "), "--url", cluster.marathon.url], io);
  return { code, output: io.output() + io.errors() };
}

const git = (...args: string[]): string =>
  execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
    cwd: project,
    encoding: "utf8",
  });

function writeProject(release: number, services: Record<string, object>): void {
  const common = {
    image,
    network_mode: "none",
    command: ["sleep", "600"],
    stop_grace_period: "1s",
    env_file: ".env",
  };
  const all = Object.entries(services).map(([name, more]) => [name, { ...common, ...more }]);
  writeFileSync(
    join(project, "compose.yml"),
    JSON.stringify({ name: "shop", services: Object.fromEntries(all) }),
  );
  writeFileSync(join(project, ".env"), `API_TOKEN=token-of-release-${release}\n`);
}

async function definitions(): Promise<unknown> {
  const apps: { id: string; secrets: object }[] = JSON.parse((await provision("app list --json")).output);
  return Object.fromEntries(apps.map(({ id, secrets }) => [id, secrets]));
}

describe.skipIf(because(whyNoCompose ?? whyNoBusyboxImage))("a Compose project with two releases", () => {
  let first: unknown;
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "provision-releases-"));
    project = join(directory, "shop");
    mkdirSync(project);
    importBusybox(image);
    cluster = await runStandalone({
      workDir: join(directory, "state"),
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:2;mem:1024;disk:100",
      drainMs: 0,
      log: () => undefined,
    });
  });
  afterAll(async () => {
    await cluster?.stop({ keepTasks: false });
    removeImageAndContainers(image, join(directory, "state/agent"));
    rmSync(directory, { recursive: true, force: true });
  });

  test("lists them with user, commit and changed services", async () => {
    writeProject(1, { web: {}, old: {} });
    for (const args of [
      ["init", "-q"],
      ["add", "."],
      ["commit", "-qm", "first"],
    ])
      git(...args);
    expect(await provision("app deploy compose.yml")).toMatchObject({ code: 0 });
    first = await definitions();
    writeProject(2, { web: {}, new: {} });
    expect(await provision("app deploy compose.yml --yes")).toMatchObject({ code: 0 });
    const commit = git("rev-parse", "HEAD").slice(0, 8);
    const rows = (await provision("app releases /shop")).output.trimEnd().split("\n");
    const [time, user] = [expect.stringMatching(/^20\S+Z$/), expect.stringMatching(/^\(\S+@\S+\)$/)];
    expect(rows.map((row) => row.split(/ {2,}/))).toEqual([
      ["RELEASE", "TIME", "USER", "COMMIT", "STATE", "CHANGED"],
      ["2", time, user, `${commit}-dirty`, "current", "new (added), old (removed), web"],
      ["1", time, user, commit, "superseded", "old (added), web (added)"],
    ]);
  });

  test("reports each service's project to Prometheus", async () => {
    const metrics = await (await fetch(`${cluster.marathon.url}/metrics/workloads`)).text();
    expect(metrics).toContain('marathon_app_project{app="/shop/web",project="/shop"} 1');
  });

  test("previews a rollback without changing anything or showing secrets", async () => {
    const { output } = await provision("app rollback /shop --dry-run");
    expect(output).toContain("Would roll back /shop to release 1, undoing release 2\n/shop/new: deleted");
    expect(output).not.toContain("token-of-release");
    expect(JSON.parse((await provision("app releases shop --json")).output)).toHaveLength(2);
  });

  test("rolls back as a whole", async () => {
    expect(await provision("app rollback /shop")).toEqual({
      code: 0,
      output: expect.stringContaining("Done."),
    });
    expect(await definitions()).toEqual(first);
  });

  test.each([
    ["app rollback /shop", "/shop has no earlier release"],
    ["app rollback /shop 9", "/shop has no release 9"],
    ["app rollback /shop latest", 'invalid release "latest"'],
    ["app releases /shop/web", "fix: provision app releases /shop\n"],
    ["app releases /other", "/other is not a Compose project"],
  ])("explains why %s fails", async (words, text) => {
    expect(await provision(words)).toEqual({ code: 1, output: expect.stringContaining(text) });
  });

  test("names the project's rollback when a deploy times out, and that rollback works", async () => {
    writeProject(1, { web: { deploy: { resources: { reservations: { cpus: "64" } } } }, old: {} });
    const { output } = await provision("app deploy compose.yml --timeout 1");
    expect(output).toContain("provision app rollback /shop --force");
    expect(await provision("app rollback /shop --force")).toEqual({
      code: 0,
      output: expect.stringContaining("to release 1, undoing release 4"),
    });
  });
});
