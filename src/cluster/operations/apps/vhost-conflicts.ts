/**
 * Finds requested host names that another app already uses. The other app keeps the name if it set it with a label, but
 * loses it if it is only the default name derived from its id. Pure.
 */
import { isJsonObject } from "../../../base/data/json.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { appDnsLabel, requestedVhosts } from "../../../scheduler/ingress-host-names.ts";
import { dependencyId, isWithin, parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { appsIn, type FileDefinition } from "./app-file.ts";

/** An app definition from Marathon or from a file. */
interface AppFields {
  readonly labels?: unknown;
  readonly instances?: unknown;
  readonly dependencies?: unknown;
}

const namesOf = ({ labels }: AppFields): readonly string[] =>
  requestedVhosts(isJsonObject(labels) ? labels : {}).map(({ host, path }) =>
    path === "/" ? host : host + path,
  );

const isService = ({ labels }: AppFields = {}): boolean =>
  isJsonObject(labels) && composeServiceLabel in labels;

export const requestsHostNames = (definitions: readonly FileDefinition[]): boolean =>
  definitions.flatMap(appsIn).some(({ json }) => namesOf(json).length > 0);

/**
 * Whether the app hands its host names over to the app `heir`, as in a blue-green switch: it is scaled to zero and
 * depends on `heir`. A relative dependency is resolved both as in a group definition and as in a standalone app.
 */
const handsOver = (id: string, { instances, dependencies }: AppFields, heir: string): boolean =>
  instances === 0 &&
  Array.isArray(dependencies) &&
  dependencies.some((one) =>
    [undefined, parentOf(id)].some((group) => isWithin(heir, dependencyId(String(one), id, group))),
  );

/** Returns a warning for each newly requested host name that currently routes to another app. */
export function hostNameConflicts(
  definitions: readonly FileDefinition[],
  now: readonly (AppFields & { readonly id: string })[],
): string[] {
  const wanted = new Map<string, AppFields>(definitions.flatMap(appsIn).map(({ id, json }) => [id, json]));
  const mayGo = (id: string): boolean =>
    definitions.some((one) => one.kind === "group" && isWithin(id, one.id));
  const had = new Map(now.map((app) => [app.id, namesOf(app)]));
  const keepers = new Map(
    now.flatMap((app) => {
      const after = wanted.get(app.id) ?? (mayGo(app.id) ? {} : app);
      const kept = namesOf(after).filter((name) => had.get(app.id)?.includes(name));
      return kept.map((name) => [name, { ...after, id: app.id }] as const);
    }),
  );
  const byLabel = new Map(now.filter((app) => !isService(app)).map(({ id }) => [appDnsLabel(id), id]));
  const asked = new Set([...had.values()].flat());
  const warningsFor = (name: string, id: string): readonly string[] => {
    const keeper = keepers.get(name);
    // Marathon refuses a project's name.
    if (
      keeper !== undefined &&
      parentOf(keeper.id) !== parentOf(id) &&
      [keeper, wanted.get(id)].some(isService)
    )
      return [];
    if (keeper !== undefined && !handsOver(keeper.id, keeper, id))
      return [`${name} will not be routed to ${id}: ${keeper.id} already uses that host name`];
    const former = byLabel.get(name.split(".")[0] ?? "") ?? id;
    const isTakenOver = former !== id && !asked.has(name) && !name.includes("/");
    return isTakenOver
      ? [`${name} will be routed to ${id} instead of ${former}, which uses it as its default host name`]
      : [];
  };
  return [...wanted].flatMap(([id, app]) =>
    [...new Set(namesOf(app))]
      .filter((name) => had.get(id)?.includes(name) !== true)
      .flatMap((name) => warningsFor(name, id)),
  );
}
