/**
 * Times the bridge's update of the routed network for growing numbers of services, and prints [services, ms] pairs.
 * It loads nftables rules, so network.ts runs it in a network namespace of its own.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { FilePublisher } from "../../src/scheduler/haproxy-bridge/network/file-publisher.ts";
import { RoutedNetwork } from "../../src/scheduler/haproxy-bridge/routed/routed-network.ts";
import { readServedCluster } from "../../src/scheduler/haproxy-bridge/served-app.ts";
import { medianOf } from "./measure.ts";

if (Object.keys(networkInterfaces()).length > 0) throw new Error("run this with unshare --net");
const directory = mkdtempSync(join(tmpdir(), "provision-bench-rules-"));
const file = join(directory, "services.nft");
const hosts = [0, 1].map((at) => ({
  name: `a${at}`,
  host: `a${at}`,
  address: `10.0.0.${at + 1}`,
  block: `10.208.${at * 64}.0/18`,
}));
const settings = {
  format: 1,
  pool: "10.208.0.0/12",
  block: hosts[0].block,
  hosts,
  isolate: true,
  hostAddresses: hosts.map(({ address }) => address),
  taskPorts: [[31000, 32000]],
  externalBridges: [],
  file,
  reload: ["nft", "-f", file],
};
writeFileSync(join(directory, "network.json"), JSON.stringify(settings));
const network = new RoutedNetwork(directory, new FilePublisher(file));
await network.loadSettings();

async function timeUpdate(count: number, round: number): Promise<number> {
  const services = Array.from({ length: count }, (_, at) => ({ at, project: Math.floor(at / 20) }));
  const apps = services.map(({ at, project }) => ({
    id: `/p${project}/s${at}`,
    internal: true,
    groupNetwork: true,
    portDefinitions: [{ port: 10_000 + at }],
    service: { names: [`s${at}.p${project}`] },
    tasks: hosts.map(({ host }, index) => ({
      id: `t${at}-${index}`,
      host,
      ports: [31_000 + at],
      ipAddresses: [
        { ipAddress: `10.208.${index * 64 + project + 1}.${at === 0 ? 50 + round : 2 + (at % 20)}` },
      ],
    })),
  }));
  const vips = services.map(({ at, project }) => ({
    name: `s${at}.p${project}`,
    group: `/p${project}`,
    offset: at + 2,
  }));
  const dns = { directory, network: "198.18.240.0/20" };
  const began = performance.now();
  await network.update({
    cluster: readServedCluster({ apps }),
    dns,
    vips,
    hostAddresses: new Map(),
    closedPorts: [],
  });
  if (network.problems.length > 0) throw new Error(network.problems[0].what);
  return performance.now() - began;
}

const costs = [];
for (const count of [10, 100, 250, 500, 1000]) {
  const times = [];
  for (let round = 0; round < 5; round++) times.push(await timeUpdate(count, round));
  costs.push([count, medianOf(times)]);
}
rmSync(directory, { recursive: true });
process.stdout.write(JSON.stringify(costs));
