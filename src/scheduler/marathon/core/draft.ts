/**
 * A mutable draft of the next state. Maps are copied on first write, so the original state never changes. The draft
 * also collects the writes to store, the Mesos calls and the events to publish.
 */

import type { JsonObject } from "../../../base/data/json.ts";
import type { Moment, Random } from "../../../base/time/clock.ts";
import type { SchedulerCall } from "../../mesos/protocol/scheduler-call.ts";
import type { AppDefinition, AppId, Version } from "../model/app.ts";
import type { ScalingDecision } from "../model/autoscale.ts";
import type { ProjectRecord } from "../model/compose-project.ts";
import type { Deployment, FailedDeployment } from "../model/deployment.ts";
import type { Instance, InstanceId } from "../model/instance.ts";
import type { InstanceExit } from "../model/instance-exit.ts";
import type { Reservation } from "../model/reservation.ts";
import type { GroupRecord, InstanceChecks, MarathonState } from "./state.ts";

/** A write to the store, in domain terms. An undefined value deletes the entry. The storage package maps writes to keys. */
export type StateWrite =
  | { readonly kind: "framework"; readonly id: string | undefined }
  | { readonly kind: "app"; readonly id: AppId; readonly version: Version | undefined }
  | { readonly kind: "removed"; readonly id: AppId; readonly version: Version | undefined }
  | { readonly kind: "forgotten"; readonly id: AppId; readonly version: Version | undefined }
  | {
      readonly kind: "version";
      readonly id: AppId;
      readonly version: Version;
      readonly value: AppDefinition | undefined;
    }
  | { readonly kind: "group"; readonly id: AppId; readonly value: GroupRecord | undefined }
  | { readonly kind: "project"; readonly id: AppId; readonly value: ProjectRecord | undefined }
  | { readonly kind: "instance"; readonly id: InstanceId; readonly value: Instance | undefined }
  | { readonly kind: "exit"; readonly id: InstanceId; readonly value: InstanceExit | undefined }
  | { readonly kind: "deployment"; readonly id: string; readonly value: Deployment | undefined }
  | { readonly kind: "failed"; readonly id: string; readonly value: FailedDeployment | undefined }
  | {
      readonly kind: "unreleased";
      readonly id: AppId;
      readonly value: { readonly versions: readonly Version[] } | undefined;
    }
  | {
      readonly kind: "scalings";
      readonly id: AppId;
      readonly value: { readonly decisions: readonly ScalingDecision[] } | undefined;
    }
  | { readonly kind: "reservation"; readonly id: string; readonly value: Reservation | undefined }
  | { readonly kind: "callbacks"; readonly urls: readonly string[] };

/** A scheduler call without the framework ID, which the driver adds. */
export type MesosCall = SchedulerCall extends infer Call
  ? Call extends { readonly framework_id: unknown }
    ? Omit<Call, "framework_id">
    : never
  : never;

/** An event as published on `/v2/events`. */
export type MarathonEvent = JsonObject & { readonly eventType: string; readonly timestamp: string };

export interface DecisionContext extends Moment {
  readonly random: Random;
}

type MapField = {
  [Key in keyof MarathonState]: MarathonState[Key] extends ReadonlyMap<string, unknown> ? Key : never;
}[keyof MarathonState] &
  string;
type ValueOf<Field extends MapField> = MarathonState[Field] extends ReadonlyMap<string, infer V> ? V : never;

export class Draft {
  #state: MarathonState;
  /** The state before this draft's changes. */
  readonly initial: MarathonState;
  readonly monotonic: number;
  readonly date: number;
  readonly random: Random;
  readonly writes: StateWrite[] = [];
  readonly calls: MesosCall[] = [];
  readonly events: MarathonEvent[] = [];
  /** Log lines for internal errors that affected only single apps. */
  readonly faults: string[] = [];
  /** Warnings for the command's response. */
  readonly warnings: string[] = [];
  /** The apps that must be reconciled before the decision is complete. */
  readonly dirty = new Set<AppId>();
  readonly #owned = new Set<unknown>();
  #timestamp: string | undefined;

  constructor(state: MarathonState, { monotonic, date, random }: DecisionContext) {
    this.#state = state;
    this.initial = state;
    this.monotonic = monotonic;
    this.date = date;
    this.random = random;
  }

  get state(): MarathonState {
    return this.#state;
  }

  patch(fields: Partial<MarathonState>): void {
    this.#state = { ...this.#state, ...fields };
  }

  replace(state: MarathonState): void {
    this.#state = state;
  }

  /** Sets a map's entry; undefined removes it. */
  set<Field extends MapField>(field: Field, key: string, value: ValueOf<Field> | undefined): void {
    const map = this.#own(this.#state[field] as ReadonlyMap<string, unknown>, (copy) =>
      this.patch({ [field]: copy }),
    );
    if (value === undefined) map.delete(key);
    else map.set(key, value);
  }

  #own<V>(map: ReadonlyMap<string, V>, keep: (copy: Map<string, V>) => void): Map<string, V> {
    if (this.#owned.has(map)) return map as Map<string, V>;
    const copy = new Map(map);
    this.#owned.add(copy);
    keep(copy);
    return copy;
  }

  #nested<Field extends "instances" | "checks" | "exits", V>(
    field: Field,
    appId: AppId,
    id: InstanceId,
    value: V | undefined,
  ): void {
    const map = (this.#state[field].get(appId) ?? new Map()) as unknown as ReadonlyMap<string, V>;
    const own = this.#own(map, (copy) => this.set(field, appId, copy as never));
    if (value === undefined) own.delete(id);
    else own.set(id, value);
    if (own.size === 0) this.set(field, appId, undefined);
  }

  /** Adds or updates an instance. Pass `store: false` for changes that may be lost in a failover. */
  putInstance(instance: Instance, store = true): void {
    this.#nested("instances", instance.appId, instance.id, instance);
    if (store) this.writes.push({ kind: "instance", id: instance.id, value: instance });
    this.dirty.add(instance.appId);
  }

  removeInstance(instance: Instance): void {
    this.#nested("instances", instance.appId, instance.id, undefined);
    this.#nested("checks", instance.appId, instance.id, undefined);
    this.set("kills", instance.id, undefined);
    this.writes.push({ kind: "instance", id: instance.id, value: undefined });
    this.dirty.add(instance.appId);
  }

  /** Stores an instance's exit; undefined removes it. */
  putExit({ appId, id }: Pick<Instance, "appId" | "id">, value: InstanceExit | undefined): void {
    this.#nested("exits", appId, id, value);
    this.writes.push({ kind: "exit", id, value });
    this.dirty.add(appId);
  }

  /** Adds or updates a reservation, or removes it if it has no volumes left. */
  putReservation(reservation: Reservation): void {
    const { id, appId, volumes } = reservation;
    const value = volumes.length === 0 ? undefined : reservation;
    const others = this.#state.reservations.get(appId)?.filter((one) => one.id !== id) ?? [];
    const all = others.concat(value ?? []).sort((a, b) => a.ordinal - b.ordinal);
    this.set("reservations", appId, all.length === 0 ? undefined : all);
    this.writes.push({ kind: "reservation", id, value });
    this.dirty.add(appId);
  }

  /**
   * The timestamp to record when an app starts needing offers. It is always later than the last REVIVE call, even
   * within the same millisecond.
   */
  get demandTime(): number {
    return Math.max(this.monotonic, this.#state.link.revivedAt + 1);
  }

  putChecks(instance: Instance, checks: InstanceChecks): void {
    this.#nested("checks", instance.appId, instance.id, checks);
    this.dirty.add(instance.appId);
  }

  putDeployment(deployment: Deployment): void {
    this.set("deployments", deployment.id, deployment);
    // Store the deployment as paused, so that a failover does not count against its deadline. A leader that loses
    // ZooKeeper could not store the pause later.
    const pausedAfterMs = deployment.pausedAfterMs ?? this.monotonic - deployment.since;
    this.writes.push({ kind: "deployment", id: deployment.id, value: { ...deployment, pausedAfterMs } });
    for (const { app } of deployment.changes) {
      if (this.#state.deploying.get(app) !== deployment.id) this.set("deploying", app, deployment.id);
      this.dirty.add(app);
    }
  }

  removeDeployment(deployment: Deployment): void {
    this.set("deployments", deployment.id, undefined);
    if (this.#state.unserved.has(deployment.id)) this.set("unserved", deployment.id, undefined);
    this.writes.push({ kind: "deployment", id: deployment.id, value: undefined });
    for (const { app } of deployment.changes) {
      if (this.#state.deploying.get(app) === deployment.id) this.set("deploying", app, undefined);
      this.dirty.add(app);
    }
  }

  putFailed(id: string, value: FailedDeployment | undefined): void {
    this.set("failedDeployments", id, value);
    this.writes.push({ kind: "failed", id, value });
  }

  putGroup(id: AppId, value: GroupRecord | undefined): void {
    this.set("groups", id, value);
    this.writes.push({ kind: "group", id, value });
  }

  putProject(id: AppId, value: ProjectRecord | undefined): void {
    this.set("projects", id, value);
    this.writes.push({ kind: "project", id, value });
  }

  /** Adopts the state and effects of `other`, a draft that started from this draft's current state. */
  absorb(other: Draft): void {
    this.#state = other.state;
    this.writes.push(...other.writes);
    this.calls.push(...other.calls);
    this.events.push(...other.events);
    for (const appId of other.dirty) this.dirty.add(appId);
  }

  call(call: MesosCall): void {
    this.calls.push(call);
  }

  tell(eventType: string, fields: JsonObject = {}): void {
    this.#timestamp ??= new Date(this.date).toISOString();
    this.events.push({ ...fields, eventType, timestamp: this.#timestamp });
  }

  /** Returns a new version, later than all earlier ones. */
  nextVersion(): Version {
    const last = Date.parse(this.#state.lastVersion);
    const version = new Date(Math.max(this.date, last + 1)).toISOString();
    this.patch({ lastVersion: version });
    return version;
  }

  uuid(): string {
    const digits = (count: number): string => {
      let text = "";
      while (text.length < count) text += Math.floor(this.random() * 16).toString(16);
      return text;
    };
    const variant = (8 + Math.floor(this.random() * 4)).toString(16);
    return `${digits(8)}-${digits(4)}-4${digits(3)}-${variant}${digits(3)}-${digits(12)}`;
  }
}
