/** Tells which local user is at the other end of a loopback connection. */
import { createReadStream } from "node:fs";
import type { Socket } from "node:net";
import { endianness, release } from "node:os";
import { createInterface } from "node:readline";
import { hasCode } from "../errors/system-error.ts";

/** Decides once for each connection. */
export type Admit = (socket: Socket) => Promise<boolean>;

export const otherUserMessage =
  "This port serves only the local user who opened it. Run provision open or provision standalone yourself";

/** The kernel may skip a row while other sockets close. */
const maxReads = 3;

/** True for the user who started this process, also through sudo, and for root. True if the system cannot tell. */
export async function isOwnUser(socket: Socket): Promise<boolean> {
  if (process.platform !== "linux") return true;
  const own = [0, process.geteuid?.(), process.geteuid?.() === 0 ? Number(process.env["SUDO_UID"]) : 0];
  const { remoteAddress = "", remotePort = 0, localAddress = "", localPort = 0 } = socket;
  const ends = [hexOf(remoteAddress, remotePort), hexOf(localAddress, localPort)];
  const mapped = `0000000000000000${wordOf([0, 0, 255, 255])}`;
  try {
    for (let read = 0; read < maxReads; read++) {
      const row =
        (await findRow("tcp", ends)) ??
        (await findRow(
          "tcp6",
          ends.map((end) => mapped + end),
        ));
      // A socket that its process has closed has no inode, and may be listed as root's.
      if (row !== undefined) return row[9] !== "0" && own.includes(Number(row[7]));
    }
  } catch (error) {
    return hasCode(error, "ENOENT") || hasCode(error, "EACCES");
  }
  // Under WSL, a Windows browser has no socket in Linux.
  return /microsoft/i.test(release());
}

const wordOf = (bytes: readonly number[]): string =>
  Buffer.from(endianness() === "LE" ? bytes.toReversed() : bytes)
    .toString("hex")
    .toUpperCase();

const hexOf = (ipv4: string, port: number): string =>
  `${wordOf(ipv4.split(".").map(Number))}:${port.toString(16).toUpperCase().padStart(4, "0")}`;

/** Stops at the row, because the kernel walks its whole hash table to reach the end of the file. */
async function findRow(table: "tcp" | "tcp6", ends: readonly string[]): Promise<string[] | undefined> {
  const [input, wanted] = [createReadStream(`/proc/net/${table}`), `: ${ends.join(" ")} `];
  try {
    for await (const line of createInterface({ input }))
      if (line.includes(wanted)) return line.trim().split(/\s+/);
  } catch (error) {
    // A kernel without IPv6 has no such table.
    if (table === "tcp" || !hasCode(error, "ENOENT")) throw error;
  } finally {
    input.destroy();
  }
  return undefined;
}
