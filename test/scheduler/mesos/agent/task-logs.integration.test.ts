import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { logsWritten, openTaskLogs } from "../../../../src/scheduler/mesos/agent/task-logs.ts";
import { because, whyNotRoot } from "../../../support/because.ts";

let base = "";
const runFolder = (): string => join(base, "run");
const sandbox = (): string => join(base, "sandbox");

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), "provision-logs-"));
  for (const path of [runFolder(), sandbox()]) mkdirSync(path);
});
afterEach(() => rmSync(base, { recursive: true, force: true }));

async function print(command: string, maxBytes: number, olderFiles: number): Promise<void> {
  const limits = { stdout: { maxBytes, olderFiles }, stderr: { maxBytes, olderFiles } };
  const [stdout, stderr] = await openTaskLogs({
    runFolder: runFolder(),
    sandbox: sandbox(),
    account: undefined,
    limits,
  });
  const child = spawn("sh", ["-c", command], { cwd: sandbox(), stdio: ["ignore", stdout.fd, stderr.fd] });
  await Promise.all([once(child, "exit"), stdout.close(), stderr.close()]);
  await logsWritten(runFolder());
}

const read = (name: string): string => readFileSync(join(sandbox(), name), "utf8");

test("stdout and stderr are files in the sandbox, each with all that was printed", async () => {
  await print("printf out; printf err >&2; echo more >/dev/stdout", 1e6, 1);
  expect([read("stdout"), read("stderr")]).toEqual(["outmore\n", "err"]);
  await print("printf again", 1e6, 1);
  expect(read("stdout")).toBe("outmore\nagain");
});

test("however much is printed, the files keep to their limits, and the newest lines are there", async () => {
  await print("seq 1 300000", 200_000, 2);
  expect(readdirSync(sandbox()).sort()).toEqual(["stderr", "stdout", "stdout.1", "stdout.2"]);
  for (const name of ["stdout", "stdout.1", "stdout.2"])
    expect(statSync(join(sandbox(), name)).size).toBeLessThan(200_000 + 65_536);
  const kept = (read("stdout.2") + read("stdout.1") + read("stdout")).trim().split("\n").slice(1);
  const first = Number(kept[0]);
  expect(kept).toEqual(Array.from({ length: 300_001 - first }, (_, index) => String(first + index)));
});

test.skipIf(because(whyNotRoot))(
  "the logs belong to the user of the sandbox, the first and later ones",
  async () => {
    chownSync(sandbox(), 65_534, 65_534);
    await print("seq 1 100000", 100_000, 1);
    const owners = ["stderr", "stdout", "stdout.1"].map((name) => statSync(join(sandbox(), name)).uid);
    expect(owners).toEqual([65_534, 65_534, 65_534]);
  },
);

test("a task that replaces its log by a link has nothing written through it", async () => {
  const victim = join(base, "victim");
  writeFileSync(victim, "untouched");
  const swap = `for name in stdout stdout.1; do ln -sfn ${victim} $name; done`;
  await print(`${swap}; seq 1 100000; ${swap}; seq 1 100000`, 100_000, 1);
  await print("seq 1 100000", 100_000, 1);
  expect(readFileSync(victim, "utf8")).toBe("untouched");
});

const canMount = (): boolean => {
  try {
    execFileSync("unshare", ["-m", "mount", "-t", "tmpfs", "none", "/mnt"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
};

test.skipIf(because(!canMount() && "they need to mount"))(
  "on a full disk the task goes on, and its log too when there is room again",
  async () => {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=256k", "none", base]);
    try {
      for (const path of [runFolder(), sandbox()]) mkdirSync(path);
      await print(
        "echo begin; until grep -q begin stdout; do sleep 0.05; done; head -c 1M /dev/zero >rest; seq 1 100000; rm rest; until grep -q end stdout; do echo end; sleep 0.1; done",
        1e6,
        1,
      );
      expect(read("stdout")).toMatch(/^begin\n(.*\n)*.*end\n$/);
    } finally {
      execFileSync("umount", [base]);
    }
  },
);
