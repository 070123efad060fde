/** Pushes one image with `docker push`, through a local port that leads to a registry host. Docker sends only missing layers. */

import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { ProvisionError } from "../../base/errors/errors.ts";
import { ProgramFailed, runProgram } from "../../base/process/run-program.ts";
import { isOwnUser } from "../../base/process/socket-owner.ts";
import { startTimer } from "../../base/time/timers.ts";
import { hostHeaderGuard } from "../operations/access/tunnel-hostnames.ts";
import { repository } from "../services/registry.ts";
import type { DockerOptions, LocalImage } from "./build-image.ts";
import type { Upload } from "./registry-store.ts";

/** A daemon on this machine connects at once. */
const connectMs = 3_000;

/** Returns the number of bytes sent, or undefined if the daemon cannot reach the port, as in a VM or when rootless. */
export async function pushImage(
  { id, tag }: LocalImage,
  upload: Upload,
  { env, signal }: DockerOptions,
): Promise<number | undefined> {
  const sockets: Socket[] = [];
  const unreachable = new AbortController();
  const server = createServer({ noDelay: true }, async (socket) => {
    sockets.push(socket.on("error", () => socket.destroy()));
    if (!(await isOwnUser(socket))) return void socket.destroy();
    upload.dial().then(
      (remote) => {
        if (socket.destroyed) return void remote.destroy();
        remote.on("error", () => socket.destroy()).on("close", () => socket.end());
        socket.on("close", () => remote.destroy());
        const guard = hostHeaderGuard([]).on("error", () => socket.destroy());
        socket.pipe(guard).pipe(remote).pipe(socket);
      },
      (error: unknown) => unreachable.abort(error),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const name = `127.0.0.1:${(server.address() as AddressInfo).port}/${repository}:${tag}`;
  // Docker would retry for a minute after the host has gone.
  const stopped = AbortSignal.any([upload.ended, unreachable.signal, ...(signal ? [signal] : [])]);
  const silent = new AbortController();
  const timer = startTimer(connectMs, () => sockets.length === 0 && silent.abort());
  try {
    await runProgram("docker", ["tag", id, name], { env });
    await runProgram("docker", ["push", "--quiet", name], {
      env,
      signal: AbortSignal.any([stopped, silent.signal]),
    });
    return sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
  } catch (error) {
    if (upload.ended.aborted) throw upload.ended.reason;
    if (stopped.aborted) throw stopped.reason;
    if (silent.signal.aborted || sockets.length === 0) return undefined;
    if (!(error instanceof ProgramFailed)) throw error;
    const state = error.output.split("\n").at(-1) ?? "docker push failed";
    throw new ProvisionError({ code: "transfer-failed", action: "push the image", state });
  } finally {
    timer.stop();
    server.close();
    for (const socket of sockets) socket.destroy();
    await runProgram("docker", ["rmi", "--no-prune", name], { env }).catch(() => undefined);
  }
}
