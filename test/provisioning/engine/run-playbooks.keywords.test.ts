/**
 * Variables and keywords that control how a host is reached and how a task's result is evaluated, each in isolation. No
 * host is contacted.
 */
import { describe, expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import type { RunRequest } from "../../../src/provisioning/engine/api/run-request.ts";
import { outcomeOfError } from "../../../src/provisioning/engine/task/outcomes/outcome-of-error.ts";
import {
  emptyOutcome,
  loopOutcome,
  type TaskOutcome,
} from "../../../src/provisioning/engine/task/outcomes/task-outcome.ts";
import type { ConnectionPlan } from "../../../src/provisioning/transport/session.ts";
import {
  failures,
  outcomes,
  type PlaybookText,
  runWithoutHosts,
  shownMessages,
} from "../../support/run-playbook.ts";

const run = (tasks: readonly string[], rest: Partial<PlaybookText> = {}, keywords = "") =>
  runWithoutHosts({
    playbook: `- {hosts: all, gather_facts: false, tasks: [${tasks.map((task) => `{${task}}`)}], ${keywords}}`,
    inventory: "a\n",
    ...rest,
  });
const say = (expression: string): string => `debug: {msg: "<{{ ${expression} }}>"}`;
const lastSaid = async (...call: Parameters<typeof run>) => {
  const ran = await run(...call);
  return /<(.*)>$/s.exec(shownMessages(ran).at(-1) ?? "")?.[1] ?? failures(ran).join();
};
const options = (more: object): Partial<RunRequest> => ({
  connection: { hostKeyChecking: "accept-new", become: false, ...more },
});

describe("the connection to a host", () => {
  async function planOf(variables: string, keywords = "", defaults: object = {}) {
    const plans: ConnectionPlan[] = [];
    const openSession = (plan: ConnectionPlan) => {
      plans.push(plan);
      return Promise.reject(new ProvisionError({ code: "connection-refused", action: "a", state: "off" }));
    };
    const rest = { inventory: `a ${variables}\n`, openSession, request: options(defaults) };
    const ran = await run(["ping: "], rest, keywords);
    return plans[0] ?? JSON.stringify(ran.events);
  }
  const given = {
    port: 1,
    user: "option",
    password: "p",
    privateKeyFile: "/k",
    timeoutMs: 7,
    sshConfigFile: "/c",
  };
  const keywords = "port: 2, remote_user: keyword";

  test.each<[string, string, object, object]>([
    [
      "",
      "",
      {},
      { host: "a", connection: "ssh", port: undefined, isTimeoutGiven: false, hostKeyChecking: "accept-new" },
    ],
    [
      "",
      "",
      given,
      {
        port: 1,
        user: "option",
        password: "p",
        privateKeyFile: "/k",
        connectTimeoutMs: 7,
        isTimeoutGiven: true,
        sshConfigFile: "/c",
      },
    ],
    ["ansible_user='' ansible_host=''", keywords, given, { port: 2, user: "keyword", host: "a" }],
    ["", "remote_user: ''", given, { user: "option" }],
    [
      "ansible_ssh_port=65535 ansible_ssh_user=u ansible_ssh_host=h ansible_ssh_pass=s ansible_private_key_file=/o ansible_ssh_timeout=0.5",
      keywords,
      given,
      { port: 65_535, user: "u", host: "h", password: "s", privateKeyFile: "/o", connectTimeoutMs: 500 },
    ],
    ["ansible_timeout=3", "", {}, { connectTimeoutMs: 3000, isTimeoutGiven: true }],
    ["ansible_ssh_host_key_checking=no", "", {}, { hostKeyChecking: "off" }],
    ["ansible_host_key_checking=yes", "", {}, { hostKeyChecking: "strict" }],
    ["", "", { connection: "docker" }, { connection: "docker" }],
    ["ansible_docker_host=c ansible_docker_user=u", "connection: docker", given, { host: "c", user: "u" }],
    ["ansible_docker_host=c ansible_docker_user=u", "", given, { host: "a", user: "option" }],
    ["ansible_docker_extra_args='-H  far'", "connection: docker", {}, { dockerArguments: ["-H", "far"] }],
    ["", "connection: docker", { dockerArguments: "--tls" }, { dockerArguments: ["--tls"] }],
    [
      "ansible_ssh_retries=3 ansible_ssh_executable=tsh",
      "",
      { sshRetries: "1" },
      {
        retries: 3,
        sshProgram: {
          executable: "tsh",
          before: ["-C", "-o", "ControlMaster=auto", "-o", "ControlPersist=60s"],
          behind: [],
        },
      },
    ],
    [
      "ansible_ssh_executable=w ansible_ssh_args= ansible_control_path=p",
      "",
      { sshControlPath: "other", sshControlDirectory: "d" },
      { sshProgram: { before: [], controlPath: "p", controlDirectory: "d" } },
    ],
    [
      "ansible_ssh_executable=/usr/bin/ssh",
      "",
      { sshRetries: "1" },
      { retries: 1, sshProgram: { executable: "/usr/bin/ssh" } },
    ],
    [
      "ansible_ssh_args='--zone=z a#b' ansible_ssh_extra_args=-4",
      "",
      { sshExecutable: "w", sshArguments: { ssh_common_args: "-o 'A b'" } },
      { sshProgram: { executable: "w", before: ["--zone=z", "a#b"], behind: ["-o", "A b", "-4"] } },
    ],
    ["ansible_ssh_executable=ssh", "", { sshExecutable: "w" }, { sshOptions: { before: [] } }],
    ["", "connection: paramiko", { sshExecutable: "w" }, { sshOptions: { before: [] } }],
    [
      "ansible_paramiko_user=p ansible_ssh_user=s ansible_paramiko_host=h ansible_paramiko_pass=secret",
      "connection: paramiko",
      {},
      { user: "p", host: "h", password: "secret" },
    ],
    ["ansible_paramiko_user=p ansible_user=u", "", { isParamiko: true }, { user: "p" }],
    ["ansible_paramiko_user=p ansible_user=u", "connection: ssh", { isParamiko: true }, { user: "u" }],
    ["", "connection: paramiko", { connection: "docker" }, { connection: "ssh" }],
    ["ansible_connection=community.docker.docker", "connection: local", {}, { connection: "docker" }],
    ["ansible_ssh_args='-F /one' ansible_ssh_extra_args='-F /two'", "", given, { sshConfigFile: "/two" }],
    [
      "ansible_ssh_common_args=''",
      "",
      { sshArguments: { ssh_args: "-o Port=1", ssh_common_args: "-o Port=2", ssh_extra_args: "-o Port=3" } },
      {
        sshOptions: {
          before: [{ text: expect.stringContaining("1") }],
          behind: [{ text: expect.stringContaining("3") }],
        },
      },
    ],
  ])(
    "is configured from the variables %j, keywords %j and options %j",
    async (variables, own, defaults, wanted) => {
      expect(await planOf(variables, own, defaults)).toMatchObject(wanted);
    },
  );

  test.each([
    ["ansible_port=0", "invalid port"],
    ["ansible_port=65536", "invalid port"],
    ["ansible_port=1.5", "invalid port"],
    ["ansible_timeout=-1", "invalid ansible_timeout"],
    ["ansible_connection=lokal", "ansible_connection=local"],
  ])("rejects %s", async (variables, words) => {
    expect(
      await planOf(variables).catch((error: ProvisionError) => `${error.message} ${error.fix}`),
    ).toContain(words);
  });

  test("is exposed to tasks as variables, including the old names, but not through hostvars", async () => {
    const names = "ansible_ssh_host, ansible_ssh_port, ansible_ssh_user, ansible_connection, ansible_timeout";
    const asked = say(`[${names}, ansible_shell_executable, hostvars.a.ansible_user is defined] | join(' ')`);
    const request = options({ ...given, timeoutMs: 7_000, shellExecutable: "/sh" });
    expect(await lastSaid([asked], { request }, "remote_user: keyword")).toBe("a 1 keyword ssh 7 /sh False");
    expect(await lastSaid([say("[ansible_timeout, ansible_port is defined]")])).toBe("[10, False]");
  });
});

describe("a registered result", () => {
  const tried = (more: string) => `debug: {msg: x}, register: r, ignore_errors: true, delay: 0, ${more}`;
  test.each<[string, string, string]>([
    [tried("until: r.attempts == 2"), "[r.attempts, r.failed]", "[2, False]"],
    [tried("until: false"), "[r.attempts, r.failed]", "[3, True]"],
    [
      tried("until: [true, false], retries: 1"),
      "r.msg",
      'the condition "true and false" was still false after 2 attempts',
    ],
    [tried("until: false, retries: 0"), "[r.attempts is defined, r.failed]", "[False, False]"],
    [tried("retries: 5, failed_when: r.attempts < 3"), "[r.attempts, r.failed_when_result]", "[3, False]"],
    [tried("retries: 2, failed_when: true"), "[r.attempts, r.failed, r.msg]", "[2, True, 'x']"],
    [tried("failed_when: nothing"), "[r.failed, 'undefined' in r.failed_when_result]", "[True, True]"],
    [tried("changed_when: nothing"), "[r.failed, 'undefined' in r.changed_when_result]", "[True, True]"],
    [tried("loop: []"), "[r.skipped, r.skipped_reason, r.results]", "[True, 'No items in the list', []]"],
    [tried("loop: [1], when: false"), "[r.skipped, r.msg]", "[True, 'All items skipped']"],
    [tried("loop: [1, 2], when: item > 1"), "[r.skipped, r.msg]", "[False, 'All items completed']"],
    [tried("loop: [1, 2], failed_when: item > 1"), "[r.failed, r.msg]", "[True, 'One or more items failed']"],
    [
      "debug: {verbosity: 1}, register: r",
      "[r.skipped, r.skipped_reason]",
      "[True, 'Verbosity threshold not met.']",
    ],
    ["add_host: {name: b}, register: r, changed_when: false", "r.changed", "False"],
    ["set_fact: {x: 1}, failed_when: true, ignore_errors: true", "x is defined", "False"],
    ["set_fact: {x: 1, ansible_y: 2, cacheable: true}", "[ansible_facts.x, ansible_facts.y]", "[1, 2]"],
  ])("records the task's attempts, failure or skip as Ansible does: {%s}", async (task, expression, said) =>
    expect(await lastSaid([task, say(expression)])).toBe(said),
  );

  test.each([
    ["nothing", "'nothing' is undefined"],
    ["[1][3]", "list object has no element 3"],
    ["[1].x", "'list object' has no attribute 'x'"],
    ["{}.x", "'dict object' has no attribute 'x'"],
  ])("describes the undefined {{ %s }} in Ansible's wording", async (expression, words) => {
    const said = await lastSaid([`${say(expression)}, register: r, ignore_errors: true`, say("r.msg")]);
    expect(said).toContain(`an undefined variable. The error was: ${words}`);
  });

  test("a loop's result is changed, failed or unreachable if any item is, and sums the items' durations", () => {
    const of = (...all: Partial<TaskOutcome>[]) =>
      loopOutcome(all.map((one) => ({ item: 0, label: "", vars: {}, outcome: { ...emptyOutcome, ...one } })));
    for (const flag of ["changed", "failed", "unreachable", "wouldAct", "unsure"] as const)
      expect([of({}, { [flag]: true })[flag], of({}, {})[flag]]).toEqual([true, false]);
    const first = { networkMs: 1, hostMs: 10, steps: ["a"], failure: { message: "first" } };
    const second = {
      networkMs: 2,
      hostMs: 20,
      steps: ["b"],
      failure: { message: "second" },
      unreachable: true,
    };
    expect(of(first, second)).toMatchObject({
      networkMs: 3,
      hostMs: 30,
      steps: ["a", "b"],
      failure: { message: "first" },
      result: { unreachable: true },
    });
  });
});

test("add_host reports a change only for a new host, group or value", async () => {
  const adds = [
    "name: b, v: 1",
    "name: b, v: 1",
    "name: b, v: 2",
    "name: b, groups: g",
    "name: b, groups: g",
    "name: a, v: 1",
  ];
  const ran = await run(
    adds.map((args) => `name: t, add_host: {${args}}`),
    { inventory: "a v=1\n" },
  );
  expect(outcomes(ran).map((line) => line.slice(4))).toEqual([
    "changed",
    "ok",
    "changed",
    "changed",
    "ok",
    "ok",
  ]);
});

describe("include_vars with a directory", () => {
  const files = {
    "d/b.yml": "{v: b, m: {b: 1}}",
    "d/a/x.yml": "v: x",
    "d/a/deep/y.json": '{"v": "y"}',
    "d/empty.yml": "",
    "odd/notes.txt": "v: t",
  };
  test.each([
    ["dir: d", "b.yml empty.yml x.yml y.json: y"],
    ["dir: d, depth: 1", "b.yml empty.yml: b"],
    ["dir: d, depth: 2", "b.yml empty.yml x.yml: x"],
    ["dir: d, files_matching: ^x", "x.yml: x"],
    ["dir: d, ignore_files: [json, ^e.*]", "b.yml x.yml: x"],
    ["dir: odd, ignore_unknown_extensions: true", ": -"],
    ["dir: odd, extensions: [txt]", "notes.txt: t"],
    ["dir: d, depth: 1, name: all", "b.yml empty.yml: -"],
  ])(
    "include_vars: {%s} reads the files that its arguments select (files read, then the resulting value: %s)",
    async (args, said) => {
      const asked = say("r.ansible_included_var_files | map('basename') | join(' ') ~ ': ' ~ v | d('-')");
      expect(await lastSaid([`include_vars: {${args}}, register: r`, asked], { files })).toBe(said);
    },
  );

  test.each([
    ["dir: odd", 'unsupported file extension ".txt"'],
    ["file: d", "the path is a directory"],
  ])("rejects %s", async (args, words) => {
    expect(await lastSaid([`include_vars: {${args}}`], { files })).toContain(words);
  });

  test.each([
    ["merge", "['a', 'b']"],
    ["replace", "['b']"],
  ])("applies hash_behaviour %s", async (how, said) => {
    const tasks = [`include_vars: {file: d/b.yml, hash_behaviour: ${how}}`, say("m | sort")];
    expect(await lastSaid(tasks, { files }, "vars: {m: {a: 1}}")).toBe(said);
  });
});

test("vars_files takes the first existing alternative, prefers vars/, and accepts legacy lists", async () => {
  const files = { "vars/one.yml": "a: vars", "one.yml": "a: beside", "two.yml": "[{b: 1}, {c: 2}]" };
  const keywords = "vars_files: [[none.yml, one.yml], two.yml]";
  expect(await lastSaid([say("[a, b, c]")], { files }, keywords)).toBe("['vars', 1, 2]");
});

test("a pause prompts once for all hosts, hides input with echo: false, and reports its duration", async () => {
  const asked: unknown[] = [];
  const prompt = async (...words: unknown[]) => `answer ${asked.push(words)}`;
  const tasks = [
    "pause: {prompt: Code, echo: false}, register: r",
    say("r.user_input ~ '; ' ~ r.stdout ~ '; ' ~ r.rc"),
  ];
  expect(await lastSaid(tasks, { inventory: "a\nb\n", request: { prompt } })).toMatch(
    /^answer 1; Paused for \d+\.\d\d? minutes; 0$/,
  );
  expect(JSON.stringify(asked)).toMatch(/^\[\["Code: ",.*true/);
});

describe("tasks that affect the run:", () => {
  test.each([
    ["name: a", false],
    ["name: a, groups: web", false],
    ["name: a, groups: web, x: 1", false],
    ["name: a, x: 2", true],
    ["name: a, groups: [web, db]", true],
    ["name: b", true],
  ])(
    "add_host reports a change only if it adds something new (arguments: {%s}, changed: %s)",
    async (args, changed) => {
      const said = await lastSaid([`add_host: {${args}}, register: r`, say("r.changed")], {
        inventory: "[web]\na x=1\n",
      });
      expect(said).toBe(changed ? "True" : "False");
    },
  );

  test.each([
    [false, "True False"],
    [true, "False True"],
  ])(
    "delegate_facts decides which host gets a delegated set_fact (delegate_facts: %s, defined on host and on delegate: %s)",
    async (goes, have) => {
      const tasks = [
        `set_fact: {x: 1}, delegate_to: b, delegate_facts: ${goes}`,
        say("(x is defined) ~ ' ' ~ (hostvars.b.x is defined)"),
      ];
      expect(await lastSaid(tasks, { inventory: "a\nb\n", request: { limit: ["a"] } })).toBe(have);
    },
  );

  test.each([
    ["prompt: Name", ["Name: ", false]],
    ["prompt: Key, echo: false", ["Key: ", true]],
    ["", ["Press Enter to continue: ", false]],
  ])("a pause with {%s} prompts once for all hosts", async (args, asked) => {
    const queries: unknown[] = [];
    const prompt = async (text: string, hidden: boolean) => `${queries.push([text, hidden])}st`;
    const said = await lastSaid([`pause: {${args}}, register: r`, say("r.user_input")], {
      inventory: "a\nb\n",
      request: { prompt },
    });
    expect([said, queries]).toEqual(["1st", [asked]]);
  });
});

test.each([
  ...["auth-failed", "connection-failed", "connection-lost", "connection-refused", "connection-timeout"],
  ...[
    "connection-unresolved",
    "host-key-changed",
    "host-key-revoked",
    "host-key-unknown",
    "unsupported-shell",
  ],
  ...["host-timeout", "bad-argument"],
] as const)(
  "a connection error marks the host unreachable, and any other error fails the task, never both (error code: %s)",
  (code) => {
    const isLost = code !== "host-timeout" && code !== "bad-argument";
    const { failed, unreachable, result } = outcomeOfError(
      new ProvisionError({ code, action: "a", state: "b" }),
    );
    expect([failed, unreachable, "failed" in result, result["unreachable"]]).toEqual([
      !isLost,
      isLost,
      !isLost,
      isLost || undefined,
    ]);
  },
);

describe("task reporting:", () => {
  const ends = async (...call: Parameters<typeof run>) =>
    (await run(...call)).events.flatMap((event) => (event.type === "task-host" ? [event] : []));

  test.each([
    ["true", true],
    ["'{{ nobody_knows }}'", true],
    ["false", false],
  ])(
    "a failed item is completely hidden unless no_log is false (no_log: %s, hidden: %s)",
    async (noLog, isHidden) => {
      const told = await ends([`fail: {msg: secret}, loop: [secret], no_log: ${noLog}`]);
      expect(JSON.stringify(told).includes("secret")).toBe(!isHidden);
      expect(told.at(-1)).toMatchObject({ status: "failed", result: { failed: true } });
    },
  );

  test.each([
    ["'{{ item }}', loop: [true, true]", "ignored"],
    ["'{{ item }}', loop: [true, false]", "failed"],
    ["'{{ item }}', loop: [true, false], when: item", "ignored"],
    ["'{{ nobody_knows }}'", "failed"],
  ])(
    "a failure is ignored only if ignore_errors holds for every failed item (ignore_errors: %s, status: %s)",
    async (rest, status) => {
      expect((await ends([`fail: , ignore_errors: ${rest}`])).at(-1)?.status).toBe(status);
    },
  );

  test("each retry reports the attempt number and the delay", async () => {
    const { events } = await run(["assert: {that: true}, until: false, retries: 2, delay: 0.001"]);
    expect(events.flatMap((event) => (event.type === "task-progress" ? [event.what] : []))).toEqual([
      "attempt 1 of 3 failed, retrying in 0.001 s",
      "attempt 2 of 3 failed, retrying in 0.001 s",
    ]);
  });

  test.each([
    [50, 2],
    [49, 0],
  ])("max_fail_percentage %i lets %i of four hosts continue after two have failed", async (limit, left) => {
    const tasks = ["fail: , when: inventory_hostname < 'c'", say("1")];
    expect(
      shownMessages(await run(tasks, { inventory: "a\nb\nc\nd\n" }, `max_fail_percentage: ${limit}`)),
    ).toHaveLength(left);
  });
});
