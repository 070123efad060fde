/**
 * `provision app deploy FILE…`: deploys the apps of all files in one deployment, then each group separately, then the
 * jobs.
 */

import type { z } from "zod";
import { compact } from "../../../base/data/compact.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  type App,
  MarathonRejectedError,
  marathonSchemas,
  type PlannedApp,
  type StartedDeployment,
} from "../../../cluster/client/marathon-client.ts";
import { parseAppDetails } from "../../../cluster/operations/apps/app-details.ts";
import {
  appIdsIn,
  appsIn,
  type FileDefinition,
  readAppFile,
  readJobsIn,
  rejectDuplicateDefinitions,
  rejectOverlappingDefinitions,
  withDefaults,
} from "../../../cluster/operations/apps/app-file.ts";
import { failedDeployments } from "../../../cluster/operations/apps/follow-deployment.ts";
import { type DesiredApp, planLocally } from "../../../cluster/operations/apps/local-diff.ts";
import { planLines } from "../../../cluster/operations/apps/plan-text.ts";
import { throwViolations, withWarningLocation } from "../../../cluster/operations/apps/validation-errors.ts";
import { hostNameConflicts, requestsHostNames } from "../../../cluster/operations/apps/vhost-conflicts.ts";
import type { SourceNode } from "../../../provisioning/parsing/node.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { ApiError } from "../../../scheduler/marathon/model/api-error.ts";
import { commonIdPrefix, isWithin } from "../../../scheduler/marathon/model/path-id.ts";
import { cyclicDependenciesMessage } from "../../../scheduler/marathon/model/validate/violation.ts";
import { confirmRisks } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { readDefinitionFile } from "../marathon/definition-file.ts";
import { sendJobs } from "../marathon/job-definitions.ts";
import {
  defaultDeploymentTimeoutSeconds,
  exitCodeOf,
  type FollowResult,
  followDeployment,
} from "./app-follow.ts";
import { withBuilds } from "./app-images.ts";
import { reportOutdatedApps, reportUnchangedApps } from "./app-stale.ts";
import {
  type Warned,
  warn,
  warnOfAccessChange,
  warnOfDataRisks,
  warnOfDetachedData,
} from "./app-warnings.ts";
import { pinAppImages } from "./pin-images.ts";

export async function deployFiles(call: AppCommandContext): Promise<number> {
  const { options, words, io } = call;
  const startedAt = Date.now();
  const files = await Promise.all(words.map((file) => readOne(file, io)));
  const declared = files.flatMap(({ definitions }) => definitions);
  const jobs = files.flatMap((file) => file.jobs);
  rejectDuplicateDefinitions(declared);
  rejectOverlappingDefinitions(declared);
  // Jobs are validated first but stored last: a job's new version may need the migration that is deployed with its app.
  const jobPlan = await sendJobs(call, jobs, true);
  const code =
    declared.length === 0
      ? exitCodes.fine
      : await withBuilds(call, declared, async (built, prepare) => {
          const { definitions, keptBuilds } = await pinAppImages(call, built);
          return await deployApps({ ...call, keptBuilds }, definitions, { startedAt, prepare });
        });
  if (declared.length + jobs.length === 0) io.stdout("Nothing to deploy.\n");
  if (jobs.length === 0) return exitCodeOf(code);
  if (code === "held") {
    io.stderr(deferredWarning(["the jobs"]));
    return exitCodes.fine;
  }
  if (code !== exitCodes.fine) {
    io.stderr("The jobs were not deployed. Run this command again to deploy them.\n");
    return code;
  }
  try {
    const isDryRun = options.has("dry-run");
    for (const { id, result } of isDryRun ? jobPlan : await sendJobs(withoutWarnings(call), jobs, false))
      io.stdout(
        `job ${stripControls(id)}: ${isDryRun && result !== "unchanged" ? "would be " : ""}${result}\n`,
      );
    return code;
  } catch (error) {
    if (declared.length === 0 || io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\nThe apps in this command were deployed.\n`);
    return exitCodes.hostFailed;
  }
}

/**
 * The warning for jobs and groups that are held back until a canary is promoted. They may need the app's new version,
 * and aborting the canary would not roll them back.
 */
const deferredWarning = (names: readonly string[]): string =>
  `warning: not deployed yet: ${stripControls(names.join(", "))}. Run this command again after the promotion.\n`;

export interface DeploySteps {
  /** When the command started. Marathon rejects it if a later one has overtaken it. */
  readonly startedAt: number;
  /** For a Compose project, the query parameters that name it and describe the release. */
  readonly release?: Readonly<Record<string, string>>;
  /** Stores what the definitions refer to. Runs once Marathon has validated them and the user has confirmed. */
  readonly prepare?: (() => Promise<void>) | undefined;
  /** Masks secrets that the definitions contain. */
  readonly hide?: (text: string) => string;
  /** The risks that the caller has warned of, each completing "it would …". They need confirmation. */
  readonly risks?: readonly string[];
}

export async function deployApps(
  call: AppCommandContext,
  declared: readonly FileDefinition[],
  { startedAt, release, prepare, hide, risks = [] }: DeploySteps,
): Promise<FollowResult> {
  const { options, io } = call;
  const ids = declared.flatMap(appIdsIn);
  const targets = declared.map(({ id }) => id);
  // A requested host name may conflict with any app, so fetch all of them.
  const currentApps = await fetchCurrentApps(
    call,
    requestsHostNames(declared) ? ["/"] : [...ids, ...targets],
  );
  for (const text of hostNameConflicts(declared, currentApps)) io.stderr(`warning: ${stripControls(text)}\n`);
  const counts = await instanceCountsBeforeFailure(
    call,
    currentApps.filter(({ id, instances }) => instances === 0 && ids.includes(id)),
  );
  const all = declared.map((one) => ({ ...one, json: withDefaults(one, counts) }));
  // An app that a failure suspended is compared as it was before.
  const existing = new Map(
    currentApps.map((app) => [app.id, { ...app, instances: counts.get(app.id) ?? app.instances }]),
  );
  const found = all.flatMap(appsIn).flatMap(({ id, json }): readonly Warned[] => {
    const app = existing.get(id);
    // A definition with a version asks for that stored version, whose volumes the file does not show.
    if (app === undefined || json["version"] !== undefined) return [warnOfDataRisks(call, { id, json }, app)];
    // The caller compares the volumes of a project.
    const detached = release === undefined ? warnOfDetachedData(call, app, json) : [];
    return [
      warnOfAccessChange(call, app, json),
      warnOfDataRisks(call, { id, json }, app),
      { risks: detached, warnings: [] },
    ];
  });
  const warned = found.flatMap(({ warnings }) => warnings);
  const apps = all.filter(({ kind }) => kind === "app");
  const groups = all.filter(({ kind }) => kind === "group");
  const changes = [
    ...(apps.length === 0 ? [] : [appsChange(apps, currentApps)]),
    ...groups.map((group) => groupChange(group, release)),
  ].map((change, index) => ({ ...change, isLater: index > 0, warned, startedAt }));
  const dropped = release === undefined ? await warnOfDroppedApps(call, changes, currentApps) : [];
  // A preview is disposable, and follows its branch wherever that goes.
  const asked = options.has("preview") ? [] : [...risks, ...found.flatMap((one) => one.risks), ...dropped];
  const isConfirmed = (): Promise<boolean> => confirmRisks(call, `deploy ${joinTruncated(targets)}`, asked);
  if (options.has("dry-run")) {
    await showPlan(call, changes, hide);
    await isConfirmed();
    return exitCodes.fine;
  }
  // Validate the changes before anything is stored. Their warnings are printed when they are sent.
  // A forced request skips Marathon's checks for a second writer, so its dry run makes them.
  for (const change of changes.slice(prepare === undefined && !options.has("force") ? 1 : 0))
    await planOf(withoutWarnings(call), change);
  if (!(await isConfirmed())) return exitCodes.nothingRun;
  await prepare?.();
  for (const [index, change] of changes.entries()) {
    const code = await deployChange(call, change, currentApps);
    if (code === exitCodes.fine) continue;
    const rest = changes.slice(index + 1).flatMap(({ group }) => group ?? []);
    if (rest.length > 0 && code === "held") io.stderr(deferredWarning(rest));
    else if (rest.length > 0)
      io.stderr(`${stripControls(`Skipped because of this failure: ${rest.join(", ")}`)}\n`);
    return code;
  }
  return exitCodes.fine;
}

/** Warns of the apps that a group's file no longer lists. The plan decides, because an omitted list keeps its members. */
async function warnOfDroppedApps(
  call: AppCommandContext,
  changes: readonly Change[],
  currentApps: readonly App[],
): Promise<readonly string[]> {
  const dropped: string[] = [];
  for (const change of changes) {
    const { group, ids } = change;
    if (group === undefined || !currentApps.some(({ id }) => isWithin(id, group) && !ids.includes(id)))
      continue;
    const plan =
      (await planOf(withoutWarnings(call), change)) ?? (await planHere(withoutWarnings(call), change));
    if (plan !== "cycle")
      dropped.push(...plan.flatMap(({ app, effect }) => (effect.startsWith("deleted") ? app : [])));
  }
  if (dropped.length === 0) return [];
  const names = joinTruncated(dropped, 10);
  return warn(
    call,
    `this deployment destroys ${names}, which the file does not list. Volumes are kept.`,
    `destroy ${names}`,
  );
}

/**
 * Deploys one change and waits for it. If an earlier change was already deployed, an error must not produce the
 * "nothing was run" exit code.
 */
async function deployChange(
  call: AppCommandContext,
  change: Change,
  before: readonly App[],
): Promise<FollowResult> {
  const { io } = call;
  const begun = await sendOrJoin(call, change).catch((error: unknown) => {
    if (!change.isLater || io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\nThe earlier apps and groups in this command were deployed.\n`);
  });
  if (begun === undefined) return exitCodes.hostFailed;
  if (!begun.isJoined) await reportUnchangedApps(call, change.ids, before);
  const defaultSeconds = change.apps.reduce(
    (sum, { json }) => sum + (parseAppDetails(json)?.preDeploy?.timeoutSeconds ?? 0),
    call.defaultSeconds ?? defaultDeploymentTimeoutSeconds,
  );
  const code = await followDeployment(
    { ...call, defaultSeconds },
    { started: begun.started, ids: change.ids },
  );
  // If we only waited for an identical deployment, the group must still be sent. The check for "identical" compares
  // only apps, not the group's own dependencies.
  const isLeftToSend = code === exitCodes.fine && begun.isJoined && change.group !== undefined;
  return isLeftToSend ? await deployChange(call, { ...change, isLater: true }, []) : code;
}

/**
 * Sends the change. If an identical deployment is already in progress, as when a CI job is retried, returns that
 * deployment instead.
 */
async function sendOrJoin(
  call: AppCommandContext,
  change: Change,
): Promise<{ started: StartedDeployment; isJoined: boolean }> {
  try {
    return { started: await send(call, change), isJoined: false };
  } catch (error) {
    const isLocked = error instanceof MarathonRejectedError && error.status === 409;
    const started = isLocked ? await findIdenticalDeployment(call, change).catch(() => undefined) : undefined;
    if (started === undefined) throw error;
    call.io.stdout("An identical deployment is already in progress. Waiting for it.\n");
    return { started, isJoined: true };
  }
}

/** Returns the blocking deployment if it is the only one and has the same target as `change`. */
async function findIdenticalDeployment(
  call: AppCommandContext,
  change: Change,
): Promise<StartedDeployment | undefined> {
  const { ids, group } = change;
  const isAffected = (app: string): boolean =>
    group === undefined ? ids.includes(app) : isWithin(app, group);
  const all = await call.marathon.ask("/v2/deployments", marathonSchemas.deployments, {
    action: "list the deployments",
  });
  const [only, ...more] = all.filter(({ affectedApps }) => affectedApps.some(isAffected));
  if (only === undefined || more.length > 0) return undefined;
  const plan = await planOf(withoutWarnings(call), change);
  const isSame =
    typeof plan === "object" && plan.every(({ app, values }) => ids.includes(app) && values.length === 0);
  return isSame ? { deploymentId: only.id, version: only.version } : undefined;
}

const withoutWarnings = (call: AppCommandContext): AppCommandContext => ({
  ...call,
  io: { ...call.io, stderr: () => undefined },
});

async function readOne(
  file: string,
  io: CliIo,
): Promise<{ readonly definitions: readonly FileDefinition[]; readonly jobs: readonly SourceNode[] }> {
  const { text } = await readDefinitionFile(file, io);
  const definitions = readAppFile(text, file, io.env, (text, span) =>
    io.stderr(`warning: ${stripControls(`${file}:${span?.line}: ${text}`)}\n`),
  );
  return { definitions, jobs: readJobsIn(text, file, io.env) };
}

export async function fetchCurrentApps(
  { marathon }: AppCommandContext,
  ids: readonly string[],
): Promise<readonly App[]> {
  const query = new URLSearchParams({ id: commonIdPrefix(ids) });
  const { apps } = await marathon.ask(`/v2/apps?${query}`, marathonSchemas.apps, { action: "list the apps" });
  return apps;
}

/**
 * For each app that a failed deployment scaled to zero, returns its instance count before the failure. Left at zero
 * instances, the app's next deployment would succeed even if it is broken.
 */
export async function instanceCountsBeforeFailure(
  { marathon }: AppCommandContext,
  idle: readonly App[],
): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  const failed = idle.length === 0 ? [] : await failedDeployments(marathon);
  for (const { appId, version, onFailure } of failed) {
    if (onFailure !== "suspend" || !idle.some(({ id }) => id === appId)) continue;
    const [path, action] = [`/v2/apps${encodeURI(appId)}/versions`, `read the versions of ${appId}`];
    const { versions } = await marathon.ask(path, marathonSchemas.versions, { action });
    // Skip the app if it was changed after the suspension.
    if (versions[1] !== version) continue;
    const then = await marathon.ask(`${path}/${encodeURIComponent(version)}`, marathonSchemas.definition, {
      action,
    });
    counts.set(appId, then.instances);
  }
  return counts;
}

interface Change {
  readonly path: string;
  /** The API path for a dry run. */
  readonly planPath: string;
  readonly body: unknown;
  readonly ids: readonly string[];
  /** The source node against which the paths in Marathon's errors and warnings are resolved. */
  readonly node: SourceNode;
  readonly apps: readonly DesiredApp[];
  /** The group that this change replaces. Existing apps of the group that are missing from the change are deleted. */
  readonly group?: string;
  /**
   * True if another change precedes this one in the same command. A dry run of this change still sees the apps as they
   * are now.
   */
  readonly isLater?: boolean;
  /** Warnings that were printed before the request, and that Marathon repeats. */
  readonly warned?: readonly string[];
  readonly startedAt?: number;
}

/** A file replaces an app's whole definition. If it omits `instances`, the app keeps its current count. */
function appsChange(apps: readonly FileDefinition[], currentApps: readonly App[]): Change {
  const body = apps.map(({ id, json }) => {
    const instances = json["instances"] ?? currentApps.find((app) => app.id === id)?.instances;
    return { ...json, id, ...compact({ instances }) };
  });
  const items = apps.map(({ node }) => node);
  const [first] = items;
  if (first === undefined) throw new Error("there are no apps to deploy");
  const node = { kind: "list", items, span: first.span } as const;
  const query = "partialUpdate=false";
  const ids = apps.map(({ id }) => id);
  const named = body.map((json) => ({ id: json.id, json }));
  return { path: `/v2/apps?${query}`, planPath: `/v2/plan?${query}`, body, ids, node, apps: named };
}

const groupPath = (id: string): string => `/v2/groups${id === "/" ? "" : encodeURI(id)}`;

function groupChange(declared: FileDefinition, release: DeploySteps["release"]): Change {
  const path = `${groupPath(declared.id)}?${release === undefined ? "" : `${new URLSearchParams(release)}&`}`;
  return {
    path,
    planPath: `${path}dryRun=true`,
    body: { ...declared.json, id: declared.id },
    ids: appIdsIn(declared),
    node: declared.node,
    apps: appsIn(declared),
    group: declared.id,
  };
}

function send(call: AppCommandContext, change: Change): Promise<StartedDeployment> {
  const ageMs = Math.max(0, Date.now() - (change.startedAt ?? Date.now()));
  return put(call, change, {
    path: `${change.path}&force=${call.options.has("force")}&ageMs=${ageMs}`,
    schema: marathonSchemas.started,
    verb: "deploy",
  });
}

interface Put<T> {
  readonly path: string;
  readonly schema: z.ZodType<T>;
  readonly verb: "deploy" | "plan";
}

async function put<T>(
  { marathon, io }: AppCommandContext,
  { body, ids, node, isLater, warned = [] }: Change,
  { path, schema, verb }: Put<T>,
): Promise<T> {
  // An earlier deployment in this command may supply what the warning reports as missing.
  const when = verb === "plan" && isLater ? " (an earlier deployment in this command may resolve this)" : "";
  const warn = (text: string): void => {
    if (!warned.includes(text))
      io.stderr(`warning: ${stripControls(withWarningLocation(node, text))}${when}\n`);
  };
  try {
    return await marathon.ask(path, schema, {
      action: `${verb} ${ids.join(", ")}`,
      method: "PUT",
      body,
      isChange: verb === "deploy",
      warn,
    });
  } catch (error) {
    const mayPass = verb === "plan" && isLater && isCycle(error);
    if (error instanceof MarathonRejectedError && !mayPass) throwViolations(error.violations, node);
    throw error;
  }
}

const isCycle = (error: unknown): boolean =>
  error instanceof MarathonRejectedError &&
  error.violations.some(({ errors }) => errors.includes(cyclicDependenciesMessage));

/**
 * Asks Marathon for a dry run of the change. Returns undefined if this Marathon has no dry run, and "cycle" for a
 * dependency cycle, which the command's earlier changes may remove.
 */
async function planOf(
  call: AppCommandContext,
  change: Change,
): Promise<readonly PlannedApp[] | "cycle" | undefined> {
  try {
    // In a dry run, Marathon's `force` only lifts its checks for a second writer.
    const isForced = call.options.has("force") && call.options.has("allow-data-loss");
    const path = `${change.planPath}${isForced ? "&force=true" : ""}`;
    return (await put(call, change, { path, schema: marathonSchemas.plan, verb: "plan" })).changes;
  } catch (error) {
    if (error instanceof MarathonRejectedError && error.status === 404) return undefined;
    if (isCycle(error)) return "cycle";
    throw error;
  }
}

async function showPlan(
  call: AppCommandContext,
  changes: readonly Change[],
  hide?: (text: string) => string,
): Promise<void> {
  for (const change of changes) {
    const shown = (await planOf(call, change)) ?? (await planHere(call, change));
    if (shown === "cycle") {
      const why =
        "it has a dependency cycle, and Marathon will reject it unless an earlier deployment in this command removes the cycle";
      call.io.stderr(`warning: ${stripControls(`cannot preview ${change.group}: ${why}`)}\n`);
      continue;
    }
    call.io.stdout(
      `${stripControls(planLines(shown, change.apps, hide).join("\n") || `${change.group}: no app changes`)}\n`,
    );
    const unchanged = shown.filter(({ effect }) => effect === "unchanged").map(({ app }) => app);
    await reportOutdatedApps(call, unchanged, unchanged.length === shown.length);
  }
}

/** Computes the plan locally, for upstream Marathon and for older built-in versions without a dry run. */
async function planHere(
  call: AppCommandContext,
  { apps, group, ids }: Change,
): Promise<readonly PlannedApp[]> {
  const currentApps = await fetchCurrentApps(call, group === undefined ? ids : [group]);
  call.io.stderr(
    "This Marathon version has no dry run. Comparing the files with the current app definitions locally.\n",
  );
  try {
    return planLocally(apps, currentApps, group);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    throw new ProvisionError({
      code: "marathon-refused",
      action: `plan ${ids.join(", ")}`,
      state: "this Marathon version has no dry run, and the local comparison failed",
      why: error.message,
      cause: error,
    });
  }
}
