import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, normalize, relative } from "node:path";
import { describe, expect, test } from "vitest";

const belowEngine = [
  "base",
  "provisioning/parsing",
  "provisioning/python-compat",
  "provisioning/inventory",
  "provisioning/vars",
  "provisioning/playbook",
  "provisioning/host-scripts",
  "provisioning/module-kit",
  "provisioning/modules",
  "provisioning/third-party",
  "provisioning/transport",
];

/** Each of these packages may import only the ones listed before it. */
const enginePackages = ["api", "machine", "state", "scope", "facts", "handlers", "task", "play"].map(
  (room) => `provisioning/engine/${room}`,
);

/** This file contains only types. */
const templateOptions = "provisioning/vars/template-options.ts";

/**
 * The directories of src/ that each package may import from, besides itself. This is the only definition of these
 * rules.
 */
const allowed: Readonly<Record<string, readonly string[]>> = {
  ".": ["cli", "base"],
  cli: ["base", "provisioning/*", "scheduler/*", "cluster/*"],
  "cli/commands": ["base", "cli", "provisioning/*", "scheduler/*", "cluster/*"],
  base: [],
  "provisioning/parsing": ["base"],
  "provisioning/python-compat": ["base", "provisioning/parsing"],
  "provisioning/inventory": [
    "base",
    "provisioning/parsing",
    "provisioning/python-compat",
    "provisioning/vars",
  ],
  "provisioning/vars": ["base", "provisioning/parsing", "provisioning/python-compat"],
  "provisioning/playbook": ["base", "provisioning/parsing", "provisioning/vars"],
  "provisioning/galaxy": [
    "base",
    "provisioning/parsing",
    "provisioning/python-compat",
    "provisioning/vars",
    "provisioning/playbook",
  ],
  "provisioning/host-scripts": ["base"],
  "provisioning/module-kit": [
    "base",
    "provisioning/python-compat",
    "provisioning/host-scripts",
    templateOptions,
    "provisioning/vars/plugins.ts",
  ],
  "provisioning/modules": [
    "base",
    "provisioning/python-compat",
    "provisioning/host-scripts",
    "provisioning/module-kit",
    templateOptions,
  ],
  "provisioning/third-party": [
    "base",
    "provisioning/python-compat",
    "provisioning/parsing",
    "provisioning/vars",
    "provisioning/host-scripts",
    "provisioning/module-kit",
    "provisioning/modules",
  ],
  "provisioning/transport": [
    "base",
    "provisioning/parsing/fqcn.ts",
    "provisioning/python-compat",
    "provisioning/host-scripts",
  ],
  ...Object.fromEntries(
    enginePackages.map((room, index) => [room, [...belowEngine, ...enginePackages.slice(0, index)]]),
  ),
  "provisioning/engine": [...belowEngine, ...enginePackages],
  "provisioning/config": [
    "base",
    "provisioning/parsing",
    "provisioning/python-compat",
    "provisioning/vars",
    "provisioning/inventory",
    "provisioning/galaxy",
    "provisioning/transport",
    "provisioning/engine/api",
  ],
  "provisioning/reporting": ["base", "provisioning/engine/api/events.ts"],
  scheduler: ["base"],
  "scheduler/http": ["base", "scheduler"],
  "scheduler/zookeeper": ["base", "scheduler"],
  "scheduler/restic": ["base", "scheduler"],
  "scheduler/backup-store": ["base", "scheduler", "scheduler/http"],
  "scheduler/mesos/protocol": ["base", "scheduler", "scheduler/restic"],
  "scheduler/mesos/protobuf": ["base", "scheduler/http", "scheduler/mesos/protocol"],
  "scheduler/mesos/shared": [
    "scheduler/mesos/protobuf",
    "base",
    "scheduler",
    "scheduler/http",
    "scheduler/zookeeper",
    "scheduler/mesos/protocol",
  ],
  "scheduler/mesos/master": [
    "base",
    "scheduler/console-routes",
    "scheduler",
    "scheduler/http",
    "scheduler/zookeeper",
    "scheduler/mesos/protocol",
    "scheduler/mesos/shared",
  ],
  "scheduler/mesos/agent": [
    "base",
    "scheduler/restic",
    "scheduler/console-routes",
    "scheduler",
    "scheduler/http",
    "scheduler/zookeeper",
    "scheduler/mesos/protocol",
    "scheduler/mesos/shared",
  ],
  "scheduler/marathon": [
    "base",
    "scheduler/restic",
    "scheduler/console-routes",
    "scheduler",
    "scheduler/http",
    "scheduler/zookeeper",
    "scheduler/mesos/protocol",
    // Marathon warns about labels with the same messages as the bridges that read them.
    "scheduler/haproxy-bridge/label-problems.ts",
  ],
  "scheduler/haproxy-bridge": ["base", "scheduler", "scheduler/http"],
  "scheduler/console-routes": ["base", "console", "scheduler", "scheduler/http"],
  console: [],
  // These two run in browsers.
  "console/shared": [],
  "console/ui": ["console/shared"],
  "cluster/services": ["base", "scheduler"],
  "cluster/client": ["base", "provisioning/*", "scheduler/*", "console/shared"],
  "cluster/probe": [
    "base",
    "cluster/services",
    "cluster/client",
    "provisioning/*",
    "scheduler/*",
    "console/shared",
  ],
  "cluster/doctor": [
    "base",
    "cluster/services",
    "cluster/client",
    "cluster/probe",
    "cluster/operations/bundled-role.ts",
    "provisioning/*",
    "scheduler/*",
  ],
  "cluster/operations": [
    "base",
    "cluster/client",
    "cluster/probe",
    "cluster/services",
    "cluster/runtime",
    "provisioning/*",
    "scheduler/*",
    "console/shared",
  ],
  "cluster/images": [
    "base",
    "cluster/services",
    "cluster/client",
    "cluster/operations",
    "provisioning/*",
    "scheduler/*",
  ],
  "cluster/compose": ["base", "cluster/client", "cluster/images", "cluster/operations", "scheduler/*"],
  "cluster/rehearsal": [
    "base",
    "cluster/services",
    "cluster/client",
    "cluster/probe",
    "cluster/operations",
    "cluster/runtime",
    "provisioning/*",
    "scheduler/*",
  ],
  "cluster/runtime": ["base", "console", "scheduler/*"],
  "cluster/standalone": ["base", "scheduler/*", "scheduler"],
};

interface Import {
  readonly from: string;
  readonly to: string;
}

const packages = Object.keys(allowed).sort((a, b) => b.length - a.length);

/** Returns the innermost listed package that contains a file of src/, or "." for src/main.ts. */
const packageOf = (file: string): string => packages.find((room) => file.startsWith(`${room}/`)) ?? ".";

const topLevelOf = (file: string): string => file.split("/")[0] ?? file;

function forbidden({ from, to }: Import): boolean {
  const room = packageOf(from);
  if (packageOf(to) === room) return false;
  return !(allowed[room] ?? []).some((rule) => {
    if (rule.endsWith(".ts")) return to === rule;
    if (rule.endsWith("/*")) return to.startsWith(rule.slice(0, -1));
    return packageOf(to) === rule;
  });
}

function importsOf(file: string, text: string): Import[] {
  const found = text.matchAll(/(?:from|import)\s*\(?\s*"(\.{1,2}\/[^"]+)"/g);
  return [...found].map(([, path]) => ({ from: file, to: normalize(join(dirname(file), path ?? "")) }));
}

const src = join(import.meta.dirname, "../src");
const files = readdirSync(src, { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
  .map((entry) => relative(src, join(entry.parentPath, entry.name)));
/** Dispatch loads subcommands on demand. No other file in cli/ may import one. */
const isDispatch = ({ from, to }: Import): boolean =>
  ["cli/main.ts", "cli/inventory-directory.ts"].includes(from) && to.startsWith("cli/commands/");
const imports = files
  .flatMap((file) => importsOf(file, readFileSync(join(src, file), "utf8")))
  .filter((each) => !isDispatch(each));

/** Node's timers fire immediately if the delay is very long, and Date can jump, so neither is safe for waiting. */
const rawTime = /(?<![.\w])set(?:Timeout|Interval)\(|\bDate\.now\(|node:timers/;
const rawJson = /JSON\.parse\((?!JSON\.stringify)/;

/** Identifiers that usually hold a human-readable message. Messages under other names are not detected. */
const messageIdentifier = String.raw`\b(?:message|what|why|reason|summary|fix|failure|refusal|advice|step)\b`;
const parsesMessage = new RegExp(
  [
    String.raw`${messageIdentifier}\)?\??\.(?:includes|startsWith|endsWith|match|matchAll|search|replace|replaceAll)\(`,
    String.raw`\.(?:test|exec)\((?:[\w?]+\.)*${messageIdentifier}(?![.?])`,
    // A single quoted word is an enum value, not a message.
    String.raw`${messageIdentifier} [!=]== ["\x60][^"\x60\n]* `,
    String.raw`\b(?:message|what|why|summary|fix|advice) [!=]== (?!undefined|null)[a-z]`,
  ].join("|"),
);
/** Files that parse third-party messages, each with the source of those messages. */
const thirdPartyMessageParsers: Readonly<Record<string, string>> = {
  "cluster/compose/compose-messages.ts": "Docker Compose's warnings",
  "base/files/safe-local-path.ts": "Node",
  "base/errors/system-error.ts": "Node",
  "cluster/doctor/hosts/hosts.ts": "the kernel",
  "scheduler/marathon/monitoring/problems/backup-text.ts": "restic",
  "cluster/probe/daemons/query-daemons.ts": "why sshd could not connect: strerror of the host",
  "provisioning/inventory/expand-range.ts": "a user: the step of a range",
  "provisioning/module-kit/http-request.ts": "Node",
  "provisioning/parsing/parse-full-yaml.ts": "the package yaml",
  "provisioning/transport/network.ts": "Node",
  "scheduler/mesos/agent/docker/docker-container.ts": "Docker",
  "scheduler/mesos/protocol/reason-names.ts": "Mesos: the name of an enum value",
  "provisioning/transport/ssh/auth/ssh-key-files.ts": "the package ssh2",
  "provisioning/transport/ssh/ssh-client.ts": "the package ssh2",
  "provisioning/transport/ssh/ssh-forward.ts": "the package ssh2",
  "provisioning/vars/jinja/errors/locate-faults.ts": "V8",
  "scheduler/marathon/model/like-pattern.ts": "V8",
  "scheduler/mesos/protocol/exit-messages.ts": "Mesos, whose protocol has no field for an exit code",
  "scheduler/mesos/protocol/rejection-messages.ts": "Mesos, whose protocol has no codes",
  "scheduler/zookeeper/frame-connection.ts": "OpenSSL",
};
/**
 * Files that handle our own messages in a way that survives rewording, or parse a format listed in
 * docs/internals/decisions.md.
 */
const ownMessageParsers: Readonly<Record<string, string>> = {
  "cluster/client/marathon-client.ts": "the format noSuchRouteMessage",
  "cluster/doctor/finding.ts": "fills in the hosts, and compares two fixes whole",
  "console/ui/logs/files-page.tsx": "the format noSuchPathMessage",
  "console/ui/apps/app-diagnosis.tsx": "takes a full stop away",
  "scheduler/marathon/core/isolate-app-errors.ts": "compares two failures whole",
  "scheduler/marathon/core/instances/handle-status.ts": "the format pullMessages",
  "scheduler/marathon/core/instances/database-init.ts": "the format halfMadeText",
  "scheduler/mesos/protocol/oom-kills.ts": "the format oomKillsMessage",
  "cluster/doctor/apps/failure-causes.ts": "the formats of task failures",
  "scheduler/marathon/model/built-images.ts": "the formats of task failures",
  "scheduler/marathon/monitoring/problems/failure-fixes.ts":
    "the formats of task failures, and tooManyErrors",
};

/** Matches a field that is spread in only if its value is defined. Write the field directly, or `...compact({ x })`. */
const spreadIfDefined =
  /\.\.\.\(([\w.]+) (?:=== undefined\s+\? \{\}\s+:|!== undefined\s+(?:&&|\?)) \{[^}]*(?<![\w.])\1\b/;
/** Matches an object literal spread into another literal, unless it is a lookup table. */
const spreadLiteral = /\.\.\.\{(?!.*\}\[)/;

describe("the architecture", () => {
  test("every package has a README.md", () => {
    const folders = ["provisioning", "cluster", ...packages.filter((room) => room !== ".")];
    const silent = folders.filter((folder) => !existsSync(join(src, folder, "README.md")));
    expect(silent).toEqual([]);
  });

  test("every subdirectory of a package is mentioned in the nearest README.md", () => {
    const readmeOf = (folder: string): string =>
      existsSync(join(src, folder, "README.md")) ? folder : readmeOf(dirname(folder));
    const untold = [...new Set(files.map(dirname))].filter((folder) => {
      if (folder === "." || readmeOf(folder) === folder) return false;
      const name = relative(readmeOf(folder), folder);
      const text = readFileSync(join(src, readmeOf(folder), "README.md"), "utf8");
      return !text.includes(`(${name})`) && !text.includes(`\`${name}/\``);
    });
    expect(untold).toEqual([]);
  });

  test("every source file belongs to a listed package", () => {
    expect(files.filter((file) => packageOf(file) === "." && file !== "main.ts")).toEqual([]);
  });

  test("every package imports only from its allowed packages", () => {
    expect(imports.filter(forbidden).map(({ from, to }) => `${from} imports ${to}`)).toEqual([]);
  });

  test("code outside the engine imports only the engine's top-level files and api/", () => {
    const inRoom = /^provisioning\/engine\/(?!api\/)\w+\//;
    const entered = imports.filter(
      ({ from, to }) => inRoom.test(to) && !from.startsWith("provisioning/engine/"),
    );
    expect(entered.map(({ from, to }) => `${from} imports ${to}`)).toEqual([]);
  });

  test("the import check detects a forbidden import", () => {
    const planted = importsOf("provisioning/modules/ping.ts", 'import { x } from "../engine/run.ts";');
    expect(planted.filter(forbidden)).toHaveLength(1);
    const wings = importsOf("scheduler/marathon/api.ts", 'import("../../provisioning/vars/x.ts")');
    expect(wings.filter(forbidden)).toHaveLength(1);
    const upwards = importsOf("provisioning/engine/state/run-host.ts", 'import { x } from "../task/x.ts";');
    expect(upwards.filter(forbidden)).toHaveLength(1);
  });

  test("only the console imports browser packages, which may lack files when bundled for Node", () => {
    const { devDependencies } = JSON.parse(readFileSync(join(src, "../package.json"), "utf8"));
    const named = new RegExp(`from "(?:${Object.keys(devDependencies).join("|")})[/"]`);
    const own = files.filter((file) => !file.startsWith("console/ui/"));
    expect(own.filter((file) => named.test(readFileSync(join(src, file), "utf8")))).toEqual([]);
    expect('import { parse } from "jsonc-parser";').toMatch(named);
  });

  test("the daemons parse JSON with base/parse-json.ts, which enforces limits", () => {
    const own = files.filter((file) => file.startsWith("scheduler/"));
    expect(own.filter((file) => rawJson.test(readFileSync(join(src, file), "utf8")))).toEqual([]);
    expect("JSON.parse(text)").toMatch(rawJson);
  });

  test("the daemons use the timers in base/ and read the time from a clock object", () => {
    const own = files.filter((file) => file.startsWith("scheduler/"));
    expect(own.filter((file) => rawTime.test(readFileSync(join(src, file), "utf8")))).toEqual([]);
    expect("const timer = setTimeout(work, ms);").toMatch(rawTime);
    expect("const until = Date.now() + ms;").toMatch(rawTime);
  });

  test("only allowlisted source files make decisions by matching the text of an error or status message", () => {
    const readers = files.filter((file) => parsesMessage.test(readFileSync(join(src, file), "utf8")));
    expect(readers.toSorted()).toEqual(
      Object.keys({ ...thirdPartyMessageParsers, ...ownMessageParsers }).toSorted(),
    );
    expect("problem.what.startsWith(noMarathon)").toMatch(parsesMessage);
    expect("/^write (.+)$/.exec(step)").toMatch(parsesMessage);
    expect("/no key/.test(error.message)").toMatch(parsesMessage);
    expect("why.replace(/^pull/, deed)").toMatch(parsesMessage);
    expect('error?.message === "No such path"').toMatch(parsesMessage);
    expect("step.why === readsCommit").toMatch(parsesMessage);
    expect('stop.why === "failed"').not.toMatch(parsesMessage);
  });

  test("sources and tests contain no needless object spreads", () => {
    const tests = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.tsx?$/.test(name) && name !== "architecture.test.ts")
      .map((name) => join("../test", name));
    const roundabout = [...files, ...tests].flatMap((file) => {
      const text = readFileSync(join(src, file), "utf8");
      const found = spreadIfDefined.exec(text) ?? spreadLiteral.exec(text);
      return found === null ? [] : [`${file}: ${found[0]}`];
    });
    expect(roundabout).toEqual([]);
    expect("...(x === undefined ? {} : { x })").toMatch(spreadIfDefined);
    expect("...(a.x !== undefined && { y: time(a.x) })").toMatch(spreadIfDefined);
    expect("{ ...{ a: 1 }, b: 2 }").toMatch(spreadLiteral);
  });

  test("no directory under provisioning/modules/ imports from a sibling directory, except from parts/", () => {
    const familyOf = (file: string) => /^provisioning\/modules\/(?!parts\/)([^/]+)\//.exec(file)?.[1];
    const amongFamilies = imports.filter(({ from, to }) => familyOf(from) && familyOf(to));
    expect(amongFamilies).not.toEqual([]);
    expect(amongFamilies.filter(({ from, to }) => familyOf(from) !== familyOf(to))).toEqual([]);
  });

  test("only transport/ssh imports the ssh2 package", () => {
    const users = files.filter((file) => /(?:from |\()"ssh2[/"]/.test(readFileSync(join(src, file), "utf8")));
    expect([...new Set(users.map((file) => file.split("/", 3).join("/")))]).toEqual([
      "provisioning/transport/ssh",
    ]);
  });

  test("test directories mirror src/", () => {
    const directories = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".test.ts") && existsSync(join(src, topLevelOf(name))))
      .map(dirname);
    const unmatched = [...new Set(directories)].filter((directory) => !existsSync(join(src, directory)));
    // Random apps on a whole cluster: it spans all the daemons.
    expect(unmatched).toEqual(["scheduler/any-app"]);
  });

  test.each([
    ["packages", packageOf],
    ["top-level directories", topLevelOf],
  ])("%s have no import cycle", (_, groupOf) => {
    const edges = new Map<string, Set<string>>();
    for (const { from, to } of imports) {
      if (groupOf(from) === groupOf(to)) continue;
      edges.set(groupOf(from), (edges.get(groupOf(from)) ?? new Set()).add(groupOf(to)));
    }
    const cycle = findCycle(edges);
    expect(cycle).toEqual([]);
  });
});

/** Returns the paths in the second column of a page's tables that do not exist. */
function staleIn(page: string): string[] {
  const stale: string[] = [];
  let directory = "";
  for (const line of page.split("\n")) {
    directory = /^Directory: `(.+)`$/.exec(line)?.[1] ?? directory;
    for (const [, name = ""] of (line.split("|")[2] ?? "").matchAll(/`([^`]+)`/g)) {
      const path = /^(src|roles|test|docs)\//.test(name) ? name : join(directory, name);
      if (!existsSync(join(src, "..", path))) stale.push(path);
    }
  }
  return stale;
}

test.each(["code-map.md", "checklists.md"])("every path in %s exists", (page) => {
  expect(staleIn(readFileSync(join(src, "../docs/internals", page), "utf8"))).toEqual([]);
  expect(staleIn("Directory: `src/`\n| x | `main.ts`, `none.ts` |\n| y | `roles/none/` |")).toEqual([
    "src/none.ts",
    "roles/none/",
  ]);
});

/** Returns the rule names in citations such as `(rule: same question)` and `(rules: same question, lockstep)`. */
const rulesCitedIn = (text: string): string[] =>
  [...text.matchAll(/\(rules?: ([^)]+)\)/g)].flatMap(([, names = ""]) =>
    names.replaceAll(/\s+\*?\s*/g, " ").split(", "),
  );

describe("the rules of the engine", () => {
  const page = readFileSync(join(src, "../docs/internals/engine.md"), "utf8");
  const section = /^## The rules$([\s\S]*?)^## /m.exec(page)?.[1] ?? "";
  const rules = [...section.matchAll(/^- \*\*([^*]+)\*\*/gm)].map(([, name]) => name);
  const citedBelow = (folder: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .flatMap((name) => rulesCitedIn(readFileSync(join(folder, name), "utf8")));

  test("every rule has a test that cites it by name", () => {
    const tested = citedBelow(join(import.meta.dirname, "provisioning/engine"));
    expect(rules).toHaveLength(21);
    expect(rules.filter((rule) => !tested.includes(rule ?? ""))).toEqual([]);
  });

  test("comments cite only rules that docs/internals/engine.md defines", () => {
    const unknown = citedBelow(join(src, "provisioning")).filter((rule) => !rules.includes(rule));
    expect(unknown).toEqual([]);
  });
});

function findCycle(edges: ReadonlyMap<string, ReadonlySet<string>>): string[] {
  const done = new Set<string>();
  const visit = (room: string, path: string[]): string[] => {
    if (path.includes(room)) return [...path.slice(path.indexOf(room)), room];
    if (done.has(room)) return [];
    for (const next of edges.get(room) ?? []) {
      const cycle = visit(next, [...path, room]);
      if (cycle.length > 0) return cycle;
    }
    done.add(room);
    return [];
  };
  for (const room of edges.keys()) {
    const cycle = visit(room, []);
    if (cycle.length > 0) return cycle;
  }
  return [];
}
