/** Which requests a store sends or avoids, and how it handles damaged nodes. ZooKeeper is fake. */
import { randomBytes } from "node:crypto";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { raiseFatalError } from "../../../src/base/errors/fatal-error.ts";
import { StoreConflict, StoreUnavailable } from "../../../src/scheduler/store.ts";
import { RecentTransactions } from "../../../src/scheduler/zookeeper/recent-transactions.ts";
import { ZooKeeperStore } from "../../../src/scheduler/zookeeper/zookeeper-store.ts";
import { FakeZooKeeperClient, zooKeeperError } from "./fake-client.ts";

vi.mock("../../../src/base/errors/fatal-error.ts");
// Compressing random data would take longer than everything else in this file.
vi.mock("../../../src/scheduler/zookeeper/stored-node.ts", async (real) => ({
  ...(await real<object>()),
  compressIfWorthwhile: (bytes: Uint8Array) => ({ bytes, isGzip: false }),
}));

const kb = 1024;
const put = (key: string, value: Uint8Array | string = "1", version?: number) =>
  ({ op: "put", key, value: typeof value === "string" ? Buffer.from(value) : value, version }) as const;
const remove = (key: string) => ({ op: "delete", key }) as const;
const noise = randomBytes(1_100 * kb).fill("x", 0, 1);
const large = noise.subarray(0, 600 * kb);

function storeOnFakeClient(guard?: () => string | undefined) {
  const tree = new FakeZooKeeperClient(["/term1", "/term2"]);
  const another = (own?: typeof guard) => new ZooKeeperStore({ client: tree.client, root: "/s", guard: own });
  const owners = () =>
    tree.childrenOf("/s/.parts").map((id) => String(tree.nodes.get(`/s/.parts/${id}`)?.data));
  const paths = () => [...tree.nodes.keys()].filter((path) => path.startsWith("/s/")).sort();
  return { tree, store: another(guard), another, owners, paths };
}

test("the internal .parts key can be neither read nor listed, but a key may end in a dot", async () => {
  const { store } = storeOnFakeClient();
  await expect(store.get("/.parts")).rejects.toThrow(TypeError);
  await expect(store.list("/.parts")).rejects.toThrow(TypeError);
  await store.commit([put("/a.", large)]);
  expect(await store.list("/")).toEqual(["a."]);
});

test("a store can use the chroot itself as its root", async () => {
  const tree = new FakeZooKeeperClient();
  const store = new ZooKeeperStore({ client: tree.client, root: "/" });
  await store.commit([put("/a")]);
  expect([[...tree.nodes.keys()], await store.list("/")]).toEqual([["/", "/a"], ["a"]]);
});

test("a commit that changes nothing writes nothing", async () => {
  const { tree, store, another } = storeOnFakeClient();
  await store.commit([remove("/a/b")]);
  await another(() => undefined).commit([]);
  expect([tree.multis, tree.childrenOf("/")]).toEqual([[], ["term1", "term2"]]);
});

describe("directories", () => {
  test("are created in the same transaction as their first value, or separately if no ancestor is cached", async () => {
    const { tree, store, paths } = storeOnFakeClient();
    const apart = vi.spyOn(tree, "createRecursive");
    for (const key of ["/v/a/1", "/v/a/2", "/v/b/1", "/v/b/2", "/w/x/y/1"]) await store.commit([put(key)]);
    expect([apart.mock.calls.flat(), tree.multis]).toEqual([
      ["/s/v/a", "/s/w/x/y"],
      [1, 1, 2, 1, 1],
    ]);
    expect([await store.get("/v/b"), paths().length]).toEqual([undefined, 11]);
  });

  test("are cached, along with the value, when a value in them is read", async () => {
    const { tree, store, another } = storeOnFakeClient();
    await another().commit([put("/v/a"), put("/v/b")]);
    await store.get("/v/a");
    const asked = [vi.spyOn(tree, "createRecursive"), vi.spyOn(tree, "getData")];
    await store.commit([put("/v/a", "2", 0), put("/v/c")]);
    expect([tree.multis, ...asked.map(({ mock }) => mock.calls)]).toEqual([[2, 2], [], []]);
  });

  test("a directory that another writer has created or removed causes one commit retry", async () => {
    const { tree, store, another } = storeOnFakeClient();
    await store.commit([put("/v/a/1")]);
    await another().commit([put("/v/b/1"), remove("/v/a/1")]);
    await store.commit([put("/v/b/2")]);
    await store.commit([put("/v/a/2")]);
    expect([await store.list("/v/a"), await store.list("/v/b"), tree.multis]).toEqual([
      ["2"],
      ["1", "2"],
      [1, 2, 2, 1, 1, 1],
    ]);
  });

  test("are removed with their last value, and recreated with the next value without a retry", async () => {
    const { tree, store, paths } = storeOnFakeClient();
    await store.commit([put("/v/a/1")]);
    await store.commit([remove("/v/a/1")]);
    expect(paths()).toEqual([]);
    await store.commit([put("/v/a/1")]);
    expect(tree.multis).toEqual([1, 1, 1]);
  });

  test("are checked for emptiness only after a delete, up to the first ancestor that is not empty", async () => {
    const { tree, store } = storeOnFakeClient();
    const looks = vi.spyOn(tree, "exists");
    await store.commit([put("/u/v/a/1"), put("/u/v/b")]);
    await store.commit([remove("/u/v/a/1")]);
    expect(looks.mock.calls.flat()).toEqual(["/s/u/v/a", "/s/u/v"]);
  });

  test("a directory that cannot be removed does not fail a commit, and a missing one does not stop its parents' removal", async () => {
    const { tree, store, paths } = storeOnFakeClient();
    await store.commit([put("/v/a/1")]);
    const removals = vi.spyOn(tree, "delete").mockRejectedValueOnce(zooKeeperError("NotEmpty"));
    const looks = vi.spyOn(tree, "exists");
    await store.commit([remove("/v/a/1")]);
    expect([paths(), looks.mock.calls.length]).toEqual([["/s/v", "/s/v/a"], 1]);
    tree.nodes.delete("/s/v/a");
    await store.commit([remove("/v/a/1")]);
    expect([paths(), removals.mock.calls.length]).toEqual([[], 2]);
  });
});

describe("a large value", () => {
  test.each([
    [[512 * kb], []],
    [[512 * kb + 1], ["/k0"]],
    // Each operation counts 200 bytes of overhead.
    [[500 * kb, 400 * kb - 400], []],
    [[500 * kb, 400 * kb - 399], ["/k0"]],
  ])(
    "a value is split into chunks only if it or its commit is too large (value sizes in bytes: %j, keys split: %j)",
    async (sizes, keys) => {
      const { store, owners } = storeOnFakeClient();
      await store.commit(sizes.map((size, at) => put(`/k${at}`, noise.subarray(0, size))));
      expect(owners()).toEqual(keys);
    },
  );

  test("is read back whole, and its chunks are removed when any writer replaces it", async () => {
    const { store, another, owners, paths } = storeOnFakeClient();
    await store.commit([put("/a", noise), put("/b", large)]);
    expect(noise.equals((await another().get("/a"))?.value ?? Buffer.of())).toBe(true);
    await store.commit([put("/a")]);
    expect(owners()).toEqual(["/b"]);
    await another().commit([remove("/b")]);
    expect(paths()).toEqual(["/s/.parts", "/s/a"]);
  });

  test("a large value that another leader wrote in the meantime leaves no chunks when this leader replaces it", async () => {
    let term = "/term1";
    const { store, another, owners } = storeOnFakeClient(() => term);
    await store.commit([put("/a")]);
    await another().commit([put("/a", large)]);
    term = "/term2";
    await store.commit([put("/a")]);
    expect(owners()).toEqual([]);
  });

  test.each([
    ["ConnectionLoss", true, ["/a"]],
    ["Timeout", false, []],
    ["QuotaExceeded", false, []],
  ] as const)(
    "a failed commit keeps its chunks only if it may have been applied (error %s, possibly applied: %s, chunks kept for the keys %j)",
    async (reason, mayHaveHappened, left) => {
      const { tree, store, owners } = storeOnFakeClient();
      vi.spyOn(tree, "multi").mockRejectedValue(zooKeeperError(reason, { mayHaveHappened }));
      await expect(store.commit([put("/a", large)])).rejects.toThrow(reason);
      expect(owners()).toEqual(left);
    },
  );

  test("is replaced even if its old chunks cannot be removed", async () => {
    const { tree, store, owners } = storeOnFakeClient();
    await store.commit([put("/a", large)]);
    vi.spyOn(tree, "delete").mockRejectedValue(zooKeeperError("Timeout"));
    await store.commit([put("/a")]);
    expect([await store.get("/a"), owners()]).toEqual([{ value: Buffer.from("1"), version: 1 }, ["/a"]]);
  });

  test("a large value that has permanently lost a chunk is returned as its node's raw bytes, and flagged as incomplete (isTorn)", async () => {
    const { tree, store, paths } = storeOnFakeClient();
    await store.commit([put("/a", large)]);
    tree.nodes.delete(paths().find((path) => path.endsWith("/1")) ?? "");
    expect(await store.get("/a")).toEqual({ value: tree.nodes.get("/s/a")?.data, version: 0, isTorn: true });
  });

  test("a store's first write of a large value removes chunks that have been unreferenced for ten minutes", async () => {
    const { tree, store, another, owners } = storeOnFakeClient();
    tree.now = 1_000_000;
    await another().commit([put("/kept", large)]);
    tree.put("/s/.parts/old", "/old");
    tree.put("/s/.parts/young", "/young", { createdAt: tree.now + 1 });
    for (const key of ["/first", "/second"]) {
      tree.now += 600_000;
      await store.commit([put(key, large)]);
    }
    expect(owners()).toEqual(["/kept", "/young", "/first", "/second"]);
  });
});

test.each([
  ["whole", 512 * kb, 32],
  ["in parts", 1_023 * kb, 16],
])(
  "after 16 MiB of values (stored %s), empty filler transactions push the oldest value out of ZooKeeper's in-memory transaction log",
  async (_, size, count) => {
    const { tree, store } = storeOnFakeClient();
    const short = vi.spyOn(tree, "setData");
    const write = () => store.commit([put("/a", noise.subarray(0, size))]);
    for (let left = count; left > 0; left--) await write();
    expect(short).not.toHaveBeenCalled();
    await write();
    expect(short.mock.calls.length).toBeGreaterThan(400);
    expect(short.mock.calls.length).toBeLessThan(500);
  },
);

test("only the minimum number of filler transactions is sent to keep ZooKeeper's in-memory log within 16 MiB", () => {
  const recent = new RecentTransactions();
  for (let left = 16; left > 0; left--) recent.add(kb * kb);
  expect([0, 1, 2 * kb * kb, 17 * kb * kb].map((bytes) => recent.shortOnesBefore(bytes))).toEqual([
    0, 484, 485, 499,
  ]);
  for (let left = 484; left > 0; left--) recent.add(0);
  expect([1, 2 * kb * kb].map((bytes) => recent.shortOnesBefore(bytes))).toEqual([0, 1]);
});

describe("a disrupted commit", () => {
  test.each([
    ["BadVersion", 0, 1],
    ["BadVersion", undefined, 4],
    ["NodeExists", 0, 4],
  ] as const)(
    "a commit that keeps failing with %s (expected version: %s) is reported as a conflict after %i attempts",
    async (reason, version, tries) => {
      const { tree, store } = storeOnFakeClient();
      await store.commit([put("/a")]);
      const multi = vi.spyOn(tree, "multi").mockRejectedValue(zooKeeperError(reason, { operationIndex: 0 }));
      const failure = await store
        .commit([put("/a", "2", version), put("/b")])
        .catch((error: unknown) => error);
      expect(failure).toBeInstanceOf(StoreConflict);
      expect([String(failure).includes("/a and other keys"), multi.mock.calls.length]).toEqual([
        tries > 1,
        tries,
      ]);
    },
  );

  test("a commit whose response was lost counts as possibly applied, so the next commit rereads the node", async () => {
    const { tree, store } = storeOnFakeClient();
    await store.commit([put("/a")]);
    vi.spyOn(tree, "multi").mockRejectedValueOnce(zooKeeperError("Timeout", { mayHaveHappened: true }));
    const failure = await store.commit([put("/a", "2")]).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(StoreUnavailable);
    expect(failure).toMatchObject({ mayHaveHappened: true, isFinal: false });
    const looks = vi.spyOn(tree, "getData");
    await store.commit([put("/a", "2", 0)]);
    expect(looks).toHaveBeenCalledWith("/s/a");
  });
});

describe("when access lists deny the store access", () => {
  function closed(...paths: readonly string[]) {
    const { tree, store } = storeOnFakeClient();
    vi.mocked(raiseFatalError).mockClear();
    const ask = async (path: string) =>
      paths.includes(path) ? Promise.reject(zooKeeperError("NoAuth")) : [];
    Object.assign(tree, { getChildren: ask, getData: ask });
    return store;
  }

  test("a value that its ACL denies is returned empty and flagged (isClosed), and the daemon keeps running", async () => {
    expect(await closed("/s/a").get("/a")).toEqual({ value: new Uint8Array(), version: 0, isClosed: true });
    expect(raiseFatalError).not.toHaveBeenCalled();
  });

  test("the store reports itself as unavailable if a value is denied and the access check of its root times out", async () => {
    const { tree, store } = storeOnFakeClient();
    vi.spyOn(tree, "getData").mockRejectedValue(zooKeeperError("NoAuth"));
    vi.spyOn(tree, "getChildren").mockRejectedValue(zooKeeperError("Timeout"));
    await expect(store.get("/a")).rejects.toThrow(StoreUnavailable);
  });

  test.each([
    ["get", "/a", ["/s", "/s/a"]],
    ["list", "/a/b", ["/s", "/s/a/b"]],
    ["list", "/a", ["/s/a"]],
  ] as const)(
    "the store call %s for the key %s stops the daemon if ACLs deny the paths %j",
    async (method, key, paths) => {
      await expect(closed(...paths)[method](key)).rejects.toMatchObject({ reason: "NoAuth" });
      expect(raiseFatalError).toHaveBeenCalledWith(expect.objectContaining({ code: "zookeeper-refused" }));
    },
  );
});

test("a commit of a large value sends one ZooKeeper request at a time, and returns only after the last has finished", async () => {
  const tree = new FakeZooKeeperClient(["/s", "/s/.parts", "/s/.parts/old", "/s/.parts/old/0"]);
  tree.now = 600_000;
  const { client, open } = tree.slowly();
  const store = new ZooKeeperStore({ client, root: "/s" });
  for (const operation of [put("/v/a/1", large), remove("/v/a/1")]) await store.commit([operation]);
  expect([Math.max(...open), open.at(-1), [...tree.nodes.keys()]]).toEqual([1, 0, ["/", "/s", "/s/.parts"]]);
});

test("a large value has its node's version, and is written even if the cleanup of orphaned chunks fails first", async () => {
  const { tree, store } = storeOnFakeClient();
  vi.spyOn(tree, "getChildren").mockRejectedValueOnce(zooKeeperError("NoAuth"));
  await store.commit([put("/a", large)]);
  expect((await store.get("/a"))?.version).toBe(0);
});

test("a large value is replaced even if its old chunks cannot be listed", async () => {
  const { tree, store } = storeOnFakeClient();
  await store.commit([put("/a", large)]);
  vi.spyOn(tree, "getChildren").mockRejectedValue(zooKeeperError("Timeout"));
  await expect(store.commit([put("/a")])).resolves.toBeUndefined();
});

test("an empty directory is removed only at the version that was read", async () => {
  const { tree, store } = storeOnFakeClient();
  await store.commit([put("/v/a/1"), put("/v/b")]);
  const removals = vi.spyOn(tree, "delete");
  await store.commit([remove("/v/a/1")]);
  expect(removals.mock.calls).toEqual([["/s/v/a", 0]]);
});

test("the values of one commit count as one transaction in the estimate of the servers' memory use", async () => {
  const { store } = storeOnFakeClient();
  const counted = vi.spyOn(RecentTransactions.prototype, "add");
  onTestFinished(() => counted.mockRestore());
  await store.commit([put("/a", "123"), put("/b", "12345")]);
  expect(counted.mock.calls).toEqual([[8]]);
});

test("a commit with many keys reads them 512 at a time, each once", async () => {
  const { client, open } = new FakeZooKeeperClient().slowly();
  const keys = Array.from({ length: 513 }, (_, at) => remove(`/k${at}`));
  await new ZooKeeperStore({ client, root: "/s" }).commit(keys);
  expect([Math.max(...open), open.length]).toEqual([512, 1 + 2 * 513]);
});
