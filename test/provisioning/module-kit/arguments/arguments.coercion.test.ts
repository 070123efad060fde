import { describe, expect, test } from "vitest";
import {
  ansibleMessageOfIssues,
  invocationOf,
} from "../../../../src/provisioning/module-kit/arguments/argument-messages.ts";
import { secretsOf } from "../../../../src/provisioning/module-kit/arguments/argument-secrets.ts";
import { argumentWarnings } from "../../../../src/provisioning/module-kit/arguments/argument-warnings.ts";
import {
  choice,
  defineArgs,
  flag,
  integerArg,
  list,
  map,
  mode,
  text,
} from "../../../../src/provisioning/module-kit/arguments/arguments.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";
import { splitWords } from "../../../../src/provisioning/python-compat/split-words.ts";
import fc from "../../../support/property.ts";

const schema = defineArgs({
  name: text("x", { required: true, aliases: ["pkg"] }),
  on: flag("x", { default: false }),
  count: integerArg("x"),
  items: list("x"),
  pairs: map("x"),
  mode: mode("x"),
  upgrade: choice(["no", "yes", "dist"])("x", { default: "no" }),
});
const read = (given: unknown) => {
  const result = schema.safeParse(given);
  return result.success
    ? result.data
    : result.error.issues.map(({ path, message }) => [...path, message].join(": "));
};

describe("arguments", () => {
  test.each([
    ["yes", true],
    ["No", false],
    ["on", true],
    [1, true],
    ["0", false],
    [true, true],
  ])("%j is read as %j where a boolean is expected", (given, wanted) => {
    expect(read({ name: "x", on: given })).toMatchObject({ on: wanted });
  });

  test("a list can be given as a comma-separated string, a list or a single value", () => {
    expect(read({ name: "x", items: "a, b" })).toMatchObject({ items: ["a", "b"] });
    expect(read({ name: "x", items: ["a", 2] })).toMatchObject({ items: ["a", "2"] });
    expect(read({ name: "x", items: 7 })).toMatchObject({ items: ["7"] });
    expect(read({ name: "x", items: "" })).toMatchObject({ items: [] });
  });

  test("a map can be given as JSON or as key=value pairs", () => {
    expect(read({ name: "x", pairs: '{"a": 1}' })).toMatchObject({ pairs: { a: 1 } });
    expect(read({ name: "x", pairs: "a=1 b=2" })).toMatchObject({ pairs: { a: "1", b: "2" } });
  });

  test("null counts as omitted", () => {
    expect(read({ name: "x", on: null, count: null })).toMatchObject({ on: false });
    expect(read({ name: null })).toEqual(["name: is required"]);
  });

  test("an alias sets its argument, and overrides the primary name with a warning", () => {
    expect(read({ pkg: "x" })).toMatchObject({ name: "x" });
    expect(argumentWarnings(schema, { pkg: "x", name: "y" })).toEqual([
      'argument "name" is ignored because it is also given as "pkg"',
    ]);
  });

  test("YAML booleans match the choices yes and no", () => {
    expect(read({ name: "x", upgrade: true })).toMatchObject({ upgrade: "yes" });
    expect(read({ name: "x", upgrade: false })).toMatchObject({ upgrade: "no" });
    expect(read({ name: "x", upgrade: "all" })).toEqual(['upgrade: expects one of no, yes, dist, not "all"']);
  });

  test.each([
    ["user", { name: "x", password: "swordfish" }, '"password" is not a hash'],
    ["user", { name: "x", password: "swordfish", state: "absent" }, undefined],
    ["user", { name: "x", password: "$6$salt$hash" }, undefined],
    ["user", { name: "x", password: "!" }, undefined],
    ["lineinfile", { path: "f", regexp: "", state: "absent" }, "every line matches"],
    ["lineinfile", { path: "f", search_string: "", line: "x" }, "every line matches"],
    ["lineinfile", { path: "f", regexp: "^", state: "absent" }, undefined],
    ["blockinfile", { path: "f", block: "x", marker: "# mine" }, "markers are identical"],
    ["blockinfile", { path: "f", block: "x", marker_begin: "END" }, "markers are identical"],
    ["blockinfile", { path: "f", marker: "# mine", state: "absent" }, undefined],
  ])("%s rejects %j only if it would damage a file (%s)", async (name, given, problem) => {
    const message = (await loadModule(name)).args.safeParse(given).error?.issues[0]?.message;
    expect(message).toEqual(problem && expect.stringContaining(problem));
    expect(String(message)).not.toContain("swordfish");
  });

  test.each([0o644, 0o755, 0o600, 0o640, 0o777, 0o700, 0o664])(
    "%j, YAML's value for an octal literal, is accepted as a mode",
    (given) => {
      expect(read({ name: "x", mode: given })).toMatchObject({ mode: { kind: "octal", bits: given } });
    },
  );

  test("passwords are listed as secrets", async () => {
    const { args } = await loadModule("user");
    const given = args.parse({ name: "x", password: "$6$salt$hash", ssh_key_passphrase: "open" });
    expect(secretsOf(args, given)).toEqual(["$6$salt$hash", "open"]);
  });

  test("passwords in URLs and the values of authentication headers are secrets too", () => {
    const args = defineArgs({ repo: text("Where."), headers: map("What goes along.") });
    const headers = { Authorization: "Bearer abc", "X-Api-Key": "key1", Accept: "text/plain" };
    const given = args.parse({ repo: "https://bob:p%40ss@example.com/r.git", headers });
    expect(secretsOf(args, given)).toEqual(["p%40ss", "p@ss", "abc", "key1"]);
  });

  test("parsing never throws, whatever the input", async () => {
    await fc.assert(fc.property(fc.jsonValue(), (given) => void read(given)));
    await fc.assert(
      fc.property(
        fc.dictionary(
          fc.constantFrom("name", "on", "count", "items", "pairs", "mode", "upgrade"),
          fc.jsonValue(),
        ),
        (given) => void read(given),
      ),
    );
  });
});

describe("splitting a command into words", () => {
  test("quoting each word and splitting gives the words back", async () => {
    const quoted = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`;
    await fc.assert(
      fc.property(fc.array(fc.string()), (words) => {
        const split = splitWords(words.map(quoted).join(" "));
        expect("words" in split && split.words).toEqual(words);
      }),
    );
  });

  test("an unclosed quote is rejected", () => {
    expect(splitWords("echo 'a")).toMatchObject({ refused: "a ' is never closed" });
  });
});

describe("the `msg` of a task with invalid arguments", () => {
  const said = (given: unknown): string | undefined =>
    ansibleMessageOfIssues("apt", schema, schema.safeParse(given).error?.issues ?? []);

  test.each([
    [{}, "missing required arguments: name"],
    [{ count: "x" }, "missing required arguments: name"],
    [
      { name: "a", count: "x" },
      "argument 'count' is of type <class 'str'> and we were unable to convert to int: <class 'str'> cannot be converted to an int",
    ],
    [{ name: "a", upgrade: "x" }, "value of upgrade must be one of: no, yes, dist, got: x"],
    [
      { name: "a", nmae: 1, b: 2 },
      "Unsupported parameters for (apt) module: b, nmae. Supported parameters include: count, items, mode, name, on, pairs, upgrade (pkg).",
    ],
    // Errors in individual arguments come first.
    [{ name: "a", b: 2, upgrade: "x" }, "value of upgrade must be one of: no, yes, dist, got: x"],
  ])("the arguments %j give the message: %s", (given, words) => expect(said(given)).toBe(words));

  test("the registered invocation lists all arguments by primary name and masks secrets", () => {
    const withSecret = defineArgs({
      name: text("x", { aliases: ["pkg"] }),
      key: text("x", { secret: true }),
    });
    expect(invocationOf(withSecret, { pkg: "a", key: "sesame" })).toEqual({
      module_args: { name: "a", pkg: "a", key: "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER" },
    });
    expect(invocationOf(schema, { name: "a" })).toMatchObject({ module_args: { on: false, count: null } });
  });
});
