import { describe, expect, test } from "vitest";
import { Float, type JsonObject } from "../../../../src/base/data/json.ts";
import { containerArgs } from "../../../../src/provisioning/modules/docker/docker-container-args.ts";
import {
  comparisonsOf,
  differencesOf,
} from "../../../../src/provisioning/modules/docker/docker-container-compare.ts";
import { networkChanges } from "../../../../src/provisioning/modules/docker/docker-container-networks.ts";
import { containerSettingsOf } from "../../../../src/provisioning/modules/docker/docker-container-settings.ts";
import { publishedPorts } from "../../../../src/provisioning/modules/docker/docker-ports.ts";
import { volumesOf } from "../../../../src/provisioning/modules/docker/docker-volumes.ts";

const image: JsonObject = {
  Id: "sha256:1",
  Config: {
    Env: ["PATH=/bin", "VERSION=1"],
    Cmd: ["serve"],
    Labels: { vendor: "us" },
    ExposedPorts: { "80/tcp": {} },
    Volumes: { "/data": {} },
    Healthcheck: { Test: ["CMD", "true"] },
  },
};
/** The `docker container inspect` output for a container created from that image with PORT=80. */
const container: JsonObject = {
  Image: "sha256:1",
  Config: {
    Hostname: "f00",
    User: "",
    AttachStdout: false,
    OpenStdin: false,
    Tty: false,
    Env: ["PORT=80", "PATH=/bin", "VERSION=1"],
    Cmd: ["serve"],
    Entrypoint: null,
    Labels: { role: "web", vendor: "us" },
    ExposedPorts: { "80/tcp": {} },
    Volumes: { "/data": {} },
    Healthcheck: { Test: ["CMD", "true"] },
    WorkingDir: "",
  },
  HostConfig: {
    Binds: ["/srv:/srv", "web:/var/www:ro"],
    Mounts: [{ Type: "volume", Source: "logs", Target: "/log", VolumeOptions: {} }],
    LogConfig: { Type: "json-file", Config: { "max-size": "10m", compress: "True" } },
    NetworkMode: "bridge",
    PortBindings: { "80/tcp": [{ HostIp: "", HostPort: "8080" }] },
    RestartPolicy: { Name: "no", MaximumRetryCount: 0 },
    CapAdd: ["CAP_NET_ADMIN"],
    CapDrop: null,
    Dns: [],
    ExtraHosts: null,
    Memory: 536870912,
    NanoCpus: 0,
    Privileged: false,
    ReadonlyRootfs: false,
    Ulimits: [{ Name: "nofile", Hard: 2048, Soft: 1024 }],
    ShmSize: 67108864,
  },
};

function differing(given: JsonObject): readonly string[] {
  const args = containerArgs.parse({ name: "web", image: "web", ...given });
  const comparisons = comparisonsOf(args);
  const settings = containerSettingsOf(args, {
    hostIp: "0.0.0.0",
    hostPath: (path) => path.replace("~", "/root"),
    containerId: (name) => name,
  });
  if ("refused" in comparisons || "refused" in settings) throw new Error("refused");
  return differencesOf(settings, container, image, comparisons).map(
    ({ name, updates }) => name + (updates ? " (lives on)" : ""),
  );
}

describe("a container already matches the task", () => {
  test.each<[string, JsonObject]>([
    ["no option is given", {}],
    ["a subset of the environment, in any order", { env: { PORT: 80 } }],
    ["the image's own environment", { env: { VERSION: "1" } }],
    ["a port that the docker CLI published on all addresses", { ports: ["8080:80"] }],
    ["a bind mount created without a mode", { volumes: ["/srv:/srv", "web:/var/www:ro"] }],
    ["a volume of the image", { volumes: ["/data"] }],
    [
      "a mount whose empty fields the Engine omits",
      { mounts: [{ source: "logs", target: "/log", read_only: false }] },
    ],
    ["sizes in any unit", { memory: "0.5g", shm_size: "64M" }],
    [
      "a log option in the form that Ansible writes",
      { log_driver: "json-file", log_options: { compress: true } },
    ],
    ["a limit", { ulimits: ["nofile:1024:2048"] }],
    ["capabilities with or without the CAP_ prefix", { capabilities: ["net_admin"], cap_drop: [] }],
    ["restart_policy: no, as YAML reads it", { restart_policy: false }],
    ["the default network under its alias", { network_mode: "default" }],
    ["flags that are off", { privileged: false, read_only: false, tty: false, detach: true, init: false }],
    ["an empty command, which means the image's command", { command: [] }],
    [
      "a command prefix with allow_more_present",
      { command: ["serve"], comparisons: { command: "allow_more_present" } },
    ],
    ["a different stop_timeout", { stop_timeout: 90 }],
    ["an option that comparisons ignores", { user: "web", comparisons: { user: "ignore" } }],
    [
      "all existing settings, compared strictly",
      {
        env: { PORT: "80" },
        labels: { role: "web" },
        volumes: ["/srv:/srv", "web:/var/www:ro"],
        comparisons: { "*": "strict" },
      },
    ],
  ])("%s", (_claim, given) => {
    expect(differing(given)).toEqual([]);
  });
});

describe("recreating a container", () => {
  test.each<[string, JsonObject, readonly string[]]>([
    ["another variable", { env: { PORT: "81", NEW: "" } }, ["env.PORT", "env.NEW"]],
    ["another command", { command: "serve -v" }, ["command"]],
    ["another host port", { ports: ["8081:80"] }, ["published_ports.80/tcp"]],
    ["one address instead of all", { ports: ["127.0.0.1:8080:80"] }, ["published_ports.80/tcp"]],
    ["a new port", { ports: ["8080:80", "53:53/udp"] }, ["published_ports.53/udp", "exposed_ports.53/udp"]],
    ["another label", { labels: { role: "db" } }, ["labels.role"]],
    ["a volume that becomes writable", { volumes: ["web:/var/www"] }, ["volume_binds"]],
    ["a flag that is on", { privileged: true, init: true }, ["init", "privileged"]],
    ["a disabled health check", { healthcheck: { test: ["NONE"] } }, ["healthcheck.Test"]],
    [
      "a subset of the environment, compared strictly",
      { env: {}, comparisons: { env: "strict" } },
      ["env.PORT"],
    ],
    [
      "a variable that the task omits, compared strictly",
      { comparisons: { "*": "strict" } },
      ["env.PORT", "volume_binds"],
    ],
  ])("a container is recreated for %s", (_claim, given, names) => {
    expect([...differing(given)].sort()).toEqual([...names].sort());
  });
});

test("a numeric version in env keeps its written form", () => {
  const { env } = containerArgs.parse({ name: "web", env: { PHP: new Float(8), NODE: 20.1 } });
  expect(env).toEqual({ PHP: "8.0", NODE: "20.1" });
});

test("memory and the restart policy are updated without recreating the container", () => {
  expect(differing({ memory: "1g", restart_policy: "always" })).toEqual([
    "memory (lives on)",
    "restart_policy (lives on)",
  ]);
});

test("removing a memory limit requires recreating the container", () => {
  expect(differing({ memory: 0 })).toEqual(["memory"]);
});

test.each<[JsonObject, string]>([
  [{ env: { DEBUG: true } }, "quote it"],
  [{ env: { NOTHING: null } }, "quote it"],
  [{ networks: [{ nam: "app" }] }, 'write "name"'],
  [{ healthcheck: { test: "true", interval: "30" } }, "duration"],
  [{ memory: "much" }, "size"],
  [{ restart_retries: 3 }, "restart_policy"],
  [{ kernel_memory: "1g" }, "use memory"],
])("%j is rejected during argument validation", (given, why) => {
  const { error } = containerArgs.safeParse({ name: "web", ...given });
  expect(JSON.stringify(error?.issues.map(({ message, ...rest }) => [message, rest]))).toContain(
    JSON.stringify(why).slice(1, -1),
  );
});

test.each([
  ["80", { "80/tcp": [{ HostIp: "0.0.0.0", HostPort: "" }] }],
  ["8080:80/udp", { "80/udp": [{ HostIp: "0.0.0.0", HostPort: "8080" }] }],
  ["[::1]:8080:80", { "80/tcp": [{ HostIp: "::1", HostPort: "8080" }] }],
  ["8000-8010:80", { "80/tcp": [{ HostIp: "0.0.0.0", HostPort: "8000-8010" }] }],
  [
    "9000-9001:80-81",
    {
      "80/tcp": [{ HostIp: "0.0.0.0", HostPort: "9000" }],
      "81/tcp": [{ HostIp: "0.0.0.0", HostPort: "9001" }],
    },
  ],
  ["127.0.0.1::80", { "80/tcp": [{ HostIp: "127.0.0.1", HostPort: "" }] }],
  ["all", { refused: '"all" is not a valid port mapping', fix: "publish_all_ports: true" }],
  ["9000-9002:80-81", { refused: '"9000-9002:80-81" maps 3 host ports to 2 container ports' }],
])(
  "a valid published port becomes a Docker port binding, and an invalid one is rejected with a reason (%s)",
  (text, wanted) => {
    expect(publishedPorts([text], "0.0.0.0")).toEqual(wanted);
  },
);

test("volumes are split into binds and anonymous volumes", () => {
  const found = volumesOf(["/a:/b", "data:/c:ro,z", "/d", "/e:ro", "~/f:/f"], (path) =>
    path.replace("~", "/root"),
  );
  expect(found).toEqual({
    binds: ["/a:/b:rw", "data:/c:ro,z", "/root/f:/f:rw"],
    nameless: { "/d": {}, "/e:ro": {} },
  });
  expect(volumesOf(["/a:b"], String)).toMatchObject({
    refused: '"/a:b" is not a valid volume specification',
  });
});

describe("network changes for a container that is connected to networks a and b", () => {
  const a = {
    IPAMConfig: { IPv4Address: "10.0.0.2" },
    MacAddress: "aa",
    Aliases: ["x", "y"],
    Links: ["db:db"],
  };
  const inBoth = { NetworkSettings: { Networks: { a, b: {} } } };
  const changes = (given: JsonObject, how: "strict" | "allow_more_present" | "ignore", found?: JsonObject) =>
    networkChanges(containerArgs.parse({ name: "web", image: "web", ...given }), found, how);
  const whys = (...args: Parameters<typeof changes>) => changes(...args).steps.map(({ why }) => why);
  const anew = ["disconnect web from a", "connect web to a"];

  test.each<[JsonObject, string[]]>([
    [{}, []],
    [{ ipv4_address: "10.0.0.2", mac_address: "aa", aliases: ["y"], links: ["db"] }, []],
    [{ ipv4_address: "10.0.0.3" }, anew],
    [{ ipv6_address: "fd00::1" }, anew],
    [{ mac_address: "bb" }, anew],
    [{ aliases: ["y", "z"] }, anew],
    [{ links: ["db:other"] }, anew],
  ])("the settings %j for network a lead to the steps %j", (wanted, steps) => {
    expect(whys({ networks: [{ name: "a", ...wanted }] }, "allow_more_present", inBoth)).toEqual(steps);
  });

  test("unlisted networks are disconnected only on request, and only after new ones are connected", () => {
    const networks: JsonObject[] = [{ name: "c", aliases: ["n"] }, { name: "a" }];
    const all = ["connect web to c", "disconnect web from b"];
    expect(whys({ networks }, "strict", inBoth)).toEqual(all);
    expect(whys({ networks, purge_networks: true }, "allow_more_present", inBoth)).toEqual(all);
    expect([whys({}, "strict", inBoth), whys({ networks }, "ignore", inBoth)]).toEqual([[], []]);
    expect(changes({ networks }, "strict", inBoth).differences).toEqual([
      { name: "network.c", wanted: { Aliases: ["n"] }, found: null, updates: true },
      { name: "network.b", wanted: null, found: true, updates: true },
    ]);
  });

  test("a new container is created in its first network and then connected to the others", () => {
    const networks: JsonObject[] = [{ name: "a", aliases: ["n"] }, { name: "b" }];
    expect(whys({ networks }, "ignore")).toEqual(["connect web to b"]);
    expect(whys({ networks, network_mode: "default" }, "strict")).toEqual([
      "connect web to a",
      "connect web to b",
      "disconnect web from bridge",
    ]);
  });
});

test("a list compared with allow_more_present must appear in the container's list in the same order", () => {
  const comparisons = { command: "allow_more_present" };
  expect(differing({ command: ["serve", "serve"], comparisons })).toEqual(["command"]);
  expect(differing({ command: ["other"], comparisons })).toEqual(["command"]);
});

test("the legacy ignore_image and purge_networks apply unless comparisons overrides them", () => {
  const of = (given: JsonObject) => {
    const how = comparisonsOf(containerArgs.parse({ name: "web", image: "web", ...given }));
    return "refused" in how ? how.refused : [how("image"), how("networks")];
  };
  const older = { ignore_image: true, purge_networks: true };
  expect(of({})).toEqual(["strict", "allow_more_present"]);
  expect(of(older)).toEqual(["ignore", "strict"]);
  expect(of({ ...older, comparisons: { image: "strict", networks: "ignore" } })).toEqual([
    "strict",
    "ignore",
  ]);
});
