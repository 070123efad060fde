import { expect, test } from "vitest";
import { contextOf, renderText, span } from "../../contexts.ts";

const context = contextOf({ data: {} });

test.each([
  ["loop.first", "True False False"],
  ["loop.last", "False False True"],
  ["loop.index", "1 2 3"],
  ["loop.index0", "0 1 2"],
  ["loop.revindex", "3 2 1"],
  ["loop.revindex0", "2 1 0"],
  ["loop.length", "3 3 3"],
  ["loop.depth", "1 1 1"],
  ["loop.cycle('x', 'y')", "x y x"],
  ["loop.previtem | default('-')", "- a b"],
  ["loop.nextitem | default('-')", "b c -"],
  ["loop.changed(item == 'c')", "True False True"],
])("in a for loop, {{ %s }} reflects the current iteration", (expression, values) => {
  const text = `{% for item in ['a', 'b', 'c'] %}{{ ${expression} }} {% endfor %}.`;
  expect(renderText(text, span, context)).toBe(`${values} .`);
});
