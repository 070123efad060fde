/** Reads the project that `app deploy` names, with the variables that the cluster stores for it. */
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  fetchVariables,
  type StoredVariables,
  variablesQuery,
  variablesValue,
} from "../../../cluster/client/project-variables.ts";
import type { SecretValue } from "../../../cluster/client/secret-values.ts";
import type { Project } from "../../../cluster/compose/project.ts";
import { idSegment } from "../../../cluster/compose/translate-project.ts";
import { readWithVariables } from "../../../cluster/compose/variables/read-with-variables.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { warn } from "./app-warnings.ts";
import { projectRequestOf, readNamedProject } from "./compose-project.ts";
import { originMarksOf } from "./release-origin.ts";
import { parseAssignments, parseNames } from "./variable-arguments.ts";

export interface DeployedProject {
  readonly project: Project;
  /** To store with the release. */
  readonly values: readonly SecretValue[];
  /** For `deployApps`. */
  readonly risks: readonly string[];
  /** Returns the release's query parameters, given the secret that holds `values`. */
  query(secret: string | undefined): Record<string, string>;
}

export async function readDeployedProject(call: AppCommandContext): Promise<DeployedProject> {
  const { options, marathon, io } = call;
  // A preview must not get production's values.
  if (options.has("preview")) {
    if (options.has("set") || options.has("unset"))
      throw badUsage(
        "a preview stores no variables",
        undefined,
        "pass them in the environment, or with --env-file",
      );
    return { project: await readNamedProject(call), values: [], risks: [], query: () => ({}) };
  }
  const assigned = [...parseAssignments(options.all("set"))];
  const released = assigned.flatMap(([name, value]) => (value === undefined ? name : []));
  const changes = new Map([
    ...assigned.filter(([, value]) => value !== undefined),
    ...parseNames(options.all("unset")).map((name) => [name, undefined] as const),
  ]);
  let claim: Record<string, string> = {};
  let stored: StoredVariables = { id: "", release: 0, deployed: {} };
  const { project, variables, filled, stale, replaced, contested } = await readWithVariables(
    projectRequestOf(call),
    {
      changes,
      released,
      async fetch({ name, namedBy }, directory) {
        claim = { project: name, namedBy, marks: (await originMarksOf(directory, io)).join() };
        stored = await fetchVariables(marathon, `/${idSegment(name)}`, claim);
        return stored;
      },
    },
  );
  const named = (names: readonly string[]): string => stripControls(joinTruncated(names, 10));
  if (filled.length > 0) io.stdout(`Using the cluster's value of ${named(filled)}.\n`);
  if (replaced.length > 0) io.stdout(`This release changes the value of ${named(replaced)}.\n`);
  if (stale.length > 0)
    io.stderr(`note: ignoring this machine's value of ${named(stale)}, which provision env has replaced\n`);
  const risks = contested.flatMap((name) =>
    warn(
      call,
      `this machine's file has another ${name} than the one that was deployed from elsewhere. If yours is stale or for development, remove it from the file`,
      `replace the cluster's ${name} with this machine's`,
    ),
  );
  return {
    project,
    risks,
    values: variablesValue(variables),
    query: (secret) => ({ ...claim, ...variablesQuery(stored, secret, [...changes.keys(), ...released]) }),
  };
}
