/** How the entry point of the hosts' bundle wraps a fake daemon. daemon-main.integration.test.ts runs it as a process. */
import { afterEach, expect, test, vi } from "vitest";

const course: string[] = [];
const note = async (what: string): Promise<void> => void course.push(what);
const daemon = (name: string) => (argv: readonly string[], env: unknown) =>
  note(`run ${name} ${argv}`).then(() => (env === process.env ? 7 : 1));

vi.mock("node:fs/promises", () => ({ writeFile: (path: string, text: string) => note(`${path}: ${text}`) }));
vi.mock("../../../src/base/process/exit.ts", () => ({
  exitWhenIdle: (code: number) => note(`exit ${code}`),
}));
vi.mock("../../../src/scheduler/watchdog.ts", () => ({
  startWatchdog: (name: string) => note(`watch ${name}`),
}));
vi.mock("../../../src/scheduler/mesos/master/main.ts", () => ({ masterMain: daemon("master") }));
vi.mock("../../../src/scheduler/mesos/agent/main.ts", () => ({ agentMain: daemon("agent") }));
vi.mock("../../../src/scheduler/haproxy-bridge/main.ts", () => ({ bridgeMain: daemon("bridge") }));
vi.mock("../../../src/scheduler/marathon/main.ts", () => ({ marathonMain: daemon("marathon") }));
vi.mock("../../../src/scheduler/marathon/backup/main.ts", () => ({ backupMain: daemon("backup") }));
afterEach(() => vi.restoreAllMocks());

test.each([
  ["marathon", ["watch marathon", "run marathon --a,b"]],
  ["mesos-master", ["watch mesos-master", "run master --a,b"]],
  ["mesos-slave", ["watch mesos-slave", "run agent --a,b"]],
  ["haproxy-bridge", ["watch haproxy-bridge", "run bridge --a,b"]],
  ["cluster-backup", ["run backup --a,b"]],
])(
  "the entry point runs %s with its process name and arguments, under a watchdog unless it is the backup command",
  async (name, steps) => {
    course.length = 0;
    vi.spyOn(process, "argv", "get").mockReturnValue(["node", "daemons.mjs", name, "--a", "b"]);
    vi.resetModules();
    await import("../../../src/cluster/runtime/daemon-main.ts");
    expect(course).toEqual([`/proc/self/comm: ${name}`, ...steps, "exit 7"]);
  },
);
