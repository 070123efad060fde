/**
 * Implements `provision rehearse`. It starts the inventory's hosts as Docker containers, provisions them over SSH, and
 * provisions again to check idempotence. It then deploys an app and fetches it through HAProxy, restarts ZooKeeper host
 * by host, and adds an agent. Any failed step fails the rehearsal.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { packageRoot } from "../../base/package-root.ts";
import { runProgram } from "../../base/process/run-program.ts";
import type { PlaybookResult, RunPlaybook } from "../operations/run-playbook.ts";
import { ensureBridgeNetfilter } from "./bridge-netfilter.ts";
import { ensureDockerEngine } from "./docker-engine.ts";
import { type Fault, hostsNeedingSmallDisks } from "./fault.ts";
import { fetchText, fetchUntil } from "./fetch-text.ts";
import { type RehearsalHosts, rehearsalStateDirectory, startHosts } from "./hosts.ts";
import { ensureHelloImage, ensureHostImage, helloImage } from "./images.ts";
import type { ReportProgress } from "./progress.ts";
import { rehearsalError } from "./rehearsal-error.ts";
import { type WatchedApps, waitForAllApps, watchApps } from "./watch-apps.ts";

export interface RehearsalRequest {
  readonly id: string;
  /** The inventory file to rehearse. The next fields list its hosts. */
  readonly inventory: string;
  /** All hosts that become containers. */
  readonly hosts: readonly string[];
  readonly masters: readonly string[];
  readonly slaves: readonly string[];
  /** The group that an added agent joins. Default: mesos_slaves. */
  readonly agentGroup?: string;
  readonly playbook: string;
  /** The hosts' base image, if not the default. */
  readonly base: string | undefined;
  readonly keep: boolean;
  /** Whether inventory names resolve through DNS. */
  readonly dns?: boolean;
  /** The faults to inject while requests are sent to the app. */
  readonly faults: readonly Fault[];
  /** Additional URLs that must return 200 through HAProxy, before and after each fault. */
  readonly checks: readonly URL[];
  /** The maximum number of failed requests during each fault. Undefined means no limit. */
  readonly maxFailed: number | undefined;
  readonly say: ReportProgress;
  /** Runs a step of the rehearsal and records its result. */
  readonly step: <T>(name: string, work: () => Promise<T>) => Promise<T>;
  /** Records a step that cannot be checked with these hosts. */
  readonly skip: (name: string, why: string) => void;
  readonly runPlaybook: RunPlaybook;
  /** Runs `provision restart SERVICE` with these inventories. */
  readonly restart: (service: string, inventories: readonly string[]) => Promise<number>;
  /** Opens tunnels as `provision open` does, because the daemons accept connections only from cluster hosts. */
  readonly open: (inventories: readonly string[]) => Promise<OpenCluster>;
}

export interface OpenCluster {
  /** Local URLs that forward to each service's leader. */
  readonly marathon: string;
  readonly mesos: string;
  /** Returns the credentials for Marathon, once Marathon has asked for authentication. */
  readonly credentials?: () => string | undefined;
  close(): Promise<void>;
}

const www = {
  id: "www",
  cpus: ".25",
  mem: 64,
  instances: 4,
  ports: [0],
  uris: [],
  container: { image: "docker:///provision/hello" },
};

const appTimeoutMs = 60_000;
const requestCount = 40;

/** Prepares Docker and the images, so that a later rehearsal or test starts immediately. Returns the host image. */
export async function prepareRehearsal(say: ReportProgress, base?: string): Promise<string> {
  if (base !== undefined && !/^\w[\w./:@-]*$/.test(base))
    throw rehearsalError("start the hosts", `"${base}" is not a valid image name, such as debian:trixie`);
  await ensureDockerEngine(say);
  await ensureBridgeNetfilter(say);
  const image = await ensureHostImage(say, base);
  await ensureHelloImage(image, say);
  return image;
}

export async function rehearse(request: RehearsalRequest): Promise<void> {
  const { say, step } = request;
  const image = await step("make Docker and the images ready", () => prepareRehearsal(say, request.base));
  const hosts = await step("start the hosts", () => startRehearsalHosts(request, image));
  let failed = true;
  try {
    await provisionTwice(request, hosts);
    const cluster = await request.open(inventories(request, hosts));
    try {
      await step("deploy an app, and reach it through HAProxy", () => deploy(request, hosts, cluster));
      await runFaults(request, hosts);
      await step("restart ZooKeeper host by host", () => restartZooKeeper(request, hosts));
      await step("add a slave", () => addAgent(request, hosts, cluster));
    } finally {
      await cluster.close();
    }
    failed = false;
  } finally {
    if (request.keep) showHowToReach(request, hosts);
    else {
      say(failed ? "removing the hosts (use --keep to inspect them after a failure)" : "removing the hosts");
      await hosts.remove();
    }
  }
}

async function startRehearsalHosts(request: RehearsalRequest, image: string): Promise<RehearsalHosts> {
  const names = request.hosts;
  request.say(`starting ${names.length} hosts as containers: ${names.join(", ")}`);
  return await startHosts({
    id: request.id,
    image,
    names,
    small: hostsNeedingSmallDisks(request.faults),
    keep: request.keep,
    dns: request.dns,
    say: request.say,
  });
}

const addedFile = ({ id }: RehearsalRequest): string => join(rehearsalStateDirectory(id), "added.ini");

/**
 * The inventory files in load order: the user's, the one with the added agent, and the one with the containers'
 * addresses.
 */
const inventories = (request: RehearsalRequest, hosts: RehearsalHosts): string[] => [
  request.inventory,
  ...(hosts.addresses.size > request.hosts.length ? [addedFile(request)] : []),
  hosts.inventoryFile,
];

async function provisionTwice(request: RehearsalRequest, hosts: RehearsalHosts): Promise<void> {
  const run = { inventories: inventories(request, hosts), playbooks: [request.playbook] };
  await request.step("provision the hosts", async () => {
    request.say("provisioning the cluster (a few minutes; -v shows the tasks)");
    succeeded("provision the hosts", await request.runPlaybook(run));
  });
  const again = "provision the hosts a second time";
  await request.step(again, async () => {
    request.say("provisioning again to check idempotence");
    const second = await request.runPlaybook(run);
    succeeded(again, second);
    refuseChanges(again, second.changes);
  });
}

function succeeded(action: string, result: PlaybookResult): void {
  if (result.exitCode === 0) return;
  throw rehearsalError(action, `the run failed with exit code ${result.exitCode} (see the output above)`);
}

function refuseChanges(action: string, changes: PlaybookResult["changes"]): void {
  if (changes.length === 0) return;
  const list = changes.map(({ host, task }) => `${host}: ${task}`).join("; ");
  throw rehearsalError(action, `${changes.length} tasks reported unexpected changes: ${list}`);
}

const addressOf = (hosts: RehearsalHosts, name: string | undefined): string => {
  const address = name === undefined ? undefined : hosts.addresses.get(name);
  if (address === undefined) throw new Error(`no rehearsal host ${name}`);
  return address;
};

/** Loads `provision/hello` on every agent. */
async function loadHelloImage(request: RehearsalRequest, sources: readonly string[]): Promise<void> {
  const archive = join(rehearsalStateDirectory(request.id), "hello-image.tar");
  await runProgram("docker", ["save", "--output", archive, `${helloImage}:latest`]);
  const loaded = await request.runPlaybook({
    inventories: sources,
    playbooks: [join(packageRoot, "src", "cluster", "rehearsal", "playbooks", "load-hello.yml")],
    extraVars: { hello_archive: archive },
  });
  succeeded("load the app's image", loaded);
}

async function deploy(
  request: RehearsalRequest,
  hosts: RehearsalHosts,
  { marathon }: OpenCluster,
): Promise<void> {
  await loadHelloImage(request, inventories(request, hosts));
  const master = addressOf(hosts, request.masters[0]);
  request.say('deploying the sample app "www"');
  const started = performance.now();
  await fetchUntil(
    { url: `${marathon}/v2/info`, withinMs: appTimeoutMs, what: "Marathon finds its leader" },
    ({ status }) => status === 200,
  );
  const posted = await fetchText({ url: `${marathon}/v2/apps`, json: www, timeoutMs: 15_000 });
  if (posted.status !== 201)
    throw rehearsalError("deploy www", `Marathon answered ${posted.status}: ${posted.body}`);
  const first = await fetchUntil(
    {
      url: `http://${master}/`,
      host: "www.example.com",
      withinMs: appTimeoutMs,
      what: "www answers through HAProxy",
    },
    ({ status }) => status === 200,
  );
  request.say(`www answered through HAProxy after ${seconds(started)}: ${first.body.trim()}`);
  await checkLoadBalancing(request, master);
}

async function checkLoadBalancing({ say }: RehearsalRequest, master: string): Promise<void> {
  const deadline = performance.now() + appTimeoutMs;
  for (;;) {
    const seen = new Set<string>();
    for (let n = 0; n < requestCount; n += 1) {
      const response = await fetchText({ url: `http://${master}/`, host: "www.example.com" });
      if (response.status === 200) seen.add(response.body.trim());
    }
    if (seen.size >= 2) return say(`${requestCount} requests were answered by ${seen.size} instances`);
    if (performance.now() > deadline)
      throw rehearsalError("reach several instances", `saw ${[...seen].join(", ")}`);
    await sleep(500);
  }
}

/** Injects each fault while sending requests to the apps through HAProxy on the masters, which routes by host name. */
async function runFaults(request: RehearsalRequest, hosts: RehearsalHosts): Promise<void> {
  const { checks, faults, masters, maxFailed, say, skip, step } = request;
  const urls = [new URL("http://www.example.com/"), ...checks];
  const through = (master: string | undefined): WatchedApps => ({
    proxy: addressOf(hosts, master),
    urls,
    say,
    maxFailed,
  });
  if (checks.length > 0) await step(`see ${checks.join(", ")}`, () => waitForAllApps(through(masters[0])));
  for (const fault of faults) {
    const unaffected = masters.find((name) => !fault.hosts.includes(name));
    if (unaffected === undefined)
      skip(
        `apps answer during ${fault.text}`,
        "the fault affects every master, so no ingress host is left to test through",
      );
    await step(unaffected === undefined ? `apps answer after ${fault.text}` : fault.text, async () => {
      say(
        unaffected === undefined
          ? `${fault.text}: injecting the fault, then checking that the apps recover`
          : `${fault.text}: injecting the fault while sending requests`,
      );
      await hosts.whileHit(fault, async () => {
        if (unaffected !== undefined) await watchApps(fault.text, through(unaffected));
      });
      for (const master of masters) await waitForAllApps(through(master));
    });
  }
}

async function restartZooKeeper(request: RehearsalRequest, hosts: RehearsalHosts): Promise<void> {
  request.say("restarting ZooKeeper one host at a time");
  const code = await request.restart("zookeeper", inventories(request, hosts));
  if (code !== 0) throw rehearsalError("restart ZooKeeper", `the command failed with exit code ${code}`);
}

async function addAgent(
  request: RehearsalRequest,
  hosts: RehearsalHosts,
  { mesos }: OpenCluster,
): Promise<void> {
  const name = nextAgentName(request.slaves, [...hosts.addresses.keys()]);
  request.say(`adding the agent "${name}"`);
  const { writeFile } = await import("node:fs/promises");
  await writeFile(addedFile(request), `[${request.agentGroup ?? "mesos_slaves"}]\n${name}\n`);
  await hosts.add([name]);
  const before = await resourcesOf(mesos);
  const grown = inventories(request, hosts);
  const result = await request.runPlaybook({ inventories: grown, playbooks: [request.playbook] });
  succeeded("provision the added host", result);
  refuseChanges(
    "leave the other hosts as they are",
    // These roles are expected to change existing hosts: they add the new host's address, allow its traffic, scrape it
    // let it pull built images, or give it a copy of the backups.
    result.changes.filter(
      ({ host, role }) =>
        host !== name &&
        !["backup-store", "base", "cluster-network", "dns", "firewall", "monitoring", "registry"].includes(
          role ?? "",
        ),
    ),
  );
  await loadHelloImage(request, grown);
  // Match the address too, because the agent may register under another name (mesos_hostname).
  const signs = [`"${name}"`, `@${addressOf(hosts, name)}:`];
  await fetchUntil(
    { url: `${mesos}/slaves`, withinMs: appTimeoutMs, what: `${name} has registered with Mesos` },
    ({ body }) => signs.some((sign) => body.includes(sign)),
  );
  const after = await resourcesOf(mesos);
  request.say(`${name} has registered: capacity grew from ${before} to ${after}`);
}

/** Returns the name for an added agent, such as "slave3" after "slave2". */
export function nextAgentName(slaves: readonly string[], taken: readonly string[]): string {
  const last = slaves.at(-1) ?? "slave0";
  const number = Number(/(\d+)$/.exec(last)?.[1] ?? "0");
  const stem = /\.|^\D*$/.test(last) ? "slave" : last.replace(/\d+$/, "");
  for (let n = number + 1; ; n += 1) if (!taken.includes(`${stem}${n}`)) return `${stem}${n}`;
}

interface SlaveSummary {
  readonly slaves?: readonly { readonly resources?: { readonly cpus?: number; readonly mem?: number } }[];
}

async function resourcesOf(mesos: string): Promise<string> {
  const { body } = await fetchText({ url: `${mesos}/slaves` });
  const { slaves = [] }: SlaveSummary = JSON.parse(body);
  const sum = (key: "cpus" | "mem"): number =>
    slaves.reduce((all, { resources }) => all + (resources?.[key] ?? 0), 0);
  return `${sum("cpus")} cpus and ${sum("mem")} MB on ${slaves.length} agents`;
}

const seconds = (sinceMs: number): string => `${((performance.now() - sinceMs) / 1000).toFixed(1)} s`;

function showHowToReach(request: RehearsalRequest, hosts: RehearsalHosts): void {
  const { say, id, masters } = request;
  const sources = `-i ${inventories(request, hosts).join(" -i ")}`;
  const [name, address] = [...hosts.addresses][0] ?? ["", ""];
  const directory = rehearsalStateDirectory(id);
  say("the hosts are still running:");
  say(
    `  ssh -i ${hosts.privateKeyFile} -o UserKnownHostsFile=${directory}/known_hosts ubuntu@${address}   (${name})`,
  );
  say(`  provision open ${sources}   (Marathon and Mesos, through ssh)`);
  say(`  curl -H 'Host: www.example.com' http://${addressOf(hosts, masters[0])}/`);
  say(`  provision run ${sources}`);
  say(`  provision rehearse --remove --name ${id}`);
}
