/**
 * `npm run bench:tls`: what the lock on every link costs. Two clusters as in `run.ts`, one open and one with TLS, do the same
 * work in turns, so that what else the machine does weighs on both. It writes docs/benchmarks-tls.md.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import pLimit from "p-limit";
import { pause } from "../../../src/base/timers.ts";
import { BenchCluster, requestsAtOnce, restMs } from "./cluster.ts";
import type { Leaders } from "./measure.ts";

const [agents, apps, reads, instances, rounds] = [1_000, 500, 5_000, 5_000, 9];
const kinds = {
  posts: `${apps} apps posted`,
  reads: `${reads} times an app read`,
  launches: `${instances} instances launched`,
};
/** How many a second. */
type Round = Record<keyof typeof kinds, number>;

interface Side extends Leaders {
  readonly cluster: BenchCluster;
  readonly rounds: Round[];
}

async function lead(cluster: BenchCluster): Promise<Side> {
  const leaders = { master: await cluster.startMaster(), marathon: await cluster.startMarathon() };
  await cluster.startAgents(agents);
  return { cluster, ...leaders, rounds: [] };
}

async function rate(count: number, work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (count * 1_000) / (performance.now() - began);
}

function rateOfRequests(count: number, ask: (index: number) => Promise<unknown>): Promise<number> {
  return rate(count, () => pLimit(requestsAtOnce).map(Array(count).keys(), ask));
}

/** Leaves the cluster empty, as it found it. */
async function round({ cluster, master, marathon }: Side): Promise<Round> {
  const idOf = (index: number): string => `/all/group${index % 10}/app${index % apps}`;
  const posts = await rateOfRequests(apps, (index) => cluster.post(marathon, idOf(index), 1));
  await cluster.untilDeployed(marathon);
  const read = await rateOfRequests(reads, (index) =>
    cluster.askForBytes(marathon, `/v2/apps${idOf(index)}`),
  );
  await pause(restMs);
  const launches = await rate(instances, async () => {
    await cluster.post(marathon, "/all/large", instances);
    await cluster.untilRunning(master, apps + instances);
  });
  await cluster.untilDeployed(marathon);
  await cluster.ask(marathon, "/v2/groups/all", undefined, "DELETE");
  await cluster.untilDeployed(marathon);
  await cluster.untilRunning(master, 0);
  return { posts, reads: read, launches };
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

function report(open: readonly Round[], closed: readonly Round[]): string {
  const rows = (Object.keys(kinds) as (keyof Round)[]).map((kind) => {
    const [without, withTls] = [open.map((one) => one[kind]), closed.map((one) => one[kind])];
    const ratios = withTls.map((value, index) => value / (without[index] ?? Number.NaN));
    const rates = [without, withTls].map((values) => median(values).toFixed(0));
    const spread = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    return `| ${kinds[kind]} | ${rates.join(" | ")} | ${median(ratios).toFixed(2)} | ${spread} |`;
  });
  return `# What TLS costs

Written by \`npm run bench:tls\` on ${new Date().toISOString().slice(0, 10)}, Node ${process.version}: an open and a closed cluster, each with ${agents} simulated agents, ZooKeeper, master and Marathon, work in turns. One machine bears both ends of every link. Requests come ${requestsAtOnce} at a time, on connections that are kept. Medians of ${rounds} rounds.

| a second | open | closed | closed to open | in single rounds |
|---|---|---|---|---|
${rows.join("\n")}
`;
}

await using started = new AsyncDisposableStack();
const start = async (tls: boolean): Promise<Side> =>
  await lead(started.adopt(await BenchCluster.start({ tls, sessionSeconds: 20 }), (one) => one.stop()));
const [open, closed] = [await start(false), await start(true)];
for (let count = 0; count < rounds; count += 1)
  for (const side of count % 2 === 0 ? [open, closed] : [closed, open]) {
    side.rounds.push(await round(side));
    process.stderr.write(`${side === open ? "open" : "closed"}: ${JSON.stringify(side.rounds.at(-1))}\n`);
  }
const text = report(open.rounds, closed.rounds);
await writeFile(join(import.meta.dirname, "../../../docs/benchmarks-tls.md"), text);
process.stdout.write(text);
