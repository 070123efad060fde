/** Where, when and how often a health check probes, and how it judges the responses. The network and the clock are fake. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { type Probe, probe } from "../../../../../src/scheduler/http/client/probe.ts";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import {
  checkHealth,
  type HealthCheckOptions,
  type HealthVerdict,
} from "../../../../../src/scheduler/mesos/agent/health/health-check.ts";
import { listensInside, probeInside } from "../../../../../src/scheduler/mesos/agent/health/probe-inside.ts";
import type { HealthCheck } from "../../../../../src/scheduler/mesos/protocol/task.ts";

vi.mock("../../../../../src/scheduler/http/client/probe.ts", async (real) => ({
  ...(await real<object>()),
  probe: vi.fn(),
}));
vi.mock("../../../../../src/scheduler/mesos/agent/health/probe-inside.ts", () => ({
  loopback: "127.0.0.1",
  listensInside: vi.fn(),
  probeInside: vi.fn(),
}));
beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

type Outcome = Awaited<ReturnType<Probe>> & { readonly takesMs?: number };
const refused = { failure: "refused", isRefused: true } as const;

interface Scene {
  /** The responses in order; the last one repeats. */
  readonly outside?: readonly Outcome[];
  /** If set, something listens in the container's own network. */
  readonly inside?: readonly Outcome[];
  readonly kind?: "docker" | "command";
  readonly network?: string;
  readonly healthy?: boolean;
  readonly seconds?: number;
  readonly run?: HealthCheckOptions["run"];
}

/** Runs the check with one probe per second, no delay and no grace period, unless the check overrides these. */
async function watch(check: HealthCheck, scene: Scene) {
  const { outside = [], inside, kind = "command", network, healthy, seconds = 0.5 } = scene;
  const seen = { looks: [] as string[], limits: [] as number[], verdicts: [] as HealthVerdict[], faults: 0 };
  const answering = (from: string, outcomes: readonly Outcome[]): Probe => {
    const left = [...outcomes];
    return async ({ protocol, host, port, path, timeoutMs }) => {
      seen.looks.push(`${from}${protocol} ${host} ${port}${path}`);
      seen.limits.push(timeoutMs);
      const outcome = (left.length > 1 ? left.shift() : left[0]) ?? {};
      if (outcome.takesMs !== undefined) await new Promise((done) => setTimeout(done, outcome.takesMs));
      return outcome;
    };
  };
  vi.mocked(probe).mockImplementation(answering("", outside));
  vi.mocked(probeInside).mockReturnValue(answering("inside ", inside ?? []));
  vi.mocked(listensInside).mockImplementation((pid) => pid === 77 && inside !== undefined);
  // An agent has been up for a while when a task arrives.
  await vi.advanceTimersByTimeAsync(3_600_000);
  const stop = new AbortController();
  const checking = checkHealth({
    task: { kind, healthy, info: { container: { docker: { network } } } } as AgentTask,
    check: { delay_seconds: 0, interval_seconds: 1, grace_period_seconds: 0, ...check },
    containerStatus: { executor_pid: 77, network_infos: [{ ip_addresses: [{ ip_address: "172.17.0.2" }] }] },
    signal: stop.signal,
    onVerdict: (verdict) => seen.verdicts.push(verdict),
    leastPauseMs: () => 0,
    run: scene.run ?? (async () => 0),
    onFault: () => seen.faults++,
  });
  await vi.advanceTimersByTimeAsync(seconds * 1000);
  stop.abort();
  await vi.runAllTimersAsync();
  await checking;
  return { ...seen, told: seen.verdicts.map(({ healthy, cause }) => cause ?? healthy) };
}

const http = { http: { port: 8080 } };
const tcp = { tcp: { port: 5432 } };
const bridged = { kind: "docker", network: "BRIDGE" } as const;

describe("an HTTP check", () => {
  test.each<[Outcome, unknown[]]>([
    [{ status: 199 }, ["returned HTTP 199"]],
    [{ status: 200 }, [true]],
    [{ status: 201, location: "/made" }, [true]],
    [{ status: 399 }, [true]],
    [{ status: 400 }, ["returned HTTP 400"]],
    [refused, ["refused"]],
    [{ failure: "no answer in 19998 ms", isTimedOut: true }, ["timed out"]],
    [{ failure: "too many open files", isMissed: true }, []],
  ])(
    "a status from 200 to 399 passes, and a failure is reported with its cause (probe result: %j, reported: %j)",
    async (outcome, told) => {
      expect(await watch(http, { outside: [outcome] })).toMatchObject({
        told,
        looks: ["HTTP 127.0.0.1 8080/"],
      });
    },
  );

  test("accepts only the statuses that it lists", async () => {
    const scene = { outside: [{ status: 401 }, { status: 200 }], seconds: 1.5 };
    expect((await watch({ http: { port: 1, statuses: [401] } }, scene)).told).toEqual([
      true,
      "returned HTTP 200",
    ]);
  });

  test.each([
    ["/in?to=1", "HTTP 127.0.0.1 8080/in?to=1"],
    ["https://example.test/in", "HTTPS example.test 443/in"],
    ["http://[::1]/", "HTTP ::1 80/"],
  ])("follows a redirect to %s within the remaining timeout", async (location, look) => {
    const outside = [{ status: 300, location, takesMs: 300 }, { status: 503 }];
    expect(await watch({ http: { port: 8080, path: "up" }, timeout_seconds: 2 }, { outside })).toMatchObject({
      looks: ["HTTP 127.0.0.1 8080/up", look],
      limits: [2000, 1700],
      told: ["returned HTTP 503"],
    });
  });

  test("follows at most ten redirects", async () => {
    const { looks, told } = await watch(http, { outside: [{ status: 302, location: "/again" }] });
    expect([looks.length, told]).toEqual([11, ["too many redirects, or an invalid redirect"]]);
  });
});

describe("checking a container", () => {
  test.each<[Scene, string]>([
    [bridged, "172.17.0.2"],
    [{ kind: "docker", network: "HOST" }, "127.0.0.1"],
    [{ kind: "docker" }, "127.0.0.1"],
    [{ kind: "command", network: "BRIDGE" }, "127.0.0.1"],
  ])(
    "only a container with its own network is probed at its own address (task: %j, probed address: %s)",
    async (scene, host) => {
      expect((await watch(tcp, scene)).looks).toEqual([`TCP ${host} 5432`]);
    },
  );

  const [outer, inner] = ["HTTP 172.17.0.2 8080/", "inside HTTP 127.0.0.1 8080/"];
  test.each<[string, Scene, string[], unknown[]]>([
    ["answers outside", { outside: [{ status: 200 }], inside: [] }, [outer, outer], [true, true]],
    [
      "listens only on its loopback interface",
      { outside: [refused], inside: [{ status: 200 }] },
      [outer, inner, inner],
      [true, true],
    ],
    [
      "fails both outside and inside",
      { outside: [refused], inside: [{ status: 500 }] },
      [outer, inner, outer, inner],
      ["returned HTTP 500", false],
    ],
    ["listens nowhere", { outside: [refused] }, [outer, outer], ["refused", false]],
    [
      "uses up the whole timeout on the outside probe",
      { outside: [{ ...refused, takesMs: 1000 }], inside: [] },
      [outer],
      ["refused"],
    ],
  ])(
    "an HTTP check falls back to probing from inside the container's network namespace (case: the container %s)",
    async (_, scene, looks, told) => {
      const seen = await watch({ ...http, timeout_seconds: 1 }, { ...bridged, ...scene, seconds: 1.5 });
      expect(seen).toMatchObject({ looks, told });
    },
  );

  test.each<[Scene, unknown[]]>([
    [{ outside: [{}] }, [true]],
    [{ outside: [refused] }, ["refused"]],
    [{ outside: [refused], inside: [] }, [true]],
    [{ outside: [refused], inside: [], kind: "command" }, ["refused"]],
    [{ outside: [{ failure: "its queue is full" }], inside: [] }, ["its queue is full"]],
    [{ outside: [{ failure: "no ports left", isMissed: true }] }, []],
  ])(
    "a refused TCP check still passes if the port is listening inside the container (probe results: %j, reported: %j)",
    async (scene, told) => {
      expect((await watch(tcp, { ...bridged, ...scene })).told).toEqual(told);
    },
  );
});

describe("a health check over time", () => {
  test("a failure cause is reported once, and again after the task was healthy in between", async () => {
    const { told } = await watch(tcp, { outside: [refused, refused, {}, refused], seconds: 3.5 });
    expect(told).toEqual(["refused", false, true, "refused"]);
  });

  test.each([
    [1, [true, true, true]],
    [3, [false, false, true]],
    [0, [false, false, false]],
  ])(
    "a task is killed after consecutive_failures failures, or never if that is 0 (limit: %i, kill after each failure: %j)",
    async (consecutive_failures, kills) => {
      const { verdicts } = await watch(
        { ...tcp, consecutive_failures },
        { outside: [refused], seconds: 2.5 },
      );
      expect(verdicts.map(({ killAsUnhealthy }) => killAsUnhealthy)).toEqual(kills);
    },
  );

  test("during the grace period, a failure cause is reported after five seconds, but the task is not marked unhealthy", async () => {
    const patient = { ...tcp, grace_period_seconds: 60 };
    expect((await watch(patient, { outside: [refused], seconds: 4.9 })).verdicts).toEqual([]);
    expect((await watch(patient, { outside: [refused], seconds: 30 })).verdicts).toEqual([
      { healthy: undefined, killAsUnhealthy: false, cause: "refused" },
    ]);
  });

  test("a task that was healthy before an agent restart gets no new grace period", async () => {
    const { verdicts } = await watch(
      { ...tcp, grace_period_seconds: 60 },
      { outside: [refused], healthy: true },
    );
    expect(verdicts).toMatchObject([{ healthy: false }]);
  });

  test.each([
    [{ delay_seconds: 5 }, 6.5, 2],
    [{ interval_seconds: 0 }, 0.95, 10],
  ])("with the settings %j, a period of %d s contains %i probes", async (times, seconds, looks) => {
    expect((await watch({ ...tcp, ...times }, { seconds })).looks).toHaveLength(looks);
  });

  test.each([
    [0, Number.POSITIVE_INFINITY],
    [1, 1000],
    [undefined, 20_000],
  ])("timeout_seconds %s gives a probe a timeout of %d ms", async (timeout_seconds, ms) => {
    expect((await watch({ ...tcp, timeout_seconds }, {})).limits).toEqual([ms]);
  });
});

describe("a command check", () => {
  const command = { command: { value: "x" } };

  test("a check command that is killed is not retried unless the agent had stalled", async () => {
    const run = vi.fn(async () => undefined);
    expect((await watch(command, { run })).told).toEqual(["timed out or was killed"]);
    expect(run).toHaveBeenCalledTimes(1);
  });

  test.each([
    ["EMFILE", 0, []],
    ["EACCES", 1, [expect.stringContaining("could not be run")]],
  ])(
    "a check command that cannot be started is logged unless the host is out of resources (error: %s, times logged: %i)",
    async (code, faults, told) => {
      const run = () => Promise.reject(Object.assign(new Error(code), { code }));
      expect(await watch(command, { run })).toMatchObject({ faults, told });
    },
  );
});

test("a check path that starts with a slash gets no second one", async () => {
  expect((await watch({ http: { port: 1, path: "/up" } }, {})).looks).toEqual(["HTTP 127.0.0.1 1/up"]);
});

test("a check with no command, HTTP or TCP target passes", async () => {
  expect((await watch({}, {})).told).toEqual([true]);
});

test("a probe result that arrives after its task has ended is not reported", async () => {
  expect((await watch(tcp, { outside: [{ ...refused, takesMs: 1_000 }] })).verdicts).toEqual([]);
});

test("a check command that returned its exit status after the timeout is not retried", async () => {
  const run = vi.fn(() => new Promise<number>((resolve) => setTimeout(resolve, 2_000, 3)));
  const { told } = await watch({ command: { value: "x" }, timeout_seconds: 1 }, { run, seconds: 2.5 });
  expect([told, run.mock.calls.length]).toEqual([["exited with status 3"], 1]);
});

test("at most five failure messages are reported for a task whose health check fails differently each time", async () => {
  const outside = [..."abcdefg"].map((failure) => ({ failure }));
  expect((await watch(tcp, { outside, seconds: 6.5 })).told).toEqual([..."abcde", false, false]);
});

test("a probe from inside the container gets the time left over from the outside probe, and requests the same path", async () => {
  const scene = { ...bridged, outside: [{ ...refused, takesMs: 300 }], inside: [{ status: 200 }] };
  expect(await watch({ http: { port: 1, path: "a/b" }, timeout_seconds: 2 }, scene)).toMatchObject({
    looks: ["HTTP 172.17.0.2 1/a/b", "inside HTTP 127.0.0.1 1/a/b"],
    limits: [2_000, 1_700],
  });
});
