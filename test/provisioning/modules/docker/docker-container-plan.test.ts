/** What docker_container plans, given the Docker Engine's data on the container, its image and its networks. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { parseInspectOutput } from "../../../../src/provisioning/modules/docker/docker-engine.ts";
import { tagOf } from "../../../../src/provisioning/modules/docker/docker-image-name.ts";
import { acceptsArgs, type FakeResults, planModule } from "../run-module.ts";

const image = { Id: "sha256:1", Os: "linux", Architecture: "amd64", Config: { Cmd: ["serve"] } };
const running = { Image: "sha256:1", State: { Running: true }, Config: { Image: "web", Cmd: ["serve"] } };
/** The results are in query order: the container, its image, and anything else that the task names. */
const inspected = (...all: readonly (JsonObject | undefined)[]): FakeResults =>
  Object.fromEntries(all.map((one, at) => [`script ${at}`, { stdout: JSON.stringify(one ? [one] : []) }]));
const round = (args: JsonObject, answers: FakeResults, earlier?: FakeResults) =>
  planModule("docker_container", { name: "c", image: "web", ...args }, answers, { earlier });
const recreateSteps = ["stop c", "remove the container c", "create the container c", "start c"];

async function requestOf(args: JsonObject, answers = inspected(undefined, image)): Promise<JsonObject> {
  const { runs } = await round(args, answers);
  const request = new TextDecoder().decode(runs.find(({ stdin }) => stdin !== undefined)?.stdin);
  return JSON.parse(request.split("\r\n\r\n")[1] ?? "") as JsonObject;
}

describe("a running container", () => {
  const config = (more: JsonObject) => ({ Config: { ...running.Config, ...more } });
  const host = (HostConfig: JsonObject) => ({ HostConfig });
  const inBridge = (MacAddress: string) => ({ NetworkSettings: { Networks: { bridge: { MacAddress } } } });
  const limit = (Name: string, Soft = 1) => ({ Name, Soft, Hard: 1 });
  const logging = (size: string) => host({ LogConfig: { Type: "local", Config: { "max-size": size } } });
  const logs = { log_driver: "local", log_options: { "max-size": "1m" } };

  test.each<[string, JsonObject, JsonObject]>([
    [
      "an empty command means the image's command, whatever else is set",
      { command: [], user: "u" },
      config({ User: "u" }),
    ],
    ["an empty entrypoint keeps the image's command", { command: [], entrypoint: [] }, {}],
    [
      "a custom entrypoint has no command",
      { command: [], entrypoint: ["sh"] },
      config({ Entrypoint: ["sh"], Cmd: null }),
    ],
    ["newer Engines report the MAC address per network", { mac_address: "AA-BB" }, inBridge("aa:bb")],
    ["an unset option is not compared with the MAC address", { user: "" }, inBridge("aa:bb")],
    ["the log options match", logs, logging("1m")],
    ["an unset network mode means bridge", { network_mode: "bridge" }, {}],
  ])("is left unchanged: %s", async (_, args, found) => {
    expect((await round(args, inspected({ ...running, ...found }, image))).whys).toEqual([]);
  });

  test.each<[string, JsonObject, JsonObject]>([
    [
      "a custom entrypoint if the container still has the image's command",
      { command: [], entrypoint: ["sh"], user: "" },
      config({ Entrypoint: ["sh"] }),
    ],
    ["another MAC address", { mac_address: "aa:cc" }, inBridge("aa:bb")],
    ["a different log option", logs, logging("2m")],
    ["another network mode", { network_mode: "host" }, host({ NetworkMode: "none" })],
    [
      "a ulimit in which one value differs",
      { ulimits: ["nofile:1"] },
      host({ Ulimits: [limit("nofile", 0)] }),
    ],
    [
      "an extra ulimit, compared strictly",
      { ulimits: ["nofile:1"], comparisons: { ulimits: "strict" } },
      host({ Ulimits: [limit("nofile"), limit("nproc")] }),
    ],
    [
      "a mount that lacks its options",
      { mounts: [{ target: "/t", no_copy: true }] },
      host({ Mounts: [{ Type: "volume", Target: "/t" }] }),
    ],
  ])("is recreated for %s", async (_, args, found) => {
    expect((await round(args, inspected({ ...running, ...found }, image))).whys).toEqual(recreateSteps);
  });

  test("a strict env comparison ignores the image's variables even if the container has a custom entrypoint", async () => {
    const args = { entrypoint: ["sh"], comparisons: { env: "strict" } };
    const found = { ...running, ...config({ Entrypoint: ["sh"], Env: ["A=1"] }) };
    expect((await round(args, inspected(found, { ...image, Config: { Env: ["A=1"] } }))).whys).toEqual([]);
  });

  test("a container with a different image is recreated, and the diff shows only the image", async () => {
    const { plan } = await round({}, inspected(running, { ...image, Id: "sha256:2" }));
    expect(plan.diffs).toEqual([
      { path: "container c", before: 'image: "sha256:1"\n', after: 'image: "sha256:2"\n' },
    ]);
  });

  test("shows a bind mount's implicit mode in the diff", async () => {
    const found = { ...running, ...host({ Binds: ["/a:/a", "/b:/b:ro"] }) };
    const { plan } = await round({ comparisons: { volumes: "strict" } }, inspected(found, image));
    expect(plan.diffs).toEqual([
      { path: "container c", before: 'volume_binds: ["/a:/a:rw","/b:/b:ro"]\n', after: "volume_binds: []\n" },
    ]);
  });

  test.each<[string, string[]]>([
    ["desired-image", recreateSteps],
    ["current-image", []],
  ])(
    "image_comparison: %s selects the image whose defaults the container is compared with",
    async (image_comparison, whys) => {
      const args = { command: [], image_comparison, comparisons: { image: "ignore" } };
      const newer = { ...image, Id: "sha256:2", Config: { Cmd: ["other"] } };
      expect((await round(args, inspected(running, newer, image))).whys).toEqual(whys);
    },
  );

  test.each<[JsonObject, JsonObject]>([
    [{ cpu_shares: 2 }, { CpuShares: 2 }],
    [
      { memory: "1K", memory_swap: "4K" },
      { Memory: 1024, MemorySwap: 4096 },
    ],
  ])("is updated in place with %j, keeping the task's swap setting", async (args, update) => {
    expect(await requestOf(args, inspected(running, image))).toEqual(update);
  });

  test.each<[string, JsonObject, string[], true | undefined]>([
    ["healthy", {}, [], undefined],
    ["starting", {}, ["wait until c is healthy"], true],
    ["healthy", { restart: true }, ["restart c", "wait until c is healthy"], undefined],
  ])(
    "state healthy waits for a container that is starting or restarted (health: %s, arguments: %j, steps: %j)",
    async (Status, args, steps, unchanged) => {
      const found = { ...running, State: { Running: true, Health: { Status } } };
      const { whys, plan } = await round({ state: "healthy", ...args }, inspected(found, image));
      expect([whys, plan.unchanged]).toEqual([steps, unchanged]);
    },
  );

  test.each([
    ["sha256:0", true],
    ["sha256:1", undefined],
  ])(
    "a pull is a change only if it brings a different image (ID before the pull: %s, changed: %s)",
    async (Id, hasChanged) => {
      const earlier = inspected(running, { ...image, Id });
      expect((await round({ pull: "always" }, inspected(running, image), earlier)).plan.hasChanged).toBe(
        hasChanged,
      );
    },
  );

  test.each<[string, string[]]>([
    ["linux/x86_64", []],
    ["linux/arm64", ["pull web"]],
    ["windows/amd64", ["pull web"]],
  ])(
    "has its image pulled only if the requested platform differs from the image's (platform: %s, actions: %j)",
    async (platform, whys) => {
      expect((await round({ platform }, inspected(running, image))).whys).toEqual(whys);
    },
  );
});

describe("a new container", () => {
  test("has options such as tty and privileged turned off with container_default_behavior: compatibility", async () => {
    const args = { container_default_behavior: "compatibility" };
    expect(await requestOf(args)).toMatchObject({
      AttachStdout: false,
      OpenStdin: false,
      Tty: false,
      HostConfig: { AutoRemove: false, Init: false, Memory: 0, Privileged: false, ReadonlyRootfs: false },
    });
    expect((await round(args, inspected(undefined, image))).whys).toEqual([
      "create the container c",
      "start c",
    ]);
  });

  test("resolves ./ in volumes to the working directory and ~ to the home", async () => {
    const answers = { ...inspected(undefined, image), "script 2": { stdout: "/srv\n" } };
    expect((await requestOf({ volumes: ["./a:/a", "~/b:/b"] }, answers)).HostConfig).toEqual({
      Binds: ["/srv/a:/a:rw", "/root/b:/b:rw"],
    });
  });

  test("gets the variables of env_file unless env overrides them", async () => {
    const answers = { ...inspected(undefined, image), "path /e": { content: "# so\nA=1=2\n B=2 \n\nC=3\n" } };
    expect((await requestOf({ env_file: "/e", env: { C: "4" } }, answers)).Env).toEqual([
      "A=1=2",
      "B=2",
      "C=4",
    ]);
  });

  test.each<[JsonObject, string[]]>([
    [{ test: ["CMD", "true"] }, ["CMD", "true"]],
    [{ test: "true" }, ["CMD-SHELL", "true"]],
    [{ test: [] }, ["NONE"]],
  ])("the healthcheck argument %j is sent to Docker as the test command %j", async (healthcheck, Test) => {
    expect((await requestOf({ healthcheck })).Healthcheck).toEqual({ Test });
  });

  test("is created in an existing network", async () => {
    const { whys } = await round({ networks: [{ name: "n" }] }, inspected(undefined, image, { Name: "n" }));
    expect(whys).toEqual(["create the container c", "start c"]);
  });

  test("a container that shares another container's network is not disconnected from any network, even with purge_networks", async () => {
    const args = { network_mode: "container:db", purge_networks: true };
    const { whys } = await round(args, inspected(undefined, undefined), inspected());
    expect(whys).toEqual(["create the container c", "start c"]);
  });

  test("a detached container registers no exit status", async () => {
    const { result } = await round({}, inspected(undefined, image));
    expect(result({ printed: "c\n" })).not.toHaveProperty("status");
  });

  const mount = (more: JsonObject) => ({ mounts: [{ target: "/t", ...more }] });
  test.each<[JsonObject, string, string]>([
    [
      { volumes: ["/a:/b:ro,odd"] },
      '"/a:/b:ro,odd" is not a valid volume specification',
      'write "/on/the/host:/in/the/container:ro"',
    ],
    [
      mount({ tmpfs_size: 1 }),
      'tmpfs_size is for mounts of type tmpfs, and "/t" is of type volume',
      'add "type: tmpfs"',
    ],
    [
      mount({ type: "tmpfs", no_copy: true }),
      'no_copy is for mounts of type volume, and "/t" is of type tmpfs',
      'remove "no_copy"',
    ],
    [mount({ type: "tmpfs", tmpfs_mode: "u+w" }), 'tmpfs_mode of "/t" expects octal digits', 'write "1777"'],
  ])("the invalid arguments %j are rejected", async (args, fail, fix) => {
    expect((await round(args, inspected(undefined, image))).plan).toMatchObject({ fail, fix, steps: [] });
  });

  test.each(["image", "user", "*"])("comparisons rejects allow_more_present for %s", async (name) => {
    const { plan } = await round(
      { comparisons: { [name]: "allow_more_present" } },
      inspected(undefined, image),
    );
    expect(plan.fail).toBe(`comparisons: "${name}" expects one of strict, ignore, not "allow_more_present"`);
  });

  test.each<JsonObject>([
    { mounts: [{ source: "s" }] },
    { networks: [{ aliases: ["a"] }] },
    { device_read_bps: [{ path: "/dev/a" }] },
    { device_read_bps: [{ rate: 1 }] },
    { device_read_iops: [{ path: "/dev/a" }] },
    { device_read_iops: [{ rate: 1 }] },
  ])("rejects the incomplete arguments %j", async (args) => {
    expect(await acceptsArgs("docker_container", { name: "c", ...args })).toBe(false);
  });
});

test("removing a missing container takes no steps", async () => {
  expect((await round({ state: "absent" }, inspected(undefined))).plan).toEqual({ steps: [], diffs: [] });
});

test('a Docker error is reported even alongside a "no such container" message', () => {
  const said = "Error: No such container: a\nError: the disk is full";
  const { problem } = parseInspectOutput({ code: 1, stdout: Buffer.from("[]"), stderr: Buffer.from(said) });
  expect(problem?.refused).toBe(said);
});

test.each([
  ["registry:5000/web:1.2", "1.2"],
  ["registry:5000/web", undefined],
  ["web@sha256:00", undefined],
  [`sha256:${"0".repeat(64)}`, undefined],
])("the tag of the image %s is %s", (name, tag) => {
  expect(tagOf(name)).toBe(tag);
});
