import { readdirSync, readFileSync } from "node:fs";

/**
 * The processes of this machine that have a text in their arguments. They are read one by one: with other tests
 * running beside, the whole list of `ps` has no bound.
 */
export const processesWith = (text: string): number[] =>
  readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && commandLine(name).includes(text))
    .map(Number);

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch {
    // It has ended since it was listed.
    return "";
  }
}
