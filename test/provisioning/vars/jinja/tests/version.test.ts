import { expect, test } from "vitest";
import {
  compareLooseVersions,
  compareSemanticVersions,
} from "../../../../../src/provisioning/vars/jinja/tests/version.ts";
import { contextOf, renderText, span } from "../../contexts.ts";

test.each([
  ["1.0.0-rc1", "1.0.0"],
  ["1.0.0-rc1", "1.0.0-rc2"],
  ["1.0.0-alpha", "1.0.0-alpha.1"],
  ["1.9", "1.10"],
])("the semantic version %s sorts before %s", (older, newer) => {
  expect(Math.sign(compareSemanticVersions(older, newer))).toBe(-1);
  expect(Math.sign(compareSemanticVersions(newer, older))).toBe(1);
});

test("loose versions are compared numerically, component by component", () => {
  expect([
    compareLooseVersions("1.9", "1.10"),
    compareLooseVersions("2.0", "2.0"),
    compareLooseVersions("2", "1.9"),
  ]).toEqual([-1, 0, 1]);
});

const holds = (a: string, b: string, rest: string): unknown =>
  renderText(`{{ a is version(b, ${rest}) }}`, span, contextOf({ data: { a, b } }));

/** Oldest first; "=" joins spellings of the same version. */
test.each([
  ["loose", "1 1.2 1.2.0 1.10 1.10-1 1.10--1 2a 2b 10"],
  ["strict", "1.2a1 1.2b1 1.2=1.2.0 1.2.3 1.2.10a12 1.10 10.0"],
  [
    "semver",
    "1.0.0-2 1.0.0-20 1.0.0-100 1.0.0-1a 1.0.0-a 1.0.0-a.2 1.0.0-a.10 1.0.0-a.b 1.0.0=v1.0.0+build.5 1.0.1 1.10.0",
  ],
  ["semantic", "1.0.0-rc.1 1.0.0"],
  [
    "pep440",
    "1.0.dev1=1.0dev1 1.0.dev2 1.0a=1.0a0 1.0a2.dev1 1.0a2=1.0-ALPHA.2 1.0b1=1.0beta1 1.0rc1=1.0c1=1.0pre1=1.0preview1 1=v1.0",
  ],
  [
    "pep440",
    "1.0 1.0.post0.dev1 1.0.post=1.0.post0 1.0-2=1.0.post2=1.0rev2=1.0r2 1.0.1 1.9 1.10=0!1.10 2 1!0.1",
  ],
])("%s versions are in this order: %s", (type, order) => {
  const ranked = order.split(" ").flatMap((same, rank) => same.split("=").map((text) => ({ text, rank })));
  const wrong = ranked.flatMap((a) =>
    ranked
      .filter((b) => {
        const operator = a.rank < b.rank ? "lt" : a.rank > b.rank ? "gt" : "eq";
        return holds(a.text, b.text, `'${operator}', version_type='${type}'`) !== true;
      })
      .map((b) => [a.text, b.text]),
  );
  expect(wrong).toEqual([]);
});

test.each([
  ["eq == =", [false, true, false]],
  ["ne != <>", [true, false, true]],
  ["lt <", [true, false, false]],
  ["le <=", [true, true, false]],
  ["gt >", [false, false, true]],
  ["ge >=", [false, true, true]],
])(
  'the version operators "%s" give the results %j for an older, an equal and a newer version',
  (operators, wanted) => {
    for (const operator of operators.split(" "))
      expect(["1", "2", "3"].map((a) => holds(a, "2", `'${operator}', none, none`))).toEqual(wanted);
  },
);

test.each([
  ["strict", "x1.0 1.0x 1. 1 1.0.0.0 1.0c1"],
  ["semver", "x1.0.0 1.0.0!"],
  ["pep440", "x1.0 1.0x"],
])("invalid %s versions are rejected: %s", (type, texts) => {
  for (const text of texts.split(" ")) {
    expect(() => holds(text, "2.0", `version_type='${type}'`)).toThrow(text);
    expect(() => holds("2.0", text, `version_type='${type}'`)).toThrow(text);
  }
});

test("none counts as unset for strict and version_type, and an empty string is not a version", () => {
  expect([holds("1.0", "1.0.0", "'eq', true, none"), holds(" 1.0 ", "1", "'eq', none, 'pep440'")]).toEqual([
    true,
    true,
  ]);
  expect(() => holds("1", "", "'eq'")).toThrow("to compare against cannot be empty");
});
