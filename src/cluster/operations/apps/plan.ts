/** What Marathon says that a deployment would change, as lines. Pure. */
import type { JsonValue } from "../../../base/json.ts";
import { hideInQuotedLine } from "../../../provisioning/reporting/hide-in-quoted-line.ts";
import type { PlannedApp } from "./marathon.ts";

/** A line for each app, and one for each value that changes. */
export const planLines = (changes: readonly PlannedApp[]): readonly string[] =>
  changes.flatMap(({ app, effect, values }) => [
    `${app}: ${effect}`,
    ...values.map(({ field, before, after }) => {
      const then = effect.startsWith("new,") ? "" : `${valueText(field, before)} → `;
      return `  ${field}: ${then}${valueText(field, after)}`;
    }),
  ]);

const longest = 120;

/** On one line, and without passwords. */
function valueText(field: string, value: JsonValue | undefined): string {
  if (value === undefined) return "(none)";
  const text = typeof value === "string" && /^\S(?:[^\n]*\S)?$/.test(value) ? value : JSON.stringify(value);
  const line = `${field}: ${text}`;
  const { line: safe, found } = hideInQuotedLine(line);
  if (found.length > 0 || safe !== line) return "(hidden)";
  return text.length > longest ? `${text.slice(0, longest)}…` : text;
}
