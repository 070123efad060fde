/** How a task ends on a host: its events and its registered result. */
import { describe, expect, test, vi } from "vitest";
import { defineArgs, text } from "../../../../src/provisioning/module-kit/arguments/arguments.ts";
import { eventsOf, shownMessages, warnings } from "../../../support/run-playbook.ts";
import {
  fakeTableModule,
  runTasks,
  statuses,
  type TableHostsOptions,
  taskResults,
} from "../../../support/table-hosts.ts";

const put = "put: {path: /a}";
const look = "look: {path: /a}";
const fails = "put: {path: /b, plan: {fail: never}}";
const last = async (...call: Parameters<typeof runTasks>) => taskResults(await runTasks(...call)).at(-1);
const breaks = { ok: false, code: 3, stderr: Buffer.from("why\n") };
const two = { inventory: "a\nb\n" };

describe("task events", () => {
  const told = async (task: string, world: TableHostsOptions = {}) => {
    const { events } = await runTasks([task], { ...world, request: { askAhead: false, diff: true } });
    return events.filter(({ type }) => type.startsWith("task-")).map(({ atMs: _at, ...event }) => event);
  };
  const start = {
    type: "task-start",
    id: 1,
    task: "t",
    module: "put",
    handler: false,
    hosts: ["a"],
    place: expect.stringMatching(/play.yml:2$/),
  };
  const timing = { networkMs: 6, hostMs: 8, controllerMs: 6 };
  const ended = { type: "task-host", id: 1, host: "a", status: "changed", elapsedMs: 20, timing };
  const end = { type: "task-end", id: 1, elapsedMs: 20 };
  const task = "name: t, put: {path: /a, result: {msg: done}}";

  test("report the operations that ran on the host, the written files, diffs and timing", async () => {
    const diff = [{ before_header: "/a", after_header: "/a", before: "", after: "new" }];
    expect(await told(task)).toEqual([
      start,
      { type: "task-progress", id: 1, host: "a", what: "write /a" },
      {
        ...ended,
        steps: ["write /a"],
        writes: ["/a"],
        diffs: [{ path: "/a", before: "", after: "new" }],
        message: "done",
        result: { changed: true, failed: false, msg: "done", diff },
      },
      end,
    ]);
  });

  test.each(["true", '"{{ 1 == 1 }}"'])(
    "under no_log: %s, events report only whether the task changed something",
    async (noLog) => {
      const result = { censored: "hidden by no_log", changed: true };
      expect(await told(`${task}, no_log: ${noLog}`)).toEqual([
        start,
        { ...ended, steps: [], diffs: [], result },
        end,
      ]);
    },
  );

  test.each(["true", '"{{ nothing }}"'])(
    "under no_log: %s, events report a failure but not its reason",
    async (noLog) => {
      const { result, failure } = (await last([`${fails}, no_log: ${noLog}`])) ?? {};
      expect(result).toEqual({ censored: "hidden by no_log", changed: false, failed: true });
      expect(failure?.message).toBe("failed; the reason is hidden by no_log");
    },
  );

  test("under no_log, events hide the loop item and explain how to see the error", async () => {
    const [item] = taskResults(await runTasks([`${fails}, loop: [1], no_log: true`]));
    expect([item?.item, item?.failure?.fix]).toEqual([
      "(hidden)",
      "to see the error, temporarily set no_log: false on the task",
    ]);
  });

  test("report each operation of a loop under its item, and not again in the task's summary", async () => {
    const ran = await runTasks(['put: {path: "/{{ item }}"}, loop: [a, b]']);
    expect(taskResults(ran).map(({ item, steps }) => [item, steps])).toEqual([
      ["a", ["write /a"]],
      ["b", ["write /b"]],
      [undefined, []],
    ]);
  });

  test("report each loop item's own status and the paths that it wrote, but no elapsed time", async () => {
    const ran = await runTasks([`${put}, loop: [1], failed_when: true, ignore_errors: true`, look]);
    expect(taskResults(ran).map(({ status, writes, elapsedMs }) => [status, writes, elapsedMs])).toEqual([
      ["ignored", ["/a"], 0],
      ["ignored", undefined, expect.any(Number)],
      ["ok", undefined, expect.any(Number)],
    ]);
    expect(ran.summary.recap).toMatchObject([{ ok: 2, changed: 1, ignored: 1, failed: 0 }]);
  });

  test("report the role, whether the task is a handler, and its hosts", async () => {
    const files = { "roles/r/tasks/main.yml": "[{block: [{act: , notify: h}], rescue: [{debug: }]}]" };
    const once = 'debug: , run_once: "{{ once }}", throttle: "{{ most }}", vars: {once: true, most: 1}';
    const ran = await runTasks([once], { ...two, files }, "roles: [r], handlers: [{name: h, debug: }]");
    expect(eventsOf(ran, "task-start").map(({ role, handler, hosts }) => [role, handler, hosts])).toEqual([
      ["r", false, ["a", "b"]],
      [undefined, false, ["a"]],
      [undefined, true, ["a", "b"]],
    ]);
  });

  test("include module and argument warnings with the task's line, and the result lists both", async () => {
    const args = defineArgs({ path: text("", { aliases: ["dest"] }) }) as never;
    const modules = { odd: fakeTableModule({ args, result: () => ({ warnings: ["own"] }) }) };
    const ran = await runTasks(["odd: {path: /a, dest: /a}, register: r, delegate_to: b"], { modules });
    const place = expect.stringMatching(/play.yml:2$/);
    const doubt = expect.stringContaining("is ignored");
    expect(eventsOf(ran, "warning")).toMatchObject([
      { message: doubt, place },
      { message: "own", place },
    ]);
    expect(taskResults(ran)[0]?.result["warnings"]).toEqual(["own", doubt]);
  });

  test("include a failure's suggested fix, and the module's message about work skipped in check mode", async () => {
    const modules = { probed: fakeTableModule({ leftOut: () => ({ msg: "left out" }) }) };
    const tasks = ["probed: {run: [x]}, check_mode: true", "put: {plan: {fail: never, fix: try y}}"];
    expect(taskResults(await runTasks(tasks, { modules }))).toMatchObject([
      { steps: ["x"], message: "left out" },
      { failure: { message: "never", fix: "try y" } },
    ]);
  });

  test("a third-party module's events report the module's run and its diffs, but not its upload", async () => {
    const steps =
      "[{do: write, why: bring, path: /m, from: {}}, {do: run, why: call, argv: [], providesOutput: true}]";
    const result =
      '{failed: true, msg: " why ", stderr: "", module_stderr: x, diff: {before_header: /h, before: "1", after: "2"}}';
    const ended = await last([`theirs: {plan: {steps: ${steps}}, result: ${result}}, diff: true`]);
    expect([ended?.steps, ended?.writes, ended?.diffs, ended?.failure]).toEqual([
      ["call"],
      undefined,
      [{ path: "/h", before: "1", after: "2" }],
      { message: "why", stderr: "x" },
    ]);
  });

  test("have durations that add up to the host's elapsed time in the recap", async () => {
    const { summary } = await runTasks([put, "act: "], { request: { askAhead: false } });
    expect(summary.recap).toMatchObject([{ ok: 2, changed: 2, elapsedMs: 30 }]);
  });

  test.each([
    ["meta: noop", [], []],
    ["meta: noop, loop: [1]", [], []],
    ["meta: noop, when: nothing", ["task-start", "task-host", "task-end"], [{ ok: 0, failed: 1 }]],
  ])(
    "a meta task emits task events only if it fails (task: {%s}, event types: %j)",
    async (meta, types, recap) => {
      expect((await told(meta)).map(({ type }) => type)).toEqual(types);
      expect((await runTasks([meta])).summary.recap).toMatchObject(recap);
    },
  );

  test.each([
    ["[1, null, {a: 1}, {name: n}]", "", ["1", "null", '{"a":1}', "n"]],
    [
      "[{key: k, name: n}, {path: p, key: k}, {dest: d, path: p}, {src: s, dest: d}, {name: 1, src: s}]",
      "",
      [..."nkpds"],
    ],
    [`[{a: ${"x".repeat(70)}}]`, "", [`{"a":"${"x".repeat(54)}`]],
    ["[x]", 'register: r, loop_control: {label: "{{ r.msg }}"}', ["Hello world!"]],
    ["[x]", 'register: r, when: false, loop_control: {label: "{{ r is defined }}"}', ["false"]],
  ])(
    "each loop item gets a readable label (items: %s, keywords: %j, labels: %j)",
    async (items, keywords, labels) => {
      const ran = await runTasks([`debug: , loop: ${items}, ${keywords}`]);
      expect(taskResults(ran).flatMap(({ item }) => item ?? [])).toEqual(labels);
    },
  );

  test.each([
    ["put: {result: {warnings: [old], deprecations: [{msg: gone}]}}", ["old", "deprecated: gone"]],
    ["look: {result: {warnings: [none found]}}", []],
    [
      "put: {result: {ansible_facts: {ansible_user: x, y: 1}}}",
      ["the fact ansible_user is not set as a variable: hosts are not allowed to override it"],
    ],
    [
      `${fails}, ignore_errors: "{{ nothing }}"`,
      [expect.stringMatching(/^the failure is not ignored, because ignore_errors/)],
    ],
    ["put: {plan: {steps: []}}, notify: handlr", [expect.stringMatching(/"handlr".* \(write "handler"\)$/)]],
    [
      "put: {plan: {steps: []}}, notify: zzzzzzz",
      [expect.stringMatching(/"zzzzzzz".*listens to this topic$/)],
    ],
    ["debug: , notify: none", []],
    ["debug: , run_once: true", []],
    ["pause: , register: r", ['cannot show the prompt "Press Enter" without a terminal: continuing']],
  ])("the task {%s} emits the warnings %j", async (warning, messages) => {
    expect(warnings(await runTasks([warning], {}, "handlers: [{name: handler, debug: }]"))).toEqual(messages);
  });

  test.each([
    [{}, "failed"],
    [{ isConfirmed: true }, "ok ok"],
    [{ check: true }, "ok ok"],
  ])(
    "without a terminal and with %j, a pause for confirmation and the next task are: %s",
    async (request, expected) => {
      expect(statuses(await runTasks(["pause: {prompt: Drop it}", "debug: "], { request }))).toBe(expected);
    },
  );

  test("a condition that compares an uncalled method fails", async () => {
    const ran = await runTasks(["debug: , when: text.find != -1"], {}, "vars: {text: abc}");
    expect(JSON.stringify(ran.events)).toContain("compares a method, so it would always be true");
    expect(statuses(ran)).toBe("failed");
  });

  test("vars_prompt without a terminal or a default stops the run, also if it is not private", async () => {
    const run = runTasks(["debug: "], {}, "vars_prompt: [{name: release, private: false}]");
    await expect(run).rejects.toMatchObject({ code: "no-terminal", fix: "-e release=…" });
  });

  test("run_once under the free strategy stops the run before any host runs the task", async () => {
    const events: string[] = [];
    const world = { ...two, onEvent: ({ type }: { type: string }) => void events.push(type) };
    await expect(runTasks(["act: , run_once: true"], world, "strategy: free")).rejects.toMatchObject({
      state: "with the free strategy, every host would run it",
    });
    expect(events).not.toContain("task-host");
  });

  test.each([
    ["", undefined],
    ["register: r", ['argument "path" is ignored because it is also given as "dest"']],
  ])(
    "an argument warning is always reported, and is in the result only with register (keywords: %j, result's warnings: %j)",
    async (keywords, registered) => {
      const ran = await runTasks([`stat: {path: /a, dest: /b}, ${keywords}`]);
      expect([warnings(ran).length, taskResults(ran)[0]?.result["warnings"]]).toEqual([1, registered]);
    },
  );
});

describe("the registered result", () => {
  const ok = { changed: false, failed: false };
  const failed = { changed: false, failed: true };
  const changed = { changed: true, failed: false };
  const diff = { before_header: "/a", after_header: "/a", before: "", after: "new" };
  const output = { rc: 3, stdout: "", stdout_lines: [], stderr: "why", stderr_lines: ["why"] };
  const broken = { ...failed, ...output, msg: "Cannot x: why" };
  const modules = {
    one: fakeTableModule({ hasOneDiff: true }),
    probed: fakeTableModule({ alwaysActs: true, leftOut: ({ result }) => result ?? {} }),
    unchecked: fakeTableModule({ leftOut: () => ({ skipped: true }) }),
  };
  const inVain = 'the condition "false" was still false after 2 attempts';
  const any = expect.any(String);

  test.each<[string, string, object]>([
    [put, "changed", changed],
    [`${put}, register: r`, "changed", { ...changed, now: "new" }],
    [`${put}, diff: true`, "changed", { ...changed, diff: [diff] }],
    ["one: {path: /a}, diff: true", "changed", { ...changed, diff }],
    ["put: {path: /a, result: {diff: own}}, diff: true", "changed", { ...changed, diff: "own" }],
    ["put: {plan: {diffs: [{path: /a, secret: true}]}}, diff: true", "changed", changed],
    ["put: {plan: {unchanged: true}}", "ok", ok],
    ["look: {plan: {steps: [{do: run, why: y, argv: []}]}}", "ok", ok],
    ["look: {result: {changed: true}}", "changed", changed],
    ["put: {plan: {skip: needless}}", "skipped", { ...ok, skipped: true, msg: "needless" }],
    [
      `${put}, when: false`,
      "skipped",
      { changed: false, skipped: true, skip_reason: "Conditional result was False", false_condition: false },
    ],
    [
      "debug: {verbosity: 1}",
      "skipped",
      { ...ok, skipped: true, skipped_reason: "Verbosity threshold not met." },
    ],
    ["put: {plan: {fail: never, registers: {status: 7}}}", "failed", { ...failed, msg: "never", status: 7 }],
    ["put: {run: [x]}", "failed", broken],
    ["put: {run: [y, x]}", "failed", { ...broken, changed: true }],
    ["act: {run: [x]}", "failed", { ...broken, changed: true }],
    [
      "put: {run: [x], step: {secret: true}}",
      "failed",
      { ...failed, rc: 3, msg: "Cannot x: its output is hidden" },
    ],
    [
      'put: {path: "{{ nothing }}"}',
      "failed",
      { ...failed, msg: expect.stringContaining("'nothing' is undefined") },
    ],
    [
      `debug: {msg: "{{ {'a': 1}[0] }}"}`,
      "failed",
      { ...failed, msg: expect.stringContaining("dict object") },
    ],
    ["theirs: {result: {failed: true, msg: mine}}", "failed", { ...failed, msg: "mine" }],
    ["theirs: ", "ok", ok],
    ["probed: {result: {skipped: true}}, check_mode: true", "skipped", { ...ok, skipped: true }],
    ["probed: {result: {msg: m}}, check_mode: true", "would-change", { ...changed, msg: "m" }],
    ["probed: {result: {msg: m}}", "changed", { ...changed, msg: "m" }],
    ["probed: {plan: {steps: []}}, check_mode: true", "ok", ok],
    ["unchecked: {plan: {steps: []}}, check_mode: true", "skipped", { ...ok, skipped: true }],
    [`${put}, failed_when: false`, "changed", { ...changed, failed_when_result: false }],
    [`${put}, failed_when: nothing`, "failed", { changed: true, failed: true, failed_when_result: any }],
    [
      `${put}, changed_when: 1 == 2, failed_when: nothing`,
      "failed",
      { ...failed, failed_when_result: expect.stringMatching(/^The conditional check 'nothing' failed/) },
    ],
    [
      "act: , register: r, changed_when: 1 == 2, failed_when: r.changed",
      "ok",
      { ...ok, failed_when_result: false },
    ],
    ["act: , changed_when: 1 == 2", "ok", ok],
    ["group_by: {key: g}", "changed", { ...changed, add_group: "g", parent_groups: ["all"] }],
    ["put: {plan: {steps: []}}, diff: true", "ok", ok],
    ["put: {run: [x], plan: {unchanged: true}}", "failed", broken],
    ["put: {run: [y, x], plan: {unchanged: true}}", "failed", broken],
    [`${put}, changed_when: nothing`, "failed", { changed: true, failed: true, changed_when_result: any }],
    ["put: {plan: {skip: s}}, failed_when: true", "skipped", { ...ok, skipped: true, msg: "s" }],
    [`${look}, until: false, retries: 0`, "ok", ok],
    [`${look}, until: false, retries: 1`, "failed", { ...failed, attempts: 1, msg: inVain }],
    [
      `${look}, until: false, retries: 1, failed_when: false`,
      "ok",
      { ...failed, attempts: 1, msg: inVain, failed_when_result: false },
    ],
    [
      `${look}, retries: 5, register: r, failed_when: r.attempts < 2`,
      "ok",
      { ...ok, attempts: 2, failed_when_result: false },
    ],
    [
      `${look}, loop: [1], loop_control: {label: "{{ nothing }}"}`,
      "failed",
      {
        ...failed,
        skipped: false,
        msg: "One or more items failed",
        results: [
          {
            ...failed,
            item: 1,
            ansible_loop_var: "item",
            msg: expect.stringMatching(/^Failed to template loop_control.label/),
          },
        ],
      },
    ],
    [
      `${look}, loop: [1]`,
      "ok",
      {
        changed: false,
        skipped: false,
        msg: "All items completed",
        results: [{ ...ok, item: 1, ansible_loop_var: "item" }],
      },
    ],
    [
      `${look}, loop: "{{ nothing }}", when: false`,
      "skipped",
      { changed: false, skipped: true, skip_reason: any },
    ],
    [`${look}, delegate_to: down`, "unreachable", { changed: false, unreachable: true, msg: any }],
  ])(
    "a task registers the result fields that belong to its outcome (task: {%s}, status: %s)",
    async (task, status, result) => {
      const ended = await last([task], { modules, fares: { x: breaks }, isDown: (host) => host === "down" });
      expect([ended?.status, ended?.result]).toEqual([status, result]);
    },
  );

  test.each([
    ["put: , loop: [1], register: r", true],
    ["put: , loop: [1]", false],
    ["put: , register: r", false],
    ["put: {plan: {skip: s}}, loop: [1], register: r", false],
  ])(
    "only the registered result of a loop item that ran includes the invocation (task: {%s}, included: %s)",
    async (task, tells) => {
      expect("invocation" in (taskResults(await runTasks([task]))[0]?.result ?? {})).toBe(tells);
    },
  );

  test("a loop item's result has its own loop variables, and not the previous item's result", async () => {
    const ended = await last(["debug: {msg: m}, loop: [x, y], register: r, loop_control: {index_var: i}"]);
    const names = { ansible_loop_var: "item", ansible_index_var: "i" };
    expect(ended?.result["results"]).toEqual(
      [..."xy"].map((item, i) => ({ ...ok, ...names, msg: "m", item, i })),
    );
  });

  test.each<[string, string | undefined, string | undefined]>([
    ["put: {result: {msg: ''}}", undefined, undefined],
    ["put: {result: {msg: [1]}}", undefined, undefined],
    ["put: {result: {msg: m}, plan: {fail: never}}", undefined, "never"],
    ["assert: {that: true, success_msg: good}", "good", undefined],
    ["assert: {that: 1 == 2}", undefined, "Assertion failed: 1 == 2"],
    ["theirs: {result: {failed: true, msg: null}}", undefined, "the module failed without an error message"],
    [`${put}, when: false`, "Conditional result was False", undefined],
    [`${look}, until: false, retries: 1`, undefined, inVain],
    [`${look}, until: false, retries: 1, failed_when: false`, inVain, undefined],
    [`${put}, failed_when: nothing`, undefined, expect.stringContaining("nothing")],
    [
      `${put}, loop: [1], loop_control: {label: "{{ nothing }}"}`,
      undefined,
      expect.stringContaining("nothing"),
    ],
    ["fail: {msg: bad}", undefined, "bad"],
    [`${fails}, failed_when: false`, undefined, undefined],
    [`${put}, failed_when: [true, 1 == 1]`, undefined, "failed_when: true and 1 == 1"],
    [`${fails}, loop: [1], loop_control: {label: "{{ nothing }}"}`, undefined, "never"],
  ])("the task {%s} reports the message %j and the failure message %j", async (task, message, failure) => {
    const ended = await last([task]);
    expect([ended?.message, ended?.failure?.message]).toEqual([message, failure]);
  });
});

describe("task sequences", () => {
  const down = { isDown: (host: string) => host === "down" };
  const byItem = 'put: {plan: {fail: never}}, loop: [1, 2], ignore_errors: "{{ item';
  const delegates = `${look}, loop: [down, a], delegate_to: "{{ item }}"`;
  const missing = "copy: {src: none, dest: /x}";

  test.each<[string[], string, TableHostsOptions?]>([
    [[fails, put], "failed"],
    [[`${fails}, ignore_errors: true`, put], "ignored changed"],
    [[`${fails}, ignore_errors: "{{ nothing }}"`, put], "failed"],
    [[`${byItem} > 0 }}"`], "ignored ignored ignored"],
    [[`${byItem} == 1 }}"`], "ignored failed failed"],
    [[`block: [{${fails}}], rescue: [{${put}}]`], "rescued changed"],
    [[`${look}, ignore_errors: true`, "debug: "], "unreachable", { ...down, inventory: "down\n" }],
    [[`${look}, ignore_unreachable: true`, "debug: "], "ignored ok", { ...down, inventory: "down\n" }],
    [[`${look}, loop: [1, 2]`], "unreachable unreachable", { ...down, inventory: "down\n" }],
    [[`${look}, until: false`], "unreachable", { ...down, inventory: "down\n" }],
    [[delegates], "unreachable ok unreachable", down],
    [
      [`${look}, loop: [1, 2], delegate_to: down, ignore_unreachable: "{{ item == 2 }}"`],
      "unreachable unreachable ignored",
      down,
    ],
    [[`${fails}, run_once: true`, put], "failed", two],
    [[`block: [{${fails}, run_once: true}, {act: }], rescue: [{debug: }]`], "rescued ok ok", two],
    [[`${fails}, when: "inventory_hostname == 'a'", throttle: 1`, "debug: "], "failed skipped ok", two],
    [["set_fact: {r: 1}", "debug: , register: r", "debug: , when: r != 1"], "ok ok ok"],
    [[`assert: , args: "{{ {'that': 'inventory_hostname == x'} }}", vars: {x: a}`], "ok"],
    [
      ["include_tasks: once.yml, when: inventory_hostname == 'a'", "fail: , when: r is not defined"],
      "ok skipped skipped",
      { ...two, files: { "once.yml": "[{debug: , run_once: true, register: r}]" } },
    ],
    [[`${fails}, run_once: true, ignore_errors: true`, "debug: "], "ignored ok ok", two],
    [["meta: end_batch, when: inventory_hostname == 'b'", "debug: "], "ok ok", two],
    [
      ['fail: , loop: [1, 2], failed_when: item == 1, ignore_errors: "{{ item == 1 }}"'],
      "ignored ok ignored",
    ],
    [[`${put}, check_mode: "{{ true }}", delegate_to: b`, look], "would-change ok"],
    [["debug: , loop: [1, 2, 3], loop_control: {break_when: [item > 0, item == 2]}"], "ok ok ok"],
    [["meta: end_host, loop: [1]", "debug: "], ""],
    [
      ["put: {result: {ansible_facts: {x: 1}}}", "meta: clear_facts", "debug: , when: x is defined"],
      "changed skipped",
    ],
    [
      [
        "set_fact: {x: 1, cacheable: true}",
        "set_fact: {x: 2, cacheable: true}",
        "assert: {that: ansible_facts.x == 2}",
      ],
      "ok ok ok",
    ],
    [
      [
        "set_fact: {x: 1, cacheable: true}",
        "put: {result: {ansible_facts: {x: 2}}}",
        "assert: {that: [ansible_facts.x == 2, ansible_x is undefined]}",
      ],
      "ok changed ok",
    ],
    [["debug: , loop: []"], "skipped"],
    [["add_host: {name: c}"], "changed", two],
    [["add_host: {name: a}"], "ok"],
    [
      ["add_host: {name: a, x: 1}", "add_host: {name: a, x: 1}", "add_host: {name: a, x: 2}"],
      "changed ok changed",
    ],
    [["add_host: {name: a, groups: g}", "add_host: {name: a, groups: [g, h]}"], "changed changed"],
    [["group_by: {key: g}", "group_by: {key: g}"], "changed ok"],
    [["add_host: {name: c}, changed_when: false"], "ok"],
    [[`${look}, loop: [1, 2, 3], register: r, when: r is not defined`], "ok skipped skipped ok"],
    [[`${look}, loop: [1, 2], register: r, when: "item == 2 and r is not defined"`], "skipped ok ok"],
    [['debug: {msg: "{{ nothing }}"}, loop: [1, 2]'], "failed"],
    [[`${put}, loop: [1, 2], check_mode: true`], "would-change would-change would-change"],
    [[`act: , loop: [true, false], check_mode: "{{ item }}"`], "would-change changed changed"],
    [["act: , loop: [1, 2], when: item == 1"], "changed skipped changed"],
    [
      [`${look}, loop: [1, 2], when: item == 1, check_mode: true, changed_when: true`],
      "would-change skipped would-change",
    ],
    [
      ["set_fact: {x: 1}, failed_when: true, ignore_errors: true", "debug: , when: x is defined"],
      "ignored skipped",
    ],
    [["put: {result: {ansible_facts: {x: 1}}}, failed_when: x != 1"], "changed"],
    [
      [
        "put: {result: {ansible_facts: {x: 1}}, plan: {fail: f}}, ignore_errors: true",
        "debug: , when: x is defined",
      ],
      "ignored skipped",
    ],
    [
      ["put: {result: {ansible_facts: {x: 1}}, plan: {skip: s}}", "debug: , when: x is defined"],
      "skipped skipped",
    ],
    [[`${missing}, failed_when: false`], "ok"],
    [
      [`${missing}, until: true, register: r, ignore_errors: true`, "debug: , when: r.attempts == 1"],
      "ignored ok",
    ],
    [
      [`${missing}, retries: 1, register: r, ignore_errors: true`, "debug: , when: r.attempts is defined"],
      "ignored skipped",
    ],
    [[`file: {path: /a, state: "{{ 'odd' }}"}, failed_when: false`], "ok"],
    [['debug: {msg: "{{ nothing }}"}, failed_when: false'], "failed"],
  ])(
    "keywords such as ignore_errors, failed_when and rescue decide each task's status (tasks: %j, statuses: %s)",
    async (tasks, ended, world = {}) => {
      expect(statuses(await runTasks(tasks, world))).toBe(ended);
    },
  );

  test.each([
    [fails, 2, ["a"]],
    [`${look}, delegate_to: down`, 4, ["a"]],
    [`block: [{${fails}}], rescue: [{debug: }]`, 0, []],
  ])("after the task {%s}, the run exits with code %d", async (task, exitCode, failedHosts) => {
    expect((await runTasks([task], down)).summary).toMatchObject({ exitCode, failedHosts });
  });

  test.each([
    [`${put}, notify: h1`, ["h1"]],
    [`block: [{${put}}], notify: h1`, ["h1"]],
    [`${look}, notify: h1`, []],
    ["act: {run: [x]}, notify: h1, ignore_errors: true", []],
    ['act: , loop: [1, 2], when: item == 2, notify: "h{{ item }}"', ["h2"]],
    ['act: , loop: [1, 2], changed_when: item == 3, notify: "h{{ item }}"', []],
  ])("the task {%s} notifies the handlers %j", async (task, names) => {
    const handlers = "handlers: [{name: h1, debug: {msg: h1}}, {name: h2, debug: {msg: h2}}]";
    expect(shownMessages(await runTasks([task], { fares: { x: breaks } }, handlers))).toEqual(
      names.map((name) => `a: ${name}`),
    );
  });

  test.each([
    ["act: , changed_when: 1 == 2", true],
    ["act: {run: [x]}, ignore_errors: true", true],
    ["act: {run: [x]}", false],
  ])(
    "a handler's marker file is removed if the task changes nothing or its failure is ignored (task: {%s}, removed: %s)",
    async (task, isRemoved) => {
      const { scripts } = await runTasks(
        [`${task}, notify: h`],
        { fares: { x: breaks } },
        "handlers: [{name: h, debug: }]",
      );
      expect(scripts.some((script) => script.includes("\nrm -f -- "))).toBe(isRemoved);
    },
  );

  test.each([
    [put, "ask /a,write /a,ask /a"],
    ['put: {path: "/{{ inventory_hostname }}", dest: /x}', "ask /a,ask /b,write /a,write /b"],
    ['put: {dest: "/{{ inventory_hostname }}", asks: [/a]}', "ask /a,ask /a,true,true"],
    ["put: {asks: [/a]}", "ask /a,true,ask /a,true"],
    [look, "ask /a,ask /a"],
    ["act: {path: /a}", "ask /a,ask /a,write /a,write /a"],
  ])(
    "hosts that delegate to one machine run one at a time only if they may change the same file (task: {%s}, round trips: %s)",
    async (task, trips) => {
      const ran = await runTasks([`${task}, delegate_to: c`], two);
      expect([ran.trips.join(), ...taskResults(ran).map(({ delegatedTo }) => delegatedTo)]).toEqual([
        trips,
        "c",
        "c",
      ]);
    },
  );
});

test.each([
  ["a", 1],
  ["b", 0],
])(
  "only the first host's condition decides whether refresh_inventory runs (true on host %s: %d reloads)",
  async (host, times) => {
    const reloadInventory = vi.fn(async () => undefined as never);
    await runTasks([`meta: refresh_inventory, when: inventory_hostname == '${host}'`], {
      ...two,
      request: { reloadInventory },
    });
    expect(reloadInventory).toHaveBeenCalledTimes(times);
  },
);
