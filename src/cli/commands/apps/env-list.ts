/** `provision env list`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchVariableList } from "../../../cluster/client/project-variables.ts";
import { alignColumns } from "../../../cluster/operations/status-text.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { isPreviewApp } from "../../../scheduler/preview-label.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { fetchCurrentApps } from "./app-deploy.ts";
import { notFoundError, parseMarathonId } from "./app-inspect.ts";

/** Returns the project that the command line names. It need not be deployed yet. */
export async function namedProject(call: AppCommandContext): Promise<{ id: string; isDeployed: boolean }> {
  const id = parseMarathonId(call.words[0] ?? "", "a group");
  const apps = await fetchCurrentApps(call, [id]);
  const [app, members] = [apps.find((one) => one.id === id), apps.filter((one) => parentOf(one.id) === id)];
  if (members.some(isPreviewApp))
    throw notFoundError(
      `find the variables of ${id}`,
      "a project's previews share their variables",
      undefined,
      `name ${parentOf(id)}`,
    );
  const isDeployed = members.some(isComposeService);
  if (isDeployed || (app === undefined && members.length === 0 && id !== "/")) return { id, isDeployed };
  throw notFoundError(
    `find the variables of ${id}`,
    `${id} is not a Compose project`,
    undefined,
    app !== undefined && isComposeService(app)
      ? `variables belong to the whole project; name ${parentOf(id)}`
      : "for an app file, use its env field and provision secret set",
  );
}

export const unstoredError = (action: string, id: string): ProvisionError =>
  new ProvisionError({
    code: "marathon-refused",
    action,
    state: `the cluster has no record of the variables of ${id}`,
    why: "its current release is from Provision 0.4.0 or earlier, or the secrets key was lost",
    fix: "deploy the project once: provision app deploy compose.yml",
  });

export async function listProjectVariables(call: AppCommandContext): Promise<number> {
  const { id, isDeployed } = await namedProject(call);
  const variables = await fetchVariableList(call.marathon, id);
  const action = `list the variables of ${id}`;
  if (variables === undefined) throw unstoredError(action, id);
  if (variables.length === 0 && !isDeployed)
    throw notFoundError(
      action,
      `there is no project ${id}`,
      undefined,
      "run provision app list to see the projects",
    );
  const rows = variables.map(({ name, isEmpty, isSet, services, shapes }) => [
    name,
    isEmpty ? "(empty)" : "********",
    isSet ? "env set" : "deploy",
    [...services, shapes ?? []].flat().join(", ") || "-",
  ]);
  const lines =
    rows.length === 0
      ? [`${id} has no variables. Set one with: provision env set ${id} NAME=VALUE`]
      : alignColumns([["NAME", "VALUE", "FROM", "USED BY"], ...rows]);
  call.io.stdout(call.options.has("json") ? jsonLine(variables) : `${stripControls(lines.join("\n"))}\n`);
  return exitCodes.fine;
}
