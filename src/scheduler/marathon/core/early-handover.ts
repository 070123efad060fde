/** Blue waits for green where one deployment has both. Otherwise green must serve already, or their host name would lead nowhere. */
import { namesAskedBy } from "../../host-names.ts";
import type { AppDefinition } from "../model/app.ts";
import { isToLive } from "../model/instance.ts";
import { isWithin } from "../model/path-id.ts";
import { type Definitions, dependenciesOf } from "./dependencies.ts";
import type { AppChange } from "./deployments.ts";
import type { Draft } from "./draft.ts";
import { isReady } from "./readiness.ts";
import type { RootChange } from "./root-change.ts";
import { instancesOf } from "./state.ts";

type Name = ReturnType<typeof namesAskedBy>[number];

/** With the same path: a site and its /api take nothing over from each other. */
const asksFor = ({ labels }: AppDefinition, { host, path }: Name): boolean =>
  namesAskedBy(labels).some((own) => own.host === host && own.path === path);

const isStopped = ({ from, to }: AppChange): boolean => (from?.instances ?? 0) > 0 && to?.instances === 0;

/** Why the change comes too early, if it does. `after`: with it made. Who only scales an app, or stops both, means just that. */
export function earlyHandover(
  { state, monotonic }: Draft,
  after: Definitions,
  wanted: RootChange["apps"],
  toDo: readonly AppChange[],
): string | undefined {
  const stopped = new Set(toDo.filter(isStopped).map(({ id }) => id));
  const willServe = ({ id, instances }: AppDefinition): boolean =>
    instances > 0 &&
    (toDo.some((one) => one.id === id) ||
      [...instancesOf(state, id).values()].some((one) => isToLive(one) && isReady(state, one, monotonic)));
  for (const { id, from, to } of toDo) {
    if (from === undefined || !stopped.has(id) || wanted.get(id)?.isDescribed !== true) continue;
    const [names, places] = [namesAskedBy(from.labels), dependenciesOf(to, after.groups)];
    if (names.length === 0 || places.length === 0) continue;
    const needed = [...after.apps.values()].filter(
      (app) => !stopped.has(app.id) && places.some((place) => isWithin(app.id, place)),
    );
    for (const name of names) {
      const heirs = needed.filter((app) => asksFor(app, name));
      if (heirs.length > 0 && !heirs.some(willServe))
        return `${id} would leave its host name to ${heirs[0]?.id}, of which no instance serves: see to that first, or force it`;
    }
  }
  return undefined;
}
