/** Behavior taken from the integration suites of Ansible's modules and collections. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { actingAsLogin } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { HostHttpClient } from "../../../src/provisioning/engine/machine/http-from-host.ts";
import type { HttpRequest } from "../../../src/provisioning/host-scripts/query.ts";
import { issuesNeedAnsible } from "../../../src/provisioning/module-kit/arguments/argument-problem.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import type { Session } from "../../../src/provisioning/transport/session.ts";
import { acceptsArgs, planModule, requestsIn, scriptPrints } from "./run-module.ts";

describe("get_url", () => {
  const [url, list, sum] = ["https://files.test/tool", "https://files.test/sums", "a".repeat(64)];
  const there = { "path /x": {}, ...scriptPrints(`dest ${sum}`) };

  test.each([`${sum}.  tool`, `\u200b${sum.toUpperCase()} *./tool`, `SHA256 (tool) = ${sum}`, `${sum}.`])(
    "finds its checksum in the line %j",
    async (body) => {
      const rounds = [there, { ...there, [`http ${list}`]: { body } }];
      const { plan } = await planModule("get_url", { url, dest: "/x", checksum: `sha256:${list}` }, rounds);
      expect(plan).toEqual({ steps: [], diffs: [] });
    },
  );

  test.each([
    ["sha3_256", true],
    ["blake2b", true],
    ["sha265", false],
  ])(
    "falls back to Ansible's module for a checksum algorithm that only Python has (algorithm: %s, falls back: %s)",
    async (algorithm, isLeft) => {
      const { args } = await loadModule("get_url");
      const { error } = args.safeParse({ url, dest: "/x", checksum: `${algorithm}:${sum}` });
      expect(issuesNeedAnsible(error?.issues ?? [])).toBe(isLeft);
    },
  );
});

describe("uri", () => {
  const url = "https://a/";

  test.each<[JsonObject, string]>([
    [{}, `Basic ${btoa("me:pw")}`],
    [{ use_netrc: false }, "Bearer t"],
    [{ user: "u", password: "p", force_basic_auth: true }, `Basic ${btoa("u:p")}`],
  ])(
    "given an Authorization header, a netrc entry and the arguments %j, sends the authorization %s",
    async (more, sent) => {
      const { questions } = await planModule("uri", { url, headers: { Authorization: "Bearer t" }, ...more });
      const requests = new HostHttpClient(async () => Buffer.from("machine a login me password pw"));
      const session = { http: async ({ headers }: HttpRequest) => ({ headers }) } as unknown as Session;
      const answer = await requests.send(session, requestsIn(questions)[0] as HttpRequest, actingAsLogin);
      expect(answer.headers["Authorization"]).toBe(sent);
    },
  );

  test("rejects a form body that is a list of anything but pairs", async () => {
    const form = { url, body_format: "form-urlencoded" };
    expect(await acceptsArgs("uri", { ...form, body: [["a", 1]] })).toBe(true);
    expect(await acceptsArgs("uri", { ...form, body: [{ name: "a" }] })).toBe(false);
  });
});

describe("apt", () => {
  const host = { "script 0": { stdout: "lists 1\n" } };
  const announced = "The following NEW packages will be installed:\n  tool\n0 upgraded, 1 newly installed.";
  const printed = `Reading state information...\n${announced}\nInst tool (1.0 stable [all])\n`;

  test("in check mode only simulates apt-get and registers its output", async () => {
    const more = { check: true, context: { registers: true } };
    const { plan, commands, result } = await planModule("apt", { name: "tool", clean: true }, host, more);
    expect(plan).toMatchObject({ unchanged: true, hasChanged: true });
    expect(commands).toEqual([expect.stringMatching(/^env LC_ALL=C apt-get -s .* install tool$/)]);
    expect(result({ printed })?.["stdout_lines"]).toContain("Inst tool (1.0 stable [all])");
  });

  test("registers the output of the upgrade or installation, but not of the list update", async () => {
    const upgrade = { upgrade: "dist", update_cache: true };
    const idle = { ...host, "script 1": { stdout: "|kept back:\n|  tool\n0 upgraded, 1 not.\n" } };
    const { steps } = (await planModule("apt", upgrade, idle)).plan;
    const said = "kept back:\n  tool\n0 upgraded, 1 not.\n";
    const { result } = await planModule("apt", upgrade, [idle, idle]);
    expect(result({ steps, printed: "Hit:1\n" })).toMatchObject({ stdout: said, msg: said });
    const install = await planModule("apt", { name: "tool", update_cache: true }, host);
    const each = { "update the package lists": "Hit:1\n", "install tool": printed };
    expect(install.result({ printed: each })?.["stdout"]).toBe(printed);
  });

  test("splits dpkg's progress output into separate lines", async () => {
    const { result } = await planModule("apt", { name: "tool" }, host);
    expect(result({ printed: "5%\r10%\r\n" })?.["stdout_lines"]).toEqual(["5%", "10%"]);
  });

  test("registers apt-get's summary as its diff", async () => {
    const { result } = await planModule("apt", { name: "tool" }, host, { context: { diff: true } });
    expect(result({ printed })?.["diff"]).toEqual({ prepared: announced });
  });
});

describe("PostgreSQL", () => {
  test.each<[string, JsonObject, boolean]>([
    ["postgresql_db", { name: 'a"; --' }, false],
    ["postgresql_db", { name: "a", owner: "x; drop table y" }, false],
    ["postgresql_db", { name: "a.b-c", owner: "selector" }, true],
    ["postgresql_user", { name: "a", groups: ["b", "c union select 1"] }, false],
  ])(
    "with trust_input: false, %s rejects values that look like SQL injection (arguments: %j, accepted: %s)",
    async (module, args, taken) => {
      expect(await acceptsArgs(module, args)).toBe(true);
      expect(await acceptsArgs(module, { ...args, trust_input: false })).toBe(taken);
    },
  );
});

test("file registers the times that it changes", async () => {
  const args = { path: "/x", modification_time: "197001020000.00" };
  const { result } = await planModule("file", args, {
    "path /x": { mtime: 5 },
    ...scriptPrints("197001020000.00 86400"),
  });
  expect(result()?.["diff"]).toEqual({
    before: { path: "/x", mtime: 5 },
    after: { path: "/x", mtime: 86_400 },
  });
});
