import type { OptionSpec } from "./parse-options.ts";

/** Neither `--yes` nor `--force` implies it. */
export const allowDataLoss: OptionSpec = {
  long: "allow-data-loss",
  help: "give up data that has no backup and no other copy",
  yieldsPrefix: true,
};
