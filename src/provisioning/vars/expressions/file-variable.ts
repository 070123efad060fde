/** A template file's own variable (`template_path`), as the other variables in its scope see it. */
import { dataVariable, LazyText, type Variable } from "../variable.ts";
import { DateTime } from "./date-time.ts";
import { toData, type Value } from "./value.ts";

export function fileVariable(value: Value | LazyText): Variable {
  if (value instanceof LazyText) return value.variable;
  if (!(value instanceof DateTime)) return dataVariable(toData(value), "template");
  // Every file gets two timestamps, which are slow to format and rarely read.
  return {
    kind: "data",
    origin: { layer: "template" },
    get value() {
      return toData(value);
    },
  };
}
