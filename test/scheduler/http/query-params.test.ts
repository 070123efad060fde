import { expect, test } from "vitest";
import { QueryParams } from "../../../src/scheduler/http/query-params.ts";

test.each([
  ["", "absent"],
  ["?force", true],
  ["?force=True", true],
  ["?force=1", true],
  ["?force=false", false],
  ["?force=FALSE&force=true", false],
  ["?force=0", false],
])(
  "a boolean query parameter accepts true, false, 1 and 0 in any case, and its first value wins (query: %j)",
  (search, means) => {
    const query = new QueryParams(search);
    expect([query.flag("force", true), query.flag("force", false)]).toEqual(
      means === "absent" ? [true, false] : [means, means],
    );
  },
);

test("an invalid boolean or integer is rejected, and a parameter may repeat", () => {
  expect(() => new QueryParams("?force=maybe").flag("force", false)).toThrow("must be true or false");
  expect(() => new QueryParams("?n=1e3").integer("n", 0)).toThrow("must be an integer");
  expect(new QueryParams("?a=1&a[]=2&a=3").all("a")).toEqual(["1", "3", "2"]);
});

test("a query is decoded as a form, and lists each name once, in order", () => {
  const query = new QueryParams("?b=%C3%A9+X&a&b=2&c=");
  expect([query.names(), ["a", "c", "d"].map((name) => query.has(name))]).toEqual([
    ["b", "a", "c"],
    [true, true, false],
  ]);
  expect(["b", "c", "d"].map((name) => query.get(name))).toEqual(["é X", "", undefined]);
});

test("an integer has at most fifteen decimal digits and no other characters", () => {
  const read = (text: string) => new QueryParams(`n=${text}`).integer("n", 7);
  expect(["0", "010", "999999999999999"].map(read)).toEqual([0, 10, 999_999_999_999_999]);
  for (const text of ["1".repeat(16), "1.5", "x1", "1x", "-", "--1"])
    expect(() => read(text)).toThrow('"n" must be an integer');
});

test("an empty integer parameter counts as absent, and an invalid value is a 400", () => {
  expect(["", "?n=", "?n=-3"].map((search) => new QueryParams(search).integer("n", 7))).toEqual([7, 7, -3]);
  const query = new QueryParams("?n=x");
  for (const read of [() => query.integer("n", 0), () => query.flag("n", false)])
    expect(read).toThrow(expect.objectContaining({ status: 400 }));
});
