/** Tests of registered results and of the controller's own files. */
import { lstatSync, readFileSync, type Stats, statSync } from "node:fs";
import { join } from "node:path";
import { isVaultText } from "../../../parsing/decode-source-file.ts";
import { asText, bindArguments, type Invocation, type Test } from "../runtime.ts";
import { isTruthy } from "../values/compare.ts";
import { Fault, isList, isMapping, mappingGet, typeNameWithArticle, type Value } from "../values/value.ts";

const flag = (result: Value, name: string, test: string): boolean => {
  if (!isMapping(result))
    throw new Fault(`${test} expects a registered result, got ${typeNameWithArticle(result)}`);
  const found = mappingGet(result, name);
  return found !== undefined && isTruthy(found);
};
const failed: Test = (input) => flag(input, "failed", "failed");
const succeeded: Test = (input) =>
  !flag(input, "failed", "succeeded") && !flag(input, "unreachable", "succeeded");

function changed(input: Value): boolean {
  if (flag(input, "changed", "changed")) return true;
  const results =
    isMapping(input) && mappingGet(input, "changed") === undefined ? mappingGet(input, "results") : undefined;
  return (
    results !== undefined &&
    isList(results) &&
    results.some((one) => isMapping(one) && flag(one, "changed", "changed"))
  );
}
/**
 * Implements `is started` and `is finished` for `async` jobs. Both are true for the result of an ordinary task, which
 * lacks these keys but has ended.
 */
const asyncJobTest =
  (name: string): Test =>
  (input) =>
    (isMapping(input) && mappingGet(input, name) === undefined) || flag(input, name, name);
const skipped: Test = (input) => flag(input, "skipped", "skipped");

function statusOf(path: Value, call: Invocation, follow = true): Stats | undefined {
  call.runtime.markImpure();
  const [name, options] = [asText(path), { throwIfNoEntry: false } as const];
  try {
    return follow ? statSync(name, options) : lstatSync(name, options);
  } catch {
    // As in Python, a path that cannot be examined counts as missing, such as one in an unreadable directory or below a
    // file.
    return undefined;
  }
}
const onDisk =
  (holds: (stats: Stats) => boolean, follow = true): Test =>
  (input, call) => {
    const stats = statusOf(input, call, follow);
    return stats !== undefined && holds(stats);
  };
const directory = onDisk((stats) => stats.isDirectory());
const file = onDisk((stats) => stats.isFile());
const link = onDisk((stats) => stats.isSymbolicLink(), false);
const exists = onDisk(() => true);

/** A mount point is on a different device than its parent, or is the root. */
const mount: Test = (input, call) => {
  const here = statusOf(input, call);
  const above = here === undefined ? undefined : statusOf(join(asText(input), ".."), call);
  return here !== undefined && above !== undefined && (here.dev !== above.dev || here.ino === above.ino);
};
const sameFile: Test = (input, call) => {
  const [one, other] = [input, bindArguments(call, ["path"], 1)[0] ?? null].map((path) => {
    const stats = statusOf(path, call);
    if (stats === undefined) throw new Fault(`same_file cannot find "${asText(path)}"`);
    return stats;
  });
  return one?.dev === other?.dev && one?.ino === other?.ino;
};

export const resultAndFileTests: Readonly<Record<string, Test>> = {
  failed,
  failure: failed,
  succeeded,
  success: succeeded,
  successful: succeeded,
  changed,
  change: changed,
  skipped,
  skip: skipped,
  finished: asyncJobTest("finished"),
  started: asyncJobTest("started"),
  reachable: (input) => !flag(input, "unreachable", "reachable"),
  unreachable: (input) => flag(input, "unreachable", "unreachable"),
  timedout: (input) => flag(input, "timedout", "timedout"),
  directory,
  is_dir: directory,
  file,
  is_file: file,
  vaulted_file: (input, call) => file(input, call) && isVaultText(readFileSync(asText(input), "utf8")),
  link,
  is_link: link,
  exists,
  mount,
  is_mount: mount,
  same_file: sameFile,
  is_same_file: sameFile,
  link_exists: onDisk(() => true, false),
  abs: (input) => asText(input).startsWith("/"),
  is_abs: (input) => asText(input).startsWith("/"),
};
