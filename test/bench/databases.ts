/** Measures the replicated databases, and writes the results into docs/reference/benchmarks.md. Needs root. */
import { availableParallelism } from "node:os";
import { DatabaseCluster } from "../rehearsal/databases/cluster.ts";
import { acknowledged, longestGapSeconds, writesResume } from "../rehearsal/databases/writes.ts";
import { medianOf } from "./measure.ts";
import { table, twoDecimals } from "./report.ts";
import { writeSections } from "./write-sections.ts";

const rounds = 3;
const pgbenchOptions = "--client=8 --time=8 --no-vacuum";
const cluster = new DatabaseCluster();

async function roles(): Promise<{ primary: string; replica: string }> {
  const { host } = await cluster.settled();
  return { primary: host, replica: cluster.groups.databases.find((one) => one !== host) ?? "" };
}

/** Returns the longest pause of the writer on the replica's host. */
async function pauseOf(fault: (primary: string) => Promise<unknown>, repair = async (_: string) => {}) {
  const { primary, replica } = await roles();
  await writesResume(cluster, [replica]);
  const since = Date.now();
  await fault(primary);
  await writesResume(cluster, [replica]);
  const seconds = longestGapSeconds(await acknowledged(cluster, [replica]), since);
  await repair(primary);
  return seconds;
}

/** Both clients run on the replica's host. The direct one uses that host's network. */
async function throughput(): Promise<readonly [direct: number, named: number]> {
  const { primary, replica } = await roles();
  const login = `-e PGUSER=postgres -e PGPASSWORD=${cluster.env.PASSWORD}`;
  const target = `-h ${cluster.hosts.addresses.get(primary)} -p 956`;
  const direct = `docker run --rm --network host ${login} ${cluster.env.IMAGE} pgbench ${target}`;
  const named = "docker exec $(docker ps -q -f label=role=writer) pgbench";
  const rate = async (client: string) =>
    Number(/^tps = ([\d.]+)/m.exec(await cluster.shell(replica, `${client} ${pgbenchOptions}`))?.[1]);
  await cluster.shell(replica, `${direct} --initialize --scale=10 --quiet`);
  const rates: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++)
    for (const [index, client] of [direct, named].entries()) rates[index].push(await rate(client));
  return [medianOf(rates[0]), medianOf(rates[1])];
}

async function measureAll(): Promise<string> {
  await cluster.start("bench-databases");
  await cluster.deploy();
  const [direct, named] = await throughput();
  const [switchovers, failovers]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++)
    switchovers.push(await pauseOf(() => cluster.succeed("db", "switchover")));
  for (let round = 0; round < rounds; round++)
    failovers.push(await pauseOf(cluster.hosts.kill, cluster.hosts.start));
  const spread = (seconds: number[]) =>
    `${medianOf(seconds).toFixed(1)} (${Math.max(...seconds).toFixed(1)})`;
  return [
    "## Replicated PostgreSQL",
    `Two agents are the database hosts, and the master is their witness. Figures are medians of ${rounds} rounds, with the longest\npause in parentheses. pgbench runs its default script with \`${pgbenchOptions}\`. Clients, HAProxy and both servers\nshare this machine's cores.`,
    table(
      ["Measurement", "Result"],
      [
        ["Pause in writes at a switchover (s)", spread(switchovers)],
        ["Pause in writes when the primary loses power (s)", spread(failovers)],
        ["pgbench, directly to the primary (transactions/s)", direct.toFixed(0)],
        ["pgbench through the service name (transactions/s)", named.toFixed(0)],
        ["Ratio", twoDecimals(named / direct)],
      ],
    ),
    `Measured by \`npm run bench:databases\` on ${new Date().toISOString().slice(0, 10)}, with ${availableParallelism()} cores.`,
  ].join("\n\n");
}

const section = await measureAll().finally(() => cluster.remove());
await writeSections("benchmarks.md", section);
process.stdout.write(`${section}\n`);
