import type { ScalarNode } from "../../source/node.ts";
import { keyOf } from "../../source/to-plain.ts";
import { writtenTime } from "./date-time.ts";
import type { Value } from "./value.ts";

/** A key of YAML as templates see it: a date is one. */
export const keyValue = (key: ScalarNode): Value =>
  key.time === true ? writtenTime(String(key.value)) : keyOf(key);
