/** A master and agents for the registry role, a Marathon without Mesos, and an app with a build. */
import { execFile, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import { runCommandLine } from "../../src/cli/main.ts";
import type { RunningMarathon } from "../../src/scheduler/marathon/marathon.ts";
import { newKeyFile } from "../../src/scheduler/marathon/secrets/keyring.ts";
import { makeKey } from "../provisioning/transport/sshd.ts";
import { whyNoBusyboxImage } from "./busybox-image.ts";
import { capturedIo } from "./captured-io.ts";
import { TestCa } from "./certificates.ts";
import { marathonWithoutMesos } from "./marathon-without-mesos.ts";
import { canCreateNamespacedMachines } from "./namespaced-machines.ts";
import { packageRoot } from "./provision.ts";
import { type RegistryTestHost, startRegistryHost } from "./registry-hosts.ts";
import { freePorts } from "./zookeeper.ts";

const programs = ["/usr/bin/docker-registry", "/usr/sbin/haproxy", "/usr/bin/socat"];

export const whyNoRegistryCluster =
  whyNoBusyboxImage ??
  (canCreateNamespacedMachines() && programs.every(existsSync)
    ? undefined
    : "they need root, docker-registry, haproxy and socat");

export class RegistryCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "provision-images-"));
  readonly source = join(this.folder, "web");
  readonly id = `/web-${randomBytes(4).toString("hex")}`;
  readonly hosts = new Map<string, RegistryTestHost>();
  /** Added to the environment of every command. */
  env: Record<string, string> = {};
  ca: TestCa;
  marathon: RunningMarathon;
  registryPort = 0;
  readonly secretsKeyFile = join(this.folder, "secrets.key");
  readonly #agents: readonly string[];
  readonly #key = join(this.folder, "key");
  readonly #inventory = join(this.folder, "hosts.ini");

  constructor(agents: readonly string[]) {
    this.#agents = agents;
  }

  async start(): Promise<void> {
    const { folder, source, id } = this;
    this.ca = new TestCa();
    const publicKey = makeKey(this.#key);
    writeFileSync(this.secretsKeyFile, newKeyFile(0));
    this.marathon = await marathonWithoutMesos({ secretsKeyFile: this.secretsKeyFile });
    [this.registryPort = 0] = await freePorts(1);
    for (const [index, name] of ["m1", ...this.#agents].entries()) {
      const role = name === "m1" ? "master" : "slave";
      const tlsDirectory = this.ca.certify({ role });
      const plan = {
        name,
        address: `127.0.5.${index + 1}`,
        unit: `mesos-${role}`,
        publicKey,
        tlsDirectory,
      } as const;
      this.hosts.set(name, await startRegistryHost(folder, plan));
    }
    for (const directory of [source, join(folder, "bin")]) mkdirSync(directory);
    symlinkSync(process.execPath, join(folder, "bin/node"));
    writeFileSync(
      join(source, "Dockerfile"),
      `FROM scratch\nLABEL test=${id}\nCOPY library /\nCOPY code /\n`,
    );
    writeFileSync(join(source, "library"), randomBytes(3e6));
    writeFileSync(join(folder, "web.yml"), `{id: ${id}, instances: 0, container: {docker: {build: web}}}`);
    this.edit("1");
    this.writeInventory();
  }

  async remove(): Promise<void> {
    await Promise.all([...this.hosts.values()].map((each) => each.remove()));
    await this.marathon?.stop();
    this.ca?.remove();
    spawnSync("sh", ["-c", `docker rmi -f $(docker images -q --filter label=test=${this.id})`]);
    rmSync(this.folder, { recursive: true, force: true });
  }

  readonly host = (name: string): RegistryTestHost => this.hosts.get(name) as RegistryTestHost;

  readonly writeInventory = (agents = this.#agents, ...vars: string[]): void => {
    const line = (name: string) =>
      `${name} ansible_port=${this.host(name).ssh.port} registry_address=${this.host(name).address}`;
    const common = [
      ...["ansible_host=127.0.0.1", "ansible_user=root", `ansible_ssh_private_key_file=${this.#key}`],
      "ansible_ssh_common_args='-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null'",
      ...[`marathon_http_port=${this.marathon.port}`, `scheduler_runtime_home=${this.folder}`],
      ...[`registry_port=${this.registryPort}`, "registry_kept_images=2", "registry_min_free_gb=0"],
    ];
    const hosts = ["[mesos_masters]", line("m1"), "[mesos_slaves]", ...agents.map(line)];
    writeFileSync(this.#inventory, [...hosts, "[all:vars]", ...common, ...vars].join("\n"));
  };

  /** Uses the inventory, unless `argv` has `--url`. */
  readonly provision = async (argv: readonly string[], signal = new AbortController().signal) => {
    const { folder } = this;
    const env = {
      ...process.env,
      XDG_STATE_HOME: folder,
      XDG_CACHE_HOME: join(folder, "cache"),
      ...this.env,
    };
    const io = capturedIo({ cwd: folder, packageRoot, env, signal });
    const code = await runCommandLine(argv.includes("--url") ? argv : [...argv, "-i", this.#inventory], io);
    return { code, text: io.output() + io.errors() };
  };

  readonly succeed = async (...argv: string[]): Promise<string> => {
    const { code, text } = await this.provision(argv);
    expect(code, text).toBe(0);
    return text;
  };

  readonly runRole = (...more: string[]) =>
    this.succeed("run", join(packageRoot, "src/cluster/operations/playbooks/registry.yml"), ...more);

  readonly edit = (content: string | Buffer): void => writeFileSync(join(this.source, "code"), content);

  readonly tagsOn = (name: string): string[] =>
    JSON.parse(this.host(name).sh("provision-registry status")).tags.sort();

  readonly deployedTag = async (): Promise<string> => {
    const { app } = await (await fetch(`${this.marathon.url}/v2/apps${this.id}`)).json();
    return app?.container.docker.image.replace("127.0.0.1:505/provision/build:", "");
  };

  /** Pulls an image through a host's proxy, and returns the files in it. Docker checks each layer's digest. */
  readonly pull = async (name: string, tag: string): Promise<string[]> => {
    const image = `127.0.0.1:${this.host(name).pullPort}/provision/build:${tag}`;
    const script = `docker pull -q "$0" >&2 && id=$(docker create "$0" none) || exit
docker export "$id" | tar -t; docker rm "$id" >&2; docker rmi --no-prune "$0" >&2; :`;
    return (await promisify(execFile)("sh", ["-c", script, image])).stdout.split("\n");
  };
}
