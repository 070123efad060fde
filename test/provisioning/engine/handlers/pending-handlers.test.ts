/** A pending handler never breaks a playbook, never runs with wrong values, and stays pending until it has run. */
import { resolve } from "node:path";
import { describe, expect, test } from "vitest";
import type { RunRequest } from "../../../../src/provisioning/engine/api/run-request.ts";
import { markerForHandler } from "../../../../src/provisioning/engine/handlers/handler-use-ids.ts";
import { markerKey } from "../../../../src/provisioning/engine/handlers/marker-files.ts";
import { handlersOf } from "../../../../src/provisioning/engine/handlers/play-handlers.ts";
import type { PlayState } from "../../../../src/provisioning/engine/state/play-state.ts";
import { playStatementContext } from "../../../../src/provisioning/engine/state/statement-context.ts";
import { builtinModuleCatalogue } from "../../../../src/provisioning/modules/index.ts";
import { loadPlaybook } from "../../../../src/provisioning/playbook/load-playbook.ts";
import { runPlaybookText, useTemporaryDirectories, warnings } from "../../../support/run-playbook.ts";
import { frameResult, LoggingHosts } from "../logging-hosts.ts";
import { play } from "../one-line-plays.ts";

let folder = "";
let hosts = new LoggingHosts();
useTemporaryDirectories((made) => {
  folder = made;
  hosts = new LoggingHosts();
});

/** `changes` reports a change only in the first run; `fails` fails that run. */
const changes = (more = "") => `{command: do-x, changed_when: first | bool, notify: h, ${more}}`;
const fails = "{fail: {}, when: first | bool}";
const role = (task = changes(), handler = "{name: h, command: 'do-h{{ s }}'}") => ({
  "roles/r/tasks/main.yml": `[${task}]`,
  "roles/r/handlers/main.yml": `[${handler}]`,
});

async function run(
  playbook: string,
  files: Record<string, string>,
  first: boolean,
  request: Partial<RunRequest>,
) {
  const text = { playbook, files, folder, request, inventory: "a\n", extraVars: [`first=${first}`] };
  const ran = await runPlaybookText({ ...text, openSession: hosts.openSession });
  const did = hosts.take(/do-h/).map((line) => line.replace(/.*do-/, ""));
  return { code: ran.summary.exitCode, did: did.join(), owed: hosts.owed.length, told: warnings(ran) };
}
async function leavePending(playbook: string, files = {}): Promise<void> {
  expect(await run(playbook, files, true, {})).toMatchObject({ code: 2, did: "" });
}
const again = (playbook: string, files = {}, request: Partial<RunRequest> = {}) =>
  run(playbook, files, false, request);
const cleared = (did: string) => ({ code: 0, did, owed: 0, told: [] });
const staysPending = (why: string, did = "") => ({
  code: 0,
  did,
  owed: 1,
  told: [
    expect.stringMatching(
      new RegExp(`^a still has pending .*${why}.*: provision forget INVENTORY --limit a `),
    ),
  ],
});

describe("a role that is applied several times with different variables", () => {
  const looped = (items: string) =>
    play(
      `tasks: [{include_role: {name: r}, loop: [${items}], loop_control: {loop_var: s, extended: true}}, ${fails}]`,
    );
  const twice = (how: string) =>
    play(`tasks: [{${how}: {name: r}, vars: {s: a}}, {${how}: {name: r}, vars: {s: b}}, ${fails}]`);
  const onlyB = role(changes("when: s == 'b'"));

  test.each([
    play(`roles: [{role: r, s: a}, {role: r, s: b}], tasks: [${fails}]`),
    looped("a, b"),
    twice("include_role"),
    twice("import_role"),
  ])(
    "runs a pending handler with the variables that the role had when it notified the handler: %s",
    async (playbook) => {
      await leavePending(playbook, onlyB);
      expect(await again(playbook)).toEqual(cleared("hb"));
      await leavePending(playbook, role());
      expect(await again(playbook)).toEqual(cleared("ha,hb"));
    },
  );

  test.each(["origin", "span", "ciphertext"])(
    "keeps separate pending handlers for loop items that differ only in a key named %s",
    async (key) => {
      const playbook = looped(`{${key}: a}, {${key}: b}`);
      const files = role(changes(), `{name: h, command: 'do-h{{ s.${key} }}'}`);
      await leavePending(playbook, files);
      expect(hosts.owed).toHaveLength(2);
      expect(await again(playbook, files)).toEqual(cleared("ha,hb"));
    },
  );

  test("runs a pending handler in the play that notified it", async () => {
    const playbook = play("vars: {s: a}, roles: [r]") + play(`vars: {s: b}, roles: [r], tasks: [${fails}]`);
    await leavePending(playbook, onlyB);
    expect(await again(playbook)).toEqual(cleared("hb"));
  });

  test("matches a pending handler to its loop item even if the items are reordered, without storing the item on the host", async () => {
    await leavePending(looped("a, sesame"), role(changes("when: s != 'a'")));
    expect(hosts.scripts.join()).not.toContain("sesame");
    expect(await again(looped("a, c"))).toEqual(staysPending("with the variables of that run"));
    expect(await again(looped("sesame, c, a"))).toEqual(cleared("hsesame"));
  });

  test("only the loop item whose handler fails keeps its handler pending", async () => {
    await leavePending(looped("a, b"), role());
    hosts.instead = (what) => (what === "do-hb" ? frameResult(1) : undefined);
    expect(await again(looped("a, b"))).toMatchObject({ code: 0, did: "ha,hb", owed: 1 });
    hosts.instead = () => undefined;
    expect(await again(looped("a, b"))).toEqual(cleared("hb"));
  });

  test("runs a pending handler once if it renders identically for all loop items", async () => {
    await leavePending(looped("a, b, c"), role(changes(), "{name: h, command: 'do-h{{ s | length }}'}"));
    expect(await again(looped("a, b, c"))).toEqual(cleared("h1"));
  });

  test("runs a pending handler that reads no variables, even if the variables have changed", async () => {
    await leavePending(looped("a, b"), role(changes(), "{name: h, command: do-h}"));
    expect(await again(looped("c"))).toEqual(cleared("h"));
  });

  test("a pending handler runs for every loop item if its marker file does not say which item notified it", async () => {
    await leavePending(looped("a, b"), onlyB);
    const note = { playbook: `${folder.split("/").at(-1)}/site.yml`, role: "r", handler: "h" };
    hosts.instead = (what) => (what === "list" ? frameResult(0, `/x ${JSON.stringify(note)}\n`) : undefined);
    expect(await again(looped("a, b"), role())).toMatchObject({ did: "ha,hb", told: [] });
    expect(hosts.scripts.at(-1)).toMatch(new RegExp(`rm -f .*${markerKey(note)}`));
  });
});

test("of several unnamed handlers, only the notified one becomes pending", async () => {
  const playbook = play(
    `tasks: [${changes()}, ${fails}], handlers: [{listen: g, command: do-hg}, {listen: h, command: do-hh}]`,
  );
  await leavePending(playbook);
  expect(await again(playbook)).toEqual(cleared("hh"));
});

describe("a pending handler that this run has not notified", () => {
  const once = `${changes("register: r, when: first | bool")}, ${changes()}`;
  const withHandlers = (handlers: string, task = once) =>
    play(
      `any_errors_fatal: true, tasks: [${task}, ${fails}], post_tasks: [{command: do-hpost}], handlers: [${handlers}]`,
    );

  test.each([
    ["{name: h, command: 'do-h{{ r.rc }}'}", "hpost"],
    ["{name: h, command: do-h, when: r.rc == 0, ignore_errors: true}", "hpost"],
    ["{name: h, command: do-h, loop: '{{ r.stdout_lines }}'}", "hpost"],
    ["{name: h, include_tasks: '{{ r.rc }}.yml'}", "hpost"],
    [
      "{name: h, block: [{command: 'do-h{{ r.rc }}'}, {command: do-hnext}], always: [{command: do-hend}]}",
      "hend,hpost",
    ],
    ["{name: h, command: do-h, notify: g}, {name: g, command: 'do-h{{ r.rc }}'}", "h,hpost"],
  ])("does not fail the host if it cannot be rendered: %s", async (handlers, did) => {
    await leavePending(withHandlers(handlers));
    expect(await again(withHandlers(handlers))).toEqual(staysPending("cannot be rendered", did));
  });

  test("fails its host like any other handler once this run does notify it", async () => {
    const playbook = withHandlers("{name: h, command: '{{ nope }}'}", "{command: do-x, notify: h}");
    await leavePending(playbook);
    expect(await again(playbook)).toMatchObject({ code: 2, owed: 1 });
  });

  test("runs after later tasks have set the variables that it needs", async () => {
    const playbook = play(
      `post_tasks: [${changes("register: r")}, ${fails}], handlers: [{name: h, command: 'do-h{{ r.rc }}'}]`,
    );
    await leavePending(playbook);
    expect(await again(playbook)).toEqual(cleared("h0"));
  });

  test.each([
    ["loop: '{{ r.results }}', when: item.changed", staysPending("depends on a result", "hpost")],
    ["loop: '{{ r.results | select(\"changed\") }}'", staysPending("depends on a result", "hpost")],
    ["when: r is changed", staysPending("depends on a result", "hpost")],
    ["when: inventory_hostname == 'b'", cleared("hpost")],
  ])(
    "stays pending if it is skipped because of a task's result, and is cleared if skipped for another reason: {%s}",
    async (more, end) => {
      const playbook = withHandlers(
        `{name: h, command: do-h, ${more}}`,
        changes("register: r, loop: [1, 2]"),
      );
      await leavePending(playbook);
      expect(await again(playbook)).toEqual(end);
    },
  );

  test("does not run in check mode, even with check_mode: false", async () => {
    const playbook = withHandlers("{name: h, command: do-h, check_mode: false}");
    await leavePending(playbook);
    expect(await again(playbook, {}, { check: true })).toEqual({ ...cleared(""), owed: 1 });
  });

  test("does not cause the notify names of a skipped task to be rendered", async () => {
    const playbook = withHandlers(
      "{name: h, command: do-h}",
      `${once}, {command: do-x, notify: '{{ nope }}', when: false}`,
    );
    await leavePending(playbook);
    expect(await again(playbook)).toEqual(cleared("h,hpost"));
  });
});

describe("a pending handler's marker file, which a malicious host could forge,", () => {
  const h = "{name: h, command: do-h}";
  const waits = staysPending("needs a task that notifies it");
  /** Leaves the marker files that a malicious host would write. */
  const forge = (handlers = h, names = "h") =>
    leavePending(play(`tasks: [{command: do-x, notify: [${names}]}, ${fails}], handlers: [${handlers}]`));

  test.each([
    changes("when: \"'db' in group_names\""),
    `{block: [${changes()}], when: false}`,
    `{block: [{command: do-x}], rescue: [${changes()}]}`,
    "{block: [{command: do-x, when: false}], notify: h}",
    changes("loop: []"),
    "{command: do-x, notify: '{{ item }}', loop: [h, ''], when: item != 'h'}",
    changes("when: nope, ignore_errors: true"),
    changes("delegate_to: down, ignore_unreachable: true"),
    "{command: do-x, notify: h, changed_when: false}",
    "{command: do-x}",
  ])("does not run its handler if no task could have notified the handler on this host: %s", async (task) => {
    await forge();
    expect(await again(play(`tasks: [{command: do-x}, ${task}], handlers: [${h}]`))).toEqual(waits);
  });

  test.each([
    `tasks: [${changes()}]`,
    `pre_tasks: [${changes()}]`,
    `post_tasks: [${changes()}]`,
    `tasks: [${changes("loop: [1, 2], when: item == 2")}]`,
    "tasks: [{command: do-fail, notify: h, ignore_errors: true}]",
    "tasks: [{block: [{command: do-fail, notify: h}], rescue: [{command: do-x}]}]",
  ])("runs its handler after a task that can notify it, whatever the task's result: %s", async (tasks) => {
    await forge();
    expect(await again(play(`${tasks}, handlers: [${h}]`))).toEqual(cleared("h"));
  });

  test("runs its handler at the first flush after the task that can notify it", async () => {
    await forge();
    const tasks = `{command: do-h1}, {meta: flush_handlers}, ${changes()}, {meta: flush_handlers}, {command: do-h2}`;
    expect(await again(play(`post_tasks: [${tasks}], handlers: [${h}]`))).toEqual(cleared("h1,h,h2"));
  });

  test.each([
    ["", false, cleared("hg,h")],
    ["", true, cleared("hg,h")],
    ["when: false", false, waits],
  ])(
    "runs its handler only after another handler that can notify it has run (other handler's keywords: {%s}, pending handler defined first: %s)",
    async (more, isBefore, end) => {
      const g = `{name: g, command: do-hg, changed_when: first | bool, notify: h, ${more}}`;
      const handlers = isBefore ? `${h}, ${g}` : `${g}, ${h}`;
      await forge(handlers, "g, h");
      const task = "{command: do-x, changed_when: first | bool, notify: g}";
      expect(await again(play(`post_tasks: [${task}], handlers: [${handlers}]`))).toEqual(end);
    },
  );

  test("does not run its handler if only another host ran the notifying task", async () => {
    await forge();
    const playbook = play(`tasks: [${changes("when: inventory_hostname == 'b'")}], handlers: [${h}]`);
    expect(await again(playbook, { "hosts.ini": "a\nb\n" })).toEqual(waits);
  });

  test("does not make its handler run if the condition around the handler's role is false", async () => {
    const playbook = play(`tasks: [{import_role: {name: r}, when: first | bool}, ${changes()}, ${fails}]`);
    await leavePending(playbook, role(changes(), h));
    expect(await again(playbook)).toEqual(cleared(""));
  });

  test("runs a bundled role's handler even if no notifying task has run", async () => {
    const playbook = play(`roles: [r], tasks: [${fails}]`);
    const request = { isOwnRole: () => true };
    await run(playbook, role(changes("when: first | bool"), h), true, request);
    expect(await again(playbook, {}, request)).toEqual(cleared("h"));
  });
});

describe("a run of selected tasks", () => {
  const playbook = play(
    `roles: [{role: r, s: a, tags: r}], tasks: [${fails}, {name: o, debug: {}, tags: o}]`,
  );
  const files = role(
    `${changes("name: c")}, {meta: flush_handlers, when: not first | bool}, {command: do-hend, when: not first | bool}`,
  );

  test.each([
    [{ tags: { only: ["o"], skip: [] } }, staysPending("none of the selected tasks")],
    [{ tags: { only: [], skip: ["r"] } }, staysPending("none of the selected tasks")],
    [{ startAtTask: "o" }, staysPending("none of the selected tasks")],
    [{ tags: { only: ["r"], skip: [] } }, cleared("hend,ha")],
    [{ tags: { only: [], skip: ["o"] } }, cleared("hend,ha")],
    [{ startAtTask: "c" }, cleared("hend,ha")],
  ])("executes only the pending handlers that those tasks can notify: %j", async (request, end) => {
    await leavePending(playbook, files);
    expect(await again(playbook, {}, request)).toEqual(end);
  });
});

test.each(["site.yml", "src/cluster/operations/playbooks/renew.yml"])(
  "marker files for the restart handlers of %s name no play or role variables, so site.yml and renew.yml can both clear them",
  (file) => {
    const playbook = loadPlaybook(resolve(file), {
      catalogue: builtinModuleCatalogue,
      rolesPath: [resolve("roles")],
    });
    const notes = playbook.plays.flatMap((play) => {
      const run = { request: { playbooks: [playbook] } };
      const state = {
        run,
        play,
        playbookFile: resolve("site.yml"),
        around: playStatementContext(play),
      } as unknown as PlayState;
      state.handlers = handlersOf(state);
      return state.handlers.map(({ handler }) => markerForHandler(state, handler));
    });
    const restarts = notes.filter(({ handler }) => /^(restart|load|systemd reads) /.test(handler));
    expect(restarts.map(({ handler }) => handler)).toContain("restart zookeeper");
    expect(restarts.filter(({ use, play }) => use !== "" || play !== undefined)).toEqual([]);
  },
);

describe("a pending handler that fails", () => {
  const playbook = play(`roles: [r], tasks: [${fails}], post_tasks: [{command: do-hpost}]`);
  const breaks = () => {
    hosts.instead = (what) => (what === "do-h" ? frameResult(1) : undefined);
  };

  test.each([
    ["{name: h, command: do-h}", "h,hpost"],
    [
      "{name: h, block: [{command: do-h}, {command: do-hnext}], always: [{command: do-hend}]}",
      "h,hend,hpost",
    ],
    ["{name: h, include_tasks: \"{{ 'gone' }}.yml\"}", "hpost"],
  ])("does not fail its host, and is retried in later runs until it succeeds: %s", async (handler, did) => {
    await leavePending(playbook, role(changes(), handler));
    breaks();
    expect(await again(playbook)).toEqual(staysPending("failed and will be retried", did));
    hosts.instead = () => undefined;
    expect(await again(playbook, role(changes(), "{name: h, command: do-h}"))).toEqual(cleared("h,hpost"));
  });

  test("is cleared if its own rescue succeeds", async () => {
    await leavePending(
      playbook,
      role(changes(), "{name: h, block: [{command: do-h}], rescue: [{command: do-hr}]}"),
    );
    breaks();
    expect(await again(playbook)).toEqual(cleared("h,hr,hpost"));
  });

  test("keeps later pending handlers from running", async () => {
    await leavePending(
      playbook,
      role(changes(), "{listen: h, command: do-h}, {name: g, listen: h, command: do-hg}"),
    );
    breaks();
    const told = [
      expect.stringContaining("failed and will be retried"),
      expect.stringContaining("was skipped"),
    ];
    expect(await again(playbook)).toMatchObject({
      code: 0,
      did: "h,hpost",
      owed: 2,
      told: expect.arrayContaining(told),
    });
  });

  test.each([
    ["serial: 1", "", 0],
    ["serial: 2", "run_once: true", 0],
    ["serial: 2", "rolling: 1", 2],
  ])(
    "is not run on the remaining hosts, and stays pending there (play: {%s}, handler: {%s})",
    async (serial, more, code) => {
      const files = { ...role(changes(), `{name: h, command: do-h, ${more}}`), "hosts.ini": "a\nb\n" };
      await leavePending(play(`roles: [r], tasks: [${fails}]`), files);
      breaks();
      expect(await again(play(`${serial}, roles: [r]`), files)).toMatchObject({ code, did: "h", owed: 2 });
    },
  );

  test.each([
    ["{name: h, command: do-h}", { isOwnRole: () => true }],
    ["{name: h, block: [{rolling: 1, block: [{command: do-h}]}]}", {}],
  ])(
    "fails its host if it is a rolling handler or belongs to a bundled role, and the warning says how to discard it: %s",
    async (handler, request) => {
      await run(playbook, role(changes(), handler), true, request);
      breaks();
      const told = [expect.stringContaining("discard it: provision forget INVENTORY --limit a h")];
      expect(await again(playbook, {}, request)).toEqual({ code: 2, did: "h", owed: 1, told });
    },
  );
});

describe("a loop with an item whose failure is ignored", () => {
  const loop = (changed: string) =>
    `{command: do-x, loop: [good, bad], changed_when: "${changed}", failed_when: item == 'bad', ignore_errors: true, notify: h}`;
  const playbook = play("roles: [r]");
  const handler = "{name: h, command: do-h}";

  test.each([
    ["item == 'good'", "h"],
    ["item == 'bad'", ""],
  ])("notifies only for items that succeeded and changed: %s", async (changed, did) => {
    expect(await run(playbook, role(loop(changed), handler), true, {})).toEqual(cleared(did));
  });

  test("leaves the handler pending if a later task fails", async () => {
    const [failing, files] = [play(`roles: [r], tasks: [${fails}]`), role(loop("first | bool"), handler)];
    await leavePending(failing, files);
    expect(await again(failing, files)).toEqual(cleared("h"));
  });
});
