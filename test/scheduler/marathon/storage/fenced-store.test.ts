import { expect, test, vi } from "vitest";
import {
  CommitInDoubt,
  FencedStore,
  NothingStored,
} from "../../../../src/scheduler/marathon/storage/fenced-store.ts";
import { StoreConflict, StoreUnavailable } from "../../../../src/scheduler/store.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

test("a commit that is too large for one ZooKeeper request is sent in parts, in order and completely", async () => {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  const commit = vi.spyOn(store, "commit");
  const keys = ["/a", "/b", "/c", "/d", "/e"];
  await fenced.commit(keys.map((key) => ({ op: "put", key, value: new Uint8Array(300_000) }) as const));
  const parts = commit.mock.calls.map(([operations]) =>
    operations.flatMap(({ key }) => (key === "/leader" ? [] : [key])),
  );
  expect(parts).toEqual(keys.map((key) => [key]));
});

test("a leader refuses to take over state that a newer version of Provision wrote", async () => {
  const store = new MemoryStore();
  const value = new TextEncoder().encode('{"leader":"later","format":99}');
  await store.commit([{ op: "put", key: "/leader", value }]);
  await expect(FencedStore.take(store, "me")).rejects.toThrow(
    "written by a later version of provision (format 99",
  );
  expect((await store.get("/leader"))?.value).toEqual(value);
});

const put = { op: "put", key: "/a", value: new Uint8Array(1) } as const;
const lost = new StoreUnavailable("no answer", { mayHaveHappened: true });

/** The next commit is applied if `arrives` is true. Then `meanwhile` runs, and the response is lost. */
async function losingResponse(arrives: boolean, meanwhile?: (store: MemoryStore) => unknown) {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  vi.spyOn(store, "commit").mockImplementationOnce(async (operations) => {
    if (arrives) await store.commit(operations);
    await meanwhile?.(store);
    throw lost;
  });
  return { store, fenced };
}

test.each([true, false])(
  "a commit whose response is lost is applied exactly once, whether or not it arrived (arrived: %s)",
  async (arrives) => {
    const { store, fenced } = await losingResponse(arrives);
    await fenced.commit([put]);
    expect(store.values.get("/a")?.version).toBe(0);
    await fenced.commit([put]);
    expect(store.values.get("/a")?.version).toBe(1);
  },
);

test.each<[string, boolean, (store: MemoryStore) => unknown]>([
  ["another leader has written instead", false, (store) => FencedStore.take(store, "other")],
  ["a leader with the same name has written since", true, (store) => FencedStore.take(store, "me")],
  ["the store is broken", true, (store) => Object.assign(store, { fault: new Error("disk") })],
  ["the fence cannot be read", true, (store) => vi.spyOn(store, "get").mockRejectedValue(new Error("away"))],
])("the outcome of a commit whose response is lost stays unknown if %s", async (_, arrives, meanwhile) => {
  const { fenced } = await losingResponse(arrives, meanwhile);
  await expect(fenced.commit([put])).rejects.toThrow(CommitInDoubt);
});

test("of two simultaneous takeovers only the first succeeds, and the former leader can store nothing", async () => {
  const store = new MemoryStore();
  const before = await FencedStore.take(store, "before");
  const [first, second] = [FencedStore.take(store, "first"), FencedStore.take(store, "second")];
  await expect(second).rejects.toThrow(StoreConflict);
  await expect(before.commit([put])).rejects.toThrow(NothingStored);
  await (await first).commit([put]);
  expect(store.values.get("/a")?.version).toBe(0);
});

test.each([
  [[], "open"],
  [["next"], "dropped"],
  [["ours", "next"], "stored"],
  [["next", "next but one"], "unknown"],
])(
  "a former leader finds out whether its unconfirmed commit was stored once the next leader takes over (writers since: %j, outcome: %s)",
  async (commits, fate) => {
    const store = new MemoryStore();
    const fenced = await FencedStore.take(store, "me");
    const { value } = store.values.get("/leader") ?? expect.fail();
    for (const who of commits)
      await (who === "ours"
        ? store.commit([{ op: "put", key: "/leader", value }])
        : FencedStore.take(store, who));
    expect(await fenced.fateOfLast()).toBe(fate);
  },
);

test("the outcome of an unconfirmed commit stays undecided while the store does not respond", async () => {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  vi.spyOn(store, "get").mockRejectedValue(lost);
  expect(await fenced.fateOfLast()).toBe("open");
});

test("a new leader can tell whether anything was written between a given store version and its takeover", async () => {
  const store = new MemoryStore();
  const empty = await FencedStore.versionIn(store);
  expect((await FencedStore.take(store, "first")).follows(empty)).toBe(true);
  expect((await FencedStore.take(store, "second")).follows(empty)).toBe(false);
});

test("a takeover fails if another leader takes over during it", async () => {
  const store = new MemoryStore();
  vi.spyOn(store, "commit").mockImplementationOnce(async (operations) => {
    await store.commit(operations);
    await FencedStore.take(store, "other");
  });
  await expect(FencedStore.take(store, "me")).rejects.toThrow(StoreConflict);
});

const puts = (...sizes: number[]) =>
  sizes.map((size, at) => ({ op: "put", key: `/${at}`, value: new Uint8Array(size) }) as const);

test.each([
  ["nothing", puts(), []],
  ["500 operations", puts(...Array(500).fill(0)), [500]],
  ["501 operations", puts(...Array(501).fill(0)), [500, 1]],
  ["512 KB including keys", puts(262_142, 262_142), [2]],
  ["one byte over 512 KB", puts(262_142, 262_143), [1, 1]],
])("a commit of %s is split only where necessary", async (_, operations, sizes) => {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  const commit = vi.spyOn(store, "commit");
  await fenced.commit(operations);
  expect(commit.mock.calls.map(([{ length }]) => length - 1)).toEqual(sizes);
});

const away = new StoreUnavailable("away");
test.each<[string, Error, number, string, number]>([
  ["was not sent", away, 1, "NothingStored", 1],
  ["failed in an unknown way", new Error("odd"), 1, "Error", 1],
  ["may have been applied", lost, 1, "CommitInDoubt", 2],
  ["may have been applied and is the first of two parts", lost, 2, "StoreUnavailable", 2],
])(
  "the error type says whether anything may have been stored, for a commit that %s",
  async (_, fault, parts, name, tries) => {
    const store = new MemoryStore();
    const fenced = await FencedStore.take(store, "me");
    const commit = vi.spyOn(store, "commit").mockRejectedValue(fault);
    await expect(fenced.commit(puts(...Array(parts).fill(300_000)))).rejects.toMatchObject({ name });
    expect(commit).toHaveBeenCalledTimes(tries);
  },
);

test("a commit that fails after its first part was stored is never reported as having stored nothing", async () => {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  vi.spyOn(store, "commit").mockResolvedValueOnce().mockRejectedValue(away);
  await expect(fenced.commit(puts(300_000, 300_000))).rejects.toBe(away);
});

test("a permanent store failure is thrown unchanged, not as a commit with an unknown outcome", async () => {
  const store = new MemoryStore();
  const fenced = await FencedStore.take(store, "me");
  expect(Buffer.from(store.values.get("/leader")?.value ?? []).toString()).toBe('{"leader":"me","format":1}');
  expect(await FencedStore.versionIn(store)).toBe(0);
  const broken = new StoreUnavailable("no disk", { mayHaveHappened: true, isFinal: true });
  vi.spyOn(store, "commit").mockRejectedValue(broken);
  await expect(fenced.commit([put])).rejects.toBe(broken);
});
