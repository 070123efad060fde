/** The steps of `provision app deploy --preview` that a plain deploy of a Compose project lacks. */
import { randomBytes, randomUUID } from "node:crypto";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { formatDuration } from "../../../base/time/format-time.ts";
import { fetchIngress } from "../../../cluster/client/ingress-client.ts";
import {
  claimPreview,
  fetchPreview,
  type Preview,
  previewPasswords,
} from "../../../cluster/client/previews.ts";
import { unsetVariableIn } from "../../../cluster/compose/compose-messages.ts";
import { previewSettingsOf } from "../../../cluster/compose/preview/detach-services.ts";
import { variablesFix } from "../../../cluster/compose/preview/find-leaks.ts";
import {
  type PreviewSpec,
  type PreviewTranslation,
  previewUser,
} from "../../../cluster/compose/preview/translate-preview.ts";
import type { Project } from "../../../cluster/compose/project.ts";
import { idSegment } from "../../../cluster/compose/translate-project.ts";
import { shaCrypt } from "../../../provisioning/python-compat/sha-crypt.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { absoluteId, idErrors } from "../../../scheduler/marathon/model/path-id.ts";
import { type PreviewClaim, previewsGroup } from "../../../scheduler/marathon/model/preview.ts";
import {
  interpolated,
  listVariables,
  noVariables,
  type ProjectVariables,
} from "../../../scheduler/project-variables.ts";
import type { Ingress } from "../../../scheduler/traffic-report.ts";
import { badUsage } from "../../options/parse-options.ts";
import { planCopies } from "../databases/preview-copies.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import type { DeployedProject } from "./deploy-variables.ts";
import {
  PreparationStopped,
  planRestores,
  prepareData,
  type SourceData,
  sourceData,
} from "./preview-data.ts";
import { shortPreviewName } from "./preview-name.ts";

export interface PreviewPlan extends PreviewSpec {
  readonly claim: PreviewClaim;
  readonly password: string | undefined;
  /** Set if this deploy copies data. */
  readonly source: SourceData | undefined;
  readonly ingressHost: string;
  /** The values for `${NAME}`. */
  readonly variables: Project["variables"];
  /** The variables without a value that the preview's services use. */
  readonly unset: readonly string[];
}

/** Starts the salt of a preview whose empty databases get its own password. Older previews' have the project's. */
const ownPasswordMark = "v2";

const defaultLifetimeSeconds = 7 * 86_400;

/** Checks all that needs no build, and changes nothing. Undefined without `--preview`. */
export async function planPreview(
  call: AppCommandContext,
  { project, ofPreview = noVariables }: Pick<DeployedProject, "project" | "ofPreview">,
  ingress: Ingress | undefined,
): Promise<PreviewPlan | undefined> {
  const { marathon, options, io } = call;
  const name = options.value("preview");
  if (name === undefined) return undefined;
  const id = `${previewsGroup}/${idSegment(project.model.name)}/${name}`;
  const settings = previewSettingsOf(project.model, "project");
  const existing = await fetchPreview(marathon, id);
  const from = sourceToCopy(call, existing);
  const claim: PreviewClaim = {
    salt: existing?.salt ?? ownPasswordMark + randomBytes(16).toString("hex"),
    isNew: existing === undefined,
    lifetimeSeconds: settings.expires ?? defaultLifetimeSeconds,
    hasPassword: settings.public !== true,
    data: from === undefined ? undefined : { from, preparer: randomUUID() },
    dryRun: false,
  };
  await claimPreview(marathon, id, { ...claim, dryRun: true });
  const source = from === undefined ? undefined : await sourceData(call, from);
  if (ingress !== undefined && !ingress.isolatesProjects)
    io.stderr(
      "warning: the cluster does not isolate projects, so the preview's code can connect to every port of production's containers; remove cluster_isolate_projects: false or cluster_access: open, and run provision INVENTORY\n",
    );
  const unset = unsetVariables(project, ofPreview);
  if (unset.length > 0)
    io.stderr(`note: the preview has no value for ${unset.join(", ")}; ${variablesFix(id)}\n`);
  const hasData = (from ?? existing?.dataFrom) !== undefined;
  const passwords = await previewPasswords(marathon, { id, salt: claim.salt });
  const password = claim.hasPassword ? passwords.login : undefined;
  return {
    id,
    claim,
    domain: ingress?.acme?.domain,
    password,
    // HAProxy computes the hash for each request, while all apps wait. The password is random, so few rounds are enough.
    passwordHash:
      password && shaCrypt({ algorithm: "sha256", password, salt: claim.salt.slice(0, 16), rounds: 1_000 }),
    databasePassword: hasData || claim.salt.startsWith(ownPasswordMark) ? passwords.database : undefined,
    hasData,
    source,
    ingressPort: ingress?.port ?? 80,
    ingressHost: ingress?.host ?? "",
    variables: ofPreview.values[interpolated] ?? {},
    unset,
  };
}

/** Returns the variables that have neither a value nor a fallback, except those that only skipped services use. */
function unsetVariables({ model, warnings }: Project, variables: ProjectVariables): readonly string[] {
  const blank = Object.fromEntries(warnings.flatMap(unsetVariableIn).map((name) => [name, ""]));
  const isKept = (name: string): boolean => !previewSettingsOf(model.services[name] ?? {}, "service").skip;
  return listVariables({ ...variables, values: { [interpolated]: blank } })
    .filter(({ services, shapes }) => services.some(isKept) || (shapes && isKept(shapes.split(".")[1] ?? "")))
    .map(({ name }) => name);
}

/** Returns the project whose data this deploy copies. Data that is ready is never replaced. */
function sourceToCopy({ options, io }: AppCommandContext, existing: Preview | undefined): string | undefined {
  const given = options.value("data-from");
  const from = given === undefined ? undefined : absoluteId(given);
  if (from !== undefined && idErrors(from).length > 0)
    throw badUsage(
      `invalid project "${given}" for --data-from`,
      undefined,
      "name a project's group, such as /shop",
    );
  if (existing === undefined || existing.state === "removing") return from;
  const { id, state, dataFrom } = existing;
  const refusal = (problem: string, fix: string): ProvisionError =>
    new ProvisionError({ code: "marathon-refused", action: `deploy ${id}`, state: problem, fix });
  if (state === "preparing" && from === undefined)
    throw refusal(`its data from ${dataFrom} has not been cleaned`, `deploy it with --data-from ${dataFrom}`);
  if (state === "preparing" || from === undefined) return from;
  if (from !== dataFrom)
    throw refusal(
      `it already has ${dataFrom ? `data from ${dataFrom}` : "its own data"}`,
      `for a copy of ${from}, use another name with --preview`,
    );
  io.stderr(`note: the preview keeps its data. Only a new preview gets the newest backup of ${from}.\n`);
  return undefined;
}

/** Creates the preview or extends its life, and prepares its data. `store` sends the images and the secrets. */
export async function openPreview(
  call: AppCommandContext,
  { id, claim, source, databasePassword = "" }: PreviewPlan,
  translation: PreviewTranslation,
  store: () => Promise<void>,
): Promise<void> {
  const open = async (): Promise<void> => {
    await claimPreview(call.marathon, id, claim);
    await store();
  };
  if (claim.data === undefined || source === undefined) return await open();
  const { snapshots, databases } = source;
  const copies = await planCopies(call, translation, databases);
  const restores = planRestores(translation, snapshots, claim.data.from, copies);
  await open();
  try {
    await prepareData(call, translation, { ...claim.data, restores, copies, password: databasePassword });
  } catch (error) {
    // A thrown error exits with the code that means "nothing changed".
    if (!(error instanceof ProvisionError) || call.io.signal.aborted) throw error;
    call.io.stderr(`${formatAnyError(error, call.io)}\n`);
    throw new PreparationStopped(exitCodes.hostFailed);
  }
}

/** The password is printed only on a terminal, because the log of a CI job may be public. */
export async function reportPreview(
  { io, marathon }: AppCommandContext,
  { id, password, claim }: PreviewPlan,
): Promise<void> {
  const name = shortPreviewName(id);
  // The life starts over now, because filling the preview may have taken long. The earlier time stays if this fails.
  await claimPreview(marathon, id, { ...claim, isNew: false, data: undefined }).catch(() => undefined);
  if (password !== undefined)
    io.stdout(
      `Log in as ${previewUser}. ${io.isTTY ? `Password: ${password}` : `For the password, run: provision app preview password ${name}`}\n`,
    );
  io.stdout(
    `The preview ${name} expires in ${formatDuration(claim.lifetimeSeconds * 1000)}, unless you deploy it again.\n`,
  );
  // The exit code must report the deployment, which succeeded.
  const ingress = await fetchIngress(marathon).catch(() => null);
  if (ingress === undefined || ingress?.exposesInternalPorts)
    io.stderr(
      `warning: the preview's ports are open without a password, because ${ingress ? "the cluster has no firewall; set cluster_access: closed" : "no ingress is running"}\n`,
    );
}
