/**
 * `node test/releases/record/docker-workloads.ts TREE OUTPUT` deploys Compose projects with the release in TREE, and
 * saves the cluster's state in OUTPUT.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RunningStandalone } from "../../../src/cluster/standalone/standalone.ts";
import type { runMarathon } from "../../../src/scheduler/marathon/marathon.ts";
import { importBusybox, removeImageAndContainers, removeNetworksOf } from "../../support/busybox-image.ts";
import { composeEnv } from "../../support/compose.ts";
import { killTasksIn } from "../../support/kill-tasks.ts";
import { snapshotOf } from "./cluster-snapshot.ts";
import { blogFiles, composeImage, composeProjectsOf, shopFiles, writeFiles } from "./compose-projects.ts";
import { password, recordingDirectory } from "./fixture-values.ts";
import { requestJson, startCluster, waitForText } from "./sample-cluster.ts";
import { SourceTree } from "./source-tree.ts";

const [root = "", output = ""] = process.argv.slice(2);
if (output === "") throw new Error("usage: node test/releases/record/docker-workloads.ts TREE OUTPUT");
const tree = new SourceTree(root, recordingDirectory);
const workDir = join(tree.scratch, "compose");
const settingsFile = join(tree.scratch, "backup.json");
const hostPath = join(tree.scratch, "posts");

async function provision(
  cluster: RunningStandalone,
  words: string,
  files?: Record<string, string>,
): Promise<void> {
  const cwd = writeFiles(join(tree.scratch, "project"), files ?? {});
  const env = { HOME: tree.scratch, PROVISION_MARATHON_URL: cluster.marathon.url, ...composeEnv };
  const { code, stdout, stderr } = await tree.run(words.split(" "), { cwd, env });
  if (code !== 0) throw new Error(`provision ${words} exited with ${code}\n${stdout}${stderr}`);
}

/** A standalone cluster has no option for a backup repository. */
async function useRepository(): Promise<void> {
  tree.intercept<typeof runMarathon>(
    "src/scheduler/marathon/marathon.ts",
    "runMarathon",
    (original) => (options) => original({ ...options, backupSettingsFile: settingsFile }),
  );
  const repository = { location: join(tree.scratch, "repository"), password, retention: { last: 10 } };
  writeFileSync(
    settingsFile,
    JSON.stringify({ format: 1, ...repository, volumeSchedule: "off", verifySchedule: "off" }),
  );
  const { withRepository } = await tree.import<
    typeof import("../../../src/scheduler/marathon/backup/repository-commands.ts")
  >("src/scheduler/marathon/backup/repository-commands.ts");
  await withRepository({ settingsFile, home: join(tree.scratch, "home") }, (opened) => opened.prepare());
}

/** The restore raises Marathon's state to format 5. */
async function deployProjects(cluster: RunningStandalone): Promise<void> {
  for (const release of [1, 2]) await provision(cluster, "app deploy compose.yml", shopFiles(release));
  await provision(cluster, "app exec /shop/worker -- touch /queue/backed-up");
  await provision(cluster, "volume backup /shop");
  await provision(cluster, "app exec /shop/worker -- touch /queue/replaced");
  await provision(cluster, "volume restore /shop --yes");
  await provision(cluster, "app deploy compose.yml", blogFiles(hostPath));
  await provision(cluster, "app stop /blog/web");
  writeFileSync(join(output, "compose.json"), `${JSON.stringify(await composeProjectsOf(cluster))}\n`);
  writeFiles(join(output, "shop"), shopFiles(2));
}

/** Uses every feature of Marathon's format 6, a quota and a drain. */
async function recordFormat6(cluster: RunningStandalone): Promise<void> {
  const { url } = cluster.marathon;
  const call = (body: object): Promise<Response> =>
    fetch(`${cluster.master.url}/api/v1`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  await provision(cluster, "app deploy compose.yml --preview pr-1", blogFiles(""));
  await provision(cluster, "app start /blog/web");
  // The new version fits no agent, so the command times out and the deployment stays active.
  const oversized = blogFiles(hostPath, { deploy: { resources: { reservations: { cpus: "64" } } } });
  await provision(cluster, "app deploy compose.yml --timeout 5", oversized).catch(() => undefined);
  await waitForText(`${url}/v2/deployments`, /blog/);
  const idle = { cmd: "sleep 900", cpus: 64, mem: 16, portDefinitions: [] };
  await requestJson(`${url}/v2/apps`, "POST", {
    ...idle,
    id: "/scaled",
    autoscale: { min: 1, max: 3, cpus: 0.5 },
  });
  await requestJson(`${url}/v2/apps`, "POST", {
    ...idle,
    id: "/db",
    labels: { PROVISION_DATABASE: "postgres" },
  });
  const snapshot = await snapshotOf(cluster);
  await requestJson(`${url}/v2/volumes/write-off`, "POST", { agentIds: snapshot.agentIds });
  cpSync(join(workDir, "marathon/journal"), join(output, "format-6/marathon/journal"));
  writeFileSync(join(output, "format-6.json"), `${JSON.stringify(snapshot)}\n`);
  await call({
    type: "UPDATE_QUOTA",
    update_quota: { quota_configs: [{ role: "batch", limits: { cpus: { value: 1.5 } } }] },
  });
  await call({
    type: "DRAIN_AGENT",
    drain_agent: { agent_id: { value: snapshot.agentIds[0] }, max_grace_period: { seconds: 7 } },
  });
  await waitForText(`${cluster.master.url}/slaves`, /DRAIN/);
}

async function withCluster(use: (cluster: RunningStandalone) => Promise<void>): Promise<void> {
  const cluster = await startCluster(tree, workDir);
  await use(cluster).finally(() => cluster.stop({ keepTasks: false }));
}

mkdirSync(tree.scratch);
try {
  mkdirSync(hostPath);
  importBusybox(composeImage);
  await useRepository();
  await withCluster(deployProjects);
  const excluded = ["--exclude=./agent/slaves", "--exclude=*.room"];
  execFileSync("tar", ["-czf", join(output, "compose.tar.gz"), ...excluded, "-C", workDir, "."]);
  await withCluster(recordFormat6);
  cpSync(join(workDir, "master/journal"), join(output, "format-6/master/journal"));
} finally {
  killTasksIn(tree.scratch);
  removeImageAndContainers(composeImage, join(workDir, "agent"));
  removeNetworksOf(join(workDir, "agent"));
  rmSync(tree.scratch, { recursive: true, force: true });
}
