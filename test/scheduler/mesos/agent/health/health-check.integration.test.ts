import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer as createPlainServer } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { probeInside } from "../../../../../src/scheduler/mesos/agent/health/probe-inside.ts";
import { runCheck } from "../../../../../src/scheduler/mesos/agent/health/run-check.ts";
import { identifyProcess } from "../../../../../src/scheduler/mesos/agent/process/process-table.ts";
import type { HealthCheck } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { LoopbackCluster } from "../../loopback-cluster.ts";
import { TestFramework } from "../../test-framework.ts";

vi.mock("node:child_process", async (real) => {
  const processes = await real<typeof import("node:child_process")>();
  return { ...processes, spawn: vi.fn(processes.spawn) };
});

describe("a check command", () => {
  let directory = "";
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "provision-check-"));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  const run = (
    script: string,
    timeoutMs = 20_000,
    confine: (pid: number) => void = () => undefined,
  ): Promise<number | undefined> =>
    runCheck(
      {
        argv: ["/bin/sh", "-c", script],
        directory,
        env: { PATH: "/bin:/usr/bin" },
        account: undefined,
        confine,
      },
      { timeoutMs, signal: new AbortController().signal },
    );
  const isGone = async (pid: string): Promise<boolean> => {
    // The process's new parent may take a while to reap it.
    while (identifyProcess(Number(pid)) !== undefined)
      await new Promise((resolve) => setTimeout(resolve, 20));
    return true;
  };
  const pidOf = (): string => readFileSync(join(directory, "pid"), "utf8").trim();

  test("returns its exit code, however much it prints", async () => {
    expect(await run("exit 3")).toBe(3);
    expect(await run("seq 1 1000000; exit 4")).toBe(4);
    expect(
      await runCheck(
        { argv: ["no-such-program"], directory, env: {}, account: undefined, confine: () => undefined },
        { timeoutMs: 20_000, signal: new AbortController().signal },
      ),
    ).toBe(127);
  });

  test("has /dev/null as stdin, and gets variables whose names a shell would drop", async () => {
    const argv = ["grep", "-qzx", "a.b=c d", "/proc/self/environ"];
    const env = { PATH: "/bin:/usr/bin", "a.b": "c d" };
    const command = { argv, directory, env, account: undefined, confine: () => undefined };
    expect(await runCheck(command, { timeoutMs: 20_000, signal: new AbortController().signal })).toBe(0);
    expect(await run('test "$(readlink /proc/$$/fd/0)" = /dev/null')).toBe(0);
  });

  test("can kill its parent without harming the agent", async () => {
    expect(await run("kill -9 $PPID; sleep 1000")).toBeUndefined();
  });

  test("starts only once its limits are set, however long that takes", async () => {
    const confine = (): void =>
      void execFileSync("/bin/sh", ["-c", "sleep 0.2; echo >limits"], { cwd: directory });
    expect(await run("test -e limits", 20_000, confine)).toBe(0);
  });

  test("a check command that times out is killed with all its children", async () => {
    const hasBegun = (): boolean => existsSync(join(directory, "pid")) && pidOf() !== "";
    for (let timeoutMs = 300; !hasBegun(); timeoutMs *= 2)
      expect(await run("sleep 1000 & echo $! >pid; yes", timeoutMs)).toBeUndefined();
    expect(await isGone(pidOf())).toBe(true);
  });

  test("a check command that leaves a background process behind finishes, and that process is killed", async () => {
    // Repeated, because some commands exit before they are first inspected.
    for (let times = 0; times < 50; times++) {
      expect(await run("sleep 1000 & echo $! >pid")).toBe(0);
      expect(await isGone(pidOf())).toBe(true);
    }
  });
});

test("an HTTP check from inside a container's network namespace returns the response status, and fails on a closed port", async () => {
  const server = createPlainServer(({ url }, answer) => answer.writeHead(url === "/up" ? 204 : 500).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const look = () => {
    // Drops nsenter and its three arguments, since the test is already in the right network namespace.
    vi.mocked(spawn).mockImplementationOnce((_nsenter, [, , , shell = "", ...words], options) =>
      spawn(shell, words, options),
    );
    return probeInside(1)({ protocol: "HTTP", host: "127.0.0.1", port, path: "/up", timeoutMs: 20_000 });
  };
  const open = await look();
  await once(server.close(), "close");
  expect([open, await look()]).toMatchObject([{ status: 204 }, { failure: expect.any(String) }]);
});

describe("a health check", () => {
  let cluster: LoopbackCluster;
  let framework: TestFramework;
  let server: Server | undefined;

  beforeEach(async () => {
    cluster = new LoopbackCluster();
    const master = await cluster.master();
    await cluster.agent();
    framework = new TestFramework(master.url);
    await cluster.until(() => master.isLeading);
    await framework.subscribe();
  });
  afterEach(async () => {
    framework.close();
    server?.close();
    await cluster.stop();
  });

  const often = { delay_seconds: 0, interval_seconds: 0.1, grace_period_seconds: 30 };
  async function isHealthy(health_check: HealthCheck): Promise<void> {
    const variables = [{ name: "PORT0", value: "4711" }];
    const command = { value: "touch here; sleep 1000", environment: { variables } };
    framework.launch({ id: "t1", command, health_check: { ...often, ...health_check } });
    await framework.until(() => framework.statuses.some(({ healthy }) => healthy === true));
  }

  test("a COMMAND check has the task's variables and working directory", async () => {
    const value = 'test "$PORT0" = 4711 && test -n "$MESOS_TASK_ID" && test "$MORE" = x && test -e here';
    const environment = { variables: [{ name: "MORE", value: "x" }] };
    await isHealthy({ type: "COMMAND", command: { value, environment } });
  });

  test("a failing check reports the cause", async () => {
    const health_check = { ...often, grace_period_seconds: 0, type: "HTTP", http: { port: 1 } } as const;
    framework.launch({ id: "t1", command: { value: "sleep 1000" }, health_check });
    await framework.until(() => framework.statuses.some(({ healthy }) => healthy === false));
    expect(framework.statuses.find(({ healthy }) => healthy === false)?.message).toContain("ECONNREFUSED");
  });

  test("an HTTPS check accepts the task's self-signed certificate, and follows redirects", async () => {
    const [key, cert] = ["key", "cert"].map((name) => join(cluster.folder, name));
    const args = `req -x509 -newkey rsa:2048 -nodes -subj /CN=task -days 2 -keyout ${key} -out ${cert}`;
    execFileSync("openssl", args.split(" "), { stdio: "ignore" });
    server = createServer(
      { key: readFileSync(key ?? ""), cert: readFileSync(cert ?? "") },
      (request, response) => {
        if (request.url === "/go?to=there") response.writeHead(302, { Location: "/there" }).end();
        else response.writeHead(request.url === "/there" ? 200 : 500).end();
      },
    );
    await new Promise<void>((resolve) => server?.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    await isHealthy({ type: "HTTP", http: { scheme: "https", port, path: "/go?to=there" } });
  });
});
