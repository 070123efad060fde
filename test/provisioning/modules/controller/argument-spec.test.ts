import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../../src/base/data/json.ts";
import { argumentErrors } from "../../../../src/provisioning/modules/controller/argument-spec.ts";

describe("a role's argument spec", () => {
  test.each<[string, JsonValue[], JsonValue[]]>([
    ["int", [1, " -2 ", true], [1.5, "1.0", [1], "1x"]],
    ["float", [1, "-.5", "1.E3"], ["1.2.3", ".", {}]],
    ["bool", [true, 0, "Off", "1.0"], [2, "maybe"]],
    ["list", [[], "a,b", 1], [{}]],
    ["dict", [{}, "a=1", " {"], ["a", [], 1]],
    ["path", ["/a", 1], []],
    ["bytes", [1, "1.5 GB", "2k"], ["GB", "1x"]],
    ["bits", ["10Mb"], ["-1"]],
    ["raw", [{}, 1], []],
  ])("the option type %s accepts matching values and null, and rejects others", (type, fitting, others) => {
    const fits = (a: JsonValue) => argumentErrors({ a: { type } }, { a }).length === 0;
    expect([...fitting, null, ...others].filter(fits)).toEqual([...fitting, null]);
  });

  const inner = { options: { b: { required: "yes", aliases: ["c"] } } };
  test.each<[JsonObject, JsonValue, string[]]>([
    [{ type: "list", choices: [1, 2] }, "1,3", ["value of a must be one of: 1, 2, got: 3"]],
    [{ type: "list", elements: "int" }, [1, "x"], ["a[1] is x, but must be an integer"]],
    [{ type: "int", no_log: true }, "x", ["a is hidden by no_log, but must be an integer"]],
    [
      { type: "dict", options: { p: { no_log: true } } },
      "x",
      ["a is hidden by no_log, but must be a mapping"],
    ],
    [{ type: "dict", ...inner }, { c: 1 }, []],
    [{ type: "dict", ...inner }, { b: 1, d: 1 }, ["a.d. Supported parameters include: b."]],
    [{ type: "list", ...inner }, [{ b: 1 }, {}], ["missing required arguments: b found in a"]],
  ])(
    "a value that violates its option spec gives an error that names the violation (spec: %j, value: %j)",
    (option, a, errors) => expect(argumentErrors({ a: option }, { a })).toEqual(errors),
  );
});
