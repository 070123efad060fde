/** How doctor diagnoses invalid host certificates, and daemons that never finish a handshake. */
import { execFileSync } from "node:child_process";
import { Duplex, duplexPair, PassThrough } from "node:stream";
import { type PeerCertificate, TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import {
  hostCertificate,
  requireMasterCertificate,
  upgradeToTls,
  zooKeeperCertificate,
} from "../../../../src/cluster/client/host-identity.ts";
import { diagnose } from "../../../../src/cluster/doctor/diagnose.ts";
import { ago, type ClusterOverrides, reportOf } from "../../operations/support/cluster-reports.ts";
import { snapshotOf } from "../../operations/support/fake-probe-output.ts";

/** Returns a key and its self-signed certificate. */
const selfSigned = (): string =>
  execFileSync(
    "openssl",
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -subj /CN=master".split(" "),
    { encoding: "utf8", stdio: "pipe" },
  );
const [own, foreign] = [selfSigned(), selfSigned()];
const certificateOf = (pem: string): string => pem.slice(pem.indexOf("-----BEGIN CERT"));
const type = (command: string, after = ""): string => `${command} ${after}`.trim();
const diagnosed = (cluster: ClusterOverrides) => diagnose(reportOf(cluster), type);

test("a TLS handshake with a daemon that accepts the connection but stays silent times out", async () => {
  const frozen = Duplex.from({ readable: new PassThrough(), writable: new PassThrough() });
  const pem = Buffer.from(own);
  const patience = new AbortController();
  const secure = upgradeToTls(frozen, { key: pem, cert: pem, ca: pem }, undefined, patience.signal);
  patience.abort();
  await expect(secure).rejects.toThrow("timed out");
  expect(frozen.destroyed).toBe(true);
});

test.each([
  ["signed by the second of two CAs", [foreign, own], undefined, undefined],
  ["signed by another CA", [foreign], undefined, hostCertificate],
  ["with an older copy for ZooKeeper", [own, foreign], certificateOf(foreign), undefined],
  ["with a copy from another CA", [own], certificateOf(foreign), zooKeeperCertificate],
  ["with a truncated copy", [own], certificateOf(own).slice(0, 99), zooKeeperCertificate],
  ["without a copy", [own], "", zooKeeperCertificate],
])(
  "the probe reports the host certificate, or ZooKeeper's copy of it, if no trusted CA signed it (case: a host certificate %s)",
  (_, trusted, copy, refused) => {
    const identity = own + trusted.map(certificateOf).join("");
    const more: Record<string, string> =
      copy === undefined ? {} : { [`certificate ${zooKeeperCertificate}`]: copy };
    expect(snapshotOf({ identity, ...more }).details.refusedCertificate).toBe(refused);
  },
);

test.each([
  { refusedCertificate: zooKeeperCertificate },
  { certificates: [{ path: zooKeeperCertificate, startsAt: ago(9000), endsAt: ago(60) }] },
])("an invalid ZooKeeper certificate is the root cause of a server outside the quorum: %j", (details) => {
  expect(diagnosed({ hosts: { m2: { zooKeeper: "none", details } } })).toMatchObject([
    {
      kind: "identity-lost",
      fix: "run --tags certificates,zookeeper && restart zookeeper -l m2",
      follows: [{ kind: "server-apart" }],
    },
  ]);
});

test("a rejected host certificate is the root cause when its bridge cannot reach Marathon", () => {
  const details = {
    refusedCertificate: hostCertificate,
    routing: [{ what: "no Marathon answers", lacksMarathon: true }],
  };
  expect(diagnosed({ hosts: { s1: { details } } })).toMatchObject([
    { kind: "identity-lost", follows: [{ kind: "not-routed" }] },
  ]);
});

test("the fix for unreadable certificates is a run and a restart, not their removal", () => {
  const said = 'Cannot take the certificate from "/etc/provision/tls" (flag tls_dir): permission denied';
  const marathon = { state: "activating", restarts: 5, startedAt: ago(3), said };
  const [finding] = diagnosed({ hosts: { m2: { services: { marathon } } } });
  expect(finding?.fix).toMatch(/^run -l m2 && restart marathon -l m2 /);
});

test("a reinstalled host yields one finding, whose fix is a run on all hosts", () => {
  const { hosts, ...rest } = reportOf({ hosts: { m2: { details: { hasLostIdentity: true } } } });
  const anew = hosts.map((host) =>
    host.host === "m2"
      ? { ...host, services: host.services.filter(({ service }) => service === "haproxy") }
      : host,
  );
  const found = diagnose({ ...rest, hosts: anew }, type).map(({ kind, fix }) => `${kind}: ${fix}`);
  expect(found).toEqual(["service-missing: run"]);
});

test("a TLS handshake succeeds if the cluster's CA signed the master's certificate, and otherwise fails with the reason", async () => {
  const met = (theirs: string) => {
    const [near, far] = duplexPair();
    new TLSSocket(far, { isServer: true, key: theirs, cert: theirs }).on("error", () => undefined);
    const pem = Buffer.from(own);
    return upgradeToTls(near, { key: pem, cert: pem, ca: pem }, requireMasterCertificate).finally(() =>
      far.destroy(),
    );
  };
  await expect(met(own)).resolves.toMatchObject({ authorized: true });
  await expect(met(foreign)).rejects.toThrow("self-signed certificate");
  expect(requireMasterCertificate({ subject: { CN: "slave" } } as PeerCertificate)?.message).toContain(
    "not for a master",
  );
});

test("a TLS handshake fails if it has already timed out or its connection closes", async () => {
  const pem = Buffer.from(own);
  const identity = { key: pem, cert: pem, ca: pem };
  await expect(upgradeToTls(duplexPair()[0], identity, undefined, AbortSignal.abort())).rejects.toThrow(
    "timed out",
  );
  const [near] = duplexPair();
  const cut = upgradeToTls(near, identity);
  near.destroy();
  await expect(cut).rejects.toThrow("closed during the TLS handshake");
});

test("the probe lists both the host's certificate and the CA's", () => {
  const { certificates } = snapshotOf({ identity: own + certificateOf(own) }).details;
  expect(certificates.map(({ path }) => path)).toEqual([hostCertificate, "/etc/provision/tls/ca.pem"]);
});
