/** Compose projects, and the state of Marathon and the master, as record/docker-workloads.ts recorded them. */
import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { runCommandLine } from "../../src/cli/main.ts";
import { runStandalone } from "../../src/cluster/standalone/standalone.ts";
import { JournalStore } from "../../src/scheduler/journal-store.ts";
import { defaultSettings } from "../../src/scheduler/marathon/core/state.ts";
import { appJson } from "../../src/scheduler/marathon/model/app-json.ts";
import { parseLeaderNode } from "../../src/scheduler/marathon/storage/fenced-store.ts";
import { loadState } from "../../src/scheduler/marathon/storage/state-store.ts";
import { BackupRecords } from "../../src/scheduler/marathon/volumes/backup-records.ts";
import { Registrar } from "../../src/scheduler/mesos/master/agents/registrar.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../support/busybox-image.ts";
import { capturedIo } from "../support/captured-io.ts";
import { composeEnv, temporaryProject, whyNoCompose } from "../support/compose.ts";
import { provision } from "../support/provision.ts";
import { useTemporaryDirectories } from "../support/run-playbook.ts";
import { because } from "../support/skip-reasons.ts";
import { composeImage, composeProjectsOf, shopEnvironment } from "./record/compose-projects.ts";
import { sampleOptions, waitForText } from "./record/sample-cluster.ts";

const fixtures = join(import.meta.dirname, "fixtures");
/** The code that reads stored data logs whatever it skips or repairs, so any log line fails the test. */
const failOnLog = (line: string): never => expect.unreachable(line);
const idOf = ({ id }: { id: string }): string => id;

/** Adds what the routed network needs to a recorded service. Only production's blog has data, in a host path. */
function routed(_key: string, app) {
  if (app?.groupNetwork !== true || app.labels.PROVISION_SERVICE_NAMES !== undefined) return app;
  const mode = app.id === "/blog/web" ? "dnsrr" : "vip";
  app.container.docker.parameters.push({ key: "label", value: `provision.endpoint-mode=${mode}` });
  Object.assign(app.labels, { PROVISION_SERVICE_NAMES: "web", PROVISION_ENDPOINT_MODE: mode });
  return app;
}

let directory = "";
useTemporaryDirectories((made) => {
  directory = made;
});

async function openJournal(daemon: string): Promise<JournalStore> {
  const store = await JournalStore.open({ folder: join(directory, daemon), log: failOnLog });
  onTestFinished(() => store.close());
  return store;
}

async function openMarathon(format: number) {
  const store = await openJournal("marathon");
  expect(parseLeaderNode((await store.get("/leader"))?.value).format).toBe(format);
  const options = { settings: defaultSettings, monotonic: 0, date: Date.now(), log: failOnLog };
  return { store, state: await loadState(store, options) };
}

/** Deploys from a checkout that has neither `.env` nor the `env_file`. */
async function expectVariablesRecovered(url: string, file: string): Promise<void> {
  const cwd = temporaryProject({ "compose.yml": readFileSync(file) });
  const run = async (line: string): Promise<string> => {
    const io = capturedIo({ cwd, env: { HOME: cwd, PROVISION_MARATHON_URL: url, ...composeEnv } });
    expect(await runCommandLine(line.split(" "), io), io.errors()).toBe(0);
    return io.output();
  };
  const secrets = async () =>
    (await (await fetch(`${url}/v2/groups/shop`)).json()).apps.map(({ env, secrets }) => ({ env, secrets }));
  const before = await secrets();
  await run("app deploy compose.yml");
  expect(await secrets()).toEqual(before);
  expect((await run("env list /shop")).match(/^\w+/gm).join()).toBe(
    "NAME,API_TOKEN,DB_PASSWORD,LOG_LEVEL,QUEUE_KEY,SMTP_HOST",
  );
}

describe.each(globSync("*/compose.json", { cwd: fixtures }).map(dirname))(
  "in the data written by release %s",
  (release) => {
    const fixture = (name: string): string => join(fixtures, release, name);
    const recorded = (name: string) => JSON.parse(readFileSync(fixture(name), "utf8"), routed);
    const unpack = () =>
      execFileSync("tar", ["-xzf", fixture("compose.tar.gz"), "--no-same-owner", "-C", directory]);

    test("Marathon's format 5 holds a restored volume, the one that it replaced, and their backup record", async () => {
      unpack();
      const { store, state } = await openMarathon(5);
      const volumes = [...state.reservations.values()].flat().flatMap(({ volumes }) => volumes);
      expect(volumes.map(({ status }) => status).sort()).toEqual(["ready", "replaced"]);
      expect((await BackupRecords.open(store, "test")).get("/shop:queue")).toMatchObject({
        volumes: [volumes.find(({ status }) => status === "replaced")?.id],
        backup: { last: { snapshot: expect.stringMatching(/^[0-9a-f]+$/) } },
      });
    });

    test.skipIf(because(whyNoBusyboxImage ?? whyNoCompose))(
      "Compose projects keep their releases and host paths, and start with their variables and files",
      async () => {
        unpack();
        importBusybox(composeImage);
        const cluster = await runStandalone({ ...sampleOptions, workDir: directory });
        try {
          const env = { ...process.env, PROVISION_MARATHON_URL: cluster.marathon.url };
          const linesOf = async (service: string, ...argv: string[]): Promise<string[]> => {
            await waitForText(`${cluster.marathon.url}/v2/apps/shop/${service}`, /"tasksRunning":1/);
            const { stdout, stderr } = await provision(["app", "exec", `/shop/${service}`, "--", ...argv], {
              env,
              timeoutMs: 60_000,
            });
            return (stdout + stderr).trim().split("\n");
          };
          expect(await linesOf("web", "env")).toEqual(
            expect.arrayContaining(Object.entries(shopEnvironment).map((entry) => entry.join("="))),
          );
          expect(await linesOf("worker", "sh", "-c", "echo $QUEUE_KEY; ls /queue")).toEqual([
            "queue-key",
            "backed-up",
          ]);
          const appsPath = "/v2/apps?embed=apps.hostPathAgents";
          const {
            "/v2/volumes": { volumes },
            [appsPath]: { apps },
            ...releases
          } = recorded("compose.json");
          const current = await composeProjectsOf(cluster);
          expect(current).toMatchObject(releases);
          expect(Object.groupBy(current[appsPath].apps, idOf)).toMatchObject(Object.groupBy(apps, idOf));
          // This cluster has no backup repository, so it does not report the volumes' backups.
          for (const { id, state } of volumes)
            expect(current["/v2/volumes"].volumes).toContainEqual(expect.objectContaining({ id, state }));
          await expectVariablesRecovered(cluster.marathon.url, fixture("shop/compose.yml"));
        } finally {
          await cluster.stop({ keepTasks: false });
          removeImageAndContainers(composeImage, join(directory, "agent"));
        }
      },
    );

    test("Marathon's format 6 holds a preview, served ports, autoscaling, a database and written-off volumes", async () => {
      cpSync(fixture("format-6"), directory, { recursive: true });
      const { state } = await openMarathon(6);
      const { apps, agentIds, deploymentIds } = recorded("format-6.json");
      const definitions = [...state.versions].map(([id, all]) => [
        id,
        Object.fromEntries(all.map((app) => [app.version, appJson(app)])),
      ]);
      expect(Object.fromEntries(definitions)).toMatchObject(apps);
      expect(state.apps.get("/scaled")?.autoscale).toMatchObject({ min: 1, max: 3, cpus: 0.5 });
      expect(state.apps.get("/db")?.labels).toEqual({ PROVISION_DATABASE: "postgres" });
      expect(state.projects.get("/previews/blog/pr-1")?.preview).toMatchObject({ hasPassword: true });
      expect([...state.deployments.keys()].sort()).toEqual(deploymentIds);
      expect([...state.deployments.values()].flatMap(({ servedPorts }) => servedPorts ?? [])).toEqual([
        {
          "/blog/web": [
            apps["/blog/web"][state.apps.get("/blog/web")?.version ?? ""].container.portMappings[0]
              .servicePort,
          ],
        },
      ]);
      expect(new Set([...state.reservations.values()].flat().map(({ goneAgentId }) => goneAgentId))).toEqual(
        new Set(agentIds),
      );
    });

    test("the Mesos registry holds a drain and a quota", async () => {
      cpSync(fixture("format-6"), directory, { recursive: true });
      const registrar = new Registrar(await openJournal("master"));
      expect(await registrar.load(failOnLog)).toMatchObject([
        { deactivated: true, drain: { markGone: false, maxGraceMs: 7_000 } },
      ]);
      expect((await registrar.loadRoles(failOnLog)).quotas.get("batch")).toMatchObject({
        limit: { cpus: 1.5 },
      });
    });
  },
);
