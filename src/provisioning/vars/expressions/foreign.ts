/** Filters, tests and lookups that are not built in: asked of those who have them. What they give is data. */
import type { JsonValue } from "../../../base/json.ts";
import type { SourceNode } from "../../source/node.ts";
import { toPlain } from "../../source/to-plain.ts";
import type { PluginCall, PluginKind } from "../plugins.ts";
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
  const first = plugins.call({
    ...call,
    ...(kind === "lookup" ? variablesFor(context) : { variables: null }),
  });
  const answer = "wants" in first ? plugins.call({ ...call, ...variablesFor(context) }) : first;
  if ("unknown" in answer) return undefined;
  if ("problem" in answer && missing !== undefined && answer.raised?.includes("Undefined"))
    throw missing.fault();
  if ("problem" in answer) throw new Fault(`the ${kind} "${name}" failed: ${answer.problem}`);
  if ("wants" in answer) throw new Error("a plugin wants what it was given");
  return parsePythonJson(answer.json);
}

/** Variables as they are written: a plugin renders those that it looks at. What a vault closes stays out. */
export function variablesFor({
  scope,
  searchPath,
}: RenderContext): Pick<PluginCall, "variables" | "templates"> {
  const known: Record<string, JsonValue> = {};
  const templates: string[] = [];
  for (const name of scope.names()) {
    const variable = name === "hostvars" || name === "vars" ? undefined : scope.lookup(name);
    if (variable?.kind === "data") known[name] = toData(variable.value as Value);
    else if (variable !== undefined && !hasTag(variable.node)) {
      known[name] = toPlain(variable.node);
      templates.push(name);
    }
  }
  return { variables: { ...known, ansible_search_path: searchPath }, templates };
}

function hasTag(node: SourceNode): boolean {
  if (node.kind === "scalar") return node.tag !== undefined;
  return (node.kind === "list" ? node.items : node.entries.map(({ value }) => value)).some(hasTag);
}
