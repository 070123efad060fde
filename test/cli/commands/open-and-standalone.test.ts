/** Tests what `provision open` and `provision standalone` start, print and stop, with mocked tunnels and daemons. */

import { EventEmitter } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test, vi } from "vitest";
import { openCluster, openCommand, openMarathon } from "../../../src/cli/commands/cluster/open.ts";
import { standaloneCommand } from "../../../src/cli/commands/setup/standalone.ts";
import type { CliIo } from "../../../src/cli/io.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { packageRoot } from "../../support/provision.ts";

const { done, taken, listen, daemon, tunnels } = vi.hoisted(() => {
  const [done, taken] = [[] as string[], new Set<number>()];
  const listen = (port: number): number => {
    if (taken.has(port)) throw Object.assign(new Error("in use"), { code: "EADDRINUSE" });
    return port || 9;
  };
  const daemon =
    (name: string) =>
    async ({ port, log }: { port: number; log: (line: string) => void }) => {
      log("up");
      const stop = () => done.push(name);
      const endTasks = () => done.push("tasks");
      return {
        port: listen(port),
        url: `http://${name}:${port}`,
        stop,
        endTasks,
        stopContainers: () => true,
        longestGraceMs: () => 0,
      };
    };
  return { done, taken, listen, daemon, tunnels: vi.fn() };
});
vi.mock("../../../src/cluster/operations/access/leader-tunnel.ts", () => ({
  LeaderTunnel: class {
    open: () => Promise<number>;
    close: () => void;
    credentials: string;
    constructor({ service, port, names }: { service: { port: number }; port: number; names: string[] }) {
      tunnels(service);
      this.credentials = `for ${[service.port, ...names]}`;
      this.open = async () => listen(port === 0 && service.port === 81 ? 10 : port);
      this.close = () => done.push(`${port} to ${service.port}`);
    }
  },
}));
vi.mock("../../../src/cli/commands/cluster/user.ts", () => ({
  showAdminPassword: async (_: unknown, io: CliIo) => {
    io.stdout("the password");
    return 0;
  },
}));
vi.mock("../../../src/scheduler/mesos/master/run-master.ts", () => ({ runMaster: daemon("master") }));
vi.mock("../../../src/scheduler/mesos/agent/run-agent.ts", () => ({ runAgent: daemon("agent") }));
vi.mock("../../../src/scheduler/marathon/marathon.ts", () => ({ runMarathon: daemon("marathon") }));

const dir = mkdtempSync(join(tmpdir(), "provision-until-"));
writeFileSync(join(dir, "c.ini"), "[mesos_masters]\nm1 marathon_http_port=81\n");
afterAll(() => rmSync(dir, { recursive: true }));
beforeEach(() => {
  done.length = 0;
  taken.clear();
});

async function runUntilAborted(command: typeof openCommand, words: string) {
  const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir }, signal: AbortSignal.abort() });
  expect(await command(words.split(" "), io)).toBe(0);
  return io;
}

describe("open", () => {
  test("listens on the default ports or a free one, and forwards to the inventory's ports", async () => {
    taken.add(5050);
    expect((await runUntilAborted(openCommand, "-i c.ini")).output()).toBe(
      "marathon   http://127.0.0.1:8080/ui/\nmesos      http://127.0.0.1:9/\nCtrl-C closes.\n",
    );
    expect(done).toEqual(["8080 to 81", "0 to 5050"]);
  });

  test("gives each service's tunnel its own leader lookup path and configured port", async () => {
    writeFileSync(join(dir, "ports.ini"), "[mesos_masters]\nm1 mesos_master_port=82\n");
    tunnels.mockClear();
    await runUntilAborted(openCommand, "-i ports.ini");
    expect(tunnels.mock.calls.flat()).toEqual([
      {
        name: "marathon",
        port: 8080,
        leaderPath: "/v2/leader",
        credentialsFile: expect.stringContaining("marathon"),
      },
      { name: "mesos", port: 82, leaderPath: "/redirect" },
    ]);
  });

  test("stays open until Ctrl-C", async () => {
    const [ctrlC, opened] = [new AbortController(), Promise.withResolvers<string>()];
    const io = capturedIo({
      cwd: dir,
      packageRoot,
      env: { HOME: dir },
      signal: ctrlC.signal,
      stdout: (text) => opened.resolve(String(text)),
    });
    const running = openCommand(["marathon", "-i", "c.ini", "--port", "1"], io);
    await opened.promise;
    await new Promise(setImmediate);
    expect(done).toEqual([]);
    ctrlC.abort();
    expect([await running, done]).toEqual([0, ["1 to 81"]]);
  });

  test("open --password prints the password and opens no tunnel", async () => {
    expect([(await runUntilAborted(openCommand, "-i c.ini --password")).output(), done]).toEqual([
      "the password",
      [],
    ]);
  });

  test("opens its tunnels on free local ports when another command needs them, and gives that command Marathon's credentials", async () => {
    const cluster = await openCluster(["c.ini"], capturedIo({ cwd: dir, packageRoot, env: { HOME: dir } }));
    await cluster.close();
    expect([cluster.marathon, cluster.mesos, cluster.credentials?.(), done]).toEqual([
      "http://127.0.0.1:10",
      "http://127.0.0.1:9",
      "for 81",
      ["0 to 81", "0 to 5050"],
    ]);
  });

  test.each([
    ["mesos.example.com", "for 8080,mesos.example.com"],
    ["{{ansible_fqdn}}", "for 8080"],
  ])(
    "the Marathon tunnel allows a host name from mesos_allowed_hosts only if it can be rendered without facts (entry: %s)",
    async (name, through) => {
      writeFileSync(join(dir, "inventory.ini"), `[mesos_masters]\nm1 mesos_allowed_hosts=${name}\n`);
      const tunnel = await openMarathon(
        parseOptions([], []),
        capturedIo({ cwd: dir, packageRoot, env: { HOME: dir } }),
      );
      expect([tunnel.url, tunnel.credentials()]).toEqual(["http://127.0.0.1:9", through]);
    },
  );

  test("fails if the given port is taken, and closes the tunnels it has opened", async () => {
    taken.add(7).add(5050).add(0);
    await expect(runUntilAborted(openCommand, "mesos -i c.ini --port 7")).rejects.toMatchObject({
      code: "system-error",
      message: "Cannot listen on port 7: the port is already in use",
      fix: "choose another port with --port PORT",
    });
    await expect(runUntilAborted(openCommand, "-i c.ini")).rejects.toThrow("in use");
    expect(done).toEqual(["8080 to 81"]);
  });
});

describe("standalone", () => {
  beforeEach(() => {
    // Keep docker from being called, and leave the test process's signal listeners alone.
    vi.stubEnv("PATH", "");
    const on = vi.spyOn(process, "on").mockReturnValue(process);
    return () => {
      on.mockRestore();
      vi.unstubAllEnvs();
    };
  });

  test("stops the tasks, then the daemons in reverse order", async () => {
    const io = await runUntilAborted(standaloneCommand, "--work-dir w --agent-port 0 --marathon-port 0");
    expect([done, io.errors()]).toEqual([["tasks", "marathon", "agent", "master"], ""]);
    for (const words of [
      "http://master:5050/",
      `${dir}/w\n`,
      " http://marathon:0/v2/apps\n",
      "no: Docker",
      "and its tasks;",
      "Stopping the cluster and its tasks",
    ])
      expect(io.output()).toContain(words);
  });

  test("uses a free port for each daemon whose port is 0", async () => {
    const io = await runUntilAborted(
      standaloneCommand,
      "--master-port 0 --agent-port 0 --marathon-port 65535",
    );
    expect(
      io
        .output()
        .match(/http:.*/g)
        ?.slice(0, 3),
    ).toEqual(["http://marathon:65535/ui/", "http://master:0/", "http://agent:0/"]);
  });

  test("keeps the tasks with --keep-tasks, and prints the daemons' logs with -v", async () => {
    const io = await runUntilAborted(standaloneCommand, "--keep-tasks -v");
    expect([done, io.output().match(/tasks keep running/g)?.length]).toEqual([
      ["marathon", "agent", "master"],
      2,
    ]);
    expect(io.errors()).toMatch(/^master: up\nagent: up\nmarathon: up\n/);
  });

  test.each(["Ctrl-C", "SIGHUP"])(
    "runs until %s, ignores SIGUSR1 and SIGUSR2, and removes its listeners",
    async (end) => {
      const [signals, ctrlC] = [new EventEmitter(), new AbortController()];
      vi.mocked(process.on).mockImplementation(signals.on.bind(signals) as never);
      using _off = vi.spyOn(process, "off").mockImplementation(signals.off.bind(signals) as never);
      const greeted = Promise.withResolvers<string>();
      const io = capturedIo({
        env: { HOME: dir },
        signal: ctrlC.signal,
        stdout: (text) => greeted.resolve(String(text)),
      });
      const running = standaloneCommand([], io);
      expect(await greeted.promise).toContain(`${dir}/.local/state/provision/standalone\n`);
      expect(["SIGUSR1", "SIGUSR2"].map((name) => signals.emit(name))).toEqual([true, true]);
      await new Promise(setImmediate);
      expect(done).toEqual([]);
      if (end === "SIGHUP") signals.emit(end);
      else ctrlC.abort();
      expect([
        await running,
        done.length,
        ["SIGHUP", "SIGUSR1", "SIGUSR2"].some((name) => signals.emit(name)),
      ]).toEqual([0, 4, false]);
    },
  );

  test("a failed startup stops the daemons that have started and reports the cause", async () => {
    taken.add(8080);
    await expect(runUntilAborted(standaloneCommand, "-v")).rejects.toMatchObject({
      code: "port-in-use",
      action: "start Marathon on port 8080",
    });
    await expect(runUntilAborted(standaloneCommand, "--resources cpus")).rejects.toMatchObject({
      action: "read --resources",
    });
    expect(done).toEqual(["agent", "master"]);
  });
});
