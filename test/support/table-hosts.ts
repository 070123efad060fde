/**
 * Runs the whole engine on fake hosts that are a table of paths. Messages are interpreted as data, without a shell, and
 * fake modules do what their arguments specify. Each message advances an otherwise frozen clock by 10 ms.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { vi } from "vitest";
import { z } from "zod";
import type { JsonObject } from "../../src/base/data/json.ts";
import { ProvisionError } from "../../src/base/errors/errors.ts";
import { makeDirectory } from "../../src/base/files/make-directory.ts";
import { playbookKey } from "../../src/provisioning/engine/api/marker-format.ts";
import { limits } from "../../src/provisioning/engine/api/run-limits.ts";
import { listMarkersScript } from "../../src/provisioning/engine/handlers/marker-files.ts";
import { Machine } from "../../src/provisioning/engine/machine/machine.ts";
import type { Message, QueryWithUser, Reply } from "../../src/provisioning/engine/machine/message-types.ts";
import { networkMountsScript } from "../../src/provisioning/engine/machine/network-mounts.ts";
import { queryCacheKey } from "../../src/provisioning/engine/machine/query-cache.ts";
import { RunState } from "../../src/provisioning/engine/state/run-state.ts";
import { baseFactsScript } from "../../src/provisioning/host-scripts/facts/base-facts.ts";
import type {
  PathStat,
  Query,
  QueryResult,
  QueryResults,
} from "../../src/provisioning/host-scripts/query.ts";
import type { Step, StepResult } from "../../src/provisioning/host-scripts/step.ts";
import type { AnyModule, Module, Plan } from "../../src/provisioning/module-kit/module.ts";
import { builtinModuleCatalogue, loadModule } from "../../src/provisioning/modules/index.ts";
import { loadPlaybook } from "../../src/provisioning/playbook/load-playbook.ts";
import type { Become } from "../../src/provisioning/transport/become-methods.ts";
import type { ConnectionPlan, Frame, Session } from "../../src/provisioning/transport/session.ts";
import { lostConnection } from "./lost-connections.ts";
import {
  createTemporaryDirectory,
  eventsOf,
  type PlaybookRun,
  type PlaybookText,
  runPlaybookText,
} from "./run-playbook.ts";

/** The arguments of a fake module. */
export interface FakeModuleArgs {
  /** The file that should contain "new". */
  readonly path?: string;
  /** Text to append to the file instead of writing "new", unless the file already contains it. */
  readonly add?: string;
  /** Text to append to the file on every run. */
  readonly append?: string;
  /** Commands to run instead of writing the file. They are declared as touching `path`. */
  readonly run?: readonly string[];
  /** Additional paths and queries. */
  readonly asks?: readonly (string | Query)[];
  /** `step`, `plan` and `result` override what the module would produce. */
  readonly step?: object;
  readonly plan?: Partial<Plan>;
  readonly result?: JsonObject;
}

const about = (path: string | Query): Query =>
  typeof path === "string" ? { of: "path", path, want: ["stat", "content"] } : path;
const textIn = ([found]: QueryResults): string =>
  found?.of === "path" ? Buffer.from(found.value.content ?? []).toString() : "";

function planOf({ path, add, append, run, step, plan }: FakeModuleArgs, answers: QueryResults): Plan {
  if (path === undefined || run !== undefined) {
    const touches = path === undefined ? undefined : [path];
    const steps = (run ?? ["true"]).map((why) => ({ why, argv: why.split(" "), touches, ...step }));
    return { steps: steps.map((each) => ({ do: "run", ...each })), diffs: [], ...plan };
  }
  const before = textIn(answers);
  const more = add !== undefined && before.includes(add) ? "" : (add ?? append);
  const after = more === undefined ? "new" : before + more;
  if (after === before) return { steps: [], diffs: [], ...plan };
  const write: Step = { do: "write", why: `write ${path}`, path, from: { bytes: Buffer.from(after) } };
  return { steps: [{ ...write, ...step }], diffs: [{ path, before, after }], ...plan };
}

export const fakeTableModule = (
  traits: Partial<Module<FakeModuleArgs, QueryResults>> = {},
): Module<FakeModuleArgs, QueryResults> => ({
  kind: "host",
  name: "made-up",
  summary: "",
  example: "",
  reads: "host",
  args: z.looseObject({}) as z.ZodType<FakeModuleArgs>,
  ask: ({ path, asks = [] }) => [...(path === undefined ? [] : [path]), ...asks].map(about),
  read: (answers) => answers,
  plan: planOf,
  after: ({ path }) => (path === undefined ? [] : [about(path)]),
  result: (_found, { after }, { result }) => ({ ...(after && { now: textIn(after) }), ...result }),
  failsWith: ["rc", "stdout", "stderr"],
  ...traits,
});

const defaultModules: Record<string, AnyModule> = {
  put: fakeTableModule(),
  look: fakeTableModule({ readOnly: true, plan: ({ plan }) => ({ steps: [], diffs: [], ...plan }) }),
  far: fakeTableModule({ reads: "world", plan: ({ plan }) => ({ steps: [], diffs: [], ...plan }) }),
  act: fakeTableModule({ alwaysActs: true }),
  theirs: fakeTableModule({ alwaysActs: true, judgesItself: true }),
};

export interface TableHostsOptions
  extends Pick<PlaybookText, "inventory" | "files" | "request" | "signal" | "onEvent"> {
  /** The paths on all hosts: a file's text, or the stat fields of anything else. */
  readonly paths?: Readonly<Record<string, string | Partial<PathStat>>>;
  /** The hosts that have an NFS mount. */
  readonly nfsClients?: readonly string[];
  /** User and group ids by name. */
  readonly accounts?: Readonly<Record<string, number>>;
  /** "ansibles.NAME" stands for Ansible's own module of that name. */
  readonly modules?: Readonly<Record<string, AnyModule>>;
  /** Step results by the step's `why`. All other steps succeed. */
  readonly fares?: Readonly<Record<string, Partial<StepResult>>>;
  /** The connection drops at these messages, counted from 0 and excluding the first contact. */
  readonly losses?: Readonly<Record<number, "unsent" | "unanswered">>;
  readonly isDown?: (host: string, nowMs: number) => boolean;
  /** Awaited before each pause begins. */
  readonly beforePause?: () => Promise<void>;
  /** A handler that an earlier run left pending. */
  readonly owes?: string;
  readonly limits?: Partial<Record<keyof typeof limits, number>>;
}

interface Gathering {
  readonly host: string;
  readonly user: string;
  readonly withFirstMessage: boolean;
  readonly kinds: string;
  readonly frame: Frame;
}

const subject = (query: Query | undefined): string =>
  query?.of === "path" ? query.path : query?.of === "http" ? query.request.method : "?";
const subjectBy = ({ query, actingUser: { become } }: QueryWithUser): string =>
  `${subject(query)}${become === null ? "" : `(${become.user})`}`;
const part = (word: string, names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`${word} ${names.join(" ")}`];

class Hosts {
  /** One line for each message and pause. */
  readonly trips: string[] = [];
  /** Like `trips`, but only the steps and the loop items sent with them. */
  readonly acts: string[] = [];
  readonly messages: (Message & { readonly host: string })[] = [];
  readonly gatherings: Gathering[] = [];
  /** The user of each connection. */
  readonly logins: (string | undefined)[] = [];
  /** The engine's own scripts, each prefixed with the user who ran it. */
  readonly scripts: string[] = [];
  readonly paths: Record<string, string | Partial<PathStat>>;
  notes = "";
  nowMs = 1000;
  readonly #world: TableHostsOptions;
  readonly #names = new WeakMap<Session, string>();

  constructor(world: TableHostsOptions) {
    this.#world = world;
    this.paths = { ...world.paths };
  }

  open(host: string): Session {
    if (this.#world.isDown?.(host, this.nowMs))
      throw new ProvisionError({ code: "connection-refused", action: "connect", state: "nobody is there" });
    const shell = async (become: Become | null) => {
      const user = become?.user ?? "me";
      const exchange = async (frames: readonly Frame[]) =>
        frames.map((frame) => {
          const withFirstMessage = frames[0]?.script === baseFactsScript().script;
          const stdout = Buffer.from(this.#say({ host, user, withFirstMessage, frame }));
          return { skipped: false, timedOut: false, code: 0, stdout, stderr: Buffer.alloc(0), elapsedMs: 0 };
        });
      return { user, exchange };
    };
    const session = { shell, leftBehind: () => [], interrupt() {}, async close() {} } as unknown as Session;
    this.#names.set(session, host);
    return session;
  }

  #say(asked: Omit<Gathering, "kinds">): string {
    const { host, user, frame } = asked;
    this.scripts.push(`${user}: ${frame.script}`);
    if (frame.script === baseFactsScript().script)
      return `id=1000\nuser=me\nhome=/home/me\nmachine_id=${host}\nend=\n`;
    if (frame.script.endsWith(networkMountsScript) && this.#world.nfsClients?.includes(host))
      return "mount nfs /nfs\n";
    if (frame.script === listMarkersScript) return this.notes;
    const [, nonce, kinds] = /N=(\w+);.*\nm kinds; printf \S+ '(.*)'/.exec(frame.script) ?? [];
    if (kinds === undefined) return "";
    this.gatherings.push({ ...asked, kinds });
    const sections = { kinds, uname: `of-${host}`, user: `${user}:x:7:7::/home/${user}:/bin/sh`, end: "" };
    return [nonce, ...Object.entries(sections).map(([name, text]) => `${nonce} ${name}\n${text}`)].join("\n");
  }

  #answer(query: Query): QueryResult {
    if (query.of === "user" || query.of === "group") {
      const id = this.#world.accounts?.[query.name];
      const value = { exists: id !== undefined, uid: id, gid: id };
      return { of: query.of, value };
    }
    if (query.of !== "path") return { of: query.of, value: {} } as QueryResult;
    const there = this.paths[query.path];
    if (there === undefined) return { of: "path", value: { stat: { exists: false } } };
    const stat = { exists: true, type: "file", mode: 0o644, uid: 0, gid: 0, nlink: 1 } as PathStat;
    const value =
      typeof there === "string" ? { stat, content: Buffer.from(there) } : { stat: { ...stat, ...there } };
    return { of: "path", value };
  }

  /** Runs steps up to the first that fails. */
  #take(steps: readonly Step[]): StepResult[] {
    const results: StepResult[] = [];
    for (const step of steps) {
      const silent = { ok: true, code: 0, stdout: Buffer.alloc(0), stderr: Buffer.alloc(0), elapsedMs: 0 };
      results.push({ ...silent, ...this.#world.fares?.[step.why.replace(/ j\d.*/, "")] });
      if (results.at(-1)?.ok === false) break;
      if (step.do === "write" && "bytes" in step.from)
        this.paths[step.path] = Buffer.from(step.from.bytes).toString();
    }
    return results;
  }

  learn({ answers }: Machine, asked: readonly QueryWithUser[]): void {
    for (const { query, actingUser } of asked) {
      const stored = { answer: this.#answer(query), epoch: answers.epoch, atMs: this.nowMs };
      answers.keep(queryCacheKey(query, actingUser.key), stored);
    }
    this.nowMs += 10;
  }

  async send(machine: Machine, message: Message): Promise<Reply> {
    const { actingUser, own, ahead, bulk } = message;
    const loss = this.#world.losses?.[this.messages.length];
    this.messages.push({ ...message, host: this.#names.get(await machine.session()) ?? "" });
    const items = (bulk?.items ?? []).map((item) => ` + ${subject(item.queries[0])} by ${item.delivery.by}`);
    const act =
      message.steps.length === 0 ? [] : [message.steps.map(({ why }) => why).join(", ") + items.join("")];
    this.acts.push(...act);
    this.trips.push(
      [...act, ...part("ask", own.map(subject)), ...part("ahead", ahead.map(subjectBy))].join(" | "),
    );
    if (act.length > 0 || loss !== undefined) machine.answers.bump(this.nowMs);
    if (loss === "unsent") throw lostConnection();
    const steps = this.#take(message.steps);
    let isWhole = steps.every(({ ok }) => ok);
    const doneItems = (bulk?.items ?? []).flatMap((item) => {
      const results = isWhole ? this.#take(item.steps) : [];
      isWhole &&= results.every(({ ok }) => ok);
      return isWhole ? [{ ...item, results }] : [];
    });
    if (loss === "unanswered") throw lostConnection();
    this.learn(machine, [...own.map((query) => ({ actingUser, query })), ...ahead]);
    const timing = { networkMs: 3, hostMs: 4 };
    return { steps, doneItems, timing, own: own.map((query) => this.#answer(query)) };
  }
}

export type TableRun = PlaybookRun &
  Pick<Hosts, "trips" | "acts" | "messages" | "gatherings" | "logins" | "scripts" | "paths">;

export async function onTableHosts(playbook: string, world: TableHostsOptions = {}): Promise<TableRun> {
  const hosts = new Hosts(world);
  const usualLimits = Object.getOwnPropertyDescriptors(limits);
  const spies = [
    vi.spyOn(Machine.prototype, "send").mockImplementation(function (this: Machine, message) {
      return hosts.send(this, message);
    }),
    vi.spyOn(Machine.prototype, "askEarly").mockImplementation(async function (this: Machine, asked, first) {
      hosts.trips.push(...part("ahead", asked.map(subjectBy)));
      hosts.learn(this, asked);
      return first === undefined ? [] : this.run(first.actingUser, first.frames);
    }),
    vi.spyOn(RunState.prototype, "pause").mockImplementation(async function (this: RunState, ms) {
      if (world.beforePause !== undefined) await world.beforePause();
      if (hosts.trips.push(`pause ${ms}`) > 100) throw new Error("it waits without end");
      hosts.nowMs += ms;
      this.machines.expire();
    }),
  ];
  const folder = createTemporaryDirectory();
  try {
    Object.assign(limits, world.limits);
    return { ...(await runOn(hosts, { ...world, playbook, folder })), ...hosts };
  } finally {
    for (const spy of spies) spy.mockRestore();
    Object.defineProperties(limits, usualLimits);
    rmSync(folder, { recursive: true, force: true });
  }
}

function runOn(
  hosts: Hosts,
  text: TableHostsOptions & { playbook: string; folder: string },
): Promise<PlaybookRun> {
  const { folder, playbook, files } = text;
  const modules = { ...defaultModules, ...text.modules };
  for (const [name, content] of Object.entries({ ...files, "play.yml": playbook })) {
    makeDirectory(join(folder, name, ".."));
    writeFileSync(join(folder, name), content);
  }
  const resolve = (name: string) => (name in modules ? name : builtinModuleCatalogue.resolve(name));
  const find = (name: string) => (`ansibles.${name}` in modules ? `ansibles.${name}` : undefined);
  const thirdPartyModules = {
    find,
    deprecations: () => [],
    useRole() {},
    beside: () => undefined,
    hasLookup: () => false,
    takes: () => true,
    miss: String,
  };
  if (text.owes !== undefined) {
    const note = { playbook: playbookKey(join(folder, "play.yml")), role: "", handler: text.owes };
    hosts.notes = `/notes ${JSON.stringify(note)}\n`;
  }
  const options = { catalogue: { ...builtinModuleCatalogue, resolve, thirdPartyModules }, rolesPath: [] };
  const environment = {
    clock: { now: () => hosts.nowMs, monotonic: () => hosts.nowMs },
    openSession: async ({ host, user }: ConnectionPlan) => {
      hosts.logins.push(user);
      return hosts.open(host);
    },
    loadModule: async (name: string) => modules[name] ?? loadModule(name),
    isInGroup: (module: string, group: string) => group === `of_${module}`,
    random: () => 0.1234567895,
    env: {},
    cwd: folder,
  };
  const playbooks = [loadPlaybook(join(folder, "play.yml"), options)];
  const request = { playbooks, environment, ...text.request };
  return runPlaybookText({ inventory: "a\n", ...text, playbook: playWithoutFacts([]), files: {}, request });
}

/**
 * Builds a play that gathers facts. Each task is the inside of a YAML flow mapping and gets its own line, starting at
 * line 2.
 */
export const gatheringPlay = (tasks: readonly string[], keywords = ""): string =>
  `- {hosts: all, tasks: [\n${tasks.map((task) => `  {${task}},\n`).join("")}  ], ${keywords}}\n`;
export const playWithoutFacts = (tasks: readonly string[], keywords = ""): string =>
  gatheringPlay(tasks, `gather_facts: false, ${keywords}`);

export const runTasks = (
  tasks: readonly string[],
  world: TableHostsOptions = {},
  keywords = "",
): Promise<TableRun> => onTableHosts(playWithoutFacts(tasks, keywords), world);

/** The result event of each task and item, in the order emitted. */
export const taskResults = (ran: PlaybookRun) => eventsOf(ran, "task-host");
export const statuses = (ran: PlaybookRun): string =>
  taskResults(ran)
    .map(({ status }) => status)
    .join(" ");
