import type { CliIo, Help } from "./io.ts";
import { helpText } from "./parse-options.ts";

/** Answers `--help`. `head` says how the command is typed and what it does. */
export function showHelp(io: CliIo, head: string, help: Help): void {
  io.hearHelp?.(help);
  io.stdout(helpText(head, help.specs, io.columns));
}
