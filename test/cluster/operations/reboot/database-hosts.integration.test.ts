/** Runs the real scripts in local shells, with fake `systemctl` and `provision-database` programs. */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { databaseHostsOf } from "../../../../src/cluster/operations/reboot/database-hosts.ts";
import { hostStatus } from "../../../support/database-views.ts";

function host(name: string, units: string, program = "false") {
  const fakes = `systemctl() { case " ${units} " in *" $3 "*) ;; *) return 1 ;; esac; }
    timeout() { shift; "$@"; }
    provision-database() { ${program}; }`;
  const exchange = async ([{ script }]) => {
    const { status, stdout } = spawnSync("bash", ["-c", `${fakes}\n${script}`]);
    return [{ code: status, stdout }];
  };
  return {
    name,
    become: () => undefined,
    connect: async () => ({ shell: async () => ({ exchange }), close() {} }),
  };
}
const unreachable = (name: string) => ({
  name,
  connect: () =>
    Promise.reject(new ProvisionError({ code: "host-timeout", action: "connect", state: "down" })),
});
const both = "provision-patroni provision-etcd";
const { signal } = new AbortController();

test("finds the copies and the witness; only an unreachable database host is assumed to be a member", async () => {
  const hosts = [
    host("d1", both, `echo '${JSON.stringify(hostStatus, null, 2)}'`),
    host("d2", both),
    unreachable("d3"),
    host("decommissioned", ""),
    host("m1", "provision-etcd"),
    unreachable("m2"),
  ];
  expect(await databaseHostsOf(hosts, ["d1", "d2", "d3", "decommissioned"], signal).members()).toEqual([
    { host: "d1", hasCopy: true, status: hostStatus },
    { host: "d2", hasCopy: true },
    { host: "d3", hasCopy: true },
    { host: "m1", hasCopy: false },
  ]);
});

test("a refused switchover throws the host's reason", async () => {
  const hosts = [host("d1", both, 'echo "refused: $*" >&2; false'), host("d2", both, "true")];
  const databases = databaseHostsOf(hosts, ["d1", "d2"], signal);
  await expect(databases.switchOver("d1")).rejects.toMatchObject({ state: "refused: switchover --from d1" });
  await expect(databases.switchOver("d2")).resolves.toBeUndefined();
});
