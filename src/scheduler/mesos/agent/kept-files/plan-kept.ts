/** Decides which stopped container a task inherits, and which ones may be removed. Pure. */

import type { WantedFiles } from "../../protocol/kept-files.ts";
import type { KeptLabel } from "./kept-label.ts";

export interface KeptContainer extends Omit<KeptLabel, "format"> {
  /** The agent's container ID, which is part of the container's name. */
  readonly containerId: string;
  /** A container that is only `created` may have part of its files. */
  readonly state: "created" | "running" | "stopped";
  /** `none` once the agent has reported the task's end, or if it has lost the task. */
  readonly task: "running" | "stopping" | "none";
  readonly createdAt: number;
}

export type Lineage = Pick<KeptContainer, "frameworkId" | "key" | "image">;

const supersededIn = (all: readonly KeptContainer[]): ReadonlySet<string | undefined> =>
  new Set(all.filter(({ state }) => state !== "created").map(({ from }) => from));

/** Returns the containers that hold the latest files of an ended or ending task, newest first. */
function spareIn(all: readonly KeptContainer[], claimed: ReadonlySet<string>): readonly KeptContainer[] {
  const superseded = supersededIn(all);
  return all
    .filter(({ state, task }) => state === "stopped" || (state === "running" && task !== "running"))
    .filter(({ containerId }) => !superseded.has(containerId) && !claimed.has(containerId))
    .sort((a, b) => b.createdAt - a.createdAt);
}

/** `claimed` holds the IDs of the containers that starting tasks have been given. */
export const choosePredecessor = (
  all: readonly KeptContainer[],
  { frameworkId, key, image }: Lineage,
  claimed: ReadonlySet<string>,
): KeptContainer | undefined =>
  spareIn(all, claimed).find(
    (one) => one.frameworkId === frameworkId && one.key === key && one.image === image,
  );

/** Without `wanted`, returns only the containers whose files have moved on or never arrived. */
export function planRemovals(
  all: readonly KeptContainer[],
  claimed: ReadonlySet<string>,
  wanted?: WantedFiles,
): readonly KeptContainer[] {
  const superseded = supersededIn(all);
  const useless = all.filter(({ state, containerId }) => state === "created" || superseded.has(containerId));
  const latest = all.filter((one) => one.frameworkId === wanted?.frameworkId && !useless.includes(one));
  const spare = spareIn(all, claimed).filter((one) => latest.includes(one));
  const surplus = [...Map.groupBy(spare, ({ key }) => key)].flatMap(([key, ofKey]) => {
    const inUse = latest.filter((one) => one.key === key).length - ofKey.length;
    return ofKey.slice(Math.max(0, (wanted?.counts[key] ?? 0) - inUse));
  });
  return [...useless, ...surplus].filter(({ state, task }) => state !== "running" && task === "none");
}
