import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

const testFolder = resolve(import.meta.dirname, "..");

/** A module that is loaded can no longer be replaced, and one that was replaced stays so for the files that follow. */
const replacesModules = /\bvi\.(mock|doMock|resetModules)\(|\bsyncBuiltinESMExports\(|@vitest-environment/;
/** What other files have left on the heap would count too. */
const measuresMemory = /\b(memoryUsage|getHeapStatistics|setFlagsFromString)\b/;
/** The top of a helper runs once in a process: only the first file would get its hooks, and all its environment. */
const actsWhenLoaded = /^((before|after)(All|Each)\(|vi\.|(if .*)?process\.env\S+ = )/m;

const helpersOf = (file: string, text: string): string[] =>
  [...text.matchAll(/(?:from |import |import\()"(\.[^"]+\.tsx?)"/g)]
    .map(([, path = ""]) => join(dirname(file), path))
    .filter((path) => path.startsWith(testFolder) && existsSync(path));

/** Whether a test file, or a helper that it imports, does what cannot be undone for the next file in the same process. */
export function needsOwnProcess(testFile: string): boolean {
  const files = new Set([testFile]);
  for (const file of files) {
    const text = readFileSync(file, "utf8");
    if (replacesModules.test(text) || measuresMemory.test(text)) return true;
    if (file !== testFile && actsWhenLoaded.test(text)) return true;
    for (const helper of helpersOf(file, text)) files.add(helper);
  }
  return false;
}
