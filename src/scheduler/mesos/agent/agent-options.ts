/** An agent's configuration, parsed from its flags. */
import type { Admit } from "../../../base/process/socket-owner.ts";
import type { Clock } from "../../../base/time/clock.ts";
import type { HostTls } from "../../host-tls.ts";
import type { LeaderSource, Log } from "../shared/coordination.ts";
import type { ReconfigurationPolicy } from "./agent-resources.ts";
import type { AgentSettings } from "./agent-state.ts";
import type { ImageGcSettings } from "./cleanup/image-gc-settings.ts";
import type { DockerOptions } from "./docker/docker-container.ts";
import type { LogLimits } from "./sandbox/task-logs.ts";

export interface AgentOptions {
  readonly bindIp: string;
  readonly admit?: Admit;
  /** The port to listen on. 0 picks any free port. */
  readonly port: number;
  readonly ip: string;
  readonly advertisePort?: number | undefined;
  readonly hostname: string;
  readonly allowedHosts?: readonly string[];
  readonly workDir: string;
  /** The resources to offer, such as `cpus:4;ports:[31000-32000]`. Omitted resources are detected. */
  readonly resources?: string | undefined;
  readonly attributes?: string | undefined;
  readonly reconfigurationPolicy?: ReconfigurationPolicy;
  readonly containerizers?: readonly ("mesos" | "docker")[];
  readonly docker?: Partial<DockerOptions>;
  readonly cgroups?:
    | { readonly hierarchy: string; readonly root: string; readonly cfsQuota: boolean }
    | undefined;
  readonly switchUser?: boolean;
  readonly frameworksHome?: string | undefined;
  readonly executorEnvironment?: Readonly<Record<string, string>> | undefined;
  readonly gcDelayMs?: number;
  readonly gcDiskHeadroom?: number;
  readonly imageGc?: ImageGcSettings;
  readonly fetchStallTimeoutMs?: number;
  readonly diskReserveBytes?: number;
  readonly logLimits?: LogLimits;
  readonly registrationBackoffMs?: number;
  readonly settings?: Partial<AgentSettings>;
  readonly logDir?: string | undefined;
  readonly logFile?: string | undefined;
  readonly flags?: Readonly<Record<string, string>>;
  readonly tls?: HostTls | undefined;
  readonly leaders: LeaderSource;
  readonly log: Log;
  readonly clock?: Clock;
}
