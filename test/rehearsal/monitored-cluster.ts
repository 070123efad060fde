/** Three masters and two agents with monitoring, and a count of their notifications by webhook and e-mail. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { fetchText } from "../scheduler/haproxy-bridge/proxied-apps.ts";
import { startSmtpServer, startWebhook } from "../support/monitoring.ts";
import { program, provision } from "../support/provision.ts";

export const masters = ["m1", "m2", "m3"];
const agents = ["a1", "a2"];
const secret = "hunter2-hunter2";
export const minuteMs = 60_000;
export const slowly = { timeout: 6 * minuteMs, interval: 1_000 };

/** Each app fails while its file exists in /srv/faults. */
const hostSetup = `mkdir -p /srv/faults /srv/www/cgi-bin /srv/small /srv/certs
mount -t tmpfs -o size=20m small /srv/small
for name in errors unhealthy; do
  printf '#!/bin/sh\\n[ -e /srv/faults/%s ] && echo "HTTP/1.0 500 Failed" || echo "HTTP/1.0 200 OK"\\necho\\n' $name >/srv/www/cgi-bin/$name
  chmod +x /srv/www/cgi-bin/$name
done`;

/** usage: NAME DAYS_OLD DAYS_LEFT */
export const makeCertificate = `cd "$(mktemp -d)"; : >index; stamp() { date -ud "$1 days" +%Y%m%d%H%M%SZ; }
printf '[ca]\\ndefault_ca=c\\n[c]\\ndatabase=index\\nnew_certs_dir=.\\ndefault_md=sha256\\npolicy=p\\nrand_serial=yes\\n[p]\\ncommonName=supplied\\n' >config
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$0.test -keyout key -out request
openssl ca -batch -notext -config config -selfsign -keyfile key -in request -startdate $(stamp -$1) -enddate $(stamp $2) >certificate
cat certificate key >both; mv both /srv/certs/$0.pem`;

const small = { cpus: 0.05, mem: 32 };
const server = { ...small, cmd: "exec busybox httpd -f -p $PORT0 -h /srv/www" };
const apps = {
  web: { ...server, instances: 2 },
  unhealthy: {
    ...server,
    healthChecks: [
      { protocol: "HTTP", path: "/cgi-bin/unhealthy", intervalSeconds: 3, maxConsecutiveFailures: 0 },
    ],
  },
  crashing: {
    ...small,
    cmd: "until [ -e /srv/faults/crash ]; do sleep 1; done; echo the password is $PASSWORD >&2; exit 3",
    env: { PASSWORD: { secret: "password" } },
    secrets: { password: { source: "password" } },
    portDefinitions: [],
  },
  release: { ...small, cmd: "sleep 9999", portDefinitions: [], upgradeStrategy: { maxFailures: 2 } },
  db: {
    ...server,
    constraints: [["hostname", "IS", "a1"]],
    healthChecks: [{ protocol: "TCP", intervalSeconds: 3 }],
    container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }] },
  },
};

const directory = mkdtempSync(join(tmpdir(), "provision-monitoring-"));
const inventory = join(directory, "inventory.ini");
export let hosts: RehearsalHosts;
export let webhook: Awaited<ReturnType<typeof startWebhook>>;
export let smtp: Awaited<ReturnType<typeof startSmtpServer>>;
let traffic: NodeJS.Timeout;
/** The number of notifications that earlier tests have accounted for. */
let accounted = 0;
/** The e-mails for the faults whose number of notifications is known. */
let expectedMails = 0;

export const shell = (host: string, script: string, ...args: string[]) =>
  runProgram("docker", ["exec", containerName(hosts.id, host), "sh", "-ec", script, ...args]);
export const onAll = (names: readonly string[], script: string, ...args: string[]) =>
  Promise.all(names.map((host) => shell(host, script, ...args)));

const environment = () => commandEnvironment(process.env, [inventory, hosts.inventoryFile]);

export async function cli(line: string, code = 0): Promise<string> {
  const { stdout, stderr, ...result } = await provision(line.split(" "), {
    timeoutMs: 20 * minuteMs,
    env: environment(),
  });
  expect(result.code, `${line}\n${stdout.slice(-4_000)}\n${stderr}`).toBe(code);
  return line.includes("--json") ? stdout : stdout + stderr;
}

function fileWith(content: unknown): string {
  const file = join(mkdtempSync(join(directory, "file-")), "file.json");
  writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
  return file;
}
export const deploy = (name: string, more = {}, code = 0) =>
  cli(`app deploy ${fileWith({ id: name, ...apps[name], ...more })}`, code);

export const notifications = () =>
  webhook.requests
    .filter(({ path }) => path === "/hook")
    .slice(accounted)
    .map(({ body: { status, alerts }, at }) => ({
      status,
      at,
      summary: alerts.map(({ annotations }) => annotations.summary).join(" | "),
    }));
const withStatus = (status: string) => notifications().filter((one) => one.status === status);

export const listedAlerts = async () =>
  JSON.parse(await cli("alert list --json")).alerts.filter(
    ({ name, summary }) => name !== "DiskFilling" || summary.startsWith("/srv/small"),
  );

interface Fault {
  readonly summary: RegExp;
  /** Default: 2. */
  readonly minutes?: number;
  /** The most copies of the notification, and of its resolution, that the webhook may get. Default: 1. */
  readonly copies?: number;
  inject(): Promise<unknown>;
  repair(): Promise<unknown>;
}

/** Injects the faults together. Each must give one notification in time, and one resolution. */
export async function expectOneEach(faults: readonly Fault[], whileFiring = async () => {}): Promise<void> {
  const injectedAt = await Promise.all(faults.map(({ inject }) => inject().then(Date.now)));
  const firingFor = ({ summary }: Fault) => withStatus("firing").filter((one) => summary.test(one.summary));
  await expect
    .poll(() => faults.filter((fault) => firingFor(fault).length === 0).map(({ summary }) => summary), slowly)
    .toEqual([]);
  const seconds = faults.map((fault, index) =>
    Math.round((firingFor(fault)[0].at - injectedAt[index]) / 1000),
  );
  for (const [index, fault] of faults.entries())
    process.stdout.write(`  ${seconds[index]} s: ${firingFor(fault)[0].summary}\n`);
  await whileFiring();
  for (const { repair } of faults) await repair();
  await expect.poll(listedAlerts, slowly).toEqual([]);
  await expect.poll(() => withStatus("resolved").length, slowly).toBeGreaterThanOrEqual(faults.length);
  // A duplicate from another master would arrive within Alertmanager's group interval.
  await sleep(30_000);
  expect(withStatus("resolved").length).toBeLessThanOrEqual(
    faults.reduce((sum, { copies = 1 }) => sum + copies, 0),
  );
  expect(notifications().at(-1)?.status).toBe("resolved");
  expect(faults.filter((fault) => firingFor(fault).length > (fault.copies ?? 1))).toEqual([]);
  expect(withStatus("firing")).toHaveLength(faults.flatMap(firingFor).length);
  expectedMails += 2 * faults.filter(({ copies }) => copies === undefined).length;
  // The time to notify is the product's documented behavior, and is set by the rules' delays, not by the machine's speed.
  expect(
    faults.filter(({ minutes = 2 }, index) => seconds[index] > minutes * 60).map(({ summary }) => summary),
  ).toEqual([]);
}

export const flag = (name: string) => ({
  inject: () => onAll(agents, `touch /srv/faults/${name}`),
  repair: () => onAll(agents, `rm /srv/faults/${name}`),
});
export const power = (...names: string[]) => ({
  inject: () => Promise.all(names.map((name) => hosts.kill(name))),
  repair: () => Promise.all(names.map((name) => hosts.start(name))),
});
export const failingJob = (id: string): Fault => {
  const run = async (cmd: string, code: number) =>
    await cli(
      `job run ${fileWith({ id, run: { ...small, cmd }, schedules: [{ id: "s", cron: "0 0 29 2 *" }] })}`,
      code,
    );
  return {
    summary: new RegExp(`^the last run of job ${id} failed: Command exited with status 7$`),
    inject: () => run("exit 7", 7),
    repair: () => run("true", 0),
  };
};

async function start(): Promise<void> {
  const say = () => undefined;
  hosts = await startHosts({
    id: `monitoring-${process.pid}`,
    image: await prepareRehearsal(say),
    names: [...masters, ...agents],
    keep: false,
    say,
  });
  const gateway = (await shell("m1", "ip route show default")).split(" ")[2];
  [webhook, smtp] = [await startWebhook(gateway), await startSmtpServer(gateway)];
  writeFileSync(
    inventory,
    `[mesos_masters]\n${masters.map((host, index) => `${host} zoo_id=${index + 1}\n`).join("")}[mesos_agents]\n${agents.join("\n")}\n`,
  );
  mkdirSync(join(directory, "group_vars"));
  const variables = {
    monitoring_enabled: true,
    monitoring_webhook_url: `${webhook.url}/hook`,
    monitoring_heartbeat_url: `${webhook.url}/heartbeat`,
    monitoring_email_to: "ops@example.test",
    monitoring_smtp_url: smtp.url,
    // The hosts share this machine's disk, which may be nearly full.
    monitoring_alertmanager_config: {
      route: { routes: [{ matchers: ['device =~ "/dev/.*"'], receiver: "none" }] },
    },
    haproxy_certificates: "/srv/certs",
    backup_repository: `sftp:root@${hosts.addresses.get("m3")}:/srv/restic`,
    backup_password: "correct-horse-battery",
    backup_ssh_key: readFileSync(hosts.privateKeyFile, "utf8"),
  };
  writeFileSync(join(directory, "group_vars/all.yml"), JSON.stringify(variables));
  await onAll([...masters, ...agents], hostSetup);
  await onAll(masters, makeCertificate, "www", "10", "80");
  await cli("run --plain");
  await runProgram("sh", ["-c", '"$0" secret set password <"$1"', program, fileWith(secret)], {
    env: environment(),
  });
  await Promise.all(Object.keys(apps).map((name) => deploy(name)));
  await cli("volume backup /db");
  // Otherwise the first verification would run during the backup's fault, and need a repair of its own.
  await cli("volume verify /db");
  const request = {
    host: hosts.addresses.get("m3"),
    port: 80,
    path: "/cgi-bin/errors",
    headers: { host: "web.example.test", connection: "close" },
  };
  traffic = setInterval(
    () => fetchText({ ...request, signal: AbortSignal.timeout(5_000) }).catch(() => undefined),
    500,
  );
}

async function stop(): Promise<void> {
  clearInterval(traffic);
  webhook?.close();
  smtp?.close();
  await hosts?.remove();
  rmSync(directory, { recursive: true, force: true });
}

/** Starts the cluster for the calling test file. */
export function useMonitoredCluster(): void {
  beforeAll(start);
  afterEach(() => {
    accounted += notifications().length;
  });
  afterAll(stop);
}

/** Checks that e-mail got the webhook's notifications plus `more`, and that no receiver got a secret or a log line. */
export function expectSameByMail(more = 0): void {
  expect(smtp.messages).toHaveLength(expectedMails + more);
  expect(webhook.bodiesAt("/heartbeat")).not.toEqual([]);
  expect(JSON.stringify([webhook.requests, smtp.messages])).not.toMatch(/hunter2|the password is/);
}
