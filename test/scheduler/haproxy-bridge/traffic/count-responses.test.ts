import { expect, test } from "vitest";
import { countResponses } from "../../../../src/scheduler/haproxy-bridge/traffic/count-responses.ts";
import type { ServerCounters } from "../../../../src/scheduler/haproxy-bridge/traffic/haproxy-stats.ts";

const zero = { responses: 0, serverErrors: 0, responseErrors: 0, aborts: 0, sectionErrors: 0 };
const server = (key: string, counters: Partial<ServerCounters>, section = "www") => ({
  key,
  section,
  counters: { ...zero, ...counters },
});
const errorsOf = (...readings: Parameters<typeof countResponses>) =>
  [...countResponses(...readings).values()].map(({ serverErrors }) => serverErrors);

// The counters are those that HAProxy 2.2, 2.6, 3.0 and 3.2 show after one request.
test.each<[string, Partial<ServerCounters>, number]>([
  ["a 500", { responses: 1, serverErrors: 1, sectionErrors: 1 }, 1],
  ["a timeout", { responseErrors: 1, sectionErrors: 1 }, 1],
  ["a dropped POST in 3.2", { responseErrors: 2, sectionErrors: 1 }, 1],
  ["a dropped GET in 3.2", { responseErrors: 5, sectionErrors: 1 }, 1],
  ["a truncated response", { responses: 1, responseErrors: 1, aborts: 1 }, 1],
  ["a GET that another server answered", { responseErrors: 1 }, 0],
  ["a 503 for too many connections", { sectionErrors: 1 }, 0],
])(
  "each failed request counts as one server error, unless the instance is not at fault (case: %s; counters: %j; errors: %i)",
  (_, counters, errors) => {
    expect(errorsOf([], [server("a", counters)])).toEqual([errors]);
  },
);

test("5xx responses that HAProxy itself generates are divided among the failing servers of the same backend", () => {
  const sectionErrors = 34;
  const now = [
    server("a", { responseErrors: 40, sectionErrors }),
    server("b", { responseErrors: 20, sectionErrors }),
    server("c", { responses: 9, serverErrors: 4, sectionErrors }),
    server("d", { responseErrors: 3 }, "other"),
  ];
  expect(errorsOf([], now)).toEqual([20, 10, 4, 0]);
});

test("errors from before the previous reading are not blamed on a new server", () => {
  const old = server("a", { responseErrors: 50, sectionErrors: 50 });
  expect(errorsOf([old], [old, server("b", { responseErrors: 2, sectionErrors: 50 })])).toEqual([0, 0]);
});
