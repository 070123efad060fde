/** Our texts carry no mark, so the mask is told what a filter, a method or a slice has made of a secret. */
import type { SecretMask } from "../../../base/secret-mask.ts";
import type { Runtime } from "./runtime.ts";
import { type CallArgs, isList, isMapping, mappingEntries, PyObject, type Value } from "./value.ts";

/** Gives `made` back. */
export function followSecrets(input: Value, made: Value, runtime: Runtime, call?: CallArgs): Value {
  const { mask } = runtime.context;
  if (mask === undefined || made === input) return made;
  if (follow(mask, input, made, call) && mask.forDebug !== mask) follow(mask.forDebug, input, made, call);
  return made;
}

/** Whether a secret went in. */
function follow(mask: SecretMask, input: Value, made: Value, call: CallArgs | undefined): boolean {
  if (mask.isEmpty) return false;
  if (typeof input === "string") {
    const found = mask.foundIn(input);
    if (found.length === 0) return false;
    const args = call === undefined ? [] : textsIn([...call.args, ...call.kwargs.values()]);
    mask.noteMade(found, [input, ...args].join("\n"), [...textsIn(made)]);
    return true;
  }
  if (call !== undefined && typeof made === "string") {
    const found: string[] = [];
    let room = made.length;
    for (const text of textsIn(input)) {
      room -= text.length;
      // It has chosen a member, and not written all of them.
      if (room < 0) return false;
      for (const secret of mask.foundIn(text)) found.push(secret);
    }
    mask.noteWritten(found, made);
    return found.length > 0;
  }
  return false;
}

function* textsIn(value: Value): Generator<string> {
  if (typeof value === "string") yield value;
  else if (isList(value)) for (const item of value) yield* textsIn(item);
  // To look into `hostvars` would render all that is in it.
  else if (isMapping(value) && !(value instanceof PyObject))
    for (const [, member] of mappingEntries(value)) yield* textsIn(member);
}
