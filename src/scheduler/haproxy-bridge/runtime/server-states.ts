/**
 * Saves server states across a reload. Without a state file that says a server was up, a new HAProxy worker marks it
 * down at its first failed check.
 */
import { rm, writeFile } from "node:fs/promises";
import { adminSocketPathOf } from "../config/config-text.ts";
import { databaseBackend } from "../config/plan-databases.ts";
import { sendHaproxyCommand } from "./running-haproxy.ts";

const maxCharacters = 16 * 1024 * 1024;
/**
 * How many columns of `show servers state` to save. Later columns would override the configuration's TLS setting and
 * check port.
 */
const keptColumns = 20;

/**
 * Keeps only the running, enabled servers from the output of `show servers state`. The rest are dropped, because the
 * new configuration decides which servers drain. Database hosts are kept in any state, so that a replica stays down.
 */
function runningServers(dump: string): string {
  const rows = dump.split("\n").flatMap((line) => {
    const columns = line.split(" ");
    const [operational, administrative] = columns.slice(5);
    const isKept = (operational === "2" || columns[1] === databaseBackend) && administrative === "0";
    return isKept && columns.length >= keptColumns ? `${columns.slice(0, keptColumns).join(" ")}\n` : [];
  });
  return `1\n${rows.join("")}`;
}

/** Call before HAProxy loads `config`. Never rejects: the reload works without the file. */
export async function saveServerStates(config: string): Promise<void> {
  const socket = adminSocketPathOf(config);
  const path = `${socket}.state`;
  if (!config.includes(`server-state-file ${path}\n`)) return;
  const states = runningServers(await sendHaproxyCommand(socket, "show servers state", maxCharacters));
  // The directory belongs to the haproxy user, so a symlink must not be followed.
  await rm(path, { force: true })
    .then(() => writeFile(path, states, { flag: "wx", mode: 0o600 }))
    .catch(() => undefined);
}
