/** `provision app deploy compose.yml`: deploys a Docker Compose project as a group, and prints its URLs. */

import { ErrorCollector, ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { SecretMask } from "../../../base/secrets/secret-mask.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchIngress } from "../../../cluster/client/ingress-client.ts";
import { type App, OutcomeUnknownError } from "../../../cluster/client/marathon-client.ts";
import { storeSecretValues } from "../../../cluster/client/secret-values.ts";
import { fetchVolumes } from "../../../cluster/client/volume-client.ts";
import {
  type PreviewTranslation,
  translatePreview,
} from "../../../cluster/compose/preview/translate-preview.ts";
import type { Project } from "../../../cluster/compose/project.ts";
import { readPaths } from "../../../cluster/compose/read-paths.ts";
import { projectMask } from "../../../cluster/compose/substitutions.ts";
import { translateProject } from "../../../cluster/compose/translate-project.ts";
import { type Facts, type Translation, withSecretNames } from "../../../cluster/compose/translation.ts";
import { alignColumns } from "../../../cluster/operations/status-text.ts";
import { appUrls } from "../../../scheduler/app-urls.ts";
import { redactValue } from "../../../scheduler/marathon/core/changes/redact-plan.ts";
import type { Ingress } from "../../../scheduler/traffic-report.ts";
import { type DatabasePlan, planDatabases } from "../databases/deploy-databases.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { deployApps, fetchCurrentApps } from "./app-deploy.ts";
import { exitCodeOf, type FollowResult } from "./app-follow.ts";
import { type BuiltImages, buildImages } from "./app-images.ts";
import { withTasks } from "./app-stale.ts";
import { reportProblems } from "./compose-project.ts";
import { type DeployedProject, readDeployedProject } from "./deploy-variables.ts";
import { pinServiceImages } from "./pin-images.ts";
import { checkPreview } from "./preview-check.ts";
import { PreparationStopped } from "./preview-data.ts";
import { openPreview, planPreview, reportPreview } from "./preview-plan.ts";
import { checkHostNames } from "./project-hosts.ts";
import { warnOfProjectRisks } from "./project-risks.ts";
import { commitOf, localUser } from "./release-origin.ts";
import { releaseTimeoutOf } from "./release-timeout.ts";

export async function deployProject(call: AppCommandContext): Promise<number> {
  const startedAt = Date.now();
  const [{ project, ...variables }, [apps, ingress, volumes = []]] = await allOrErrors([
    readDeployedProject(call),
    Promise.all([fetchCurrentApps(call, ["/"]), fetchIngress(call.marathon), fetchVolumes(call.marathon)]),
  ]);
  // Before the builds, during which the files may change.
  const [paths, commit] = await Promise.all([readPaths(project), commitOf(project.directory, call.io)]);
  const preview = await planPreview(call, { project, ...variables }, ingress);
  const id = preview?.id ?? translateProject(project, { paths }).id;
  const facts: Facts = {
    paths,
    apps,
    volumes: volumes.filter(({ group }) => group === id).map(({ containerPath }) => containerPath),
    reservedPorts: ingress === undefined ? [] : [ingress.port, ...(ingress.reservedPorts ?? [])],
  };
  const printed = new Set<string>();
  const translateCopy = async (known: Facts): Promise<PreviewTranslation | undefined> => {
    if (preview === undefined) return undefined;
    const translation = translatePreview(project, known, preview);
    reportProblems(call, project, translation, printed);
    await checkPreview(call, preview, { translation, paths });
    return translation;
  };
  const draftCopy = await translateCopy(facts);
  const draft = draftCopy ?? translateProject(project, facts);
  reportProblems(call, project, draft, printed);
  const sharedHosts = checkHostNames(call.io, draft, apps);
  await using resources = new AsyncDisposableStack();
  const building = buildProject(call, draftCopy?.project ?? project, draft).then((built) =>
    resources.use(built),
  );
  const [pulled, built] = await allOrErrors([pinServiceImages(call, draft.pulls, apps), building]);
  const allFacts = { ...facts, images: new Map([...pulled.images, ...built.images]) };
  const copy = await translateCopy(allFacts);
  const translation = copy ?? translateProject(project, allFacts);
  reportProblems(call, project, translation, printed);
  const around: Release["around"] =
    preview && copy && ((inner, store) => openPreview(inner, preview, copy, store));
  const databases = await planDatabases(call, translation, facts);
  const release = {
    project: copy?.project ?? project,
    translation,
    built,
    apps,
    startedAt,
    commit,
    variables,
    around,
    databases,
  };
  const code = exitCodeOf(await deployTranslation({ ...call, keptBuilds: pulled.keptBuilds }, release));
  if (code !== exitCodes.fine || call.options.has("dry-run")) return code;
  await printUrls(call, { ...translation, sharedHosts }, ingress);
  if (preview !== undefined) await reportPreview(call, preview);
  return code;
}

/** Like `Promise.all`, but waits for all the work, and throws the errors together. */
async function allOrErrors<const T extends readonly Promise<unknown>[]>(work: T) {
  const errors = new ErrorCollector();
  for (const result of await Promise.allSettled(work))
    if (result.status === "rejected") {
      if (!(result.reason instanceof ProvisionError)) throw result.reason;
      errors.add(result.reason);
    }
  errors.throwIfAny();
  return await Promise.all(work);
}

/** Build secrets may name variables from .env, and BuildKit prints build arguments. */
function buildProject(call: AppCommandContext, project: Project, draft: Translation): Promise<BuiltImages> {
  const { io } = call;
  const isSecret = ([name, value]: [string, string]): boolean =>
    redactValue(`env.${name}`, value) !== value || draft.values.some((one) => `${one.value}` === value);
  const args = draft.builds.flatMap(({ spec }) => Object.entries(spec.args ?? {}).filter(isSecret));
  const [argsMask, hideVariables] = [
    new SecretMask(new Set(args.map(([, value]) => value))),
    projectMask(project),
  ];
  const hide = (text: string): string => hideVariables(argsMask.hide(text));
  const wanted = draft.builds.flatMap(({ spec }) => spec.options ?? []);
  const named = Object.entries(project.variables).filter(([name]) =>
    wanted.some((one) => one.endsWith(`,env=${name}`)),
  );
  const env = { ...io.env, ...Object.fromEntries(named) };
  return buildImages({ ...call, io: { ...io, env, stderr: (text) => io.stderr(hide(text)) } }, draft.builds);
}

interface Release {
  readonly project: Project;
  readonly translation: Translation;
  readonly built: BuiltImages;
  readonly databases: DatabasePlan;
  /** All apps of the cluster, before the deployment. */
  readonly apps: readonly App[];
  readonly startedAt: number;
  readonly commit: Readonly<Record<string, string>>;
  readonly variables: Omit<DeployedProject, "project">;
  /** For a preview, runs its own steps before and after `store`, which sends the images and the secrets. */
  readonly around: ((call: AppCommandContext, store: () => Promise<void>) => Promise<void>) | undefined;
}

/** Nothing is sent to the cluster until Marathon has accepted the group in a dry run. */
async function deployTranslation(call: AppCommandContext, release: Release): Promise<FollowResult> {
  const { marathon, io } = call;
  const { project, translation, built, startedAt } = release;
  const { id } = translation;
  const values = [...translation.values, ...release.variables.values];
  const names = await storeSecretValues(marathon, { group: id, values, isDryRun: true });
  const json = withSecretNames(translation, names);
  const node = { kind: "map", entries: [], span: { file: project.file, line: 1, column: 1 } } as const;
  const hide = projectMask(project);
  const shown = (text: string): string => hide(withAppIds(text, release));
  const risks = [...release.variables.risks, ...warnOfProjectRisks(call, release)];
  const note = unsavedFilesNote(release);
  if (note !== undefined) io.stderr(`note: ${stripControls(note)}\n`);
  const query = {
    project: project.model.name,
    localUser: localUser(),
    ...release.commit,
    ...release.variables.query(names[translation.values.length]),
    ...(built.keptImages && { keptImages: `${built.keptImages}` }),
  };
  let isPushed = false;
  const store = async (): Promise<void> => {
    await built.push();
    isPushed = true;
    await storeSecretValues(marathon, { group: id, values });
    await release.databases.apply();
  };
  const inner: AppCommandContext = {
    ...call,
    io: { ...io, stderr: (text) => io.stderr(shown(text)) },
    defaultSeconds: releaseTimeoutOf(translation),
    project: id,
  };
  const prepare = (): Promise<void> => release.around?.(inner, store) ?? store();
  try {
    return await deployApps(inner, [{ kind: "group", id, json, node }], {
      startedAt,
      release: query,
      prepare,
      hide,
      risks,
    });
  } catch (error) {
    if (error instanceof PreparationStopped) {
      io.stderr(`${error.message}\n`);
      return error.exitCode;
    }
    throw error instanceof ProvisionError && !(error instanceof OutcomeUnknownError)
      ? reworded(error, shown)
      : error;
  } finally {
    if (isPushed) await built.prune();
  }
}

/** Marathon's messages refer to the group's JSON, which the user has not seen. */
const withAppIds = (text: string, { project, translation }: Release): string =>
  text
    .replace(`${project.file}:1: `, "")
    .replaceAll(/\/?apps\((\d+)\)\/?/g, (_, index) => `${translation.group.apps[Number(index)]?.["id"]}: `);

const reworded = (error: ProvisionError, shown: (text: string) => string): ProvisionError =>
  new ProvisionError(
    { ...error, state: shown(error.state), span: undefined },
    error.also.map((one) => reworded(one, shown)),
  );

/** Docker restarts a crashed container with its files, so a service may rely on them unnoticed. Said once per service. */
function unsavedFilesNote({ translation, apps }: Release): string | undefined {
  const added = translation.volatile.filter(({ appId }) => !apps.some(({ id }) => id === appId));
  if (added.length === 0) return undefined;
  const names = joinTruncated(
    added.map(({ service }) => service),
    10,
  );
  return `unlike under Docker, these services lose their container's files when they restart, because no volume keeps them on one agent: ${names}`;
}

async function printUrls(
  call: AppCommandContext,
  { endpoints, sharedHosts }: Translation & { readonly sharedHosts: readonly string[] },
  ingress: Ingress | undefined,
): Promise<void> {
  const { io, marathon, masterAddress } = call;
  if (endpoints.length === 0) return io.stdout("No service publishes a port.\n");
  try {
    // A certificate may have been issued during the deployment.
    const entrance = { ingress: (await fetchIngress(marathon)) ?? ingress, address: masterAddress?.() };
    const apps = await withTasks(
      call,
      endpoints.map(({ appId }) => appId),
    );
    const rows = endpoints.flatMap((endpoint) =>
      apps
        .filter(({ id }) => id === endpoint.appId)
        .flatMap((app) => appUrls({ ...app, sharedHosts }, endpoint, entrance))
        .map(({ url, note }) => [
          `${endpoint.service}:${endpoint.containerPort}`,
          url,
          note ? `(${note})` : "",
        ]),
    );
    io.stdout(`\n${stripControls(alignColumns(rows).join("\n"))}\n`);
  } catch (error) {
    // The exit code must report the deployment, which succeeded.
    if (!(error instanceof ProvisionError)) throw error;
    io.stderr(`warning: cannot list the URLs: ${stripControls(error.state)}\n`);
  }
}
