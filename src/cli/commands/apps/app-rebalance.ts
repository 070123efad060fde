/** `provision app rebalance`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import {
  askRebalance,
  isRebalancing,
  outcomeOf,
  rebalanceApps,
} from "../../../cluster/operations/apps/rebalance-apps.ts";
import type { AppRebalanceReport } from "../../../scheduler/rebalance-report.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { notFoundError } from "./app-inspect.ts";

export async function rebalanceCommand({
  marathon,
  words,
  options,
  seconds = 600,
  io,
}: AppCommandContext): Promise<number> {
  const [id = "/"] = words;
  const report = (line: string): void => io.stdout(`${stripControls(line)}\n`);
  const planned = await askRebalance({ marathon, id }, "GET").catch(async (error: unknown) => {
    if (!isNotFound(error)) throw error;
    const action = `rebalance ${id}`;
    await askRebalance({ marathon, id: "/" }, "GET").catch((again: unknown) => {
      throw isNotFound(again) ? unsupportedError(action) : again;
    });
    throw notFoundError(action, `no app or group has the ID ${id}`, undefined, "provision app list");
  });
  const explainsAll = id !== "/";
  if (options.has("dry-run")) {
    for (const line of planned.flatMap((app) => planLines(app, explainsAll))) report(line);
    report(
      planned.some(({ moves }) => moves.length > 0) ? "Dry run: nothing was moved." : "Nothing to move.",
    );
    return exitCodes.fine;
  }
  const apps = await rebalanceApps(
    { marathon, id },
    { timeoutMs: seconds * 1000, signal: io.signal, report },
  );
  for (const line of apps.flatMap((app) => outcomeOf(app, explainsAll) ?? [])) report(line);
  if (apps.some(isRebalancing)) report(`Stopped waiting after ${seconds} s (--timeout). Marathon continues.`);
  if (apps.some((app) => isRebalancing(app) || app.failure !== undefined)) return exitCodes.hostFailed;
  if (apps.every(({ moved }) => moved === 0)) report("Nothing to move.");
  return exitCodes.fine;
}

const isNotFound = (error: unknown): boolean =>
  error instanceof MarathonRejectedError && error.status === 404;

const unsupportedError = (action: string): ProvisionError =>
  new ProvisionError({
    code: "marathon-refused",
    action,
    state: "this Marathon cannot rebalance",
    why: "it is an earlier release, or the upstream package",
    fix: "upgrade the cluster with provision INVENTORY",
  });

function planLines(app: AppRebalanceReport, explainsAll: boolean): readonly string[] {
  const { id, moves, reason } = app;
  if (moves.length === 0)
    return [outcomeOf({ ...app, status: "idle", moved: 0, failure: undefined }, explainsAll) ?? []].flat();
  const lines = moves.map(({ from, to }) => `${id}: would move an instance from ${from} to ${to}`);
  return reason === undefined ? lines : [...lines, `${id}: would wait first: ${reason}`];
}
