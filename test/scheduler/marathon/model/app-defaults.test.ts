import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import type { AppSpec } from "../../../../src/scheduler/marathon/model/app.ts";
import { specJson } from "../../../../src/scheduler/marathon/model/app-json.ts";
import { normalizeVersion } from "../../../../src/scheduler/marathon/model/parse/normalize-version.ts";
import { bridged, docker, image, singleInstance, specOf, volume } from "../support/definition-fixtures.ts";

const mapping = {
  containerPort: 0,
  hostPort: 0,
  servicePort: 0,
  protocol: "tcp",
  labels: {},
  networkNames: [],
};
const times = { gracePeriodSeconds: 300, intervalSeconds: 60, timeoutSeconds: 20, delaySeconds: 15 };
const check = { ...times, maxConsecutiveFailures: 3, ignoreHttp1xx: false };
const file = { executable: false, cache: false };

describe("defaults and legacy syntax in an app definition", () => {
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
    [singleInstance, "upgradeStrategy", { minimumHealthCapacity: 0, maximumOverCapacity: 0 }],
    [image({ network: "NONE" }), "networks", [{ mode: "container", name: "none" }]],
    [image({ network: "USER" }), "networks", [{ mode: "container" }]],
    [{ ipAddress: { networkName: "a" } }, "networks", [{ mode: "container", name: "a" }]],
    [{ ipAddress: { networkName: "mesos-bridge" } }, "networks", [{ mode: "container/bridge" }]],
    [{ ...image({ network: "BRIDGE" }), networks: [] }, "networks", [{ mode: "container/bridge" }]],
  ])("the definition %j gets a default or converted value for %s", (json, field, value) =>
    expect(specOf(json)[field]).toEqual(value),
  );

  const web = { ...mapping, containerPort: 80 };
  test.each<[string, JsonObject, readonly object[]]>([
    [
      "a BRIDGE network gets one default mapping",
      image({ network: "BRIDGE" }),
      [{ ...mapping, name: "default" }],
    ],
    ["the NONE network gets no mappings", image({ network: "NONE" }), []],
    [
      "the NONE network gets mappings for explicitly listed ports",
      { ...image({ network: "NONE" }), ports: [7] },
      [{ ...mapping, name: "default", servicePort: 7 }],
    ],
    [
      "ports beyond the mappings are mapped too",
      { ...bridged({ containerPort: 80 }), ports: [0, 7] },
      [web, { ...mapping, servicePort: 7 }],
    ],
    [
      "an empty container list falls back to the docker list",
      image({ network: "BRIDGE", portMappings: [{ containerPort: 80 }] }, { portMappings: [] }),
      [web],
    ],
    [
      "an empty docker list falls back to the container list",
      image({ network: "BRIDGE", portMappings: [] }, { portMappings: [{ containerPort: 80 }] }),
      [web],
    ],
    [
      "the discovery ports of ipAddress get no host port",
      { ipAddress: { discovery: { ports: [{ number: 80, name: "web" }] } } },
      [{ ...web, hostPort: undefined, name: "web" }],
    ],
  ])(
    "port mappings are derived from an app's network mode and legacy port fields (case: %s)",
    (_, json, mappings) => expect(specOf(json).container?.portMappings).toEqual(mappings),
  );

  test("a legacy container is neither privileged nor force-pulled, and accepts Docker's volume modes", () => {
    const { container } = specOf({ container: { image: "docker:///nginx", options: ["-v", "/a:/b:ro,z"] } });
    expect(container?.docker).toEqual({ ...docker, mapsExposedPorts: true });
    expect(container?.volumes).toEqual([{ hostPath: "/a", containerPath: "/b", mode: "RO" }]);
  });

  test("volumes and Docker parameters are kept, except parameters that the agent sets itself", () => {
    const parameters = ["name", "hostname"].map((key) => ({ key, value: "x" }));
    const { container } = specOf(image({ parameters }, volume("/srv")));
    expect(container?.docker?.parameters).toEqual([{ key: "hostname", value: "x" }]);
    expect(container?.volumes).toEqual([{ hostPath: "/srv", containerPath: "/data", mode: "RW" }]);
  });

  test("a port mapping's JSON has networkNames only if it names some", () => {
    const { networkNames: _none, ...shown } = mapping;
    expect(specJson(specOf(bridged({}, { networkNames: ["a"] })))["container"]).toMatchObject({
      portMappings: [expect.toSatisfy((one) => !("networkNames" in one)), { ...shown, networkNames: ["a"] }],
    });
  });

  test.each([
    ["2026-01-01T10:00", "2026-01-01T10:00:00.000Z"],
    ["2026-01-01T12:00:00.500000+02:00", "2026-01-01T10:00:00.500Z"],
    ["yesterday", "yesterday"],
  ])("the version %s is normalized to %s", (said, meant) => expect(normalizeVersion(said)).toBe(meant));
});
