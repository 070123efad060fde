/** Starts a master: its HTTP server and its daemon. */

import type { Admit } from "../../../base/process/socket-owner.ts";
import { type Clock, type Random, systemClock } from "../../../base/time/clock.ts";
import { withMesosAuthorization } from "../../console-routes/mesos-for-users.ts";
import { ownAddress } from "../../console-routes/proxy-helpers.ts";
import type { HostTls } from "../../host-tls.ts";
import { PasswordAuthenticator } from "../../http/access/passwords.ts";
import { createServer } from "../../http/http-server.ts";
import { originOf } from "../../http/origin.ts";
import type { Store } from "../../store.ts";
import { clusterOriginPolicy } from "../shared/cluster-origin-policy.ts";
import type { Log, MasterElection, RunningDaemon } from "../shared/coordination.ts";
import { filesRoutes } from "../shared/files-api.ts";
import { FrameworkIds } from "./access/framework-ids.ts";
import { SchedulerAccess } from "./access/scheduler-access.ts";
import { agentLinkRequests, agentLinkRoutes } from "./agents/agent-link-api.ts";
import { masterConsoleRoutes } from "./api/console-routes.ts";
import { libprocessRoutes } from "./api/libprocess-routes.ts";
import { operatorRoutes } from "./api/operator-routes.ts";
import { schedulerRoute } from "./api/scheduler-api.ts";
import { MasterDaemon } from "./master-daemon.ts";
import { defaultMasterSettings, type MasterSettings } from "./master-settings.ts";

export interface MasterOptions {
  /** Address to listen on. */
  readonly bindIp: string;
  readonly admit?: Admit;
  /** The port to listen on. 0 picks any free port. */
  readonly port: number;
  /** The address to advertise to other hosts. */
  readonly ip: string;
  readonly advertisePort?: number | undefined;
  readonly hostname: string;
  readonly allowedHosts?: readonly string[];
  readonly cluster?: string | undefined;
  readonly logDir?: string | undefined;
  readonly logFile?: string | undefined;
  readonly flags?: Readonly<Record<string, string>>;
  readonly settings?: Partial<MasterSettings>;
  readonly tls?: HostTls | undefined;
  /** The store that holds the registry at its root. */
  readonly store: Store;
  readonly masterElection: MasterElection;
  readonly log: Log;
  readonly clock?: Clock;
  readonly random?: Random;
}

/**
 * The HTTP server's limits, sized for tens of thousands of agents. Each agent holds a stream open, and one event may
 * carry the offers of a thousand agents.
 */
const serverLimits = {
  maxConnections: 100_000,
  maxBodyBytes: 64 * 1024 * 1024,
  maxPendingBytes: 128 * 1024 * 1024,
};

export interface RunningMaster extends RunningDaemon {
  readonly port: number;
  readonly isLeading: boolean;
}

export async function runMaster(options: MasterOptions): Promise<RunningMaster> {
  const daemon = new MasterDaemon({
    hostname: options.hostname,
    ip: options.ip,
    settings: { ...defaultMasterSettings, ...options.settings, usesTls: options.tls !== undefined },
    store: options.store,
    masterElection: options.masterElection,
    clock: options.clock ?? systemClock,
    random: options.random ?? Math.random,
    log: options.log,
    tls: options.tls?.masters,
  });
  const stateContext = {
    startedAt: daemon.startedAt,
    cluster: options.cluster,
    logDir: options.logDir,
    flags: options.flags ?? {},
  };
  const { tls } = options;
  let listening = options.port;
  const frameworkIds = new FrameworkIds(options.store);
  const server = createServer({
    routes: withMesosAuthorization(
      [
        schedulerRoute(daemon, new SchedulerAccess(daemon, frameworkIds)),
        ...agentLinkRoutes(daemon),
        ...operatorRoutes(daemon, stateContext),
        ...libprocessRoutes(options.log),
        ...filesRoutes((path) => (path === "/master/log" ? options.logFile : undefined)),
        ...masterConsoleRoutes(daemon, () => ownAddress(options.bindIp, listening), tls),
      ],
      (frameworkId) => frameworkIds.ownerOf(frameworkId),
    ),
    admit: options.admit,
    admitsFrameworks: true,
    passwords: new PasswordAuthenticator({ realm: "Mesos", file: tls?.usersFile, log: options.log }),
    takesLongerPaths: true,
    isRoutine: ({ path }) => /^\/(api\/v1\/(scheduler|agent-link)(\/|$)|master\/mesos\.)/.test(path),
    tls: tls && { host: tls, slavesMay: agentLinkRequests },
    pages: clusterOriginPolicy({
      hostname: options.hostname,
      allowedHosts: options.allowedHosts ?? [],
      leader: () => daemon.leader ?? daemon.own,
      // Exclude frameworks that are known only from agents' reports, because an agent could report a fake framework to
      // get its web UI's origin trusted.
      frameworks: () =>
        [...(daemon.core?.state.frameworks.values() ?? [])].flatMap(({ info, recovered }) =>
          recovered ? [] : [info],
        ),
    }),
    log: (line, error) => options.log(error === undefined ? line : `${line}: ${String(error)}`),
    limits: serverLimits,
  });
  const { port } = await server.listen(options.port, options.bindIp);
  listening = port;
  daemon.start(options.advertisePort ?? port);
  options.log(`master listening on ${options.bindIp}:${port}`);
  return {
    port,
    url: originOf({ host: options.ip, port }, tls?.masters),
    get isLeading() {
      return daemon.core !== undefined;
    },
    stop: async () => {
      await daemon.stop();
      await server.close();
    },
  };
}
