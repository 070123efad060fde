/** Which hosts run which tasks, and when: blocks, handlers, meta and failure limits. Needs no real host. */
import { describe, expect, test } from "vitest";
import type { EngineEvent } from "../../../../src/provisioning/engine/api/events.ts";
import {
  eventsOf,
  failures,
  outcomes,
  type PlaybookText,
  runWithoutHosts,
  shownMessages,
  warnings,
} from "../../../support/run-playbook.ts";
import { debugOutput, debugTask, notify, play } from "../one-line-plays.ts";

const run = (playbook: string, rest: Partial<PlaybookText> = {}) =>
  runWithoutHosts({ playbook, inventory: "a\nb\n", ...rest });
const on = (host: string): string => `when: inventory_hostname == "${host}"`;
const aFails = `{fail: {msg: no}, ${on("a")}}`;
const aIsLost = `{command: x, ${on("a")}}`;
const clear = "{meta: clear_host_errors}";

describe("host failures", () => {
  const next = play(`tasks: [${debugTask(9)}]`);
  const files = { "once.yml": `[{block: [{fail: {}, run_once: true}], rescue: [${debugTask(1)}]}]` };
  const fatal = "Stopped: any_errors_fatal: a failed.";
  const half = (limit: number) => `Stopped: max_fail_percentage is ${limit}, and 50 % of the hosts failed.`;

  test.each<[string, string, string?]>([
    [`tasks: [${aFails}, ${debugTask(1)}]`, "b1 b9"],
    [`tasks: [${aIsLost}, ${debugTask(1)}]`, "b1 b9"],
    ["tasks: [{fail: {}}]", ""],
    [`serial: 1, tasks: [${aFails}, ${debugTask(1)}]`, "", "Stopped: every host of the batch failed."],
    [`any_errors_fatal: true, tasks: [${aFails}, ${debugTask(1)}]`, "", fatal],
    [`any_errors_fatal: true, tasks: [${aIsLost}, ${debugTask(1)}]`, "", fatal],
    [`any_errors_fatal: true, tasks: [{include_tasks: none.yml, ${on("a")}}, ${debugTask(1)}]`, "", fatal],
    [`any_errors_fatal: true, tasks: [{include_role: {name: none}, ${on("a")}}, ${debugTask(1)}]`, "", fatal],
    [`any_errors_fatal: true, tasks: [{block: [${aFails}], rescue: [${debugTask(1)}]}]`, "a1 b1 a9 b9"],
    [
      `any_errors_fatal: true, tasks: [{block: [${aFails}], always: [${debugTask(1)}]}, ${debugTask(2)}]`,
      "a1 b1",
      fatal,
    ],
    [`max_fail_percentage: 50, tasks: [${aFails}, ${debugTask(1)}]`, "b1 b9"],
    [`max_fail_percentage: 49, tasks: [{block: [${aFails}], always: [${debugTask(1)}]}]`, "a1 b1", half(49)],
    [
      `max_fail_percentage: 0, tasks: [{block: [{block: [${aFails}, ${debugTask(0)}], always: [${debugTask(1)}]}, ${debugTask(0)}], always: [${debugTask(2)}]}, {block: [], always: [${debugTask(0)}]}]`,
      "a1 b1 a2 b2",
      half(0),
    ],
    [
      `max_fail_percentage: 0, force_handlers: true, handlers: [${debugTask(1, "name: h")}], tasks: [{set_fact: {n: 1}, changed_when: true, notify: h}, ${aFails}]`,
      "a1 b1",
      half(0),
    ],
    [
      `strategy: free, any_errors_fatal: true, max_fail_percentage: 0, tasks: [${aFails}, ${debugTask(1)}, ${debugTask(2)}]`,
      "b1 b2 b9",
    ],
    [
      `any_errors_fatal: true, tasks: [{command: x, ignore_errors: true, ${on("a")}}, ${debugTask(1)}]`,
      "b1 b9",
    ],
    [
      `any_errors_fatal: true, tasks: [{block: [${aFails}], always: [{block: [{fail: {}}], rescue: [${debugTask(1)}]}]}, ${debugTask(2)}]`,
      "a1 b1",
      fatal,
    ],
    [
      `any_errors_fatal: true, tasks: [{block: [${debugTask(0)}], always: [${aFails}, ${debugTask(1)}]}, ${debugTask(2)}]`,
      "a0 b0 b1",
      fatal,
    ],
    [
      `tasks: [{block: [{add_host: {name: "{{ nope }}"}}, ${debugTask(0)}], always: [${debugTask(1)}]}]`,
      "a1 b1",
      "Stopped: a failed in a task that runs once for all hosts.",
    ],
    [
      `tasks: [{block: [{pause: {seconds: "{{ nope }}"}}, ${debugTask(0)}], rescue: [${debugTask(1)}]}]`,
      "a1 b1 a9 b9",
    ],
    [`max_fail_percentage: 0, tasks: [{block: [${aFails}], rescue: [${debugTask(1)}]}]`, "a1 a9 b9"],
    [
      `tasks: [{block: [${debugTask(1)}], rescue: [${debugTask(2)}], always: [${debugTask(3)}]}]`,
      "a1 b1 a3 b3 a9 b9",
    ],
    [`tasks: [{block: [${aFails}], always: [${debugTask(1)}]}, ${debugTask(2)}]`, "a1 b1 b2 b9"],
    [`tasks: [{block: [${aIsLost}], always: [${debugTask(1)}]}]`, "b1 b9"],
    [`tasks: [${aFails}, {block: [{fail: {}}], rescue: [${debugTask(1)}]}, ${debugTask(2)}]`, "b1 b2 b9"],
    [`tasks: [{block: [{command: x, ${on("a")}}], rescue: [${debugTask(1)}]}, ${debugTask(2)}]`, "b2 b9"],
    [
      `tasks: [{block: [{fail: {}, run_once: true}], rescue: [${debugTask(1)}]}, ${debugTask(2)}]`,
      "a1 b1 a2 b2 a9 b9",
    ],
    [`tasks: [{include_tasks: once.yml, ${on("a")}}, ${debugTask(2)}]`, "a1 a2 b2 a9 b9"],
    [
      `tasks: [{rolling: 1, block: [{set_fact: {x: "{{ inventory_hostname }}"}, run_once: true}]}, ${debugTask("{{ x }}")}]`,
      "aa bb a9 b9",
    ],
    [
      `tasks: [{rolling: 1, block: [{meta: noop}]}, {set_fact: {x: "{{ inventory_hostname }}"}, run_once: true}, ${debugTask("{{ x }}")}]`,
      "aa ba a9 b9",
    ],
    [`tasks: [${aFails}, ${clear}, ${debugTask(1)}]`, "b1 a9 b9"],
    [`tasks: [${aFails}, ${clear}, ${debugTask("{{ ansible_play_hosts | join }}")}]`, "bb a9 b9"],
    [`tasks: [{block: [${aFails}, ${clear}]}, ${debugTask(1)}]`, "b1 a9 b9"],
    [`tasks: [{block: [${aFails}, ${clear}], rescue: [${debugTask(1)}]}, ${debugTask(2)}]`, "a2 b2 a9 b9"],
    [`tasks: [{block: [${aFails}, ${clear}], always: [${debugTask(1)}]}]`, "a1 b1 a9 b9"],
    [
      `any_errors_fatal: true, tasks: [{block: [${aFails}], always: [${clear}]}, ${debugTask(1)}]`,
      "a1 b1 a9 b9",
    ],
    [`tasks: [${aIsLost}, ${debugTask(1)}, ${clear}, ${debugTask(2)}]`, "b1 a1 a2 b2 a9 b9"],
    [
      `tasks: [{block: [${debugTask(0)}, ${aIsLost}, ${debugTask(1)}]}, ${debugTask(2)}, ${clear}]`,
      "a0 b0 b1 b2 a1 a2 a9 b9",
    ],
    [`tasks: [{block: [{meta: end_host, ${on("a")}}], always: [${debugTask(1)}]}]`, "b1 a9 b9"],
    [`tasks: [{meta: end_host, ${on("a")}}, ${debugTask("{{ ansible_play_hosts | join }}")}]`, "bb a9 b9"],
    [
      `tasks: [{block: [{include_tasks: x.yml, when: "inventory_hostname == 'a' and nope"}, ${debugTask("{{ ansible_play_hosts | join }}")}], rescue: [{meta: noop}]}]`,
      "bab a9 b9",
    ],
    [`serial: 1, tasks: [${debugTask(1)}, {meta: end_play}, ${debugTask(2)}]`, "a1 a9 b9"],
    [
      `serial: 1, tasks: [{meta: end_batch, ${on("a")}}, ${debugTask("{{ ansible_play_hosts | join }}")}]`,
      "bab a9 b9",
    ],
    [
      `tasks: [{rolling: "1", block: [${debugTask(1)}, ${debugTask(2)}]}, ${debugTask(3)}]`,
      "a1 a2 b1 b2 a3 b3 a9 b9",
    ],
    [`tasks: [{rolling: 1, block: [{meta: end_host, ${on("a")}}, ${debugTask(1)}]}]`, "b1 a9 b9"],
    [`tasks: [{rolling: 1, block: [{fail: {}, ${on("b")}}]}, ${debugTask(1)}]`, "a1 a9"],
  ])(
    "a failure decides which hosts run the remaining tasks and the next play: the play {%s} prints %j (host name, then message)",
    async (rest, words, stopped) => {
      const ran = await run(play(rest) + next, { files });
      expect([debugOutput(ran), ran.summary.stopped]).toEqual([words, stopped]);
    },
  );

  test("end the play for all hosts if the settings enable any_errors_fatal", async () => {
    const ran = await run(play(`tasks: [${aFails}, ${debugTask(1)}]`), { request: { anyErrorsFatal: true } });
    expect([debugOutput(ran), ran.summary.stopped]).toEqual(["", fatal]);
  });

  test.each([
    ["any_errors_fatal: false", undefined],
    ["any_errors_fatal: true", "Stopped: any_errors_fatal: a, b failed."],
  ])("a task's own %s overrides the configured any_errors_fatal", async (keyword, stopped) => {
    const text = play(`tasks: [{fail: {}, when: inventory_hostname < 'c', ${keyword}}]`);
    const request = { anyErrorsFatal: stopped === undefined };
    expect((await run(text, { inventory: "a\nb\nc\n", request })).summary.stopped).toBe(stopped);
  });

  test("a failed include sets ansible_failed_result for the rescue, but no ansible_failed_task if the file is missing", async () => {
    const what = debugTask(
      "{{ 'none.yml' in ansible_failed_result.msg }}{{ 'nope' in ansible_failed_result.msg }}<{{ ansible_failed_task.name }}{{ ansible_failed_task.action }}>",
    );
    const block = (more: string) => `{block: [{include_tasks: none.yml, ${more}}], rescue: [${what}]}`;
    expect(debugOutput(await run(play(`tasks: [${block("")}, ${block("when: nope")}]`, "a")))).toBe(
      "aTrueFalse<> aFalseTrue<include_tasks>",
    );
  });

  test("stop the later waves of a rolling block even if the host is only unreachable", async () => {
    const ran = await run(play(`tasks: [{name: roll, rolling: 1, block: [${debugTask(1)}, ${aIsLost}]}]`));
    expect([debugOutput(ran), ran.summary.stopped]).toEqual([
      "a1",
      'Stopped: a failed during the rolling step "roll".',
    ]);
  });

  test("are undone by clear_host_errors in a later play", async () => {
    const ran = await run(play(`tasks: [${aFails}]`) + play(`tasks: [${debugTask(1)}, ${clear}]`) + next);
    expect([debugOutput(ran), ran.summary.exitCode]).toEqual(["b1 a9 b9", 0]);
  });

  test("when a host fails in a rolling block, later hosts are skipped and earlier hosts run only the always section", async () => {
    const block = `{name: roll, rolling: 1, block: [${debugTask(1)}, {fail: {}, ${on("b")}}]}`;
    const ran = await run(play(`tasks: [{block: [${block}], always: [${debugTask(2)}]}]`), {
      inventory: "a\nb\nc\n",
    });
    const reason = 'b failed during the rolling step "roll"';
    expect([debugOutput(ran), ran.summary.stopped]).toEqual(["a1 b1 a2 b2", `Stopped: ${reason}.`]);
    expect(warnings(ran)).toEqual([`skipping the remaining tasks on c: ${reason}`]);
  });

  test("set ansible_failed_task in the rescue section, and in inner always sections that run before it", async () => {
    const what = debugTask(
      "{{ ansible_failed_task.name | default('-') }}/{{ ansible_failed_result.msg | default('-') }}",
    );
    const failing = `{block: [{name: t, fail: {msg: no1}}], always: [${what}]}`;
    const one = async (tasks: string) => debugOutput(await run(play(`tasks: [${tasks}]`, "a")));
    expect(await one(`{block: [{name: t, fail: {msg: no1}}], rescue: [${what}]}`)).toBe("at/no1");
    expect(await one(`{block: [${failing}], rescue: [{meta: noop}]}`)).toBe("at/no1");
    expect(await one(failing)).toBe("a-/-");
  });
});

describe("handlers", () => {
  const h = (name: string, more = "") => debugTask(name, `name: ${name}, ${more}`);
  const chain = (name: string, next: string) => h(name, `changed_when: true, notify: ${next}`);

  test.each([
    [
      `pre_tasks: [${notify("h")}], tasks: [${debugTask(1)}, ${notify("h")}], post_tasks: [${debugTask(2)}, ${notify("h")}], handlers: [${h("h")}]`,
      "h 1 h 2 h",
    ],
    [`roles: [notifies], tasks: [${debugTask(1)}], handlers: [${h("h")}]`, "1 h"],
    [`tasks: [${notify("h")}, {meta: flush_handlers}, ${debugTask(1)}], handlers: [${h("h")}]`, "h 1"],
    [
      `tasks: [${notify("h")}], post_tasks: [${debugTask(1)}], handlers: [${h("g")}, ${chain("h", "g")}]`,
      "h 1 g",
    ],
    [
      `tasks: [${notify("h")}, {meta: flush_handlers}, ${debugTask(1)}], handlers: [${h("g")}, ${chain("h", "g")}]`,
      "h 1 g",
    ],
    [
      `post_tasks: [${notify("h")}], handlers: [${chain("f", "z")}, ${chain("g", "f")}, ${chain("z", "g")}, ${chain("h", "g")}]`,
      "h g f z",
    ],
    [`tasks: [${notify("h")}], handlers: [${chain("h", "h")}]`, "h"],
    [
      `tasks: [{notify: h, block: [{block: [{set_fact: {n: 1}, changed_when: true}]}]}], handlers: [${h("h")}]`,
      "h",
    ],
    [`tasks: [{notify: g, block: [${notify("h")}]}], handlers: [${h("g")}, ${h("h")}]`, "h"],
    [
      `tasks: [{notify: g, block: [{notify: h, block: [{set_fact: {n: 1}, changed_when: true}]}]}], handlers: [${h("g")}, ${h("h")}]`,
      "h",
    ],
    [`roles: [ends], handlers: [${h("own")}]`, "first own"],
    [`tasks: [{import_role: {name: ends}}], handlers: [${h("own")}]`, "first handled1"],
    [`tasks: [${notify("[null, '', '{{ omit }}']")}, ${debugTask(1)}]`, "1"],
    [`tasks: [${notify("h")}, {fail: {}}], handlers: [${h("h")}]`, ""],
    [
      `force_handlers: true, tasks: [${notify("h")}, {fail: {}}], post_tasks: [${debugTask(1)}], handlers: [${h("h")}]`,
      "h",
    ],
    [`force_handlers: true, post_tasks: [${notify("h")}, {fail: {}}], handlers: [${h("h")}]`, "h"],
    [`force_handlers: false, tasks: [${notify("h")}, {fail: {}}], handlers: [${h("h")}]`, ""],
    [`force_handlers: true, tasks: [${notify("h")}, {meta: end_host}], handlers: [${h("h")}]`, ""],
    [`force_handlers: true, tasks: [${notify("[f, h]")}], handlers: [{name: f, fail: {}}, ${h("h")}]`, ""],
    [
      `tasks: [${notify("[t, h]")}], handlers: [{listen: t, block: [${debugTask(1)}]}, {block: [${h("h")}]}]`,
      "1 h",
    ],
    [`tasks: [${notify("h")}], handlers: [{name: h, include_tasks: roles/ends/tasks/last.yml}]`, "last"],
    ["roles: [ends, {role: ends, x: 2}]", "first first handled1 handled2"],
    ["roles: [ends, ends]", "first handled1"],
    ["tasks: [{include_role: {name: ends}}, {include_role: {name: ends}}]", "first first handled1"],
    [
      "tasks: [{import_role: {name: ends}, vars: {x: 1}}, {import_role: {name: ends}, vars: {x: 2}}]",
      "first first handled1 handled2",
    ],
    [
      "tasks: [{include_role: {name: ends}}, {include_role: {name: ends}, vars: {x: 2}}]",
      "first first handled1 handled2",
    ],
    [
      "tasks: [{include_role: {name: ends}, vars: {x: 1}}, {include_role: {name: ends}, vars: {x: 1}}]",
      "first first handled1",
    ],
    ["roles: [{role: ends, x: 1}, {role: ends, x: 1, tags: t}]", "first first handled1"],
    [
      `tasks: [${notify("h")}], handlers: [{name: h, include_tasks: roles/ends/tasks/last.yml}, {name: "{{ nope }} x", debug: {}}]`,
      "last",
    ],
    ["tasks: [{include_tasks: imports.yml}]", "first handled1"],
  ])("notified handlers run at the next flush: the play {%s} prints the messages %j", async (rest, words) => {
    const files = {
      "roles/notifies/tasks/main.yml": `[${notify("h")}]`,
      "roles/ends/tasks/main.yml": `[${debugTask("first")}, ${notify("own")}, {meta: end_role}, ${debugTask("never")}]`,
      "roles/ends/tasks/last.yml": `[${debugTask("last")}]`,
      "roles/ends/handlers/main.yml": `[${debugTask("handled{{ x | default(1) }}", "name: own")}]`,
      "imports.yml": "[{import_role: {name: ends}}]",
    };
    const ran = await run(play(rest, "a"), { files });
    expect(shownMessages(ran).join(" ").replaceAll("a: ", "")).toBe(words);
  });

  test("a handler that was notified but not run in one play does not run in the next play", async () => {
    const files = { "roles/r/handlers/main.yml": `[${h("h")}]` };
    const first = play(`roles: [r], tasks: [${notify("h")}, {meta: end_play}]`);
    expect(debugOutput(await run(first + play("roles: [r]"), { files }))).toBe("");
  });

  test("handlers that notify each other all run on one host, even if another host has no notified handlers", async () => {
    const text = play(`post_tasks: [${notify("h", on("a"))}], handlers: [${h("g")}, ${chain("h", "g")}]`);
    expect(debugOutput(await run(text))).toBe("ah ag");
  });

  test("run on failed hosts if the settings enable force_handlers", async () => {
    const text = play(`tasks: [${notify("h")}, {fail: {}}], handlers: [${h("h")}]`, "a");
    expect(debugOutput(await run(text, { request: { forceHandlers: true } }))).toBe("ah");
  });

  test("are not forced if the play sets force_handlers: false, whatever the settings", async () => {
    const text = play(
      `force_handlers: false, tasks: [${notify("h")}, {fail: {}}], handlers: [${h("h")}]`,
      "a",
    );
    expect(debugOutput(await run(text, { request: { forceHandlers: true } }))).toBe("");
  });

  test("a single-task handler can set rolling, and a failed wave reports the handler's rendered name", async () => {
    const handlers = `handlers: [{name: "h{{ n }}", rolling: "{{ n }}", vars: {n: 1}, fail: {}}]`;
    const ran = await run(play(`tasks: [${notify("h1")}], ${handlers}`));
    expect(ran.summary.stopped).toBe('Stopped: a failed during the rolling step "h1".');
  });

  test("run regardless of the selected tags, and in waves if they are rolling", async () => {
    const files = { "roles/r/handlers/main.yml": `[${h("g")}]` };
    const rolls = `{name: h, rolling: 1, block: [${debugTask(1)}, ${debugTask(2)}]}`;
    const text = play(`roles: [r], tasks: [${notify("[g, h]", "tags: t")}], handlers: [${rolls}]`);
    const request = { tags: { only: ["t"], skip: [] } };
    expect(debugOutput(await run(text, { files, request }))).toBe("ag bg a1 a2 b1 b2");
  });

  test("a handler that fails at a flush inside a block is rescued by that block, but one that fails at the end of the play is not", async () => {
    const handlers = "handlers: [{name: h, fail: {}}]";
    const block = `{block: [${notify("h")}, {meta: flush_handlers}], rescue: [${debugTask(1)}]}`;
    const rescued = await run(play(`tasks: [${block}], ${handlers}`, "a"));
    expect([debugOutput(rescued), rescued.summary.exitCode]).toEqual(["a1", 0]);
    const { summary } = await run(play(`tasks: [${notify("h")}], ${handlers}`, "a"));
    expect(summary).toMatchObject({ exitCode: 2, recap: [{ failed: 1, rescued: 0 }] });
  });

  test("notifying an unknown handler is an error that suggests a similar name, unless the settings allow missing handlers", async () => {
    const text = play(`tasks: [${notify("restrat")}], handlers: [${h("restart")}]`, "a");
    await expect(run(text)).rejects.toMatchObject({ fix: 'write "restart"' });
    expect(failures(await run(text, { request: { allowsMissingHandlers: true } }))).toEqual([]);
  });
});

describe("a run", () => {
  test("emits events for its plays, its batches and its end", async () => {
    const ran = await run(play("name: one, serial: 1") + play("name: two"));
    expect(eventsOf(ran, "play-start").map(({ play, hosts, batch }) => [play, hosts, batch])).toEqual([
      ["one", ["a"], "1 of 2"],
      ["one", ["b"], "2 of 2"],
      ["two", ["a", "b"], undefined],
    ]);
    expect(eventsOf(ran, "play-end").map(({ play }) => play)).toEqual(["one", "two"]);
    expect(ran.events.at(-1)).toMatchObject({ type: "run-end", exitCode: 0, recap: [] });
    expect(ran.summary).toStrictEqual({ exitCode: 0, recap: [], failedHosts: [] });
  });

  test("reports its playbooks and --limit hosts at the start, and exits with code 4 if one host failed and another is unreachable", async () => {
    const text = play(`tasks: [${aFails}, {command: x, ${on("b")}}]`);
    const ran = await run(text, { inventory: "a\nb\nc\n", request: { limit: ["b", "a"] } });
    expect([ran.events[0], ran.summary]).toMatchObject([
      {
        type: "run-start",
        playbooks: [expect.stringMatching(/site\.yml$/)],
        check: false,
        hosts: ["a", "b"],
      },
      { exitCode: 4, failedHosts: ["a", "b"] },
    ]);
  });

  test("rejects a limit that selects no host or misspells an exclusion, and warns of other unknown names", async () => {
    const limited = (limit: string) =>
      run(play(`tasks: [${debugTask(1)}]`), {
        inventory: "[webs]\na\n[dbs]\nb\n",
        request: { limit: [limit] },
      });
    await expect(limited("gone")).rejects.toMatchObject({ code: "no-hosts" });
    await expect(limited("all:!dbz")).rejects.toMatchObject({ fix: 'write "dbs"' });
    const ran = await limited("webs,dbz");
    expect([debugOutput(ran), eventsOf(ran, "warning").length]).toEqual(["a1", 1]);
  });

  test("warns about a misspelled group name", async () => {
    const inventory = "[webservers]\na\n";
    expect(eventsOf(await run(play("tasks: []", "webserver"), { inventory }), "warning")).toMatchObject([
      {
        message: expect.stringMatching(/ \(.*webservers.*\?\)$/),
        place: expect.stringMatching(/site\.yml:1$/),
      },
    ]);
  });

  test("treats an empty hosts list as no hosts, and rejects a blank string", async () => {
    const hosts = (value: string) => run(play(`vars: {h: ${value}}, tasks: [${debugTask(1)}]`, "'{{ h }}'"));
    expect([debugOutput(await hosts("[]")), debugOutput(await hosts("['', b]"))]).toEqual(["", "b1"]);
    await expect(hosts("' '")).rejects.toMatchObject({ state: '"hosts" is empty' });
  });

  test("check mode warns once about an invalid argument in a skipped task", async () => {
    const text = play("serial: 1, tasks: [{debug: {mgs: x}, when: false}]");
    expect(warnings(await run(text))).toEqual([]);
    expect(eventsOf(await run(text, { request: { check: true } }), "warning")).toMatchObject([
      {
        message: expect.stringMatching(/\(write "msg" instead of "mgs"\)$/),
        place: expect.stringMatching(/yml:1$/),
      },
    ]);
  });

  test("check mode warns about invalid arguments in rescue, always, handlers and roles", async () => {
    const wrong = (name: string) => `[{name: ${name}, debug: {${name}: x}, when: false}]`;
    const files = {
      "roles/r/tasks/main.yml": wrong("q1"),
      "roles/r/handlers/main.yml": wrong("q2"),
      "roles/i/handlers/main.yml": wrong("q3"),
    };
    const block = `{block: [{import_role: {name: i}}], rescue: ${wrong("q4")}, always: ${wrong("q5")}}`;
    const ran = await run(play(`roles: [r], tasks: [${block}], handlers: ${wrong("q6")}`, "a"), {
      files,
      request: { check: true },
    });
    expect(
      warnings(ran)
        .map((line) => /q(\d)/.exec(line)?.[1])
        .sort()
        .join(""),
    ).toBe("123456");
  });

  test("keeps hosts from add_host when the inventory is refreshed", async () => {
    const add = "{add_host: {name: c, groups: new}}";
    const ran = await run(
      play(`tasks: [${add}, ${add}, {meta: refresh_inventory}]`, "a") +
        play(`tasks: [${debugTask(1)}]`, "new"),
      {
        request: {
          reloadInventory: async () => ({ hosts: new Map(), groups: new Map(), sources: [] }) as never,
        },
      },
    );
    expect(outcomes(ran).filter((line) => !line.startsWith("meta"))).toEqual([
      "add_host a changed",
      "add_host a ok",
      "debug c ok",
    ]);
  });

  test("ends a pause when it is interrupted", async () => {
    const interrupt = new AbortController();
    const onEvent = ({ type }: EngineEvent) => type === "task-start" && setImmediate(() => interrupt.abort());
    const ran = await run(play(`tasks: [{pause: {minutes: 60}}, ${debugTask("behind")}]`, "a"), {
      signal: interrupt.signal,
      onEvent,
    });
    expect([ran.summary.exitCode, debugOutput(ran).includes("behind")]).toEqual([130, false]);
    expect(ran.summary.recap).toMatchObject([{ ok: 0 }]);
  });

  test("does not count an ignored failure as a change, and selects tasks by templated tags", async () => {
    const tasks = `{include_tasks: x.yml, when: nope, ignore_errors: true, tags: t}, ${debugTask(1, "tags: [u, '{{ more }}']")}, ${debugTask(2, "tags: u")}`;
    const request = { tags: { only: ["t"], skip: [] } };
    const ran = await run(play(`vars: {more: [t, '']}, tasks: [${tasks}]`, "a"), { request });
    expect([debugOutput(ran), ran.summary.recap]).toMatchObject(["a1", [{ ignored: 1, changed: 0 }]]);
  });

  test.each([
    ["{{ nope }}", { code: "undefined-variable", action: "render tags" }],
    ["{{ [1, {}] }}", { state: "{{ [1, {}] }} is {}" }],
    [
      "{{ 1 / 0 }}",
      { code: expect.not.stringMatching("undefined"), action: expect.not.stringMatching("tags") },
    ],
  ])("rejects the tag %s before its first task", async (tag, error) => {
    const types: string[] = [];
    const running = run(play(`tasks: [${debugTask(1)}, ${debugTask(2, `tags: "${tag}"`)}]`), {
      onEvent: ({ type }) => types.push(type),
    });
    await expect(running).rejects.toMatchObject(error);
    expect(types).not.toContain("task-start");
  });

  test.each(["1.5", "'1.5'", "0", "true"])(
    "the invalid wave size `rolling: %s` is rejected",
    async (size) => {
      const text = play(`vars: {n: ${size}}, tasks: [{rolling: "{{ n }}", block: [${debugTask(1)}]}]`);
      await expect(run(text)).rejects.toMatchObject({ why: "rolling must be an integer of at least 1" });
    },
  );
});

describe("an imported role", () => {
  const files = {
    "roles/r/defaults/main.yml": "x: default",
    "roles/r/handlers/main.yml": `[${debugTask("{{ x }}", "name: h")}]`,
    "roles/outer/tasks/main.yml": "[{import_role: {name: r}}]",
  };
  const imports = "[{import_role: {name: r}}]";
  const uses = `${debugTask("{{ x }}")}, ${notify("h")}`;

  test.each([
    `pre_tasks: ${imports}, tasks: [${uses}]`,
    `roles: [outer], tasks: [${uses}]`,
    `post_tasks: ${imports}, tasks: [${uses}]`,
    `tasks: [${uses}, {block: ${imports}}]`,
    `tasks: [${uses}, {block: [{meta: noop}], rescue: ${imports}}]`,
    `tasks: [${uses}, {block: [{meta: noop}], always: ${imports}}]`,
  ])("gives its defaults and handlers to the whole play: {%s}", async (rest) => {
    expect(debugOutput(await run(play(rest, "a"), { files }))).toBe("adefault adefault");
  });
});

test("handlers at the same line and column of two files are distinct, and a handler's name may contain two variables", async () => {
  const files = {
    "roles/p/handlers/main.yml": `[${debugTask(1, "name: '{{ x }} and {{ y }}'")}]`,
    "roles/q/handlers/main.yml": `[${debugTask(2, "name: h")}]`,
  };
  const text = play(`vars: {x: s, y: t}, roles: [p, q], tasks: [${notify("[s and t, h]")}]`, "a");
  expect(debugOutput(await run(text, { files }))).toBe("a1 a2");
});

test("a handler does not inherit notify from the block that included its role", async () => {
  const files = { "roles/r/handlers/main.yml": `[${debugTask(1, "name: h, changed_when: true")}]` };
  const tasks = `{block: [{include_role: {name: r}}], notify: g}, ${notify("h")}`;
  expect(
    debugOutput(await run(play(`tasks: [${tasks}], handlers: [${debugTask(2, "name: g")}]`, "a"), { files })),
  ).toBe("a1");
});

test.each([
  ["strategy: ansible.builtin.host_pinned", "a1 a2 b1 b2"],
  ["strategy: mitogen_host_pinned", "a1 a2 b1 b2"],
  ["strategy: ansible.legacy.linear", "a1 b1 a2 b2"],
  ["strategy: free", "a1 b1 a2 b2"],
  [`strategy: linear, serial: "{{ omit }}", order: "{{ '' }}"`, "a1 b1 a2 b2"],
  ["strategy: debug", "a1 b1 a2 b2"],
  ["name: by the settings", "a1 a2 b1 b2"],
])(
  "a play's strategy sets the task order: {%s} gives %s (host name, then task number)",
  async (head, order) => {
    const request = { forks: 1, strategy: "host_pinned" };
    expect(
      debugOutput(await run(play(`${head}, tasks: [${debugTask(1)}, ${debugTask(2)}]`), { request })),
    ).toBe(order);
  },
);

test.each([
  ["serial", "x", { action: 'read "serial" of play "p"', state: 'invalid value "x"', fix: "serial: 1" }],
  [
    "order",
    "x",
    { action: 'read "order" of play "p"', why: expect.stringContaining("reverse_sorted or shuffle") },
  ],
  [
    "strategy",
    "x.mitogen_free",
    { state: 'unsupported strategy "x.mitogen_free"', why: "strategy must be linear, free or host_pinned" },
  ],
  ["tags", "[[{}]]", { action: "render tags", why: "tags must be a string or a list of strings" }],
])("an invalid %s from a variable is reported with its location", async (keyword, value, error) => {
  const text = play(`name: p, vars: {v: ${value}}, tasks: [${debugTask(1)}],\n  ${keyword}: "{{ v }}"`);
  await expect(run(text)).rejects.toMatchObject({ code: "bad-argument", span: { line: 2 }, ...error });
});

test.each(["1e1", "0x1", "+1", ""])(
  "rolling %j is rejected as not a number, and the error quotes it",
  async (size) => {
    const text = play(`vars: {n: "${size}"}, tasks: [{block: [${debugTask(1)}],\n  rolling: "{{ n }}"}]`);
    await expect(run(text)).rejects.toMatchObject({
      code: "bad-argument",
      state: `invalid value "${size}"`,
      span: { line: 2 },
    });
  },
);

test("max_fail_percentage applies per batch, and the summary reports the rounded percentage of failed hosts", async () => {
  const text = play(
    "serial: 3, max_fail_percentage: 60, tasks: [{fail: {}, when: inventory_hostname < 'c'}]",
  );
  const ran = await run(text, { inventory: "a\nb\nc\nd\ne\nf\n" });
  const stopped = "Stopped: max_fail_percentage is 60, and 67 % of the hosts failed.";
  expect([eventsOf(ran, "run-end"), ran.summary.failedHosts]).toMatchObject([
    [{ stopped, exitCode: 2 }],
    ["a", "b"],
  ]);
});

test("rolling waves have the given size, and a rescue does not resume the waves after a failed one", async () => {
  const block = `{name: roll, rolling: " 2 ", block: [${debugTask(1)}, {fail: {}, when: inventory_hostname in 'cd'}]}`;
  const ran = await run(play(`tasks: [{block: [${block}], rescue: [${debugTask(2)}]}]`), {
    inventory: "a\nb\nc\nd\ne\n",
  });
  expect([debugOutput(ran), ran.summary.stopped]).toEqual([
    "a1 b1 c1 d1 c2 d2",
    'Stopped: c, d failed during the rolling step "roll".',
  ]);
});

test("end_role and end_host affect only the hosts that run them", async () => {
  const files = { "roles/r/tasks/main.yml": `[{meta: end_role, ${on("a")}}, ${debugTask(1)}]` };
  const tasks = `{meta: end_host, when: inventory_hostname != 'a'}, ${debugTask("{{ play_hosts | join }}")}`;
  expect(
    debugOutput(await run(play(`roles: [r], tasks: [${tasks}]`), { files, inventory: "a\nb\nc\n" })),
  ).toBe("b1 c1 aa");
});

test("a host that failed in an earlier play is in no batch of the next", async () => {
  const ran = await run(
    play(`tasks: [${aFails}]`) + play(`serial: 1, tasks: [${debugTask("{{ ansible_play_hosts | join }}")}]`),
  );
  expect([eventsOf(ran, "play-start").map(({ hosts }) => hosts), debugOutput(ran)]).toEqual([
    [["a", "b"], ["b"]],
    "bb",
  ]);
});

test("an empty hosts value is reported with its location and a fix", async () => {
  await expect(run(play("vars: {h: ''}", "'{{ h }}'"))).rejects.toMatchObject({
    code: "bad-play",
    span: { line: 1 },
    fix: 'specify hosts, groups or "all"; use an empty list to select no hosts',
  });
});
