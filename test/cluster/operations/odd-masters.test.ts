/** A master that is the only host, and a slave that was one. */
import { expect, test } from "vitest";
import { diagnose } from "../../../src/cluster/operations/diagnose.ts";
import { withoutFormerMasters } from "../../../src/cluster/operations/findings/former-masters.ts";
import { hostCertificate, zooKeeperCertificate } from "../../../src/cluster/operations/host-identity.ts";
import { reportOf } from "./support/cluster.ts";

test.each([
  [[], false],
  [[{ host: "m1", port: 80, service: "haproxy", isSilent: true }], true],
])("the only host asks its front itself: with %j shut, a rule is blamed: %s", (shutPorts, isBlamed) => {
  const details = { shutPorts, frontPorts: [80], refusingRules: ["-A INPUT -p tcp --dport 80 -j DROP"] };
  const report = reportOf({ hosts: { m1: { details } }, ensemble: ["m1"] });
  const found = diagnose({ ...report, hosts: report.hosts.slice(0, 1), slaves: [] }, (command) => command);
  expect(found.some(({ kind }) => kind === "front-shut")).toBe(isBlamed);
});

test.each([
  [zooKeeperCertificate, undefined],
  [hostCertificate, hostCertificate],
])("of a former master only what ails a slave is left, where %s is refused", (refusedCertificate, left) => {
  const report = reportOf({ hosts: { m1: { details: { distrustsMasters: true, refusedCertificate } } } });
  const [former] = withoutFormerMasters({ ...report, ensemble: ["m2", "m3"], slaves: ["m1"] }).hosts;
  expect(former?.details).toMatchObject({
    ensemble: undefined,
    distrustsMasters: false,
    refusedCertificate: left,
  });
});
