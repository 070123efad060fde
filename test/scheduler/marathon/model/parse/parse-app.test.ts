import { isDeepStrictEqual } from "node:util";
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../../../src/base/data/json.ts";
import { ApiError } from "../../../../../src/scheduler/marathon/model/api-error.ts";
import type { AppDefinition } from "../../../../../src/scheduler/marathon/model/app.ts";
import { appJson } from "../../../../../src/scheduler/marathon/model/app-json.ts";
import { applyUpdate } from "../../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { absoluteId } from "../../../../../src/scheduler/marathon/model/path-id.ts";
import { validateApp } from "../../../../../src/scheduler/marathon/model/validate/validate-app.ts";

const version = "2026-01-01T00:00:00.000Z";

/** Builds a new app, as a POST does. */
function parse(json: JsonValue): AppDefinition {
  const said = parseAppUpdate(json, []);
  const spec = applyUpdate(absoluteId(said.id ?? ""), undefined, said);
  validateApp(spec);
  return { ...spec, version, lastScalingAt: version, lastConfigChangeAt: version };
}

describe("parsing the app formats that clients post", () => {
  test("a legacy container gets a bridge network and EXPOSEd ports, and numbers may be strings", () => {
    const app = parse({
      id: "www",
      cpus: ".25",
      mem: 64,
      instances: 4,
      ports: [0],
      uris: [],
      container: { image: "docker:///provision/hello" },
    });
    expect(app).toMatchObject({
      id: "/www",
      cpus: 0.25,
      mem: 64,
      instances: 4,
      networks: [{ mode: "container/bridge" }],
      portDefinitions: [],
      container: {
        type: "DOCKER",
        docker: { image: "provision/hello", mapsExposedPorts: true },
        portMappings: [{ containerPort: 0, hostPort: 0, servicePort: 0 }],
      },
    });
  });

  test("BRIDGE and portMappings inside container.docker move to their current fields", () => {
    const app = parse({
      id: "hello-docker",
      cpus: 0.1,
      mem: 64.0,
      instances: 1,
      container: {
        type: "DOCKER",
        docker: {
          image: "provision/hello",
          network: "BRIDGE",
          portMappings: [{ containerPort: 3000, hostPort: 0, servicePort: 9000, protocol: "tcp" }],
        },
      },
    });
    expect(app).toMatchObject({
      networks: [{ mode: "container/bridge" }],
      container: { portMappings: [{ containerPort: 3000, hostPort: 0, servicePort: 9000 }] },
    });
  });

  test("a command app keeps its uris, env and constraint, and gets a default port", () => {
    const app = parse({
      id: "play",
      cmd: "exec ./serve --port $PORT",
      uris: ["http://files.local/serve.tar.gz"],
      env: { SECRET: "x" },
      mem: 32,
      cpus: 0.1,
      instances: 2,
      constraints: [["hostname", "UNIQUE"]],
    });
    expect(app).toMatchObject({
      fetch: [{ uri: "http://files.local/serve.tar.gz", extract: true }],
      env: { SECRET: "x" },
      constraints: [{ field: "hostname", operator: "UNIQUE" }],
      portDefinitions: [{ port: 0, name: "default" }],
      networks: [{ mode: "host" }],
    });
  });

  test.each<[string, JsonObject, object]>([
    [
      "the options of the oldest container format",
      { container: { image: "docker:///i:1", options: ["-v", "/a:/b:ro", "-e", "K=V", "--dns=10.0.0.1"] } },
      {
        env: { K: "V" },
        container: {
          volumes: [{ hostPath: "/a", containerPath: "/b", mode: "RO" }],
          docker: { image: "i:1", parameters: [{ key: "dns", value: "10.0.0.1" }] },
        },
      },
    ],
    [
      "a registry in the image's URL",
      { container: { image: "docker://registry.local:5000/team/img" } },
      { container: { docker: { image: "registry.local:5000/team/img" } } },
    ],
    [
      "the legacy Docker executor",
      { executor: "/var/lib/mesos/executors/docker", cmd: "team/img run it" },
      {
        executor: "",
        args: ["run", "it"],
        container: { docker: { image: "team/img", mapsExposedPorts: true } },
      },
    ],
    [
      "a single constraint as a flat list",
      { cmd: "x", constraints: ["hostname", "UNIQUE", ""] },
      { constraints: [{ field: "hostname", operator: "UNIQUE" }] },
    ],
    [
      "a flat constraint whose value has a colon",
      { cmd: "x", constraints: ["zone", "LIKE", "a:b"] },
      { constraints: [{ field: "zone", operator: "LIKE", value: "a:b" }] },
    ],
    [
      "a constraint as one colon-separated string",
      { cmd: "x", constraints: ["rack:LIKE:r[12]"] },
      { constraints: [{ field: "rack", operator: "LIKE", value: "r[12]" }] },
    ],
    [
      "service ports",
      { cmd: "x", ports: [8080, 0] },
      { portDefinitions: [{ port: 8080, name: "default" }, { port: 0 }] },
    ],
    ["no ports", { cmd: "x", ports: [] }, { portDefinitions: [] }],
    [
      "a HOST network",
      { container: { type: "DOCKER", docker: { image: "i", network: "HOST" } } },
      { networks: [{ mode: "host" }] },
    ],
    [
      "the current networks format",
      {
        networks: [{ mode: "container/bridge" }],
        container: { type: "DOCKER", docker: { image: "i" }, portMappings: [{ containerPort: 80 }] },
      },
      { container: { portMappings: [{ containerPort: 80, hostPort: 0, servicePort: 0 }] } },
    ],
  ])("a posted app is converted to the current definition format (case: %s)", (_name, json, expected) => {
    expect(parse({ id: "a", ...json })).toMatchObject(expected);
  });

  test("an app's JSON can be posted again and gives the same app", () => {
    const posted: JsonObject[] = [
      { id: "a", container: { image: "docker:///i" }, ports: [0, 0] },
      { id: "b", cmd: "x", ports: [1, 2], uris: ["http://h/a.tgz"], healthChecks: [{ protocol: "HTTP" }] },
      { id: "c", args: ["x"], container: { type: "DOCKER", docker: { image: "i", network: "BRIDGE" } } },
      { id: "d", cmd: "x", constraints: [["a", "LIKE", "b"]], unreachableStrategy: "disabled" },
    ];
    for (const json of posted) {
      const app = parse(json);
      const { version: _version, ...shown } = appJson(app);
      expect(parse(shown)).toEqual(app);
    }
  });

  test("every field that an app can set appears in its JSON", () => {
    const said = {
      id: "/e",
      cmd: "x",
      user: "u",
      env: { A: "1" },
      instances: 3,
      cpus: 0.5,
      mem: 64,
      disk: 1,
      gpus: 1,
      constraints: [["rack", "MAX_PER", "2"]],
      fetch: [{ uri: "http://h/f", extract: false, executable: true, cache: true, destPath: "f" }],
      requirePorts: true,
      portDefinitions: [{ port: 31_000, protocol: "udp", name: "n", labels: { l: "1" } }],
      healthChecks: [
        {
          protocol: "COMMAND",
          command: { value: "t" },
          gracePeriodSeconds: 1,
          intervalSeconds: 2,
          timeoutSeconds: 3,
          maxConsecutiveFailures: 4,
          delaySeconds: 5,
        },
      ],
      readinessChecks: [
        {
          name: "r",
          protocol: "HTTPS",
          path: "/r",
          portName: "n",
          intervalSeconds: 2,
          timeoutSeconds: 1,
          httpStatusCodesForReady: [204],
          preserveLastResponse: true,
        },
      ],
      upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0.2 },
      labels: { a: "b" },
      acceptedResourceRoles: ["*"],
      backoffSeconds: 2,
      backoffFactor: 1.5,
      maxLaunchDelaySeconds: 60,
      dependencies: ["/b"],
      killSelection: "OLDEST_FIRST",
      unreachableStrategy: { inactiveAfterSeconds: 1, expungeAfterSeconds: 2 },
      taskKillGracePeriodSeconds: 9,
      role: "web",
    };
    expect(appJson(parse(said))).toMatchObject(said);
    // Add any new app field above. Networks and containers have their own tests.
    const [all, silent] = [parse(said), parse({ id: "/f", cmd: "y" })];
    const unsaid = Object.entries(all).filter(([name, value]) =>
      isDeepStrictEqual(value, Reflect.get(silent, name)),
    );
    expect(unsaid.map(([name]) => name)).toEqual([
      "executor",
      "networks",
      "container",
      "version",
      "lastScalingAt",
      "lastConfigChangeAt",
    ]);
  });
});

test("an update's ports set the service ports of the port mappings", () => {
  const before = parse({
    id: "a",
    container: {
      type: "DOCKER",
      docker: { image: "i", network: "BRIDGE", portMappings: [{ containerPort: 80 }] },
    },
  });
  const after = applyUpdate("/a", before, parseAppUpdate({ ports: [9000, 0] }, []));
  expect(after.container?.portMappings).toMatchObject([
    { containerPort: 80, servicePort: 9000 },
    { containerPort: 0, servicePort: 0 },
  ]);
});

test("an app without ports gets a default port when its network mode changes", () => {
  const moves: readonly JsonObject[] = [
    { container: { type: "DOCKER", docker: { image: "i", network: "BRIDGE" } } },
    { container: { type: "DOCKER", docker: { image: "i", network: "HOST" } } },
    { networks: [{ mode: "container", name: "lan" }] },
    { networks: [{ mode: "host" }] },
  ];
  let app = parse({ id: "a", cmd: "x", portDefinitions: [] });
  const counts = moves.map((move) => {
    app = { ...app, ...applyUpdate("/a", app, parseAppUpdate(move, [])) };
    return [app.portDefinitions.length, app.container?.portMappings?.length];
  });
  expect(counts).toEqual([
    [0, 1],
    [1, undefined],
    [0, 1],
    [1, undefined],
  ]);
});

describe("an app's defaults", () => {
  test("match upstream Marathon's", () => {
    expect(appJson(parse({ id: "/a", cmd: "x" }))).toMatchInlineSnapshot(`
      {
        "backoffFactor": 1.15,
        "backoffSeconds": 1,
        "cmd": "x",
        "constraints": [],
        "cpus": 1,
        "dependencies": [],
        "disk": 0,
        "env": {},
        "executor": "",
        "fetch": [],
        "gpus": 0,
        "healthChecks": [],
        "id": "/a",
        "instances": 1,
        "killSelection": "YOUNGEST_FIRST",
        "labels": {},
        "maxLaunchDelaySeconds": 300,
        "mem": 128,
        "networks": [
          {
            "mode": "host",
          },
        ],
        "portDefinitions": [
          {
            "labels": {},
            "name": "default",
            "port": 0,
            "protocol": "tcp",
          },
        ],
        "ports": [
          0,
        ],
        "readinessChecks": [],
        "requirePorts": false,
        "unreachableStrategy": {
          "expungeAfterSeconds": 0,
          "inactiveAfterSeconds": 0,
        },
        "upgradeStrategy": {
          "maximumOverCapacity": 1,
          "minimumHealthCapacity": 1,
        },
        "uris": [],
        "version": "2026-01-01T00:00:00.000Z",
        "versionInfo": {
          "lastConfigChangeAt": "2026-01-01T00:00:00.000Z",
          "lastScalingAt": "2026-01-01T00:00:00.000Z",
        },
      }
    `);
  });
});

const rejectionOf = (json: JsonValue): { status: number; details: unknown } => {
  try {
    parse(json);
  } catch (error) {
    if (error instanceof ApiError) return { status: error.status, details: error.body["details"] };
    throw error;
  }
  return { status: 0, details: "accepted" };
};

describe("an invalid app is rejected with upstream Marathon's message", () => {
  test.each<[JsonValue, number, string, string]>([
    [[], 400, "/", "error.expected.jsobject"],
    [{ id: "a", cmd: "x", instances: "many" }, 400, "/instances", "error.expected.jsnumber"],
    [{ id: "a", cmd: "x", instances: 1.5 }, 400, "/instances", "error.expected.int"],
    [{ id: "a", cmd: 1 }, 400, "/cmd", "error.expected.jsstring"],
    [{ id: "a", cmd: "x", env: [] }, 400, "/env", "error.expected.jsobject"],
    [
      { id: "a", cmd: "x", healthChecks: [{ protocol: "SMTP" }] },
      400,
      "/healthChecks(0)/protocol",
      "error.unknown.enum.literal: one of HTTP, HTTPS, TCP, COMMAND, MESOS_HTTP, MESOS_HTTPS, MESOS_TCP",
    ],
    [
      { id: "a", cmd: "x", constraints: [["h", "NEAR"]] },
      400,
      "/constraints(0)(1)",
      "error.unknown.enum.literal: one of UNIQUE, CLUSTER, GROUP_BY, LIKE, UNLIKE, MAX_PER, IS",
    ],
    [
      { id: "a", container: { type: "DOCKER", docker: {} } },
      400,
      "/container/docker/image",
      "error.path.missing",
    ],
    [
      { id: "a" },
      422,
      "/",
      "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
    ],
    [
      { id: "a", cmd: "x", args: ["y"] },
      422,
      "/",
      "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
    ],
    [{ id: "/", cmd: "x" }, 422, "/id", "must not be root"],
    [
      { id: "A", cmd: "x" },
      422,
      "/id",
      'may contain only lowercase letters, digits, "-" and ".", as in /shop/web-1: must fully match regular expression \'^(([a-z0-9]|[a-z0-9][a-z0-9\\-]*[a-z0-9])\\.)*([a-z0-9]|[a-z0-9][a-z0-9\\-]*[a-z0-9])|(\\.|\\.\\.)$\'',
    ],
    [
      { id: "a/restart", cmd: "x" },
      422,
      "/id",
      "must not end with any of the reserved identifiers: restart, tasks, versions",
    ],
    [{ id: "a", cmd: "x", instances: -1 }, 422, "/instances", "got -1, expected 0 or more"],
    [{ id: "a", cmd: "x", cpus: -1 }, 422, "/cpus", "got -1, expected 0 or more"],
    [{ id: "a", cmd: "x", ports: [1, 1] }, 422, "/", "ports must be unique"],
    [
      { id: "a", cmd: "x", portDefinitions: [{ name: "n" }, { name: "n" }] },
      422,
      "/portDefinitions",
      "Port names must be unique.",
    ],
    [
      { id: "a", cmd: "x", portDefinitions: [], healthChecks: [{ protocol: "MESOS_HTTP" }] },
      422,
      "/healthChecks(0)",
      "Health check port indices must address an element of the ports array or container port mappings.",
    ],
    [
      { id: "a", cmd: "x", healthChecks: [{ protocol: "HTTP", portIndex: 1 }] },
      422,
      "/healthChecks(0)",
      "Health check port indices must address an element of the ports array or container port mappings.",
    ],
    [
      {
        id: "a",
        cmd: "x",
        healthChecks: [{ protocol: "MESOS_HTTP" }, { protocol: "MESOS_TCP" }],
      },
      422,
      "/",
      "AppDefinition can contain at most one Mesos health check",
    ],
    [
      { id: "a", cmd: "x", readinessChecks: [{ portName: "nope" }] },
      422,
      "/readinessChecks(0)/portName",
      "No port definition reference for portName nope",
    ],
    [
      {
        id: "a",
        cmd: "x",
        readinessChecks: [{ portName: "default", intervalSeconds: 5, timeoutSeconds: 5 }],
      },
      422,
      "/readinessChecks(0)/timeoutSeconds",
      "got 5, expected less than 5",
    ],
    [
      { id: "a", cmd: "x", constraints: [["h", "MAX_PER", "x"]] },
      422,
      "/constraints(0)",
      "Value was not specified or is not a number",
    ],
    [
      { id: "a", cmd: "x", constraints: [["h", "LIKE", "("]] },
      422,
      "/constraints(0)",
      "'(' is not a valid regular expression",
    ],
    [
      { id: "a", cmd: "x", upgradeStrategy: { minimumHealthCapacity: 2 } },
      422,
      "/upgradeStrategy/minimumHealthCapacity",
      "got 2, expected between 0.0 and 1.0",
    ],
    [{ id: "a", cmd: "" }, 422, "/cmd", "must not be an empty string"],
    [{ id: "a", cmd: " \n" }, 422, "/cmd", "must not be an empty string"],
    [
      { id: "a", cmd: "x", healthChecks: [{ protocol: "COMMAND", command: { value: " " } }] },
      422,
      "/healthChecks(0)",
      "COMMAND health checks need a command",
    ],
  ])("the definition %j is rejected", (json, status, path, error) => {
    const found = rejectionOf(json);
    expect(found.status).toBe(status);
    expect(found.details).toContainEqual({ path, errors: [error] });
  });
});

test("hundreds of thousands of unknown keys cause only a hundred warnings", () => {
  const unknown = Object.fromEntries(Array.from({ length: 300_000 }, (_, index) => [`key${index}`, 1]));
  const warnings: string[] = [];
  parseAppUpdate({ id: "/a", ...unknown }, warnings);
  expect(warnings).toHaveLength(100);
});

test.each([
  ["labels", Object.fromEntries(Array.from({ length: 50_001 }, (_, index) => [`l${index}`, ""]))],
  ["args", Array.from({ length: 50_001 }, () => "a")],
])("more than 50,000 %s are rejected before they are parsed", (field, value) => {
  expect(() => parseAppUpdate({ id: "a", [field]: value }, [])).toThrow(
    expect.objectContaining({
      body: {
        message: "Object is not valid",
        details: [{ path: `/${field}`, errors: ["has more than 50000 entries"] }],
      },
    }),
  );
});
