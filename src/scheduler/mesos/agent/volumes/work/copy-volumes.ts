/**
 * Copies volumes with rsync, in passes. While tasks write, a pass leaves an inconsistent copy. One more pass while
 * nothing writes makes it exact, and takes only as long as the files that changed.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { systemClock } from "../../../../../base/time/clock.ts";
import type { LineOptions } from "../../../../run-with-lines.ts";
import type { VolumeSize } from "../../../protocol/volume-work.ts";
import { runStep, type Source, type WorkContext } from "./work-context.ts";

export interface Copy {
  readonly sources: readonly Source[];
  readonly size: VolumeSize;
  /** A directory or an rsync URL. */
  readonly destination: string;
  /** For a remote destination: returns the options that connect one run of rsync to it. */
  readonly connect?: () => Promise<Pick<LineOptions, "env" | "onSpawn">>;
}

/** Another pass is worthwhile after one that took this long, because many files may have changed meanwhile. */
const longPassMs = 10_000;
const maxLivePasses = 4;
/** A file's timestamps lag behind the clock, and are set before the write that they stand for. */
const timestampMarginMs = 1_000;
/** A target that has lost power closes no connection, and the app may be stopped meanwhile. A busy rsync sends keepalives. */
const silenceSeconds = 60;
/** rsync's exit codes for files that changed or vanished while it read them. */
const changedMeanwhile = [23, 24];

/** Copies the volumes while their tasks run. Returns the date after which changes may be missing from the copy. */
export async function copyLive(copy: Copy, context: WorkContext): Promise<number> {
  let changedSince: number | undefined;
  for (let pass = 1; ; pass++) {
    const [date, startedAt] = [systemClock.now() - timestampMarginMs, performance.now()];
    // A write through mmap changes the timestamps only if its page was clean.
    await runStep(
      ["sync", "-f", ...copy.sources.map(({ path, isFile }) => (isFile ? path : `${path}/`))],
      context,
    );
    await copyOnce(copy, { changedSince, tolerated: changedMeanwhile }, context);
    changedSince = date;
    if (pass === maxLivePasses || performance.now() - startedAt < longPassMs) return changedSince;
  }
}

/** Completes the copy. Nothing may write to the volumes meanwhile. */
export const copyRest = (copy: Copy, changedSince: number, context: WorkContext): Promise<void> =>
  copyOnce(copy, { changedSince, tolerated: [] }, context);

async function copyOnce(
  { sources, size, destination, connect }: Copy,
  { changedSince, tolerated }: { changedSince: number | undefined; tolerated: readonly number[] },
  context: WorkContext,
): Promise<void> {
  const common = ["--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--force"];
  if (size.sparseBytes !== undefined) common.push("--sparse");
  if (connect !== undefined) common.push(`--timeout=${silenceSeconds}`);
  for (const [index, { name, path, isFile }] of sources.entries()) {
    if (isFile) {
      await runStep(
        ["rsync", ...common, "--ignore-times", path, `${destination}/${name}`],
        context,
        tolerated,
      );
      continue;
    }
    const onLine = (line: string): void => {
      const percent = /^\s*[\d,.]+\s+(\d+)%/.exec(line)?.[1];
      if (percent && changedSince === undefined)
        context.report("copying", (100 * index + Number(percent)) / sources.length);
    };
    const rsync = async (...options: string[]): Promise<void> =>
      await runStep(
        ["rsync", ...common, ...options, `${path}/`, `${destination}/${name}/`],
        { ...context, onLine, ...(await connect?.()) },
        tolerated,
      );
    if (changedSince !== undefined) {
      // Size and modification time can miss a change: a program may reset the time, or write twice in one clock tick.
      const list = join(context.temporary, "changed");
      const changed = ["-type", "f", "-newerct", `@${changedSince / 1000}`, "-fprintf", list, "./%P\\0"];
      await runStep(["find", `${path}/`, ...changed], context, tolerated.length === 0 ? [] : [1]);
      if (statSync(list).size > 0) await rsync("--ignore-times", "--from0", `--files-from=${list}`);
    }
    await rsync("--delete", "--modify-window=-1", "--info=progress2");
  }
}
