/**
 * The main job on a machine with its own kernel, from `npm install` to a reboot. With --keep, the VM and its directory stay
 * until Ctrl-C.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runProgram } from "../../src/base/process/run-program.ts";
import { helloImage } from "../../src/cluster/rehearsal/images.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { composeEnv } from "../support/compose.ts";
import { changesOf, eventsOf, packageRoot } from "../support/provision.ts";
import { freePorts } from "../support/zookeeper.ts";
import { boot, buildDisks } from "./machine.ts";

const commandTimeoutMs = 3_600_000;
const waitTimeoutMs = 600_000;
const buildx = join(packageRoot, ".cache/docker-buildx/bin/docker-buildx");
const shutdownLog = "/var/tmp/idle-shutdowns";

const directory = mkdtempSync("/var/tmp/provision-vm-");
process.chdir(directory);
process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));

const [sshPort = 0, httpPort = 0, httpsPort = 0, dbServicePort = 0, dbTaskPort = 0] = await freePorts(5);
const env = {
  ...process.env,
  // Without npm's additions, the installed command finds only the system's Node.
  PATH: composeEnv.PATH.split(":")
    .filter((entry) => !entry.includes("node_modules"))
    .join(":"),
  XDG_CACHE_HOME: join(directory, "cache"),
  XDG_STATE_HOME: join(directory, "state"),
};

const run = (program: string, ...args: string[]) =>
  runProgram(program, args, {
    env,
    signal: AbortSignal.timeout(commandTimeoutMs),
    onLine: (line) => appendFileSync("commands.log", `${line}\n`),
  });
const provision = (...args: string[]) => run(join(directory, "prefix/bin/provision"), ...args);
const ssh = async (command: string) => (await run("ssh", "-F", "ssh_config", "vm", command)).trim();
const seconds = (sinceMs: number) => `${Math.round((performance.now() - sinceMs) / 1000)} s`;

async function step(name: string, work: () => Promise<unknown>) {
  const startMs = performance.now();
  const detail = await work();
  console.log(`ok  ${name} (${seconds(startMs)})`);
  if (typeof detail === "string") console.log(detail.trimEnd().replace(/^/gm, "      "));
}

async function eventually<T>(work: () => Promise<T>) {
  const deadline = performance.now() + waitTimeoutMs;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(3_000);
    }
  }
}

async function installPackage() {
  await run("sh", "-c", 'cd "$0" && npm pack --pack-destination "$1"', packageRoot, directory);
  await run("sh", "-c", 'npm install --global --prefix "$PWD/prefix" ./provision-*.tgz');
  return await provision("--version");
}

async function writeProject() {
  await run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key");
  await run(
    "sh",
    "-c",
    "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=www.example.com -keyout www.key -out www.crt && cat www.crt www.key >www.pem",
  );
  writeFileSync(
    "ssh_config",
    `HostName 127.0.0.1
Port ${sshPort}
User ubuntu
IdentityFile key
UserKnownHostsFile known_hosts
StrictHostKeyChecking accept-new
BatchMode yes
ConnectTimeout 20
ServerAliveInterval 20
`,
  );
  writeFileSync(
    "inventory.ini",
    `[mesos_masters]
node1 zoo_id=1 ansible_host=127.0.0.1 ansible_port=${sshPort}

[mesos_slaves]
node1

[all:vars]
ansible_user=ubuntu
ansible_ssh_private_key_file=${directory}/key
ansible_ssh_common_args=-o UserKnownHostsFile=${directory}/known_hosts
haproxy_certificate_files=www.pem
backup_repository=/srv/backups
backup_password=correct-horse-battery
backup_volume_schedule=off
backup_verify_schedule=off
docker_daemon_config={"features": {"containerd-snapshotter": True}}
`,
  );
  writeFileSync(
    "www.yml",
    `id: www
cpus: 0.1
mem: 64
container:
  type: DOCKER
  docker: {image: ${helloImage}, network: BRIDGE, portMappings: [{containerPort: 3000, hostPort: 0}]}
healthChecks: [{protocol: HTTP, path: /}]
`,
  );
  writeDbApp(true);
  writeFileSync(
    "cache.yml",
    `id: /shop/cache
cpus: 0.1
mem: 32
groupNetwork: true
networks: [{mode: container/bridge}]
container:
  docker: {image: ${helloImage}}
  portMappings: [{containerPort: 3000, labels: {VIP_0: "/cache.shop:80"}}]
`,
  );
  writeFileSync(
    "idle.yml",
    `id: idle
cpus: 0.1
mem: 32
taskKillGracePeriodSeconds: 60
cmd: |
  dd if=/dev/zero of=/dev/null bs=300M count=1
  sh -c 'trap "sleep 8; echo saved >>${shutdownLog}; exit" TERM; sleep 86400 & wait'
`,
  );
}

function writeDbApp(internal: boolean) {
  writeFileSync(
    "db.yml",
    `id: db
cpus: 0.1
mem: 64
internal: ${internal}
networks: [{mode: container/bridge}]
container:
  docker: {image: ${helloImage}}
  portMappings: [{containerPort: 3000, hostPort: 31543, servicePort: 10543, labels: {VIP_0: "/db:80"}}]
`,
  );
}

async function checkKernel() {
  await eventually(() => ssh("grep -q /dev/vda /proc/swaps"));
  assert.equal(await ssh("stat -fc %T /sys/fs/cgroup"), "cgroup2fs");
  assert.equal(await ssh("cat /proc/sys/net/ipv4/ip_unprivileged_port_start"), "1024");
  // Debian 13 raises this by itself. Older releases have the kernel's default.
  await ssh(
    "sudo sh -c 'sed -i /max_map_count/d /usr/lib/sysctl.d/*.conf; echo 65530 >/proc/sys/vm/max_map_count'",
  );
  return await ssh('. /etc/os-release; echo "$PRETTY_NAME, kernel $(uname -r), cgroup v2, swap on"');
}

async function firstRun() {
  const output = await provision("inventory.ini", "--plain");
  const [summary] = /^.*The cluster is ready[\s\S]*?Next:.*/m.exec(output) ?? [];
  assert.ok(summary, output);
  return summary.replace(/^ +/gm, "");
}

async function deploy() {
  await run("docker", "save", "--output", "hello.tar", `${helloImage}:latest`);
  await run("sh", "-c", "ssh -F ssh_config vm sudo docker load <hello.tar");
  await provision("app", "deploy", "db.yml", "www.yml", "idle.yml", "cache.yml");
}

/** The app answers with its container's host name. */
async function checkApp() {
  for (const [scheme, port] of [
    ["http", httpPort],
    ["https", httpsPort],
  ]) {
    const options = [
      "-fsS",
      "-m20",
      "--noproxy",
      "*",
      "--cacert",
      "www.crt",
      "--connect-to",
      `::127.0.0.1:${port}`,
    ];
    const body = await eventually(() => run("curl", ...options, `${scheme}://www.example.com/`));
    assert.equal(body.trim(), await containerOf("/www"));
  }
}

/** The short id, which is also the container's host name. */
const containerOf = (app: string) =>
  ssh(
    `for id in $(sudo docker ps -q); do ! sudo docker inspect $id | grep -qF '"MARATHON_APP_ID=${app}"' || echo $id; done`,
  );

async function checkNames() {
  await eventually(async () => {
    const db = await containerOf("/db");
    const inContainer = `sudo docker exec ${await containerOf("/www")} /bin/busybox`;
    assert.match(await ssh("getent hosts db.marathon.mesos"), /^10\.0\.2\.15\s/);
    assert.match(await ssh(`${inContainer} nslookup -type=srv _db._tcp.marathon.mesos`), / 31543 /);
    for (const busybox of ["busybox", inContainer])
      assert.equal(await ssh(`${busybox} timeout 20 /bin/busybox wget -qO- http://db.vip.mesos/`), db);
  });
}

const checkBareNames = () =>
  eventually(async () => {
    const cache = await containerOf("/shop/cache");
    const get = `sudo docker exec ${cache} /bin/busybox timeout 20 /bin/busybox wget -qO-`;
    assert.equal(await ssh(`${get} http://cache/`), cache);
    assert.equal(await ssh(`${get} http://db.vip.mesos/`), await containerOf("/db"));
  });

async function deployCompose() {
  cpSync(join(import.meta.dirname, "notes"), "notes", { recursive: true });
  writeFileSync("notes/.env", `BASE=${helloImage}\nNOTE=from the environment\n`);
  assert.match(await provision("app", "deploy", "notes/compose.yml"), /^site:80 +http:/m);
}

/** The migration has run once, the server is up, and the registry serves its image. */
const checkCompose = () =>
  eventually(async () => {
    const site = await containerOf("/notes/site");
    const page = await ssh(`sudo docker exec ${site} /bin/busybox wget -qO- http://site/notes`);
    assert.equal(page, "from the environment");
    const { image } = JSON.parse(await provision("app", "show", "/notes/site", "--json")).container.docker;
    assert.equal(await ssh(`sudo docker inspect -f '{{.Config.Image}}' ${site}`), image);
    await ssh(`sudo docker pull ${image}`);
  });

/** Runs the command that Marathon would send, through the proxy and the socket's sandbox. */
async function checkRegistrySocket() {
  const post = `const key = fs.readFileSync("/etc/provision/tls/host.pem");
    const options = { method: "POST", key, cert: key, rejectUnauthorized: false };
    https.request("https://127.0.0.1:506/command", options, (reply) => reply.pipe(process.stdout))
      .end(JSON.stringify(["status"]) + "\\n");`;
  assert.notEqual(JSON.parse(await ssh(`sudo /opt/provision/current/bin/node -e '${post}'`)).tags.length, 0);
}

/** Without `--cgroup-parent`, a step lands where Docker 20.10 always puts it. */
async function checkBuilder(hasCgroupParent: boolean) {
  const context = mkdtempSync("build-");
  const wait = "/bin/busybox sleep 599";
  writeFileSync(
    `${context}/Dockerfile`,
    `FROM ${helloImage}\nRUN ["/bin/busybox", "sh", "-c", "${wait}; : ${context}"]\n`,
  );
  writeFileSync(`${context}/app.yml`, "{id: /built, instances: 0, container: {docker: {build: .}}}");
  mkdirSync(`${context}/cli-plugins`);
  symlinkSync(buildx, `${context}/cli-plugins/docker-buildx`);
  const strip =
    'for word; do shift; case $word in --cgroup-parent=*) ;; *) set -- "$@" "$word" ;; esac; done';
  const docker = (await run("sh", "-c", "command -v docker")).trim();
  writeFileSync(`${context}/docker`, `#!/bin/sh\n${hasCgroupParent ? "" : strip}\nexec ${docker} "$@"\n`, {
    mode: 0o755,
  });
  const settings = [
    `PATH=${resolve(context)}:${env.PATH}`,
    `DOCKER_CONFIG=${resolve(context)}`,
    "DOCKER_HOST=unix:///none",
  ];
  const deploy = [
    "app",
    "deploy",
    `${context}/app.yml`,
    "--builder",
    "node1",
    ...(hasCgroupParent ? [] : ["--dry-run"]),
  ];
  const readLimits = `for i in $(seq 300); do pid=$(pgrep -fx '${wait}') && break; sleep 1; done; sleep 2
    group=$(cut -d: -f3- /proc/$pid/cgroup); cd "/sys/fs/cgroup\${group%/buildkit/*}"
    echo "$group" $(cat memory.max memory.swap.max cpu.weight); sudo kill $pid`;
  const [, limits] = await Promise.all([
    run("env", ...settings, "prefix/bin/provision", ...deploy),
    ssh(readLimits),
  ]);
  assert.match(limits, / \d+ 0 10$/);
  return limits;
}

async function backUp() {
  assert.match(await provision("volume", "backup", "/notes"), /The app was paused/);
  await provision("volume", "verify", "/notes");
  await ssh(
    "systemctl is-active provision-backup-upload.timer && sudo systemctl start provision-backup-upload",
  );
  assert.match(await ssh("sudo journalctl -u provision-backup-upload"), /saved as snapshot/);
}

async function restore() {
  await ssh(`sudo docker exec ${await containerOf("/notes/site")} /bin/busybox rm /data/notes`);
  await provision("volume", "restore", "/notes", "--yes");
  await checkCompose();
}

/** Forwarded connections come from QEMU's gateway, which is not a cluster host. */
const fetchFromOutside = (port: number) =>
  run("curl", "-fsS", "-m10", "--noproxy", "*", `http://127.0.0.1:${port}/`);

async function checkInternal() {
  await Promise.all([dbServicePort, dbTaskPort].map((port) => assert.rejects(fetchFromOutside(port))));
}

/** The outsider is a network namespace in the VM, because QEMU cannot forward a port that is assigned later. */
async function checkTaskPortClosed() {
  const [port] = JSON.parse(await provision("app", "show", "www", "--json")).tasks[0].ports;
  await ssh(`sudo sh -ec 'ip netns add outside; ip link add outside0 type veth peer name eth0 netns outside
    ip address add 192.0.2.1/24 dev outside0; ip link set outside0 up
    ip -n outside address add 192.0.2.2/24 dev eth0; ip -n outside link set eth0 up'`);
  const get = "busybox timeout 10 busybox wget -qO- --header Host:www.example.com";
  try {
    const www = await containerOf("/www");
    assert.equal(await ssh(`${get} http://10.0.2.15:${port}/`), www);
    assert.equal(await ssh(`sudo ip netns exec outside ${get} http://192.0.2.1/`), www);
    await assert.rejects(ssh(`sudo ip netns exec outside ${get} http://192.0.2.1:${port}/`));
  } finally {
    await ssh("sudo ip link delete outside0; sudo ip netns delete outside");
  }
}

/** The peer is a network namespace in the VM. Its WireGuard socket stays in the namespace that created the interface. */
async function checkKernelTunnel() {
  assert.match(await ssh("ip -d link show provision-wg"), /^\s+wireguard /m);
  const cache = await containerOf("/shop/cache");
  const address = await ssh(
    `sudo docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' ${cache}`,
  );
  const output = await ssh(`sudo sh -ec 'cd /etc/wireguard; umask 077; wg genkey >peer.key
    trap "bash /etc/provision/network/network.sh forget peer; ip netns delete peer; rm peer.key" EXIT
    ip netns add peer; ip link add peer0 type wireguard; ip link set peer0 netns peer
    ip netns exec peer wg set peer0 private-key /etc/wireguard/peer.key peer "$(cat provision.pub)" endpoint 10.0.2.15:51820 allowed-ips 10.208.0.0/18
    ip -n peer address add 10.208.64.1/12 dev peer0; ip -n peer link set peer0 up
    printf "\\n# peer\\n[Peer]\\nPublicKey = %s\\nAllowedIPs = 10.208.64.0/18\\n" "$(wg pubkey <peer.key)" >>/etc/provision/network/peers.conf
    systemctl reload provision-network
    ip netns exec peer busybox timeout 30 busybox wget -qO- http://${address}:3000/'`);
  assert.equal(output, cache);
}

async function checkMapCount() {
  assert.equal(await ssh("cat /proc/sys/vm/max_map_count"), "1048576");
}

async function checkOpenFiles() {
  const limitOf = async (pattern: string) =>
    Number(await ssh(`awk '/open files/ { print $4 }' /proc/$(pgrep -of '${pattern}')/limits`));
  const [command, container] = [await limitOf("^sleep 86400"), await limitOf("^/bin/busybox httpd")];
  assert.ok(container >= command, `the container may open ${container} files, the command ${command}`);
  return `${container} files (command task: ${command})`;
}

async function checkPublished() {
  writeDbApp(false);
  await provision("app", "deploy", "db.yml");
  for (const port of [dbServicePort, dbTaskPort])
    assert.equal((await eventually(() => fetchFromOutside(port))).trim(), await containerOf("/db"));
}

async function checkResolved() {
  await ssh(
    "sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends systemd-resolved",
  );
  // Debian's package starts the service before D-Bus knows its user, so resolvectl hangs until a restart.
  await ssh(
    "sudo systemctl restart systemd-resolved && sudo ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf",
  );
  await checkNames();
}

async function checkSwapLimit() {
  const limitOf = (pattern: string) =>
    ssh(`cat /sys/fs/cgroup$(cut -d: -f3 /proc/$(pgrep -of '${pattern}')/cgroup)/memory.swap.max`);
  const limit = await limitOf("^sleep 86400");
  assert.ok(Number(limit) <= 32 * 2 ** 20, `memory.swap.max is ${limit}`);
  return `memory.swap.max: ${limit} (Docker task: ${await limitOf("^/bin/busybox httpd")})`;
}

const checkWorkerOom = () =>
  eventually(async () =>
    assert.equal(JSON.parse(await provision("app", "show", "idle", "--json")).tasks[0].oomKills.count, 1),
  );

async function checkShutdown() {
  assert.equal(await ssh(`cat ${shutdownLog}`), "saved");
  assert.equal(await ssh("sudo journalctl --quiet --grep 'Found [o]rdering cycle' || true"), "");
}

async function patchAndReboot() {
  const before = await bootId();
  await provision("reboot", "--upgrade", "--yes", "-T", "120");
  assert.notEqual(await bootId(), before);
  assert.equal(await ssh(`cat ${shutdownLog}`), "saved\nsaved");
  await checkApp();
}

async function checkNoChanges() {
  const ran = { code: 0, stdout: await provision("inventory.ini", "--json"), stderr: "" };
  assert.deepEqual(changesOf(ran), []);
  assert.equal(eventsOf(ran).find(({ type }) => type === "run-end")?.recap?.[0]?.changed, 0);
}

const bootId = () => ssh("cat /proc/sys/kernel/random/boot_id");

async function reboot() {
  const before = await bootId();
  await ssh("sudo systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot");
  await eventually(async () => assert.notEqual(await bootId(), before));
}

await step("Pack and install the package", installPackage);
await step("Build the disk image", async () => {
  await writeProject();
  buildDisks(directory, await prepareRehearsal(console.log, "debian:trixie"), "key.pub");
});
const machine = boot(directory, {
  22: sshPort,
  80: httpPort,
  443: httpsPort,
  10543: dbServicePort,
  31543: dbTaskPort,
});
process.once("exit", () => machine.kill("SIGKILL"));
try {
  await step("Boot the VM", checkKernel);
  await step("Provision it as a sudo user", firstRun);
  await step("Deploy a Docker app and a command app", deploy);
  await step("The app answers on ports 80 and 443", checkApp);
  await step("Service names resolve on the host and in a container", checkNames);
  await step("A group's bare name resolves in its container", checkBareNames);
  await step("A peer reaches that container through the kernel's WireGuard", checkKernelTunnel);
  await step("Build and deploy a Compose project", deployCompose);
  await step("The project serves what its migration wrote", checkCompose);
  await step("The internal app's ports are closed", checkInternal);
  await step("The command app's swap is limited", checkSwapLimit);
  await step("Its OOM-killed worker is reported", checkWorkerOom);
  await step("An assigned task port is closed to outsiders", checkTaskPortClosed);
  await step("A container has the open-file limit of a command", checkOpenFiles);
  await step("The limit on memory mappings is raised", checkMapCount);
  await step("A second run changes nothing", checkNoChanges);
  await step("Reboot", reboot);
  await step("The app answers again on ports 80 and 443", checkApp);
  await step("Service names resolve again", checkNames);
  await step("The bare name resolves again", checkBareNames);
  await step("The peer reaches the container again", checkKernelTunnel);
  await step("The project is back, and its migration did not run again", checkCompose);
  await step("The registry takes a master's commands", checkRegistrySocket);
  await step("A build on the host is limited", () => checkBuilder(true));
  await step("So is one that ignores --cgroup-parent", () => checkBuilder(false));
  await step("The internal app's ports are still closed", checkInternal);
  await step("An assigned task port is still closed", checkTaskPortClosed);
  await step("The limit on memory mappings is still raised", checkMapCount);
  await step("No unit has failed", async () => assert.equal(await ssh("systemctl --failed --no-legend"), ""));
  await step("A run after the reboot changes nothing", checkNoChanges);
  await step("internal: false opens the ports", checkPublished);
  await step("Service names resolve with systemd-resolved", checkResolved);
  await step("The command app shut down gracefully at the reboot", checkShutdown);
  await step("provision reboot --upgrade returns the host to service", patchAndReboot);
  await step("Back up the project's volume and the cluster state", backUp);
  await step("A restore brings back a deleted file", restore);
  console.log(`The VM test passed in ${seconds(0)}.`);
} catch (error) {
  for (const log of ["console.log", "commands.log"])
    console.error(`End of ${log}:\n${readFileSync(log, "utf8").slice(-4000)}`);
  const journal = ssh("sudo journalctl -q -n 80 -u marathon -u zookeeper -u mesos-master -u mesos-slave");
  console.error(`End of the daemons' journal:\n${await journal.catch(String)}`);
  console.error(error);
  process.exitCode = 1;
}
if (process.argv.includes("--keep")) {
  console.log(`The VM runs until Ctrl-C: cd ${directory} && ssh -F ssh_config vm`);
  await once(machine, "exit");
}
process.exit();
