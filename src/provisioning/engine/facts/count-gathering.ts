/** Gathering is a task to Ansible. The recap counts it as that one's does, also where no fact is asked for. */
import { ProvisionError } from "../../../base/errors.ts";
import { isChosen } from "../api/tag-choice.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { tagNames } from "../scope/render-and-choose-tags.ts";
import { hostVariables } from "../scope/variable-layers.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";

/** Of a play that gathers, before it has read its keywords for that. */
export function gatheringCounts(state: PlayState): ReadonlyMap<HostState, "ok" | "skipped"> {
  if (state.play.isAdHoc) return new Map();
  const { gathersOnce } = state.run.request;
  const hosts = isGatheringChosen(state) ? state.batch : [];
  const due = hosts.filter((host) => gathersOnce !== true || !host.gathersOnDemand);
  const counts = due.map((host) => [host, isSkipped(state, host) ? "skipped" : "ok"] as const);
  return new Map(counts.filter(([host, status]) => status === "skipped" || !isOnlyRenewed(state, host)));
}

/** Under `gathering = smart` Ansible has no task for a host whose facts are cached, so fresh ones count for nothing. */
export function isOnlyRenewed({ run }: PlayState, host: HostState): boolean {
  const { gathersOnce, factCache } = run.request;
  // `clear_facts` takes them from the host at once, and from the cache only at the end.
  if (gathersOnce !== true || host.factVariables["module_setup"] !== true) return false;
  return factCache?.read(host.name)?.["module_setup"] === true;
}

/** It has the tags of its play, or else `always`. */
export function isGatheringChosen(state: PlayState): boolean {
  const own = tagNames(state, state.around, { tags: [], when: [] });
  return isChosen(own.length === 0 ? ["always"] : own, state.run.request.tags);
}

/** By the `when` of an import_playbook. What is wrong with that is told by the first task. */
function isSkipped(state: PlayState, host: HostState): boolean {
  const { when } = state.play;
  try {
    return when.length > 0 && hostVariables(state, host).firstUnmet(when) !== undefined;
  } catch (error) {
    if (error instanceof ProvisionError || error instanceof MissingFacts) return false;
    throw error;
  }
}
