/** Runs a copy of examples/compose under Docker Compose and on a rehearsal cluster with one master and two agents. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { composeBin, composeEnv } from "./compose.ts";
import { type CliResult, packageRoot, provision } from "./provision.ts";

const agents = ["agent1", "agent2"];

/** No registry has this name, so nothing can be pulled and no real image is replaced. */
const registry = "provision-test.invalid";
const pulledImages = ["nginx:1.27", "postgres:17", "redis:7"];

export class ComposeExample {
  readonly #id: string;
  readonly directory = mkdtempSync(join(tmpdir(), "provision-compose-"));
  readonly project = join(this.directory, "project");
  readonly #inventory = join(this.directory, "inventory.ini");
  hosts: RehearsalHosts | undefined;
  /** `succeed` throws if a command prints one of these. */
  secrets: readonly string[] = [];

  constructor(name: string) {
    this.#id = `${name}-${process.pid}`;
    cpSync(join(packageRoot, "examples/compose"), this.project, { recursive: true });
    writeFileSync(
      this.#inventory,
      `[mesos_masters]\nmaster1 zoo_id=1\n[mesos_agents]\n${agents.join("\n")}\n`,
    );
  }

  /** The agents get the pulled images of the example, and `moreImages`. */
  async startCluster(variables: object = {}, moreImages: readonly string[] = []): Promise<void> {
    mkdirSync(join(this.directory, "group_vars"));
    writeFileSync(join(this.directory, "group_vars/all.yml"), JSON.stringify(variables));
    const say = () => undefined;
    const image = await prepareRehearsal(say);
    const hosts = await startHosts({ id: this.#id, image, names: ["master1", ...agents], keep: false, say });
    this.hosts = hosts;
    await Promise.all([
      this.succeed("run", "--plain"),
      runProgram("sh", [join(packageRoot, "test/support/compose-images.sh"), registry]),
    ]);
    const images = [...pulledImages, ...moreImages].map((name) => `${registry}/${name}`);
    const load = 'host=$1; shift; docker save "$@" | docker exec -i "$host" docker load';
    await Promise.all(
      agents.map((agent) => runProgram("sh", ["-c", load, "-", containerName(hosts.id, agent), ...images])),
    );
  }

  get env(): NodeJS.ProcessEnv {
    return {
      ...commandEnvironment(process.env, [this.#inventory, this.hosts?.inventoryFile ?? ""]),
      ...composeEnv,
      REGISTRY: registry,
    };
  }

  run(...args: string[]): Promise<CliResult> {
    return provision(args, { timeoutMs: 900_000, env: this.env });
  }

  /** Returns the standard output and, without `--json`, the standard error. */
  async succeed(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    if (code !== 0)
      throw new Error(`${args.join(" ")} exited with ${code}:\n${stdout.slice(-6_000)}\n${stderr}`);
    const leaked = this.secrets.find((secret) => (stdout + stderr).includes(secret));
    if (leaked !== undefined) throw new Error(`${args.join(" ")} printed the secret ${leaked}`);
    return args.includes("--json") ? stdout : stdout + stderr;
  }

  /** Runs Docker Compose on this machine, with the published port on loopback. */
  compose(...args: string[]): Promise<string> {
    return runProgram(join(composeBin, "docker-compose"), ["--project-name", this.#id, ...args], {
      cwd: this.project,
      env: { ...this.env, HTTP_PORT: "127.0.0.1:" },
    }).catch((error) => {
      throw new Error(`${error.message}:\n${error.output}`);
    });
  }

  edit(file: string, from: string | RegExp, to: string): void {
    const path = join(this.project, file);
    const before = readFileSync(path, "utf8");
    const after = before.replace(from, to);
    if (after === before) throw new Error(`${file} does not contain ${from}`);
    writeFileSync(path, after);
  }

  async remove(): Promise<void> {
    await Promise.all([this.hosts?.remove(), this.compose("down", "--volumes", "--rmi", "local")]);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
