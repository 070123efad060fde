import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  emptyState,
  type MarathonState,
  type TaskFailure,
} from "../../../../src/scheduler/marathon/core/state.ts";
import { fetchLogTail } from "../../../../src/scheduler/marathon/driver/stderr-tail.ts";
import { FailureRecorder } from "../../../../src/scheduler/marathon/failures/failure-recorder.ts";
import type { AppDefinition } from "../../../../src/scheduler/marathon/model/app.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

vi.mock("../../../../src/scheduler/marathon/driver/stderr-tail.ts");

const hourMs = 3_600_000;
const lost = { state: "TASK_UNREACHABLE", message: "the task's agent is unreachable" };
let store: MemoryStore;
let logged: string[];
let leaders = 0;

beforeEach(() => {
  vi.useFakeTimers();
  [store, logged] = [new MemoryStore(), []];
  vi.mocked(fetchLogTail)
    .mockReset()
    .mockImplementation(async (_, stream) => ({ data: `on ${stream}\n`, isCut: false }));
});
afterEach(() => void vi.clearAllTimers().useRealTimers());

/** Starts a leader's recorder. The only secret that exists is "password". */
function lead(definition: Partial<AppDefinition> = {}) {
  const recorder = new FailureRecorder({
    store,
    holder: `leader ${leaders++}`,
    clock: { now: () => Date.now(), monotonic: () => performance.now() },
    detector: { current: { host: "127.0.0.1", port: 1 } },
    resolveSecret: (secret) =>
      secret.reference?.name === "password" ? { value: { data: btoa("correct-horse\n") } } : secret,
    log: (line) => logged.push(line),
  });
  let state: MarathonState = { ...emptyState(), frameworkId: "f" };
  const fail = (taskId: string, more: Partial<TaskFailure> = {}): void => {
    const failure: TaskFailure = {
      appId: "/www",
      taskId,
      host: "h1",
      slaveId: "a1",
      state: "TASK_FAILED",
      message: "Command exited with status 3",
      timestamp: Date.now(),
      version: "1",
      ...more,
    };
    const app = { lastConfigChangeAt: failure.version, ...definition } as AppDefinition;
    const failures = new Map(state.failures).set(failure.appId, failure);
    state = { ...state, apps: new Map([[failure.appId, app]]), failures };
    recorder.observe(state);
  };
  const failInTurn = async (prefix: string, count: number, more: Partial<TaskFailure> = {}) => {
    for (let n = 0; n < count; n++) {
      fail(`${prefix}${n}`, more);
      await vi.advanceTimersByTimeAsync(1_000);
    }
  };
  const taskIds = async (appId = "/www") => (await recorder.of(appId)).map(({ taskId }) => taskId).join(" ");
  return { recorder, fail, failInTurn, taskIds };
}

const storedNodes = () => [...store.values].filter(([key]) => key.startsWith("/failures/records/"));

test("the next leader returns a failure with its exit code, host and log lines", async () => {
  const timestamp = new Date().toISOString();
  await lead().failInTurn("t", 1);
  expect(await lead().recorder.of("/www")).toEqual([
    {
      taskId: "t0",
      host: "h1",
      timestamp,
      state: "TASK_FAILED",
      message: "Command exited with status 3",
      version: "1",
      exitCode: 3,
      stdout: "on stdout",
      stderr: "on stderr",
    },
  ]);
});

test("a cluster without instance failures writes nothing", async () => {
  lead().fail("", { state: "TASK_ERROR" });
  await vi.advanceTimersByTimeAsync(hourMs);
  expect(store.commits).toBe(0);
});

test("a failure is stored even if its logs cannot be fetched", async () => {
  vi.mocked(fetchLogTail).mockRejectedValue(new Error("no agent"));
  await lead().failInTurn("t", 1);
  expect(await lead().recorder.of("/www")).toMatchObject([{ exitCode: 3, stderr: undefined }]);
});

test("the exit code of a health check is not reported as the instance's", async () => {
  await lead().failInTurn("t", 1, { state: "TASK_KILLED", message: "Reason: curl exited with status 7" });
  expect(await lead().recorder.of("/www")).toMatchObject([{ exitCode: undefined, stderr: "on stderr" }]);
});

test("a crash loop keeps its first crash, its newest ones and the first of earlier series, across leaders", async () => {
  await lead().failInTurn("yesterday", 3);
  vi.setSystemTime(Date.now() + 24 * hourMs);
  await lead().failInTurn("old", 3);
  await lead().failInTurn("a", 12, { version: "2" });
  await lead().failInTurn("b", 12, { version: "2" });
  expect(await lead().taskIds()).toBe("b11 b10 b9 b8 b7 b6 b5 a0 old0 yesterday0");
  expect(storedNodes()).toHaveLength(10);
});

test("lost instances never displace a crash, and no logs are requested for them", async () => {
  const { failInTurn, taskIds } = lead();
  await failInTurn("crash", 2);
  await failInTurn("lost", 20, lost);
  expect(await taskIds()).toBe("lost19 lost18 lost17 crash1 crash0");
  expect(fetchLogTail).toHaveBeenCalledTimes(4);
});

test("of 1,000 crashes of one app at once, only the first two and the last are stored", async () => {
  const { fail, taskIds } = lead();
  for (let n = 0; n < 1_000; n++) fail(`t${n}`, { timestamp: Date.now() + n });
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await taskIds()).toBe("t999 t1 t0");
  expect(fetchLogTail).toHaveBeenCalledTimes(6);
});

test("when many apps crash, each second has one write and the log requests of ten failures", async () => {
  const { fail, failInTurn } = lead();
  await failInTurn("t", 1);
  for (let n = 0; n < 200; n++) fail(`t${n}`, { appId: `/app${n}` });
  await vi.advanceTimersByTimeAsync(0);
  const commits = store.commits;
  vi.mocked(fetchLogTail).mockClear();
  await vi.advanceTimersByTimeAsync(3_000);
  expect([store.commits - commits, vi.mocked(fetchLogTail).mock.calls.length]).toEqual([3, 60]);
});

test("a record never exceeds 8 KiB, and keeps the end of each log", async () => {
  const data = `${'"\\é😀\u0001'.repeat(1_000)}end`;
  vi.mocked(fetchLogTail).mockResolvedValue({ data, isCut: true });
  await lead().failInTurn("t".repeat(250), 1, { message: data, host: "h".repeat(250) });
  expect(storedNodes().map(([, { value }]) => value.length <= 8_192)).toEqual([true]);
  const end = expect.stringMatching(/é😀end$/);
  expect(await lead().recorder.of("/www")).toMatchObject([{ stdout: end, stderr: end }]);
});

test("an app's secrets are masked, and a partial first line is dropped", async () => {
  vi.mocked(fetchLogTail).mockResolvedValue({ data: "ect-horse\nlogin correct-horse failed\n", isCut: true });
  await lead({ secrets: { db: { source: "password" } } }).failInTurn("t", 1, { message: "correct-horse" });
  expect(await lead().recorder.of("/www")).toMatchObject([
    { message: "********", stdout: "login ******** failed", stderr: "login ******** failed" },
  ]);
});

test("no log lines are stored if one of the app's secrets cannot be decrypted", async () => {
  await lead({ secrets: { db: { source: "other" } } }).failInTurn("t", 1);
  expect(await lead().recorder.of("/www")).toMatchObject([{ stdout: undefined, stderr: undefined }]);
});

test("a failed write is logged once and retried", async () => {
  const { failInTurn, taskIds } = lead();
  await failInTurn("a", 1);
  store.fault = new Error("no quorum");
  await failInTurn("b", 2);
  expect([await taskIds(), await lead().taskIds()]).toEqual(["b1 b0 a0", "a0"]);
  store.fault = undefined;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await lead().taskIds()).toBe("b1 b0 a0");
  expect(logged).toEqual([expect.stringContaining("no quorum")]);
});

test("a store that cannot be read gives a 503, and is read again for the next request", async () => {
  await lead().failInTurn("t", 1);
  vi.spyOn(store, "list").mockRejectedValueOnce(new Error("no quorum"));
  const { taskIds } = lead();
  await expect(taskIds()).rejects.toMatchObject({ status: 503 });
  expect(await taskIds()).toBe("t0");
});

test("expired and corrupt nodes are deleted, but a node of a later format is left alone", async () => {
  store.values.set("/failures/records/later", { value: Buffer.from('{"format":2}'), version: 0 });
  store.values.set("/failures/records/corrupt", { value: Buffer.from("{"), version: 0 });
  const { failInTurn, taskIds } = lead();
  await failInTurn("t", 1);
  vi.setSystemTime(Date.now() + 14 * 24 * hourMs - 2_000);
  expect(await taskIds()).toBe("t0");
  await vi.advanceTimersByTimeAsync(60_000);
  expect([await taskIds(), storedNodes().map(([key]) => key)]).toEqual(["", ["/failures/records/later"]]);
});

test("a stopped recorder writes nothing more and leaves no timer", async () => {
  const { recorder, fail } = lead();
  fail("t");
  recorder.stop();
  await vi.advanceTimersByTimeAsync(0);
  expect([store.commits, vi.getTimerCount()]).toEqual([0, 0]);
});
