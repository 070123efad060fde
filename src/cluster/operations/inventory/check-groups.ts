/** Finds missing and misspelled cluster groups. A play without hosts is skipped, so the run would otherwise succeed. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import { hostsOfGroup } from "../../../provisioning/inventory/group-order.ts";
import type { Inventory } from "../../../provisioning/inventory/inventory.ts";
import { orListAsOwn } from "./own-names.ts";

export const clusterGroups = ["mesos_masters", "mesos_slaves"] as const;
export type ClusterGroup = (typeof clusterGroups)[number];
export const databaseGroup = "cluster_databases";

const conventions = {
  mesos_masters: {
    names: ["mesos_masters"],
    synonyms: /master|manager|control/i,
    howToAdd: 'list 1, 3 or 5 hosts under [mesos_masters], each as "HOST zoo_id=N"',
  },
  mesos_slaves: {
    names: ["mesos_slaves", "mesos_agents"],
    synonyms: /slave|agent|worker|^(?:mesos.)?nodes?$/i,
    howToAdd:
      "list the agents under [mesos_slaves]; for a cluster without agents, add the group without hosts",
  },
} as const;

export interface GroupProblem {
  readonly error: ProvisionError;
  /**
   * True if the inventory simply has no agent group, not even a misspelled one. That is only a warning, because masters
   * can run without agents.
   */
  readonly isWarning: boolean;
}

type IsOwn = (name: string) => boolean;

export function checkGroup(
  inventory: Inventory,
  group: ClusterGroup,
  { mayBeEmpty, isOwn }: { readonly mayBeEmpty: boolean; readonly isOwn: IsOwn },
): GroupProblem[] {
  const { names, synonyms, howToAdd } = conventions[group];
  const members = new Set(hostsOfGroup(inventory, group));
  const leftOut = (name: string): string | undefined =>
    hostsOfGroup(inventory, name).find((host) => !members.has(host));
  const groups = [...inventory.groups.keys()];
  const typo = groups.find(
    (name) => isMisspelled(name, names) && leftOut(name) !== undefined && !isOwn(name),
  );
  const isMissing = members.size === 0 && !(mayBeEmpty && inventory.groups.has(group));
  if (!isMissing && typo === undefined) return [];
  const meant = typo ?? groups.find((name) => synonyms.test(name) && leftOut(name) !== undefined);
  const absence = inventory.groups.has(group)
    ? `group "${group}" has no hosts`
    : `the inventory has no group "${group}"`;
  const fix = meant === undefined ? howToAdd : `rename [${meant}] to [${group}]`;
  const error = new ProvisionError({
    code: "bad-inventory",
    action: "provision the cluster",
    state:
      isMissing || typo === undefined
        ? absence
        : `host "${leftOut(typo)}" is in "${typo}" but not in "${group}"`,
    span: inventory.groups.get(meant ?? group)?.span,
    why: "the cluster roles run only on the groups mesos_masters and mesos_slaves",
    fix: isMissing || typo === undefined ? fix : orListAsOwn(fix, typo),
  });
  return [{ error, isWarning: group === "mesos_slaves" && typo === undefined }];
}

const resemblesDatabaseGroup = (name: string): boolean =>
  isMisspelled(name, [databaseGroup]) ||
  /^(?:cluster|mesos)[_-]?(?:db|database|postgres(?:ql)?)s?$/i.test(name);

/** The database group is optional, so only a misspelled one is a problem. */
export function checkDatabaseGroup(inventory: Inventory, isOwn: IsOwn): ProvisionError[] {
  const members = new Set(hostsOfGroup(inventory, databaseGroup));
  return [...inventory.groups.keys()].filter(resemblesDatabaseGroup).flatMap((name) => {
    const host = hostsOfGroup(inventory, name).find((each) => !members.has(each));
    if (host === undefined || isOwn(name)) return [];
    return new ProvisionError({
      code: "bad-inventory",
      action: "provision the cluster",
      state: `host "${host}" is in "${name}" but not in "${databaseGroup}"`,
      span: inventory.groups.get(name)?.span,
      why: `the databases run only on the group ${databaseGroup}`,
      fix: orListAsOwn(`rename [${name}] to [${databaseGroup}]`, name),
    });
  });
}

/** Finds a file in group_vars/ whose name is a typo of a cluster group. `files` holds the paths by group name. */
export function checkGroupVarsFiles(
  inventory: Inventory,
  files: ReadonlyMap<string, string>,
  isOwn: IsOwn,
): ProvisionError[] {
  const names = [...clusterGroups, "mesos_agents", databaseGroup];
  return [...files].flatMap(([name, path]) => {
    const meant = names.find((group) => inventory.groups.has(group) && isMisspelled(name, [group]));
    if (meant === undefined || inventory.groups.has(name) || isOwn(name)) return [];
    return new ProvisionError({
      code: "bad-inventory",
      action: `use the variables in "${path}"`,
      state: `the inventory has no group "${name}"`,
      fix: orListAsOwn(`rename it to ${meant}`, name),
    });
  });
}

/**
 * Whether `name` looks like a typo of one of `correct`. A numbered or suffixed group, such as mesos_slaves2 or
 * mesos_slaves_b, is assumed to be deliberate.
 */
const isMisspelled = (name: string, correct: readonly string[]): boolean =>
  !/(?:\d|_.)$/.test(name) && closestMatch(name, correct, 2) !== undefined;
