import { describe, expect, test } from "vitest";
import type { FrameworkUser } from "../../../../../src/scheduler/http/access/framework-grant.ts";
import { operationPermissionError } from "../../../../../src/scheduler/mesos/master/access/reservation-grant.ts";
import {
  subscriptionPermissionError,
  withOwner,
} from "../../../../../src/scheduler/mesos/master/access/subscription-grant.ts";
import {
  confineTask,
  taskPermissionError,
} from "../../../../../src/scheduler/mesos/master/access/task-grant.ts";
import type { FrameworkInfo } from "../../../../../src/scheduler/mesos/protocol/framework.ts";
import type { Resource } from "../../../../../src/scheduler/mesos/protocol/resource.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { taskInfoSchema } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { create, destroy, reserve, reserved, secret, unreserve } from "../../operations.ts";
import { commandsTo, MasterHarness, offersIn, statusesIn, taskOn } from "../master-harness.ts";

const grant: FrameworkUser = {
  name: "etl",
  roles: ["db"],
  taskUsers: ["worker", "nobody"],
  networks: ["batch"],
  privileged: false,
  hostMounts: false,
};
const info: FrameworkInfo = { name: "etl", user: "worker", role: "db" };
const label = (key: string, value = "x") => ({ labels: { labels: [{ key, value }] } });
const volumeOf = (reservation: Resource["reservation"]) =>
  reserved("disk:10", {
    reservation,
    disk: { persistence: { id: "v", principal: "etl" }, volume: { container_path: "data" } },
  });
const own = { principal: "etl" };
const others = { principal: "marathon" };

describe("a framework user's FrameworkInfo", () => {
  test.each<[Partial<FrameworkInfo>, string]>([
    [others, "principal 'marathon'"],
    [{ role: undefined }, "role '*'"],
    [{ role: "db/child" }, "role 'db/child'"],
    [{ roles: ["db", "web"], capabilities: [{ type: "MULTI_ROLE" }] }, "role 'web'"],
    [{ user: "root" }, "run tasks as 'root'"],
    [{ name: "my-Marathon" }, "reserved for Marathon"],
    [{ name: "metronome" }, "reserved for Marathon"],
    [{ name: "x".repeat(16_000) }, "more than 15360 characters"],
    [label("reservation_role"), "label 'reservation_role'"],
    [label("quota_role"), "label 'quota_role'"],
    [label("own_url"), "label 'own_url'"],
    [label("provision.owner"), "label 'provision.owner'"],
  ])("is denied if it exceeds the grant or uses a reserved name or label (case %#)", (change, reason) => {
    expect(subscriptionPermissionError(grant, { ...info, ...change })).toContain(reason);
  });

  test("gets its owner label, principal and user filled in, and is accepted again with those values", () => {
    const completed = withOwner({ ...info, user: "" }, grant);
    expect(completed).toEqual({ ...info, ...own, ...label("provision.owner", "etl") });
    expect(subscriptionPermissionError(grant, completed)).toBeUndefined();
    expect(withOwner(completed, grant)).toEqual(completed);
  });
});

describe("a framework user's task", () => {
  const taskOf = (fields: object) =>
    taskInfoSchema.parse({
      name: "t",
      task_id: { value: "t" },
      agent_id: { value: "a" },
      resources: parseResources("cpus:1;ports:[31000-31001]").toWire(),
      ...fields,
    });
  const docker = (fields: object, more = {}) => ({
    container: { type: "DOCKER", docker: { image: "app", ...fields }, ...more },
  });
  const mesosImage = (name: string, more = {}) => ({
    container: { type: "MESOS", mesos: { image: { docker: { name } } }, ...more },
  });
  const parameter = (key: string, value: string) => docker({ parameters: [{ key, value }] });
  const mount = (volume: object, fields = {}) =>
    docker(fields, { volumes: [{ container_path: "/data", ...volume }] });
  const named = (name: string, more = {}) => mount({ source: { docker_volume: { name, ...more } } });
  const executor = (fields: object) => ({ executor: { executor_id: { value: "e" }, ...fields } });
  const port = (host_port: number) => ({ port_mappings: [{ host_port, container_port: 80 }] });
  const problem = (fields: object, more: Partial<FrameworkUser> = {}) =>
    taskPermissionError({ info, grant: { ...grant, ...more } }, taskOf(fields));
  const root = { taskUsers: ["worker", "root"] };
  const everything = { ...root, privileged: true, hostMounts: true };

  test.each<object>([
    { command: { user: "nobody", uris: [{ value: "/opt/spark.tgz" }] }, container: { type: "MESOS" } },
    docker({ network: "BRIDGE", ...port(31001) }),
    docker({ network: "USER" }, { network_infos: [{ name: "batch" }] }),
    parameter("net-alias", "db"),
    parameter("volume-driver", "local"),
    parameter("ulimit", "memlock=-1:-1"),
    parameter("env", "A=b"),
    named("etl.cache", { driver: "local" }),
    mount({ source: { secret: secret("pw") } }),
    { ...mount({ host_path: "data" }), resources: volumeOf(own) },
    { resources: reserved("cpus:1") },
  ])("needs no further grant for %j", (fields) => expect(problem(fields)).toBeUndefined());

  test.each<object>([
    { command: { user: "root" } },
    executor({ command: { user: "root" } }),
    { health_check: { command: { user: "root" } } },
    parameter("user", "worker"),
  ])("needs the grant to run tasks as root in order to use %j", (fields) => {
    expect(problem(fields, { privileged: true, hostMounts: true })).toContain("--task-user");
    expect(problem(fields, root)).toBeUndefined();
  });

  test.each<object>([
    docker({ privileged: true }),
    executor(docker({ privileged: true })),
    { limits: { mem: { value: 64 } } },
    executor(docker({ network: "BRIDGE", ...port(31001) })),
    docker({ network: "BRIDGE", ...port(443) }),
    mesosImage("app", { network_infos: [{ name: "batch", ...port(443) }] }),
    ...["cap-add", "device", "pid", "publish", "memory", "group-add", "cidfile", "future"].map((key) =>
      parameter(key, "x"),
    ),
    parameter("security-opt", "no-new-privileges=false"),
    parameter("ulimit", "rtprio=99"),
  ])("needs the privileged grant to use %j", (fields) => {
    expect(problem(fields, { ...everything, privileged: false })).toContain("--allow privileged");
    expect(problem(fields, { privileged: true })).toBeUndefined();
  });

  test.each<object>([
    ...["/srv", "../other", "data"].map((host_path) => mount({ host_path })),
    mount({ container_path: "/srv:/data" }),
    mount({ source: { host_path: { path: "/srv" } } }),
    mount({ source: { sandbox_path: { path: "x" } } }),
    mount({ host_path: "shop" }, { volume_driver: "local" }),
    { ...mount({ host_path: "data/inner" }), resources: volumeOf(own) },
    ...["shop", "/srv", "etl.other.cache", "etl2.cache"].map((name) => named(name)),
    named("etl.cache", { driver: "nfs" }),
    named("etl.cache", { driver_options: { parameter: [{ key: "device", value: "/srv" }] } }),
    ...["volume", "mount", "volumes-from", "env-file", "volume-driver"].map((key) => parameter(key, "x")),
    { command: { user: "root", uris: [{ value: "file:///srv/x" }] } },
  ])("needs the host-mounts grant to use %j", (fields) => {
    expect(problem(fields, { ...everything, hostMounts: false })).toContain("--allow host-mounts");
    expect(problem(fields, { ...root, hostMounts: true })).toBeUndefined();
  });

  test.each<[object, string]>([
    [{ command: { user: "" } }, "run tasks as ''"],
    [{ command: { environment: { variables: [{ name: "HOME=/x" }] } } }, "variable name"],
    [docker({ image: "--privileged" }), "image name"],
    [mesosImage("--privileged"), "image name"],
    [docker({ network: "USER" }, { network_infos: [{ name: "shop" }] }), "network 'shop'"],
    [mesosImage("app", { network_infos: [{ name: "shop" }] }), "network 'shop'"],
    [docker({ network: "BRIDGE", group_network: { group: "/shop", names: [] } }), "a Marathon group"],
    [parameter("net", "container:shop"), "network 'container:shop'"],
    [parameter("volume=/srv:/x", ""), "contains '='"],
    [parameter("label", "provision.agent=x"), "internal Docker label"],
    [label("provision.exposed-ports"), "internal label"],
    [{ resources: volumeOf(others) }, "volume 'v'"],
    [executor({ resources: volumeOf({}) }), "volume 'v'"],
    [{ resources: reserved("cpus:1", { reservation: label("app") }) }, "reservation"],
  ])("needs an admin for %j", (fields, reason) => {
    expect(problem(fields, everything)).toContain(reason);
    expect(taskPermissionError({ info }, taskOf(fields))).toBeUndefined();
  });

  test.each([docker({}), mesosImage("app")])(
    "runs with no-new-privileges, as does its executor, in the container %j",
    (fields) => {
      const container = {
        mesos: {},
        docker: { parameters: [{ key: "security-opt", value: "no-new-privileges" }] },
      };
      expect(confineTask({ info, grant }, taskOf(fields))).toMatchObject({ container });
      expect(confineTask({ info, grant }, taskOf(executor(fields)))).toMatchObject({
        executor: { container },
      });
      expect(confineTask({ info }, taskOf(fields))).toEqual(taskOf(fields));
    },
  );
});

test.each([reserve, unreserve, create, destroy])(
  "the operation %o needs the user's own principal on the reservation",
  (operation) => {
    const isAboutVolumes = operation === create || operation === destroy;
    const problem = (more: Partial<Resource>) =>
      operationPermissionError(
        grant,
        operation((isAboutVolumes ? volumeOf({}) : reserved("cpus:1")).map((one) => ({ ...one, ...more }))),
      );
    expect(problem({ reservation: own })).toBeUndefined();
    expect(problem({ reservations: [{ type: "DYNAMIC", role: "db", ...own }] })).toBeUndefined();
    const denied: Partial<Resource>[] = [
      {},
      { reservation: others },
      // The user's principal appears only in a reservation format that the master ignores.
      { reservations: [{ role: "db", ...own }] },
      { reservation: own, reservations: [{ type: "DYNAMIC", role: "db", ...others }] },
    ];
    for (const more of denied) expect(problem(more)).toContain("principal");
  },
);

test("the master rejects a task that exceeds its user's grant, and confines an allowed task before sending it to the agent", () => {
  const stage = new MasterHarness();
  stage.agent("a");
  stage.happen({
    is: "subscribe",
    stream: "f",
    call: { type: "SUBSCRIBE", subscribe: { framework_info: info } },
    grant,
  });
  stage.tick();
  const offers = offersIn(stage.take(), "f");
  const tasks = [true, false].map((privileged) => ({
    ...taskOn(offers[0], String(privileged)),
    container: { type: "DOCKER" as const, docker: { image: "app", privileged } },
  }));
  stage.accept("f", offers, tasks);
  expect(statusesIn(stage.tape, "f")).toMatchObject([
    { state: "TASK_ERROR", reason: "REASON_TASK_UNAUTHORIZED" },
  ]);
  expect(commandsTo(stage.tape, "a")).toMatchObject([{ task: { name: "false", container: { mesos: {} } } }]);
});
