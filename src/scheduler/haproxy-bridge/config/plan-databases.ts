/** The one HAProxy backend behind the VIPs of all managed databases. It leads to the primary. */
import { isPort } from "../../../base/http/is-port.ts";
import { type Problem, quoteForLog } from "../problem.ts";
import type { ServedApp } from "../served-app.ts";
import type { DatabasesView, HaproxyOptions } from "./haproxy-view.ts";
import { formatBindAddress, isHaproxyAtLeast } from "./plan-services.ts";

export const databaseBackend = "vip:databases";

/** Each database app lists the same hosts. */
export function planDatabases(
  routes: readonly { readonly app: ServedApp; readonly address: string; readonly port: number }[],
  options: HaproxyOptions,
  problems: Problem[],
): DatabasesView | null {
  const [first] = routes;
  if (first?.app.database === undefined) return null;
  const { addresses, port, healthPort } = first.app.database;
  const invalid = addresses.find((one) => !/^[\w.:-]{1,253}$/.test(one));
  const isValid = addresses.length > 0 && invalid === undefined && isPort(port) && isPort(healthPort);
  const why =
    invalid === undefined
      ? "the leading Marathon knows no database hosts; list them in [cluster_databases] and run provision run"
      : `a database host has the invalid address ${quoteForLog(invalid)}; correct it in the inventory`;
  if (!isValid)
    for (const app of new Set(routes.map((one) => one.app.id)))
      problems.push({ app, what: `the database gets no connections: ${why}` });
  return {
    routes: routes.map(({ address, port }) => ({ address, port })),
    servers: (isValid ? addresses : [])
      .toSorted()
      .map((one) => ({ name: `${one}:${port}`, address: formatBindAddress(one, port) })),
    healthPort: isValid ? healthPort : null,
    tunesKeepalive: isHaproxyAtLeast(options, 2, 3),
  };
}
