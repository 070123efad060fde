/** Keeps each VIP name with the group that requested it first. The result is stored, so all bridges agree on it. */
import { serviceVipNamesOf } from "../../../service-network.ts";
import { vipOwnerOf, vipsOf } from "../../../vip-labels.ts";
import { type AppDefinition, type AppId, type AppSpec, portsOf } from "../../model/app.ts";
import type { Draft } from "../draft.ts";
import type { AppsAndGroupsChange } from "./root-change.ts";

function vipNamesOf(app: AppSpec | undefined): readonly string[] {
  if (app === undefined) return [];
  const ofPorts = portsOf(app).flatMap((port) => vipsOf(port).map(({ name }) => name));
  return [...new Set([...ofPorts, ...serviceVipNamesOf(app)])];
}

export const grantedVipNamesOf = (app: AppDefinition): readonly string[] =>
  vipNamesOf(app).filter((name) => !app.ignoredVips?.includes(name));

/**
 * Returns the VIP names that each changed app may not use because another group owns them, and warns about them. Within
 * one request, the first app to ask for a name gets it.
 */
export function claimVips(
  draft: Draft,
  changed: AppsAndGroupsChange["apps"],
): ReadonlyMap<AppId, readonly string[]> {
  const result = new Map<AppId, readonly string[]>();
  let holders: Map<string, Set<string>> | undefined;
  for (const [id, wanted] of changed) {
    const before = draft.state.apps.get(id)?.ignoredVips ?? [];
    const ignored: string[] = [];
    for (const name of vipNamesOf(wanted?.spec)) {
      holders ??= holdersOf(draft.state.apps.values(), changed);
      const groups = holders.get(name) ?? new Set([vipOwnerOf(id)]);
      // Scaling or restarting never claims a name that the app was denied before. The owning app may have been removed
      // only until its next deployment.
      if (before.includes(name) && wanted?.isDescribed !== true) ignored.push(name);
      else if (groups.has(vipOwnerOf(id))) holders.set(name, groups);
      else {
        ignored.push(name);
        draft.warnings.push(
          `${id} gets no traffic for the VIP name "${name}", which belongs to another group; choose another name`,
        );
      }
    }
    if (ignored.length > 0) result.set(id, ignored);
  }
  return result;
}

/**
 * Maps each VIP name to the groups that own it. A name has several owners only if an older Provision release stored the
 * apps.
 */
function holdersOf(
  apps: Iterable<AppDefinition>,
  changed: AppsAndGroupsChange["apps"],
): Map<string, Set<string>> {
  const holders = new Map<string, Set<string>>();
  for (const app of apps)
    for (const name of vipNamesOf(app)) {
      const isKept = !changed.has(app.id) || vipNamesOf(changed.get(app.id)?.spec).includes(name);
      if (isKept && !app.ignoredVips?.includes(name))
        holders.getOrInsert(name, new Set<string>()).add(vipOwnerOf(app.id));
    }
  return holders;
}

/** The app as bridges see it: without the labels of its `ignoredVips`. */
export function withoutIgnoredVips(app: AppDefinition): AppDefinition {
  const { ignoredVips, container } = app;
  if (ignoredVips === undefined) return app;
  const isIgnored = ([key, value]: [string, string]): boolean =>
    vipsOf({ protocol: "tcp", labels: { [key]: value } }).some(({ name }) => ignoredVips.includes(name));
  const stripped = <T extends { readonly labels: Readonly<Record<string, string>> }>(port: T): T => ({
    ...port,
    labels: Object.fromEntries(Object.entries(port.labels).filter((label) => !isIgnored(label))),
  });
  return {
    ...app,
    portDefinitions: app.portDefinitions.map(stripped),
    container: container && { ...container, portMappings: container.portMappings?.map(stripped) },
  };
}
