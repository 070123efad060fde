/** Tracks how long each host has been healthy, so that instances do not move to one that is flapping. Pure. */
import type { HostHealth, ListedAgent } from "./rebalance-state.ts";

/** A host that relapsed this often must be healthy for `flappingFactor` times the usual delay. */
const maxRelapses = 3;
const flappingFactor = 15;

/** Returns the health by host name, because a host can return with a new agent ID. */
export function nextHostHealth(
  before: ReadonlyMap<string, HostHealth>,
  healthy: readonly ListedAgent[],
  { now, delayMs }: { readonly now: number; readonly delayMs: number },
): ReadonlyMap<string, HostHealth> {
  const sessions = new Map(healthy.map(({ host, id, registeredAt }) => [host, `${id} ${registeredAt}`]));
  const longMs = delayMs * flappingFactor;
  const next = (host: string): HostHealth => {
    const session = sessions.get(host);
    const known = before.get(host) ?? { session, since: now, relapses: 0 };
    const lastedMs = now - known.since;
    if (known.session !== session) {
      const relapses = known.isSteady ? (lastedMs < longMs ? known.relapses + 1 : 0) : known.relapses;
      return { session, since: now, relapses };
    }
    const neededMs = known.relapses < maxRelapses ? delayMs : longMs;
    return { ...known, isSteady: session !== undefined && lastedMs >= neededMs };
  };
  return new Map([...new Set([...before.keys(), ...sessions.keys()])].map((host) => [host, next(host)]));
}
