/** Lists the host faults that can explain an app's failure, so that unrelated ones are not named as its cause. */
import { failureKindOf } from "../../../scheduler/marathon/monitoring/problems/failure-fixes.ts";
import { exitCodeIn } from "../../../scheduler/mesos/protocol/exit-messages.ts";
import type { AppView } from "../../probe/daemons/marathon-view.ts";
import { type CheckContext, detailedHosts } from "../check-context.ts";
import type { Cause } from "../finding.ts";
import { severityOfUsage } from "../hosts/disk-cleanup.ts";
import { inventoryName } from "./volumes.ts";

/** A shell's exit codes when it cannot execute (126) or find (127) the program. */
const commandErrors: ReadonlySet<number | undefined> = new Set([126, 127]);

/** Whether the program ran and failed for a reason that only its log shows. */
export const hasUnexplainedFailure = (app: AppView): boolean =>
  failureKindOf(app) === undefined && !commandErrors.has(exitCodeIn(app.lastFailure?.message ?? ""));

const detailsOn = (host: string, context: CheckContext) =>
  detailedHosts(context).find((each) => each.host === host)?.details;

/** The network faults of `host` that can explain a failed connection to the app. `symptom` is the error, if known. */
export function networkCauses(
  app: AppView,
  { host, symptom = "" }: { readonly host: string; readonly symptom?: string | undefined },
  context: CheckContext,
): readonly Cause[] {
  // An HTTP status proves that the request arrived.
  if (/\b(?:HTTP|status|code) [1-5]\d\d\b/.test(symptom)) return [];
  const unreached = { kind: "tasks-unreached", host };
  const lacks = detailsOn(host, context)?.containers?.lacks ?? [];
  if (app.usesHostNetwork === true) return lacks.length === 0 ? [unreached] : [];
  // Missing IP forwarding cannot explain a refused connection, because it drops packets instead.
  if (/refused/i.test(symptom) && lacks.join() === "forwarding") return [];
  return [{ kind: "containers-cut", host }, unreached];
}

/**
 * Returns the network faults that can explain an app's crash. Empty unless a health check or Docker's network setup
 * failed.
 */
export function networkCausesOfCrash(app: AppView, context: CheckContext): readonly Cause[] {
  if (app.lastFailure === undefined || !hasUnexplainedFailure(app)) return [];
  const { host, state, message } = app.lastFailure;
  const isSymptom = state === "TASK_KILLED" || /\b(?:endpoint|iptables|docker0)\b/.test(message);
  return isSymptom ? networkCauses(app, { host, symptom: message }, context) : [];
}

/**
 * The volume findings that can make the app fail on this host: a read-only or full volume. A nearly full volume does
 * not count.
 */
export function unwritableVolumeCauses(
  { id }: AppView,
  hostname: string,
  context: CheckContext,
): readonly Cause[] {
  const host = inventoryName(hostname, context) ?? hostname;
  const isFull = detailsOn(host, context)?.appVolumes?.some(
    ({ app, usedPercent, usedInodesPercent = 0 }) =>
      app === id && severityOfUsage(Math.max(usedPercent, usedInodesPercent)) === "failure",
  );
  const kinds = ["volume-read-only", ...(isFull === true ? ["volume-full"] : [])];
  return kinds.map((kind) => ({ kind, host, subject: id }));
}
