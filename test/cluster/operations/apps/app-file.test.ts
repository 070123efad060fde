// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the files of apps hold them
import { describe, expect, test } from "vitest";
import type { ProvisionError } from "../../../../src/base/errors/errors.ts";
import {
  appIdsIn,
  readAppFile,
  readJobsIn,
  rejectDuplicateDefinitions,
  rejectOverlappingDefinitions,
  withDefaults,
} from "../../../../src/cluster/operations/apps/app-file.ts";
import {
  throwViolations,
  withWarningLocation,
} from "../../../../src/cluster/operations/apps/validation-errors.ts";

const read = (text: string, env: Record<string, string> = {}) => readAppFile(text, "www.yml", env);
const jsonOf = (text: string, env: Record<string, string> = {}) => read(text, env).map(({ json }) => json);

function errorsOf(work: () => unknown): readonly string[] {
  try {
    work();
  } catch (error) {
    const { also } = error as ProvisionError;
    return [error as ProvisionError, ...also].map(
      ({ span, state }) => `${span?.line}:${span?.column} ${state}`,
    );
  }
  return [];
}

describe("reading an app file:", () => {
  test("variables are substituted in YAML and JSON, as numbers if unquoted and as strings if quoted", () => {
    const env = { COUNT: "3", TAG: "1.27", NAME: "www" };
    const yaml = 'id: ${NAME}\ninstances: ${COUNT}\nenv: {TAG: "${TAG}"}\ncmd: "nginx:${TAG}-${COUNT}"\n';
    expect(jsonOf(yaml, env)).toEqual([
      { id: "www", instances: 3, env: { TAG: "1.27" }, cmd: "nginx:1.27-3" },
    ]);
    const json = '{"id": "${NAME}", "instances": ${COUNT}}';
    expect(jsonOf(json, env)).toEqual([{ id: "www", instances: 3 }]);
  });

  test("env and label values stay strings, even if unquoted and they look like another type", () => {
    const yaml = "id: a\nenv:\n  TAG: ${TAG}\n  ON: ${ON}\nlabels:\n  commit: ${SHA}\n";
    expect(jsonOf(yaml, { TAG: "1.10", ON: "null", SHA: "0123456" })).toEqual([
      { id: "a", env: { TAG: "1.10", ON: "null" }, labels: { commit: "0123456" } },
    ]);
  });

  test("the output of app show --json is read without variable substitution, and its version is dropped", () => {
    const app = { id: "/a", cmd: "echo $$ ${HOME}", env: { "${K}": "${NOPE}" } };
    const shown = JSON.stringify({ ...app, version: "2026-01-01T00:00:00.000Z", versionInfo: {} });
    const warnings: string[] = [];
    const [said] = readAppFile(shown, "-", { HOME: "/root" }, (text) => warnings.push(text));
    expect(said?.json).toEqual({ ...app, versionInfo: {} });
    expect(warnings).toEqual(
      ["${HOME}", "${K}", "${NOPE}"].map((one) => expect.stringContaining(`${one} is not substituted`)),
    );
    expect(jsonOf("id: a\nversion: v1")).toEqual([{ id: "a", version: "v1" }]);
  });

  test("an app may be wrapped in the envelope of a GET response", () => {
    const app = { id: "/a", cmd: "echo $$", versionInfo: {} };
    expect(jsonOf(JSON.stringify({ app: { ...app, version: "v1" } }))).toEqual([app]);
    expect(jsonOf("app: {id: b}\nid: a")).toEqual([{ app: { id: "b" }, id: "a" }]);
  });

  test("$$ becomes $, and $PORT is left for the task's shell", () => {
    expect(jsonOf('id: a\ncmd: "serve $PORT $${HOST} $$"\n')).toEqual([
      { id: "a", cmd: "serve $PORT ${HOST} $" },
    ]);
  });

  test("the error for an unset one-letter variable does not suggest the shell's variable _", () => {
    expect(() => read("id: ${V}", { _: "/usr/bin/node" })).toThrow(
      expect.objectContaining({ fix: "set the variable, or write $${V} to leave it for the task's shell" }),
    );
  });

  test("in commands, variables that the task defines are left for its shell", () => {
    const check = "id: a\nhealthChecks: [{protocol: COMMAND, command: {value: 'test ${PORT0}'}}]\n";
    expect(jsonOf(check)).toMatchObject([{ healthChecks: [{ command: { value: "test ${PORT0}" } }] }]);
    const option = "id: a\ncontainer: {docker: {parameters: [{key: hostname, value: '${HOST}'}]}}\n";
    expect(errorsOf(() => read(option))).toEqual([
      expect.stringContaining("environment variable HOST is not set"),
    ]);
    const text = 'id: a\nenv: {OPTS: -v}\ncmd: "serve ${OPTS} ${PORT0} ${MESOS_SANDBOX} ${HOST}"\n';
    expect(jsonOf(text)).toMatchObject([{ cmd: "serve ${OPTS} ${PORT0} ${MESOS_SANDBOX} ${HOST}" }]);
    expect(errorsOf(() => read("id: a\nlabels: {host: ${HOST}}\n"))).toEqual([
      "2:16 environment variable HOST is not set",
    ]);
  });

  test("a default applies to an unset variable, and with :- also to an empty one", () => {
    const text = 'id: a\ninstances: ${N:-2}\nenv: {A: ${A:-x:1}, B: "${B-b, c}", C: "${C:-}"}\n';
    expect(jsonOf(text)).toEqual([{ id: "a", instances: 2, env: { A: "x:1", B: "b, c", C: "" } }]);
    expect(jsonOf(text, { N: "", A: "a", B: "" })).toMatchObject([{ instances: 2, env: { A: "a", B: "" } }]);
    expect(jsonOf('id: a\nenv: {V: v}\ncmd: "run ${PORT0:-80} ${V:-w} ${W:-w}"')).toMatchObject([
      { cmd: "run ${PORT0:-80} ${V:-w} w" },
    ]);
    expect(jsonOf("id: /shop/${B:-main}", { B: "" })).toEqual([{ id: "/shop/main" }]);
    expect(errorsOf(() => read("id: /shop/${B:-}\nmem: ${M:-}"))).toEqual([
      expect.stringContaining("1:11 B is empty, so the id"),
      "2:6 M is empty",
    ]);
  });

  test("a variable's value cannot inject YAML", () => {
    const evil = 'x"\ninstances: 9\n#';
    expect(jsonOf('id: a\ncmd: "echo ${TEXT}"\n', { TEXT: evil })).toEqual([
      { id: "a", cmd: `echo ${evil}` },
    ]);
  });

  test("all undefined variables are reported together, each with its location", () => {
    const text = 'id: a\ninstances: ${COUNT}\ncmd: "run ${X} ${Y:-${Z}}"\n';
    expect(errorsOf(() => read(text))).toEqual([
      "2:12 environment variable COUNT is not set",
      "3:11 environment variable X is not set",
      '3:16 "${Y:-${Z}" is not a valid variable reference',
    ]);
  });

  test("a syntax error shows the line as it was written", () => {
    const text = 'id: a\ncmd: "${X}\n';
    expect(() => read(text)).toThrow(
      expect.objectContaining({
        span: expect.objectContaining({ sourceLine: expect.stringContaining("${X}") }),
      }),
    );
  });

  test("a list can contain apps and groups, and a group's app ids are resolved", () => {
    const [a, b] = read(
      "- {id: a}\n- id: /shop\n  apps: [{id: web}]\n  groups: [{id: x, apps: [{id: /shop/x/y}]}]\n",
    );
    expect([a?.kind, b?.kind]).toEqual(["app", "group"]);
    expect(b && appIdsIn(b)).toEqual(["/shop/web", "/shop/x/y"]);
  });

  test("a file may have several YAML documents, and errors give the line in the file", () => {
    expect(jsonOf("# apps\n---\nid: a\n---\n- id: b\n---\n")).toEqual([{ id: "a" }, { id: "b" }]);
    expect(jsonOf("%YAML 1.2\n--- # one\nid: a\n--- # no more\n")).toEqual([{ id: "a" }]);
    expect(errorsOf(() => read("id: a\n---\n\ncmd: x\n"))).toEqual(['4:1 the definition has no "id"']);
    expect(errorsOf(() => read("---\n"))).toEqual(["1:4 expected an app definition"]);
  });

  test("JSON may have comments", () => {
    const text = '{ // the shop\n "id": "a", /* "cpus": 1 */ "fetch": [{"uri": "http://b/c"}] }';
    const [app] = readAppFile(text, "a.json", {});
    expect(app?.json).toEqual({ id: "a", fetch: [{ uri: "http://b/c" }] });
  });

  test("a missing, non-string or duplicate id is rejected", () => {
    expect(errorsOf(() => read("cmd: x\n"))).toEqual(['1:1 the definition has no "id"']);
    for (const id of ["2048", "off"])
      expect(errorsOf(() => read(`id: ${id}\n`))).toEqual(['1:1 "id" must be a string']);
    expect(errorsOf(() => rejectDuplicateDefinitions(read("- id: a\n- id: /a\n")))).toEqual([
      "2:3 /a is defined twice",
    ]);
    expect(errorsOf(() => read("[]"))).toEqual(["1:1 expected an app definition"]);
  });

  test.each([
    ["{id: /g, apps: []}", "{id: /g/a}", true],
    ["{id: /, groups: []}", "{id: /g/a}", true],
    ["{id: /g, groups: [{id: h, apps: []}]}", "{id: /g/h/a}", true],
    ["{id: /g, groups: [{id: h, apps: []}]}", "{id: /g/h, apps: []}", true],
    ["{id: /g, groups: []}", "{id: /g/h, apps: []}", true],
    ["{id: /g, groups: []}", "{id: /g/a}", false],
    ["{id: /g, apps: []}", "{id: /g/h, apps: []}", false],
    ["{id: /g, groups: [{id: h}]}", "{id: /g/h, apps: []}", false],
    ["{id: /g, apps: [], groups: []}", "{id: /gh/a}", false],
  ])(
    "an app or group is rejected if deploying an enclosing group would overwrite it (group: %s; definition: %s; rejected: %s)",
    (group, inner, isRefused) => {
      const refuse = expect(() => rejectOverlappingDefinitions(read(`- ${inner}\n- ${group}\n`)));
      (isRefused ? refuse : refuse.not).toThrow();
    },
  );
});

describe("Marathon's validation messages", () => {
  const [app] = read("id: a\ncpus: many\nhealthChecks:\n  - protocol: HTTP\n    path: 7\n");
  if (app === undefined) throw new Error("the file has an app");

  test("an error points at the field's line, or at its parent if the field is missing", () => {
    const violations = [
      { path: "/cpus", errors: ["error.expected.jsnumber"] },
      { path: "/healthChecks(0)/path", errors: ["error.expected.jsstring"] },
      { path: "/healthChecks(0)/port/x", errors: ["is wrong"] },
    ];
    expect(errorsOf(() => throwViolations(violations, app.node))).toEqual([
      "2:7 cpus: must be a number",
      "5:11 healthChecks(0)/path: must be a string: put it in quotes",
      "4:5 healthChecks(0)/port/x: is wrong",
    ]);
  });

  test("a warning also points at the field's line", () => {
    expect(withWarningLocation(app.node, "/cpus is odd")).toBe("www.yml:2: /cpus is odd");
    expect(withWarningLocation(app.node, "all ports are given away")).toBe("all ports are given away");
  });
});

test("keys are kept as written, even those that YAML would read as a boolean or a number", () => {
  expect(jsonOf("id: a\nenv: {OFF: a, NO: b, 010: c}\nlabels: {on: d, 1.10: e}\n")).toEqual([
    { id: "a", env: { OFF: "a", NO: "b", "010": "c" }, labels: { on: "d", "1.10": "e" } },
  ]);
});

test("an empty variable cannot turn an id into that of another app or group", () => {
  const ids = (id: string) => read(`id: ${id}\napps: []\n`, { E: "" }).map((said) => said.id);
  for (const id of ["/${E}", "/shop/${E}/", "shop/${E}${E}", "/shop/${E}/web", "/${E}/web"])
    expect(errorsOf(() => ids(id))).toEqual([expect.stringContaining("is empty")]);
  expect(["/shop${E}", "${E}/shop", "/${E}shop", "/"].flatMap(ids)).toEqual(["/shop", "/shop", "/shop", "/"]);
});

test("an empty unquoted variable is rejected, except as an env or label value", () => {
  for (const E of ["", " "])
    expect(errorsOf(() => read("id: a\ninstances: ${E}\n", { E }))).toEqual(["2:12 E is empty"]);
  expect(jsonOf('id: a\nuser: "${E}"\nenv:\n  A: ${E}\nlabels:\n  b: ${E}\n', { E: "" })).toEqual([
    { id: "a", user: "", env: { A: "" }, labels: { b: "" } },
  ]);
});

test("a group with a misspelled apps or groups field is not taken for an app", () => {
  expect(errorsOf(() => read("id: g\naps: []\n"))).toEqual(['2:1 unknown field "aps"']);
  expect(errorsOf(() => read("id: g\ngroup: []\n"))).toEqual(['2:1 unknown field "group"']);
  expect(errorsOf(() => read("id: a\ncmd: x\naps: []\n"))).toEqual([]);
});

test("a group without a dependencies field gets an empty list, unless the file gives only the group's id", () => {
  const groups = "[{id: a, apps: []}, {id: b, apps: [], dependencies: [../a]}, {id: elsewhere}]";
  expect(read(`id: g\ngroups: ${groups}\n`).map((said) => withDefaults(said, new Map()))).toEqual([
    {
      id: "g",
      dependencies: [],
      groups: [
        { id: "a", apps: [], dependencies: [] },
        { id: "b", apps: [], dependencies: ["../a"] },
        { id: "elsewhere" },
      ],
    },
  ]);
});

test("an app without an instance count keeps its current count, if it exists", () => {
  const counts = new Map([
    ["/www", 3],
    ["/own", 3],
  ]);
  const said = read("[{id: /www}, {id: /own, instances: 1}, {id: /new}]");
  expect(said.map((one) => withDefaults(one, counts))).toStrictEqual([
    { id: "/www", instances: 3 },
    { id: "/own", instances: 1 },
    { id: "/new" },
  ]);
});

test.each([
  ["[]", "{id: /a/b/c}", true],
  ["[{id: b}]", "{id: /a/b, apps: []}", false],
  ["[{id: b, apps: []}]", "{id: /a/b, apps: []}", true],
  ["[{id: b, groups: []}]", "{id: /a/b/c}", false],
])(
  "an app or group is rejected if the subgroup list of /a would overwrite it (subgroups: %s; definition: %s; rejected: %s)",
  (groups, inner, isSo) => {
    expect(
      errorsOf(() => rejectOverlappingDefinitions(read(`[{id: /a, groups: ${groups}}, ${inner}]`))),
    ).toHaveLength(isSo ? 1 : 0);
  },
);

test("a JSON comment may end in a quote, and later YAML documents keep their line numbers", () => {
  expect(readAppFile('{"id": "/a"} // called "a"', "a.json", {}).map(({ id }) => id)).toEqual(["/a"]);
  expect(errorsOf(() => read("\nid: /a\n---\nid: ${NAME}\n"))).toEqual([
    "4:5 environment variable NAME is not set",
  ]);
});

test("a vault value is rejected, and an id segment is rejected only if all its variables are empty", () => {
  expect(errorsOf(() => read("id: /a\ncmd: !vault secret"))).toEqual([
    expect.stringContaining("!vault values are not supported in app files"),
  ]);
  expect(jsonOf("id: /a/${A}${B}", { A: "", B: "b" })).toEqual([{ id: "/a/b" }]);
  expect(() => read("id: /a/${A}", { A: "" })).toThrow(expect.objectContaining({ fix: "give A a value" }));
});

test("the error for a missing variable points at its position inside the string", () => {
  expect(errorsOf(() => read("id: /a\ncmd: ${A} now"))).toEqual(["2:6 environment variable A is not set"]);
});

test.each<[string, () => unknown, object]>([
  [
    "no map",
    () => read("text"),
    {
      code: "bad-app",
      action: 'deploy "www.yml"',
      why: "an app is a mapping with fields such as id, cmd and cpus",
    },
  ],
  [
    "an unquoted numeric id",
    () => read("id: 1"),
    { why: "without quotes, YAML reads this value as a number or a boolean", fix: "quote the id" },
  ],
  ["an empty id", () => read('id: ""'), { state: 'the definition has no "id"', fix: "id: /www" }],
  ["a misspelled apps key", () => read("id: g\naps: []"), { fix: "write apps" }],
  [
    "a twin",
    () => rejectDuplicateDefinitions(read("- id: a\n- id: b\n- id: a")),
    { why: "the first definition is at www.yml:1" },
  ],
  [
    "a group inside a group that another file defines",
    () =>
      rejectOverlappingDefinitions([
        ...readAppFile("\n\n{id: /g, groups: [{id: h, groups: []}]}", "g.yml", {}),
        ...read("{id: /g/h, apps: []}"),
      ]),
    {
      state: "/g/h is part of /g",
      span: { file: "www.yml", line: 1 },
      why: "g.yml:3 defines the full contents of /g, so deploying it destroys anything that it does not list",
      fix: "define it only in g.yml",
    },
  ],
  [
    "a JSON-style comment in a non-JSON file",
    () => readAppFile("id: a\n/* x */", "a.json.yml", {}),
    { span: { file: "a.json.yml" } },
  ],
  [
    "a variable that appears both escaped and unescaped",
    () => read('{id: a, x: "$${NO}", y: "b ${NO}"}'),
    { span: { column: 28, length: 5 } },
  ],
  ["a variable on a later line", () => read("id: a\ncmd: |\n  ${NO}"), { span: { line: 2, column: 6 } }],
  [
    "a variable that only ends with a task variable's name",
    () => read("id: a\ncmd: x ${DB_HOST}"),
    { state: "environment variable DB_HOST is not set" },
  ],
  [
    "a variable that only starts with a task variable's name",
    () => read("id: a\ncmd: x ${HOSTS}"),
    { state: "environment variable HOSTS is not set" },
  ],
  ["no name", () => read('id: a\ncmd: "x ${}"'), { state: '"${}" is not a valid variable reference' }],
  [
    "a line with a variable and no id",
    () => read("{cmd: ${A}}", { A: "a" }),
    { span: { sourceLine: "{cmd: ${A}}" } },
  ],
  [
    "a misspelled key on a line with a variable",
    () => read("{id: ${A}, aps: []}", { A: "a" }),
    { span: { sourceLine: "{id: ${A}, aps: []}" } },
  ],
])(
  "an invalid app file is rejected with the position or cause of the mistake (case: %s)",
  (_, work, told) => {
    let error: unknown;
    try {
      work();
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toMatchObject(told);
  },
);

test.each<[string, object]>([
  ["args: [a]\naps: []", { args: ["a"], aps: [] }],
  ["container: {}\naps: []", { container: {}, aps: [] }],
  ["cmd: a --- b\n---x: 1", { cmd: "a --- b", "---x": 1 }],
  ["cmd: ${N}0\nuser: ${N}${N}", { cmd: "10", user: "11" }],
  ["env: {A: ${NO:-}}", { env: { A: "" } }],
  [
    "cmd: x ${MARATHON_APP_ID} ${PORT} ${PORTS} ${PORT_80}",
    { cmd: "x ${MARATHON_APP_ID} ${PORT} ${PORTS} ${PORT_80}" },
  ],
  [
    "env: {V: v}\ncheck: {command: {value: 'x ${V}'}}",
    { env: { V: "v" }, check: { command: { value: "x ${V}" } } },
  ],
  ["labels: {versionInfo: a, version: ${N}}", { labels: { versionInfo: "a", version: "1" } }],
])(
  "app file text that only resembles a typo, a document separator or an unset variable is accepted (text: %j; parsed: %j)",
  (text, json) => {
    expect(jsonOf(`id: /a\${E}\n${text}`, { N: "1", E: "" })).toEqual([{ id: "/a", ...json }]);
  },
);

test("JSON may have empty comments, and an empty string before a comment", () => {
  const text = '{"id": "/a", /**/ "cmd": "", // "x"\n "user": "a\\"//" //\n}';
  expect(readAppFile(text, "a.json", {})[0]?.json).toEqual({ id: "/a", cmd: "", user: 'a"//' });
});

test("a group's apps keep their current instance counts, and list entries that are not mappings are left for Marathon to reject", () => {
  const [said] = read("{id: /g, apps: [{id: a}, null], groups: [null, {id: h, apps: [{id: b}]}]}");
  const counts = new Map(Object.entries({ "/g/a": 2, "/g/h/b": 3 }));
  expect(said && [appIdsIn(said), withDefaults(said, counts)]).toMatchObject([
    ["/g/a", "/g/h/b"],
    { apps: [{ instances: 2 }, null], groups: [null, { apps: [{ instances: 3 }] }] },
  ]);
});

test("every error for a field is reported, even in nested lists", () => {
  const violations = [{ path: "/constraints(1)(1)", errors: ["is odd", "is long"] }];
  const [app] = read("id: a\nconstraints:\n- [a]\n- - b\n  - c\n");
  expect(errorsOf(() => app && throwViolations(violations, app.node))).toEqual([
    "5:5 constraints(1)(1): is odd",
    "5:5 constraints(1)(1): is long",
  ]);
});

test("Marathon's messages about the eleventh app of a list point at its line and omit its index", () => {
  const items = read(`${"- id: a\n".repeat(10)}- id: b\n  ports:\n  - 1\n  - x\n`).map(({ node }) => node);
  const list = { kind: "list", items, span: items[0]?.span } as Parameters<typeof withWarningLocation>[0];
  const violations = ["(10)/ports(1)", "(10)"].map((path) => ({ path, errors: ["is odd"] }));
  expect(errorsOf(() => throwViolations(violations, list))).toEqual(["14:5 ports(1): is odd", "11:3 is odd"]);
  expect(
    ["(10)/ports(1) is odd", "/x(1) is odd", "see /x here"].map((text) => withWarningLocation(list, text)),
  ).toEqual(["www.yml:14: /ports(1) is odd", "www.yml:1: /x(1) is odd", "see /x here"]);
});

describe("hand-typed values", () => {
  test.each<[string, object]>([
    ["mem: 512M", { mem: 512 }],
    ["mem: 1.5 GiB", { mem: 1536 }],
    ["disk: 2g", { disk: 2048 }],
    ["mem: ${MEM}", { mem: 256 }],
    ["cmd: x\rmem: 1\r", { cmd: "x", mem: 1 }],
    ["cpus: 500m", { cpus: 0.5 }],
    ["ports: [0443]", { ports: ["0443"] }],
    [
      "apps: [{healthChecks: [{intervalSeconds: 2m}]}]",
      { apps: [{ healthChecks: [{ intervalSeconds: 120 }] }] },
    ],
    ["env: {mem: 1G, port: 53:53, UMASK: 022}", { env: { mem: "1G", port: "53:53", UMASK: "022" } }],
    ["labels: {a: b\u00a0c}", { labels: { a: "b\u00a0c" } }],
  ])(
    "units are converted to Marathon's numbers, and other values are kept (text: %j; parsed: %j)",
    (text, json) => {
      expect(jsonOf(`id: a\n${text}`, { MEM: "256Mi" })).toEqual([{ id: "a", ...json }]);
    },
  );

  test.each([
    ["id: a\nports:\n  - 53:53", '3:5 ports: "53:53" is a Docker port pair'],
    ["id: a\nports:\n  - ${PAIR}", '3:5 ports: "22:22" is a Docker port pair'],
    ["id: a\ncontainer: {portMappings: ['127.0.0.1:8080:80/udp']}", "is a Docker port pair"],
    ["id: a\ncpus: 500M", '2:7 cpus: "500M" is not a valid amount'],
    ["id: a\nmem: 1,024", "is not a valid amount"],
    ["id: a\nimage: nginx", '2:1 "image" is not a field of an app'],
    ["services: {web: {image: '${UNSET}'}}", "a Docker Compose file"],
    ["apiVersion: v1\nkind: Pod", "a Kubernetes manifest"],
    ["```yaml\nid: a\n```", "1:1 this line is a Markdown code fence"],
    ["- hosts: all", "a playbook"],
    ["id:\u00a0a\ncmd: x", "1:4 this line contains a no-break space (U+00A0)"],
    ["id: a\ncmd:\u00a0x", "2:5 this line contains a no-break space"],
    ["id: a\nenv:\n\u00a0\u00a0A: b", "3:1 this line contains a no-break space"],
    ["id: a\nmem\u200b: 1", "an invisible character (U+200B)"],
  ])("the app file %j is rejected with the error: %s", (text, error) => {
    expect(errorsOf(() => read(text, { PAIR: "22:22" }))).toEqual([expect.stringContaining(error)]);
  });

  test.each([
    ["cmd: PATH=${PATH}:bin serve ${HOME} ${PORT0} ${PORT}", ["${PATH}", "${HOME}", "${PORT}"]],
    ["env: {PATH: '${PATH}:/opt'}", ["${PATH}"]],
    ["cmd: serve $${HOME} $PATH ${TAG}\nlabels: {by: '${USER}'}", []],
  ])(
    "substituting a variable that differs between the controller and the task is an error (text: %j; errors for: %j)",
    (text, names) => {
      const env = { PATH: "/bin", HOME: "/root", PORT: "1", TAG: "1", USER: "me" };
      const errors = errorsOf(() => read(`id: a\n${text}`, env));
      expect(errors.map((error) => error.split(" ")[1])).toEqual(names);
    },
  );
});

test.each(["jobs: [{id: a}]", "id: /shop\njobs: [{id: a}]"])(
  "a file that has only jobs defines no app group: %j",
  (text) => {
    expect([readAppFile(text, "f.yml", {}), readJobsIn(text, "f.yml", {}).length]).toEqual([[], 1]);
  },
);

test("misplaced jobs are rejected", () => {
  expect(() => readJobsIn("jobs: {id: a}", "f.yml", {})).toThrow("must be a list");
  expect(() => readAppFile("{id: a, groups: [{id: b, jobs: []}]}", "f.yml", {})).toThrow("top level");
  expect(() => readAppFile("{id: a, run: {cmd: x}}", "f.yml", {})).toThrow("job definition");
});
