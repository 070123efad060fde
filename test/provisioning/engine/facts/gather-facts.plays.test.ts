/** When facts are gathered, as which user, and which host gets them. Also covers variables that tasks read from files. */
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import {
  parseFactGatheringResults,
  storeGatheredFacts,
} from "../../../../src/provisioning/engine/facts/gather-facts.ts";
import { actingUserOf } from "../../../../src/provisioning/engine/machine/acting-user.ts";
import { HostState } from "../../../../src/provisioning/engine/state/host-state.ts";
import type { RunState } from "../../../../src/provisioning/engine/state/run-state.ts";
import { createTemporaryDirectory, failures, shownMessages } from "../../../support/run-playbook.ts";
import {
  fakeTableModule,
  gatheringPlay,
  onTableHosts,
  playWithoutFacts,
  runTasks,
  type TableHostsOptions,
  type TableRun,
  taskResults,
} from "../../../support/table-hosts.ts";
import { frameResult } from "../logging-hosts.ts";

const debugExpression = (expression: string): string => `debug: {msg: "{{ ${expression} }}"}`;
const arch = debugExpression("ansible_architecture");
/** Reads a fact whose name appears nowhere in the play's text. */
const readsUnnamedFact = debugExpression("lookup('vars', 'ansible' + '_architecture')");
const gatheringTimes = ({ gatherings }: TableRun): string =>
  gatherings.map(({ withFirstMessage }) => (withFirstMessage ? "at once" : "later")).join(", ");

describe("fact gathering", () => {
  const role = (files: Record<string, string>): TableHostsOptions => ({
    files: Object.fromEntries(
      Object.entries({ "tasks/main.yml": "[]", ...files }).flatMap(([name, text]) => [
        [`roles/r/${name}`, text],
        ["roles/plain/tasks/main.yml", "[]"],
      ]),
    ),
  });
  const roles = "roles: [plain, r]";
  const factCache = { read: () => undefined, write: () => undefined };

  test.each<[string, string, string[], string, TableHostsOptions?]>([
    ["never if nothing references a fact", "", [debugExpression("ansible_host")], ""],
    [
      "up front if a task references a fact",
      "at once",
      [debugExpression("ansible_host ~ ansible_architecture")],
      "",
    ],
    ["later if a fact turns out to be used", "later", [readsUnnamedFact, readsUnnamedFact], ""],
    ["never with gather_facts: false", "", [arch], "gather_facts: false"],
    [
      "never if gathering is explicit and the play does not request it",
      "",
      [arch],
      "",
      { request: { gathersExplicitly: true } },
    ],
    [
      "up front if gathering is explicit and the play requests it",
      "at once",
      [arch],
      "gather_facts: true",
      { request: { gathersExplicitly: true } },
    ],
    ["up front with a fact cache", "at once", [], "", { request: { factCache } }],
    [
      "up front if the inventory references a fact",
      "at once",
      [],
      "",
      { inventory: "a x='{{ ansible_fqdn }}'\n" },
    ],
    [
      "up front if a role parameter references a fact",
      "at once",
      [],
      "roles: [plain, {role: r, x: ansible_fqdn}]",
      role({}),
    ],
    [
      "up front if a role's defaults reference a fact",
      "at once",
      [],
      roles,
      role({ "defaults/main.yml": "x: ansible_fqdn" }),
    ],
    [
      "up front if a role's template references a fact",
      "at once",
      [],
      roles,
      role({ "templates/a": "", "templates/d/b": "ansible_fqdn" }),
    ],
    [
      "never for a word that only resembles a fact name",
      "",
      [debugExpression("'my_ansible_x ansible_'")],
      "",
    ],
    [
      "up front if a group variable references a fact",
      "at once",
      [],
      "",
      { inventory: "a\n[all:vars]\nx='{{ ansible_fqdn }}'\n" },
    ],
    [
      "up front if a role's vars reference a fact",
      "at once",
      [],
      roles,
      role({ "vars/main.yml": "x: ansible_fqdn" }),
    ],
    [
      "up front if a role's handlers reference a fact",
      "at once",
      [],
      roles,
      role({ "handlers/main.yml": `[{name: h, ${arch}}]` }),
    ],
    [
      "up front if a role's tasks reference a fact",
      "at once",
      [],
      roles,
      role({ "tasks/main.yml": `[{${arch}}]` }),
    ],
    [
      "never for a file that is named like a fact",
      "",
      [],
      "",
      { files: { "group_vars/all/ansible_x.yml": "x: 1" } },
    ],
    [
      "up front if a file that a role includes references a fact",
      "at once",
      [],
      roles,
      role({ "tasks/main.yml": "[{include_tasks: x.yml}]", "tasks/x.yml": `[{${arch}}]` }),
    ],
    [
      "up front if the play includes a file",
      "at once",
      ["include_tasks: x.yml"],
      "",
      { files: { "x.yml": "[]" } },
    ],
    [
      "up front if the play has vars_files",
      "at once",
      [],
      "vars_files: [x.yml]",
      { files: { "x.yml": "x: 1" } },
    ],
    [
      "up front if a template next to the playbook references a fact",
      "at once",
      ["template: {src: a, dest: /a}, when: false"],
      "",
      { files: { "templates/a": "ansible_fqdn" } },
    ],
    ["only once if a task logs in as another user", "at once", [arch, "act: , remote_user: other"], ""],
    [
      "only once, and not on the controller for a local task",
      "at once",
      ["act: , connection: local", arch],
      "gather_facts: true",
    ],
    ["only once across a connection reset", "at once", [arch, "meta: reset_connection", "act: "], ""],
    ["never for a role that references no fact", "", [], roles, role({ "templates/a": "x" })],
  ])("a play gathers facts %s", async (_what, expected, tasks, keywords, world = {}) => {
    expect(gatheringTimes(await onTableHosts(gatheringPlay(tasks, keywords), world))).toBe(expected);
  });

  test.each<[string, string, string[], string?, string?]>([
    ["once for two plays", "at once", []],
    ["again after a change", "at once, later", ["act: "]],
    ["only once if a minute has passed", "at once", ["pause: {seconds: 60}"]],
    ["again after more than a minute", "at once, later", ["pause: {seconds: 61}"]],
    ["again if more facts are requested", "at once, later", [], "gather_subset: ['!all']"],
    ["only once if fewer facts are requested", "at once", [], "", "gather_subset: ['!all']"],
    ["again for another user", "at once, later", [], "", "become: true"],
    [
      "only once if the second play becomes the login user",
      "at once",
      [],
      "remote_user: me",
      "remote_user: me, become: true, become_user: me",
    ],
  ])(
    "two consecutive plays with bundled roles gather facts %s",
    async (_what, expected, tasks, one = "", other = "") => {
      const plays = gatheringPlay([arch, ...tasks], one) + gatheringPlay([arch], other);
      const ran = await onTableHosts(plays, { request: { isOwnPlay: () => true } });
      expect([gatheringTimes(ran), ...shownMessages(ran)]).toEqual([expected, "a: of-a", "a: of-a"]);
    },
  );

  test("repeats in each user-written play, even if nothing changed", async () => {
    const ran = await onTableHosts(gatheringPlay([arch, "pause: {seconds: 1}"]) + gatheringPlay([arch]));
    expect(gatheringTimes(ran)).toBe("at once, later");
  });

  test("a later play gathers facts before its first task, not when a fact is first read", async () => {
    const ran = await onTableHosts(gatheringPlay([arch, "act: "]) + gatheringPlay([`${arch}, when: false`]));
    expect(gatheringTimes(ran)).toBe("at once, later");
  });

  test("uses the play's become user and environment", async () => {
    const who = [debugExpression("ansible_user_id ~ ansible_env.X | default('')")];
    const ran = await onTableHosts(
      gatheringPlay(who, "become: true, become_user: ann, environment: {X: '!'}") + gatheringPlay(who),
    );
    expect(shownMessages(ran)).toEqual(["a: ann!", "a: me"]);
  });

  test.each([
    ["", "of-a me"],
    ["become: true", "of-a root"],
  ])(
    "a play does not see root's user facts from the previous play, even through a vars lookup (keywords: %j, architecture and user: %s)",
    async (keywords, known) => {
      const fact = (name: string): string => `lookup('vars', 'ansible' + '_${name}')`;
      const asks = [debugExpression(`${fact("architecture")} ~ ' ' ~ ${fact("user_id")}`)];
      const ran = await onTableHosts(gatheringPlay([arch], "become: true") + gatheringPlay(asks, keywords));
      expect(shownMessages(ran)).toEqual(["a: of-a", `a: ${known}`]);
    },
  );

  test("happens on first contact with a host, even if that contact is another host's delegated task", async () => {
    const ran = await onTableHosts(
      gatheringPlay(["look: , delegate_to: b", readsUnnamedFact], "gather_facts: true"),
    );
    expect([gatheringTimes(ran), ...shownMessages(ran)]).toEqual(["at once", "a: of-a"]);
  });

  test("facts that a task's arguments read are gathered when that task runs, not while earlier tasks run", async () => {
    const needs = `look: {path: "/{{ lookup('vars', 'ansible' + '_architecture') }}"}`;
    const { trips } = await onTableHosts(gatheringPlay(["put: {path: /a}", needs]));
    expect(trips).toEqual(["ahead /a", "write /a", "ask /of-a"]);
  });

  test("runs on each host whose facts an expression reads", async () => {
    const of = (host: string) => `hostvars.${host}['ansible' + '_architecture']`;
    const task = `${debugExpression(`${of("b")} ~ ${of("c")}`)}, run_once: true`;
    const ran = await onTableHosts(gatheringPlay([task]), { inventory: "a\nb\nc\n" });
    expect([ran.gatherings.map(({ host }) => host), shownMessages(ran)]).toEqual([
      ["b", "c"],
      ["a: of-bof-c"],
    ]);
  });

  test("a delegated setup task gathers facts as the delegate's become user", async () => {
    const inventory = "a ansible_become_user=ofa\nb ansible_become_user=ofb\n";
    const ran = await runTasks(["setup: , delegate_to: b, become: true"], {
      inventory,
      request: { limit: ["a"] },
    });
    expect(ran.gatherings).toMatchObject([{ host: "b", user: "ofb" }]);
  });

  test("merges new facts over old ones, and the play's environment over the host shell's environment", () => {
    const host = new HostState("a", { ansible_old: 1, ansible_both: 1 });
    const run = { machines: { epochOf: () => 3 }, clock: { monotonic: () => 7 } } as unknown as RunState;
    const actingUser = actingUserOf(null, { A: "play" });
    storeGatheredFacts(run, host, { subset: [], actingUser }, { both: 2, env: { A: "shell", B: "shell" } });
    expect([host.facts, host.factsOf]).toEqual([
      { old: 1, both: 2, env: { A: "play", B: "shell" }, gather_subset: ["all"] },
      { epoch: 3, atMs: 7 },
    ]);
  });

  test("reuses the play's connection", async () => {
    const { events } = await onTableHosts(gatheringPlay([readsUnnamedFact], "remote_user: other"));
    expect(events.filter((event) => event.type === "connect").map(({ state }) => state)).toEqual([
      "connecting",
      "connected",
    ]);
  });

  test.each(["nothing", "ansible_user_id"])(
    "facts are gathered as the login user if become_user is {{ %s }}, which cannot be rendered yet",
    async (name) => {
      const ran = await onTableHosts(gatheringPlay([arch], `become: true, become_user: "{{ ${name} }}"`));
      expect(ran.gatherings.map(({ user }) => user)).toEqual(["me"]);
    },
  );

  test.each([
    ["gather_subset: ['!all', network], gather_timeout: 7", "network", 7000],
    ["gather_subset: '!all, virtual', gather_timeout: 0", "virtual", 120_000],
    ["gather_subset: '!all, virtual', timeout: 300", "virtual", 300_000],
    ["gather_subset: '!all, virtual', timeout: 3, gather_timeout: 7", "virtual", 3000],
    ["gather_subset: '!all, virtual', timeout: 9, gather_timeout: 7", "virtual", 7000],
    [
      "module_defaults: {ansible.builtin.gather_facts: {gather_subset: '!all,virtual', gather_timeout: 1}}",
      "virtual",
      1000,
    ],
    [
      "gather_subset: '!all,virtual', module_defaults: {setup: {gather_timeout: 1}, ansible.legacy.setup: {gather_timeout: 2}, put: {gather_timeout: 3}}",
      "virtual",
      2000,
    ],
    ["module_defaults: {setup: {gather_subset: ['!all', network], gather_timeout: 7}}", "network", 7000],
  ])("honors the play's subset and timeout: %s", async (keywords, kind, timeoutMs) => {
    const { gatherings } = await onTableHosts(gatheringPlay([arch], keywords));
    expect(gatherings.map(({ kinds, frame }) => [kinds.split(" ").sort(), frame.timeoutMs])).toEqual([
      [["local", kind], timeoutMs],
    ]);
  });

  test.each([[arch], [readsUnnamedFact]])(
    "the play's fact_path and gather_timeout apply whether facts are gathered up front or on first use (task: %s)",
    async (task) => {
      const { gatherings } = await onTableHosts(
        gatheringPlay([task], "fact_path: /own/facts, gather_timeout: 7"),
      );
      expect(gatherings).toMatchObject([
        { frame: { script: expect.stringContaining("/own/facts"), timeoutMs: 7000 } },
      ]);
    },
  );

  test("discards only the user-specific facts from the fact cache when it may run as a different user", async () => {
    const ofUser = [
      "user_x",
      "real_user_id",
      "real_group_id",
      "effective_user_id",
      "effective_group_id",
      "env",
    ];
    const others = ["env_x", "my_user_x", "users"];
    const had = Object.fromEntries([...ofUser, ...others].map((name) => [`ansible_${name}`, "cached"]));
    let left: string[] = [];
    const write = (_host: string, facts: JsonObject = {}) => {
      left = Object.keys(facts).filter((name) => facts[name] === "cached");
    };
    await onTableHosts(gatheringPlay([arch]), { request: { factCache: { read: () => had, write } } });
    expect(left).toEqual(others.map((name) => `ansible_${name}`));
  });

  test("fails with host-timeout if the host responds too late", () => {
    for (const results of [[], [frameResult(1, "", { timedOut: true })]])
      expect(() => parseFactGatheringResults(results)).toThrow(
        expect.objectContaining({ code: "host-timeout" }),
      );
  });

  test("suggests the right name for a misspelled subset", async () => {
    const ran = await runTasks([`setup: {gather_subset: "{{ 'netwrok' }}"}`]);
    expect(taskResults(ran)[0]?.failure?.error).toMatchObject({
      code: "bad-argument",
      span: { line: 2 },
      why: expect.stringContaining("hardware"),
      fix: 'write "network"',
    });
  });

  test("rejects an unknown subset in a play and in a task", async () => {
    const ofPlay = await onTableHosts(gatheringPlay([arch], "gather_subset: netwrok")).then(
      ({ summary }) => summary.stopped,
      String,
    );
    const ofTask = failures(await runTasks([`setup: {gather_subset: "{{ 'netwrok' }}"}`]));
    expect([ofPlay, ...ofTask]).toEqual([
      expect.stringContaining("netwrok"),
      expect.stringContaining("netwrok"),
    ]);
  });
});

describe("setup", () => {
  test.each([
    ["ansible_arch*", ["ansible_architecture"]],
    ["[architecture, module_setup, '']", ["ansible_architecture", "module_setup"]],
  ])("setup registers only the facts that match its filter: %s selects %j", async (filter, names) => {
    const ran = await runTasks([`setup: {filter: ${filter}}`, arch]);
    expect([Object.keys(taskResults(ran)[0]?.result["ansible_facts"] ?? {}), shownMessages(ran)]).toEqual([
      names,
      ["a: of-a"],
    ]);
  });

  test.each(["'*'", "''"])("with the filter %s registers all facts", async (filter) => {
    const [all, filtered] = taskResults(await runTasks(["setup: ", `setup: {filter: [${filter}]}`]));
    expect(all?.result).toHaveProperty("ansible_facts.ansible_architecture");
    expect(filtered?.result).toEqual(all?.result);
  });

  test.each([
    ["setup: ", "later"],
    ["setup: {filter: user_id}", "later, later"],
  ])(
    "facts that a setup filter left out are gathered again on first use (task: {%s}, when gathered: %j)",
    async (task, expected) => {
      const ran = await onTableHosts(gatheringPlay([task, readsUnnamedFact]));
      expect([gatheringTimes(ran), ...shownMessages(ran)]).toEqual([expected, "a: of-a"]);
    },
  );

  test("sees its task's environment and keeps the facts of an earlier setup", async () => {
    const tasks = [
      "setup: {filter: env}, environment: {X: y}",
      "setup: {filter: user_id}",
      debugExpression("ansible_env.X ~ ansible_user_id"),
    ];
    expect(shownMessages(await runTasks(tasks))).toEqual(["a: yme"]);
  });

  test.each([
    [["'!all'"], "later, later"],
    [["all", "'!all'"], "later, later"],
  ])(
    "after setup tasks with the subsets %j, the remaining facts are gathered on first use (when gathered: %j)",
    async (subsets, expected) => {
      const tasks = subsets.map((subset) => `setup: {gather_subset: ${subset}}`);
      expect(gatheringTimes(await onTableHosts(gatheringPlay([...tasks, readsUnnamedFact])))).toBe(expected);
    },
  );

  test("with run_once adds the gathered facts to each host's existing facts", async () => {
    const own = 'set_fact: {own: "{{ inventory_hostname }}", cacheable: true}';
    const both = debugExpression(
      "lookup('vars', 'ansible' + '_facts').own ~ lookup('vars', 'ansible' + '_architecture')",
    );
    const ran = await onTableHosts(gatheringPlay([own, "setup: , run_once: true", both]), {
      inventory: "a\nb\n",
    });
    expect([gatheringTimes(ran), ...shownMessages(ran)]).toEqual(["later", "a: aof-a", "b: bof-a"]);
  });

  test("lets the play load vars_files whose names use facts", async () => {
    const tasks = ["setup: {filter: user_id}", "setup: ", debugExpression("x")];
    const text = playWithoutFacts(tasks, `vars_files: ["{{ ansible_architecture }}.yml"]`);
    expect(shownMessages(await onTableHosts(text, { files: { "of-a.yml": "x: read" } }))).toEqual([
      "a: read",
    ]);
  });

  test.each([
    ["delegate_to: b", "of-b -"],
    ["delegate_to: b, delegate_facts: true", "- of-b"],
    ["delegate_to: a, delegate_facts: true", "of-a -"],
    ["delegate_facts: true", "of-a -"],
  ])(
    "setup stores a delegate's facts on the task's host unless delegate_facts is set (keywords: {%s}, architecture of hosts a and b: %j)",
    async (keywords, known) => {
      const [a, b] = ["a", "b"].map((host) => `(hostvars.${host}.ansible_architecture | default('-'))`);
      const ran = await runTasks([`setup: , ${keywords}`, debugExpression(`${a} ~ ' ' ~ ${b}`)], {
        inventory: "a\nb\n",
        request: { limit: ["a"] },
      });
      expect(shownMessages(ran)).toEqual([`a: ${known}`]);
    },
  );
});

test.each<[string, JsonObject | undefined, unknown[]]>([
  ["set_fact: {x: 1, ansible_y: 2, cacheable: true}", undefined, [{ x: 1, ansible_y: 2 }]],
  ["set_fact: {my_ansible_x: 1, cacheable: true}", { ansible_y: 2 }, [{ my_ansible_x: 1, ansible_y: 2 }]],
  ["set_fact: {x: 1}", undefined, []],
  ["put: {result: {ansible_facts: {ansible_y: 2}}}", undefined, [{ ansible_y: 2 }]],
  ["put: {result: {ansible_facts: {ansible_y: 2}}}", { ansible_y: 1 }, [{ ansible_y: 2 }]],
  ["debug: ", { ansible_y: 2 }, []],
  ["meta: clear_facts", { ansible_y: 2 }, [undefined]],
])(
  "the fact cache stores module facts and cacheable set_fact values (task: {%s}, cached before: %j, writes: %j)",
  async (task, had, expected) => {
    const written: unknown[] = [];
    const factCache = { read: () => had, write: (_host: string, facts: unknown) => void written.push(facts) };
    await runTasks([task], { request: { factCache } });
    expect(written).toEqual(expected);
  },
);

test.each([
  ["", "1 -"],
  ["delegate_to: b", "1 -"],
  ["delegate_to: b, delegate_facts: true", "- 1"],
  ["run_once: true, delegate_facts: true", "1 1"],
])(
  "after set_fact with %j on host a, the variable's values on hosts a and b are %j",
  async (keywords, known) => {
    const both = debugExpression("hostvars.a.x | default('-') ~ ' ' ~ hostvars.b.x | default('-')");
    const set = `set_fact: {x: 1}, when: "inventory_hostname == 'a'", ${keywords}`;
    expect(shownMessages(await runTasks([set, both], { inventory: "a\nb\n" }))[0]).toBe(`a: ${known}`);
  },
);

test("facts returned by modules accumulate per host, including those from run_once", async () => {
  const learn = (facts: string) => `put: {result: {ansible_facts: ${facts}}}`;
  const tasks = [
    learn('{x: "{{ inventory_hostname }}", y: old}'),
    `${learn("{y: new}")}, run_once: true`,
    debugExpression("x ~ y"),
  ];
  expect(shownMessages(await runTasks(tasks, { inventory: "a\nb\n" }))).toEqual(["a: anew", "b: bnew"]);
});

describe("include_vars", () => {
  const files = {
    "v.yml": "m: {b: '{{ 1 + 1 }}'}\nlate: '{{ nothing }}'\n",
    "two.yml": "{m: {a: 2}, fresh: 3}",
    "odd/x.txt": "",
    "d/a.yml": "a: 1",
    "d/b.yml": "b: 1",
    "d/e/c.yml": "c: 1",
    "d/e/f/d.yml": "d: 1",
  };
  const read = (args: string, expression = "0") =>
    runTasks([`include_vars: ${args}`, debugExpression(expression)], { files }, "vars: {m: {a: 1}}");

  test.each([
    ["v.yml", { m: { b: "2" }, late: null }],
    ["{file: d/a.yml, name: n}", { n: { a: 1 } }],
    ["{dir: d}", { a: 1, b: 1, c: 1, d: 1 }],
    ["{dir: d, depth: 2}", { a: 1, b: 1, c: 1 }],
    ["{dir: d, files_matching: '^[ac]'}", { a: 1, c: 1 }],
    ["{dir: d, depth: 1, ignore_files: [a]}", { a: 1, b: 1 }],
    ["{dir: d, ignore_files: [a.yml, c.yml]}", { b: 1, d: 1 }],
  ])("include_vars: %s registers the loaded variables %j as ansible_facts", async (args, facts) => {
    expect(taskResults(await read(args))[0]?.result["ansible_facts"]).toEqual(facts);
  });

  test.each([
    ["v.yml", "m | sort | join", "b"],
    ["{file: v.yml, hash_behaviour: merge}", "m | sort | join", "ab"],
    ["{file: d/b.yml, name: m, hash_behaviour: merge}", "m | sort | join", "ab"],
    ["{file: two.yml, hash_behaviour: merge}", "m.a ~ fresh", "23"],
    ["{file: d/a.yml, name: n}", "n.a ~ (a is defined)", "1False"],
  ])(
    "include_vars replaces or merges an existing mapping: after include_vars: %s, {{ %s }} is %j",
    async (args, expression, value) => {
      expect(shownMessages(await read(args, expression))).toEqual([`a: ${value}`]);
    },
  );

  test.each<[string, string, object]>([
    [
      "{dir: odd, extensions: [a, b]}",
      "x.txt does not have a valid extension: a, b",
      { why: "the allowed extensions for variables files are a, b" },
    ],
    ["{dir: d, files_matching: '('}", "select the variables files", {}],
  ])("%s is rejected with its line number", async (args, message, more) => {
    expect(taskResults(await read(args))[0]).toMatchObject({
      result: expect.objectContaining({ message: expect.stringContaining(message), ansible_facts: {} }),
      failure: { error: { code: "bad-argument", span: { line: 2 }, ...more } },
    });
  });

  test("skips a dangling symlink", async () => {
    const folder = createTemporaryDirectory();
    onTestFinished(() => rmSync(folder, { recursive: true }));
    symlinkSync("nowhere", join(folder, "x.yml"));
    expect(taskResults(await read(`{dir: ${folder}}`))[0]).toMatchObject({ status: "ok" });
  });

  test("reads a directory once, even if a symlink leads back to it", async () => {
    const folder = createTemporaryDirectory();
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "x.yml"), "x: 1");
    symlinkSync(".", join(folder, "again"));
    expect(taskResults(await read(`{dir: ${folder}}`))[0]?.result["ansible_included_var_files"]).toEqual([
      join(folder, "x.yml"),
    ]);
  });

  test("loads the variables before failed_when is evaluated", async () => {
    const ran = await runTasks(["include_vars: d/a.yml, failed_when: a != 1"], { files });
    expect(failures(ran)).toEqual([]);
  });

  test("reports a missing file with Ansible's message", async () => {
    expect(taskResults(await read("none.yml"))[0]?.result).toMatchObject({
      message: "Could not find or access 'none.yml' on the Ansible Controller.",
      ansible_included_var_files: [],
    });
  });
});

test("files next to a task file are found, and a template gets its path variables and finds its includes", async () => {
  const files = {
    "sub/tasks.yml":
      "[{include_vars: v.yml}, {template: {src: deep/t.j2, dest: /x, variable_start_string: '<<', variable_end_string: '>>'}}]",
    "sub/v.yml": "v: read",
    "sub/templates/deep/t.j2":
      "<< v >> << template_path >> << template_destpath >> {% include 'near' %} {% include 'both' %}",
    "sub/templates/deep/near": "1",
    "sub/templates/deep/both": "behind the playbook's",
    both: "2",
  };
  const ran = await runTasks(["import_tasks: sub/tasks.yml"], {
    files,
    paths: { "/": { type: "directory" } },
  });
  expect([failures(ran), ran.paths["/x"]]).toEqual([[], "read deep/t.j2 /x 1 2"]);
});

test("copy decrypts a vault file with the run's password", async () => {
  const openVaultFile = (_text: string, { line, column }: { line: number; column: number }) =>
    Buffer.from(`opened at ${line}:${column}`);
  const world = {
    files: { v: "$ANSIBLE_VAULT;1.1;AES256\n00\n" },
    paths: { "/": { type: "directory" } },
  } as const;
  const ran = await runTasks(["copy: {src: v, dest: /x}"], { ...world, request: { openVaultFile } });
  expect(ran.paths["/x"]).toBe("opened at 1:1");
});

test("a template ending in .hbs is rendered as Handlebars", async () => {
  const sources = () => ({ src: { from: "template", path: "t.hbs" } }) as const;
  const show = fakeTableModule({
    sources,
    result: (_found, _outcome, _args, { sources: { src } }) => ({
      text: src?.kind === "file" ? Buffer.from(src.bytes).toString() : "",
    }),
  });
  const ran = await runTasks(
    ["show: "],
    { modules: { show }, files: { "t.hbs": "{{#if x}}yes{{/if}}" } },
    "vars: {x: 1}",
  );
  expect(taskResults(ran)[0]?.result["text"]).toBe("yes");
});

test.each([
  ["{{ x }}", "The error was: {{ nothing }}: 'nothing' is undefined"],
  ["{{ nothing }}", "The error was: 'nothing' is undefined"],
  ["{{ [1][-12] }}", "list object has no element -12"],
  ["{{ [1]['a1'] }}", "'list object' has no attribute 'a1'"],
  ["{{ [1]['1a'] }}", "'list object' has no attribute '1a'"],
  ["{{ {}['1'] }}", "'dict object' has no attribute '1'"],
  ["{{ lookup('vars', 'none') }}", "No variable found with this name: none"],
  ["{{ lookup('first_found', ['none']) }}", "No file was found when using first_found."],
  ["{{ 1 / 0 }}", "division by zero"],
  ["{{ nothing | mandatory('give it') }}", "give it"],
])("the undefined value in %s is registered with Ansible's error message", async (msg, words) => {
  const ran = await runTasks([`debug: {msg: "${msg}"}`], {}, "vars: {x: '{{ nothing }}'}");
  expect(taskResults(ran)[0]?.result["msg"]).toContain(words);
});

test("an error in a condition is registered with Ansible's message", async () => {
  const said = "'x' is undefined";
  expect(taskResults(await runTasks(["debug: , when: x"]))[0]?.result["msg"]).toBe(
    `The conditional check 'x' failed. The error was: error while evaluating conditional (x): ${said}. ${said}`,
  );
});

test("ansible_failed_task holds the whole failed task, with its arguments and items rendered", async () => {
  const task =
    'name: t, ansible.builtin.command: "x {{ v }}", args: {chdir: "/{{ v }}"}, loop: ["{{ v }}"], register: r, tags: x, vars: {v: w}, when: v, failed_when: true';
  const ran = await runTasks([`block: [{${task}}], rescue: [{debug: {var: ansible_failed_task}}]`]);
  expect(taskResults(ran).at(-1)?.result["ansible_failed_task"]).toEqual({
    name: "t",
    action: "ansible.builtin.command",
    args: { _raw_params: "x w", chdir: "/w" },
    loop: ["w"],
    register: "r",
    tags: ["x"],
    vars: { v: "w" },
    when: ["v"],
  });
});

test("rendering ansible_failed_task does not trigger fact gathering", async () => {
  const block = `block: [{${readsUnnamedFact}, when: nothing}], rescue: [{debug: {var: ansible_failed_task.args.msg}}]`;
  expect(shownMessages(await onTableHosts(gatheringPlay([block])))).toEqual([
    expect.stringContaining("lookup("),
  ]);
});

test("rendering ansible_failed_task does not run a pipe lookup in the task's arguments", async () => {
  const msg = "{{ lookup('pipe', 'true') }}";
  const block = `block: [{fail: {msg: "${msg}"}, when: nothing}], rescue: [{debug: {var: ansible_failed_task.args}}]`;
  expect(taskResults(await runTasks([block]))[1]?.result["ansible_failed_task.args"]).toEqual({ msg });
});

test.each([
  ["name: t, tags: [x, '{{ 1 }}']", { name: "t", tags: ["x", "{{ 1 }}"] }],
  ["", { name: "", tags: [], loop: null, register: null, when: [] }],
])(
  "ansible_failed_task describes the task {%s} and keeps unrenderable values as written",
  async (keywords, told) => {
    const args = { msg: "{{ nothing ~ lookup('pipe', 'true') }}" };
    const ran = await runTasks([
      `block: [{fail: ${JSON.stringify(args)}, ${keywords}}], rescue: [{debug: {var: ansible_failed_task}}]`,
    ]);
    expect(taskResults(ran)[1]?.result["ansible_failed_task"]).toMatchObject({ ...told, args });
  },
);
