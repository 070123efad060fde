/**
 * Computes a service's values from its templates, so that a variable can change without Compose or the project's files.
 * Each deploy compares the result with Compose's. Pure.
 */
import { ownEntry } from "../../../base/data/own-entry.ts";
import {
  interpolated,
  type ProjectVariables,
  type ServiceTemplates,
} from "../../../scheduler/project-variables.ts";

export type Values = Readonly<Record<string, string>>;

/** Substitutes as Compose does. Undefined if a required variable, as in `${NAME:?}`, is missing. */
export function interpolate(template: string, values: Values): string | undefined {
  const match = /\$(?:\$|([a-z_]\w*)|\{([a-z_]\w*)(:?)([-+?]?))/i.exec(template);
  if (match === null) return template;
  const [whole, bare, braced, colon, operator] = match;
  const start = match.index + whole.length;
  const end = braced === undefined ? start : closingBrace(template, start);
  const value = ownEntry(values, bare ?? braced ?? "");
  const isSet = colon ? Boolean(value) : value !== undefined;
  const other = (): string | undefined => interpolate(template.slice(start, end), values);
  const substituted = (): string | undefined => {
    if (whole === "$$") return "$";
    if (operator === "+") return isSet ? other() : "";
    if (isSet || !operator) return value ?? "";
    return operator === "-" ? other() : undefined;
  };
  const [own, rest] = [substituted(), interpolate(template.slice(braced ? end + 1 : end), values)];
  return own === undefined || rest === undefined ? undefined : template.slice(0, match.index) + own + rest;
}

function closingBrace(text: string, start: number): number {
  let depth = 1;
  for (const { 0: brace, index } of text.slice(start).matchAll(/[{}]/g)) {
    depth += brace === "{" ? 1 : -1;
    if (depth === 0) return start + index;
  }
  return text.length;
}

/** Null leaves the variable unset. Undefined means that it requires a variable that is missing. */
export type Environment = Readonly<Record<string, string | null | undefined>>;

export function environmentOf(
  { environment, envFiles }: ServiceTemplates,
  values: ProjectVariables["values"],
): Environment {
  const own = values[interpolated] ?? {};
  const written = Object.entries(environment).map(([key, template]) => [
    key,
    template === null ? (ownEntry(own, key) ?? null) : interpolate(template, own),
  ]);
  return Object.assign({}, ...envFiles.map((file) => values[file]), Object.fromEntries(written));
}
