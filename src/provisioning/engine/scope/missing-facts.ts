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

/**
 * For what cannot wait for a gathering, above all the way to the host that it needs: facts of earlier plays count, and
 * others are undefined. `read` must make its variables anew each time.
 */
export function withKnownFacts<T>(read: () => T): T {
  const waived: HostState[] = [];
  try {
    for (;;) {
      try {
        return read();
      } catch (error) {
        if (!(error instanceof MissingFacts && error.host.gathersOnDemand)) throw error;
        error.host.gathersOnDemand = false;
        waived.push(error.host);
      }
    }
  } finally {
    for (const host of waived) host.gathersOnDemand = true;
  }
}
