/** Inspects, creates and removes this agent's Docker networks. */
import { addressAt } from "../../../ipv4.ts";
import { lastLine, type runTool } from "../process/run-tool.ts";
import { ownerLabel } from "./docker-command.ts";
import { networkPrefix } from "./plan-group-network.ts";

export interface DockerNetworksOptions {
  readonly docker: string;
  readonly owner: string;
  readonly run: typeof runTool;
}

/** Driver options by their full names. */
export type DriverOptions = Readonly<Record<string, string>>;

/** Docker applies daemon.json's `mtu`, `ip`, `icc` and `ip-masq` only to its default bridge. */
const inheritedOption = /^(.*\.(?:mtu|host_binding_ipv4|enable_icc|enable_ip_masquerade))=(.*)$/gm;

export class DockerNetworks {
  readonly #options: DockerNetworksOptions;

  constructor(options: DockerNetworksOptions) {
    this.#options = options;
  }

  list(): Promise<readonly string[]> {
    const { docker, owner } = this.#options;
    const filters = ["--filter", `label=${ownerLabel}=${owner}`, "--format", "{{.Name}}"];
    return this.output(docker, ["network", "ls", ...filters]);
  }

  /** Returns false if it stays. Docker refuses to remove a network that still has a running container. */
  async remove(name: string): Promise<boolean> {
    const { run, docker } = this.#options;
    return (await run(docker, ["network", "rm", name])).exitCode === 0;
  }

  /** Returns the addresses of the network's gateway and running containers. Undefined if it does not exist. */
  async addressesIn(name: string): Promise<readonly string[] | undefined> {
    const { run, docker } = this.#options;
    const format = "{{(index .IPAM.Config 0).Gateway}}{{range .Containers}} {{.IPv4Address}}{{end}}";
    const { exitCode, stdout, stderr } = await run(docker, ["network", "inspect", "-f", format, name]);
    if (exitCode === 0) return stdout.match(/\d+(?:\.\d+){3}/g) ?? [];
    if (/not found|no such network/i.test(stderr)) return undefined;
    throw new Error(`cannot inspect the Docker network ${name}: ${lastLine(stderr)}`);
  }

  /** Creates the network in the first of `subnets` that is free, and returns that one. Both are in CIDR notation. */
  async createIn(
    subnets: Iterable<string>,
    name: string,
    own: DriverOptions = {},
  ): Promise<string | undefined> {
    // The firewall, the unit and ufw's rules know Docker's bridges by this form of name.
    const device = `br-${name.slice(networkPrefix.length, name.indexOf("_"))}`;
    const driver = { ...own, "com.docker.network.bridge.name": device };
    for (const subnet of subnets) {
      try {
        await this.create(name, driver, ["--subnet", subnet, "--gateway", addressAt(subnet, 1)]);
        return subnet;
      } catch (error) {
        // A Docker network can hold a subnet without having a route.
        if (!/overlaps/.test(String(error))) throw error;
      }
    }
    return undefined;
  }

  async create(name: string, own: DriverOptions = {}, addressing: readonly string[] = []): Promise<void> {
    const { docker, owner, run } = this.#options;
    const format = "{{range $key, $value := .Options}}{{$key}}={{println $value}}{{end}}";
    const { stdout } = await run(docker, ["network", "inspect", "-f", format, "bridge"]);
    const inherited = Object.fromEntries(
      [...stdout.matchAll(inheritedOption)].map((match) => match.slice(1)),
    );
    const driver = Object.entries({ ...inherited, ...own }).flatMap((pair) => ["--opt", pair.join("=")]);
    const label = ["--label", `${ownerLabel}=${owner}`];
    await this.output(docker, ["network", "create", ...label, ...driver, ...addressing, name]);
  }

  /** Runs a program and returns the lines of its output. Throws if it fails. */
  async output(program: string, args: readonly string[]): Promise<readonly string[]> {
    const { exitCode, stdout, stderr } = await this.#options.run(program, args);
    if (exitCode !== 0)
      throw new Error(
        `${program} ${args.slice(0, 2).join(" ")} failed: ${stderr.trim().replaceAll("\n", " ")}`,
      );
    return stdout.split("\n").filter((line) => line !== "");
  }
}
