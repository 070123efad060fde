import { expect, onTestFinished, test, vi } from "vitest";
import { AuditLog } from "../../../../src/scheduler/http/access/audit.ts";
import type { HttpRequest } from "../../../../src/scheduler/http/request.ts";

const postRequest = (name?: string): HttpRequest =>
  ({
    method: "POST",
    path: "/v2/apps",
    noted: {},
    header: () => undefined,
    user: name === undefined ? undefined : { name, rights: "deploy", groups: ["/"] },
  }) as unknown as HttpRequest;

test("a flood of rejected requests does not suppress other audit entries", () => {
  const log: string[] = [];
  const audit = new AuditLog((line) => log.push(line));
  for (let count = 0; count < 1_000; count += 1)
    for (const status of [400, 401, 403, 429]) audit.note(postRequest(), { status });
  // The loop may span two rate-limit windows.
  expect(log.length).toBeLessThan(50);
  log.length = 0;
  audit.note(postRequest("ann"), { status: 403 });
  audit.note(postRequest(), { status: 201 });
  expect(log).toHaveLength(2);
});

test.each([
  ["Basic d3Jvbmc=", 401, 1],
  ["Basic cmlnaHQ=", 200, 0],
  ["Basic cmlnaHQ=", 403, 0],
  [undefined, 401, 0],
])(
  "a read is logged only if its password was wrong (Authorization %s, status %d, log lines: %d)",
  (shown, status, lines) => {
    const log: string[] = [];
    const header = (name: string) => (name === "authorization" ? shown : undefined);
    new AuditLog((line) => log.push(line)).note(Object.assign(postRequest(), { method: "GET", header }), {
      status,
    });
    expect(log).toHaveLength(lines);
    expect(log.join()).not.toContain("Basic");
  },
);

test("an audit line has all known details of a change, and its path as it was sent", () => {
  const log: string[] = [];
  const noted = { about: ["/a", "/b"], dryRun: true, passedTo: "m2:8080" };
  const header = (name: string) => (name === "x-forwarded-for" ? "10.0.0.9" : undefined);
  const request = Object.assign(postRequest("ann"), {
    noted,
    header,
    path: "/v2//a%20b",
    remoteAddress: "10.0.0.1",
  });
  new AuditLog((line) => log.push(line)).note(request, { status: 302, call: "FORGET_IT" });
  expect(log.map((line) => JSON.parse(line.slice("audit ".length)))).toEqual([
    {
      time: expect.stringMatching(/T.*Z$/),
      user: "ann",
      address: "10.0.0.1",
      forwardedFor: "10.0.0.9",
      method: "POST",
      path: "/v2//a%20b",
      call: "FORGET_IT",
      about: "/a /b",
      dryRun: true,
      status: 302,
      passedTo: "m2:8080",
    },
  ]);
});

test("only methods that make changes are logged", () => {
  const log: string[] = [];
  const audit = new AuditLog((line) => log.push(line));
  for (const method of ["GET", "HEAD", "OPTIONS", "PUT", "PATCH", "DELETE"])
    audit.note(Object.assign(postRequest(), { method }), { status: 200 });
  expect(log.map((line) => /"method":"(\w+)"/.exec(line)?.[1])).toEqual(["PUT", "PATCH", "DELETE"]);
});

test("a request that is only redirected to the leader is not logged", () => {
  const log: string[] = [];
  new AuditLog((line) => log.push(line)).note(postRequest(), { status: 307 });
  expect(log).toEqual([]);
});

test("a long X-Forwarded-For header cannot hide the address that the forwarding daemon appended", () => {
  const log: string[] = [];
  const header = () => `${"10.0.0.1, ".repeat(1_000)}192.0.2.7`;
  new AuditLog((line) => log.push(line)).note(Object.assign(postRequest("ann"), { header }), { status: 200 });
  expect(log.join()).toMatch(/^audit .{0,800}, 192\.0\.2\.7"/);
});

test.each(["/", "x/../", "%2e/", "x%2f..%2f"])(
  "the logged path still shows the app id if the request padded the path with %s",
  (padding) => {
    const log: string[] = [];
    const path = `/v2/apps/${padding.repeat(600)}www`;
    new AuditLog((line) => log.push(line)).note(Object.assign(postRequest("ann"), { path }), { status: 200 });
    expect(log.join()).toContain('"path":"/v2/apps/www"');
  },
);

test("a list of app ids that is too long for the log is truncated with an ellipsis", () => {
  const log: string[] = [];
  const noted = { about: Array.from({ length: 200 }, (_, index) => `/app${index}`) };
  new AuditLog((line) => log.push(line)).note(Object.assign(postRequest("ann"), { noted }), { status: 200 });
  expect(log.join()).toContain('…","status":200');
});

test.each([
  [400, [10, 0, 10]],
  [499, [10, 0, 10]],
  [500, [12, 12, 12]],
  [399, [12, 12, 12]],
])(
  "only 4xx responses are limited to ten audit lines a second (status: %i; lines logged per burst of twelve: %j)",
  (status, lines) => {
    const log: string[] = [];
    const audit = new AuditLog((line) => log.push(line));
    const now = vi.spyOn(performance, "now");
    onTestFinished(() => now.mockRestore());
    const notedAt = (ms: number): number => {
      now.mockReturnValue(ms);
      for (let count = 0; count < 12; count += 1) audit.note(postRequest(), { status });
      return log.splice(0).length;
    };
    expect([5_000, 5_999, 6_000].map(notedAt)).toEqual(lines);
  },
);

test("a read-only call is not logged although it is a POST, and a long call name is truncated", () => {
  const log: string[] = [];
  const audit = new AuditLog((line) => log.push(line));
  for (const call of ["GET_STATE", "MARK_AGENT_GONE".padEnd(600, "x")])
    audit.note(postRequest(), { status: 200, call });
  expect(log).toEqual([expect.stringMatching(/"call":"MARK_AGENT_GONEx{485}"/)]);
});

test.each([
  [500, ""],
  [501, "…"],
])("for a path of %i characters, the first 500 are logged", (length, mark) => {
  const log: string[] = [];
  const path = "/".padEnd(length, "x");
  new AuditLog((line) => log.push(line)).note(Object.assign(postRequest(), { path }), { status: 200 });
  expect(log.join()).toContain(`"path":"${path.slice(0, 500)}${mark}"`);
});
