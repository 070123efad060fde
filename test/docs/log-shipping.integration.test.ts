/** Runs the configuration in the log shipping guide with the real rsyslogd, against a receiver on loopback. */
import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { instanceIdOf } from "../../src/scheduler/marathon/model/instance.ts";
import { makeSandbox, sandboxPath } from "../../src/scheduler/mesos/agent/sandbox/sandbox.ts";
import { killOnParentExit } from "../support/kill-on-parent-exit.ts";
import { codeBlocks } from "../support/markdown.ts";
import { because } from "../support/skip-reasons.ts";

const rsyslogd = "/usr/sbin/rsyslogd";

/** Starts rsyslogd with private paths. Returns the received lines without their priority and timestamp. */
async function startShipping(directory: string): Promise<readonly string[]> {
  const received: string[] = [];
  const receiver = createServer((socket) =>
    createInterface(socket).on("line", (line) => received.push(line.replace(/^<\d+>1 \d{4}-\S+ /, ""))),
  );
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const guide = codeBlocks("docs/operations/log-shipping.md").find(({ file }) => file === "ship-logs.conf");
  const target = `target="127.0.0.1" port="${(receiver.address() as AddressInfo).port}"`;
  const shipping = (guide?.text ?? "")
    .replace('target="logs.example.com" port="514"', target)
    .replaceAll("/var/lib/mesos", directory);
  expect(shipping).toContain(target);
  // The first lines stand for the distribution's rsyslog.conf, which reads the socket that the journal forwards to.
  writeFileSync(
    join(directory, "rsyslog.conf"),
    `global(workDirectory="${directory}" localHostname="agent2")
module(load="imuxsock" sysSock.use="off")
input(type="imuxsock" socket="${directory}/journal")
${shipping}`,
  );
  const flags = ["-n", "-f", join(directory, "rsyslog.conf"), "-i", "NONE"];
  execFileSync(rsyslogd, [...flags, "-N1"], { stdio: "pipe" });
  const child = spawn(rsyslogd, flags, { stdio: "ignore" });
  killOnParentExit(child);
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
    receiver.close();
  });
  await expect.poll(() => existsSync(join(directory, "journal"))).toBe(true);
  return received;
}

test.skipIf(because(!existsSync(rsyslogd) && "the package rsyslog is not installed"))(
  "the guide's configuration ships each line of the journal and of a new instance once, with its host and app",
  async () => {
    const workDir = mkdtempSync(join(tmpdir(), "log-shipping-"));
    onTestFinished(() => rmSync(workDir, { recursive: true }));
    const received = await startShipping(workDir);
    const daemonLine = ["--socket", join(workDir, "journal"), "--tag", "marathon[42]", "elected"];
    execFileSync("logger", daemonLine);
    await expect
      .poll(() => received)
      .toContainEqual(expect.stringMatching(/^agent2 marathon 42 journal - +elected$/));

    const instance = randomUUID();
    const taskId = instanceIdOf("/shop/www", instance);
    const sandbox = sandboxPath({
      workDir,
      agentId: "a",
      frameworkId: "f",
      taskId,
      containerId: randomUUID(),
    });
    makeSandbox(sandbox, undefined);
    appendFileSync(join(sandbox, "stdout"), "listening\n");
    appendFileSync(join(sandbox, "stderr"), "no database\n");
    const prefix = `agent2 shop_www ${instance}`;
    const ofApp = () => received.filter((line) => line.startsWith(prefix)).toSorted();
    const lines = [`${prefix} stderr - no database`, `${prefix} stdout - listening`];
    await expect.poll(ofApp).toEqual(lines);

    renameSync(join(sandbox, "stdout"), join(sandbox, "stdout.1"));
    appendFileSync(join(sandbox, "stdout"), "rotated\n");
    await expect.poll(ofApp).toEqual([...lines, `${prefix} stdout - rotated`]);
  },
);
