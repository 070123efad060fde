/** Facts that outlast a run: those that were gathered or learnt, and those of `set_fact` with `cacheable`. */
import { isDeepStrictEqual } from "node:util";
import { isNoFact } from "../../python/no-facts.ts";
import type { FactCache } from "../api/run-request.ts";
import type { HostState } from "../state/host-state.ts";

export function saveFactsToCache(cache: FactCache, host: HostState): void {
  // Others read the cache too, and take each of its names for a variable.
  const kept = Object.entries(host.factVariables).filter(([name]) => !isNoFact(name));
  const facts = kept.length === 0 ? undefined : Object.fromEntries(kept);
  // A file that is written anew would seem younger than its facts.
  if (!isDeepStrictEqual(facts, cache.read(host.name))) cache.write(host.name, facts);
}
