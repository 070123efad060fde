/** Places waiting runs on offers, and requests offers only while a run is waiting. */
import type { Offer } from "../../../mesos/protocol/offer.ts";
import { needsCurrentAgent, Placement } from "../../core/placement/constraints.ts";
import type { OfferRejection, TakenResources } from "../../core/placement/free-resources.ts";
import { withGroupNames } from "../../core/placement/group-names.ts";
import { AgentPool } from "../../core/placement/offer-pool.ts";
import type { WaitingLaunch } from "../../core/placement/waiting-launches.ts";
import type { AppDefinition, AppSpec } from "../../model/app.ts";
import { type Job, jobLimits } from "../model/job.ts";
import type { ActiveRun } from "../model/run.ts";
import { setAsideForApps } from "./app-priority.ts";
import { groupOfJob, jobTaskOf, type Launch, onGroupNetwork, taskIdOf, templateOf } from "./job-task.ts";
import { preDeployTemplate } from "./pre-deploy.ts";
import { deadlineIn, finishRun } from "./runs.ts";
import type { JobDecisionContext } from "./state.ts";

type Misfit = OfferRejection | "OutdatedAgent";

/** How long a declined agent is not offered again. Mesos offers it earlier if more of its resources become free. */
const refuseSeconds = 5;
const maxLaunchesPerDecision = 1_000;
/** A run that has waited this long counts as queued for resources. A run that fits somewhere gets an offer sooner. */
const backlogAfterMs = 1_000;

export function launchableRuns({
  state,
  monotonic,
}: Pick<JobDecisionContext, "state" | "monotonic">): ActiveRun[] {
  if (state.isDraining) return [];
  return [...state.runs.values()].filter(
    ({ task, deadlines }) =>
      task === undefined && deadlines.launchAfter <= monotonic && monotonic <= deadlines.launchBy,
  );
}

export function adjustDemand(decision: JobDecisionContext): void {
  const { link } = decision.state;
  if (!link.isConnected) return;
  const waiting = launchableRuns(decision);
  if (waiting.length === 0) {
    if (!link.isSuppressed) decision.effects.calls.push({ type: "SUPPRESS" });
  } else if (link.isSuppressed || waiting.some(({ deadlines }) => deadlines.launchAfter > link.revivedAt)) {
    decision.effects.calls.push({ type: "REVIVE" });
    link.revivedAt = decision.monotonic;
  }
  link.isSuppressed = waiting.length === 0;
}

/** Whether runs are queued for resources, and would take any that an app frees. */
export const hasBacklog = (decision: Pick<JobDecisionContext, "state" | "monotonic">): boolean =>
  launchableRuns(decision).some(
    ({ waitsFor, deadlines }) =>
      waitsFor !== undefined || decision.monotonic - deadlines.launchAfter > backlogAfterMs,
  );

interface OfferRules {
  /** The roles whose resources a job may use. */
  readonly roles: readonly string[];
  readonly waitingApps: () => readonly WaitingLaunch[];
  /** Returns a group's apps on the routed network. The group's jobs join them there. */
  readonly routedApps?: ((group: string) => readonly AppDefinition[]) | undefined;
}

/**
 * Places runs on offers. Pre-deploy runs go first, because a deployment waits for them. Then resources are set aside
 * for waiting apps, and all other runs get the rest.
 */
export function handleOffers(
  decision: JobDecisionContext,
  offers: readonly Offer[],
  rules: OfferRules,
): void {
  const { state, effects } = decision;
  const pools = poolsOf(offers);
  const { preDeploy = [], other = [] } = Object.groupBy(launchableRuns(decision), ({ trigger }) =>
    trigger === "preDeploy" ? trigger : "other",
  );
  placeAll(decision, preDeploy, new Placer(decision, pools, rules));
  if (other.length > 0) {
    const { open, isAnySetAside } = setAsideForApps(decision, pools, rules.waitingApps());
    const isUrgent = ({ jobId }: ActiveRun): number =>
      Number(state.jobs.get(jobId)?.job.chronos?.highPriority === true);
    placeAll(
      decision,
      other.sort((a, b) => isUrgent(b) - isUrgent(a)),
      new Placer(decision, open, rules),
    );
    for (const run of other)
      if (isAnySetAside && run.task === undefined)
        run.waitsFor = [run.waitsFor ?? [], "apps that wait to launch go first"].flat().join("; ");
  }
  // Suppressing first keeps Mesos from offering the leftovers again.
  if (launchableRuns(decision).length === 0) adjustDemand(decision);
  const offerIds = (pool: AgentPool): Offer["id"][] => pool.offers.map(({ id }) => id);
  for (const pool of pools.filter(({ tasks }) => tasks.length > 0))
    effects.calls.push({
      type: "ACCEPT",
      accept: {
        offer_ids: offerIds(pool),
        operations: [{ type: "LAUNCH", launch: { task_infos: pool.tasks } }],
        filters: { refuse_seconds: 0 },
      },
    });
  const unused = pools.filter(({ tasks }) => tasks.length === 0).flatMap(offerIds);
  if (unused.length > 0)
    effects.calls.push({
      type: "DECLINE",
      decline: { offer_ids: unused, filters: { refuse_seconds: refuseSeconds } },
    });
}

function placeAll(decision: JobDecisionContext, runs: readonly ActiveRun[], placer: Placer): void {
  for (const run of runs) run.waitsFor = undefined;
  for (const run of runs) {
    if (placer.launched >= maxLaunchesPerDecision) break;
    try {
      placer.place(run);
    } catch (error) {
      // For example a constraint pattern that exceeds its time limit. Other runs are unaffected.
      const message = `cannot launch the task: ${error instanceof Error ? error.message : String(error)}`;
      finishRun(decision, run, { reason: "notLaunched", message: message.slice(0, jobLimits.messageChars) });
    }
  }
}

/** The agents with the most free CPUs come first. */
function poolsOf(offers: readonly Offer[]): readonly AgentPool[] {
  const pools = new Map<string, AgentPool>();
  for (const offer of offers) {
    const pool = pools.get(offer.agent_id.value) ?? new AgentPool(offer);
    pool.add(offer);
    pools.set(pool.agentId, pool);
  }
  return [...pools.values()].sort((a, b) => b.free.cpus - a.free.cpus);
}

/** Assigns runs to agents round-robin. */
class Placer {
  launched = 0;
  readonly #decision: JobDecisionContext;
  readonly #queue: Set<AgentPool>;
  readonly #rules: OfferRules;
  /**
   * Caches why a run does not fit, keyed by its requirements, so that a backlog of similar runs scans the agents only
   * once.
   */
  readonly #rejections = new Map<string, string>();
  readonly #routedApps = new Map<string, readonly AppDefinition[]>();

  constructor(decision: JobDecisionContext, pools: readonly AgentPool[], rules: OfferRules) {
    this.#decision = decision;
    this.#queue = new Set(pools.filter(({ isFull }) => !isFull));
    this.#rules = rules;
  }

  place(run: ActiveRun): void {
    const { state, random } = this.#decision;
    const job = state.jobs.get(run.jobId)?.job;
    const template =
      run.trigger === "preDeploy" ? preDeployTemplate(state, run) : job && this.#templateOf(job, run);
    if (job === undefined || template === undefined) return;
    const requirements = requirementsOf(template);
    run.waitsFor = this.#rejections.get(requirements);
    if (run.waitsFor !== undefined) return;
    const placement = new Placement({ ...template, placed: [], agents: [] });
    const roles = new Set(template.acceptedResourceRoles ?? this.#rules.roles);
    const rejections = new Set<Misfit>();
    for (const pool of this.#candidates(run)) {
      const taken = placement.refusal(pool) ?? pool.free.take(template, roles, random);
      if (typeof taken !== "string") {
        this.#launch({ job, run, template }, pool, taken);
        return;
      }
      const isOutdated =
        taken === "UnfulfilledConstraint" && placement.against(pool).includes(needsCurrentAgent);
      rejections.add(isOutdated ? "OutdatedAgent" : taken);
    }
    if (rejections.size === 0) return;
    run.waitsFor = explain(template, rejections);
    this.#rejections.set(requirements, run.waitsFor);
  }

  #templateOf(job: Job, run: ActiveRun): AppDefinition {
    const template = templateOf(job, run);
    return this.#routedAppsOf(job).length === 0 ? template : onGroupNetwork(template, run);
  }

  #routedAppsOf(job: Job): readonly AppDefinition[] {
    const group = groupOfJob(job);
    const apps = this.#routedApps.get(group) ?? this.#rules.routedApps?.(group) ?? [];
    this.#routedApps.set(group, apps);
    return apps;
  }

  /** A retry prefers another agent, in case the host caused the failure. */
  #candidates({ attempts }: ActiveRun): Iterable<AgentPool> {
    const lastUse = (pool: AgentPool): number =>
      attempts.findLastIndex(({ agentId }) => agentId === pool.agentId);
    return attempts.length === 0 ? this.#queue : [...this.#queue].sort((a, b) => lastUse(a) - lastUse(b));
  }

  #launch(launch: Launch, pool: AgentPool, taken: TakenResources): void {
    const { job, run } = launch;
    const { state, effects, monotonic } = this.#decision;
    run.launches += 1;
    const attempt = {
      id: taskIdOf(job, run),
      status: "TASK_STAGING",
      agentId: pool.agentId,
      host: pool.host,
      frameworkId: state.frameworkId ?? "",
    };
    const release = state.preDeploys.get(run.preDeployKey ?? "");
    const task = withGroupNames(
      jobTaskOf(launch, attempt, taken),
      release ? [release] : this.#routedAppsOf(job),
    );
    pool.launch(task, JSON.stringify(task).length);
    run.task = attempt;
    run.askedAt = monotonic;
    run.deadlines.finishBy = deadlineIn(this.#decision, run.spec.timeoutSeconds);
    effects.storeRun(run);
    this.launched += 1;
    this.#queue.delete(pool);
    if (!pool.isFull) this.#queue.add(pool);
  }
}

const requirementsOf = ({
  cpus,
  mem,
  disk,
  constraints,
  container,
  secrets,
  acceptedResourceRoles,
}: AppSpec): string =>
  JSON.stringify([cpus, mem, disk, constraints, container, secrets, acceptedResourceRoles]);

function explain({ cpus, mem, disk }: AppSpec, rejections: ReadonlySet<Misfit>): string {
  const needs: Partial<Record<Misfit, string>> = {
    InsufficientCpus: `${cpus} free CPUs`,
    InsufficientMemory: `${mem} MiB of free memory`,
    InsufficientDisk: `${disk} MiB of free disk space`,
    NoDocker: "Docker",
    OutdatedAgent: "a version of provision that supports secrets and Docker volumes",
    UnfulfilledRole: "resources for Marathon's role",
  };
  const lacking = [...rejections].map(
    (each) => needs[each] ?? "attributes that match the placement constraints",
  );
  return `no agent has ${[...new Set(lacking)].sort().join(" and ")}`;
}
