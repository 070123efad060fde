/**
 * Tells a database's real server from its initialization, by reading /proc. During the initialization, the main process
 * is the image's entrypoint script, and its temporary server listens only on a socket or on loopback. A health check such
 * as `pg_isready` passes then too.
 */
import { posix } from "node:path";
import type { DatabaseInit } from "../../protocol/database-init.ts";
import { readProc } from "../process/process-table.ts";

/** `starting` means that the command line names the server. `other` may be a custom entrypoint, or no server at all. */
export type ServerState = "serving" | "starting" | "other" | "gone";

const initPrograms: ReadonlySet<string> = new Set(["docker-init", "tini", "dumb-init"]);
const programOf = (pid: number): string => readProc(`/proc/${pid}/comm`)?.trim() ?? "";

/** Only an init's first child counts, because it also adopts the temporary server. */
function mainProgramOf(pid: number): string {
  const program = programOf(pid);
  const child = initPrograms.has(program) && readProc(`/proc/${pid}/task/${pid}/children`);
  return child ? mainProgramOf(Number.parseInt(child, 10)) : program;
}

/** /proc prints each 32-bit word of an address in the host's byte order. */
const loopback = /^(?:(?:0{16}FFFF0000)?\w{6}7F|0{24}01000000)$/;

/** Returns the TCP ports in the process's network that other hosts can connect to. */
const publicPortsOf = (pid: number): readonly number[] =>
  ["tcp", "tcp6"]
    .flatMap((table) => [
      ...(readProc(`/proc/${pid}/net/${table}`) ?? "").matchAll(/: (\w+):(\w+) 0+:0000 0A /g),
    ])
    .flatMap(([, address = "", port = ""]) => (loopback.test(address) ? [] : Number.parseInt(port, 16)));

/** `pid` is the container's first process. On the host's network, only the engine's default port counts. */
export function probeServer(
  pid: number,
  { programs, port }: DatabaseInit,
  isOnHostNetwork: boolean,
): ServerState {
  const commandLine = readProc(`/proc/${pid}/cmdline`);
  if (!commandLine) return "gone";
  const isListening = publicPortsOf(pid).some((one) => !isOnHostNetwork || one === port);
  if (isListening || programs.includes(mainProgramOf(pid))) return "serving";
  return commandLine.split("\0").some((word) => programs.includes(posix.basename(word)))
    ? "starting"
    : "other";
}
