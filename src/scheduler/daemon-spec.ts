/** Types for declaring a daemon's flags and for their parsed values. */
import type { FlagKind, FlagValueOfKind } from "./flag-kinds.ts";

interface FlagBase<Kind extends FlagKind> {
  readonly kind: Kind;
  readonly summary: string;
  /** Older names of this flag. */
  readonly aliases?: readonly string[];
  /** If the value is an absolute path, it is replaced by that file's content. Other flags do that only for file:///path. */
  readonly takesPath?: true;
  /** The value is never displayed. */
  readonly isSecret?: true;
}
interface FlagWithDefault<Kind extends FlagKind> extends FlagBase<Kind> {
  /** The default value, written as on the command line. */
  readonly default: string;
}
interface FlagWithoutDefault<Kind extends FlagKind> extends FlagBase<Kind> {
  readonly default?: undefined;
}
export type Flag =
  { [K in FlagKind]: FlagWithDefault<K> }[FlagKind] | { [K in FlagKind]: FlagWithoutDefault<K> }[FlagKind];
export type FlagSet = Readonly<Record<string, Flag>>;

export type FlagValues<Flags extends FlagSet> = {
  readonly [Name in keyof Flags]: Flags[Name] extends FlagWithDefault<infer Kind>
    ? FlagValueOfKind<Kind>
    : Flags[Name] extends FlagWithoutDefault<infer Kind>
      ? FlagValueOfKind<Kind> | undefined
      : never;
};

export interface DaemonSpec<Flags extends FlagSet> {
  /** The daemon's name in errors and help, such as "mesos-master". */
  readonly name: string;
  readonly summary: string;
  readonly flags: Flags;
  /** For example "MESOS_". */
  readonly environmentPrefix: string;
  /** The directory in /etc with one file per flag, such as "mesos-master". */
  readonly flagDirectory?: string;
  /** Files in /etc/default, such as "mesos" and "mesos-master". A later one wins. */
  readonly defaultFiles: readonly string[];
  /** Unprefixed variable names in the default files: ZK → zk. */
  readonly shortNames?: Readonly<Record<string, string>>;
  /** Files in /etc that supply a flag that is set nowhere else: zk → "mesos/zk". */
  readonly fallbackFiles?: Readonly<Record<string, string>>;
  /** Upstream flags that make no difference here. They are ignored silently. */
  readonly withoutEffect?: readonly string[];
  /**
   * Upstream flags for unimplemented features that a cluster can do without. They are ignored with a warning at
   * startup.
   */
  readonly ignoredFlags?: readonly string[];
  /** Upstream flags that would be misleading or dangerous to ignore. They are rejected unless set to false. */
  readonly unsupported?: readonly string[];
  /** Like `unsupported`, for flags whose harmless value is not false: `{root_submissions: "true"}`. */
  readonly unsupportedUnless?: Readonly<Record<string, string>>;
  /** Other variable names, in the environment and the default files: MESOSPHERE_HTTP_CREDENTIALS → http_credentials. */
  readonly variables?: Readonly<Record<string, string>>;
}

export interface ConfigurationSources {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The path of /etc. If undefined, no files are read. */
  readonly etc?: string | undefined;
}
