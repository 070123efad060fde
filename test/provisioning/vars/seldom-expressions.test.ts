/** Expressions that few playbooks have, and the last value that each takes beside the first that it refuses. */
import { expect, test } from "vitest";
import { contextOf, renderText, span } from "./contexts.ts";

const at = (expression: string): unknown => renderText(`{{ ${expression} }}`, span, contextOf({}));

test.each<[string, unknown]>([
  ["'abcd'.translate(''.maketrans('ab', 'xy', 'c'))", "xyd"],
  ["'abc'.translate(''.maketrans({'a': 'long', 98: none}))", "longc"],
  ["'ab'.translate({97: 0, 98: 1114111})", "\0\u{10ffff}"],
  ["['😀' > '～', '～' > '😀']", [true, false]],
  ["[2 in range(3), 3 in range(3)]", [true, false]],
  ["[1].__class__.__name__", "list"],
  ["['a b', 'c'] | quote", "'a b' c"],
  ["'k' | extract(nothing) | default('none there')", "none there"],
  ["[{'a': 1}] | subelements('a.b', skip_missing=true)", []],
  ["[1] | combinations(0) | list", [[]]],
  ["'open' | unvault('secret')", "open"],
  ["'0.0.0.1' | ipmath(-1)", "0.0.0.0"],
  ["'255.255.255.254' | ipmath(1)", "255.255.255.255"],
  ["[] | cidr_merge('span') is none", true],
  ["[[{'n': 2}, {'n': 1}]] | community.general.lists_mergeby('n')", [{ n: 2 }, { n: 1 }]],
  [
    "[{'n': 1, 'l': [1]}, {}] | community.general.lists_mergeby([{'n': 1, 'l': [2]}], index='n', list_merge='append')",
    [{ n: 1, l: [1, 2] }],
  ],
])("%s is %j", (expression, value) => {
  expect(at(expression)).toEqual(value);
});

test.each([
  ["''.maketrans('ab', 'x')", "of the same length"],
  ["''.maketrans({'ab': 1})", "one character"],
  ["'a'.translate('b')", "takes a mapping"],
  ["'a'.translate({97: -1})", "the number -1"],
  ["'a'.translate({97: 1114112})", "the number 1114112"],
  ["1 < nothing", "nothing"],
  ["nothing in 'text'", "nothing"],
  ["[] | rekey_on_member('a', 'keep')", 'unknown value "keep"'],
  ["1 | rekey_on_member('a')", "not a valid list"],
  ["[1, 2, 3] | community.general.groupby_as_dict('a')", "#0 is not a mapping"],
  ["[{'a': 1}, {}] | community.general.groupby_as_dict('a')", "not contained in element #1"],
  ["[{'a': 1}, {'a': 1}] | community.general.groupby_as_dict('a')", "Multiple sequence entries"],
  ["[[1, 2, 3]] | community.general.dict", "wants pairs"],
  ["1 | community.general.counter", "must be a sequence"],
  ["[{}] | community.general.counter", "hashable"],
  ["'a' | vault('right') | unvault('wrong')", "does not open"],
  ["'a' | password_hash('sha512', '$')", "a salt of"],
  ["'a' | password_hash('rot13')", 'does not support "rot13"'],
  ["1 | subelements('a')", "a list of dicts"],
  ["[1] | subelements('a', skip_missing=true)", "should point to a dictionary"],
  ["[] | random", "an empty list"],
  ["1.5 | random", "whole numbers"],
  ["[1] | combinations(-1)", "not negative"],
  ["[1] | union('a')", "write it in [ ]"],
  ["[[1]] | unique(case_sensitive=false)", "unique filter failed"],
  ["'0.0.0.0' | ipmath(-1)", "leaves the addresses"],
  ["'255.255.255.255' | ipmath(1)", "leaves the addresses"],
  ["lookup('subelements', [], 'a', {}, 1)", "two or three items"],
  ["lookup('vars', 1)", "no name of a variable"],
])("%s is refused: %s", (expression, why) => {
  expect(() => at(expression)).toThrow(why);
});
