/** A task that may use a program that has just started runs no sooner than it would with Ansible (rule: time to start). */
import { expect, test } from "vitest";
import { DelayTotal } from "../../../../src/provisioning/engine/state/delay-total.ts";
import raw from "../../../../src/provisioning/modules/commands/raw.ts";
import script from "../../../../src/provisioning/modules/commands/script.ts";
import { eventsOf } from "../../../support/run-playbook.ts";
import { fakeTableModule, runTasks, type TableHostsOptions } from "../../../support/table-hosts.ts";

const start = "put: {run: [start web]}";
const use = "act: ";
const files = (count: number) => Array.from({ length: count }, (_, n) => `put: {path: /${n}}`);
const command = (cmd: string) => `act: {result: {cmd: ${JSON.stringify(cmd)}}}`;
const modules = {
  raw,
  script,
  service: fakeTableModule({ name: "service" }),
  database: fakeTableModule({ name: "database", programs: "calls" }),
  wait: fakeTableModule({ name: "wait", reads: "world", programs: "awaits" }),
  uri: fakeTableModule({ name: "uri", reads: "world" }),
};

/** Returns the run's pauses, in half seconds. */
async function pauses(tasks: readonly string[], world: TableHostsOptions = {}): Promise<number[]> {
  const { trips } = await runTasks(tasks, { modules, files: { "deploy.sh": "./web &" }, ...world });
  return trips
    .filter((trip) => trip.startsWith("pause"))
    .map((trip) => Math.round(Number(trip.slice(6)) / 500));
}

test.each<[string, string[], number[]]>([
  ["commands are delayed for two seconds after a start", [start, ...Array(6).fill(use)], [1, 1, 1, 1]],
  [
    "file writes are delayed too, since the program may still be reading the files",
    [start, ...files(9), use],
    [1, 1, 1, 1],
  ],
  ["a wait task does not cancel the delay for later tasks", [start, "wait: ", use], [2]],
  ["a start counts regardless of changed_when", [`${start}, changed_when: false`, use], [1]],
  ["a client waits after any changed command", [command("deploy"), "database: ", "database: "], [1]],
  [
    "a client does not wait after a read-only command",
    [`${command("id")}, changed_when: false`, "database: "],
    [],
  ],
  ["raw counts as a start, like command", ["raw: service web restart", use], [1]],
  ["script counts as a start, like command", ["script: deploy.sh", use], [1]],
  ["a wait task is not delayed", [start, "wait: "], []],
  ["a service task waits after a start", [start, "service: "], [1]],
  ["a service task waits after a process is killed", [command("pkill web"), "service: "], [1]],
  [
    "a package install that enables a service counts as a start",
    ["put: {result: {stdout: Created symlink /a.wants/b.service}}", use],
    [1],
  ],
])(
  "later tasks pause briefly to let a program that a task just started come up (%s)",
  async (_claim, tasks, expected) => {
    expect(await pauses(tasks)).toEqual(expected);
  },
);

test.each<[string, number[]]>([
  ["./web >log 2>&1 &", [1]],
  ["service web restart", [1]],
  ["docker compose up -d", [1]],
  ["make 2>&1 && cat start.log", []],
  ["/opt/web/bin/startup.sh", [1]],
  ["# no restart here", []],
  ["kill -0 7", []],
  ["grep -c start log", []],
  ["echo restart >>log", []],
])(
  "only a command that may start a program delays the next task (command: %s, pauses in half seconds: %j)",
  async (cmd, expected) => {
    expect(await pauses([command(cmd), use])).toEqual(expected);
  },
);

test.each([use, "uri: ", "database: "])(
  "the task {%s} is delayed after another host has started a program",
  async (task) => {
    const tasks = [`${start}, when: inventory_hostname == 'a'`, `${task}, when: inventory_hostname == 'b'`];
    expect(await pauses(tasks, { inventory: "a\nb\n" })).toEqual([1]);
  },
);

const refused = (isUnsent = true) => `far: {plan: {steps: [], fail: refused, isUnsent: ${isUnsent}}}`;

test.each<[string, string[], number]>([
  ["is retried for five seconds after a start", [start, refused()], 10],
  ["is retried for five seconds after a command", [command("deploy"), refused()], 10],
  ["is retried for two seconds with ignore_errors", [start, `${refused()}, ignore_errors: true`], 4],
  ["is not sent twice to a server that has redirected it", [start, refused(false)], 1],
  ["fails at once if nothing was started", [refused()], 0],
])("a request whose connection is refused %s", async (_claim, tasks, count) => {
  expect(await pauses(tasks)).toHaveLength(count);
});

test("hosts that start a program in the same task do not delay each other", async () => {
  expect(await pauses([`${command("./web &")}, throttle: 1`], { inventory: "a\nb\n" })).toEqual([]);
});

test.each([
  ["a command", `${"x".repeat(70_000)} start`],
  ["the options of docker", `docker run ${"x".repeat(600)} -d`],
])(
  "an overlong string (%s), which a host could supply, is only partly scanned for signs that it starts a program",
  async (_where, cmd) => {
    expect(await pauses([command(cmd), use])).toEqual([]);
  },
);

test("bundled plays do not pause after a task that starts a program", async () => {
  expect(await pauses([start, use], { request: { isOwnPlay: () => true } })).toEqual([]);
});

test("systemd's start counter is reset for a unit that is started again", async () => {
  const { scripts } = await runTasks(
    ["a", "b", "a.service"].map((unit) => `put: {run: [systemctl restart ${unit}]}`),
  );
  expect(scripts.filter((script) => script.includes("reset-failed"))).toEqual([
    "me: systemctl reset-failed a",
  ]);
});

test.each([
  ["after a start", [start, use]],
  ["between items", ["put: {run: ['{{ item }}']}, loop: [early, late], loop_control: {pause: 9}"]],
])("an interrupt during the pause %s keeps the next command from running", async (_pause, tasks) => {
  const stop = new AbortController();
  const { acts } = await runTasks(tasks, { signal: stop.signal, beforePause: async () => stop.abort() });
  expect(acts).toHaveLength(1);
});

test.each<[string, string[], number]>([
  ["may have started or stopped a program", [start, use, use], 2],
  ["may have started a server", [command("deploy"), "database: "], 1],
  ["the connection was refused", [command("deploy"), refused()], 10],
])(
  "a pause to let a started program come up is reported, counted in the run's total pause time, and can be disabled (reason: '%s')",
  async (reason, tasks, count) => {
    const ran = await runTasks(tasks, { modules });
    const delay = { delayMs: 500, reason: expect.stringContaining(reason) };
    expect(eventsOf(ran, "startup-delay")).toMatchObject(Array(count).fill(delay));
    expect(eventsOf(ran, "run-end")).toMatchObject([{ startupDelayMs: count * 500 }]);
    expect(await pauses(tasks, { request: { skipsStartupDelays: true } })).toEqual([]);
  },
);

test("overlapping pauses for starting programs count once in the run's total pause time", () => {
  const total = new DelayTotal();
  for (const endMs of [500, 600, 3000, 4000]) total.add(500, endMs);
  expect(total.totalMs).toBe(1600);
  total.add(2000, 4100);
  expect(total.totalMs).toBe(2600);
});
