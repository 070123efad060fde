import { existsSync } from "node:fs";
import { join } from "node:path";

/** For `skipIf`: true where there is a reason, and then it is printed. `because(!isRoot && "it needs root")`. */
export function because(reason: string | false | undefined): boolean {
  if (reason === undefined || reason === false) return false;
  console.warn(`tests are skipped: ${reason}`);
  return true;
}

/** test/run installs it where it can. */
export const newestAnsibleBin: string = join(import.meta.dirname, "../../.cache/ansible-2.20/bin");
export const whyNoNewestAnsible = existsSync(join(newestAnsibleBin, "ansible-playbook"))
  ? undefined
  : "test/run has not installed ansible-core 2.20";

/** The package has the oracles of the language tests: ansible-playbook, and the modules of the distribution's Python. */
export const whyNoAnsible = existsSync("/usr/bin/ansible-playbook")
  ? undefined
  : "the package ansible is not installed";

export const whyNotRoot = process.getuid?.() === 0 ? undefined : "they need root";
