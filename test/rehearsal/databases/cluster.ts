/** A master that is the witness, two agents that are the database hosts, and an S3 server on this machine. */
import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../../src/cluster/rehearsal/command-environment.ts";
import {
  containerName,
  type RehearsalHosts,
  type StartHostsRequest,
  startHosts,
} from "../../../src/cluster/rehearsal/hosts.ts";
import { ensureHostImage } from "../../../src/cluster/rehearsal/images.ts";
import { prepareRehearsal } from "../../../src/cluster/rehearsal/rehearse.ts";
import { composeEnv } from "../../support/compose.ts";
import { packageRoot, provision } from "../../support/provision.ts";
import { freePorts } from "../../support/zookeeper.ts";

export const s3Server = join(packageRoot, ".cache/moto/bin/moto_server");
const image = "provision-test/postgres";
const s3Port = 9443;

export interface Groups {
  readonly master: string;
  readonly agents: readonly string[];
  readonly databases: readonly string[];
}

export async function until<T>(what: string, probe: () => Promise<T>, seconds = 180): Promise<T> {
  const deadline = performance.now() + seconds * 1_000;
  for (;;) {
    let failure = "";
    const found = await probe().catch((error) => {
      failure = `: ${error.output ?? error.message}`;
    });
    if (found) return found;
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}${failure}`);
    await sleep(500);
  }
}

export class DatabaseCluster {
  readonly directory = mkdtempSync(join(tmpdir(), "provision-databases-"));
  hosts: RehearsalHosts;
  groups: Groups = { master: "master1", agents: ["agent1", "agent2"], databases: ["agent1", "agent2"] };
  variables: Record<string, unknown> = {};
  /** What .env would hold. */
  readonly env: Record<string, string> = { IMAGE: image, PASSWORD: "first-Xq7-password" };
  #s3: ChildProcess | undefined;
  #request: StartHostsRequest;
  #proxy: ChildProcess | undefined;

  async start(name: string): Promise<void> {
    const say = () => undefined;
    const names = [this.groups.master, ...this.groups.agents];
    this.#request = {
      id: `${name}-${process.pid}`,
      image: await prepareRehearsal(say),
      names,
      keep: false,
      say,
    };
    this.hosts = await startHosts(this.#request);
    await this.#startS3();
    await Promise.all(names.map((host) => this.#trustS3(host)));
    cpSync(join(import.meta.dirname, "shop"), join(this.directory, "shop"), { recursive: true });
    await Promise.all([
      this.provision(),
      runProgram("sh", [join(packageRoot, "test/support/postgres-image.sh"), image]),
    ]);
    await this.loadImage();
  }

  get #gateway(): string {
    return `${[...this.hosts.addresses.values()][0].replace(/\d+$/, "")}1`;
  }

  /** pgBackRest 2.45 needs HTTPS, and finds an address only among a certificate's DNS names. */
  async #startS3(): Promise<void> {
    const [key, certificate, host] = [this.file("s3.crt.key"), this.file("s3.crt"), this.#gateway];
    const request509 = `req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext subjectAltName=DNS:${host},IP:${host}`;
    await runProgram("openssl", [...request509.split(" "), "-keyout", key, "-out", certificate]);
    const [port] = await freePorts(1);
    const env = { AWS_EC2_METADATA_DISABLED: "true" };
    this.#s3 = spawn(s3Server, ["-H", "127.0.0.1", "-p", `${port}`], { stdio: "ignore", env });
    await until(
      "S3 has the bucket",
      async () => (await fetch(`http://127.0.0.1:${port}/backups`, { method: "PUT" })).ok,
    );
    // moto's own TLS closes connections in a way that pgBackRest rejects.
    const config = `defaults\nmode http\ntimeout connect 5s\ntimeout client 5m\ntimeout server 5m
      listen s3\nbind ${host}:${s3Port} ssl crt ${certificate}\nserver moto 127.0.0.1:${port}\n`;
    writeFileSync(this.file("s3.cfg"), config);
    this.#proxy = spawn("haproxy", ["-db", "-f", this.file("s3.cfg")], { stdio: "ignore" });
    Object.assign(this.variables, {
      backup_repository: `s3:https://${host}:${s3Port}/backups`,
      backup_password: "the-password-of-the-backups",
      backup_environment: { AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "secret-of-the-test" },
    });
  }

  /** Makes the repository hang during `work`. */
  async whileS3Hangs(work: () => Promise<void>): Promise<void> {
    this.#s3.kill("SIGSTOP");
    await work().finally(() => this.#s3.kill("SIGCONT"));
  }

  /** Drops all packets between a host and the cluster's other hosts during `work`. */
  async whileCutOff(host: string, work: () => Promise<unknown>): Promise<void> {
    const others = [...this.hosts.addresses].flatMap(([name, address]) => (name === host ? [] : address));
    const chain = (hook: string, match: string) =>
      `chain ${hook} { type filter hook ${hook} priority -300; ip ${match} { ${others} } drop; };`;
    await this.shell(host, `nft 'table ip cut { ${chain("input", "saddr")} ${chain("output", "daddr")} }'`);
    await work().finally(() => this.shell(host, "nft delete table ip cut"));
  }

  async #trustS3(host: string): Promise<void> {
    await runProgram("docker", [
      "cp",
      this.file("s3.crt"),
      `${this.container(host)}:/usr/local/share/ca-certificates`,
    ]);
    await this.shell(host, "update-ca-certificates");
  }

  /** `base` is another release, such as debian:trixie. Later hosts get it too. */
  async add(names: readonly string[], base?: string): Promise<void> {
    if (base) Object.assign(this.#request, { image: await ensureHostImage(() => undefined, base) });
    await this.hosts.add(names);
    await Promise.all(names.map((host) => this.#trustS3(host)));
  }

  /** Writes the inventory, and runs site.yml. */
  provision(...args: string[]): Promise<string> {
    const { master, agents, databases } = this.groups;
    const lines = ["[mesos_masters]", `${master} zoo_id=1`, "[mesos_agents]", ...agents];
    writeFileSync(this.file("inventory.ini"), [...lines, "[cluster_databases]", ...databases, ""].join("\n"));
    mkdirSync(this.file("group_vars"), { recursive: true });
    writeFileSync(this.file("group_vars/all.yml"), JSON.stringify(this.variables));
    return this.succeed("run", "--plain", ...args);
  }

  async loadImage(): Promise<void> {
    const load = 'docker save "$0" | docker exec -i "$1" docker load';
    await Promise.all(
      this.groups.agents.map((host) => runProgram("sh", ["-c", load, image, this.container(host)])),
    );
  }

  file = (name: string): string => join(this.directory, name);
  container = (host: string): string => containerName(this.hosts.id, host);

  async shell(host: string, script: string): Promise<string> {
    return (await runProgram("docker", ["exec", this.container(host), "sh", "-ec", script])).trim();
  }

  run(...args: string[]) {
    const inventories = [this.file("inventory.ini"), this.hosts.inventoryFile];
    const env = { ...commandEnvironment(process.env, inventories), ...composeEnv, ...this.env };
    return provision(args, { timeoutMs: 900_000, env });
  }

  async succeed(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    if (code === 0) return stdout;
    throw new Error(`${args.join(" ")} exited with ${code}:\n${stdout.slice(-6_000)}\n${stderr}`);
  }

  deploy = (...args: string[]): Promise<string> =>
    this.succeed("app", "deploy", this.file("shop/compose.yml"), ...args);

  /** Runs SQL as the owner, through the service's name. */
  async sql(query: string, id = "/shop/db"): Promise<string> {
    return (await this.succeed("db", "psql", id, "--", "-qAtv", "ON_ERROR_STOP=1", "-c", query)).trim();
  }

  /** Waits until one of `among` is the primary, with all the others as its replicas. */
  settled(among = this.groups.databases) {
    return until(`${among} replicate`, async () => {
      for (const host of among) {
        const { primary } = JSON.parse(await this.shell(host, "provision-database status"));
        const isSafe = among.length === 1 || primary?.replicas.some(({ isSynchronous }) => isSynchronous);
        if (isSafe && primary?.replicas.length === among.length - 1) return { host, ...primary };
      }
    });
  }

  async remove(): Promise<void> {
    this.#s3?.kill("SIGKILL");
    this.#proxy?.kill("SIGKILL");
    await this.hosts?.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
