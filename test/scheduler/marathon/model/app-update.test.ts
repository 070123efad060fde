import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { needsRestart, portsOf } from "../../../../src/scheduler/marathon/model/app.ts";
import { bridged, specOf } from "../support/definition-fixtures.ts";

describe("an app update", () => {
  test.each<[JsonObject, JsonObject, object]>([
    [{ args: ["a"] }, { cmd: "b" }, { cmd: "b" }],
    [{ cmd: "a" }, { args: ["b"] }, { args: ["b"] }],
    [{ args: ["a"] }, { mem: 1 }, { args: ["a"] }],
    [{ args: ["a"] }, { args: ["b"] }, { args: ["b"] }],
    [{ args: ["a"] }, { cmd: "b", args: ["c"] }, { cmd: "b", args: ["c"] }],
  ])("lets cmd and args replace each other: %j updated with %j becomes %j", (before, said, after) => {
    const { cmd, args } = specOf(said, specOf(before));
    expect({ cmd, args }).toEqual(after);
  });

  const named = { portDefinitions: [{ port: 7, name: "web" }] };
  const two = bridged({ containerPort: 80, servicePort: 7 }, { containerPort: 81, servicePort: 8 });
  const first = bridged({ containerPort: 80, servicePort: 7 });
  test.each<[string, JsonObject, JsonObject, readonly string[]]>([
    ["keeps the name of a port that remains", named, { ports: [7, 8] }, ["7 web", "8"]],
    ["keeps all port mappings if it specifies none", two, { mem: 1 }, ["7", "8"]],
    [
      "removes a mapping although the unchanged ports list still has its port",
      two,
      { ...first, ports: [7, 8] },
      ["7"],
    ],
    ["adds a port in addition to the mappings", first, { ...first, ports: [7, 9] }, ["7", "9"]],
    [
      "keeps a port that was never a mapping",
      { ...first, ports: [7, 9] },
      { ...first, ports: [7, 9] },
      ["7", "9"],
    ],
    ["uses portDefinitions if ports is empty", named, { portDefinitions: [{ port: 8 }], ports: [] }, ["8"]],
    [
      "uses portDefinitions if ports is unchanged",
      named,
      { portDefinitions: [{ port: 8 }], ports: [7] },
      ["8"],
    ],
    ["uses ports if portDefinitions is empty", named, { portDefinitions: [], ports: [8] }, ["8 default"]],
    ["uses ports if portDefinitions is unchanged", named, { ...named, ports: [8] }, ["8 default"]],
    ["uses portDefinitions if ports lists the same ports", {}, { ...named, ports: [7] }, ["7 web"]],
  ])(
    "an update reconciles ports, portDefinitions and portMappings in favor of the field that changed (case: it %s)",
    (_, before, said, ports) => {
      const after = portsOf(specOf(said, specOf(before)));
      expect(after.map(({ servicePort, name = "" }) => `${servicePort} ${name}`.trim())).toEqual(ports);
    },
  );

  test("changing a label needs no restart", () =>
    expect(needsRestart(specOf({}), specOf({ labels: { a: "b" } }))).toBe(false));
});
