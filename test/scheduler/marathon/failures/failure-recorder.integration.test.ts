/** Tests the failure history with a real ZooKeeper, master, agent and two Marathons. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { DaemonUnderTest } from "../../../support/daemon.ts";
import { runInProcess } from "../../../support/run-in-process.ts";
import { because } from "../../../support/skip-reasons.ts";
import { freePorts, startZooKeeper, whyNoZooKeeper } from "../../../support/zookeeper.ts";

test.skipIf(because(whyNoZooKeeper))(
  "a crash is still explained after its agent has stopped and the leader has changed",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "failures-"));
    const daemons: DaemonUnderTest[] = [];
    const start = (name: string, flags: readonly string[]): DaemonUnderTest => {
      const daemon = new DaemonUnderTest(name, ["--hostname=127.0.0.1", ...flags]);
      daemons.push(daemon);
      return daemon;
    };
    const zookeeper = await startZooKeeper();
    onTestFinished(async () => {
      for (const daemon of daemons) daemon.process.kill("SIGKILL");
      await Promise.all([...daemons.map(({ ended }) => ended), zookeeper.stop()]);
      rmSync(directory, { recursive: true, force: true });
    });
    const [masterPort, agentPort, firstPort, secondPort] = await freePorts(4);
    const master = `--master=127.0.0.1:${masterPort}`;
    start("mesos-master", ["--ip=127.0.0.1", `--port=${masterPort}`, `--work_dir=${directory}/master`]);
    const agent = start("mesos-slave", [
      master,
      "--ip=127.0.0.1",
      `--port=${agentPort}`,
      `--work_dir=${directory}/agent`,
      "--resources=cpus:1;mem:256;disk:256",
      "--containerizers=mesos",
      "--no-switch_user",
    ]);
    writeFileSync(join(directory, "key"), newKeyFile(Date.now()));
    const startMarathon = (port: number | undefined) =>
      start("marathon", [
        master,
        `--zk=zk://${zookeeper.connectString}/marathon`,
        `--secrets_key_file=${directory}/key`,
        "--http_address=127.0.0.1",
        `--http_port=${port}`,
      ]);
    const first = startMarathon(firstPort);
    await first.says("subscribed at");
    const second = startMarathon(secondPort);

    let url = `http://127.0.0.1:${firstPort}`;
    const put = async (path: string, body: object) =>
      (await fetch(url + path, { method: "PUT", body: JSON.stringify(body) })).status;
    const failures = async () => await (await fetch(`${url}/v2/failures/shop/www`)).json();
    const app = (subcommand: string) =>
      runInProcess(directory, ["app", subcommand, "shop/www", "--url", url], { HOME: directory });
    expect(await put("/v2/secrets/shop/db", { value: "correct-horse" })).toBe(201);
    const definition = {
      cmd: 'echo starting; echo "cannot log in with $PASSWORD" >&2; exit 3',
      cpus: 0.1,
      mem: 32,
      portDefinitions: [],
      backoffSeconds: 300,
      env: { PASSWORD: { secret: "db" } },
      secrets: { db: { source: "shop/db" } },
    };
    expect(await put("/v2/apps/shop/www", definition)).toBe(201);
    const crash = {
      host: "127.0.0.1",
      state: "TASK_FAILED",
      exitCode: 3,
      stdout: expect.stringContaining("starting"),
      stderr: expect.stringContaining("cannot log in with ********"),
    };
    await expect.poll(failures).toMatchObject({ failures: [crash] });

    await agent.stop();
    expect((await app("logs")).errors).toMatch(
      /^127\.0\.0\.1 is (gone|unreachable): .*\n1 failure stored.*provision app failures \/shop\/www\n$/,
    );

    await first.stop();
    await second.says("subscribed at");
    url = `http://127.0.0.1:${secondPort}`;
    expect(await failures()).toMatchObject({ failures: [crash] });
    expect((await app("failures")).text).toMatch(
      /on 127\.0\.0\.1: exit code 3\n.*starting\n.*cannot log in with \*{8}\n/s,
    );
    expect((await app("show")).text).toMatch(/last failure: .*status 3.*cannot log in with \*{8}\n/s);
  },
);
