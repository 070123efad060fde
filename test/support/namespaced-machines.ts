/**
 * Two disposable machines for engine tests, created in 20 ms. Each runs this machine's real sh and programs in its own
 * mount and UTS namespaces, with private layers over /etc, /var/lib, /root and /run. A playbook's changes to users,
 * packages, services, mounts and files are real, but invisible outside. Only apt-get, which just writes dpkg's
 * database, and one init script are fake. Needs root.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BaseSession } from "../../src/provisioning/transport/base-session.ts";
import type { Become } from "../../src/provisioning/transport/become-methods.ts";
import { spawnChannel } from "../../src/provisioning/transport/local-channel.ts";
import { directNetwork } from "../../src/provisioning/transport/network.ts";
import type { OpenSession, Session, Shell } from "../../src/provisioning/transport/session.ts";
import { createTemporaryDirectory } from "./run-playbook.ts";

export const canCreateNamespacedMachines = (): boolean => {
  if (process.getuid?.() !== 0) return false;
  try {
    execFileSync("unshare", ["-m", "-u", "sh", "-c", "mount -t tmpfs none /mnt"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
};

const aptGet = `#!/bin/sh
# apt-get of the small world: only dpkg's database says what is installed.
v= n=; while [ $# -gt 0 ]; do case $1 in -s) exit;; -o) shift;; -*) ;; install|remove|purge|update) v=$1;; *) n="$n $1";; esac; shift; done
s=/var/lib/dpkg/status
for p in $n; do
awk -v p="$p" 'BEGIN { RS = ""; ORS = "\\n\\n" } $0 !~ "^Package: " p "\\n"' $s >$s.t && cp $s.t $s && rm $s.t
[ $v != install ] || printf 'Package: %s\\nStatus: install ok installed\\nMaintainer: x\\nArchitecture: all\\nVersion: 1\\nDescription: x\\n\\n' "$p" >>$s
done
`;
const initScript = `#!/bin/sh
### BEGIN INIT INFO
# Provides: pvsvc
# Required-Start:
# Required-Stop:
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
case $1 in start) touch /run/pvsvc;; stop) rm -f /run/pvsvc;; status) [ -e /run/pvsvc ] || exit 3; exit 0;; esac
echo "$1" >>/run/pvsvc.log
`;
/** $1 is the test's directory, $2 the machine's name, and $3 its id. */
const setup = `set -e; mount -t tmpfs none "$1/layers"; hostname "$2"; cd "$1/layers"
for f in etc var/lib root; do mkdir -p "$f/up" "$f/work"; mount -t overlay -o "lowerdir=/$f,upperdir=$f/up,workdir=$f/work" none "/$f"; done
mount -t tmpfs none /run; mkdir -p /run/lock; printf %s "$3" >/etc/machine-id; mkdir -p /var/lib/provision /etc/init.d; mount -t tmpfs none /var/lib/provision
cp "$1/init" /etc/init.d/pvsvc; chmod 755 /etc/init.d/pvsvc; mount --bind "$1/apt-get" /usr/bin/apt-get
mount --bind "$1/$2" "$1/d"; echo ready; exec sleep 600 <&- >&- 2>&-`;

const snapshot = `cd "$1" && find . -mindepth 1 -printf '%p %y %m %l\\n' | sort
find . -type f -size -9 | sort | while read -r f; do echo "== $f"; cat "$f"; done
find . -type f -size +8 -exec sha256sum {} + | sort
grep -h '^pv' /etc/passwd /etc/group; grep -F "$1" /etc/fstab; grep -cF "$1/m " /proc/mounts
dpkg-query -W -f '\${Package} \${Status}\\n' pvone pvtwo 2>/dev/null
[ -e /run/pvsvc ] && echo started; cat /run/pvsvc.log 2>/dev/null; [ -z "$2" ] || ls /var/lib/provision/owed 2>/dev/null | wc -l; exit 0`;

const machineNames = ["one", "two"] as const;
export type MachineName = (typeof machineNames)[number];

export interface NamespacedMachines {
  /** A directory that is separate on each machine. */
  readonly d: string;
  /** A directory that all machines share, reported as a network mount. */
  readonly shared: string;
  /** A machine's directory as the controller sees it, for making external changes. */
  folderOf(machine: MachineName): string;
  /** The nsenter arguments that run a command on that machine. */
  inside(machine: MachineName, ...argv: readonly string[]): readonly string[];
  /** `ansible_host` selects the machine. */
  readonly openSession: OpenSession;
  /** Captures everything that a generated playbook can change. */
  snapshot(): Readonly<Record<string, string>>;
  remove(): void;
}

export async function createNamespacedMachines(hasMachineIds = true): Promise<NamespacedMachines> {
  const root = createTemporaryDirectory();
  chmodSync(root, 0o755);
  for (const name of ["layers", "d", "shared", ...machineNames]) mkdirSync(join(root, name));
  for (const name of ["shared", ...machineNames]) chmodSync(join(root, name), 0o777);
  writeFileSync(join(root, "apt-get"), aptGet, { mode: 0o755 });
  writeFileSync(join(root, "init"), initScript);
  const holders = await Promise.all(
    machineNames.map((name, at) => hold(root, name, hasMachineIds ? `${at}`.repeat(32) : "")),
  );
  const pidOf = (machine: string): number => holders[machineNames.indexOf(machine as MachineName)] ?? 0;
  const inside = (machine: string, ...argv: readonly string[]): readonly string[] => [
    ...["mnt", "uts"].map(
      (kind) => `--${kind === "mnt" ? "mount" : kind}=/proc/${pidOf(machine)}/ns/${kind}`,
    ),
    ...argv,
  ];
  return {
    d: join(root, "d"),
    shared: join(root, "shared"),
    folderOf: (machine) => join(root, machine),
    inside,
    openSession: async (plan) =>
      withSharedMount(
        join(root, "shared"),
        new BaseSession({
          key: plan.host,
          plan,
          loginUser: "root",
          openChannel: async ({ command }) =>
            spawnChannel("nsenter", inside(plan.host, "/bin/sh", "-c", command)),
          network: directNetwork,
          close: async () => undefined,
        }),
      ),
    snapshot: () => ({
      ...Object.fromEntries(
        machineNames.map((name) => [
          name,
          execFileSync("nsenter", inside(name, "sh", "-c", snapshot, "sh", join(root, "d"), name), {
            encoding: "utf8",
          }),
        ]),
      ),
      shared: execFileSync("sh", ["-c", snapshot, "sh", join(root, "shared")], { encoding: "utf8" }),
    }),
    remove: () => {
      for (const pid of holders) process.kill(pid, "SIGKILL");
      // Processes left by a lost shell may still write there briefly.
      rmSync(root, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

async function hold(root: string, name: string, id: string): Promise<number> {
  const child = spawn(
    "unshare",
    ["-m", "-u", "--propagation", "private", "sh", "-c", setup, "sh", root, name, id],
    {
      stdio: ["ignore", "pipe", "inherit"],
      detached: true,
    },
  );
  child.unref();
  const [said] = (await Promise.race([once(child.stdout, "data"), once(child, "exit")])) as [unknown];
  if (!String(said).startsWith("ready") || child.pid === undefined)
    throw new Error(`no machine: ${String(said)}`);
  child.stdout.destroy();
  return child.pid;
}

/** Makes a host's first-contact probe report the shared directory as a network mount. */
function withSharedMount(path: string, session: Session): Session {
  return withShells(session, (shell) => ({
    user: shell.user,
    exchange: async (frames) => {
      const results = await shell.exchange(frames);
      return results.map((result, at) =>
        frames[at]?.script.includes("</proc/mounts") === true && frames[at].script.includes("virtiofs")
          ? { ...result, stdout: Buffer.concat([result.stdout, Buffer.from(`mount ${path}\n`)]) }
          : result,
      );
    },
  }));
}

/** Hides the mounts from a host's first-contact probe. Later queries still see them. */
export const contactedWithoutMounts =
  (open: OpenSession): OpenSession =>
  async (plan, signal) =>
    withShells(await open(plan, signal), (shell) => ({
      user: shell.user,
      exchange: async (frames) =>
        (await shell.exchange(frames)).map((result, at) =>
          frames[at]?.script.includes("uname -n") === true
            ? {
                ...result,
                stdout: Buffer.from(
                  Buffer.from(result.stdout)
                    .toString()
                    .replace(/^mount .*\n/gm, ""),
                ),
              }
            : result,
        ),
    }));

/** A session whose shells are wrapped. */
export function withShells(session: Session, wrap: (shell: Shell) => Shell): Session {
  return new Proxy(session, {
    get: (target, key) => {
      if (key === "shell") return async (become: Become | null) => wrap(await target.shell(become));
      const value: unknown = Reflect.get(target, key, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
