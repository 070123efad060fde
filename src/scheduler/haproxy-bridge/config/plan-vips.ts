/** HAProxy backends for VIPs. nftables redirects every VIP to one listener, so a VIP's port is never bound on the host. */

import { addressAt } from "../../ipv4.ts";
import { vipOwnerOf, vipsOf } from "../../vip-labels.ts";
import { readPortSettings } from "../labels/port-labels.ts";
import { nodeProblem, type Problem } from "../problem.ts";
import type { ServedApp } from "../served-app.ts";
import { type AppPort, backendSettingsOf, serversOf } from "./app-ports.ts";
import { vipRules } from "./connection-rules.ts";
import type { HaproxyOptions, VipsView } from "./haproxy-view.ts";
import { tcpRules } from "./label-rules.ts";
import { planDatabases } from "./plan-databases.ts";

export function planVips(
  apps: readonly ServedApp[],
  options: HaproxyOptions,
  problems: Problem[],
): VipsView | null {
  if (options.vips === undefined || options.vips.assigned.length === 0) return null;
  const { network, listenPort, assigned } = options.vips;
  const bind = `${addressAt(network, 1)}:${listenPort}`;
  const why = options.unbindable?.get(bind);
  if (why !== undefined) {
    const matter = `VIPs are unavailable because HAProxy cannot listen on ${bind}`;
    problems.push({ ...nodeProblem(matter, why), isOfNames: true });
    return null;
  }
  const byName = new Map(assigned.map((vip) => [vip.name, vip]));
  const targets = apps.flatMap((app) =>
    app.ports.flatMap((definition, index) =>
      vipsOf(definition).flatMap(({ name, port }) => {
        const vip = byName.get(name);
        if (vip?.group !== vipOwnerOf(app.id)) return [];
        return [
          {
            backend: `vip:${name}:${port}`,
            address: addressAt(network, vip.offset),
            port,
            app,
            index,
            definition,
          },
        ];
      }),
    ),
  );
  const { managed = [], ordinary = [] } = Object.groupBy(targets, ({ app }) =>
    app.database ? "managed" : "ordinary",
  );
  const backends = [...Map.groupBy(ordinary, ({ backend }) => backend).values()].flatMap((sharing) => {
    const [first] = sharing;
    const ports = sharing.map((target) => withServers(target, options));
    if (first === undefined || ports[0] === undefined) return [];
    const pool = backendSettingsOf(ports[0], first.backend, [
      ...vipRules(ports.map(({ settings }) => settings)),
      ...new Set(ports.flatMap(tcpRules)),
    ]);
    const servers = new Map(ports.flatMap((port) => port.servers.map((server) => [server.name, server])));
    return {
      ...pool,
      address: first.address,
      port: first.port,
      balance: pool.cookie ? "source" : "leastconn",
      cookie: false,
      // Apps that share a VIP may have different health check paths.
      healthPath: ports.length === 1 ? pool.healthPath : null,
      check: ports.length === 1 ? pool.check : null,
      servers: [...servers.values()],
    };
  });
  return { bind, backends, databases: planDatabases(managed, options, problems) };
}

/**
 * Adds a port's settings and servers for use behind a VIP. Unlike a service port, a VIP ignores HAPROXY_GROUP and
 * HAPROXY_n_ENABLED.
 */
function withServers(port: Omit<AppPort, "settings" | "servers">, options: HaproxyOptions): AppPort {
  // Discard problems with labels, because `appPorts` already reports them.
  const reportProblem = (): void => undefined;
  const settings = readPortSettings(port.app, port.index, 0, reportProblem);
  return {
    ...port,
    settings,
    servers: settings.isTooOpen ? [] : serversOf({ ...port, settings, options, reportProblem }),
  };
}
