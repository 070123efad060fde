/** One master and two agents for the comparison, and what they use. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { commandEnvironment } from "../../../src/cluster/rehearsal/command-environment.ts";
import {
  containerName,
  type RehearsalHosts,
  rehearsalStateDirectory,
  startHosts,
} from "../../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../../src/cluster/rehearsal/rehearse.ts";
import { program } from "../../support/provision.ts";
import { timed } from "../measure.ts";

export const [master, ...agents] = ["master1", "agent1", "agent2"];
export const image = "localhost/bench-web:1";

/** Agents claim 64 cores, so that every container can have Docker's default CPU weight, as in Swarm. */
const inventory = `[mesos_masters]\n${master} zoo_id=1\n[mesos_agents]\n${agents.join("\n")}
[all:vars]\nmesos_slave_resources=cpus:64\n`;

/** BusyBox's httpd answers "VERSION CONTAINER", and stops at SIGTERM. */
const serve = `echo "$VERSION $(hostname)" >/www/index.html
echo "serving version $VERSION"
trap 'exit 0' TERM
httpd -f -p 3000 -h /www &
wait`;

const buildImage = `mkdir -p /tmp/web/bin /tmp/web/www && cd /tmp/web && cp $(command -v busybox) bin/
for tool in sh httpd hostname wget echo; do ln -s busybox bin/$tool; done
printf '%s\\n' ${shellQuote(serve)} >serve
tar -c . | docker import --change 'CMD ["/bin/sh", "/serve"]' - ${image}`;

export class BenchHosts {
  readonly directory = mkdtempSync(join(tmpdir(), "provision-peers-"));
  readonly sshConfig = join(this.directory, "ssh_config");
  readonly #hosts: RehearsalHosts;
  imageId = "";

  private constructor(hosts: RehearsalHosts) {
    this.#hosts = hosts;
    this.write("inventory.ini", inventory);
    const knownHosts = join(rehearsalStateDirectory(hosts.id), "known_hosts");
    this.write(
      "ssh_config",
      `IdentityFile ${hosts.privateKeyFile}\nIdentitiesOnly yes\nUserKnownHostsFile ${knownHosts}\nBatchMode yes\n`,
    );
  }

  static async start(): Promise<BenchHosts> {
    const say = () => undefined;
    const names = [master, ...agents];
    const request = {
      id: `peers-${process.pid}`,
      image: await prepareRehearsal(say),
      names,
      keep: false,
      say,
    };
    return new BenchHosts(await startHosts(request));
  }

  addressOf(host: string): string {
    return this.#hosts.addresses.get(host) ?? "";
  }

  /** Returns the file's path. */
  write(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text);
    return join(this.directory, name);
  }

  /** Runs a script as root, without SSH. For everything that is not measured. */
  shell(host: string, script: string): Promise<string> {
    return runProgram("docker", ["exec", containerName(this.#hosts.id, host), "sh", "-ec", script]);
  }

  async ssh(host: string, script: string, inputFile = "/dev/null"): Promise<string> {
    const ssh = ["ssh", "-F", this.sshConfig, `ubuntu@${this.addressOf(host)}`, script];
    return (await timed({ argv: ["sh", "-c", 'exec "$@" <"$0"', inputFile, ...ssh] })).output;
  }

  async provision(...args: string[]): Promise<string> {
    const env = commandEnvironment({}, [join(this.directory, "inventory.ini"), this.#hosts.inventoryFile]);
    return (await timed({ argv: [program, ...args], env })).output;
  }

  async loadImage(): Promise<void> {
    this.imageId = (await this.shell(agents[0], buildImage)).trim();
    const [from, to] = agents.map((host) => containerName(this.#hosts.id, host));
    await runProgram("sh", [
      "-c",
      `docker exec ${from} docker save ${image} | docker exec -i ${to} docker load`,
    ]);
  }

  async containersOn(host: string): Promise<string[]> {
    return (await this.shell(host, `docker ps --quiet --filter ancestor=${image}`))
      .split("\n")
      .filter(Boolean);
  }

  /** The proportional set size of all processes. */
  async memoryMiB(...hosts: string[]): Promise<number> {
    const sum = "cat /proc/[0-9]*/smaps_rollup 2>/dev/null | awk '/^Pss:/ { sum += $2 } END { print sum }'";
    let kiB = 0;
    for (const host of hosts) kiB += Number(await this.shell(host, sum));
    return kiB / 1024;
  }

  /** Without its link, a dying host cannot close its connections. */
  async powerOff(host: string): Promise<void> {
    await this.shell(host, "ip link set eth0 down");
    await this.#hosts.kill(host);
  }

  async remove(): Promise<void> {
    await this.#hosts.remove();
    rmSync(this.directory, { recursive: true });
  }
}
