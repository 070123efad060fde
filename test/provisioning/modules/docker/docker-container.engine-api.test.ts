/** The requests sent to the Docker Engine, and what counts as a difference. Field names are those of its API. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { containerArgs } from "../../../../src/provisioning/modules/docker/docker-container-args.ts";
import {
  comparisonsOf,
  differencesOf,
} from "../../../../src/provisioning/modules/docker/docker-container-compare.ts";
import { networkChanges } from "../../../../src/provisioning/modules/docker/docker-container-networks.ts";
import {
  type ContainerState,
  planContainer,
} from "../../../../src/provisioning/modules/docker/docker-container-plan.ts";
import {
  containerSettingsOf,
  engineRequestBody,
} from "../../../../src/provisioning/modules/docker/docker-container-settings.ts";
import { containerDiff } from "../../../../src/provisioning/modules/docker/docker-container-steps.ts";
import {
  dockerArgv,
  dockerQuery,
  parseInspectOutput,
} from "../../../../src/provisioning/modules/docker/docker-engine.ts";
import { isImageId, withTag } from "../../../../src/provisioning/modules/docker/docker-image-name.ts";
import { exposedPorts, publishedPorts } from "../../../../src/provisioning/modules/docker/docker-ports.ts";
import { volumesOf } from "../../../../src/provisioning/modules/docker/docker-volumes.ts";
import { bodyIn, commandsOf, context, scriptResult, stdinOf } from "../parts/fixtures.ts";
import { checkedPathsIn } from "../run-module.ts";

const web = (more: JsonObject = {}) => containerArgs.parse({ name: "web", ...more });
const around = {
  hostIp: "0.0.0.0",
  hostPath: (path: string) => `/at/${path}`,
  containerId: (name: string) => `id-${name}`,
};
function settings(more: JsonObject, envFile?: string) {
  const found = containerSettingsOf(web(more), { ...around, envFile });
  if ("refused" in found) throw new Error(found.refused);
  return found;
}
function differences(more: JsonObject, container: JsonObject, image?: JsonObject) {
  const how = comparisonsOf(web(more));
  if ("refused" in how) throw new Error(how.refused);
  return differencesOf(settings(more), container, image, how).map(({ name, updates }) =>
    updates ? `${name} live` : name,
  );
}

describe("docker_container arguments", () => {
  test("the defaults are the same as Ansible's", () => {
    expect(web()).toEqual({
      name: "web",
      state: "started",
      healthy_wait_timeout: 300,
      pull: "missing",
      pull_check_mode_behavior: "image_not_present",
      command_handling: "correct",
      networks_cli_compatible: true,
      purge_networks: false,
      cleanup: false,
      recreate: false,
      restart: false,
      force_kill: false,
      keep_volumes: true,
      removal_wait_timeout: 300,
      image_comparison: "desired-image",
      ignore_image: false,
      container_default_behavior: "no_defaults",
      tls: false,
      validate_certs: false,
      api_version: "auto",
    });
  });

  test.each(
    Object.entries({
      state: "started healthy present stopped absent",
      pull: "missing always never yes no true false",
      restart_policy: "no on-failure always unless-stopped",
      cgroupns_mode: "private host",
      image_label_mismatch: "ignore",
      "mounts.type": "bind volume tmpfs npipe",
      "mounts.consistency": "default consistent cached delegated",
      "mounts.propagation": "private rprivate shared rshared slave rslave",
    }),
  )("the argument %s accepts the choices: %s", (path, values) => {
    const [name = "", member] = path.split(".");
    const isTaken = (value: string) =>
      containerArgs.safeParse({
        name: "web",
        image: "i",
        [name]: member ? [{ target: "/t", [member]: value }] : value,
      }).success;
    expect([...values.split(" "), "other"].filter(isTaken)).toEqual(values.split(" "));
  });

  test.each<JsonObject>([
    { mounts: [{ source: "a" }] },
    { networks: [{ aliases: ["a"] }] },
    { device_read_bps: [{ path: "/a" }] },
    { device_read_bps: [{ rate: 1 }] },
    { device_read_iops: [{ path: "/a" }] },
    { device_read_iops: [{ rate: 1 }] },
    { memory: "9p" },
    { state: "present" },
    { log_options: { a: "b" } },
    { command: { a: "b" } },
    { command: "'a" },
    { memory: "x1m" },
    { memory: "1mx" },
    { pids_limit: 1.5 },
    { trust_image_content: true },
    { debug: true },
    { kernel_memory: "1m" },
    { tls_hostname: "a" },
    { ssl_version: "1" },
    ...["x1s", "1sx", "s"].map((interval) => ({ healthcheck: { interval } })),
  ])("the invalid or unsupported arguments %j are rejected", (more) => expect(() => web(more)).toThrow());

  test.each([
    ["-1", -1],
    ["unlimited", -1],
    ["0.1k", 102],
    [" 3 mb ", 3 * 2 ** 20],
    ["1.25g", 1.25 * 2 ** 30],
    ["0.7k", 717],
    ["2 TiB", 2 ** 41],
    ["1P", 2 ** 50],
    ["12bytes", 12],
  ])("the size %s is %i bytes", (memory, bytes) => expect(web({ memory }).memory).toBe(bytes));

  test("each argument maps to one field of the API request, and fields that Docker can update in place are marked as such", () => {
    const same: readonly (readonly [string, string, JsonObject[string]])[] = [
      ["auto_remove", "AutoRemove", true],
      ["blkio_weight", "BlkioWeight", 11],
      ["cap_drop", "CapDrop", ["A"]],
      ["capabilities", "CapAdd", ["B"]],
      ["cgroup_parent", "CgroupParent", "c"],
      ["cgroupns_mode", "CgroupnsMode", "host"],
      ["cpu_period", "CpuPeriod", 12],
      ["cpu_quota", "CpuQuota", 13],
      ["cpu_shares", "CpuShares", 14],
      ["cpuset_cpus", "CpusetCpus", "0-1"],
      ["cpuset_mems", "CpusetMems", "2"],
      ["device_cgroup_rules", "DeviceCgroupRules", ["c 1:3 r"]],
      ["dns_opts", "DnsOptions", ["d"]],
      ["dns_search_domains", "DnsSearch", ["e"]],
      ["dns_servers", "Dns", ["f"]],
      ["groups", "GroupAdd", ["g"]],
      ["init", "Init", true],
      ["memory", "Memory", 15],
      ["memory_reservation", "MemoryReservation", 16],
      ["memory_swap", "MemorySwap", 17],
      ["memory_swappiness", "MemorySwappiness", 18],
      ["oom_killer", "OomKillDisable", true],
      ["oom_score_adj", "OomScoreAdj", 19],
      ["pids_limit", "PidsLimit", 20],
      ["privileged", "Privileged", true],
      ["publish_all_ports", "PublishAllPorts", true],
      ["read_only", "ReadonlyRootfs", true],
      ["runtime", "Runtime", "h"],
      ["security_opts", "SecurityOpt", ["i"]],
      ["shm_size", "ShmSize", 21],
      ["storage_opts", "StorageOpt", { j: "k" }],
      ["sysctls", "Sysctls", { l: "m" }],
      ["userns_mode", "UsernsMode", "n"],
      ["uts", "UTSMode", "o"],
      ["volume_driver", "VolumeDriver", "p"],
      ["volumes_from", "VolumesFrom", ["q"]],
    ];
    expect(same.map(([name, , value]) => engineRequestBody(settings({ [name]: value })))).toEqual(
      same.map(([, key, value]) => ({ HostConfig: { [key]: value } })),
    );
    expect(same.flatMap(([name, , value]) => differences({ [name]: value }, {})).join(" ")).toBe(
      "auto_remove blkio_weight live cap_drop capabilities cgroup_parent cgroupns_mode cpu_period live cpu_quota live cpu_shares live cpuset_cpus live cpuset_mems live device_cgroup_rules dns_opts dns_search_domains dns_servers groups init memory live memory_reservation live memory_swap live memory_swappiness oom_killer oom_score_adj pids_limit privileged publish_all_ports read_only runtime security_opts shm_size storage_opts.j sysctls.l userns_mode uts volume_driver volumes_from",
    );
  });

  test.each<[JsonObject, JsonObject]>([
    [
      {
        domainname: "a",
        hostname: "b",
        interactive: true,
        tty: false,
        stop_signal: "c",
        stop_timeout: 1,
        user: "d",
        working_dir: "/e",
        mac_address: "0a-0b-0c",
      },
      {
        Config: {
          Domainname: "a",
          Hostname: "b",
          OpenStdin: true,
          Tty: false,
          StopSignal: "c",
          StopTimeout: 1,
          User: "d",
          WorkingDir: "/e",
          MacAddress: "0a:0b:0c",
        },
      },
    ],
    [{ command: ["a b", 1], entrypoint: [] }, { Config: { Cmd: ["a b", "1"], Entrypoint: [] } }],
    [{ command: [], command_handling: "compatibility" }, {}],
    [
      { healthcheck: { test: "t", timeout: "0s", retries: 0 } },
      { Config: { Healthcheck: { Test: ["CMD-SHELL", "t"] } } },
    ],
    [
      { devices: ["/a", "/b:/c", "/d:/e:r"], ulimits: ["a:1", "b:2:3"] },
      {
        HostConfig: {
          Devices: [
            { PathOnHost: "/a", PathInContainer: "/a", CgroupPermissions: "rwm" },
            { PathOnHost: "/b", PathInContainer: "/c", CgroupPermissions: "rwm" },
            { PathOnHost: "/d", PathInContainer: "/e", CgroupPermissions: "r" },
          ],
          Ulimits: [
            { Name: "a", Soft: 1, Hard: 1 },
            { Name: "b", Soft: 2, Hard: 3 },
          ],
        },
      },
    ],
    [
      { tmpfs: ["/a", "/b:mpol=bind:0"], links: ["c", "d:e"], etc_hosts: { f: "::1" } },
      {
        HostConfig: {
          Tmpfs: { "/a": "", "/b": "mpol=bind:0" },
          Links: ["/c:/web/c", "/d:/web/e"],
          ExtraHosts: ["f:::1"],
        },
      },
    ],
    [
      {
        mounts: [
          {
            type: "bind",
            source: "/a",
            target: "/b",
            read_only: true,
            propagation: "slave",
            create_mountpoint: false,
          },
          { target: "/c", no_copy: true, subpath: "d", labels: { e: "f" } },
          { type: "tmpfs", target: "/g", tmpfs_size: "1k", tmpfs_mode: "1777" },
        ],
      },
      {
        HostConfig: {
          Mounts: [
            {
              Type: "bind",
              Source: "/a",
              Target: "/b",
              ReadOnly: true,
              BindOptions: { Propagation: "slave", CreateMountpoint: false },
            },
            {
              Type: "volume",
              Target: "/c",
              VolumeOptions: { NoCopy: true, Subpath: "d", Labels: { e: "f" } },
            },
            { Type: "tmpfs", Target: "/g", TmpfsOptions: { SizeBytes: 1024, Mode: 0o1777 } },
          ],
        },
      },
    ],
    [{ entrypoint: ["a b"], command_handling: "compatibility" }, { Config: { Entrypoint: ["a", "b"] } }],
    [
      {
        healthcheck: {
          test: "t",
          interval: "1h2m",
          timeout: "30s",
          start_period: "4ms",
          start_interval: "5us",
          retries: 6,
        },
      },
      {
        Config: {
          Healthcheck: {
            Test: ["CMD-SHELL", "t"],
            Interval: 3720e9,
            Timeout: 30e9,
            StartPeriod: 4e6,
            StartInterval: 5e3,
            Retries: 6,
          },
        },
      },
    ],
    [
      { cpus: 1.001, ipc_mode: "container:a", pid_mode: "container:b" },
      { HostConfig: { NanoCpus: 1_001_000_000, IpcMode: "container:id-a", PidMode: "container:id-b" } },
    ],
    [
      {
        device_read_bps: [{ path: "/a", rate: "1k" }],
        device_write_bps: [{ path: "/b", rate: "2k" }],
        device_read_iops: [{ path: "/c", rate: 3 }],
        device_write_iops: [{ path: "/d", rate: 4 }],
      },
      {
        HostConfig: {
          BlkioDeviceReadBps: [{ Path: "/a", Rate: 1024 }],
          BlkioDeviceWriteBps: [{ Path: "/b", Rate: 2048 }],
          BlkioDeviceReadIOps: [{ Path: "/c", Rate: 3 }],
          BlkioDeviceWriteIOps: [{ Path: "/d", Rate: 4 }],
        },
      },
    ],
    [
      {
        device_requests: [
          { driver: "a", count: 2, device_ids: ["b"], capabilities: [["gpu"]], options: { c: "d" } },
        ],
      },
      {
        HostConfig: {
          DeviceRequests: [
            { Driver: "a", Count: 2, DeviceIDs: ["b"], Capabilities: [["gpu"]], Options: { c: "d" } },
          ],
        },
      },
    ],
    [
      {
        mounts: [
          { type: "bind", source: "/a", target: "/b", consistency: "cached", non_recursive: true },
          { target: "/c", volume_driver: "d", volume_options: { e: "f" } },
        ],
      },
      {
        HostConfig: {
          Mounts: [
            {
              Type: "bind",
              Source: "/a",
              Target: "/b",
              Consistency: "cached",
              BindOptions: { NonRecursive: true },
            },
            {
              Type: "volume",
              Target: "/c",
              VolumeOptions: { DriverConfig: { Name: "d", Options: { e: "f" } } },
            },
          ],
        },
      },
    ],
  ])("the arguments %j are sent under the API's field names", (more, body) =>
    expect(engineRequestBody(settings(more))).toEqual(body),
  );

  test("an env_file may have comments, blank lines, empty values and CRLF line endings", () => {
    expect(engineRequestBody(settings({ env_file: "/e" }, "#a=1\n  \n B=x#y \r\nC=\n"))).toEqual({
      Config: { Env: ["B=x#y", "C="] },
    });
  });

  test.each<[JsonObject, string]>([
    [{ mounts: [{ target: "/a" }], volumes: ["/a:ro"] }, '"/a" is mounted twice'],
    [{ mounts: [{ target: "/a" }], volumes: ["/b:/a"] }, '"/a" is mounted twice'],
    [{ mounts: [{ target: "/a", type: "bind" }] }, "of type bind needs a source"],
    [{ volumes: [":/a"] }, "is not a valid volume"],
    [{ volumes: ["a:/b:ro:z"] }, "is not a valid volume"],
    [{ ports: ["1:2-3"] }, "maps 1 host ports to 2"],
    [{ volumes: ["a:b/c"] }, "is not a valid volume"],
    ...["8777", "7778"].map((tmpfs_mode): [JsonObject, string] => [
      { mounts: [{ target: "/a", type: "tmpfs", tmpfs_mode }] },
      "expects octal digits",
    ]),
    ...["x80", "80x", "80:", "65535-65536"].map((port): [JsonObject, string] => [
      { ports: [port] },
      "is not a valid port",
    ]),
  ])("the arguments %j are rejected with the message: %s", (more, message) =>
    expect(() => settings(more)).toThrow(message),
  );

  test("a port may be published twice, ranges are expanded, and all of Docker's volume modes are accepted", () => {
    expect(publishedPorts(["10.20.30.40:1:65535/UDP", "[FE80::1]:2:65535/udp"], "")).toEqual({
      "65535/udp": [
        { HostIp: "10.20.30.40", HostPort: "1" },
        { HostIp: "FE80::1", HostPort: "2" },
      ],
    });
    expect(exposedPorts([" 1-2/udp ", "9-8"], undefined)).toEqual({
      "1/udp": {},
      "2/udp": {},
      "9-8/tcp": {},
    });
    const bind =
      "a.b:/c:rw,ro,z,Z,consistent,delegated,cached,rprivate,private,rshared,shared,rslave,slave,nocopy";
    expect(volumesOf([bind, "~/d:/e"], around.hostPath)).toEqual({
      binds: [bind, "/at/~/d:/e:rw"],
      nameless: {},
    });
  });

  test("a port may use SCTP, an address with a zone, or a range without host ports", () => {
    expect(publishedPorts(["[fe80::1%eth0]:1:2/sctp", "3-4"], "ip")).toEqual({
      "2/sctp": [{ HostIp: "fe80::1%eth0", HostPort: "1" }],
      "3/tcp": [{ HostIp: "ip", HostPort: "" }],
      "4/tcp": [{ HostIp: "ip", HostPort: "" }],
    });
  });

  test.each([
    ["host:5000/a", "t", "host:5000/a:t"],
    ["host:5000/a:own", "t", "host:5000/a:own"],
    ["a@sha256:0", "t", "a@sha256:0"],
    ["a:1@sha256:0", "t", "a:1@sha256:0"],
    ["a", "sha256:0", "a@sha256:0"],
    [`sha256:${"0".repeat(64)}`, "t", `sha256:${"0".repeat(64)}`],
  ])("the image %s with the tag %s resolves to %s", (name, tag, whole) =>
    expect(withTag(name, tag)).toBe(whole),
  );

  test("a name counts as an image ID only if it contains nothing else, and an empty tag is ignored", () => {
    const id = `sha256:${"A".repeat(64)}`;
    expect([isImageId(id), isImageId(`a@${id}`), isImageId(`${id}0`), withTag("a", "")]).toEqual([
      true,
      false,
      false,
      "a",
    ]);
  });
});

describe("the Docker Engine client", () => {
  const files = (ca: string, cert: string, key: string) => ({ [ca]: "/ca", [cert]: "/cert", [key]: "/key" });
  const words = "--tlscacert /ca --tlscert /cert --tlskey /key";
  test.each<[JsonObject, string]>([
    [
      { docker_url: "https://e", tls: true, ...files("tls_ca_cert", "tls_client_cert", "tls_client_key") },
      `docker --host tcp://e --tls ${words}`,
    ],
    [
      { tls_verify: true, docker_api_version: "1.41", ...files("cacert_path", "cert_path", "key_path") },
      `env DOCKER_API_VERSION=1.41 docker --tlsverify ${words}`,
    ],
  ])("is called with the TLS options for %j, after the certificate paths are checked", (more, command) => {
    expect(dockerArgv(web(more)).join(" ")).toBe(command);
    expect(checkedPathsIn(dockerQuery(web(more)).sh)).toEqual(["file /ca", "file /cert", "file /key"]);
  });

  test.each([
    ["unix://run/s", "unix:///run/s"],
    ["unix:///run/s", "unix:///run/s"],
    ["http://e", "tcp://e"],
    ["https://e", "tcp://e --tlsverify"],
  ])("translates the docker_host %s to --host %s", (docker_host, words) =>
    expect(dockerArgv(web({ docker_host })).slice(2).join(" ")).toBe(words),
  );

  test("treats a missing object as normal, and an unreachable Engine as an error", () => {
    const said = (stderr: string) => parseInspectOutput(scriptResult("", 1, stderr)).problem;
    const missing = ["container", "image", "network", "volume", "object"].map((kind) => `No such ${kind}: a`);
    expect(said([...missing, "network a not found"].join("\n"))).toBeUndefined();
    expect(said("no such host")).toEqual({ refused: "no such host" });
    for (const stderr of ["Cannot connect", "Is the docker daemon running?"])
      expect(said(stderr)?.fix).toContain("start it first");
  });

  test("fails if docker prints something other than JSON", () => {
    expect(parseInspectOutput(scriptResult("Welcome!\n[]")).problem?.refused).toContain(
      'begins with "Welcome!"',
    );
  });

  test("reads an empty line as no objects, and gives a hint if the socket is not accessible", () => {
    expect(parseInspectOutput(scriptResult("\n"))).toEqual({ found: [] });
    expect(parseInspectOutput(scriptResult("", 1, "Permission denied")).problem?.fix).toContain(
      "become: true",
    );
  });
});

describe("a container", () => {
  const strict = { comparisons: { "*": "strict" } };
  const mount = { Type: "volume", Target: "/a", Source: "more" };
  test.each<[JsonObject, JsonObject, JsonObject | undefined, string[]]>([
    [{ ports: ["1:2"], comparisons: { ports: "ignore", expose: "ignore" } }, {}, undefined, []],
    [
      { log_driver: "a", log_opt: { b: "c" }, comparisons: { log_opt: "ignore" } },
      {},
      undefined,
      ["log_driver"],
    ],
    [{ command: [], user: "a" }, { Config: { Cmd: ["run"], User: "a" } }, { Config: { Cmd: ["run"] } }, []],
    [
      { entrypoint: ["e"], ...strict },
      { Config: { Entrypoint: ["e"], Env: ["A=1"] } },
      { Config: { Env: ["A=1"] } },
      [],
    ],
    [
      { mac_address: "0A:0B" },
      { NetworkSettings: { Networks: { a: { MacAddress: "0a:0b" } } } },
      undefined,
      [],
    ],
    [
      { restart_policy: "on-failure", restart_retries: 0 },
      { HostConfig: { RestartPolicy: { Name: "on-failure", MaximumRetryCount: 3 } } },
      undefined,
      ["restart_retries live"],
    ],
    [
      { healthcheck: { test: "" }, ...strict },
      { Config: { Healthcheck: { Test: ["NONE"] } } },
      { Config: { Healthcheck: { Test: ["CMD"], Retries: 2 } } },
      [],
    ],
    [{ healthcheck: { test: "" } }, {}, undefined, []],
    [{ env: { A: "1\n2", B: "" } }, { Config: { Env: ["A=1\n2", "B"] } }, undefined, []],
    [{ exposed: ["1-2"] }, { Config: { ExposedPorts: { "1/tcp": {} } } }, undefined, ["exposed_ports.2/tcp"]],
    [{ mounts: [{ target: "/a" }], ...strict }, { HostConfig: { Mounts: [mount] } }, undefined, []],
    [{ privileged: false }, { HostConfig: { Privileged: true } }, undefined, ["privileged"]],
    [
      { dns_servers: ["a", "b"], dns_search_domains: ["a", "b"], dns_opts: ["a", "b"], groups: ["a", "b"] },
      {
        HostConfig: { Dns: ["b", "a"], DnsSearch: ["b", "a"], DnsOptions: ["b", "a"], GroupAdd: ["b", "a"] },
      },
      undefined,
      ["dns_search_domains", "dns_servers"],
    ],
  ])(
    "differs from the task only in settings whose values do not match (arguments: %j, container: %j, image: %j, differing: %j)",
    (more, container, image, names) => expect(differences(more, container, image)).toEqual(names),
  );

  test("is reconnected to a network whose settings differ, and disconnected from unlisted ones", () => {
    const lan = {
      name: "lan",
      ipv4_address: "4",
      ipv6_address: "6",
      aliases: ["a"],
      links: ["b", "c:d"],
      mac_address: "m",
      driver_opts: { e: "f" },
      gw_priority: 2,
    };
    const wanted = {
      IPAMConfig: { IPv4Address: "4", IPv6Address: "6" },
      Aliases: ["a"],
      Links: ["b:b", "c:d"],
      MacAddress: "m",
      DriverOpts: { e: "f" },
      GwPriority: 2,
    };
    const container = { NetworkSettings: { Networks: { lan: { MacAddress: "n" }, old: {}, same: wanted } } };
    const { steps, differences } = networkChanges(
      web({ networks: [lan, { name: "same" }] }),
      container,
      "strict",
    );
    expect(commandsOf(steps.toSpliced(1, 1))).toEqual([
      "docker network disconnect --force lan web",
      "docker network disconnect --force old web",
    ]);
    expect(bodyIn(steps[1])).toEqual({ Container: "web", EndpointConfig: wanted });
    expect(differences).toMatchObject([
      { name: "network.lan", wanted, found: { MacAddress: "n" } },
      { name: "network.old", wanted: null },
    ]);
  });

  const running = {
    Image: "id",
    Config: { Image: "i" },
    State: { Running: true },
    NetworkSettings: { Networks: { other: {} } },
  };
  const image = { Id: "id", Os: "linux", Architecture: "arm64" };
  function plan(more: JsonObject, state: Partial<ContainerState> = {}, check = false, isNewer = false) {
    const found = {
      container: running,
      image,
      others: [],
      networks: [{ Name: "lan" }],
      ownImage: undefined,
      envFile: undefined,
      folder: "/cwd",
      imageAtFirst: undefined,
      problem: undefined,
    };
    return planContainer(web(more), { ...found, ...state }, { ...context, check, isNewer });
  }
  const anew = ["stop web", "remove the container web", "create the container web", "start web"];
  test("is recreated for a different name of the same image only if the project targets a newer Ansible release", () => {
    const whys = (more: JsonObject, isNewer: boolean) =>
      plan({ image: "j", ...more }, {}, false, isNewer).steps.map(({ why }) => why);
    expect(whys({}, false)).toEqual([]);
    expect(whys({}, true)).toEqual(anew);
    expect(whys({ image_name_mismatch: "ignore" }, true)).toEqual([]);
  });
  test("with a mount of type image falls back to Ansible's module", () => {
    const { error } = containerArgs.safeParse({ name: "web", mounts: [{ type: "image", target: "/a" }] });
    expect(error?.issues).toMatchObject([{ params: { isForAnsible: true } }]);
  });
  test.each<[JsonObject, Partial<ContainerState>, string[], string?]>([
    [
      {
        image: "i",
        image_name_mismatch: "recreate",
        platform: "linux/aarch64/v8",
        detach: false,
        comparisons: { detach: "ignore" },
      },
      {},
      [],
    ],
    [{ image: "i", pull: "true" }, {}, ["pull i"]],
    [{ user: "a", memory: 1 }, { image: undefined }, anew, 'memory: 1\nuser: "a"\n'],
    [
      { networks: [{ name: "lan" }], networks_cli_compatible: false },
      {},
      ["connect web to lan"],
      "network.lan: {}\n",
    ],
    [
      { image: "i" },
      { container: { ...running, State: { Status: "removing" } } },
      anew.slice(1),
      "exists: true\nrunning: true\n",
    ],
    [
      { restart: true, paused: true },
      { container: { ...running, State: { Paused: true } } },
      ["start web", "pause web"],
      "running: true\npaused: true\n",
    ],
  ])("the arguments %j and the existing state %j lead to the steps %j", (more, state, whys, after) => {
    const { steps, diffs, fail, leavesNoTrace } = plan(more, state);
    expect([fail, leavesNoTrace, steps.map(({ why }) => why), diffs[0]?.after]).toEqual([
      undefined,
      undefined,
      whys,
      after,
    ]);
  });

  test.each<[JsonObject, string]>([
    [{ state: "stopped", stop_timeout: 3, kill_signal: "HUP" }, "docker stop -t 3 -- web"],
    [{ state: "stopped", forcekill: true, kill_signal: "HUP" }, "docker kill --signal HUP -- web"],
    [{ restart: true, stop_timeout: 0 }, "docker restart -t 0 -- web"],
    [{ image: "i", pull: "yes", platform: "arm64" }, "docker pull --quiet --platform arm64 -- i"],
  ])("the arguments %j lead to the command: %s", (more, command) =>
    expect(commandsOf(plan(more).steps)).toEqual([command]),
  );

  test("is created with the task's platform, first network and default_host_ip", () => {
    const more = {
      image: "i",
      platform: "linux/arm64",
      api_version: "1.41",
      detach: false,
      interactive: true,
      ports: ["2"],
      default_host_ip: "own",
      networks: [{ name: "lan", aliases: ["a"] }],
    };
    const networks = [{ Name: "lan", Options: { "com.docker.network.bridge.host_binding_ipv4": "other" } }];
    const [step] = plan(more, { container: undefined, networks }).steps;
    expect(stdinOf(step).split(" ")[1]).toBe("/v1.41/containers/create?name=web&platform=linux%2Farm64");
    expect(bodyIn(step)).toMatchObject({
      Image: "i",
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      StdinOnce: true,
      HostConfig: { PortBindings: { "2/tcp": [{ HostIp: "own" }] } },
      NetworkingConfig: { EndpointsConfig: { lan: { Aliases: ["a"] } } },
    });
  });

  test("reports a pull in check mode if the image is missing or the task requests it", () => {
    const plans = [
      plan({ image: "i" }, { image: undefined }, true),
      plan({ image: "i", pull: "always", pull_check_mode_behavior: "always" }, {}, true),
    ];
    expect(plans.map(({ steps, unchanged }) => [commandsOf(steps), unchanged])).toEqual([
      [["docker pull --quiet -- i"], undefined],
      [["docker pull --quiet -- i"], undefined],
    ]);
  });

  test("gets container_default_behavior's defaults only for omitted arguments, and an update sends only updatable settings", () => {
    const more = {
      image: "i",
      container_default_behavior: "compatibility",
      init: true,
      ports: ["1:2"],
      volumes: ["./a:/b"],
      pid_mode: "container:db",
    };
    expect(bodyIn(plan(more, { container: undefined, others: [{ Id: "0db" }] }).steps[0])).toMatchObject({
      Tty: false,
      OpenStdin: false,
      AttachStdout: false,
      HostConfig: {
        AutoRemove: false,
        Init: true,
        Memory: 0,
        Privileged: false,
        ReadonlyRootfs: false,
        PidMode: "container:db",
        Binds: ["/cwd/a:/b:rw"],
        PortBindings: { "2/tcp": [{ HostIp: "0.0.0.0", HostPort: "1" }] },
      },
    });
    expect(bodyIn(plan({ cpu_shares: 5, privileged: false }).steps[0])).toEqual({ CpuShares: 5 });
  });

  test("has the secrets in its environment hidden in a diff", () => {
    const names = [
      "env.PASSWD",
      "env.A_PASSPHRASE",
      "env.secret",
      "env.TOKEN",
      "env.CREDENTIALS",
      "env.APIKEY",
      "env.API_KEY",
      "env.PRIVATEKEY",
      "labels.env.token",
    ];
    const { after } = containerDiff(
      web(),
      names.map((name) => ({ name, wanted: "seen", found: null, updates: false })),
    );
    expect(after.split("\n").filter((line) => line.includes("seen"))).toEqual(['labels.env.token: "seen"']);
  });
});
