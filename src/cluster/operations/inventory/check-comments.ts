/** Finds a comment that became part of a setting's value, as it does in a `:vars` section of an INI inventory. */
import { fileAndLine, ProvisionError } from "../../../base/errors/errors.ts";
import type { FoundVariable } from "./check-masters.ts";
import { settings } from "./settings.ts";

export function checkComment(name: string, { node }: FoundVariable): ProvisionError | undefined {
  if (node?.kind !== "scalar" || typeof node.value !== "string" || !/(?:^|\s)[#;]/.test(node.value))
    return undefined;
  const { span } = node;
  // A quoted value starts with its quote. In YAML, only "#" starts a comment.
  const isUnquoted = span.sourceLine?.startsWith(node.value, span.column - 1) === true;
  if (!isUnquoted || !/=\s*$/.test(span.sourceLine?.slice(0, span.column - 1) ?? "")) return undefined;
  return new ProvisionError({
    code: "bad-setting",
    action: `use ${name}`,
    state: `the comment at ${fileAndLine(span)} is part of the value`,
    span: settings[name]?.isSecret ? undefined : span,
    why: "in a :vars section, an unquoted string runs to the end of the line",
    fix: settings[name]?.isSecret
      ? "earlier runs used the whole text: to keep it, put it in quotes; otherwise move the comment to its own line"
      : "move the comment to its own line, or put the value in quotes",
  });
}
