import { expect, test } from "vitest";
import { renderTemplateFile } from "../../../../src/provisioning/vars/render.ts";
import { contextOf } from "../contexts.ts";

const context = contextOf({ data: { list: ["a", "b"], map: { k: 1 }, none: null, lines: "a\n\nb\n" } });
const run = (text: string): string => renderTemplateFile({ text, file: "t.hbs", language: "hbs" }, context);

test.each([
  ["eq", "false true false"],
  ["ne", "true false true"],
  ["lt", "true false false"],
  ["lte", "true true false"],
  ["gt", "false false true"],
  ["gte", "false true true"],
])('the helper %s, comparing each of 1, 2 and 3 with 2, gives the results "%s"', (helper, want) => {
  expect(run([1, 2, 3].map((left) => `{{${helper} ${left} 2}}`).join(" "))).toBe(want);
});

test.each([
  ["{{default nope 1}} {{default none 2}} {{default 0 3}}", "1 2 0"],
  ["{{defined nope}} {{defined none}}", "false true"],
  ['{{lookup map "k"}} {{lookup list 1}} <{{lookup list 2}}>', "1 b <>"],
  ['{{and 1 0}} {{and 1 "a"}} {{or 0 "b"}} {{or 0 ""}} {{not 0}}', "false true b false true"],
  ["{{add 7 2 1}} {{subtract 7 2 1}} {{multiply 7 2 3}}", "10 4 42"],
  ['{{length map}} {{length list}} {{lower "aB"}} {{upper "aB"}}', "1 2 ab AB"],
  ['{{replace "a-b-c" "-" "$&"}} {{concat "a" 1 true}} {{join list "+"}}', "a$&b$&c a1true a+b"],
  ["{{list}} {{concat list none false}}", "a,b a,bfalse"],
  ['<{{default "" 1}}> {{default false 1}} {{or 0 "a" "b"}} {{and 1 1 0}}', "<> false a false"],
  ['{{upper true}} {{replace true "t" false}} {{eq 1 "1"}} {{ne list list}}', "TRUE falserue false false"],
  ["<{{indent lines 2}}>", "<a\n\n  b\n>"],
  ["{{json map}} {{json map indent=1}}", '{"k": 1} {\n "k": 1\n}'],
])("the template %s renders as %j", (text, want) => expect(run(text)).toBe(want));

test("list items print like single values, keys keep their order, and an empty mapping is truthy", () => {
  const data = { mixed: [true, null, [1, false]], empty: {}, map: { b: 1, a: 2 } };
  const text = '{{mixed}} {{join mixed ";"}} {{json map}} {{#if empty}}yes{{/if}}';
  expect(renderTemplateFile({ text, file: "t.hbs", language: "hbs" }, contextOf({ data }))).toBe(
    'true,,1,false true;;1,false {"b": 1, "a": 2} yes',
  );
});

test.each([
  ["{{eq 1}}", "expects 2 values, and 1 were given"],
  ['{{replace "a" "b"}}', "expects 3 values"],
  ["{{lookup 1 2}}", "expects a mapping or a list"],
  ['{{indent lines "2"}}', "expects a number of spaces"],
])("the invalid Handlebars helper call %s fails because the helper %s", (text, said) =>
  expect(() => run(text)).toThrow(said),
);
