/** Filters, tests and lookups that are not built in: asked of those who have them. What they give is data. */
import type { JsonObject, JsonValue } from "../../../base/json.ts";
import type { ScalarNode, SourceNode } from "../../source/node.ts";
import { toPlain } from "../../source/to-plain.ts";
import type { PluginKind } from "../plugins.ts";
import type { RenderContext } from "../render-context.ts";
import { parsePythonJson } from "./parse-json.ts";
import { type CallArgs, Fault, toData, Undefined, type Value } from "./value.ts";

/** Undefined if nobody has one of that name. */
export function callForeign(
  kind: PluginKind,
  name: string,
  { args, kwargs }: CallArgs,
  context: RenderContext,
): Value | undefined {
  const { plugins, searchPath: near } = context;
  if (plugins?.mayHave(kind, name, near) !== true) return undefined;
  const options = Object.fromEntries([...kwargs].map(([option, value]) => [option, toData(value)]));
  // Whoever wrote a filter or a test decides what an undefined value comes to.
  const [input] = args;
  const missing = kind !== "lookup" && input instanceof Undefined ? input : undefined;
  const given = (missing === undefined ? args : [null, ...args.slice(1)]).map(toData);
  const call = { kind, name, near, args: given, options, lacksInput: missing !== undefined };
  const first = plugins.call({ ...call, variables: kind === "lookup" ? variablesFor(context) : null });
  const answer = "wants" in first ? plugins.call({ ...call, variables: variablesFor(context) }) : first;
  if ("unknown" in answer) return undefined;
  if ("problem" in answer && missing !== undefined && /^\w*Undefined/.test(answer.problem))
    throw missing.fault();
  if ("problem" in answer) throw new Fault(`the ${kind} "${name}" failed: ${answer.problem}`);
  if ("wants" in answer) throw new Error("a plugin wants what it was given");
  return parsePythonJson(answer.json);
}

/** What is known without rendering: a lookup may look at its own settings, and where files lie. */
function variablesFor({ scope, searchPath }: RenderContext): JsonObject {
  const known: Record<string, JsonValue> = {};
  for (const name of scope.names()) {
    const variable = scope.lookup(name);
    if (variable === undefined || name === "hostvars" || name === "vars") continue;
    if (variable.kind === "data") known[name] = toData(variable.value as Value);
    else if (isPlain(variable.node)) known[name] = toPlain(variable.node);
  }
  return { ...known, ansible_search_path: searchPath };
}

const isPlain = (node: SourceNode): node is ScalarNode =>
  node.kind === "scalar" && node.tag === undefined && !/\{[{%]/.test(String(node.value));
