/** Lists the instances that wait for resources, so that the job scheduler can give them priority. */

import type { Moment } from "../../../../base/time/clock.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import { type AppDefinition, isResident } from "../../model/app.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import { withHostPathPin } from "../projects/host-path-agents.ts";
import { definitionOf, type MarathonState } from "../state.ts";
import { groupSiteOf } from "../volumes/group-site.ts";
import { reservationsToCreate, unreservedResourcesNeeded } from "../volumes/reservations.ts";
import { Placement } from "./constraints.ts";
import { acceptedRolesOfApp, knownAgents, placedInstancesOf } from "./match-offers.ts";

export interface WaitingLaunch {
  /** The unreserved resources that one instance takes. */
  readonly need: AppDefinition;
  readonly count: number;
  readonly roles: ReadonlySet<string>;
  /** Created for each call of `waitingLaunches`, so the caller may add to it. */
  readonly placement: Placement;
  /** The time since the app last had all its instances. */
  readonly waitedMs: number;
}

/**
 * Lists the queued instances that wait for resources. An instance that returns to its volume is left out, because its
 * resources are reserved. So is one of a preview or a rebalancing move, which have no priority.
 */
export function waitingLaunches(
  state: MarathonState,
  { date, monotonic: now }: Moment,
): readonly WaitingLaunch[] {
  const agents = knownAgents(state, now);
  return [...state.queue].flatMap(([appId, entry]) => {
    const app = definitionOf(state, appId, entry.version);
    if (app === undefined || isPreviewApp(app) || state.rebalances.get(appId)?.move !== undefined) return [];
    const anchors = usesGroupVolumes(app) ? groupSiteOf(state, app).anchors : [];
    const constraints = withHostPathPin(state, app).constraints.concat(
      anchors.map(({ reservation }) => ({ field: "hostname", operator: "IS", value: reservation.host })),
    );
    return {
      need: unreservedResourcesNeeded(app),
      count: isResident(app) ? Math.min(entry.count, reservationsToCreate(state, appId)) : entry.count,
      roles: acceptedRolesOfApp(state, app),
      placement: new Placement({ ...app, constraints, placed: placedInstancesOf(state, app, now), agents }),
      waitedMs: date - entry.since,
    };
  });
}
