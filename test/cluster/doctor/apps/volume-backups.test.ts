import { expect, test } from "vitest";
import { volumeBackupFindings } from "../../../../src/cluster/doctor/apps/volume-backups.ts";

const findingsOf = (workloads: object) =>
  volumeBackupFindings({
    report: { hosts: [{ marathon: { led: { workloads } } }] },
    type: (command: string) => `provision ${command}`,
  }).map(({ kind, what, fix }) => [kind, what, fix.split("  #")[0]]);

const fine = { last: { at: "2027-01-04T03:00:00.000Z" }, overdue: false };
const failed = { ...fine, failure: { at: "2027-01-05T03:00:00.000Z", message: "the repository is full" } };
const volume = { appId: "/db", set: "/db#0", backup: fine, verification: fine };

test("a cluster with working backups, or without a repository, has no findings", () => {
  expect(
    findingsOf({ volumes: [volume, { appId: "/other", set: "/other#0" }], backups: { cluster: fine } }),
  ).toEqual([]);
});

test("a failed or overdue backup or verification is reported once per volume set, with its cause and a fix command", () => {
  const broken = { ...volume, backup: failed, verification: { overdue: true } };
  expect(findingsOf({ volumes: [broken, broken], backups: { cluster: { ...fine, overdue: true } } })).toEqual(
    [
      [
        "volume-backup-failed",
        "the backup of /db#0 failed: the repository is full",
        "provision volume backup '/db#0'",
      ],
      [
        "volume-verification-overdue",
        expect.stringContaining("none has succeeded"),
        "provision volume verify '/db#0'",
      ],
      [
        "cluster-upload-overdue",
        expect.stringContaining("2027-01-04T03:00Z"),
        "provision backup --repository",
      ],
    ],
  );
});

const weightsOf = (backups: object) =>
  volumeBackupFindings({
    report: {
      hosts: [
        { marathon: { led: { workloads: { volumes: [volume, { ...volume, set: "/db#1" }], backups } } } },
      ],
    },
    type: (command: string) => command,
  }).map(({ kind, weight, what }) => `${weight} ${kind}: ${what}`);

test.each([
  [["a", "b"], "they are on a and b"],
  [["a"], "their only copy is on a"],
])("backups on %j alone get one warning, until they have an off-site copy", (hosts, text) => {
  const stores = { hosts, copies: fine };
  expect(weightsOf({ stores, isOffSite: false })).toEqual([
    `warning backups-on-site: the backups have no off-site copy: ${text}`,
  ]);
  expect(weightsOf({ stores, isOffSite: true })).toEqual([]);
});

test.each([
  ["warning", "the repository on b is unreachable", false],
  ["risk", "the repository on b is unreachable", true],
  ["risk", "the repository on b is full (restic: 507 Insufficient Storage)", false],
])("a missing copy is a %s if %s (overdue: %s)", (weight, message, overdue) => {
  const stores = { hosts: ["a", "b"], copies: { failure: { message }, overdue } };
  expect(weightsOf({ stores, isOffSite: true })).toEqual([
    expect.stringMatching(new RegExp(`^${weight} backup-single-copy: .* on b is`)),
  ]);
});

test("a failed backup of host paths is reported", () => {
  expect(findingsOf({ hostPaths: [{ appId: "/web", set: "/web@a", backup: failed }] })).toEqual([
    ["volume-backup-failed", expect.stringContaining("/web@a failed"), expect.stringContaining("/web@a")],
  ]);
});
