/**
 * Detects storage that machines may share. Any system can change a network file system, so paths on one are never
 * prefetched (rule: world at its turn). Other hosts of the run can change a volume (rule: reaches further).
 */
import type { Step } from "../../host-scripts/step.ts";
import type { NamedLines } from "../../module-kit/query-output.ts";

const networkTypes =
  "nfs[^ ]*|cifs|smb[^ ]*|ceph|glusterfs|fuse[.][^ ]*|9p|lustre|afs|gfs2|ocfs2|virtiofs|beegfs";

/** Automount points, a hypervisor's shared directories, and cluster file systems with generic names. */
const volumeTypes = "autofs|fuse|gpfs|prl_fs|vboxsf";

/**
 * Prints `mount <type> <directory>` for each mount that may be shared. In a container, any type may be. grep filters
 * first, because `read` makes a system call for every byte.
 */
export const networkMountsScript = `t='${networkTypes}|${volumeTypes}'
for f in /.dockerenv /run/.containerenv /run/systemd/container /run/secrets/kubernetes.io; do [ -e "$f" ] && t='[^ ]*'; done
LC_ALL=C grep -oE "^[^ ]* [^ ]* ($t) " 2>/dev/null </proc/mounts |
while read -r d m k; do printf 'mount %s %b\\n' "$k" "$m"; done; exit 0`;

export interface Mounts {
  readonly networkMounts: readonly string[];
  readonly volumes: readonly string[];
}

const networkMount = new RegExp(`^(?:${networkTypes}) `);
/** Mounts that the kernel, systemd or a container runtime makes for one machine. */
const privateMounts = [
  /^\S+ \/(?:etc\/(?:hostname|hosts|resolv\.conf))?$/,
  /^\S+ \/(?:boot|dev|efi|proc|sys|run\/secrets|var\/lib\/(?:containerd|docker))(?:\/|$)/,
  /^(?:nsfs|overlay|ramfs) |^tmpfs \/(?:tmp$|run(?:\/|$))/,
];

export function readMounts(output: NamedLines): Mounts {
  const mounts = output.all("mount");
  const directoryOf = (mount: string): string => mount.slice(mount.indexOf(" ") + 1);
  return {
    networkMounts: mounts.filter((mount) => networkMount.test(mount)).map(directoryOf),
    volumes: mounts
      .filter((mount) => ![networkMount, ...privateMounts].some((pattern) => pattern.test(mount)))
      .map(directoryOf),
  };
}

export const mayShareFiles = ({ networkMounts, volumes }: Mounts): boolean =>
  networkMounts.length + volumes.length > 0;

const mountPrograms = /\bu?mount\b|\bmount\.|\b(sshfs|automount|autofs|zfs|glusterfs|ceph-fuse)\b/;

/**
 * Guesses from the commands' words whether the steps mounted something. A mount made indirectly by a program is noticed
 * only in the next run.
 */
export const mayHaveMounted = (steps: readonly Step[]): boolean =>
  steps.some((step) => step.do === "run" && step.argv.some((word) => mountPrograms.test(word)));
