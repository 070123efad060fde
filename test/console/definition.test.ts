import { describe, expect, test } from "vitest";
import { inNewerWords, valueAt, withValue } from "../../src/console/ui/definition.ts";
import { findPlace, parseDefinition } from "../../src/console/ui/json-place.ts";

describe("a field of a definition", () => {
  const app = {
    id: "/a",
    container: { type: "DOCKER", docker: { image: "nginx", privileged: true } },
    cpus: 1,
  };

  test("is changed where it stands, and all else stays", () => {
    const changed = withValue(app, "/container/docker/image", "redis");
    expect(JSON.stringify(changed)).toBe(JSON.stringify(app).replace("nginx", "redis"));
    expect(withValue({}, "/networks/0/mode", "host")).toEqual({ networks: [{ mode: "host" }] });
    expect(valueAt({ networks: [{ mode: "host" }] }, "/networks/0/mode")).toBe("host");
  });

  test("is taken away with what is empty then", () => {
    expect(withValue({ id: "/a", upgradeStrategy: { x: 1 } }, "/upgradeStrategy/x", undefined)).toEqual({
      id: "/a",
    });
    expect(withValue(app, "/container/docker/image", undefined)).toMatchObject({
      container: { docker: { privileged: true } },
    });
  });
});

describe("a JSON text", () => {
  const text = `{\n  "id": "/a",\n  "healthChecks": [\n    { "path": 5 }\n  ]\n}`;

  test("shows where something stands, or the innermost around it", () => {
    const lines = ["/id", "/healthChecks(0)/path", "/healthChecks(0)/protocol", "/cpus"].map(
      (path) => findPlace(text, path).line,
    );
    expect(lines).toEqual([2, 4, 4, 1]);
  });

  test.each([
    [text.replace(`5 }`, `5 ]`), 4],
    [`{"id": "/a"\n "cpus": 1}`, 2],
    ["[]", 1],
    ["", 1],
  ])("shows its mistake: %j", (broken, line) => {
    expect(parseDefinition(broken)).toMatchObject({ at: { line }, why: expect.stringMatching(/\w/) });
  });
});

test("a variable may have any name", () => {
  const text = '{"env":{"__proto__":"x"}}';
  expect(JSON.stringify(parseDefinition(text).definition)).toBe(text);
});

describe("what the form shows of older words", () => {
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
  ])("%j", (older, newer) => {
    expect(inNewerWords(older)).toEqual(newer);
  });

  test("what is said twice, or has no newer word, is left for Marathon to judge", () => {
    const docker = { network: "NONE", portMappings };
    const twice = { container: { docker, portMappings: [] }, ports: [1], portDefinitions: [] };
    expect(inNewerWords(twice)).toEqual(twice);
  });
});
