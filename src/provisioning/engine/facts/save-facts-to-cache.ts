/** Facts that outlast a run: those that were gathered or learnt, and those of `set_fact` with `cacheable`. */
import { isDeepStrictEqual } from "node:util";
import type { JsonObject } from "../../../base/json.ts";
import type { FactCache } from "../api/run-request.ts";
import type { HostState } from "../state/host-state.ts";

const prefix = "ansible_";

export function saveFactsToCache(cache: FactCache, host: HostState): void {
  const gathered = Object.entries({ ...host.facts, ...host.moduleFacts }).map(([name, value]) => [
    host.ownFactNames.has(name) ? name : prefix + name,
    value,
  ]);
  const facts: JsonObject | undefined = gathered.length === 0 ? undefined : Object.fromEntries(gathered);
  // A file that is written anew would seem younger than its facts.
  if (!isDeepStrictEqual(facts, cache.read(host.name))) cache.write(host.name, facts);
}
