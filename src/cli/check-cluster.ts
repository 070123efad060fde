/** The masters and the settings of a cluster's inventory, checked before any host is touched. */
import { dirname } from "node:path";
import type { ProvisionError } from "../base/errors.ts";
import type { JsonValue } from "../base/json.ts";
import { nearest } from "../base/nearest.ts";
import { checkMasters, type FoundVariable } from "../cluster/operations/check-masters.ts";
import { checkSettings } from "../cluster/operations/check-settings.ts";
import { settings } from "../cluster/operations/settings.ts";
import type { RunRequest } from "../provisioning/engine/api/run-request.ts";
import { HostLayers } from "../provisioning/inventory/host-layers.ts";
import { matchPattern } from "../provisioning/inventory/match-pattern.ts";
import { asInJson, keyText, toPlain } from "../provisioning/source/to-plain.ts";
import type { Variable } from "../provisioning/vars/variable.ts";
import { type CliIo, warnOn } from "./io.ts";
import { isOwnRole } from "./own-role.ts";

export function checkCluster(
  { inventory, playbooks, extraVars, openVault, environment: { plugins } }: RunRequest,
  io: CliIo,
): ProvisionError[] {
  if (!inventory.groups.has("mesos_masters")) return [];
  const masters = matchPattern("mesos_masters", inventory);
  const slaves = inventory.groups.has("mesos_slaves") ? matchPattern("mesos_slaves", inventory) : [];
  const playbookDirs = playbooks.map(({ file }) => dirname(file));
  const layers = new HostLayers(inventory, { playbookDirs, decrypt: openVault, plugins });
  const vars = new Map(
    [...masters, ...slaves].map((name) => {
      const host = inventory.hosts.get(name);
      return [name, host && layers.merged(host)];
    }),
  );
  const variable = (host: string, name: string) =>
    plainVariable(extraVars.get(name) ?? vars.get(host)?.get(name));
  const defaults = ownDefaults(playbooks, io.packageRoot);
  const warn = warnOn(io);
  // Only a warning: it may be a variable of somebody's own.
  for (const [name, { origin }] of new Map(
    [...vars.values(), extraVars].flatMap((own) => [...(own ?? [])]),
  )) {
    const meant = Object.hasOwn(settings, name) ? undefined : nearest(name, defaults.keys(), 1);
    if (meant !== undefined) warn(`no role of the cluster reads ${name}: is ${meant} meant?`, origin.span);
  }
  return [
    ...checkMasters({ masters, variable, placeOf: (host) => inventory.hosts.get(host)?.span }),
    ...checkSettings({ masters, slaves, variable, defaults }),
  ];
}

const ownDefaults = (playbooks: RunRequest["playbooks"], packageRoot: string): Map<string, JsonValue> =>
  new Map(
    playbooks
      .flatMap(({ plays }) => plays.flatMap(({ roles }) => roles))
      .filter(({ role }) => isOwnRole(role, packageRoot))
      .flatMap(({ role }) => role.defaults?.entries ?? [])
      .map(({ key, value }) => [keyText(key), toPlain(value, asInJson)]),
  );

function plainVariable(variable: Variable | undefined): FoundVariable | undefined {
  if (variable === undefined) return undefined;
  const value = variable.kind === "data" ? variable.value : toPlain(variable.node, asInJson);
  return { value, span: variable.origin.span };
}
