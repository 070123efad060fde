/** Decides which local connections a standalone cluster serves: those of its user and of its own tasks. */
import type { Socket } from "node:net";
import { type Admit, isOwnUser } from "../../base/process/socket-owner.ts";
import { dockerOwnerOf } from "../../scheduler/mesos/agent/containers/containerizers.ts";
import { ownerLabel } from "../../scheduler/mesos/agent/docker/docker-command.ts";
import { readProc } from "../../scheduler/mesos/agent/process/process-table.ts";
import { runToolThrottled } from "../../scheduler/mesos/agent/process/run-tool.ts";

export const admitLocal =
  (agentDirectory: string): Admit =>
  async (socket) =>
    (await isOwnUser(socket)) || (await isOwnContainer(socket, dockerOwnerOf(agentDirectory)));

/** A container on the host's network runs as its image's user, whose ID a person may have too. Its cgroup tells them apart. */
async function isOwnContainer(socket: Socket, owner: string): Promise<boolean> {
  const outputOf = async (program: string, ...args: string[]): Promise<string> =>
    (await runToolThrottled(program, args)).stdout.trim();
  const { remoteAddress, remotePort, localPort } = socket;
  const filter = `src ${remoteAddress}:${remotePort} and dport = :${localPort}`;
  const [, cgroup] = /\scgroup:(\/.+)$/.exec(await outputOf("ss", "-Htn", "--cgroup", filter)) ?? [];
  // Any user can put an ID into the name of a cgroup, so the whole path must match.
  const [id] = /[\da-f]{64}(?=(?:\.scope)?$)/.exec(cgroup ?? "") ?? [];
  if (id === undefined) return false;
  const found = await outputOf(
    "docker",
    "inspect",
    `--format={{.State.Pid}} {{index .Config.Labels "${ownerLabel}"}}`,
    id,
  );
  const pid = Number.parseInt(found, 10);
  return (
    found === `${pid} ${owner}` &&
    readProc(`/proc/${pid}/cgroup`)?.split("\n").includes(`0::${cgroup}`) === true
  );
}
