/** The order in which the processes of a hanging check in a container are killed. The process table is fake. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { dockerCheck } from "../../../../../src/scheduler/mesos/agent/docker/docker-check.ts";

const [shell, subshell, command, app] = [10, 11, 12, 2];
const fresh = () => ({
  parents: new Map([
    [app, 1],
    [shell, 1],
    [subshell, shell],
    [command, subshell],
  ]),
  argv: [] as readonly string[],
  undying: 0,
  signals: [] as string[],
});
let host = fresh();

vi.mock("../../../../../src/scheduler/mesos/agent/process/process-table.ts", () => ({
  // The command has cleared its environment, so only its parent identifies it.
  processesWithEnvEntry: (marks: Set<string>) =>
    host.argv.some((word) => marks.has(word)) ? [shell, subshell] : [],
  childrenOf: (pid: number) => [...host.parents.keys()].filter((child) => host.parents.get(child) === pid),
  identifyProcess: (pid: number) => (host.parents.has(pid) ? { pid } : undefined),
  isAlive: ({ pid }: { pid: number }) => host.parents.has(pid),
  sessionOf: () => shell,
  readProc: () => host.argv.join("\0"),
  signalProcess: (pid: number, signal: string) => {
    host.signals.push(`${Date.now()} ms: ${signal} ${pid}`);
    if (signal === "SIGKILL" && pid !== host.undying) host.parents.delete(pid);
  },
}));

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  host = fresh();
});
afterEach(() => vi.useRealTimers());

async function abortCheck(hasShell: boolean): Promise<string[]> {
  const { argv, endRest } = dockerCheck("docker", "c", { value: "check", shell: hasShell });
  host.argv = argv;
  await Promise.all([endRest?.(), vi.runAllTimersAsync()]);
  return host.signals;
}
const fromBelow = ["0 ms: SIGKILL 12", "20 ms: SIGKILL 11", "40 ms: SIGKILL 10"];

test("aborting a check signals its shell, then kills children before their parents, and never the app", async () => {
  expect(await abortCheck(true)).toEqual(["0 ms: SIGALRM 10", ...fromBelow]);
  expect(Date.now()).toBe(60);
});

test("aborting a check that has no shell sends only SIGKILL, to children before their parents, and no SIGALRM", async () => {
  expect(await abortCheck(false)).toEqual(fromBelow);
});

test("if a check's child process survives SIGKILL, its parent processes are killed after a second", async () => {
  host.undying = command;
  expect((await abortCheck(false)).slice(-4)).toEqual([
    "980 ms: SIGKILL 12",
    "1000 ms: SIGKILL 10",
    "1000 ms: SIGKILL 11",
    "1000 ms: SIGKILL 12",
  ]);
});

test("a check runs in its container with its variables passed by name, plus PROVISION_CHECK to identify its processes", () => {
  const { argv } = dockerCheck("d", "c", {
    value: "check",
    environment: { variables: [{ name: "A", value: "secret" }] },
  });
  expect(argv.join("|")).toMatch(
    /^d\|exec\|-e\|A\|-e\|PROVISION_CHECK=[\w-]{36}\|mesos-c\|\/bin\/sh\|-c\|trap 'wait; exit 1' ALRM; check$/,
  );
});
