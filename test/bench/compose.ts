/** Measures redeploying examples/compose, and writes the results into docs/reference/benchmarks.md. */
import { randomBytes } from "node:crypto";
import { appendFileSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../src/base/process/run-program.ts";
import { minUptimeMs } from "../../src/scheduler/marathon/model/instance.ts";
import { ComposeExample } from "../support/compose-example.ts";
import { startOtherDockerd } from "../support/other-dockerd.ts";
import { program } from "../support/provision.ts";
import { medianOf, say, type Usage, withUsage } from "./measure.ts";
import { table, twoDecimals } from "./report.ts";
import { writeSections } from "./write-sections.ts";

const rounds = 3;
const largeLayerMiB = 500;
const example = new ComposeExample("bench");

async function deploy(moreEnv: NodeJS.ProcessEnv = {}): Promise<Usage> {
  const env = { ...example.env, ...moreEnv };
  const usage = await withUsage({ argv: [program, "app", "deploy", example.project], env });
  say(`provision: ${twoDecimals(usage.seconds)} s`);
  return usage;
}

async function composeUp(): Promise<number> {
  const started = performance.now();
  await example.compose("up", "--build", "--wait", "--pull", "never");
  const seconds = (performance.now() - started) / 1000;
  say(`docker compose: ${twoDecimals(seconds)} s`);
  return seconds;
}

/** The text is new each time, so that no tool finds the other's layers in Docker's cache. */
const changeOneLine = (): void =>
  example.edit("app/web.py", /^TITLE = .*/m, `TITLE = "${randomBytes(8).toString("hex")}"`);

async function medianOfChanges(redeploy: () => Promise<number>): Promise<number> {
  const times = [];
  for (let round = 0; round < rounds; round++) {
    changeOneLine();
    times.push(await redeploy());
  }
  return medianOf(times);
}

const sentBy = ({ output }: Usage): string =>
  [...output.matchAll(/^Pushed .* to (\S+) \((.*)\)$/gm)]
    .map(([, host, size]) => `${size} to ${host}`)
    .join(", ");

function writeLargeFile(): void {
  const padding = join(example.project, "app/padding");
  rmSync(padding, { force: true });
  for (let mib = 0; mib < largeLayerMiB; mib++) appendFileSync(padding, randomBytes(1024 * 1024));
}

async function deployLargeImage(): Promise<Usage> {
  writeLargeFile();
  example.edit("app/Dockerfile", "USER nobody", "COPY padding /\nUSER nobody");
  const usage = await deploy();
  await runProgram("docker", ["rmi", "provision-build:wordcount_migrate"]);
  return usage;
}

/** This daemon cannot reach the tunnel to the registry, so Provision uploads the image itself. */
async function deployLargeImageFromOtherDocker(): Promise<Usage> {
  const other = await startOtherDockerd();
  try {
    const [host, base] = [`unix://${other.socket}`, `${example.env.REGISTRY}/python:3.13-slim`];
    await runProgram("sh", ["-c", 'docker save "$1" | docker -H "$2" load', "-", base, host]);
    writeLargeFile();
    return await deploy({ DOCKER_HOST: host });
  } finally {
    await other.stop();
  }
}

async function measureAll(): Promise<string> {
  await example.startCluster();
  // Each tool is timed while the other's containers, and so their health checks, are not running.
  await composeUp();
  const compose = await medianOfChanges(composeUp);
  await example.compose("stop");
  const first = await deploy();
  changeOneLine();
  const change = await deploy();
  const drained = await medianOfChanges(async () => (await deploy()).seconds);
  await example.succeed("run", "--plain", "-e", JSON.stringify({ marathon_extra_flags: { drain_time: 0 } }));
  await deploy();
  const undrained = await medianOfChanges(async () => (await deploy()).seconds);
  const large = await deployLargeImage();
  const uploaded = await deployLargeImageFromOtherDocker();
  const timeRow = (name: string, seconds: number) => [
    name,
    twoDecimals(seconds),
    twoDecimals(seconds / compose),
  ];
  const usageRow = (name: string, usage: Usage) => [name, sentBy(usage), Math.round(usage.peakMiB)];
  return [
    "## Compose projects",
    `Redeploying [the example](../../examples/compose/README.md) after a one-line source change, which reruns the migration and\nreplaces two services. Times are medians of ${rounds} runs. The cluster has one master and two agents.`,
    `The example's worker has no health check. Provision therefore lets it run for ${minUptimeMs / 1000} s before it stops the old one, so that a\nworker that crashes is rolled back. Compose stops the old one first and does not wait.`,
    table(
      ["Command", "Time (s)", "Ratio"],
      [
        timeRow("`docker compose up --build --wait`", compose),
        timeRow("`provision app deploy`, without draining (`--drain_time 0`)", undrained),
        timeRow("`provision app deploy`", drained),
      ],
    ),
    table(
      ["Deployment", "Sent", "Peak memory of `provision` (MiB)"],
      [
        usageRow("First", first),
        usageRow("One changed line", change),
        usageRow(`A new layer of ${largeLayerMiB} MiB`, large),
        usageRow("The same, from a Docker that cannot push", uploaded),
      ],
    ),
    `Measured by \`npm run bench:compose\` on ${new Date().toISOString().slice(0, 10)}, with ${availableParallelism()} cores and Node ${process.version}.`,
  ].join("\n\n");
}

const section = await measureAll().finally(() => example.remove());
await writeSections("benchmarks.md", section);
process.stdout.write(`${section}\n`);
