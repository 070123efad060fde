import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import type { AppSpec } from "../../../../../src/scheduler/marathon/model/app.ts";
import { appOfInstance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import * as unsupported from "../../../../../src/scheduler/marathon/model/parse/unsupported-fields.ts";
import { idErrors, invalidIdMessage } from "../../../../../src/scheduler/marathon/model/path-id.ts";
import * as bounds from "../../../../../src/scheduler/marathon/model/validate/bounds.ts";
import { appViolations } from "../../../../../src/scheduler/marathon/model/validate/validate-app.ts";
import { bridged, image, singleInstance, specOf, volume } from "../../support/definition-fixtures.ts";
import { validatedApp } from "../../support/validated-app.ts";
import { statusOf } from "../../support/world.ts";

const fetching = (destPath: string) => ({ fetch: [{ uri: "http://h/f", destPath }] });

test.each<[string, JsonObject, boolean]>([
  ["the longest argument that Linux accepts", { cmd: "x".repeat(131_071) }, true],
  ["a command one byte over the Linux limit", { cmd: "x".repeat(131_072) }, false],
  ["2,000 instances of a 120 KB command", { cmd: "x".repeat(120_000), instances: 2000 }, true],
  ["2,300 instances of a 120 KB command", { cmd: "x".repeat(120_000), instances: 2300 }, false],
  ["a minimumHealthCapacity above 1", { upgradeStrategy: { minimumHealthCapacity: 1.1 } }, false],
  ["the built-in executor named explicitly", { executor: "//cmd" }, true],
  ["another executor", { executor: "/bin/mine" }, false],
  ["a file fetched into a subdirectory", fetching("a/b"), true],
  ["a file fetched to an absolute path", fetching("/b"), false],
  ["a file fetched to a path outside the sandbox", fetching("a/../../b"), false],
])(
  "validation accepts an app only within the limits on sizes, executors and paths: %s",
  (_, json, isTaken) => {
    expect(statusOf(() => validatedApp({ cmd: "x", ...json })) < 400).toBe(isTaken);
  },
);

const violationsOf = (app: AppSpec): readonly string[] =>
  appViolations(app).flatMap(({ path, errors }) => errors.map((sentence) => `${path}: ${sentence}`));

describe("app validation", () => {
  const named = (name: string) => ({ mode: "container", name });
  const noPort = (port: number) => `got ${port}, expected between 0 and 65535`;
  const ready = (more: JsonObject) => ({ cmd: "x", readinessChecks: [{ portName: "default", ...more }] });
  const noIndex = expect.stringContaining("/healthChecks(0): Health check port indices");
  test.each<[JsonObject, readonly unknown[]]>([
    [{ cmd: "x", ...singleInstance }, []],
    [{ cmd: "x", ...singleInstance, instances: 2 }, ["/: Single instance app may only have one instance"]],
    [
      { cmd: "x", ...singleInstance, upgradeStrategy: { maximumOverCapacity: 0 } },
      ["/upgradeStrategy/minimumHealthCapacity: got 1, expected 0.0"],
    ],
    [{ args: ["", "a"] }, ["/args(0): must not be empty: it names the program"]],
    [{ args: [""], ...image() }, []],
    [{ cmd: "x", ports: [65_536] }, [`/portDefinitions(0)/port: ${noPort(65_536)}`]],
    [bridged({ servicePort: -1 }), [`/container/portMappings(0)/servicePort: ${noPort(-1)}`]],
    [
      bridged({ hostPort: 65_535, containerPort: 65_536 }),
      [`/container/portMappings(0)/containerPort: ${noPort(65_536)}`],
    ],
    [{ cmd: "x", portDefinitions: [{ port: 7 }, { port: 7 }] }, ["/portDefinitions: Ports must be unique."]],
    [{ cmd: "x", unreachableStrategy: "disabled" }, []],
    [
      { cmd: "x", unreachableStrategy: { inactiveAfterSeconds: 1 } },
      [expect.stringContaining("must be less or equal")],
    ],
    [{ cmd: "x", dependencies: ["/a/B"] }, [`/dependencies(0): ${invalidIdMessage}`]],
    [{ cmd: "x", uris: ["https://h/a", "/srv/a"] }, []],
    [{ cmd: "x", uris: ["", "a b"] }, [0, 1].map((at) => `/fetch(${at})/uri: URI has invalid syntax.`)],
    [
      { cmd: "x", uris: ["s3://h/a"] },
      ["/fetch(0)/uri: the s3 scheme is not supported: use http, https or file, or download it in cmd"],
    ],
    [
      { cmd: "x", fetch: [{ uri: "a", destPath: "" }] },
      ["/fetch(0)/destPath: must be a path inside the sandbox"],
    ],
    [{ cmd: "x", ports: [], healthChecks: [{ port: 80 }] }, []],
    [{ cmd: "x", ports: [], healthChecks: [{ port: 80, portIndex: 0 }] }, [noIndex]],
    [ready({ timeoutSeconds: 0 }), []],
    [
      ready({ timeoutSeconds: 0, intervalSeconds: 0 }),
      ["/readinessChecks(0)/timeoutSeconds: got 0, expected less than 0"],
    ],
    [{ cmd: "x", container: { type: "DOCKER", ...volume("/a") } }, ["/container/docker: not defined"]],
    [{ cmd: "x", container: {} }, []],
    [
      { cmd: "x", container: volume("/a") },
      [`/container/volumes: a host or external volume ${unsupported.needsImageMessage}`],
    ],
    [image({}, { type: "MESOS", ...volume("/a/../b") }), []],
    [image({}, volume("a")), []],
    [image({}, volume("../a")), [expect.stringContaining('hostPath: must not contain ".."')]],
    [image({}, volume("/a", "")), ["/container/volumes(0)/containerPath: must not be empty"]],
    [image({ image: "" }), ["/container/docker/image: must not be empty"]],
    [image({ image: "nginx:" }), [expect.stringContaining("has an empty tag")]],
    [
      { cmd: "x", networks: [named("a"), named("b")] },
      [`/networks: container networking ${unsupported.needsImageMessage}`],
    ],
    [
      { ...image(), networks: [named("a"), named("b")] },
      [expect.stringContaining("/: may only specify a single")],
    ],
    [
      { cmd: "x", networks: [{ mode: "host", name: "a" }] },
      ["/networks: Host networks may not have names or labels"],
    ],
  ])("reports each invalid field of %j, and no valid one", (json, wrong) =>
    expect(violationsOf(specOf(json))).toEqual(wrong),
  );

  test("limits the instance count of a definition above 16 KB, so that all copies total at most 256 MB", () => {
    const weighing = (bytes: number, instances: number): AppSpec => {
      const app = specOf({ cmd: "", instances });
      return { ...app, cmd: "x".repeat(bytes - JSON.stringify(app).length) };
    };
    expect(violationsOf(weighing(16_384, 1_000_000))).toEqual([]);
    expect(violationsOf(weighing(16_385, 16_383))).toEqual([]);
    expect(violationsOf(weighing(16_385, 16_384))).toEqual([
      expect.stringContaining("got 16384, expected 16383 or less"),
    ]);
  });

  test("numeric limits are set so that values fit 32-bit integers, timers, three exact decimals and Linux's argument size", () => {
    expect(bounds).toMatchObject({
      max32Bits: 2_147_483_647,
      maxWaitSeconds: 2_147_483,
      maxAmount: 9_007_199_254_740,
      maxArgumentBytes: 131_071,
    });
  });

  test("an id has at most 218 characters, and every segment is checked", () => {
    expect(idErrors(`/${"a".repeat(217)}`)).toEqual([]);
    expect(idErrors(`/${"a".repeat(218)}`)).toEqual(["must not be longer than 218 characters"]);
    expect(idErrors("/a/B")).toEqual([invalidIdMessage]);
  });

  test("a task id without a UUID is read entirely as the app id", () =>
    expect(appOfInstance("a_web")).toBe("/a/web"));
});
