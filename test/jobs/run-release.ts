/** Runs the jobs that have not passed on the current source tree. */
import { join } from "node:path";
import { type Context, lineOf, parseArguments, type Row, resultTableOf, tableOf } from "./command-line.ts";
import { type Job, releaseLimitMinutes } from "./job.ts";
import { forgetPass, type Pass, readPasses, recordPass, sourceTreeOf, UsageError } from "./record.ts";
import { logOf, runJob } from "./run-job.ts";

const usage = `usage: npm run test:release -- [JOB...] [--rerun | --list [--json]]

Runs the release jobs that have not passed on this source tree. Default: all jobs.

  --rerun  Also run the jobs that have passed
  --list   List the jobs and their state; with --json, print their definitions`;

const treeChanged = "the source tree changed during the run";

const recordIn = (root: string): string => join(root, ".cache/release-jobs/passed.json");
const logsIn = (root: string, tree: string): string => join(root, ".cache/release-jobs", tree.slice(0, 12));

const passOf = ({ name }: Job, root: string, tree: string): Pass | undefined =>
  readPasses(recordIn(root)).find((pass) => pass.tree === tree && pass.job === name);

/** Returns the exit code: 0 if all selected jobs have passed, 130 if interrupted, otherwise 1. */
export async function release(
  jobs: readonly Job[],
  args: readonly string[],
  context: Context,
): Promise<number> {
  const { options, selected } = parseArguments(args, jobs, { rerun: { type: "boolean" } });
  if (options.help) context.print(usage);
  else if (options.json) context.print(JSON.stringify(selected));
  else if (options.list) context.print(listOf(selected, context.root));
  if (options.help || options.list) return 0;

  const { root, signal, print } = context;
  for (const variable of ["PROVISION_TEST_SEED", "PROVISION_TEST_SOAK"]) {
    if (context.env[variable] !== undefined)
      throw new UsageError(`Release jobs have fixed seeds. Unset ${variable}.`);
  }
  const tree = sourceTreeOf(root);
  // An interrupted rerun then resumes like any other run.
  if (options.rerun) for (const { name } of selected) forgetPass(recordIn(root), tree, name);
  const rows = await runPending(selected, tree, context);
  const passed = jobs.filter((job) => passOf(job, root, tree));
  print(`\n${resultTableOf(rows, root)}\n`);
  print(`${passed.length} of ${jobs.length} release jobs have passed on source tree ${tree}.`);
  if (selected.every((job) => passed.includes(job))) return 0;
  return signal.aborted ? 130 : 1;
}

function listOf(jobs: readonly Job[], root: string): string {
  const tree = sourceTreeOf(root);
  return tableOf([
    ["JOB", "MINUTES", `TREE ${tree.slice(0, 12)}`],
    ...jobs.map((job) => [job.name, String(job.minutes), passOf(job, root, tree) ? "passed" : "pending"]),
    ["total", String(jobs.reduce((sum, { minutes }) => sum + minutes, 0))],
  ]);
}

async function runPending(jobs: readonly Job[], tree: string, context: Context): Promise<readonly Row[]> {
  const { root, signal } = context;
  const rows: Row[] = [];
  for (const job of jobs) {
    const { name } = job;
    const pass = passOf(job, root, tree);
    if (pass)
      rows.push({
        name,
        status: "passed earlier",
        seconds: pass.seconds,
        log: logOf(job, logsIn(root, tree)),
      });
    else if (signal.aborted || rows.some(({ reason }) => reason === treeChanged))
      rows.push({ name, status: "not run" });
    else rows.push(await runAndRecord(job, tree, context));
  }
  return rows;
}

async function runAndRecord(job: Job, tree: string, { root, env, signal, print }: Context): Promise<Row> {
  const logDirectory = logsIn(root, tree);
  print(`${job.name}: started, about ${job.minutes} min, log in ${logOf(job, logDirectory)}`);
  const result = await runJob(job, {
    root,
    env,
    signal,
    logDirectory,
    limitMs: (job.limitMinutes ?? releaseLimitMinutes) * 60_000,
  });
  let row: Row = { name: job.name, ...result };
  if (sourceTreeOf(root) !== tree)
    row = { ...row, status: `${result.status}, not recorded`, reason: treeChanged };
  else if (result.status === "passed")
    recordPass(recordIn(root), {
      tree,
      job: job.name,
      seconds: result.seconds,
      at: new Date().toISOString(),
    });
  print(lineOf(row));
  return row;
}
