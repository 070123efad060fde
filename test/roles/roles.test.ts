/**
 * The files that the roles write: every template and every `copy: content`, rendered for one host and compared with
 * test/golden/roles. No host is contacted. UPDATE_GOLDEN=1 regenerates the golden files.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../src/base/data/json.ts";
import { isJsonObject } from "../../src/base/data/json.ts";
import { ProvisionError } from "../../src/base/errors/errors.ts";
import { builtinModuleCatalogue, loadModule } from "../../src/provisioning/modules/index.ts";
import type { MapNode, SourceNode } from "../../src/provisioning/parsing/node.ts";
import { loadPlaybook } from "../../src/provisioning/playbook/load-playbook.ts";
import {
  handlersOfImport,
  type Play,
  type Role,
  type Statement,
  type Task,
} from "../../src/provisioning/playbook/model.ts";
import {
  dropOmitted,
  evaluateCondition,
  render,
  renderTemplateFile,
  renderToString,
} from "../../src/provisioning/vars/render.ts";
import type { RenderContext } from "../../src/provisioning/vars/render-context.ts";
import type { Scope, Variable } from "../../src/provisioning/vars/variable.ts";
import { parseDefaultFile } from "../../src/scheduler/etc-default-file.ts";
import { hostOutcome } from "../provisioning/modules/fake-query-results.ts";

const root = join(import.meta.dirname, "../..");
const golden = join(import.meta.dirname, "../golden", "roles");
const site = loadPlaybook(join(root, "site.yml"), { catalogue: builtinModuleCatalogue, rolesPath: [] });

interface Cluster {
  readonly masters: number;
  readonly slaves: number;
  readonly vars: JsonObject;
  readonly serviceManager: string;
  /** How many transaction logs each master's ZooKeeper has. */
  readonly logs?: readonly number[];
  /** The previous zoo.cfg of the masters: one string for all, or one per master. */
  readonly links?: string | readonly string[];
  /** The ZooKeeper mode that each master reports. */
  readonly parts?: readonly string[];
}

const data = (value: JsonValue): Variable => ({ kind: "data", value, origin: { layer: "test" } });
const hostVars = (n: number, { logs = [], links = "", parts = [] }: Cluster): JsonObject => ({
  zoo_id: n,
  zookeeper_before: {
    content: Buffer.from(typeof links === "string" ? links : (links[n - 1] ?? "")).toString("base64"),
  },
  zookeeper_log: { matched: logs[n - 1] ?? 0 },
  zookeeper_part: { stdout: parts[n - 1] ?? "" },
});

function contextOf(cluster: Cluster, host: string, roles: readonly Role[]): RenderContext {
  const masters = Array.from({ length: cluster.masters }, (_, n) => `master${n + 1}`);
  const slaves = Array.from({ length: cluster.slaves }, (_, n) => `slave${n + 1}`);
  const own: JsonObject = {
    inventory_hostname: host,
    inventory_dir: "/inventory",
    groups: { mesos_masters: masters, mesos_slaves: slaves },
    ansible_check_mode: false,
    ansible_play_hosts: [...masters, ...slaves],
    ansible_service_mgr: cluster.serviceManager,
    ansible_memtotal_mb: 4096,
    ansible_distribution: "Ubuntu",
    ansible_distribution_version: "24.04",
    ansible_distribution_release: "noble",
    ansible_architecture: "x86_64",
    ansible_default_ipv4: { address: "10.0.0.1" },
    cluster_nodes: {},
    base_missing_names: { stdout: "10.0.0.1 master1" },
    scheduler_runtime_installed: { stat: { exists: false } },
    mesos_zk_file: { checksum: "a" },
    mesos_shared_file: { checksum: "b" },
    scheduler_runtimes: { x86_64: { version: "0123456789abcdef", archive: "/cache/runtime.tar.gz" } },
    ...(host.startsWith("master") ? hostVars(Number(host.slice("master".length)), cluster) : {}),
    ...cluster.vars,
  };
  const variables = new Map(Object.entries(own).map(([name, value]) => [name, data(value)]));
  for (const role of roles) {
    addTemplates(variables, role.vars, true);
  }
  for (const role of roles) addTemplates(variables, role.defaults, false);
  const scope: Scope = { lookup: (name) => variables.get(name), names: () => variables.keys() };
  return {
    scope,
    searchPath: roles.flatMap((role) => [join(role.dir, "templates"), join(role.dir, "files")]),
    hosts: {
      names: () => [...masters, ...slaves],
      context: (name) => ({
        scope: {
          lookup: (key) => {
            const value = hostVars(Number(name.replace(/\D/g, "")), cluster)[key] ?? cluster.vars[key];
            return value === undefined ? undefined : data(value);
          },
          names: () => ["zoo_id", "zookeeper_log", "zookeeper_before"],
        },
        searchPath: [],
      }),
    },
  };
}

function addTemplates(variables: Map<string, Variable>, map: MapNode | undefined, wins: boolean): void {
  for (const { key, value } of map?.entries ?? []) {
    const name = String(key.value);
    if (wins || !variables.has(name))
      variables.set(name, { kind: "template", node: value, origin: { layer: "role" } });
  }
}

interface InheritedKeywords {
  readonly when: Task["when"];
  readonly outerVars: readonly (MapNode | undefined)[];
}

/** Yields each task with the conditions and variables of its enclosing blocks and imports. */
function* tasksOf(
  statements: readonly Statement[],
  outer: InheritedKeywords = { when: [], outerVars: [] },
): Generator<Task & InheritedKeywords> {
  for (const statement of statements) {
    if (statement.kind !== "block" && statement.kind !== "task") continue;
    const { outerVars } = outer;
    const when = [...outer.when, ...statement.when];
    if (statement.kind === "task") yield { ...statement, when, outerVars };
    else yield* tasksOf(statement.block, { when, outerVars: [...outerVars, statement.vars] });
  }
}

const argument = (task: Task, name: string): SourceNode | undefined =>
  task.args.map.entries.find(({ key }) => key.value === name)?.value;

/** A role that several others depend on is listed once. */
const rolesOf = (play: Play): Play["roles"][number]["role"][] => [
  ...new Map(play.roles.map(({ role }) => [role.dir, role])).values(),
];

const textOf = (node: SourceNode | undefined): string => (node?.kind === "scalar" ? String(node.value) : "");

/** The files that a play's roles write, by path, for one host. */
function filesOf(play: Play, cluster: Cluster, host: string): string {
  const roles = rolesOf(play);
  const base = contextOf(cluster, host, roles);
  /** Path, mode, and the handlers that a change notifies. */
  const told: string[] = [];
  const written: string[] = [];
  for (const task of roles.flatMap((role) => [...tasksOf(role.tasks)])) {
    const destination = argument(task, "dest");
    if (destination === undefined || !["template", "copy"].includes(task.module)) continue;
    // These need the hosts' keys. cluster-network/mesh.integration.test.ts covers them.
    if (task.span.file.startsWith(join(root, "roles/cluster-network"))) continue;
    for (const context of loopContexts(task, base)) {
      if (!task.when.every(({ expression, span }) => evaluateCondition(expression, span, context))) continue;
      const path = renderToString(destination, context);
      const mode = argument(task, "mode");
      const shown = mode === undefined ? "" : renderToString(mode, context);
      told.push([path, shown, ...task.notify.map(textOf)].join(" "));
      written.push(`==> ${path}\n${contentOf(task, context)}`);
    }
  }
  return [`${told.join("\n")}\n`, ...written].join("\n");
}

function loopContexts(task: Task & Partial<InheritedKeywords>, outer: RenderContext): RenderContext[] {
  const own = new Map<string, Variable>();
  for (const map of task.outerVars ?? []) addTemplates(own, map, true);
  const lookup: Scope["lookup"] = (name) => own.get(name) ?? outer.scope.lookup(name);
  const base = { ...outer, scope: { ...outer.scope, lookup } };
  if (task.loop === undefined) return [base];
  const items = render(task.loop.over, base);
  if (!Array.isArray(items)) throw new Error(`the loop of "${task.span.line}" is no list`);
  return items.map((item: JsonValue) => ({
    ...base,
    scope: {
      lookup: (name) => (name === "item" ? data(item) : base.scope.lookup(name)),
      names: () => [...base.scope.names(), "item"],
    },
  }));
}

function contentOf(task: Task, context: RenderContext): string {
  const content = argument(task, "content");
  if (content !== undefined) {
    const value = render(content, context);
    return typeof value === "string" ? value : isJsonObject(value) ? JSON.stringify(value) : String(value);
  }
  const source = argument(task, "src");
  if (argument(task, "remote_src") !== undefined) return `a copy of ${textOf(source)}`;
  const name = source === undefined ? "" : renderToString(source, context);
  // Not rendered.
  if (isAbsolute(name) || task.module === "copy") return `a copy of ${name}`;
  const file = join(task.baseDir, "templates", name);
  const language = file.endsWith(".j2") ? "j2" : "hbs";
  return renderTemplateFile({ text: readFileSync(file, "utf8"), file, language }, context);
}

/**
 * Lists the steps that tasks and handlers perform on a bare host, in order. A task that cannot be evaluated without a
 * host gets a question mark.
 */
async function stepsOf(play: Play, cluster: Cluster, host: string): Promise<string> {
  const roles = rolesOf(play);
  const all = roles.map((role) => ({ role, tasks: [...tasksOf(role.tasks), ...tasksOf(role.handlers)] }));
  const registered = new Set(all.flatMap(({ tasks }) => tasks.map(({ register }) => register)));
  const known = contextOf(cluster, host, roles);
  const lookup: Scope["lookup"] = (name) =>
    known.scope.lookup(name) ?? (registered.has(name) ? data(nothingFound) : undefined);
  const base = { ...known, scope: { ...known.scope, lookup } };
  const lines: string[] = [];
  for (const { role, tasks } of all)
    for (const task of tasks) {
      if (["template", "copy"].includes(task.module)) continue;
      const title = `${role.name}: ${task.name === undefined ? task.module : textOf(task.name)}`;
      try {
        for (const context of loopContexts(task, base)) {
          if (!task.when.every(({ expression, span }) => evaluateCondition(expression, span, context)))
            continue;
          const module = await loadModule(task.module);
          const args = module.args.safeParse(dropOmitted(render(task.args.map, context)));
          if (module.kind !== "host" || !args.success) continue;
          const answers = { ...standardDirectories, [`unit ${(args.data as JsonObject)["name"]}`]: {} };
          const { fail, steps } = hostOutcome(module, args.data, {
            claim: title,
            args: {},
            answers,
          }) as unknown as BareHostOutcome;
          lines.push(
            title,
            ...steps.map((step) => `  ${step}`),
            ...(fail === undefined ? [] : [`  ${fail}`]),
          );
        }
      } catch (error) {
        if (!(error instanceof ProvisionError)) throw error;
        lines.push(`${title} ?`);
      }
    }
  return `${lines.join("\n")}\n`;
}

/** The result that probing tasks register on a bare host. */
const nothingFound: JsonObject = {
  changed: false,
  failed: false,
  skipped: false,
  rc: 0,
  stdout: "",
  stdout_lines: [],
  stat: { exists: false },
  matched: 0,
  status: 200,
  results: [],
};

/** Directories that exist on every host. Units exist once their packages or files are installed. */
const standardDirectories = Object.fromEntries(
  [
    "/etc",
    "/opt",
    "/run",
    "/var",
    "/var/lib",
    "/var/log",
    "/var/backups",
    "/etc/systemd",
    "/etc/systemd/system",
  ].map((path) => [`path ${path}`, { type: "directory" }]),
);

interface BareHostOutcome {
  readonly steps: readonly string[];
  readonly fail?: string;
}

function expectGolden(name: string, text: string): void {
  const file = join(golden, name);
  if (process.env["UPDATE_GOLDEN"] === "1") {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  expect(text).toBe(readFileSync(file, "utf8"));
}

const [every, masters, , slaves] = site.plays;
if (every === undefined || masters === undefined || slaves === undefined)
  throw new Error("site.yml lacks a play");
const builtin = { scheduler_source: "builtin" };
const packaged = { scheduler_source: "package", haproxy_bridge: "none" };

test("the role import at the end of the agents' play adds no handlers, so that no agent is restarted twice", () => {
  const brought = slaves.postTasks.map((each) => each.kind === "block" && handlersOfImport(each));
  expect(brought).toEqual([[]]);
});

describe("the bundled roles", () => {
  test.each([
    [{}, []],
    [{ marathon_http_port: 808 }, ["marathon"]],
    [{ zookeeper_election_port: "388" }, ["zookeeper"]],
  ])(
    "only a non-root daemon with a port below 1024 may bind privileged ports (variables: %j; daemons: %j)",
    (ports, users) => {
      const cluster = { masters: 3, slaves: 1, vars: { ...builtin, ...ports }, serviceManager: "systemd" };
      const files = filesOf(masters, cluster, "master1").split("==> ");
      const allowed = files.filter((file) => file.includes("AmbientCapabilities=CAP_NET_BIND_SERVICE"));
      expect(allowed.map((file) => /^User=(.*)/m.exec(file)?.[1])).toEqual(users);
    },
  );

  test("marathon_rebalance sets Marathon's flag unless it is false", () => {
    const files = (vars: JsonObject): string =>
      filesOf(
        masters,
        { masters: 1, slaves: 1, vars: { ...builtin, ...vars }, serviceManager: "systemd" },
        "master1",
      );
    expect(files({})).toContain("==> /etc/marathon/conf/rebalance\ntrue\n");
    expect(files({ marathon_rebalance: false })).not.toContain("conf/rebalance");
  });

  describe("marathon_public_api_host", () => {
    const files = (vars: JsonObject, play = masters, host = "master1"): string => {
      const all = { ...builtin, cluster_tls: true, haproxy_acme: "letsencrypt", ...vars };
      return filesOf(play, { masters: 1, slaves: 1, vars: all, serviceManager: "systemd" }, host);
    };

    test("reaches Marathon and the bridge of an ingress", () => {
      const vars = { marathon_public_api_host: "deploy.example.com" };
      expect(files(vars)).toContain("==> /etc/marathon/conf/ingress_api_host\ndeploy.example.com\n");
      expect(files(vars)).toContain('"apiHost": "deploy.example.com"');
      expect(files(vars, slaves, "slave1")).not.toContain("apiHost");
      expect(files({ ...vars, haproxy_front: true }, slaves, "slave1")).toContain('"apiHost"');
    });

    test.each<JsonValue>(["", null, "master1", "a.example.com:8080", "10.0.0.1", { mine: [] }])(
      "changes no file if it is %j",
      (value) => {
        expect(files({ marathon_public_api_host: value })).toBe(files({}));
      },
    );
  });

  test.each([1, 3, 5])(
    "the files for the first of %i masters under systemd match the golden file",
    (count) => {
      const cluster: Cluster = { masters: count, slaves: 2, vars: builtin, serviceManager: "systemd" };
      expectGolden(`master-of-${count}.txt`, filesOf(masters, cluster, "master1"));
    },
  );

  test.each<{ host: string; vars: JsonObject; ports: string }>([
    { host: "slave1", vars: {}, ports: "" },
    { host: "master1", vars: {}, ports: "80" },
    { host: "master1", vars: { haproxy_acme: "letsencrypt" }, ports: "80 443" },
  ])(
    "on an agent, an HAProxy reload first frees the ingress ports from tasks (host: $host; ports: [$ports])",
    ({ host, vars, ports }) => {
      const cluster: Cluster = {
        masters: 1,
        slaves: 1,
        vars: { ...builtin, ...vars },
        serviceManager: "systemd",
      };
      const atReload = /^ExecReload=-\+\S+ (.*)$/m.exec(filesOf(slaves, cluster, host))?.[1] ?? "";
      expect(atReload).toBe(ports);
    },
  );

  test.each([
    [8080, "[]"],
    [8081, '["8081"]'],
  ])(
    "a run without the firewall role detects daemon ports that the firewall leaves open (Marathon's port: %i; open ports: %s)",
    (port, open) => {
      const content = btoa("tcp dport { 2181, 2888, 3888, 5050, 8080 } jump\ntcp dport { 8081 } jump\n");
      const vars = { marathon_http_port: port, firewall_as_it_is: { content } };
      const cluster: Cluster = { masters: 1, slaves: 1, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(every));
      expect(evaluateCondition(`firewall_open_ports == ${open}`, every.span, context)).toBe(true);
    },
  );

  const [steady, next, other] = ["1700000000 3 aa", "1700000000 6 bb", "1800000000 3 cc"];
  test.each([
    { what: "all have the same CA", has: [steady, steady, steady], signs: 1 },
    { what: "the first master missed a CA rotation", has: [steady, other, other], signs: 2 },
    { what: "the last master comes from another cluster", has: [steady, steady, other], signs: 1 },
    { what: "a CA rotation was killed after its first step", has: [steady, next], signs: 2 },
    { what: "the first master is new", has: ["", steady, steady], signs: 2 },
    { what: "there is no CA yet", has: ["", "", ""], signs: 1 },
  ])("certificates are signed by the CA that most masters have: $what", ({ has, signs }) => {
    const hostvars = Object.fromEntries(
      has.map((stdout, n) => [`master${n + 1}`, { certificates_found: { stdout } }]),
    );
    const cluster: Cluster = {
      masters: has.length,
      slaves: 0,
      vars: { hostvars },
      serviceManager: "systemd",
    };
    const context = contextOf(cluster, "master1", rolesOf(every));
    expect(evaluateCondition(`certificates_signer == "master${signs}"`, every.span, context)).toBe(true);
  });

  test.each([
    {
      what: "all masters report their address",
      said: ["a:1", "b:1", "c:2"],
      before: "x:1",
      asks: "a:1,b:1,c:2",
    },
    {
      what: "one master is not set up yet",
      said: ["a:1", "", "0.0.0.0:1"],
      before: "",
      asks: "a:1,master2:5050,master3:5050",
    },
    {
      what: "one master does not respond",
      said: ["a:1", null, "c:1"],
      before: "a:1,b:1,c:1",
      asks: "a:1,b:1,c:1",
    },
    {
      what: "one master does not respond and one is new",
      said: ["a:1", null, "d:1"],
      before: "a:1,b:1",
      asks: "a:1,b:1,d:1,master2:5050",
    },
    {
      what: "one master does not respond and the old file is corrupt",
      said: [null, "b:1"],
      before: "? ?",
      asks: "b:1,master1:5050",
    },
    { what: "no master responds", said: [null], before: "a:1", asks: "a:1" },
  ])(
    "an agent gets a usable list of master addresses, for finding the leader, if $what",
    ({ said, before, asks }) => {
      const results = said.map((stdout, n) => ({
        item: `master${n + 1}`,
        ...(stdout !== null && { stdout }),
      }));
      const vars = {
        ...builtin,
        cluster_tls: true,
        mesos_slave_masters_said: { results },
        mesos_slave_masters_before: { content: Buffer.from(`${before}\n`).toString("base64") },
      };
      const cluster: Cluster = { masters: said.length, slaves: 1, vars, serviceManager: "systemd" };
      expect(filesOf(slaves, cluster, "slave1")).toContain(`==> /etc/mesos/masters\n${asks}\n`);
    },
  );

  test.each<[JsonObject, boolean]>([
    [{ status: 200, json: { "slave/registered": 1 } }, true],
    [{ status: 200, json: { "slave/registered": 0 } }, false],
    [{ status: -1 }, false],
    [{ status: 401 }, true],
  ])(
    "every run checks that an agent is registered with Mesos, even if the run did not start it (agent's response: %j)",
    (numbers, has) => {
      const vars = { ...builtin, mesos_slave_numbers: numbers };
      const cluster = { masters: 1, slaves: 1, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "slave1", rolesOf(slaves));
      const { when, until = [] } = [...tasksOf(slaves.postTasks)].at(-1) ?? expect.fail("nobody asks");
      const holds = (all: Task["when"]) =>
        all.every(({ expression, span }) => evaluateCondition(expression, span, context));
      expect([holds(when), holds(until)]).toEqual([true, has]);
    },
  );

  test("a lost CA is recreated only if no master's ZooKeeper is running with its certificates", () => {
    const hostvars = {
      master1: { certificates_orphaned: { rc: 3 } },
      master2: { certificates_orphaned: { rc: 0 } },
      master3: { certificates_orphaned: { skipped: true } },
    };
    const cluster: Cluster = { masters: 4, slaves: 0, vars: { hostvars }, serviceManager: "systemd" };
    const context = contextOf(cluster, "master1", rolesOf(every));
    expect(evaluateCondition('certificates_stranded == ["master2"]', every.span, context)).toBe(true);
  });

  test("a host's certificate omits the signing master's address, although the delegated signing task sees it as ansible_host", () => {
    const vars = { ansible_host: "10.9.9.9", hostvars: { slave1: {} } };
    const context = contextOf(
      { masters: 1, slaves: 1, vars, serviceManager: "systemd" },
      "slave1",
      rolesOf(every),
    );
    expect(evaluateCondition('"10.9.9.9" in certificates_own_names', every.span, context)).toBe(false);
  });

  const lastSaidBy = (host: string): JsonObject => ({
    ansible_play_hosts: ["slave1"],
    certificates_fence: {
      content: btoa(`add element inet provision members { 10.0.0.8, 10.0.0.9 } # ${host}\n`),
    },
  });
  test.each<[JsonObject, boolean]>([
    [{ ansible_default_ipv4: { address: "10.0.0.3" } }, true],
    [{ mesos_ip: "fd00::3", mesos_hostname: "One.example.com" }, true],
    [{ mesos_ip: "10.0.0.2", certificates_names: ["10.0.0.2"] }, true],
    ...["10.0.0.1", "10.0.0.2", "10.0.0.01", "10.0.0.3,DNS:master1", "www.example.com"].map(
      (address): [JsonObject, boolean] => [{ ansible_default_ipv4: { address } }, false],
    ),
    [{ ansible_default_ipv4: { address: "10.0.0.9" }, ...lastSaidBy("slave2") }, false],
    [{ ansible_default_ipv4: { address: "10.0.0.9" }, ...lastSaidBy("slave1") }, true],
    ...["MASTER1", "master1.", "slave2", "*.example.com"].map((name): [JsonObject, boolean] => [
      { mesos_ip: "10.0.0.3", mesos_hostname: name },
      false,
    ]),
  ])(
    "an agent's certificate is not signed if it claims another host's name or address (agent's facts: %j; signed: %s)",
    (slave1, isSigned) => {
      const slave2 = { ansible_default_ipv4: { address: "10.0.0.2" } };
      const vars = { ...slave1, hostvars: { master1: { ansible_host: "10.0.0.1" }, slave1, slave2 } };
      const contextWith = (more: JsonObject): RenderContext =>
        contextOf(
          { masters: 1, slaves: 2, vars: { ...vars, ...more }, serviceManager: "systemd" },
          "slave1",
          rolesOf(every),
        );
      const all = { kind: "scalar", value: "{{ certificates_names_of_all }}", span: every.span } as const;
      const context = contextWith({ certificates_all_names: render(all, contextWith({})) as JsonValue });
      expect(evaluateCondition("certificates_false_names == []", every.span, context)).toBe(isSigned);
    },
  );

  test.each([
    [["10.0.0.0/8", "10.0.0.0/20"], "[]"],
    ["0.0.0.0/0", '["0.0.0.0/0"]'],
    [["10.0.0.1", "::/0"], '["::/0"]'],
  ])(
    "cluster_allow entries that admit every address are detected (cluster_allow: %j; detected: %s)",
    (cluster_allow, found) => {
      const cluster: Cluster = { masters: 1, slaves: 0, vars: { cluster_allow }, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(every));
      expect(evaluateCondition(`firewall_everybody == ${found}`, every.span, context)).toBe(true);
    },
  );

  const [has, lacks] = [true, false].map((exists) => ({ certificates_host: { stat: { exists } } }));
  const bareWith = (stdout: string): JsonObject => ({ ...lacks, certificates_zookeeper: { stdout } });
  const [new1, old1] = [bareWith("3.10"), bareWith("3.4")];
  const elsewhere = (...results: JsonObject[]): JsonObject => ({ certificates_elsewhere: { results } });
  test.each<[string, Record<string, JsonObject | undefined>, JsonObject, string]>([
    ["bare hosts", { master1: new1, master2: new1, slave1: lacks }, {}, ""],
    ["a dry run before package lists exist", { master1: bareWith(""), master2: bareWith("") }, {}, ""],
    ["an old ZooKeeper", { master1: new1, master2: old1 }, {}, "ZooKeeper 3.4 on master2 is too old for TLS"],
    ["a plaintext cluster with a master missing from the run", { master1: new1 }, {}, "for all masters"],
    [
      "a plaintext cluster in a run limited by tags",
      { master1: new1, master2: new1 },
      { ansible_run_tags: ["haproxy"] },
      "tags",
    ],
    [
      "a daemon's role is skipped",
      { master1: new1, master2: new1 },
      { ansible_skip_tags: ["marathon"] },
      "tags",
    ],
    ["the Docker role is skipped", { master1: new1, master2: new1 }, { ansible_skip_tags: ["docker"] }, ""],
    [
      "a TLS cluster in a run limited by tags",
      { master1: lacks, master2: has },
      { ansible_run_tags: ["haproxy"] },
      "",
    ],
    ["an agent that has a certificate", { slave1: has }, {}, ""],
    [
      "an agent with a certificate from elsewhere, and an old ZooKeeper",
      { master1: old1, master2: old1, slave1: has },
      {},
      "is too old for TLS",
    ],
    ["a new agent", { slave1: lacks }, elsewhere({ unreachable: true }, { stat: { exists: true } }), ""],
    [
      "an agent of a plaintext cluster",
      { slave1: lacks },
      elsewhere({ stat: { exists: false } }),
      "all masters",
    ],
  ])("by default, TLS is enabled unless something prevents it: %s", (_, hosts, more, why) => {
    const vars = {
      hostvars: JSON.parse(JSON.stringify(hosts)),
      ansible_play_hosts: Object.keys(hosts),
      ansible_run_tags: ["all"],
      ansible_skip_tags: [],
      certificates_elsewhere: { skipped: true },
      ...more,
    };
    const context = contextOf(
      { masters: 2, slaves: 1, vars, serviceManager: "systemd" },
      "slave1",
      rolesOf(every),
    );
    const reason = why.includes("too old") ? "certificates_too_old" : "certificates_hindered_by";
    const says = why === "" ? 'certificates_hindered_by == ""' : `"${why}" in ${reason}`;
    expect(evaluateCondition(says, every.span, context)).toBe(true);
  });

  test.each<[JsonObject, boolean]>([
    [{}, true],
    [{ cluster_access: "open" }, false],
    [{ cluster_access: "open", cluster_tls: true }, true],
    [{ scheduler_source: "package" }, false],
    [{ cluster_tls: "false" }, false],
  ])(
    "TLS is the default unless the cluster is open or uses packages, and cluster_tls overrides that (variables: %j; TLS: %s)",
    (vars, isWanted) => {
      const context = contextOf(
        { masters: 1, slaves: 0, vars, serviceManager: "systemd" },
        "master1",
        rolesOf(every),
      );
      expect(evaluateCondition("certificates_wanted | bool", every.span, context)).toBe(isWanted);
    },
  );

  test("a run that is limited to agents has their certificates signed by a reachable master", () => {
    const results: JsonObject[] = [
      { item: "master1", unreachable: true },
      { item: "master2", stdout: steady },
    ];
    const vars = { hostvars: { master1: {}, master2: {} }, certificates_found_elsewhere: { results } };
    const context = contextOf(
      { masters: 2, slaves: 1, vars, serviceManager: "systemd" },
      "slave1",
      rolesOf(every),
    );
    expect(evaluateCondition('certificates_signer == "master2"', every.span, context)).toBe(true);
  });

  test("provision renew succeeds only if the previous CA is no longer trusted", () => {
    const file = join(root, "src/cluster/operations/playbooks/renew.yml");
    const { plays } = loadPlaybook(file, {
      catalogue: builtinModuleCatalogue,
      rolesPath: [join(root, "roles")],
    });
    const last = [...tasksOf(plays.at(-1)?.tasks ?? [])].at(-1) ?? expect.fail();
    const isDone = (parts: string): boolean => {
      const vars = { renewed_authority: { stdout: parts } };
      const context = contextOf({ masters: 1, slaves: 1, vars, serviceManager: "systemd" }, "master1", []);
      return evaluateCondition(textOf(argument(last, "that")), last.span, context);
    };
    expect(["3", "5", "6"].map(isDone)).toEqual([true, false, false]);
  });

  const removedBy = (tasks: Iterable<Task>, context: RenderContext): string[] =>
    [...tasks]
      .filter((task) => task.module === "file" && textOf(argument(task, "state")) === "absent")
      .filter(({ when }) =>
        when.every(({ expression, span }) => evaluateCondition(expression, span, context)),
      )
      .flatMap((task) =>
        loopContexts(task, context).map((each) =>
          renderToString(argument(task, "path") ?? expect.fail(), each),
        ),
      );
  const keys = ["/etc/provision/authority.pem", "/etc/provision/tls/users", "/etc/zookeeper/conf/host.pem"];

  test.each([
    ["slave1", keys],
    ["master1", []],
  ])("a run removes the masters' keys from agents only (host: %s; removed: %j)", (host, taken) => {
    const roles = rolesOf(every).filter(({ dir }) => dir.endsWith("certificates"));
    const context = contextOf(
      { masters: 1, slaves: 1, vars: { cluster_tls: true }, serviceManager: "systemd" },
      host,
      roles,
    );
    const removed = removedBy(
      roles.flatMap((role) => [...tasksOf(role.tasks)]),
      context,
    );
    expect(keys.filter((key) => removed.includes(key))).toEqual(taken);
  });

  test.each([
    ["master1,slave1", keys],
    ["slave1", keys],
    ["master1,master2,master3", []],
  ])(
    "decommissioning removes a host's keys, unless all masters are decommissioned (hosts: %s; removed from the first: %j)",
    (leaving, taken) => {
      const file = join(root, "src/cluster/operations/playbooks/decommission.yml");
      const { plays } = loadPlaybook(file, { catalogue: builtinModuleCatalogue, rolesPath: [] });
      const context = contextOf(
        { masters: 3, slaves: 1, vars: { leaving }, serviceManager: "systemd" },
        leaving.replace(/,.*/, ""),
        [],
      );
      const removed = removedBy(tasksOf(plays.at(-1)?.tasks ?? []), context);
      expect(removed.includes("/etc/provision/tls/host.pem")).toBe(taken.length > 0);
      expect(keys.filter((key) => removed.includes(key))).toEqual(taken);
      expect(removed).toContain("/etc/marathon/conf/http_credentials");
    },
  );

  test.each([
    ["src/cluster/operations/playbooks/start.yml", "state: started"],
    ["src/cluster/operations/playbooks/restart.yml", "include_role:"],
    ["roles/docker/tasks/main.yml", "state: started"],
  ])("%s resets systemd's start limit before starting a service", (file, start) => {
    const text = readFileSync(join(root, file), "utf8");
    expect(text.slice(0, text.indexOf(start))).toContain("systemctl reset-failed");
  });

  const ofRuntime = (name: string, vars: JsonObject, play = masters): unknown => {
    const roles = rolesOf(play);
    const context = contextOf({ masters: 1, slaves: 1, vars, serviceManager: "systemd" }, "master1", roles);
    const found = roles.flatMap((role) => role.vars?.entries ?? []).find(({ key }) => key.value === name);
    return found && render(found.value, context);
  };

  test.each<[string, (boolean | "down" | "left out")[], string]>([
    ["nobody has one yet", [false, false, false], "master1"],
    ["nobody has one yet, and the first master is down", ["down", false, false], "master2"],
    ["the first master is down", ["down", true, true], "master2"],
    ["the first master is new", [false, true, true], "master2"],
    ["the run is for a new master alone", [false, "left out", "left out"], "master2"],
  ])(
    "the ACME account key comes from a master that has or may have it, else from the first reachable one (case: %s)",
    (_, have, holder) => {
      const names = have.map((_, at) => `master${at + 1}`);
      const seen = have.map(
        (exists): JsonObject =>
          typeof exists === "string" ? {} : { haproxy_acme_own: { stat: { exists } } },
      );
      const vars = {
        groups: { mesos_masters: names },
        hostvars: Object.fromEntries(names.map((name, at) => [name, seen[at] ?? {}])),
        ansible_play_hosts: names.filter((_, at) => typeof have[at] === "boolean"),
        ansible_play_hosts_all: names.filter((_, at) => have[at] !== "left out"),
      };
      expect(ofRuntime("haproxy_acme_holder", vars)).toBe(holder);
    },
  );

  test("a damaged ACME account key does not replace the one that most masters have", () => {
    const sums = { master1: "damaged", master2: "good", master3: "good" };
    const names = Object.keys(sums);
    const seen = Object.entries(sums).map(([name, checksum]) => [
      name,
      { haproxy_acme_own: { stat: { exists: true, checksum } } },
    ]);
    const vars = {
      groups: { mesos_masters: names },
      hostvars: Object.fromEntries(seen),
      ansible_play_hosts: names,
      ansible_play_hosts_all: names,
    };
    expect(ofRuntime("haproxy_acme_holder", vars)).toBe("master2");
  });

  test.each<[string, JsonObject[], string]>([
    ["all masters", [], "master1"],
    [
      "a master that missed a change",
      [
        { item: "master2", stdout: "4\nours" },
        { item: "master3", stdout: "9\nours" },
      ],
      "master3",
    ],
    ["the master with the newest file", [{ item: "master2", stdout: "4\nours" }], "master1"],
    ["one master while another is down", [{ item: "master2", unreachable: true }], "master1"],
    [
      "one master while another belongs to a different cluster",
      [{ item: "master2", stdout: "9\ntheirs" }],
      "master1",
    ],
  ])("the users file comes from the most up-to-date master in a run for %s", (_, results, informed) => {
    const master1 = { certificates_users: { stat: { mtime: 5 } }, certificates_found: { stdout: "ours" } };
    const vars = {
      groups: { mesos_masters: ["master1", "master2", "master3"] },
      hostvars: { master1, master2: {}, master3: {} },
      certificates_users_elsewhere: { results },
    };
    expect(ofRuntime("certificates_informed", vars, every)).toBe(informed);
  });

  test.each([
    { source: "builtin", units: ["mesos-master", "marathon", "mesos-slave", "haproxy-bridge"] },
    { source: "package", units: ["haproxy-bridge"] },
  ])("with scheduler_source $source, a new runtime version restarts $units", ({ source, units }) => {
    const found = ofRuntime("scheduler_runtime_units", { scheduler_source: source });
    expect(found).toEqual(units.map((unit) => `${unit}.service`));
  });

  test.each([
    [["all"], true],
    [["scheduler-runtime"], true],
    [["haproxy", "marathon"], false],
  ])(
    "a newer runtime is activated only if the run's tags include its role (tags: %j; activated: %s)",
    (tags, isNew) => {
      const vars = {
        scheduler_runtime: { version: "b" },
        scheduler_runtime_link: { stat: { lnk_target: "a" } },
        ansible_run_tags: tags,
      };
      expect(ofRuntime("scheduler_runtime_is_new", vars)).toBe(isNew);
    },
  );

  const runsWith = (play: Play, name: string, vars: JsonObject): boolean => {
    const roles = rolesOf(play);
    const context = contextOf({ masters: 1, slaves: 1, vars, serviceManager: "systemd" }, "master1", roles);
    const tasks = roles.flatMap((role) => [...tasksOf(role.tasks)]);
    const task = tasks.findLast((each) => textOf(each.name) === name) ?? expect.fail(name);
    return task.when.every(({ expression, span }) => evaluateCondition(expression, span, context));
  };

  test.each([
    [{ ansible_default_ipv4: {} }, true],
    [{ ansible_default_ipv4: { address: "10.0.0.1" } }, false],
    [{ ansible_default_ipv4: {}, groups: { mesos_masters: ["a"], mesos_slaves: ["a"] } }, false],
  ])(
    "a host without a default address must have one configured, unless it is the only host (variables: %j; required: %s)",
    (vars, must) => {
      expect(runsWith(every ?? expect.fail(), "Check that the host has a routable address", vars)).toBe(must);
    },
  );

  test.each([
    ["Wait for a ZooKeeper quorum", "zookeeper_service", masters],
    ["Wait for mesos-master to respond", "mesos_master_service", masters],
    ["Wait for Marathon to respond", "marathon_service", masters],
    ["Wait for mesos-slave to respond", "mesos_slave_service", slaves],
    ["Check that HAProxy is still running", "haproxy_started", slaves],
  ])('the task "%s" runs for a service that keeps restarting', (name, registered, play) => {
    const isAsked = (NRestarts: string): boolean =>
      runsWith(play, name, { ...builtin, [registered]: { changed: false, status: { NRestarts } } });
    expect(["3", "0"].map(isAsked)).toEqual([true, false]);
  });

  test.each([
    ["mesos-master", masters],
    ["marathon", masters],
    ["mesos-slave", slaves],
  ])(
    "a crash-looping %s is restarted before it is checked, because its port may have changed",
    (service, play) => {
      const tasks = rolesOf(play).flatMap((role) => [...tasksOf(role.tasks)]);
      const names = tasks.map((each) => textOf(each.name));
      const flush =
        names[names.lastIndexOf(`Wait for ${service.replace("marathon", "Marathon")} to respond`) - 2] ?? "";
      expect(flush).toContain("Apply pending changes");
      const registered = `${service.replace("-", "_")}_service`;
      const runs = (NRestarts: string): boolean =>
        runsWith(play, flush, { ...builtin, [registered]: { status: { NRestarts } } });
      expect(["3", "0"].map(runs)).toEqual([true, false]);
    },
  );

  const zooCfg = (text: string): JsonObject => ({
    zookeeper_before: { content: Buffer.from(text).toString("base64") },
  });

  test.each([
    ["# Written by provision\ndataDir=/srv/zk\n", true],
    ["# Written by provision\ndataDir=/var/lib/zookeeper\n", false],
    ["dataDir=/tmp/zookeeper\n", false],
  ])(
    "a standalone ZooKeeper's previous data directory is checked only if Provision configured it and it has changed (old zoo.cfg: %j)",
    (text, looks) => {
      const vars = { ...zooCfg(text), zookeeper_filled: { skipped: true } };
      expect(runsWith(masters, "Check that no data remains in the previous directory", vars)).toBe(looks);
    },
  );

  test.each([
    ["1=master1 2=master2 3=master3", {}, true],
    ["1=master1 2=master2 3=master3", { zookeeper_peer_port: 2889 }, false],
    ["1=master1 2=master2 5=master3", {}, false],
    ["1=master1 2=master2", {}, false],
  ])(
    "a new ZooKeeper data directory can be filled from peers only if the ensemble is unchanged (old servers: %s; variables: %j; allowed: %s)",
    (servers, own, fill) => {
      const lines = servers.split(" ").map((server) => `server.${server}:2888:3888\n`);
      const vars = { ...zooCfg(lines.join("")), ...own };
      const context = contextOf(
        { masters: 3, slaves: 1, vars, serviceManager: "systemd" },
        "master1",
        rolesOf(masters),
      );
      expect(evaluateCondition("zookeeper_keeps_ensemble | bool", masters.span, context)).toBe(fill);
    },
  );

  test.each([
    [{}, false],
    [{ zookeeper_peer_port: 2889 }, true],
    [{ zookeeper_election_port: 3889 }, true],
    [zooCfg("server.5=master3:2888:3888\n"), true],
    [{ zookeeper_election_port: 3889, ansible_play_hosts: ["master1"] }, false],
  ])(
    "all ZooKeeper servers restart together if their ports or IDs change and the run includes them all (variables: %j)",
    (own, together) => {
      const vars = { ...zooCfg("server.1=master1:2888:3888\n"), zookeeper_shown: {}, ...own };
      const cluster = { masters: 3, slaves: 1, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      expect(evaluateCondition("zookeeper_together | bool", masters.span, context)).toBe(together);
    },
  );

  test.each([
    [5, 3, true],
    [4, 3, true],
    [5, 4, false],
    [3, 3, false],
    [3, 5, false],
  ])(
    "all ZooKeeper servers restart together if the ensemble shrinks to its old quorum size or less (from %d servers to %d; together: %s)",
    (before, now, together) => {
      const servers = Array.from({ length: before }, (_, n) => `server.${n + 1}=master${n + 1}:2888:3888\n`);
      const all = Array.from({ length: now }, (_, n) => `master${n + 1}`);
      const vars = { ...zooCfg(servers.join("")), zookeeper_shown: {}, ansible_play_hosts: all };
      const cluster = { masters: now, slaves: 1, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      expect(evaluateCondition("zookeeper_together | bool", masters.span, context)).toBe(together);
    },
  );

  test("an agent on a master host is restarted when the masters' play has changed the files that both daemons read", () => {
    const files = filesOf(
      slaves,
      { masters: 1, slaves: 1, vars: builtin, serviceManager: "systemd" },
      "master1",
    );
    expect(files).toContain("/etc/mesos-slave/.shared 0600 restart mesos-slave");
    expect(files).toContain("==> /etc/mesos-slave/.shared\na b\n");
  });

  test("after HAProxy is repaired, the run checks that it is still running even if systemd counts no restart", () => {
    const vars = { haproxy_started: { status: { NRestarts: "0" } }, haproxy_mended: { changed: true } };
    expect(runsWith(slaves, "Check that HAProxy is still running", { ...builtin, ...vars })).toBe(true);
  });

  test("the run checks that the ingress port is free, unless the bridge is already configured with that port", () => {
    const isAsked = (port: number): boolean =>
      runsWith(masters, "Check that the ingress port is free", {
        ...builtin,
        haproxy_bridge_before: { content: btoa(`{\n    "frontPort": ${port},\n`) },
      });
    expect([80, 8000].map(isAsked)).toEqual([false, true]);
  });

  test("a runtime with a missing or truncated file is reinstalled", () => {
    const goes = (stat: JsonObject): boolean =>
      runsWith(slaves, "Remove the runtime if it is corrupt", {
        ...builtin,
        scheduler_runtime_files: { results: [{ item: { key: "daemons.mjs", value: 9 }, stat }] },
      });
    expect([goes({ size: 9 }), goes({ size: 1 }), goes({ exists: false })]).toEqual([false, true, true]);
  });

  test("a runtime whose programs are not executable is reinstalled", () => {
    const goes = (key: string, xusr: boolean): boolean =>
      runsWith(slaves, "Remove the runtime if it is corrupt", {
        ...builtin,
        scheduler_runtime_files: { results: [{ item: { key, value: 9 }, stat: { size: 9, xusr } }] },
      });
    expect([goes("bin/node", false), goes("bin/node", true), goes("daemons.mjs", false)]).toEqual([
      true,
      false,
      false,
    ]);
  });

  test("the runtime's mount is checked for noexec only if a program is missing or cannot be run", () => {
    const looks = (stat: JsonObject): boolean =>
      runsWith(slaves, "Check that the runtime directory is not mounted noexec", {
        ...builtin,
        scheduler_runtime_files: { results: [{ item: { key: "bin/node" }, stat }] },
      });
    expect([looks({}), looks({ executable: false }), looks({ executable: true })]).toEqual([
      true,
      true,
      false,
    ]);
  });

  test("ZooKeeper data owned by root is given back to ZooKeeper's user", () => {
    const isGiven = (uid: number): boolean =>
      runsWith(masters, "Set the owner of ZooKeeper's data", {
        ...builtin,
        zookeeper_log: { files: [{ uid }] },
      });
    expect([0, 105].map(isGiven)).toEqual([true, false]);
  });

  test("an upgrade expects a daemon to be healthy afterward only if it was healthy before", () => {
    const answers: JsonValue[] = [
      { item: { unit: "mesos-master" }, status: 200 },
      { item: { unit: "marathon" }, status: 401 },
      { item: { unit: "mesos-slave" }, status: -1 },
      // In check mode no daemon is queried.
      { item: { unit: "mesos-slave" }, skipped: true },
    ];
    const vars = {
      scheduler_runtime_numbers: { results: answers },
      scheduler_runtime_active: { stdout_lines: [] },
    };
    expect(ofRuntime("scheduler_runtime_well", vars)).toEqual(["mesos-master", "marathon", "haproxy-bridge"]);
    // After an interrupted upgrade, the current responses reflect the new version, so the recorded list is used.
    const noted = { stdout: JSON.stringify({ names: "mesos-slave", well: ["mesos-slave"] }) };
    expect(ofRuntime("scheduler_runtime_well", { ...vars, scheduler_runtime_noted: noted })).toEqual([
      "mesos-slave",
    ]);
  });

  test("the host operations of all tasks except copy and template match the golden files, for a new master and agent", async () => {
    const vars = { ...builtin, cluster_tls: true };
    const cluster: Cluster = { masters: 3, slaves: 2, vars, serviceManager: "systemd" };
    expectGolden("steps-master.txt", await stepsOf(masters, cluster, "master1"));
    expectGolden("steps-slave.txt", await stepsOf(slaves, cluster, "slave1"));
    expectGolden("steps-every.txt", await stepsOf(every, cluster, "master1"));
  });

  test("the files for an agent under systemd match the golden file", () => {
    const vars = {
      ...builtin,
      docker_daemon_config: { "log-level": "warn" },
      mesos_slave_attributes: { rack: "r1" },
      mesos_slave_resources: "cpus:4;mem:8192;ports:[31000-32000]",
    };
    expectGolden(
      "slave.txt",
      filesOf(slaves, { masters: 3, slaves: 2, vars, serviceManager: "systemd" }, "slave1"),
    );
  });

  test("on a master that is also an agent, each service frees its ports from tasks before it starts", () => {
    const cluster: Cluster = { masters: 1, slaves: 1, vars: builtin, serviceManager: "systemd" };
    const files = filesOf(slaves, cluster, "master1");
    const takes = [...files.matchAll(/system\/(\S+).service.d.*\n.*\n.*\nExecStartPre=\S+ (.+)/g)];
    expect(Object.fromEntries(takes.map(([, service, ports]) => [service, ports]))).toEqual({
      haproxy: "/etc/haproxy/haproxy.cfg 80",
      zookeeper: "2181 2888 3888",
      "mesos-master": "5050",
      marathon: "8080",
    });
  });

  test.each([
    { host: "slave1", runs: "mesos-slave", port: 8080, isClosed: false },
    { host: "slave1", runs: "marathon", port: 8080, isClosed: true },
    { host: "master1", runs: "marathon", port: 5051, isClosed: false },
    { host: "master1", runs: "mesos-slave", port: 5051, isClosed: true },
  ])(
    "the firewall closes a daemon's port only on hosts where that daemon is enabled (host: $host; enabled: $runs; port: $port; closed: $isClosed)",
    ({ host, runs, port, isClosed }) => {
      const vars = { firewall_enabled: { files: [{ path: `/wants/${runs}.service` }] } };
      const context = contextOf(
        { masters: 1, slaves: 1, vars, serviceManager: "systemd" },
        host,
        rolesOf(every),
      );
      expect(evaluateCondition(`${port} in firewall_own_ports | map("int")`, every.span, context)).toBe(
        isClosed,
      );
    },
  );

  test("the firewall files for a master and an agent match the golden files", () => {
    const vars = {
      ...builtin,
      cluster_tls: false,
      cluster_allow: ["10.8.0.0/16", "2001:db8:8::/48"],
      firewall_members: "add element inet provision members { 10.0.0.1 } # master1",
    };
    const cluster: Cluster = { masters: 3, slaves: 2, vars, serviceManager: "systemd" };
    expectGolden("firewall-master.txt", filesOf(every, cluster, "master1"));
    expectGolden(
      "firewall-slave.txt",
      filesOf(every, { ...cluster, vars: { ...vars, cluster_allow: [] } }, "slave1"),
    );
  });

  test("the files for a master and an agent with packages under upstart match the golden files", () => {
    const cluster: Cluster = { masters: 3, slaves: 2, vars: packaged, serviceManager: "upstart" };
    expectGolden("package-master-upstart.txt", filesOf(masters, cluster, "master2"));
    expectGolden("package-slave-upstart.txt", filesOf(slaves, cluster, "slave1"));
  });

  test("a host whose ansible_host differs from its name adds it to the allowed hosts of Mesos and Marathon", () => {
    const vars = { ...builtin, ansible_host: "ec2-1.example.com" };
    const files = filesOf(masters, { masters: 3, slaves: 2, vars, serviceManager: "systemd" }, "master1");
    expect(files).toContain('MESOS_ALLOWED_HOSTS="ec2-1.example.com"');
    expect(files).toContain("==> /etc/marathon/conf/allowed_hosts\nec2-1.example.com\n");
  });

  const passwords = {
    mesos_repository: "deb https://ann:secret@repo.example.com/ubuntu noble main",
    mesos_zk: "zk://ann:secret@master1:2181/mesos",
    zookeeper_extra_config: { "ssl.keyStore.password": "secret" },
    marathon_extra_flags: { http_credentials: "ann:secret", ssl_keystore_password: "secret" },
    mesos_master_extra_flags: { credentials: "ann secret" },
    mesos_slave_extra_flags: {
      credential: "ann secret",
      executor_environment_variables: "P=secret",
      docker_config: '{"auth": "secret"}',
    },
    docker_daemon_config: { "log-opts": { "splunk-token": "secret" } },
    haproxy_bridge: "daemon",
    haproxy_marathons: ["http://ann:secret@master1:8080"],
  };
  test.each([
    ["master", masters],
    ["slave", slaves],
  ])("a run on a %s shows no password in diffs or loop items", (which, play) => {
    const cluster: Cluster = {
      masters: 3,
      slaves: 2,
      vars: { ...packaged, ...passwords },
      serviceManager: "systemd",
    };
    const roles = rolesOf(play);
    const base = contextOf(cluster, `${which}1`, roles);
    const holders = [];
    for (const task of roles.flatMap((role) => [...tasksOf(role.tasks)])) {
      if (!["template", "copy"].includes(task.module)) continue;
      for (const context of loopContexts(task, base)) {
        if (!task.when.every(({ expression, span }) => evaluateCondition(expression, span, context)))
          continue;
        if (!contentOf(task, context).includes("secret")) continue;
        const place = `${task.span.file}:${task.span.line}`;
        holders.push(place);
        // --json prints the item itself, whatever its label is.
        if (task.loop !== undefined)
          expect(evaluateCondition("'secret' in item | string", task.span, context), place).toBe(false);
        expect(task.diff && String(render(task.diff, context)).toLowerCase(), place).toBe("false");
      }
    }
    expect(holders.length).toBeGreaterThan(3);
  });

  test.each([
    ["/etc/zookeeper/conf/zoo.cfg", "zookeeper_before", { content: btoa("ssl.keyStore.password=x") }],
    ["/etc/haproxy/bridge.json", "haproxy_bridge_before", { content: btoa('["http://ann:x@master1:8080"]') }],
    ["/etc/docker/daemon.json", "docker_config_before", { stat: { mode: "0600" } }],
  ])("a password removed from %s does not appear in a diff", (path, name, before) => {
    const roles = [...rolesOf(masters), ...rolesOf(slaves)];
    const tasks = roles.flatMap((role) => [...tasksOf(role.tasks)]);
    const diff = tasks.find((task) => textOf(argument(task, "dest")) === path)?.diff ?? expect.fail();
    const isShown = (found: JsonObject): string => {
      const vars = { ...builtin, [name]: found };
      const context = contextOf({ masters: 3, slaves: 2, vars, serviceManager: "systemd" }, "master1", roles);
      return String(render(diff, context)).toLowerCase();
    };
    expect([isShown(before), isShown({ content: "", stat: {} })]).toEqual(["false", "true"]);
  });

  test("every unit file that the roles check for is one that they write", () => {
    const tasks = site.plays.flatMap((play) => rolesOf(play).flatMap((role) => [...tasksOf(role.tasks)]));
    const units = (modules: readonly string[], name: string): readonly string[] =>
      tasks
        .filter(({ module }) => modules.includes(module))
        .map((task) => textOf(argument(task, name)))
        .filter((path) => path.startsWith("/etc/systemd/system/"));
    const wanted = units(["stat"], "path");
    expect(wanted.length).toBeGreaterThan(1);
    expect(units(["template", "copy"], "dest")).toEqual(expect.arrayContaining([...wanted]));
  });

  test("files that contain passwords are not world-readable", () => {
    const vars = { ...packaged, ...passwords };
    const files = filesOf(masters, { masters: 3, slaves: 2, vars, serviceManager: "systemd" }, "master1");
    const [told = "", ...written] = files.split("\n\n==> ").flatMap((part) => part.split("\n==> "));
    const holders = written.filter((text) => text.includes("secret")).map((text) => text.split("\n")[0]);
    expect(holders.length).toBeGreaterThan(6);
    for (const path of holders) expect(told).toMatch(new RegExp(`^${path} (0600|0640)( |$)`, "m"));
  });

  test.each([
    { what: "of a new ensemble", links: "", has: "secureClientPort=2181", lacks: /^clientPort|Unification/m },
    {
      what: "of a new ensemble that has the distribution's zoo.cfg",
      links: "clientPort=2181\n#server.1=zookeeper1:2888:3888\n",
      has: "secureClientPort=2181",
      lacks: /^clientPort|Unification/m,
    },
    {
      what: "of an ensemble that is migrating from plaintext",
      links: "clientPort=2181\nserver.1=master1:2888:3888\n",
      has: "clientPort=2181",
      lacks: /^secureClientPort|sslQuorum=false/m,
    },
    {
      what: "of an ensemble that has already migrated",
      links: "secureClientPort=2181\nsslQuorum=true\nserver.1=master1:2888:3888\n",
      has: "secureClientPort=2181",
      lacks: /^clientPort|Unification/m,
    },
  ])("with certificates, TLS is configured between the ZooKeeper servers $what", ({ links, has, lacks }) => {
    const vars = {
      ...builtin,
      cluster_tls: true,
      ansible_check_mode: false,
    };
    // The result does not depend on whether ZooKeeper has any data yet.
    const cluster: Cluster = { masters: 3, slaves: 2, vars, serviceManager: "systemd", links };
    const files = filesOf(masters, cluster, "master1").split("\n==> ");
    const file = (path: string): string => files.find((text) => text.startsWith(`${path}\n`)) ?? "";
    expect(file("/etc/zookeeper/conf/zoo.cfg")).toContain(`\n${has}\n`);
    expect(file("/etc/zookeeper/conf/zoo.cfg")).toContain("\nsslQuorum=true\n");
    expect(file("/etc/zookeeper/conf/zoo.cfg")).not.toMatch(lacks);
    expect(file("/etc/default/mesos")).toContain("MESOS_TLS_DIR=/etc/provision/tls\n");
    expect(file("/etc/default/marathon")).toContain('MARATHON_TLS_DIR="/etc/provision/tls"\n');
    expect(file("/etc/haproxy/bridge.json")).toContain("https://master1:8080");
  });

  test.each([false, true])(
    "with cluster_tls %s, an agent's bridge gets Marathon's password only if it has no certificate",
    (tls) => {
      const vars = { ...builtin, cluster_tls: tls, marathon_extra_flags: { http_credentials: "ann:secret" } };
      const files = filesOf(slaves, { masters: 1, slaves: 1, vars, serviceManager: "systemd" }, "slave1");
      expect([files.includes("ann:secret"), files.includes('"credentialsFile"')]).toEqual([!tls, !tls]);
    },
  );

  test.each<[JsonObject, JsonValue | undefined]>([
    [{}, undefined],
    [{ haproxy_certificates: "/a.pem" }, "/a.pem"],
    [{ haproxy_certificate_files: "mine" }, "/etc/provision/front"],
    [
      { haproxy_certificates: "/a.pem", haproxy_certificate_files: ["mine"] },
      ["/etc/provision/front", "/a.pem"],
    ],
  ])(
    "haproxy-bridge is configured with the certificate locations (variables: %j; locations: %j)",
    (given, places) => {
      const cluster: Cluster = {
        masters: 1,
        slaves: 0,
        vars: { ...builtin, ...given },
        serviceManager: "systemd",
      };
      const files = filesOf(masters, cluster, "master1").split("\n==> ");
      const config = files.find((text) => text.startsWith("/etc/haproxy/bridge.json\n")) ?? "";
      expect(JSON.parse(config.slice(config.indexOf("{"), config.lastIndexOf("}") + 1)).certificates).toEqual(
        places,
      );
    },
  );

  test("Marathon reads flag values from its environment file unchanged, even with shell metacharacters", () => {
    const password = 'ann:pa$word "a" `b` \\c';
    const vars = { ...builtin, marathon_extra_flags: { http_credentials: password, "?ha": true } };
    const files = filesOf(masters, { masters: 1, slaves: 0, vars, serviceManager: "systemd" }, "master1");
    const [, text = ""] = /==> \/etc\/default\/marathon\n(.*?)==> /s.exec(files) ?? [];
    const read = new Map<string, string>();
    parseDefaultFile("marathon", text, read);
    expect(read.get("MARATHON_HTTP_CREDENTIALS")).toBe(password);
  });

  test("the bridge on a host without an ingress is configured without certificates", () => {
    const vars = { ...builtin, haproxy_certificate_files: "mine" };
    const files = filesOf(slaves, { masters: 1, slaves: 1, vars, serviceManager: "systemd" }, "slave1");
    expect(files).toContain("/etc/haproxy/bridge.json");
    expect(files).not.toContain('"certificates"');
  });

  test("with haproxy_acme, the ACME files on a master match the golden file, and agents get none", () => {
    const vars = {
      ...builtin,
      haproxy_acme: "https://ca.example.com:9000/acme/directory",
      haproxy_acme_root: "root.pem",
      haproxy_acme_email: "ops@example.com",
    };
    const cluster: Cluster = { masters: 1, slaves: 2, vars, serviceManager: "systemd" };
    const files = filesOf(masters, cluster, "master1").split("\n==> ");
    const written = files.filter((text) => /^\S+(haproxy-acme.service|bridge.json)\n/.test(text));
    expectGolden("acme.txt", written.join("\n==> "));
    expect(filesOf(slaves, cluster, "slave1")).not.toContain("acme");
  });

  test.each([
    { what: "locked", before: "secureClientPort=2181\nsslQuorum=true\n", isOurs: true, link: "listening" },
    { what: "going back", before: "clientPort=2181\nsslQuorum=false\n", isOurs: true, link: "listening" },
    { what: "plain", before: "clientPort=2181\n", isOurs: false, link: "plain" },
    {
      what: "using TLS configured by the user",
      before: "clientPort=2181\nsslQuorum=true\n",
      isOurs: false,
      link: "plain",
    },
  ])(
    "turning TLS off between ZooKeeper servers is staged only if Provision turned it on (ensemble: $what; first stage: $link)",
    ({ before, isOurs, link }) => {
      // The previous zoo.cfg, as the role writes it.
      const links = `# Written by provision\n${isOurs ? "ssl.quorum.trustStore.location=/etc/provision/tls/masters.pem\n" : ""}${before}`;
      const cluster: Cluster = {
        masters: 3,
        slaves: 0,
        vars: builtin,
        serviceManager: "systemd",
        links,
        logs: [1, 1, 1],
      };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      const span = masters.span;
      expect(evaluateCondition(`zookeeper_link == "${link}"`, span, context)).toBe(true);
      const speaksTls = isOurs && before.includes("sslQuorum=true");
      expect(evaluateCondition("zookeeper_speaks_tls", span, context)).toBe(speaksTls);
    },
  );

  test.each([
    { what: "is new", before: "", trusts: "masters" },
    {
      what: "admits only masters",
      before: "secureClientPort=2181\nssl.trustStore.location=/t/masters.pem",
      trusts: "masters",
    },
    {
      what: "admits slaves",
      before: "secureClientPort=2181\nssl.trustStore.location=/t/ca.pem",
      trusts: "ca",
    },
    { what: "uses plaintext", before: "clientPort=2181", trusts: "ca" },
  ])(
    "until the agents have been updated, a ZooKeeper ensemble that $what trusts client certificates from $trusts.pem",
    ({ before, trusts }) => {
      const links = before === "" ? "" : `# Written by provision\n${before}`;
      const vars = { ...builtin, cluster_tls: true };
      const cluster: Cluster = {
        masters: 3,
        slaves: 1,
        vars,
        serviceManager: "systemd",
        links,
        logs: [1, 1, 1],
      };
      const isSo = `zookeeper_tls_config["ssl.trustStore.location"] == "/etc/provision/tls/${trusts}.pem"`;
      expect(evaluateCondition(isSo, masters.span, contextOf(cluster, "master1", rolesOf(masters)))).toBe(
        true,
      );
    },
  );

  test("a run refuses to configure ACME if the installed haproxy-bridge is too old to support it", () => {
    const tasks = rolesOf(masters).flatMap((role) => [...tasksOf(role.tasks)]);
    const guard = tasks.find((task) => textOf(argument(task, "that")).includes("haproxy_acme_known"));
    if (guard === undefined) return expect.fail("the role does not look");
    const isFine = (known: JsonObject): boolean => {
      const vars = { haproxy_acme_known: known };
      const cluster: Cluster = { masters: 1, slaves: 0, vars, serviceManager: "systemd" };
      return evaluateCondition(
        textOf(argument(guard, "that")),
        guard.span,
        contextOf(cluster, "master1", []),
      );
    };
    expect([isFine({ rc: 0 }), isFine({ rc: 1 }), isFine({ skipped: true })]).toEqual([true, false, true]);
  });

  test("while TLS is being disabled, a ZooKeeper server that already uses only plain text stays on plain text", () => {
    const links = [
      "clientPort=2181",
      "clientPort=2181\nssl.quorum.trustStore.location=/etc/provision/tls/masters.pem",
    ];
    const cluster: Cluster = {
      masters: 2,
      slaves: 0,
      vars: builtin,
      serviceManager: "systemd",
      links,
      logs: [1, 1],
    };
    const linkOf = (host: string): boolean =>
      evaluateCondition(
        'zookeeper_link == "plain"',
        masters.span,
        contextOf(cluster, host, rolesOf(masters)),
      );
    expect(["master1", "master2"].map(linkOf)).toEqual([true, false]);
  });

  test.each<[string, JsonObject, string]>([
    ["reaches all", {}, ""],
    ["misses a host", { ansible_play_hosts: ["master1", "master2", "slave1"] }, "does not reach slave2"],
    ["selects only some roles", { ansible_run_tags: ["marathon"] }, "skips some roles"],
    ["skips a role", { ansible_skip_tags: ["zookeeper"] }, "skips some roles"],
    ["finds outdated daemons", { certificates_daemons: { rc: 1 } }, "are too old"],
  ])(
    "TLS is disabled only by a complete run, and any other run explains why not (case: the run %s)",
    (_, more, why) => {
      const vars = {
        ansible_run_tags: ["all"],
        ansible_skip_tags: [],
        certificates_daemons: { rc: 0 },
        ...more,
      };
      const cluster: Cluster = { masters: 2, slaves: 2, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(every));
      const says = why === "" ? 'certificates_kept_by == ""' : `"${why}" in certificates_kept_by`;
      expect(evaluateCondition(says, every.span, context)).toBe(true);
    },
  );

  test("the files for a master with packages under systemd match the golden file", () => {
    const cluster: Cluster = { masters: 3, slaves: 2, vars: packaged, serviceManager: "systemd" };
    expectGolden("package-master.txt", filesOf(masters, cluster, "master1"));
  });
});

describe("growing a ZooKeeper ensemble never risks its data", () => {
  const tasks = masters.roles.flatMap(({ role }) => [...tasksOf(role.tasks)]);
  const that = tasks
    .filter(({ module }) => module === "assert")
    .map((task) => argument(task, "that"))
    .find((node) => node?.kind === "scalar" && String(node.value).includes("zookeeper_late"));
  if (that?.kind !== "scalar") throw new Error("the role does not look at new servers");

  test.each([
    { what: "all masters are new", logs: [0, 0, 0], waiting: 0, fine: true },
    { what: "the only master is new", logs: [0], waiting: 0, fine: true },
    { what: "all masters have data", logs: [1, 2, 1], waiting: 0, fine: true },
    { what: "one of three is new", logs: [1, 0, 3], waiting: 0, fine: true },
    { what: "one of two is new", logs: [1, 0], waiting: 1, fine: true },
    { what: "two of five are new", logs: [1, 1, 1, 0, 0], waiting: 0, fine: true },
    { what: "two of three are new", logs: [1, 0, 0], waiting: 2, fine: true },
    { what: "three of five are new", logs: [1, 1, 0, 0, 0], waiting: 3, fine: true },
    {
      what: "two of three are new, and the third is not in this run",
      logs: [0, 0, 1],
      waiting: 2,
      present: 2,
      fine: false,
    },
  ])(
    "new servers start late if they could outvote those with data, and an unsafe run fails (case: $what; proceeds: $fine)",
    ({ logs, waiting, present, fine }) => {
      const all = logs.map((_, n) => `master${n + 1}`);
      const vars = { ...builtin, ansible_play_hosts: all.slice(0, present ?? all.length) };
      const cluster: Cluster = { masters: logs.length, slaves: 0, vars, serviceManager: "systemd", logs };
      const context = contextOf(
        cluster,
        "master1",
        masters.roles.map(({ role }) => role),
      );
      expect(evaluateCondition(String(that.value), that.span, context)).toBe(fine);
      expect(evaluateCondition(`zookeeper_late | length == ${waiting}`, that.span, context)).toBe(true);
    },
  );
});

describe("returning masters do not bring back stale ZooKeeper data", () => {
  const servers = (ids: string): string =>
    [...ids].map((id) => `server.${id}=master${id}:2888:3888\n`).join("");
  test.each([
    ["all agree", ["123", "123", "123"], ["leader", "", ""], "not asked"],
    ["one master continued standalone", ["", "123", "123"], ["standalone", "", ""], "master2,master3"],
    [
      "the returning masters have their own quorum",
      ["", "123", "123"],
      ["standalone", "leader", "follower"],
      "refused",
    ],
    ["nobody serves", ["", "123", "123"], ["", "", ""], "refused"],
    ["two masters ran standalone", ["", "", ""], ["standalone", "standalone", ""], "refused"],
    ["the formerly standalone master is the stale one", ["", "123", "123"], ["", "leader", "follower"], ""],
    ["one master replaces another", ["124", "124", "123"], ["leader", "follower", ""], "master3"],
    ["a run was interrupted", ["123", "12", "123"], ["leader", "follower", ""], ""],
  ])(
    "masters with stale data are detected, and the run is refused if the current data cannot be identified (case: %s)",
    (_, named, parts, outcome) => {
      const links = named.map(servers);
      const cluster = {
        masters: 3,
        slaves: 0,
        vars: builtin,
        serviceManager: "systemd",
        logs: [1, 1, 1],
        links,
        parts,
      };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      const found = `("not asked" if not zookeeper_disagree else "refused" if zookeeper_is_split else zookeeper_returning | join(","))`;
      expect(evaluateCondition(`${found} == "${outcome}"`, masters.span, context)).toBe(true);
    },
  );
});

describe("ZooKeeper servers removed from the inventory must have stopped before the ensemble continues", () => {
  const tasks = masters.roles.flatMap(({ role }) => [...tasksOf(role.tasks)]);

  test.each([
    { what: "nobody left", before: ["master1", "master2", "master3"], logs: [1, 1, 1], left: [] },
    { what: "three servers shrink to one", before: ["master1", "b", "c"], logs: [1], left: ["b", "c"] },
    { what: "one is replaced", before: ["master1", "master2", "c"], logs: [1, 1, 0], left: ["c"] },
    {
      what: "one became an agent and was replaced by a server with old data",
      before: ["master1", "slave1"],
      logs: [1, 1],
      left: ["slave1"],
    },
    { what: "the same servers were only renamed", before: ["a", "b", "c"], logs: [1, 1, 1], left: [] },
  ])(
    "the servers that left the ensemble are identified from the old zoo.cfg (case: $what)",
    ({ before, logs, left }) => {
      const links = before.map((host, n) => `server.${n + 1}=${host}:2888:3888\n`).join("");
      const cluster = {
        masters: logs.length,
        slaves: 1,
        vars: builtin,
        serviceManager: "systemd",
        logs,
        links,
      };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      expect(evaluateCondition(`zookeeper_left == ${JSON.stringify(left)}`, masters.span, context)).toBe(
        true,
      );
    },
  );

  test("the commented-out server lines in the package's zoo.cfg do not count as removed servers", () => {
    const links = "#server.1=zookeeper1:2888:3888\n#server.2=zookeeper2:2888:3888\n";
    const cluster = { masters: 1, slaves: 1, vars: builtin, serviceManager: "systemd", links };
    const context = contextOf(cluster, "master1", rolesOf(masters));
    expect(evaluateCondition("zookeeper_left == []", masters.span, context)).toBe(true);
  });

  test("removed servers are checked before zoo.cfg is rewritten, so that the next run repeats a failed check", () => {
    const asks = tasks.findIndex((task) =>
      textOf(argument(task, "port")).includes("zookeeper_election_port"),
    );
    const writes = tasks.findIndex((task) => textOf(argument(task, "src")) === "zoo.cfg.hbs");
    expect(asks).toBeGreaterThan(-1);
    expect(asks).toBeLessThan(writes);
  });
});

describe("a handler restarts a ZooKeeper server only if the others keep the quorum", () => {
  const guard = masters.roles
    .flatMap(({ role }) => [...tasksOf(role.handlers)])
    .find((task) => textOf(argument(task, "that")).includes("zookeeper_serving"));
  if (guard === undefined) throw new Error("the role restarts without looking");

  test.each([
    { what: "all serve", logs: [1, 1, 1], serving: [1, 2, 3], fine: true },
    { what: "another server is down", logs: [1, 1, 1], serving: [1, 2], fine: false },
    { what: "the server itself is down", logs: [1, 1, 1], serving: [2, 3], fine: true },
    { what: "one of five is down", logs: [1, 1, 1, 1, 1], serving: [1, 2, 3, 4], fine: true },
    { what: "two of five are down", logs: [1, 1, 1, 1, 1], serving: [1, 2, 3], fine: false },
    { what: "two of five are new", logs: [1, 1, 1, 0, 0], serving: [1, 2, 3], fine: true },
    {
      what: "there are only two servers, so any restart loses quorum",
      logs: [1, 1],
      serving: [1, 2],
      fine: true,
    },
    { what: "a third server is new", logs: [1, 1, 0], serving: [1, 2], fine: true },
  ])(
    "a restart that would lose the quorum is refused (case: $what; allowed: $fine)",
    ({ logs, serving, fine }) => {
      const all = logs.map((_, n) => `master${n + 1}`);
      const vars = {
        ...builtin,
        ansible_play_hosts: all,
        zookeeper_serving: serving.map((n) => `master${n}`),
      };
      const cluster: Cluster = { masters: logs.length, slaves: 0, vars, serviceManager: "systemd", logs };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      const isAsked = guard.when.every(({ expression, span }) =>
        evaluateCondition(expression, span, context),
      );
      expect(!isAsked || evaluateCondition(textOf(argument(guard, "that")), guard.span, context)).toBe(fine);
    },
  );

  test.each([
    { modes: ["leader", "follower", "follower"], asked: "master2,master3" },
    { modes: ["leader", "follower", "", "follower", undefined], asked: "master2,master4" },
    { modes: ["follower", "leader", "follower"], asked: "" },
    { modes: [], asked: "" },
  ])(
    "before a leader restarts, its followers check each other's ports (server modes: $modes; checked: $asked)",
    ({ modes, asked }) => {
      const results = modes.map((mode, n) => ({
        item: `master${n + 1}`,
        ...(mode === undefined ? { unreachable: true } : { stdout: mode && `Mode: ${mode}` }),
      }));
      const vars = { ...builtin, zookeeper_asked: { results } };
      const cluster: Cluster = { masters: 5, slaves: 0, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      expect(evaluateCondition(`zookeeper_successors | join(",") == "${asked}"`, guard.span, context)).toBe(
        true,
      );
    },
  );

  test.each([
    { what: "that this run has started is waited for", changed: true, attempts: 1, isDone: false },
    { what: "is not waited for indefinitely", changed: true, attempts: 30, isDone: true },
    { what: "that was down before is not waited for", changed: false, attempts: 1, isDone: true },
  ])(
    "a restart waits a limited time for peers that this run started before it checks the quorum (case: a peer $what)",
    ({ changed, attempts, isDone }) => {
      const asks = masters.roles
        .flatMap(({ role }) => [...tasksOf(role.handlers)])
        .find(({ register }) => register === "zookeeper_asked");
      const vars = {
        ...builtin,
        item: "master2",
        zookeeper_asked: { rc: 1, attempts },
        zookeeper_service: { changed },
      };
      const cluster: Cluster = { masters: 3, slaves: 0, vars, serviceManager: "systemd" };
      const context = contextOf(cluster, "master1", rolesOf(masters));
      const until = asks?.until ?? [];
      expect(until.every(({ expression, span }) => evaluateCondition(expression, span, context))).toBe(
        isDone,
      );
    },
  );
});

test("a run that skips starting a service still runs the pending restart handlers of an earlier run", () => {
  const cluster: Cluster = { masters: 3, slaves: 1, vars: builtin, serviceManager: "systemd" };
  for (const play of [masters, slaves]) {
    const context = contextOf(cluster, "master1", rolesOf(play));
    const handlers = rolesOf(play).flatMap((role) => role.handlers);
    expect(handlers.length).toBeGreaterThan(0);
    for (const handler of handlers)
      expect(handler.when.every(({ expression, span }) => evaluateCondition(expression, span, context))).toBe(
        true,
      );
  }
});

test("every role updates the apt cache before installing, so that it works alone on a new host", () => {
  const tasks = site.plays
    .flatMap(rolesOf)
    // The marathon role is exempt, because its dependency mesos-common has already updated the cache.
    .filter(({ name }) => name !== "marathon")
    .flatMap((role) => [...tasksOf(role.tasks)])
    .filter(({ module }) => module === "apt");
  const fetches = (task: Task): boolean =>
    ["update_cache", "cache_valid_time"].some((name) => argument(task, name) !== undefined);
  expect(tasks.length).toBeGreaterThan(5);
  expect(tasks.filter((task) => !fetches(task)).map(({ name }) => textOf(name))).toEqual([]);
});

test.each([
  [[], "docker.io"],
  [["docker-ce unknown ok not-installed"], "docker.io"],
  [["docker-ce hold ok installed"], "docker-ce"],
  [["docker-ce deinstall ok config-files", "moby-engine install ok unpacked"], "moby-engine"],
])(
  "an installed Docker package is kept, and docker.io is the default (dpkg status: %j; chosen: %s)",
  (lines, engine) => {
    const vars = { docker_engines: { stdout_lines: lines } };
    const context = contextOf(
      { masters: 1, slaves: 1, vars, serviceManager: "systemd" },
      "slave1",
      rolesOf(slaves),
    );
    expect(evaluateCondition(`docker_package == "${engine}"`, slaves.span, context)).toBe(true);
  },
);

describe("the preinstall role", () => {
  const [found, missing] = [{ stat: { exists: true } }, { stat: { exists: false } }];
  const newHost = {
    ansible_skip_tags: [],
    preinstall_configured: { results: [missing, missing] },
    preinstall_java: missing,
    preinstall_dockerd: missing,
  };
  const contextWith = (host: string, vars: JsonObject): RenderContext =>
    contextOf(
      { masters: 1, slaves: 1, vars: { ...newHost, ...vars }, serviceManager: "systemd" },
      host,
      rolesOf(every),
    );

  test.each<[JsonObject, boolean]>([
    [{}, true],
    [{ preinstall_configured: { results: [missing, found] } }, false],
    [{ ansible_skip_tags: ["docker"] }, false],
    [{ ansible_check_mode: true }, false],
    [{ ansible_service_mgr: "upstart" }, false],
  ])(
    "the role runs only on a new systemd host, outside check mode and without skipped tags (variables: %j; runs: %s)",
    (vars, runs) => {
      const include = rolesOf(every)
        .find(({ name }) => name === "preinstall")
        ?.tasks.at(-1);
      const context = contextWith("slave1", vars);
      expect(
        include?.when.every(({ expression, span }) => evaluateCondition(expression, span, context)),
      ).toBe(runs);
    },
  );

  test.each<[string, JsonObject, string]>([
    ["master1", {}, "/run/provision-headless-jre.deb zookeeper haproxy restic"],
    ["master1", { preinstall_java: found }, "zookeeper haproxy restic"],
    ["slave1", {}, "docker.io iptables bzip2 rsync unzip xz-utils haproxy restic"],
    ["slave1", { preinstall_dockerd: found }, "bzip2 rsync unzip xz-utils haproxy restic"],
    ["slave1", { ...packaged, docker_package: "docker-ce" }, "haproxy"],
  ])(
    "the role installs only the packages that a host needs (host: %s; variables: %j; packages: %s)",
    (host, vars, packages) => {
      const condition = `preinstall_packages | join(" ") == "${packages}"`;
      expect(evaluateCondition(condition, every.span, contextWith(host, vars))).toBe(true);
    },
  );
});
