/**
 * Apps share a host name by paths, and the longer path wins, whatever password the other app asks for. The bridge cannot
 * tell who deployed what, so it is here that a team is kept off the hosts of others.
 */
import { firstLabelOf, readHost } from "../../host-names.ts";
import type { Command } from "../core/command.ts";
import type { MarathonState } from "../core/state.ts";
import type { AppId } from "../model/app.ts";
import type { AppUpdate } from "../model/app-update.ts";
import type { GroupUpdate } from "../model/group.ts";

/** A host that the command names, that leads to an app of others, and that no own app was given before. */
export function foreignHost(
  command: Command,
  { apps }: MarathonState,
  isOwn: (id: AppId) => boolean,
): string | undefined {
  const asked = updatesOf(command).flatMap(hostsOf);
  if (asked.length === 0) return undefined;
  const { own = [], others = [] } = Object.groupBy(apps.values(), ({ id }) => (isOwn(id) ? "own" : "others"));
  const given = new Set(own.flatMap(hostsOf));
  const hosts = new Set(others.flatMap(hostsOf));
  const firstLabels = new Set(others.map(({ id }) => firstLabelOf(id)));
  return asked
    .filter((host) => !given.has(host))
    .find((host) => hosts.has(host) || firstLabels.has(host.split(".")[0] ?? ""));
}

const hostsOf = ({ labels = {} }: Pick<AppUpdate, "labels">): readonly string[] =>
  Object.entries(labels)
    .filter(([name]) => /^HAPROXY_\d+_VHOST$/.test(name))
    .flatMap(([, names]) => names.split(",").flatMap((name) => readHost(name.trim()) ?? []));

function updatesOf(command: Command): readonly AppUpdate[] {
  switch (command.kind) {
    case "createApp":
      return [command.update];
    case "updateApps":
      return command.updates.map(({ update }) => update);
    case "changeGroup":
      return appsOf(command.update);
    default:
      return [];
  }
}

const appsOf = ({ apps = [], groups = [] }: GroupUpdate): readonly AppUpdate[] => [
  ...apps,
  ...groups.flatMap(appsOf),
];
