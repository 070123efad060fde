/**
 * Marathon's core. Takes an event and returns the next state, the writes to store, the Mesos calls and the events to
 * publish. Pure: time and randomness are arguments. The daemon stores the writes before it sends the calls.
 */

import type { Offer } from "../../mesos/protocol/offer.ts";
import type { SchedulerEvent } from "../../mesos/protocol/scheduler-event.ts";
import type { TaskStatus } from "../../mesos/protocol/task.ts";
import { ApiError } from "../model/api-error.ts";
import type { Load } from "../model/autoscale.ts";
import { appOfInstance } from "../model/instance.ts";
import { handleLoad } from "./autoscale/handle-load.ts";
import { handleCommand } from "./changes/handle-command.ts";
import { type Command, type CommandResult, groupChangedBy } from "./command.ts";
import { checkDeployOrder } from "./deployments/deploy-order.ts";
import { advanceDeployment, pauseDeployments, resumeDeployments } from "./deployments/deployments.ts";
import { failDeploymentIfNeeded, recordStderrTail } from "./deployments/fail-deployment.ts";
import { handlePreDeployResult, type PreDeployResult } from "./deployments/pre-deploy.ts";
import { type DecisionContext, Draft, type MarathonEvent, type MesosCall, type StateWrite } from "./draft.ts";
import { handleTick, reconcileAgent, reconcileAll } from "./handle-tick.ts";
import {
  type HealthResult,
  handleHealth,
  handleReadiness,
  type ReadinessResult,
} from "./instances/handle-checks.ts";
import { handleStatus } from "./instances/handle-status.ts";
import { killInstance, postponeKillsForProxies, resumeDraining } from "./instances/kill.ts";
import { reconcileApp } from "./instances/reconcile-app.ts";
import { handleSilence } from "./instances/silent-agents.ts";
import { deploymentOf } from "./instances/target.ts";
import { isolateAppErrors, recordAppError } from "./isolate-app-errors.ts";
import { adjustDemand } from "./placement/demand.ts";
import { handleOffers, maxLaunchesPerDecision, rememberAgents } from "./placement/match-offers.ts";
import { recordHostPaths } from "./projects/host-path-agents.ts";
import { completeReleases } from "./projects/releases.ts";
import { handleAgentList } from "./rebalance/rebalance.ts";
import type { ListedAgent } from "./rebalance/rebalance-state.ts";
import type { MarathonState } from "./state.ts";
import { recordProxyProgress } from "./traffic/await-proxies.ts";
import { awaitOpenRequests } from "./traffic/open-requests.ts";
import { updateReachability } from "./traffic/reachability.ts";
import type { ReportSummary } from "./traffic/traffic.ts";

export type CoreEvent =
  | { readonly type: "command"; readonly command: Command }
  | { readonly type: "subscribed"; readonly frameworkId: string; readonly master: string }
  | { readonly type: "disconnected" }
  /** Mesos has removed the framework. Its ID is invalid and all its tasks are gone. */
  | { readonly type: "frameworkRemoved" }
  | OffersEvent
  | PreDeployResult
  | { readonly type: "status"; readonly status: TaskStatus }
  | { readonly type: "agentLost"; readonly agentId: string }
  | { readonly type: "agentList"; readonly agents: readonly ListedAgent[] }
  | { readonly type: "health"; readonly result: HealthResult }
  | { readonly type: "readiness"; readonly result: ReadinessResult }
  /** An internal error that occurred outside the core while working on the app. */
  | { readonly type: "fault"; readonly appId: string; readonly error: unknown }
  /** The last stderr lines of the instance that made a deployment fail. */
  | { readonly type: "lastWords"; readonly deploymentId: string; readonly stderr: string }
  | (BridgeProgress & {
      readonly type: "tick";
      readonly quotas?: MarathonState["quotas"];
      readonly silence?: MarathonState["silence"];
    })
  /** An instance of the app has reached its minimum uptime between two ticks. */
  | { readonly type: "uptime"; readonly appId: string }
  /** The measured load of each autoscaled app. */
  | { readonly type: "load"; readonly loads: ReadonlyMap<string, Load> }
  /** A bridge has reported between two ticks. */
  | (BridgeProgress & { readonly type: "bridges" })
  /** The daemon is shutting down and stops its tasks. The apps stay defined, and start again on the next run. */
  | { readonly type: "drain" };

interface BridgeProgress {
  /** The monotonic time up to which all bridges have applied every change. */
  readonly servedUntil?: number;
  readonly reports?: ReportSummary;
}

/** A large set of offers is split into several events, so that other work can run between the decisions. */
interface OffersEvent {
  readonly type: "offers";
  readonly offers: readonly Offer[];
  /** The remaining offers, sent with the first part so that apps can spread over all agents. */
  readonly further?: readonly Offer[];
  readonly isFurther?: true;
}

export type CommandReply =
  | { readonly ok: true; readonly result: CommandResult }
  /** An ApiError is a client error, and anything else is an internal one. Either way, nothing was changed. */
  | { readonly ok: false; readonly error: unknown };

export interface Decision {
  readonly state: MarathonState;
  readonly writes: readonly StateWrite[];
  readonly calls: readonly MesosCall[];
  readonly events: readonly MarathonEvent[];
  /** Log lines for internal errors that affected only single apps. */
  readonly faults: readonly string[];
  /** The reply for the caller. Set only if the event was a command. */
  readonly reply?: CommandReply;
}

export function decide(state: MarathonState, event: CoreEvent, context: DecisionContext): Decision {
  if (event.type !== "command") return decideTogether(state, [event], context);
  const draft = new Draft(state, context);
  try {
    const result = { ...handleCommand(draft, event.command), warnings: draft.warnings };
    checkDeployOrder(draft, state, event.command);
    return { ...finish(draft), reply: { ok: true, result } };
  } catch (error) {
    return {
      ...rejectionDecision(state, error),
      events: groupChangeFailedEvents(event.command, error, context),
    };
  }
}

/** Returns the `group_change_failed` event for a rejected command, for clients that wait for the group to change. */
function groupChangeFailedEvents(
  command: Command,
  error: unknown,
  { date }: DecisionContext,
): readonly MarathonEvent[] {
  const groupId = groupChangedBy(command);
  if (groupId === undefined || !(error instanceof ApiError)) return [];
  const timestamp = new Date(date).toISOString();
  const reason = error.message;
  return [{ eventType: "group_change_failed", groupId, version: timestamp, reason, timestamp }];
}

/** Returns a decision that rejects a command and changes nothing. */
export const rejectionDecision = (state: MarathonState, error: unknown): Decision => ({
  state,
  writes: [],
  calls: [],
  events: [],
  faults: [],
  reply: { ok: false, error },
});

export type NonCommandEvent = Exclude<CoreEvent, { readonly type: "command" }>;

/** Decides several non-command events in one draft. Equivalent to deciding them in sequence, but much cheaper. */
export function decideTogether(
  state: MarathonState,
  events: readonly NonCommandEvent[],
  context: DecisionContext,
): Decision {
  const draft = new Draft(state, context);
  for (const event of events) {
    // The launch queue must be current before offers are matched.
    if (event.type === "offers") settle(draft);
    handle(draft, event);
  }
  return finish(draft);
}

function finish(draft: Draft): Decision {
  settle(draft);
  completeReleases(draft);
  adjustDemand(draft);
  const { state, writes, calls, events, faults } = draft;
  return { state, writes, calls, events, faults };
}

function handle(draft: Draft, event: NonCommandEvent): void {
  switch (event.type) {
    case "subscribed":
      handleSubscribed(draft, event.frameworkId, event.master);
      return;
    case "disconnected":
      draft.patch({ link: { ...draft.state.link, connected: false } });
      pauseDeployments(draft);
      draft.tell("scheduler_disconnected_event");
      return;
    case "frameworkRemoved":
      forgetFramework(draft);
      return;
    case "offers":
      if (event.further !== undefined) rememberAgents(draft, event.further);
      handleOffers(draft, event.offers);
      return;
    case "status":
      isolateAppErrors(draft, appOfInstance(event.status.task_id.value), () =>
        handleStatus(draft, event.status),
      );
      return;
    case "agentLost":
      draft.set("agents", event.agentId, undefined);
      reconcileAgent(draft, event.agentId);
      return;
    case "agentList":
      settle(draft);
      handleAgentList(draft, event.agents);
      return;
    case "health":
      isolateAppErrors(draft, event.result.appId, () => handleHealth(draft, event.result));
      return;
    case "readiness":
      isolateAppErrors(draft, event.result.appId, () => handleReadiness(draft, event.result));
      return;
    case "fault":
      recordAppError(draft, event.appId, event.error);
      return;
    case "preDeployResult":
      handlePreDeployResult(draft, event);
      return;
    case "lastWords":
      recordStderrTail(draft, event.deploymentId, event.stderr);
      return;
    case "uptime":
      if (draft.state.deploying.has(event.appId)) draft.dirty.add(event.appId);
      return;
    case "load":
      handleLoad(draft, event.loads);
      return;
    case "bridges":
      handleBridgeProgress(draft, event);
      return;
    case "tick":
      handleBridgeProgress(draft, event);
      handleSilence(draft, event.silence);
      if (event.quotas !== draft.state.quotas) draft.patch({ quotas: event.quotas });
      handleTick(draft);
      return;
    case "drain":
      drain(draft);
      return;
  }
}

function handleBridgeProgress(draft: Draft, { servedUntil, reports }: BridgeProgress): void {
  recordProxyProgress(draft, servedUntil);
  postponeKillsForProxies(draft);
  if (reports !== undefined) draft.patch({ traffic: reports.traffic });
  awaitOpenRequests(draft);
  updateReachability(draft, reports);
}

function handleSubscribed(draft: Draft, frameworkId: string, master: string): void {
  const isNew = draft.state.frameworkId === undefined;
  draft.patch({ frameworkId });
  // Write the ID even if it is unchanged, because its node may be corrupt.
  draft.writes.push({ kind: "framework", id: frameworkId });
  draft.patch({
    link: {
      ...draft.state.link,
      connected: true,
      suppressed: false,
      revivedAt: 0,
      reconciledAt: draft.monotonic,
    },
  });
  resumeDeployments(draft);
  draft.tell(isNew ? "scheduler_registered_event" : "scheduler_reregistered_event", { frameworkId, master });
  resumeDraining(draft);
  reconcileAll(draft);
  for (const appId of draft.state.apps.keys()) draft.dirty.add(appId);
  for (const appId of draft.state.instances.keys()) draft.dirty.add(appId);
  for (const appId of draft.state.reservations.keys()) draft.dirty.add(appId);
}

/**
 * After a teardown or an outage longer than `failover_timeout`, drops the framework ID and all instances. Marathon then
 * registers again and restarts the apps.
 */
function forgetFramework(draft: Draft): void {
  const { frameworkId: _gone, ...state } = draft.state;
  draft.replace(state);
  draft.writes.push({ kind: "framework", id: undefined });
  for (const instances of draft.state.instances.values()) {
    for (const instance of instances.values()) draft.removeInstance(instance);
  }
}

function drain(draft: Draft): void {
  draft.patch({ link: { ...draft.state.link, draining: true } });
  for (const [appId, instances] of draft.state.instances) {
    isolateAppErrors(draft, appId, () => {
      for (const instance of instances.values()) killInstance(draft, instance);
    });
  }
}

/**
 * The most passes of reconciling apps and advancing deployments for one event. A deployment step usually takes one
 * pass.
 */
const maxRounds = 1_000;

/** Reconciles every dirty app and advances deployments, until nothing more changes. */
function settle(draft: Draft): void {
  for (let round = 0; draft.dirty.size > 0 && round < maxRounds; round += 1) {
    const apps = [...draft.dirty];
    draft.dirty.clear();
    for (const appId of apps)
      isolateAppErrors(draft, appId, () => {
        recordHostPaths(draft, appId);
        reconcileApp(draft, appId);
      });
    const touched = new Map(
      [...apps, ...draft.dirty].map((appId) => [deploymentOf(draft.state, appId)?.id, appId]),
    );
    for (const [id, appId] of touched)
      if (id !== undefined)
        isolateAppErrors(draft, appId, () => {
          advanceDeployment(draft, id);
          failDeploymentIfNeeded(draft, id);
        });
  }
}

/** Converts a master's event into core events. Empty for heartbeats and other irrelevant events. */
export function coreEventsOf(event: SchedulerEvent, knownAgents = 0): readonly CoreEvent[] {
  switch (event.type) {
    case "OFFERS":
      return splitOffers(event.offers.offers, offersPerDecision(knownAgents));
    case "UPDATE":
      return [{ type: "status", status: event.update.status }];
    case "FAILURE": {
      const { agent_id, executor_id } = event.failure;
      return agent_id === undefined || executor_id !== undefined
        ? []
        : [{ type: "agentLost", agentId: agent_id.value }];
    }
    default:
      return [];
  }
}

/**
 * Returns how many offers to handle in one decision. Every decision reads all agents and instances, so a large cluster
 * uses fewer, larger decisions.
 */
const offersPerDecision = (agents: number): number =>
  Math.min(maxLaunchesPerDecision, Math.max(100, Math.floor(agents / 10)));

function splitOffers(all: readonly Offer[], maxOffersPerEvent: number): readonly OffersEvent[] {
  if (all.length <= maxOffersPerEvent) return [{ type: "offers", offers: all }];
  const parts: OffersEvent[] = [
    { type: "offers", offers: all.slice(0, maxOffersPerEvent), further: all.slice(maxOffersPerEvent) },
  ];
  for (let at = maxOffersPerEvent; at < all.length; at += maxOffersPerEvent)
    parts.push({ type: "offers", offers: all.slice(at, at + maxOffersPerEvent), isFurther: true });
  return parts;
}
