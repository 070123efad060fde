import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { AddressLeases } from "../../../../../src/scheduler/mesos/agent/docker/address-leases.ts";

const directory = mkdtempSync(join(tmpdir(), "provision-leases-"));
afterAll(() => rmSync(directory, { recursive: true }));
const subnet = "10.208.1.0";
const none = new Set();

function open(name) {
  const leases = new AddressLeases(join(directory, name), () => undefined);
  leases.assignSubnet("shop", subnet);
  return leases;
}

test("a service gets its address again after an agent restart, and no other container ever gets it", () => {
  const address = open("kept").take(subnet, none, "db.shop");
  const leases = open("kept");
  const others = Array.from({ length: 600 }, () => leases.take(subnet, none, undefined));
  expect(others).not.toContain(address);
  expect(new Set(others).size).toBe(60);
  expect(leases.take(subnet, none, "db.shop")).toBe(address);
});

test("a full subnet never gives away the address of a stopped service", () => {
  const leases = open("full");
  const leased = leases.take(subnet, none, "stopped.shop");
  const used = new Set(Array.from({ length: 60 }, () => leases.take(subnet, none, undefined)));
  expect([leases.take(subnet, used, undefined), leases.take(subnet, used, "stopped.shop")]).toEqual([
    undefined,
    leased,
  ]);
});

test("a network prefers its former subnet, then unused ones, and reuses one with leases last", () => {
  const leases = open("subnets");
  leases.take(subnet, none, "db.shop");
  leases.assignSubnet("blog", "10.208.1.64");
  const [block, unused] = ["10.208.0.0/23", ["10.208.1.128/26", "10.208.1.192/26"]];
  expect(leases.subnetsFor("shop", block)).toEqual([`${subnet}/26`, ...unused]);
  expect(leases.subnetsFor("wiki", block)).toEqual(unused);
  expect(leases.reusableSubnets([], block)).toEqual(["10.208.1.64/26", `${subnet}/26`]);
  expect(leases.reusableSubnets(["blog"], block)).toEqual([`${subnet}/26`]);
});

test("a host's block has subnets for 252 networks", () => {
  expect(new Set(open("block").subnetsFor("shop", "10.208.0.0/18")).size).toBe(252);
});

test("a /24 of format 1 keeps its addresses, and shrinks when it is created again only if none is lost", () => {
  const subnets = [
    { network: "shop", subnet, leases: [{ holder: "db.shop", address: "10.208.1.200" }] },
    { network: "blog", subnet: "10.208.2.0", leases: [{ holder: "db.blog", address: "10.208.2.9" }] },
  ];
  writeFileSync(join(directory, "wide"), JSON.stringify({ format: 1, subnets }));
  const block = "10.208.0.0/22";
  expect(open("wide").subnetsFor("shop", block).slice(0, 2)).toEqual([`${subnet}/24`, "10.208.3.0/26"]);
  expect(open("wide").subnetsFor("blog", block)[0]).toBe("10.208.2.0/26");
  const storedFormat = () => JSON.parse(readFileSync(join(directory, "wide"), "utf8")).format;
  open("wide").take(subnet, none, "cache.shop");
  expect(storedFormat()).toBe(1);
  open("wide").assignSubnet("blog", "10.208.2.0", 26);
  expect(storedFormat()).toBe(2);
  const leases = open("wide");
  expect(leases.subnetsFor("wiki", block)[0]).toBe("10.208.2.64/26");
  expect(leases.take(subnet, none, "db.shop")).toBe("10.208.1.200");
  expect(leases.take("10.208.2.0", none, "db.blog")).toBe("10.208.2.9");
});

test("a corrupt file is set aside, and a file from a later release is an error", () => {
  writeFileSync(join(directory, "bad"), "{");
  expect(open("bad").take(subnet, none, "db.shop")).toBe("10.208.1.2");
  expect(existsSync(join(directory, "bad.corrupt"))).toBe(true);
  writeFileSync(join(directory, "later"), '{"format": 3}');
  expect(() => open("later")).toThrow("later version");
});
