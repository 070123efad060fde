import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { contextOf, renderText, span } from "./contexts.ts";
import { pythonValues } from "./python-values.ts";
import { expressionEdgeCases } from "./recorded-edge-cases.ts";

test.each(pythonValues)("%s prints the same as in Python", (expression, prints) => {
  expect(renderText(`<{{ ${expression} }}>`, span, contextOf({}))).toBe(`<${prints}>`);
});

test.each(expressionEdgeCases)(
  "the edge-case expression %s prints the same text as in Ansible, or fails where Ansible fails",
  (expression, prints) => {
    const printed = () => renderText(`<{{ ${expression} }}>`, span, contextOf({}));
    if (prints === null) expect(printed).toThrow(ProvisionError);
    else expect(printed()).toBe(`<${prints}>`);
  },
);

// Not among the recorded cases: Jinja's compiler cannot emit these numbers as constants, so Ansible cannot verify them.
test("non-finite numbers are serialized as by Python's json module", () => {
  const text = "{{ ['inf', '-inf', 'nan'] | map('float') | to_json }}";
  expect(renderText(text, span, contextOf({}))).toBe("[Infinity, -Infinity, NaN]");
});

test("a datetime is serialized to JSON with a T, as in Ansible", () => {
  const text = "{{ ['2026-01-02 03:04:05' | to_datetime] | to_json }}";
  expect(renderText(text, span, contextOf({}))).toBe('["2026-01-02T03:04:05"]');
});

test.each(["[missing] | to_json", "{'a': missing} | to_nice_json", "[{'a': [missing]}] | tojson"])(
  "%s fails and names the undefined variable",
  (expression) => {
    expect(() => renderText(`{{ ${expression} }}`, span, contextOf({}))).toThrow('"missing" is undefined');
  },
);
