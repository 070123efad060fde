/** Arguments as tasks really write them: empty, misspelt, of another kind, secret; and what is said of them. */
import { describe, expect, test } from "vitest";
import type { z } from "zod";
import { ProvisionError } from "../../../src/base/errors.ts";
import { asFloat, type JsonObject, type JsonValue } from "../../../src/base/json.ts";
import { doubtsOf } from "../../../src/provisioning/module-kit/argument-doubts.ts";
import { areForAnsible, wantsOneOf } from "../../../src/provisioning/module-kit/argument-problem.ts";
import { secretsOf } from "../../../src/provisioning/module-kit/argument-secrets.ts";
import {
  detailsOfIssues,
  invocationOf,
  wordsOfIssues,
} from "../../../src/provisioning/module-kit/argument-words.ts";
import {
  anyArgs,
  decimal,
  defineArgs,
  field,
  flag,
  list,
  text,
  textNames,
  whole,
} from "../../../src/provisioning/module-kit/arguments.ts";
import { anyTexts, members } from "../../../src/provisioning/module-kit/member-arguments.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";

const argsOf = async (name: string) => (await loadModule(name)).args;
const issuesOf = (schema: z.ZodType, given: unknown) => schema.safeParse(given).error?.issues ?? [];
const address = { url: "https://files.test/a", dest: "/a" };

describe("an empty text, as `x | default('')` makes it", () => {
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
  test.each(rows)("is to %s as if it was not given", async (name, args, names) => {
    const schema = await argsOf(name);
    const empty = Object.fromEntries(names.map((each) => [each, ""]));
    expect(schema.parse({ ...args, ...empty })).toEqual(schema.parse(args));
  });
});

describe("what only Ansible's module can do", () => {
  test.each<[string, JsonObject, boolean]>([
    ["get_url", { ...address, ciphers: "HIGH" }, true],
    ["get_url", { ...address, ciphers: "HIGH", timeout: "soon" }, true],
    ["get_url", { ...address, use_gssapi: true }, true],
    ["get_url", { ...address, use_netrc: true }, true],
    ["get_url", { ...address, use_gssapi: false, use_netrc: false }, false],
    ["get_url", { ...address, timeout: "soon" }, false],
    ["get_url", { ...address, nonsense: 1 }, false],
  ])("%s with %j is left to it: %s", async (name, args, isLeft) => {
    expect(areForAnsible(issuesOf(await argsOf(name), args))).toBe(isLeft);
  });

  test("docker_image builds with the proxy of docker's configuration, and cannot do without", async () => {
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
])("who chooses %s is told to write %s", (given, fix) => {
  expect(wantsOneOf(["started", "stopped", "reloaded"], given).fix).toBe(`write ${fix}`);
});

describe("warnings of arguments", () => {
  const copy = { content: "a", dest: "/a" };
  const python = "and is taken as the text that Python shows of it";
  const everyLine = "is empty, so every line matches: the last one is replaced, or all are removed";
  test.each<[string, JsonObject, string[]]>([
    ["fetch", { flatt: true }, ['argument "flatt" is not known, and has no effect: write "flat"']],
    ["fetch", { recursive: true }, ['argument "recursive" is not known, and has no effect']],
    ["copy", { ...copy, recursive: true }, []],
    [
      "file",
      { path: ["/a"] },
      [`argument "path" is a list, ${python}: for a task each, loop with "{{ item }}" here`],
    ],
    ["file", { owner: { a: 1 } }, [`argument "owner" is a mapping, ${python}`]],
    [
      "copy",
      { ...copy, directory_mode: true },
      ['argument "directory_mode" has no effect: it wants a mode like "0755"'],
    ],
    ["copy", { ...copy, directory_mode: "0755" }, []],
    [
      "file",
      { mode: 7777 },
      ['argument "mode" is the decimal number 7777, which is mode 017141: write "07777" if that is meant'],
    ],
    ["lineinfile", { regexp: "" }, [`argument "regexp" ${everyLine}`]],
    ["lineinfile", { regexp: "^a" }, []],
    ["blockinfile", { marker: "# {mark}" }, []],
    [
      "blockinfile",
      { marker: "# mine" },
      [
        `argument "marker" has no {mark}: the block's two ends cannot be told apart, and each run adds it once more`,
      ],
    ],
  ])("%s with %j", async (name, args, warnings) => {
    expect(doubtsOf(await argsOf(name), args)).toEqual(warnings);
  });

  test("what a module passes over is dropped, and warned of; other modules refuse it", () => {
    const shape = { name: text("x") };
    const [lenient, strict] = [defineArgs(shape, { passesOver: true }), defineArgs(shape)];
    const given = { name: "a", colour: "red" };
    expect(lenient.parse(given)).toEqual({ name: "a" });
    expect(strict.safeParse(given).success).toBe(false);
    expect([lenient, strict].map((each) => doubtsOf(each, given).length)).toEqual([1, 0]);
  });
});

describe("secrets among the arguments", () => {
  test("are those that are marked so, by any of their names, and no others", () => {
    const schema = defineArgs({
      user: text("x", { secret: false }),
      password: text("x", { secret: true, aliases: ["pass"] }),
      token: text("x", { secret: true }),
      phrase: text("x", { secret: true }),
    });
    expect(secretsOf(schema, { user: "ann", pass: "hush", token: "" })).toEqual(["hush"]);
  });

  test("include the password of an address", async () => {
    expect(secretsOf(await argsOf("get_url"), { url_username: "ann", url_password: "hush" })).toEqual([
      "hush",
    ]);
  });
});

describe("what a task with wrong arguments registers", () => {
  test("is what the module says of how they go together", async () => {
    const schema = await argsOf("command");
    expect(wordsOfIssues("command", schema, issuesOf(schema, { cmd: "a", argv: ["b"] }))).toBe(
      "only command or argv can be given, not both",
    );
  });

  test.each([
    ["u=rw,g=q", { details: "bad symbolic permission for mode: g=q" }],
    [true, {}],
  ])("has details of the mode %j: %j", async (mode, details) => {
    expect(detailsOfIssues(issuesOf(await argsOf("file"), { path: "/a", mode }))).toEqual(details);
  });

  test("arguments that have no names are refused", () => {
    expect(issuesOf(defineArgs({}), "a b").map(({ message }) => message)).toEqual([
      "wants arguments by name",
    ]);
  });

  test("a defect in reading an argument is never told as the task's mistake", () => {
    const broken = field("text", () => {
      throw new RangeError("a defect");
    });
    expect(() => defineArgs({ name: broken("x") }).safeParse({ name: "a" })).toThrow(RangeError);
  });
});

test("an invocation tells a command as _raw_params too, and arguments of any name as they are", () => {
  const schema = defineArgs({ cmd: text("x", { aliases: ["free_form", "_raw_params"] }) });
  expect(invocationOf(schema, { cmd: "ls" })).toEqual({ module_args: { cmd: "ls", _raw_params: "ls" } });
  expect(invocationOf(anyArgs, { mine: 1 })).toEqual({ module_args: { mine: 1 } });
});

test("arguments that want text are known by all their names", () => {
  const schema = defineArgs({ name: text("x", { aliases: ["pkg"] }), on: flag("x"), more: list("x") });
  expect(textNames(schema)).toEqual(new Set(["name", "pkg", "more"]));
  expect(textNames(schema)).toEqual(new Set(["name", "pkg", "more"]));
});

test("2.0 is a number, and a whole one", () => {
  const schema = defineArgs({ count: whole("x"), share: decimal("x") });
  expect(schema.parse({ count: asFloat(2), share: asFloat(2) })).toEqual({ count: 2, share: 2 });
});

describe("members of a map", () => {
  const inner = defineArgs(
    { path: text("x", { required: true }), depth: whole("x") },
    { check: ({ depth }) => (depth === 0 ? "is not deep enough" : undefined) },
  );
  test.each<[JsonValue, string, string | undefined]>([
    [{ depth: 1 }, "path: is required", 'add "path: …"'],
    [{ path: "a", depth: 0 }, "is not deep enough", undefined],
  ])("what is wrong with %j is told with the member's name, if it is of one", (build, message, fix) => {
    expect(issuesOf(defineArgs({ build: members(inner)("x") }), { build })).toMatchObject([
      { message, params: { fix } },
    ]);
  });

  test("truth values are written as programs in Go read them", () => {
    expect(defineArgs({ options: anyTexts("x") }).parse({ options: { a: true, b: 1, c: ["x"] } })).toEqual({
      options: { a: "true", b: "1", c: '["x"]' },
    });
  });
});

describe("modules of the controller", () => {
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
  ])("add_host with %j", async (args, host) => {
    expect((await run("add_host", args)).effects).toEqual([{ effect: "add-host", ...host }]);
  });

  test("add_host takes no mapping for groups", async () => {
    expect(issuesOf(await argsOf("add_host"), { name: "web", groups: { a: 1 } })).toMatchObject([
      { path: ["groups"], message: "wants a list of names" },
    ]);
  });

  test.each<[JsonValue, boolean]>([
    [[], false],
    [{}, false],
    [[0], true],
    [{ a: 0 }, true],
    [asFloat(0), false],
    [1, true],
  ])("to assert %j is %s, as to Python", async (value, holds) => {
    expect((await run("assert", { that: [value] })).failed !== true).toBe(holds);
  });

  test("debug shows a message that is null as such", async () => {
    expect((await run("debug", { msg: null })).result).toEqual({ msg: null });
  });

  test("debug hides no error but that of an undefined variable", async () => {
    const failing = (code: "undefined-variable" | "bad-expression") => () => {
      throw new ProvisionError({ code, action: "evaluate x", state: "it has no value" });
    };
    expect((await run("debug", { var: "x" }, failing("undefined-variable"))).result).toEqual({
      x: "VARIABLE IS NOT DEFINED!",
    });
    await expect(run("debug", { var: "x" }, failing("bad-expression"))).rejects.toThrow(ProvisionError);
  });

  test.each<[JsonValue]>([["a.yml b.yml"], [" a.yml, b.yml,"], [["a.yml", "b.yml"]]])(
    "include_vars leaves out the files %j",
    async (ignore_files) => {
      expect((await run("include_vars", { dir: "vars", ignore_files })).effects).toMatchObject([
        { from: { ignoreFiles: ["a.yml", "b.yml"] } },
      ]);
    },
  );
});

test("a name that is no module's cannot be loaded", async () => {
  await expect(loadModule("constructor")).rejects.toThrow('there is no module "constructor"');
});
