/** A Compose project in the long form that `docker compose config` prints. Sizes are byte counts in strings. */
import type { JsonObject } from "../../base/data/json.ts";

type Named<T> = Readonly<Record<string, T>>;

export interface Port {
  readonly target: number;
  /** A number or a range. */
  readonly published?: string;
  readonly host_ip?: string;
  readonly protocol?: string;
  readonly mode?: string;
  readonly app_protocol?: string;
}

export interface Mount {
  readonly type: string;
  readonly source?: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly bind?: { readonly create_host_path?: boolean };
  readonly volume?: { readonly nocopy?: boolean; readonly subpath?: string };
  readonly tmpfs?: { readonly size?: string; readonly mode?: number };
}

/** A service's use of a secret or config. */
export interface FileGrant {
  readonly source: string;
  readonly target?: string;
  readonly uid?: string;
  readonly gid?: string;
  /** Octal digits, or a number in older versions of Compose. */
  readonly mode?: string | number;
}

export interface FileSource {
  readonly name?: string;
  readonly file?: string;
  readonly environment?: string;
  readonly content?: string;
  readonly external?: boolean;
}

export interface VolumeDefinition {
  readonly name?: string;
  readonly external?: boolean;
  readonly driver?: string;
  readonly driver_opts?: Named<string>;
}

interface Amounts {
  readonly cpus?: number | string;
  readonly memory?: string;
  readonly pids?: number;
}

/** Lists the keys that need more than a `docker run` option. */
export interface Service {
  readonly [key: string]: unknown;
  readonly image?: string;
  readonly build?: JsonObject;
  readonly command?: readonly string[] | null;
  readonly entrypoint?: readonly string[] | null;
  readonly environment?: Named<string | null>;
  readonly ports?: readonly Port[];
  readonly expose?: readonly string[];
  readonly volumes?: readonly Mount[];
  readonly volumes_from?: readonly string[];
  readonly tmpfs?: readonly string[];
  readonly secrets?: readonly FileGrant[];
  readonly configs?: readonly FileGrant[];
  readonly container_name?: string;
  readonly hostname?: string;
  readonly links?: readonly string[];
  readonly network_mode?: string;
  readonly networks?: Named<{ readonly aliases?: readonly string[] } | null>;
  readonly depends_on?: Named<{ readonly condition?: string; readonly restart?: boolean }>;
  readonly healthcheck?: {
    readonly test?: readonly string[];
    readonly disable?: boolean;
    readonly interval?: string;
    readonly timeout?: string;
    readonly start_period?: string;
    readonly retries?: number;
  };
  readonly deploy?: {
    readonly mode?: string;
    readonly replicas?: number;
    readonly labels?: Named<string>;
    readonly resources?: { readonly limits?: Amounts; readonly reservations?: Amounts };
    readonly restart_policy?: { readonly condition?: string };
    readonly update_config?: { readonly order?: string; readonly failure_action?: string };
    readonly endpoint_mode?: string;
    readonly placement?: { readonly max_replicas_per_node?: number };
  };
  readonly scale?: number;
  readonly restart?: string;
  readonly stop_grace_period?: string;
  readonly pull_policy?: string;
  readonly privileged?: boolean;
  readonly cpus?: number;
  readonly mem_limit?: string;
  readonly mem_reservation?: string;
  readonly ulimits?: Named<number | { readonly soft?: number; readonly hard?: number }>;
  readonly devices?: readonly (string | { source: string; target?: string; permissions?: string })[];
  readonly logging?: { readonly driver?: string; readonly options?: Named<string> };
}

export interface Model {
  readonly [key: string]: unknown;
  readonly name: string;
  readonly services: Named<Service>;
  readonly networks?: Named<{
    readonly name?: string;
    readonly driver?: string;
    readonly internal?: boolean;
    readonly external?: boolean;
  }>;
  readonly volumes?: Named<VolumeDefinition>;
  readonly secrets?: Named<FileSource>;
  readonly configs?: Named<FileSource>;
}

/** The facts about a service that only its text before interpolation shows. */
export interface Origins {
  /** The environment variables whose values are written out in the Compose file. */
  readonly literals: readonly string[];
  readonly substitutions: readonly Substitution[];
  /** By target. */
  readonly mounts: Named<WrittenMount>;
  readonly hasShortPorts: boolean;
}

/** A variable's use in a key that becomes part of the app's definition. */
export interface Substitution {
  /** Such as `command` or `deploy.labels`. */
  readonly key: string;
  readonly variable: string;
  readonly value: string;
  /** True if the value may touch other text, as in `-p${PASSWORD}`. */
  readonly isJoined: boolean;
  /** The key's strings as the file has them, with plain settings substituted and NUL for each other value. */
  readonly written: string;
}

export interface WrittenMount {
  readonly isRelative: boolean;
  /** The options of the short syntax, such as `ro` and `z`. */
  readonly options: readonly string[];
  /** True for `create_host_path: false`, which Compose prints only since version 5. */
  readonly isRequired: boolean;
}

export interface Project {
  /** The first Compose file, as the user named it. */
  readonly file: string;
  readonly directory: string;
  /** Holds secrets. */
  readonly model: Model;
  readonly origins: Named<Origins>;
  /** The values of the variables that `origins` and the project's secrets and configs name. Holds secrets. */
  readonly variables: Named<string>;
  /** Compose's own warnings. */
  readonly warnings: readonly string[];
  /** Errors in keys that `model` lacks. */
  readonly problems?: readonly {
    readonly severity: "error" | "warning" | "note";
    readonly key: string;
    readonly text: string;
  }[];
}

export const replicasOf = ({ deploy, scale }: Service): number => deploy?.replicas ?? scale ?? 1;

/** True if the service is a task that must exit successfully, such as a migration. */
export const runsToCompletion = ({ services }: Model, name: string): boolean =>
  services[name]?.deploy?.mode === "replicated-job" ||
  Object.values(services).some(
    (other) => other.depends_on?.[name]?.condition === "service_completed_successfully",
  );
