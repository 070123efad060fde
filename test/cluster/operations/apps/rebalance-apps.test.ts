import { expect, test } from "vitest";
import type { MarathonClient, MarathonRequest } from "../../../../src/cluster/client/marathon-client.ts";
import {
  type FollowOptions,
  outcomeOf,
  rebalanceApps,
} from "../../../../src/cluster/operations/apps/rebalance-apps.ts";

const moves = [{ instanceId: "t", from: "a1", to: "a2" }];

/** Follows a Marathon that gives these answers in turn. */
async function follow(answers: object[], options: Partial<FollowOptions> = {}) {
  const [requests, lines]: [string[], string[]] = [[], []];
  const ask = async (path: string, _schema: unknown, { method }: MarathonRequest) => {
    requests.push(`${method} ${path}`);
    return {
      apps: [{ id: "/web", hosts: [{ host: "a1", instances: 2 }], moves, moved: 0, ...answers.shift() }],
    };
  };
  const apps = await rebalanceApps(
    { marathon: { ask } as MarathonClient, id: "/", hosts: ["a2"] },
    {
      timeoutMs: 60_000,
      pollMs: 0,
      signal: new AbortController().signal,
      report: (line) => lines.push(line),
      ...options,
    },
  );
  return { requests, lines: [...lines, ...apps.map((app) => outcomeOf(app, false))] };
}

test("the request is repeated for a new leader, and a failure is reported", async () => {
  const statuses = ["moving", "moving", "idle", "waiting"].map((status) => ({ status }));
  const { requests, lines } = await follow([...statuses, { status: "failed", failure: "it crashed" }]);
  expect(requests.filter((one) => one.startsWith("POST"))).toEqual([
    "POST /v2/rebalance?host=a2",
    "POST /v2/rebalance/web?host=a2",
  ]);
  expect(lines).toEqual([
    "/web: moving an instance from a1 to a2",
    "/web was not rebalanced: it crashed. It keeps running: 2 on a1",
  ]);
});

test.each([{ skipsBlocked: true }, { timeoutMs: 0 }])(
  "with %j, a blocked app ends the wait",
  async (options) => {
    const blocked = { status: "waiting", reason: "it is being deployed" };
    const { lines } = await follow(
      [{ status: "waiting", reason: "an instance is stopping" }, blocked],
      options,
    );
    expect(lines.at(-1)).toBe("/web is not rebalanced yet: it is being deployed");
  },
);
