/** The Docker modules with the placeholder values that roles use for "not set", on hosts that Ansible has configured. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { type FakeResults, planModule } from "../run-module.ts";

const inspected = (...all: readonly JsonObject[]): FakeResults =>
  Object.fromEntries(all.map((one, at) => [`script ${at}`, { stdout: JSON.stringify([one]) }]));
const image = { Id: "sha256:1", Config: {} };

async function containerSteps(args: JsonObject, found: JsonObject) {
  const container = { Image: "sha256:1", State: { Running: true }, ...found };
  const answers = inspected(container, image, { Name: "n" });
  const { whys, plan } = await planModule("docker_container", { name: "c", image: "web", ...args }, answers);
  expect(plan.fail).toBeUndefined();
  return whys;
}
const published = (HostIp: string) => ({
  Config: { ExposedPorts: { "80/tcp": {} } },
  HostConfig: { PortBindings: { "80/tcp": [{ HostIp, HostPort: "80" }] } },
});

test.each<[JsonObject, JsonObject]>([
  [{ volumes: ["~/data/:/data"] }, { HostConfig: { Binds: ["/root/data:/data:rw"] } }],
  [
    { networks: [{ name: "n", ipv4_address: "", ipv6_address: "" }] },
    { HostConfig: { NetworkMode: "n" }, NetworkSettings: { Networks: { n: {} } } },
  ],
  [{ memory: 100, memory_swap: 0 }, { HostConfig: { Memory: 100, MemorySwap: 200 } }],
  [
    { healthcheck: { test: ["CMD", "x"], interval: "" } },
    { Config: { Healthcheck: { Test: ["CMD", "x"] } } },
  ],
  [{ ports: ["80:80"], default_host_ip: "" }, published("")],
])("a container that already matches the arguments %j is left unchanged", async (args, found) => {
  expect(await containerSteps(args, found)).toEqual([]);
});

test("a container is recreated if its ports must also be published on IPv6", async () => {
  const steps = await containerSteps({ ports: ["80:80"], default_host_ip: "" }, published("0.0.0.0"));
  expect(steps).toContain("create the container c");
});

test.each([
  [true, ["restart c", "pause c"]],
  [false, ["restart c"]],
])(
  "a restart unpauses a container, which is paused again only on request (paused: %s)",
  async (paused, steps) => {
    const found = { State: { Running: true, Paused: true } };
    expect(await containerSteps({ restart: true, paused }, found)).toEqual(steps);
  },
);

test("an empty image argument counts as omitted", async () => {
  const { scripts } = await planModule("docker_container", { name: "c", image: "" });
  expect(scripts.flatMap(({ args }) => args)).not.toContain("");
});

const network = { Name: "n", Driver: "bridge", IPAM: { Driver: "default" } };
test.each<[string, JsonObject, JsonObject]>([
  ["docker_network", { driver: "", ipam_driver: "" }, network],
  ["docker_network", { config_only: true }, { ...network, Driver: "null", ConfigOnly: true }],
  ["docker_volume", { driver: "", recreate: "options-changed" }, { Driver: "local" }],
  ["docker_image", { source: "local", repository: "", archive_path: "" }, image],
])("the %s module with %j leaves a matching Docker object unchanged", async (module, args, found) => {
  const { plan } = await planModule(module, { name: "n", ...args }, inspected(found));
  expect([plan.fail, plan.steps]).toEqual([undefined, []]);
});

test.each<[JsonObject, JsonObject]>([
  [{ ipam_driver_options: {} }, { Options: { a: "1" } }],
  [
    { ipam_config: [{ subnet: "fd00::/64", aux_addresses: { a: "1" } }] },
    { Config: [{ Subnet: "fd00::/64", AuxiliaryAddresses: { a: "1", b: "2" } }] },
  ],
])("a network is recreated if it has options beyond the requested %j", async (args, IPAM) => {
  const { whys } = await planModule(
    "docker_network",
    { name: "n", ...args },
    inspected({ ...network, IPAM }),
  );
  expect(whys).toEqual(["remove the network n", "create the network n"]);
});
