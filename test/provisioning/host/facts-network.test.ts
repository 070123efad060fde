import { expect, test } from "vitest";
import { networkFacts } from "../../../src/provisioning/host/facts-network.ts";

const facts = (ip: string, files: Readonly<Record<string, string>> = {}) =>
  networkFacts({
    file: (path) => files[path] ?? "",
    paths: () => [],
    section: (name) => (name === "ip" ? ip : ""),
    sections: () => [],
  });

test("an interface's first address is its own, the others are its further ones", () => {
  const { interfaces, eth0, all_ipv4_addresses } = facts(`1: lo    inet 127.0.0.1/8 scope host lo
2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0
2: eth0    inet 10.0.0.6/24 brd 10.0.0.255 scope global secondary eth0
2: eth0    inet6 fe80::1/64 scope link
`);
  expect(interfaces).toEqual(["lo", "eth0"]);
  expect(eth0).toMatchObject({
    ipv4: { address: "10.0.0.5", netmask: "255.255.255.0", broadcast: "10.0.0.255" },
    ipv4_secondaries: [{ address: "10.0.0.6" }],
    ipv6: [{ address: "fe80::1", prefix: "64", scope: "link" }],
  });
  expect(all_ipv4_addresses).toEqual(["10.0.0.5", "10.0.0.6"]);
});

test("the default route is the one to everywhere with the lowest metric, and IPv6 shows its global address", () => {
  const four = (name: string, to: string, mask: string, metric: number) =>
    `${name} ${to} 0100000A 3 0 0 ${metric} ${mask}\n`;
  const [zero, hop] = ["0".repeat(32), "20010000000000010000000000000001"];
  const six = (name: string, metric: string, to = `${zero} 00`, via = hop) =>
    `${to} ${zero} 00 ${via} ${metric} 1 0 3 ${name}\n`;
  const files: Record<string, string> = {
    "/proc/net/route": [
      "Iface\n",
      four("half", "00000000", "00000080", 0),
      four("slow", "00000000", "00000000", 100),
      four("best", "00000000", "00000000", 20),
      four("worst", "00000000", "00000000", 300),
    ].join(""),
    "/proc/net/ipv6_route": [
      six("lo", "00"),
      six("half", "00", `${zero} 01`),
      six("direct", "00", undefined, zero),
      six("slow", "10"),
      six("best", "0f"),
      six("worst", "ff"),
    ].join(""),
  };
  const ip = "2: best    inet6 fe80::1/64 scope link\n2: best    inet6 2001::5/64 scope global\n";
  expect(facts(ip, files)).toMatchObject({
    default_ipv4: { interface: "best", gateway: "10.0.0.1" },
    default_ipv6: { interface: "best", gateway: "2001:0:0:1::1", address: "2001::5" },
  });
});

test("no address of the loopback's network counts as the host's, on whatever interface", () => {
  const ip = "2: eth0    inet 127.0.1.1/8 scope host eth0\n2: eth0    inet 10.0.0.5/24 scope global eth0\n";
  expect(facts(ip)["all_ipv4_addresses"]).toEqual(["10.0.0.5"]);
});

test("the first route may be the default one, and an interface with a link's address alone shows that", () => {
  const zero = "0".repeat(32);
  const files = {
    "/proc/net/route": "Iface\neth0 00000000 0100000A 3 0 0 0 00000000\n",
    "/proc/net/ipv6_route": `${zero} 00 ${zero} 00 20010001000200030004000500060007 00 1 0 3 eth0\n`,
    "/proc/net/if_inet6": "fe800000000000000000000000000001 02 40 20 80 eth0\n",
  };
  expect(facts("2: eth0    inet6 fe80::1/64 scope link\n", files)).toMatchObject({
    eth0: { ipv6: [{ address: "fe80::1" }] },
    default_ipv4: { gateway: "10.0.0.1" },
    default_ipv6: { gateway: "2001:1:2:3:4:5:6:7", address: "fe80::1" },
  });
});
