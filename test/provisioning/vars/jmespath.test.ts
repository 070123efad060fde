import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseData } from "../../../src/base/json.ts";
import { Fault } from "../../../src/provisioning/vars/expressions/fault.ts";
import { parseJmespath } from "../../../src/provisioning/vars/expressions/jmespath/parser.ts";
import { jsonText } from "../../../src/provisioning/vars/expressions/json-text.ts";

/** What Python's jmespath answers, as Python's json writes it; null where it refuses the query. */
const cases = JSON.parse(readFileSync(join(import.meta.dirname, "../../cases/jmespath.json"), "utf8")) as {
  readonly data: string;
  readonly answers: Readonly<Record<string, string | null>>;
};

const answer = (query: string, data: string) =>
  jsonText(parseJmespath(query)(parseData(data)), {
    indent: undefined,
    sortKeys: false,
    ascii: false,
    separators: [", ", ": "],
  });

test.each(Object.entries(cases.answers))("%s", (query, want) => {
  if (want === null) expect(() => answer(query, cases.data)).toThrow(Fault);
  else expect(answer(query, cases.data)).toBe(want);
});

/** Whoever wants a library in place of our code tries these first: each that there is fails several. */
test.each([
  ["ports are sorted as numbers", "sort([].port)", '[{"port": 443}, {"port": 80}]', "[80, 443]"],
  ["a version keeps its fraction", "[version, count]", '{"version": 2.0, "count": 2}', "[2.0, 2]"],
  [
    "long ids stay apart",
    "[]",
    "[1234567890123456789, 1234567890123456790]",
    "[1234567890123456789, 1234567890123456790]",
  ],
  ["what is missing is not less", "[?size < `5`]", '[{}, {"size": null}, {"size": 3}]', '[{"size": 3}]'],
  ["keys that are numbers keep their order", "*", '{"8080": "a", "443": "b"}', '["a", "b"]'],
  ["dates are compared", "[?@ < '2025-01-01']", '["2024-05-01", "2025-05-01"]', '["2024-05-01"]'],
])("%s", (_claim, query, data, want) => expect(answer(query, data)).toBe(want));
