/**
 * Tests `provision app` against a Marathon without Mesos: apps with no instances deploy immediately, and all others
 * wait.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { proxyRequest } from "../../../../src/scheduler/http/client/proxy-request.ts";
import type { Route } from "../../../../src/scheduler/http/http-server.ts";
import { createServer } from "../../../../src/scheduler/http/http-server.ts";
import { jsonResponse } from "../../../../src/scheduler/http/response.ts";
import type { RunningMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-app-"));
let marathon: RunningMarathon;
beforeAll(async () => {
  marathon = await marathonWithoutMesos();
});
afterAll(async () => {
  await marathon.stop();
  rmSync(folder, { recursive: true, force: true });
});

interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly errors: string;
}
async function app(...argv: readonly string[]): Promise<CommandResult> {
  const io = capturedIo({ cwd: folder, env: { HOME: folder, PROVISION_MARATHON_URL: marathon.url } });
  const code = await runCommandLine(["app", ...argv], io);
  return { code, out: io.output(), errors: io.errors() };
}
const file = (name: string, text: string): void => writeFileSync(join(folder, name), text);
/** With a health check, the CLI skips its second check for failures after the deployment. */
const idle = "cmd: serve\ncpus: 0.1\nmem: 32\ninstances: 0\nhealthChecks: [{protocol: TCP}]\n";
const idleDone = "Stopped (0 instances): /www. To start: provision app start /www\nDone.\n";
const shown = async (id: string): Promise<object> => JSON.parse((await app("show", id, "--json")).out);

/** Without Mesos no deployment fails, so a proxy in front of Marathon reports a failed one. */
const afterFailure = (told: object, ...argv: readonly string[]): Promise<CommandResult> =>
  withFakeResponse("/v2/deployments/failed", [told], argv);

const withFakeResponse = (path: string, told: object, argv: readonly string[]): Promise<CommandResult> =>
  withFakeRoute({ method: "GET", path, handle: () => jsonResponse(200, told) }, argv);

async function withFakeRoute(own: Route, argv: readonly string[]): Promise<CommandResult> {
  const target = { host: "127.0.0.1", port: marathon.port, viaHeader: "X-Via", self: "past" };
  const withFailure = createServer({
    routes: [
      own,
      {
        method: "*",
        path: "/*path",
        handle: (request) => proxyRequest(request, target),
      },
    ],
    limits: { closeGraceMs: 50 },
  });
  const { port: there } = await withFailure.listen(0, "127.0.0.1");
  const said = await app(...argv, "--url", `http://127.0.0.1:${there}`);
  await withFailure.close();
  return said;
}

test("tab completion offers the apps from the last listing", async () => {
  const url = ["--url", marathon.url];
  file("tabbed.yml", `id: tabbed\n${idle}`);
  await app("deploy", "tabbed.yml");
  await app("list");
  await app("destroy", "tabbed");
  const io = capturedIo({ cwd: folder, env: { HOME: folder } });
  await runCommandLine(["completion", "bash", "--", "app", "show", ...url, "/t"], io);
  expect(io.output()).toBe("/tabbed\n");
});

describe("an app", () => {
  test("can be previewed, deployed, listed and shown", async () => {
    expect((await app("list")).out).toContain("No apps");
    file("www.yml", `id: www\n${idle}`);
    expect((await app("deploy", "www.yml", "--dry-run")).out).toMatch(
      /^\/www: new, 0 instances will start\n[\s\S]*^ {2}cmd: serve$/m,
    );
    expect((await app("list", "--json")).out).toBe("[]\n");
    expect(await app("deploy", "www.yml")).toEqual({ code: 0, out: idleDone, errors: "" });
    expect((await app("list")).out).toMatch(/^\/www +suspended +0\/0 /m);
    expect((await app("show", "www")).out).toMatch(
      /^\/www suspended: 0 of 0 instances, each 0.1 CPUs and 32 MB\n/,
    );
  });

  test("is deployed with a warning that names the hosts whose HAProxy has not applied the change", async () => {
    file("www.yml", `id: www\n${idle}`);
    const end = { hasSucceeded: true, proxiesBehind: ["m2"] };
    expect(await withFakeResponse("/v2/deployments/:id/end", end, ["deploy", "www.yml"])).toEqual({
      code: 0,
      out: `No changes to /www: no instance was restarted.\n${idleDone}`,
      errors: expect.stringMatching(/^HAProxy on m2 has not applied the change/),
    });
  });

  test("rolls back to its previous configuration or to a given version", async () => {
    const only = (await app("rollback", "www")).errors;
    expect(only).toContain("/www has no earlier configuration");
    file("www.yml", `id: www\nlabels: {team: a}\n${idle}`);
    await app("deploy", "www.yml");
    const labelled = (await shown("www")) as { version: string; labels: object };
    expect(await app("rollback", "www")).toMatchObject({
      code: 0,
      out: expect.stringMatching(
        /^Rolling back \/www to version .+\n {2}labels.team: a → \(none\)\nStopped .*\nDone\.\n$/,
      ),
    });
    expect(await shown("www")).toHaveProperty("labels", {});
    expect((await app("rollback", "www", labelled.version)).code).toBe(0);
    expect(await shown("www")).toMatchObject({ labels: { team: "a" } });
    expect((await app("rollback", "www", "2000")).errors).toMatch(
      /has no version "2000"[\s\S]*newest first: 2/,
    );
  });

  test.each(["failed", "was given up"])("does not roll back to a version that %s", async (how) => {
    for (const team of ["a", "b", "c"]) {
      file("past.yml", `id: past\nlabels: {team: ${team}}\n${idle}`);
      await app("deploy", "past.yml");
    }
    const answer = await fetch(`${marathon.url}/v2/apps/past/versions?embed=givenUp`);
    const { versions, ...more } = (await answer.json()) as { readonly versions: readonly string[] };
    expect(more).toEqual({ givenUp: [] });
    const [, failed = ""] = versions;
    expect((await app("rollback", "past", "--dry-run")).out).toContain(
      `Would roll back /past to version ${failed}`,
    );
    expect(await shown("past")).toMatchObject({ labels: { team: "c" } });
    const told = { id: "d", appId: "/past", version: failed, reason: "x", onFailure: "rollback" };
    const { code } = await (how === "failed"
      ? afterFailure(told, "rollback", "past")
      : withFakeResponse("/v2/apps/past/versions", { versions, givenUp: [failed] }, ["rollback", "past"]));
    expect(code).toBe(0);
    expect(await shown("past")).toMatchObject({ labels: { team: "a" } });
    await app("destroy", "past");
  });

  test.each([
    ["another release that never ran", { cmd: "never" }, "cmd: last → first"],
    ["a label added to a suspended release", { labels: { a: "b" } }, "labels.a"],
  ])("rolls back to the last configuration that actually ran, skipping %s", async (_, change, told) => {
    const put = (body: object) =>
      fetch(`${marathon.url}/v2/apps/rested?force=true`, {
        method: "PUT",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify(body),
      });
    for (const body of [
      { cmd: "first", instances: 1 },
      { instances: 0, ...change },
      { cmd: "last", instances: 1, labels: {} },
    ])
      await put(body);
    const { versions } = (await (await fetch(`${marathon.url}/v2/apps/rested/versions`)).json()) as {
      versions: string[];
    };
    const known = { versions: versions.slice(0, 3), givenUp: [] };
    expect(
      (await withFakeResponse("/v2/apps/rested/versions", known, ["rollback", "rested", "--dry-run"])).out,
    ).toContain(told);
    await app("destroy", "rested", "--force");
  });

  test("is scaled up from zero by a deploy only if a failed deployment suspended it", async () => {
    const uncounted = "{id: /halt/web, cmd: serve}";
    const put = (instances: number) =>
      fetch(`${marathon.url}/v2/apps/halt/web?force=true`, {
        method: "PUT",
        body: JSON.stringify({ cmd: "serve", instances }),
      });
    const { version } = (await (await put(3)).json()) as { readonly version: string };
    await put(0);
    file("alone.yml", uncounted);
    file("group.yml", `{id: /halt, apps: [${uncounted}]}`);
    const told = { id: "d", appId: "/halt/web", version, reason: "x", onFailure: "suspend" };
    for (const name of ["alone.yml", "group.yml"]) {
      expect((await app("deploy", name, "--dry-run")).out).toBe("/halt/web: unchanged\n");
      expect((await afterFailure(told, "deploy", name, "--dry-run")).out).toContain("0 → 3 instances");
    }
    for (const other of [
      { onFailure: "hold" },
      { version: "2000-01-01T00:00:00.000Z" },
      { appId: "/halt/other" },
    ])
      expect((await afterFailure({ ...told, ...other }, "deploy", "alone.yml", "--dry-run")).out).toContain(
        "unchanged",
      );
    await afterFailure(told, "rollback", "halt/web", version, "--force", "--timeout", "1");
    expect(await shown("halt/web")).toMatchObject({ instances: 3 });
    await put(0);
    expect((await app("show", "halt")).errors).toContain("Cannot find /halt: this id is a group, not an app");
    await app("destroy", "halt/web");
  });

  test("an app without instances can be restarted, and has nothing to kill and no logs", async () => {
    expect(await app("restart", "/www")).toMatchObject({ code: 0, out: idleDone });
    expect((await app("kill", "www", "x")).errors).toMatch(
      /has no instance "x"[\s\S]*the app has no instances/,
    );
    expect(await app("logs", "www")).toEqual({
      code: 0,
      out: "",
      errors: expect.stringContaining("/www has no running instances"),
    });
  });

  test("gets no suggestion to use --force when its removal times out", async () => {
    // A deployment that never ends stands in for the removal: without Mesos there is no instance to wait for.
    const answer = await fetch(`${marathon.url}/v2/apps/slow`, { method: "PUT", body: '{"cmd": "serve"}' });
    const started = (await answer.json()) as object;
    const removal: Route = {
      method: "DELETE",
      path: "/v2/apps/slow",
      handle: () => jsonResponse(200, started),
    };
    const { code, errors } = await withFakeRoute(removal, ["destroy", "slow", "--timeout", "1"]);
    expect([code, errors.includes("--force")]).toEqual([2, false]);
    await app("destroy", "slow", "--force");
  });

  test("is left unchanged by a command with an invalid --timeout", async () => {
    const before = await shown("www");
    expect((await app("destroy", "www", "--timeout", "soon")).code).toBe(1);
    expect(await shown("www")).toEqual(before);
  });

  test("scaling an app that cannot be placed times out, and further changes then need --force", async () => {
    const { code, errors } = await app("scale", "www", "1", "--timeout", "1");
    expect([code, errors]).toEqual([
      2,
      expect.stringMatching(/^Timed out after 1 s: \/www: 0 of 1 instance running/),
    ]);
    expect(errors).toContain("provision app rollback /www --force");
    expect(await app("scale", "www", "0")).toMatchObject({
      code: 1,
      errors: expect.stringMatching(/in progress for \/www[\s\S]*--force/),
    });
    expect((await app("scale", "www", "0", "--force")).code).toBe(0);
  });

  test("no longer exists after destroy", async () => {
    expect(await app("destroy", "www")).toMatchObject({ code: 0, out: "Done.\n" });
    expect((await app("show", "www")).errors).toContain("app /www does not exist");
  });
});

test("deploying a group deletes the apps that its file no longer lists", async () => {
  const member = (id: string): string =>
    `  - {id: ${id}, cmd: x, instances: 0, healthChecks: [{protocol: TCP}]}\n`;
  file("shop.yml", `id: /shop\napps:\n${member("db")}${member("web")}`);
  expect((await app("deploy", "shop.yml")).code).toBe(0);
  file("shop.yml", `id: /shop\napps:\n${member("web")}`);
  expect((await app("deploy", "shop.yml", "--dry-run")).out).toBe(
    "/shop/db: deleted, 0 instances will stop\n/shop/web: unchanged\n",
  );
  expect((await app("deploy", "shop.yml", "--yes")).code).toBe(0);
  expect((await app("show", "/shop/db")).errors).toContain("app /shop/db does not exist");
});

test("a dry run shows what each app waits for, ignoring dependencies that are unchanged", async () => {
  const member = (id: string, ...dependencies: string[]) => ({ id, cmd: "x", instances: 0, dependencies });
  const plan = async (json: object): Promise<readonly string[]> => {
    file("order.json", JSON.stringify(json));
    return (await app("deploy", "order.json", "--dry-run")).out.match(/^\/.*/gm) ?? [];
  };
  await fetch(`${marathon.url}/v2/apps`, { method: "POST", body: JSON.stringify(member("/order/dns")) });
  const apps = [member("/order/www", "/order/db", "/order/dns"), member("/order/db"), member("/order/dns")];
  const lines = [
    "/order/www: new, 0 instances will start; waits for /order/db",
    "/order/db: new, 0 instances will start",
    "/order/dns: unchanged",
  ];
  expect(await plan(apps)).toEqual(lines);
  const groups = [{ id: "jobs", dependencies: ["/order"], apps: [member("mail")] }];
  expect(await plan({ id: "/order", apps, groups })).toEqual(
    expect.arrayContaining([...lines, "/order/jobs/mail: new, 0 instances will start; waits for /order"]),
  );
  await app("destroy", "order", "--group");
});

test("destroying a group requires --group and affects nothing outside the group", async () => {
  file("three.yml", ["old/a", "old/in/b", "older"].map((id) => `id: ${id}\n${idle}`).join("---\n"));
  await app("deploy", "three.yml");
  expect(await app("destroy", "old")).toMatchObject({ code: 1, errors: expect.stringContaining("--group") });
  for (const word of ["/", "", "old/..", "older", "nowhere"])
    expect([word, (await app("destroy", word, "--group")).code]).toEqual([word, 1]);
  expect(await app("destroy", "old", "--group")).toMatchObject({ code: 0, out: "Done.\n" });
  expect((await app("list")).out.match(/\/old\S*/g)).toEqual(["/older"]);
  await app("destroy", "older");
});

test("app list shows that an app is waiting for its dependency to deploy", async () => {
  const apps = [
    { id: "db", cmd: "x" },
    { id: "web", cmd: "x", dependencies: ["/turns/db"] },
  ];
  await fetch(`${marathon.url}/v2/groups/turns`, { method: "PUT", body: JSON.stringify({ apps }) });
  expect((await app("list")).out).toMatch(/^\/turns\/web .* waiting for \/turns\/db to deploy first$/m);
});

test("errors in a definition are reported by line, and an unknown field gets a warning", async () => {
  file("wrong.yml", "id: wrong\ncmd: x\nmem: -1\ncpus: -2\ninstnaces: 2\n");
  for (const more of [[], ["--dry-run"]]) {
    const { code, errors } = await app("deploy", "wrong.yml", ...more);
    expect(code).toBe(1);
    expect(errors).toContain("wrong.yml:3:6: error[bad-app]");
    expect(errors).toContain("wrong.yml:4:7: error[bad-app]");
  }
  file("odd.yml", `id: odd\n${idle}instnaces: 2\n`);
  expect((await app("deploy", "odd.yml")).errors).toContain("warning: odd.yml:7: /instnaces is not known");
});

test("a duplicate key gets a warning, and a service port that another app uses is refused", async () => {
  file("one.yml", `id: one\nports: [15000]\n${idle}`);
  expect((await app("deploy", "one.yml")).errors).toBe("");
  file("two.yml", `id: two\nports: [15000]\ncmd: other\n${idle}`);
  const { errors } = await app("deploy", "two.yml");
  expect(errors).toContain('warning: two.yml:4: duplicate key "cmd"');
  expect(errors).toContain("/two cannot have the service port 15000, which belongs to /one");
  file("two.yml", `id: two\n${idle}`);
  expect((await app("deploy", "two.yml")).code).toBe(0);
});

test("deploying warns if another app keeps using the same virtual host name and path", async () => {
  const named = (id: string, labels: string, more = ""): string =>
    `---\nid: ${id}\nlabels: {${labels}}\n${more}${idle}`;
  const warnings = async (text: string, ...more: string[]): Promise<string> => {
    file("named.yml", text);
    return (await app("deploy", "named.yml", ...more)).errors;
  };
  const host = "HAPROXY_0_VHOST: n.example.com";
  expect(await warnings(named("prod", host))).toBe("");
  const copy = named("copy", "HAPROXY_0_VHOST: 'a.example.com, N.example.com'");
  expect(await warnings(copy, "--dry-run")).toBe(
    "warning: n.example.com will not be routed to /copy: /prod already uses that host name\n",
  );
  expect(await warnings(named("prod", host, "dependencies: [/two]\n") + copy, "--dry-run")).toContain(
    "already uses that host name",
  );
  expect(await warnings(named("copy", "HAPROXY_0_VHOST: prod.example.com"), "--dry-run")).toBe(
    "warning: prod.example.com will be routed to /copy instead of /prod, which uses it as its default host name\n",
  );
  for (const text of [
    named("prod", host),
    named("copy", `${host}, HAPROXY_0_PATH: /api`),
    named("prod", "") + copy,
    named("prod", host, "dependencies: [/copy]\n") + copy,
  ])
    expect(await warnings(text, "--dry-run"), text).toBe("");
});

test("Marathon rejects mistaken labels, and warns about unsupported ones, but not when only scaling", async () => {
  const labels = "HAPROXY_VHOST: a, HAPROXY_1_VHOST: a, HAPROXY_0_AUTH: sesame, HAPROXY_0_SSL_CERT: /none";
  file("near.yml", `id: near\nlabels: {${labels}}\n${idle}`);
  for (const more of [["--dry-run"], []]) {
    const { code, errors } = await app("deploy", "near.yml", ...more);
    expect(code).toBe(1);
    expect(errors).toContain("near.yml:2");
    expect(errors).toContain("HAPROXY_VHOST: has no effect: did you mean HAPROXY_0_VHOST?");
    expect(errors).toContain("HAPROXY_1_VHOST: has no effect: the app has one port");
    expect(errors).toContain("label HAPROXY_0_AUTH is not valid");
    expect(errors).not.toContain("SSL_CERT is not");
  }
  file("near.yml", `id: near\nlabels: {HAPROXY_DEPLOYMENT_GROUP: a}\n${idle}`);
  expect((await app("deploy", "near.yml")).errors).toMatch(
    /^warning: near.yml:2: .labels of .near: label HAPROXY_DEPLOYMENT_GROUP has no effect/,
  );
  const scaled = await fetch(`${marathon.url}/v2/apps/near`, {
    method: "PATCH",
    headers: { "Content-Type": "application/json" },
    body: '{"instances":0}',
  });
  expect([scaled.status, scaled.headers.get("warning")]).toEqual([200, null]);
  await app("destroy", "near");
});

test("a dry run warns about a missing dependency, and notes if an earlier file may provide it", async () => {
  file("needs.yml", "id: needs\napps: [{id: web, cmd: serve, dependencies: [/base]}]\n");
  file("base.yml", `id: base\n${idle}`);
  expect((await app("deploy", "needs.yml", "--dry-run")).errors).toContain(
    "/needs/web depends on /base, which matches no app",
  );
  expect((await app("deploy", "base.yml", "needs.yml", "--dry-run")).errors).toContain(
    "(an earlier deployment in this command may resolve this)",
  );
});

test("Marathon's /v2/plan response hides secrets", async () => {
  const body = JSON.stringify([{ id: "/told", args: ["login", "sesame"], env: { PASSWORD: "sesame" } }]);
  const answer = await fetch(`${marathon.url}/v2/plan`, {
    method: "PUT",
    headers: { "Content-Type": "application/json" },
    body,
  });
  expect(await answer.text()).toMatch(/^(?!.*sesame).*hidden/s);
});

test("a dry run rejects an app id that a group already has, like a real deploy", async () => {
  file("clash.yml", `id: shop\n${idle}`);
  expect((await app("deploy", "clash.yml", "--dry-run")).errors).toContain(
    "may not have the same identifier",
  );
});

test("a dry run rejects a dependency cycle, unless an earlier file in the same command may break the cycle", async () => {
  const needs = (id: string, other = ""): string =>
    `{id: ${id}, cmd: x, instances: 0, healthChecks: [{protocol: TCP}], dependencies: [${other}]}`;
  file("ring.yml", `[${needs("/ring/a", "/ring/b")}, ${needs("/ring/b", "/ring/a")}]`);
  file("rings.yml", `{id: /ring, apps: [${needs("a", "/ring/b")}, ${needs("b", "/ring/a")}]}`);
  for (const name of ["ring.yml", "rings.yml"])
    expect(await app("deploy", name, "--dry-run")).toMatchObject({
      code: 1,
      errors: expect.stringContaining("cyclic dependencies"),
    });
  file("head.yml", needs("/head", "/tail/a"));
  await app("deploy", "head.yml");
  file("head.yml", needs("/head"));
  file("tail.yml", `{id: /tail, apps: [${needs("a", "/head")}]}`);
  expect(await app("deploy", "head.yml", "tail.yml", "--dry-run")).toMatchObject({
    code: 0,
    errors: expect.stringContaining("cannot preview /tail: it has a dependency cycle"),
  });
  expect(await app("deploy", "head.yml", "tail.yml")).toMatchObject({ code: 0, errors: "" });
});

test.each([
  { kind: "apps", json: { id: "/again", cmd: "x" }, other: "{id: /again, cmd: y}" },
  {
    kind: "groups",
    json: { id: "/anew", apps: ["a", "b"].map((id) => ({ id, cmd: "x" })) },
    other: "{id: /anew, apps: [{id: a, cmd: x}]}",
  },
])(
  "during a deployment of $kind, deploying an identical file waits for it, and a different file is rejected",
  async (one) => {
    const body = JSON.stringify(one.json);
    await fetch(`${marathon.url}/v2/${one.kind}`, { method: "POST", body });
    file("again.json", body);
    const underWay = await (await fetch(`${marathon.url}/v2/deployments`)).text();
    // The deployment disappears as soon as it is followed, with no instance running.
    const handle: Route["handle"] = ({ query }) =>
      jsonResponse(200, query.all("embed").length > 0 ? [] : JSON.parse(underWay));
    expect(
      await withFakeRoute({ method: "GET", path: "/v2/deployments", handle }, ["deploy", "again.json"]),
    ).toEqual({
      code: 2,
      out: expect.stringMatching(/^An identical deployment/),
      errors: expect.stringMatching(/^Failed/),
    });
    file("other.yml", one.other);
    expect(await app("deploy", "other.yml", "--yes")).toMatchObject({
      code: 1,
      errors: expect.stringMatching(/another deployment is in progress/),
    });
  },
);

test("groups that are skipped after a failure are listed", async () => {
  file("both.yml", "- {id: /first, apps: [{id: a, cmd: x}]}\n- {id: /second, apps: [{id: a, cmd: x}]}\n");
  const { errors } = await app("deploy", "both.yml", "--timeout", "1");
  expect(errors).toContain("Skipped because of this failure: /second");
});

test("a deploy of several files exits with 1 if nothing was changed, and with 2 after a partial change", async () => {
  file("early.yml", `id: early\n${idle}`);
  file("late.yml", "{id: /late, apps: [{id: a, cmd: x, cpus: -1}]}");
  expect((await app("deploy", "early.yml", "late.yml")).code).toBe(1);
  file("late.yml", "{id: /, apps: []}");
  expect((await app("deploy", "early.yml", "late.yml")).errors).toContain("/early is part of /");
  expect((await app("show", "early")).errors).toContain("app /early does not exist");
  file("late.yml", "{id: /late, apps: [{id: a, cmd: x}]}");
  await fetch(`${marathon.url}/v2/apps/late/a`, { method: "PUT", body: '{"cmd": "y"}' });
  expect(await app("deploy", "early.yml", "late.yml")).toMatchObject({
    code: 2,
    errors: expect.stringMatching(
      /in progress for \/late\/a[\s\S]*earlier apps and groups in this command were deployed/,
    ),
  });
});

test.each([
  ["PUT", "deploy", "lost.yml"],
  ["PUT", "scale", "lost", "0"],
  ["POST", "restart", "lost"],
  ["DELETE", "destroy", "lost"],
] as const)("a lost response to %s is reported as an unknown outcome (app %s)", async (method, ...argv) => {
  file("lost.yml", `id: lost\n${idle}`);
  await app("deploy", "lost.yml");
  const lost: Route = { method, path: "/*path", handle: () => jsonResponse(502, { message: "No leader" }) };
  expect(await withFakeRoute(lost, argv)).toMatchObject({
    code: 2,
    errors: expect.stringContaining(`Cannot confirm the request to ${argv[0]} /lost: No leader`),
  });
  expect((await withFakeRoute(lost, ["deploy", "lost.yml", "--dry-run"])).code).toBe(
    method === "PUT" ? 1 : 0,
  );
});

test.each([
  ["GET", "/v2/deployments", []],
  ["PUT", "/v2/apps", { version: "", deploymentId: "none" }],
] as const)(
  "a slow response to %s %s prints a waiting notice and is not requested again",
  async (method, path, json) => {
    file("slow.yml", `id: slow\n${idle}`);
    await app("deploy", "slow.yml");
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    const handle = vi.fn(() => {
      vi.advanceTimersByTime(4_000);
      return jsonResponse(200, json);
    });
    const { errors } = await withFakeRoute({ method, path, handle }, ["deploy", "slow.yml"]);
    expect(errors.match(/^Waiting for Marathon to respond.*\.$/gm)).toHaveLength(1);
    expect(handle).toHaveBeenCalledOnce();
  },
);

test("--url accepts the web console's URL", async () => {
  for (const rest of ["/ui/", "/ui/#/app/www", "/v2", "/"])
    expect((await app("list", "--url", `${marathon.url}${rest}`)).code).toBe(0);
});

describe("a usage error gets a helpful message", () => {
  test.each([
    [["delete", "odd"], "fix: provision app destroy odd"],
    [["lst"], "provision app list"],
    [[], "needs a subcommand"],
    [["show", "od"], "use /odd"],
    [["destroy", "odd?x"], '"odd?x" is not a valid id for an app'],
    [["destroy", ""], '"" is not a valid id for an app'],
    [["destroy", "review/", "--group"], '"review/" has an empty path segment'],
    [["destroy", "review//db"], '"review//db" has an empty path segment'],
    [["show"], "provision app show APP"],
    [["scale", "odd"], "provision app scale APP N"],
    [["scale", "odd", "two"], "provision app scale odd 2"],
    [["list", "hosts.ini"], "if it is an inventory, use -i hosts.ini"],
    [["list", "all"], 'unexpected argument "all" for app list'],
    [["deploy", "gone.yml"], "file not found"],
    [["deploy", "."], "the path is a directory"],
    [["list", "--url", "http://127.0.0.1:1"], "error[connection-failed]"],
    [["list", "--url", "ftp://ann:secret@x"], 'invalid Marathon URL "ftp://'],
    [["list", "--url", "http://x", "-i", "hosts.ini"], "--url and -i cannot be used together"],
  ])("provision app with the invalid arguments %j prints a hint", async (argv, said) => {
    const { code, errors } = await app(...argv);
    expect([code, errors]).toEqual([1, expect.stringContaining(said)]);
    expect(errors).not.toContain("secret");
  });
});

test("control characters in an instance id are not printed", async () => {
  const tasks = [{ id: "www.1\u001b[2J", appId: "/www", host: "slave1", version: "" }];
  const handle = () => jsonResponse(200, { app: { id: "/www", instances: 1, version: "", tasks } });
  const other = createServer({
    routes: [
      { method: "GET", path: "/v2/apps/www", handle },
      { method: "DELETE", path: "/v2/apps/www/tasks/:id", handle },
    ],
  });
  const { port } = await other.listen(0, "127.0.0.1");
  try {
    expect(await app("kill", "www", "1", "--url", `http://127.0.0.1:${port}`)).toEqual({
      code: 0,
      out: "Killing www.1. Marathon will start a replacement.\n",
      errors: "",
    });
  } finally {
    await other.close();
  }
});

test("app and its subcommands have help", async () => {
  expect((await app("--help")).out).toContain("provision app rollback APP [VERSION]");
  expect((await app("scale", "--help")).out).toMatch(
    /^provision app scale APP N\nScale an app to N instances\n[\s\S]*--force/,
  );
});

test("if Marathon has no /v2/plan, a dry run compares locally and says so", async () => {
  file("plain.yml", `id: plain\n${idle}`);
  const { code, out, errors } = await withFakeRoute(
    { method: "PUT", path: "/v2/plan", handle: () => jsonResponse(404, { message: "Not Found" }) },
    ["deploy", "plain.yml", "--dry-run"],
  );
  expect([code, out, errors]).toEqual([
    0,
    expect.stringMatching(/^\/plain: new/),
    expect.stringContaining("has no dry run"),
  ]);
});

describe("stop and start", () => {
  const put = async (id: string, body: object): Promise<void> => {
    const answer = await fetch(`${marathon.url}/v2/apps/${id}?force=true`, {
      method: "PUT",
      body: JSON.stringify(body),
    });
    expect(answer.ok, await answer.text()).toBe(true);
  };

  test("start restores the earlier instance count, even after two stops and later updates", async () => {
    await put("paused", { cmd: "serve", instances: 3 });
    expect((await app("stop", "paused", "--force")).code).toBe(0);
    expect((await app("stop", "paused")).code).toBe(0);
    expect(await shown("paused")).toMatchObject({ instances: 0 });
    for (let release = 1; release <= 3; release += 1) await put("paused", { cmd: `serve ${release}` });
    await app("start", "paused", "--timeout", "1");
    expect(await shown("paused")).toMatchObject({ instances: 3, cmd: "serve 3" });
  });

  test("an app that never ran starts with one instance", async () => {
    await put("unused", { cmd: "serve", instances: 0 });
    expect((await app("start", "unused", "--timeout", "1")).out).toContain("no previous instance count");
    expect(await shown("unused")).toMatchObject({ instances: 1 });
  });

  test("tab completion offers both subcommands", async () => {
    const io = capturedIo({ cwd: folder, env: { HOME: folder } });
    await runCommandLine(["completion", "bash", "--", "app", "st"], io);
    expect(io.output().trim().split("\n").sort()).toEqual(["start", "stop"]);
  });
});

describe("an app with a writable host volume", () => {
  const db =
    "id: pg\ncontainer: {docker: {image: pg:17}, volumes: [{hostPath: /srv/pg, containerPath: /d, mode: RW}]}\n";
  const pin = "constraints: [[hostname, CLUSTER, a1]]\n";
  const rolling = "upgradeStrategy: {minimumHealthCapacity: 1}\n";
  const overlap = /^warning: \/pg starts a new instance while the old one still writes to \/srv\/pg/;

  test.each([
    [pin, /^$/],
    [pin + rolling, overlap],
    [`${pin}${rolling}labels: {PROVISION_SHARED_VOLUMES: "true"}`, /^$/],
    [`${pin}instances: 2`, /runs 2 instances on one host/],
    ["", /^$/],
    ["instances: 2", /runs 2 instances on one host/],
  ])(
    "a dry run warns if instances could share the volume (app fields: %j, warning: %s)",
    async (more, warning) => {
      file("pg.yml", db + more);
      expect((await app("deploy", "pg.yml", "--dry-run")).errors).toMatch(warning);
    },
  );

  test.each([
    [["scale", "pg", "2"], "", "", 1],
    [["restart", "pg"], rolling, "n", 1],
    [["restart", "pg"], rolling, "y", 0],
    [["restart", "pg"], "", "n", 0],
  ])(
    "a change asks for confirmation if two instances would use the volume at once (%j, strategy %j, answer %j: exit code %i)",
    async (argv, strategy, answer, code) => {
      file("pg.yml", db + pin + strategy + idle);
      await app("deploy", "pg.yml");
      const before = await shown("pg");
      const io = capturedIo({ cwd: folder, env: { HOME: folder, PROVISION_MARATHON_URL: marathon.url } });
      const terminal = { ...io, isTTY: true, canAsk: true, prompt: async () => answer };
      expect(await runCommandLine(["app", ...argv], terminal)).toBe(code);
      expect((await shown("pg")).version === before.version).toBe(code === 1);
    },
  );

  test("gets a warning for a stored rolling strategy until it is deployed without one", async () => {
    file("pg.yml", db + pin + rolling + idle);
    expect((await app("deploy", "pg.yml")).errors).toMatch(overlap);
    expect((await app("restart", "pg")).errors).toMatch(overlap);
    file("pg.yml", db + pin + idle);
    await app("deploy", "pg.yml");
    expect((await app("restart", "pg")).errors).toBe("");
    expect((await app("rollback", "pg", "--dry-run")).errors).toMatch(overlap);
  });
});

test("field names from other tools get Marathon's equivalents as suggestions", async () => {
  file("other.yml", "id: other\ncmd: x\nreplicas: 3\nmemory: 512\nimage: nginx\nenvironment: {A: b}\n");
  const { errors } = await app("deploy", "other.yml", "--dry-run");
  expect(errors.match(/(?<=did you mean ")[^"]+/g)).toEqual([
    "instances",
    "mem",
    "container.docker.image",
    "env",
  ]);
});
