import { expect, test } from "vitest";
import { loopVariables } from "../../../../src/provisioning/engine/scope/loop-variables.ts";
import {
  isUnknownDuringPrefetch,
  withoutEffects,
  withUnknownVariables,
} from "../../../../src/provisioning/engine/scope/prefetch-variables.ts";
import { TaskVariables } from "../../../../src/provisioning/engine/scope/task-variables.ts";
import type { Loop } from "../../../../src/provisioning/playbook/model.ts";
import { contextOf, renderText, span } from "../../vars/contexts.ts";

const variables = new TaskVariables(contextOf({ data: { a: 1, b: 2 }, templates: { through: "{{ a }}" } }));
/** Renders `text`, or returns the name that is unknown during prefetching. */
const printed = ({ context }: TaskVariables, text: string): unknown => {
  try {
    return renderText(text, span, context);
  } catch (error) {
    return isUnknownDuringPrefetch(error) ? `unknown: ${error.name}` : error;
  }
};

test("when a later task is rendered in advance, a variable that may still change is unknown, as is any variable that refers to it", () => {
  const ahead = withUnknownVariables(variables, new Set(["a"]));
  expect(["{{ a }}", "{{ through }}", "{{ b }}"].map((text) => printed(ahead, text))).toEqual([
    "unknown: a",
    "unknown: a",
    2,
  ]);
});

test("a scope that tracks or hides variables still lists them, and records only the tracked variables that are read", () => {
  const seen = new Set<string>();
  const noting = variables.noting(new Set(["a", "c"]), seen);
  expect([printed(noting, "{{ through }}-{{ b }}"), [...seen]]).toEqual(["1-2", ["a"]]);
  for (const { context } of [noting, withUnknownVariables(variables, new Set(["a"]))])
    expect([...context.scope.names()].sort()).toEqual(["a", "b", "through"]);
});

test.each([
  ...["loop", "list", "items", "dict", "nested", "together", "subelements", "flattened", "indexed_items"].map(
    (form) => [form, true] as const,
  ),
  ...["file", "lines", "my_items", "dicts"].map((form) => [form, false] as const),
])(
  "a loop item records its source expression only for loops that just rearrange their input (loop form: %s, recorded: %s)",
  (form, isSo) => {
    const over = { kind: "list", items: [], span };
    const item = loopVariables({ form, over, loopVar: "item" } as unknown as Loop, ["x"], 0).get("item");
    expect(item).toEqual({
      kind: "data",
      value: "x",
      origin: { layer: "loop" },
      madeOf: isSo ? over : undefined,
      itemAt: form === "loop" ? 0 : undefined,
    });
  },
);

test("when a later task is rendered in advance, now() is unknown and lookups may not run commands", () => {
  const ahead = withoutEffects(variables);
  expect(printed(ahead, "{{ now() }}")).toMatch(/^unknown: /);
  expect([ahead.context.allowCommands, printed(ahead, "{{ b }}")]).toEqual([false, 2]);
});
