/** Reads the commands of the example workflow, so that tests can run them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

export interface WorkflowCommand {
  /** For `bash -e -c`. */
  readonly run: string;
  /** The variables of the workflow, the job and the step. */
  readonly env: Readonly<Record<string, string>>;
}

const file = join(import.meta.dirname, "../../examples/github/deploy.yml");

/**
 * Returns a job's `run` steps, without the one that installs Provision. `values` maps expressions, such as
 * `secrets.PROVISION_TOKEN`, to their values. Throws if one is missing.
 */
export function workflowCommands(job: string, values: Readonly<Record<string, string>>): WorkflowCommand[] {
  const workflow = parse(readFileSync(file, "utf8"));
  const { steps, env: jobEnv }: { steps: Partial<WorkflowCommand>[]; env?: object } = workflow.jobs[job];
  const fill = (text: unknown): string =>
    String(text).replaceAll(/\$\{\{\s*(.+?)\s*\}\}/g, (_, expression: string) => {
      const value = values[expression];
      if (value === undefined) throw new Error(`the job ${job} needs a value for ${expression}`);
      return value;
    });
  return steps
    .filter(({ run }) => run !== undefined && !run.startsWith("npm install"))
    .map(({ run, env }) => {
      const variables = Object.entries({ ...workflow.env, ...jobEnv, ...env });
      return {
        run: fill(run),
        env: Object.fromEntries(variables.map(([name, value]) => [name, fill(value)])),
      };
    });
}
