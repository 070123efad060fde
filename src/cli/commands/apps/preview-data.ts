/**
 * Fills a preview from another project's backup and databases, and cleans it. Marathon stores the stage and lets no service start
 * before the last one, so a deploy that is killed halfway serves nothing. The next deploy starts over with a new restore.
 */
import type { JsonObject } from "../../../base/data/json.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { formatTimeAgo } from "../../../base/time/format-time.ts";
import { marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { advancePreview } from "../../../cluster/client/previews.ts";
import { storeSecretValues } from "../../../cluster/client/secret-values.ts";
import { fetchVolumes } from "../../../cluster/client/volume-client.ts";
import {
  fetchSnapshots,
  fetchVolumeOperations,
  type Snapshot,
  startVolumeOperations,
  type VolumeOperation,
} from "../../../cluster/client/volume-operations.ts";
import { storageSpecOf } from "../../../cluster/client/volume-overlap.ts";
import { idOf } from "../../../cluster/compose/preview/app-fields.ts";
import { loaderOf, planPreparation, stoppedApp } from "../../../cluster/compose/preview/preparation-apps.ts";
import type { PreviewTranslation } from "../../../cluster/compose/preview/translate-preview.ts";
import { type StoredValue, withSecretNames } from "../../../cluster/compose/translation.ts";
import {
  connectedApps,
  groupVolumeNamesOf,
  usesGroupVolumes,
} from "../../../scheduler/marathon/model/group-volumes.ts";
import { copyDatabase, type DatabaseCopy, sourceDatabases } from "../databases/preview-copies.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { followVolumeOperations } from "../marathon/follow-volume-operations.ts";
import { exitCodeOf, followDeployment } from "./app-follow.ts";

/** A step has failed and has printed why. */
export class PreparationStopped extends Error {
  override readonly name = "PreparationStopped";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(
      "The preview's data is not ready, so its services stay stopped. To start over, run this command again.",
    );
    this.exitCode = exitCode;
  }
}

/** The one-shot apps have an hour each: first those of the databases, then the others. */
const cleaningSeconds = 2 * 3_600 + 600;

export interface SourceData {
  /** Oldest first. */
  readonly snapshots: readonly Snapshot[];
  /** The IDs of its database apps. */
  readonly databases: readonly string[];
}

/** Returns the snapshots of a project's volumes, and its replicated databases. Throws if it has neither. */
export async function sourceData(call: AppCommandContext, from: string): Promise<SourceData> {
  const databases = await sourceDatabases(call, from);
  // Without volumes, the cluster needs no backup repository.
  const hasOnlyDatabases =
    databases.length > 0 &&
    !(await fetchVolumes(call.marathon))?.some(({ group, set }) => group === from && set);
  const snapshots = (hasOnlyDatabases ? [] : await fetchSnapshots(call.marathon, from)).filter(
    ({ group, isOfReplaced }) => group === from && !isOfReplaced,
  );
  if (snapshots.length + databases.length > 0) return { snapshots, databases };
  throw new ProvisionError({
    code: "marathon-refused",
    action: `copy the data of ${from}`,
    state: "there is no backup of a project with this ID",
    fix: `check the ID, or take a backup with: provision volume backup ${from}`,
  });
}

interface DataSource {
  readonly from: string;
  readonly preparer: string;
  readonly restores: readonly Restore[];
  readonly copies: readonly DatabaseCopy[];
  /** The databases' new password. */
  readonly password: string;
}

export async function prepareData(
  call: AppCommandContext,
  translation: PreviewTranslation,
  { from, preparer, restores, copies, password }: DataSource,
): Promise<void> {
  const { marathon, io } = call;
  const { id, group, values } = translation;
  const stopped = { apps: group.apps.map(stoppedApp), values };
  await deployStage(call, translation, stopped);
  const restored = await restoreVolumes(call, { id, from }, restores);
  const preparation = planPreparation(
    translation,
    new Set([...restored, ...copies.flatMap(({ volumes }) => volumes)]),
    password,
  );
  const cleaners = preparation.apps.filter(({ instances }) => instances !== 0).map(idOf);
  const loaders = group.apps.filter((app) => copies.some(({ to }) => to === idOf(app))).map(loaderOf);
  await advancePreview(marathon, id, {
    preparer,
    stage: "cleaning",
    cleaners: [...cleaners, ...loaders.map(idOf)],
  });
  if (loaders.length > 0) {
    await deployStage({ ...call, defaultSeconds: cleaningSeconds }, translation, {
      apps: [...stopped.apps, ...loaders],
      values,
    });
    const stop = (): Promise<void> => deployStage(call, translation, stopped);
    try {
      for (const copy of copies) await copyDatabase(call, copy);
    } catch (error) {
      await stop().catch(() => undefined);
      throw error;
    }
    // The cleaning starts another server on the same volume.
    await stop();
  }
  if (cleaners.length > 0) {
    io.stdout("Cleaning the data\n");
    await deployStage({ ...call, defaultSeconds: cleaningSeconds }, translation, preparation);
    // Otherwise a first release that fails would roll back to the one-shot apps, and run them again.
    await deployStage(call, translation, stopped);
  }
  await advancePreview(marathon, id, { preparer, stage: "ready" });
  io.stdout("Starting the services\n");
}

interface Restore {
  /** The names of volumes that services share, and that are therefore restored together. */
  readonly names: readonly string[];
  readonly snapshot: Snapshot | undefined;
}

export function planRestores(
  { id, group }: PreviewTranslation,
  snapshots: readonly Snapshot[],
  from: string,
  copies: readonly DatabaseCopy[],
): readonly Restore[] {
  // The backup may have the volume that a database left when it was imported.
  const apps = group.apps
    .filter((app) => !copies.some(({ to }) => to === idOf(app)))
    .flatMap((app) => storageSpecOf(idOf(app), app) ?? [])
    .filter(usesGroupVolumes);
  const sets = apps.map((app) => [...new Set(connectedApps(app, apps).flatMap(groupVolumeNamesOf))].sort());
  const restores = [...new Map(sets.map((names) => [names.join(), names])).values()].map((names) => ({
    names,
    snapshot: snapshots.findLast(({ volumes }) => names.some((name) => volumes.includes(name))),
  }));
  if (copies.length > 0 || restores.some(({ snapshot }) => snapshot !== undefined)) return restores;
  throw new ProvisionError({
    code: "marathon-refused",
    action: `copy the data of ${from} to ${id}`,
    state: `the project has none of the volumes in the backup: ${joinTruncated([...new Set(snapshots.flatMap(({ volumes }) => volumes))], 10)}`,
    why: "volumes are matched by name",
  });
}

/** Returns the names of the volumes that got data. */
async function restoreVolumes(
  call: AppCommandContext,
  { id, from }: { readonly id: string; readonly from: string },
  restores: readonly Restore[],
): Promise<ReadonlySet<string>> {
  const { marathon, io } = call;
  // The restores of a deploy that was killed continue on the cluster.
  const earlier = (await fetchVolumeOperations(marathon)).filter(
    ({ target, state }) => target.startsWith(`${id}:`) && state === "running",
  );
  await followVolumeOperations({ ...call, io: { ...io, stdout: () => undefined } }, earlier);
  const started: VolumeOperation[] = [];
  const restored = new Set<string>();
  for (const { names, snapshot } of restores) {
    const { copied = [], empty = [] } = Object.groupBy(names, (name) =>
      snapshot?.volumes.includes(name) ? "copied" : "empty",
    );
    if (empty.length > 0)
      io.stderr(
        `warning: the backup of ${from} lacks these volumes, so they start empty: ${empty.join(", ")}\n`,
      );
    if (snapshot === undefined) continue;
    io.stdout(
      `Restoring ${copied.join(", ")} from the backup of ${formatTimeAgo(Date.parse(snapshot.time), Date.now())}\n`,
    );
    const request = { action: "restore", target: `${id}:${names[0]}`, from, snapshot: snapshot.id } as const;
    started.push(...(await startVolumeOperations(marathon, request)));
    for (const name of copied) restored.add(name);
  }
  // A result line would name the copy of an earlier attempt as kept, which it is not.
  const code = await followVolumeOperations({ ...call, io: { ...io, stdout: () => undefined } }, started);
  if (code !== exitCodes.fine) throw new PreparationStopped(code);
  return restored;
}

/** Overrides whatever an earlier attempt has left in progress. */
async function deployStage(
  call: AppCommandContext,
  translation: PreviewTranslation,
  { apps, values }: { readonly apps: readonly JsonObject[]; readonly values: readonly StoredValue[] },
): Promise<void> {
  const { marathon, io } = call;
  const { id, project } = translation;
  const names = await storeSecretValues(marathon, { group: id, values });
  const body = withSecretNames({ ...translation, group: { id, apps }, values }, names);
  const path = `/v2/groups${id}?${new URLSearchParams({ project: project.model.name, force: "true" })}`;
  const request = { action: `prepare the data of ${id}`, method: "PUT", body, isChange: true } as const;
  const started = await marathon.ask(path, marathonSchemas.started, request);
  // The progress would advise starting the stopped services. Failures go to stderr.
  const quiet = { ...call, io: { ...io, stdout: () => undefined } };
  const code = exitCodeOf(await followDeployment(quiet, { started, ids: apps.map(idOf) }));
  if (code !== exitCodes.fine) throw new PreparationStopped(code);
}
