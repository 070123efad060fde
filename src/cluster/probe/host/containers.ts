/**
 * Probes for faults that Docker does not detect itself: damage to the network it set up, missing image files, and
 * paused or suspended tasks, in or outside a container.
 */

import { readShellScript } from "../../../base/source-files.ts";
import { parseNamedFields } from "../../../base/text/named-fields.ts";
import { shellQuoteArgv } from "../../../base/text/shell-quote.ts";
import { ownerLabel } from "../../../scheduler/mesos/agent/docker/docker-command.ts";
import { freezeGuardName } from "../../../scheduler/mesos/protocol/volume-work.ts";
import type { ContainerDetails, ContainerToHostCheck } from "../cluster-report.ts";

export const dockerDirectory = "/var/lib/docker";

/**
 * Exits with 3 if a layer in Docker's index has lost its files. Skips layers that are being removed, which have a dash
 * in their name.
 */
const lostLayerScript = `cd "$1" && for each in image/overlay2/layerdb/sha256/*/cache-id; do
  case \${each%/*} in *-*) continue ;; esac
  id=; read -r id <"$each"
  [ -z "$id" ] || [ -d "overlay2/$id/diff" ] || [ ! -e "$each" ] || exit 3
done`;

/**
 * The containerd image store keeps one directory for each snapshot in its database. The directories are counted before and
 * after the listing, so that a concurrent pull or removal does not look like a loss. The classic store has no snapshots.
 */
const snapshotsScript = `root=$(ctr plugins ls -d id==overlayfs | sed -n 's/^[[:space:]]*root[[:space:]]*//p'); [ -r "$root" ] || exit 0
count() { set -- "$root"/snapshots/*/fs; [ -d "$1" ] && echo $# || echo 0; }
before=$(count); listed=$(ctr -n moby snapshots ls | grep -cE ' (Committed|Active|View) *$')
printf 'root=%s\\tlisted=%s\\tbefore=%s\\tafter=%s\\n' "$root" "$listed" "$before" "$(count)"`;

export const containersScript = (): string =>
  readShellScript("cluster/probe/host/scripts/containers.sh", {
    findLostLayer: shellQuoteArgv(["sh", "-c", lostLayerScript, "sh", dockerDirectory]),
    countSnapshots: shellQuoteArgv(["sh", "-c", snapshotsScript]),
    ownerLabel,
    freezeGuardName,
  });

export const hostAccessScript = (): string =>
  readShellScript("cluster/probe/host/scripts/host-access.sh", { ownerLabel });

function hostAccessIn(line: string): readonly ContainerToHostCheck[] {
  const { service, port, source = "", result } = parseNamedFields(line);
  if (service !== "dns" && service !== "haproxy") return [];
  return [{ service, port: Number(port), source, isBlocked: result === "blocked" }];
}

/** IFF_UP in a network interface's flags. */
const isUpFlag = 1;

function snapshotsIn(line: string): Pick<ContainerDetails, "snapshots"> {
  const { root, listed, before, after } = parseNamedFields(line);
  if (root === undefined || !(Number(listed) > 0)) return {};
  return {
    snapshots: { directory: root, areMissing: Number(listed) > Math.max(Number(before), Number(after)) },
  };
}

export function readContainers(text: (section: string) => string): ContainerDetails {
  const { forwards, flags } = parseNamedFields(text("docker-network"));
  const rules = text("docker-rules").split("\n");
  const leadsToDocker = (chain: string): boolean =>
    rules.some((rule) => rule.startsWith(`-A ${chain} `) && rule.includes(" -j DOCKER"));
  const hasLostRules = rules.at(-1) === "whole" && !["FORWARD", "PREROUTING"].every(leadsToDocker);
  return {
    lacks: [
      ...(forwards === "0" ? (["forwarding"] as const) : []),
      ...(flags !== undefined && (Number(flags) & isUpFlag) === 0 ? (["bridge"] as const) : []),
      ...(text("docker-bridge") === "docker0" ? (["device"] as const) : []),
      ...(hasLostRules ? (["rules"] as const) : []),
    ],
    ...(text("docker-layers-lost") === `overlay2 ${dockerDirectory}` && { hasLostLayers: true }),
    ...(text("host-access") !== "" && { hostAccess: text("host-access").split("\n").flatMap(hostAccessIn) }),
    ...snapshotsIn(text("docker-snapshots")),
    // The task id comes from the path of the sandbox, which is mounted into the container.
    paused: [...text("paused").matchAll(/^(mesos-[\w-]+) .*\/executors\/([^/\s]+)\/runs\//gm)].map(
      ([, container = "", task = ""]) => ({ container, task }),
    ),
    halted: [...text("halted").matchAll(/^(\d+) MESOS_TASK_ID=([\w.-]{1,300})$/gm)].map(
      ([, pid, task = ""]) => ({ pid: Number(pid), task }),
    ),
  };
}
