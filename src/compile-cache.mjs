/**
 * Turns Node's compile cache on, in a folder that is this user's alone. What lies there is run unchecked, and Node's own
 * choice is one folder of /tmp for all users: it belongs to who came first. Where ours is another's, there is no cache.
 */
import { lstatSync, mkdirSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";

const uid = process.geteuid?.();
const folder = join(tmpdir(), `provision-compiled-${uid}`);
try {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const found = lstatSync(folder);
  if (found.isDirectory() && found.uid === uid && (found.mode & 0o022) === 0) enableCompileCache(folder);
} catch {
  // It only saves time.
}
