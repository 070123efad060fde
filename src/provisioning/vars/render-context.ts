/** What a rendering may see of the world around it. Made by the engine, one for each host and task. */
import type { Span } from "../../base/errors.ts";
import type { SecretMask } from "../../base/secret-mask.ts";
import type { Warn } from "../../base/warn.ts";
import type { Plugins } from "./plugins.ts";
import type { Scope } from "./variable.ts";

export interface RenderContext {
  /** A snapshot: rendered variables are kept by the identity of the scope, so a changed variable needs a new Scope. */
  readonly scope: Scope;
  /** Folders that lookups of files and templates search, nearest first: the role's, the playbook's. */
  readonly searchPath: readonly string[];
  /** Other hosts, for `hostvars`. Absent: hostvars is undefined. */
  readonly hosts?: HostDirectory | undefined;
  /** Opens `!vault` values and vaulted files. Absent: such a value is an error. */
  readonly openVault?: OpenVault | undefined;
  /** Is told what is made of secrets. */
  readonly mask?: SecretMask | undefined;
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Milliseconds since the epoch. Default: the system's clock. */
  readonly now?: (() => number) | undefined;
  readonly random?: (() => number) | undefined;
  /** Called before anything whose value may be another next time (pipe, password, now(), random): may throw. */
  readonly onImpure?: ((what: string) => void) | undefined;
  /** Called before a filter that takes long (a password hash, any of a very long list or text), and before a plugin: may throw. */
  readonly onDearOrPlugin?: ((what: string) => void) | undefined;
  /** Called when a lookup has run a command on the controller, or written a file of it. */
  readonly onAct?: (() => void) | undefined;
  /** Is told of slips that Ansible lets pass. */
  readonly warn?: Warn | undefined;
  /** Filters, tests and lookups that are not built in. Absent: there are none. */
  readonly plugins?: Plugins | undefined;
  readonly settings?: TemplateSettings | undefined;
  /** `lookup("pipe")` may run commands. Default true; false where nothing may happen (syntax check, --list). */
  readonly allowCommands?: boolean | undefined;
}

/** The settings of ansible.cfg that concern templates. */
export interface TemplateSettings {
  /** What `ansible_managed` says: `{file}`, `{host}`, `{uid}`, and `%Y` and its kin of the template's time. */
  readonly managed?: string | undefined;
  /** Results keep Python's types: none stays none, and text that is a number is one. */
  readonly native?: boolean | undefined;
  /** All that is left of `native` within a template file. */
  readonly printsNone?: boolean | undefined;
  /** The ansible-core that the project names. Then text is never read as data, and filters hand on what is undefined. */
  readonly release?: "2.19" | "2.20" | undefined;
  /** Text that uses an undefined variable stays as it is written. */
  readonly allowsUndefined?: boolean | undefined;
  /** By the names of that lookup's options. */
  readonly urlLookup?: Readonly<Record<string, string | undefined>> | undefined;
}

/** Whether one expression alone keeps its type: `"{{ 1 + 1 }}"` is then a number. */
export const keepsTypes = (settings: TemplateSettings | undefined): boolean =>
  settings?.native === true || settings?.release !== undefined;

/** A template file does without native types, and so do the variables that it uses: "3.10" does not become 3.1 there. */
export const settingsInFile = (settings: TemplateSettings | undefined): TemplateSettings | undefined =>
  settings?.native === true ? { ...settings, native: false, printsNone: true } : settings;

export interface HostDirectory {
  names(): Iterable<string>;
  /** Hosts of a pattern, as in `hosts:`; what is not there is no host. Throws ProvisionError. */
  matching?(pattern: string): readonly string[];
  /** Undefined if there is no such host. */
  context(name: string): RenderContext | undefined;
}

/** Ciphertext as in a file → plaintext. Throws ProvisionError when no secret opens it. */
/** `span`: where the ciphertext stands, for the error. */
export type OpenVault = (ciphertext: string, span?: Span) => string;
