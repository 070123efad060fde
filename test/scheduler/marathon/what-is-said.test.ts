/** What a definition comes to: the defaults of what it leaves out, its older spellings, and what it says in vain. */
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../src/base/json.ts";
import { ApiError } from "../../../src/scheduler/marathon/model/api-error.ts";
import { type AppSpec, needsRestart, portsOf } from "../../../src/scheduler/marathon/model/app.ts";
import { specJson } from "../../../src/scheduler/marathon/model/app-json.ts";
import { applyUpdate, lostIn } from "../../../src/scheduler/marathon/model/app-update.ts";
import * as bounds from "../../../src/scheduler/marathon/model/bounds.ts";
import { parseGroupUpdate, refuseCrowd } from "../../../src/scheduler/marathon/model/group.ts";
import { appOfInstance } from "../../../src/scheduler/marathon/model/instance.ts";
import { JsonReader } from "../../../src/scheduler/marathon/model/json-reader.ts";
import { parseAppUpdate } from "../../../src/scheduler/marathon/model/parse-app.ts";
import { idErrors, notAnId } from "../../../src/scheduler/marathon/model/path-id.ts";
import { withoutEcho } from "../../../src/scheduler/marathon/model/said-twice.ts";
import { saidVersion } from "../../../src/scheduler/marathon/model/said-version.ts";
import * as unsupported from "../../../src/scheduler/marathon/model/unsupported.ts";
import { appViolations } from "../../../src/scheduler/marathon/model/validate-app.ts";

const specOf = (json: JsonObject, base?: AppSpec): AppSpec =>
  applyUpdate("/www", base, withoutEcho(parseAppUpdate(json, []), base));

/** "PATH: SENTENCE" of each. */
function refusalsOf(work: () => unknown): readonly string[] {
  try {
    work();
    return [];
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const details = error.body["details"] as readonly { path: string; errors: readonly string[] }[];
    return details.flatMap(({ path, errors }) => errors.map((sentence) => `${path}: ${sentence}`));
  }
}

const wrongIn = (app: AppSpec): readonly string[] =>
  appViolations(app).flatMap(({ path, errors }) => errors.map((sentence) => `${path}: ${sentence}`));

function warningsOf(json: JsonObject): readonly string[] {
  const warnings: string[] = [];
  const update = parseAppUpdate(json, warnings);
  return [...warnings, ...lostIn(update, applyUpdate("/www", undefined, update), "")];
}

const image = (docker: JsonObject = {}, more: JsonObject = {}) => ({
  container: { docker: { image: "nginx", ...docker }, ...more },
});
const bridged = (...portMappings: JsonObject[]) => image({ network: "BRIDGE" }, { portMappings });
const volume = (hostPath: string, containerPath = "/data") => ({ volumes: [{ hostPath, containerPath }] });
const mapping = {
  containerPort: 0,
  hostPort: 0,
  servicePort: 0,
  protocol: "tcp",
  labels: {},
  networkNames: [],
};
const single = { labels: { MARATHON_SINGLE_INSTANCE_APP: "true" } };
const docker = { image: "nginx", forcePullImage: false, privileged: false, parameters: [] };
const times = { gracePeriodSeconds: 300, intervalSeconds: 60, timeoutSeconds: 20, delaySeconds: 15 };
const check = { ...times, maxConsecutiveFailures: 3, ignoreHttp1xx: false };
const file = { executable: false, cache: false };

describe("what is left out, or said in older words", () => {
  test.each<[JsonObject, keyof AppSpec, unknown]>([
    [{}, "requirePorts", false],
    [{ uris: ["http://h/a.sh"] }, "fetch", [{ ...file, uri: "http://h/a.sh", extract: false }]],
    [{ fetch: [{ uri: "http://h/a.sh" }] }, "fetch", [{ ...file, uri: "http://h/a.sh", extract: true }]],
    [{ healthChecks: [{}] }, "healthChecks", [{ ...check, protocol: "HTTP", path: "/", portIndex: 0 }]],
    [{ healthChecks: [{ port: 80 }] }, "healthChecks", [{ ...check, protocol: "HTTP", path: "/", port: 80 }]],
    [{ healthChecks: [{ protocol: "MESOS_TCP" }] }, "healthChecks", [{ ...check, protocol: "MESOS_TCP" }]],
    [
      { readinessChecks: [{}] },
      "readinessChecks",
      [expect.objectContaining({ preserveLastResponse: false })],
    ],
    [image(), "container", { type: "DOCKER", docker: { ...docker, mapsExposedPorts: false }, volumes: [] }],
    [{ cmd: "", ...image() }, "cmd", undefined],
    [{ cmd: "" }, "cmd", ""],
    [single, "upgradeStrategy", { minimumHealthCapacity: 0, maximumOverCapacity: 0 }],
    [image({ network: "NONE" }), "networks", [{ mode: "container", name: "none" }]],
    [image({ network: "USER" }), "networks", [{ mode: "container" }]],
    [{ ipAddress: { networkName: "a" } }, "networks", [{ mode: "container", name: "a" }]],
    [{ ipAddress: { networkName: "mesos-bridge" } }, "networks", [{ mode: "container/bridge" }]],
    [{ ...image({ network: "BRIDGE" }), networks: [] }, "networks", [{ mode: "container/bridge" }]],
  ])("%j has as its %s", (json, field, value) => expect(specOf(json)[field]).toEqual(value));

  const web = { ...mapping, containerPort: 80 };
  test.each<[string, JsonObject, readonly object[]]>([
    ["a bridge has one port", image({ network: "BRIDGE" }), [{ ...mapping, name: "default" }]],
    ["no network has none", image({ network: "NONE" }), []],
    [
      "but those that are asked for",
      { ...image({ network: "NONE" }), ports: [7] },
      [{ ...mapping, name: "default", servicePort: 7 }],
    ],
    [
      "ports beyond the mappings are mapped too",
      { ...bridged({ containerPort: 80 }), ports: [0, 7] },
      [web, { ...mapping, servicePort: 7 }],
    ],
    [
      "an empty list gives way to that of docker",
      image({ network: "BRIDGE", portMappings: [{ containerPort: 80 }] }, { portMappings: [] }),
      [web],
    ],
    [
      "an empty list of docker gives way",
      image({ network: "BRIDGE", portMappings: [] }, { portMappings: [{ containerPort: 80 }] }),
      [web],
    ],
    [
      "those of an address are not the host's",
      { ipAddress: { discovery: { ports: [{ number: 80, name: "web" }] } } },
      [{ ...web, hostPort: undefined, name: "web" }],
    ],
  ])("mappings: %s", (_, json, mappings) => expect(specOf(json).container?.portMappings).toEqual(mappings));

  test("the oldest container is neither privileged nor pulled anew, and takes docker's modes of volumes", () => {
    const { container } = specOf({ container: { image: "docker:///nginx", options: ["-v", "/a:/b:ro,z"] } });
    expect(container?.docker).toEqual({ ...docker, mapsExposedPorts: true });
    expect(container?.volumes).toEqual([{ hostPath: "/a", containerPath: "/b", mode: "RO" }]);
  });

  test("volumes and parameters stay, but for those that an agent sets itself", () => {
    const parameters = ["name", "hostname"].map((key) => ({ key, value: "x" }));
    const { container } = specOf(image({ parameters }, volume("/srv")));
    expect(container?.docker?.parameters).toEqual([{ key: "hostname", value: "x" }]);
    expect(container?.volumes).toEqual([{ hostPath: "/srv", containerPath: "/data", mode: "RW" }]);
  });

  test("a mapping is shown with its networks only where it names some", () => {
    const { networkNames: _none, ...shown } = mapping;
    expect(specJson(specOf(bridged({}, { networkNames: ["a"] })))["container"]).toMatchObject({
      portMappings: [expect.toSatisfy((one) => !("networkNames" in one)), { ...shown, networkNames: ["a"] }],
    });
  });

  test.each([
    ["2026-01-01T10:00", "2026-01-01T10:00:00.000Z"],
    ["2026-01-01T12:00:00.500000+02:00", "2026-01-01T10:00:00.500Z"],
    ["yesterday", "yesterday"],
  ])("the version %s is %s", (said, meant) => expect(saidVersion(said)).toBe(meant));
});

describe("an update", () => {
  test.each<[JsonObject, JsonObject, object]>([
    [{ args: ["a"] }, { cmd: "b" }, { cmd: "b" }],
    [{ cmd: "a" }, { args: ["b"] }, { args: ["b"] }],
    [{ args: ["a"] }, { mem: 1 }, { args: ["a"] }],
    [{ args: ["a"] }, { args: ["b"] }, { args: ["b"] }],
    [{ args: ["a"] }, { cmd: "b", args: ["c"] }, { cmd: "b", args: ["c"] }],
  ])("of %j by %j runs %j", (before, said, after) => {
    const { cmd, args } = specOf(said, specOf(before));
    expect({ cmd, args }).toEqual(after);
  });

  const named = { portDefinitions: [{ port: 7, name: "web" }] };
  const two = bridged({ containerPort: 80, servicePort: 7 }, { containerPort: 81, servicePort: 8 });
  const first = bridged({ containerPort: 80, servicePort: 7 });
  test.each<[string, JsonObject, JsonObject, readonly string[]]>([
    ["keeps the name of a port that stays", named, { ports: [7, 8] }, ["7 web", "8"]],
    ["keeps all mappings where it says none", two, { mem: 1 }, ["7", "8"]],
    ["takes a mapping out, though the old list repeats it", two, { ...first, ports: [7, 8] }, ["7"]],
    ["adds a port beside the mappings", first, { ...first, ports: [7, 9] }, ["7", "9"]],
    [
      "keeps a port that never was a mapping",
      { ...first, ports: [7, 9] },
      { ...first, ports: [7, 9] },
      ["7", "9"],
    ],
    ["takes definitions beside an empty list", named, { portDefinitions: [{ port: 8 }], ports: [] }, ["8"]],
    ["takes definitions beside the old list", named, { portDefinitions: [{ port: 8 }], ports: [7] }, ["8"]],
    ["takes the list beside empty definitions", named, { portDefinitions: [], ports: [8] }, ["8 default"]],
    ["takes the list beside the old definitions", named, { ...named, ports: [8] }, ["8 default"]],
    ["takes definitions that the list repeats", {}, { ...named, ports: [7] }, ["7 web"]],
  ])("%s", (_, before, said, ports) => {
    const after = portsOf(specOf(said, specOf(before)));
    expect(after.map(({ servicePort, name = "" }) => `${servicePort} ${name}`.trim())).toEqual(ports);
  });

  test("of a label needs no restart", () =>
    expect(needsRestart(specOf({}), specOf({ labels: { a: "b" } }))).toBe(false));
});

describe("what is said in vain", () => {
  const unknown = "is not known and has no effect";
  test.each<[JsonObject, readonly unknown[]]>([
    [{ tasksRunning: 2, versionInfo: { a: 1 }, zzzzzz: false, yyyyyy: [], xxxxxx: null, tty: false }, []],
    [{ zzzzzz: true, yyyyyy: [1] }, [`/zzzzzz ${unknown}`, `/yyyyyy ${unknown}`]],
    [{ fetch: [{ uri: "a", extrct: false }] }, [`/fetch(0)/extrct ${unknown}; did you mean "extract"?`]],
    [{ check: { http: {} } }, [`/check ${unsupported.idleOfApp.check}`]],
    [{ fetch: [{ uri: "a", cache: true }] }, [expect.stringMatching(/^\/fetch\(0\)\/cache has no effect/)]],
    [{ ipAddress: { groups: ["a"] } }, ["/ipAddress/groups has no effect"]],
    [
      image({ parameters: [{ key: "detach", value: "x" }] }),
      [expect.stringContaining("parameters(0) has no effect")],
    ],
    [
      { healthChecks: [{ protocol: "MESOS_TCP" }, { command: "x" }] },
      [expect.stringContaining("(1) has no effect")],
    ],
    [image({}, { portMappings: [{}] }), [expect.stringContaining("has no effect on the host's network")]],
    [image({ network: "NONE" }, { portMappings: [{}] }), [expect.stringContaining("without a network")]],
    [image({ network: "NONE" }), []],
    [
      { ...bridged({ servicePort: 7 }, {}), ports: [8, 0] },
      ["/ports has no effect beside container.portMappings"],
    ],
    [{ ...bridged({ servicePort: 7 }, { servicePort: 8 }), ports: [7, 0, 9] }, []],
  ])("in %j is told", (json, warnings) => expect(warningsOf(json)).toEqual(warnings));

  test("is told a hundred times at most", () => {
    const many = (value: JsonValue) =>
      Object.fromEntries(Array.from({ length: 101 }, (_, at) => [`zz${at}`, value]));
    expect(warningsOf({ env: many(null) })).toHaveLength(100);
    expect(warningsOf({ upgradeStrategy: many(1) })).toHaveLength(100);
  });
});

describe("what cannot be read", () => {
  const [noObject, missing] = ["error.expected.jsobject", "error.path.missing"];
  const size = "error.constraint.size: a field, an operator and at most one value";
  const parameter = (one: JsonValue) => image({ parameters: [one] });
  const discovery = (one: JsonValue) => ({ ipAddress: { discovery: { ports: [one] } } });
  const networks = [{ mode: "host" }];
  test.each<[JsonObject, string]>([
    ...["upgradeStrategy", "unreachableStrategy", "container", "ipAddress"].map(
      (key): [JsonObject, string] => [{ [key]: 1 }, `/${key}: ${noObject}`],
    ),
    ...["fetch", "healthChecks", "readinessChecks", "portDefinitions", "networks"].map(
      (key): [JsonObject, string] => [{ [key]: [1] }, `/${key}(0): ${noObject}`],
    ),
    [{ container: { volumes: [1] } }, `/container/volumes(0): ${noObject}`],
    [{ container: { portMappings: [1] } }, `/container/portMappings(0): ${noObject}`],
    [parameter(1), `/container/docker/parameters(0): ${noObject}`],
    [parameter({ key: "a" }), `/container/docker/parameters(0)/value: ${missing}`],
    [discovery(1), `/ipAddress/discovery/ports(0): ${noObject}`],
    [{ container: { image: 1 } }, "/container/image: error.expected.jsstring"],
    [{ fetch: [{}] }, `/fetch(0)/uri: ${missing}`],
    [{ args: "a" }, "/args: error.expected.jsarray"],
    [{ constraints: "a" }, "/constraints: error.expected.jsarray"],
    [{ constraints: [["a", "UNIQUE"], "b"] }, "/constraints(1): error.expected.jsarray"],
    [{ constraints: [["a"]] }, `/constraints(0): ${size}`],
    [{ constraints: [["a", "IS", "b", "c"]] }, `/constraints(0): ${size}`],
    [{ env: { A: { value: "b" } } }, "/env/A: error.expected.jsstring"],
    [{ env: { A: { secret: "b" } } }, `/env/A: ${unsupported.secretInEnvironment}`],
    [{ tty: true }, `/tty: ${unsupported.ofApp.tty}`],
    [image({}, { appc: { image: "a" } }), `/container/appc: ${unsupported.ofContainer.appc}`],
    [
      image({ pullConfig: { secret: "a" } }),
      `/container/docker/pullConfig: ${unsupported.ofDocker.pullConfig}`,
    ],
    [
      image({}, { volumes: [{ containerPath: "a", secret: "b" }] }),
      `/container/volumes(0)/secret: ${unsupported.ofVolume.secret}`,
    ],
    [image({}, { volumes: [{ containerPath: "a" }] }), "/container/volumes(0)/hostPath: undefined"],
    [{ version: "a", cmd: "b" }, "/: The 'version' field may only be combined with the 'id' field."],
    [{ ipAddress: {}, portDefinitions: [{}] }, "/: cannot specify both an IP address and port"],
    [{ ipAddress: {}, networks }, "/: must not specify both networks and ipAddress"],
    [
      { ...image({ network: "HOST" }), networks },
      "/: must not specify both container.docker.network and networks",
    ],
    [
      { ...image(), ...discovery({ name: "a" }) },
      "/ipAddress: ipAddress/discovery is not allowed for Docker containers",
    ],
    [{ ports: [7], portDefinitions: [{ port: 8 }] }, "/: cannot specify both ports and port definitions"],
  ])("in %j is refused with its path", (json, refusal) =>
    expect(refusalsOf(() => specOf(json))).toEqual([refusal]),
  );

  const nested = (depth: number): JsonObject => ({ id: "g", groups: depth === 0 ? [] : [nested(depth - 1)] });
  const crowd = (apps: number) => ({ groups: [{ id: "g", apps: Array(apps).fill(1) }] });
  test.each<[string, JsonValue, readonly unknown[]]>([
    ["nothing", null, [`/: ${noObject}`]],
    ["pods", { pods: [{ id: "a" }] }, ["/pods: pods are not supported: write each container as an app"]],
    ["32 levels", nested(32), []],
    ["33 levels", nested(33), [expect.stringContaining("nested more than 32 deep")]],
    ["5001 parts", crowd(4_999), ["/: got 5001, expected 5000 or less: apps and groups in one request"]],
  ])("a group of %s", (_, json, refusals) =>
    expect(refusalsOf(() => parseGroupUpdate(json, []))).toEqual(refusals),
  );

  test.each([0, 5_000])("%i apps may come at once", (apps) =>
    expect(refusalsOf(() => refuseCrowd(apps))).toEqual([]),
  );

  test("a list may have 50,000 entries", () => {
    expect(new JsonReader().array(() => 1)(Array(50_000).fill(1), "/a")).toHaveLength(50_000);
  });
});

describe("the rules of an app", () => {
  const named = (name: string) => ({ mode: "container", name });
  const noPort = (port: number) => `got ${port}, expected between 0 and 65535`;
  const ready = (more: JsonObject) => ({ cmd: "x", readinessChecks: [{ portName: "default", ...more }] });
  const noIndex = expect.stringContaining("/healthChecks(0): Health check port indices");
  test.each<[JsonObject, readonly unknown[]]>([
    [{ cmd: "x", ...single }, []],
    [{ cmd: "x", ...single, instances: 2 }, ["/: Single instance app may only have one instance"]],
    [
      { cmd: "x", ...single, upgradeStrategy: { maximumOverCapacity: 0 } },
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
    [{ cmd: "x", dependencies: ["/a/B"] }, [`/dependencies(0): ${notAnId}`]],
    [{ cmd: "x", uris: ["https://h/a", "/srv/a"] }, []],
    [{ cmd: "x", uris: ["", "a b"] }, [0, 1].map((at) => `/fetch(${at})/uri: URI has invalid syntax.`)],
    [
      { cmd: "x", uris: ["s3://h/a"] },
      ["/fetch(0)/uri: agents fetch http, https and file, not s3: fetch it in cmd"],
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
    [{ cmd: "x", container: volume("/a") }, [`/container/volumes: a volume ${unsupported.needsImage}`]],
    [image({}, { type: "MESOS", ...volume("/a/../b") }), []],
    [image({}, volume("a")), []],
    [image({}, volume("../a")), [expect.stringContaining('hostPath: must not contain ".."')]],
    [image({}, volume("/a", "")), ["/container/volumes(0)/containerPath: must not be empty"]],
    [image({ image: "" }), ["/container/docker/image: must not be empty"]],
    [image({ image: "nginx:" }), [expect.stringContaining('has nothing after its ":"')]],
    [
      { cmd: "x", networks: [named("a"), named("b")] },
      [`/networks: a network of the app's own ${unsupported.needsImage}`],
    ],
    [
      { ...image(), networks: [named("a"), named("b")] },
      [expect.stringContaining("/: may only specify a single")],
    ],
    [
      { cmd: "x", networks: [{ mode: "host", name: "a" }] },
      ["/networks: Host networks may not have names or labels"],
    ],
  ])("%j", (json, wrong) => expect(wrongIn(specOf(json))).toEqual(wrong));

  test("beyond 16 KB its definitions may weigh 256 MB in all", () => {
    const weighing = (bytes: number, instances: number): AppSpec => {
      const app = specOf({ cmd: "", instances });
      return { ...app, cmd: "x".repeat(bytes - JSON.stringify(app).length) };
    };
    expect(wrongIn(weighing(16_384, 1_000_000))).toEqual([]);
    expect(wrongIn(weighing(16_385, 16_383))).toEqual([]);
    expect(wrongIn(weighing(16_385, 16_384))).toEqual([
      expect.stringContaining("got 16384, expected 16383 or less"),
    ]);
  });

  test("its bounds are those of Java's numbers, of timers, of exact thousandths and of Linux", () => {
    expect(bounds).toMatchObject({
      max32Bits: 2_147_483_647,
      maxWaitSeconds: 2_147_483,
      maxAmount: 9_007_199_254_740,
      maxArgumentBytes: 131_071,
    });
  });

  test("its id has 218 characters at most, and no part of it is passed over", () => {
    expect(idErrors(`/${"a".repeat(217)}`)).toEqual([]);
    expect(idErrors(`/${"a".repeat(218)}`)).toEqual(["must not be longer than 218 characters"]);
    expect(idErrors("/a/B")).toEqual([notAnId]);
  });

  test("a task's id without a uuid is all of it the app", () =>
    expect(appOfInstance("a_web")).toBe("/a/web"));
});
