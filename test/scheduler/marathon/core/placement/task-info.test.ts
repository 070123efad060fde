import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { World } from "../../support/world.ts";

/** Launches the app on an agent whose ports start at 31000, and returns the task. */
function launched(app: JsonObject) {
  const world = new World();
  world.create({ id: "/shop/www", ...app });
  world.offer({ a1: { ports: "31000-31001" } });
  const [task] = world.launches();
  if (task === undefined) throw new Error("nothing was launched");
  return task;
}

const image = { type: "DOCKER", docker: { image: "nginx" } };
const mapped = { ...image, portMappings: [{ containerPort: 80, hostPort: 31000, name: "http" }] };
const bridged = { container: mapped, networks: [{ mode: "container/bridge" }] };

test.each<[string, JsonObject, object]>([
  ["a command", { cmd: "serve" }, { name: "www.shop", command: { shell: true, value: "serve" } }],
  [
    "a program",
    { args: ["serve", "x"] },
    { command: { shell: false, value: "serve", arguments: ["serve", "x"] } },
  ],
  [
    "arguments for an image",
    { args: ["x"], container: image },
    { command: { shell: false, arguments: ["x"] } },
  ],
  [
    "limits",
    { cmd: "serve", resourceLimits: { cpus: 2, mem: "unlimited" } },
    {
      limits: { cpus: { value: 2 }, mem: { value: Number.MAX_VALUE } },
      labels: {
        labels: [
          { key: "provision.oom-order", value: "true" },
          { key: "provision.confirm-running", value: "true" },
        ],
      },
    },
  ],
  [
    "a health check without a shell",
    { cmd: "serve", healthChecks: [{ command: { args: ["check", "a b"] } }] },
    { health_check: { command: { shell: false, value: "check", arguments: ["check", "a b"] } } },
  ],
  [
    "a health check without a shell in an image",
    { container: image, healthChecks: [{ command: { args: ["check", "a b"] } }] },
    { health_check: { command: { shell: false, value: "check", arguments: ["a b"] } } },
  ],
  ["the image's default command", { container: image }, { command: { shell: false } }],
  [
    "an image on the host's network",
    { container: image },
    { container: { docker: { network: "HOST", port_mappings: [] } } },
  ],
  [
    "an image on a bridge network",
    bridged,
    {
      container: {
        docker: {
          network: "BRIDGE",
          port_mappings: [{ host_port: 31000, container_port: 80, protocol: "tcp" }],
        },
      },
    },
  ],
  [
    "an image on a named network",
    { container: mapped, networks: [{ mode: "container", name: "inner" }] },
    { container: { docker: { network: "USER" }, network_infos: [{ name: "inner" }] } },
  ],
  [
    "a kill grace period",
    { cmd: "x", taskKillGracePeriodSeconds: 2 },
    { kill_policy: { grace_period: { nanoseconds: 2e9 } } },
  ],
])("the Mesos task carries the settings of an app with %s", (_what, app, task) => {
  expect(launched(app)).toMatchObject(task);
});

const onHost = { cmd: "x", portDefinitions: [{ port: 31001 }], requirePorts: true };
test.each<[string, JsonObject, JsonObject, object]>([
  ["a command", onHost, { protocol: "COMMAND", command: { value: "look" } }, { command: { value: "look" } }],
  ["the port on the host", onHost, { protocol: "MESOS_TCP" }, { type: "TCP", tcp: { port: 31001 } }],
  ["the container port", bridged, { protocol: "MESOS_TCP", portIndex: 0 }, { tcp: { port: 80 } }],
  ["an explicitly configured port", bridged, { protocol: "MESOS_TCP", port: 81 }, { tcp: { port: 81 } }],
  [
    "a page",
    bridged,
    { protocol: "MESOS_HTTP", path: "/ok" },
    { http: { scheme: "http", port: 80, path: "/ok" } },
  ],
  [
    "a path over HTTPS",
    bridged,
    { protocol: "MESOS_HTTPS" },
    { http: { scheme: "https", port: 80, path: "/" } },
  ],
])("the task's agent-run health check targets %s", (_what, app, check, wanted) => {
  expect(launched({ ...app, healthChecks: [check] }).health_check).toMatchObject(wanted);
});

test("a health check that Marathon runs itself is not passed to the agent", () => {
  expect(launched({ ...onHost, healthChecks: [{ protocol: "HTTP" }] }).health_check).toBeUndefined();
});

test("a port's discovery info gives its network scope: host or container", () => {
  const portMappings: readonly JsonObject[] = [{ containerPort: 80, hostPort: 0 }, { containerPort: 81 }];
  const networks = [{ mode: "container", name: "inner" }];
  const { discovery } = launched({ container: { ...image, portMappings }, networks });
  const scoped = (scope: string) => ({ labels: { labels: [{ key: "network-scope", value: scope }] } });
  expect(discovery?.ports?.ports).toMatchObject([scoped("host"), { number: 81, ...scoped("container") }]);
});

test("a port with two protocols is announced once for each", () => {
  const task = launched({ cmd: "serve", portDefinitions: [{ port: 0, protocol: "udp,tcp", name: "dns" }] });
  const ports = ["udp", "tcp"].map((protocol) => ({ protocol, name: "dns" }));
  expect(task).toMatchObject({ discovery: { ports: { ports } } });
});
