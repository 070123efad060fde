/** Reaches cluster hosts as root outside a playbook. */
import type { RunRequest } from "../provisioning/engine/api/run-request.ts";
import { type ReachableHost, reachableHosts } from "../provisioning/engine/hosts-for-commands.ts";
import { adHocPlaybook, mapOf, scalar } from "./ad-hoc.ts";
import type { CliIo } from "./io.ts";

/** All of them, whatever the run is limited to. */
export const mastersAsRoot = (request: RunRequest, io: CliIo): readonly ReachableHost[] =>
  reachableHosts(
    { ...request, limit: undefined, playbooks: [asRoot("mesos_masters", request, io)] },
    io.signal,
  );

/** Its hosts are reached as a playbook with `become: true` would reach them. */
export function asRoot(pattern: string, { playbookDir }: RunRequest, io: CliIo) {
  const playbook = adHocPlaybook({
    pattern,
    task: { meta: scalar("noop"), vars: mapOf({}) },
    cwd: playbookDir ?? io.cwd,
  });
  return { ...playbook, plays: playbook.plays.map((play) => ({ ...play, become: scalar("true") })) };
}
