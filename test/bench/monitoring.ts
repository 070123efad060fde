/**
 * Measures the memory of the monitoring programs, and writes the results into docs/reference/benchmarks.md. The programs
 * are real and have the role's configuration. The agents are one server that replays a real agent's metrics.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { labeledMetricsText } from "../../src/scheduler/http/prometheus-text.ts";
import { ContainerMetrics } from "../../src/scheduler/mesos/agent/api/container-metrics.ts";
import { reservationRoleLabel } from "../../src/scheduler/mesos/protocol/framework.ts";
import { parseResources } from "../../src/scheduler/mesos/protocol/resources.ts";
import { LoopbackCluster } from "../scheduler/mesos/loopback-cluster.ts";
import { killOnParentExit } from "../support/kill-on-parent-exit.ts";
import { renderMonitoring } from "../support/monitoring.ts";
import { packageRoot } from "../support/provision.ts";
import { say } from "./measure.ts";
import { table } from "./report.ts";
import { writeSections } from "./write-sections.ts";

const sizes = [100, 500, 1_000];
const [instancesPerAgent, instancesPerApp] = [10, 2];
/** Prometheus moves a series' samples to disk after 120 scrapes, so its memory stops growing there. */
const scrapes = 130;
const [prometheusPort, alertmanagerPort, exporterPort] = [27_720, 27_721, 27_722];

const fetchText = async (url: string): Promise<string> => await (await fetch(url)).text();
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const rssMbOf = ({ pid }: ChildProcess): number =>
  Math.round(
    (Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024) / 1e6,
  );

function start(program: string, port: number, args: readonly string[], env = {}): ChildProcess {
  const options = { stdio: "ignore", env: { ...process.env, GOGC: "50", ...env } } as const;
  const child = spawn(program, [`--web.listen-address=127.0.0.1:${port}`, ...args], options);
  killOnParentExit(child);
  return child;
}

/** Each instance on an agent belongs to another app, which gives the most series. */
const containersText = new ContainerMetrics().text(
  range(instancesPerAgent).map((index) => ({
    id: `${index}`,
    task: { task_id: { value: `app${index}.1` }, resources: parseResources("cpus:1;mem:64").toWire() },
    framework: { labels: { labels: [{ key: reservationRoleLabel }] } },
    usage: {},
  })),
);

const perAppText = (apps: number, names: readonly string[]): string =>
  labeledMetricsText(
    names.map((name) => ({
      name,
      help: name,
      samples: range(apps).map((app) => [{ app: `/app${app}` }, 2]),
    })),
  );

async function measure(
  instances: number,
  daemons: { master: string; agent: string },
): Promise<readonly number[]> {
  const unit = readFileSync(
    join(packageRoot, "roles/monitoring/templates/provision-node-exporter.service.j2"),
    "utf8",
  );
  const collectors = unit.match(/--collector\.[a-z-]+(?= )/g) ?? [];
  const exporter = start(
    "prometheus-node-exporter",
    exporterPort,
    ["--web.disable-exporter-metrics", ...collectors],
    { GOMAXPROCS: "1" },
  );
  await sleep(1_000);
  const readHost = () => fetchText(`http://127.0.0.1:${exporterPort}/metrics`);
  const [host, apps] = [await readHost(), instances / instancesPerApp];
  const requests = perAppText(
    apps,
    ["responses", "server_errors", "response_seconds"].map((name) => `haproxy_bridge_${name}_total`),
  );
  const workloads = perAppText(
    apps,
    ["wanted", "available"].map((name) => `marathon_app_instances_${name}`),
  );
  // The first three agents also stand for the ingress of three masters.
  const responses = {
    node: (address: string) => (/^127\.0\.0\.[2-4]$/.test(address) ? host + requests : host),
    master: () => daemons.master,
    marathon: (_: string, path: string) =>
      ({ "/metrics/workloads": workloads, "/v2/metrics/targets": "[]" })[path] ?? "marathon_leader_gauge 1\n",
    agent: (_: string, path: string) => (path === "/metrics" ? daemons.agent : containersText),
  };
  const agents = range(instances / instancesPerAgent).map((index) => `127.0.0.${index + 2}`);
  const ports: Record<string, number> = {};
  const servers = [];
  for (const [name, respond] of Object.entries(responses))
    for (const address of ["127.0.0.1", ...agents]) {
      const server = createServer(({ url = "" }, response) => response.end(respond(address, url)));
      await new Promise<void>((resolve) => server.listen(ports[name] ?? 0, address, resolve));
      ports[name] = (server.address() as AddressInfo).port;
      servers.push(server);
    }
  const etc = mkdtempSync(join(tmpdir(), "provision-bench-"));
  const variables = {
    cluster_nodes: Object.fromEntries([
      ["node", { address: "127.0.0.1" }],
      ...agents.map((address) => [address, { address }]),
    ]),
    mesos_master_port: ports.master,
    mesos_slave_port: ports.agent,
    marathon_http_port: ports.marathon,
    monitoring_node_exporter_port: ports.node,
    monitoring_prometheus_port: prometheusPort,
    monitoring_alertmanager_port: alertmanagerPort,
  };
  await renderMonitoring(etc, variables, agents);
  writeFileSync(
    `${etc}/fast.yml`,
    readFileSync(`${etc}/prometheus.yml`, "utf8").replaceAll(/(scrape_\w+): \d+s$/gm, "$1: 1s"),
  );
  const alertmanager = start(`${etc}/alertmanager.sh`, alertmanagerPort, [
    `--storage.path=${etc}/silences`,
    "--cluster.listen-address=",
  ]);
  const prometheus = start("prometheus", prometheusPort, [
    `--config.file=${etc}/fast.yml`,
    `--storage.tsdb.path=${etc}/data`,
  ]);
  for (const _ of range(scrapes)) await Promise.all([sleep(1_000), readHost()]);
  const series = /^prometheus_tsdb_head_series (\d+)/m.exec(
    await fetchText(`http://127.0.0.1:${prometheusPort}/metrics`),
  )?.[1];
  const children = [prometheus, alertmanager, exporter];
  const sizesMb = children.map(rssMbOf);
  await Promise.all(
    children.map((child) => new Promise((resolve) => child.once("exit", resolve).kill("SIGKILL"))),
  );
  for (const server of servers) server.close().closeAllConnections();
  rmSync(etc, { recursive: true });
  return [agents.length, Number(series), ...sizesMb, sizesMb.reduce((sum, each) => sum + each)];
}

const cluster = new LoopbackCluster();
const [master, agent] = [await cluster.master(), await cluster.agent()];
const daemons = {
  master: await fetchText(`${master.url}/metrics`),
  agent: await fetchText(`${agent.url}/metrics`),
};
await cluster.stop();

const columns: (readonly number[])[] = [];
for (const instances of sizes) {
  say(`${instances} instances`);
  columns.push(await measure(instances, daemons));
}
const rows = [
  "Agents",
  "Series",
  "Prometheus (MB)",
  "Alertmanager (MB)",
  "Node exporter, on every host (MB)",
  "Total on a master (MB)",
];
const section = [
  "## Monitoring",
  `Peak resident memory after ${scrapes} scrapes, a second apart. The agents replay recorded metrics. Each app has ${instancesPerApp} instances, gets\nrequests through three hosts and serves no metrics of its own. Graph queries and the compaction every two hours are not included.`,
  table(
    ["Instances", ...sizes.map(String)],
    rows.map((name, index) => [name, ...columns.map((column) => column[index] ?? "")]),
  ),
  `Measured by \`npm run bench:monitoring\` on ${new Date().toISOString().slice(0, 10)}, with ${availableParallelism()} cores.`,
].join("\n\n");
await writeSections("benchmarks.md", section);
process.stdout.write(`${section}\n`);
