/** Measures the routed network, and writes the results into docs/reference/benchmarks.md. Needs root. */
import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../src/base/process/run-program.ts";
import { pause } from "../../src/base/time/timers.ts";
import { containerName } from "../../src/cluster/rehearsal/hosts.ts";
import { ComposeExample } from "../support/compose-example.ts";
import { medianOf } from "./measure.ts";
import { table, twoDecimals } from "./report.ts";
import { writeSections } from "./write-sections.ts";

const rounds = 5;
const example = new ComposeExample("bench-network");
const image = `${example.env["REGISTRY"]}/python:3.13-slim`;

const sink = `import socket
server, buffer = socket.create_server(("", 7000)), bytearray(1 << 20)
while True:
    with server.accept()[0] as client:
        while client.recv_into(buffer): pass`;
/** Prints Gbit/s. */
const source = `import socket, sys, time
server, buffer, count = socket.create_connection((sys.argv[1], 7000)), bytes(1 << 20), 0
began = time.monotonic()
while time.monotonic() - began < 3: server.sendall(buffer); count += 1
print(count * len(buffer) * 8e-9 / (time.monotonic() - began))`;

const on = async (host: string, ...command: string[]): Promise<string> =>
  (await runProgram("docker", ["exec", containerName(example.hosts?.id ?? "", host), ...command])).trim();
const containerOf = (name: string): Promise<string> =>
  on("agent1", "docker", "ps", "--quiet", "--filter", `label=bench=${name}`);

async function deploy(): Promise<void> {
  const service = (name: string, ...command: string[]) => ({
    image,
    command,
    labels: { bench: name },
    "x-provision": { constraints: [["hostname", "IS", "agent1"]] },
  });
  const services = {
    sink: service("sink", "python", "-c", sink),
    source: service("source", "sleep", "9999"),
  };
  const file = join(example.directory, "bench.yml");
  writeFileSync(file, JSON.stringify({ name: "bench", services }));
  await example.succeed("app", "deploy", file);
}

/** The plain bridge is on a host without any of the cluster's rules: this machine. */
async function throughput(): Promise<readonly [plain: number, routed: number]> {
  const docker = (...args: string[]) => runProgram("docker", args);
  const name = `provision-bench-${process.pid}`;
  const [plain, routed]: [number[], number[]] = [[], []];
  await docker("network", "create", "--internal", name);
  try {
    await docker("run", "--detach", "--name", name, "--network", name, image, "python", "-c", sink);
    const client = await containerOf("source");
    for (let round = 0; round < rounds; round++) {
      plain.push(Number(await docker("run", "--rm", "--network", name, image, "python", "-c", source, name)));
      routed.push(Number(await on("agent1", "docker", "exec", client, "python", "-c", source, "sink")));
    }
  } finally {
    await docker("rm", "--force", name);
    await docker("network", "rm", name);
  }
  return [medianOf(plain), medianOf(routed)];
}

/** Returns the seconds from the kill of a container until the last agent has dropped it from its rules. */
async function propagation(): Promise<number> {
  const container = await containerOf("sink");
  const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}} {{.State.Pid}}";
  const [address, pid] = (await on("agent1", "docker", "inspect", "--format", format, container)).split(" ");
  const watch = `while nft list table inet provision_services | grep -q "to ${address}$"; do sleep 0.02; done; date +%s.%N`;
  const dropped = ["agent1", "agent2"].map((agent) => on(agent, "timeout", "30", "sh", "-c", watch));
  await pause(1_000);
  const killedAt = Number(await on("agent1", "sh", "-c", `date +%s.%N; kill -9 ${pid}`));
  const seconds = Math.max(...(await Promise.all(dropped)).map(Number)) - killedAt;
  await example.succeed("app", "restart", "/bench/sink");
  return seconds;
}

async function measureAll(): Promise<string> {
  const scaling = join(import.meta.dirname, "network-rules.ts");
  const costs: [number, number][] = JSON.parse(
    await runProgram("unshare", ["--net", process.execPath, scaling]),
  );
  await example.startCluster({}, ["python:3.13-slim"]);
  await deploy();
  const [plain, routed] = await throughput();
  const delays = [];
  for (let round = 0; round < rounds; round++) delays.push(await propagation());
  return [
    "## Routed network",
    `One master and two agents, with isolation. Figures are medians of ${rounds} rounds. Throughput is that of one TCP connection\nbetween two containers on one host.`,
    table(
      ["Measurement", "Result"],
      [
        ["Throughput on a plain Docker bridge (Gbit/s)", twoDecimals(plain)],
        ["Throughput through a service's virtual address (Gbit/s)", twoDecimals(routed)],
        ["Ratio", twoDecimals(routed / plain)],
        ["From a container's death until no agent routes to it (s)", twoDecimals(medianOf(delays))],
      ],
    ),
    "One agent's time to compute and load its rules after one instance has changed. Each project has 20 services of two instances.",
    table(
      ["Services", ...costs.map(([count]) => String(count))],
      [["Time (ms)", ...costs.map(([, ms]) => ms.toFixed(0))]],
    ),
    `Measured by \`npm run bench:network\` on ${new Date().toISOString().slice(0, 10)}, with ${availableParallelism()} cores.`,
  ].join("\n\n");
}

const section = await measureAll().finally(() => example.remove());
await writeSections("benchmarks.md", section);
process.stdout.write(`${section}\n`);
