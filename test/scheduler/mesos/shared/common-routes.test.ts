import { describe, expect, test, vi } from "vitest";
import { emptyResponse, jsonResponse, textResponse } from "../../../../src/scheduler/http/response.ts";
import { WireError } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import {
  commonRoutes,
  get,
  post,
  withHelp,
  withPathPrefixes,
} from "../../../../src/scheduler/mesos/shared/common-routes.ts";
import { readJson } from "../../../../src/scheduler/mesos/shared/json-call.ts";
import { commonOperatorResponse } from "../../../../src/scheduler/mesos/shared/operator-calls.ts";

vi.mock("node:os", async (real) => {
  const os = await real<typeof import("node:os")>();
  const host = {
    loadavg: () => [1, 5, 15],
    availableParallelism: () => 2,
    freemem: () => 3,
    totalmem: () => 4,
  };
  return { ...os, ...host, networkInterfaces: vi.fn(os.networkInterfaces) };
});

describe("an API call", () => {
  test("reading a request body returns an error message for invalid JSON or failed validation, but throws on an internal error", async () => {
    const read = (text: string, error?: Error) =>
      readJson({ text: async () => text } as never, (json) => {
        if (error !== undefined) throw error;
        return [json];
      });
    expect([await read("1"), await read("{"), await read("1", new WireError("odd"))]).toEqual([
      { value: [1] },
      { problem: expect.any(String) },
      { problem: "odd" },
    ]);
    await expect(read("1", new TypeError("a defect"))).rejects.toThrow("a defect");
  });

  const around = { flags: { a: "b" }, metrics: () => ({ own: 7 }) };
  const metrics = expect.arrayContaining([
    { name: "own", value: 7 },
    { name: "system/cpus_total", value: 2 },
  ]);
  test.each([
    ["GET_HEALTH", { get_health: { healthy: true } }],
    ["GET_FLAGS", { get_flags: { flags: [{ name: "a", value: "b" }] } }],
    ["GET_METRICS", { get_metrics: { metrics } }],
    ["GET_LOGGING_LEVEL", { get_logging_level: { level: 0 } }],
  ])("the operator call %s returns its result under the lowercase type name", (type, answer) => {
    expect(commonOperatorResponse(type, around)).toEqual(jsonResponse(200, { type, ...answer }));
  });
});

test("routes are also served under each of a daemon's prefixes, and /help lists each path once", async () => {
  const handle = () => emptyResponse(200);
  const routes = withHelp(withPathPrefixes(["/m", "/n"], [post("/a", handle), get("/a", handle)]));
  expect(routes.map(({ method, path }) => `${method} ${path}`).join()).toBe(
    "POST /a,GET /a,POST /m/a,GET /m/a,POST /n/a,GET /n/a,GET /help",
  );
  expect(await routes.at(-1)?.handle({} as never)).toEqual(textResponse(200, "/a\n/m/a\n/n/a\n"));
});

test("/metrics includes process, host, daemon and asynchronously collected metrics in Prometheus format", async () => {
  using _uptime = vi.spyOn(process, "uptime").mockReturnValue(8);
  using _rss = vi.spyOn(process.memoryUsage, "rss").mockReturnValue(9);
  const routes = commonRoutes({
    flags: {},
    metrics: () => ({ own: 6 }),
    askedMetrics: async () => ({ asked: 7 }),
  });
  const answer = await routes.find(({ path }) => path === "/metrics")?.handle({} as never);
  const lines =
    /\nmesos_process_resident_set_bytes 9\n.*\nmesos_process_uptime_secs 8\n.*\nmesos_system_load_5min 5\n.*\nmesos_own 6\nmesos_asked 7\n$/s;
  expect(answer).toMatchObject({ status: 200, body: { text: expect.stringMatching(lines) } });
});

describe("every daemon", () => {
  const routes = withHelp(commonRoutes({ flags: { a: "b" }, metrics: () => ({ own: 7 }) }));
  const answerAt = (path: string) => routes.find((route) => route.path === path)?.handle({} as never);
  const system = {
    "system/load_1min": 1,
    "system/load_5min": 5,
    "system/load_15min": 15,
    "system/cpus_total": 2,
    "system/mem_free_bytes": 3,
    "system/mem_total_bytes": 4,
  };
  const own = {
    "process/resident_set_bytes": expect.any(Number),
    "process/uptime_secs": expect.any(Number),
    own: 7,
  };

  test.each([
    ["/flags", jsonResponse(200, { flags: { a: "b" } })],
    ["/health", emptyResponse(200)],
    ["/metrics/snapshot", jsonResponse(200, { ...system, ...own })],
    [
      "/system/stats.json",
      jsonResponse(200, {
        avg_load_1min: 1,
        avg_load_5min: 5,
        avg_load_15min: 15,
        cpus_total: 2,
        mem_free_bytes: 3,
        mem_total_bytes: 4,
      }),
    ],
    [
      "/help",
      textResponse(
        200,
        "/flags\n/health\n/logging/toggle\n/metrics\n/metrics/snapshot\n/system/stats.json\n/version\n",
      ),
    ],
  ])("serves %s", async (path, answer) => {
    expect(await answerAt(path)).toEqual(answer);
  });
});
