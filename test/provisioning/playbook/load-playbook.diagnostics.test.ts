import { describe, expect, test } from "vitest";
import { splitKeyValues } from "../../../src/provisioning/parsing/split-key-values.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import {
  type Block,
  type IncludeRole,
  type IncludeTasks,
  metaActionOf,
} from "../../../src/provisioning/playbook/model.ts";
import { keyValuesToMapEntries, substringSpan } from "../../../src/provisioning/playbook/read-values.ts";
import { errorFieldsOf, type Files } from "../project-files.ts";
import {
  actionsOf,
  firstTask,
  loadSite,
  playOf,
  role,
  roleWithArgumentSpecs,
  siteFiles,
} from "./load-site.ts";

test.each<[string | undefined, Files, object]>([
  [undefined, {}, { why: "the directory contains no .yml files" }],
  [undefined, { "sites.yml": "" }, { fix: 'write "sites.yml" instead of "site.yml"' }],
  [undefined, { "a.yml": "", "b.yaml": "", c: "" }, { why: "the directory contains a.yml, b.yaml" }],
  [
    "",
    {},
    { state: expect.stringContaining("contains no plays"), fix: 'start the playbook with "- hosts: all"' },
  ],
  [
    "[]",
    {},
    { state: expect.stringContaining("contains no plays"), fix: 'start the playbook with "- hosts: all"' },
  ],
  [
    "some text",
    {},
    { state: 'the value is the string "some text"', fix: 'start the playbook with "- hosts: all"' },
  ],
  [
    "hunter2",
    {},
    { state: 'the value is the string "********"', fix: 'start the playbook with "- hosts: all"' },
  ],
  [
    "{hosts: all, become: true}",
    {},
    { state: "the value is a mapping", fix: 'start each list item with "- "' },
  ],
  ["-hosts: all\nname: x", {}, { fix: 'add a space after the dash: "- hosts"' }],
  ["all: {hosts: }", {}, { fix: "to use it as the inventory, pass -i site.yml" }],
  ["[web]\na\n[db]\nb\n", {}, { fix: "to use it as the inventory, pass -i site.yml" }],
  [
    "[{import_playbook: b.yml, tag: x}]",
    { "b.yml": "[hosts: all]" },
    { fix: 'write "tags" instead of "tag"' },
  ],
  [
    "$ANSIBLE_VAULT;1.1;AES256\n00",
    {},
    { state: "the file is encrypted", at: "1:1", fix: "--vault-password-file FILE" },
  ],
])(
  "a missing or invalid playbook is rejected with an explanation (site.yml: %j, other files: %j)",
  (text, files, said) => {
    expect(
      errorFieldsOf(() => loadSite(text === undefined ? files : { ...files, "site.yml": text })),
    ).toMatchObject(said);
  },
);

test.each<[string, object]>([
  ["become: yess", { fix: "write true" }],
  ["become: never", { fix: "write false" }],
  ["become: root", { fix: 'set become to true, and add "become_user: root"' }],
  ["become: tomcat", { fix: 'set become to true, and add "become_user: tomcat"' }],
  ["become: sudo", { fix: 'set become to true, and add "become_method: sudo"' }],
  ["become: [yes]", { state: "the value is a list", fix: undefined }],
  ["tasks: text", { fix: 'use a list with one item per line: "- text"' }],
  ["tasks: [text]", { action: 'read "a task"', fix: 'write one "name: value" per line' }],
  ["vars: text", { why: '"vars" takes a mapping' }],
  ["name: [a]", { why: '"name" takes a string' }],
  ["rescue: []", { state: 'unknown keyword "rescue"', why: undefined }],
  ["vars_prompt: [{name: a, promt: b}]", { fix: 'write "prompt" instead of "promt"' }],
  [
    "vars_prompt: [{name: a, encrypt: sha512_cript}]",
    { fix: 'write "sha512_crypt" instead of "sha512_cript"' },
  ],
  [
    "handlers: [ping: , include_role: {name: r}, include_role: {name: r}]",
    { also: ["include_role cannot be used as a handler"] },
  ],
  ["module_defaults: {pingg: {}}", { at: "1:34", fix: 'write "ping" instead of "pingg"' }],
  ["module_defaults: {my_group/aws: {}}", { state: 'there is no module "my_group/aws"' }],
  [
    "tasks: [{ping: , loop: [], with_items: []}]",
    { state: 'the task has two loops, "loop" and "with_items"', at: "1:43" },
  ],
  ["tasks: [{ping: , not_with_items: []}]", { state: 'unknown keyword "not_with_items"' }],
  ["tasks: [{ping: , loop: [], loop_control: {lable: a}}]", { fix: 'write "label" instead of "lable"' }],
  ["handlers: [include_role: {name: r}]", { state: "include_role cannot be used as a handler" }],
  ["tasks: [{action: [ping]}]", { why: '"action" takes a string' }],
  ["tasks: [{ping: , when: x, args: 1}]", { why: '"args" takes a mapping' }],
  ["tasks: [{ping: {when: x}}, text]", { fix: 'this is a task keyword: align it with "ping"' }],
  ["tasks: [{ping: {with_items: x}}, text]", { fix: 'this is a task keyword: align it with "ping"' }],
  [
    "tasks: [{wehn: x, pingg: }]",
    { fix: 'write "when" instead of "wehn"', also: ['there is no module "pingg"'] },
  ],
  ["tasks: [{ping: , loop: [], loop_control: {extended: maybe}}]", { action: 'read "extended"' }],
  ["tasks: [{ping: , with_own_lookup: []}]", { state: 'unknown keyword "with_own_lookup"' }],
  ["tasks: [{ping: , module_defaults: {pingg: {}}}]", { action: 'read "module_defaults"' }],
  ["tasks: [{block: [], module_defaults: {pingg: {}}}]", { action: 'read "module_defaults"' }],
  ["tasks: [{import_role: {name: r}, wehn: x}]", { fix: 'write "when" instead of "wehn"' }],
  ["tasks: [include_role: {name: r, task_from: x}]", { fix: 'write "tasks_from" instead of "task_from"' }],
  ["tasks: [include_role: {name: r, public: maybe}]", { action: 'read "public"' }],
  ["tasks: [include_tasks: {file: a, aply: {}}]", { fix: 'write "apply" instead of "aply"' }],
  ["tasks: [import_tasks: '{{ x }}']", { fix: 'write "include_tasks" instead of "import_tasks"' }],
  ["roles: ['{{ x }}']", { state: expect.stringContaining("not defined at import time"), fix: undefined }],
  [
    "tasks: [import_tasks: '{{ 1 + }}']",
    { state: expect.not.stringContaining("not defined at import time") },
  ],
  ["tasks: [import_role: {name: r, tasks_from: gone}]", { state: 'the role has no file "tasks/gone"' }],
  ["tasks: [import_role: {name: r, vars_from: gone}]", { state: 'the role has no file "vars/gone"' }],
  [
    "tasks: [import_tasks: self.yml]",
    { why: expect.stringMatching(/^\S+site.yml → \S+self.yml → \S+self.yml$/) },
  ],
  ["roles: [self]", { why: expect.stringMatching(/^\S+site.yml → \S+self → \S+self$/) }],
  ["tasks: [debug: msg=two words]", { fix: 'write msg="two words"' }],
  ["tasks: [debug: 'msg=\"open']", { state: "a quote is not closed" }],
])("a play with %s is rejected", (keywords, said) => {
  const files = {
    ...role,
    "roles/r/vars/main.yml": "a: 1",
    "self.yml": "[import_tasks: self.yml]",
    "roles/self/meta/main.yml": "dependencies: [self]",
  };
  expect(errorFieldsOf(() => playOf(keywords, files))).toMatchObject(said);
});

test.each<[Files, string[]]>([
  [siteFiles("module_defaults: {group/aws: {}, a.b.c: {}}"), []],
  [siteFiles("tasks: [set_fact: word]"), [expect.stringContaining('(write "word: VALUE" below the module)')]],
  [siteFiles("tasks: [set_fact: a= 1]"), [expect.stringMatching(/expected key=value, found "1" \(.+\)$/)]],
  [
    siteFiles("tasks: [debug: 'msg=a {{ b }}']"),
    ['"{{ b }}" must evaluate to a mapping of arguments (otherwise, write msg="a {{ b }}")'],
  ],
  [siteFiles("tasks: [debug: '{{ b }} msg={{ a }}']"), []],
  [
    siteFiles("roles: [r]", roleWithArgumentSpecs("main: {descripton: x, todo: x, author: x}")),
    [expect.stringContaining('(write "description" instead')],
  ],
  [
    siteFiles(
      "roles: [r]",
      roleWithArgumentSpecs("main: {options: {a: {requird: true, todo: x, type: str}}}"),
    ),
    [expect.stringContaining('(write "required" instead')],
  ],
  [
    { "site.yml": "[{include: b.yml, become: true}]", "b.yml": "[hosts: all]" },
    ['"become" has no effect on import_playbook: set it on the imported plays'],
  ],
])("the project with the files %j loads with exactly the warnings %j", (files, warnings) => {
  expect(loadSite(files).warnings).toEqual(warnings);
});

describe("module arguments", () => {
  const argsOf = (task: string) => {
    const { map, freeForm, variable } = firstTask(task).args;
    return {
      map: sourceNodeToPlainData(map),
      text: freeForm && sourceNodeToPlainData(freeForm),
      variable: variable && sourceNodeToPlainData(variable),
    };
  };
  test.each<[string, object]>([
    ["debug: '{{ a }} '", { map: {}, variable: "{{ a }} " }],
    ["debug: '{{ a }} msg={{ b }}'", { map: { msg: "{{ b }}" }, variable: "{{ a }}" }],
    ["set_fact: 'a=1 {{ b }}'", { map: { a: "1" } }],
    ["shell: 'echo \"open'", { map: {}, text: 'echo "open' }],
    ["ping: , args: ''", { map: {} }],
  ])("the task {%s} is parsed into the arguments %j", (task, args) => expect(argsOf(task)).toEqual(args));

  test("all arguments parsed from an !unsafe string stay unsafe", () => {
    const tags = (text: string) => {
      const { map, freeForm } = firstTask(text).args;
      return [freeForm, map.entries[0]?.value].map((node) => (node?.kind === "scalar" ? node.tag : "absent"));
    };
    expect(["shell: !unsafe ls chdir=/", "shell: ls chdir=/", "debug: !unsafe msg=a"].map(tags)).toEqual([
      ["!unsafe", "!unsafe"],
      [undefined, undefined],
      ["absent", "!unsafe"],
    ]);
  });

  test("each key=value argument records its own column, but a quoted value points to the whole argument string", () => {
    const text = 'src=/etc c=1 b= dest="x y"';
    const span = { file: "f", line: 1, column: 7, length: text.length, sourceLine: `copy: ${text} # more` };
    const split = splitKeyValues(text);
    const places = keyValuesToMapEntries("pairs" in split ? split.pairs : [], span).map(({ key, value }) =>
      [key, value].flatMap((node) => [node.span.column, node.span.length]),
    );
    expect(places).toEqual([
      [7, 3, 11, 4],
      [16, 1, 18, 1],
      [20, 1, 22, 1],
      [23, 4, 7, 26],
    ]);
    expect(["more", "absent", "", '"x y"'].map((part) => substringSpan(span, part).column)).toEqual([
      7, 7, 7, 28,
    ]);
  });
});

test("empty keywords and list items are ignored", () => {
  const play = playOf(
    "vars: [[], ~], roles: {}, pre_tasks: , tasks: [~, {ping: , loop: , tags: [[a], b], notify: , when: [~]}]",
  );
  expect(play).toMatchObject({
    roles: [],
    preTasks: [],
    tasks: [{ loop: undefined, tags: ["a", "b"], notify: [], when: [{ expression: true }] }],
  });
  expect(firstTask("ping: , with_items: , loop_control: {loop_var: ''}").loop).toMatchObject({
    form: "items",
    loopVar: "item",
  });
});

test("a play's order and environment keywords are loaded, and with_ansible.builtin.items is loaded as with_items", () => {
  expect(playOf("order: sorted, environment: '{{ e }}'")).toMatchObject({
    order: { value: "sorted" },
    environment: [{ value: "{{ e }}" }],
  });
  expect(firstTask("ping: , with_ansible.builtin.items: []").loop?.form).toBe("items");
});

test("metaActionOf returns the action of a meta task, and undefined for other tasks", () => {
  expect(metaActionOf(firstTask('meta: "noop\\n"'))).toBe("noop");
  expect([metaActionOf(firstTask("meta: noop")), metaActionOf(firstTask("shell: noop"))]).toEqual([
    "noop",
    undefined,
  ]);
});

test("a task in a block with ignore_errors is marked as allowed to fail", () => {
  expect(firstTask<Block>("block: [ping: ], ignore_errors: true").block).toMatchObject([{ mayFail: true }]);
});

test("each fact-gathering module other than setup becomes a task, and an unknown module is rejected", () => {
  const { factTasks } = playOf("name: x");
  expect(actionsOf(factTasks?.(["smart", "ansible.legacy.setup", "ping"]) ?? [])).toEqual(["ping"]);
  expect(factTasks?.(["ansible.builtin.setup", "ansible.legacy.ping"])).toMatchObject([
    { name: { value: "Gathering facts: ping" }, action: "ping", tags: ["always"], span: { column: 3 } },
  ]);
  expect(() => factTasks?.(["pingg"])).toThrow('there is no module "pingg"');
});

test("an unknown module in a templated action or an included role is reported when it is loaded at run time", () => {
  expect(() => firstTask<IncludeTasks>("action: '{{ m }}'").load("pingg")).toThrow(
    'there is no module "pingg"',
  );
  const include = firstTask<IncludeRole>("include_role: {name: r}", {
    "roles/r/tasks/main.yml": "[pingg: ]",
  });
  expect(() => include.load({ role: "r" })).toThrow('there is no module "pingg"');
});
