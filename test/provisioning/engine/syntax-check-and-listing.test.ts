/** What is determined from playbooks without running them: their errors and their contents. */

import { getEventListeners } from "node:events";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { makeDirectory } from "../../../src/base/files/make-directory.ts";
import { systemClock } from "../../../src/base/time/clock.ts";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import type { RunRequest } from "../../../src/provisioning/engine/api/run-request.ts";
import { forgetPendingHandlers } from "../../../src/provisioning/engine/forget-pending-handlers.ts";
import { handlerContextOf } from "../../../src/provisioning/engine/handlers/play-handlers.ts";
import { reachableHosts } from "../../../src/provisioning/engine/hosts-for-commands.ts";
import { listPlays } from "../../../src/provisioning/engine/list-plays.ts";
import { Machine } from "../../../src/provisioning/engine/machine/machine.ts";
import { createRunState } from "../../../src/provisioning/engine/play/create-run-state.ts";
import { rejectInvalidTasks } from "../../../src/provisioning/engine/play/reject-invalid-tasks.ts";
import { runPlaybooks } from "../../../src/provisioning/engine/run-playbooks.ts";
import { importedRolesOf } from "../../../src/provisioning/engine/state/imported-role-vars.ts";
import {
  conditionsOf,
  environmentsOf,
  keywordSettingsInnermostFirst,
  playStatementContext,
  tagsOf,
} from "../../../src/provisioning/engine/state/statement-context.ts";
import { upcomingStatements } from "../../../src/provisioning/engine/state/upcoming-statements.ts";
import { checkPlaybooks } from "../../../src/provisioning/engine/syntax-check.ts";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import { builtinModuleCatalogue, loadModule } from "../../../src/provisioning/modules/index.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { loadPlaybook } from "../../../src/provisioning/playbook/load-playbook.ts";
import { ThirdPartyModules } from "../../../src/provisioning/third-party/module-registry.ts";
import { resolveThirdPartyPaths } from "../../../src/provisioning/third-party/search-paths.ts";
import type { Plugins } from "../../../src/provisioning/vars/plugins.ts";
import { noConfig, useTemporaryDirectories } from "../../support/run-playbook.ts";
import { LoggingHosts } from "./logging-hosts.ts";
import { play } from "./one-line-plays.ts";

let folder = "";
let hosts = new LoggingHosts();
useTemporaryDirectories((made) => {
  folder = made;
  hosts = new LoggingHosts();
});

async function requestOf(
  playbook: string,
  files: Record<string, string> = {},
  plugins?: Plugins,
): Promise<RunRequest> {
  for (const [name, text] of Object.entries({ "site.yml": playbook, ...files })) {
    makeDirectory(dirname(join(folder, name)));
    writeFileSync(join(folder, name), text);
  }
  const thirdPartyModules = new ThirdPartyModules(resolveThirdPartyPaths(noConfig, {}));
  const { openSession } = hosts;
  return {
    playbooks: [
      loadPlaybook(join(folder, "site.yml"), {
        catalogue: { ...builtinModuleCatalogue, thirdPartyModules },
        rolesPath: [],
      }),
    ],
    inventory: await loadInventory(["a,"], { cwd: folder }),
    extraVars: new Map(),
    check: false,
    diff: false,
    tags: { only: [], skip: [] },
    forks: 1,
    forceHandlers: false,
    verbosity: 0,
    askAhead: true,
    connection: { hostKeyChecking: "strict", become: false },
    environment: {
      clock: systemClock,
      openSession,
      loadModule: (name) => thirdPartyModules.load(name) ?? loadModule(name),
      plugins,
      random: () => 0,
      env: {},
      cwd: folder,
    },
  };
}

describe("--syntax-check", () => {
  const bad = "'{{ 1 + }}'";
  const wrong = "{file: {path: /x, state: nonsense}}";
  const uses = (src: string, more = "") => `{template: {src: ${src}, dest: /x}, ${more}}`;
  /** Returns "error" for each finding that fails the check, and "doubt" for each warning. */
  async function found(rest: string, files: Record<string, string> = {}, plugins?: Plugins): Promise<string> {
    const request = await requestOf(play(rest), files, plugins);
    try {
      return (await checkPlaybooks(request)).map(() => "doubt").join(" ");
    } catch (error) {
      if (!(error instanceof ProvisionError)) throw error;
      return [error, ...error.also].map(() => "error").join(" ");
    }
  }

  test.each([
    [`become_user: ${bad}`, "error"],
    [`vars_files: [${bad}]`, "error"],
    [`vars: {x: ${bad}}`, "doubt"],
    [`tasks: [{debug: {}, tags: [${bad}]}]`, "error"],
    [`tasks: [{debug: {}, name: ${bad}}]`, "error"],
    ["tasks: [{debug: {}, when: 1 +}]", "error"],
    ["tasks: [{debug: {}, until: 1 +}]", "error"],
    ["tasks: [{debug: {}, with_template_src: a}, {debug: {}, with_onepassword: a}]", ""],
    ["vars_prompt: [{name: a, prompt: null, encrypt: null, private: 0}]", ""],
    ["tasks: [{debug: {}, when: [x, 1 +], until: 1 +}]", "doubt doubt"],
    [
      `tasks: [{when: x, block: [{debug: {}, when: 1 +, loop: ${bad}, become: ${bad}}]}]`,
      "doubt doubt doubt",
    ],
    ["tasks: [{block: [{debug: {}}], rescue: [{debug: {}, when: 1 +}]}]", "doubt"],
    ["tasks: [{debug: {}, when: '{% if x %}True{% endif %}'}, {debug: {}, when: '{{ x }}_on'}]", ""],
    ["tasks: [{debug: {}, when: '{% if x %}True'}]", "error"],
    ["module_defaults: {file: {path: /x}}, tasks: [{block: [{file: {state: directory}}]}]", ""],
    ["tasks: [{file: 'path=/x {% if x %}mode=0600{% endif %}'}]", "error"],
    ["tasks: [{file: 'path=/x {% if x %}mode=0600{% endif %}', when: x}]", "doubt"],
    ["tasks: [{service: name=x state=running}, {get_url: 'url=http://x/ dest=/x sha256sum=0a'}]", ""],
    [`tasks: [{debug: {msg: ${bad}}}]`, "error"],
    [`tasks: [{debug: {msg: ${bad}}, when: x}]`, "doubt"],
    [`tasks: [{block: [${wrong}], rescue: [${wrong}]}]`, "doubt"],
    [`tasks: [{block: [${wrong}]}]`, "error"],
    ["tasks: [{file: {path: /x, state: nonsense}, ignore_errors: true}]", ""],
    ["tasks: [{file: {path: '{{ x }}', state: nonsense}}]", ""],
    ["tasks: [{file: {path: '/a/{% if x %}b{% endif %}', state: nonsense}}]", ""],
    ["tasks: [{file: {path: '/a/{x}', state: nonsense}}]", "error"],
    ["tasks: [{debug: {}, tags: never, when: 1 +}, {debug: {mgs: x}, tags: t}]", "error error"],
    ["tasks: [{file: {path: !unsafe '{{ x }}', state: nonsense}}]", "error"],
    ["tasks: [{file: {path: !vault '$ANSIBLE_VAULT;1.1;AES256', state: nonsense}}]", ""],
    ["tasks: [{file: {path: /x, state: directory}}]", ""],
    ["tasks: [{file: {state: directory}, args: '{{ more }}'}]", ""],
    ["tasks: [{file: {state: directory}, module_defaults: {file: {path: /x}}}]", ""],
    ["tasks: [{command: ls}, {command: '{{ x }}'}, {command: {argv: [ls, -l]}}]", ""],
    ["tasks: [{command: {argv: [ls, '{{ x }}'], stdin_add_newline: nonsense}}]", ""],
    ["tasks: [{command: {argv: [ls, -l], stdin_add_newline: nonsense}}]", "error"],
    ["tasks: [{command: ls, args: {stdin_add_newline: nonsense}}]", "error"],
    ["tasks: [{uri: {url: 'http://x', headers: {'{{ k }}': v}, timeout: nonsense}}]", ""],
    ["tasks: [{file: {path: /x, dest: /y}}]", "doubt"],
    ["tasks: [{command: {argv: [ls]}}]", ""],
    ["tasks: [{no.such.module: {}}]", "error"],
    ["tasks: [{debug: {mgs: x}}]", "error"],
    ["tasks: [{debug: {mgs: x}, when: x}]", "doubt"],
    [`tasks: [${uses("none.j2")}]`, "doubt"],
    [`tasks: [${uses("none.j2", "ignore_errors: true")}, ${uses("'{{ x }}'")}]`, ""],
    ["tasks: [{copy: {src: none.j2, dest: /x}}]", ""],
    [
      "tasks: [{include_tasks: none.yml}, {include_tasks: none.yml}, {include_role: {name: none}}]",
      "doubt doubt",
    ],
    ["tasks: [{include_tasks: none.yml, ignore_errors: true}, {include_tasks: '{{ x }}.yml'}]", ""],
    ["tasks: [{include_role: {name: none, tasks_from: '{{ x }}'}}]", ""],
    [`tasks: [{include_role: {name: '{{ x }}', public: ${bad}}}]`, "error"],
  ])(
    'classifies a play\'s problems as errors or warnings ("doubt"): the play {%s} gives %j',
    async (rest, all) => {
      expect(await found(rest)).toBe(all);
    },
  );

  test("only warns about a play that matches no host of the inventory", async () => {
    const request = await requestOf(play(`tasks: [${wrong}, {debug: {}, when: 1 +}]`, "nobody"));
    expect(await checkPlaybooks(request)).toHaveLength(2);
    const withoutHosts = { ...request, inventory: await loadInventory([], { cwd: folder }) };
    await expect(checkPlaybooks(withoutHosts)).rejects.toThrow(ProvisionError);
  });

  test.each<[string, Record<string, string>, string]>([
    ["tasks: [{include_tasks: t.yml}]", { "t.yml": "[{debug: {}, always_run: true}]" }, "error"],
    [
      "tasks: [{include_tasks: {file: t.yml, apply: {module_defaults: {file: {path: /x}}}}}]",
      { "t.yml": "[{file: {state: directory}}]" },
      "",
    ],
    ["tasks: [{template: {src: t.j2, dest: /x, variable_start_string: '<%'}}]", { "t.j2": "{{ .Go" }, ""],
    ["roles: [r]", { "roles/r/meta/main.yml": 'dependencies: ""', "roles/r/vars/main.yml": '""' }, ""],
    ["roles: [{role: r, when: 1 +}]", { "roles/r/tasks/main.yml": "[]" }, "error"],
    [`roles: [{role: r, x: ${bad}}]`, { "roles/r/tasks/main.yml": "[]" }, "doubt"],
    [
      `tasks: [{import_role: {name: r}, when: x}, {include_role: {name: r}, when: x}]`,
      { "roles/r/tasks/main.yml": `[${wrong}]` },
      "doubt",
    ],
    [
      "tasks: [{import_role: {name: r}}]",
      { "roles/r/meta/main.yml": `dependencies: [{role: d, x: ${bad}}]`, "roles/d/tasks/main.yml": "[]" },
      "doubt",
    ],
    ["roles: [r, {role: r, x: 1}]", { "roles/r/defaults/main.yml": `x: ${bad}` }, "doubt"],
    [
      "roles: [r]",
      { "roles/r/tasks/main.yml": `[${uses("t.j2")}]`, "roles/r/templates/t.j2": "{{ 1 + }}" },
      "error",
    ],
    [`tasks: [${uses("t.txt")}]`, { "t.txt": "{{ 1 + }}" }, ""],
    ["tasks: [{import_role: {name: r}}]", { "roles/r/handlers/main.yml": `[${wrong}]` }, "doubt"],
    ["tasks: [{include_role: {name: r}}]", { "roles/r/tasks/main.yml": `[${wrong}]` }, "error"],
    ["tasks: [{include_role: {name: r, tasks_from: t}}]", { "roles/r/tasks/t.yml": `[${wrong}]` }, "error"],
    ["tasks: [{include_tasks: t.yml}]", { "t.yml": `[${wrong}, {include_tasks: t.yml}]` }, "error"],
    ["tasks: [{include_tasks: t.yml, when: x}]", { "t.yml": `[${wrong}]` }, "doubt"],
    ["tasks: [{include_tasks: {file: t.yml, apply: {when: x}}}]", { "t.yml": `[${wrong}]` }, "doubt"],
    ["tasks: [{include_tasks: t.yml, when: x}]", { "t.yml": "{" }, "doubt"],
    ["tasks: [{include_tasks: t.yml, loop: [1]}]", { "t.yml": "{" }, "error"],
    ["tasks: [{include_tasks: t.yml, loop: [1]}]", { "t.yml": "[{import_tasks: '{{ item }}.yml'}]" }, ""],
  ])(
    "also checks the files that a play uses (play: {%s}, files: %j, findings: %j)",
    async (rest, files, all) => {
      expect(await found(rest, files)).toBe(all);
    },
  );

  test.each([
    ["roles: [r], tasks: [{debug: {msg: '{{ 1 | own }}'}}]", ""],
    ["tasks: [{import_role: {name: r}}, {debug: {msg: '{{ 1 | own }}'}}]", ""],
    ["tasks: [{debug: {msg: '{{ 1 | own }}'}}]", "error"],
  ])("knows the filters that roles provide: %s", async (rest, all) => {
    const plugins: Partial<Plugins> = {
      mayHave: (_kind, _name, near) => near.includes(join(folder, "roles/r")),
    };
    const files = { "roles/r/tasks/main.yml": rest.includes("import") ? "[{debug: {}}]" : "[]" };
    expect(await found(rest, files, plugins as Plugins)).toBe(all);
  });
});

describe("an unknown argument", () => {
  const wrong = (more = "") => `{debug: {mgs: x}, ${more}}`;
  async function refused(playbook: string, more: Partial<RunRequest> = {}): Promise<number> {
    const request = await requestOf(playbook, { "roles/r/tasks/main.yml": `[${wrong()}]` });
    try {
      rejectInvalidTasks({ ...request, ...more });
      return 0;
    } catch (error) {
      return error instanceof ProvisionError ? error.also.length + 1 : Promise.reject(error);
    }
  }

  test.each([
    [`{include_tasks: x.yml}, {meta: noop}, ${wrong()}, ${wrong("tags: t")}`, 2],
    [`{meta: end_host}, ${wrong()}`, 0],
    [wrong("ignore_errors: true"), 0],
    [wrong("when: x"), 0],
    [wrong("tags: never"), 0],
    [wrong("tags: [t, '{{ x }}']"), 0],
    [wrong("loop: ['{{ x }}', 1]"), 1],
    [wrong("with_items: [{k: '{{ x }}'}]"), 1],
    [wrong("with_items: ['{{ x }}', []]"), 0],
    [wrong("loop: [1, 2]"), 1],
    [wrong("with_fileglob: [x]"), 0],
    [wrong("loop: '{{ x }}'"), 0],
  ])(
    "is an error before the run only in tasks that are sure to be reached (tasks: %s, errors: %i)",
    async (tasks, count) => {
      expect(await refused(play(`tasks: [${tasks}]`))).toBe(count);
    },
  );

  test("is not rejected in advance if the play may have no hosts, or the user selects the tasks", async () => {
    expect(await refused(play("roles: [r]", "'{{ later }}'"))).toBe(0);
    expect(await refused(play("roles: [r]"), { startAtTask: "x" })).toBe(0);
    expect(await refused(play("roles: [r]"), { confirmTask: async () => "no" })).toBe(0);
  });

  test("is reported once for a role in two plays, before connecting to any host", async () => {
    const text = play("pre_tasks: [{command: do-x}], roles: [r]").repeat(2);
    expect(await refused(text)).toBe(1);
    const running = runPlaybooks(await requestOf(text), () => undefined, new AbortController().signal);
    await expect(running).rejects.toMatchObject({ code: "unknown-argument" });
    expect(hosts.log).toEqual([]);
  });
});

describe("a run's state", () => {
  async function started(more: Partial<RunRequest> = {}) {
    const request = await requestOf(play("tasks: []"));
    const environment = { ...request.environment, clock: { now: () => 7, monotonic: () => 1 } };
    const events: EngineEvent[] = [];
    const { signal } = new AbortController();
    return {
      events,
      run: createRunState({ ...request, environment, ...more }, (event) => events.push(event), signal),
    };
  }

  test("emits each warning, and each notice that reading ahead had to stop, once per source location and with a timestamp", async () => {
    const { run, events } = await started();
    for (const [text, line] of [
      ["x", 2],
      ["x", 2],
      ["y", 2],
      ["x", 3],
    ] as const) {
      run.warnOnce(text, { file: "f", line, column: 9 });
      run.noteBarrier({ task: () => "t", place: `f:${line}`, reason: text });
    }
    expect(events).toEqual(
      [
        ["x", "f:2"],
        ["y", "f:2"],
        ["x", "f:3"],
      ].flatMap(([text, place]) => [
        { type: "warning", atMs: 7, message: text, place },
        { type: "barrier", atMs: 7, task: "t", reason: text, place },
      ]),
    );
    expect([run.startedAtMs, run.nextTaskId(), run.nextTaskId()]).toEqual([7, 1, 2]);
  });

  test("treats localhost and 127.0.0.1 as one host, and keeps a host marked unreachable even if it later fails", async () => {
    const { run } = await started({ limit: [] });
    const names = ["a", "127.0.0.1", "localhost", "b"];
    expect(names.map((name) => run.hostNamed(name).name)).toEqual(["a", "127.0.0.1", "127.0.0.1", "b"]);
    for (const how of ["failed", "unreachable", "failed"] as const) run.noteFailed(run.hostNamed("a"), how);
    expect([[...run.failures], run.limited(names)]).toEqual([[["a", "unreachable"]], names]);
  });

  test("prompts on the terminal, or fails naming the prompt if there is no terminal", async () => {
    const prompt = async (query: string, hidden: boolean) => `${query} ${hidden}`;
    expect(await (await started({ prompt })).run.ask("who", true)).toBe("who true");
    await expect((await started()).run.ask("db: who: ", false)).rejects.toMatchObject({
      code: "no-terminal",
      action: 'show the prompt "db: who"',
    });
  });
});

describe("a task's position in its play", () => {
  async function loaded(rest: string, files: Record<string, string> = {}) {
    const first = (await requestOf(play(rest), files)).playbooks[0]?.plays[0] ?? expect.fail("no play");
    const list = { statements: first.tasks, from: 0, around: playStatementContext(first), next: undefined };
    return { first, list };
  }

  test("gives it the keywords of the enclosing play and blocks, but a handler inherits no conditions, tags or rescue", async () => {
    const at = (name: string) => `tags: [${name}, same], become_user: ${name}, environment: {${name}: 1}`;
    const inner = `{block: [{ping: {}, when: t, ${at("t")}}], when: b, notify: h, ${at("b")}}`;
    const { list } = await loaded(`${at("p")}, tasks: [{block: [${inner}], when: o, rescue: [{ping: {}}]}]`);
    const { statement, around } = [...upcomingStatements(list)][0] ?? expect.fail("no task");
    expect(tagsOf(around, statement)).toEqual(["p", "same", "b", "t"]);
    expect(conditionsOf(around, statement).map(({ expression }) => expression)).toEqual(["o", "b", "t"]);
    expect(environmentsOf(around, statement).map((node) => sourceNodeToPlainData(node))).toEqual([
      { p: 1 },
      { b: 1 },
      { t: 1 },
    ]);
    expect(
      [...keywordSettingsInnermostFirst(around, statement, "becomeUser")].map((node) =>
        sourceNodeToPlainData(node),
      ),
    ).toEqual(["t", "b", "p"]);
    expect(around).toMatchObject({ handlers: false, depth: 0 });
    const ofHandler = handlerContextOf({ ...around, rescuable: true, depth: 2 });
    expect(ofHandler).toMatchObject({ rescuable: false, handlers: true, depth: 0, notify: [] });
    expect(ofHandler.chain.flatMap(({ tags, when }) => [...tags, ...when])).toEqual([]);
    expect([...keywordSettingsInnermostFirst(ofHandler, undefined, "becomeUser")]).toHaveLength(2);
  });

  test("determines the upcoming tasks, which include the always sections of blocks but not their rescue sections", async () => {
    const named = (name: string) => `{name: ${name}, ping: {}}`;
    const block = `{block: [${named("b")}], rescue: [${named("r")}], always: [${named("a")}]}`;
    const { list } = await loaded(`tasks: [${named("x")}, ${block}, ${named("z")}]`);
    const upcoming = [...upcomingStatements({ ...list, from: 1, next: { ...list, from: 2 } })];
    expect(upcoming.map(({ statement: { name } }) => name && sourceNodeToPlainData(name)).join("")).toBe(
      "bazz",
    );
  });

  test("lists imported roles in play order, each after the roles that it imports", async () => {
    const names = ["pre", "inner", "task", "post"];
    const imports = (name: string) => `[{import_role: {name: ${name}}}]`;
    const files = Object.fromEntries(
      names.map((name) => [
        `roles/${name}/tasks/main.yml`,
        name === "task" ? imports("inner") : "[{ping: {}}]",
      ]),
    );
    const { first } = await loaded(
      `post_tasks: ${imports("post")}, tasks: ${imports("task")}, pre_tasks: ${imports("pre")}`,
      files,
    );
    expect(importedRolesOf(first).map(({ role }) => role.name)).toEqual(names);
  });
});

test("the task list shows role tasks after pre_tasks, each with its role and tags", async () => {
  const text = play(
    "name: '{x}', tasks: [{ping: {}}], roles: [{role: r, tags: t}], pre_tasks: [{ansible.builtin.debug: {}}]",
  );
  const listed = listPlays(await requestOf(text, { "roles/r/tasks/main.yml": "[{name: 1, ping: {}}]" }))[0];
  expect([listed?.file, listed?.plays[0]?.name]).toEqual([join(folder, "site.yml"), "{x}"]);
  expect(listed?.plays[0]?.tasks.map(({ title, tags, role }) => [title, tags, role?.name])).toEqual([
    ["ansible.builtin.debug", [], undefined],
    ["r : 1", ["t"], "r"],
    ["ping", [], undefined],
  ]);
});

test("tasks are listed as Ansible lists them, including those in blocks", async () => {
  const ofRole = "[{name: named, debug: {}}, {name: brings, include_role: {name: x}}, {ping: {}}]";
  const tasks =
    "{block: [{name: inner, ping: {}}], tags: t}, {include_tasks: x.yml}, {include_role: {name: x}}";
  const request = await requestOf(play(`roles: [r], tasks: [${tasks}]`), {
    "roles/r/tasks/main.yml": ofRole,
  });
  const listed = listPlays(request)[0]?.plays[0];
  expect(listed?.tasks.map(({ title, tags, isInclude }) => [title, tags, isInclude])).toEqual([
    ["r : named", [], false],
    ["brings", [], true],
    ["ping", [], false],
    ["inner", ["t"], false],
    ["include_tasks", [], true],
    ["include_role", [], true],
  ]);
  expect(listed?.hasPrompts).toBe(false);
});

test.each([
  [[], ["h", "r : g"], ["a root forget g", "a ann forget h"]],
  [["g"], ["r : g"], ["a root forget g"]],
  [["h"], ["h"], ["a ann forget h"]],
])(
  "provision forget %j removes each pending handler's marker file as the user who wrote it, and runs no handler",
  async (names, told, done) => {
    const tasks = "{command: do-x, notify: h}, {command: do-x, notify: g, become: true}, {command: do-fail}";
    const request = await requestOf(
      play(`roles: [r], tasks: [${tasks}], handlers: [{name: h, command: do-h}]`),
      {
        "roles/r/handlers/main.yml": "[{name: g, command: do-g}]",
      },
    );
    const io = { emit: () => undefined, signal: new AbortController().signal };
    await runPlaybooks(request, io.emit, io.signal);
    hosts.take(/./);
    expect(await forgetPendingHandlers(request, names, io)).toEqual([
      { host: "a", handlers: told.map((name) => expect.stringMatching(`^${name} \\(.*site.yml\\)$`)) },
    ]);
    expect(hosts.take(/forget|do-|close/)).toEqual([...done, "a close"]);
  },
);

test("a run and its plays report their elapsed time, and leave no abort listener behind", async () => {
  const request = await requestOf(play("tasks: []"));
  let nowMs = 1000;
  const environment = { ...request.environment, clock: { now: () => 0, monotonic: () => nowMs } };
  const times: unknown[] = [];
  const { signal } = new AbortController();
  const emit = (event: EngineEvent): void => {
    if (event.type === "run-start" || event.type === "play-start") nowMs += 5;
    if (event.type === "run-end" || event.type === "play-end") times.push(event.elapsedMs);
  };
  await runPlaybooks({ ...request, environment }, emit, signal);
  expect([times, getEventListeners(signal, "abort")]).toEqual([[5, 10], []]);
});

test("check mode warns about an unknown module even if its task is skipped", async () => {
  const request = await requestOf(play("tasks: [{no.such.module: {}, when: false}]"));
  const events: EngineEvent[] = [];
  await runPlaybooks(
    { ...request, check: true },
    (event) => events.push(event),
    new AbortController().signal,
  );
  expect(events.filter(({ type }) => type === "warning")).toMatchObject([
    { message: expect.stringContaining("no.such.module") },
  ]);
});

describe("--syntax-check of templates", () => {
  const bad = "'{{ 1 + }}'";
  const task = `{debug: {}, name: ${bad}}`;
  async function told(rest: string, files: Record<string, string> = {}, plugins?: Partial<Plugins>) {
    const request = await requestOf(play(rest), files, plugins as Plugins);
    return checkPlaybooks(request).catch((error: ProvisionError) => [error, ...error.also]);
  }

  test.each<[string, Record<string, string>?]>([
    ...["pre_tasks", "post_tasks", "handlers"].map((part): [string] => [`${part}: [${task}]`]),
    ...["rescue", "always"].map((part): [string] => [`tasks: [{block: [{debug: {}}], ${part}: [${task}]}]`]),
    ...["serial", "strategy"].map((keyword): [string] => [`${keyword}: ${bad}`]),
    ..."environment become delegate_to no_log ignore_errors notify retries delay loop args"
      .split(" ")
      .map((keyword): [string] => [`tasks: [{debug: {}, ${keyword}: ${bad}}]`]),
    ...["changed_when", "failed_when"].map((keyword): [string] => [`tasks: [{debug: {}, ${keyword}: 1 +}]`]),
    [`tasks: [{debug: {}, module_defaults: {debug: {msg: ${bad}}}}]`],
    [`tasks: [{debug: {}, loop: [1], loop_control: {label: ${bad}}}]`],
    [`tasks: [{command: ${bad}}]`],
    [`tasks: [{include_role: {name: '{{ x }}', allow_duplicates: ${bad}}}]`],
    ["roles: [r]", { "roles/r/vars/main.yml": `x: ${bad}` }],
    ["roles: [r]", { "roles/r/handlers/main.yml": `[${task}]` }],
    ["tasks: [{include_role: {name: r}}]", { "roles/r/handlers/main.yml": `[${task}]` }],
    [
      "tasks: [{include_role: {name: r}}, {include_role: {name: r, tasks_from: t}}]",
      { "roles/r/tasks/main.yml": "[]", "roles/r/tasks/t.yml": `[${task}]` },
    ],
    ["tasks: [{template: {dest: /x, src: t.hbs}}]", { "t.hbs": "{{#if x}}" }],
    ["tasks: [{template: {dest: /x, src: t.j2}}]", { "templates/t.j2": "{{ 1 + }}", "t.j2": "" }],
  ])("finds the template error in {%s} with the files %j", async (rest, files) => {
    expect(await told(rest, files)).toHaveLength(1);
  });

  test("finds a template by absolute path, and prefers a role's template to the playbook's", async () => {
    const uses = (src: string) => `[{template: {dest: /x, src: ${src}}}]`;
    const files = {
      "t.j2": "{{ 1 + }}",
      "roles/r/templates/t.j2": "",
      "roles/r/tasks/main.yml": uses("t.j2"),
    };
    expect(await told("roles: [r]", files)).toEqual([]);
    expect(await told(`tasks: ${uses(join(folder, "t.j2"))}`)).toMatchObject([
      { span: { file: join(folder, "t.j2") } },
    ]);
  });

  test("ignores a file that has .j2 only in the middle of its name", async () => {
    expect(await told("tasks: [{template: {dest: /x, src: t.j2.txt}}]", { "t.j2.txt": "{{ 1 + }}" })).toEqual(
      [],
    );
  });

  test("knows the filters next to the playbook, in conditions and templates too", async () => {
    const mayHave: Plugins["mayHave"] = (kind, name, near) =>
      kind === "filter" && name === "own" && near.includes(folder);
    const tasks = "tasks: [{template: {src: t.j2, dest: '{{ 1 | own }}'}, when: 1 | own}]";
    expect(await told(tasks, { "t.j2": "{{ 1 | own }}" }, { mayHave })).toEqual([]);
  });

  test("reports missing templates, unknown modules and suspicious arguments with their locations", async () => {
    const tasks = [
      "{template: {src: none.j2, dest: /x}}",
      "{name: mine, no.such.module: {}, when: x}",
      "{file: {path: /x, dest: /y}}",
    ];
    const why = `looked for ${folder}/templates/none.j2, ${folder}/none.j2`;
    expect(await told(`tasks: [\n  ${tasks.join(",\n  ")}]`)).toMatchObject([
      { code: "missing-file", action: 'read template "none.j2"', span: { line: 2 }, why },
      { code: "unknown-module", action: 'run task "mine"', span: { line: 3 }, fix: expect.any(String) },
      { code: "bad-argument", action: 'validate task "file"', span: { line: 4 } },
    ]);
  });
});

test.each([
  ["pre_tasks: [{debug: {mgs: x}}]", true],
  ["post_tasks: [{debug: {mgs: x}}]", true],
  ["tasks: [{debug: {mgs: x}, with_indexed_items: [1]}]", false],
  ["tasks: [{debug: {mgs: x}, with_items: ['{% if x %}{% endif %}']}]", false],
])(
  "an unknown argument is rejected before the run only if its task is sure to run (play: {%s}, rejected: %s)",
  async (rest, isRefused) => {
    const request = await requestOf(play(rest));
    const refuse = expect(() => rejectInvalidTasks(request));
    (isRefused ? refuse : refuse.not).toThrow();
  },
);

test("the task list covers all sections of a play in order, and resolves its hosts with a vars_prompt default", async () => {
  const named = (name: string) => `[{name: ${name}, ping: {}}]`;
  const block = `[{block: ${named("b")}, rescue: ${named("r")}, always: ${named("a")}}]`;
  const head = "name: 'on {{ n }}', tags: t, vars_prompt: [{name: where, default: a}]";
  const text = play(
    `${head}, post_tasks: ${named("post")}, tasks: ${block}, pre_tasks: ${named("pre")}`,
    "['{{ where }}', z]",
  );
  const listed = listPlays(await requestOf(text))[0]?.plays[0];
  expect(listed?.tasks.map(({ title }) => title)).toEqual(["pre", "b", "r", "a", "post"]);
  expect([listed?.name, listed?.hosts, listed?.tags, listed?.hasPrompts]).toEqual([
    "on {{ n }}",
    ["a"],
    ["t"],
    true,
  ]);
});

test("forget matches pending handlers by exact name, and removes root's marker files with the play's become method", async () => {
  const tasks = "tasks: [{command: do-x, notify: [h, hh]}, {command: do-fail}]";
  const handlers = "handlers: [{name: h, command: do-h}, {name: hh, command: do-h}]";
  const request = await requestOf(play(`become: true, become_method: su, ${tasks}, ${handlers}`));
  const io = { emit: () => undefined, signal: new AbortController().signal };
  await runPlaybooks(request, io.emit, io.signal);
  const run = vi.spyOn(Machine.prototype, "run");
  await forgetPendingHandlers(request, ["hh", "other"], io);
  const become = run.mock.lastCall?.[0].become;
  run.mockRestore();
  expect([hosts.owed, become]).toMatchObject([["h"], { user: "root", method: "su" }]);
});

test("a host whose pending handlers cannot be forgotten reports the reason", async () => {
  const request = await requestOf(play("tasks: []"));
  const inventory = await loadInventory(["down,"], { cwd: folder });
  const io = { emit: () => undefined, signal: new AbortController().signal };
  expect(await forgetPendingHandlers({ ...request, inventory }, [], io)).toEqual([
    { host: "down", handlers: [], failure: expect.stringContaining("nobody is there") },
  ]);
});

test("a cluster command connects to a host with the play's settings and the command's own abort signal", async () => {
  const request = await requestOf(play("vars: {x: 1}, remote_user: u, become: true"));
  const openSession = vi.fn(hosts.openSession);
  const environment = { ...request.environment, openSession };
  const [host] = reachableHosts({ ...request, environment }, new AbortController().signal);
  const { signal } = new AbortController();
  await host?.connect(signal);
  expect([host?.variable("x"), host?.variable("ansible_user"), host?.become()?.user]).toEqual([
    1,
    undefined,
    "root",
  ]);
  expect(openSession.mock.lastCall?.[0]).toMatchObject({ host: "a", user: "u" });
  expect(openSession.mock.lastCall?.[1]).toBe(signal);
});
