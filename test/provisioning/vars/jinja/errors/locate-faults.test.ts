import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { ProvisionError } from "../../../../../src/base/errors/errors.ts";
import { parseExpressionText } from "../../../../../src/provisioning/vars/jinja/syntax/parse-expression.ts";
import { evaluateExpression } from "../../../../../src/provisioning/vars/render.ts";
import { errorThrownBy } from "../../../project-files.ts";
import { contextOf, renderFile, renderText, span } from "../../contexts.ts";
import { statementEdgeCases } from "../../recorded-edge-cases.ts";

/**
 * Test cases for template error messages. Each paragraph is a one-line template, followed by the expected message at
 * the column of the error.
 */
const mistakes = readFileSync(join(import.meta.dirname, "../../../../cases/expressions/mistakes.txt"), "utf8")
  .trimEnd()
  .split("\n\n")
  .filter((paragraph) => !paragraph.startsWith("#"))
  .map((paragraph) => [paragraph.slice(0, paragraph.indexOf("\n")), paragraph] as const);

test.each(mistakes)(
  "the faulty template %s fails with a message that names the mistake and points to its column",
  (text, paragraph) => {
    const { state, fix, span } = errorThrownBy(() => renderFile(text, contextOf({})));
    const indent = " ".repeat((span?.column ?? 1) - 1);
    const advice = fix === undefined ? [] : [`${indent}  fix: ${fix}`];
    expect([text, `${indent}^ ${state}`, ...advice].join("\n")).toBe(paragraph);
  },
);

test.each(statementEdgeCases)("the template %j has the same outcome as in Ansible", (text, prints) => {
  const printed = () => renderFile(text, contextOf({}));
  if (prints === null) expect(printed).toThrow(ProvisionError);
  else expect(printed()).toBe(prints);
});

describe("an expression without braces", () => {
  test.each([
    [" ", { message: "the expression is empty", at: 0 }],
    ["a b", { message: 'expected an operator or the end, found "b"', at: 2 }],
    ["a +", { message: "expected a value, found the end", at: 3 }],
    ["f([a", { message: '"]" is missing', fix: 'write "]"', at: 4 }],
  ])("is rejected if malformed: %j", (text, said) => {
    expect(() => parseExpressionText(text)).toThrow(expect.objectContaining(said));
  });

  test("may end with a comma", () => {
    expect(parseExpressionText("1,")).toMatchObject({ type: "tuple", items: [{ value: 1 }] });
  });

  test("reports an undefined variable by name", () => {
    const { action, state } = errorThrownBy(() => evaluateExpression("gone", span, contextOf({})));
    expect([action, state]).toEqual(['evaluate "gone"', '"gone" is undefined']);
  });
});

test("an error never suggests the very name that it rejects", () => {
  expect(errorThrownBy(() => renderFile("{{ hostvars }}", contextOf({}))).fix).not.toContain("instead of");
});

test("an error quotes only the beginning of a template longer than 60 characters", () => {
  const named = (length: number) =>
    errorThrownBy(() => renderText("{{ gone }}".padEnd(length, "x"), span, contextOf({}))).action;
  expect([named(60), named(61)]).toEqual([
    `render "{{ gone }}${"x".repeat(50)}"`,
    `render "{{ gone }}${"x".repeat(49)}…"`,
  ]);
});

test("an error quotes a template on one line, with whitespace collapsed", () => {
  const text = ` a \n b${" ".repeat(60)}{{ gone }}\n`;
  expect(errorThrownBy(() => renderText(text, span, contextOf({}))).action).toBe('render "a b {{ gone }}"');
});

test("an error in a variable's member names that variable and those that depend on it", () => {
  const templates = { a: "{{ fine }}{{ b }}", fine: "{{ 1 }}", b: { c: ["{{ 1 / 0 }}"] } };
  expect(errorThrownBy(() => renderFile("{{ a }}", contextOf({ templates })))).toMatchObject({
    action: 'render the variable "b"',
    why: 'it is needed by "a"',
  });
});

test("a circular reference error lists only the variables in the cycle", () => {
  const templates = { a: "{{ fine }}{{ b }}", fine: "{{ 1 }}", b: "{{ a }}" };
  expect(errorThrownBy(() => renderFile("{{ a }}", contextOf({ templates })))).toMatchObject({
    state: "the variable refers to itself: a → b → a",
    fix: "rename one of them",
  });
});

test.each([
  ["fast", "if you meant a string, write 'fast'"],
  ["mods", 'write "mode" instead of "mods"'],
  ["lazy", "-e gone=VALUE, or gone | default(VALUE)"],
])("comparing with the undefined variable %s suggests: %s", (name, fix) => {
  const context = contextOf({ templates: { mode: "a", lazy: "{{ gone }}" } });
  expect(errorThrownBy(() => evaluateExpression(`mode == ${name}`, span, context))).toMatchObject({
    code: "undefined-variable",
    fix,
  });
});

test("an error on a later line of a file shows that line", () => {
  expect(errorThrownBy(() => renderFile("a\nb {{ gone }}\nc\n", contextOf({}))).span).toEqual({
    file: "t.j2",
    line: 2,
    column: 6,
    length: 4,
    sourceLine: "b {{ gone }}",
  });
});

describe("a template error in a YAML value", () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-mistakes-"));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "tasks.yml");
  /** The value starts on the second line of the file, after `a: `. */
  const placed = (written: string, value: string, sourceLine?: string): string => {
    writeFileSync(file, `---\na: ${written}\nb: 1\n`);
    const at = { file, line: 2, column: 4, sourceLine };
    const { span } = errorThrownBy(() => renderText(value, at, contextOf({})));
    return `${span?.line}:${span?.column}`;
  };

  test.each([
    ["in quotes", '"x {{ gone }}"', "x {{ gone }}", "2:10"],
    ["after an escape sequence", '"\\t{{ gone }}"', "\t{{ gone }}", "2:10"],
    [
      "at the start of the value for an operator after an escape sequence",
      '"\\t{{ 1 / 0 }}"',
      "\t{{ 1 / 0 }}",
      "2:4",
    ],
    [
      "at the start of the value for a later line of a plain scalar",
      "x\n  {{ gone }}",
      "x {{ gone }}",
      "2:4",
    ],
    ["in the first line of a block", "|\n  {{ gone }}", "{{ gone }}\n", "3:6"],
    ["in a block after empty lines", "|\n\n    x\n\n      {{ gone }}", "\nx\n\n  {{ gone }}\n", "6:10"],
    [
      "in a block whose lines repeat",
      "|\n  {{ 1 }}\n  {{ 1 }}\n  {{ 1 }}{{ gone }}",
      "{{ 1 }}\n{{ 1 }}\n{{ 1 }}{{ gone }}\n",
      "5:13",
    ],
    ["at the start of a line of a folded block", ">-\n  {{ 1 +\n  gone }}", "{{ 1 + gone }}", "4:3"],
    [
      "in a block whose second line is part of its first",
      "|\n  {{ 1 }} and {{ 2 }}\n  {{ 2\n  / 0 }}",
      "{{ 1 }} and {{ 2 }}\n{{ 2\n/ 0 }}\n",
      "5:3",
    ],
    [
      "in a block after a similar line",
      "|\n  # {{ '{{ gone }}' }}\n  {{ gone }}",
      "# {{ '{{ gone }}' }}\n{{ gone }}\n",
      "4:6",
    ],
    [
      "in a block with a tag, an anchor and a comment",
      "!!str &x1 |2- # c\n  {{ gone }}",
      "{{ gone }}",
      "3:6",
    ],
    ["in a string that only ends like a block header", "x {{ gone }} |", "x {{ gone }} |", "2:9"],
    ["in a block with CRLF line endings", "|\r\n  x\r\n  {{ gone }}\r", "x\n{{ gone }}\n", "4:6"],
    [
      "in a block after a less indented blank line",
      "|\n \n    x\n \n    {{ gone }}",
      "\nx\n\n{{ gone }}\n",
      "6:8",
    ],
    [
      "after an escape sequence and a word with the same first letter",
      '"g\\t{{ gone }}"',
      "g\t{{ gone }}",
      "2:11",
    ],
    ["at the end of a block", "|-\n  {% if 1 %}", "{% if 1 %}", "3:13"],
    ["at the start of the value if the block has since changed", "|\n  other", "{{ gone }}\n", "2:4"],
    ["at the start of the value if the block has since been truncated", "|\n  x", "x\n1 {{ gone }}\n", "2:4"],
  ])("is reported with a line and column in the YAML file (%s)", (_where, written, value, place) =>
    expect(placed(written, value)).toBe(place),
  );

  test.each([
    ["x {{ gone }}", "x {{ gone }}", { line: 2, column: 9, length: 4, sourceLine: "a: x {{ gone }}" }],
    ["x {{ 1 / 0 }}", "x {{ 1 / 0 }}", { line: 2, column: 11, length: 1, sourceLine: "a: x {{ 1 / 0 }}" }],
    ["|\n  {{ gone }}", "{{ gone }}\n", { line: 3, column: 6, length: 4, sourceLine: "  {{ gone }}" }],
  ])("is shown with its source line and length in %j", (written, value, place) => {
    writeFileSync(file, `---\na: ${written}\n`);
    const refusal = errorThrownBy(() => renderText(value, { file, line: 2, column: 4 }, contextOf({})));
    expect(refusal.span).toEqual({ file, ...place });
  });

  test("is located in the file only if the file still has the line that was parsed", () => {
    expect(placed("|\n  {{ gone }}", "{{ gone }}\n", "a: |")).toBe("3:6");
    expect(placed("|\n  {{ gone }}", "{{ gone }}\n", "c: |")).toBe("2:4");
  });

  test("points into the lookup call if the faulty template is a string argument of the lookup", () => {
    const value = "x {{ lookup('list', '{{ 1 / 0 }}') }}";
    expect(placed(value, value)).toBe("2:24");
  });
});
