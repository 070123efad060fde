import { execFileSync, spawnSync } from "node:child_process";
import { hostname } from "node:os";
import { ownerLabel } from "../../src/scheduler/mesos/agent/docker/docker-command.ts";
import { docker } from "./containers.ts";
import { jobLabels } from "./job-label.ts";

export const whyNoBusyboxImage =
  spawnSync("sh", ["-c", "docker version && command -v busybox"], { timeout: 30_000 }).status === 0
    ? undefined
    : "they need Docker and busybox";

/** Builds an image from this host's BusyBox, without a registry. */
export function importBusybox(image: string): void {
  const script = `set -e; root=$(mktemp -d); trap 'rm -r "$root"' EXIT; cd "$root"
mkdir bin; mkdir -m 1777 tmp; chmod 755 .; cp "$(command -v busybox)" bin/
for library in $(ldd bin/busybox 2>/dev/null | grep -o '/[^ ]*'); do cp --parents "$library" .; done
for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
tar -c . | docker import --change 'ENV PATH=/bin' "$@" - "$0"`;
  execFileSync("sh", ["-c", script, image, ...jobLabels.map((label) => `--change=LABEL ${label}`)]);
}

export function removeContainersOf(agentWorkDir: string): void {
  const ids = docker("ps", "-aq", "--filter", `label=${ownerLabel}=${hostname()}:${agentWorkDir}`);
  if (ids !== "") spawnSync("docker", ["rm", "-fv", ...ids.split("\n")]);
}

/** An agent that stops leaves the networks of its groups, and Docker has addresses for only about 30. */
export function removeNetworksOf(agentWorkDir: string): void {
  const ids = docker("network", "ls", "-q", "--filter", `label=${ownerLabel}=${hostname()}:${agentWorkDir}`);
  if (ids !== "") spawnSync("docker", ["network", "rm", ...ids.split("\n")]);
}

export function removeImageAndContainers(image: string, agentWorkDir: string): void {
  removeContainersOf(agentWorkDir);
  docker("rmi", "-f", image);
}
