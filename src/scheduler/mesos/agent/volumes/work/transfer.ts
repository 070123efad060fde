/**
 * Copies volumes between agents. rsync's daemon protocol runs over a connection to the receiving agent's own port, so
 * it has the cluster's TLS and needs no other port or key. The daemon is confined to the work directory.
 */
import { writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { TlsPeers } from "../../../../host-tls.ts";
import { requestUpgrade } from "../../../../http/client/http-client.ts";
import { type RequestOf, type ResultOf, transferTokenHeader } from "../../../protocol/volume-work.ts";
import { type Copy, copyLive, copyRest } from "./copy-volumes.ts";
import { runStep, sourcesOf, tasksOn, type WorkContext, withRoom } from "./work-context.ts";

const module = "volumes";
/** Makes rsync talk to its daemon through file descriptor 3. rsync sees the connection close only once both `cat`s have exited. */
const connectProgram = "{ cat <&3; kill $$ 2>/dev/null; } & exec cat >&3";
const keepAliveMs = 15_000;

export async function sendVolumes(
  request: RequestOf<"send">,
  context: WorkContext,
  tls: TlsPeers | undefined,
): Promise<ResultOf<"send">> {
  const { url, token, size, changedSince } = request;
  const copy: Copy = {
    sources: sourcesOf(request, context),
    size,
    destination: `rsync://agent/${module}`,
    connect: async () => {
      const headers = { [transferTokenHeader]: token };
      const socket = await requestUpgrade({ url, tls, headers, signal: context.signal });
      if ("status" in socket)
        throw new Error(`the target agent rejected the copy with HTTP ${socket.status}`);
      return {
        env: { ...context.env, RSYNC_CONNECT_PROG: connectProgram },
        onSpawn: (child) => relay(socket, child.stdio[3] as Duplex),
      };
    },
  };
  context.report("copying");
  if (changedSince === undefined) return { changedSince: await copyLive(copy, context) };
  const requireUnused = (): void => {
    const [task] = tasksOn(request, context);
    if (task !== undefined) throw new Error(`task ${task.info.task_id.value} still uses the volume`);
  };
  requireUnused();
  await copyRest(copy, changedSince, context);
  requireUnused();
  return { changedSince };
}

/** Serves one run of the sender's rsync. */
export async function receiveVolumes(socket: Socket, context: WorkContext): Promise<void> {
  const config = join(context.temporary, "rsyncd.conf");
  const settings = [
    "log file = /dev/null",
    "reverse lookup = no",
    `[${module}]`,
    "path = %VOLUME_DIRECTORY%",
    "use chroot = yes",
    "munge symlinks = no",
    "numeric ids = yes",
    "uid = 0",
    "gid = 0",
    "read only = no",
    "write only = yes",
  ];
  writeFileSync(config, `${settings.join("\n")}\n`);
  await withRoom({ bytes: 0, fix: "" }, context, ({ signal, env, directory }) =>
    runStep(["sh", "-c", 'exec rsync --daemon --config="$0" <&3 3<&-', config], {
      signal,
      env: { ...env, VOLUME_DIRECTORY: directory },
      onSpawn: (child) => relay(socket, child.stdio[3] as Duplex),
    }),
  );
}

function relay(socket: Socket, program: Duplex): void {
  socket.setKeepAlive(true, keepAliveMs).setTimeout(0);
  socket.pipe(program).pipe(socket);
  program.once("close", () => socket.destroySoon());
  if (socket.destroyed) program.end();
  else socket.once("close", () => program.end());
}
