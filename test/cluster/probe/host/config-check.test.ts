/** A running service whose configuration would prevent a restart: what the probe prints and what doctor concludes. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { probeScript } from "../../../../src/cluster/probe/host/probe-script.ts";
import { services } from "../../../../src/cluster/services/services.ts";
import { packageRoot } from "../../../support/provision.ts";
import { ago, diagnoseCluster } from "../../operations/support/cluster-reports.ts";
import { snapshotOf, unit } from "../../operations/support/fake-probe-output.ts";

const etc = mkdtempSync(join(tmpdir(), "provision-refused-"));
afterAll(() => rmSync(etc, { recursive: true }));
for (const folder of ["mesos-slave", "docker"]) mkdirSync(join(etc, folder));
writeFileSync(join(etc, "mesos-slave/bogus_flag"), "1\n");
writeFileSync(join(etc, "docker/daemon.json"), "{\n");

interface Host {
  readonly started?: string;
  readonly program?: string;
  readonly dockerSays?: string;
}

/** Runs the real agent. Docker's messages are those of version 20.10. */
function refusalOf(name: string, host: Host) {
  const { started = "2001-01-01", program = "/opt/provision/1/bin/node", dockerSays = "" } = host;
  const script = probeScript({ services, names: [], depth: "doctor", busyMs: 1_000 });
  const part = script.slice(script.indexOf("outdated() {"));
  const units = `${unit(name, { ExecMainStartTimestamp: `${started} 03:00:00 UTC` })}\n\n${unit("haproxy")}`;
  const played = `m() { :; }; timeout() { shift; "$@"; }; readlink() { echo ${program}; }; xargs() { echo "$says"; }\n`;
  const trials = part
    .slice(0, part.indexOf("\nread -r s t"))
    .replaceAll(" /etc/", ' "$PROVISION_ETC"/')
    .replaceAll("/opt/provision/current/bin/", '"$node" "$daemons" ');
  const daemons = join(packageRoot, "src/cluster/runtime/daemon-main.ts");
  const env = {
    PATH: process.env["PATH"],
    PROVISION_ETC: etc,
    u: units,
    says: dockerSays,
    node: process.execPath,
    daemons,
  };
  const { stdout } = spawnSync("sh", ["-c", played + trials], { encoding: "utf8", env });
  return snapshotOf({ units, [`refusal ${name}`]: stdout }).services.find(({ service }) => service === name)
    ?.refusal;
}

test("the bundled agent validates a config file that changed after it started", () => {
  expect(refusalOf("mesos-slave", {})).toEqual({
    said: expect.stringContaining('there is no flag "bogus_flag"'),
    badFile: join(etc, "mesos-slave/bogus_flag"),
  });
  expect(refusalOf("mesos-slave", { started: "2100-01-01" })).toBeUndefined();
  expect(refusalOf("mesos-slave", { program: "/usr/sbin/mesos-slave" })).toBeUndefined();
});

const badFile = "/etc/docker/daemon.json";
const unable = `unable to configure the Docker daemon with file ${badFile}`;

test.each([
  [`${unable}: unexpected EOF`, { said: `${unable}: unexpected EOF`, badFile }],
  [`${unable}: open ${badFile}: permission denied`, undefined],
  ["dockerd needs to be started with root.", undefined],
])(
  "Docker's output counts as a config error only if the file's content is invalid: %j",
  (dockerSays, refusal) => {
    expect(refusalOf("docker", { dockerSays })).toEqual(refusal);
  },
);

const refusing = (file: string, more: object = {}) => {
  const slave = {
    changedConfiguration: { path: file, at: ago(60) },
    refusal: { said: "no", badFile: file },
    ...more,
  };
  return { hosts: { s1: { services: { "mesos-slave": slave } } } };
};
const stray = "/etc/mesos-slave/bogus_flag";
const aside = `provision exec s1 -b -- sh -c 'cp -b ${stray} /root/ && rm ${stray} || test ! -e ${stray}'`;

test("doctor's suggested fix moves an invalid config file aside before it runs the playbook", () => {
  const found = diagnoseCluster(refusing(stray), [{ host: "s1", paths: ["/etc/mesos-slave/ip"] }]);
  expect(found.map(({ kind, what, fix }) => [kind, what, fix.split("  #")[0]])).toEqual([
    [
      "configuration-refused",
      "mesos-slave on s1 is running, but its configuration is invalid: no",
      `${aside} && provision run -l s1`,
    ],
  ]);
});

test.each([
  [stray, `${aside} && provision run -l s1`],
  ["/etc/mesos-slave/a'; reboot", "provision exec s1 -b -- /opt/provision/current/bin/mesos-slave --version"],
])(
  "doctor's fix moves aside or checks an invalid config file before it restarts the service (file: %s)",
  (file, first) => {
    const found = diagnoseCluster(refusing(file, { openFiles: { used: 95, limit: 100 } }));
    expect(found.find(({ kind }) => kind === "files-exhausted")?.fix).toBe(
      `${first} && provision restart mesos-slave -l s1`,
    );
  },
);
