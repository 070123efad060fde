import { describe, expect, test } from "vitest";
import type { MapNode } from "../../../src/provisioning/parsing/node.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import {
  type Layer,
  LayeredScope,
  layerOf,
  type ScopeParts,
} from "../../../src/provisioning/vars/precedence.ts";
import type { Variable } from "../../../src/provisioning/vars/variable.ts";
import fc from "../../support/property.ts";

/** An independent copy of Ansible's precedence order, lowest first. `many` marks kinds that may have several layers. */
const order: readonly { readonly part: keyof ScopeParts; readonly many?: true }[] = [
  { part: "roleDefaults", many: true },
  { part: "inventory", many: true },
  { part: "facts" },
  { part: "playVars", many: true },
  { part: "varsPrompt" },
  { part: "varsFiles", many: true },
  { part: "roleVars", many: true },
  { part: "taskVars", many: true },
  { part: "includeVars" },
  { part: "setFacts" },
  { part: "roleParams", many: true },
  { part: "includeParams", many: true },
  { part: "extraVars" },
  { part: "magic" },
  { part: "loop" },
];
const names = ["a", "b", "c", "d", "e"];
const data = (value: string): Variable => ({ kind: "data", value, origin: { layer: value } });
const layerOfNames = (label: string, defined: readonly string[]): Layer =>
  new Map(defined.map((name) => [name, data(label)]));

const tree = fc.record(
  Object.fromEntries(
    order.map(({ part, many }) => [part, fc.array(fc.subarray(names), { maxLength: many === true ? 3 : 1 })]),
  ),
);

describe("a layered scope", () => {
  test("resolves random layers as if they were overlaid in Ansible's precedence order", async () => {
    await fc.assert(
      fc.property(tree, (generated) => {
        const oracle = new Map<string, string[]>();
        const parts: Record<string, Layer | Layer[] | undefined> = {};
        for (const { part, many } of order) {
          const weakestFirst = (generated[part] ?? []).map((defined, index) => {
            const label = `${part}${index}`;
            for (const name of defined) oracle.set(name, [label, ...(oracle.get(name) ?? [])]);
            return layerOfNames(label, defined);
          });
          parts[part] = many === true ? weakestFirst.toReversed() : weakestFirst[0];
        }
        const scope = new LayeredScope(parts as ScopeParts);
        for (const name of names) {
          const labels = oracle.get(name) ?? [];
          expect(scope.lookup(name)?.origin.layer).toBe(labels[0]);
          expect(scope.definitions(name).map(({ origin }) => origin.layer)).toEqual(labels);
        }
        expect([...scope.names()].sort()).toEqual([...oracle.keys()].sort());
      }),
    );
  });

  test("calls its missing-name callback only for names that no layer defines", () => {
    const missing: string[] = [];
    const scope = new LayeredScope({ playVars: [layerOfNames("play", ["a"])] }, (name) => missing.push(name));
    scope.lookup("a");
    scope.lookup("b");
    expect(missing).toEqual(["b"]);
  });
});

test("a YAML mapping is turned into variables only once, and they keep the precedence level given the first time", () => {
  const node = parseYaml("a: 1", "f") as MapNode;
  expect(["first", "second"].map((name) => layerOf(node, name).get("a")?.origin.layer)).toEqual([
    "first",
    "first",
  ]);
});

test("variable names are listed in ascending order of precedence, starting with the connection defaults", () => {
  const scope = new LayeredScope({
    extraVars: layerOfNames("extra", ["c", "a"]),
    roleDefaults: [layerOfNames("defaults", ["b"])],
    implied: layerOfNames("implied", ["a", "b"]),
  });
  expect([[...scope.names()], scope.lookup("b")?.origin.layer]).toEqual([["a", "b", "c"], "defaults"]);
});

test("a variable records the source position of its value", () => {
  const layer = layerOf(parseYaml("a: 1\nbb: 2", "f") as MapNode, "play");
  expect(layer.get("bb")?.origin.span).toMatchObject({ file: "f", line: 2, column: 5 });
});
