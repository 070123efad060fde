import { expect, test } from "vitest";
import { Query } from "../../../src/scheduler/http/query.ts";

test.each([
  ["", "absent"],
  ["?force", true],
  ["?force=True", true],
  ["?force=1", true],
  ["?force=false", false],
  ["?force=0", false],
])("the flag of %j", (search, means) => {
  const query = new Query(search);
  expect([query.flag("force", true), query.flag("force", false)]).toEqual(
    means === "absent" ? [true, false] : [means, means],
  );
});

test("what is neither is refused, and names may repeat", () => {
  expect(() => new Query("?force=maybe").flag("force", false)).toThrow("must be true or false");
  expect(() => new Query("?n=1e3").integer("n", 0)).toThrow("must be an integer");
  expect(new Query("?a=1&a[]=2&a=3").all("a")).toEqual(["1", "3", "2"]);
});

test("a number that is empty is absent, and what cannot be read is the caller's fault", () => {
  expect(["", "?n=", "?n=-3"].map((search) => new Query(search).integer("n", 7))).toEqual([7, 7, -3]);
  const query = new Query("?n=x");
  for (const read of [() => query.integer("n", 0), () => query.flag("n", false)])
    expect(read).toThrow(expect.objectContaining({ status: 400 }));
});
