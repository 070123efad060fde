/** What a run is asked to do: everything is loaded, nothing is rendered yet. */

import type { Clock } from "../../../base/clock.ts";
import type { Span } from "../../../base/errors.ts";
import type { JsonObject, JsonValue } from "../../../base/json.ts";
import type { SecretMask } from "../../../base/secret-mask.ts";
import type { Inventory } from "../../inventory/inventory.ts";
import type { AnyModule } from "../../module-kit/module.ts";
import type { Play, Playbook, Role } from "../../playbook/model.ts";
import type { DuplicateKeys } from "../../source/heeding-duplicates.ts";
import type { ParseText } from "../../source/parse-once.ts";
import type { BecomeMethod } from "../../transport/become-methods.ts";
import type { ConnectionPlan, OpenSession } from "../../transport/session.ts";
import type { AnsibleVersion } from "../../vars/ansible-version.ts";
import type { Plugins } from "../../vars/plugins.ts";
import type { OpenVault, TemplateSettings } from "../../vars/render-context.ts";
import type { Variable } from "../../vars/variable.ts";
import type { HostRecap } from "./events.ts";
import type { TagChoice } from "./tag-choice.ts";

export interface RunRequest {
  readonly playbooks: readonly Playbook[];
  readonly inventory: Inventory;
  /** -e, already merged: wins over everything. */
  readonly extraVars: ReadonlyMap<string, Variable>;
  /** Further magic variables: what the cluster's roles are told (see cli/commands/run.ts). */
  readonly extraMagic?: Readonly<Record<string, JsonValue>>;
  /** --limit as written; undefined is no limit. */
  readonly limit?: readonly string[];
  readonly check: boolean;
  readonly diff: boolean;
  readonly tags: TagChoice;
  readonly startAtTask?: string;
  /** Other names by which `startAtTask` finds a task. */
  readonly formerTaskNames?: (file: string, title: string) => readonly string[];
  /** --step: asked before each task. */
  readonly confirmTask?: (task: string) => Promise<"yes" | "no" | "continue">;
  readonly forks: number;
  /** Neither an option nor a setting names them: they are what the controller can carry. */
  readonly areForksUnsaid?: boolean;
  readonly forceHandlers: boolean;
  /** Of tasks without a `timeout` of their own. Default: as long as any step may take. */
  readonly taskTimeoutSeconds?: number | undefined;
  /** Of tasks with `async` and without `poll`. */
  readonly pollSeconds?: number;
  /** What a name in `hosts` or the limit is that matches nothing. Default warning. */
  readonly patternMismatch?: "warning" | "error" | "ignore";
  /** What `any_errors_fatal` is where no play, block or task says it. Default false. */
  readonly anyErrorsFatal?: boolean;
  /** A run that `any_errors_fatal` ends has exit code 2, as in Ansible, also for a host that was not reached. */
  readonly fatalIsFailure?: boolean;
  /** Of tasks that do not say. */
  readonly noLog?: boolean;
  /** The strategy of plays that name none. Default linear. */
  readonly strategy?: string | undefined;
  /** error_on_missing_handler = False: a task may notify a handler that does not exist. Default false. */
  readonly allowsMissingHandlers?: boolean;
  /** In files of variables that are read during the run. Default warn. */
  readonly duplicateKeys?: DuplicateKeys;
  /** inject_facts_as_vars = False: facts stand in `ansible_facts` alone, but for `ansible_local`. Default false. */
  readonly hidesFactVars?: boolean;
  /** What stands in `vars/` of a role is seen by the role alone. */
  readonly hidesRoleVars?: boolean;
  /** Plays that do not say `gather_facts` have no facts. Default false. */
  readonly gathersExplicitly?: boolean;
  /** `gathering = smart`: what an earlier play has gathered stays, whoever would gather now. */
  readonly gathersOnce?: boolean;
  readonly gatherDefaults?: GatherDefaults;
  /**
   * Tells the toolkit's plays. They have all facts as variables and go in lockstep, whatever hidesFactVars,
   * gathersExplicitly, gatherDefaults and strategy say, and their halts are meant.
   */
  readonly isOwnPlay?: (state: PlayWithRoles) => boolean;
  /** Tells the toolkit's roles. What their handlers owe is the machine's debt, and to fail at it fails the host. */
  readonly isOwnRole?: (role: Role | undefined) => boolean;
  /** `startup_delays = false` (rule: time to start). */
  readonly skipsStartupDelays?: boolean;
  /** The `ansible_version` setting, with `auto` resolved. */
  readonly ansibleVersion?: AnsibleVersion | undefined;
  readonly templates?: TemplateSettings;
  /** That of the installed Ansible: in a venv it alone has the libraries that modules on the controller need. */
  readonly controllerPython?: string;
  /** The ansible.cfg that was read. */
  readonly configFile?: string | undefined;
  /** Its `playbook_dir`, for commands without a playbook. */
  readonly playbookDir?: string | undefined;
  /** Modules that gather facts, for hosts without `ansible_facts_modules`. */
  readonly factsModules?: readonly string[];
  /** Facts of earlier runs. With it every play that gathers does so at once, for later runs. */
  readonly factCache?: FactCache | undefined;
  readonly verbosity: number;
  /** Off: every question is asked at its task's turn. Only for tests of "ahead = one by one", and for finding faults. */
  readonly askAhead: boolean;
  readonly connection: ConnectionDefaults;
  /** Puts a question to the user (vars_prompt, pause); absent: there is no terminal. */
  readonly prompt?: (question: string, hidden: boolean) => Promise<string>;
  /** Runs the wait of a timed `pause`, which the user may cut short. */
  readonly watchPause?: (wait: (cut?: AbortSignal) => Promise<void>) => Promise<void>;
  readonly openVault?: OpenVault;
  /** Decrypts files that tasks send, which need not be text. */
  readonly openVaultFile?: OpenVaultFile;
  /** Grows while the run goes: passwords of prompts and connections, to be masked wherever text leaves the program. */
  readonly secrets?: Set<string>;
  /** Likewise, passwords in arguments. Only what debug and pause are told to show may hold them. */
  readonly argumentSecrets?: Set<string>;
  /** Of who reports: it is told what expressions make of secrets. */
  readonly mask?: SecretMask;
  readonly reloadInventory?: () => Promise<Inventory>;
  /** Receives the inventory as earlier plays left it. Throwing ends the run. */
  readonly beforePlay?: ((play: Play, inventory: Inventory) => void) | undefined;
  /** Knows the files of variables that were parsed while the playbooks were loaded. */
  readonly parseVars?: ParseText | undefined;
  /**
   * The first message to a host changes nothing, and all others wait for this. If it rejects, the run ends with its
   * error.
   */
  readonly admission?: Promise<void>;
  readonly environment: RunEnvironment;
}

interface PlayWithRoles {
  readonly play: Play;
  readonly publicRoles: readonly { readonly role: Role }[];
}

/** Of ansible.cfg, for plays that do not say. */
export type GatherDefaults = Readonly<Partial<Record<"subset" | "timeout" | "factPath", string>>>;

/** Facts by the names of their variables. */
export interface FactCache {
  read(host: string): JsonObject | undefined;
  /** Undefined: they were cleared. */
  write(host: string, facts: JsonObject | undefined): void;
}

/** From options and ansible.cfg; ansible_* variables of a host win over them, except where marked. */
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
  /** By Ansible's names. A variable of the host with the same name (ansible_ssh_args) counts instead. */
  readonly sshArguments?: Readonly<Partial<Record<SshArgumentsName, string>>>;
  readonly sshExecutable?: string;
  readonly sshControlPath?: string;
  readonly sshControlFolder?: string;
  /** `connection` was asked for by that name. */
  readonly isParamiko?: boolean;
  readonly sshRetries?: string;
  readonly sshUseTty?: string;
  readonly pipelining?: string;
  readonly dockerArguments?: string;
  /** No variable stands for it: a host could set one. */
  readonly trustedUsers?: readonly string[];
  readonly become: boolean;
  readonly becomesSameUser?: boolean;
  readonly becomeUser?: string;
  readonly becomeMethod?: BecomeMethod;
  readonly becomePassword?: string;
  readonly becomeFlags?: readonly string[];
  readonly becomeExe?: string;
  /** What is set for one method counts before the general setting. */
  readonly becomeByMethod?: Readonly<Partial<Record<BecomeMethod, BecomeSettings>>>;
  /** Settings by the names of the variables that win over them: `ansible_async_dir`. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** The shell of `shell`, and the Python of modules of others. */
  readonly shellExecutable?: string;
  readonly pythonInterpreter?: string;
  readonly confirmHostKey?: (question: string) => Promise<boolean>;
  readonly askSecret?: (question: string) => Promise<string>;
}

type BecomeSettings = Readonly<Partial<Record<"user" | "exe" | "flags" | "password" | "chdir", string>>>;
type SshArgumentsName = "ssh_args" | "ssh_common_args" | "ssh_extra_args";

export type OpenVaultFile = (ciphertext: string, span: Span) => Uint8Array;

/** The world that the engine runs in, given so that tests give their own. */
interface RunEnvironment {
  readonly clock: Clock;
  readonly openSession: OpenSession;
  readonly loadModule: (name: string) => Promise<AnyModule>;
  /** Of `module_defaults`. Absent: there are no groups. */
  readonly isInGroup?: (module: string, group: string, playbookDir: string, written: string) => boolean;
  /**
   * Whether a name in `module_defaults` means this module: it may have moved there, or be a namesake in a collection.
   * Undefined: the names tell.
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
  /** Failed or unreachable: what `--limit @failed` means next time. */
  readonly failedHosts: readonly string[];
  readonly stopped?: string;
}
