import { expect, test } from "vitest";
import { contextOf, renderText, span } from "../../contexts.ts";

const run = (expression: string): string =>
  String(renderText(`<{{ ${expression} }}>`, span, contextOf({}))).slice(1, -1);

test.each([
  ["lookup('sequence', '4', wantlist=true)", "['1', '2', '3', '4']"],
  ["lookup('sequence', '2-8/3:n%02d', wantlist=true)", "['n02', 'n05', 'n08']"],
  ["lookup('sequence', 'start=5 end=1 stride=-2', wantlist=true)", "['5', '3', '1']"],
  ["lookup('sequence', 'start=3 count=3 stride=2', wantlist=true)", "['3', '5', '7']"],
  ["lookup('sequence', 'count=0', wantlist=true)", "[]"],
  ["lookup('sequence', 'start=1 end=3 stride=0', wantlist=true)", "[]"],
  ["lookup('sequence', '0x0f-0x10:%x', wantlist=true)", "['f', '10']"],
  ["lookup('together', [1, 2], [3], wantlist=true)", "[[1, 3], [2, None]]"],
  ["lookup('nested', [1, 2], [[3, 4]], wantlist=true)", "[[1, 3, 4], [2, 3, 4]]"],
  ["lookup('subelements', [{'n': 1, 'a': [2, 3]}], 'a', wantlist=true)", "[({'n': 1}, 2), ({'n': 1}, 3)]"],
  ["lookup('subelements', [{'n': 1}], 'a', {'skip_missing': true}, wantlist=true)", "[]"],
  ["lookup('subelements', [{'skipped': true}, {'a': [1]}], 'a', wantlist=true)", "[({}, 1)]"],
])("a list lookup builds its items from its arguments (expression: %s, result: %s)", (expression, prints) => {
  expect(run(expression)).toBe(prints);
});

test.each([
  ["lookup('sequence', 'start=1')", "must specify count or end"],
  ["lookup('sequence', 'end=3 count=3')", "can't specify both count and end"],
  ["lookup('sequence', 'end=x')", "can't parse end=x as integer"],
  ["lookup('sequence', 'end=3 by=2')", "unrecognized arguments to with_sequence: ['by']"],
  ["lookup('sequence', 'start=5 end=1')", "to count backwards make stride negative"],
  ["lookup('sequence', 'start=1 end=5 stride=-1')", "to count forward don't make stride negative"],
  ["lookup('sequence', 'end=3 format=x')", "bad formatting string: x"],
  ["lookup('subelements', [{'n': 1}], 'a')", "could not find"],
  ["lookup('subelements', [{'n': 1}], 'a', {})", "could not find"],
  ["lookup('subelements', [{'n': 1}])", "expects a list of two or three items"],
  ["lookup('subelements', 'x', 'a')", "expects a dictionary or a list"],
  ["lookup('dict', 'x')", "expects a dict"],
])("a list lookup rejects malformed arguments (expression: %s, error: %s)", (expression, why) => {
  expect(() => run(expression)).toThrow(why);
});
