/** The roles and the CLI with fake Mesos packages of both layouts and the built-in Marathon, on one host. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { program } from "../support/provision.ts";
import { finished } from "../support/tls-cluster.ts";

let cwd: string;
let hosts: RehearsalHosts;

const shell = (script: string) =>
  runProgram("docker", ["exec", containerName(hosts.id, "node"), "sh", "-ec", script]);

async function attempt(line: string, input = "") {
  const [command = "", ...args] = line.split(" ");
  const child = spawn(program, [command, "-i", "hosts.ini", "-i", hosts.inventoryFile, ...args], { cwd });
  child.stdin.on("error", () => undefined).end(input);
  const { code, stdout, stderr } = await finished(child);
  return { code, output: stdout + stderr };
}

async function cli(line: string, input = ""): Promise<string> {
  const { code, output } = await attempt(line, input);
  expect(code, `${line}\n${output.slice(-3000)}`).toBe(0);
  return output;
}

async function expectFailure(line: string, message: string): Promise<void> {
  const { code, output } = await attempt(line);
  expect(output).toContain(message);
  expect(code).not.toBe(0);
}

const inventory = (name: string): string => `[mesos_masters]
node zoo_id=1
[mesos_slaves]
node
[all:vars]
scheduler_source=package
cluster_tls=false
marathon_source=builtin
mesos_package=${name}
mesos_repository="deb [trusted=yes] file:///srv/mesos ./"
mesos_slave_port=5151
mesos_open_files=infinity
`;

describe("Mesos from packages", () => {
  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), "provision-packages-"));
    const say = () => undefined;
    hosts = await startHosts({
      id: `packages-${process.pid}`,
      image: await prepareRehearsal(say),
      names: ["node"],
      keep: false,
      say,
    });
    await runProgram("docker", [
      "cp",
      join(import.meta.dirname, "packages"),
      `${containerName(hosts.id, "node")}:/srv/`,
    ]);
    await shell("sh /srv/packages/build-repository.sh");
  });
  afterAll(async () => {
    await hosts.remove();
    rmSync(cwd, { recursive: true });
  });

  describe.each([
    { name: "mesos", unit: "mesos-slave" },
    { name: "aventer-mesos", unit: "mesos-agent" },
  ])("$name", ({ name, unit }) => {
    const mainPid = async () => Number(await shell(`systemctl show --value -p MainPID ${unit}`));

    test("a run migrates an earlier release's files, and a second run changes nothing", async () => {
      await shell(`if dpkg -s mesos; then systemctl disable --now mesos-master mesos-slave; dpkg -P mesos; systemctl daemon-reload; fi
        cd /etc; mkdir -p mesos-master mesos-slave; rm -f mesos-*.written
        for each in mesos-master mesos-slave; do echo obsolete | tee $each/.written $each/obsolete; done
        touch mesos-slave/.shared; echo 2days >mesos-slave/gc_delay`);
      writeFileSync(join(cwd, "hosts.ini"), inventory(name));
      expect(await cli("run --plain")).toContain("The cluster is ready");
      expect(await cli("run --plain")).not.toMatch(/^[\d:]+ changed /m);
      expect(await shell("cat /etc/default/mesos")).not.toContain("MESOS_");
      expect(await shell("apt-cache policy zookeeper")).toMatch(/Candidate: 3\..* 99 100/s);
      const log = await cli("logs mesos-slave --since 1h --grep stand-in");
      for (const flag of ["--port=5151", "--gc_delay=2days"])
        expect(log).toMatch(new RegExp(`stand-in ${unit} .*${flag}`));
    });

    test("apps can be deployed, but app exec reports that it is unavailable with upstream Mesos", async () => {
      await cli("app deploy -", `{id: /${name}, cmd: sleep 900, cpus: 0.1, mem: 32}`);
      await expectFailure(`app exec ${name} -- true`, "unavailable with upstream Mesos");
      await cli(`app scale ${name} 0`);
    });

    test("restart, stop, start, status and doctor use the package's unit", async () => {
      const before = await mainPid();
      await cli(`restart ${unit}`);
      expect([0, before]).not.toContain(await mainPid());
      await cli("stop mesos-slave --now");
      expect(await mainPid()).toBe(0);
      await cli("start mesos-slave");
      expect(await cli("status -T 60")).toContain(`${name} 1.11.0`);
      await shell(`systemctl disable ${unit}`);
      const { output } = await attempt("doctor -T 60");
      await shell(`systemctl enable ${unit}`);
      expect(output).toContain(`systemctl enable ${unit}`);
      expect(output).not.toContain("/etc/");
    });
  });

  test.each([
    [
      '--tags mesos-slave -e {"mesos_slave_extra_flags":{"image_gc":"false"}}',
      "built-in daemons support: image_gc",
    ],
    ["--tags base -e marathon_source=package", "marathon_source to builtin again"],
    ["--tags base -e marathon_source=package -e scheduler_source=builtin", "only with Mesos from packages"],
  ])(
    "provision run fails with an explanation for settings that Mesos from packages does not support (arguments: %s)",
    (args, message) => expectFailure(`run --plain ${args}`, message),
  );

  test("reboot brings mesos-agent back, and decommission disables it", async () => {
    await shell("touch /run/not-rebooted");
    await cli("reboot --yes -T 60");
    expect(await shell("systemctl is-active mesos-agent; ls /run")).not.toContain("not-rebooted");
    await cli("decommission node --now --all-masters");
    expect(await shell("systemctl show -p UnitFileState mesos-agent")).toContain("=disabled");
  });
});
