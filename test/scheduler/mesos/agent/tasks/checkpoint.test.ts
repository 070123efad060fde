import { createHash } from "node:crypto";
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import {
  Checkpoint,
  type RecoveredState,
} from "../../../../../src/scheduler/mesos/agent/tasks/checkpoint.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { errno } from "../../../../support/errno.ts";
import fc from "../../../../support/property.ts";

vi.mock("node:fs", async (real) => {
  const fs = await real<typeof import("node:fs")>();
  return {
    ...fs,
    accessSync: vi.fn(fs.accessSync),
    closeSync: vi.fn(fs.closeSync),
    fsyncSync: vi.fn(fs.fsyncSync),
    openSync: vi.fn(fs.openSync),
    rmSync: vi.fn(fs.rmSync),
  };
});

let workDir = "";
beforeEach(() => {
  vi.resetAllMocks();
  workDir = mkdtempSync(join(tmpdir(), "checkpoint-"));
});
afterEach(() => rmSync(workDir, { recursive: true, force: true }));

const taskOf = (frameworkId: string, taskId: string): AgentTask => ({
  frameworkId,
  info: { name: "t", task_id: id(taskId), agent_id: id("A"), resources: [], command: { value: "x" } },
  kind: "command",
  containerId: "c",
  directory: "/sandbox",
  launchedAt: 1,
  state: "TASK_RUNNING",
  statuses: [{ task_id: id(taskId), state: "TASK_RUNNING" }],
  unacknowledged: [],
  process: { pid: 1, startTicks: "2", bootId: "3" },
  retryAt: 5,
  retryMs: 6,
  kill: { deadline: 7, hard: true },
  healthy: undefined,
});
const present = { resources: [], attributes: [] };
const recover = (checkpoint = new Checkpoint(workDir)): RecoveredState =>
  checkpoint.recover(present, expect.fail);
const inMeta = (...path: readonly string[]): string => join(workDir, "meta", ...path);

function place(path: string, text: string): void {
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text);
}

test("checkpointed state is recovered, except for retry times, and removed state is not", () => {
  const checkpoint = new Checkpoint(workDir);
  expect(recover(checkpoint)).toEqual({ identity: undefined, frameworks: [], tasks: [] });
  const framework = { id: id("F"), user: "u", name: "f" };
  const identity = { agentId: "A", resources: [], attributes: [] };
  const [one, other] = [taskOf("F", "one"), taskOf("F", "other")];
  checkpoint.keepIdentity(identity);
  checkpoint.keepFramework(framework);
  for (const task of [one, other]) checkpoint.keepTask(task);
  checkpoint.forgetTask(other);
  const found = recover();
  expect(found).toMatchObject({ identity, frameworks: [framework] });
  expect(found.tasks).toEqual([
    { ...one, retryAt: 0, retryMs: 0, kill: { deadline: undefined, hard: false } },
  ]);
  checkpoint.forgetFramework("F");
  expect(recover(checkpoint)).toEqual({ identity, frameworks: [], tasks: [] });
});

test("recovery removes a run directory that belongs to no known task", () => {
  const checkpoint = new Checkpoint(workDir);
  checkpoint.keepTask(taskOf("F", "one"));
  for (const containerId of ["c", "stray"])
    place(join(checkpoint.runDirectory(containerId), "stdout"), "said");
  recover();
  expect(readdirSync(inMeta("runs"))).toEqual(["c"]);
});

test("ids with any characters get their own files inside the checkpoint directory", async () => {
  const ids = fc.oneof(
    fc.string({ minLength: 1, maxLength: 255, unit: "grapheme" }),
    fc.constantFrom("..", ".", "../x", "a/b", "a.json"),
  );
  await fc.assert(
    fc.property(fc.uniqueArray(ids, { minLength: 1, maxLength: 4 }), (names) => {
      const checkpoint = new Checkpoint(workDir);
      for (const name of names) checkpoint.keepTask(taskOf(name, name));
      const kept = recover(checkpoint).tasks.map(({ info }) => info.task_id.value);
      expect(kept.toSorted()).toEqual(names.toSorted());
      for (const name of names) checkpoint.forgetFramework(name);
      expect(recover(checkpoint).tasks).toEqual([]);
    }),
    { numRuns: 50 },
  );
});

test.each([
  ["no JSON", "{"],
  ["another shape", '{"frameworkId": 7, "agentId": 7}'],
])("a corrupt checkpoint (%s) is moved aside and logged, and the others are recovered", (_what, text) => {
  const checkpoint = new Checkpoint(workDir);
  const identity = { ...present, agentId: "A" };
  checkpoint.keepIdentity(identity);
  checkpoint.keepFramework({ id: id("F"), user: "u", name: "f" });
  checkpoint.keepTask(taskOf("F", "one"));
  const damaged = [inMeta("agent.json"), inMeta("tasks", "F", "t.json"), inMeta("frameworks", "F.json")];
  for (const path of damaged) place(path, text);
  const log: string[] = [];
  const found = new Checkpoint(workDir).recover(present, (line) => log.push(line));
  expect(log).toEqual(
    damaged.map((path) =>
      expect.stringContaining(`checkpoint ${path} is corrupt and was moved to ${path}.damaged: `),
    ),
  );
  expect(found.tasks).toMatchObject([{ info: { task_id: id("one") } }]);
  // The agent's ID and the framework are restored from the task's checkpoint. The framework is expected to resubscribe.
  expect(found.identity).toEqual(identity);
  expect(found.frameworks).toMatchObject([{ id: id("F"), user: "nobody", failover_timeout: 604_800 }]);
  expect(recover()).toEqual(found);
});

test("a directory in the place of agent.json is moved aside too", () => {
  place(inMeta("agent.json", "file"), "");
  place(inMeta("agent.json.damaged"), "{");
  const checkpoint = new Checkpoint(workDir);
  expect(checkpoint.recover(present, () => undefined).tasks).toEqual([]);
  checkpoint.keepIdentity({ ...present, agentId: "A" });
  expect(recover().identity).toMatchObject({ agentId: "A" });
});

test.each([
  ["nothing", ""],
  ["zeros", "\0\0\0"],
])("a task checkpoint that holds %s, as after a power failure, is ignored", (_what, text) => {
  place(inMeta("tasks", "F", "t.json"), text);
  expect(recover().tasks).toEqual([]);
});

test("a later version's checkpoint is rejected and left unchanged; an earlier version's is upgraded", () => {
  const file = inMeta("agent.json");
  place(file, '{"agentId":"A"}');
  expect(recover().identity).toMatchObject({ agentId: "A" });
  expect(readFileSync(file, "utf8")).toContain('"format":1');
  const later = '{"format":2,"agent":"A"}';
  place(file, later);
  expect(() => recover()).toThrow(
    "written by a later version of provision (format 2, and this one reads up to 1)",
  );
  expect(readFileSync(file, "utf8")).toBe(later);
});

const failing = (code: string) => (): never => {
  throw errno(code);
};

test.each([
  ["EROFS", "its file system is read-only", "dmesg"],
  ["EACCES", "the agent has no write permission for it", "make the agent's user the owner of the directory"],
])("a work_dir that fails with %s is rejected: %s", (code, state, fix) => {
  vi.mocked(accessSync).mockImplementationOnce(failing(code));
  const check = () => new Checkpoint(workDir).checkWritable();
  expect(check).toThrow(
    expect.objectContaining({ message: expect.stringContaining(state), fix: expect.stringContaining(fix) }),
  );
  expect(check).not.toThrow();
});

test("on a full disk, reserved space is released until the write succeeds; other errors release none", () => {
  const checkpoint = new Checkpoint(workDir);
  const keep = () => checkpoint.keepTask(taskOf("F", "one"));
  vi.mocked(openSync).mockImplementationOnce(failing("ENOSPC"));
  expect(keep).toThrow("ENOSPC");
  rmSync(inMeta(), { recursive: true });
  checkpoint.reserveSpace();
  vi.mocked(openSync).mockImplementationOnce(failing("EIO"));
  expect(keep).toThrow("EIO");
  vi.mocked(openSync).mockImplementationOnce(failing("ENOSPC")).mockImplementationOnce(failing("EDQUOT"));
  keep();
  expect([statSync(inMeta("room")).size, recover().tasks.length]).toEqual([1024 * 1024, 1]);
});

test("only the agent's identity is fsynced, and no file stays open", () => {
  const checkpoint = new Checkpoint(workDir);
  checkpoint.keepTask(taskOf("F", "one"));
  expect(fsyncSync).not.toHaveBeenCalled();
  checkpoint.keepIdentity({ ...present, agentId: "A" });
  expect(fsyncSync).toHaveBeenCalledOnce();
  expect(closeSync).toHaveBeenCalledTimes(2);
});

test("a task's logs are removed with its checkpoint, and removing it twice is harmless", () => {
  const checkpoint = new Checkpoint(workDir);
  const task = taskOf("F", "one");
  checkpoint.keepTask(task);
  place(join(checkpoint.runDirectory("c"), "stdout"), "said");
  for (const _ of [1, 2]) {
    checkpoint.forgetTask(task);
    checkpoint.forgetFramework("F");
  }
  expect(existsSync(checkpoint.runDirectory("c"))).toBe(false);
});

test("a log that cannot be removed because of EPERM is left, but any other error is thrown", () => {
  const forgetting = (code: string) => () => {
    vi.mocked(rmSync).mockReturnValueOnce().mockImplementationOnce(failing(code));
    new Checkpoint(workDir).forgetTask(taskOf("F", "one"));
  };
  expect(forgetting("EPERM")).not.toThrow();
  expect(forgetting("EIO")).toThrow("EIO");
});

test("an agent ID recovered from a task's checkpoint is kept after the task is removed, and the task's framework is assumed to use checkpointing", () => {
  const checkpoint = new Checkpoint(workDir);
  checkpoint.keepTask(taskOf("F", "one"));
  expect(recover().frameworks).toMatchObject([{ checkpoint: true }]);
  checkpoint.forgetFramework("F");
  expect(recover().identity).toMatchObject({ agentId: "A" });
});

test("a corrupt checkpoint is moved aside even if a directory already has the .damaged name", () => {
  place(inMeta("agent.json.damaged", "file"), "");
  place(inMeta("agent.json"), "{");
  new Checkpoint(workDir).recover(present, () => undefined);
  expect(readFileSync(inMeta("agent.json.damaged"), "utf8")).toBe("{");
});

test("recovery writes nothing if the checkpoints are intact", () => {
  new Checkpoint(workDir).keepIdentity({ ...present, agentId: "A" });
  recover();
  expect(fsyncSync).toHaveBeenCalledOnce();
});

test("a task is checkpointed with its health and its newest check, in a file that only the agent can read", () => {
  const task = {
    ...taskOf("F", "a.b.c"),
    kind: "docker",
    healthy: false,
    kill: undefined,
    checkChange: { mark: "m", isTrusted: true },
  } as const;
  new Checkpoint(workDir).keepTask({ ...task, evicted: "too large" });
  expect(recover().tasks).toEqual([{ ...task, retryAt: 0, retryMs: 0 }]);
  expect(statSync(inMeta("tasks/F/a%2Eb%2Ec.json")).mode & 0o777).toBe(0o600);
});

test("an id of up to 200 characters is the file name, as in earlier agents; a longer one is hashed", () => {
  for (const length of [200, 201]) new Checkpoint(workDir).keepTask(taskOf("F", "x".repeat(length)));
  const hash = createHash("sha256").update("x".repeat(201)).digest("hex");
  expect(readdirSync(inMeta("tasks/F")).sort()).toEqual([`${hash}.json`, `${"x".repeat(200)}.json`]);
});

test("both work_dir and meta must be writable, and the error names the one that is not", () => {
  vi.mocked(accessSync).mockReturnValueOnce().mockImplementationOnce(failing("EPERM"));
  expect(() => new Checkpoint(workDir).checkWritable()).toThrow(`write task checkpoints to ${inMeta()}`);
  expect(vi.mocked(accessSync).mock.calls).toEqual([
    [workDir, constants.W_OK],
    [inMeta(), constants.W_OK],
  ]);
});
