import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors.ts";
import { contextOf, renderText, span } from "./contexts.ts";
import { edges } from "./edges.ts";
import { pythonValues } from "./python-values.ts";

test.each(pythonValues)("%s prints what Python does", (expression, prints) => {
  expect(renderText(`<{{ ${expression} }}>`, span, contextOf({}))).toBe(`<${prints}>`);
});

test.each(edges)("%s ends as it does in Ansible", (expression, prints) => {
  const printed = () => renderText(`<{{ ${expression} }}>`, span, contextOf({}));
  if (prints === null) expect(printed).toThrow(ProvisionError);
  else expect(printed()).toBe(`<${prints}>`);
});

// Not among those above: Jinja's compiler cannot write these numbers as constants, so Ansible cannot be asked that way.
test("numbers that are not finite are written as Python's json writes them", () => {
  const text = "{{ ['inf', '-inf', 'nan'] | map('float') | to_json }}";
  expect(renderText(text, span, contextOf({}))).toBe("[Infinity, -Infinity, NaN]");
});

test("a time stands in JSON as Ansible's encoder writes it, with a T", () => {
  const text = "{{ ['2026-01-02 03:04:05' | to_datetime] | to_json }}";
  expect(renderText(text, span, contextOf({}))).toBe('["2026-01-02T03:04:05"]');
});

test.each(["[missing] | to_json", "{'a': missing} | to_nice_json", "[{'a': [missing]}] | tojson"])(
  "%s names what is undefined",
  (expression) => {
    expect(() => renderText(`{{ ${expression} }}`, span, contextOf({}))).toThrow('"missing" is undefined');
  },
);
