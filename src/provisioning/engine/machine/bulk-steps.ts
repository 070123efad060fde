/**
 * Steps of several loop items in one message. They run behind the steps of the item at hand, and none of them can see
 * what another one does (task/bulk-items.ts). An item whose steps failed or did not run is not told of here: it has
 * its turn later. Items that run the same program share one call of it.
 */

import { shellWords } from "../../../base/shell-quote.ts";
import { compileFiles, type NewContent, readDone } from "../../host/compile-files.ts";
import { compileRuns } from "../../host/compile-runs.ts";
import { compileStep, readStepResult } from "../../host/compile-step.ts";
import type { Answers, Question } from "../../host/question.ts";
import type { RunStep, Step, StepResult } from "../../host/step.ts";
import type { Frame, FrameResult } from "../../transport/session.ts";
import type { FramedStep } from "./steps-to-scripts.ts";

/** How the steps of an item travel. */
export type Delivery =
  /** The item needs no steps, and no other item in the message changes what it looked at. */
  | { readonly by: "nothing" }
  /** The item needs no steps once the items before it have written the file at `path`. */
  | { readonly by: "others"; readonly path: string }
  /**
   * The item writes one file, by one script with others of its kind. If later items write the same file, only the last
   * content is sent.
   */
  | { readonly by: "file"; readonly kind: string; readonly content: NewContent }
  /** The item runs programs that can take the operands of many items in one call. */
  | { readonly by: "runs"; readonly steps: readonly RunStep[] }
  | { readonly by: "itself" };

export interface BulkItem {
  readonly index: number;
  readonly questions: readonly Question[];
  readonly answers: Answers;
  readonly steps: readonly FramedStep[];
  readonly delivery: Delivery;
  /**
   * Questions for the item's registered result. They are asked at the end of the message: no other item changes their
   * answers.
   */
  readonly after: readonly Question[];
}

export interface DoneItem extends BulkItem {
  readonly results: readonly StepResult[];
}

/** Paths that must have one name only: under a second name an item could change what another one looked at. */
export interface GuardedPaths {
  readonly folders: readonly string[];
  /** None of them may be a link. */
  readonly noLinks: readonly string[];
}

/** Items whose steps travel with those of the item ahead of them. */
export interface Bulk {
  readonly items: readonly BulkItem[];
  readonly guarded: GuardedPaths;
}

export interface BulkFrames {
  readonly frames: readonly Frame[];
  /** The items whose steps all ended well. */
  read(outcomes: readonly (FrameResult | undefined)[]): readonly DoneItem[];
}

export interface BulkOptions {
  readonly stepTimeoutMs: number;
  readonly withEnvironment: (script: string) => string;
}

/** Frames that belong together, and the items whose work they do. */
interface Part {
  readonly frames: readonly Frame[];
  readonly read: (outcomes: readonly (FrameResult | undefined)[]) => readonly DoneItem[];
}

export function bulkFrames({ items, guarded }: Bulk, options: BulkOptions): BulkFrames {
  if (items.length === 0) return { frames: [], read: () => [] };
  const guard: Frame = {
    kind: "ask",
    script: aliasGuard(
      guarded,
      items.some(({ steps }) => steps.some(unmakes)),
    ),
    timeoutMs: options.stepTimeoutMs,
    onlyAfterSuccess: true,
  };
  const parts = partsOf(items, options);
  return {
    frames: [guard, ...parts.flatMap(({ frames }) => frames)],
    read: ([guardEnd, ...outcomes]) => {
      if (guardEnd === undefined || guardEnd.skipped || guardEnd.timedOut || guardEnd.code !== 0) return [];
      let from = 0;
      return parts.flatMap(({ frames, read }) => {
        const own = outcomes.slice(from, from + frames.length);
        from += frames.length;
        return read(own);
      });
    },
  };
}

/** Steps that remove or link something: a folder whose path leads through it may be another one afterwards. */
const unmakes = (step: Step): boolean => step.do === "run" && /^(rm|rmdir|ln)$/.test(step.argv[0] ?? "");

function partsOf(items: readonly BulkItem[], options: BulkOptions): Part[] {
  const files = new Map<string, WrittenFile[]>();
  const written = new Map<string, WrittenFile>();
  const right: BulkItem[] = [];
  const runs: BulkItem[] = [];
  const alone: BulkItem[] = [];
  for (const item of items) {
    const { delivery } = item;
    if (delivery.by === "file") noteFile(files, written, item, delivery);
    else if (delivery.by === "runs") runs.push(item);
    else if (delivery.by === "itself") alone.push(item);
    // Another item writes that file, and this one ends as that does. Where none does, the steps before the bulk wrote it.
    else (delivery.by === "others" ? (written.get(delivery.path)?.items ?? right) : right).push(item);
  }
  return [
    { frames: [], read: () => right.map(asDone) },
    ...(runs.length === 0 ? [] : [runsPart(runs, options)]),
    ...[...files.values()].map((group) => filesPart(group, options)),
    ...alone.map((item) => itemPart(item, options)),
  ];
}

interface WrittenFile {
  content: NewContent;
  readonly items: BulkItem[];
}

function noteFile(
  files: Map<string, WrittenFile[]>,
  written: Map<string, WrittenFile>,
  item: BulkItem,
  { kind, content }: Extract<Delivery, { by: "file" }>,
): void {
  const known = written.get(content.step.path);
  if (known !== undefined) {
    known.content = content;
    known.items.push(item);
    return;
  }
  const file: WrittenFile = { content, items: [item] };
  written.set(content.step.path, file);
  const group = files.get(kind);
  if (group === undefined) files.set(kind, [file]);
  else group.push(file);
}

/** All codes that these scripts end with: the frames behind them run even if an item failed. */
const anyEnd = [0, 1, 2, 126, 127];

function runsPart(items: readonly BulkItem[], { stepTimeoutMs, withEnvironment }: BulkOptions): Part {
  const script = compileRuns(
    items.flatMap(({ delivery }) => (delivery.by === "runs" ? [delivery.steps] : [])),
  );
  const frame: Frame = {
    kind: "ask",
    script: withEnvironment(script),
    timeoutMs: stepTimeoutMs,
    onlyAfterSuccess: true,
    okCodes: anyEnd,
  };
  return { frames: [frame], read: ([outcome]) => doneOf(items, outcome).map(asDone) };
}

function filesPart(files: readonly WrittenFile[], { stepTimeoutMs }: BulkOptions): Part {
  const script = compileFiles(files.map(({ content }) => content));
  const frame: Frame = {
    kind: "ask",
    script,
    timeoutMs: stepTimeoutMs,
    onlyAfterSuccess: true,
    okCodes: anyEnd,
  };
  return {
    frames: [frame],
    read: ([outcome]) => doneOf(files, outcome).flatMap(({ items }) => items.map(asDone)),
  };
}

function doneOf<T extends object>(things: readonly T[], outcome: FrameResult | undefined): T[] {
  if (outcome === undefined || outcome.skipped || outcome.timedOut) return [];
  const done = readDone(things.length, outcome);
  return things.filter((_, at) => done.has(at));
}

const asDone = (item: BulkItem): DoneItem => ({
  ...item,
  results: item.steps.map(() => ({ ok: true, code: 0, stdout: empty, stderr: empty, elapsedMs: 0 })),
});
const empty = new Uint8Array();

function itemPart(item: BulkItem, { stepTimeoutMs: timeoutMs, withEnvironment }: BulkOptions): Part {
  const frames = item.steps.map((step): Frame => {
    const { script, stdin, stream, okCodes, runsForeignCode } = compileStep(step);
    return {
      kind: runsForeignCode ? "step" : "ask",
      script: withEnvironment(script),
      timeoutMs,
      okCodes,
      onlyAfterSuccess: true,
      stdin,
      stream,
    };
  });
  const read = (outcomes: readonly (FrameResult | undefined)[]): DoneItem[] => {
    const results = item.steps.flatMap((step, at) => {
      const outcome = outcomes[at];
      return outcome === undefined || outcome.skipped ? [] : [readStepResult(step, outcome)];
    });
    const isDone = results.length === item.steps.length && results.every(({ ok }) => ok);
    return isDone ? [{ ...item, results }] : [];
  };
  return { frames, read };
}

/**
 * Fails if a part of a folder's path is a link, as the folder has a second name then. A single folder may have one,
 * unless a step could remove a part of its path. Of a folder that is not there yet, the nearest one above it counts.
 */
const aliasGuard = ({ folders, noLinks }: GuardedPaths, isStrict: boolean): string => `
for f in ${shellWords(noLinks)}; do [ ! -L "$f" ] || exit 1; done
p() { d=$1 r=; while [ -n "$d" ] && [ ! -d "$d" ]; do [ ! -L "$d" ] || return 1; r=/\${d##*/}$r d=\${d%/*}; done; cd -P -- "\${d:-/}" && r=\${PWD%/}$r; }
set -- ${shellWords(folders)}
${isStrict ? "" : "[ $# -gt 1 ] || exit 0"}
for f do p "$f" && [ "\${r:-/}" = "$f" ] || exit 1; done; exit 0`;
