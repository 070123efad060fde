/** A file of the host whose content goes elsewhere: it is not read through a link of somebody who may not read it. */
import { limits } from "../host/limits.ts";
import type { ScriptAnswer, ScriptQuestion } from "../host/question.ts";
import { safeReadsSh } from "../host/safe-paths.ts";
import { textOf } from "./answers.ts";

/** Code 7: there is no file that may be read. */
const startSh = `[ -f "$1" ] && [ -r "$1" ] || exit 7
${safeReadsSh}
take "$1"; head -c ${limits.contentBytes + 1} <&5`;

export const askSource = (path: string): ScriptQuestion => ({ of: "script", sh: startSh, args: [path] });

export function readSource({ code, stdout, stderr }: ScriptAnswer) {
  const isLarge = stdout.length > limits.contentBytes;
  const refused = code === 0 || code === 7 ? undefined : textOf(stderr).trim();
  return { content: code === 0 && !isLarge ? stdout : undefined, isLarge, refused };
}
