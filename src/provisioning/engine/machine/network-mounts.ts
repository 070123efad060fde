/**
 * Folders on network file systems: others can change what is in them, so it is asked about only when it is needed
 * (rule: world at its turn). The mounts are read with nothing but the builtins of sh.
 */
import type { Step } from "../../host/step.ts";
import type { NamedLines } from "../../module-kit/answers.ts";

/** Prints `mount <folder>` for each. */
export const networkMountsScript = `while read -r d m t r; do case $t in nfs*|cifs|smb*|ceph|glusterfs|fuse.*|9p|lustre|afs|gfs2|ocfs2|virtiofs|beegfs)
printf 'mount %b\\n' "$m";; esac; done </proc/mounts 2>/dev/null; exit 0`;

export const readNetworkMounts = (said: NamedLines): readonly string[] => said.all("mount");

const programs = /\bu?mount\b|\bmount\.|\b(sshfs|automount|autofs|zfs|glusterfs|ceph-fuse)\b/;

/** Judged by the words of its commands. What a program mounts on its own account is seen by the next run. */
export const mayHaveMounted = (steps: readonly Step[]): boolean =>
  steps.some((step) => step.do === "run" && step.argv.some((word) => programs.test(word)));
