/** Facts that outlast a run: those that were gathered or learnt, and those of `set_fact` with `cacheable`. */
import { isDeepStrictEqual } from "node:util";
import type { FactCache } from "../api/run-request.ts";
import type { HostState } from "../state/host-state.ts";

export function saveFactsToCache(cache: FactCache, host: HostState): void {
  const all = host.factVariables;
  const facts = Object.keys(all).length === 0 ? undefined : all;
  // A file that is written anew would seem younger than its facts.
  if (!isDeepStrictEqual(facts, cache.read(host.name))) cache.write(host.name, facts);
}
