/** The input of a run. Everything is loaded, but nothing is rendered yet. */

import type { JsonObject, JsonValue } from "../../../base/data/json.ts";
import type { Span } from "../../../base/errors/errors.ts";
import type { SecretMask } from "../../../base/secrets/secret-mask.ts";
import type { Clock } from "../../../base/time/clock.ts";
import type { Inventory } from "../../inventory/inventory.ts";
import type { AnyModule } from "../../module-kit/module.ts";
import type { ParseText } from "../../parsing/caching-parser.ts";
import type { DuplicateKeyPolicy } from "../../parsing/duplicate-keys.ts";
import type { Play, Playbook, Role } from "../../playbook/model.ts";
import type { BecomeMethod } from "../../transport/become-methods.ts";
import type { ConnectionPlan, OpenSession } from "../../transport/session.ts";
import type { AnsibleVersion } from "../../vars/ansible-version.ts";
import type { Plugins } from "../../vars/plugins.ts";
import type { OpenVault, TemplateSettings } from "../../vars/render-context.ts";
import type { Variable } from "../../vars/variable.ts";
import type { HostRecap } from "./events.ts";
import type { TagSelection } from "./tag-selection.ts";

export interface RunRequest {
  readonly playbooks: readonly Playbook[];
  readonly inventory: Inventory;
  /** The merged -e variables, which have the highest precedence. */
  readonly extraVars: ReadonlyMap<string, Variable>;
  /** Additional magic variables, for the cluster's roles (see cli/commands/ansible/run.ts). */
  readonly extraMagic?: Readonly<Record<string, JsonValue>>;
  /** The --limit patterns as written. Undefined means no limit. */
  readonly limit?: readonly string[];
  readonly check: boolean;
  readonly diff: boolean;
  readonly tags: TagSelection;
  readonly startAtTask?: string;
  /** Other names by which `startAtTask` finds a task. */
  readonly formerTaskNames?: (file: string, title: string) => readonly string[];
  /** Prompts before each task, for --step. */
  readonly confirmTask?: (task: string) => Promise<"yes" | "no" | "continue">;
  readonly forks: number;
  /** True if no option or setting specifies `forks`, which is then derived from the controller's resources. */
  readonly areForksUnset?: boolean;
  readonly forceHandlers: boolean;
  /** Timeout for tasks that set no `timeout`. Defaults to the maximum duration of a step. */
  readonly taskTimeoutSeconds?: number | undefined;
  /** Poll interval for `async` tasks that set no `poll`. */
  readonly pollSeconds?: number;
  /** How to treat a pattern in `hosts` or the limit that matches nothing. Default warning. */
  readonly patternMismatch?: "warning" | "error" | "ignore";
  /** Value of `any_errors_fatal` if no play, block or task sets it. Default false. */
  readonly anyErrorsFatal?: boolean;
  /** Exit with code 2 when `any_errors_fatal` stops the run, even for an unreachable host, as in Ansible. */
  readonly fatalIsFailure?: boolean;
  /** Value of `no_log` for tasks that do not set it. */
  readonly noLog?: boolean;
  /** The strategy of plays that name none. Default linear. */
  readonly strategy?: string | undefined;
  /** error_on_missing_handler = False: a task may notify a handler that does not exist. Default false. */
  readonly allowsMissingHandlers?: boolean;
  /** How to treat duplicate keys in variable files that are read during the run. Default warn. */
  readonly duplicateKeys?: DuplicateKeyPolicy;
  /** inject_facts_as_vars = False: facts are available only in `ansible_facts`, except `ansible_local`. Default false. */
  readonly hidesFactVars?: boolean;
  /** Variables in a role's `vars/` are visible only to that role. */
  readonly hidesRoleVars?: boolean;
  /** Plays that do not set `gather_facts` gather no facts. Default false. */
  readonly gathersExplicitly?: boolean;
  /** `gathering = smart`: keep the facts that an earlier play gathered, even if this play would gather as another user. */
  readonly gathersOnce?: boolean;
  readonly gatherDefaults?: GatherDefaults;
  /**
   * Whether a play uses Provision's bundled roles. Such a play gets all facts as variables and runs its hosts in
   * lockstep, regardless of `hidesFactVars`, `gathersExplicitly`, `gatherDefaults` and `strategy`. If it halts, that is
   * intentional.
   */
  readonly isOwnPlay?: (state: PlayWithRoles) => boolean;
  /**
   * Whether a role is bundled with Provision. Its pending handlers belong to the machine rather than to an inventory
   * host. If one of them fails, the host fails too.
   */
  readonly isOwnRole?: (role: Role | undefined) => boolean;
  /**
   * Set by `startup_delays = false`: tasks do not wait for a newly started program to come up (rule: time to start).
   */
  readonly skipsStartupDelays?: boolean;
  /** The `ansible_version` setting, with `auto` resolved. */
  readonly ansibleVersion?: AnsibleVersion | undefined;
  readonly templates?: TemplateSettings;
  /**
   * The installed Ansible's Python. In a venv, only this interpreter has the libraries that modules on the controller
   * need.
   */
  readonly controllerPython?: string;
  /** The ansible.cfg that was read. */
  readonly configFile?: string | undefined;
  /** The `playbook_dir` setting, for commands without a playbook. */
  readonly playbookDir?: string | undefined;
  /** Modules that gather facts, for hosts without `ansible_facts_modules`. */
  readonly factsModules?: readonly string[];
  /**
   * Stores facts between runs. If set, plays gather facts at their start instead of on first use, so that later runs
   * find them in the cache.
   */
  readonly factCache?: FactCache | undefined;
  readonly verbosity: number;
  /**
   * Enables prefetching. If false, each query is sent when its task runs, which is only useful for equivalence tests
   * and debugging.
   */
  readonly askAhead: boolean;
  readonly connection: ConnectionDefaults;
  /** Prompts the user, for `vars_prompt` and `pause`. Absent if there is no terminal. */
  readonly prompt?: (query: string, hidden: boolean) => Promise<string>;
  /** Without a terminal, a `pause` that asks for confirmation continues. */
  readonly isConfirmed?: boolean;
  /** Runs the wait of a timed `pause`, which the user may cut short. */
  readonly watchPause?: (wait: (cut?: AbortSignal) => Promise<void>) => Promise<void>;
  readonly openVault?: OpenVault;
  /** Decrypts files that tasks send, which need not be text. */
  readonly openVaultFile?: OpenVaultFile;
  /** Passwords from prompts and connections, to be masked in all output. The run adds to this set. */
  readonly secrets?: Set<string>;
  /**
   * Passwords in module arguments, masked like `secrets`. Only the text that `debug` and `pause` display may contain
   * them.
   */
  readonly argumentSecrets?: Set<string>;
  /** The reporter's mask. The engine registers with it the values that expressions derive from secrets. */
  readonly mask?: SecretMask;
  readonly reloadInventory?: () => Promise<Inventory>;
  /** Called before each play, with the inventory as earlier plays left it. Throwing ends the run. */
  readonly beforePlay?: ((play: Play, inventory: Inventory) => void) | undefined;
  /** Parses variable files, reusing those already parsed while the playbooks were loaded. */
  readonly parseVars?: ParseText | undefined;
  /**
   * Until this resolves, each host is sent only its first message, which changes nothing. If it rejects, the run ends
   * with its error.
   */
  readonly admission?: Promise<void>;
  readonly environment: RunEnvironment;
}

interface PlayWithRoles {
  readonly play: Play;
  readonly publicRoles: readonly { readonly role: Role }[];
}

/** Fact gathering settings from ansible.cfg, for plays that do not set their own. */
export type GatherDefaults = Readonly<Partial<Record<"subset" | "timeout" | "factPath", string>>>;

/** Stores each host's facts, keyed by variable name. */
export interface FactCache {
  read(host: string): JsonObject | undefined;
  /** `facts` is undefined if the host's facts were cleared. */
  write(host: string, facts: JsonObject | undefined): void;
}

/** Connection settings from options and ansible.cfg. A host's `ansible_*` variables override them, except where noted. */
export interface ConnectionDefaults {
  readonly user?: string;
  readonly password?: string;
  readonly privateKeyFile?: string;
  readonly privateKey?: string;
  readonly privateKeyPassphrase?: string;
  readonly passwordPrompt?: string;
  readonly port?: number;
  readonly connection?: ConnectionPlan["connection"];
  readonly timeoutMs?: number;
  readonly hostKeyChecking: ConnectionPlan["hostKeyChecking"];
  readonly sshConfigFile?: string;
  /** Keyed by Ansible's setting names. The matching host variable, such as `ansible_ssh_args`, overrides each. */
  readonly sshArguments?: Readonly<Partial<Record<SshArgumentsName, string>>>;
  readonly sshExecutable?: string;
  readonly sshControlPath?: string;
  readonly sshControlDirectory?: string;
  /** The connection type was given as `paramiko`. */
  readonly isParamiko?: boolean;
  readonly sshRetries?: string;
  readonly sshUseTty?: string;
  readonly pipelining?: string;
  readonly dockerArguments?: string;
  /** The `trusted_users` setting. No variable overrides it, because a host could set that variable. */
  readonly trustedUsers?: readonly string[];
  readonly become: boolean;
  readonly becomesSameUser?: boolean;
  readonly becomeUser?: string;
  readonly becomeMethod?: BecomeMethod;
  readonly becomePassword?: string;
  readonly becomeFlags?: readonly string[];
  readonly becomeExe?: string;
  /** Per-method settings, which override the general ones. */
  readonly becomeByMethod?: Readonly<Partial<Record<BecomeMethod, BecomeSettings>>>;
  /** Further settings, keyed by the variable that overrides each, such as `ansible_async_dir`. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** The shell used by the `shell` module, and the Python used by third-party modules. */
  readonly shellExecutable?: string;
  readonly pythonInterpreter?: string;
  readonly confirmHostKey?: (query: string) => Promise<boolean>;
  readonly askSecret?: (query: string) => Promise<string>;
}

type BecomeSettings = Readonly<Partial<Record<"user" | "exe" | "flags" | "password" | "chdir", string>>>;
type SshArgumentsName = "ssh_args" | "ssh_common_args" | "ssh_extra_args";

export type OpenVaultFile = (ciphertext: string, span: Span) => Uint8Array;

/** The engine's external dependencies, injected so that tests can replace them. */
interface RunEnvironment {
  readonly clock: Clock;
  readonly openSession: OpenSession;
  readonly loadModule: (name: string) => Promise<AnyModule>;
  /** Tests whether a module belongs to a `module_defaults` group. If absent, there are no groups. */
  readonly isInGroup?: (module: string, group: string, playbookDir: string, written: string) => boolean;
  /**
   * Tests whether a name in `module_defaults` refers to this module. The module may have been redirected to that name,
   * or a collection may have another module of the same name. If it returns undefined, the names are compared.
   */
  readonly hasDefaultsOf?: (module: string, name: string, playbookDir: string) => boolean | undefined;
  /** Filters, tests and lookups that are not built in. */
  readonly plugins?: Plugins;
  readonly random: () => number;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
}

export interface RunSummary {
  readonly exitCode: number;
  readonly recap: readonly HostRecap[];
  /** Hosts that failed or were unreachable. `--limit @failed` selects them in the next run. */
  readonly failedHosts: readonly string[];
  readonly stopped?: string;
}
