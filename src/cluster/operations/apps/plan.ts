/** What Marathon says that a deployment would change, as lines. Pure. */
import type { JsonValue } from "../../../base/json.ts";
import { shownValue } from "../../../scheduler/marathon/core/plan-secrets.ts";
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

/** On one line, and without passwords, which a Marathon of an older release leaves in. */
function valueText(field: string, said: JsonValue | undefined): string {
  if (said === undefined) return "(none)";
  const value = shownValue(field, said);
  const text = typeof value === "string" && /^\S(?:[^\n]*\S)?$/.test(value) ? value : JSON.stringify(value);
  return text.length > longest ? `${text.slice(0, longest)}…` : text;
}
