/** The guards for a database, with a real Compose project on a standalone cluster. The tests build on each other. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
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

const image = `provision-test.invalid/guarded:${process.pid}`;
let directory: string;
let cluster: RunningStandalone;

/** Runs on a terminal if `answer` is given. */
async function provision(words: string, answer?: string) {
  const terminal = answer === undefined ? {} : { isTTY: true, canAsk: true, prompt: async () => answer };
  const io = capturedIo({ cwd: directory, env: { HOME: directory, ...composeEnv }, ...terminal });
  const code = await runCommandLine([...words.split(" "), "--url", cluster.marathon.url], io);
  return { code, output: io.output() + io.errors() };
}

function writeProject(password: string, more: object = {}): void {
  const common = {
    image,
    network_mode: "none",
    command: ["sleep", "600"],
    stop_grace_period: "1s",
    env_file: ".env",
  };
  const services = {
    db: { ...common, volumes: ["data:/var/lib/postgresql/data"], ...more },
    web: { ...common, volumes: ["uploads:/uploads"], deploy: { replicas: 2 } },
  };
  writeFileSync(
    join(directory, "compose.yml"),
    JSON.stringify({ name: "shop", services, volumes: { data: {}, uploads: {} } }),
  );
  writeFileSync(join(directory, ".env"), `POSTGRES_PASSWORD=${password}\n`);
}

const version = async (): Promise<string> =>
  JSON.parse((await provision("app show /shop/db --json")).output).version;

describe.skipIf(because(whyNoCompose ?? whyNoBusyboxImage))("a Compose project with a database", () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "provision-guarded-"));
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

  test("deploys without a warning", async () => {
    writeProject("first-password");
    expect(await provision("app deploy compose.yml")).toEqual({
      code: 0,
      output: expect.not.stringContaining("warning"),
    });
  });

  test.each([{ replicas: 2 }, { update_config: { order: "start-first" } }])(
    "deploy: %j is refused",
    async (deploy) => {
      const before = await version();
      writeProject("first-password", { deploy });
      const { code, output } = await provision("app deploy compose.yml");
      expect([code, output]).toEqual([
        1,
        expect.stringMatching(/PostgreSQL.*deploy\.(?:replicas|update_config)/s),
      ]);
      expect(await version()).toBe(before);
    },
  );

  test("a new password in .env is questioned before anything changes, and only for the database", async () => {
    const before = await version();
    writeProject("second-password");
    const { code, output } = await provision("app deploy compose.yml", "n");
    expect([code, output.match(/^warning: \S+ \S+ changed/gm)]).toEqual([
      1,
      ["warning: services.db.environment: POSTGRES_PASSWORD changed"],
    ]);
    expect(await version()).toBe(before);
  });

  test.each([
    ["a renamed volume", { volumes: ["/var/lib/postgresql/data"] }, "take this volume out of use: data"],
    ["a forgotten profile", { profiles: ["jobs"] }, "destroy /shop/db"],
  ])("without a terminal, %s is refused, and a dry run says so", async (_what, db, effect) => {
    const before = await version();
    writeProject("first-password", db);
    const refusal = expect.stringMatching(new RegExp(`it would .*${effect}.*add --yes`, "s"));
    expect(await provision("app deploy compose.yml --force")).toEqual({ code: 1, output: refusal });
    const note = expect.stringMatching(`a real run needs confirmation or --yes: .*${effect}`);
    expect(await provision("app deploy compose.yml --dry-run")).toEqual({ code: 0, output: note });
    expect(await version()).toBe(before);
  });

  test("a preview follows its branch without a question", async () => {
    expect(await provision("env set /previews/shop POSTGRES_PASSWORD=of-previews")).toMatchObject({
      code: 0,
    });
    writeProject("first-password");
    expect(await provision("app deploy compose.yml --preview a")).toMatchObject({ code: 0 });
    writeProject("first-password", { profiles: ["jobs"] });
    expect(await provision("app deploy compose.yml --preview a")).toEqual({
      code: 0,
      output: expect.stringContaining("destroys /previews/shop/a/db"),
    });
  });

  test("--force --allow-data-loss deploys two replicas, with one warning", async () => {
    writeProject("first-password", { deploy: { replicas: 2 } });
    expect((await provision("app deploy compose.yml --force --yes")).output).toContain("--allow-data-loss");
    const { code, output } = await provision("app deploy compose.yml --force --yes --allow-data-loss");
    expect([code, output.match(/warning: .*PostgreSQL/g)?.length]).toEqual([0, 1]);
  });
});
