/**
 * A look at a container from its own loopback, which is where Mesos's checks come from: some programs listen nowhere else, or
 * show their state to no other address or host name. Node cannot enter a network, so a shell in there passes the bytes on.
 */
import { spawn } from "node:child_process";
import { readlinkSync } from "node:fs";
import { Socket } from "node:net";
import { type Probe, probe, probeOver } from "../../http/probe.ts";
import { readProc, signalGroup } from "./process-table.ts";
import { processTurn } from "./process-turn.ts";
import { usualPath } from "./task-environment.ts";

export const loopback = "127.0.0.1";

function hasOwnNetwork(pid: number): boolean {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`) !== readlinkSync("/proc/self/ns/net");
  } catch {
    // It is gone, or we are not root, and could not go in anyway.
    return false;
  }
}

/** Whether the process has a network of its own, in which something listens on the port. */
export function listensInside(pid: number, port: number): boolean {
  if (!hasOwnNetwork(pid)) return false;
  const listener = new RegExp(`:${port.toString(16).padStart(4, "0")} 0+:0000 0A `, "i");
  return ["tcp", "tcp6"].some((table) => listener.test(readProc(`/proc/${pid}/net/${table}`) ?? ""));
}

const relay = `exec 4<>"/dev/tcp/${loopback}/$0" || exit; cat <&3 >&4 & cat <&4 >&3; kill $!`;

/** Where a redirect leads to another host, that is asked as ever. */
export const probeInside =
  (pid: number): Probe =>
  async (target) => {
    if (target.host !== loopback) return await probe(target);
    await processTurn();
    const shell = spawn("nsenter", ["-t", String(pid), "-n", "bash", "-c", relay, String(target.port)], {
      env: { PATH: usualPath },
      detached: true,
      stdio: ["ignore", "ignore", "ignore", "pipe"],
    }).on("error", () => undefined);
    const socket = shell.stdio?.[3];
    if (shell.pid === undefined || !(socket instanceof Socket)) return { failure: "nsenter did not start" };
    try {
      return await probeOver(socket, target);
    } finally {
      socket.destroy();
      if (shell.exitCode === null && shell.signalCode === null) signalGroup(shell.pid, "SIGKILL");
    }
  };
