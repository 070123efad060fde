/**
 * Tests the requests that `provision app` sends and its handling of mocked responses. app.integration.test.ts uses a real
 * Marathon.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { openMarathon } from "../../../../src/cli/commands/cluster/open.ts";
import { readCachedCompletionNames } from "../../../../src/cli/completion-cache.ts";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import {
  MarathonClient,
  MarathonRejectedError,
  OutcomeUnknownError,
} from "../../../../src/cluster/client/marathon-client.ts";
import {
  type DeploymentOutcome,
  findFailedDeployment,
  trackDeployment,
  waitForDeploymentEnd,
} from "../../../../src/cluster/operations/apps/follow-deployment.ts";
import { readInstanceLogs } from "../../../../src/cluster/operations/apps/instance-logs.ts";
import { cyclicDependenciesMessage } from "../../../../src/scheduler/marathon/model/validate/violation.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { useTemporaryDirectories } from "../../../support/run-playbook.ts";

vi.mock("../../../../src/cluster/operations/apps/follow-deployment.ts", async (real) => ({
  ...(await real<object>()),
  findFailedDeployment: vi.fn(),
  trackDeployment: vi.fn(),
  waitForDeploymentEnd: vi.fn(),
}));
vi.mock("../../../../src/cluster/operations/apps/instance-logs.ts", () => ({
  lastFailureStderr: async () => [],
  readInstanceLogs: vi.fn(),
}));
vi.mock("../../../../src/cli/commands/cluster/open.ts", () => ({ openMarathon: vi.fn() }));

const url = "http://127.0.0.1:1";
const started = { version: "10", deploymentId: "new" };
const errorResponse = (status: number, body: object = {}) =>
  new MarathonRejectedError("go on", status, JSON.stringify(body));
const appOf = (id: string, more: object = {}) => ({ id, cmd: "x", instances: 1, version: "9", ...more });
/** Returns the given values in order, then repeats the last one. */
const inSequence =
  (...all: unknown[]) =>
  () =>
    all.length > 1 ? all.shift() : all[0];

let dir = "";
/** Responses by method and path. Dry runs of groups have their own keys. */
let answers: Record<string, unknown> = {};
/** All requests except GETs. A leading "!" marks those that may change something. */
let sent: string[] = [];
let bodies: unknown[] = [];
useTemporaryDirectories((folder) => {
  dir = folder;
  [sent, bodies] = [[], []];
  answers = {
    "GET /v2/apps": { apps: [] },
    "GET /v2/apps/www": {
      app: appOf("/www", { tasks: [{ id: "www.1", appId: "/www", host: "s1", version: "9" }] }),
    },
    "GET /v2/queue": { queue: [] },
    "GET /v2/deployments/failed": [],
  };
  mockOutcomes({ kind: "done" });
  vi.spyOn(MarathonClient.prototype, "ask").mockImplementation(
    async (path, schema, { method = "GET", ...ask }) => {
      const key = `${method} ${path.replace(/\?(?!dryRun).*/, "")}`;
      if (method !== "GET") {
        sent.push(`${ask.isChange === true ? "!" : ""}${method} ${path.replace(/&ageMs=\d+$/, "")}`);
        bodies.push(ask.body);
      }
      const usual = method === "GET" ? errorResponse(404) : { ...started, changes: [] };
      const given = answers[key] ?? usual;
      const answer = typeof given === "function" ? given(path, ask) : given;
      if (answer instanceof Error) throw answer;
      return schema.parse(answer);
    },
  );
});
afterEach(() => vi.restoreAllMocks().resetAllMocks());

function mockOutcomes(...outcomes: DeploymentOutcome[]): void {
  const next = inSequence(...outcomes);
  vi.mocked(trackDeployment).mockImplementation(async () => next() as DeploymentOutcome);
}
const failure: DeploymentOutcome = { kind: "failed", why: "it fell", apps: [] };
const ioWith = (more: Partial<CliIo> = {}) =>
  capturedIo({ cwd: dir, env: { HOME: dir, PROVISION_MARATHON_URL: url }, ...more });
async function app(words: string, more: Partial<CliIo> = {}) {
  const io = ioWith(more);
  const code = await runCommandLine(["app", ...words.split(" ").filter(Boolean)], io);
  return { code, out: io.output(), errors: io.errors() };
}
const done = { code: 0, out: "Done.\n", errors: "" };
const mockApps = (...apps: object[]) => Object.assign(answers, { "GET /v2/apps": { apps } });

describe("provision app", () => {
  test.each([
    ["scale www 3", "!PUT /v2/apps/www?force=false", { instances: 3 }, { ids: ["/www"] }],
    [
      "restart www --force",
      "!POST /v2/apps/www/restart?force=true&allowWriters=false",
      undefined,
      { ids: ["/www"] },
    ],
    [
      "destroy www --timeout 1",
      "!DELETE /v2/apps/www?force=false",
      undefined,
      { ids: ["/www"], isRemoval: true },
    ],
    [
      "destroy shop --group",
      "!DELETE /v2/groups/shop?force=false",
      undefined,
      { ids: ["/shop/db"], isRemoval: true },
    ],
  ])("%s sends one change request and follows its deployment", async (words, request, body, followed) => {
    mockApps(appOf("/shop/db"), appOf("/shopping"));
    expect([await app(words), sent, bodies]).toEqual([done, [request], [body]]);
    expect(vi.mocked(trackDeployment).mock.lastCall?.[1]).toEqual({ started, ...followed });
  });

  test("kill names the killed instance", async () => {
    expect([(await app("kill www 1")).out, sent]).toEqual([
      "Killing www.1. Marathon will start a replacement.\n",
      ["!DELETE /v2/apps/www/tasks/www.1"],
    ]);
    expect((await app("kill www 2")).errors).toContain("its instances are www.1\n");
  });

  test("exits with 2 if the response is lost, and with 1 if the request is rejected", async () => {
    answers["PUT /v2/apps/www"] = inSequence(new OutcomeUnknownError(errorResponse(502)), errorResponse(422));
    expect([await app("scale www 2"), await app("scale www 2")]).toMatchObject([
      { code: 2, errors: expect.stringContaining("Cannot confirm") },
      { code: 1, errors: expect.stringContaining("error[marathon-refused]") },
    ]);
  });

  test.each([
    [["/a"], "Stopped (0 instances): /a. To start: provision app start /a\nDone.\n"],
    [["/a", "/b", "/c"], "Stopped (0 instances): /a and 2 more. To start: provision app start /a\nDone.\n"],
  ])("a finished deployment reports the apps %j, which have no instances, as stopped", async (idle, out) => {
    mockOutcomes({ kind: "done", idle });
    expect(await app("restart www")).toEqual({ ...done, out });
  });

  test.each([
    [
      "restart www",
      "is still in progress.\nTo roll back the app (unless it is new): provision app rollback /www --force\nTo stop the app: provision app stop /www --force",
    ],
    [
      "deploy -",
      "is still in progress.\nTo roll back this app only (unless it is new): provision app rollback /a --force",
    ],
    ["destroy www", "continues until the agents confirm that the instances have stopped."],
  ])("%s suggests next steps after a timeout", async (words, rest) => {
    mockOutcomes({ kind: "gaveUp", why: "slow", apps: [] });
    const readStdin = async () => Buffer.from("[{id: a, cmd: x}, {id: b, cmd: x}]");
    expect((await app(words, { readStdin })).errors).toBe(
      `Timed out after 600 s: slow\nThe deployment ${rest}\n`,
    );
  });

  test("suggests rolling back the first app after a timeout if all apps have their instances", async () => {
    const apps = ["/a", "/b"].map((id) => ({ id, instances: 1, tasksRunning: 1 }));
    mockOutcomes({ kind: "gaveUp", why: "slow", apps } as unknown as DeploymentOutcome);
    expect((await app("restart www")).errors).toContain("rollback /a --force");
  });

  test("waits for an automatic rollback only for the rest of --timeout", async () => {
    const clock = vi.spyOn(performance, "now").mockReturnValue(1_000);
    vi.mocked(trackDeployment).mockImplementation(async () => {
      clock.mockReturnValue(21_000);
      return { ...failure, failureActionId: "back" };
    });
    vi.mocked(waitForDeploymentEnd).mockResolvedValue(true);
    vi.mocked(findFailedDeployment).mockResolvedValue(undefined);
    expect(await app("restart www --timeout 60")).toEqual({ code: 2, out: "", errors: "Failed: it fell\n" });
    expect(vi.mocked(waitForDeploymentEnd).mock.lastCall?.slice(1)).toMatchObject([
      "back",
      { timeoutMs: 40_000 },
    ]);
  });
});

describe("a rollback", () => {
  /**
   * Sets the version history, newest first, from version 9 down. "b:0" means the command b with no instances, in
   * release b.
   */
  function history(text: string, more: object = {}): void {
    const all = text.split(" ").map((word, index) => {
      const [cmd, count, release = cmd] = word.split(":");
      const version = String(9 - index);
      return appOf("/www", {
        cmd,
        instances: Number(count),
        version,
        versionInfo: { lastConfigChangeAt: release },
      });
    });
    answers["GET /v2/apps/www"] = { app: { ...all[0], ...more } };
    answers["GET /v2/apps/www/versions"] = { versions: all.map(({ version }) => version) };
    for (const one of all) answers[`GET /v2/apps/www/versions/${one.version}`] = one;
  }
  const failing = (version: string, onFailure: string) => {
    answers["GET /v2/deployments/failed"] = [{ id: "d", appId: "/www", version, reason: "", onFailure }];
  };
  const aim = async () =>
    /Would roll back \/www to version (\d)/.exec((await app("rollback www --dry-run")).out)?.[1];

  test.each([
    ["the previous release", "c:1 b:1 a:1", "8"],
    ["skips a version that differs only in scale", "c:2 c:1 b:1", "7"],
    ["skips a release that never ran", "c:1 b:0 a:1", "7"],
    ["the suspended version of a release that ran earlier", "c:1 b:0 b:1", "8"],
    ["the newest earlier release if none of them ran", "c:1 b:0 a:0", "8"],
    ["the previous release of a suspended app", "c:0 b:0 a:1", "8"],
    ["an earlier suspended version of the current release", "c:1 b:0:c a:1", "8"],
  ])(
    "targets the newest earlier configuration, preferring one that actually ran (case: %s)",
    async (_, versions, version) => {
      history(versions);
      expect([await aim(), sent]).toEqual([version, []]);
    },
  );

  test("never targets the version that is being deployed", async () => {
    history("c:0 b:1", { deployments: [{ id: "d" }] });
    expect(await aim()).toBe("8");
  });

  test("never targets a failed version, and reports if no other is left", async () => {
    history("c:1");
    expect((await app("rollback www")).errors).toContain("has no earlier configuration\n");
    history("c:1 b:1");
    failing("8", "hold");
    expect((await app("rollback www")).errors).toContain(
      "has no earlier configuration that deployed successfully\n",
    );
  });

  test("never targets an abandoned version", async () => {
    history("c:1 b:1 a:1");
    answers["GET /v2/apps/www/versions"] = { versions: ["9", "8", "7"], givenUp: ["8"] };
    expect(await aim()).toBe("7");
  });

  test.each([
    ["www", /Cannot roll back \/www: \/www has no earlier .*fix: correct the app file/s],
    ["www 3", /Cannot roll back \/www: \/www has no version "3"/],
  ])("app rollback %s explains why it fails if the app has only one version", async (words, told) => {
    history("c:1");
    expect((await app(`rollback ${words}`)).errors).toMatch(told);
  });

  test("targets the given version if it exists, and prints the differences", async () => {
    history("c:1 b:1 a:1");
    expect((await app("rollback www 1")).errors).toContain("newest first: 9, 8, 7\n");
    expect([(await app("rollback www 7")).out, sent, bodies]).toEqual([
      "Rolling back /www to version 7\n  cmd: c → a\nDone.\n",
      ["!PUT /v2/apps/www?partialUpdate=false&force=false"],
      [{ version: "7" }],
    ]);
  });

  test("restores the instance count of an app that a failure suspended", async () => {
    history("c:0 c:3 b:1");
    failing("8", "suspend");
    await app("rollback www");
    expect(bodies).toMatchObject([{ cmd: "b", instances: 3 }]);
  });
});

describe("a deploy", () => {
  const group = (id: string) => `{id: ${id}, apps: [{id: a, cmd: x}, {id: b, cmd: x}]}`;
  const deploy = (said: string, words = "", more: Partial<CliIo> = {}) => {
    writeFileSync(join(dir, "f.yml"), `[${said}]`);
    return app(`deploy f.yml ${words}`, more);
  };
  const www = "{id: www, cmd: x}";
  const putApps = "!PUT /v2/apps?partialUpdate=false&force=false";
  const putGroup = (id: string) => `!PUT /v2/groups${id}?&force=false`;

  test("validates later groups before changing anything, then sends all apps together, then each group", async () => {
    expect((await deploy(`${group("/g")}, ${www}, ${group("/h")}, {id: db, cmd: x}`)).code).toBe(0);
    const plans = ["/g", "/h"].map((id) => `PUT /v2/groups${id}?dryRun=true`);
    expect(sent).toEqual([...plans, putApps, putGroup("/g"), putGroup("/h")]);
    expect(bodies[2]).toMatchObject([{ id: "/www" }, { id: "/db" }]);
  });

  test("passes --force to Marathon for apps and groups, but not to their check for a second writer", async () => {
    await deploy(`${www}, ${group("/g")}`, "--force");
    expect(sent).toEqual([
      "PUT /v2/plan?partialUpdate=false",
      "PUT /v2/groups/g?dryRun=true",
      "!PUT /v2/apps?partialUpdate=false&force=true",
      "!PUT /v2/groups/g?&force=true",
    ]);
  });

  test("a definition of the group / is sent to Marathon's root group", async () => {
    await deploy(group("/"));
    expect(sent).toEqual([putGroup("")]);
  });

  test.each([
    [`${www}, ${www}`, "error[bad-app]"],
    [`${www}, ${group("/")}`, "/www is part of /"],
  ])("sends nothing if the definitions conflict: %s", async (said, told) => {
    expect([(await deploy(said)).errors, sent]).toEqual([expect.stringContaining(told), []]);
  });

  test.each([
    ["gone.yml", "file not found"],
    ["apps/", "pass the files in it: apps/*.yml"],
  ])("deploying the unusable path %s fails with the message %j", async (file, told) => {
    mkdirSync(join(dir, "apps"));
    expect((await app(`deploy ${file}`)).errors).toContain(told);
  });

  test("keeps an app's instance count unless its file sets one", async () => {
    mockApps(
      appOf("/other", { instances: 9 }),
      appOf("/www", { instances: 4 }),
      appOf("/db", { instances: 4 }),
    );
    await deploy(`${www}, {id: db, cmd: x, instances: 2}, {id: new, cmd: x}`);
    expect((bodies[0] as { instances?: number }[]).map(({ instances }) => instances)).toEqual([
      4,
      2,
      undefined,
    ]);
  });

  test.each<[string, object, number, number]>([
    ["that was suspended by a failure gets its instance count back", {}, 0, 3],
    ["that is running keeps its instance count", {}, 1, 1],
    ["that was held and then suspended stays suspended", { onFailure: "hold" }, 0, 0],
    ["that was changed after the failure stays suspended", { version: "7" }, 0, 0],
    ["stays suspended if the failure was in another app", { appId: "/other" }, 0, 0],
  ])("if the file sets no instance count, an app %s", async (_, other, now, instances) => {
    mockApps(
      appOf("/www", { instances: now }),
      appOf("/db", { instances: 0 }),
      appOf("/other", { instances: 0 }),
    );
    const failed = { id: "d", appId: "/www", version: "8", reason: "", onFailure: "suspend", ...other };
    answers["GET /v2/deployments/failed"] = [failed];
    answers["GET /v2/apps/www/versions"] = { versions: ["9", "8", "7"] };
    answers["GET /v2/apps/www/versions/8"] = appOf("/www", { instances: 3 });
    await deploy(`${www}, {id: db, cmd: x}`);
    expect(bodies).toMatchObject([[{ instances }, { instances: 0 }]]);
  });

  test("lists all apps only if it has to check a virtual host for conflicts", async () => {
    const labels = { HAPROXY_0_VHOST: "a.example.com" };
    const asked = vi.fn((_path: string) => ({ apps: [appOf("/old", { labels, ports: [10_000] })] }));
    answers["GET /v2/apps"] = asked;
    await deploy(www);
    const { errors } = await deploy(JSON.stringify({ id: "www", cmd: "x", labels }));
    expect([asked.mock.calls.map(([path]) => decodeURIComponent(path)), errors]).toEqual([
      ["/v2/apps?id=/www", "/v2/apps?id=/"],
      expect.stringMatching(/^warning: a.example.com will/),
    ]);
  });

  test.each([
    [`${www}, ${group("/g")}, ${group("/h")}`, "Skipped because of this failure: /g, /h\n"],
    [www, ""],
  ])("stops at the first failure and lists what it skipped: %s", async (said, rest) => {
    mockOutcomes(failure);
    expect([await deploy(said), sent.at(-1)]).toEqual([
      { code: 2, out: "", errors: `Failed: it fell\n${rest}` },
      putApps,
    ]);
  });

  test.each([
    [group("/g"), 1, false],
    [`${www}, ${group("/g")}`, 2, true],
  ])(
    "if Marathon rejects a group, the exit code shows whether earlier apps were deployed (definitions: %s, exit code %i)",
    async (said, code, isPartly) => {
      answers["PUT /v2/groups/g"] = errorResponse(403);
      const ended = await deploy(said);
      expect([
        ended.code,
        ended.errors.includes("earlier apps and groups in this command were deployed"),
      ]).toEqual([code, isPartly]);
    },
  );

  describe("during another deployment", () => {
    const underWay = (...affected: string[][]) => {
      answers["GET /v2/deployments"] = affected.map((affectedApps, at) => ({
        id: `d${at}`,
        version: "9",
        affectedApps,
      }));
    };
    const same = (id: string) => ({ app: id, effect: "stays", values: [] });
    const followed = () => vi.mocked(trackDeployment).mock.calls.map(([, what]) => what.started.deploymentId);

    test("waits for an identical deployment of the same apps instead of resending", async () => {
      underWay(["/other"], ["/db", "/www"]);
      Object.assign(answers, {
        "PUT /v2/apps": errorResponse(409),
        "PUT /v2/plan": { changes: [same("/www")] },
      });
      expect([(await deploy(www)).out, followed(), sent]).toEqual([
        "An identical deployment is already in progress. Waiting for it.\nDone.\n",
        ["d1"],
        [putApps, "PUT /v2/plan?partialUpdate=false"],
      ]);
    });

    test.each<[string, number, string[][], unknown]>([
      ["for another reason", 422, [["/www"]], [same("/www")]],
      ["because of a deployment that has already ended", 409, [["/other"]], [same("/www")]],
      ["by two", 409, [["/www"], ["/www"]], [same("/www")]],
      [
        "because of a deployment with different values",
        409,
        [["/www"]],
        [same("/www"), { ...same("/www"), values: [{ field: "cmd" }] }],
      ],
      [
        "because of a deployment when the plan lists an extra app",
        409,
        [["/www"]],
        [same("/www"), same("/db")],
      ],
      ["by a Marathon without the plan endpoint", 409, [["/www"]], undefined],
    ])(
      "a deploy fails at once unless a single, identical deployment is what blocks it (case: rejected %s)",
      async (_, status, affected, changes) => {
        underWay(...affected);
        Object.assign(answers, { "PUT /v2/apps": errorResponse(status), "PUT /v2/plan": { changes } });
        expect([await deploy(www), followed()]).toEqual([
          { code: 1, out: "", errors: expect.stringContaining("error[marathon-refused]") },
          [],
        ]);
      },
    );

    test.each<[string, DeploymentOutcome, unknown, number, string[]]>([
      [
        "is sent after the running deployment, so that its own dependencies apply",
        { kind: "done" },
        started,
        0,
        ["d0", "new"],
      ],
      ["is not sent if the running deployment fails", failure, started, 2, ["d0"]],
      [
        "does not report that nothing changed if it is rejected after the wait",
        { kind: "done" },
        errorResponse(403),
        2,
        ["d0"],
      ],
    ])(
      "a group whose apps are already being deployed waits for that deployment first (case: the group %s)",
      async (_, outcome, then, code, ids) => {
        underWay(["/g/in/c"]);
        mockOutcomes(outcome);
        answers["PUT /v2/groups/g"] = inSequence(errorResponse(409), then);
        expect([(await deploy(group("/g"))).code, followed()]).toEqual([code, ids]);
      },
    );
  });

  describe("with --dry-run", () => {
    const violations = (...errors: string[]) =>
      errorResponse(422, { details: errors.map((one) => ({ path: "/", errors: [one] })) });

    test("changes nothing, and reports a group without app changes", async () => {
      expect([await deploy(group("/g"), "--dry-run"), sent]).toEqual([
        { code: 0, out: "/g: no app changes\n", errors: "" },
        ["PUT /v2/groups/g?dryRun=true"],
      ]);
    });

    test("a dry run notes that an earlier change may resolve a later group's warning, and a real deploy does not", async () => {
      const warning = (_: string, { warn }: { warn(text: string): void }) => {
        warn("odd");
        return { ...started, changes: [] };
      };
      for (const path of ["plan", "apps", "groups/g", "groups/g?dryRun=true"])
        answers[`PUT /v2/${path}`] = warning;
      const said = `${www}, ${group("/g")}`;
      expect([(await deploy(said, "--dry-run")).errors, (await deploy(said)).errors]).toEqual([
        "warning: odd\nwarning: odd (an earlier deployment in this command may resolve this)\n",
        "warning: odd\nwarning: odd\n",
      ]);
    });

    test.each([
      [
        "a cycle that an earlier change may undo",
        `${www}, `,
        ["odd", cyclicDependenciesMessage],
        0,
        "cannot preview /g",
      ],
      ["a cycle in the first change", "", [cyclicDependenciesMessage], 1, "error[bad-app]"],
      ["a different error in a later change", `${www}, `, ["odd"], 1, "error[bad-app]"],
    ])(
      "a dry run fails on a group's validation errors, except a cycle that an earlier definition may remove (case: %s)",
      async (_, before, errors, code, told) => {
        answers["PUT /v2/groups/g?dryRun=true"] = violations(...errors);
        expect(await deploy(before + group("/g"), "--dry-run")).toMatchObject({
          code,
          errors: expect.stringContaining(told),
        });
      },
    );

    test("compares locally with the group's current apps if Marathon has no dry run", async () => {
      answers["PUT /v2/groups/g?dryRun=true"] = errorResponse(404);
      answers["GET /v2/apps"] = (path: string) => ({
        apps: path.endsWith("id=%2Fg") ? [appOf("/g/old")] : [],
      });
      expect(await deploy("{id: /g, apps: [{id: a, cmd: x}]}", "--dry-run")).toEqual({
        code: 0,
        out: expect.stringContaining("/g/old: deleted, 1 instance will stop"),
        errors: expect.stringContaining("has no dry run"),
      });
    });

    test.each([
      [404, "local comparison failed"],
      [403, "Cannot go on"],
    ])(
      "a dry run of an invalid definition fails if Marathon's /v2/plan returns status %i (message: %j)",
      async (status, told) => {
        answers["PUT /v2/plan"] = errorResponse(status);
        expect((await deploy("{id: www, cmd: x, cpus: many}", "--dry-run")).errors).toContain(told);
      },
    );
  });
});

describe("inspecting apps:", () => {
  test("list prints a table or JSON, and remembers the apps for tab completion", async () => {
    mockApps(appOf("/www"));
    expect((await app("list")).out).toMatch(/^\/www /m);
    expect(JSON.parse((await app("list --json")).out)).toMatchObject([{ id: "/www" }]);
    expect(readCachedCompletionNames(ioWith(), { url, inventory: undefined })).toEqual(["/www"]);
  });

  test("list limits its width only on a terminal", async () => {
    mockApps(appOf("/www", { waitsFor: ["word ".repeat(30)], deployments: [{ id: "d" }] }));
    answers["GET /v2/deployments"] = [];
    answers["GET /v2/queue"] = {
      queue: [{ app: { id: "/www" }, count: 1, delay: { overdue: true }, waitsFor: ["word ".repeat(30)] }],
    };
    const widest = async (isTTY: boolean) =>
      Math.max(...(await app("list", { isTTY, columns: 90 })).out.split("\n").map(({ length }) => length));
    expect([(await widest(true)) <= 90, (await widest(false)) <= 90]).toEqual([true, false]);
  });

  test.each([
    ["list", ["/v2/apps?embed=apps.lastTaskFailure&embed=apps.waitsFor", "/v2/queue?embed=waitsFor"]],
    [
      "show www",
      ["/v2/apps/www?embed=app.waitsFor&embed=app.images", "/v2/queue?embed=waitsFor", "/v2/failures/www"],
    ],
  ])("%s requests the reasons why apps are waiting", async (words, paths) => {
    await app(words);
    expect(vi.mocked(MarathonClient.prototype.ask).mock.calls.map(([path]) => path)).toEqual(paths);
  });

  test("logs prints the lines, and does not fail for a temporarily unreachable host", async () => {
    vi.mocked(readInstanceLogs).mockImplementation(async (_, { print, away }) => {
      print({ at: undefined, host: "s1", source: "www", text: "hello" });
      away?.("s2 is away\u0007");
    });
    const { signal } = new AbortController();
    expect(await app("logs www", { signal })).toEqual({
      code: 0,
      out: "s1 www | hello\n",
      errors: "s2 is away\n",
    });
    expect(vi.mocked(readInstanceLogs).mock.lastCall?.[1].signal).toBe(signal);
  });

  const crash = {
    taskId: "www.0",
    host: "s2",
    timestamp: "2026-01-01T00:00:00.000Z",
    state: "TASK_FAILED",
    message: "Command exited with status 3",
    version: "9",
    exitCode: 3,
  };

  test("logs points to the stored failures if a host is gone", async () => {
    answers["GET /v2/failures/www"] = { failures: [crash] };
    vi.mocked(readInstanceLogs).mockImplementation(async (_, { lost }) => lost("s2 is gone"));
    expect((await app("logs www")).errors).toBe(
      "s2 is gone\n1 failure stored, with any last log lines: provision app failures /www\n",
    );
  });

  test("failures prints those of a deleted app, as text or JSON", async () => {
    answers["GET /v2/failures/old"] = { failures: [crash] };
    expect((await app("failures old")).out).toContain("on s2: exit code 3\n");
    expect(JSON.parse((await app("failures old --json")).out)).toEqual([crash]);
  });

  test("failures distinguishes an app without failures from an unknown app", async () => {
    answers["GET /v2/failures/www"] = answers["GET /v2/failures/wwx"] = { failures: [] };
    expect(await app("failures www")).toMatchObject({ code: 0, out: "No failures of /www are stored.\n" });
    expect((await app("failures wwx")).errors).toContain("app /wwx does not exist");
  });

  test("failures suggests an upgrade if Marathon lacks the route", async () => {
    expect((await app("failures www")).errors).toMatch(/keeps no failure history.*fix: upgrade the cluster/s);
  });

  test("show prints text or JSON", async () => {
    expect((await app("show www")).out).toMatch(/^\/www /);
    expect(JSON.parse((await app("show www --json")).out)).toMatchObject({ id: "/www" });
  });

  test.each([
    ["", { lines: 50, follow: false }],
    ["-n 0 -f", { lines: 0, follow: true }],
  ])(
    "app logs with the options %j sends the request %j, and watches for a closed output pipe only with -f",
    async (words, wanted) => {
      const endWithReader = vi.fn();
      expect((await app(`logs www ${words}`, { endWithReader })).code).toBe(0);
      expect(vi.mocked(readInstanceLogs).mock.lastCall?.[1]).toMatchObject({ id: "/www", ...wanted });
      expect(endWithReader).toHaveBeenCalledTimes(Number(wanted.follow));
    },
  );

  test("logs reports lost output and exits with 2", async () => {
    vi.mocked(readInstanceLogs).mockImplementation(async (_, { lost }) => lost("s1 is away"));
    expect(await app("logs www")).toEqual({ code: 2, out: "", errors: "s1 is away\n" });
  });
});

test("without a URL, Marathon is reached through the inventory and the tunnel is closed afterwards", async () => {
  const close = vi.fn();
  vi.mocked(openMarathon).mockResolvedValue({ name: "marathon", url, credentials: () => undefined, close });
  expect(await app("restart www -i hosts.ini --timeout 9")).toEqual(done);
  expect(await app("restart www", { env: { HOME: dir, PROVISION_MARATHON_URL: "" } })).toEqual(done);
  expect(close).toHaveBeenCalledTimes(2);
  expect(vi.mocked(openMarathon).mock.calls[0]?.[0].has("timeout")).toBe(false);
});

test.each([
  ["list --url https://127.0.0.1:1", /No apps/],
  ["help", /^provision app list\n/],
  ["-h", /^provision app list\n/],
  ["kill -h", /^provision app kill APP INSTANCE\n(?!.*--timeout).*--inventory/s],
])("a valid list or help command exits with 0 and prints no error (app %s)", async (words, out) => {
  expect(await app(words)).toEqual({ code: 0, out: expect.stringMatching(out), errors: "" });
});

test.each([
  ["", /needs a subcommand.*fix: provision app --help\n/s],
  ["rm www --force", /unknown app subcommand "rm".*fix: provision app destroy www --force\n/s],
  ["rollback", /rollback needs APP/],
  ["rollback www 9 now", /unexpected argument "now".*fix: provision app rollback APP \[VERSION\]\n/s],
  ["list hosts.ini", /fix: if it is an inventory, use -i hosts.ini/],
  ["scale www two", /invalid instance count "two"/],
  ["list --url ftp://x", /invalid Marathon URL/],
  ["list --url http://x -i hosts.ini", /--url and -i cannot be used together/],
  ["show www?x", /not a valid id for an app/],
  ["show shop/", /empty path segment/],
  ["show closed", /error\[marathon-refused\]/],
  ["show db", /why: the closest match is \/shop\/db\n.*fix: use \/shop\/db\n/s],
  ["show shop/wbe", /fix: use \/shop\/web\n/],
  ["destroy db", /why: the closest match is \/shop\/db\n.*fix: run provision app list to see the app ids\n/s],
  ["show y", /app \/y does not exist\n +fix: run provision app list to see the app ids\n/],
  ["show shop", /fix: specify one of its apps, such as \/shop\/db\n/],
  ["destroy shop", /as \/shop\/db; use --group to destroy the whole group\n/],
])("the invalid command line app %s is rejected, and nothing is sent", async (words, told) => {
  mockApps(appOf("/shop/db"), appOf("/shop/web"), appOf("/x"));
  answers["GET /v2/apps/closed"] = errorResponse(403);
  expect([await app(words), sent]).toEqual([{ code: 1, out: "", errors: expect.stringMatching(told) }, []]);
});

test.each([
  ["db", ["/db-old/x", "/shop/db", "/test/db"], /Cannot find \/db: .*fix: use \/shop\/db\n/s],
  ["ab", ["/ac"], /fix: use \/ac\n/],
  ["shop", ["/old/shop/a", "/shop/b"], /fix: specify one of its apps, such as \/shop\/b\n/],
])("the unknown app %s among %j gets a suggestion", async (word, ids, told) => {
  mockApps(...ids.map((id) => appOf(id)));
  expect((await app(`show ${word}`)).errors).toMatch(told);
});

test("destroying a group follows only its own apps, not those of a same-named group elsewhere", async () => {
  mockApps(appOf("/shop/db"), appOf("/old/shop/db"));
  await app("destroy shop --group");
  expect(vi.mocked(trackDeployment).mock.lastCall?.[1].ids).toEqual(["/shop/db"]);
});

test("an explicit instances: 0 in a file is honored", async () => {
  mockApps(appOf("/www", { instances: 3 }));
  writeFileSync(join(dir, "none.json"), '{"id": "www", "cmd": "x", "instances": 0}');
  await app("deploy none.json");
  expect(bodies).toMatchObject([[{ id: "/www", instances: 0 }]]);
});

test("app kill reports no success if Marathon rejects the request", async () => {
  answers["DELETE /v2/apps/www/tasks/www.1"] = errorResponse(409);
  expect(await app("kill www 1")).toMatchObject({ code: 1, out: "" });
});
