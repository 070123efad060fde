/**
 * Hosts on loopback for the registry role. Each has a real sshd, and its own processes and layers over /etc, /usr/local,
 * /var/lib and /run. The role starts the real docker-registry and HAProxy there. Only systemd and apt are fake.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startSshd } from "../provisioning/transport/sshd.ts";
import { startTcpProxy, type TcpProxy } from "./tcp-proxy.ts";
import { freePorts } from "./zookeeper.ts";

export interface RegistryTestHost {
  readonly name: string;
  readonly address: string;
  /** Replaces port 505, because the hosts share one network. */
  readonly pullPort: number;
  /** The SSH connections go through it. */
  readonly ssh: TcpProxy;
  sh(script: string): string;
  remove(): Promise<void>;
}

export interface HostPlan {
  readonly name: string;
  readonly address: string;
  readonly unit: "mesos-master" | "mesos-slave";
  readonly publicKey: string;
  readonly tlsDirectory: string;
}

/** Runs services as their units say, without the sandbox. Timers and paths only keep their state. */
const systemctl = (address: string, pullPort: number): string => `#!/bin/sh
verb=; units=; for word; do case $word in -*) ;; *) [ -n "$verb" ] && units="$units $word" || verb=$word ;; esac; done
setting() { sed -n "s/^$1=//p" "$file"; }
stop() { [ ! -s "$pid" ] || { kill -KILL "-$(cat "$pid")"; while kill -0 "-$(cat "$pid")"; do sleep 0.05; done; }; rm -f "$pid"; } 2>/dev/null
start() {
  case $unit in
  provision-registry.service)
    rm -rf /run/provision-registry; install -d -m "$(setting RuntimeDirectoryMode)" -o "$(setting User)" -g "$(setting User)" /run/provision-registry
    (umask "$(setting UMask)"; setsid setpriv --reuid "$(setting User)" --regid "$(setting User)" --clear-groups $(setting ExecStart) & echo $! >"$pid") </dev/null >/run/registry.log 2>&1
    eval "$(setting ExecStartPost)" ;;
  provision-registry-proxy.service)
    sed 's/bind 127.0.0.1:505/bind 127.0.0.1:${pullPort}/; s/bind :/bind ${address}:/' /etc/provision/registry/proxy.cfg >/run/proxy.cfg
    /usr/sbin/haproxy -D -p "$pid" -f /run/proxy.cfg </dev/null >/run/proxy.log 2>&1 ;;
  provision-registry-command.socket)
    socket=$(setting ListenStream); rm -f "$socket"
    (setsid socat "UNIX-LISTEN:$socket,fork,mode=$(setting SocketMode),group=$(setting SocketGroup)" 'EXEC:provision-registry serve,nofork' & echo $! >"$pid") </dev/null >/run/command.log 2>&1 ;;
  *) : >"$pid" ;;
  esac
}
for unit in $units; do
  case $unit in *.*) ;; *) unit=$unit.service ;; esac
  file=/etc/systemd/system/$unit pid=/run/$unit.pid link=/etc/systemd/system/multi-user.target.wants/$unit
  [ -L "$link" ] && enabled=enabled || enabled=disabled
  case $verb in
  show) printf 'Id=%s\\nLoadState=%s\\nActiveState=%s\\nUnitFileState=%s\\n\\n' "$unit" "$([ -e "$file" ] && echo loaded || echo not-found)" "$([ -e "$pid" ] && echo active || echo inactive)" $enabled ;;
  is-enabled) echo $enabled ;;
  enable) ln -sf "$file" "$link" ;;
  disable) rm -f "$link" ;;
  start) [ -e "$pid" ] || start ;;
  stop) stop ;;
  restart | reload) stop; start ;;
  esac || exit
done
`;

/** Prints a version, and "downloads" a package made from the installed program. */
const aptGet = `#!/bin/sh
case "$0 $*" in
*apt-cache*) echo "  Candidate: 1" ;;
*download*) mkdir -p p/DEBIAN p/usr/bin; cp /usr/bin/docker-registry p/usr/bin
  printf 'Package: docker-registry\\nVersion: 1\\nArchitecture: all\\nMaintainer: x\\nDescription: x\\n' >p/DEBIAN/control; dpkg-deb -Znone -b p p.deb ;;
esac
`;

const setup = `set -e; cd "$1"; mount -t tmpfs none layers
for f in etc usr/local var/lib; do mkdir -p "layers/$f/up" "layers/$f/work"; mount -t overlay -o "lowerdir=/$f,upperdir=layers/$f/up,workdir=layers/$f/work" none "/$f"; done
mount -t tmpfs none /run; mkdir -p /run/lock /run/systemd/system /etc/provision/tls /etc/systemd/system/multi-user.target.wants
cp systemctl apt-get /usr/local/sbin; cp apt-get /usr/local/sbin/apt-cache; cp "$3"/*.pem /etc/provision/tls
ln -s /dev/null "/etc/systemd/system/multi-user.target.wants/$2.service"; tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
echo ready; cat; :`;

export async function startRegistryHost(parent: string, plan: HostPlan): Promise<RegistryTestHost> {
  const { name, address, unit, publicKey, tlsDirectory } = plan;
  const directory = join(parent, name);
  const [pullPort = 0] = await freePorts(1);
  mkdirSync(join(directory, "layers"), { recursive: true });
  writeFileSync(join(directory, "systemctl"), systemctl(address, pullPort), { mode: 0o755 });
  writeFileSync(join(directory, "apt-get"), aptGet, { mode: 0o755 });
  const spaces = ["--mount", "--pid", "--kill-child", "--mount-proc"];
  const keeper = spawn("unshare", [...spaces, "bash", "-c", setup, "sh", directory, unit, tlsDirectory], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(keeper, "close");
  const [said] = await Promise.race([once(keeper.stdout, "data"), ended]);
  if (String(said) !== "ready\n") throw new Error(`cannot create the host ${name}: see above`);
  const enter = [`--mount=/proc/${keeper.pid}/ns/mnt`, `--pid=/proc/${keeper.pid}/ns/pid_for_children`];
  const sshd = await startSshd(
    [publicKey],
    [`ForceCommand exec nsenter ${enter.join(" ")} sh -c "$SSH_ORIGINAL_COMMAND"`],
  );
  const ssh = await startTcpProxy({ host: "127.0.0.1", port: sshd.port });
  const env = { PATH: "/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin" };
  return {
    name,
    address,
    pullPort,
    ssh,
    sh: (script) =>
      execFileSync("nsenter", [...enter, "sh", "-ec", script], { encoding: "utf8", env }).trim(),
    async remove() {
      await ssh.close();
      await sshd.stop();
      keeper.stdin.end();
      await ended;
    },
  };
}
