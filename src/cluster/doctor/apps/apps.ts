/** Finds apps that are failing, unhealthy or cannot be placed, and the likely causes. */

import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { shellQuote } from "../../../base/text/shell-quote.ts";
import { formatDuration } from "../../../base/time/format-time.ts";
import { isBuiltImageFailure } from "../../../scheduler/marathon/model/built-images.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { sharingHint, stopFirstEdit } from "../../../scheduler/marathon/model/writer-conflicts.ts";
import { appText } from "../../../scheduler/marathon/monitoring/problems/app-text.ts";
import {
  failureKindOf,
  forceFlag,
  raiseMemoryFix,
  redeployFix,
  suggestFixForFailure,
} from "../../../scheduler/marathon/monitoring/problems/failure-fixes.ts";
import {
  crashLoopFailures,
  longDeploymentMs,
} from "../../../scheduler/marathon/monitoring/problems/thresholds.ts";
import { exitCodeIn } from "../../../scheduler/mesos/protocol/exit-messages.ts";
import { longestIntervalMs } from "../../probe/crash-loop.ts";
import type { AppView } from "../../probe/daemons/marathon-view.ts";
import type { MesosLeaderView } from "../../probe/daemons/mesos-view.ts";
import { appsOf, type CheckContext, detailedHosts, lostAgentCauses, workloadsOf } from "../check-context.ts";
import type { Finding } from "../finding.ts";
import { hostsPlaceholder } from "../finding.ts";
import { quoteUntrustedName } from "../untrusted-values.ts";
import { exitedFinding } from "./exited-apps.ts";
import {
  hasUnexplainedFailure,
  networkCauses,
  networkCausesOfCrash,
  unwritableVolumeCauses,
} from "./failure-causes.ts";
import { secretCauses } from "./secrets.ts";
import { inventoryName } from "./volumes.ts";

/** How long an app may take to start before it counts as waiting. */
const startMs = 30_000;
/** How long fetching an app's image and files may take. */
const longStartMs = 5 * 60_000;
/** Only exits this recent count toward a crash loop. */
const recentMs = 10 * 60_000;
const minStableMs = 60_000;
/** Events within this interval are assumed to have one cause. */
const sameCauseMs = 10_000;

export function appFindings(context: CheckContext): readonly Finding[] {
  const led = context.report.hosts.flatMap(({ mesos }) => mesos?.led ?? []);
  const returns = led.flatMap(({ agents }) => agents.map(({ registeredAt }) => registeredAt));
  // Ignore task exits reported when an agent registers: after a reboot, an agent reports all its former tasks as
  // failed.
  const ended = led
    .flatMap((each) => each.ended)
    .filter(({ at }) => !returns.some((back) => Math.abs(at - back) < sameCauseMs))
    .filter((end) => !precedesDockerStart(end, context));
  const isRecent = ({ at }: { readonly at: number }): boolean => context.report.at - at < recentMs;
  const findings = context.report.hosts.flatMap(({ marathon }) => [
    ...(marathon?.led?.unreadable ?? []).map((id) => unreadable(id, context)),
    ...(marathon?.led?.apps ?? []).flatMap((app) => {
      // Count only exits since the app last changed. Earlier ones belong to another app version, or to an earlier app
      // with the same id.
      const ends = ended.filter(
        (each) =>
          each.app === app.id && isRecent(each) && each.at >= (app.changedAt ?? 0) && !isFinalExit(each, app),
      );
      const finding = findingOf(
        app,
        ends.map(({ at }) => at),
        context,
      );
      if (finding?.kind !== "app-failing") return [finding ?? [], oomKills(app, context) ?? []].flat();
      const host = soleHostOf(app, ends, context);
      // If the same app version works on other agents, suspect this agent's container network.
      const isSuspect = host !== undefined && app.usesHostNetwork !== true && hasUnexplainedFailure(app);
      const network = isSuspect
        ? ["containers-cut", "containers-blocked"].map((kind) => ({ kind, host }))
        : [];
      return blamingHost({ ...finding, after: [...(finding.after ?? []), ...network] }, host, context);
    }),
    ...(marathon?.led?.apps ?? []).flatMap((app) => volumeOverlap(app, context) ?? []),
    ...(marathon?.led?.apps ?? []).flatMap((app) => staleSecrets(app, context) ?? []),
  ]);
  return [...noexecFindings(findings, context), ...findings];
}

/** An exit that `restartPolicy` does not replace is no part of a crash loop. */
const isFinalExit = ({ at }: TaskExit, { exits = [] }: AppView): boolean =>
  exits.some((exit) => Math.abs(exit.at - at) < sameCauseMs);

const oomShownMs = 60 * 60_000;

function oomKills(app: AppView, context: CheckContext): Finding | undefined {
  const lastAt = Math.max(...app.instances.flatMap(({ oomKilledAt }) => oomKilledAt ?? []));
  if (context.report.at - lastAt >= oomShownMs) return undefined;
  return {
    kind: "app-out-of-memory",
    weight: "risk",
    subject: app.id,
    what: `app ${app.id} ${app.memLimitMb === undefined ? "reached its memory limit" : "or its host ran out of memory"}, and the OOM killer killed one of its processes`,
    since: lastAt,
    why: "the instance keeps running, but the killed process lost its work; this finding clears an hour after the last kill",
    fix: raiseMemoryFix(app, context),
  };
}

function volumeOverlap(app: AppView, { type }: CheckContext): Finding | undefined {
  const { id, wanted, overlappingVolumes, overlappingDatabase: database } = app;
  if (overlappingVolumes === undefined) return undefined;
  const isCompose = app.composeService !== undefined;
  const volumes = `${database === undefined ? "" : `the ${database} data in `}${joinTruncated(overlappingVolumes)}`;
  const hint = sharingHint(isCompose);
  const common = { kind: "app-volume-overlap", weight: "risk", subject: id } as const;
  if (wanted > 1)
    return {
      ...common,
      what: `app ${id} has ${wanted} instances on one host, and all write to ${volumes}`,
      why: "concurrent writers can corrupt data",
      fix: `${type(`app scale ${quoteUntrustedName(id)} 1${forceFlag(app)}`)}  # ${isCompose ? "and keep deploy.replicas at 1; " : ""}${hint}`,
    };
  return {
    ...common,
    what: `app ${id} has an upgrade strategy that lets two instances write to ${volumes}`,
    why: "a restart or update starts the new instance before the old one exits, which can corrupt data",
    fix: `${type("app deploy FILE")}  # first ${stopFirstEdit(isCompose)}; ${hint}`,
  };
}

function staleSecrets(app: AppView, context: CheckContext): Finding | undefined {
  const stale = (workloadsOf(context).secrets?.secrets ?? []).filter(({ staleApps }) =>
    staleApps.includes(app.id),
  );
  if (stale.length === 0 || app.deployingSince !== undefined) return undefined;
  return {
    kind: "secret-stale",
    weight: "drift",
    subject: app.id,
    what: `app ${app.id} has not been restarted since ${stale.length === 1 ? "secret" : "secrets"} ${joinTruncated(stale.map(({ name }) => name))} changed`,
    why: "running instances keep the old value",
    fix: restartCommand(app, context),
    // A restart would fail while another of its secrets is unavailable.
    after: secretCauses(app.id, context),
  };
}

/**
 * The findings that can keep an app with a persistent volume from running. Its instance can run only on that volume's
 * agent.
 */
const volumeCauses = (subject: string, context: CheckContext): NonNullable<Finding["after"]> =>
  (workloadsOf(context).volumes ?? [])
    .filter(({ appId, apps = [appId], state }) => apps.includes(subject) && state !== "orphaned")
    .flatMap(({ appId, host }) => [
      { kind: "volume-missing", subject: appId },
      { kind: "volume-unavailable", subject: appId },
      { kind: "agent-drained", host: inventoryName(host, context) ?? host },
    ]);

/**
 * Whether the app's deployment is waiting for a pre-deploy command. Such a command has its own timeout, and delays
 * every app in the deployment.
 */
const awaitsPreDeploy = ({ deployingSince }: AppView, context: CheckContext): boolean =>
  (workloadsOf(context).jobs ?? []).some(
    ({ preDeployOf, activeRuns }) =>
      preDeployOf !== undefined &&
      activeRuns.length > 0 &&
      appsOf(context).some((app) => app.id === preDeployOf && app.deployingSince === deployingSince),
  );

/** Whether the app's deployment is waiting for a run to completion, which may take long. */
const awaitsRun = ({ deployingSince }: AppView, context: CheckContext): boolean =>
  appsOf(context).some(
    (app) => app.runsToCompletion && app.running > 0 && app.deployingSince === deployingSince,
  );

/**
 * Returns the command that restarts the app. If a rolling restart would put two writers on one volume, it stops and
 * starts the app instead.
 */
function restartCommand(app: AppView, { type }: CheckContext): string {
  const id = quoteUntrustedName(app.id);
  if (app.overlappingVolumes === undefined) return type(`app restart ${id}${forceFlag(app)}`);
  // Marathon would refuse to start a database with several instances again.
  const start =
    app.overlappingDatabase !== undefined && app.wanted > 1 ? `app scale ${id} 1` : `app start ${id}`;
  return `${type(`app stop ${id}${forceFlag(app)}`)} && ${type(start)}`;
}

/**
 * A task exit this close to Docker's start time is blamed on the Docker restart. Docker gives its containers ten
 * seconds to stop, and needs more time to start again.
 */
const dockerRestartMs = 30_000;
type TaskExit = Omit<MesosLeaderView["ended"][number], "app">;

const dockerStartsOn = (host: string | undefined, { report }: CheckContext): readonly number[] =>
  report.hosts
    .filter((each) => each.host === host)
    .flatMap(({ services }) => services)
    .flatMap(({ service, startedAt }) => (service === "docker" ? (startedAt ?? []) : []));

const coincidesWithDockerRestart = ({ at, host }: TaskExit, context: CheckContext): boolean =>
  dockerStartsOn(host, context).some((startedAt) => Math.abs(at - startedAt) < dockerRestartMs);

/**
 * Whether a task exited before or during Docker's latest start on its host. Such an exit may come from an earlier
 * Docker restart, a drain or a power loss, because only the latest start is known.
 */
const precedesDockerStart = ({ at, host }: TaskExit, context: CheckContext): boolean =>
  dockerStartsOn(host, context).some((startedAt) => at - startedAt < dockerRestartMs);

/** Returns the only agent on which the app fails, provided that its current version has run on others for a while. */
function soleHostOf(
  app: AppView,
  ends: MesosLeaderView["ended"],
  { report }: CheckContext,
): string | undefined {
  // Do not blame the agent for memory or image pull failures. The app may work on other agents only because they have
  // less load or a cached image.
  const kind = failureKindOf(app);
  if (kind === "memory" || kind === "pull-denied" || kind === "pull-missing") return undefined;
  const host = report.slaves.find((slave) => ends.every((end) => end.host === slave));
  const runsElsewhere = app.instances.some(
    ({ host: other, state, stagedAt = 0 }) =>
      other !== host &&
      state === "TASK_RUNNING" &&
      stagedAt >= (app.changedAt ?? 0) &&
      report.at - stagedAt > sameCauseMs,
  );
  return ends.length >= crashLoopFailures && runsElsewhere ? host : undefined;
}

/**
 * Adds a finding that blames the agent `host` for the app's failure, since a rollback would not help. This is a guess,
 * so known faults of that host take precedence.
 */
function blamingHost(ofApp: Finding, host: string | undefined, context: CheckContext): readonly Finding[] {
  if (host === undefined) return [ofApp];
  const { after = [], since } = ofApp;
  const ofHost: Finding = {
    kind: "slave-failing",
    weight: "failure",
    host,
    what: `tasks fail only on ${hostsPlaceholder}; the same apps run on other agents`,
    since,
    why: "the agent still receives tasks, which stalls deployments",
    fix: `${context.type(`stop mesos-slave -l ${hostsPlaceholder}`)}  # moves its tasks to other agents; fix the cause of the failures, then start it again`,
    after: [...after, ...lostAgentCauses(context).filter((cause) => cause.host === host)],
  };
  return [ofHost, { ...ofApp, after: [...after, { kind: ofHost.kind, host }] }];
}

/**
 * Reports noexec sandboxes only if an app fails because of them. Many sites harden /var this way, and most apps are
 * unaffected.
 */
const noexecFindings = (ofApps: readonly Finding[], context: CheckContext): readonly Finding[] =>
  detailedHosts(context).flatMap(({ host, details: { noexecSandboxes: mount } }) => {
    const kind = "sandbox-noexec";
    const isBlamed = ofApps.some(({ after }) =>
      after?.some((cause) => cause.kind === kind && cause.host === host),
    );
    if (mount === undefined || !isBlamed) return [];
    return {
      kind,
      weight: "failure",
      host,
      what: `tasks on ${hostsPlaceholder} cannot execute files in their sandboxes: ${mount} is mounted noexec (see /etc/fstab)`,
      why: "apps that download their executable cannot start on this agent",
      fix: context.type(`exec ${hostsPlaceholder}`, `-b -- mount -o remount,exec ${shellQuote(mount)}`),
    };
  });

/** A shell's exit code when it is not permitted to execute a program. */
const notExecuted = 126;

const unreadable = (id: string, { type }: CheckContext): Finding => ({
  kind: "app-unreadable",
  weight: "failure",
  subject: id,
  what: `app ${id} cannot be read from ZooKeeper`,
  why: "Marathon does not manage its instances: none is stopped or replaced",
  fix: `${type("logs marathon", "--grep 'passed over'")}  # shows the ZooKeeper node and the error; then deploy the app again`,
});

/** Counts exits, treating simultaneous ones, as in a Docker restart, as one. */
function countDistinctExits(ends: readonly number[]): number {
  const firsts: number[] = [];
  for (const at of ends.toSorted((a, b) => a - b))
    if (at - (firsts.at(-1) ?? Number.NEGATIVE_INFINITY) >= sameCauseMs) firsts.push(at);
  return firsts.length;
}

/**
 * Whether all instances have run for twice the longest interval between the app's exits. Services use the same rule for
 * recovery.
 */
function hasRecovered(
  { instances, running, wanted, lostHostnames, lastFailure }: AppView,
  ends: readonly number[],
  now: number,
): boolean {
  if (running < wanted && lostHostnames === undefined) return false;
  // The program never crashed, and a running instance shows that the image is back.
  if (running >= wanted && isBuiltImageFailure(lastFailure)) return true;
  const calmSince = Math.max(...ends, ...instances.map(({ stagedAt = now }) => stagedAt));
  return now - calmSince > Math.max(minStableMs, 2 * longestIntervalMs(ends.toSorted((a, b) => a - b)));
}

/** Returns the first finding that applies. Failures come first, because they explain why an app waits. */
function findingOf(app: AppView, ends: readonly number[], context: CheckContext): Finding | undefined {
  const { report, type } = context;
  const { id, wanted, running, unhealthy, lastFailure, waiting, deployingSince } = app;
  const exited = exitedFinding(app, context);
  if (exited !== undefined || (wanted === 0 && deployingSince === undefined)) return exited;
  const age = (at: number | undefined): number => (at === undefined ? 0 : report.at - at);
  const common = {
    subject: id,
    why: appText.availability(Math.max(0, running - unhealthy), wanted),
    after: [
      { kind: "no-leader", subject: "mesos-master" },
      ...secretCauses(id, context),
      ...volumeCauses(id, context),
    ],
  };
  const causesWithLostAgents = [...common.after, ...lostAgentCauses(context)];
  const isFailing =
    lastFailure !== undefined &&
    age(lastFailure.at) < recentMs &&
    running < wanted &&
    !coincidesWithDockerRestart(lastFailure, context);
  const logs = type(`logs ${quoteUntrustedName(id)}`);
  const failureText = lastFailure === undefined ? "" : `: ${lastFailure.message || lastFailure.state}`;
  const isFlapping = countDistinctExits(ends) >= crashLoopFailures && !hasRecovered(app, ends, report.at);
  if (isFlapping || (isFailing && (waiting?.delayedMs ?? 0) > 0))
    return {
      ...common,
      after: [
        ...common.after,
        ...["service-hung", "service-down", "service-crashing", "data-removed", "package-damaged"].map(
          (kind) => ({
            kind,
            host: lastFailure?.host,
            subject: "docker",
          }),
        ),
        ...networkCausesOfCrash(app, context),
        ...(lastFailure !== undefined && hasUnexplainedFailure(app)
          ? unwritableVolumeCauses(app, lastFailure.host, context)
          : []),
        ...(exitCodeIn(failureText) === notExecuted
          ? [{ kind: "sandbox-noexec", host: lastFailure?.host }]
          : []),
      ],
      kind: "app-failing",
      weight: "failure",
      since: Math.min(...ends, ...(isFailing ? [lastFailure.at] : [])),
      what: `${appText.crashLoop(id)}${ends.length < 2 ? "" : ` (${ends.length} exits in ${formatDuration(recentMs)})`}${failureText}`,
      fix: suggestFixForFailure(app, context) ?? rollbackFixOr(app, context, appText.readLogs(id, context)),
    };
  const complaint = app.instances.find((each) => each.complaint !== undefined)?.complaint;
  if (unhealthy > 0)
    return {
      ...common,
      after: [
        ...common.after,
        ...app.instances
          .filter((each) => each.complaint !== undefined)
          .flatMap(({ host, complaint: symptom }) => [
            ...networkCauses(app, { host, symptom }, context),
            ...unwritableVolumeCauses(app, host, context),
            { kind: "task-paused", host },
          ]),
      ],
      kind: "app-unhealthy",
      weight: "failure",
      what: `${appText.unhealthy(id)}${complaint === undefined ? "" : `: ${complaint}`}`,
      fix: rollbackFixOr(app, context, `${restartCommand(app, context)}  # check its logs with ${logs}`),
    };
  if (waiting !== undefined && age(waiting.since) > startMs && running < wanted)
    return {
      ...common,
      after: causesWithLostAgents,
      kind: "app-waiting",
      weight: "failure",
      since: waiting.since,
      what: `${appText.waiting(id)}: ${whyNoOffer(waiting)}`,
      fix: shortageFix(app, waiting, context),
    };
  const stuck = app.instances.filter(
    ({ state, stagedAt }) => /STAGING|STARTING/.test(state) && age(stagedAt) > longStartMs,
  );
  if (stuck.length > 0)
    return {
      ...common,
      after: causesWithLostAgents,
      kind: "app-starting",
      weight: running < wanted ? "failure" : "risk",
      since: Math.min(...stuck.map(({ stagedAt = report.at }) => stagedAt)),
      what: `app ${id} is stuck starting on ${joinTruncated([...new Set(stuck.map(({ host }) => host))])}: its image or files are still downloading`,
      fix: rollbackFixOr(app, context, `${restartCommand(app, context)}  # check its logs with ${logs}`),
    };
  if (
    age(app.promotedAt ?? deployingSince) > longDeploymentMs &&
    app.isHeld !== true &&
    !awaitsPreDeploy(app, context) &&
    !awaitsRun(app, context)
  )
    return {
      ...common,
      kind: "app-deploying",
      weight: "risk",
      since: deployingSince,
      what: `the deployment of app ${id} is stuck`,
      fix: `${logs}  # shows the new instances' logs; DELETE /v2/deployments/ID rolls the deployment back`,
    };
  return undefined;
}

const dayMs = 86_400_000;

/**
 * Suggests a rollback if the app changed within the last day, and returns `otherwise` if not. An app that has been
 * unchanged for longer probably fails for another reason.
 */
function rollbackFixOr(app: AppView, context: CheckContext, otherwise: string): string {
  const { report, type } = context;
  const { id, running, unhealthy, changedAt = 0, hasEarlier } = app;
  if (hasEarlier === undefined || report.at - changedAt > dayMs) return otherwise;
  if (!hasEarlier && running > unhealthy) return otherwise;
  const logs = type(`logs ${quoteUntrustedName(id)}`);
  if (hasEarlier && app.composeService !== undefined)
    return `${type(`app rollback ${quoteUntrustedName(parentOf(id))}${forceFlag(app)}`)}  # undoes the project's last release; check the service's logs with ${logs}`;
  return hasEarlier
    ? `${type(`app rollback ${quoteUntrustedName(id)}${forceFlag(app)}`)}  # restores the previous configuration; check its logs with ${logs}`
    : `${logs}  # shows the error; then correct the app and run ${type(`app deploy FILE${forceFlag(app)}`)}`;
}

/** Descriptions of Marathon's reasons for declining an offer. */
const declineReasonTexts: Readonly<Record<string, string>> = {
  InsufficientCpus: "insufficient CPU",
  InsufficientMemory: "insufficient memory",
  InsufficientDisk: "insufficient disk space",
  InsufficientGpus: "insufficient GPUs",
  InsufficientPorts: "none of the required ports free",
  UnfulfilledConstraint: "been excluded by constraints",
  NoDocker: "no Docker support",
  UnfulfilledRole: "resources reserved for another role",
  NoCorrespondingReservationFound: "no reservation",
};

const composePlacementEdits: Readonly<Record<string, string>> = {
  InsufficientCpus: "lower deploy.resources.reservations.cpus",
  InsufficientMemory: "lower deploy.resources.reservations.memory",
  InsufficientPorts: "publish other UDP ports",
  UnfulfilledConstraint: "change x-provision.constraints or deploy.placement.max_replicas_per_node",
};

const placementEdits: Readonly<Record<string, string>> = {
  InsufficientCpus: "lower cpus",
  InsufficientMemory: "lower mem",
  InsufficientDisk: "lower disk",
  InsufficientGpus: "lower gpus",
  InsufficientPorts: "choose other host ports",
  UnfulfilledConstraint: "change the constraints",
  UnfulfilledRole: "change acceptedResourceRoles",
};

function placementEdit({ composeService }: AppView, { rejections }: NonNullable<AppView["waiting"]>): string {
  const [known, file] =
    composeService === undefined ? [placementEdits, "app"] : [composePlacementEdits, "Compose"];
  const edits = rejections.flatMap(({ reason }) => known[reason] ?? []);
  const capacity = rejections.some(({ reason }) => reason === "NoDocker")
    ? "add docker to mesos_slave_containerizers in the inventory"
    : "add a suitable agent to the inventory";
  return `${edits.join(" or ") || "relax the requirements"} in the ${file} file; or ${capacity} and run provision`;
}

function shortageFix(app: AppView, waiting: NonNullable<AppView["waiting"]>, context: CheckContext): string {
  const { id, running, autoscaleMin, composeService } = app;
  if (running === 0) return redeployFix(app, context, placementEdit(app, waiting));
  if (autoscaleMin === undefined)
    return `${context.type(`app scale ${quoteUntrustedName(id)} ${running}${forceFlag(app)}`)}  # ${alternativeFixes(app, waiting)}`;
  // The autoscaler would undo `app scale`.
  const keys = `${composeService === undefined ? "" : "x-provision."}autoscale.max${autoscaleMin > running ? " and min" : ""}`;
  return redeployFix(app, context, `lower ${keys} to ${running}; or add an agent that can run the app`);
}

function alternativeFixes(
  { composeService }: AppView,
  { rejections }: NonNullable<AppView["waiting"]>,
): string {
  if (rejections.length > 0 && rejections.every(({ reason }) => reason === "UnfulfilledConstraint"))
    return `scales to what the constraints allow; or ${(composeService === undefined ? placementEdits : composePlacementEdits)["UnfulfilledConstraint"]}, or set matching mesos_slave_attributes in the inventory`;
  const moreCapacity = rejections.some(({ reason }) => reason === "NoDocker")
    ? "add docker to mesos_slave_containerizers in the inventory"
    : "add an agent to the inventory";
  return `scales to the available capacity; or ${moreCapacity} and run provision`;
}

/**
 * Explains why no offer fits the app. Prefers Marathon's own `reasons`, because `rejections` covers only the latest
 * offers, which may come from one agent of many.
 */
function whyNoOffer({ reasons = [], rejections }: NonNullable<AppView["waiting"]>): string {
  if (reasons.length > 0) return reasons.join("; ");
  if (rejections.length === 0) return "no agent is offering resources";
  return rejections
    .toSorted((a, b) => b.agents - a.agents)
    .map(
      ({ reason, agents }) =>
        `${agents} ${agents === 1 ? "agent has" : "agents have"} ${declineReasonTexts[reason] ?? reason}`,
    )
    .join(", ");
}
