/** Single containers of the images that `provision rehearse` builds. */
import { execFileSync, spawnSync } from "node:child_process";

/** Without SYS_TIME: timedatectl in a container would set the clock of the machine that runs these tests. */
export const systemdOptions = [
  "--cap-add=ALL",
  "--cap-drop=SYS_RESOURCE",
  "--cap-drop=SYS_TIME",
  "--security-opt=seccomp=unconfined",
  "--security-opt=apparmor=unconfined",
  "--volume=/sys/fs/cgroup:/sys/fs/cgroup",
  "--cgroupns=host",
  "--tmpfs=/run:rw,exec",
  "--tmpfs=/run/lock",
  "--tmpfs=/tmp:rw,exec",
];

export const systemdIsUpSh =
  "n=0; until systemctl is-system-running 2>&1 | grep -qE 'running|degraded'; do n=$((n+1)); [ $n -lt 300 ] || exit 1; sleep 0.2; done";

export const docker = (...words: readonly string[]) =>
  execFileSync("docker", words, { encoding: "utf8" }).trim();

export function imageOf(repository: string): string | undefined {
  const found = spawnSync("docker", ["images", repository, "--format", "{{.Repository}}:{{.Tag}}"], {
    encoding: "utf8",
  });
  return found.status === 0 ? found.stdout.split("\n").find((line) => line !== "") : undefined;
}
