/** Requests from a local user other than the one who runs the tests. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";

export const otherUid = 65_534;
export const whyNoOtherUser = process.getuid?.() === 0 ? undefined : "it needs root";

/** Returns the body, and the status on a last line. */
export async function curlAsOtherUser(url: string, ...options: string[]): Promise<string> {
  const args = ["-q", "--silent", "--globoff", "--noproxy", "*", "--max-time", "30", "-w", "\n%{http_code}"];
  const account = { uid: otherUid, gid: otherUid, cwd: "/" };
  return (await promisify(execFile)("curl", [...args, ...options, url], account)).stdout;
}
