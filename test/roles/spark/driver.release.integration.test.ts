/** The Java scheduler driver against a real master and agent on loopback. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { packageRoot } from "../../../src/base/package-root.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { formatUsers, hashPassword } from "../../../src/scheduler/http/access/users.ts";
import type { MasterOptions } from "../../../src/scheduler/mesos/master/run-master.ts";
import { LoopbackCluster } from "../../scheduler/mesos/loopback-cluster.ts";
import { TestCa } from "../../support/certificates.ts";
import { because } from "../../support/skip-reasons.ts";
import { sparkHome, whyNoSpark } from "../../support/spark.ts";
import { startTcpProxy } from "../../support/tcp-proxy.ts";
import { freePorts } from "../../support/zookeeper.ts";

const shadedJar = join(sparkHome, "jars/mesos-1.4.3-shaded-protobuf.jar");
const protobufJar = "/usr/share/java/protobuf.jar";
const jarjar = "/usr/share/java/jarjar.jar";
const missing = spawnSync("javac", ["--version"]).error
  ? "javac"
  : [protobufJar, jarjar].find((file) => !existsSync(file));
const classPaths = { shaded: "shaded.jar:shaded", plain: `plain.jar:plain:${protobufJar}` };
let cwd = "";

function build(): void {
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, {
      cwd,
      stdio: "pipe",
      env: { ...process.env, JDK_JAVAC_OPTIONS: "-Xlint:all -Werror" },
    });
  // Neither Debian nor conda-forge has the plain jar, so this reverses the shading and removes the bundled protobuf.
  writeFileSync(join(cwd, "rules"), "rule org.apache.mesos.protobuf.** com.google.protobuf.@1\n");
  run("java", "-jar", jarjar, "process", "rules", shadedJar, "plain.jar");
  run("zip", "-qd", "plain.jar", "com/google/*");
  const script = join(packageRoot, "roles/spark/files/driver/build.sh");
  run(script, shadedJar, "shaded.jar");
  run(script, "plain.jar", "plain.jar", protobufJar);
  for (const [name, path] of Object.entries(classPaths))
    execFileSync("javac", ["-cp", path, "-d", name, join(import.meta.dirname, "ScriptedScheduler.java")], {
      cwd,
    });
}

function startScheduler(
  args: string[],
  { classPath = classPaths.shaded, ca = "", flags = [] as string[] } = {},
) {
  const child = spawn(
    "java",
    ["-XX:TieredStopAtLevel=1", ...flags, "-cp", classPath, "ScriptedScheduler", ...args],
    {
      cwd,
      env: { ...process.env, LIBPROCESS_SSL_CA_FILE: ca },
    },
  );
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => {
      output += chunk;
    });
  return {
    exited: once(child, "close").then(() => output),
    prints: (text: string | RegExp) => expect.poll(() => output).toMatch(text),
    send: (line: string) => void child.stdin.write(`${line}\n`),
  };
}

async function startCluster(options: Partial<MasterOptions> = {}) {
  const cluster = new LoopbackCluster();
  onTestFinished(() => cluster.stop());
  const { port } = await cluster.master(options);
  if (options.tls === undefined) await cluster.agent();
  const frameworks = async () =>
    (await (await fetch(`http://127.0.0.1:${port}/frameworks`)).json()).frameworks;
  return { cluster, port, address: `127.0.0.1:${port}`, frameworks };
}

async function fakeMaster(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const redirectTo = (origin: string) =>
  fakeMaster((request, response) => response.writeHead(307, { Location: origin + request.url }).end());
const oneAttempt = ["-Dmesos.driver.startTimeoutSeconds=0"];

describe.skipIf(because(whyNoSpark ?? (missing && `${missing} is missing`)))("the Java driver", () => {
  beforeAll(() => {
    cwd = mkdtempSync(join(tmpdir(), "provision-java-driver-"));
    build();
  });
  afterAll(() => rmSync(cwd, { recursive: true }));

  test.each(Object.entries(classPaths))(
    "finds the leader, runs a task and tears down, with the %s jar",
    async (_, classPath) => {
      const { address, port, frameworks } = await startCluster();
      const [closed] = await freePorts(1);
      const scheduler = startScheduler([`127.0.0.1:${closed},${await redirectTo(`//${address}`)}`], {
        classPath,
      });
      await scheduler.prints(`registered at ${port}\noffer`);
      scheduler.send("decline\nrevive");
      await scheduler.prints(/offer.*offer/s);
      scheduler.send("launch one true");
      await scheduler.prints("one TASK_FINISHED");
      scheduler.send("stop");
      expect(await scheduler.exited).toContain("DRIVER_STOPPED");
      expect(await frameworks()).toEqual([]);
    },
  );

  test("after a master outage, reports a launch requested during the outage as lost, and delivers a kill requested during it", async () => {
    const [port = 0] = await freePorts(1);
    const { cluster, address, frameworks } = await startCluster({ port });
    const scheduler = startScheduler([address]);
    await scheduler.prints("offer");
    scheduler.send("launch old sleep 600");
    await scheduler.prints("old TASK_RUNNING");
    const [{ id }] = await frameworks();
    await cluster.masters.pop()?.stop();
    await scheduler.prints("disconnected");
    scheduler.send("launch new true\nkill old");
    await scheduler.prints("done kill");
    await cluster.master({ port });
    await scheduler.prints("new TASK_LOST");
    await scheduler.prints("old TASK_KILLED");
    scheduler.send("stop failover");
    expect((await scheduler.exited).match(/new TASK_LOST/g)).toHaveLength(1);
    expect(await frameworks()).toMatchObject([{ id }]);
  });

  test("reports a lost launch only once, although the task is reconciled again at the first heartbeat", async () => {
    const proxy = await startTcpProxy({ host: "127.0.0.1", port: (await startCluster()).port });
    onTestFinished(() => proxy.close());
    const scheduler = startScheduler([`127.0.0.1:${proxy.port}`]);
    await scheduler.prints("offer");
    proxy.cut();
    await scheduler.prints("disconnected");
    scheduler.send("launch lost true");
    await scheduler.prints("done launch");
    proxy.mend();
    await scheduler.prints("lost TASK_LOST");
    await scheduler.prints(/reregistered.*offer/s);
    scheduler.send("launch next true");
    await scheduler.prints("next TASK_FINISHED");
    scheduler.send("stop");
    expect((await scheduler.exited).match(/lost TASK_LOST/g)).toHaveLength(1);
  });

  test("reconnects when heartbeats stop", async () => {
    const { address, port } = await startCluster({ settings: { heartbeatIntervalMs: 1000 } });
    const proxy = await startTcpProxy({ host: "127.0.0.1", port });
    onTestFinished(() => proxy.close());
    const scheduler = startScheduler([`127.0.0.1:${proxy.port},${address}`]);
    await scheduler.prints("offer");
    proxy.silence();
    await scheduler.prints("the master sent nothing for 3000 ms");
    await scheduler.prints(/disconnected.*reregistered/s);
  });

  test("does not acknowledge status updates itself if the scheduler chose explicit acknowledgements", async () => {
    const { address, frameworks } = await startCluster();
    const scheduler = startScheduler([address], { flags: ["-Dexplicit=true"] });
    await scheduler.prints("offer");
    scheduler.send("launch one true");
    // The agent repeats an update until it is acknowledged.
    await scheduler.prints(/(one TASK_\w+\n).*\1/s);
    await expect
      .poll(() => {
        scheduler.send("acknowledge");
        return frameworks();
      })
      .toMatchObject([{ completed_tasks: [{ state: "TASK_FINISHED" }] }]);
  });

  test("aborts when a callback throws", async () => {
    const scheduler = startScheduler([(await startCluster()).address]);
    await scheduler.prints("offer");
    scheduler.send("throw\nlaunch one true");
    expect(await scheduler.exited).toContain("DRIVER_ABORTED");
    await scheduler.prints("scheduler bug");
  });

  test("needs the password, the cluster CA and a matching host name under TLS", async () => {
    const authority = new TestCa();
    onTestFinished(() => authority.remove());
    const directory = authority.certify({ role: "master", names: "IP:127.0.0.1" });
    const grant = {
      roles: ["batch"],
      taskUsers: [userInfo().username],
      networks: [],
      privileged: false,
      hostMounts: false,
    };
    writeFileSync(
      join(directory, "users"),
      formatUsers({
        batch: { rights: "framework", groups: [], password: await hashPassword("pw"), grant },
      }),
    );
    const { address, port } = await startCluster({ tls: new HostTls(directory) });
    const ca = join(directory, "ca.pem");
    const failure = (args: string[], file: string) =>
      startScheduler(args, { ca: file, flags: oneAttempt }).exited;
    await startScheduler([address, "pw\n"], { ca }).prints("registered");
    expect(await failure([address, "wrong"], ca)).toMatch(/error Mesos rejected.*401.*check the principal/s);
    expect(await failure([address, "pw"], "")).toMatch(/error .*PKIX.*LIBPROCESS_SSL_CA_FILE/);
    expect(await failure([`localhost:${port}`, "pw"], ca)).toMatch(/error .*matching localhost/);
    expect(await failure([address, "pw"], `${ca}.absent`)).toContain("error Cannot load the CA certificates");
  });

  test("reports the reason for each master that it could not subscribe to", async () => {
    const masters = [
      await fakeMaster((_, response) => response.writeHead(503).end("No leader elected")),
      await redirectTo(""),
      await redirectTo(`https://${await redirectTo("")}`),
    ];
    expect(await startScheduler([masters.join()], { flags: oneAttempt }).exited).toMatch(
      /503 No leader elected.*too many redirects.*not a valid http URL\nDRIVER_ABORTED/,
    );
  });

  test("aborts even if the error callback waits for the driver to end, as Spark's can", async () => {
    const master = await fakeMaster((_, response) => response.writeHead(503).end("No leader elected"));
    const flags = [...oneAttempt, "-DerrorBlocks=true"];
    expect(await startScheduler([master], { flags }).exited).toMatch(/No leader elected.*DRIVER_ABORTED/s);
  });

  test.each([
    ["99999999999\n", "invalid RecordIO length"],
    ["9\nabc", "in the middle of an event"],
  ])("rejects the event stream %j", async (body, message) => {
    const master = await fakeMaster((_, response) =>
      response.writeHead(200, { "Mesos-Stream-Id": "1" }).end(body),
    );
    expect(await startScheduler([master], { flags: oneAttempt }).exited).toContain(message);
  });

  test.each([
    ["zk://ann:hunter2@MASTER/mesos", "List the masters instead"],
    ["MASTER,ann:hunter2@MASTER", "Entry 2 of the Mesos master list is invalid"],
  ])("rejects the address %s without printing it", async (masters, message) => {
    const output = await startScheduler([masters.replaceAll("MASTER", await redirectTo(""))]).exited;
    expect(output).toContain(message);
    expect(output).not.toContain("hunter2");
  });
});
