/** Facts that an expression touches before they were gathered. */
import { isErrorOf } from "../../../base/errors.ts";
import type { HostState } from "../state/host-state.ts";

/** Ends the expression, which is evaluated anew when the facts are there (facts/retry-with-facts.ts). */
export class MissingFacts extends Error {
  readonly host: HostState;
  constructor(host: HostState) {
    super(`the facts of ${host.name} are needed`);
    this.host = host;
  }
}

/** A value is not known yet, or not at all. */
export const lacksValue = (error: unknown): boolean =>
  error instanceof MissingFacts || isErrorOf(error, "undefined-variable");
