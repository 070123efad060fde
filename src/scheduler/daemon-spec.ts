/** What a daemon says of its flags, and what their values are then. */
import type { FlagKind, KindValue } from "./flag-kinds.ts";

interface FlagBase<Kind extends FlagKind> {
  readonly kind: Kind;
  readonly summary: string;
  /** Older names that mean the same. */
  readonly aliases?: readonly string[];
  /** An absolute path stands for that file's content, as file:///path does for every flag. */
  readonly takesPath?: true;
  /** Shown to nobody. */
  readonly isSecret?: true;
}
interface FlagWithDefault<Kind extends FlagKind> extends FlagBase<Kind> {
  /** Written as a user would write it. */
  readonly default: string;
}
interface FlagWithoutDefault<Kind extends FlagKind> extends FlagBase<Kind> {
  readonly default?: undefined;
}
export type Flag =
  | { [K in FlagKind]: FlagWithDefault<K> }[FlagKind]
  | { [K in FlagKind]: FlagWithoutDefault<K> }[FlagKind];
export type FlagSet = Readonly<Record<string, Flag>>;

export type FlagValues<Flags extends FlagSet> = {
  readonly [Name in keyof Flags]: Flags[Name] extends FlagWithDefault<infer Kind>
    ? KindValue<Kind>
    : Flags[Name] extends FlagWithoutDefault<infer Kind>
      ? KindValue<Kind> | undefined
      : never;
};

export interface DaemonSpec<Flags extends FlagSet> {
  /** "mesos-master": its name in errors and help. */
  readonly name: string;
  readonly summary: string;
  readonly flags: Flags;
  /** "MESOS_" */
  readonly environmentPrefix: string;
  /** Folder of one file a flag, below /etc: "mesos-master". */
  readonly flagFolder?: string;
  /** Files below /etc/default, a later one wins: "mesos", "mesos-master". */
  readonly defaultFiles: readonly string[];
  /** Names without prefix in the default files: ZK → zk. */
  readonly shortNames?: Readonly<Record<string, string>>;
  /** Files below /etc whose content is a flag's last resort: zk → "mesos/zk". */
  readonly lastResorts?: Readonly<Record<string, string>>;
  /** Flags of the original that change nothing here: read and forgotten. */
  readonly withoutEffect?: readonly string[];
  /** Flags of the original that do what ours cannot, and that a cluster can do without: the start says so. */
  readonly unheeded?: readonly string[];
  /** Flags of the original whose silent loss would mislead or endanger: refused unless false. */
  readonly unsupported?: readonly string[];
  /** The like with another value that asks for nothing: `{root_submissions: "true"}`. */
  readonly unsupportedUnless?: Readonly<Record<string, string>>;
  /** Variables of other names, in the environment and the default files: MESOSPHERE_HTTP_CREDENTIALS → http_credentials. */
  readonly variables?: Readonly<Record<string, string>>;
}

export interface ConfigurationSources {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Where etc is; undefined reads no files. */
  readonly etc?: string | undefined;
}
