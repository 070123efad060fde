import { describe, expect, test } from "vitest";
import {
  checkCondition,
  checkNode,
  checkTemplateFile,
} from "../../../src/provisioning/vars/check-templates.ts";
import { nodeOf, span } from "./contexts.ts";

describe("a check without values", () => {
  test("finds every unknown filter, test and lookup of a node, and broken syntax", () => {
    const errors = checkNode(
      nodeOf({ a: ["{{ x | uper }}", "{{ x is defned }} {{ lookup('fiel') }}"], b: "{{ x", c: "{{ fine }}" }),
    );
    expect(errors.map((error) => [error.state, error.fix])).toEqual([
      ['there is no filter "uper"', 'write "upper" instead of "uper"'],
      ['there is no test "defned"', 'write "defined" instead of "defned"'],
      ['there is no lookup "fiel"', 'write "file" instead of "fiel"'],
      ['"}}" is missing', 'write "}}" where it ends'],
    ]);
  });
  test("reads conditions and template files", () => {
    expect(checkCondition("a == 'b' and c is nothing", span)).toHaveLength(1);
    expect(checkCondition("a == '{{ b }}'", span)).toEqual([]);
    expect(checkTemplateFile("x.j2", "a\n{% if x %}\n").map(({ state }) => state)).toEqual([
      '"endif" is missing',
    ]);
  });
});

test("what a plugin may bring is no mistake, wherever it stands", () => {
  const mayHave = (kind: string, name: string) => kind === "filter" && name === "ours";
  const text = "x | ours | theirs";
  const found = [
    checkCondition(text, span, mayHave),
    checkNode(nodeOf({ a: [`{{ ${text} }}`] }), mayHave),
    checkTemplateFile("x.j2", `{{ ${text} }}`, mayHave),
  ];
  for (const errors of found)
    expect(errors.map(({ state }) => state)).toEqual(['there is no filter "theirs"']);
});
