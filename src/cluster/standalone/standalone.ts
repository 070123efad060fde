import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compact } from "../../base/data/compact.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { currentUserName } from "../../base/process/current-user.ts";
import { defaultPorts } from "../../scheduler/default-ports.ts";
import { explainSystemError } from "../../scheduler/explain-system-error.ts";
import { JournalStore } from "../../scheduler/journal-store.ts";
import { soleLeadership } from "../../scheduler/marathon/leadership.ts";
import { type RunningMarathon, runMarathon } from "../../scheduler/marathon/marathon.ts";
import { fixedMaster } from "../../scheduler/marathon/master-detector.ts";
import { newKeyFile } from "../../scheduler/marathon/secrets/keyring.ts";
import { type RunningAgent, runAgent } from "../../scheduler/mesos/agent/run-agent.ts";
import { type RunningMaster, runMaster } from "../../scheduler/mesos/master/run-master.ts";
import { masterInfo } from "../../scheduler/mesos/protocol/master-info.ts";
import { parseResources } from "../../scheduler/mesos/protocol/resources.ts";
import { WireError } from "../../scheduler/mesos/protocol/wire.ts";
import { fixedLeader, soleMaster } from "../../scheduler/mesos/shared/coordination.ts";
import { makePrivateDirectory } from "../../scheduler/private-directory.ts";
import { syncDirectory } from "../../scheduler/sync-directory.ts";
import { admitLocal } from "./admit-local.ts";

export interface StandaloneOptions {
  readonly workDir: string;
  /** The port of each daemon. 0 picks a free port. */
  readonly ports: { readonly master: number; readonly agent: number; readonly marathon: number };
  /** For example `cpus:2;mem:1024`. Omitted resources default to the machine's. */
  readonly resources?: string | undefined;
  /** Marathon's --drain_time: how long proxies need to stop sending requests to a stopping instance. */
  readonly drainMs?: number;
  /** Sets Marathon's --omit_default_roles flag. */
  readonly omitsDefaultRoles?: boolean;
  readonly log: (line: string) => void;
}

export interface RunningStandalone {
  readonly master: RunningMaster;
  readonly agent: RunningAgent;
  readonly marathon: RunningMarathon;
  /** Docker Engine responds, so Docker tasks can run. */
  readonly hasDocker: boolean;
  /** Stops all daemons, and also the tasks unless `keepTasks` is set. */
  stop(options: { readonly keepTasks: boolean }): Promise<void>;
}

const ip = "127.0.0.1";
const dockerTimeoutMs = 3_000;
const endTasksTimeoutMs = 15_000;
const failoverTimeoutS = 604_800;

const agentDirectoryIn = (workDir: string): string => join(workDir, "agent");

export async function runStandalone(options: StandaloneOptions): Promise<RunningStandalone> {
  const { workDir, log } = options;
  checkResources(options.resources ?? "");
  makePrivateDirectory(workDir, { flag: "--work-dir", mode: 0o700 });
  const hasDocker = await isDockerAvailable();
  const started: (() => Promise<void>)[] = [];
  const undo = async (): Promise<void> => {
    for (const stop of started.toReversed()) await stop();
  };
  try {
    const master = await startMaster(options, started);
    const agent = await startAgent(options, started, { port: master.port, hasDocker });
    const marathon = await startMarathon(options, started, master.port);
    log(`state and sandboxes are in ${workDir}`);
    const stop = async ({ keepTasks }: { readonly keepTasks: boolean }): Promise<void> => {
      if (!keepTasks) {
        const timeoutMs = endTasksTimeoutMs + agent.longestGraceMs();
        // Let Marathon stop its tasks first, or it would count them as failed. The agent then stops the tasks of other
        // frameworks.
        const stopped = [await marathon.endTasks(timeoutMs), await agent.stopContainers(timeoutMs)];
        if (stopped.includes(false)) log("some tasks did not stop in time; the next start recovers them");
      }
      await undo();
    };
    return { master, agent, marathon, hasDocker, stop };
  } catch (error) {
    await undo();
    throw error;
  }
}

function checkResources(text: string): void {
  try {
    parseResources(text);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new ProvisionError({
      code: "bad-flag",
      action: "read --resources",
      state: cause.message,
      fix: "--resources 'cpus:2;mem:1024'",
    });
  }
}

/** Resolves when the signal aborts. Rejects with a fatal error of any of the three daemons, such as a full disk. */
export function untilStopped(signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    // The listener is never removed, so that another error does not interrupt the shutdown.
    process.on("uncaughtException", (error) => reject(explainSystemError(error)));
    if (signal.aborted) resolve();
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

type Stops = (() => Promise<void>)[];

async function startMaster(
  { workDir, ports, log }: StandaloneOptions,
  started: Stops,
): Promise<RunningMaster> {
  const store = await JournalStore.open({ folder: join(workDir, "master"), log });
  started.push(() => store.close());
  const master = await onPort("the master", ports.master, () =>
    runMaster({
      bindIp: ip,
      admit: admitLocal(agentDirectoryIn(workDir)),
      port: ports.master,
      ip,
      hostname: ip,
      cluster: "standalone",
      store,
      masterElection: soleMaster,
      log: (line) => log(`master: ${line}`),
    }),
  );
  started.push(() => master.stop());
  return master;
}

async function startAgent(
  { workDir, ports, resources, log }: StandaloneOptions,
  started: Stops,
  { port, hasDocker }: { readonly port: number; readonly hasDocker: boolean },
): Promise<RunningAgent> {
  const agent = await onPort("the agent", ports.agent, () =>
    runAgent({
      bindIp: ip,
      admit: admitLocal(agentDirectoryIn(workDir)),
      port: ports.agent,
      ip,
      hostname: ip,
      workDir: agentDirectoryIn(workDir),
      resources,
      containerizers: hasDocker ? ["docker", "mesos"] : ["mesos"],
      switchUser: false,
      registrationBackoffMs: 100,
      leaders: fixedLeader(masterInfo({ id: randomUUID(), hostname: ip, ip, port })),
      log: (line) => log(`agent: ${line}`),
    }),
  );
  started.push(() => agent.stop());
  return agent;
}

async function startMarathon(
  { workDir, ports, drainMs, omitsDefaultRoles, log }: StandaloneOptions,
  started: Stops,
  masterPort: number,
): Promise<RunningMarathon> {
  const store = await JournalStore.open({ folder: join(workDir, "marathon"), log });
  started.push(() => store.close());
  const secretsKeyFile = await ensureSecretsKey(workDir);
  const marathon = await onPort("Marathon", ports.marathon, () =>
    runMarathon({
      bindIp: ip,
      admit: admitLocal(agentDirectoryIn(workDir)),
      port: ports.marathon,
      hostname: ip,
      detector: fixedMaster({ host: ip, port: masterPort }),
      leadership: soleLeadership,
      settings: compact({ drainMs, omitsDefaultRoles }),
      store,
      secretsKeyFile,
      framework: {
        user: currentUserName(),
        name: "marathon",
        role: "*",
        failover_timeout: failoverTimeoutS,
        checkpoint: true,
        capabilities: [{ type: "PARTITION_AWARE" }, { type: "TASK_KILLING_STATE" }],
      },
      log: (line) => log(`marathon: ${line}`),
    }),
  );
  started.push(() => marathon.stop());
  return marathon;
}

async function ensureSecretsKey(workDir: string): Promise<string> {
  const file = join(workDir, "secrets.key");
  if (existsSync(file)) return file;
  writeFileSync(`${file}.new`, newKeyFile(Date.now()), { mode: 0o600, flush: true });
  renameSync(`${file}.new`, file);
  await syncDirectory(workDir);
  return file;
}

async function onPort<T>(daemon: string, port: number, start: () => Promise<T>): Promise<T> {
  try {
    return await start();
  } catch (cause) {
    if (!(cause instanceof Error) || !("code" in cause) || cause.code !== "EADDRINUSE") throw cause;
    throw new ProvisionError({
      code: "port-in-use",
      action: `start ${daemon} on port ${port}`,
      state: `another process listens on ${ip}:${port}`,
      why: `a standalone cluster uses ports ${defaultPorts.master}, ${defaultPorts.agent} and ${defaultPorts.marathon} by default`,
      fix: `find the process with ss -ltnp "sport = :${port}", or set --master-port, --agent-port or --marathon-port`,
      cause,
    });
  }
}

function isDockerAvailable(): Promise<boolean> {
  return new Promise((resolve) => {
    const child = spawn("docker", ["version", "--format", "{{.Server.Version}}"], { stdio: "ignore" });
    const timer = setTimeout(() => child.kill("SIGKILL"), dockerTimeoutMs);
    const end = (isAvailable: boolean): void => {
      clearTimeout(timer);
      resolve(isAvailable);
    };
    child.once("error", () => end(false));
    child.once("exit", (code) => end(code === 0));
  });
}
