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
import { previewSettingsOf } from "../../../cluster/compose/preview/detach-services.ts";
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
import type { Ingress } from "../../../scheduler/traffic-report.ts";
import { badUsage } from "../../options/parse-options.ts";
import { planCopies } from "../databases/preview-copies.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { PreparationStopped, planRestores, prepareData, sourceData } from "./preview-data.ts";
import { shortPreviewName } from "./preview-name.ts";

export interface PreviewPlan extends PreviewSpec {
  readonly claim: PreviewClaim;
  readonly password: string | undefined;
}

const defaultLifetimeSeconds = 7 * 86_400;

/** Checks all that needs no build, and changes nothing. Undefined without `--preview`. */
export async function planPreview(
  call: AppCommandContext,
  project: Project,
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
    salt: existing?.salt ?? randomBytes(16).toString("hex"),
    isNew: existing === undefined,
    lifetimeSeconds: settings.expires ?? defaultLifetimeSeconds,
    hasPassword: settings.public !== true,
    data: from === undefined ? undefined : { from, preparer: randomUUID() },
    dryRun: false,
  };
  await claimPreview(marathon, id, { ...claim, dryRun: true });
  if (from !== undefined) await sourceData(call, from);
  const warn = (text: string): void => io.stderr(`warning: ${text}\n`);
  if (ingress?.isolatesProjects !== true)
    warn(
      "the cluster does not isolate projects, so the preview can connect to production's services; set cluster_network: routed and cluster_isolate_projects: true",
    );
  const services = Object.values(project.model.services);
  if (from !== undefined && !services.some((service) => previewSettingsOf(service, "service").clean))
    warn(
      `the preview gets the real data of ${from}, and its services may act on it, such as by mailing customers; add a cleaning command as x-provision.preview.clean`,
    );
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
    databasePassword: (from ?? existing?.dataFrom) === undefined ? undefined : passwords.database,
  };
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
  { id, claim, databasePassword = "" }: PreviewPlan,
  translation: PreviewTranslation,
  store: () => Promise<void>,
): Promise<void> {
  const open = async (): Promise<void> => {
    await claimPreview(call.marathon, id, claim);
    await store();
  };
  if (claim.data === undefined) return await open();
  const { snapshots, databases } = await sourceData(call, claim.data.from);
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
