/** Empty, misspelled, mistyped and secret arguments, and the messages about them. */

import { describe, expect, test } from "vitest";
import type { z } from "zod";
import { asFloat, type JsonObject, type JsonValue } from "../../../../src/base/data/json.ts";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import {
  ansibleMessageOfIssues,
  argumentErrorDetails,
  invocationOf,
} from "../../../../src/provisioning/module-kit/arguments/argument-messages.ts";
import {
  invalidChoice,
  issuesNeedAnsible,
  requiredArgumentProblem,
} from "../../../../src/provisioning/module-kit/arguments/argument-problem.ts";
import { secretsOf } from "../../../../src/provisioning/module-kit/arguments/argument-secrets.ts";
import { argumentWarnings } from "../../../../src/provisioning/module-kit/arguments/argument-warnings.ts";
import {
  anyArgs,
  argumentsOf,
  choice,
  content,
  decimal,
  defineArgs,
  directoryMode,
  field,
  flag,
  integerArg,
  list,
  map,
  mode,
  path,
  stringArgumentNames,
  text,
  unsupportedArg,
} from "../../../../src/provisioning/module-kit/arguments/arguments.ts";
import {
  listOfSuboptions,
  looseStringMapArg,
  stringMapArg,
  suboptions,
} from "../../../../src/provisioning/module-kit/arguments/suboptions.ts";
import { metaActions } from "../../../../src/provisioning/module-kit/meta-actions.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";

const argsOf = async (name: string) => (await loadModule(name)).args;
const issuesOf = (schema: z.ZodType, given: unknown) => schema.safeParse(given).error?.issues ?? [];
const address = { url: "https://files.test/a", dest: "/a" };

describe("an empty string, as from `x | default('')`", () => {
  const rows: [string, JsonObject, string[]][] = [
    ["apt", { name: "a" }, ["default_release"]],
    ["apt_key", { data: "a" }, ["id", "keyring"]],
    ["apt_repository", { repo: "a" }, ["filename", "mode"]],
    ["command", { cmd: "a" }, ["creates", "removes", "stdin"]],
    ["copy", { content: "a", dest: "/a" }, ["src", "checksum", "directory_mode", "mode", "attributes"]],
    ["cron", { name: "a", job: "b" }, ["insertafter", "insertbefore", "user", "cron_file"]],
    ["file", { path: "/a", state: "touch" }, ["src"]],
    ["get_url", address, ["client_cert", "client_key", "ca_path"]],
    ["git", { repo: "a", dest: "/a" }, ["refspec", "reference", "key_file", "executable"]],
    ["include_vars", { file: "a" }, ["name"]],
    ["ini_file", { path: "/a", state: "absent" }, ["option"]],
    ["lineinfile", { path: "/a", line: "a" }, ["insertbefore"]],
  ];
  test.each(rows)("counts as an omitted argument in %s", async (name, args, names) => {
    const schema = await argsOf(name);
    const empty = Object.fromEntries(names.map((each) => [each, ""]));
    expect(schema.parse({ ...args, ...empty })).toEqual(schema.parse(args));
  });
});

describe("options that only Ansible's module supports", () => {
  test.each<[string, JsonObject, boolean]>([
    ["get_url", { ...address, ciphers: "HIGH" }, true],
    ["get_url", { ...address, ciphers: "HIGH", timeout: "soon" }, true],
    ["get_url", { ...address, use_gssapi: true }, true],
    ["get_url", { ...address, use_netrc: true }, false],
    ["get_url", { ...address, use_gssapi: false, use_netrc: false }, false],
    ["get_url", { ...address, timeout: "soon" }, false],
    ["get_url", { ...address, nonsense: 1 }, false],
  ])(
    "a task falls back to Ansible only if it uses such an option (%s with %j, falls back: %s)",
    async (name, args, isLeft) => {
      expect(issuesNeedAnsible(issuesOf(await argsOf(name), args))).toBe(isLeft);
    },
  );

  test("docker_image accepts use_config_proxy: true and rejects false", async () => {
    const schema = await argsOf("docker_image");
    const isTaken = (use_config_proxy: boolean) =>
      schema.safeParse({ name: "a", source: "build", build: { path: "/a", use_config_proxy } }).success;
    expect([true, false].map(isTaken)).toEqual([true, false]);
  });
});

test.each([
  ["running", '"started"'],
  ["Down", '"stopped"'],
  ["stoped", '"stopped"'],
  ["rel", '"reloaded"'],
  ["started at once", '"started"'],
  ["dir", "started, stopped or reloaded"],
  ["whatever", "started, stopped or reloaded"],
])("the hint for the invalid choice %s suggests %s", (given, fix) => {
  expect(invalidChoice(["started", "stopped", "reloaded"], given).fix).toBe(`write ${fix}`);
});

describe("argument warnings", () => {
  const copy = { content: "a", dest: "/a" };
  const python = "and is converted to a string";
  test.each<[string, JsonObject, string[]]>([
    ["fetch", { flatt: true }, ['unknown argument "flatt" is ignored: write "flat"']],
    ["fetch", { recursive: true }, ['unknown argument "recursive" is ignored']],
    ["copy", { ...copy, recursive: true }, []],
    [
      "file",
      { path: ["/a"] },
      [`argument "path" is a list ${python}: to run the task for each item, loop with "{{ item }}" here`],
    ],
    ["file", { owner: { a: 1 } }, [`argument "owner" is a mapping ${python}`]],
    [
      "copy",
      { ...copy, directory_mode: true },
      ['argument "directory_mode" is ignored: it expects a mode like "0755"'],
    ],
    ["copy", { ...copy, directory_mode: "0755" }, []],
    [
      "uri",
      { validate_certs: null, return_content: null },
      [
        'argument "validate_certs" is null, which provision treats as true and Ansible as false: write true or false',
      ],
    ],
    ["unarchive", { copy: null }, ['argument "copy" is not a boolean and is treated as false']],
  ])(
    "questionable module arguments give warnings that explain the problem (module: %s, arguments: %j)",
    async (name, args, warnings) => {
      expect(argumentWarnings(await argsOf(name), args)).toEqual(warnings);
    },
  );

  test("aliases are suggested for typos, and an alias overrides the primary name", () => {
    const schema = defineArgs({ name: text("", { aliases: ["pkg", "package"] }) }, { passesOver: true });
    expect(argumentWarnings(schema, { packge: 1, name: "a", package: "" })).toEqual([
      'unknown argument "packge" is ignored: write "package"',
      'argument "name" is ignored because it is also given as "package"',
    ]);
  });

  test("a lenient module drops an unknown argument with a warning, and a strict module rejects it", () => {
    const shape = { name: text("x") };
    const [lenient, strict] = [defineArgs(shape, { passesOver: true }), defineArgs(shape)];
    const given = { name: "a", colour: "red" };
    expect(lenient.parse(given)).toEqual({ name: "a" });
    expect(strict.safeParse(given).success).toBe(false);
    expect([lenient, strict].map((each) => argumentWarnings(each, given).length)).toEqual([1, 0]);
  });
});

describe("secret arguments", () => {
  test("the secrets are exactly the arguments marked as secret, under any alias", () => {
    const schema = defineArgs({
      user: text("x", { secret: false }),
      password: text("x", { secret: true, aliases: ["pass"] }),
      token: text("x", { secret: true }),
      phrase: text("x", { secret: true }),
    });
    expect(secretsOf(schema, { user: "ann", pass: "hush", token: "" })).toEqual(["hush"]);
  });

  test("url_password is a secret", async () => {
    expect(secretsOf(await argsOf("get_url"), { url_username: "ann", url_password: "hush" })).toEqual([
      "hush",
    ]);
  });
});

describe("the result of a task with invalid arguments", () => {
  test("has the module's own message for conflicting arguments", async () => {
    const schema = await argsOf("command");
    expect(ansibleMessageOfIssues("command", schema, issuesOf(schema, { cmd: "a", argv: ["b"] }))).toBe(
      "only command or argv can be given, not both",
    );
  });

  test.each([
    ["u=rw,g=q", { details: "bad symbolic permission for mode: g=q" }],
    [true, {}],
  ])("the invalid mode %j registers the extra fields %j", async (mode, details) => {
    expect(argumentErrorDetails(issuesOf(await argsOf("file"), { path: "/a", mode }))).toEqual(details);
  });

  test("reports free-form arguments where named ones are expected", () => {
    expect(issuesOf(defineArgs({}), "a b").map(({ message }) => message)).toEqual([
      "expects named arguments",
    ]);
  });

  test("does not hide an internal error in argument parsing, which is thrown", () => {
    const broken = field("text", () => {
      throw new RangeError("a defect");
    });
    expect(() => defineArgs({ name: broken("x") }).safeParse({ name: "a" })).toThrow(RangeError);
  });
});

test("the registered invocation repeats cmd as _raw_params, and keeps the arguments of a schemaless module unchanged", () => {
  const schema = defineArgs({ cmd: text("x", { aliases: ["free_form", "_raw_params"] }) });
  expect(invocationOf(schema, { cmd: "ls" })).toEqual({ module_args: { cmd: "ls", _raw_params: "ls" } });
  expect(invocationOf(anyArgs, { mine: 1 })).toEqual({ module_args: { mine: 1 } });
});

test("the invocation keeps false and empty values, and does not mask an omitted secret", () => {
  const schema = defineArgs({
    on: flag("", { default: true }),
    name: text(""),
    key: text("", { secret: true }),
  });
  expect(invocationOf(schema, { on: false, name: "" })).toEqual({
    module_args: { on: false, name: "", key: null },
  });
});

test("stringArgumentNames lists the string arguments with their aliases", () => {
  const schema = defineArgs({ name: text("x", { aliases: ["pkg"] }), on: flag("x"), more: list("x") });
  expect(stringArgumentNames(schema)).toEqual(new Set(["name", "pkg", "more"]));
  expect(stringArgumentNames(schema)).toEqual(new Set(["name", "pkg", "more"]));
});

test("2.0 is accepted both as a number and as an integer", () => {
  const schema = defineArgs({ count: integerArg("x"), share: decimal("x") });
  expect(schema.parse({ count: asFloat(2), share: asFloat(2) })).toEqual({ count: 2, share: 2 });
});

describe("suboptions", () => {
  const inner = defineArgs(
    { path: text("x", { required: true }), depth: integerArg("x") },
    { check: ({ depth }) => (depth === 0 ? "is not deep enough" : undefined) },
  );
  test.each<[JsonValue, string, string | undefined]>([
    [{ depth: 1 }, "path: is required", 'add "path: …"'],
    [{ path: "a", depth: 0 }, "is not deep enough", undefined],
  ])("the error for %j names the suboption if a single one is at fault", (build, message, fix) => {
    expect(issuesOf(defineArgs({ build: suboptions(inner)("x") }), { build })).toMatchObject([
      { message, params: { fix } },
    ]);
  });

  test("booleans are converted to lowercase strings, as Go programs expect", () => {
    expect(
      defineArgs({ options: looseStringMapArg("x") }).parse({ options: { a: true, b: 1, c: ["x"] } }),
    ).toEqual({
      options: { a: "true", b: "1", c: '["x"]' },
    });
  });
});

describe("controller modules", () => {
  async function run(name: string, args: JsonObject, evaluate: () => JsonValue = () => null) {
    const module = await loadModule(name);
    if (module.kind !== "controller") throw new Error(`${name} asks a host`);
    const context = { host: "web1", check: false, evaluate, evaluateArgument: evaluate, holds: () => true };
    return module.run(module.args.parse(args), context);
  }

  test.each<[JsonObject, object]>([
    [{ name: "web" }, { name: "web", groups: [], vars: {} }],
    [
      { name: null, hostname: "web", groupname: null, groups: "a, b" },
      { name: "web", groups: ["a", "b"], vars: {} },
    ],
    [
      { host: "web", group: "a", rack: 4 },
      { name: "web", groups: ["a"], vars: { host: "web", group: "a", rack: 4 } },
    ],
    [
      { name: "[::1]:2222" },
      { name: "::1", groups: [], vars: { ansible_port: 2222, ansible_ssh_port: 2222 } },
    ],
  ])(
    "add_host derives the host's name, port, groups and variables from the arguments %j",
    async (args, host) => {
      expect((await run("add_host", args)).effects).toEqual([{ effect: "add-host", ...host }]);
    },
  );

  test("add_host rejects a mapping for groups", async () => {
    expect(issuesOf(await argsOf("add_host"), { name: "web", groups: { a: 1 } })).toMatchObject([
      { path: ["groups"], message: "expects a list of names" },
    ]);
  });

  test.each<[JsonValue, boolean]>([
    [[], false],
    [{}, false],
    [[0], true],
    [{ a: 0 }, true],
    [asFloat(0), false],
    [1, true],
  ])("assert treats %j as %s, like Python", async (value, holds) => {
    expect((await run("assert", { that: [value] })).failed !== true).toBe(holds);
  });

  test("meta supports all of Ansible's actions", () => {
    expect(metaActions.toSorted().join(" ")).toBe(
      "clear_facts clear_host_errors end_batch end_host end_play end_role flush_handlers noop refresh_inventory reset_connection",
    );
  });

  test("debug shows a null message as null", async () => {
    expect((await run("debug", { msg: null })).result).toEqual({ msg: null });
  });

  test("debug suppresses only undefined-variable errors", async () => {
    const failing = (code: "undefined-variable" | "bad-expression") => () => {
      throw new ProvisionError({ code, action: "evaluate x", state: "it has no value" });
    };
    expect((await run("debug", { var: "x" }, failing("undefined-variable"))).result).toEqual({
      x: "VARIABLE IS NOT DEFINED!",
    });
    await expect(run("debug", { var: "x" }, failing("bad-expression"))).rejects.toThrow(ProvisionError);
  });

  test.each<[JsonValue]>([["a.yml b.yml"], [" a.yml, b.yml,"], [["a.yml", "b.yml"]]])(
    "include_vars accepts ignore_files as %j",
    async (ignore_files) => {
      expect((await run("include_vars", { dir: "vars", ignore_files })).effects).toMatchObject([
        { from: { ignoreFiles: ["a.yml", "b.yml"] } },
      ]);
    },
  );
});

test("loading an unknown module fails", async () => {
  await expect(loadModule("constructor")).rejects.toThrow('there is no module "constructor"');
});

test.each(
  Object.entries({
    started: "running up on",
    stopped: "off down",
    directory: "dir folder",
    link: "symlink",
    absent: "deleted uninstalled",
    present: "created exists",
  }),
)("the choice %s is suggested for its synonyms: %s", (choice, words) => {
  const choices = ["dirty", "present", "absent", "link", "directory", "stopped", "started"];
  for (const word of words.split(" ")) expect(invalidChoice(choices, word).fix).toBe(`write "${choice}"`);
});

test.each(["load", "not so reloaded"])(
  "no single choice is suggested for %j, which is only a partial match",
  (word) => {
    expect(invalidChoice(["up", "reloaded"], word).fix).toBe("write up or reloaded");
  },
);

describe("an invalid argument", () => {
  const noType = (type: string, article = "a") =>
    `argument 'a' is of type <class 'str'> and we were unable to convert to ${type}: <class 'str'> cannot be converted to ${article} ${type}`;
  test.each<[JsonValue | undefined, string, z.ZodType, string | undefined, string | undefined]>([
    ["ture", 'expects true or false, not "ture"', flag(""), "write true", noType("bool")],
    ["flase", 'expects true or false, not "flase"', flag(""), "write false", noType("bool")],
    ["sometimes", 'expects true or false, not "sometimes"', flag(""), "write true or false", noType("bool")],
    ["x", 'expects an integer, not "x"', integerArg(""), "write an integer", noType("int", "an")],
    ["x", 'expects a number, not "x"', decimal(""), "write a number", noType("float")],
    ["{x", 'expects a map, not "{x"', map(""), "write a map", undefined],
    ["x", 'expects a map, not "x"', map(""), "write a map", undefined],
    [
      true,
      "expects one of p, q, not true",
      choice(["p", "q"])(""),
      "write p or q",
      "value of a must be one of: p, q, got: true",
    ],
    [
      "q",
      'expects a mode like "0644" or "u=rw,g=r", not "q"',
      mode(""),
      'write a mode like "0644" or "u=rw,g=r"',
      "mode must be in octal or symbolic form",
    ],
    [undefined, "is required", text("", { required: true, whenMissing: "no a" }), 'add "a: …"', "no a"],
    [{ k: true }, '"k" expects a string, not true', stringMapArg(""), 'quote it: k: "…"', undefined],
    [
      { zzzzzz: 1 },
      'has no option "zzzzzz"',
      suboptions(defineArgs({ p: text("", { aliases: ["q"] }) }))(""),
      "valid options: p, q",
      undefined,
    ],
    [
      [{ sorce: 1 }],
      'has no option "sorce"',
      listOfSuboptions(defineArgs({ p: text("", { aliases: ["source"], required: true }) }))(""),
      'write "source"',
      undefined,
    ],
  ])("the invalid value %j is reported as: %s", (a, message, kind, fix, registered) => {
    const schema = defineArgs({ a: kind });
    const issues = issuesOf(schema, { a });
    const told = issues.map((issue) => {
      const own = issue.code === "custom" ? issue.params?.["fix"] : undefined;
      return [issue.message, typeof own === "function" ? own("a") : own];
    });
    expect([told, ansibleMessageOfIssues("m", schema, issues)]).toEqual([[[message, fix]], registered]);
  });

  const shape = { z: text("", { aliases: ["y"] }), b: text("", { aliases: ["c"] }) };
  const needed = text("", { required: true });
  test.each<[string, z.ZodType, JsonObject, string]>([
    ["missing required arguments: b, z", defineArgs({ z: needed, b: needed }), {}, "is required"],
    ["missing required arguments: z", defineArgs(shape, { oneOf: [["z"]] }), {}, '"z" is required'],
    [
      "one of the following is required: z, b",
      defineArgs(shape, { oneOf: [["z", "b"]] }),
      {},
      "one of z, b is required",
    ],
    [
      "parameters are mutually exclusive: z|b",
      defineArgs(shape, { exclusive: [["z", "b"]] }),
      { y: 1, b: 2 },
      "only one of z, b may be given",
    ],
    [
      "Unsupported parameters for (m) module: p, q. Supported parameters include: b, z (c, y).",
      defineArgs(shape),
      { q: 1, p: 2 },
      expect.any(String),
    ],
    [
      "Unsupported parameters for (m) module: p. Supported parameters include: a.",
      defineArgs({ a: text("") }),
      { p: 1 },
      expect.any(String),
    ],
    [
      "value of a must be one of: x, got: y",
      defineArgs({ a: choice(["x"])("") }),
      { p: 1, a: "y" },
      expect.any(String),
    ],
  ])("the task registers Ansible's message: %s", (words, schema, given, message) => {
    const issues = issuesOf(schema, given);
    expect([ansibleMessageOfIssues("m", schema, issues), issues[0]?.message]).toEqual([words, message]);
  });

  test("the error for a missing argument names the condition that requires it", () => {
    expect(requiredArgumentProblem("src", "for a link", "src is needed")).toEqual({
      message: '"src" is required for a link',
      fix: 'add "src: …"',
      ansibleMessage: "src is needed",
    });
  });

  test("if several arguments are invalid, the registered details field describes the first", () => {
    const issues = issuesOf(defineArgs({ a: mode(""), b: mode("") }), { a: "p", b: "q" });
    expect(argumentErrorDetails(issues)).toEqual({ details: "bad symbolic permission for mode: p" });
  });
});

test.each<[string, z.ZodType, JsonValue[], unknown[]]>([
  [
    "a flag",
    flag(""),
    "yes on TRUE 1 no off False 0".split(" "),
    [true, true, true, true, false, false, false, false],
  ],
  [
    "a map of strings",
    stringMapArg(""),
    [{ a: 1, b: asFloat(2), c: "x" }, "a=b"],
    [{ a: "1", b: "2.0", c: "x" }, { a: "b" }],
  ],
  [
    "a list of maps",
    listOfSuboptions(defineArgs({ a: integerArg("") }))(""),
    [{ a: "1" }, ["a=1", { a: 2 }]],
    [[{ a: 1 }], [{ a: 1 }, { a: 2 }]],
  ],
  ["a text", text(""), [{ a: true }], ["{'a': True}"]],
  ["a map", map(""), ["a={b}  c=d"], [{ a: "{b}", c: "d" }]],
  ["yes or no", choice(["yes", "no"])(""), [true, false], ["yes", "no"]],
  ["on or off", choice(["on", "off"])(""), [true, false], ["on", "off"]],
  ["true or false", choice(["true", "false"])(""), [true, false], ["true", "false"]],
  ["a directory mode", directoryMode(""), ["", "no", "true"], [undefined, undefined, undefined]],
])("%s accepts the same input forms as in Ansible", (_kind, schema, given, read) => {
  expect(given.map((value) => schema.parse(value))).toEqual(read);
});

test('a directory mode that merely contains "yes" or "no" as a substring is rejected', () => {
  expect(["eyes", "none"].filter((value) => directoryMode("").safeParse(value).success)).toEqual([]);
});

test("an argument schema exposes each argument's documentation, and lists the arguments that expect a string", () => {
  const schema = defineArgs({
    a: choice(["p", "q"])("About a.", { default: "q" }),
    b: unsupportedArg("cannot be", { aliases: ["c"] }),
    d: path(""),
    e: mode(""),
    f: content(""),
    g: integerArg(""),
  });
  expect([...(argumentsOf(schema)?.values() ?? [])].slice(0, 2)).toEqual([
    { about: "About a.", kind: "choice", required: false, aliases: [], default: "q", choices: ["p", "q"] },
    {
      about: "Handled by the installed Ansible's module. Without Ansible, it cannot be.",
      kind: "refused",
      required: false,
      aliases: ["c"],
    },
  ]);
  expect([...stringArgumentNames(schema)]).toEqual(["a", "d", "e"]);
});

test.each<[JsonObject, string[]]>([
  [{ name: "a", pkg: "b" }, ['argument "name" is ignored because it is also given as "pkg"']],
  [{ name: null, pkg: "b" }, []],
  [{ name: "a", pkg: null }, []],
  [{ pkg: {} }, ['argument "pkg" is a mapping and is converted to a string']],
  [{ dirs: "no" }, ['argument "dirs" is ignored: it expects a mode like "0755"']],
])("the arguments %j give the warnings %j", (given, warnings) => {
  expect(
    argumentWarnings(defineArgs({ name: text("", { aliases: ["pkg"] }), dirs: directoryMode("") }), given),
  ).toEqual(warnings);
});

test("the invocation reports defaults and the alias used, and masks secrets", () => {
  const schema = defineArgs({
    a: text("", { default: "usual" }),
    b: text("", { aliases: ["c"] }),
    d: text(""),
    key: text("", { secret: true }),
  });
  expect(invocationOf(schema, { c: 1, key: "hush" })).toEqual({
    module_args: { a: "usual", b: 1, c: 1, d: null, key: "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER" },
  });
});

test.each<[JsonObject, string[]]>([
  [{ url: "http://u:a:b@h/" }, ["a:b", "a:b"]],
  [{ key: "k", url: "a://u:p@h", headers: { "Proxy-Authorization": "Basic b" } }, ["k", "p", "p", "b"]],
  [{ key: "hush" }, ["hush"]],
  [
    { urls: "redis://:a%40b@h/ http://u:c%20d@h http://u:@h http://h:80/a@b" },
    ["a%40b", "a@b", "c%20d", "c d"],
  ],
  [
    { headers: { Authorization: "Bearer a b", Cookie: "c=1; d e", Accept: "x", Token: "" } },
    ["a b", "c=1; d e"],
  ],
  [{ headers: { "X-Token": 1, "X-Secret": 2, Password: 3, ApiKey: 4, "X-API-Key": 5 } }, [..."12345"]],
])("the arguments %j contain the secrets %j", (given, secrets) => {
  expect(secretsOf(defineArgs({ key: text("", { secret: true, aliases: ["k"] }) }), given)).toEqual(secrets);
});
