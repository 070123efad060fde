/** What goes into each message to a host: queries for later tasks, steps of later loop items, and handler markers. */
import { describe, expect, test, vi } from "vitest";
import { limits as usual } from "../../../src/provisioning/engine/api/run-limits.ts";
import { failures, shownMessages } from "../../support/run-playbook.ts";
import {
  type FakeModuleArgs,
  fakeTableModule,
  runTasks,
  statuses,
  type TableHostsOptions,
  taskResults,
} from "../../support/table-hosts.ts";

const queryTask = (path: string | number): string => `look: {path: "/${path}"}`;
const loopOver = (items: readonly unknown[], module = "put"): string =>
  `${module}: , args: "{{ item }}", loop: ${JSON.stringify(items)}`;
const at = (...names: readonly (string | number)[]): FakeModuleArgs[] =>
  names.map((name) => ({ path: `/${name}` }));
const oneByOne = { request: { askAhead: false } };

describe("reading host state for later tasks in a play's first round trip:", () => {
  const acts = "the task always runs, so later tasks must query the host after it";
  const notYet = '"r" is not known until the task runs';
  const names = "the variables that the task sets are not known until it runs";
  const brings = "the included tasks are not known until the include runs";
  const usesR = queryTask("{{ r | length }}");
  const modules = {
    home: fakeTableModule({ ask: (_args, { facts }) => [{ of: "path", path: facts.base.home, want: [] }] }),
    first: fakeTableModule({
      ask: (_args, { round, elapsedMs }) => [{ of: "path", path: `/${round}-${elapsedMs}`, want: [] }],
    }),
  };

  test.each<[string[], string, ...string[]]>([
    [[queryTask("b")], "/b /z"],
    [[queryTask("a")], "/z"],
    [[`${queryTask("a")}, become: true, become_user: ann`], "/a(ann) /z"],
    [[loopOver(at("b", "c"), "look")], "/b /c /z"],
    [[`${loopOver(at("b", "c"), "look")}, when: "item.path != '/b'"`], "/c /z"],
    [[`${queryTask("b")}, when: false`], "/z"],
    [[`${queryTask("b")}, tags: never`], "/z"],
    [[`${queryTask("b")}, until: true`], "/z"],
    [[`${queryTask("b")}, async: 5`], "/z"],
    [[`${queryTask("b")}, delegate_to: a`], "/z"],
    [[`${loopOver(at("b"), "look")}, run_once: true`], "/z"],
    [[`${queryTask("b")}, timeout: 19`], "/z"],
    [[`${queryTask("b")}, timeout: 20`], "/b /z"],
    [["far: {path: /b}"], "/z"],
    [["look: {asks: [{of: script, sh: x, args: [], atItsTurn: true}]}"], "/z"],
    [["home: "], "/z"],
    [[queryTask("{{ nothing }}")], "/z"],
    [[`${queryTask("b")}, when: nothing`], "/z"],
    [
      [queryTask("{{ 'a' | password_hash('md5', 's') }}")],
      "/z",
      '"password_hash" is not known until the task runs',
    ],
    [[queryTask("{{ ([1] * 20001) | length }}")], "/z", '"length" is not known until the task runs'],
    [[queryTask("{{ ([1] * 20000) | length }}")], "/20000 /z"],
    [[queryTask("{{ ('a' * 1048577) | length }}")], "/z", '"length" is not known until the task runs'],
    [["act: "], "", acts],
    [["act: , until: true"], "", acts],
    [["act: , loop: [1, 2]"], "", acts],
    [["act: , loop: [1], run_once: true, when: false"], "", acts],
    [["act: , when: false"], "/z"],
    [["act: , loop: [1], when: item == 2"], "/z"],
    [["act: {path: /b}"], "/b /z"],
    [["theirs: {path: /b}"], "/b", acts],
    [[`${queryTask("a")}, register: r`, usesR], "/z", notYet],
    [[`${queryTask("a")}, register: r, when: false`, usesR], "/z", notYet],
    [[`${queryTask("a")}, register: r, until: true`, usesR], "/z", notYet],
    [["debug: , register: r", "act: , when: r.changed"], "/z", notYet],
    [["debug: , register: r", "act: {result: '{{ r }}'}"], "", notYet, acts],
    [["set_fact: {r: x}", usesR], "/z", notYet],
    [[`set_fact: {"{{ 'r' }}": x, s: y}`], "", names],
    [[`set_fact: , args: "{{ {'r': 1} }}"`], "", names],
    [["first: "], "/0-0 /z"],
    [["fail: , ignore_errors: true"], "/z"],
    [[`${loopOver(at("b"), "look")}, when: nothing`], "/z"],
    [["assert: {that: true}"], "/z"],
    [["group_by: {key: g}"], "", 'later tasks must wait for "group_by"'],
    [["meta: noop"], "/z"],
    [["meta: flush_handlers"], "/z"],
    [["meta: clear_facts"], "", 'later tasks must wait for "meta: clear_facts"'],
    [["include_tasks: none.yml"], "", brings],
    [["include_tasks: none.yml, when: false"], "/z"],
    [["include_tasks: none.yml, when: false, loop: [1]"], "", brings],
    [["include_tasks: none.yml, when: nothing"], ""],
  ])(
    "the read-ahead passes a task only if its effect is predictable (tasks between the reads of /a and /z: %j; read besides /a: %j)",
    async (tasks, paths, ...reasons) => {
      const world = { modules, files: { "none.yml": "[]" } };
      const { trips, events } = await runTasks([queryTask("a"), ...tasks, queryTask("z")], world);
      expect([
        trips[0],
        ...events.flatMap((event) => (event.type === "barrier" ? [event.reason] : [])),
      ]).toEqual([`ahead /a ${paths}`.trim(), ...reasons]);
    },
  );
});

describe("the reads of host state by a module whose reads are expensive (rule: dear once)", () => {
  const many = Array.from({ length: 60 }, (_, index) => index);
  const rightBut = (...wrong: number[]) =>
    Object.fromEntries(many.filter((n) => !wrong.includes(n)).map((n) => [`/${n}`, "new"]));
  const modules = { dear: fakeTableModule({ hasExpensiveQueries: true }) };
  // With `retries`, items are not batched, just as database items never are.
  const loop = [`${loopOver(at(...many), "dear")}, retries: 1`];
  const tasks = many.map((n) => `dear: {path: /${n}}`);

  test.each<[string, string[], Record<string, string>, queries: number, messages: number]>([
    ["items that all change", loop, {}, 119, 61],
    ["tasks that all change", tasks, {}, 119, 61],
    ["items where every third one changes", loop, rightBut(...many.filter((n) => n % 3 === 0)), 138, 41],
    ["items where only the first changes", loop, rightBut(0), 119, 7],
    ["items that need no change", loop, rightBut(), 60, 1],
  ])(
    "grow only linearly in number with the number of changes (case: 60 %s)",
    async (_name, written, paths, queries, messages) => {
      const { trips } = await runTasks(written, { modules, paths });
      const asked = trips.join(" ").replaceAll("write /", "").match(/\//g);
      expect([asked?.length, trips.length]).toEqual([queries, messages]);
    },
  );

  test("are not repeated after each change by an earlier task", async () => {
    const changes = many.slice(0, 20).map((n) => `put: {path: /${n}}`);
    const { trips } = await runTasks([...changes, "dear: {path: /z}"], { modules, paths: { "/z": "new" } });
    expect([trips.filter((trip) => trip.includes("/z")).length, trips.length]).toEqual([3, 21]);
  });
});

describe("round trips to a host during a play", () => {
  const five = [1, 2, 3, 4, 5];
  const notifies = "put: {path: /a}, notify: h";
  const http = (...methods: string[]) =>
    `far: {asks: ${JSON.stringify(methods.map((method) => ({ of: "http", request: { method } })))}}`;

  test.each<[string, string[], TableHostsOptions, string[]]>([
    ["none are sent if the host needs no change", five.map(queryTask), {}, ["ahead /1 /2 /3 /4 /5"]],
    [
      "each task sends its own queries if prefetching is off",
      [queryTask(1), queryTask(2)],
      oneByOne,
      ["ask /1", "ask /2"],
    ],
    [
      "prefetching stops at the task limit",
      five.map(queryTask),
      { limits: { maxPrefetchTasks: 3 } },
      ["ahead /1 /2 /3", "ask /4 | ahead /5"],
    ],
    [
      "prefetching stops at the query limit",
      five.map(queryTask),
      { limits: { maxPrefetchQueries: 2 } },
      ["ahead /1 /2", "ask /3 | ahead /4 /5"],
    ],
    [
      "prefetching stops at the item limit and does not pass an unfinished loop",
      [loopOver(at(...five, 6), "look"), queryTask("z")],
      { limits: { aheadLoopItems: 2 } },
      ["ahead /1 /2", "ask /3 | ahead /4 /5", "ask /6 | ahead /z"],
    ],
    [
      "a message with steps prefetches fewer tasks and repeats earlier queries",
      ["put: {path: /a}", ...five.map(queryTask)],
      { limits: { aheadTasksWhileChanging: 1 } },
      ["ahead /a /1 /2 /3 /4 /5", "write /a | ahead /1", "ask /2 | ahead /3 /4 /5"],
    ],
    [
      "prefetching covers as many items as fit in a bulk",
      [loopOver(at(...five, 6))],
      { limits: { aheadTasksWhileChanging: 1, bulkItems: 2 } },
      [
        "ahead /1 /2 /3 /4 /5 /6",
        "write /1 + /2 by file + /3 by file | ahead /4 /5",
        "write /4 + /5 by file | ahead /6",
        "write /6",
      ],
    ],
    [
      "few tasks are prefetched after a bulk",
      [loopOver(at("a", "b")), queryTask(1), queryTask(2)],
      { limits: { aheadTasksWhileChanging: 1 } },
      ["ahead /a /b /1 /2", "write /a + /b by file | ahead /1", "ask /2"],
    ],
    [
      "few items are prefetched if they cannot be batched",
      [`${loopOver(at(1, 2, 3))}, retries: 1`],
      { limits: { aheadTasksWhileChanging: 1 } },
      ["ahead /1 /2 /3", "write /1 | ahead /2", "write /2 | ahead /3", "write /3"],
    ],
    [
      "queries about external state are sent at the task's turn, but cached ones are not",
      ["far: {path: /1}", queryTask(1)],
      {},
      ["ahead /1", "ask /1"],
    ],
    [
      "all of a task's queries are sent if one has no cached result",
      [queryTask(1), "look: {path: /1, asks: [/2]}"],
      oneByOne,
      ["ask /1", "ask /1 /2"],
    ],
    [
      "an old value is not used for a variable that the current task will register",
      ["set_fact: {r: {now: old}}", "put: {path: /a}, register: r", queryTask("{{ r.now }}")],
      {},
      ["ahead /a", "write /a | ask /a", "ask /new"],
    ],
    [
      "an item that cannot be rendered is not prefetched",
      ['put: {path: "/{{ item.x }}"}, loop: [{x: a}, {}]', queryTask("z")],
      {},
      ["ahead /a /z", "write /a"],
    ],
    [
      "prefetching does not pass notified handlers",
      [notifies, "put: {path: /b}", "meta: flush_handlers", queryTask("z")],
      {},
      ["ahead /a /b /z", "write /a | ahead /b /z", "write /b", "ask /z"],
    ],
    [
      "a POST invalidates cached results",
      [http("GET", "POST"), queryTask(1)],
      {},
      ["ahead /1", "ask GET POST", "ask /1"],
    ],
    [
      "a rolling wave invalidates cached results",
      [queryTask(1), "rolling: 1, block: [{debug: }]", queryTask(1)],
      {},
      ["ahead /1", "ask /1"],
    ],
    ["a GET keeps cached results", [http("get"), queryTask(1)], {}, ["ahead /1", "ask get"]],
    [
      "HEAD and OPTIONS keep cached results",
      [http("HEAD", "OPTIONS"), queryTask(1)],
      {},
      ["ahead /1", "ask HEAD OPTIONS"],
    ],
    [
      "the unknown method GETX invalidates cached results",
      [http("GETX"), queryTask(1)],
      {},
      ["ahead /1", "ask GETX", "ask /1"],
    ],
    [
      "the unknown method FORGET invalidates cached results",
      [http("FORGET"), queryTask(1)],
      {},
      ["ahead /1", "ask FORGET", "ask /1"],
    ],
    [
      "an item that needs the previous item's result waits for it",
      [`put: {path: "/{{ item }}{{ r.now | default('') }}"}, loop: [a, b], register: r`],
      {},
      [expect.stringContaining("/a"), "write /a | ask /a", "ask /bnew", "write /bnew | ask /bnew"],
    ],
    [
      "a lost query is resent",
      [queryTask(1)],
      { ...oneByOne, losses: { 0: "unsent" } },
      ["ask /1", "ask /1"],
    ],
    ["a lost POST is never resent", [http("POST")], { losses: { 0: "unsent" } }, ["ask POST"]],
    [
      "a pause invalidates cached results",
      ["put: {path: /a}", "pause: , register: r", queryTask(1), "pause: , register: r", queryTask(1)],
      {},
      ["ahead /a", "write /a", "ask /1", "ask /1"],
    ],
  ])("carry only the reads and changes that the tasks need: %s", async (_what, tasks, world, trips) => {
    expect((await runTasks(tasks, world, "handlers: [{name: h, debug: }]")).trips).toEqual(trips);
  });

  test.each([
    ["run", ["ask /1", "x, y"]],
    ["rsync", ["ask /1", "x, y", "ask /1"]],
  ])(
    "cached host state expires after a delegated rsync, but not after a delegated command (operation: %s, round trips: %j)",
    async (kind, trips) => {
      const steps = `[{do: run, why: x, argv: []}, {do: ${kind}, why: y, argv: []}]`;
      const ran = await runTasks(
        [queryTask(1), `put: {plan: {steps: ${steps}}}, delegate_to: b`, queryTask(1)],
        oneByOne,
      );
      expect(ran.trips).toEqual(trips);
    },
  );
});

describe("the items of a loop", () => {
  const [a, b] = [{ path: "/a" }, { path: "/b" }];
  const mkdir = (path: string): FakeModuleArgs => ({ path, run: [`mkdir -p -- ${path}`] });
  const add = (...texts: string[]): FakeModuleArgs[] => texts.map((text) => ({ path: "/old", add: text }));
  const large = (path: string) => ({ path, step: { from: { file: "f", sha256: "", sizeBytes: 5 } } });
  const paths = { "/old": "0", "/right": "new", "/link": { type: "link" } } as const;
  const mode = { path: "/old", add: "m", step: { mode: "0600" } };

  test.each<[string, FakeModuleArgs[], string, TableHostsOptions["limits"]?]>([
    ["new files are batched", at("a", "b", "c"), "write /a + /b by file + /c by file"],
    ["an unchanged item needs no step", at("a", "right", "c"), "write /a + /right by nothing + /c by file"],
    [
      "edits of one file build on each other",
      add("1", "2", "2"),
      "write /old + /old by file + /old by others",
    ],
    ["commands share one invocation", [mkdir("/a"), mkdir("/b")], "mkdir -p -- /a + /b by runs"],
    [
      "other commands run separately",
      [a, { ...b, run: ["mkdir -p -- /b", "tar x"] }],
      "write /a + /b by itself",
    ],
    [
      "a validated file is written separately",
      [a, { ...b, step: { validate: "x" } }],
      "write /a + /b by itself",
    ],
    [
      "a file that was not queried is written separately",
      [a, { ...b, step: { path: "/c" } }],
      "write /a + /b by itself",
    ],
    [
      "a batch continues after a link is recreated",
      [{ path: "/link", run: ["ln x"] }, b],
      "ln x + /b by file",
    ],
    ["a batch ends after rmdir on a link", [{ path: "/link", run: ["rmdir x"] }, b], "rmdir x"],
    [
      "a batch ends after a command on a link whose name only ends in ln",
      [{ path: "/link", run: ["vuln x"] }, b],
      "vuln x",
    ],
    [
      "an unchanged item after an edit of another file needs no step",
      [...add("1"), ...at("right")],
      "write /old + /right by nothing",
    ],
    [
      "a command after an edit of another file is batched",
      [...add("1"), mkdir("/b")],
      "write /old + /b by runs",
    ],
    ["an edit after a large file write is not batched", [large("/old"), ...add("1")], "write /old"],
    [
      "a batch continues after a link is removed",
      [{ path: "/link", run: ["rm /link"] }, b],
      "rm /link + /b by file",
    ],
    [
      "a batch ends after any other change to a link",
      [{ path: "/link", run: ["rm x", "chmod x"] }, b],
      "rm x, chmod x",
    ],
    ["a batch ends after a write that queried a link", [{ ...a, asks: ["/link"] }, b], "write /a"],
    ["a batch ends after a change to user accounts", at("etc/passwd", "b"), "write /etc/passwd"],
    [
      "a batch ends after a command that may change any path",
      [{ ...a, run: ["x"], step: { touches: ["."] } }, b],
      "x",
    ],
    ["a change to user accounts is not batched", at("a", "etc/passwd", "c"), "write /a"],
    ["a command that may change any path is not batched", [a, { run: ["x"] }], "write /a"],
    ["a path in a new directory is not batched", [mkdir("/d"), { path: "/d/x" }], "mkdir -p -- /d"],
    ["an item that queried a changed path is not batched", [a, { ...b, asks: ["/a"] }], "write /a"],
    [
      "an item that queries more than paths is not batched",
      [a, { ...b, asks: [{ of: "unit", name: "u" }] }],
      "write /a",
    ],
    ["an edit of a new file is not batched", [a, { ...a, add: "1" }], "write /a"],
    ["an edit after a mode change is not batched", [mode, ...add("1")], "write /old"],
    ["a mode change after an edit is not batched", [...add("1"), mode], "write /old"],
    ["a command after an edit of the same path is not batched", [...add("1"), mkdir("/old")], "write /old"],
    ["a fetch is not batched", [a, { ...b, step: { do: "fetch" } }], "write /a"],
    ["a failing item is not batched", [a, { ...b, plan: { fail: "no" } }], "write /a"],
    ["a skipped item is not batched", [a, { ...b, plan: { skip: "no" } }], "write /a"],
    ["an item that needs several rounds is not batched", [a, { ...b, plan: { again: true } }], "write /a"],
    [
      "a batch ends after an item that needs several rounds",
      [{ ...a, plan: { again: true } }, b],
      "write /a",
    ],
    [
      "an item with only preparatory steps is not batched",
      [a, { ...b, plan: { unchanged: true } }],
      "write /a",
    ],
    [
      "a batch ends at the byte limit",
      at("a", "b", "c", "d"),
      "write /a + /b by file + /c by file",
      { bulkBytes: 6 },
    ],
    [
      "only a file's final content counts toward the byte limit",
      add("1", "2", "3", "4"),
      "write /old + /old by file + /old by file",
      { bulkBytes: 4 },
    ],
    [
      "every version of a file counts toward the memory limit",
      add("1", "2", "3", "4"),
      "write /old + /old by file + /old by file",
      { bulkHeldBytes: 7 },
    ],
    [
      "large files have a separate limit",
      ["/a", "/b", "/c", "/d"].map(large),
      "write /a + /b by itself + /c by itself",
      { bulkBytes: 0, bulkStreamedBytes: 10 },
    ],
  ])(
    "are sent to the host in one batch only when it is safe: %s",
    async (_what, items, first, limits = undefined) => {
      expect((await runTasks([loopOver(items)], { paths, limits })).acts[0]).toBe(first);
    },
  );

  const isB = "item.path == '/b'";
  test.each([
    ["until: true"],
    ["retries: 2"],
    ["loop_control: {pause: 1}"],
    ["loop_control: {break_when: [false]}"],
    [`when: "not ${isB}"`],
    [`when: "not ${isB} or nothing"`],
    [`register: r, when: "r is not defined"`],
    [`delegate_to: "{{ 'b' if ${isB} else 'a' }}"`],
    [`check_mode: "{{ ${isB} }}"`],
    [`environment: "{{ {'X': 1} if ${isB} else {} }}"`],
    ["", "act"],
    ["", "wide"],
    ["", "reading"],
  ])(
    "items are not batched if the task's keywords or module rule it out (keywords: %j, module: %s)",
    async (keywords, module = "put") => {
      const modules = {
        wide: fakeTableModule({ reads: "world" }),
        reading: fakeTableModule({ readOnly: true }),
      };
      const known = `${loopOver([a, b], "look")}, ${keywords.startsWith("environment") ? keywords : ""}`;
      const ran = await runTasks([known, `${loopOver([a, b], module)}, ${keywords}`], { modules });
      expect(ran.acts[0]).toBe("write /a");
    },
  );

  test("are not batched if reading host state in advance is turned off, even if that state is already cached", async () => {
    expect((await runTasks([loopOver([a, b], "look"), loopOver([a, b])], oneByOne)).acts).toEqual([
      "write /a",
      "write /b",
    ]);
  });

  test("each register the state that the file has after that item's own change", async () => {
    const say = `debug: {msg: "{{ r.results | map(attribute='now') | join(' ') }}"}`;
    const ran = await runTasks([`${loopOver([a, ...add("1", "2")])}, register: r`, say], { paths });
    expect([...ran.trips.slice(1), ...shownMessages(ran)]).toEqual([
      "write /a + /old by file | ask /a /old | ahead /old",
      "write /old | ask /old",
      "a: new 01 012",
    ]);
  });

  test("are not batched while an async job runs, or if they are async themselves", async () => {
    const known = loopOver([a, b], "look");
    const beside = await runTasks(["theirs: , async: 5, poll: 0", loopOver([a, b])]);
    const itself = await runTasks([known, `${loopOver([a, b])}, async: 5`]);
    expect([...beside.acts, ...itself.acts].filter((act) => act.includes("+"))).toEqual([]);
  });

  test("give the code that writes a file the known state of that task's own paths, and of no others", async () => {
    const { messages } = await runTasks(["put: {path: /a, asks: [/link]}"], { paths });
    expect(["/a", "/link", "/old"].map((path) => messages[0]?.found?.(path))).toEqual([
      "nothing",
      expect.objectContaining({ type: "link" }),
      undefined,
    ]);
  });

  test("a batch of items carries a check that none of their directories is also reachable through a symlink", async () => {
    const { messages } = await runTasks([
      loopOver([
        { path: "/v/a", asks: ["/w/a"] },
        { path: "/x/b", asks: ["/y/b"] },
      ]),
    ]);
    expect(messages[0]?.bulk?.guarded).toEqual({ folders: ["/v", "/w", "/x", "/y"], noLinks: [] });
  });

  test("run individually after one has failed in a batch", async () => {
    const ran = await runTasks([loopOver(at("a", "b", "c", "d"))], { fares: { "write /b": { ok: false } } });
    expect(ran.acts.slice(1)).toEqual(["write /b", "write /c", "write /d"]);
    expect(statuses(ran)).toBe("changed failed changed changed failed");
  });

  test.each([
    ["unanswered", 1],
    ["unsent", 2],
  ] as const)(
    "are applied once and keep their changed or ok status if the connection drops during their batch (%s)",
    async (how, messages) => {
      const items = [..."123"].map((append) => ({ path: "/old", append }));
      const ran = await runTasks([loopOver([...items, ...at("right", "b")])], { paths, losses: { 0: how } });
      expect([ran.paths["/old"], ran.acts.length]).toEqual(["0123", messages]);
      expect(statuses(ran)).toBe("changed changed changed ok changed changed");
    },
  );

  test("after an interrupt, items that already ran in a batch are reported, and no further items start", async () => {
    const stop = new AbortController();
    const ran = await runTasks([loopOver(at("a", "b", "etc/passwd"))], {
      signal: stop.signal,
      onEvent: ({ type }) => (type === "task-host" ? stop.abort() : undefined),
    });
    expect(taskResults(ran).map(({ item }) => item)).toEqual(["/a", "/b", undefined]);
  });
});

describe("a marker file on the host records a handler as pending before the notifying task makes its change", () => {
  const handlers = "handlers: [{name: /a, debug: }, {name: /b, debug: }]";
  const named = (script = ""): string[] =>
    [...script.matchAll(/"handler":"(.*?)"/g)].map(([, name]) => name ?? "");
  const notes = async (task: string, world: TableHostsOptions = {}) => {
    const { messages, scripts } = await runTasks([task], world, handlers);
    return {
      along: messages
        .filter(({ steps }) => steps.length > 0)
        .map(({ before }) => named(before?.[0]?.script).join()),
      apart: scripts.filter((script) => named(script).length > 0).map((script) => script.split(":")[0]),
    };
  };
  const modules = { reading: fakeTableModule({ readOnly: true }) };

  test.each<[string, string[], string[], TableHostsOptions?]>([
    ["put: {path: /a}, notify: /a", ["/a"], []],
    ["put: {path: /a}, notify: /a, become: true, become_user: ann", [""], ["me"]],
    ["put: {path: /a}, notify: /a", ["/a", "/a"], [], { losses: { 0: "unsent" } }],
    ["put: {path: /a}, notify: /a, changed_when: false", [""], []],
    ["reading: {path: /a}, notify: /a", [""], [], { modules }],
    ["put: {path: /a, plan: {unchanged: true}}, notify: /a", [""], [], { request: { check: true } }],
    ["put: {path: /a}, notify: /a, check_mode: false", ["/a"], [], { request: { check: true } }],
    ["reading: {path: /a}, notify: /a, failed_when: false", [""], [], { modules }],
    ["put: {path: /a, plan: {unchanged: true}}, notify: /a, check_mode: true", [""], []],
    ["reading: {path: /a}, notify: /a, changed_when: true", ["/a"], [], { modules }],
    [`${loopOver(at("a", "b"))}, notify: "{{ item.path }}"`, ["/a,/b"], []],
    [`${loopOver(at("a", "b"))}, notify: "{{ item.path }}", changed_when: false`, [""], []],
  ])(
    "the marker file is written only if the task can really notify the handler: {%s}",
    async (task, along, apart, world = {}) => {
      expect(await notes(task, world)).toEqual({ along, apart });
    },
  );

  test.each(["", "failed_when: false"])(
    "the notifying task changes nothing if the handler does not exist (extra keywords: {%s})",
    async (keywords) => {
      const ran = await runTasks([`put: {path: /a}, notify: none, ${keywords}`], {}, handlers);
      expect([ran.acts, failures(ran)]).toEqual([[], [expect.stringContaining('notify "none"')]]);
    },
  );
});

describe("with the default limits,", () => {
  const count = (trip = ""): number => trip.split(" /").length - 1;
  const numbers = (length: number): number[] => Array.from({ length }, (_, index) => index);

  test("one round trip reads host state for up to 400 tasks, or for 25 later tasks if it also makes a change", async () => {
    const { trips } = await runTasks(["put: {path: /a}", ...numbers(400).map(queryTask)]);
    expect(trips.slice(0, 2).map(count)).toEqual([400, 1 + 25]);
  });

  test("40 hosts connect at once, a connection times out after 10 s, and the other limits keep their values", () => {
    const [second, mib] = [1000, 1024 * 1024];
    expect(usual).toMatchObject({
      connectsAtOnce: 40,
      connectTimeoutMs: 10 * second,
      longestTimeoutMs: 24 * 3600 * second,
      taskQueryTimeoutMs: 3600 * second,
      volatileAnswerAgeMs: 10 * second,
      slowStepMs: 5 * second,
      interruptGraceMs: 3 * second,
      aheadLoopItems: 2000,
      bulkItems: 1000,
      includeDepth: 250,
      checkedIncludes: 2000,
      segmentBytes: mib,
      bulkHeldBytes: 32 * mib,
      rsyncOutputBytes: 64 * mib,
      fetchBytes: 4096 * mib,
    });
  });

  test("one round trip stops reading ahead for later tasks after 4000 reads of host state", async () => {
    const many = `look: {asks: "{{ range(3999) | map('string') | list }}"}`;
    const { trips } = await runTasks([many, queryTask("y"), queryTask("z")]);
    expect(trips.map((trip) => trip.slice(-7))).toEqual(["3998 /y", "ask /z"]);
  });

  test.each([
    ["256 KiB of small files", (size: number) => ({ bytes: { length: size } }), 256 * 1024],
    [
      "16 MiB of large files",
      (sizeBytes: number) => ({ file: "f", sha256: "", sizeBytes }),
      16 * 1024 * 1024,
    ],
  ])(
    "one batch of loop items carries up to %s in addition to the first item's file",
    async (_what, from, size) => {
      const items = [1, size, 1].map((bytes, index) => ({ path: `/${index}`, step: { from: from(bytes) } }));
      expect(count((await runTasks([loopOver(items)])).acts[0])).toBe(2);
    },
  );
});

test.each([
  ['delegate_to: "{{ item }}"', ["b", "a"]],
  ['remote_user: "{{ item }}"', ["ann", "bob"]],
  ['vars: {ansible_host: "{{ item }}"}', ["one", "two"]],
  ['vars: {ansible_host: "{{ far | default(1) }}", far: "{{ vars.item }}"}', ["one", "two"]],
  ['vars: {ansible_password: "secret-{{ item }}"}', ["one", "two"]],
  ['vars: {ansible_port: "{{ 22 + at }}"}, loop_control: {index_var: at}', ["one", "two"]],
  ['vars: {ansible_port: "{{ ansible_loop.index }}"}, loop_control: {extended: true}', ["one", "two"]],
  // The first item uses the connection that would result if the error from accessing the item were swallowed.
  [`remote_user: "{{ lookup('vars', 'item', default='ann', errors='ignore') or 'ann' }}"`, ["ann", "bob"]],
  [`remote_user: "{{ ansible_loop.previtem | default('x') }}", loop_control: {extended: true}`, ["1", "2"]],
  ['vars: {item: "{{ ansible_user }}"}, loop_control: {loop_var: ansible_user}', ["ann", "bob"]],
])("loop items with %s are not batched", async (keyword, items) => {
  const { acts } = await runTasks([`put: {path: "/{{ item }}"}, ${keyword}, loop: [${items}]`]);
  expect(acts).toEqual(items.map((item) => `write /${item}`));
});

test("loop items that resolve to the same connection are batched, even if it depends on the item", async () => {
  const way = 'vars: {ansible_host: "{{ item[0] }}"}';
  const { acts } = await runTasks([`put: {path: "/{{ item }}"}, ${way}, loop: [a1, a2, b1]`]);
  expect(acts).toHaveLength(2);
  expect(acts[1]).toBe("write /b1");
});

test("a connection that does not depend on the loop item is resolved only once per item, not again for batching", async () => {
  // Each resolution of the connection registers its password as a secret.
  const timesFor = async (items: number): Promise<number> => {
    const secrets = new Set<string>();
    const add = vi.spyOn(secrets, "add");
    const task = `put: {path: "/{{ item }}"}, vars: {ansible_password: sesame}, loop: "{{ range(${items}) }}"`;
    await runTasks([task], { request: { secrets } });
    return add.mock.calls.length;
  };
  expect((await timesFor(13)) - (await timesFor(3))).toBe(10);
});

describe("a host's cached state expires if a task may have changed that host (rule: reaches further)", () => {
  const world = { ...oneByOne, inventory: "a\nb\n" };
  const ofB = `${queryTask(1)}, when: "inventory_hostname == 'b'"`;
  const onA = `when: "inventory_hostname == 'a'"`;

  test.each([
    [`act: , ${onA}`, "", 2],
    [`put: {path: /x}, ${onA}`, "", 1],
    ["act: , when: false", "", 1],
    [`act: , delegate_to: c, when: "inventory_hostname == 'b'"`, "strategy: free", 2],
    ["uri: {url: 'http://x'}", "", 2],
    ["wait_for: ", "", 2],
  ])(
    "host b reads a path again only if the task in between may have changed that host (task: {%s}, play: {%s}, reads: %i)",
    async (task, keywords, times) => {
      const far = fakeTableModule({ reads: "world", plan: () => ({ steps: [], diffs: [] }) });
      const modules = { uri: far, wait_for: far };
      const { trips } = await runTasks([ofB, task, ofB], { ...world, modules }, keywords);
      expect(trips.filter((trip) => trip === "ask /1")).toHaveLength(times);
    },
  );
});
