/** `environment:` of a task and of what surrounds it, as programs on the host get it. */
import { ProvisionError } from "../../../base/errors.ts";
import { isJsonObject, type JsonValue } from "../../../base/json.ts";
import type { Env } from "../../host/step.ts";
import type { SourceNode } from "../../source/node.ts";
import { str } from "../../vars/expressions/text.ts";
import { dropOmitted } from "../../vars/render.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import { environmentsOf } from "../state/statement-context.ts";
import { MissingFacts } from "./facts-needed-error.ts";
import type { TaskVariables } from "./task-variables.ts";

export const environmentOf = ({ around, task }: HostPoint, variables: TaskVariables): Env =>
  merge(environmentsOf(around, task), variables);

/** For gathering facts: without what needs facts itself, as `PATH: "{{ ansible_env.PATH }}:/opt/bin"` does. */
export function environmentBeforeFacts({ around, task }: HostPoint, variables: TaskVariables): Env {
  const isKnown = (node: SourceNode): boolean => {
    try {
      variables.data(node);
      return true;
    } catch (error) {
      // Whatever else is undefined is told by the first task that gets this environment.
      if (error instanceof MissingFacts) return false;
      if (error instanceof ProvisionError && error.code === "undefined-variable") return false;
      throw error;
    }
  };
  const known = environmentsOf(around, task).map((node) =>
    node.kind === "map" ? { ...node, entries: node.entries.filter(({ value }) => isKnown(value)) } : node,
  );
  return merge(known.filter(isKnown), variables);
}

function merge(nodes: readonly SourceNode[], variables: TaskVariables): Env {
  const merged: Record<string, string> = {};
  for (const node of nodes) {
    const value = dropOmitted(variables.data(node)) ?? [];
    for (const part of Array.isArray(value) ? value : [value]) {
      if (!isJsonObject(part)) continue;
      for (const [name, each] of Object.entries(part)) merged[name] = asText(each);
    }
  }
  return merged;
}

/** Written as Python writes it, null too. */
const asText = (value: JsonValue): string => str(value);
