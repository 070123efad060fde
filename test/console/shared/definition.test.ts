import { describe, expect, test } from "vitest";
import {
  definitionText,
  type Json,
  type JsonObject,
  upgradeLegacyFields,
  valueAt,
  withoutResponseOnlyFields,
  withValue,
} from "../../../src/console/shared/definition.ts";
import {
  findJsonPosition,
  normalizeJsonPath,
  parseDefinition,
} from "../../../src/console/ui/editor/json-position.ts";
import { mergeDraft } from "../../../src/console/ui/editor/merge-draft.ts";

describe("a field of a definition", () => {
  const app = {
    id: "/a",
    container: { type: "DOCKER", docker: { image: "nginx", privileged: true } },
    cpus: 1,
  };

  test("is changed in place without affecting other fields", () => {
    const changed = withValue(app, "/container/docker/image", "redis");
    expect(JSON.stringify(changed)).toBe(JSON.stringify(app).replace("nginx", "redis"));
    expect(withValue({}, "/networks/0/mode", "host")).toEqual({ networks: [{ mode: "host" }] });
    expect(valueAt({ networks: [{ mode: "host" }] }, "/networks/0/mode")).toBe("host");
  });

  test("is removed together with any parent that becomes empty", () => {
    expect(withValue({ id: "/a", upgradeStrategy: { x: 1 } }, "/upgradeStrategy/x", undefined)).toEqual({
      id: "/a",
    });
    expect(withValue(app, "/container/docker/image", undefined)).toMatchObject({
      container: { docker: { privileged: true } },
    });
  });
});

describe("the JSON text of a definition", () => {
  const text = `{\n  "id": "/a",\n  "healthChecks": [\n    { "path": 5 }\n  ]\n}`;

  test("maps a field path to its line, or to the line of its closest parent", () => {
    const lines = ["/id", "/healthChecks(0)/path", "/healthChecks(0)/protocol", "/cpus"].map(
      (path) => findJsonPosition(text, path).line,
    );
    expect(lines).toEqual([2, 4, 4, 1]);
  });

  test.each([
    [text.replace(`5 }`, `5 ]`), 4],
    [`{"id": "/a"\n "cpus": 1}`, 2],
    ["[]", 1],
    ["", 1],
  ])("the syntax error in %j is reported with its line number", (broken, line) => {
    expect(parseDefinition(broken)).toMatchObject({ at: { line }, why: expect.stringMatching(/\w/) });
  });
});

test("an environment variable named __proto__ is preserved", () => {
  const text = '{"env":{"__proto__":"x"}}';
  expect(JSON.stringify(parseDefinition(text).definition)).toBe(text);
});

describe("converting legacy fields for the form", () => {
  const portMappings = [{ containerPort: 80 }];

  test.each([
    [
      { container: { docker: { image: "a", network: "BRIDGE", portMappings } } },
      { container: { docker: { image: "a" }, portMappings }, networks: [{ mode: "container/bridge" }] },
    ],
    [
      { container: { docker: { image: "a", network: "HOST" } }, ports: [0, 81] },
      {
        container: { docker: { image: "a" } },
        networks: [{ mode: "host" }],
        portDefinitions: [{ port: 0 }, { port: 81 }],
      },
    ],
  ])("the legacy definition %j is rewritten in the current format", (older, newer) => {
    expect(upgradeLegacyFields(older)).toEqual(newer);
  });

  test("leaves a legacy field unchanged if its replacement field is already set or it has no replacement", () => {
    const docker = { network: "NONE", portMappings };
    const twice = { container: { docker, portMappings: [] }, ports: [1], portDefinitions: [] };
    expect(upgradeLegacyFields(twice)).toEqual(twice);
  });
});

test.each(["null", "5", '"web"', "[]"])(
  "the text %s is valid JSON, but is rejected as an app because it is not an object",
  (text) => {
    expect(parseDefinition(text)).toEqual({
      at: { offset: 0, line: 1 },
      why: "an app must be a JSON object: { … }",
    });
  },
);

test("a JSON comment is an error, as it is for Marathon", () => {
  expect(parseDefinition("\n{} // mine")).toEqual({
    at: { offset: 4, line: 2 },
    why: "invalid comment token",
  });
});

test.each(["", '\n{"id": "/a"}'])(
  "a field that is missing from the text %j is reported at the start of the text",
  (text) => {
    expect(findJsonPosition(text, "/cpus")).toEqual({ offset: 0, line: 1 });
  },
);

test("a definition is formatted with two-space indentation and a final newline", () => {
  expect(definitionText({ env: { A: "1" } })).toBe('{\n  "env": {\n    "A": "1"\n  }\n}\n');
});

describe("merging a draft with concurrent changes to its app", () => {
  type Side = Json | undefined;
  const of = (env: Side): JsonObject => (env === undefined ? {} : { env });

  test.each<[string, Side, Side, Side, Side, string[]]>([
    ["a change made only by others is kept", 1, 1, 2, 2, []],
    ["a field removed only by others stays removed", 1, 1, undefined, undefined, []],
    ["a change made only in the draft is kept", 1, 2, 1, 2, []],
    ["a field removed only in the draft stays removed", 1, undefined, 1, undefined, []],
    [
      "a field removed in the draft and changed by others stays removed and is reported",
      1,
      undefined,
      2,
      undefined,
      ["env"],
    ],
    ["a numeric string differs from the number", 1, "1", 2, "1", ["env"]],
    ["list order matters", [1, 2], [2, 1], [1, 2], [2, 1], []],
    ["the same change on both sides is not a conflict", 1, 2, 2, 2, []],
    ["the draft wins a conflict, and the field is reported", 1, 2, 3, 2, ["env"]],
    ["maps are merged by key", { A: 1, B: 1 }, { A: 2, B: 1 }, { A: 1, B: 3 }, { A: 2, B: 3 }, []],
    ["a conflict inside a map is reported by its path", { A: 1 }, { A: 2 }, { A: 3 }, { A: 2 }, ["env.A"]],
    ["a map added on both sides has the keys of both", undefined, { A: 1 }, { B: 1 }, { A: 1, B: 1 }, []],
    ["a map that was null has the keys of both sides", null, { A: 1 }, { B: 1 }, { A: 1, B: 1 }, []],
    ["a list is merged as a single value", [1], [1, 2], [3], [1, 2], ["env"]],
    ["a map removed by others is restored in full", { A: 1 }, { A: 2 }, undefined, { A: 2 }, ["env"]],
    ["null replaces a map", { A: 1 }, null, { A: 2 }, null, ["env"]],
  ])("%s", (_what, begun, draft, now, merged, undone) => {
    expect(mergeDraft({ begun: of(begun), draft: of(draft), now: of(now) })).toStrictEqual({
      definition: of(merged),
      undone,
    });
  });
});

test("a merged draft keeps its own field order, and lists every concurrent change that it overrides", () => {
  const { definition, undone } = mergeDraft({
    begun: { a: 0, b: { c: { d: 0 } } },
    draft: { b: { c: { d: 1 } }, a: 1 },
    now: { z: 2, a: 2, b: { c: { d: 2 } } },
  });
  expect([Object.keys(definition), undone]).toEqual([
    ["b", "a", "z"],
    ["b.c.d", "a"],
  ]);
});

test("a definition omits the fields that Marathon adds to an app's response", () => {
  const added =
    "version versionInfo tasks tasksStaged tasksRunning tasksHealthy tasksUnhealthy deployments lastTaskFailure waitsFor uris ports";
  expect(
    withoutResponseOnlyFields({ id: "/a", ...Object.fromEntries(added.split(" ").map((name) => [name, 1])) }),
  ).toEqual({ id: "/a" });
});

test.each<[JsonObject, string, Json | undefined, JsonObject]>([
  [{ a: [1, 2] }, "/a/1", 0, { a: [1, 0] }],
  [{ a: [{ b: 1 }, 2] }, "/a/0/b", undefined, { a: [{}, 2] }],
  [{ a: { 0: 1 } }, "/a/1", 2, { a: { 0: 1, 1: 2 } }],
  [{ a: null }, "/a/b", 1, { a: { b: 1 } }],
  [{}, "/a/1x/x1", 1, { a: { "1x": { x1: 1 } } }],
  [{ a: 1 }, "/a", undefined, {}],
])("in the definition %j, setting the path %s to %j gives %j", (before, path, value, after) => {
  expect(withValue(before, path, value)).toEqual(after);
});

test("field paths support nested lists, two-digit indexes and names with digits", () => {
  const text = JSON.stringify({ a: [...Array(10).fill(0), [0, { "1x": { x1: "here" } }]] });
  expect(findJsonPosition(text, "/a(10)(1)/1x/x1").offset).toBe(text.indexOf('"here"'));
  expect(normalizeJsonPath("/a/(10)/b/(1)/c()")).toBe("/a/10/b/1/c()");
});
