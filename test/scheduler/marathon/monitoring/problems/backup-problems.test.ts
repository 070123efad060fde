import { expect, test } from "vitest";
import { backupProblems } from "../../../../../src/scheduler/marathon/monitoring/problems/backup-problems.ts";
import { ResticError } from "../../../../../src/scheduler/restic/restic-error.ts";
import { World } from "../../support/world.ts";

function whatOf(backup: object, verification: object = {}): readonly string[] {
  const world = new World();
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  world.create({ id: "/db", cmd: "db", container: { type: "MESOS", volumes } });
  const backups = {
    access: { read: () => ({ settings: {} }) },
    overview: () => ({}),
    statusOf: () => ({ backup, verification }),
  };
  return backupProblems(world.state, backups).map(({ what }) => what);
}

const unreachable = new ResticError({ location: "s3:hunter2", environment: {} }, ["Fatal: dial tcp hunter2"])
  .message;

test.each([
  [unreachable, "the repository is unreachable; check backup_repository, the server and the network"],
  ["PROVISION_BACKUP_COMMAND exited with status 1: hunter2", "PROVISION_BACKUP_COMMAND did not succeed"],
  ["rsync failed: hunter2", "provision doctor shows the error"],
])("a failed backup names its cause without quoting the error (%s)", (message, cause) => {
  expect(whatOf({ failure: { message } })).toEqual([`the backup of /db#0 failed: ${cause}`]);
});

test("a verification is reported only if the backup itself has no problem", () => {
  expect(whatOf({}, {})).toEqual([]);
  expect(whatOf({}, { overdue: true })).toEqual([
    "the verification of the backup of /db#0 is overdue: none has succeeded",
  ]);
  expect(whatOf({ overdue: true }, { overdue: true })).toEqual([
    "the backup of /db#0 is overdue: none has succeeded",
  ]);
});
