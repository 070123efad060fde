/** What the engine sends to hosts besides their tasks: first messages, fact gathering and pending-handler markers. */
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { lostConnection } from "../../support/lost-connections.ts";
import {
  failures,
  type PlaybookText,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
  warnings,
} from "../../support/run-playbook.ts";
import { frameResult, LoggingHosts } from "./logging-hosts.ts";
import { debugTask, play } from "./one-line-plays.ts";

let folder = "";
let hosts = new LoggingHosts();
useTemporaryDirectories((made) => {
  folder = made;
  hosts = new LoggingHosts();
});
const run = (playbook: string, rest: Partial<PlaybookText> = {}) =>
  runPlaybookText({ playbook, folder, inventory: "a\n", openSession: hosts.openSession, ...rest });

describe("a notified handler", () => {
  const handlers = "handlers: [{name: h, command: do-h}, {name: g, command: do-g}]";
  const told = () => hosts.take(/note|forget|do-/).map((line) => line.slice(2));
  const notifies = (more = "") => `{command: do-x, notify: h, ${more}}`;
  const fails = "{command: do-fail}";

  test.each([
    ["", "ann note h, ann do-x, ann do-h, ann forget h"],
    ["become: true", "root note h, root do-x, ann do-h, root forget h"],
    ["become: true, become_user: www", "ann note h, www do-x, ann do-h, ann forget h"],
    ["changed_when: 1 > 2", "ann note h, ann do-x, ann forget h"],
    ["changed_when: [true, false]", "ann do-x"],
  ])(
    "has a marker file from before the notifying task until the flush, unless the task can never notify it (task keywords: {%s})",
    async (more, all) => {
      await run(play(`tasks: [${notifies(more)}], ${handlers}`));
      expect([told().join(", "), hosts.owed]).toEqual([all, []]);
    },
  );

  test.each([
    [`${notifies()}, ${notifies()}`, "note h, do-x, do-x, do-h, forget h"],
    [
      `${notifies()}, {meta: flush_handlers}, ${notifies()}`,
      "note h, do-x, do-h, forget h, note h, do-x, do-h, forget h",
    ],
    ["{command: do-x, notify: [g, '', h]}", "note g,h, do-x, do-h, do-g, forget h,g"],
    [`${notifies("changed_when: 1 > 2")}, ${notifies()}`, "note h, do-x, do-x, do-h, forget h"],
  ])(
    "has only one marker file at a time recording it as pending, however often it is notified (tasks: %s)",
    async (tasks, all) => {
      await run(play(`tasks: [${tasks}], ${handlers}`));
      expect(told().join(", ").replaceAll("ann ", "")).toBe(all);
    },
  );

  test("has its marker file written again if the reply to the first write was lost", async () => {
    hosts.instead = (what) => {
      if (what === "do-lost") throw lostConnection();
      return undefined;
    };
    await run(
      play(`tasks: [{command: do-lost, notify: h, ignore_unreachable: true}, ${notifies()}], ${handlers}`),
    );
    expect(hosts.take(/note/)).toEqual(["a ann note h", "a ann note h"]);
  });

  test("stays pending if the connection to its host is lost, even if the notifying task reported no change", async () => {
    hosts.instead = (what) => {
      if (what === "do-lost") throw lostConnection();
      return undefined;
    };
    await run(play(`tasks: [${notifies("changed_when: 1 > 2")}, {command: do-lost}], ${handlers}`));
    expect(told()).toEqual(["ann note h", "ann do-x", "ann do-lost"]);
  });

  test("stays pending across failed runs, and runs only once when a later run also notifies it", async () => {
    await run(play(`tasks: [${notifies()}, ${fails}], ${handlers}`));
    await run(play(`pre_tasks: [${notifies("changed_when: 1 > 2")}], tasks: [${fails}], ${handlers}`));
    expect([hosts.owed, hosts.take(/do-h/)]).toEqual([["h"], []]);
    await run(play(`pre_tasks: [${notifies()}], ${handlers}`));
    expect([hosts.owed, hosts.take(/do-h/)]).toEqual([[], ["a ann do-h"]]);
  });

  test("is recorded by its unrendered name, or by its action if it has none", async () => {
    const unnamed = "{listen: t, command: do-h}, {listen: t, include_tasks: h.yml}";
    const named =
      "{listen: t, name: 'h{{ 1 }}', command: do-h}, {listen: t, name: whole, block: [{command: do-h}]}";
    await run(play(`tasks: [{command: do-x, notify: t}, ${fails}], handlers: [${unnamed}, ${named}]`));
    expect(hosts.owed).toEqual(["command", "include_tasks", "h{{ 1 }}", "whole"]);
  });

  test("stays pending if it fails", async () => {
    await run(play(`tasks: [${notifies()}], handlers: [{name: h, command: do-fail}]`));
    expect(hosts.owed).toEqual(["h"]);
  });

  test("counts as successful even if the marker file that records it as pending cannot be removed", async () => {
    hosts.instead = (what) => {
      if (what === "forget h") throw lostConnection();
      return undefined;
    };
    expect((await run(play(`tasks: [${notifies()}], ${handlers}`))).summary.exitCode).toBe(0);
  });

  test("the notifying task does not run if the marker file that records the handler as pending cannot be written", async () => {
    hosts.instead = (what) => (what === "note h" ? frameResult(1) : undefined);
    const ran = await run(play(`tasks: [${notifies("become: true, become_user: www")}], ${handlers}`));
    expect([told(), ran.summary.exitCode]).toEqual([["ann note h"], 2]);
  });

  test.each([
    ["", "ann"],
    ["become: true", "root"],
  ])(
    "a handler left pending by a failed run is reported, run and cleared by the next run (keywords: {%s})",
    async (more, writer) => {
      await run(play(`tasks: [${notifies(more)}, ${fails}], ${handlers}`));
      told();
      const ran = await run(play(`pre_tasks: [{command: do-pre}], tasks: [${notifies()}], ${handlers}`));
      expect(told()).toEqual(["ann do-pre", "ann do-x", "ann do-h", `${writer} forget h`]);
      expect(ran.events.filter(({ type }) => type === "owed-handlers")).toMatchObject([{ handlers: ["h"] }]);
      expect(warnings(ran)).toEqual([]);
    },
  );

  describe("left pending by an earlier run", () => {
    const files = {
      "roles/one/tasks/main.yml": `[${debugTask("one")}, ${notifies("changed_when: 1 > 2")}, {meta: flush_handlers}, ${debugTask("one ends")}]`,
      "roles/two/tasks/main.yml": `[${debugTask("two")}, ${notifies("changed_when: 1 > 2")}, {meta: flush_handlers}, ${debugTask("two ends")}]`,
      "roles/two/handlers/main.yml": `[${debugTask("owed", "name: h")}]`,
    };
    const owe = () => run(play(`roles: [two], tasks: [${notifies()}, ${fails}]`), { files });

    test.each([
      ["one, two", "one, one ends, two, owed, two ends"],
      ["two, one", "two, two ends, one, owed, one ends"],
    ])("does not run at a flush that comes before its own role: roles %s", async (roles, said) => {
      await owe();
      const ran = await run(play(`roles: [${roles}]`));
      expect(shownMessages(ran).join(", ").replaceAll("a: ", "")).toBe(said);
      expect(ran.events.filter(({ type }) => type === "owed-handlers")).toMatchObject([
        { host: "a", handlers: ["two : h"] },
      ]);
    });

    test("does not affect another playbook", async () => {
      await owe();
      const ran = await run(play(`roles: [two], tasks: [${debugTask(1)}]`), { files, folder: undefined });
      expect([shownMessages(ran).includes("a: owed"), warnings(ran)]).toEqual([false, []]);
    });

    test("stays pending in check mode", async () => {
      await owe();
      const ran = await run(play("roles: [two]"), { request: { check: true } });
      expect([shownMessages(ran).includes("a: owed"), hosts.owed]).toEqual([true, ["h"]]);
    });

    test("causes a warning if no play defines it any more, unless the host has failed", async () => {
      await owe();
      const ran = await run(play(`tasks: [${debugTask(1)}]`));
      expect(warnings(ran)).toEqual([
        expect.stringMatching(/^a still has pending handler "two : h", which /),
      ]);
      expect(ran.events.filter(({ type }) => type === "owed-handlers")).toEqual([]);
      const lost = play(`tasks: [{fail: {}, when: "inventory_hostname == 'a'"}]`);
      expect(warnings(await run(lost, { inventory: "a\nb\n" }))).toEqual([]);
    });
  });
});

describe("a play without facts", () => {
  test.each([
    ["{wait_for_connection: {}, when: false}", false],
    [`${debugTask(1)}, {command: do-x, delegate_to: b, when: false}`, false],
    ["{command: do-x, connection: local, when: false}", false],
    ["{block: [{command: do-x, when: false}], delegate_to: b}", false],
    ["{command: do-x, when: false}, {wait_for_connection: {}, when: false}", true],
    ["{include_tasks: none.yml, when: false}", true],
    [debugTask(1), true],
  ])(
    "does not connect at its start if its first task waits for the host or acts on another machine (tasks: %s, connects: %s)",
    async (tasks, connects) => {
      await run(play(`tasks: [${tasks}]`));
      expect(hosts.take(/open|close/)).toEqual(connects ? ["a open", "a close"] : []);
    },
  );

  test.each([
    ["become: true", ["a root shell"]],
    ["become: true, become_user: www", []],
    ["become: '{{ nope }}'", []],
  ])(
    "opens a become shell in advance only if the become user is root (play keywords: {%s})",
    async (head, shells) => {
      const ran = await run(play(`${head}, tasks: []`));
      expect([hosts.take(/(root|www) shell/), ran.summary.exitCode]).toEqual([shells, 0]);
    },
  );

  test("connects to an unreachable host again only after a task on another host, which may have created or started it", async () => {
    const inventory = "down\n";
    await run(play("tasks: [{command: do-x}]"), { inventory });
    expect(hosts.take(/open/)).toEqual(["down open"]);
    const makes = "{command: do-x, when: false}, {command: do-make, delegate_to: a}, {command: do-x}";
    await run(play(`tasks: [${makes}]`), { inventory });
    expect(hosts.take(/open/)).toEqual(["down open", "a open", "down open"]);
  });

  test("reconnects after reset_connection, and counts its round trips", async () => {
    const ran = await run(play("tasks: [{command: do-x}, {meta: reset_connection}, {command: do-y}]"));
    expect(hosts.take(/open|close|do-/).join()).toBe("a open,a ann do-x,a close,a open,a ann do-y,a close");
    expect(ran.summary.recap).toMatchObject([{ roundTrips: 4 }]);
  });
});

test.each([
  ["systemd: {name: ssh, state: started}", "\nU ssh"],
  ["service: {name: ssh, state: started}", "\nU ssh"],
  ["package: {name: curl}", "dpkg-query"],
])(
  "the service or package state for the task {%s} is read on first contact, before the host's platform is known",
  async (task, asked) => {
    // The play ends before the task runs.
    await run(play(`tasks: [{assert: {that: false}}, {${task}}]`));
    expect(hosts.scripts).toContainEqual(expect.stringContaining(asked));
  },
);

describe("a play with facts", () => {
  const gathering = (rest: string) => `- {hosts: all, ${rest}}\n`;
  const uses = debugTask("{{ ansible_facts.module_setup }}");

  test.each([
    [`tasks: [{command: do-x}, ${uses}]`, ["a ann facts", "a ann do-x"], 2],
    [`become: true, tasks: [{command: do-x}, ${uses}]`, ["a root facts", "a root do-x"], 2],
    ["tasks: [{command: do-x}]", ["a ann do-x"], 2],
    [`tasks: [{command: do-x}, ${debugTask("{{ module_setup }}")}]`, ["a ann do-x", "a ann facts"], 3],
    [`tasks: [${debugTask("{{ gather_subset }}")}]`, ["a ann facts"], 2],
    [`tasks: [${debugTask("{{ other | default(1) }} {{ ansible_port | default(1) }}")}]`, [], 1],
  ])(
    "gathers facts on first contact if the play mentions a fact, and otherwise only on first use: %s",
    async (rest, told, roundTrips) => {
      const { summary } = await run(gathering(rest));
      expect(hosts.take(/facts|do-/)).toEqual(told);
      expect(summary.recap).toMatchObject([{ failed: 0, roundTrips }]);
    },
  );

  test("connects immediately, whatever its first task is", async () => {
    await run(gathering("tasks: [{command: do-x, delegate_to: b, when: false}]"));
    expect(hosts.take(/open/)).toEqual(["a open"]);
  });

  test("has no facts after clear_facts, and the next play gathers them again", async () => {
    const has = debugTask("{{ module_setup | default('none') }} {{ ansible_facts | length > 0 }}");
    const ran = await run(
      gathering(`tasks: [${has}, {meta: clear_facts}, ${has}]`) + gathering(`tasks: [${has}]`),
    );
    expect(shownMessages(ran)).toEqual(["a: True True", "a: none False", "a: True True"]);
  });

  test("gathers facts even if only an included file uses one", async () => {
    const files = { "more.yml": `[${debugTask("{{ ansible_module_setup }}.")}]` };
    expect(shownMessages(await run(gathering("tasks: [{include_tasks: more.yml}]"), { files }))).toEqual([
      "a: True.",
    ]);
  });

  test("gathers facts with the play's environment, omitting entries that need facts or have no value", async () => {
    const environment = `[{A: 1, B: "{{ ansible_env.A }}{{ '' }}"}, "{{ {'C': ansible_env.A} }}"]`;
    const ran = await run(
      gathering(`environment: ${environment}, tasks: [${debugTask("{{ ansible_env }}")}]`),
    );
    expect(shownMessages(ran).map((line) => line.replace(/\s/g, ""))).toEqual([
      'a:{"LC_CTYPE":"C.UTF-8","A":"1"}',
    ]);
  });

  test("reads a vars file whose name uses a fact once the facts are gathered", async () => {
    const head = `vars_files: ["{{ ansible_facts.module_setup }}.yml", "late.yml"]`;
    const files = { "True.yml": "x: early\ny: 1", "late.yml": "x: late" };
    expect(
      shownMessages(await run(gathering(`${head}, tasks: [${debugTask("{{ x }} {{ y }}")}]`), { files })),
    ).toEqual(["a: late 1"]);
    await expect(run(gathering("vars_files: ['{{ nope }}.yml'], tasks: []"))).rejects.toMatchObject({
      code: "undefined-variable",
    });
  });

  test("runs the configured extra fact modules before its tasks, unlike a play with gather_facts: false", async () => {
    const request = { factsModules: ["setup", "debug"] };
    expect(shownMessages(await run(gathering(`tasks: [${debugTask(1)}]`), { request }))).toEqual([
      "a: Hello world!",
      "a: 1",
    ]);
    expect(shownMessages(await run(play(`tasks: [${debugTask(1)}]`), { request }))).toEqual(["a: 1"]);
  });

  test("runs the fact modules regardless of the selected tags", async () => {
    const request = { factsModules: ["setup", "debug"], tags: { only: ["x"], skip: [] } };
    const ran = await run(gathering(`tasks: [${debugTask(1, "tags: x")}, ${debugTask(2)}]`), { request });
    expect(shownMessages(ran)).toEqual(["a: Hello world!", "a: 1"]);
  });

  test("prefers freshly gathered facts to cached ones, and writes them to the cache", async () => {
    const write = vi.fn();
    const factCache = { read: () => ({ ansible_module_setup: "old", mine: 1 }), write };
    const ran = await run(gathering(`tasks: [${debugTask("{{ module_setup }} {{ mine }}")}]`), {
      request: { factCache },
    });
    expect(shownMessages(ran)).toEqual(["a: True 1"]);
    expect(write.mock.calls).toMatchObject([["a", { module_setup: true, mine: 1 }]]);
  });

  test("gathers facts again as its own become user, even if an earlier play gathered them", async () => {
    const tasks = `tasks: [${debugTask("{{ other | default(0) }}")}, {command: do-x}, ${uses}, ${debugTask("{{ module_setup }}")}]`;
    const later = `become: true, tasks: [{command: do-x}, ${debugTask("{{ module_setup }}")}]`;
    await run(gathering(tasks) + gathering(later));
    expect(hosts.take(/facts|do-/)).toEqual(["a ann facts", "a ann do-x", "a root do-x", "a root facts"]);
  });

  test.each([
    ["down", "", 4, ["a: false"], { unreachable: 1 }],
    ["down", "ignore_unreachable: true,", 0, ["a: false", "down: false"], { ignored: 1, unreachable: 0 }],
    ["down", "any_errors_fatal: true,", 4, [], { unreachable: 1 }],
    ["down", "max_fail_percentage: 0,", 4, ["a: false"], { unreachable: 1 }],
    ["down ansible_port=x", "max_fail_percentage: 0,", 2, [], { failed: 1 }],
  ])(
    "continues or stops according to its keywords if the initial connection to a host fails (inventory line: %s, keywords: {%s})",
    async (line, head, exitCode, said, counts) => {
      const tasks = `tasks: [${debugTask("{{ hostvars.down.ansible_hostname is defined }}")}]`;
      const ran = await run(gathering(`${head} ${tasks}`), { inventory: `a\n${line}\n` });
      expect([ran.summary.exitCode, shownMessages(ran).sort()]).toEqual([exitCode, said]);
      expect(ran.summary.recap.find(({ host }) => host === "down")).toMatchObject(counts);
      expect(ran.events.find((event) => event.type === "connect" && event.state === "failed")).toMatchObject({
        host: "down",
        message: expect.stringMatching(/nobody is there|invalid port "x"/),
      });
    },
  );

  test.each(["base", "world", "list"])(
    "treats a host as unreachable if any of the scripts that probe it on first contact times out (script: %s)",
    async (late) => {
      hosts.instead = (what) => (what === late ? frameResult(1, "", { timedOut: true }) : undefined);
      expect((await run(gathering(`tasks: [${debugTask(1)}]`))).summary.exitCode).toBe(4);
    },
  );
});

describe("the environment of a command", () => {
  const exported = () => hosts.scripts.at(-1)?.match(/^export [A-C]=.*$/gm);

  test("merges play, block and task, the innermost winning, and omits entries that need missing facts", async () => {
    const task = `{command: do-x, environment: [{B: 3}, "{{ none }}", {C: "{{ ansible_env.PATH }}"}]}`;
    await run(play(`environment: {A: 1, B: 1}, tasks: [{environment: {A: 2}, block: [${task}]}]`));
    expect(exported()).toEqual(["export A=2", "export B=3"]);
  });

  test.each(["{A: '{{ nope }}'}", "{A: '{{ ansible_env.PATH }}', B: '{{ nope }}'}"])(
    "fails the task if it uses an undefined variable that is not a fact: %s",
    async (environment) => {
      const ran = await run(play(`tasks: [{command: do-x, environment: ${environment}}]`));
      expect(failures(ran)).toEqual([expect.stringContaining("nope")]);
    },
  );
});

describe("the connection to a host", () => {
  const planOf = async (variables: string, request: PlaybookText["request"] = {}) => {
    const ran = await run(play("tasks: [{command: do-x}]"), { inventory: `a ${variables}\n`, request });
    return hosts.plans[0] ?? failures(ran)[0];
  };
  const lines = (from: string, text: string) => [{ from: `ansible_ssh_${from}`, text }];

  test.each<[string, object]>([
    ["", { isTimeoutGiven: false, hostKeyChecking: "strict", sshOptions: { before: [], behind: [] } }],
    ["ansible_timeout=86400", { connectTimeoutMs: 86_400_000, isTimeoutGiven: true }],
    ["ansible_timeout=0", { connectTimeoutMs: 86_400_000, isTimeoutGiven: true }],
    ["ansible_timeout=86401", { connectTimeoutMs: 86_400_000, isTimeoutGiven: true }],
    ["ansible_user=u ansible_ssh_user=''", { user: "u" }],
    ["ansible_host_key_checking=false", { hostKeyChecking: "off" }],
    [
      "ansible_ssh_args='-4 -F one' ansible_ssh_common_args='-C -F two'",
      {
        sshConfigFile: "two",
        sshOptions: {
          before: lines("args", "AddressFamily inet"),
          behind: lines("common_args", "Compression yes"),
        },
      },
    ],
  ])("is configured from the variables %j", async (variables, plan) => {
    expect(await planOf(variables)).toMatchObject(plan);
  });

  test.each(["ansible_port=22.5", "ansible_timeout=-1"])("rejects %s", async (bad) => {
    expect(await planOf(bad)).toMatch(new RegExp(`invalid \\w+ "${bad.split("=")[1]}"`));
  });

  test("starts in the playbook's directory only if it is local, and has its password masked in the output", async () => {
    const secrets = new Set<string>();
    const inventory = "a ansible_connection=local\nb ansible_password=sesame\n";
    await run(play("tasks: []"), { inventory, request: { secrets } });
    expect([hosts.plans.map(({ cwd }) => cwd), [...secrets]]).toEqual([[folder, undefined], ["sesame"]]);
  });

  test("a delegate's connection uses the delegate's variables, with the task's vars rendered for the delegating host", async () => {
    const task = `{command: do-x, delegate_to: b, vars: {ansible_user: "{{ inventory_hostname }}-{{ own }}-{{ both }}"}}`;
    const inventory = "a own=1 both=2 ansible_ssh_private_key_file=key ansible_ssh_args=-4\nb both=3\n";
    await run(play(`tasks: [${task}]`, "a"), { inventory });
    expect(hosts.plans).toMatchObject([
      { name: "b", user: "a-1-3", privateKeyFile: undefined, sshOptions: { before: [] } },
    ]);
  });
});

test("an interrupt stops the programs on hosts and starts nothing more", async () => {
  const interrupt = new AbortController();
  const ran = await run(
    play("tasks: [{command: do-x}, {command: do-y}]") + play(`tasks: [${debugTask(1)}]`),
    {
      signal: interrupt.signal,
      onEvent: ({ type }) => type === "task-end" && interrupt.abort(),
    },
  );
  expect(hosts.take(/do-|interrupt|close/)).toEqual(["a ann do-x", "a interrupt", "a close"]);
  expect(ran.summary).toMatchObject({ exitCode: 130, stopped: "Interrupted." });
  expect(ran.events.filter(({ type }) => type === "play-start")).toHaveLength(1);
});

test("a connection still open three seconds after an interrupt is closed", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const interrupt = new AbortController();
  const admission = Promise.withResolvers<void>();
  const connected = Promise.withResolvers<void>();
  const running = run(play(`tasks: [${debugTask(1)}]`), {
    signal: interrupt.signal,
    request: { admission: admission.promise },
    onEvent: (event) => event.type === "connect" && event.state === "connected" && connected.resolve(),
  });
  await connected.promise;
  interrupt.abort();
  await vi.advanceTimersByTimeAsync(2999);
  expect(hosts.take(/interrupt|close/)).toEqual(["a interrupt"]);
  await vi.advanceTimersByTimeAsync(1);
  expect(hosts.take(/interrupt|close/)).toEqual(["a close"]);
  admission.resolve();
  const ran = await running;
  expect([ran.summary.stopped, ran.events.filter(({ type }) => type === "task-start")]).toEqual([
    "Interrupted.",
    [],
  ]);
});

test("an internal error while connecting aborts the run instead of marking the host unreachable", async () => {
  const openSession = () => Promise.reject(new TypeError("a defect"));
  await expect(run(play("tasks: []"), { openSession })).rejects.toThrow("a defect");
});

test.each([
  ["pre_tasks: [{wait_for_connection: {}, when: false}], roles: [acts]", false],
  ["roles: [waits], tasks: [{command: do-x, when: false}]", false],
  ["roles: [acts], tasks: [{wait_for_connection: {}, when: false}]", true],
  ["tasks: [{include_role: {name: acts}, delegate_to: b, when: false}]", true],
  ["tasks: [{include_tasks: x.yml, delegate_to: b, when: false}]", true],
  ...["add_host: {name: n}", "assert: {that: x}", "include_vars: x", "set_fact: {x: 1}"].map(
    (task): [string, boolean] => [
      `tasks: [{${task}, when: false}, {wait_for_connection: {}, when: false}]`,
      false,
    ],
  ),
])(
  "a play connects at its start unless its first task waits for the host (play: {%s}, connects: %s)",
  async (rest, connects) => {
    const files = {
      "roles/acts/tasks/main.yml": "[{command: do-x, when: false}]",
      "roles/waits/tasks/main.yml": "[{wait_for_connection: {}, when: false}]",
    };
    await run(play(rest), { files });
    expect(hosts.take(/open/)).toEqual(connects ? ["a open"] : []);
  },
);

test("the warning for a pending handler that is no longer defined shows the command to discard it", async () => {
  const files = { "roles/r/handlers/main.yml": "[{name: g, command: do-g}]" };
  const tasks = "tasks: [{command: do-x, notify: [g, h]}, {command: do-fail}]";
  await run(play(`roles: [r], ${tasks}, handlers: [{name: h, command: do-h}]`), { files });
  const ran = await run(play(`tasks: [${debugTask(1)}]`));
  expect(warnings(ran).map((line) => line.replace(/\S+\/site\.yml/, "SITE"))).toEqual([
    'a still has pending handler "r : g", which SITE no longer defines or did not include in this run. To discard it: provision forget INVENTORY --limit a g',
    'a still has pending handler "h", which SITE no longer defines or did not include in this run. To discard it: provision forget INVENTORY --limit a h',
  ]);
  expect(warnings(await run(play("tasks: [{command: do-x, delegate_to: a}]", "localhost")))).toEqual([]);
});

test("a role's pending handler does not run at flushes in the roles that precede it", async () => {
  const flushes = (name: string) => `[{meta: flush_handlers}, ${debugTask(name)}]`;
  const files = {
    ...Object.fromEntries(["p", "q", "r"].map((name) => [`roles/${name}/tasks/main.yml`, flushes(name)])),
    "roles/r/handlers/main.yml": `[${debugTask("owed", "name: h")}]`,
  };
  await run(play("roles: [r], tasks: [{command: do-x, notify: h}, {command: do-fail}]"), { files });
  const playbook = play("pre_tasks: [{command: do-x, notify: h, changed_when: 1 > 2}], roles: [p, q, r]");
  expect(shownMessages(await run(playbook))).toEqual(["a: p", "a: q", "a: owed", "a: r"]);
});

test("remote_user is rendered with the delegate's variables, and other keywords with the delegating host's", async () => {
  const keywords =
    "remote_user: '{{ own }}', port: '{{ n }}', become_user: '{{ own }}', become: '{{ wants }}'";
  const inventory = `a own=ofa n=1 wants=true ansible_become=false ansible_become_method=magic ansible_sudo_user=wrong
b own=ofb n=2 wants=false ansible_host='{{ inventory_hostname }}.x'\n`;
  await run(play(`tasks: [{command: do-x, delegate_to: b, ${keywords}}]`, "a"), { inventory });
  expect([hosts.plans, hosts.take(/do-/)]).toMatchObject([
    [{ host: "b.x", user: "ofb", port: 1 }],
    ["b ofa do-x"],
  ]);
});

test.each([
  "roles: [{role: r, ansible_user: '{{ inventory_hostname }}'}]",
  "tasks: [{include_role: {name: r}, vars: {ansible_user: '{{ inventory_hostname }}'}}]",
])(
  "the role parameters in {%s} are rendered for the delegating host when a task connects to a delegate",
  async (rest) => {
    const files = { "roles/r/tasks/main.yml": "[{command: do-x, delegate_to: b}]" };
    await run(play(rest, "a"), { files, inventory: "a\nb\n" });
    expect(hosts.plans.find(({ name }) => name === "b")?.user).toBe("a");
  },
);

test("a delegate's connection uses its own facts and the play's vars_files", async () => {
  const files = { "v.yml": "ansible_port: 7" };
  const set = play(`tasks: [{set_fact: {ansible_user: "of-{{ inventory_hostname }}"}}]`);
  const text = set + play("vars_files: [v.yml], tasks: [{command: do-x, delegate_to: b}]", "a");
  await run(text, { files, inventory: "a\nb\n" });
  expect(hosts.plans.at(-1)).toMatchObject({ name: "b", user: "of-b", port: 7 });
});

test("a delegate that is not in the inventory gets ansible_user from the group all, but never the delegating host's address", async () => {
  const inventory = 'a ip=here\n[all:vars]\nansible_user=ann\nansible_host="{{ ip }}"\n';
  await run(play("tasks: [{command: do-x, delegate_to: far}]", "a"), { inventory });
  expect(hosts.plans.at(-1)).toMatchObject({ host: "far", user: "ann" });
});

test("every connection name maps to ssh, local or docker", async () => {
  const kinds = {
    ssh: "ssh paramiko paramiko_ssh smart ansible.builtin.ssh ansible.builtin.paramiko_ssh ansible.legacy.ssh",
    local: "local ansible.legacy.local ansible.builtin.local",
    docker: "docker community.general.docker community.docker.docker",
  };
  const all = Object.entries(kinds).flatMap(([kind, names]) => names.split(" ").map((name) => [name, kind]));
  await run(play("tasks: []"), {
    inventory: all.map(([name]) => `${name} ansible_connection=${name}\n`).join(""),
  });
  expect(Object.fromEntries(hosts.plans.map(({ name, connection }) => [name, connection]))).toEqual(
    Object.fromEntries(all),
  );
});

test("a connection can prompt the user, has a 10 s default timeout, and treats null as unset", async () => {
  const connection = {
    hostKeyChecking: "strict",
    become: false,
    confirmHostKey: vi.fn(),
    askSecret: vi.fn(),
  } as const;
  const vars =
    "{ansible_user: u, ansible_ssh_user: null, ansible_ssh_args: null, ansible_password: x, ansible_ssh_password: y}";
  await run(play(`vars: ${vars}, port: "{{ none }}", tasks: []`), { request: { connection } });
  const { confirmHostKey, askSecret } = connection;
  expect(hosts.plans).toMatchObject([
    { user: "u", password: "y", port: undefined, connectTimeoutMs: 10_000, confirmHostKey, askSecret },
  ]);
});

const connections = "connection must be ssh, local or docker; connection plugins are not supported";
test.each([
  ["ansible_connection=dokker", connections, "ansible_connection=docker"],
  ["ansible_connection=winrm", connections, "ansible_connection=ssh"],
  ["ansible_port=x", "a port must be an integer from 1 to 65535", undefined],
  ["ansible_timeout=x", "the timeout must be a number of seconds", undefined],
])("the error for a host with %s explains the allowed values", async (variable, why, fix) => {
  const { events } = await run("- {hosts: all, tasks: []}", { inventory: `a ${variable}\n` });
  expect(events.filter(({ type }) => type === "connect")).toMatchObject([
    { state: "failed", error: { code: "bad-argument", action: 'reach "a"', why, fix } },
  ]);
});

test("a host's ansible_facts_modules overrides the configured fact modules", async () => {
  const inventory = `a\nb ansible_facts_modules="['setup']"\n`;
  const request = { factsModules: ["setup", "debug"] };
  expect(shownMessages(await run("- {hosts: all, tasks: []}", { inventory, request }))).toEqual([
    "a: Hello world!",
  ]);
});

test("check mode warns about each occurrence of the same invalid argument, with its line", async () => {
  const wrong = "\n    {debug: {mgs: x}, when: false},\n    {no.such.module: {}, when: false}";
  const { events } = await run(play(`pre_tasks: [${wrong}], post_tasks: [${wrong}]`), {
    request: { check: true },
  });
  const places = events.flatMap((event) =>
    event.type === "warning" ? [event.place?.replace(folder, "")] : [],
  );
  expect(places).toEqual(["/site.yml:2", "/site.yml:3", "/site.yml:4", "/site.yml:5"]);
});

test("a run ends only when its connections are closed", async () => {
  const closed: string[] = [];
  const openSession: typeof hosts.openSession = async (...call) => ({
    ...(await hosts.openSession(...call)),
    close: async () => void closed.push(await turn("a")),
  });
  await run(play("tasks: []"), { openSession });
  expect(closed).toEqual(["a"]);
});
