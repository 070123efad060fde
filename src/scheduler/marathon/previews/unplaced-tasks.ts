/** Lists the app instances and job runs outside previews that have waited for an agent for a while. Pure. */
import type { Moment } from "../../../base/time/clock.ts";
import { launchableAt } from "../core/instances/backoff.ts";
import { Placement } from "../core/placement/constraints.ts";
import { waitingLaunches } from "../core/placement/waiting-launches.ts";
import type { UnplacedTask } from "../core/previews/evict-previews.ts";
import { previewAround } from "../core/previews/find-previews.ts";
import type { MarathonState } from "../core/state.ts";
import { groupSiteOf, totalNeedOn } from "../core/volumes/group-site.ts";
import { groupOfJob, templateOf } from "../jobs/core/job-task.ts";
import { launchableRuns } from "../jobs/core/offers.ts";
import { preDeployTemplate } from "../jobs/core/pre-deploy.ts";
import type { JobsState } from "../jobs/core/state.ts";
import type { AppDefinition } from "../model/app.ts";
import { usesGroupVolumes } from "../model/group-volumes.ts";
import type { Amounts } from "../model/reservation.ts";

/** Mesos offers every agent that has free resources within this time. */
const offerWaitMs = 5_000;
/** A backlog of runs is served a few at a time anyway. */
const maxRuns = 100;

export function unplacedTasks(state: MarathonState, jobs: JobsState, now: Moment): readonly UnplacedTask[] {
  if (!state.link.connected || state.link.draining) return [];
  const apps = waitingLaunches(state, now)
    .filter(({ count, waitedMs }) => count > 0 && waitedMs >= offerWaitMs)
    .filter(({ need }) => launchableAt(state, need) <= now.monotonic)
    .map(({ need, placement }) => ({ id: need.id, need: roomFor(state, need), placement }));
  const runs = launchableRuns({ state: jobs, monotonic: now.monotonic })
    .filter(({ deadlines }) => now.monotonic - deadlines.launchAfter >= offerWaitMs)
    .slice(0, maxRuns)
    .flatMap((run) => {
      const job = jobs.jobs.get(run.jobId)?.job;
      if (job === undefined || previewAround(state, groupOfJob(job)) !== undefined) return [];
      const need = run.trigger === "preDeploy" ? preDeployTemplate(jobs, run) : templateOf(job, run);
      if (need === undefined) return [];
      return { id: need.id, need, placement: new Placement({ ...need, placed: [], agents: [] }) };
    });
  return [...apps, ...runs];
}

/** New group volumes are created only on an agent with room for all the apps that share them. */
function roomFor(state: MarathonState, app: AppDefinition): Amounts {
  const site = usesGroupVolumes(app) ? groupSiteOf(state, app) : undefined;
  return site?.anchors.length === 0 ? totalNeedOn(state, site, "") : app;
}
