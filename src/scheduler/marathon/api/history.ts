/**
 * A readable log of recent changes to each app and its instances, derived from events. It is kept only in memory, so
 * each leader starts with an empty one.
 */

import type { JsonValue } from "../../../base/data/json.ts";
import { parseOomKillCount } from "../../mesos/protocol/oom-kills.ts";
import { reconciliationStatusMessage } from "../../mesos/protocol/task.ts";
import type { MarathonEvent } from "../core/draft.ts";
import { replacementEvent } from "../core/instances/kill.ts";
import { checksOf } from "../core/instances/readiness.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import type { AppId } from "../model/app.ts";

export interface HistoryEntry {
  readonly timestamp: string;
  readonly text: string;
  /** Absent if the entry is about the app as a whole. */
  readonly taskId?: string;
  readonly host?: string;
}

const maxEntriesPerApp = 200;
const maxEntries = 50_000;
const maxTextChars = 300;
const maxOutcomes = 5_000;

const textOf = (value: JsonValue | undefined): string => (typeof value === "string" ? value : "");

export class History {
  /** Ordered by latest entry, with the most recently changed app last. */
  readonly #apps = new Map<AppId, HistoryEntry[]>();
  #count = 0;
  /** The latest status update. It holds the reason for the instance change event that follows it. */
  #status = { taskId: "", message: "" };
  /** Maps a deployment ID to whether it succeeded, oldest first. */
  readonly #outcomes = new Map<string, boolean>();

  /**
   * Whether a finished deployment succeeded. Undefined if it is still running, or did not end recently under this
   * leader.
   */
  hasSucceeded(deploymentId: string): boolean | undefined {
    return this.#outcomes.get(deploymentId);
  }

  /** Returns an app's entries, newest first. */
  of(appId: AppId): readonly HistoryEntry[] {
    return (this.#apps.get(appId) ?? []).toReversed();
  }

  /** Records an event. `state` supplies what upstream's events lack: the instance's host and its check's response. */
  note(event: MarathonEvent, state?: MarathonState): void {
    const { eventType, timestamp } = event;
    if (eventType === "status_update_event") {
      // Ignore the generic message of a reconciliation update, which says nothing about the instance.
      const message = event["message"] === reconciliationStatusMessage ? "" : textOf(event["message"]);
      this.#status = { taskId: textOf(event["taskId"]), message };
      if (parseOomKillCount(message) !== undefined) this.#recordOomKills(event, message);
      return;
    }
    if (eventType === "deployment_success" || eventType === "deployment_failed") {
      this.#outcomes.set(textOf(event["id"]), eventType === "deployment_success");
      const [oldest = ""] = this.#outcomes.keys();
      if (this.#outcomes.size > maxOutcomes) this.#outcomes.delete(oldest);
    }
    const taskId = textOf(event["instanceId"]);
    const appId = textOf(event["runSpecId"] ?? event["appId"]);
    const isHealthEvent = eventType === "health_status_changed_event";
    const instance = isHealthEvent && state !== undefined ? instancesOf(state, appId).get(taskId) : undefined;
    const checkFailure = state && instance && checksOf(state, instance)?.complaint?.cause;
    const instanceText = this.#describeInstanceEvent(event, checkFailure);
    if (instanceText !== undefined) {
      const host = instance?.host ?? textOf(event["host"]);
      this.#add(appId, { timestamp, text: instanceText, taskId, ...(host === "" ? {} : { host }) });
      return;
    }
    for (const [app, text] of describeDeploymentEvent(event)) this.#add(app, { timestamp, text });
  }

  /** Records an out-of-memory kill. Skips duplicates, because an agent repeats an update until it is acknowledged. */
  #recordOomKills(event: MarathonEvent, text: string): void {
    const [appId, taskId] = [textOf(event["appId"]), textOf(event["taskId"])];
    if (this.of(appId).some((entry) => entry.taskId === taskId && entry.text === text)) return;
    this.#add(appId, { timestamp: event.timestamp, text, taskId, host: textOf(event["host"]) });
  }

  #describeInstanceEvent(event: MarathonEvent, checkFailure: string | undefined): string | undefined {
    switch (event.eventType) {
      case "instance_changed_event": {
        const condition = textOf(event["condition"]).toLowerCase().replace("provisioned", "placed");
        if (condition === "running" && event["goal"] !== "Running")
          return "being removed from the load balancer before it stops";
        const { taskId, message } = this.#status;
        return taskId !== event["instanceId"] || message === "" ? condition : `${condition}: ${message}`;
      }
      case "health_status_changed_event":
        return event["alive"] === true
          ? "healthy"
          : checkFailure
            ? `unhealthy: ${checkFailure}`
            : "unhealthy";
      case "unhealthy_instance_kill_event":
        return `stopping after a failed health check: ${textOf(event["reason"])}`;
      case replacementEvent:
        if (typeof event["note"] === "string") return event["note"];
        return event["isToBeReplaced"] === true
          ? "marked for replacement by a drain or a user request"
          : "replacement canceled";
      default:
        return undefined;
    }
  }

  #add(appId: AppId, newEntry: HistoryEntry): void {
    const all = this.#apps.get(appId) ?? [];
    this.#apps.delete(appId);
    this.#apps.set(appId, all);
    all.push({ ...newEntry, text: newEntry.text.slice(0, maxTextChars) });
    this.#count += 1;
    if (all.length > maxEntriesPerApp) {
      all.shift();
      this.#count -= 1;
    }
    for (const [oldest, lost] of this.#apps) {
      if (this.#count <= maxEntries) return;
      this.#apps.delete(oldest);
      this.#count -= lost.length;
    }
  }
}

const actions: Readonly<Record<string, string>> = {
  ScaleApplication: "deployment started: starting, scaling or updating in place",
  RestartApplication: "deployment started: replacing instances",
  StopApplication: "deployment started: deleting the app",
};

/** Returns a history text for each app that a deployment event affects. */
function describeDeploymentEvent(event: MarathonEvent): readonly (readonly [AppId, string])[] {
  const { eventType, currentActions, affectedApps, reason } = event;
  const all = Array.isArray(affectedApps) ? affectedApps.map(textOf) : [];
  if (eventType === "deployment_success") return all.map((app) => [app, "deployment succeeded"]);
  if (eventType === "deployment_failed") {
    const text = reason === undefined ? "deployment canceled" : `the deployment failed: ${textOf(reason)}`;
    return all.map((app) => [app, text]);
  }
  // A long deployment repeats this event with `waitsFor`. Skip those.
  if (eventType !== "deployment_info" || event["waitsFor"] !== undefined) return [];
  const begun = Array.isArray(currentActions) ? currentActions : [];
  return begun.flatMap((one: JsonValue) => {
    const { action, app } = (one ?? {}) as { readonly action?: JsonValue; readonly app?: JsonValue };
    const text = actions[textOf(action)];
    return text === undefined ? [] : [[textOf(app), text] as const];
  });
}
