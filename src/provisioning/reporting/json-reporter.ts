/** Newline-delimited JSON: one object an event, errors as their fields. */
import { ProvisionError } from "../../base/errors.ts";
import { isJsonObject, type JsonValue } from "../../base/json.ts";
import type { EngineEvent } from "../engine/api/events.ts";
import { isDecrypted } from "./format-error.ts";
import { hideInQuotedLine } from "./hide-in-quoted-line.ts";
import { type Masker, maskSecrets, stripControls } from "./mask-secrets.ts";
import type { Reporter, ReporterOptions } from "./reporter.ts";

export function jsonReporter({ write, mask }: Pick<ReporterOptions, "write" | "mask">): Reporter {
  return {
    report: (event) => write(`${JSON.stringify(withMaskedResult(event, mask), plainValue(mask))}\n`),
    close: async () => {},
  };
}

/** Keys may be secrets, too. Those of the result itself stay: programs go by them. */
function withMaskedResult(event: EngineEvent, mask: Masker): object {
  if (event.type !== "task-host") return event;
  const fields = Object.entries(event.result).map(([name, each]) => [name, withMaskedKeys(each, mask)]);
  return { ...event, result: Object.fromEntries(fields) };
}

function withMaskedKeys(value: JsonValue, mask: Masker): JsonValue {
  if (Array.isArray(value)) return value.map((each: JsonValue) => withMaskedKeys(each, mask));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [mask(key), withMaskedKeys(each, mask)]),
  );
}

const plainValue =
  (mask: (text: string) => string) =>
  (_key: string, value: unknown): unknown => {
    if (typeof value === "string") return mask(stripControls(value));
    if (!(value instanceof ProvisionError)) return value;
    const { code, message, span, why, fix, also } = value;
    if (span?.sourceLine === undefined) return { code, message, span, why, fix, also };
    const { line, found } = hideInQuotedLine(span.sourceLine);
    const hide = maskSecrets(found);
    return {
      code,
      message: hide(message),
      span: { ...span, sourceLine: isDecrypted(span) ? undefined : line },
      why: why && hide(why),
      fix: fix && hide(fix),
      also,
    };
  };
