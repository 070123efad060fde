/** Unusual module arguments, and modules that only read, wait or run on the controller. */
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../src/base/data/json.ts";
import { issuesNeedAnsible } from "../../../src/provisioning/module-kit/arguments/argument-problem.ts";
import { secretsOf } from "../../../src/provisioning/module-kit/arguments/argument-secrets.ts";
import { argumentErrors } from "../../../src/provisioning/modules/controller/argument-spec.ts";
import {
  type FileModuleState,
  planExistingPathAttributes,
} from "../../../src/provisioning/modules/files/file-steps.ts";
import { readGit } from "../../../src/provisioning/modules/git/git-state.ts";
import { resolveGitTarget } from "../../../src/provisioning/modules/git/git-version.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { versionConflict } from "../../../src/provisioning/modules/language-packages/pip-requirements.ts";
import { fileSource } from "./local-host.ts";
import { acceptsArgs, type FakeResults, planModule, scriptPrints, summarizeModule } from "./run-module.ts";

const parsed = async (name: string, args: JsonObject) => (await loadModule(name)).args.safeParse(args);

test.each<[string, JsonObject, string[]]>([
  ["npm", { path: "/a" }, ["version", "registry", "executable"]],
  ["pip", { name: "a" }, ["version", "requirements", "virtualenv"]],
  ["postgresql_db", { name: "d" }, ["session_role"]],
  ["raw", { cmd: "c" }, ["executable"]],
  ["replace", { path: "/f", regexp: "a" }, ["after", "before"]],
  ["synchronize", { src: "a", dest: "b" }, ["rsync_path"]],
  ["unarchive", { src: "a", dest: "b" }, ["creates"]],
  ["user", { name: "u" }, ["ssh_key_type"]],
])(
  "the %s module with %j treats an empty string as omitted in the arguments %j",
  async (module, args, names) => {
    const empty = Object.fromEntries(names.map((name) => [name, ""]));
    const { args: schema } = await loadModule(module);
    expect(schema.parse({ ...args, ...empty })).toEqual(schema.parse(args));
  },
);

test.each<[string, string[]]>([
  ["mysql_user", ["password", "plugin_hash_string", "plugin_auth_string", "login_password"]],
  ["postgresql_user", ["password", "login_password"]],
  ["user", ["password", "ssh_key_passphrase"]],
])("%s treats %j as secrets", async (module, names) => {
  const args = Object.fromEntries(["name", ...names].map((name) => [name, name]));
  expect(secretsOf((await loadModule(module)).args, args)).toEqual(names);
});

test.each<[string, JsonObject, JsonObject, JsonObject]>([
  ["stat", { path: "/f" }, { get_md5: false }, { get_md5: true }],
  ["stat", { path: "/f" }, { get_selinux_context: false }, { get_selinux_context: true }],
  ["docker_container", { name: "c" }, { debug: false }, { debug: true }],
  ["docker_container", { name: "c" }, { trust_image_content: false }, { trust_image_content: true }],
  ["replace", { path: "/f", regexp: "a" }, { encoding: "ISO-8859-1" }, { encoding: "utf-16" }],
  ["git", { repo: "r", dest: "/d" }, { version: "main" }, { version: "main~1" }],
])(
  "the %s module with %j handles %j itself, but falls back to Ansible for %j",
  async (module, args, ours, theirs) => {
    const { error } = await parsed(module, { ...args, ...theirs });
    expect([await acceptsArgs(module, { ...args, ...ours }), issuesNeedAnsible(error?.issues ?? [])]).toEqual(
      [true, true],
    );
  },
);

test.each<[string, string, object]>([
  ["replace", "registers its diff as one, and not as a list", { hasOneDiff: true }],
  ["synchronize", "says by itself whether it has changed something", { judgesItself: true }],
  ["synchronize", "keeps the task's host as its other end under delegate_to", { startsOnDelegate: true }],
])("the definition of the %s module declares that it %s", async (module, _, traits) => {
  expect(await loadModule(module)).toMatchObject(traits);
});

test("stat with a null path reports that it does not exist", async () => {
  expect((await summarizeModule("stat", { path: null })).result).toEqual({ stat: { exists: false } });
});

test("pip's hint shows how to pin the version of one of several packages", () => {
  expect(versionConflict({ name: ["a", "b"], version: "1", state: "present" })?.fix).toBe("name: [a==1, …]");
});

async function runControllerModule(name: string, args: JsonObject, values: JsonObject = {}) {
  const module = await loadModule(name);
  if (module.kind !== "controller") throw new Error(`${name} asks a host`);
  const evaluate = (expression: string): JsonValue => {
    if (!/^\w+( is defined)?$/.test(expression)) throw new Error(`no expression: ${expression}`);
    return expression.endsWith(" is defined")
      ? expression.replace(/ .*/, "") in values
      : (values[expression] ?? null);
  };
  const context = { host: "h", check: false, evaluate, evaluateArgument: evaluate, holds: () => false };
  return module.run(module.args.parse(args), context);
}

test("set_fact converts a string that is exactly a boolean word, such as Yes, and leaves other values unchanged", async () => {
  const { result } = await runControllerModule("set_fact", {
    a: "Yes",
    b: "false",
    c: "yes sir",
    d: ["yes"],
    e: 1,
  });
  expect(result).toEqual({ ansible_facts: { a: true, b: false, c: "yes sir", d: ["yes"], e: 1 } });
});

test("setup reads gather_timeout in seconds", async () => {
  expect((await runControllerModule("setup", { gather_timeout: 2 })).effects).toMatchObject([
    { timeoutMs: 2000 },
  ]);
});

describe("argument spec validation", () => {
  const port = { type: "int", required: true };

  test.each<[string, JsonObject, JsonObject, JsonObject, string[] | undefined]>([
    ["finds variables", { port }, {}, { port: 1 }, undefined],
    ["checks the types of variables", { port }, {}, { port: "x" }, ["port is x, but must be an integer"]],
    ["reports an undefined required argument", { port }, {}, {}, ["missing required arguments: port"]],
    ["prefers provided_arguments to variables", { port }, { port: 1 }, { port: "x" }, undefined],
    ["never evaluates a name that is not a valid variable name", { "a-b": {} }, {}, {}, undefined],
  ])("%s", async (_, argument_spec, provided_arguments, variables, errors) => {
    const { result } = await runControllerModule(
      "validate_argument_spec",
      { argument_spec, provided_arguments },
      variables,
    );
    expect(result?.argument_errors).toEqual(errors);
  });

  test.each<[string, JsonObject, JsonObject, string[]]>([
    [
      "accepts a string for required",
      { a: { required: "yes" }, b: { required: "true" }, c: { required: false }, d: {}, e: null },
      {},
      ["missing required arguments: a, b"],
    ],
    ["accepts an option's alias", { a: { aliases: ["x"] }, b: {} }, { x: 1 }, []],
    ["reads no as false", { a: { type: "bool", choices: [false] } }, { a: "no" }, []],
  ])("%s", (_, spec, given, errors) => {
    expect(argumentErrors(spec, given)).toEqual(errors);
  });
});

describe("git version resolution", () => {
  const offered = [
    "refs",
    "ref: refs/heads/other\trefs/remotes/up/HEAD",
    "ref: refs/heads/main\tHEAD",
    "c0\tHEAD",
    "c7\trefs/pull/7/head",
  ];
  const pulled = { commit: "c7", ref: "refs/pull/7/head" };
  const all = "+refs/pull/*/head:refs/remotes/origin/pr/*/tip";

  test.each<[string, string | undefined, object | undefined]>([
    ["HEAD", undefined, { commit: "c0", branch: "main" }],
    ["origin/pr/7/tip", all, pulled],
    ["refs/remotes/origin/pr/7/tip", all, pulled],
    ["origin/pr/7/top", all, undefined],
    ["seven", "refs/pull/7/head:refs/heads/seven", pulled],
    ["eight", "refs/pull/7/head:refs/heads/seven", undefined],
  ])("the version %s with the refspec %s resolves to %j", (version, refspec, target) => {
    const state = readGit({ code: 0, stdout: Buffer.from(offered.join("\n")), stderr: Buffer.alloc(0) });
    expect(resolveGitTarget({ version, remote: "origin", refspec }, state.refs ?? new Map(), state)).toEqual(
      target,
    );
  });
});

test("copying a remote directory into dest inspects only the copied directory, not the rest of dest", async () => {
  const { scripts } = await planModule("copy", {
    src: "/new/app",
    dest: "/srv",
    remote_src: true,
    owner: "app",
  });
  expect(scripts.filter(({ args }) => args?.includes("app")).map(({ args }) => args?.[1])).toEqual([
    "/srv/app",
  ]);
});

describe("wait_for", () => {
  const isOver = async (args: JsonObject, answers: FakeResults, earlier?: FakeResults) =>
    (await planModule("wait_for", args, answers, { earlier })).plan.again !== true;
  const search = { path: "/log", search_regex: "up" };

  test("searches the last 8 MiB of a log only if the log is too large to read whole", async () => {
    const long = { "path /log": { contentTooLarge: true } };
    expect(await isOver(search, long)).toBe(false);
    expect(await isOver(search, { ...long, ...scriptPrints("up") }, long)).toBe(true);
    const scriptsAfter = async (earlier: FakeResults) =>
      (await planModule("wait_for", search, {}, { earlier })).scripts;
    expect(await scriptsAfter(long)).toMatchObject([{ sh: expect.stringContaining("tail -c 8388608 ") }]);
    expect(await scriptsAfter({ "path /log": { content: "" } })).toEqual([]);
  });

  test("also searches a large log from its start, without sleeping between chunks", async () => {
    const long = { "path /log": { contentTooLarge: true, size: 30_000_000 } };
    const { scripts, plan } = await planModule("wait_for", search, long, { earlier: long });
    expect([scripts[1]?.args, plan.waitMs]).toEqual([["/log", "1"], 1]);
    expect(await isOver(search, { ...long, "script 1": { stdout: "up" } }, long)).toBe(true);
  });

  test("keeps waiting if the path is untrusted, and reports why it is untrusted at the timeout", async () => {
    const answers = { "path /log": { distrust: "a link of eve" } };
    expect(await isOver(search, answers)).toBe(false);
    expect((await summarizeModule("wait_for", search, answers, { elapsedMs: 300_000 })).fail).toBe(
      "a link of eve",
    );
  });

  test("does not treat a missing file as empty when searching", async () => {
    expect(await isOver({ path: "/log", search_regex: "^$" }, {})).toBe(false);
  });

  const connected = (from: string) =>
    scriptPrints("address web 127.0.0.1", "address db 10.0.0.1", `0: 0100007F:0050 ${from}:9C40 01`);
  test.each<[JsonObject, string, boolean]>([
    [{ exclude_hosts: "10.0.0.255" }, "FF00000A", true],
    [{ exclude_hosts: "10.0.0.1" }, "0000000000000000FFFF00000100000A", true],
    [{ exclude_hosts: "db" }, "0100000A", true],
    [{ exclude_hosts: "db" }, "0200000A", false],
    [{ exclude_hosts: "::1" }, "00000000000000000000000001000000", true],
    [{ host: "web" }, "0100000A", false],
    [{ host: "db" }, "0100000A", true],
    [{ host: "::1" }, "0100000A", true],
    [{ host: "::" }, "0100000A", true],
    [{ host: "0.0.0.0" }, "0100000A", false],
  ])(
    "a port is drained if its only connection is from an excluded peer or to another address (arguments: %j, peer in hex: %s, drained: %s)",
    async (args, from, isDrained) => {
      expect(await isOver({ port: 80, state: "drained", ...args }, connected(from))).toBe(isDrained);
    },
  );

  test("registers Ansible's message if a port does not drain", async () => {
    const args = { port: 80, state: "drained" };
    const { plan } = await planModule("wait_for", args, connected("0100000A"), { elapsedMs: 300_000 });
    expect(plan.registers?.msg).toBe("Timeout when waiting for 127.0.0.1:80 to drain");
  });
});

describe("the file module", () => {
  const steps = async (args: JsonObject, answers: FakeResults = {}) =>
    (await planModule("file", { path: "/d/f", ...args }, answers)).runs.map(({ argv }) => argv.join(" "));
  const there = { "path /d/f": { mtime: 5.5 } };

  test.each([
    ["/s", "/s"],
    ["s", "/d/s"],
  ])("resolves the symlink source %s to %s", async (src, path) => {
    expect(await steps({ state: "link", src }, { [`path ${path}`]: {} })).toEqual([`ln -sfn -- ${src} /d/f`]);
  });

  test("does not change times that are set to preserve or that differ by less than a second", async () => {
    expect(await steps({ modification_time: "preserve", access_time: "preserve" }, there)).toEqual([]);
    const time = "197001010000.05";
    expect(await steps({ modification_time: time }, { ...there, ...scriptPrints(`${time} 5`) })).toEqual([]);
  });

  test.each([
    ["%m%d", "0102"],
    ["%Y%d", "202602"],
    ["%Y%m", "202601"],
  ])(
    "falls back to Ansible for the time format %s, which lacks a full date",
    async (access_time_format, access_time) => {
      const refused = summarizeModule("file", { path: "/d/f", access_time, access_time_format }, there);
      await expect(refused).rejects.toThrow('"isForAnsible": true');
    },
  );

  test.each<[boolean, string]>([
    [true, "followed"],
    [false, "own"],
  ])(
    "compares owner with that of a symlink's target only with follow (follow: %s, owner compared: %s)",
    (follow, which) => {
      const of = (owner: string) => ({ stat: { exists: true, type: "file", owner, uid: 1 } });
      const current = { own: of("own"), followed: of("followed") } as FileModuleState;
      const args = { follow, owner: which, modification_time_format: "", access_time_format: "" };
      expect(planExistingPathAttributes(args, "/f", current).steps).toEqual([]);
    },
  );

  test("does not set times on a missing file", async () => {
    const { plan } = await planModule("file", { path: "/f", access_time: "now" });
    expect([plan.fail, plan.steps]).toEqual(['"/f" does not exist (state "touch" would create it)', []]);
  });

  test.each<JsonObject>([{ owner: "u" }, { group: "g" }])(
    "with state touch creates a file with %j in one step",
    async (whose) => {
      const args = { path: "/f", state: "touch", modification_time: "202601020304.05", ...whose };
      expect((await planModule("file", args)).plan.steps).toMatchObject([
        { do: "write", path: "/f", ...whose },
        { argv: ["touch", "-m", "-t", "202601020304.05", "--", "/f"] },
      ]);
    },
  );
});

describe("the replace module", () => {
  const edited = (args: JsonObject) =>
    planModule("replace", { path: "/f", ...args }, { "path /f": { content: "a" } });

  test("reports no replacement if the content stays the same", async () => {
    expect((await edited({ regexp: "a", replace: "a" })).result()?.msg).toBe("");
  });

  test.each([
    ["utf-8", [0xc3, 0xa9]],
    ["latin-1", [0xe9]],
  ])("writes the file in the requested encoding (%s)", async (encoding, bytes) => {
    const [step] = (await edited({ regexp: "a", replace: "é", encoding })).plan.steps;
    expect(step?.do === "write" && "bytes" in step.from && [...step.from.bytes]).toEqual(bytes);
  });
});

describe("the script module", () => {
  test.each<[JsonObject, JsonObject]>([
    [{}, { changed: false, skipped: true }],
    [{ creates: "/c" }, { changed: true }],
    [{ removes: "/r" }, { changed: true }],
  ])("with %j does not run in check mode and registers %j", async (args, result) => {
    const module = await loadModule("script");
    const given = module.args.parse({ cmd: "s.sh", ...args });
    expect(module.kind === "host" && module.leftOut?.(given)).toMatchObject(result);
  });

  test("accepts a file and rejects a directory", async () => {
    const failure = async (src: ReturnType<typeof fileSource>) =>
      (await planModule("script", { cmd: "s x" }, {}, { context: { sources: { src } } })).plan.fail;
    expect([
      await failure(fileSource(Buffer.from(":"))),
      await failure({ kind: "tree", entries: [] }),
    ]).toEqual([undefined, '"s" is not a script, but a directory']);
  });
});

test.each<[string, JsonObject, JsonObject, JsonObject]>([
  ["apt", { update_cache: true }, { deb: "", cache_valid_time: false }, {}],
  ["apt_repository", { repo: "ppa:a/b" }, { codename: "" }, {}],
  ["git", { repo: "r", dest: "/d" }, { archive: "", separate_git_dir: "", gpg_whitelist: [] }, {}],
  ["git", { repo: "r", dest: "/d" }, { depth: false }, { depth: 0 }],
  ["get_url", { url: "http://a/b", dest: "/d" }, { ciphers: [] }, {}],
  ["pip", { name: "a" }, { chdir: "", virtualenv_python: "" }, {}],
  ["pip", {}, { name: null }, { name: [] }],
  ["service", { name: "s", state: "restarted" }, { sleep: "" }, {}],
])(
  "the %s module with %j treats %j, a typical role default, the same as %j",
  async (module, args, given, meant) => {
    const { args: schema } = await loadModule(module);
    expect(schema.parse({ ...args, ...given })).toEqual(schema.parse({ ...args, ...meant }));
  },
);

test.each(["build-dep", "fixed"])("package accepts apt's state %s", async (state) => {
  expect(await acceptsArgs("package", { name: "a", state })).toBe(true);
});
