/** fast-check with the seed from soak.ts. A failure prints its seed: set PROVISION_TEST_SEED to repeat it. */
import * as fc from "fast-check";
import { firstSeed } from "./soak.ts";

fc.configureGlobal({ seed: firstSeed });

/**
 * Returns a function for a property to call at the start of each sample; it ends the search once the time is up. The
 * interruptAfterTimeLimit plugin would abandon a sample midway, even the first on a busy machine.
 */
export function sampleTimeLimit(limitMs: number): () => void {
  let endsAt: number | undefined;
  return () => {
    endsAt ??= performance.now() + limitMs;
    if (performance.now() > endsAt) throw new fc.PreconditionFailure(true);
  };
}

export default fc;
