/**
 * The last release builds three masters and two agents with backups and monitoring, and deploys examples/compose. This
 * checkout upgrades the cluster under traffic, which moves the project to the routed network.
 */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { fetchText } from "../../src/cluster/rehearsal/fetch-text.ts";
import { containerName } from "../../src/cluster/rehearsal/hosts.ts";
import { lastRelease, prepareBaseline } from "../bench/baseline.ts";
import { composeEnv, whyNoCompose } from "../support/compose.ts";
import { startWebhook } from "../support/monitoring.ts";
import { changesOf, packageRoot } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { underRequests } from "../support/steady-requests.ts";
import { diagnosisOf } from "./faults.ts";
import {
  address,
  folder,
  hosts,
  inventories,
  inventoryArgs,
  masters,
  settling,
  siteRun,
  slaves,
  sshOutputLines,
  timed,
  useFiveHosts,
} from "./five-hosts.ts";
import { registry } from "./image-cluster.ts";

const servers = ["db", "nginx", "redis", "web", "worker"];
let release: string;
let webhook: Awaited<ReturnType<typeof startWebhook>>;
/** The ids of the texts whose upload was acknowledged. */
const acknowledged: number[] = [];

/** Runs a shell script in which ./provision is the version in `cwd`. */
const run = (script: string, cwd = packageRoot): Promise<string> =>
  runProgram("sh", ["-ec", script], {
    cwd,
    env: { ...commandEnvironment(process.env, inventories), ...composeEnv, REGISTRY: registry },
  }).catch((error) => {
    throw new Error(`${script}\n${error.output}`);
  });
const deploy = (cwd?: string) => run(`./provision app deploy ${folder}/project/compose.yml`, cwd);
const urlAt = (master: string, path: string) => `http://${address(master)}:8000${path}`;
const read = async (path: string) =>
  JSON.parse((await fetchText({ url: urlAt("master1", path), timeoutMs: 15_000 })).body);

async function addSettings(name: string, vars: object): Promise<void> {
  inventories.push(join(folder, `${name}.json`));
  await writeFile(inventories.at(-1), JSON.stringify({ all: { vars } }));
}

async function taskIds(): Promise<string[]> {
  const ids = [];
  for (const name of servers) {
    const { tasks } = JSON.parse(await run(`./provision app show /wordcount/${name} --json`));
    ids.push(...tasks.map(({ id }) => id));
  }
  return ids;
}

/** Uploads texts through every master during `work`. Each upload passes through all services and both volumes. */
async function underUploads(what: string, work: () => Promise<unknown>): Promise<void> {
  const uploads = masters.map((name) => ({
    url: urlAt(name, "/texts"),
    json: "one two three",
    expectedStatus: 201,
  }));
  const { responses, lost } = await underRequests(uploads, folder, () => timed(what, work));
  expect(lost).toEqual([]);
  acknowledged.push(...responses.map(({ body }) => JSON.parse(body).id));
  await expectAllTexts();
}

async function expectAllTexts(): Promise<void> {
  const rows = acknowledged.toSorted((one, other) => one - other).map((id) => ({ id, words: 3 }));
  await vi.waitFor(async () => expect(await read("/texts")).toEqual(rows), { timeout: 30_000 });
  for (const { id } of [rows[0], rows.at(-1)])
    expect(await read(`/texts/${id}`)).toEqual({ text: '"one two three"' });
}

async function expectRouted(): Promise<void> {
  for (const name of servers) {
    const { labels } = JSON.parse(await run(`./provision app show /wordcount/${name} --json`));
    expect(labels.PROVISION_SERVICE_NAMES).toBe(name);
  }
  const networks = await Promise.all(
    slaves.map((name) => sshOutputLines(name, "sudo docker ps --format '{{.Networks}}'")),
  );
  // The name of a routed network ends in an underscore.
  expect(
    new Set(
      networks
        .flat()
        .join(" ")
        .match(/_wordcount_?/g),
    ),
  ).toEqual(new Set(["_wordcount_"]));
}

useFiveHosts("upgrade-compose");
afterAll(() => webhook?.close());

describe.skipIf(because(whyNoCompose))("examples/compose on the last release", { concurrent: false }, () => {
  skipAfterFailure();

  beforeAll(async () => {
    release = await prepareBaseline(lastRelease);
    await hosts.add(["storage"]);
    const [route] = await sshOutputLines("master1", "ip route show default");
    webhook = await startWebhook(route.split(" ")[2]);
    await addSettings("backups-and-monitoring", {
      backup_repository: `sftp:ubuntu@${address("storage")}:/home/ubuntu/backups`,
      backup_password: "correct-horse-battery",
      backup_ssh_key: await readFile(hosts.privateKeyFile, "utf8"),
      monitoring_enabled: true,
      monitoring_webhook_url: `${webhook.url}/hook`,
      monitoring_heartbeat_url: `${webhook.url}/heartbeat`,
      // The hosts share this machine's disk, which may be nearly full.
      monitoring_alertmanager_config: {
        route: { routes: [{ matchers: ['device =~ "/dev/.*"'], receiver: "none" }] },
      },
    });
    await cp(join(release, "examples/compose"), join(folder, "project"), { recursive: true });
    await Promise.all([
      timed("first run", () => run("./provision run --plain", release)),
      run(`sh test/support/compose-images.sh ${registry}`),
    ]);
    const images = ["nginx:1.27", "postgres:17", "redis:7"].map((name) => `${registry}/${name}`).join(" ");
    for (const agent of slaves)
      await run(`docker save ${images} | docker exec -i ${containerName(hosts.id, agent)} docker load`);
    await deploy(release);
    await run(`sed -i 's/^  worker:$/&\\n    labels: {release: second}/' ${folder}/project/compose.yml`);
    await deploy(release);
    await underUploads("first backup", () => run("./provision backup --repository", release));
  });

  test("the upgrade moves the project, and loses no row and no request that needs no database", async () => {
    const pages = masters.map((name) => ({ url: urlAt(name, "/") }));
    const { lost } = await underRequests(pages, folder, () =>
      timed("upgrade", () => run("./provision run --plain")),
    );
    expect(lost).toEqual([]);
    await expectRouted();
    await expectAllTexts();
  });

  test("the last release's backup passes verification", async () => {
    expect(await run("./provision volume verify /wordcount/db")).toContain("passed its check");
  });

  test("deploying the unchanged project restarts nothing", async () => {
    const before = await taskIds();
    await underUploads("unchanged deploy", deploy);
    expect(await taskIds()).toEqual(before);
  });

  test("a rollback to a release from before the upgrade stays on the routed network", async () => {
    await run("./provision app rollback /wordcount 1");
    await expectRouted();
    await expectAllTexts();
  });

  test("backups and monitoring still work, nobody was alerted, and another run changes nothing", async () => {
    const heartbeats = webhook.bodiesAt("/heartbeat").length;
    await underUploads("second backup", () => run("./provision backup --repository"));
    expect(await run("./provision volume verify /wordcount/db")).toContain("passed its check");
    const again = await siteRun();
    expect([again.code, changesOf(again)]).toEqual([0, []]);
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
    await expect.poll(() => webhook.bodiesAt("/heartbeat").length, settling).toBeGreaterThan(heartbeats);
    const alerts = webhook.bodiesAt("/hook").flatMap(({ alerts }) => alerts);
    expect(alerts.map(({ annotations }) => annotations.summary)).toEqual([]);
  });
});
