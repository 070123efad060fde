/** `provision app preview list | rm | password`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { formatDuration } from "../../../base/time/format-time.ts";
import { pause } from "../../../base/time/timers.ts";
import {
  fetchPreview,
  fetchPreviews,
  previewPasswords,
  removePreview,
} from "../../../cluster/client/previews.ts";
import { alignColumns } from "../../../cluster/operations/status-text.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { previewIdOf, shortPreviewName } from "./preview-name.ts";

const defaultRemovalSeconds = 60;
const pollMs = 250;

/** The subcommand's `check` has validated the words. */
export function runPreviewAction(call: AppCommandContext): Promise<number> {
  const [action, word = ""] = call.words;
  if (action === "list") return list(call);
  return (action === "rm" ? remove : printPassword)(call, previewIdOf(word));
}

async function list({ marathon, options, io }: AppCommandContext): Promise<number> {
  const previews = await fetchPreviews(marathon);
  const rows = previews.map(({ id, state, expiresAt, dataFrom = "-", urls }) => [
    shortPreviewName(id),
    state,
    state === "removing" ? "-" : `in ${formatDuration(Date.parse(expiresAt) - Date.now())}`,
    dataFrom,
    urls.join(" "),
  ]);
  if (options.has("json")) io.stdout(jsonLine(previews));
  else if (rows.length === 0) io.stdout("No previews.\n");
  else
    io.stdout(
      `${stripControls(alignColumns([["PREVIEW", "STATE", "EXPIRES", "DATA FROM", "URL"], ...rows]).join("\n"))}\n`,
    );
  return exitCodes.fine;
}

async function remove(
  { marathon, io, seconds = defaultRemovalSeconds }: AppCommandContext,
  id: string,
): Promise<number> {
  const report = (text: string): number => {
    io.stdout(`${text}\n`);
    return exitCodes.fine;
  };
  if (!(await removePreview(marathon, id))) return report(`There is no preview ${id}. It may have expired.`);
  const deadline = performance.now() + seconds * 1000;
  // The removal is stored, so it outlasts a leader change.
  const isRemoving = (): Promise<boolean> =>
    fetchPreview(marathon, id).then(
      (preview) => preview?.state === "removing",
      (error: unknown) => (error instanceof ProvisionError && !io.signal.aborted) || Promise.reject(error),
    );
  while (await isRemoving()) {
    if (performance.now() >= deadline)
      return report(
        `${id} may still be stopping, perhaps on an agent that is down. The cluster finishes the removal.`,
      );
    await pause(pollMs, io.signal);
  }
  return report(`Removed ${id}.`);
}

async function printPassword({ marathon, io }: AppCommandContext, id: string): Promise<number> {
  const preview = await fetchPreview(marathon, id);
  if (!preview?.hasPassword)
    throw new ProvisionError({
      code: "marathon-refused",
      action: `show the password of ${id}`,
      state: preview === undefined ? "there is no such preview" : "it is public, and has none",
      fix: preview === undefined ? "provision app preview list" : undefined,
    });
  io.stdout(`${(await previewPasswords(marathon, preview)).login}\n`);
  return exitCodes.fine;
}
