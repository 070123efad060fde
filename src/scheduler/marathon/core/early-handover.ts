/** Blue waits for green where one deployment has both. Otherwise green must serve already, or their host name would lead nowhere. */
import { namesAskedBy } from "../../host-names.ts";
import { invalidObject } from "../model/api-error.ts";
import type { AppDefinition } from "../model/app.ts";
import { isToLive } from "../model/instance.ts";
import { isWithin } from "../model/path-id.ts";
import { violation } from "../model/violation.ts";
import type { AppChange } from "./deployments.ts";
import type { Draft } from "./draft.ts";
import { isReady } from "./readiness.ts";
import type { RootChange } from "./root-change.ts";
import { instancesOf } from "./state.ts";

const hostsOf = ({ labels }: AppDefinition): readonly string[] =>
  namesAskedBy(labels).map(({ host }) => host);

/** Throws ApiError 422. `toDo` is applied already. Who only scales an app, or forces it, means just that. */
export function refuseEarlyHandover(
  { state, monotonic }: Draft,
  change: RootChange,
  toDo: readonly AppChange[],
): void {
  if (change.force || change.reverts !== undefined) return;
  const willServe = ({ id, instances }: AppDefinition): boolean =>
    instances > 0 &&
    (toDo.some((one) => one.id === id) ||
      [...instancesOf(state, id).values()].some((one) => isToLive(one) && isReady(state, one, monotonic)));
  for (const { id, from, to } of toDo) {
    if (from === undefined || from.instances === 0 || to?.instances !== 0 || to.dependencies.length === 0)
      continue;
    if (change.apps.get(id)?.isDescribed !== true) continue;
    const hosts = hostsOf(from);
    if (hosts.length === 0) continue;
    const heirs = [...state.apps.values()].filter(
      (app) =>
        app.id !== id &&
        to.dependencies.some((place) => isWithin(app.id, place)) &&
        hostsOf(app).some((host) => hosts.includes(host)),
    );
    if (heirs.length === 0 || heirs.some(willServe)) continue;
    const error = `${id} would leave its host name to ${heirs[0]?.id}, of which no instance serves: see to that first, or force it`;
    throw invalidObject([violation("/instances", error)]);
  }
}
