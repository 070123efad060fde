import { expect, test, vi } from "vitest";
import {
  CommitInDoubt,
  FencedStore,
  NothingStored,
} from "../../../src/scheduler/marathon/storage/fenced-store.ts";
import { StoreConflict, StoreUnavailable } from "../../../src/scheduler/store.ts";
import { MemoryStore } from "../../support/memory-store.ts";

test("what is too large for one request of ZooKeeper goes in parts, in order, and comes whole", async () => {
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

test("nobody leads over what a later version has written", async () => {
  const store = new MemoryStore();
  const value = new TextEncoder().encode('{"leader":"later","format":2}');
  await store.commit([{ op: "put", key: "/leader", value }]);
  await expect(FencedStore.take(store, "me")).rejects.toThrow(
    "written by a later version of provision (format 2",
  );
  expect((await store.get("/leader"))?.value).toEqual(value);
});

const put = { op: "put", key: "/a", value: new Uint8Array(1) } as const;
const lost = new StoreUnavailable("no answer", { mayHaveHappened: true });

/** The next commit is carried out or not, `meanwhile` happens, and the answer is lost. */
async function losingAnswer(arrives: boolean, meanwhile?: (store: MemoryStore) => unknown) {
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
  "a commit whose answer is lost counts once, whether it arrived (%s)",
  async (arrives) => {
    const { store, fenced } = await losingAnswer(arrives);
    await fenced.commit([put]);
    expect(store.values.get("/a")?.version).toBe(0);
    await fenced.commit([put]);
    expect(store.values.get("/a")?.version).toBe(1);
  },
);

test.each<[string, boolean, (store: MemoryStore) => unknown]>([
  ["another leader has written instead", false, (store) => FencedStore.take(store, "other")],
  ["one of our name has written since", true, (store) => FencedStore.take(store, "me")],
  ["the store is broken", true, (store) => Object.assign(store, { fault: new Error("disk") })],
  ["the fence cannot be read", true, (store) => vi.spyOn(store, "get").mockRejectedValue(new Error("away"))],
])("it stays in doubt where %s", async (_, arrives, meanwhile) => {
  const { fenced } = await losingAnswer(arrives, meanwhile);
  await expect(fenced.commit([put])).rejects.toThrow(CommitInDoubt);
});

test("of two who take over at once only the first leads, and the leader before stores nothing", async () => {
  const store = new MemoryStore();
  const before = await FencedStore.take(store, "before");
  const [first, second] = [FencedStore.take(store, "first"), FencedStore.take(store, "second")];
  await expect(second).rejects.toThrow(StoreConflict);
  await expect(before.commit([put])).rejects.toThrow(NothingStored);
  await (await first).commit([put]);
  expect(store.values.get("/a")?.version).toBe(0);
});
