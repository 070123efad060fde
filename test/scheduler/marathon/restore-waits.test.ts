/** A backup is not brought back under a daemon that runs. The real ZooKeeper is in backup.integration.test.ts. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { encodeBackup } from "../../../src/scheduler/marathon/backup/backup-file.ts";
import { backupMain } from "../../../src/scheduler/marathon/backup/main.ts";
import { ZooKeeperClient } from "../../../src/scheduler/zookeeper/zookeeper-client.ts";
import { ZooKeeperError } from "../../../src/scheduler/zookeeper/zookeeper-error.ts";

let held: Set<string>;
let written: string[];

vi.mock("../../../src/scheduler/zookeeper/zookeeper-client.ts", () => ({
  ZooKeeperClient: {
    connect: async ({ chroot }: { chroot: string }) => ({
      chroot,
      getData: async () => ({ data: Buffer.from("m2:8080") }),
      close: async () => undefined,
    }),
  },
}));
vi.mock("../../../src/scheduler/zookeeper/zookeeper-store.ts", async () => ({
  ZooKeeperStore: (await import("../../support/memory-store.ts")).MemoryStore,
}));
vi.mock("../../../src/scheduler/zookeeper/tree.ts", () => ({
  readTree: async ({ chroot }: { chroot: string }) => ({
    nodes,
    held: chroot === "/marathon" ? held : new Set(),
  }),
  writeTree: async ({ chroot }: { chroot: string }) => written.push(chroot),
}));

const etc = mkdtempSync(join(tmpdir(), "provision-restore-"));
mkdirSync(join(etc, "marathon/conf"), { recursive: true });
writeFileSync(join(etc, "marathon/conf/zk"), "zk://m1:2181/marathon\n");
writeFileSync(join(etc, "marathon/conf/master"), "zk://m1:2181/mesos\n");
const nodes = new Map([["/", new Uint8Array()]]);
writeFileSync(join(etc, "backup"), encodeBackup({ at: new Date(), mesos: nodes, marathon: nodes }));
afterAll(() => rmSync(etc, { recursive: true }));

beforeEach(() => {
  [held, written] = [new Set(["/leader/member_1"]), []];
  vi.useFakeTimers();
  // The process of the tests keeps its own signals.
  vi.spyOn(process, "on").mockReturnValue(process);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const restore = () => backupMain([`--restore=${join(etc, "backup")}`], { PROVISION_ETC: etc });

test("the session of a daemon that was killed is waited for, and nothing is written before it ends", async () => {
  const ended = restore();
  await vi.advanceTimersByTimeAsync(29_000);
  expect(written).toEqual([]);
  held.clear();
  await vi.advanceTimersByTimeAsync(500);
  expect([await ended, written]).toEqual([0, ["/mesos", "/marathon"]]);
});

test("one that stays is named, and nothing is written", async () => {
  const ended = restore().catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(31_000);
  expect(await ended).toMatchObject({ code: "still-needed", state: expect.stringContaining("m2:8080") });
  expect(written).toEqual([]);
});

test("a ZooKeeper without its quorum is told in words, and is no defect with a stack", async () => {
  const silent = new ZooKeeperError({ reason: "Timeout", action: "connect", state: "no server answered" });
  vi.spyOn(ZooKeeperClient, "connect").mockRejectedValue(silent);
  await expect(restore()).rejects.toMatchObject({ code: "connection-timeout", state: "no server answered" });
});
