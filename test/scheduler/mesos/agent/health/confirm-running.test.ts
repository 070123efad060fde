import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { RunningConfirmer } from "../../../../../src/scheduler/mesos/agent/health/confirm-running.ts";
import {
  confirmRunningLabel,
  encodeMarkRequest,
  runningMarkOf,
} from "../../../../../src/scheduler/mesos/protocol/running-mark.ts";
import { AgentHarness } from "../agent-harness.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function started(key: string, isRunning: () => boolean) {
  const agent = new AgentHarness();
  agent.link();
  agent.launch("t", "x", { labels: { labels: [{ key, value: "true" }] } });
  agent.happen({ is: "started", ...agent.container("t"), containerStatus: {} });
  const [task = expect.unreachable()] = agent.state.tasks.values();
  const confirmer = new RunningConfirmer({
    isRunning: async () => isRunning(),
    onConfirmed: (_task, mark) => agent.happen({ is: "running", ...agent.container("t"), mark }),
  });
  confirmer.watchStart(task);
  const markAfter = async (ms: number): Promise<number | undefined> => {
    await vi.advanceTimersByTimeAsync(ms);
    return runningMarkOf(task.statuses.at(-1));
  };
  return { agent, task, confirmer, markAfter };
}

test("a task is confirmed after the minimum uptime, and again on request", async () => {
  const { agent, task, confirmer, markAfter } = started(confirmRunningLabel, () => true);
  expect([await markAfter(4_999), await markAfter(1)]).toEqual([0, 1]);
  const ids = { framework_id: { value: task.frameworkId }, task_id: task.info.task_id };
  expect(agent.command({ type: "MESSAGE", ...ids, data: encodeMarkRequest(7) })).toEqual([
    { do: "confirm-running", task, mark: 7 },
  ]);
  void confirmer.confirm(task, 7);
  expect(await markAfter(1)).toBe(7);
});

test("a task whose exit is not reported yet is never confirmed", async () => {
  const { agent, markAfter } = started(confirmRunningLabel, () => false);
  expect(await markAfter(60_000)).toBe(0);
  agent.happen({ is: "ended", ...agent.container("t"), ending: { exitCode: 0 } });
  expect([await markAfter(1_000), vi.getTimerCount()]).toEqual([0, 0]);
});

test("another framework's task gets no mark", async () => {
  expect(await started("other", () => true).markAfter(60_000)).toBeUndefined();
});
