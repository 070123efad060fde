/** Measures from outside when a change is served. */
import { get, type RequestOptions } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

/** Returns the body of a 200 response, or undefined. */
export const read = (options: RequestOptions): Promise<string | undefined> =>
  new Promise((resolve) => {
    get({ agent: false, signal: AbortSignal.timeout(5_000), ...options }, (response) =>
      text(response).then(
        (body) => resolve(response.statusCode === 200 ? body : undefined),
        () => resolve(undefined),
      ),
    ).on("error", () => resolve(undefined));
  });

export interface Change {
  readonly version: number;
  readonly count: number;
  /** The IDs of containers that no longer count. */
  readonly gone?: readonly string[];
  /** Returns the addresses that clients would use now. */
  endpoints(): Promise<readonly RequestOptions[]>;
  apply(): Promise<unknown>;
}

const requestGapMs = 20;
const lookupGapMs = 200;
const limitMs = 150_000;
/** BusyBox's httpd has a short backlog. */
const maxOpenPerAddress = 4;

/** Returns the seconds until every wanted instance has answered and no other still does, and the failed requests. */
export async function watchChange({ version, count, gone = [], ...change }: Change) {
  const wanted = new Set<string>();
  const open = new Map<string, number>();
  let [servedAt, inARow, failed, hasReturned, isOver] = [0, 0, 0, false, false];

  async function ask(endpoint: RequestOptions): Promise<void> {
    const key = `${endpoint.host}:${endpoint.port}`;
    if ((open.get(key) ?? 0) >= maxOpenPerAddress) return;
    open.set(key, (open.get(key) ?? 0) + 1);
    const body = await read(endpoint);
    open.set(key, open.get(key) - 1);
    if (body === undefined) return void failed++;
    const [itsVersion, id] = body.trim().split(" ");
    const isWanted = itsVersion === String(version) && !gone.includes(id);
    if (!isWanted || (!wanted.has(id) && wanted.size < count)) servedAt = performance.now();
    if (isWanted) wanted.add(id);
    inARow = isWanted ? inARow + 1 : 0;
  }

  let endpoints = await change.endpoints();
  const startedAt = performance.now();
  async function lookUp(): Promise<void> {
    for (; !isOver; await sleep(lookupGapMs)) endpoints = await change.endpoints();
  }
  async function send(): Promise<void> {
    for (let turn = 0; !isOver; turn++) {
      if (performance.now() - startedAt > limitMs)
        throw new Error(`${wanted.size} of ${count} instances answered`);
      if (endpoints.length > 0) void ask(endpoints[turn % endpoints.length]);
      await sleep(requestGapMs);
      isOver ||= hasReturned && wanted.size >= count && inARow > 2 * count;
    }
  }
  async function apply(): Promise<void> {
    await change.apply();
    hasReturned = true;
  }
  await Promise.all([lookUp(), send(), apply()]).finally(() => {
    isOver = true;
  });
  return { seconds: (servedAt - startedAt) / 1000, failed };
}
