import { dirname, join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { builtinModuleCatalogue } from "../../../src/provisioning/modules/index.ts";
import type { SourceNode } from "../../../src/provisioning/parsing/node.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import type { Block, IncludeRole, IncludeTasks, Task } from "../../../src/provisioning/playbook/model.ts";
import { dataVariable } from "../../../src/provisioning/vars/variable.ts";
import { errorFieldsOf, errorThrownBy, type Files } from "../project-files.ts";
import {
  actionsOf,
  firstTask,
  loadSite,
  playOf,
  role,
  roleWithArgumentSpecs,
  siteFiles,
} from "./load-site.ts";

const plain = (node: SourceNode | undefined) => node && sourceNodeToPlainData(node);
const words = (text: string) => text.split(" ");
const valueAt = (holder: object, key: string) => plain((holder as Record<string, SourceNode>)[key]);
const camel = (key: string) => key.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());

describe("keyword parsing", () => {
  test("each play keyword is parsed into its own field", () => {
    const keys = words(
      "gather_facts gather_subset gather_timeout fact_path strategy serial max_fail_percentage order force_handlers",
    );
    const play = playOf(
      `${keys.map((key) => `${key}: '{{ ${key} }}'`)}, user: u, pre_tasks: [ping: ], post_tasks: [debug: ]`,
    );
    expect(keys.map((key) => valueAt(play, camel(key)))).toEqual(keys.map((key) => `{{ ${key} }}`));
    expect([plain(play.remoteUser), actionsOf(play.preTasks), actionsOf(play.postTasks)]).toEqual([
      "u",
      ["ping"],
      ["debug"],
    ]);
    expect(() => playOf("user: u, remote_user: r")).toThrow('both "user" and "remote_user"');
  });

  test("each task keyword is parsed into its own field", () => {
    const keys = words(
      "become become_user become_method become_flags become_exe remote_user connection port check_mode diff no_log ignore_errors ignore_unreachable any_errors_fatal throttle timeout run_once delegate_to delegate_facts debugger retries delay async poll rolling",
    );
    const task = firstTask(`ping: , ${keys.map((key) => `${key}: '{{ ${key} }}'`)}`);
    expect(keys.map((key) => valueAt(task, camel(key)))).toEqual(keys.map((key) => `{{ ${key} }}`));
  });

  test.each([
    ["sudo", undefined],
    ["su", "su"],
  ])("the legacy keyword %s is parsed as become", (key, method) => {
    const { become, becomeUser, becomeMethod } = firstTask(`ping: , ${key}: yes, ${key}_user: u`);
    expect([become, becomeUser, becomeMethod].map(plain)).toEqual([true, "u", method]);
  });

  test("a handler accepts listen whether it is a task, a block, an include or a templated module", () => {
    const { handlers } =
      playOf(`handlers: [{ping: , listen: 'a, b'}, {block: [], listen: 'c, d,', rolling: 2},
      {include_tasks: {file: x}, listen: e}, {local_action: '{{ m }}', listen: f, vars: {m: ping}}]`);
    expect(handlers).toMatchObject([
      { listen: ["a, b"] },
      { listen: ["c", "d"], rolling: { value: 2 } },
      { listen: ["e"] },
      { listen: ["f"], isAction: true },
    ]);
    expect(plain(handlers[3]?.vars)).toEqual({ m: "ping" });
    expect((handlers[3] as IncludeTasks).load("ping")).toMatchObject([
      { listen: [], delegateTo: { value: "localhost" } },
    ]);
    expect(() => firstTask("ping: , listen: a")).toThrow('"listen" is not valid on a task');
  });

  test("the tags, conditions and variables of import_playbook are merged into the imported plays", () => {
    const { play, warnings } = loadSite({
      "site.yml":
        "[{import_playbook: '{{ dir }}/b.yml c=3', name: n, tags: t, when: w, vars: {dir: sub, b: 2, c: 2}}]",
      "sub/b.yml":
        "[{hosts: [x, y], tags: u, when: v, vars: {a: 1, b: 1}, tasks: [import_tasks: '{{ dir }}{{ c }}.yml']}]",
      "sub/sub3.yml": "[ping: ]",
    });
    expect(play).toMatchObject({
      name: "x,y",
      tags: ["t", "u"],
      when: [{ expression: "w" }, { expression: "v" }],
      baseDir: expect.stringMatching(/^\/.*\/sub$/),
    });
    expect([plain(play.vars), actionsOf(play.tasks), warnings]).toEqual([
      { a: 1, b: 2, c: "3", dir: "sub" },
      ["ping"],
      [],
    ]);
    const files = {
      "site.yml": "[ansible.builtin.import_playbook: a/b.yml]",
      "a/b.yml": "[import_playbook: c.yml]",
      "a/c.yml": "[hosts: c]",
    };
    expect(loadSite(files).play.name).toBe("c");
  });
});

test.each(
  words(
    "become check_mode diff no_log ignore_errors ignore_unreachable any_errors_fatal run_once delegate_facts",
  ),
)("a non-boolean value for the keyword %s is rejected with a suggested fix", (key) => {
  const fix = key === "become" ? 'set become to true, and add "become_user: casino"' : "write false";
  expect(errorFieldsOf(() => firstTask(`block: [], ${key}: casino`))).toMatchObject({
    why: `"${key}" takes true or false`,
    fix,
  });
  expect(firstTask(`ping: , ${key}: casino`)).toMatchObject({ args: { deferredError: { fix } } });
});

test.each([
  ...words("linear free host_pinned debug ansible.legacy.free").map((name) => `strategy: ${name}`),
  ...words("inventory reverse_inventory sorted reverse_sorted shuffle").map((name) => `order: ${name}`),
  `tasks: [${words("YES no True false on Off y N t f 1 0 null").map((word) => `{ping: , become: '${word}'}`)}]`,
  `vars_prompt: [${words("sha512_crypt sha256_crypt md5_crypt bcrypt").map((name) => `{name: a, unsafe: true, encrypt: ${name}}`)}]`,
  "tasks: [include_tasks: {file: a, _raw_params: a}]",
])("a play with %s loads without warnings", (keywords) =>
  expect(loadSite(siteFiles(keywords)).warnings).toEqual([]),
);

test("vars_prompt may be a single mapping instead of a list, and keeps its source location", () => {
  expect(
    playOf("vars_prompt: {name: a, prompt: p, private: 'FALSE', confirm: 'True'}").varsPrompt,
  ).toMatchObject([{ name: "a", private: false, confirm: true, span: { column: 29 } }]);
});

test("a task keeps changed_when, failed_when and until apart, and accepts lists for environment and module_defaults", () => {
  const task = firstTask(
    "ping: , changed_when: c, failed_when: f, until: u, environment: [a, b], module_defaults: [ping: {data: 1}, debug: {}]",
  );
  expect(task).toMatchObject({
    changedWhen: [{ expression: "c" }],
    failedWhen: [{ expression: "f" }],
    until: [{ expression: "u" }],
    environment: [{ value: "a" }, { value: "b" }],
  });
  expect(plain(task.moduleDefaults)).toEqual({ ping: { data: 1 }, debug: {} });
});

test("a task with a templated module name becomes an include that keeps the task's name and tags", () => {
  const include = firstTask<IncludeTasks>("action: '{{ items }}', name: n, tags: t, when: w, loop: [1]");
  expect(include).toMatchObject({ name: { value: "n" }, tags: ["t"], when: [], loop: undefined });
  expect(include.load("ping")).toMatchObject([{ when: [{ expression: "w" }] }]);
});

test("a role's arguments are validated against argument_specs.yml, which overrides meta/main.yml", () => {
  const files = {
    ...roleWithArgumentSpecs("t: {short_description: file}"),
    "roles/r/meta/main.yml": "argument_specs: {t: {short_description: meta}}",
    "roles/r/tasks/sub/t.yaml": "",
  };
  const { tasks, baseDir } = playOf(
    "tasks: [import_role: {name: r, tasks_from: sub/t}, import_role: {name: r, tasks_from: sub/t, rolespec_validate: false}]",
    files,
  );
  const check = {
    name: { value: "Validating arguments against arg spec 't' - file" },
    module: "validate_argument_spec",
    role: { name: "r" },
    baseDir: join(baseDir, "roles/r"),
  };
  expect(tasks).toMatchObject([{ block: [check] }, { block: [] }]);
  const other = roleWithArgumentSpecs("other: {options: {a: {options: {b: {elements: zzzzzz}}}}}");
  expect(loadSite(siteFiles("roles: [r]", other)).warnings).toEqual([expect.stringContaining("zzzzzz")]);
});

test("a prompt's booleans may be words in any case", () => {
  expect(playOf("vars_prompt: [{name: a, private: 'No', confirm: 'Yes'}]").varsPrompt).toMatchObject([
    { private: false, confirm: true },
  ]);
});

test.each([
  ["main: {KEY: x}", "short_description description author version_added seealso examples notes deprecated"],
  [
    "main: {options: {a: {KEY: x}}}",
    "required default choices description no_log version_added aliases removed_in_version removed_at_date removed_from_collection deprecated_aliases apply_defaults mutually_exclusive required_together required_one_of required_if required_by fallback",
  ],
])("a typo in any keyword of the argument spec %s gives a warning", (text, keys) => {
  const { warnings } = loadSite(
    siteFiles(
      "roles: [r]",
      roleWithArgumentSpecs(
        text.replace(
          "KEY: x",
          words(keys)
            .map((key) => `${key}x: x`)
            .join(),
        ),
      ),
    ),
  );
  expect(warnings.map((said) => /write "(\w+)"/.exec(said)?.[1])).toEqual(words(keys));
});

test("an argument spec accepts all of Ansible's types and may be empty", () => {
  const types = words("str int float bool list dict path raw json jsonarg bytes bits zzzzzz");
  const options = roleWithArgumentSpecs(
    `main: {options: {${types.map((type) => `${type}: {type: ${type}}`)}}}`,
  );
  expect(loadSite(siteFiles("roles: [r]", options)).warnings).toEqual([expect.stringContaining("zzzzzz")]);
  const { roles, baseDir } = playOf("roles: [r]", roleWithArgumentSpecs("main: {short_description: }"));
  const task = roles[0]?.role.tasks[0] as Task;
  expect([plain(task.name), plain(task.args.map)]).toEqual([
    "Validating arguments against arg spec 'main'",
    {
      argument_spec: {},
      validate_args_context: {
        type: "role",
        name: "r",
        path: join(baseDir, "roles/r"),
        argument_spec_name: "main",
      },
    },
  ]);
});

test.each(
  words(
    "hosts roles pre_tasks tasks post_tasks handlers vars_files vars_prompt gather_facts serial strategy order max_fail_percentage force_handlers",
  ),
)("%s on a block is rejected with a hint that it belongs to the play", (key) => {
  expect(errorFieldsOf(() => firstTask(`block: [], ${key}: x`)).fix).toBe(`align "${key}:" with "hosts:"`);
});

const aRole = '"a role" takes a name, or a mapping with role: NAME';
test.each<[string, object]>([
  ["becom: true", { fix: 'write "become" instead of "becom"' }],
  ["tasks: [{block: [], becom: true}]", { fix: 'write "become" instead of "becom"' }],
  ["tasks: [{ping: , always: []}]", { why: '"always" belongs at the same level as "block"' }],
  [
    "tasks: [include_tasks: {file: a, rolling: 1}]",
    { why: '"rolling" belongs at the same level as "block"' },
  ],
  ["become: rue", { fix: "write true" }],
  ["become: Yeah", { fix: "write true" }],
  ["become: not", { fix: "write false" }],
  ["vars: port=8080", { fix: 'write "port: 8080"' }],
  ["vars: the port=8080", { fix: 'write one "name: value" per line' }],
  ["vars: {a-b-c: 1}", { fix: 'write "a_b_c" instead of "a-b-c"' }],
  ["tasks: {pre-task: 1}", { fix: 'start each list item with "- "' }],
  [
    "name: ~, tasks: [{ping: , tags: [{a: 1}]}]",
    { state: "the value is a mapping", why: '"tags" takes a string' },
  ],
  ["vars_prompt: [{prompt: p}]", { fix: undefined }],
  ["vars_prompt: [{name: a, private: nope}]", { action: 'read "private"' }],
  ["vars_prompt: [{name: a, confirm: casino}]", { action: 'read "confirm"' }],
  ["tasks: [import_role: {name: r, public: nope}]", { action: 'read "public"' }],
  ["tasks: [import_role: {name: r, public: casino}]", { action: 'read "public"' }],
  ["tasks: [include_tasks: [a]]", { why: '"include_tasks" takes a name' }],
  [
    "tasks: [include_tasks: a=1]",
    { state: '"file" is missing', why: '"include_tasks" must specify the file to load' },
  ],
  [
    "tasks: [include_role: {}]",
    { state: '"name" is missing', why: '"include_role" must specify the role to load' },
  ],
  ["roles: [[r]]", { why: aRole, fix: undefined }],
  ["roles: [~]", { why: aRole }],
  ["roles: [{when: x}]", { why: aRole, fix: undefined }],
  ["roles: [zzzzz]", { fix: "create roles/zzzzz/tasks/main.yml in the playbook's directory" }],
  ["roles: [x/some.body]", { fix: "create roles/x/some.body/tasks/main.yml in the playbook's directory" }],
  ["roles: [some.body/x]", { fix: "create roles/some.body/x/tasks/main.yml in the playbook's directory" }],
  ["roles: [site.ym]", { fix: "provision galaxy install site.ym" }],
  [
    "roles: [aa.bb.cc.dd]",
    {
      why: expect.stringMatching(/^looked in \S+\/collections\/ansible_collections, \S+\/roles, \S+$/),
      fix: "provision galaxy collection install aa.bb",
    },
  ],
  [
    "handlers: [include_role: {name: r}]",
    {
      code: "bad-task",
      span: { column: 27 },
      why: "a handler must be a task, a block or include_tasks",
      fix: 'write "import_role", or include_tasks with a file that includes the role',
    },
  ],
  [
    "tasks: [import_role: {name: r, tasks_from: mian}]",
    {
      code: "missing-file",
      span: { column: 44 },
      why: expect.stringMatching(/^tasks_from must name a file in \S+\/roles\/r\/tasks$/),
      fix: expect.stringContaining("main.yml"),
    },
  ],
  [
    "tasks: [import_tasks: '{{ x }}']",
    { span: { column: 39 }, why: expect.stringContaining("before the play runs") },
  ],
  ["tasks: [import_tasks: self.yml]", { code: "bad-task", span: { column: 16 } }],
  [
    "roles: [self]",
    { code: "bad-role", why: expect.stringMatching(/^\S+site.yml → \S+self → \S+main.yml → \S+self$/) },
  ],
  ["tasks: [{action: 'debug msg=a b'}]", { span: { column: 40, length: 7 } }],
  ["tasks: [{action: {module: qqqqqq}}]", { state: 'there is no module "qqqqqq"', fix: "provision docs" }],
  ["tasks: [{action: include_tasks a, wehn: x}]", { action: 'read a task with "include_tasks"' }],
  [
    "tasks: [{action: import_tasks a, loop: [1]}]",
    { state: "an import cannot have a loop", span: { column: 25 } },
  ],
  ["tasks: [{hosts: a}]", { fix: 'start the play in the first column: "- hosts: …"' }],
  ["tasks: [{roles: a}]", { fix: "to run a role as a task, use include_role: {name: …}" }],
  ["tasks: [apt: vim git]", { fix: "use a named argument such as name=vim; see provision docs apt" }],
  ["tasks: [apt: 'name:vim']", { fix: 'write "name: vim" under the module, one argument per line' }],
  ["tasks: [apt: 'vim name:git']", { fix: "use a named argument such as name=vim; see provision docs apt" }],
  ["tasks: [apt: 'state= vim']", { fix: "use a named argument such as name=vim; see provision docs apt" }],
  [
    "tasks: [apt: 'state=x name=\"a\" vim']",
    { fix: "use a named argument such as name=vim; see provision docs apt" },
  ],
  ["tasks: [apt: 'vim { x }']", { state: 'expected key=value, found "vim { x }"' }],
])("a play with %s is rejected", (keywords, said) => {
  const files = {
    ...role,
    "self.yml": "[import_tasks: self.yml]",
    "roles/self/tasks/main.yml": "[import_role: {name: self}]",
  };
  expect(errorThrownBy(() => playOf(keywords, files))).toMatchObject(said);
});

test.each<[Files, object]>([
  [
    { "site.yml": "[import_playbook: b.yml]" },
    { code: "missing-file", action: 'read "import_playbook"', span: { column: 19 } },
  ],
  [
    { "site.yml": "[import_playbook: b.yml]", "b.yml": "[import_playbook: site.yml]" },
    { code: "bad-task", state: expect.stringContaining('site.yml" imports itself') },
  ],
  [
    { "site.yml": "[import_playbook: b.yml]", "b.yml": "[import_playbook: b.yml]" },
    { state: expect.stringContaining('b.yml" imports itself') },
  ],
  [{ "site.yml": "[import_playbook: '{{ x }}']" }, { isTooEarly: true, fix: undefined }],
  [{ "site.yml": "" }, { why: "a playbook is a list of plays, each with hosts and tasks" }],
  [
    { "site.yml": "[web]\na\n[db]\nb\n" },
    { span: { line: 1, column: 1 }, why: expect.stringContaining("looks like an inventory") },
  ],
  [{ "site.yml": "a: b: c\n  [web]\n[db] x\n[]" }, { code: "bad-yaml" }],
  [
    Object.fromEntries([..."abcdefghi"].map((name) => [`${name}.yml`, ""]).concat([["0.yml~", ""]])),
    { why: "the directory contains a.yml, b.yml, c.yml, d.yml, e.yml, f.yml, g.yml, h.yml" },
  ],
])("the invalid playbook in the files %j is rejected", (files, said) =>
  expect(errorThrownBy(() => loadSite(files))).toMatchObject(said),
);

describe("unknown module arguments", () => {
  const withNames = (names: string, keywords: string) =>
    loadSite(siteFiles(keywords), () => ({
      catalogue: {
        ...builtinModuleCatalogue,
        argumentNames: () => words(names).filter(Boolean),
        passesOver: (module) => module === "debug",
      },
    }));

  test.each([
    ["", "no arguments"],
    ["a b c d e f g h i j k l", "a, b, c, d, e, f, g, h, i, j, k, l"],
    ["a b c d e f g h i j k l m", "a, b, c, d, e, f, g, h, i, j, k, l, …"],
  ])(
    "the error lists at most twelve of the module's valid arguments (valid arguments: %j)",
    (names, shown) => {
      const { tasks } = withNames(
        names,
        "tasks: [{name: n, ping: {not_with_it: 1}, ignore_errors: true}, {name: n, debug: {zzz: 1}}]",
      ).play;
      expect(tasks).toMatchObject([
        {
          unknownArguments: [
            { action: 'read task "n"', why: `"ping" takes ${shown}`, fix: "provision docs ping" },
          ],
        },
        { unknownArguments: [] },
      ]);
    },
  );

  test("an unknown argument in module_defaults gives a warning only if it looks like a typo", () => {
    expect(withNames("data", "module_defaults: {ping: {dato: 1, zzzzzz: 2}}").warnings).toEqual([
      'Cannot read "module_defaults": module "ping" has no argument "dato" (write "data" instead of "dato")',
    ]);
  });
});

test.each([
  "when: {a: b}",
  "tasks: [{ping: , when: {a: b}}]",
  "tasks: [{block: [], when: {a: b}}]",
  "tasks: [{include_role: {name: r}, when: {a: b}}]",
  "tasks: [{import_role: {name: r}, when: {a: b}}]",
  "tasks: [{import_tasks: roles/r/tasks/main.yml, when: {a: b}}]",
  "roles: [{role: r, when: {a: b}}]",
  "tasks: [{ping: , until: {a: b}}]",
  "tasks: [{ping: , loop: [], loop_control: {break_when: {a: b}}}]",
  "tasks: [{ping: , when: [a, [b, c]]}]",
])("a condition that YAML parses as a mapping or a list is an error: %s", (keywords) => {
  expect(() => loadSite(siteFiles(keywords, role))).toThrow("which would always be true");
});

test("a duplicate key gives a warning", () =>
  expect(loadSite(siteFiles("name: a, name: b")).warnings).toEqual([
    expect.stringContaining("duplicate key"),
  ]));

test.each<[string, object, string?]>([
  ['action: {module: "file path=/a\\nmode=1"}', { path: "/a", mode: "1" }],
  ['action: "{{ansible_facts.pkg_mgr}} name=a"', { name: "a" }],
  ['action: "debug msg={{ ansible_pkg_mgr }}"', { msg: "{{ ansible_pkg_mgr }}" }],
  ['shell: "a\\nb"', {}, "a\nb"],
  ['shell: "chdir=/\\n"', { chdir: "/" }],
  ["command: argv=1 free_form=2 _raw_params=3 x", {}, "argv=1 free_form=2 _raw_params=3 x"],
])("the task {%s} is parsed into the arguments %j", (text, map, freeForm) => {
  const { args } = firstTask(text);
  expect([args.map, args.freeForm, args.variable].map(plain)).toEqual([map, freeForm, undefined]);
});

test("a comma inside a template does not split tags, even across lines", () => {
  const { tags } = firstTask('ping: , tags: "{% if f(1,\\n2) %},b,{% endif %}"');
  expect(tags).toMatchObject([{ value: "{% if f(1,\n2) %}" }, "b", { value: "{% endif %}" }]);
});

test("the source location of a play or task is that of its name, or its start if it has no name", () => {
  const named = playOf(
    "name: n, tasks: [{ping: , name: m}, {ping: }, {include_tasks: a}, {import_tasks: a}, {import_role: {name: r}}]",
    { ...role, a: "" },
  );
  expect([playOf("tasks: []"), named, ...named.tasks].map(({ span }) => span.column)).toEqual([
    3, 22, 48, 52, 62, 82, 101,
  ]);
});

test("a role's tasks, includes and blocks record their role and its directory, and other tasks use the playbook's directory", () => {
  const tasks =
    "[ping: , include_tasks: a, include_role: {name: r}, action: '{{ m }}', block: [], import_tasks: a]";
  const play = playOf("roles: [r], tasks: [import_tasks: sub/b]", {
    "roles/r/tasks/main.yml": tasks,
    a: "",
    "sub/b": "[ping: ]",
  });
  const ofRole = { role: { name: "r" } };
  const started = { ...ofRole, baseDir: join(play.baseDir, "roles/r") };
  expect(play.roles[0]?.role.tasks).toMatchObject([
    started,
    started,
    started,
    started,
    ofRole,
    { ...ofRole, name: "", listen: [] },
  ]);
  expect(play.tasks).toMatchObject([{ block: [{ baseDir: play.baseDir }] }]);
});

test("a block's ignore_errors applies to nested blocks and includes", () => {
  expect(
    firstTask<Block>("ignore_errors: true, block: [block: [ping: ], include_tasks: a]").block,
  ).toMatchObject([{ block: [{ mayFail: true }] }, { mayFail: true }]);
});

describe("an include", () => {
  test("inline arguments override those under args:, and only unrecognized ones become variables", () => {
    const include = firstTask<IncludeTasks>("include_tasks: a x=1, args: {file: b, apply: {tags: t}}");
    expect([include.file, include.apply, include.vars].map(plain)).toEqual(["a", { tags: "t" }, { x: "1" }]);
    expect(plain(firstTask<IncludeRole>("include_role: {name: r, apply: {tags: t}}").apply)).toEqual({
      tags: "t",
    });
    expect(firstTask('action: "import_tasks a\\nx=1"', { a: "" }).kind).toBe("block");
  });

  test('an undefined variable in a templated module name renders as "of_an_undefined_name" instead of raising an error', () => {
    const include = firstTask<IncludeTasks>(
      'action: "{{ a\\n}}_{{b}} x=1\\ny=2", loop: [1], loop_control: {loop_var: i}',
    );
    expect(plain(include.file)).toBe(
      "{{ ( a\n) | default('of_an_undefined_name') }}_{{ (b) | default('of_an_undefined_name') }}",
    );
    const [task] = include.load("set_{{fa{%ct") as Task[];
    expect([plain(task?.args.map), task?.loop?.loopVar]).toEqual([{ x: "1", y: "2" }, "i"]);
  });

  test("include_role skips argument validation with rolespec_validate: false", () => {
    const files = {
      ...roleWithArgumentSpecs("main: {}"),
      "roles/r/tasks/main.yml": "[include_role: {name: r, rolespec_validate: false}]",
    };
    const include = playOf("roles: [r]", files).roles[0]?.role.tasks[1] as IncludeRole;
    expect(include.load({ role: "r" }).role.tasks).toMatchObject([{ kind: "include-role" }]);
  });

  test("an include in a role's handlers loads its file from handlers/", () => {
    const { roles } = playOf("roles: [r]", {
      "roles/r/handlers/main.yml": "[include_tasks: a]",
      "roles/r/handlers/a": "[ping: ]",
      "roles/r/tasks/a": "[debug: ]",
    });
    const include = roles[0]?.role.handlers[0] as IncludeTasks;
    expect(actionsOf(include.load("a"))).toEqual(["ping"]);
  });
});

describe("a templated import name", () => {
  const byX = "[import_tasks: '{{ x }}.yml']";
  const files = {
    "a.yml": "[ping: ]",
    "x.yml": byX,
    "roles/r/tasks/main.yml": byX,
    "roles/a/tasks/main.yml": "[ping: ]",
    "roles/r/tasks/a.yml": "[ping: ]",
    "a.vars": "x: a",
  };
  const inRole = (text: string) => ({ "roles/r/tasks/main.yml": `[import_tasks: '${text}']` });
  test.each<[string, Files?]>([
    [`tasks: [{vars: {x: a}, block: [{vars: {y: b}, block: ${byX}}]}]`],
    ["tasks: [{import_tasks: x.yml, vars: {x: a}}]"],
    ["tasks: [{vars: {x: b}, block: [{import_tasks: '{{ x }}.yml', vars: {x: a}}]}]"],
    ["tasks: [{import_role: {name: r}, vars: {x: a}}]"],
    ["tasks: [{import_role: {role: '{{ x }}', public: '{{ p }}'}, vars: {x: a, p: yes}}]"],
    ["tasks: [{import_role: {name: r, tasks_from: '{{ x }}'}, vars: {x: a}}]"],
    ["roles: [{role: '{{ x }}', vars: {x: a}}]"],
    ["roles: [r]", { "roles/r/vars/main.yml": "x: a", "roles/r/defaults/main.yml": "x: b" }],
    ["roles: [r]", { "roles/r/defaults/main.yml": "x: a" }],
    ["roles: [r]", inRole("{{ role_path }}/../{{ role_name }}/tasks/a.yml")],
    ["roles: [r]", { ...inRole('{{ lookup("file", "which") }}'), "roles/r/tasks/which": "a.yml" }],
    [`vars: {f: a}, vars_files: '{{ f }}.vars', tasks: ${byX}`],
    [`vars: {x: a}, handlers: ${byX}`],
    ["tasks: [import_tasks: '{{ groups.web[0] }}.yml']"],
    ["vars: {extra: b}, tasks: [import_tasks: '{{ extra }}.yml']"],
  ])("can use the variables of a play with %s (extra files: %j)", (keywords, more) => {
    const options = {
      groups: () => ({ web: ["a"] }),
      extraVars: new Map([["extra", dataVariable("a", "-e")]]),
    };
    const { tasks, handlers, roles } = loadSite(
      siteFiles(keywords, { ...files, ...more }),
      () => options,
    ).play;
    expect(actionsOf([...tasks, ...handlers, ...roles.flatMap((each) => each.role.tasks)])).toEqual(["ping"]);
  });

  test("can use the enclosing include's variables together with its loop variables", () => {
    const item = new Map([["item", dataVariable("b", "loop")]]);
    expect(
      actionsOf(firstTask<IncludeTasks>("include_tasks: x.yml, vars: {x: a}", files).load("x.yml", item)),
    ).toEqual(["ping"]);
    expect(
      actionsOf(
        firstTask<IncludeRole>("include_role: {name: r}, vars: {x: a}", files).load({ role: "r" }, item).role
          .tasks,
      ),
    ).toEqual(["ping"]);
  });
});

describe("a role", () => {
  test("prefers .yml to .yaml, reads .json, and skips hidden files and backups in a directory", () => {
    const { roles } = playOf("roles: [r]", {
      "roles/r/tasks/main.yml": "[ping: ]",
      "roles/r/tasks/main.yaml": "[debug: ]",
      "roles/r/vars/main.json": '{"v": 1}',
      "roles/r/defaults/main/a~b.yaml": "a: 1",
      "roles/r/defaults/main/.b.yml": "b: 1",
      "roles/r/defaults/main/c/.d": "d: 1",
      "roles/r/defaults/main/e~": "e: 1",
      "roles/r/meta/main.yml": "allow_duplicates: false",
    });
    const { tasks = [], vars, defaults, allowDuplicates } = roles[0]?.role ?? {};
    expect([actionsOf(tasks), plain(vars), plain(defaults), allowDuplicates]).toEqual([
      ["ping"],
      { v: 1 },
      { a: 1 },
      false,
    ]);
  });

  test("a role file requested as .yml is also found as .yaml, and a role may import its own other task files", () => {
    const { block, role } = firstTask<Block>("import_role: {name: r, vars_from: v.yml}", {
      "roles/r/tasks/main.yml": "[import_role: {name: r, tasks_from: t.yml}]",
      "roles/r/tasks/t.yaml": "[ping: ]",
      "roles/r/vars/v.yaml": "v: 1",
    });
    expect([actionsOf(block), plain(role?.vars)]).toEqual([["ping"], { v: 1 }]);
  });

  test("two imports of a role count as duplicates despite different when or tags, but not with different vars or files", () => {
    const uses = [
      "}",
      "}, when: a",
      "}, vars: {a: 1}",
      "}, tags: a",
      ...words("tasks vars defaults handlers").map((part) => `, ${part}_from: main}`),
      "}",
    ];
    const blocks = playOf(`tasks: [${uses.map((use) => `{import_role: {name: r${use}}`)}]`, role)
      .tasks as Block[];
    const once = blocks.map((each) => each.invocation?.once);
    expect(once.map((each) => once.indexOf(each))).toEqual([0, 0, 2, 0, 4, 5, 6, 7, 0]);
    expect(new Set(blocks.map((each) => each.use)).size).toBe(9);
  });

  test("entries under roles: are duplicates only if they have the same role name and parameters", () => {
    const once = playOf("roles: [{role: r, a: 1}, {role: r, a: 2}, {role: s, a: 1}, {role: r, a: 1}]", {
      ...role,
      "roles/s/x": "",
    }).roles.map((each) => each.once);
    expect(once.map((each) => once.indexOf(each))).toEqual([0, 1, 2, 0]);
  });

  test("is looked up in the nearest collection first, and on the roles path before sibling directories", () => {
    const of = (name: string) => `collections/ansible_collections/n/${name}`;
    const files = {
      [`${of("a")}/roles/web/x`]: "",
      [`${of("b")}/roles/web/x`]: "",
      [`${of("a")}/roles/top/meta/main.yml`]: "{collections: n.b, dependencies: [web]}",
      [`${of("a")}/roles/top/tasks/main.yml`]: "[import_tasks: '{{ role_name }}.yml']",
      [`${of("a")}/roles/top/tasks/top.yml`]: "",
      "x/r/meta/main.yml": "dependencies: [d]",
      "x/d/x": "",
      "path/d/x": "",
    };
    const { roles, tasks, baseDir } = loadSite(
      siteFiles(
        "collections: n.a, roles: [top, x/r], tasks: [{import_role: {name: web}, collections: n.b}]",
        files,
      ),
      (dir) => ({ rolesPath: [join(dir, "path")] }),
    ).play;
    expect([roles[0]?.role.name, tasks[0]?.role?.name, roles[2]?.role.dir]).toEqual([
      "n.a.web",
      "n.b.web",
      join(baseDir, "path/d"),
    ]);
  });

  test("a role dependency records its parameters, its variables and the roles that depend on it", () => {
    const files = {
      ...role,
      "roles/top/meta/main.yml": "dependencies: [mid]",
      "roles/mid/meta/main.yml": "dependencies: [{role: r, p: 1, vars: {v: 2}}]",
    };
    expect(playOf("roles: [top]", files).roles[0]?.within?.map((each) => each.role.name)).toEqual([
      "top",
      "mid",
    ]);
    const [inner] = firstTask<Block>("import_role: {name: mid}", files).block as Block[];
    expect(inner).toMatchObject({ name: "", listen: [], invocation: { once: expect.any(String) } });
    expect([inner?.invocation?.params, inner?.invocation?.vars].map(plain)).toEqual([{ p: 1 }, { v: 2 }]);
  });

  const roles = "collections/ansible_collections/ns/co/roles";
  test.each<[string, string, string]>([
    ["collections: ns.co, roles: [web]", "site.yml", "ns.co.web"],
    ["collections: x.y, tasks: [{import_role: {name: web}, collections: ns.co}]", "site.yml", "ns.co.web"],
    [`roles: [${roles}/web]`, "site.yml", "ns.co.web"],
    [`roles: [${roles}/sub/inner]`, "site.yml", "ns.co.inner"],
    ["roles: [ns.co.sub.inner]", "site.yml", "ns.co.inner"],
    ["roles: [web]", `${dirname(roles)}/playbooks/up.yml`, "ns.co.web"],
    ["roles: [../../../../../own]", `${dirname(roles)}/playbooks/up.yml`, "ns.co.web"],
    ["roles: [.]", "x/site.yml", "."],
  ])("a play with {%s} in the file %s finds the collection role %s", (keywords, file, name) => {
    const files = {
      [file]: `- {hosts: all, ${keywords}}`,
      [`${roles}/web/x`]: "",
      [`${roles}/sub/inner/x`]: "",
      "own/meta/main.yml": "dependencies: [web]",
    };
    const { play } = loadSite(files, undefined, file);
    expect((play.roles[0] ?? play.tasks[0])?.role?.name).toBe(name);
  });

  test("a collection's playbook can be imported by its full name with a file extension", () => {
    expect(
      loadSite({
        "site.yml": "[import_playbook: ns.co.up.yml]",
        [`${dirname(roles)}/playbooks/up.yaml`]: "[hosts: up]",
      }).play.name,
    ).toBe("up");
  });

  test("an ansible.legacy module is searched for in the role's library/ before the playbook's", () => {
    const beside = vi.fn(() => "own");
    const thirdPartyModules = {
      deprecations: () => [],
      useRole: vi.fn(),
      beside,
      find: vi.fn(),
      hasLookup: vi.fn(),
      takes: vi.fn(),
      miss: vi.fn(),
    };
    const { baseDir } = loadSite(
      siteFiles("roles: [r]", { "roles/r/tasks/main.yml": "[ansible.legacy.x: ]" }),
      () => ({ catalogue: { ...builtinModuleCatalogue, thirdPartyModules } }),
    ).play;
    expect(beside).toHaveBeenLastCalledWith("x", {
      near: [join(baseDir, "roles/r"), baseDir],
      collections: [],
    });
  });
});

test("the decrypt callback receives a vault-encrypted playbook's text and source location", () => {
  const decrypt = vi.fn(() => "[hosts: a]");
  const { baseDir } = loadSite({ "site.yml": "$ANSIBLE_VAULT;" }, () => ({ decrypt })).play;
  expect(decrypt.mock.calls).toEqual([
    ["$ANSIBLE_VAULT;", { file: join(baseDir, "site.yml"), line: 1, column: 1 }],
  ]);
});

test("a role path is relative to the playbook, even if a task file in a subdirectory imports the role", () => {
  const files = siteFiles("tasks: [import_tasks: sub/a, import_role: {name: far/q}]", {
    "sub/a": "[import_role: {name: x/r}]",
    "x/r/a": "",
    "sub/x/r/a": "",
    "here/far/q/a": "",
  });
  const { tasks, baseDir } = loadSite(files, (dir) => ({ cwd: join(dir, "here") })).play;
  expect(tasks).toMatchObject([
    { block: [{ role: { dir: join(baseDir, "x/r") } }] },
    { role: { name: "q" } },
  ]);
});

test("an import keeps its vars, a task keeps all notify entries, and empty loop_control values are ignored", () => {
  expect(plain(firstTask<Block>("import_tasks: a, vars: {x: 1}", { a: "" }).vars)).toEqual({ x: 1 });
  const { notify, loop } = firstTask(
    "ping: , notify: [a, b], loop: [], loop_control: {label: , index_var: }",
  );
  expect([notify.map(plain), loop?.label, loop?.indexVar]).toEqual([["a", "b"], undefined, undefined]);
});

test("a role's meta/main.yml also applies with tasks_from", () => {
  const files = { ...role, "roles/s/meta/main.yml": "dependencies: [r]", "roles/s/tasks/t.yml": "[debug: ]" };
  expect(actionsOf([firstTask("import_role: {name: s, tasks_from: t}", files)])).toEqual(["ping", "debug"]);
});

test("key=value pairs after a {{ template }} are parsed as arguments, and a value's location excludes its key", () => {
  const { map, variable } = firstTask("debug: '{{ more }} verbosity=1'").args;
  expect([map, variable].map(plain)).toEqual([{ verbosity: "1" }, "{{ more }}"]);
  expect(firstTask<IncludeTasks>("include_tasks: tasks").file.span).toMatchObject({ column: 40, length: 5 });
});
