/**
 * The same operations in Provision, Docker Swarm and Nomad. In each, an update starts all new instances first, and
 * health checks run every 5 seconds.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import type { RequestOptions } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { agents, type BenchHosts, image, master } from "./bench-hosts.ts";
import { read } from "./watch-change.ts";

export interface System {
  setUp(): Promise<unknown>;
  endpoints(): Promise<readonly RequestOptions[]>;
  create(version: number, count: number): Promise<unknown>;
  update(version: number, count: number): Promise<unknown>;
  scale(count: number): Promise<unknown>;
  list(): Promise<unknown>;
  status(): Promise<unknown>;
  logs(): Promise<unknown>;
  /** Runs a job that prints "job-output", and returns its output. */
  job(): Promise<string>;
  close?(): void;
}

export function provision(hosts: BenchHosts): System {
  const size = { cpus: 1, mem: 32 };
  const deploy = (version: number, instances: number) => {
    const app = {
      id: "web",
      ...size,
      instances,
      env: { VERSION: String(version) },
      networks: [{ mode: "container/bridge" }],
      container: { docker: { image }, portMappings: [{ containerPort: 3000 }] },
      healthChecks: [{ protocol: "HTTP", path: "/", intervalSeconds: 5, timeoutSeconds: 20 }],
    };
    return hosts.provision("app", "deploy", hosts.write("web.json", JSON.stringify(app)));
  };
  const job = { id: "job", run: { ...size, docker: { image }, args: ["echo", "job-output"] } };
  return {
    setUp: () => hosts.provision("run", "--plain"),
    endpoints: async () => [{ host: hosts.addressOf(master), headers: { host: "web.example.com" } }],
    create: deploy,
    update: deploy,
    scale: (count) => hosts.provision("app", "scale", "web", String(count)),
    list: () => hosts.provision("app", "list"),
    status: () => hosts.provision("status"),
    logs: () => hosts.provision("app", "logs", "web"),
    job: () => hosts.provision("job", "run", hosts.write("job.json", JSON.stringify(job))),
  };
}

const installDocker = `set -e; sudo apt-get -q update
sudo DEBIAN_FRONTEND=noninteractive apt-get -qy install --no-install-recommends docker.io iptables
command -v docker || sudo apt-get -qy install docker-cli
sudo systemctl enable --now docker`;

const until = (condition: string): string =>
  `for i in $(seq 300); do ${condition} && break; sleep 0.2; done; ${condition}`;
const byPort = (a: RequestOptions, b: RequestOptions): number =>
  Number(a.port) - Number(b.port) || a.host.localeCompare(b.host);

/**
 * Swarm's routing mesh needs IPVS, which not every kernel has. So tasks publish host-mode ports, and are asked directly
 * once the manager reports them healthy. Swarm skips the registry for an image that is named by its ID.
 */
export function swarm(hosts: BenchHosts): System {
  const docker = (line: string) => hosts.ssh(master, `sudo docker ${line}`);
  const service = (line: string) => docker(`service ${line.replace(" ", " --quiet --no-resolve-image ")}`);
  const socketPath = join(hosts.directory, "docker.sock");
  const api = async (path: string) => JSON.parse((await read({ socketPath, path })) ?? "[]");
  let tunnel: ChildProcess | undefined;
  let addresses: Map<string, string> | undefined;
  async function connect(): Promise<Map<string, string>> {
    const forward = ["-N", "-L", `${socketPath}:/var/run/docker.sock`, `root@${hosts.addressOf(master)}`];
    tunnel = spawn("ssh", ["-F", hosts.sshConfig, ...forward], { stdio: "ignore" });
    while (!existsSync(socketPath) && tunnel.exitCode === null) await sleep(50);
    return new Map((await api("/nodes")).map(({ ID, Status }) => [ID, Status.Addr]));
  }
  return {
    async setUp() {
      const address = hosts.addressOf(master);
      await Promise.all([master, ...agents].map((host) => hosts.ssh(host, installDocker)));
      const token = await docker(
        `swarm init --advertise-addr ${address} >/dev/null && sudo docker swarm join-token -q worker`,
      );
      const join = `sudo docker swarm join --token ${token.trim()} ${address}:2377`;
      await Promise.all(agents.map((host) => hosts.ssh(host, join)));
      await hosts.ssh(master, until('[ "$(sudo docker node ls | grep -c Ready)" = 3 ]'));
    },
    async endpoints() {
      addresses ??= await connect();
      return (await api(`/tasks?filters=${encodeURIComponent('{"desired-state":["running"]}')}`))
        .filter(({ Status }) => Status.State === "running" && Status.PortStatus?.Ports)
        .map(({ NodeID, Status }) => ({
          host: addresses.get(NodeID),
          port: Status.PortStatus.Ports[0].PublishedPort,
        }))
        .sort(byPort);
    },
    create: (version, count) =>
      service(`create --name web --replicas ${count} --env VERSION=${version} --constraint node.role==worker \
--limit-memory 32M --publish mode=host,target=3000 --health-cmd 'wget -qO- http://127.0.0.1:3000/' \
--health-interval 5s --health-timeout 20s --update-order start-first --update-parallelism 0 ${hosts.imageId}`),
    update: (version) => service(`update --env-add VERSION=${version} web`),
    scale: (count) => service(`update --replicas ${count} web`),
    list: () => docker("service ls"),
    status: () => docker("node ls && sudo docker service ls"),
    logs: () => docker("service logs --tail 50 web"),
    job: () =>
      service(`create --name job --mode replicated-job --constraint node.role==worker ${hosts.imageId} echo job-output \
&& sudo docker service logs job && sudo docker service rm job`),
    close: () => tunnel?.kill(),
  };
}

/** Without TLS or access control. It contacts no update service, cloud metadata address, Consul or Vault. */
function nomadConfig(hosts: BenchHosts, host: string): string {
  const address = hosts.addressOf(host);
  const client = `client {
  enabled = true
  servers = ["${hosts.addressOf(master)}"]
  network_interface = "eth0"
  cpu_total_compute = 65536
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
    "driver.allowlist" = "docker"
  }
}
plugin "docker" { config { gc { image = false } } }`;
  return `data_dir = "/var/lib/nomad"
disable_update_check = true
disable_anonymous_signature = true
advertise { http = "${address}", rpc = "${address}", serf = "${address}" }
consul { auto_advertise = false, server_auto_join = false, client_auto_join = false }
${host === master ? "server { enabled = true, bootstrap_expect = 1 }" : client}
`;
}

const startNomad = `sudo tee /etc/nomad.hcl && sudo ip route add prohibit 169.254.0.0/16 &&
sudo systemd-run --unit nomad --setenv CHECKPOINT_DISABLE=1 -p KillMode=process nomad agent -config /etc/nomad.hcl`;

/** A canary for each instance makes an update start all new instances first. */
const nomadService = (version: number, count: number): string => `job "web" {
  group "web" {
    count = ${count}
    spread { attribute = "\${node.unique.id}" }
    network {
      port "http" { to = 3000 }
    }
    update {
      max_parallel = 40
      canary = ${count}
      auto_promote = true
      min_healthy_time = "0s"
    }
    service {
      provider = "nomad"
      name = "web"
      port = "http"
      check {
        type = "http"
        path = "/"
        interval = "5s"
        timeout = "20s"
      }
    }
    task "web" {
      driver = "docker"
      env { VERSION = "${version}" }
      config {
        image = "${image}"
        ports = ["http"]
      }
      resources {
        cpu = 1024
        memory = 32
      }
    }
  }
}`;

const nomadBatch = (name: string): string => `job "${name}" {
  type = "batch"
  task "job" {
    driver = "docker"
    config {
      image = "${image}"
      args = ["echo", "job-output"]
    }
  }
}`;

/** Nomad has no load balancer, so tasks are asked directly once they register, which is before their first check. */
export function nomad(hosts: BenchHosts, binary: string): System {
  const run = (line: string, input?: string) => hosts.ssh(master, `nomad ${line}`, input);
  const deploy = (version: number, count: number) =>
    run("job run -", hosts.write("web.hcl", nomadService(version, count)));
  async function install(host: string): Promise<void> {
    if (host !== master) await hosts.ssh(host, installDocker);
    await hosts.ssh(host, 'sudo sh -c "cat >/usr/local/bin/nomad && chmod +x /usr/local/bin/nomad"', binary);
    await hosts.ssh(host, startNomad, hosts.write(`${host}.hcl`, nomadConfig(hosts, host)));
  }
  return {
    async setUp() {
      await Promise.all([master, ...agents].map(install));
      await hosts.ssh(master, until('[ "$(nomad node status | grep -c ready)" = 2 ]'));
    },
    async endpoints() {
      const body = await read({ host: hosts.addressOf(master), port: 4646, path: "/v1/service/web" });
      return JSON.parse(body ?? "[]")
        .map(({ Address, Port }) => ({ host: Address, port: Port }))
        .sort(byPort);
    },
    create: deploy,
    update: deploy,
    scale: (count) => run(`job scale web ${count}`),
    list: () => run("job status"),
    status: () => run("node status && nomad job status"),
    logs: () => run("alloc logs -tail -n 50 -job web"),
    job() {
      // A finished job does not run again, so each run has its own name.
      const name = `job-${Date.now()}`;
      const awaited = until(`nomad job allocs ${name} | grep -q complete`);
      const line = `job run -detach - && ${awaited} && nomad alloc logs -job ${name}`;
      return run(line, hosts.write("job.hcl", nomadBatch(name)));
    },
  };
}
