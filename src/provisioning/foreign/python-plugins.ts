/**
 * Filters, tests, lookups, actions and sources of variables in Python, by one process on the controller. It is started when an expression uses one, and
 * does nothing but call them: names, variables and everything else are ours.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { pythonJson } from "../../base/json.ts";
import type { PluginAnswer, PluginCall, PluginKind, Plugins, VariablesWanted } from "../vars/plugins.ts";
import { rolesBeside } from "./find-module.ts";
import type { ForeignPlaces } from "./places.ts";
import { routeIn } from "./routing.ts";

const answerTimeoutMs = 60_000;

/** Its own filters that are not built in, or not with all their ways. */
const leftToAnsible: readonly string[] = [
  "urlize",
  ...["password_hash", "to_yaml", "to_nice_yaml"].map((name) => `ansible.builtin.${name}`),
];

/** A call a line; an answer a line. What plugins print goes elsewhere. */
const program = String.raw`
import json, os, sys
answers = os.fdopen(os.dup(1), 'w')
os.dup2(2, 1)
from ansible.plugins import loader
if hasattr(loader, 'init_plugin_loader'): loader.init_plugin_loader()
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible.utils.unsafe_proxy import wrap_var
files = DataLoader()
environment = Templar(loader=files, variables={}).environment
near = set()

def plain(value):
    if isinstance(value, dict): return {str(k): plain(v) for k, v in value.items()}
    if value is None or isinstance(value, (str, int, float)): return value
    if isinstance(value, bytes): return value.decode('utf-8', 'replace')
    return [plain(v) for v in value] if hasattr(value, '__iter__') else str(value)

class NoHost:
    # It is asked what kind it is before a plugin does anything.
    _shell = type('Shell', (), {'tmpdir': 'none', 'env_prefix': None})()
    supports_persistence = socket_path = None
    def __getattr__(self, name): raise NeedsHost()
class NeedsHost(BaseException): pass
def needs_host(*args, **options): raise NeedsHost()

def act(name, given, options, variables):
    from ansible.playbook.play_context import PlayContext
    from ansible.playbook.task import Task
    from ansible.plugins.action import ActionBase
    ActionBase._execute_module = ActionBase._low_level_execute_command = ActionBase._transfer_file = needs_host
    ActionBase._remove_tmp_path = lambda *args, **options: None
    task, context = Task(), PlayContext()
    task.action, task.args, task.diff = name, wrap_var(given), False
    task.check_mode = context.check_mode = options['check']
    task.get_search_path = lambda: variables['ansible_search_path']
    action = loader.action_loader.get(name, task=task, connection=NoHost(), play_context=context, loader=files,
        templar=Templar(loader=files, variables=variables), shared_loader_obj=loader)
    if action is None: return {'unknown': True}
    try: return {'json': json.dumps(plain(action.run(task_vars=variables)))}
    except NeedsHost: return {'wants': 'host'}

def answer(kind, name, args, options, variables, lacksInput=False, templates=()):
    if variables: variables = {k: v if k in templates else wrap_var(v) for k, v in variables.items()}
    if kind == 'action': return act(name, args[0], options, variables)
    if lacksInput: args[0] = environment.undefined()
    if kind == 'lookup':
        lookup = loader.lookup_loader.get(name, loader=files, templar=Templar(loader=files, variables=variables))
        if lookup is None: return {'unknown': True}
        return {'json': json.dumps(plain(lookup.run(args, variables=variables, **options)))}
    if kind == 'vars':
        from ansible.inventory.group import Group
        from ansible.inventory.host import Host
        from ansible.vars.plugins import get_vars_from_path
        entity = (Group if name == 'group' else Host)(args[1])
        return {'json': json.dumps(plain(get_vars_from_path(files, args[0], [entity], 'task')))}
    known = environment.filters if kind == 'filter' else environment.tests
    try: wants = getattr(known[name], 'jinja_pass_arg', None)
    except Exception: return {'unknown': True}
    if variables is None and getattr(wants, 'name', '') == 'context': return {'wants': 'variables'}
    call = environment.call_filter if kind == 'filter' else environment.call_test
    context = environment.from_string('').new_context(variables)
    return {'json': json.dumps(plain(call(name, args[0], args[1:], options, context=context)))}

for line in sys.stdin:
    call = json.loads(line)
    for folder in call.pop('near'):
        if folder not in near: loader.add_all_plugin_dirs(folder)
        near.add(folder)
    try: said = answer(**call)
    except Exception as error: said = {'problem': '%s: %s' % (type(error).__name__, error), 'raised': type(error).__name__}
    answers.write(json.dumps(said) + '\n')
    answers.flush()
`.trim();

/** Whoever renders waits, so somebody else must talk to the process. */
const relay = `
const { workerData: { port, signal, python, program, env } } = require("node:worker_threads");
const { spawn } = require("node:child_process");
const child = spawn(python, ["-c", program], { stdio: ["pipe", "pipe", "pipe"], env: { ...process.env, ...env } });
let text = "", said = "", ended;
const answer = (line) => { port.postMessage(line); Atomics.store(signal, 0, 1); Atomics.notify(signal, 0); };
const end = (why) => { ended = JSON.stringify({ problem: why + (said.trim() === "" ? "" : ": " + said.trim().split("\\n").at(-1)) }); answer(ended); };
child.on("error", (error) => end(error.message));
child.on("close", () => end("the Python that calls plugins has ended"));
child.stdin.on("error", () => undefined);
child.stderr.setEncoding("utf8").on("data", (data) => { said = (said + data).slice(-10000); });
child.stdout.setEncoding("utf8").on("data", (data) => {
  text += data;
  const end = text.indexOf("\\n");
  if (end === -1) return;
  const line = text.slice(0, end);
  text = text.slice(end + 1);
  answer(line);
});
port.on("message", (line) => ended === undefined ? child.stdin.write(line + "\\n") : answer(ended));
`;

type Question = Omit<PluginCall, "near" | "kind"> & { readonly kind: PluginCall["kind"] | "vars" };

interface Process {
  readonly port: MessagePort;
  readonly signal: Int32Array;
}

export class PythonPlugins implements Plugins {
  readonly #places: ForeignPlaces;
  readonly #ownFilters = new Map<string, ReadonlySet<string>>();
  #process: Process | undefined;

  constructor(places: ForeignPlaces) {
    this.#places = places;
  }

  mayHave(kind: PluginKind, name: string, near: readonly string[]): boolean {
    const { ansible } = this.#places;
    if (ansible === undefined || !/^\w+(?:\.\w+)*$/.test(name)) return false;
    if (kind === "filter" && leftToAnsible.includes(name)) return true;
    const [namespace = "", collection = "", plugin] = name.split(".");
    if (plugin !== undefined)
      return this.#collections(near).some((each) =>
        existsSync(join(each, namespace, collection, "plugins", kind)),
      );
    // Many were Ansible's own once, and are known by their short names still.
    const isAnsibles =
      existsSync(join(ansible, "plugins", kind, `${name}.py`)) ||
      routeIn(join(ansible, "config/ansible_builtin_runtime.yml"), kind, name).redirect !== undefined;
    const beside = this.#folders(near).map((folder) => join(folder, `${kind}_plugins`));
    return isAnsibles || [...beside, ...this.#places.plugins[kind]].some(hasPython);
  }

  hasOwnFilter(name: string, near: readonly string[]): boolean {
    if (this.#places.ansible === undefined) return false;
    return near.some((folder) => {
      const names = this.#ownFilters.get(folder) ?? filtersIn(join(folder, "filter_plugins"));
      this.#ownFilters.set(folder, names);
      return names.has(name);
    });
  }

  call({ near, ...call }: PluginCall): PluginAnswer {
    return this.#ask(call, near);
  }

  #ask(call: Question, near: readonly string[]): PluginAnswer {
    const { port, signal } = this.#process ?? this.#start(near);
    Atomics.store(signal, 0, 0);
    port.postMessage(pythonJson({ ...call, near: this.#folders(near) }));
    if (Atomics.wait(signal, 0, 0, answerTimeoutMs) === "timed-out")
      return { problem: `no answer after ${answerTimeoutMs / 1000} s` };
    // Our own program wrote it.
    return JSON.parse(receiveMessageOnPort(port)?.message as string) as PluginAnswer;
  }

  variables({ of, name, folder, near }: VariablesWanted): PluginAnswer | undefined {
    if (!this.#findVariables(near)) return undefined;
    return this.#ask({ kind: "vars", name: of, args: [folder, name], options: {}, variables: null }, near);
  }

  #findVariables(near: readonly string[]): boolean {
    const { ansible, varsPlugins, enabledVarsPlugins } = this.#places;
    const folders = [...near.map((folder) => join(folder, "vars_plugins")), ...varsPlugins];
    return ansible !== undefined && (enabledVarsPlugins.length > 0 || folders.some(hasPython));
  }

  #start(near: readonly string[]): Process {
    const { port1: port, port2 } = new MessageChannel();
    const signal = new Int32Array(new SharedArrayBuffer(4));
    const { enabledVarsPlugins, plugins } = this.#places;
    const env = {
      ANSIBLE_COLLECTIONS_PATH: this.#collections(near).join(":"),
      ANSIBLE_VARS_ENABLED: enabledVarsPlugins.join(","),
      ANSIBLE_FILTER_PLUGINS: plugins.filter.join(":"),
      ANSIBLE_ACTION_PLUGINS: this.#places.actionPlugins.join(":"),
      ANSIBLE_TEST_PLUGINS: plugins.test.join(":"),
      ANSIBLE_LOOKUP_PLUGINS: plugins.lookup.join(":"),
    };
    const worker = new Worker(relay, {
      eval: true,
      workerData: { port: port2, signal, program, env, python: this.#places.python },
      transferList: [port2],
    });
    // It goes when there is nothing left to render.
    worker.unref();
    port.unref();
    this.#process = { port, signal };
    return this.#process;
  }

  #folders(near: readonly string[]): readonly string[] {
    return [...new Set([...near, ...rolesBeside(near)])];
  }

  #collections(near: readonly string[]): readonly string[] {
    return [
      ...near.map((folder) => join(folder, "collections/ansible_collections")),
      ...this.#places.collections,
    ];
  }
}

/** By the look of the files, as nothing is started to find out: the names in what `def filters` returns. */
function filtersIn(folder: string): ReadonlySet<string> {
  const files = hasPython(folder) ? readdirSync(folder).filter((name) => name.endsWith(".py")) : [];
  const tables = files.map(
    (name) => /def filters\([^{]*\{([^}]*)/.exec(readFileSync(join(folder, name), "utf8"))?.[1] ?? "",
  );
  return new Set(tables.flatMap((table) => table.match(/(?<=['"])\w+(?=['"]\s*:)/g) ?? []));
}

const hasPython = (folder: string): boolean =>
  existsSync(folder) && readdirSync(folder).some((name) => name.endsWith(".py"));
