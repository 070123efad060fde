import { expect, test, vi } from "vitest";
import {
  logDriverQuery,
  logLimitArgs,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-log-limits.ts";
import { runToolThrottled } from "../../../../../src/scheduler/mesos/agent/process/run-tool.ts";

vi.mock("../../../../../src/scheduler/mesos/agent/process/run-tool.ts");

test.each([
  ["json-file", "log-opt", "tag=web", ["max-size=9", "max-file=2"]],
  ["json-file", "log-opt", "max-file=5", ["max-size=9"]],
  ["local", "log-opt", "max-size=1g", ["max-file=2"]],
  ["journald", "log-driver", "json-file", ["max-size=9", "max-file=2"]],
  ["journald", "log-opt", "tag=web", []],
  ["json-file", "log-driver", "syslog", []],
])(
  "with the default log driver %s and the Docker parameter %s %s, the log limits are %j",
  (driver, key, value, limits) => {
    expect(logLimitArgs(9, driver, [{ key, value }])).toEqual(
      limits.flatMap((limit) => ["--log-opt", limit]),
    );
  },
);

test("a change of Docker's default log driver is noticed, and a failed query keeps the last known driver", async () => {
  let now = 0;
  const query = logDriverQuery({ docker: "docker" }, { now: () => now, monotonic: () => now });
  const seen: string[] = [];
  for (const LoggingDriver of ["journald", "json-file", ""]) {
    const stdout = LoggingDriver && JSON.stringify({ LoggingDriver });
    vi.mocked(runToolThrottled).mockResolvedValue({ exitCode: stdout ? 0 : 1, stdout, stderr: "" });
    seen.push(await query(new AbortController().signal));
    now += 10_000;
  }
  expect(seen).toEqual(["journald", "json-file", "json-file"]);
});
