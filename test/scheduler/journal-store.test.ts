import { chmod, chown, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { afterEach, describe, expect, test } from "vitest";
import { lastIndexAtMost } from "../../src/scheduler/binary-search.ts";
import { FairQueue } from "../../src/scheduler/fair-queue.ts";
import { decodeJournal, encodeRecord } from "../../src/scheduler/journal-format.ts";
import { JournalStore, type JournalStoreOptions } from "../../src/scheduler/journal-store.ts";
import { KeyIndex } from "../../src/scheduler/key-index.ts";
import { lockDirectory } from "../../src/scheduler/lock-directory.ts";
import { makePrivateDirectory } from "../../src/scheduler/private-directory.ts";
import { ReservedSpace, reserveSpace, withReservedSpace } from "../../src/scheduler/reserved-space.ts";
import { StoreAccessDenied, StoreUnavailable } from "../../src/scheduler/store.ts";
import { checkStoredFormat } from "../../src/scheduler/stored-format.ts";
import { errno } from "../support/errno.ts";
import { because, whyNotRoot } from "../support/skip-reasons.ts";
import { testStoreContract } from "../support/store-contract.ts";
import { openFilesIn, recordSyncs } from "./disk-helpers.ts";

const opened: JournalStore[] = [];
const folders: string[] = [];
afterEach(async () => {
  await Promise.all(opened.splice(0).map((store) => store.close()));
  await Promise.all(folders.splice(0).map((folder) => rm(folder, { recursive: true })));
});

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "provision-journal-"));
  folders.push(folder);
  return folder;
}

async function open(options: JournalStoreOptions): Promise<JournalStore> {
  const store = await JournalStore.open(options);
  opened.push(store);
  return store;
}

async function reopen(store: JournalStore, options: JournalStoreOptions): Promise<JournalStore> {
  opened.splice(opened.indexOf(store), 1);
  await store.close();
  return await open(options);
}

const put = (key: string, value: string) => ({ op: "put" as const, key, value: Buffer.from(value) });

describe("a journal store", () => {
  testStoreContract(async () => open({ folder: await newFolder() }), 15);

  test("keeps acknowledged commits across a restart", async () => {
    const folder = await newFolder();
    const store = await open({ folder });
    await Promise.all(
      Array.from({ length: 100 }, (_, index) => store.commit([put(`/k/${index}`, `${index}`)])),
    );
    await store.commit([{ op: "delete", key: "/k/7" }, put("/k/8", "again")]);
    const again = await reopen(store, { folder });
    expect(await again.list("/k")).toHaveLength(99);
    expect(await again.get("/k/8")).toEqual({ value: Buffer.from("again"), version: 1 });
  });

  test("recovers every complete commit after its file is truncated at any byte", async () => {
    const folder = await newFolder();
    let store = await open({ folder });
    for (const value of ["one", "two", "three"])
      await store.commit([put("/a", value), put(`/${value}`, value)]);
    const whole = await readFile(join(folder, "journal"));
    for (let length = 0; length <= whole.length; length++) {
      opened.splice(0);
      await store.close();
      await writeFile(join(folder, "journal"), whole.subarray(0, length));
      store = await open({ folder });
      const value = (await store.get("/a"))?.value.toString();
      const names = await store.list("/");
      const expected = { one: ["a", "one"], two: ["a", "one", "two"], three: ["a", "one", "three", "two"] };
      expect(names).toEqual(value === undefined ? [] : expected[value as keyof typeof expected]);
      await store.commit([put("/after", "x")]);
    }
  });

  test("removes and logs zeros or garbage at the end of its file, and keeps the commits made afterward", async () => {
    for (const rubbish of [Buffer.alloc(64), Buffer.from("rubbish and more"), Buffer.alloc(20, 255)]) {
      const folder = await newFolder();
      const lines: string[] = [];
      let store = await open({ folder });
      await store.commit([put("/a", "1")]);
      await reopen(store, { folder });
      const path = join(folder, "journal");
      await writeFile(path, Buffer.concat([await readFile(path), rubbish]));
      store = await reopen(opened.at(-1) as JournalStore, { folder, log: (line) => lines.push(line) });
      expect(lines.join()).toContain(`truncating ${rubbish.length} bytes`);
      await store.commit([put("/b", "2")]);
      expect(await (await reopen(store, { folder })).list("/")).toEqual(["a", "b"]);
    }
  });

  test("fails on a corrupt record in the middle instead of silently losing data", async () => {
    const folder = await newFolder();
    const store = await open({ folder });
    for (const value of ["one", "two", "three"]) await store.commit([put("/a", value)]);
    opened.splice(0);
    await store.close();
    const path = join(folder, "journal");
    const bytes = await readFile(path);
    bytes[20] = 255 - (bytes[20] ?? 0);
    await writeFile(path, bytes);
    await expect(open({ folder })).rejects.toThrow(/corrupt at byte 8/);
  });

  test("is compacted when most of its records are obsolete", async () => {
    const folder = await newFolder();
    const options = { folder, compactFromBytes: 20_000 };
    const store = await open(options);
    await store.commit([put("/kept", "x")]);
    for (let turn = 0; turn < 200; turn++) await store.commit([put("/a", `${turn}`.padEnd(500, "."))]);
    expect((await stat(join(folder, "journal"))).size).toBeLessThan(25_000);
    const again = await reopen(store, options);
    expect((await again.get("/a"))?.version).toBe(199);
    expect(await again.list("/")).toEqual(["a", "kept"]);
  });

  test("locks its directory against other processes, and ignores the lock of a dead process", async () => {
    const folder = await newFolder();
    await open({ folder });
    await expect(open({ folder })).rejects.toThrow(`it is in use by process ${process.pid}`);
    const other = await newFolder();
    await writeFile(join(other, "lock"), `${process.pid} 1`);
    await open({ folder: other });
  });
});

describe("the journal file", () => {
  const large = "x".repeat(1000);
  const sizeIn = async (folder: string) => (await stat(join(folder, "journal"))).size;
  /** Returns one digit per commit: the journal's size in kB after any compaction. */
  async function sizesAfter(keys: string, options: JournalStoreOptions, store: JournalStore) {
    const sizes: number[] = [];
    for (const key of keys) {
      await store.commit([put(`/${key}`, large)]);
      await store.commit([put("/_", "")]);
      sizes.push(Math.floor((await sizeIn(options.folder)) / 1000));
    }
    return sizes.join("");
  }

  test.each([
    ["aaaaa", 1, "12312", "at four times of what it says"],
    ["abcde", 1, "12345", "never while all of it counts"],
    ["aaaaaaa", 6000, "1234512", "not before it is large"],
  ])(
    "is compacted only when large and mostly obsolete (keys written: %s, threshold: %i bytes, kB after each write: %s; %s)",
    async (keys, compactFromBytes, sizes) => {
      const options = { folder: await newFolder(), compactFromBytes };
      expect(await sizesAfter(keys, options, await open(options))).toBe(sizes);
    },
  );

  test("stays usable if compaction fails; the failure is logged, and compaction is retried once the file has doubled", async () => {
    const lines: string[] = [];
    const options = {
      folder: await newFolder(),
      compactFromBytes: 1,
      log: (line: string) => lines.push(line),
    };
    const store = await open(options);
    await symlink("/nowhere/at/all", join(options.folder, "journal.new"));
    expect(await sizesAfter("aaaaaaaaa", options, store)).toBe("123456712");
    expect(lines).toEqual([expect.stringContaining("cannot compact")]);
  });

  test("is accessible only to its owner, also after compaction, because apps hold secrets", async () => {
    const options = { folder: join(await newFolder(), "state"), compactFromBytes: 1 };
    const store = await open(options);
    const modes = () =>
      Promise.all(
        [".", "journal", "lock"].map(async (name) => (await stat(join(options.folder, name))).mode & 0o777),
      );
    expect(await modes()).toEqual([0o700, 0o600, 0o600]);
    await sizesAfter("aaaaa", options, store);
    expect(await modes()).toEqual([0o700, 0o600, 0o600]);
  });

  test("keeps its binary format, so that journals of earlier versions stay readable", () => {
    const entries = [
      { op: "put", key: "/a", version: 3, value: Buffer.from("v") },
      { op: "delete", key: "/b" },
    ] as const;
    const body = Buffer.from(
      "01 00000002 00000003 00000001 2f61 76 02 00000002 00000000 00000000 2f62".replaceAll(" ", ""),
      "hex",
    );
    const record = encodeRecord(entries);
    expect([record.readUInt32BE(0), record.readUInt32BE(4), record.subarray(8)]).toEqual([
      31,
      crc32(body),
      body,
    ]);
    expect(decodeJournal(Buffer.concat([Buffer.from("PRVJRNL1"), record]), "j").entries).toEqual(entries);
  });

  test("stores non-ASCII keys, and versions larger than two bytes", () => {
    const entries = [
      { op: "delete", key: "/ä€" },
      { op: "put", key: "/ö", version: 70_000, value: Buffer.from("v") },
    ] as const;
    expect(
      decodeJournal(Buffer.concat([Buffer.from("PRVJRNL1"), encodeRecord(entries)]), "j").entries,
    ).toEqual(entries);
  });

  test("keeps a committed value even if the caller changes the buffer afterwards", async () => {
    const [store, operation] = [await open({ folder: await newFolder() }), put("/a", "old")];
    await store.commit([operation]);
    operation.value.fill(0);
    expect(String((await store.get("/a"))?.value)).toBe("old");
  });

  test("rejects commits after it is closed, and reports that they were not written", async () => {
    const store = await JournalStore.open({ folder: await newFolder() });
    await store.close();
    await expect(store.commit([put("/a", "1")])).rejects.toMatchObject({
      mayHaveHappened: false,
      isFinal: true,
    });
  });
});

describe("building blocks of stores and queues", () => {
  test("FairQueue takes turns between owners and between each owner's named queues, and keeps the order within a queue", () => {
    const queue = new FairQueue<string>();
    for (const item of ["ax1", "ax2", "ax3", "ay1", "bx1", "bx2"])
      queue.push(item.charAt(0), item.charAt(1), item);
    const sizes = [queue.size];
    const order = Array.from({ length: 7 }, () => queue.shift());
    expect([order, ...sizes, queue.size]).toEqual([
      ["ax1", "bx1", "ay1", "bx2", "ax2", "ax3", undefined],
      6,
      0,
    ]);
  });

  test("KeyIndex lists a child of a path until the last key at or below that child is removed", () => {
    const index = new KeyIndex();
    for (const key of ["/b/y", "/b/x", "/a"]) index.add(key);
    expect([index.list("/"), index.list("/b")]).toEqual([
      ["a", "b"],
      ["x", "y"],
    ]);
    const listsAfter = (key: string) => index.remove(key) ?? `${index.list("/")} ${index.list("/b")}`;
    expect(["/b/x", "/b/y", "/a"].map(listsAfter)).toEqual(["a,b y", "a ", " "]);
  });

  test('StoreUnavailable means "not written, retryable" by default, and StoreAccessDenied suggests setAcl', () => {
    expect(new StoreUnavailable("away", { cause: "cut" })).toMatchObject({
      mayHaveHappened: false,
      isFinal: false,
      cause: "cut",
    });
    expect(new StoreAccessDenied("/a/b").message).toMatch(
      /^\/a\/b in the store cannot be listed: .* setAcl /,
    );
  });

  test("checkStoredFormat accepts a missing, older or current format, and rejects a later one", () => {
    for (const format of [undefined, 0, 1]) expect(() => checkStoredFormat("It", format)).not.toThrow();
    expect(() => checkStoredFormat("It", 2)).toThrow(/^It was written by a later .* left as it is/);
  });

  test("binary search finds the last item that does not exceed a limit", () => {
    const found = [0, 1, 2, 3, 5, 6].map((limit) => lastIndexAtMost([1, 3, 3, 5], limit, Number));
    expect(found).toEqual([-1, 0, 0, 2, 3, 3]);
  });

  test("ReservedSpace reserves 4 MiB of disk space, and releases half of it at a time, down to one page", async () => {
    const path = join(await newFolder(), "room");
    const room = new ReservedSpace(path);
    const sizeAfter = async (_done: unknown) => (await stat(path)).size / 1024;
    expect(room.giveUp()).toBe(false);
    expect([
      await sizeAfter(room.take()),
      await sizeAfter(room.giveUp()),
      await sizeAfter(room.take()),
    ]).toEqual([4096, 2048, 4096]);
    expect(Array.from({ length: 12 }, () => room.giveUp()).lastIndexOf(true)).toBe(9);
  });

  test("a state directory may be group-writable, but not world-writable", async () => {
    const path = join(await newFolder(), "state");
    const make = () => makePrivateDirectory(path, { flag: "--work_dir", mode: 0o700 });
    make();
    expect((await stat(path)).mode & 0o777).toBe(0o700);
    await chmod(path, 0o775);
    make();
    await chmod(path, 0o702);
    expect(make).toThrow("world-writable");
  });
});

test("a compacted journal that spans several records holds each value exactly once", async () => {
  const options = { folder: await newFolder(), compactFromBytes: 1 };
  const store = await open(options);
  const large = (name: string) => put(`/${name}`, name.repeat(400_000));
  await store.commit([..."abcdefghijklmnopqrst"].map(large));
  await store.commit([..."efghijklmnopqrst"].map((name) => ({ op: "delete", key: `/${name}` })));
  const again = await reopen(store, options);
  expect(await again.list("/")).toEqual([..."abcd"]);
  expect(Math.round((await stat(join(options.folder, "journal"))).size / 400_000)).toBe(4);
});

describe("journal durability", () => {
  test("the file and its directory are synced before use, and each commit before it is acknowledged", async () => {
    const folder = await newFolder();
    const synced = await recordSyncs(folder);
    const store = await open({ folder });
    expect(synced.splice(0)).toEqual(["journal", "."]);
    await store.commit([put("/a", "1")]);
    await store.commit([{ op: "delete", key: "/none" }]);
    expect(synced.splice(0)).toEqual(["journal"]);
    // Commits that arrive while the disk is busy share the next sync.
    await Promise.all([..."bcd"].map((name) => store.commit([put(`/${name}`, "1")])));
    expect(synced).toEqual(["journal", "journal"]);
  });

  test("a compacted file is synced before it replaces the old one, and close waits for the compaction", async () => {
    const folder = await newFolder();
    const store = await JournalStore.open({ folder, compactFromBytes: 1 });
    const synced = await recordSyncs(folder);
    await Promise.all([store.commit([put("/a", "1")]), store.close()]);
    expect([synced, openFilesIn(folder), (await readdir(folder)).sort()]).toEqual([
      ["journal", "journal.new", "."],
      [],
      ["journal", "journal.room"],
    ]);
  });

  test("the old journal is kept if the compacted file cannot be synced", async () => {
    const folder = await newFolder();
    const store = await JournalStore.open({ folder, compactFromBytes: 1 });
    await recordSyncs(folder, (name) => name === "journal.new" && Promise.reject(new Error("no disk")));
    await store.commit([put("/a", "1")]);
    await store.close();
    expect([openFilesIn(folder), (await readdir(folder)).sort()]).toEqual([[], ["journal", "journal.room"]]);
    expect(await (await open({ folder })).list("/")).toEqual(["a"]);
  });

  test("opening reserves disk space and removes an incomplete compacted file", async () => {
    const folder = await newFolder();
    await writeFile(join(folder, "journal.new"), "half");
    await open({ folder });
    expect((await readdir(folder)).sort()).toEqual(["journal", "journal.room", "lock"]);
  });

  test("an unreadable file or one that is not a journal is an error, and the directory is unlocked", async () => {
    const folder = await newFolder();
    await writeFile(join(folder, "journal"), "dear diary");
    await expect(open({ folder })).rejects.toThrow("it is not a provision journal");
    await rm(join(folder, "journal"));
    await symlink("journal", join(folder, "journal"));
    await expect(open({ folder })).rejects.toMatchObject({
      code: "unusable-folder",
      cause: { code: "ELOOP" },
    });
    expect(await readdir(folder)).toEqual(["journal"]);
  });

  test("trailing zeros count as an incomplete write, and a journal without records is valid", () => {
    const [magic, record] = [Buffer.from("PRVJRNL1"), encodeRecord([{ op: "delete", key: "/a" }])];
    const wholeOf = (...pieces: readonly Buffer[]) =>
      decodeJournal(Buffer.concat([magic, ...pieces]), "j").wholeBytes;
    expect([wholeOf(), wholeOf(Buffer.alloc(64)), wholeOf(record, record.subarray(0, -1))]).toEqual([
      8,
      8,
      8 + record.length,
    ]);
  });

  test.each([0, 3])(
    "a record whose length is corrupt in byte %i is an error if other records follow",
    (at) => {
      const record = encodeRecord([{ op: "delete", key: "/a" }]);
      const bytes = Buffer.concat([Buffer.from("PRVJRNL1"), record.with(at, 0x7f), record]);
      expect(() => decodeJournal(bytes, "j")).toThrow(
        "the journal is corrupt at byte 8, before its last record",
      );
    },
  );

  test("get and list reject an invalid key", async () => {
    const store = await open({ folder: await newFolder() });
    await expect(store.get("a")).rejects.toThrow(TypeError);
    await expect(store.list("a")).rejects.toThrow(TypeError);
  });
});

test("locking a missing directory fails, and unlocking succeeds after the lock file was removed", async () => {
  const folder = await newFolder();
  await expect(lockDirectory(join(folder, "none"))).rejects.toMatchObject({ code: "ENOENT" });
  const unlock = await lockDirectory(folder);
  await rm(join(folder, "lock"));
  await unlock();
});

test.each([
  ["ENOSPC", 2, [4096, 2048, 1024], "written", 4096],
  ["EDQUOT", 99, [4096, 2048, 1024, 512, 256, 128, 64, 32, 16, 8, 4], "EDQUOT", 4],
  ["EIO", 1, [4096], "EIO", 4096],
])(
  "reserved disk space is released only for a full disk (error %s, %i times; kB still reserved at each attempt: %j)",
  async (code, times, wanted, end, heldAfter) => {
    const file = join(await newFolder(), "file");
    const held = async () => (await stat(`${file}.room`)).size / 1024;
    reserveSpace(file);
    const sizes: number[] = [];
    const ended = await withReservedSpace(file, async () => {
      if (sizes.push(await held()) <= times) throw errno(code);
      return "written";
    }).catch(({ message }: Error) => message);
    expect([sizes, ended, await held()]).toEqual([wanted, end, heldAfter]);
  },
);

test.each([1, 2])(
  "the error for a corrupt journal suggests a fix, whichever record follows the damage (record type %i: 1 = put, 2 = delete)",
  (op) => {
    const record = encodeRecord([op === 1 ? { ...put("/a", "1"), version: 0 } : { op: "delete", key: "/a" }]);
    const [magic, bad] = [Buffer.from("PRVJRNL1"), record.with(4, 255 - (record[4] ?? 0))];
    const fix = expect.stringContaining("mv j j.damaged");
    expect(() => decodeJournal(Buffer.concat([magic, Buffer.of(9), record]), "j")).toThrow(
      expect.objectContaining({ code: "unusable-folder", action: 'read "j"', why: expect.any(String), fix }),
    );
    expect(decodeJournal(Buffer.concat([magic, bad, bad]), "j")).toEqual({ entries: [], wholeBytes: 8 });
  },
);

test("compaction keeps a key's version, and conflict errors report that version", async () => {
  const options = { folder: await newFolder(), compactFromBytes: 1 };
  const store = await open(options);
  for (const value of "123") await store.commit([put("/a", value)]);
  const again = await reopen(store, options);
  const over = (key: string, version: number) => again.commit([{ ...put(key, ""), version }]);
  await expect(over("/a", 1)).rejects.toThrow('"/a" is at version 2, not at 1');
  await expect(over("/b", 0)).rejects.toThrow('"/b" is at version none, not at 0');
  await over("/b", -1);
  await expect(over("/b", -1)).rejects.toThrow('"/b" is at version 0, not at -1');
  await expect(over("", -1)).rejects.toThrow(TypeError);
});

test("a locked or world-writable directory is rejected with a suggested fix", async () => {
  const folder = await newFolder();
  await lockDirectory(folder);
  await expect(lockDirectory(folder)).rejects.toMatchObject({
    code: "unusable-folder",
    message: `Cannot use "${folder}": it is in use by process ${process.pid}`,
    fix: expect.stringContaining(`(kill ${process.pid})`),
  });
  await chmod(folder, 0o702);
  expect(() => makePrivateDirectory(folder, { flag: "--work_dir", mode: 0o700 })).toThrow(
    expect.objectContaining({
      code: "bad-flag",
      why: expect.any(String),
      fix: expect.stringMatching(/^--work_dir with/),
    }),
  );
});

test("FairQueue moves the named queue that it just served behind the same owner's other queues", () => {
  const queue = new FairQueue<string>();
  for (const item of ["x1", "y1", "x2", "y2"]) queue.push("a", item.charAt(0), item);
  expect(Array.from({ length: 4 }, () => queue.shift())).toEqual(["x1", "y1", "x2", "y2"]);
});

test.skipIf(because(whyNotRoot))("a state directory that belongs to another user is rejected", async () => {
  const folder = await newFolder();
  await chown(folder, 4_321, 4_321);
  expect(() => makePrivateDirectory(folder, { flag: "--work_dir", mode: 0o700 })).toThrow("the user 4321");
});
