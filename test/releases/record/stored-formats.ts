/**
 * `node test/releases/record/stored-formats.ts TREE OUTPUT` runs the release in TREE and saves a sample of each of its
 * stored formats in OUTPUT.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { killTasksIn } from "../../support/kill-tasks.ts";
import { freePorts, startZooKeeper } from "../../support/zookeeper.ts";
import { snapshotOf } from "./cluster-snapshot.ts";
import { password, recordingDirectory, runtimeLayout, vaultPlaintext } from "./fixture-values.ts";
import { writeHandlerProject } from "./pending-handler.ts";
import {
  type ClusterUrls,
  deploySampleApps,
  requestJson,
  sampleOptions,
  startCluster,
  waitForText,
} from "./sample-cluster.ts";
import { deployProject, projectOf } from "./sample-project.ts";
import { SourceTree } from "./source-tree.ts";
import { deployWorkloads, workloadsOf } from "./workloads.ts";

const [root = "", output = ""] = process.argv.slice(2);
if (output === "") throw new Error("usage: node test/releases/record/stored-formats.ts TREE OUTPUT");
const tree = new SourceTree(root, recordingDirectory);

function save(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(output, path)), { recursive: true });
  writeFileSync(join(output, path), content);
}

async function populate(cluster: ClusterUrls, snapshotFile: string): Promise<void> {
  const apps = `${cluster.marathon.url}/v2/apps`;
  await deploySampleApps(cluster);
  await requestJson(`${apps}/shop/docker`, "PUT", { mem: 32 });
  await waitForText(`${apps}/shop/docker`, /"deployments":\[\]/);
  const like = {
    id: "like",
    cmd: "sleep 900",
    cpus: 0.01,
    mem: 16,
    constraints: [["hostname", "LIKE", "(?!db).*"]],
  };
  await requestJson(apps, "POST", like);
  await waitForText(`${apps}/like`, /"deployments":\[\]/);
  save(snapshotFile, `${JSON.stringify(await snapshotOf(cluster))}\n`);
}

async function recordStandalone(): Promise<void> {
  const workDir = join(tree.scratch, "standalone");
  const cluster = await startCluster(tree, workDir);
  await populate(cluster, "standalone.json").finally(() => cluster.stop({ keepTasks: true }));
  for (const path of globSync("{master,marathon}/journal", { cwd: workDir }))
    save(`standalone/${path}`, readFileSync(join(workDir, path)));
  // The boot id identifies the recording machine. Without it, no agent mistakes a live process for the recorded one.
  const bootId = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  for (const path of globSync("agent/meta/**/*.json", { cwd: workDir }))
    save(
      `standalone/${path}`,
      readFileSync(join(workDir, path), "utf8").replaceAll(bootId, bootId.replace(/\w/g, "0")),
    );
}

/** Saves the work directory as a tar archive, because Git does not keep the file mode of the secrets key. */
async function recordWorkloads(): Promise<void> {
  const workDir = join(tree.scratch, "workloads");
  const cluster = await startCluster(tree, workDir);
  try {
    await deployWorkloads(cluster);
    await deployProject(cluster);
    save("project.json", `${JSON.stringify(await projectOf(cluster))}\n`);
    save("workloads.json", `${JSON.stringify(await workloadsOf(cluster))}\n`);
  } finally {
    await cluster.stop({ keepTasks: false });
  }
  const excluded = ["--exclude=./agent/slaves", "--exclude=*.room"];
  save("workloads.tar.gz", execFileSync("tar", ["-cz", ...excluded, "-C", workDir, "."]));
}

async function recordVaults(): Promise<void> {
  writeFileSync(join(tree.scratch, "password"), password);
  for (const [format, option] of Object.entries({
    "1.1": "--vault-password-file=password",
    "1.2": "--vault-id=prod@password",
  })) {
    const file = join(tree.scratch, "secrets.yml");
    writeFileSync(file, vaultPlaintext);
    await tree.output(["vault", "encrypt", option, file]);
    save(`vault-${format}.txt`, readFileSync(file));
  }
}

async function recordUsers(): Promise<void> {
  const { formatUsers, hashPassword } = await tree.import<
    typeof import("../../../src/scheduler/http/access/users.ts")
  >("src/scheduler/http/access/users.ts");
  const kept = "generated-password";
  save(
    "users",
    formatUsers({
      admin: { rights: "admin", groups: ["/"], password: await hashPassword(kept), kept },
      "ann.lee": { rights: "deploy", groups: ["/shop", "/shared"], password: await hashPassword(password) },
    }),
  );
}

/** Returns the `bin` directory of the unpacked runtime. */
async function recordRuntime(): Promise<string> {
  const [version, archive = ""] = (
    await tree.output(["runtime", process.arch === "x64" ? "x86_64" : "aarch64"])
  )
    .trim()
    .split(" ");
  save("runtime-layout.txt", `${runtimeLayout(archive).join("\n")}\n`);
  execFileSync("tar", ["-xzf", archive, "-C", tree.scratch]);
  return join(tree.scratch, `.${version}.part/bin`);
}

/** Runs the release's daemons on a real ZooKeeper, then its `cluster-backup`. */
async function recordBackup(bin: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const zooKeeper = cleanup.adopt(await startZooKeeper({}), (started) => started.stop());
  const zk = `zk://${zooKeeper.connectString}`;
  const env = {
    PATH: process.env["PATH"],
    PROVISION_ETC: tree.scratch,
    MARATHON_ZK: `${zk}/marathon`,
    MARATHON_MASTER: `${zk}/mesos`,
  };
  const start = async (
    program: string,
    portFlag: string,
    flags: readonly string[],
  ): Promise<{ url: string }> => {
    const [port] = await freePorts(1);
    const child = spawn(join(bin, program), ["--hostname=127.0.0.1", `${portFlag}=${port}`, ...flags], {
      env,
      stdio: "inherit",
    });
    const exited = once(child, "exit");
    cleanup.defer(async () => {
      child.kill();
      await exited;
    });
    return { url: `http://127.0.0.1:${port}` };
  };
  const mesosFlags = ["--ip=127.0.0.1", `--work_dir=${tree.scratch}/mesos`];
  const cluster = {
    master: await start("mesos-master", "--port", [...mesosFlags, `--zk=${zk}/mesos`, "--quorum=1"]),
    agent: await start("mesos-slave", "--port", [
      ...mesosFlags,
      `--master=${zk}/mesos`,
      "--containerizers=mesos",
      "--no-switch_user",
      `--resources=${sampleOptions.resources}`,
    ]),
    marathon: await start("marathon", "--http_port", ["--http_address=127.0.0.1"]),
  };
  await waitForText(`${cluster.marathon.url}/v2/info`, /"frameworkId":"/);
  await populate(cluster, "backup.json");
  save("cluster.backup", execFileSync(join(bin, "cluster-backup"), { env }));
}

async function recordPendingHandler(): Promise<void> {
  const { argv, env, markerDirectory } = writeHandlerProject(tree.scratch);
  Object.assign(process.env, env);
  await tree.output([...argv, "-e", "abort=true"], 2);
  cpSync(markerDirectory, join(output, "pending-handlers"), { recursive: true });
}

mkdirSync(tree.scratch);
try {
  await recordStandalone();
  await recordWorkloads();
  await recordVaults();
  const bin = await recordRuntime();
  await recordBackup(bin);
  await recordUsers();
  await recordPendingHandler();
} finally {
  killTasksIn(tree.scratch);
  rmSync(tree.scratch, { recursive: true, force: true });
}
