/** What Marathon says that a deployment would change, as lines. Pure. */
import { hideUrlPasswords } from "../../../base/hide-url-passwords.ts";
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
  if (found.length > 0 || safe !== line || maySecretBeIn(field, text)) return "(hidden)";
  const shown = hideUrlPasswords(text);
  return shown.length > longest ? `${shown.slice(0, longest)}…` : shown;
}

const secretName =
  /pass|pwd|secret|token|key|credential|auth|dsn|private|salt|sign|cookie|session|licen[cs]e/i;
/** A word, a number, or too short for a key. */
const plainPiece = /^(?:[A-Z]?[a-z]{1,15}|[A-Z]{1,15}|\d{1,10}|.{0,6})$/;

/** Plans land in the logs of a CI. Of the environment, where secrets belong, only what reads as a setting is shown. */
function maySecretBeIn(field: string, text: string): boolean {
  const assigned = text.match(/\w+(?==)/g) ?? [];
  const named = /^(?:env|labels)[.](.*)/s.exec(field)?.[1] ?? "";
  if ([named, ...assigned].some((name) => secretName.test(name))) return true;
  return (
    field.startsWith("env.") &&
    !text.split(/[\s.,:/=_"-]/).every((piece) => /^\w*$/.test(piece) && plainPiece.test(piece))
  );
}
