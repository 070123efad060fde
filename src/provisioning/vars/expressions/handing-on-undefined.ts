/** Since 2.19 a call that stumbles over an undefined argument, or an item of one, is undefined itself: `default` guards it. */
import type { Runtime } from "./runtime.ts";
import { Fault, Undefined, type Value } from "./value.ts";

export function handingOnUndefined(
  runtime: Runtime,
  given: () => readonly Value[],
  call: () => Value,
): Value {
  if (runtime.context.settings?.release === undefined) return call();
  try {
    return call();
  } catch (error) {
    if (!(error instanceof Fault) || error.missing?.of === "demand") throw error;
    const lacking = given()
      .flat()
      .find((value) => value instanceof Undefined && !value.isBlank);
    if (lacking === undefined) throw error;
    return lacking;
  }
}
