/** The agent's endpoints, each at `/x` and `/slave(1)/x`, and its console. */

import { join } from "node:path";
import type { HostTls } from "../../../host-tls.ts";
import type { Route } from "../../../http/http-server.ts";
import type { HostPort } from "../../../http/origin.ts";
import { jsonResponse, textResponse } from "../../../http/response.ts";
import { agentVolumesPath } from "../../protocol/agent-volumes.ts";
import { taskKey } from "../../protocol/task.ts";
import { commonRoutes, readRoute, withHelp, withPathPrefixes } from "../../shared/common-routes.ts";
import { type AttachedPaths, filesRoutes } from "../../shared/files-api.ts";
import type { AgentDaemon } from "../agent-daemon.ts";
import { containersOf, executorKey } from "../agent-state.ts";
import type { Cgroups } from "../containers/cgroups.ts";
import { executorApiRoute } from "../executors/executor-api.ts";
import { latestLink } from "../sandbox/sandbox.ts";
import type { VolumeMonitor } from "../volumes/volume-monitor.ts";
import { agentMetrics } from "./agent-metrics.ts";
import {
  type AgentModelContext,
  agentStateModel,
  containersModel,
  measuredContainers,
  statisticsModel,
} from "./agent-models.ts";
import { agentConsoleRoutes } from "./console-routes.ts";
import { ContainerMetrics } from "./container-metrics.ts";
import { operatorApiRoute } from "./operator-api.ts";

export interface AgentRouteOptions {
  /** Returns the agent daemon. Throws if it has not been created yet. */
  readonly daemon: () => AgentDaemon;
  /** The address at which this agent reaches itself. */
  readonly own: () => HostPort;
  readonly shown: () => Omit<AgentModelContext, "daemon">;
  readonly cgroups: Cgroups | undefined;
  readonly volumes: VolumeMonitor;
  readonly workDir: string;
  readonly logFile: string | undefined;
  readonly flags: Readonly<Record<string, string>>;
  readonly tls: HostTls | undefined;
}

export function agentRoutes({
  daemon,
  own,
  shown,
  cgroups,
  volumes,
  workDir,
  logFile,
  flags,
  tls,
}: AgentRouteOptions): readonly Route[] {
  const model = (path: string, make: () => unknown): Route[] =>
    [path, `${path}.json`].map((each) => readRoute(each, () => jsonResponse(200, make())));
  const all = (): AgentModelContext => ({ ...shown(), daemon: daemon() });
  const common = { flags, metrics: () => agentMetrics(daemon(), shown().resources) };
  const containerMetrics = new ContainerMetrics();
  const routes = withHelp([
    ...model("/state", () => agentStateModel(all())),
    ...model("/containers", () => containersModel(daemon(), cgroups)),
    ...model("/monitor/statistics", () => statisticsModel(daemon(), cgroups)),
    readRoute(agentVolumesPath, () => jsonResponse(200, { volumes: volumes.list(daemon().state) })),
    readRoute("/metrics/workloads", () =>
      textResponse(200, containerMetrics.text(measuredContainers(daemon(), cgroups))),
    ),
    ...commonRoutes(common),
    operatorApiRoute({ ...common, shown: all, cgroups }),
    executorApiRoute(daemon, tls),
    ...filesRoutes(attachedPaths(daemon, logFile, join(workDir, "slaves"))),
  ]);
  return [...withPathPrefixes(["/slave(1)"], routes), ...agentConsoleRoutes(daemon, own, tls)];
}

/** Upstream Mesos's virtual sandbox path, for clients that do not know the agent's work directory. */
const virtualPath = /^\/frameworks\/([^/]+)\/executors\/([^/]+)\/runs\/latest$/;

/** Resolves the paths that `/files` serves: the agent's log, and sandboxes by real path, `latest` link or task ID. */
function attachedPaths(
  daemon: () => AgentDaemon,
  logFile: string | undefined,
  slaves: string,
): AttachedPaths {
  return (path) => {
    if (path === "/slave/log") return logFile;
    const { tasks, executors, completed, agentId } = daemon().state;
    const [, framework, task] = virtualPath.exec(path) ?? [];
    if (framework !== undefined && task !== undefined) {
      const key = taskKey(framework, task);
      // A sandbox stays on disk after the agent has forgotten its task.
      const onDisk = agentId === undefined ? undefined : join(slaves, agentId, path);
      return (
        (tasks.get(key) ?? executors.get(executorKey(framework, task)) ?? completed.get(key))?.directory ??
        onDisk
      );
    }
    if (!path.startsWith(`${slaves}/`)) return undefined;
    for (const { directory } of [
      ...containersOf(daemon().state),
      ...[...completed.values()].filter(({ info }) => info.executor === undefined),
    ])
      if (path === directory || path === latestLink(directory)) return directory;
    // A sandbox from before the last agent restart stays available until it is garbage-collected.
    return /\/frameworks\/[^/]+\/executors\/[^/]+\/runs\/[^/]+$/.test(path) ? path : undefined;
  };
}
