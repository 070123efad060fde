/** Runs ZooKeeper, masters, Marathons and the simulated agents as separate processes. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import pLimit from "p-limit";
import { parse } from "yaml";
import { pause } from "../../../src/base/time/timers.ts";
import { daemonEnvironment } from "../../../src/cluster/runtime/prepare-runtime.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { TestCa } from "../../support/certificates.ts";
import { DaemonUnderTest } from "../../support/daemon.ts";
import { daemonBundle } from "../../support/daemon-bundle.ts";
import { killOnParentExit } from "../../support/kill-on-parent-exit.ts";
import { packageRoot } from "../../support/provision.ts";
import { freePorts, startZooKeeper, type ZooKeeperEnsemble } from "../../support/zookeeper.ts";
import { Reader } from "./reader.ts";
import { agentName, agentsPerCertificate, firstPort } from "./simulated-agent.ts";
import { reportLongestStall } from "./usage.ts";

export interface Daemon {
  readonly port: number;
  readonly pid: number;
  readonly process: DaemonUnderTest;
}

interface BenchOptions {
  readonly tls: boolean;
  readonly sessionSeconds: number;
  /** A released daemon bundle, which runs with Java's and glibc's defaults. Default: this checkout's, as on a host. */
  readonly bundle?: string | undefined;
}

const zookeeperDefaults = parse(readFileSync(join(packageRoot, "roles/zookeeper/defaults/main.yml"), "utf8"));

/**
 * Pause before measuring a launch. Marathon revives offers at most every second or two, and a wait caused by earlier
 * apps must not count.
 */
export const restMs = 3_000;
export const requestsAtOnce = 25;
const pollMs = 50;
const maxLaunchesPerMs = 6;
/** The longest session that ZooKeeper grants, in ticks. */
const maxSessionTicks = 20;
const waitMs = 15 * 60_000;

export class BenchCluster {
  readonly #zookeeper: ZooKeeperEnsemble;
  readonly #authority: TestCa | undefined;
  readonly #folder: string | undefined;
  readonly #tls: HostTls | undefined;
  readonly #sessionSeconds: number;
  readonly #bundle: string | undefined;
  readonly #daemons: Daemon[] = [];
  #agents: ChildProcess | undefined;

  private constructor(
    zookeeper: ZooKeeperEnsemble,
    authority: TestCa | undefined,
    folder: string | undefined,
    { sessionSeconds, bundle }: BenchOptions,
  ) {
    this.#bundle = bundle;
    this.#sessionSeconds = sessionSeconds;
    this.#zookeeper = zookeeper;
    this.#authority = authority;
    this.#folder = folder;
    this.#tls = HostTls.in(folder);
  }

  static async start(options: BenchOptions): Promise<BenchCluster> {
    const { tls, sessionSeconds } = options;
    const authority = tls ? new TestCa() : undefined;
    const folder = authority?.certify({ role: "master" });
    // Use the role's tick length, unless the session would be longer than ZooKeeper grants.
    const tickMs = Math.max(1_000, (sessionSeconds * 1_000) / maxSessionTicks);
    // All simulated agents find the leader through one ZooKeeper session, because masters start on ports that are not
    // known in advance.
    const admitsSlaves = true;
    const javaOptions = ["-Xmx1024m", ...(options.bundle ? [] : zookeeperDefaults.zookeeper_java_options)];
    const zookeeper = await startZooKeeper({ tickMs, javaOptions, tls: folder, admitsSlaves });
    return new BenchCluster(zookeeper, authority, folder, options);
  }

  get zookeeperPid(): number {
    return this.#zookeeper.servers[0]?.pid ?? 0;
  }

  get tls(): HostTls | undefined {
    return this.#tls;
  }

  get agentsPid(): number {
    return this.#agents?.pid ?? 0;
  }

  #at = (path: string): string => `zk://${this.#zookeeper.connectString}/${path}`;

  async #launch(name: string, flags: (port: number) => readonly string[]): Promise<Daemon> {
    const [port = 0] = await freePorts(1);
    const tls = this.#folder === undefined ? [] : [`--tls_dir=${this.#folder}`];
    const process = new DaemonUnderTest(name, [...flags(port), "--hostname=localhost", ...tls], {
      preload: reportLongestStall,
      bundle: this.#bundle ?? daemonBundle(),
      env: this.#bundle ? {} : daemonEnvironment,
    });
    const daemon = { port, pid: process.process.pid ?? 0, process };
    this.#daemons.push(daemon);
    await process.says(/ listening on /);
    return daemon;
  }

  startMaster(): Promise<Daemon> {
    return this.#launch("mesos-master", (port) => [
      `--zk=${this.#at("mesos")}`,
      `--zk_session_timeout=${this.#sessionSeconds}secs`,
      "--ip=127.0.0.1",
      `--port=${port}`,
    ]);
  }

  startMarathon(): Promise<Daemon> {
    return this.#launch("marathon", (port) => [
      `--master=${this.#at("mesos")}`,
      `--zk=${this.#at("marathon")}`,
      `--zk_session_timeout=${this.#sessionSeconds * 1000}`,
      "--http_address=127.0.0.1",
      `--http_port=${port}`,
    ]);
  }

  /**
   * Resolves when every agent has opened its second connection to answer a ping, as in a cluster that has been up for a
   * minute.
   */
  async startAgents(count: number): Promise<void> {
    const argv = [join(import.meta.dirname, "agents.ts"), String(count), this.#at("mesos")];
    const folders = Array.from({ length: Math.ceil(count / agentsPerCertificate) }, (_, group) => {
      const first = firstPort + group * agentsPerCertificate;
      const hosts = Array.from({ length: agentsPerCertificate }, (_, n) => `DNS:${agentName(first + n)}`);
      return this.#authority?.certify({ role: "slave", names: ["IP:127.0.0.1", ...hosts].join() }) ?? [];
    }).flat();
    const agents = spawn(process.execPath, [...argv, ...folders], { stdio: ["ignore", "pipe", "inherit"] });
    this.#agents = agents;
    killOnParentExit(agents);
    await once(agents.stdout, "data", { signal: AbortSignal.timeout(waitMs) });
  }

  async ask(daemon: Daemon, path: string, json?: unknown, method?: string): Promise<unknown> {
    return JSON.parse((await this.askForBytes(daemon, path, json, method)).toString());
  }

  reader(daemon: Daemon): Reader {
    return new Reader(daemon.port, this.#tls?.masters);
  }

  /** Posts an app that is small enough for any agent. */
  async post(marathon: Daemon, id: string, instances: number): Promise<void> {
    await this.ask(marathon, "/v2/apps", { id, instances, cmd: "exec sleep 100000", cpus: 0.01, mem: 1 });
  }

  /** Posts apps with one instance each, in ten groups. */
  async postSmallApps(marathon: Daemon, count: number): Promise<void> {
    const ids = Array.from({ length: count }, (_, index) => `/group${index % 10}/app${index}`);
    await pLimit(requestsAtOnce).map(ids, (id) => this.post(marathon, id, 1));
  }

  async #runningTasks(master: Daemon): Promise<number> {
    return ((await this.ask(master, "/metrics/snapshot")) as Record<string, number>)["master/tasks_running"];
  }

  untilRunning(master: Daemon, tasks: number): Promise<void> {
    return until(async () => (await this.#runningTasks(master)) === tasks);
  }

  /** Polls rarely while many launches remain: with 5,000 agents, constant polling takes a quarter of the master's CPU. */
  untilLaunched(master: Daemon, tasks: number): Promise<void> {
    return until(async () => {
      const missing = tasks - (await this.#runningTasks(master));
      if (missing > 0) await pause(missing / maxLaunchesPerMs);
      return missing === 0;
    });
  }

  untilDeployed(marathon: Daemon): Promise<void> {
    return until(async () => ((await this.ask(marathon, "/v2/deployments")) as unknown[]).length === 0);
  }

  /** Returns the unparsed body, so that the client's parsing is not measured. */
  async askForBytes(daemon: Daemon, path: string, json?: unknown, method?: string): Promise<Buffer> {
    const tls = this.#tls?.masters;
    const { status, bytes } = await requestBytes({
      url: `${tls === undefined ? "http" : "https"}://127.0.0.1:${daemon.port}${path}`,
      tls,
      method,
      headers: { Accept: "application/json", "Content-Type": "application/json" },
      body: JSON.stringify(json),
      timeoutMs: 60_000,
    });
    if (status >= 300) throw new Error(`${path} answered ${status}: ${bytes}`);
    return bytes;
  }

  async stop(): Promise<void> {
    this.#agents?.kill("SIGKILL");
    await Promise.all(this.#daemons.map(({ process }) => process.stop()));
    await this.#zookeeper.stop();
    this.#authority?.remove();
  }
}

async function until(isSo: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + waitMs;
  while (!(await isSo().catch(() => false))) {
    if (performance.now() > end) throw new Error("it does not come to an end");
    await pause(pollMs);
  }
}
