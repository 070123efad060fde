/** The read-only subcommands: `provision app list | show | logs | failures`. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchFailures, fetchFailuresIfAvailable } from "../../../cluster/client/app-failures.ts";
import { type Canary, unpromotedCanaries } from "../../../cluster/client/canaries.ts";
import {
  type App,
  type MarathonClient,
  MarathonRejectedError,
  marathonSchemas,
} from "../../../cluster/client/marathon-client.ts";
import { appsOfVolume, fetchVolumes } from "../../../cluster/client/volume-client.ts";
import { parseAppDetails } from "../../../cluster/operations/apps/app-details.ts";
import { formatApp, formatAppList } from "../../../cluster/operations/apps/app-text.ts";
import { failuresHint, formatFailures } from "../../../cluster/operations/apps/failure-text.ts";
import { lastFailureStderr, readInstanceLogs } from "../../../cluster/operations/apps/instance-logs.ts";
import { formatLogLine } from "../../../cluster/operations/logs/log-line.ts";
import { unresponsiveHostLines, volumeTable } from "../../../cluster/operations/volume-text.ts";
import { palette } from "../../../provisioning/reporting/colour.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { isResident } from "../../../scheduler/marathon/model/app.ts";
import { usesGroupVolumes } from "../../../scheduler/marathon/model/group-volumes.ts";
import { absoluteId, idErrors } from "../../../scheduler/marathon/model/path-id.ts";
import { cacheNamesForCompletion } from "../../completion-cache.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { secretAges, warnIfReportFails } from "./app-stale.ts";

export async function listApps({ marathon, options, io }: AppCommandContext): Promise<number> {
  const action = "list the apps";
  const { apps } = await marathon.ask(
    "/v2/apps?embed=apps.lastTaskFailure&embed=apps.waitsFor",
    marathonSchemas.apps,
    { action },
  );
  cacheNamesForCompletion(
    { io, options },
    "apps",
    apps.map(({ id }) => id),
  );
  if (options.has("json")) io.stdout(jsonLine(apps));
  else {
    const { queue } = await marathon.ask("/v2/queue?embed=waitsFor", marathonSchemas.queue, { action });
    const columns = io.isTTY ? io.columns : undefined;
    const canaries = await canariesOf(marathon, apps);
    io.stdout(formatAppList(apps, { queue, canaries, columns, colour: io.colour, now: Date.now() }));
  }
  return exitCodes.fine;
}

async function canariesOf(marathon: MarathonClient, apps: readonly App[]): Promise<readonly Canary[]> {
  if (apps.every(({ deployments }) => deployments.length === 0)) return [];
  const all = await marathon.ask("/v2/deployments", marathonSchemas.deployments, {
    action: "list the deployments",
  });
  return all.flatMap(unpromotedCanaries);
}

/**
 * A short timeout for fetching stderr: an instance often fails because its host is dead, which must not delay `app
 * show`.
 */
const stderrTailTimeoutMs = 3_000;

export async function showApp(call: AppCommandContext): Promise<number> {
  const { marathon, options, words, io } = call;
  const app = await fetchExistingApp(marathon, words[0]);
  if (options.has("json")) io.stdout(jsonLine(app));
  else {
    const { queue } = await marathon.ask("/v2/queue?embed=waitsFor", marathonSchemas.queue, {
      action: `show ${app.id}`,
    });
    const stderr = await lastFailureStderr(marathon.within(stderrTailTimeoutMs), app, io.signal);
    const canaries = await canariesOf(marathon, [app]);
    const secrets = await warnIfReportFails(call, () => secretAges(call, [app]));
    const failures = await fetchFailuresIfAvailable(marathon.within(stderrTailTimeoutMs), app.id);
    io.stdout(
      formatApp(app, { queue, canaries, secrets, failures, colour: io.colour, now: Date.now() }, stderr),
    );
    const details = parseAppDetails(app);
    const volumes =
      details !== undefined && (isResident(details) || usesGroupVolumes(details))
        ? await fetchVolumes(marathon)
        : undefined;
    const own = volumes?.filter((one) => appsOfVolume(one).includes(app.id)) ?? [];
    if (own.length > 0) io.stdout(`\n${volumeTable(own)}\n${unresponsiveHostLines(own)}`);
  }
  return exitCodes.fine;
}

export async function appFailures({ marathon, options, words, io }: AppCommandContext): Promise<number> {
  const [word = ""] = words;
  const id = parseMarathonId(word, "an app");
  const failures = await fetchFailures(marathon, id);
  // A deleted app may have failures. Without any, a mistyped id must not look like a healthy app.
  if (failures.length === 0) await fetchExistingApp(marathon, word);
  io.stdout(options.has("json") ? jsonLine(failures) : formatFailures(id, failures, Date.now()));
  return exitCodes.fine;
}

const defaultLogLines = 50;

export async function appLogs({ marathon, options, words, io }: AppCommandContext): Promise<number> {
  const { id } = await fetchExistingApp(marathon, words[0]);
  const colours = palette(io.colour);
  let isComplete = true;
  let hasNotice = false;
  const notify = (text: string): void => {
    hasNotice = true;
    io.stderr(`${stripControls(text)}\n`);
  };
  if (options.has("follow")) io.endWithReader?.();
  await readInstanceLogs(marathon, {
    id,
    lines: options.number("lines", 0) ?? defaultLogLines,
    follow: options.has("follow"),
    signal: io.signal,
    print: (line) => io.stdout(formatLogLine(line, colours)),
    away: notify,
    lost: (text) => {
      isComplete = false;
      notify(text);
    },
  });
  const failures = hasNotice && !options.has("follow") ? await fetchFailuresIfAvailable(marathon, id) : [];
  if (failures.length > 0) notify(failuresHint(id, failures));
  return isComplete ? exitCodes.fine : exitCodes.hostFailed;
}

/** The error for a well-formed command line that names something Marathon does not have. */
export const notFoundError = (action: string, state: string, why?: string, fix?: string): ProvisionError =>
  new ProvisionError({ code: "bad-usage", action, state, why, fix });

/** Validates an id, with or without its leading slash, and returns it as an absolute id. */
export function parseMarathonId(word: string, what: "an app" | "a group"): string {
  const id = absoluteId(word);
  // An invalid id could address another API route or, with a "?", another app.
  if (idErrors(id).length > 0)
    throw notFoundError(
      `find ${id}`,
      `"${word}" is not a valid id for ${what}`,
      undefined,
      "run provision app list to see the app ids",
    );
  // If BRANCH is unset, review/$BRANCH would name the group that holds all branches.
  if (/\/(?:\/|$)/.test(word))
    throw notFoundError(
      `find ${word}`,
      `"${word}" has an empty path segment`,
      "a shell variable in the id may be unset",
      `if you mean ${id}, pass exactly that id`,
    );
  return id;
}

/** Fetches an app or throws. `forGroup` is an extra hint for the case that `word` names a group. */
export async function fetchExistingApp(marathon: MarathonClient, word = "", forGroup?: string): Promise<App> {
  const id = parseMarathonId(word, "an app");
  const action = `find ${id}`;
  try {
    const path = `/v2/apps${encodeURI(id)}?embed=app.waitsFor&embed=app.images`;
    return (await marathon.ask(path, marathonSchemas.app, { action })).app;
  } catch (error) {
    if (!(error instanceof MarathonRejectedError) || error.status !== 404) throw error;
  }
  const { apps } = await marathon.ask("/v2/apps", marathonSchemas.apps, { action });
  const ids = apps.map((app) => app.id);
  // Do not suggest a similar id for a one-letter name, which is one edit away from every other one-letter name.
  const near = ids.find((each) => each.endsWith(id)) ?? (id.length > 2 ? closestMatch(id, ids) : undefined);
  const members = ids.filter((each) => each.startsWith(`${id}/`));
  if (members.length > 0) {
    const fix = `specify one of its apps, such as ${members[0]}${forGroup === undefined ? "" : `; ${forGroup}`}`;
    throw notFoundError(action, "this id is a group, not an app", undefined, fix);
  }
  throw notFoundError(
    action,
    `app ${id} does not exist`,
    near === undefined ? undefined : `the closest match is ${near}`,
    // A retried `destroy` must not suggest destroying an app with a similar name.
    near === undefined || forGroup !== undefined
      ? "run provision app list to see the app ids"
      : `use ${near}`,
  );
}
