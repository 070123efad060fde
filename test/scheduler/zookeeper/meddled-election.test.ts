/** An election whose nodes somebody else makes, changes and removes, and answers that come too late. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LeaderElection } from "../../../src/scheduler/zookeeper/leader-election.ts";
import { PlayedClient } from "./played-client.ts";

const pathOf = (number: number): string => `/e/n${String(number).padStart(10, "0")}`;
const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
const after = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

function contend() {
  const tree = new PlayedClient(["/e"]);
  const { exists, setData } = tree;
  const told: string[] = [];
  let made = 0;
  let onWatch = (): void => undefined;
  const delay = vi.fn(async (): Promise<void> => undefined);
  Object.assign(tree, {
    sessionId: 1n,
    sessionTimeoutMs: 6_000,
    deleteRecursive: tree.delete,
    setData: (path: string, data: Buffer) => setData(path, data).then(() => exists(path)),
    create: async (_: string, data: Buffer) => {
      await delay();
      tree.put(pathOf(++made), data, { ephemeralOwner: 1n });
      return pathOf(made);
    },
    exists: (path: string, { watch }: { watch: () => void }) => {
      onWatch = watch;
      return exists(path);
    },
  });
  const election = new LeaderElection({
    client: tree.client,
    path: "/e",
    prefix: "n",
    content: "us",
    clock: { now: Date.now, monotonic: Date.now },
    onElected: () => told.push("elected"),
    onLost: (why) => told.push(`lost: ${why}`),
    log: (line) => told.push(line),
  });
  const start = (ms = 0) => {
    election.start();
    return pass(ms);
  };
  const notice = () => {
    onWatch();
    return pass();
  };
  return { tree, election, told, start, notice, delayOfCreate: delay };
}

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => vi.useRealTimers());

test("a leader whose node is removed stops leading, and stands again with a new one", async () => {
  const { tree, election, told, start, notice } = contend();
  await start();
  tree.nodes.delete(pathOf(1));
  await notice();
  expect(told).toEqual(["elected", "lost: our node was removed", "elected"]);
  expect(election.ownPath).toBe(pathOf(2));
});

test("a follower whose node is removed has nothing to lose, and stands again", async () => {
  const { tree, election, told, start, notice } = contend();
  tree.put(pathOf(0), "other", { ephemeralOwner: 9n });
  await start();
  tree.nodes.delete(pathOf(1));
  await notice();
  expect([told, election.ownPath, tree.nodes.has(pathOf(0))]).toEqual([[], pathOf(2), true]);
});

test("a node of no session, which would lead for ever, is removed", async () => {
  const { tree, told, start } = contend();
  tree.put(pathOf(0));
  await start();
  expect(told).toEqual([`${pathOf(0)} belongs to no session and is removed`, "elected"]);
});

test("what somebody writes into the leader's node is put right, once", async () => {
  const { tree, told, start, notice } = contend();
  await start();
  tree.put(pathOf(1), "impostor", { version: 1 });
  await notice();
  await notice();
  expect(tree.nodes.get(pathOf(1))).toMatchObject({ data: Buffer.from("us"), version: 2 });
  expect(told).toEqual(["elected", `${pathOf(1)} was written to by somebody else, and is put right`]);
});

test.each([
  [3_999, 1],
  [4_000, 2],
])("where the first proof takes %d of the session's 6000 ms, it leads by proof %d", async (ms, proofs) => {
  const { tree, told, start } = contend();
  const prove = vi.spyOn(tree, "multi").mockImplementationOnce(() => after(ms));
  await start(ms);
  expect([told, prove.mock.calls.length]).toEqual([["elected"], proofs]);
});

test("who resigns while its node is being made never leads, and leaves no node", async () => {
  const { tree, election, told, start, delayOfCreate } = contend();
  delayOfCreate.mockImplementationOnce(() => after(3_000));
  await start();
  await Promise.all([election.resign(), pass(3_000)]);
  expect([told, tree.childrenOf("/e")]).toEqual([[], []]);
});

test("an error that nobody expects is told, and all is tried again after half a second", async () => {
  const { tree, election, told, start } = contend();
  vi.spyOn(tree, "getChildren").mockRejectedValueOnce(new Error("odd"));
  await start(499);
  expect(told).toEqual(["Election in /e: Error: odd"]);
  await pass(1);
  expect(election.isLeader()).toBe(true);
});
