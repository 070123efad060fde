/** A rehearsal cluster with one master, for Compose projects whose images are built on this machine. */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { composeEnv } from "../support/compose.ts";
import { provision } from "../support/provision.ts";

/** No registry has this name, so nothing can be pulled and no real image is replaced. */
export const registry = "provision-test.invalid";

export interface ClusterOptions {
  readonly name: string;
  readonly agents: readonly string[];
  /** Hosts that start with the others, and join the cluster in `addSpareAgents`. */
  readonly spareAgents?: readonly string[];
  /** Returns the content of group_vars/all.yml. */
  variables(hosts: RehearsalHosts): object;
}

export class ImageCluster {
  #options: ClusterOptions;
  readonly directory: string;
  hosts: RehearsalHosts;

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.directory = mkdtempSync(join(tmpdir(), `provision-${options.name}-`));
  }

  get #inventory(): string {
    return join(this.directory, "inventory.ini");
  }

  /** Builds the cluster. `meanwhile` runs once the hosts are up, so it finds their image built. */
  async start(meanwhile: () => Promise<unknown>): Promise<void> {
    const { name, agents, spareAgents = [], variables } = this.#options;
    const say = () => undefined;
    const image = await prepareRehearsal(say);
    const id = `${name}-${process.pid}`;
    this.hosts = await startHosts({
      id,
      image,
      names: ["master1", ...agents, ...spareAgents],
      keep: false,
      say,
    });
    const groups = `[mesos_masters]\nmaster1 zoo_id=1\n[mesos_agents]\n${agents.join("\n")}\n`;
    writeFileSync(this.#inventory, groups);
    mkdirSync(join(this.directory, "group_vars"));
    writeFileSync(join(this.directory, "group_vars/all.yml"), JSON.stringify(variables(this.hosts)));
    await Promise.all([this.succeed("run", "--plain"), meanwhile()]);
  }

  async addSpareAgents(): Promise<void> {
    const { agents, spareAgents = [] } = this.#options;
    this.#options = { ...this.#options, agents: [...agents, ...spareAgents], spareAgents: [] };
    appendFileSync(this.#inventory, `${spareAgents.join("\n")}\n`);
    await this.succeed("run", "--plain");
  }

  /** Copies images from this machine to every agent. */
  async load(images: readonly string[]): Promise<void> {
    const archive = join(this.directory, "images.tar");
    await runProgram("docker", ["save", "--output", archive, ...images]);
    const load = 'docker exec -i "$0" docker load <"$1"';
    const containers = this.#options.agents.map((agent) => containerName(this.hosts.id, agent));
    await Promise.all(containers.map((container) => runProgram("sh", ["-c", load, container, archive])));
    rmSync(archive);
  }

  /** Runs `provision`, and returns its standard output. */
  async succeed(...args: string[]): Promise<string> {
    const inventories = [this.#inventory, this.hosts.inventoryFile];
    const env = { ...commandEnvironment(process.env, inventories), ...composeEnv };
    const { code, stdout, stderr } = await provision(args, { timeoutMs: 900_000, env });
    if (code === 0) return stdout;
    throw new Error(`${args.join(" ")} exited with ${code}:\n${stdout.slice(-6_000)}\n${stderr}`);
  }

  shell(host: string, script: string): Promise<string> {
    return runProgram("docker", ["exec", containerName(this.hosts.id, host), "sh", "-ec", script]);
  }

  async remove(): Promise<void> {
    await this.hosts?.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Runs `script HOST_IMAGE REGISTRY ARGS...`, and returns its standard output. */
export async function buildImages(script: string, ...args: string[]): Promise<string> {
  const hostImage = await prepareRehearsal(() => undefined);
  const output = await runProgram("sh", [script, hostImage, registry, ...args]).catch((error) => {
    throw new Error(`${error.message}:\n${error.output.slice(-3_000)}`);
  });
  return output.trim();
}
