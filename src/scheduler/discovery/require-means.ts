import { accessSync, constants } from "node:fs";
import { dirname } from "node:path";
import { ProvisionError } from "../../base/errors.ts";
import { statPath } from "../../base/stat-path.ts";
import type { InstallOptions } from "./install-config.ts";
import { hasProgram } from "./run-command.ts";

/** Throws for what no round can do without: a bridge that lived on would pass for one that works. */
export function requireMeans({ config, check, reload }: Omit<InstallOptions, "loadTimeoutMs">): void {
  const lack = (state: string): ProvisionError =>
    new ProvisionError({
      code: "missing-file",
      action: `keep ${config} in step with Marathon`,
      state,
      fix: "provision run --tags haproxy; or mend what the file of --config names",
    });
  const folder = dirname(config);
  if (statPath(folder)?.isDirectory() !== true) throw lack(`there is no folder ${folder}`);
  try {
    accessSync(folder, constants.W_OK);
  } catch {
    throw lack(`it may not write to ${folder}: that is read-only, or another user's`);
  }
  for (const [purpose, [program = ""]] of Object.entries({ reload, check }))
    if (!hasProgram(program)) throw lack(`there is no program "${program}" to ${purpose} it`);
}
