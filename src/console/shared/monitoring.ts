/** Marathon's responses about alerts, graphs and past failures. Timestamps are ISO 8601 unless stated otherwise. */

export interface Alert {
  readonly name: string;
  readonly severity: "critical" | "warning";
  /** Names the subject and the cause: "app /shop/web is in a crash loop: Command exited with status 1". */
  readonly summary: string;
  /** Explains why the alert matters. */
  readonly description: string;
  /** A shell command, optionally followed by a `# comment`. */
  readonly fix: string;
  readonly since: string;
  readonly app?: string | undefined;
  readonly job?: string | undefined;
  readonly host?: string | undefined;
  readonly silencedUntil?: string | undefined;
}

/** The response of `GET /v2/alerts`. */
export interface AlertList {
  readonly enabled: boolean;
  /** Worst first. */
  readonly alerts: readonly Alert[];
}

/** One value for each entry of `times`. Null if nothing was measured then. */
export type Series = readonly (number | null)[];

/** All null if HAProxy routed no HTTP request. */
type TrafficSeriesName =
  /** Per second. */
  | "requests"
  /** 5xx responses per second. */
  | "errors"
  /** The mean, in seconds. */
  | "responseTime";

/**
 * CPU is in cores, summed over the instances. `memory` is the bytes of the largest instance. `memoryLimit` is bytes per
 * instance, and all null if there is no limit.
 */
export type AppSeriesName = "cpu" | "cpuReserved" | "memory" | "memoryLimit" | TrafficSeriesName;

/** In cores and bytes. `disk` and `diskTotal` describe the fullest file system. */
export type HostSeriesName =
  "cpu" | "cpuTotal" | "memory" | "memoryTotal" | "disk" | "diskTotal" | TrafficSeriesName;

export interface GraphData<Name extends string> {
  readonly enabled: true;
  /** Seconds since 1970, evenly spaced. */
  readonly times: readonly number[];
  readonly series: Readonly<Record<Name, Series>>;
  /** Seconds since 1970. Empty for a host. */
  readonly deployments: readonly number[];
}

export type Graphs<Name extends string> = { readonly enabled: false } | GraphData<Name>;

/** The response of `GET /v2/graphs/apps/ID?seconds=N`. */
export type AppGraphs = Graphs<AppSeriesName>;

/** The response of `GET /v2/graphs/hosts/HOSTNAME?seconds=N`. */
export type HostGraphs = Graphs<HostSeriesName>;

export interface RecordedFailure {
  readonly taskId: string;
  readonly host: string;
  readonly timestamp: string;
  readonly state: string;
  readonly message: string;
  readonly version: string;
  readonly exitCode?: number | undefined;
  /** The last log lines. */
  readonly stdout?: string | undefined;
  readonly stderr?: string | undefined;
}

/** The response of `GET /v2/failures/ID`. */
export interface FailureList {
  /** Newest first. */
  readonly failures: readonly RecordedFailure[];
}
