/**
 * Warns of the risks of a change to one app. A function returns the risks that need confirmation, each as a phrase that
 * completes "it would …".
 */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { storageSpecOf, unpinnedWarning } from "../../../cluster/client/volume-overlap.ts";
import { parseAppDetails } from "../../../cluster/operations/apps/app-details.ts";
import { accessChangeWarning } from "../../../scheduler/marathon/model/access-change.ts";
import { becomesStatefulWithRollingDefault } from "../../../scheduler/marathon/model/app-update.ts";
import {
  detachedData,
  detachedDataWarning,
  passwordWarning,
} from "../../../scheduler/marathon/model/data-risks.ts";
import {
  conflictText,
  secondWriterOf,
  type WriterChange,
  writerConflictOf,
  writerRefusal,
} from "../../../scheduler/marathon/model/writer-conflicts.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

/** Returns `risk` if there is a warning to print. */
export function warn(
  { io }: AppCommandContext,
  warning: string | undefined,
  risk?: string,
): readonly string[] {
  if (warning === undefined) return [];
  io.stderr(`warning: ${stripControls(warning)}\n`);
  return risk === undefined ? [] : [risk];
}

const secondWriter = (id: string): string => `let two instances of ${id} write to the same data`;

interface AppChange {
  readonly action: string;
  readonly app: App;
  /** The definition after the change. */
  readonly next: object;
  readonly restarts: boolean;
}

/**
 * Throws if Marathon would refuse the change. That way no question precedes the refusal.
 */
function checkWriters({ options }: AppCommandContext, action: string, change: WriterChange): void {
  const isAllowed = options.has("force") && options.has("allow-data-loss");
  if (isAllowed || writerConflictOf(change.to)?.mayBeSidecar === true) return;
  const state = writerRefusal(change);
  if (state !== undefined) throw new ProvisionError({ code: "marathon-refused", action, state });
}

/** Warns if a change to one app lets two instances write to one volume. Starting the second writer is a risk. */
export function warnOfWriters(
  call: AppCommandContext,
  { action, app, next, restarts }: AppChange,
): readonly string[] {
  const [from, to] = [storageSpecOf(app.id, app), storageSpecOf(app.id, next)];
  if (to === undefined) return [];
  checkWriters(call, action, { from, to, restarts });
  const conflict = writerConflictOf(to);
  warn(call, conflict === undefined ? unpinnedWarning(to) : conflictText(to, conflict));
  const starts = conflict !== undefined && app.instances <= 1 && (conflict.cause === "instances" || restarts);
  return starts ? [secondWriter(app.id)] : [];
}

/** Warns about a rollback of one app. */
export function warnOfRollback(
  call: AppCommandContext,
  change: Omit<AppChange, "restarts">,
): readonly string[] {
  const { app, next } = change;
  const writers = warnOfWriters(call, { ...change, restarts: true });
  const from = storageSpecOf(app.id, app);
  return [
    from && writerConflictOf(from) ? [] : writers,
    warnOfAccessChange(call, app, next).risks,
    warnOfDetachedData(call, app, next),
    warnOfPasswordChange(call, app, next),
  ].flat();
}

/** Warns about the data of an app that is deployed from a file. `warnings` has those that Marathon repeats. */
export function warnOfDataRisks(
  call: AppCommandContext,
  { id, json }: { readonly id: string; readonly json: object },
  app: App | undefined,
): Warned {
  const [from, to] = [
    app && storageSpecOf(id, app),
    storageSpecOf(id, { instances: app?.instances, ...json }),
  ];
  if (to === undefined) return { risks: [], warnings: [] };
  // Marathon makes an app stop-first when it becomes stateful, even if its file repeats the rolling default.
  if (from === undefined || !becomesStatefulWithRollingDefault(from, to))
    checkWriters(call, `deploy ${id}`, { from, to, restarts: false });
  const added = secondWriterOf(from, to);
  const conflict = added ?? writerConflictOf(to);
  const text = conflict === undefined ? unpinnedWarning(to) : conflictText(to, conflict);
  const shown = conflict?.mayBeSidecar === true ? undefined : text;
  // A conflict that the app already has was confirmed when it arose.
  const isKnown = from !== undefined && writerConflictOf(from)?.database !== undefined;
  const isRisk = added !== undefined || (conflict?.database !== undefined && !isKnown);
  return {
    risks: [
      ...warn(call, shown, isRisk ? secondWriter(id) : undefined),
      ...warnOfPasswordChange(call, app, json),
    ],
    warnings: shown === undefined ? [] : [shown],
  };
}

export interface Warned {
  readonly risks: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Warns if the app no longer sees data that it has written. A caller that checks the whole group passes `unused`, the
 * volumes that no app will mount, which have their own warning.
 */
export function warnOfDetachedData(
  call: AppCommandContext,
  app: App,
  next: object,
  unused?: readonly string[],
): readonly string[] {
  const [from, to] = [storageSpecOf(app.id, app), storageSpecOf(app.id, next)];
  const detached = from && to ? detachedData(from, to, unused !== undefined) : [];
  const names = detached.filter((name) => !unused?.includes(name));
  return warn(
    call,
    detachedDataWarning(app.id, names),
    `start ${app.id} without its data in ${names.join(", ")}`,
  );
}

/** Warns if `next` changes a password that the app's database has already stored. */
function warnOfPasswordChange(
  call: AppCommandContext,
  app: App | undefined,
  next: object,
): readonly string[] {
  if (app === undefined) return [];
  const [from, to] = [storageSpecOf(app.id, app), storageSpecOf(app.id, next)];
  return warn(
    call,
    from && to && passwordWarning(from, to),
    `change a password that the database of ${app.id} has stored`,
  );
}

/** Warns if `next` would open or close `app` to outside clients by changing the default of its `internal` setting. */
export function warnOfAccessChange(call: AppCommandContext, app: App, next: object): Warned {
  const [before, after] = [parseAppDetails(app), parseAppDetails(next)];
  const warning = before && after && accessChangeWarning(app.id, before, after);
  return {
    risks: warn(call, warning, `change whether outside clients can reach ${app.id}`),
    warnings: warning === undefined ? [] : [warning],
  };
}

/** Returns the query for `--force`, which without `--allow-data-loss` only overrides a deployment. */
export const forceQuery = ({ options }: AppCommandContext): string =>
  `force=${options.has("force")}${options.has("force") && !options.has("allow-data-loss") ? "&allowWriters=false" : ""}`;
