/**
 * `npm run bench:peers [-- --rounds=N] [SYSTEM…]` compares Provision with Docker Swarm and Nomad, as root. Each round
 * gives each system new hosts. Only a run without arguments rewrites docs/reference/benchmarks.md.
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { packageRoot, program } from "../../support/provision.ts";
import { medianOf, say } from "../measure.ts";
import { table } from "../report.ts";
import { writeSections } from "../write-sections.ts";
import { agents, BenchHosts, master } from "./bench-hosts.ts";
import { nomad, provision, type System, swarm } from "./systems.ts";
import { watchChange } from "./watch-change.ts";

const nomadPrefix = join(packageRoot, ".cache/nomad");
const nomadBinary = process.env.NOMAD ?? join(nomadPrefix, "bin/nomad");
const systems: Readonly<Record<string, (hosts: BenchHosts) => System>> = {
  Provision: provision,
  Swarm: swarm,
  Nomad: (hosts) => nomad(hosts, nomadBinary),
};
const settleMs = 30_000;
/** Nomad's instances respond before their first health check. */
const firstCheckMs = 6_000;

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}

type Report = (row: string, value: number) => void;

async function measureIdle(hosts: BenchHosts, system: System, report: Report): Promise<void> {
  const bare = [await hosts.memoryMiB(master), await hosts.memoryMiB(agents[0])];
  report("Bare hosts to a ready cluster (s)", await secondsOf(system.setUp));
  await hosts.loadImage();
  await sleep(settleMs);
  report("Idle memory of a master (MiB)", (await hosts.memoryMiB(master)) - bare[0]);
  report("Idle memory of an agent (MiB)", (await hosts.memoryMiB(agents[0])) - bare[1]);
}

async function measureApp(hosts: BenchHosts, system: System, report: Report): Promise<void> {
  let version = 0;
  async function change(row: string, count: number, apply: () => Promise<unknown>, gone: string[] = []) {
    const result = await watchChange({ version, count, gone, endpoints: system.endpoints, apply });
    report(`${row} (s)`, result.seconds);
    return result;
  }
  async function scaleTo(count: number): Promise<void> {
    await system.scale(count);
    const running = async () => (await Promise.all(agents.map((host) => hosts.containersOn(host)))).flat();
    for (let tries = 0; (await running()).length !== count; tries++) {
      if (tries > 240) throw new Error(`the app did not reach ${count} containers`);
      await sleep(250);
    }
  }

  version += 1;
  await change("Deploy 4 instances", 4, () => system.create(version, 4));
  const commands = { "List apps": system.list, "Show the status": system.status, "Read logs": system.logs };
  for (const [row, command] of Object.entries(commands))
    for (let run = 0; run < 5; run++) report(`${row} (s)`, await secondsOf(command));
  report(
    "Run a job and get its output (s)",
    await secondsOf(async () => {
      if (!(await system.job()).includes("job-output")) throw new Error("the job printed nothing");
    }),
  );
  const killed = (await hosts.containersOn(agents[0])).slice(-1);
  await change(
    "Replace a killed container",
    4,
    () => hosts.shell(agents[0], `docker kill ${killed}`),
    killed,
  );

  await scaleTo(0);
  const idle = await hosts.memoryMiB(...agents);
  await change("Scale from 0 to 40", 40, () => system.scale(40));
  report("Memory per instance (MiB)", ((await hosts.memoryMiB(...agents)) - idle) / 40);

  await scaleTo(20);
  version += 1;
  const { failed } = await change("Rolling update of 20", 20, () => system.update(version, 20));
  report("Failed requests in that update", failed);

  // Scaling down may leave all instances on one agent, so start them again.
  await scaleTo(0);
  const apply = () => system.scale(4);
  await watchChange({ version, count: 4, gone: [], endpoints: system.endpoints, apply });
  await sleep(firstCheckMs);
  const lost = await hosts.containersOn(agents[1]);
  if (lost.length === 0) throw new Error(`no instance runs on ${agents[1]}`);
  await change("Replace a powered-off agent's instances", 4, () => hosts.powerOff(agents[1]), lost);
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: "string", default: "3" } },
});
const names = positionals.length > 0 ? positionals : Object.keys(systems);
const rounds = Number(values.rounds);
if (!names.every((name) => name in systems) || !(rounds >= 1))
  throw new Error(`usage: npm run bench:peers -- [--rounds=N] [${Object.keys(systems).join(" | ")}]…`);

process.env.PROVISION_REHEARSAL_PULL ??= "never";
if (names.includes("Nomad") && !existsSync(nomadBinary))
  await runProgram("micromamba", [
    "create",
    "-qy",
    "-p",
    nomadPrefix,
    "--override-channels",
    "-c",
    "conda-forge",
    "nomad",
  ]).catch((cause: unknown) => {
    throw new Error("Nomad could not be installed: set NOMAD to its binary, or install micromamba", {
      cause,
    });
  });
await runProgram(program, ["runtime", process.arch === "x64" ? "x86_64" : "aarch64"]);

const samples: { row: string; name: string; value: number }[] = [];
for (let round = 0; round < rounds; round++)
  for (const name of names) {
    const hosts = await BenchHosts.start();
    const system = systems[name](hosts);
    const report: Report = (row, value) => {
      samples.push({ row, name, value });
      say(`${name}: ${row}: ${value.toFixed(2)}`);
    };
    try {
      await measureIdle(hosts, system, report);
      await measureApp(hosts, system, report);
    } finally {
      system.close?.();
      await hosts.remove();
    }
  }

const rows = [...Map.groupBy(samples, ({ row }) => row)].map(([row, all]) => [
  row,
  ...names.map((name) => {
    const median = medianOf(all.filter((one) => one.name === name).map(({ value }) => value));
    return Number.isInteger(median) ? median : median.toFixed(median < 1 ? 2 : median < 100 ? 1 : 0);
  }),
]);
const section = [
  "## Docker Swarm and Nomad",
  `Each system gets one master and two agents, and runs a BusyBox web server with a health check every 5 s. Figures are medians
of ${rounds} rounds, each on new hosts. A change counts as done when every wanted instance has answered a request, and no other still
does. Memory is the proportional set size that the system adds to a host.`,
  `Provision is asked through HAProxy, and its set-up includes TLS, a firewall and the routed network. The peers get no firewall or load balancer, and their
instances are asked directly, in Nomad before their first health check. Their commands run on the master over SSH.
The routed network runs on wireguard-go instead of the kernel's module.`,
  table(["Measurement", ...names], rows),
  `Measured by \`npm run bench:peers\` on ${new Date().toISOString().slice(0, 10)}, with ${availableParallelism()} cores for all hosts.`,
].join("\n\n");
if (process.argv.length === 2) await writeSections("benchmarks.md", section);
process.stdout.write(`${section}\n`);
