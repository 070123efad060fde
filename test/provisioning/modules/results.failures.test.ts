/** The keys and messages that playbook conditions see in a module's failure result. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import {
  registeredFailure,
  stepFailure,
} from "../../../src/provisioning/engine/task/outcomes/step-failure.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { type FakeResults, planModule, scriptPrints } from "./run-module.ts";

/** Returns the registered result when the plan's secret step, or else its last step, fails with the given output. */
async function failed(name: string, args: JsonObject, answers: FakeResults, { stdout = "", stderr = "" }) {
  const [module, { plan, result }] = [await loadModule(name), await planModule(name, args, answers)];
  const step = plan.steps.findLast((each) => each.do === "run" && each.secret) ?? plan.steps.at(-1);
  if (module.kind !== "host" || step === undefined) throw new Error(`${name} takes no step: ${plan.fail}`);
  const ends = { ok: false, code: 5, stdout: Buffer.from(stdout), stderr: Buffer.from(stderr), elapsedMs: 1 };
  const last = { step, result: ends };
  const own = (result({ failed: true, ends }) ?? {}) as JsonObject;
  return registeredFailure(module, stepFailure(last), own, last);
}

const commit = "a".repeat(40);
const refs = ["refs", "ref: refs/heads/main\tHEAD", `${commit}\tHEAD`, `${commit}\trefs/heads/main`];
const checkout = { repo: "r", dest: "/d" };

test("a long output is registered in full, including its beginning", async () => {
  const stderr = `first${"\nmore".repeat(30)}`;
  expect(await failed("git", checkout, scriptPrints(...refs), { stdout: stderr, stderr })).toMatchObject({
    rc: 5,
    stdout: stderr,
    stderr,
    msg: expect.stringContaining(stderr),
  });
});

test("a failed command that handles a secret, such as setting a password, registers none of its output", async () => {
  const output = { stdout: "hunter2", stderr: "hunter2" };
  const result = await failed("user", { name: "u", password: "$6$x" }, {}, output);
  expect(result).toEqual({ name: "u", rc: 5, msg: "Cannot set the password of u: its output is hidden" });
});

test.each<[string, JsonObject, FakeResults, { stdout?: string; stderr?: string }, RegExp]>([
  ["service", { name: "a", state: "restarted" }, { "unit a": {} }, { stdout: "no config" }, /no config/],
  ["pip", { name: "a", virtualenv: "/v" }, {}, { stdout: "no gcc\n", stderr: "ERROR" }, /no gcc\nERROR/],
  [
    "apt",
    { update_cache: true },
    scriptPrints("lists 3"),
    { stderr: "E: x" },
    /^Failed to update apt cache: E: x/,
  ],
  [
    "git",
    { ...checkout, verify_commit: true, recursive: false },
    scriptPrints(...refs),
    {},
    /^Failed to verify GPG signature/,
  ],
])(
  "the msg of %s with %j contains the text that playbooks search for",
  async (name, args, answers, output, words) => {
    expect((await failed(name, args, answers, output))["msg"]).toMatch(words);
  },
);

test("timezone registers the exit code and stderr of the failed program", async () => {
  const result = await failed("timezone", { hwclock: "local" }, scriptPrints("exists"), {
    stderr: "no clock",
  });
  expect(result).toMatchObject({ rc: 5, stderr: "no clock" });
});

const containing = (words: string) => expect.stringContaining(words);
test.each<[string, JsonObject, FakeResults, object]>([
  [
    "apt",
    { name: "a", lock_timeout: 0 },
    scriptPrints("lists 3", "held 7 dpkg"),
    { rc: 100, msg: containing("Failed to lock apt"), stderr: containing("/var/lib/dpkg/lock") },
  ],
  [
    "apt",
    { upgrade: "dist" },
    { ...scriptPrints("lists 3"), "script 1": { stdout: "E: Unmet dependencies.\n" } },
    { rc: 100, msg: containing("Unmet"), stderr: "E: Unmet dependencies." },
  ],
  [
    "apt",
    { name: "a", update_cache: false },
    scriptPrints("lists 0"),
    { msg: containing("No package matching 'a'") },
  ],
  ["git", checkout, scriptPrints("occupied", ...refs), { rc: 128, stderr: containing("already exists") }],
  [
    "git",
    { ...checkout, version: "v9" },
    scriptPrints(...refs),
    { rc: 1, stderr: containing("did not match") },
  ],
  [
    "git",
    checkout,
    scriptPrints("exists", "branch mine", "own-branch", ...refs),
    { rc: 1, stderr: containing("mine") },
  ],
])(
  "%s with %j fails before running anything, but registers the same result as if its program had failed",
  async (name, args, answers, registers) => {
    expect((await planModule(name, args, answers)).plan.registers).toMatchObject(registers);
  },
);

test.each<[string, JsonObject, FakeResults, string]>([
  ["git", { ...checkout, recursive: false }, scriptPrints(...refs), "git clone --origin origin -- r /d"],
  ["apt_key", { id: "AABBCCDD", keyserver: "k" }, {}, "gpg --keyserver k --recv-keys AABBCCDD"],
  [
    "apt_key",
    { id: "AABBCCDD", state: "absent" },
    scriptPrints("/k"),
    "gpg --keyring /k --delete-keys AABBCCDD",
  ],
])(
  "%s with %j registers the real command as cmd, not the wrapper script",
  async (name, args, answers, cmd) => {
    expect(await failed(name, args, answers, {})).toMatchObject({ cmd });
  },
);

test("a failure of timezone's script is attributed to the ln command inside the script", async () => {
  const { plan } = await planModule("timezone", { name: "UTC" }, scriptPrints("exists", "no-bus", "debconf"));
  expect(plan.steps[0]).toMatchObject({
    argv: expect.arrayContaining(["sh"]),
    standsFor: ["ln", "-sf", "/usr/share/zoneinfo/UTC", "/etc/localtime"],
  });
});

test("a failed Docker build has its log in msg", async () => {
  const args = { name: "a", source: "build", build: { path: "/b" } };
  const output = { stdout: "no gcc\n", stderr: "code 1" };
  expect(await failed("docker_image", args, { "path /b": { type: "directory" } }, output)).toEqual({
    msg: "Error building a: no gcc\ncode 1",
  });
});

test("dnf lists unknown packages in the failures field of its result", async () => {
  const result = await failed("dnf", { name: "a" }, scriptPrints("no"), {
    stdout: "No match for argument: a\n",
  });
  expect(result).toMatchObject({ failures: ["No package a available."] });
});

test.each<[string, JsonObject, FakeResults, object]>([
  ["mysql_db", { name: "a" }, { "script 0": { code: 8 } }, { msg: containing("unable to connect") }],
  [
    "systemd",
    { name: "a", scope: "user", state: "started" },
    { "script 0": { stderr: "Failed to connect to bus: x" } },
    { rc: 1, stderr: containing("Failed to connect") },
  ],
])("%s with %j registers a connection failure", async (name, args, answers, registers) => {
  expect((await planModule(name, args, answers)).plan.registers).toMatchObject(registers);
});

const [url, sums] = ["http://h/f", "http://h/sums"];
test.each<[string, JsonObject, FakeResults, object]>([
  ["get_url", {}, { [`http ${url}`]: { status: 204 } }, { status_code: 204 }],
  ["get_url", { checksum: `sha256:${sums}` }, { [`http ${sums}`]: { status: 404 } }, { status_code: 404 }],
  ["uri", {}, { [`http ${url}`]: { status: 404 } }, { status: 404, path: "/f" }],
])("%s with %j registers the status of an unusable response", async (name, args, answers, registers) => {
  const { plan, result } = await planModule(name, { url, dest: "/f", ...args }, [{}, answers]);
  expect(plan.fail).toContain("returned HTTP");
  expect(result()).toMatchObject(registers);
});

test("copy registers both checksums if they differ", async () => {
  const { plan } = await planModule("copy", { content: "a", dest: "/f", checksum: "00" });
  expect(plan.registers).toMatchObject({ checksum: containing("86f7e437"), expected_checksum: "00" });
});

test("if both the file and the checksum list fail to download, get_url's error and status_code refer to the same response", async () => {
  const answers = { [`http ${url}`]: { status: 403 }, [`http ${sums}`]: { status: 404 } };
  const args = { url, dest: "/f", checksum: `sha256:${sums}` };
  const { plan, result } = await planModule("get_url", args, [{}, answers]);
  expect([plan.fail, result()?.["status_code"]]).toEqual([`${sums} returned HTTP 404`, 404]);
});

test.each<[string, JsonObject, FakeResults]>([
  ["apt", { update_cache: true }, scriptPrints("lists 3")],
  ["apt_repository", { repo: "deb http://h a b" }, {}],
])("%s warns about a package source that could not be fetched", async (name, args, answers) => {
  const { result } = await planModule(name, args, answers);
  const warnings = (said: string) => {
    const ends = { ok: true, code: 0, stdout: Buffer.from(""), stderr: Buffer.from(said), elapsedMs: 1 };
    return result({ ends })?.["warnings"];
  };
  expect(warnings("W: Failed to fetch http://ann:pw@h/a  no route\n")).toEqual([
    "the package lists of h could not be fetched: apt is using its cached lists",
  ]);
  // This error comes from a first attempt whose retry succeeded.
  expect(warnings("E: Failed to fetch http://h/a  no route\n")).toBeUndefined();
});
