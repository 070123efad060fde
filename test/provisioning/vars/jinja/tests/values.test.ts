/** True and false cases for Jinja tests of values and task results. python-values.ts compares some with Ansible. */
import { expect, test } from "vitest";
import { contextOf, renderText, span } from "../../contexts.ts";

const at = (expression: string): unknown => renderText(`{{ ${expression} }}`, span, contextOf({}));

test.each<[test: string, holds: readonly string[], fails: readonly string[]]>([
  ["succeeded", ["{}", "{'failed': false}"], ["{'failed': true}", "{'unreachable': true}"]],
  ["failure", ["{'failed': 1}"], ["{}", "{'unreachable': true}"]],
  ["successful", ["{}"], ["{'failed': true}"]],
  ["change", ["{'changed': true}", "{'results': [{}, {'changed': true}]}"], ["{'failed': true}"]],
  ["skip", ["{'skipped': true}"], ["{}", "{'skipped': false}"]],
  ["timedout", ["{'timedout': {'period': 1}}"], ["{'failed': true}"]],
  ["unreachable", ["{'unreachable': true}"], ["{'failed': true}"]],
  ["abs", ["'/a'"], ["'a/b'"]],
  ["lessthan(2)", ["1"], ["2"]],
  ["greaterthan(2)", ["3"], ["2"]],
  ["equalto(2)", ["2"], ["3"]],
  ["issubset([1, 2])", ["[1]"], ["[1, 2, 3]"]],
  ["issuperset([1, 2])", ["[1, 2, 3]"], ["[1]"]],
  ["isnan", ["('nan' | float)"], ["('inf' | float)"]],
  ["fullmatch('a|ab')", ["'a'", "'ab'"], ["'abc'", "'cab'", "('a%c' % 10)"]],
  ["falsy(convert_bool=true)", ["'N'", "'False'"], ["'none'"]],
  ["filter", ["'upper'", "'join'"], ["'odd'"]],
  ["test", ["'odd'"], ["'join'"]],
  ["urn", ["'URN:a:b'"], ["'burn:a:b'"]],
  ["reachable", ["{}"], ["{'unreachable': true}"]],
  [
    "changed",
    ["{'changed': true}", "{'results': [1, {'changed': true}]}"],
    ["{}", "{'changed': false, 'results': [{'changed': true}]}", "{'results': [{}, 1]}", "{'results': 1}"],
  ],
  ["started", ["{}", "{'started': 1}"], ["{'started': 0}"]],
  ["finished", ["{}", "{'finished': 1}"], ["{'finished': 0}"]],
  ["iterable", ["'a'", "[]", "{}", "range(2)"], ["1", "none"]],
  ["sequence", ["'a'", "[]", "{}"], ["1", "none"]],
  ["list", ["[1]"], ["(1, 2)", "'a'"]],
  ["odd", ["1", "-3"], ["2", "0"]],
  ["even", ["0", "-2"], ["1"]],
  ["divisibleby(3)", ["6", "-3", "0"], ["4", "-4"]],
  ["lt(2)", ["1"], ["2", "3"]],
  ["le(2)", ["1", "2"], ["3"]],
  ["gt(2)", ["3"], ["2", "1"]],
  ["ge(2)", ["3", "2"], ["1"]],
  ["eq(2)", ["2"], ["1"]],
  ["ne(2)", ["1"], ["2"]],
  ["lower", ["'a1'"], ["'A'", "'aB'", "'1'"]],
  ["upper", ["'A1'"], ["'a'", "'aB'", "'1'"]],
  ["nan", ["('nan' | float)"], ["1", "'nan'"]],
  ["match('b')", ["'bc'"], ["'abc'"]],
  ["regex('b')", ["'abc'"], ["'a'", "'B'"]],
  ["regex('b', match_type='match')", ["'bc'"], ["'abc'"]],
  ["regex('b', match_type='fullmatch')", ["'b'"], ["'bc'", "'ab'"]],
  ["uri", ["'mailto:a'", "'a'", "'http:'"], ["1"]],
  ["uri(['http', 'ftp'])", ["'HTTP://a'"], ["'https://a'"]],
  ["url", ["'http://a'"], ["'mailto:a'", "'http:///a'"]],
  ["urn", ["'urn:isbn:1'"], ["'urn:isbn'", "1"]],
  ["subset([1, 2])", ["[]", "[2, 1]"], ["[1, 3]"]],
  ["superset([1, 2])", ["[3, 2, 1]"], ["[1]"]],
  ["any", ["[0, 1]"], ["[]", "[0]"]],
  ["all", ["[]", "[1]"], ["[0, 1]"]],
  ["truthy(convert_bool=true)", ["'Yes'", "'t'", "'x'", "1"], ["'No'", "'f'", "'0'", "0"]],
  ["version('1.2')", ["'1.2'"], ["'1.3'", "'1.2.0'"]],
  ["version('1.2', strict=true)", ["'1.2.0'"], ["'1.2.1'"]],
  ["version('1.2', '>=', strict=true)", ["'1.2.0'", "'1.10'"], ["'1.1'"]],
])("the Jinja test %s is true for values that satisfy it and false for the others", (name, holds, fails) => {
  expect(holds.filter((value) => at(`${value} is ${name}`) !== true)).toEqual([]);
  expect(fails.filter((value) => at(`${value} is ${name}`) !== false)).toEqual([]);
});

test.each<[string, number[]]>([
  ["!=", [1, 3]],
  ["<", [1]],
  ["<=", [1, 2]],
  [">=", [2, 3]],
])("[1, 2, 3] | select('%s', 2) gives %j", (sign, chosen) => {
  expect(at(`[1, 2, 3] | select('${sign}', 2)`)).toEqual(chosen);
});

test.each([
  ["1 is failed", "failed expects a registered result"],
  ["'a' is odd", "odd expects a number"],
  ["1 is divisibleby(0)", "a division by zero"],
  ["'' is version('1')", "a version value cannot be empty"],
  ["'1' is version('1', '~')", 'unknown version comparison "~"'],
  ["'1' is version('1', strict=true, version_type='loose')", "not both"],
  ["'1' is version('1', version_type='odd')", 'not "odd"'],
  ["'1.a' is version('1.2')", "cannot compare the version components"],
  ["'x' is version('1', version_type='semver')", '"x" is not valid for this version_type'],
])("a Jinja test with invalid arguments fails with the reason (%s)", (expression, said) => {
  expect(() => at(expression)).toThrow(said);
});
