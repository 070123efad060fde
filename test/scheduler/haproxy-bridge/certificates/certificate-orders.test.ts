import { describe, expect, test } from "vitest";
import {
  type AppHost,
  attemptsToKeep,
  failedAttempt,
  type OrderAttempt,
  type OrderPlan,
  type OrderPlanInput,
  planCertificateOrders,
  successfulAttempt,
} from "../../../../src/scheduler/haproxy-bridge/certificates/certificate-orders.ts";

const day = 86_400_000;
const nowMs = 1_000 * day;
const plan = (ground: Partial<OrderPlanInput>): OrderPlan =>
  planCertificateOrders({ wanted: [], held: new Map(), attempts: [], nowMs, ...ground });
const host = (name: string, app = "/a"): AppHost => ({ host: `${name}.example.com`, app });
const refused = (each: AppHost, atMs: number, before?: OrderAttempt): OrderAttempt =>
  failedAttempt(each, { before, failure: "refused", why: "no", nowMs: atMs });

describe("choosing the next certificate to order", () => {
  test("a host name needs an order if it has no certificate, or if less than a third of the certificate's lifetime is left", () => {
    const wanted = [host("a"), host("b")];
    const held = (leftDays: number) =>
      new Map([
        ["a.example.com", { startsAtMs: nowMs - (90 - leftDays) * day, endsAtMs: nowMs + leftDays * day }],
      ]);
    expect(plan({ wanted, held: held(31) }).next).toEqual(host("b"));
    expect(plan({ wanted: [host("a")], held: held(31) })).toEqual({
      next: undefined,
      over: [],
      problems: [],
    });
    expect(plan({ wanted: [host("a")], held: held(29) }).next).toEqual(host("a"));
    expect([plan({ held: held(31) }).over, plan({ held: held(29) }).over]).toEqual([[], ["a.example.com"]]);
  });

  test("a rejected order is retried with a growing delay, and the reason is reported", () => {
    const wanted = [host("a")];
    const first = refused(host("a"), nowMs);
    expect(plan({ wanted, attempts: [first] })).toMatchObject({
      next: undefined,
      problems: [{ what: 'a.example.com (app "/a") has no certificate yet: no' }],
    });
    expect(plan({ wanted, attempts: [first], nowMs: first.retryAtMs }).next).toEqual(host("a"));
    const second = refused(host("a"), first.retryAtMs, first);
    expect(second.retryAtMs - second.atMs).toBe(2 * (first.retryAtMs - first.atMs));
    let last = second;
    for (let time = 0; time < 2_000; time++) last = refused(host("a"), last.retryAtMs, last);
    expect(last.retryAtMs - last.atMs).toBe(day);
    // The clock was set back.
    expect(plan({ wanted, attempts: [first], nowMs: nowMs - day }).next).toEqual(host("a"));
  });

  test("an app is limited to ten new host names a week, without affecting other apps", () => {
    const names = Array.from({ length: 10 }, (_, each) => host(`h${each}`, "/greedy"));
    const attempts = names.map((each) => ({ ...refused(each, nowMs), failures: 0, retryAtMs: nowMs }));
    const wanted = [host("new", "/greedy"), host("www")];
    const { next, problems } = plan({ wanted, attempts });
    expect(next).toEqual(host("www"));
    expect(problems[0]?.what).toContain("the limit of 10 new host names per app per week is reached");
    expect(attemptsToKeep(attempts, [], nowMs + 6 * day)).toHaveLength(10);
    expect(attemptsToKeep(attempts, [], nowMs + 8 * day)).toEqual([]);
    expect(plan({ wanted, attempts, nowMs: nowMs + 8 * day }).next?.app).toBe("/a");
    // The limit does not apply to host names that were already ordered.
    expect(plan({ wanted: names, attempts }).next?.app).toBe("/greedy");
  });

  test("a new certificate that already looks due for renewal is not ordered again immediately", () => {
    const wanted = [host("a")];
    const held = new Map([["a.example.com", { startsAtMs: nowMs - 90 * day, endsAtMs: nowMs + day }]]);
    const attempts = [successfulAttempt(refused(host("a"), nowMs))];
    expect(plan({ wanted, held, attempts, nowMs: nowMs + 1_000 }).next).toBeUndefined();
    expect(plan({ wanted, held, attempts, nowMs: nowMs + day / 24 }).next).toEqual(host("a"));
  });

  test("apps take turns, so an app that just had an attempt waits for the others", () => {
    const wanted = [host("a1"), host("a2"), host("b", "/b")];
    const elsewhere = failedAttempt(host("a1"), {
      before: undefined,
      failure: "unreachable",
      why: "",
      nowMs,
    });
    expect(plan({ wanted, attempts: [elsewhere] }).next).toEqual(host("b", "/b"));
    expect(attemptsToKeep([elsewhere], [], nowMs)).toEqual([]);
  });
});

test.each([
  ["unreachable", [1, 2, 4, 8, 10]],
  ["cut-off", [5, 10, 20, 40, 80]],
  ["refused", [60, 120, 240, 480, 960]],
] as const)(
  "the delay before retrying a failed order doubles, from a start that depends on the failure (failure: %s; minutes: %j)",
  (failure, minutes) => {
    let before: OrderAttempt | undefined = successfulAttempt(refused(host("a"), 0));
    for (const wait of minutes) {
      before = failedAttempt(host("a"), { before, failure, why: "", nowMs: 0 });
      expect(before.retryAtMs).toBe(wait * 60_000);
    }
    expect(failedAttempt(host("a"), { before: undefined, failure, why: "", nowMs: 0 }).retryAtMs).toBe(
      minutes[0] * 60_000,
    );
  },
);

test.each([
  [299, 7 * day - 1, true],
  [300, 7 * day - 1, false],
  [300, 7 * day, true],
])(
  "the cluster may order 300 new names a week: with %i ordered %i ms ago, another order is allowed: %s",
  (count, agoMs, isAsked) => {
    const attempts = Array.from({ length: count }, (_, each) =>
      refused(host(`h${each}`, `/${each}`), nowMs - agoMs),
    );
    expect(plan({ wanted: [host("a")], attempts }).next !== undefined).toBe(isAsked);
  },
);

test("renewal is not due with exactly a third of the lifetime left, and an unused name's order attempts are kept a week", () => {
  const held = new Map([[host("a").host, { startsAtMs: nowMs - 60 * day, endsAtMs: nowMs + 30 * day }]]);
  expect(plan({ wanted: [host("a")], held }).next).toBeUndefined();
  const rememberedAfter = (ms: number) => attemptsToKeep([refused(host("a"), nowMs)], [], nowMs + ms).length;
  expect([7 * day - 1, 7 * day].map(rememberedAfter)).toEqual([1, 0]);
});

test("a certificate that is due is renewed despite the weekly limit on new names, and is kept meanwhile", () => {
  const attempts = Array.from({ length: 10 }, (_, each) => refused(host(`h${each}`), nowMs));
  const held = new Map([["a.example.com", { startsAtMs: nowMs - 89 * day, endsAtMs: nowMs + day }]]);
  const what = 'a.example.com (app "/a") has a certificate that is due for renewal';
  expect(plan({ wanted: [host("a")], held, attempts })).toEqual({
    next: host("a"),
    over: [],
    problems: [{ what }],
  });
});

test("the app whose latest attempt is oldest goes next, in whatever order the attempts are recorded", () => {
  const attempts = [refused(host("x"), 3), refused(host("y"), 1), refused(host("z", "/b"), 2)];
  expect(plan({ wanted: [host("a"), host("b", "/b")], attempts }).next).toEqual(host("b", "/b"));
});

test("an interrupted order counts as placed, and its retry delay is at most a day", () => {
  const cutOff = (before?: OrderAttempt) =>
    failedAttempt(host("a"), { before, failure: "cut-off", why: "", nowMs: 5 });
  expect([cutOff().askedAtMs, cutOff({ ...cutOff(), failures: 30 }).retryAtMs]).toEqual([5, 5 + day]);
});

test("attempts for a host that is still in use are remembered indefinitely", () => {
  const attempts = [refused(host("a"), day), refused(host("b"), day)];
  expect(attemptsToKeep(attempts, [host("b")], nowMs)).toEqual([attempts[1]]);
});

test("a host name is not ordered again for ten minutes after a success, and the weekly limit counts its first attempt", () => {
  expect(successfulAttempt(refused(host("a"), 9, refused(host("a"), 5)))).toEqual({
    ...host("a"),
    askedAtMs: 5,
    atMs: 9,
    retryAtMs: 600_009,
    failures: 0,
    why: expect.stringContaining("the certificate was just issued"),
  });
});

test("an order that conflicts with a concurrent one is retried after five seconds, at most ten times in a row", () => {
  let before = refused(host("a"), 0);
  const waitsMs = Array.from({ length: 11 }, () => {
    before = failedAttempt(host("a"), { before, failure: "conflict", why: "", nowMs: 0 });
    return before.retryAtMs;
  });
  expect(waitsMs).toEqual([...Array(10).fill(5_000), day / 12]);
});

test("a missing certificate of a preview is marked, so that it raises no alert", () => {
  const { problems } = plan({ wanted: [host("a"), { ...host("b"), isPreview: true }] });
  expect(problems.map(({ isOfPreview }) => isOfPreview)).toEqual([undefined, true]);
});
