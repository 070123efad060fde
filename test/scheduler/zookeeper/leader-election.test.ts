/** The timed sequence of a candidate's requests to ZooKeeper and its callbacks to the daemon. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LeaderDetector } from "../../../src/scheduler/zookeeper/leader-detector.ts";
import { LeaderElection } from "../../../src/scheduler/zookeeper/leader-election.ts";
import type { SessionEvent } from "../../../src/scheduler/zookeeper/session.ts";
import type { ZooKeeperClient } from "../../../src/scheduler/zookeeper/zookeeper-client.ts";
import { ZooKeeperError } from "../../../src/scheduler/zookeeper/zookeeper-error.ts";

type Watch = { readonly watch?: () => void };
const failure = (reason: "NoNode" | "ConnectionLoss") =>
  new ZooKeeperError({ reason, action: "", state: "" });
const nameOf = (number: number): string => `n${String(number).padStart(10, "0")}`;

/** A fake ZooKeeper client with one election directory, /e. */
class FakeElectionClient {
  readonly course: string[] = [];
  readonly owners = new Map<string, bigint>();
  /** Requests of these kinds are executed, but their responses are lost. */
  readonly losing = new Set<string>();
  readonly listeners = new Set<(event: SessionEvent) => void>();
  readonly #watches = new Set<() => void>();
  readonly sessionTimeoutMs = 6_000;
  sessionId = 1n;
  isConnected = true;
  #made = 0;

  readonly note = (line: string): void =>
    void this.course.push(`${Date.now()} ${line.replaceAll(/n0+(?=\d)/g, "n")}`);
  told = (): string => `\n${this.course.splice(0).join("\n")}\n`;
  add(owner: bigint): string {
    const name = nameOf(this.#made++);
    this.owners.set(name, owner);
    return `/e/${name}`;
  }
  remove(name: string): void {
    this.owners.delete(name);
    const watches = [...this.#watches];
    this.#watches.clear();
    for (const watch of watches) watch();
  }
  tell(event: SessionEvent): void {
    for (const listener of this.listeners) listener(event);
  }
  async #ask<T>(kind: string, path: string, work: () => T, { watch }: Watch = {}): Promise<T> {
    this.note(`${kind} ${path}${watch === undefined ? "" : ", and watch"}`);
    // A real server never responds synchronously.
    await Promise.resolve();
    if (watch !== undefined) this.#watches.add(watch);
    const result = work();
    if (this.losing.has(kind)) throw failure("ConnectionLoss");
    return result;
  }
  #stat(path: string) {
    const ephemeralOwner = this.owners.get(path.slice(3));
    return ephemeralOwner === undefined ? undefined : { ephemeralOwner, version: 0 };
  }
  #read(path: string) {
    const stat = this.#stat(path);
    if (stat === undefined) throw failure("NoNode");
    return { stat, data: Buffer.from(`of ${stat.ephemeralOwner}`) };
  }
  onSession(listener: (event: SessionEvent) => void) {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
  createRecursive = async () => undefined;
  create = (path: string) => this.#ask("create", path, () => this.add(this.sessionId));
  delete = (path: string) => this.#ask("delete", path, () => this.remove(path.slice(3)));
  getChildren = (path: string, how?: Watch) => this.#ask("list", path, () => [...this.owners.keys()], how);
  exists = (path: string, how?: Watch) => this.#ask("look", path, () => this.#stat(path), how);
  getData = (path: string, how?: Watch) => this.#ask("read", path, () => this.#read(path), how);
  multi = ([{ path }]: [{ path: string }]) => this.#ask("prove", path, () => this.#read(path));
}

let folder: FakeElectionClient;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const common = () => ({
  client: folder as unknown as ZooKeeperClient,
  path: "/e",
  prefix: "n",
  log: folder.note,
});

async function stand(): Promise<LeaderElection> {
  const election = new LeaderElection({
    ...common(),
    content: "us",
    clock: { now: Date.now, monotonic: Date.now },
    onElected: () => folder.note("ELECTED"),
    onLost: (why) => folder.note(`LOST: ${why}`),
  });
  election.start();
  election.start();
  await pass(0);
  return election;
}

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  folder = new FakeElectionClient();
});
afterEach(() => vi.useRealTimers());

test("a candidate watches its predecessor, leads once a quorum confirms its node, and cleans up on resigning", async () => {
  folder.add(9n);
  const election = await stand();
  expect([election.isLeader(), election.ownPath]).toEqual([false, `/e/${nameOf(1)}`]);
  await pass(100);
  folder.remove(nameOf(0));
  await pass(2_000);
  await election.resign();
  await pass(10_000);
  expect(folder.told()).toMatchInlineSnapshot(`
    "
    0 list /e
    0 read /e/n0
    0 create /e/n
    0 list /e
    0 look /e/n0, and watch
    100 list /e
    100 look /e/n1, and watch
    100 prove /e/n1
    100 ELECTED
    1100 prove /e/n1
    2100 prove /e/n1
    2100 LOST: resigned
    2100 delete /e/n1
    "
  `);
  expect([folder.listeners.size, vi.getTimerCount(), election.ownPath]).toEqual([0, 0, undefined]);
});

test("a leader without confirmation from ZooKeeper steps down after two thirds of the session timeout, and deletes its node before rejoining", async () => {
  await stand();
  await pass(1_000);
  folder.told();
  folder.losing.add("prove");
  await pass(3_999);
  folder.add(9n);
  await pass(1_000);
  expect(folder.told()).toMatchInlineSnapshot(`
    "
    2000 prove /e/n0
    3000 prove /e/n0
    4000 prove /e/n0
    5000 LOST: ZooKeeper did not respond for two thirds of the session timeout
    5000 delete /e/n0
    5000 create /e/n
    5000 list /e
    5000 look /e/n1, and watch
    5000 list /e
    5000 look /e/n1, and watch
    "
  `);
});

test("a leader whose process was paused knows immediately that it no longer leads", async () => {
  const election = await stand();
  vi.setSystemTime(3_999);
  expect(election.isLeader()).toBe(true);
  vi.setSystemTime(4_000);
  expect(election.isLeader()).toBe(false);
});

test("a node whose create response was lost is found and removed", async () => {
  folder.losing.add("create");
  await stand();
  folder.losing.clear();
  await pass(500);
  expect(folder.told()).toMatchInlineSnapshot(`
    "
    0 list /e
    0 create /e/n
    500 list /e
    500 read /e/n0
    500 delete /e/n0
    500 create /e/n
    500 list /e
    500 look /e/n1, and watch
    500 prove /e/n1
    500 ELECTED
    "
  `);
});

test("a leader steps down when its session expires, and runs again in the next session", async () => {
  await stand();
  folder.told();
  folder.isConnected = false;
  folder.owners.clear();
  folder.tell({ type: "expired", why: "so it is" });
  await pass(3_000);
  Object.assign(folder, { isConnected: true, sessionId: 2n });
  folder.tell({ type: "connected", isNewSession: true, server: "a" });
  await pass(0);
  expect(folder.told()).toMatchInlineSnapshot(`
    "
    0 LOST: the session with ZooKeeper has ended: so it is
    3000 create /e/n
    3000 list /e
    3000 look /e/n1, and watch
    3000 prove /e/n1
    3000 ELECTED
    "
  `);
});

test("a client that only watches the election reports each leader change once, ignores non-ephemeral nodes, and retries on failure", async () => {
  for (const owner of [0n, 8n, 9n]) folder.add(owner);
  const detector = new LeaderDetector({
    ...common(),
    onChange: (leader) => folder.note(`LEADER: ${leader?.name} ${leader?.content}`),
  });
  detector.start();
  await pass(100);
  folder.remove(nameOf(0));
  await pass(100);
  folder.losing.add("list");
  folder.remove(nameOf(1));
  await pass(100);
  expect(detector.leader?.name).toBe(nameOf(1));
  folder.losing.clear();
  await pass(500);
  folder.owners.clear();
  folder.tell({ type: "connected", isNewSession: true, server: "a" });
  await pass(100);
  detector.stop();
  folder.remove(nameOf(2));
  await pass(1_000);
  expect(folder.told()).toMatchInlineSnapshot(`
    "
    0 list /e, and watch
    0 read /e/n0, and watch
    0 read /e/n1, and watch
    0 LEADER: n1 of 8
    100 list /e, and watch
    100 read /e/n1, and watch
    200 list /e, and watch
    700 list /e, and watch
    700 read /e/n2, and watch
    700 LEADER: n2 of 9
    800 list /e, and watch
    800 LEADER: undefined undefined
    "
  `);
  expect(folder.listeners.size).toBe(0);
});
