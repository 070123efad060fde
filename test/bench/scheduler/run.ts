/**
 * `npm run bench:scheduler`: a real ZooKeeper, masters and Marathons, and agents that only pretend to run their tasks.
 *
 *   --small          small sizes, for a quick check
 *   --standard       only apps, latency, memory and failover
 *   --large          only 5,000 agents, compared with the last release
 *   --jobs           only the job scheduler
 *   --frameworks     only the third-party frameworks, in JSON and protobuf
 *   --tls            all links speak TLS
 *   --profile=DIR    each process writes a CPU profile there; leaders are only stopped, not killed
 *   --session=40     seconds that leaders keep their place: more than the usual 10 where the machine is busy
 *   --agents=1000 --apps=500 --instances=5000 --tasks=50000 --schedules=5000 --due=1000 --launches=20000
 *
 * Each part rewrites its sections of docs/reference/benchmarks-scheduler.md, unless an option changes the workload.
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { pause } from "../../../src/base/time/timers.ts";
import { whyNoChromium } from "../../support/chromium.ts";
import { writeSections } from "../write-sections.ts";
import { BenchCluster, type Daemon, restMs } from "./cluster.ts";
import { measureFirstView } from "./first-view.ts";
import { frameworksReport, measureFrameworks } from "./frameworks.ts";
import { jobsReport, measureJobs } from "./jobs.ts";
import { largeClusterReport, measureLargeCluster } from "./large-cluster.ts";
import { type Leaders, type Measured, measure } from "./measure.ts";
import { type Failover, type Results, report } from "./report.ts";
import { memoryMiBOf } from "./usage.ts";

const { values } = parseArgs({
  options: {
    small: { type: "boolean", default: false },
    tls: { type: "boolean", default: false },
    profile: { type: "string" },
    session: { type: "string", default: "10" },
    agents: { type: "string" },
    apps: { type: "string" },
    instances: { type: "string" },
    tasks: { type: "string" },
    standard: { type: "boolean", default: false },
    large: { type: "boolean", default: false },
    jobs: { type: "boolean", default: false },
    schedules: { type: "string" },
    due: { type: "string" },
    frameworks: { type: "boolean", default: false },
    launches: { type: "string" },
  },
});
const [full, small] = [
  {
    agents: 1_000,
    apps: 500,
    instances: 5_000,
    tasks: 50_000,
    schedules: 5_000,
    due: 1_000,
    launches: 20_000,
  },
  { agents: 100, apps: 100, instances: 1_000, tasks: 0, schedules: 500, due: 100, launches: 1_000 },
];
const usual = values.small ? small : full;
const size = {
  agents: Number(values.agents ?? usual.agents),
  apps: Number(values.apps ?? usual.apps),
  instances: Number(values.instances ?? usual.instances),
  tasks: Number(values.tasks ?? usual.tasks),
  schedules: Number(values.schedules ?? usual.schedules),
  due: Number(values.due ?? usual.due),
  launches: Number(values.launches ?? usual.launches),
};
/** Fewer tasks than the standard part, so that both releases together take about four minutes at most. */
const largeSize = {
  ...size,
  agents: Number(values.agents ?? 5 * usual.agents),
  tasks: Number(values.tasks ?? Math.min(usual.tasks, 20_000)),
};
const instancesPerApp = 5_000;

const say = (text: string): void => void process.stderr.write(`${text}\n`);

async function run(cluster: BenchCluster): Promise<Results> {
  const leaders: Leaders = { master: await cluster.startMaster(), marathon: await cluster.startMarathon() };
  await cluster.startAgents(size.agents);
  let tasks = 0;
  const untilRunning = (more: number): Promise<void> => {
    tasks += more;
    return cluster.untilLaunched(leaders.master, tasks);
  };
  const post = (id: string, instances: number): Promise<void> =>
    cluster.post(leaders.marathon, id, instances);
  const measured = async (what: string, work: () => Promise<void>): Promise<Measured> => {
    const found = await measure(cluster, leaders, work);
    say(`${what}: ${JSON.stringify(found)}`);
    return found;
  };

  const posts = await measured(`${size.apps} apps posted`, () =>
    cluster.postSmallApps(leaders.marathon, size.apps),
  );
  await untilRunning(size.apps);
  const canLook = whyNoChromium === undefined && !values.tls;
  const firstViewMs = canLook
    ? await measureFirstView(`http://localhost:${leaders.marathon.port}`, "group0")
    : undefined;
  await pause(restMs);
  const launches = await measured(`${size.instances} instances launched`, async () => {
    await post("/large", size.instances);
    await untilRunning(size.instances);
  });
  for (let left = size.tasks - tasks, index = 0; left > 0; left -= instancesPerApp, index += 1) {
    const count = Math.min(left, instancesPerApp);
    await post(`/many${index}`, count);
    await untilRunning(count);
    say(`${tasks} tasks`);
  }
  await cluster.untilDeployed(leaders.marathon);
  const memory = { marathon: memoryMiBOf(leaders.marathon.pid), master: memoryMiBOf(leaders.master.pid) };
  say(`memory with ${tasks} tasks: ${JSON.stringify(memory)}`);
  const failovers = await measureFailovers(cluster, leaders, tasks);
  return { size, tls: values.tls, posts, firstViewMs, launches, tasks, memory, failovers };
}

/** Measures the new leader's progress, in seconds since the previous leader was killed or stopped. */
async function measureFailovers(
  cluster: BenchCluster,
  leaders: Leaders,
  tasks: number,
): Promise<Results["failovers"]> {
  const measured: Record<string, Failover> = {};
  let { marathon, master } = leaders;
  for (const [signal, how] of [["SIGKILL", "killed"] as const, ["SIGTERM", "stopped"] as const]) {
    // A killed process writes no profile.
    if (signal === "SIGKILL" && values.profile !== undefined) continue;
    const nextMarathon = await cluster.startMarathon();
    measured[`marathon ${how}`] = await handOver(marathon, nextMarathon, signal, () =>
      nextMarathon.process.says("subscribed at"),
    );
    const nextMaster = await cluster.startMaster();
    measured[`master ${how}`] = await handOver(master, nextMaster, signal, () =>
      cluster.untilRunning(nextMaster, tasks),
    );
    say(`${JSON.stringify(measured)}\n${nextMarathon.process.output}`);
    [marathon, master] = [nextMarathon, nextMaster];
  }
  return measured;
}

async function handOver(
  { process: { process: leader } }: Daemon,
  { process: next }: Daemon,
  signal: NodeJS.Signals,
  knowsAll: () => Promise<void>,
): Promise<Failover> {
  const began = performance.now();
  const after = async (step: Promise<void>): Promise<number> => {
    await step;
    return (performance.now() - began) / 1000;
  };
  leader.kill(signal);
  const [elected, hasRead, knows] = await Promise.all([
    after(next.says(/ elected/)),
    after(next.says(/ (?:loaded|leading;) /)),
    after(knowsAll()),
  ]);
  return { elected, hasRead, knows };
}

if (values.profile !== undefined)
  process.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${resolve(values.profile)}`;
const startCluster = (bundle?: string): Promise<BenchCluster> =>
  BenchCluster.start({ tls: values.tls, sessionSeconds: Number(values.session), bundle });
const parts: Readonly<Record<string, () => Promise<string>>> = {
  "--standard": async () => {
    const cluster = await startCluster();
    return report(await run(cluster).finally(() => cluster.stop()));
  },
  "--large": async () => largeClusterReport(await measureLargeCluster(startCluster, largeSize)),
  "--jobs": async () => jobsReport(await measureJobs(startCluster, size)),
  "--frameworks": async () => frameworksReport(await measureFrameworks(startCluster, size)),
};
const flags = process.argv.slice(2);
const selected = flags.filter((flag) => flag in parts);
for (const part of selected.length === 0 ? Object.keys(parts) : selected) {
  const text = await parts[part]();
  process.stdout.write(`${text}\n`);
  if (selected.length === flags.length) await writeSections("benchmarks-scheduler.md", text);
}
