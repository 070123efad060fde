import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { taskEnvironmentOf } from "../../../../../src/scheduler/marathon/core/placement/task-environment.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import { bridged, plainApp, withPorts } from "../../support/core-fixtures.ts";
import { validatedApp } from "../../support/validated-app.ts";

describe("a task's environment", () => {
  const on = (hostPorts: readonly (number | null)[]) => ({ id: "a.1", host: "h1", hostPorts }) as Instance;
  const portsIn = (env: object) =>
    Object.fromEntries(Object.entries(env).filter(([key]) => /^PORT/.test(key)));

  test("has Marathon's variables for the task and its app, and the app's own env overrides them", () => {
    const app = { ...plainApp, cpus: 0.5, mem: 64, disk: 3, gpus: 2, env: { HOST: "mine" } };
    expect(taskEnvironmentOf(app, on([]))).toEqual({
      HOST: "mine",
      MESOS_TASK_ID: "a.1",
      MARATHON_APP_ID: "/a",
      MARATHON_APP_VERSION: plainApp.version,
      MARATHON_APP_RESOURCE_CPUS: "0.5",
      MARATHON_APP_RESOURCE_MEM: "64.0",
      MARATHON_APP_RESOURCE_DISK: "3.0",
      MARATHON_APP_RESOURCE_GPUS: "2",
      MARATHON_APP_LABELS: "",
    });
  });

  test("has the labels whose value and variable name are shorter than 512 characters", () => {
    const room = 511 - "MARATHON_APP_LABEL_".length;
    const [fits, over] = ["K".repeat(room), "K".repeat(room + 1)];
    const labels = { "a-.b": "x".repeat(511), long: "x".repeat(512), [fits]: "1", [over]: "2" };
    expect(taskEnvironmentOf({ ...plainApp, labels }, on([]))).toMatchObject({
      MARATHON_APP_LABELS: `A_B ${fits}`,
      MARATHON_APP_LABEL_A_B: labels["a-.b"],
    });
  });

  test("has no HOST and PORT variables on a group network, so that the image's own apply", () => {
    const env = taskEnvironmentOf({ ...withPorts([0]), groupNetwork: true }, on([5]));
    expect(Object.keys(env).filter((name) => /^(?:HOST|PORT)/.test(name))).toEqual([]);
    expect(env).toHaveProperty("MESOS_TASK_ID");
  });

  test("replaces each special character in a label's name, and keeps the app's own PORT", () => {
    const app = { ...withPorts([0]), labels: { "a.b-c_1": "x" }, env: { PORT: "80" } };
    expect(taskEnvironmentOf(app, on([5]))).toMatchObject({
      MARATHON_APP_LABEL_A_B_C_1: "x",
      PORT: "80",
      PORT0: "5",
    });
  });

  test("names each host port by index, by container port and by name", () => {
    const app = bridged(
      [
        { containerPort: 80, hostPort: 0, name: "web-ui" },
        { containerPort: 0, hostPort: 0, servicePort: 9000 },
        { containerPort: 53 },
      ],
      "container",
    );
    expect(portsIn(taskEnvironmentOf(app, on([31000, 31001, null])))).toEqual({
      PORT: "31000",
      PORTS: "31000,31001,53",
      PORT0: "31000",
      PORT1: "31001",
      PORT2: "53",
      PORT_80: "31000",
      PORT_9000: "31001",
      PORT_53: "53",
      "PORT_WEB-UI": "31000",
      PORT_WEB_UI: "31000",
    });
    expect(portsIn(taskEnvironmentOf(withPorts([0]), on([5])))).toEqual({
      PORT: "5",
      PORTS: "5",
      PORT0: "5",
    });
  });
});

describe("a task's label and port variables", () => {
  const environment = (json: JsonObject, hostPorts: number[] = []) =>
    taskEnvironmentOf(validatedApp({ cmd: "x", ...json }), {
      id: "i",
      host: "h",
      hostPorts,
    } as unknown as Instance);

  test("lists only labels whose variable name and value are shorter than 512 characters", () => {
    const [fits, tooLong] = ["K".repeat(492), "L".repeat(493)];
    const labels = { [fits]: "", [tooLong]: "", a: "x".repeat(511), b: "x".repeat(512) };
    expect(environment({ labels }).MARATHON_APP_LABELS).toBe(`${fits} A`);
  });

  test("has a PORT_ variable for each port, named after its container port or else its service port", () => {
    const portMappings: JsonObject[] = [
      { containerPort: 80, servicePort: 10_080 },
      { containerPort: 0, servicePort: 10_081 },
      { containerPort: 0 },
    ];
    const found = environment(
      { container: { docker: { image: "i", network: "BRIDGE", portMappings } } },
      [1, 2, 3],
    );
    expect(Object.entries(found).filter(([name]) => name.startsWith("PORT_"))).toEqual([
      ["PORT_80", "1"],
      ["PORT_10081", "2"],
    ]);
  });
});
