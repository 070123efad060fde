/** Reads the project that `app deploy` names, with the variables that the cluster stores for it. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  fetchVariables,
  type StoredVariables,
  variablesQuery,
  variablesValue,
} from "../../../cluster/client/project-variables.ts";
import type { SecretValue } from "../../../cluster/client/secret-values.ts";
import { variablesFix } from "../../../cluster/compose/preview/find-leaks.ts";
import type { Project } from "../../../cluster/compose/project.ts";
import { idSegment } from "../../../cluster/compose/translate-project.ts";
import { readWithVariables } from "../../../cluster/compose/variables/read-with-variables.ts";
import { previewsGroup } from "../../../scheduler/marathon/model/preview.ts";
import type { ProjectVariables } from "../../../scheduler/project-variables.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { warn } from "./app-warnings.ts";
import { projectRequestOf } from "./compose-project.ts";
import { originMarksOf } from "./release-origin.ts";
import { parseAssignments, parseNames } from "./variable-arguments.ts";

export interface DeployedProject {
  readonly project: Project;
  /** Set for a preview. */
  readonly ofPreview?: ProjectVariables;
  /** To store with the release. */
  readonly values: readonly SecretValue[];
  /** For `deployApps`. */
  readonly risks: readonly string[];
  /** Returns the release's query parameters, given the secret that holds `values`. */
  query(secret: string | undefined): Record<string, string>;
}

export async function readDeployedProject(call: AppCommandContext): Promise<DeployedProject> {
  const { options, marathon, io } = call;
  if (options.has("preview")) return await readPreviewProject(call);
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

/** Reads the variables of `/previews/PROJECT`, and stores none. */
async function readPreviewProject(call: AppCommandContext): Promise<DeployedProject> {
  let id = `${previewsGroup}/PROJECT`;
  if (call.options.has("set") || call.options.has("unset"))
    throw badUsage("a preview stores no variables", undefined, variablesFix(id));
  const fetch = ({ name }: { readonly name: string }): Promise<StoredVariables> => {
    id = `${previewsGroup}/${idSegment(name)}`;
    return fetchVariables(call.marathon, id);
  };
  const request = { fetch, changes: new Map(), released: [], isPreview: true };
  const { project, variables } = await readWithVariables(projectRequestOf(call), request).catch(
    (error: unknown) => {
      if (!(error instanceof ProvisionError) || error.code !== "bad-app" || error.fix !== undefined)
        throw error;
      throw new ProvisionError({
        ...error,
        fix: `if a variable or an env_file is missing, ${variablesFix(id)}`,
      });
    },
  );
  return { project, ofPreview: variables, values: [], risks: [], query: () => ({}) };
}
