/** The three masters and two agents of inventory/rehearsal.ini, and ways to observe them. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { NodeSSH } from "node-ssh";
import { afterAll, beforeAll, expect } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { fetchText, fetchUntil } from "../../src/cluster/rehearsal/fetch-text.ts";
import { type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { helloImage } from "../../src/cluster/rehearsal/images.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { closedPorts, tryConnect } from "../support/closed-ports.ts";
import { type OpenedCluster, openCluster } from "../support/open-cluster.ts";
import { type CliResult, packageRoot, provision } from "../support/provision.ts";

export const masters = ["master1", "master2", "master3"];
export const slaves = ["slave1", "slave2"];
export const provisionTimeoutMs = 600_000;
export const appTimeoutMs = 60_000;
export const settling = { timeout: 180_000, interval: 5_000 };

interface Task {
  readonly id: string;
  readonly appId: string;
  readonly host: string;
  readonly ports: readonly number[];
  readonly startedAt?: string;
  readonly state?: string;
}

export let hosts: RehearsalHosts;
/** The cluster's internal ports accept connections only from its own hosts. */
export let tunnels: OpenedCluster;
export let folder: string;
const figures: string[] = [];

/** The groups come first. A test can replace them or append its own files. */
export const inventories: string[] = [join(packageRoot, "inventory/rehearsal.ini")];
export const inventoryArgs = (): string[] => inventories.flatMap((file) => ["-i", file]);
export const address = (name: string): string => hosts.addresses.get(name) ?? "";
export const siteRun = (...more: string[]): Promise<CliResult> =>
  provision(["run", ...inventoryArgs(), ...more, "--json"], { timeoutMs: provisionTimeoutMs });

export const marathon = (path: string, request: { method?: string; json?: unknown } = {}) =>
  fetchText({ url: new URL(path, tunnels.marathon).href, timeoutMs: 15_000, ...request });

export async function tasksOf(app: string): Promise<Task[]> {
  const { body } = await marathon(`/v2/apps/${app}/tasks`);
  const { tasks = [] }: { tasks?: Task[] } = JSON.parse(body);
  return tasks;
}

export async function running(app: string, count: number): Promise<Task[]> {
  const deadline = performance.now() + appTimeoutMs;
  for (;;) {
    const tasks = (await tasksOf(app)).filter(({ state }) => state === "TASK_RUNNING");
    if (tasks.length === count) return tasks;
    if (performance.now() > deadline)
      throw new Error(`${app}: ${tasks.length} of ${count} run: ${JSON.stringify(tasks)}`);
    await sleep(250);
  }
}

/** Requests a daemon from its own host, with that host's certificate. Appends "fine" to a 200 response. */
export async function responseOn(name: string, port: number, path: string): Promise<string> {
  const at = `${address(name)}:${port}`;
  const client = `sudo timeout 20 openssl s_client -quiet -connect ${at} -cert /etc/provision/tls/host.pem`;
  const lines = await sshOutputLines(
    name,
    `printf 'GET ${path} HTTP/1.0\\r\\nHost: ${at}\\r\\n\\r\\n' | ${client}`,
  );
  return [...lines, ...(lines[0]?.includes(" 200 ") ? ["fine"] : [])].join("\n");
}

export async function zooKeeperStatusFrom(name: string): Promise<string> {
  const client = `openssl s_client -quiet -connect ${address("master1")}:2181 -cert /etc/provision/tls/host.pem`;
  return (await sshOutputLines(name, `echo srvr | sudo timeout 20 ${client} 2>&1`)).join("\n");
}

export async function waitForResponseOn(
  name: string,
  port: number,
  path: string,
  wanted = /fine$/,
): Promise<void> {
  const deadline = performance.now() + appTimeoutMs;
  for (;;) {
    // The host itself may still be starting.
    const answer = await responseOn(name, port, path).catch(String);
    if (wanted.test(answer)) return;
    if (performance.now() > deadline) throw new Error(`${name}:${port}${path} answers "${answer}"`);
    await sleep(100);
  }
}

export const internalPorts = () => closedPorts(masters.map(address), slaves.map(address));
export const probeInternalPorts = (): Promise<string[]> =>
  Promise.all(internalPorts().map((port) => tryConnect(...port)));
export const refused = Array<string>(masters.length * 5 + slaves.length).fill("ECONNREFUSED");

export const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
  const started = performance.now();
  const result = await work();
  figures.push(`${what}: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  return result;
};

/** Starts the bare hosts before the file's tests, and removes them afterwards. */
export function useFiveHosts(name: string): void {
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "provision-test-"));
    const image = await prepareRehearsal(() => undefined);
    hosts = await startHosts({
      id: `${name}-${process.pid}`,
      image,
      names: [...masters, ...slaves],
      keep: false,
      say: () => undefined,
    });
    inventories.push(hosts.inventoryFile);
  });

  afterAll(async () => {
    process.stdout.write(`${figures.map((line) => `  ${line}\n`).join("")}`);
    await tunnels?.close();
    await hosts?.remove();
    await rm(folder, { recursive: true, force: true });
  });
}

export async function openTunnels(): Promise<void> {
  tunnels = await openCluster(inventoryArgs());
  await fetchUntil(
    { url: new URL("/v2/info", tunnels.marathon).href, withinMs: appTimeoutMs, what: "Marathon answers" },
    ({ status }) => status === 200,
  );
}

export async function loadHelloImage(): Promise<void> {
  const archive = join(folder, "hello.tar");
  await runProgram("docker", ["save", "--output", archive, `${helloImage}:latest`]);
  const playbook = join(packageRoot, "src/cluster/rehearsal/playbooks/load-hello.yml");
  const ran = await siteRun(playbook, "-e", `hello_archive=${archive}`);
  expect(ran.code, ran.stderr).toBe(0);
}

/** Four instances, in the old Deimos format. */
export async function createWww(): Promise<void> {
  const www = `{"id":"www","cpus":".25","mem":64,"instances":4,"ports":[0],"uris":[],"container":{"image":"docker:///provision/hello"}}`;
  const posted = await marathon("/v2/apps", { json: JSON.parse(www) });
  expect(posted.status, posted.body).toBe(201);
}

/** Runs a command through an independent SSH client and returns its output lines. */
export async function sshOutputLines(name: string, command: string): Promise<string[]> {
  const client = new NodeSSH();
  await client.connect({ host: address(name), username: "ubuntu", privateKeyPath: hosts.privateKeyFile });
  const { stdout } = await client.execCommand(command);
  client.dispose();
  return stdout.split("\n").filter((line) => line !== "");
}

export async function allTasks(): Promise<string[]> {
  const { body } = await marathon("/v2/tasks");
  const { tasks = [] }: { tasks?: Task[] } = JSON.parse(body);
  return tasks.map(({ id, host, startedAt }) => `${id} ${host} ${startedAt}`).sort();
}
