/** What a plugin of others has found of a host or group → variables. */
import { ProvisionError } from "../../base/errors.ts";
import { parseJsonText } from "../source/from-json.ts";
import { nodeFromPython } from "../source/python-kinds.ts";
import { keyText } from "../source/to-plain.ts";
import type { PluginAnswer } from "../vars/plugins.ts";
import type { Variable } from "../vars/variable.ts";

/** `file`: the folder by which they were looked for. */
export function pluginVariables(
  answer: PluginAnswer,
  layer: string,
  file: string,
): ReadonlyMap<string, Variable> {
  const span = { file, line: 1, column: 1 };
  const node = "json" in answer ? nodeFromPython(parseJsonText(answer.json), span) : undefined;
  if (node?.kind === "map")
    return new Map(
      node.entries.map(({ key, value }) => [
        keyText(key),
        { kind: "template", node: value, origin: { layer, span } },
      ]),
    );
  throw new ProvisionError({
    code: "bad-inventory",
    action: "ask the plugins in vars_plugins/ for variables",
    state: "problem" in answer ? answer.problem : "they answered with no mapping",
    span,
    fix: "ansible-inventory --list shows what they say there",
  });
}
