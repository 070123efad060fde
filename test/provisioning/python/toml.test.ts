import { expect, test } from "vitest";
import { pythonValue } from "../../../src/provisioning/python/literal.ts";
import { pythonToml } from "../../../src/provisioning/python/toml.ts";

const tomlOf = (literal: string): string =>
  pythonToml(pythonValue(literal, { file: "", line: 1, column: 1 }));

test("a list of maps follows its table's own values, and each item has its inner tables behind it", () => {
  expect(
    tomlOf("{'web': {'users': [{'id': 1, 'home': {'ssh': {'key': 'k'}}}, {'id': 2}], 'port': 80}}"),
  ).toBe(
    '[web]\nport = 80\n[[web.users]]\nid = 1\n\n[web.users.home.ssh]\nkey = "k"\n[[web.users]]\nid = 2\n\n',
  );
});

test.each([
  ["{'a': {1: 2}}", "the key 1 at a"],
  ["{'a': [{'b': 1}, 2]}", "a list of maps and of other values at a"],
  ["{'a': [[{'b': 1}]]}", "a map in a list of lists at a"],
  ["{'a': {'b': None}}", "null at a.b"],
])("%s is refused: %s", (literal, words) => expect(() => tomlOf(literal)).toThrow(words));
