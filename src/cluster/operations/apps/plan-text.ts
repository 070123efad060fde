/** Formats the changes that Marathon plans for a deployment. Pure. */
import type { JsonValue } from "../../../base/data/json.ts";
import { redactValue } from "../../../scheduler/marathon/core/changes/redact-plan.ts";
import { withShortDigest } from "../../../scheduler/pinned-image.ts";
import type { PlannedApp } from "../../client/marathon-client.ts";
import { detailLines } from "./app-details.ts";
import type { DesiredApp } from "./local-diff.ts";

/**
 * A line for each app, and one for each value that changes. Changed apps among `definitions` also get a summary. `hide`
 * masks the secrets in the new values.
 */
export const planLines = (
  changes: readonly PlannedApp[],
  definitions: readonly DesiredApp[] = [],
  hide: (text: string) => string = (text) => text,
): readonly string[] =>
  changes.flatMap(({ app, effect, values }) => [
    `${app}: ${effect}`,
    ...values.map(({ field, before, after }) => {
      const whole = JSON.stringify(after ?? "");
      // The old value may hold a former secret, which `hide` does not know.
      const old = hide(whole) === whole ? valueText(field, before) : "(hidden)";
      return `  ${field}: ${effect.startsWith("new,") ? "" : `${old} → `}${hide(valueText(field, after))}`;
    }),
    ...(values.length === 0 ? [] : summaryLines(definitions.find(({ id }) => id === app)).map(hide)),
  ]);

function summaryLines(app: DesiredApp | undefined): readonly string[] {
  const lines = app === undefined ? [] : detailLines(app.json);
  return lines.length === 0 ? [] : ["  after this deployment:", ...lines.map((line) => `    ${line}`)];
}

const maxValueLength = 120;

/** Formats a value on one line. Hides passwords, because older Marathon releases do not redact them. */
function valueText(field: string, original: JsonValue | undefined): string {
  if (original === undefined) return "(none)";
  const shown = field.endsWith("docker.image") ? withShortDigest(String(original)) : original;
  const value = redactValue(field, shown);
  const text = typeof value === "string" && /^\S(?:[^\n]*\S)?$/.test(value) ? value : JSON.stringify(value);
  return text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text;
}
