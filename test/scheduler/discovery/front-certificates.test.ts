import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import {
  type CertificateRefusal,
  FrontCertificates,
} from "../../../src/scheduler/discovery/front-certificates.ts";
import { TestAuthority } from "../../support/certificates.ts";

test("a host counts as certified while one of its certificates is valid", async () => {
  const authority = new TestAuthority();
  onTestFinished(() => authority.remove());
  const given = [
    { names: "DNS:over.example.com", days: -1 },
    { names: "DNS:a.example.com,DNS:b.example.com", days: 10 },
    { names: "DNS:b.example.com", days: 20 },
  ].map((host) => join(authority.certify({ role: "master", ...host }), "host.pem"));
  let laterMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + laterMs };
  const certificates = new FrontCertificates({ given, own: join(authority.folder, "own"), clock });
  await certificates.look();
  const after = (days: number): readonly string[] | undefined => {
    laterMs = days * 86_400_000;
    return certificates.front.certifiedHosts;
  };
  expect(after(-5)).toEqual([]);
  expect(after(0)).toEqual(["a.example.com", "b.example.com"]);
  expect(after(15)).toEqual(["b.example.com"]);
  expect(after(25)).toEqual([]);
  expect(certificates.front.certificates).toBe(given.join(" crt "));
});

test("a certificate that ends gives way to one that lasts, though no file changes", async () => {
  const authority = new TestAuthority();
  onTestFinished(() => authority.remove());
  const [given, own] = [join(authority.folder, "given"), join(authority.folder, "own")];
  mkdirSync(given);
  for (const [name, names, days] of [
    ["both", "DNS:b.example.com,DNS:example.org", 10],
    ["new", "DNS:*.example.com", 20],
    ["old", "DNS:a.example.com", 10],
  ] as const)
    copyFileSync(join(authority.certify({ role: "master", names, days }), "host.pem"), join(given, name));
  let laterMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + laterMs };
  const certificates = new FrontCertificates({ given: [given], own, clock });
  const shownAfter = async (days: number): Promise<readonly string[]> => {
    laterMs = days * 86_400_000;
    await certificates.look();
    return readdirSync(certificates.front.certificates ?? "");
  };
  expect(await shownAfter(0)).toEqual(["both", "new", "old"]);
  expect(await shownAfter(9.98)).toEqual(["0-both", "0-new"]);
  expect(await shownAfter(11)).toEqual(["0-new"]);
  expect(await shownAfter(21)).toEqual(["both", "new", "old"]);
});

test("a certificate that HAProxy refuses costs none of the others", async () => {
  const authority = new TestAuthority();
  onTestFinished(() => authority.remove());
  const at = (name: string): string => join(authority.folder, name);
  const [given, obtained, own] = [at("given"), at("obtained"), at("own")];
  for (const [folder, names] of [
    [given, "DNS:*.example.com"],
    [obtained, "DNS:example.org"],
  ] as const) {
    mkdirSync(folder);
    copyFileSync(join(authority.certify({ role: "master", names }), "host.pem"), join(folder, "a.pem"));
  }
  for (const name of ["half.pem", ".hidden"]) writeFileSync(join(given, name), "-----BEGIN");
  const certificates = new FrontCertificates({ given: [given, at("none")], obtained, own });
  await certificates.look();
  expect(await certificates.leaveOutBad(async () => "it is something else")).toBe(false);
  const refusal: CertificateRefusal = async (front) =>
    front.certificates !== undefined && readdirSync(own).includes("0-half.pem") ? "no key" : undefined;
  expect([await certificates.leaveOutBad(refusal), await certificates.leaveOutBad(refusal)]).toEqual([
    true,
    false,
  ]);
  await certificates.look();
  expect(certificates.front).toEqual({ certificates: own, certifiedHosts: ["*.example.com", "example.org"] });
  expect(readdirSync(own)).toEqual(["0-a.pem", "2-a.pem"]);
  expect(certificates.problems.map(({ what }) => what)).toEqual([
    `there is no certificate at ${at("none")}`,
    `the certificate ${join(given, "half.pem")} is left out: no key`,
  ]);
  const hosts = ["www.example.com", "a.b.example.com", "example.org"];
  expect(hosts.filter((host) => certificates.isGivenFor(host))).toEqual(["www.example.com"]);
});
