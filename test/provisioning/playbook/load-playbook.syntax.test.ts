/** How each playbook syntax form is parsed, and where files and roles are looked up. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { builtinModuleCatalogue } from "../../../src/provisioning/modules/index.ts";
import type { SourceNode } from "../../../src/provisioning/parsing/node.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { loadPlaybook } from "../../../src/provisioning/playbook/load-playbook.ts";
import {
  type Block,
  handlersOfImport,
  type IncludeTasks,
  type Play,
  type Task,
} from "../../../src/provisioning/playbook/model.ts";

const root = mkdtempSync(join(tmpdir(), "provision-forms-"));
afterAll(() => rmSync(root, { recursive: true }));

type Files = Readonly<Record<string, string>>;
function playOf(keywords: string, files: Files = {}): Play {
  const dir = mkdtempSync(join(root, "p"));
  for (const [name, text] of Object.entries({ ...files, "site.yml": `- {hosts: all, ${keywords}}` })) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
  const places = { rolesPath: [join(dir, "path")], collectionsPath: [join(dir, "far/ansible_collections")] };
  return loadPlaybook(join(dir, "site.yml"), { catalogue: builtinModuleCatalogue, ...places })
    .plays[0] as Play;
}

const isNode = (value: object): value is SourceNode =>
  "kind" in value && ["scalar", "map", "list"].includes(String(value.kind));

/** Converts nodes to their values, conditions to their expressions and roles to their names. */
function plain(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(plain);
  if (isNode(value)) return sourceNodeToPlainData(value);
  if ("expression" in value) return value.expression;
  if ("dir" in value && "name" in value) return value.name;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, plain(each)]));
}
const taskOf = (text: string, files?: Files) => plain(playOf(`tasks: [{${text}}]`, files).tasks[0]);
const pingTaskNamed = (word: string): string => `[{name: ${word}, ping: }]`;

function refusalOf(keywords: string, files?: Files): string {
  try {
    playOf(keywords, files);
  } catch (error) {
    if (error instanceof ProvisionError) return `${error.state}; ${error.why}; ${error.fix}`;
    throw error;
  }
  return "accepted";
}

describe("a task", () => {
  test.each<[string, object]>([
    ["action: {module: file path=/a, mode: 1}", { module: "file", args: { map: { path: "/a", mode: 1 } } }],
    ["action: {module: file, args: {path: /a}}", { args: { map: { path: "/a" } } }],
    ["local_action: {module: ping}", { module: "ping", delegateTo: "localhost", connection: "local" }],
    ['action: "{{ ansible_pkg_mgr }} name=a"', { module: "package", args: { map: { name: "a" } } }],
    [`action: "{{ ansible_facts['service_mgr'] }} name=a"`, { module: "service" }],
    ["file: {path: /own}, args: {path: /b, mode: 1}", { args: { map: { path: "/own", mode: 1 } } }],
    ['file: {path: /a}, args: "{{ more }}"', { args: { map: { path: "/a" }, variable: "{{ more }}" } }],
    ['file: "{{ all }}"', { args: { variable: "{{ all }}", freeForm: undefined } }],
    ['set_fact: "{{ a }}={{ b }}"', { args: { map: { "{{ a }}": "{{ b }}" }, variable: undefined } }],
    ['command: "{{ line }}"', { args: { freeForm: "{{ line }}", variable: undefined } }],
    ["command: [ls, -l]", { args: { freeForm: ["ls", "-l"] } }],
    ["shell: cmd=1 x=2 chdir=/d", { args: { freeForm: "cmd=1 x=2", map: { chdir: "/d" } } }],
    ['shell: "ls chdir=/d\\n"', { args: { freeForm: "ls\n" } }],
    [`shell: "echo it's"`, { args: { freeForm: "echo it's" } }],
    ["ping: , name: ''", { name: undefined }],
    ["ping: , register: ", { register: undefined }],
    ["ping: , changed_when: [], failed_when: []", { changedWhen: undefined, failedWhen: undefined }],
    ["ping: , when: [a, true, false]", { when: ["a", true, false] }],
    ["ping: , notify: []", { notify: [[]] }],
    ['ping: , tags: "a, ,{{ f(1, 2) }} ,b"', { tags: ["a", "{{ f(1, 2) }}", "b"] }],
    ["ping: , vars: [{a: 1, b: 1}, {b: 2, é: 3}]", { vars: { a: 1, b: 2, é: 3 } }],
    ["ping: , retries: 1, delay: 2, async: 3, poll: 4", { retries: 1, delay: 2, async: 3, poll: 4 }],
    ["ping: , failed_when: x", { mayFail: true }],
    [
      "ping: , loop: [1]",
      { loop: { form: "loop", loopVar: "item", extended: false, extendedAllItems: true, folder: "files" } },
    ],
    [
      'ping: , with_items: x, loop_control: {loop_var: "{{ v }}", index_var: i, label: l, pause: 2, extended: "{{ e }}", extended_allitems: false, break_when: b}',
      {
        loop: {
          form: "items",
          over: "x",
          loopVar: "{{ v }}",
          indexVar: "i",
          label: "l",
          pause: 2,
          extended: "{{ e }}",
          extendedAllItems: false,
          breakWhen: ["b"],
        },
      },
    ],
    ["include_vars: a, with_first_found: [a]", { loop: { folder: "vars" } }],
    ["ansible.builtin.template: {src: a, dest: b}, with_first_found: [a]", { loop: { folder: "templates" } }],
    [
      "block: [{ping: }], rescue: [{ping: }], always: [], name: n, notify: h",
      { name: "n", notify: ["h"], block: [{ mayFail: true }], always: [] },
    ],
    ["block: [], always: [{ping: }], ignore_errors: true", { always: [{ mayFail: true }] }],
    ["action: include_tasks a.yml", { kind: "include-tasks", file: "a.yml" }],
    ["include_tasks: , args: {file: a.yml, apply: {tags: t}}", { file: "a.yml", apply: { tags: "t" } }],
    ["include_tasks: a.yml x=1, vars: {x: 0, y: 0}, register: r", { vars: { x: "1", y: 0 }, register: "r" }],
    ["include_tasks: a.yml, ignore_errors: true", { mayFail: true }],
    ['include: "{{ f }}.yml"', { kind: "include-tasks" }],
    ["include: a.yml, loop: [1]", { kind: "include-tasks" }],
    ['include: "a.yml x={{ y }}"', { kind: "block", vars: { x: "{{ y }}" } }],
    ["import_tasks: a.yml, notify: h", { kind: "block", block: [{ name: "a" }], notify: ["h"] }],
    [
      "include_role: {role: r, tasks_from: t, vars_from: v, defaults_from: d, handlers_from: h, public: true, allow_duplicates: false}",
      {
        kind: "include-role",
        roleName: "r",
        tasksFrom: "t",
        varsFrom: "v",
        defaultsFrom: "d",
        handlersFrom: "h",
        public: true,
        allowDuplicates: false,
      },
    ],
  ])("the keywords in {%s} are parsed into the loaded task", (text, wanted) => {
    expect(taskOf(text, { "a.yml": pingTaskNamed("a") })).toMatchObject(wanted);
  });

  test("is not delegated by default", () => {
    for (const text of ["ping: ", "action: ping"]) expect(taskOf(text)).not.toHaveProperty("delegateTo");
  });

  test("inside a block with a rescue section is marked as allowed to fail, but the rescue's own tasks are not", () => {
    const { block, rescue } = taskOf("block: [{ping: }], rescue: [{ping: }]") as Record<string, object[]>;
    expect([block, rescue].map((tasks) => "mayFail" in (tasks?.[0] ?? {}))).toEqual([true, false]);
    expect(taskOf("include_tasks: a.yml")).not.toHaveProperty("mayFail");
  });
});

test.each([
  ["tasks: [{debug: msg=two words}]", 'write msg="two words"'],
  ["tasks: [{apt: vim}]", "such as name=vim"],
  ['tasks: [{apt: "name = vim"}]', 'write "name: vim"'],
  ['tasks: [{debug: "msg={{ a"}]', '"{{" is not closed'],
  ["tasks: [{hosts: a}]", "a play cannot be nested in a task list"],
  ["tasks: [{ping: , rescue: []}]", 'with its "block:"'],
  ["tasks: [{ping: , serial: 1}]", '"serial" is a play keyword'],
  ["tasks: [{include_tasks: }]", "the value is empty"],
  ["tasks: [{include_role: {name: r, rolespec_validate: maybe}}]", 'the string "maybe"'],
  ["vars: {1-x: 1}", 'write "_1_x"'],
  ["strategy: zzzzzzz", "or remove the line"],
  ["vars_prompt: [{prompt: p}]", "mappings with name and prompt"],
  ["vars_prompt: [{name: a, private: never}]", 'the string "never"'],
  ["roles: [a.b.c]", "provision galaxy collection install a.b"],
  ["roles: [some.body]", "provision galaxy install some.body"],
  ["roles: [{when: x}]", "a mapping with role: NAME"],
])("a play with {%s} is rejected, and the error contains: %s", (keywords, words) =>
  expect(refusalOf(keywords)).toContain(words),
);

test.each(["strategy: mitogen_free", "strategy: ansible.builtin.free", 'order: "{{ o }}"', "tasks: [~]"])(
  "a play with %s is accepted",
  (keywords) => expect(refusalOf(keywords)).toBe("accepted"),
);

test("a prompt is private and unconfirmed by default", () => {
  const { varsPrompt } = playOf(`vars_prompt: [{name: a}, {name: b, encrypt: sha512_crypt},
    {name: c, prompt: p, private: false, confirm: true, default: d, encrypt: sha256_crypt, salt: s, salt_size: 7}]`);
  expect(plain(varsPrompt)).toMatchObject([
    { prompt: "input for a", private: true, confirm: false, encrypt: undefined },
    { encrypt: { scheme: "sha512_crypt", saltSize: undefined } },
    {
      prompt: "p",
      private: false,
      confirm: true,
      default: "d",
      encrypt: { scheme: "sha256_crypt", salt: "s", saltSize: 7 },
    },
  ]);
});

describe("a role", () => {
  const roleOf = (entry: string, files: Files) => playOf(`roles: [${entry}]`, files).roles[0]?.role;
  const at = (...dirs: string[]) => Object.fromEntries(dirs.map((dir) => [`${dir}/tasks/main.yml`, "[]"]));
  const [near, far] = ["collections/ansible_collections/n/c/roles", "far/ansible_collections/n/c/roles"];

  test.each([
    ["r", ["roles/r", "path/r", "r"], "r"],
    ["r", ["path/r", "r"], "r"],
    ["r", ["r"], "r"],
    ["./x/r", ["x/r"], "./x/r"],
    ["n.c.r", [`${near}/r`, `${far}/r`], "n.c.r"],
    ["n.c.sub.r", [`${far}/sub/r`], "n.c.r"],
    [`${far}/r`, [`${far}/r`], "n.c.r"],
    ['{src: "git+https://h/a/web.git,v1"}', ["roles/web"], "web"],
    ['{src: "git@h:a/web.git"}', ["roles/web"], "web"],
    ['{src: "https://h/web.tar.gz"}', ["roles/web"], "web"],
    ["{src: some.body}", ["roles/some.body"], "some.body"],
    ['{src: "https://h/a.tar.gz,v1, own"}', ["roles/own"], "own"],
  ])("the role entry %s resolves to the first of the existing directories %j", (entry, dirs, name) => {
    const role = roleOf(entry, at(...dirs));
    expect([role?.name, role?.dir.slice(root.length + "/p123456/".length)]).toEqual([name, dirs[0]]);
  });

  test.each<[Files, string]>([
    [{ ...at("x/d"), "x/r/meta/main.yml": "dependencies: [d]" }, "d"],
    [
      { ...at(`${far}/d`, "roles/d"), "x/r/meta/main.yml": "{collections: [n.c], dependencies: [d]}" },
      "n.c.d",
    ],
  ])("runs after its dependency, which is found next to it or in its collections (%#)", (files, name) => {
    expect(roleOf("x/r", files)?.name).toBe(name);
  });

  test("merges all vars files of a directory, and a file whose name sorts later takes precedence", () => {
    const role = roleOf("r", {
      "roles/r/vars/main/b/c.json": '{"x": 2}',
      "roles/r/vars/main/a.yml": "{x: 1, y: 1}",
      "roles/r/vars/main/notes.txt": "x: 3",
    });
    expect(plain(role?.vars)).toEqual({ x: 2, y: 1 });
  });

  test("unknown keys of a role entry are parameters, and the role runs once unless it allows duplicates", () => {
    const files = { ...at("roles/r"), "roles/s/meta/main.yml": "allow_duplicates: true" };
    const { roles } = playOf("roles: [{name: r, level: 1, tags: t, delegate_to: h}, {role: s}]", files);
    expect(roles.map(({ params, once }) => [plain(params), once !== undefined])).toEqual([
      [{ level: 1 }, true],
      [undefined, false],
    ]);
  });

  test("import_role loads the files named by tasks_from, vars_from, defaults_from and handlers_from", () => {
    const from = "tasks_from: t.yml, vars_from: v.yml, defaults_from: d, handlers_from: h";
    const { tasks } = playOf(`tasks: [{import_role: {name: r, ${from}}, notify: n}]`, {
      "roles/r/tasks/t.yml": pingTaskNamed("t"),
      "roles/r/vars/v.yml": "v: 1",
      "roles/r/defaults/d.yml": "d: 1",
      "roles/r/handlers/h.yml": pingTaskNamed("h"),
    });
    const [block] = tasks;
    const role = block?.kind === "block" ? block.role : undefined;
    expect(plain([block, role?.vars, role?.defaults, role?.handlers])).toMatchObject([
      { block: [{ name: "t" }], notify: ["n"] },
      { v: 1 },
      { d: 1 },
      [{ name: "h" }],
    ]);
  });

  test("first validates its arguments against the entry point's spec, unless rolespec_validate is off", () => {
    const files = {
      "roles/r/tasks/t.yml": pingTaskNamed("t"),
      "roles/r/meta/main.yml": "argument_specs: {t: {short_description: About, options: {a: {type: int}}}}",
    };
    const context = { type: "role", name: "r", argument_spec_name: "t" };
    const validation = {
      name: "Validating arguments against arg spec 't' - About",
      tags: ["always"],
      args: { map: { argument_spec: { a: { type: "int" } }, validate_args_context: context } },
    };
    const imported = (more: string) => taskOf(`import_role: {name: r, tasks_from: t, ${more}}`, files);
    expect(imported("rolespec_validate: 'Yes'")).toMatchObject({ block: [validation, { name: "t" }] });
    expect(imported("rolespec_validate: 'no'")).toMatchObject({ block: [{ name: "t" }] });
  });

  test.each([
    [["roles/r/tasks/sub", "roles/r/tasks", "roles/r", "."]],
    [["roles/r/tasks", "roles/r", "."]],
    [["roles/r", "."]],
    [["."]],
  ])("import_tasks in a role takes its file from the first of the directories %j", (dirs) => {
    const role = roleOf("r", {
      "roles/r/tasks/main.yml": "[{import_tasks: sub/in.yml}]",
      "roles/r/tasks/sub/in.yml": "[{import_tasks: x.yml}]",
      ...Object.fromEntries(dirs.map((dir) => [`${dir}/x.yml`, pingTaskNamed(dir)])),
    });
    expect(plain(role?.tasks)).toMatchObject([{ block: [{ block: [{ name: dirs[0] }] }] }]);
  });

  test("provides its handlers when an included file imports it", () => {
    const include = playOf("tasks: [{include_tasks: a.yml}]", {
      "a.yml": "[{import_role: {name: r}}]",
      "bad.yml": "[{ping: , whn: 1}]",
      "roles/r/handlers/main.yml": pingTaskNamed("h"),
    }).tasks[0] as IncludeTasks;
    expect(plain((include.load("a.yml") as Block[]).flatMap(handlersOfImport))).toMatchObject([
      { name: "h" },
    ]);
    expect(() => include.load("bad.yml")).toThrow('"whn"');
  });
});

describe("with Ansible installed", () => {
  const thirdPartyModules = {
    deprecations: () => [],
    useRole: () => undefined,
    beside: (name: string) => (name === "mine" ? "library mine" : undefined),
    find: (name: string) =>
      /^(theirs|import_playbook|roles|a\.b\.hosts|stat|fetch)$/.test(name) ? `their ${name}` : undefined,
    hasLookup: () => false,
    takes: (_module: string, names: readonly string[]) => names.join() === "newer",
    miss: (name: string) => `missing ${name}`,
  };
  function loaded(text: string): string {
    writeFileSync(join(root, "site.yml"), `- {hosts: all, tasks: [{${text}}]}`);
    try {
      const { plays } = loadPlaybook(join(root, "site.yml"), {
        catalogue: { ...builtinModuleCatalogue, thirdPartyModules },
        rolesPath: [],
      });
      return ((plays[0] as Play).tasks[0] as Task).module;
    } catch (error) {
      if (error instanceof ProvisionError) return `refused: ${error.state}`;
      throw error;
    }
  }

  test.each([
    ["mine: ", "library mine"],
    ["theirs: ", "their theirs"],
    ["stat: {path: /a}", "stat"],
    ["stat: {path: /a, newer: 1}", "their stat"],
    ["stat: {path: /a, newest: 1}, ignore_errors: true", "stat"],
    ["fetch: {src: a, dest: b, newer: 1}", "fetch"],
    ["ansible.legacy.mine: ", "library mine"],
    ["qqqqqq: any text", "missing qqqqqq"],
    ["action: qqqqqq", "missing qqqqqq"],
    ["some.body.whn: ", "missing some.body.whn"],
    ["some.body.cpoy: ", "missing some.body.cpoy"],
    ["cpoy: , ignore_errors: true", "missing cpoy"],
    ["qq+qqqq: ", 'refused: there is no module "qq+qqqq"'],
    ["action: qq+qqqq", 'refused: there is no module "qq+qqqq"'],
    ["hosts: a", 'refused: there is no module "hosts"'],
    ["import_playbook: a", 'refused: there is no module "import_playbook"'],
    ["roles: ", "their roles"],
    ["a.b.hosts: ", "their a.b.hosts"],
    ["a.c.hosts: ", "missing a.c.hosts"],
    ["whn: a", 'refused: unknown keyword "whn"'],
    ["set_fact: a= 1", "set_fact"],
    ["add_host: name=a b", "add_host"],
  ])("the task {%s} resolves to the module: %s", (text, module) => expect(loaded(text)).toBe(module));
});

describe("a templated module name", () => {
  const includeOf = (text: string) => playOf(`tasks: [{${text}}]`).tasks[0] as IncludeTasks;

  test.each([
    ['action: "{{ m }} path=/a"', false],
    ['action: {module: "{{ m }}", path: /a}', false],
    ['action: "{{ m }} path=/a", loop: [1]', false],
    ['action: "{{ item }} path=/a", loop: [1]', true],
    ['action: "{{ m }} path=/a", with_items: [1], loop_control: {loop_var: m}', true],
  ])(
    "the module of the task {%s} is resolved at run time (separately for each loop item: %s)",
    (text, isAround) => {
      const include = includeOf(`${text}, register: r`);
      const [task] = include.load("stat") as Task[];
      expect([include.isAction, include.loop !== undefined]).toEqual([true, isAround]);
      expect(plain(task)).toMatchObject({ module: "stat", args: { map: { path: "/a" } }, register: "r" });
      expect(task?.loop !== undefined).toBe(text.includes("[1]") && !isAround);
    },
  );

  test("the rendered name is not rendered again, and an unknown module is reported", () => {
    expect(() => includeOf('action: "{{ m }}"').load("{{x")).toThrow('no module "x"');
  });
});

describe("a templated import name", () => {
  const files = {
    "a.yml": pingTaskNamed("a"),
    "b.yml": pingTaskNamed("b"),
    "roles/r/tasks/main.yml": '[{import_tasks: "{{ f }}.yml"}]',
  };

  test.each([
    ['vars: {g: b, f: a}, tasks: [{import_tasks: "{{ f }}.yml"}]', "a"],
    ['vars: {f: a}, tasks: [{import_tasks: "{{ f }}.yml", vars: {f: b}}]', "b"],
    ['tasks: [{import_tasks: "{{ playbook_dir }}/a.yml"}]', "a"],
  ])("a play with {%s} imports the file %s.yml", (keywords, name) => {
    expect(plain(playOf(keywords, files).tasks)).toMatchObject([{ block: [{ name }] }]);
  });

  test("a name inside a role is rendered again each time the play lists the role", () => {
    const { roles } = playOf("roles: [{role: r, f: a}, {role: r, f: b}]", files);
    expect(plain(roles.map(({ role }) => role.tasks))).toMatchObject([
      [{ block: [{ name: "a" }] }],
      [{ block: [{ name: "b" }] }],
    ]);
  });

  test.each([
    ['import_tasks: "{{ nobody }}"', 'write "include_tasks" instead of "import_tasks"'],
    ['import_role: {name: "{{ nobody }}"}', 'write "include_role" instead of "import_role"'],
  ])(
    "the task {%s}, whose variable is undefined at load time, is rejected with a hint to use an include",
    (task, fix) => expect(refusalOf(`tasks: [{${task}}]`)).toContain(fix),
  );
});
