/** The step of `provision app deploy` that inspects the pulled images, and pins each to one build. */

import pLimit from "p-limit";
import { compact } from "../../../base/data/compact.ts";
import { ErrorCollector, ProvisionError } from "../../../base/errors/errors.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  CannotInspectError,
  type ImageConfig,
  type InspectImageRequest,
  inspectImage,
} from "../../../cluster/client/image-config.ts";
import { type App, MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import { withImages } from "../../../cluster/images/app-file-builds.ts";
import { parseAppDetails } from "../../../cluster/operations/apps/app-details.ts";
import { appsIn, type FileDefinition } from "../../../cluster/operations/apps/app-file.ts";
import {
  type Pin,
  planPins,
  platformIn,
  referenceFor,
  runsTagUnpinned,
} from "../../../cluster/operations/apps/plan-pins.ts";
import { isBuiltImage } from "../../../scheduler/image-store.ts";
import { pinnedTagOf } from "../../../scheduler/pinned-image.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { withTasks } from "./app-stale.ts";

/** An inspection may ask 32 agents, and the pulls tend to go to the same one. */
const maxInspections = 8;

export interface PinnedImages {
  /** By app ID. */
  readonly images: ReadonlyMap<string, { readonly config: ImageConfig; readonly reference: string }>;
  /** For `AppCommandContext`. */
  readonly keptBuilds: ReadonlySet<string>;
}

/** Inspects the images of a Compose project. `apps` are the deployed apps. Throws all errors together. */
export async function pinServiceImages(
  call: AppCommandContext,
  requests: readonly InspectImageRequest[],
  apps: readonly App[],
): Promise<PinnedImages> {
  const unpinned = requests.filter((one) =>
    apps.some((app) => app.id === one.appId && runsTagUnpinned(one, app)),
  );
  const running = await withTasks(
    call,
    unpinned.map(({ appId }) => appId),
  );
  const pins = planPins(withPullOption(call, requests), [...apps, ...running]);
  const results = await inspectAll(call, pins);
  const errors = new ErrorCollector();
  for (const result of results.values()) if (result instanceof ProvisionError) errors.add(result);
  errors.throwIfAny();
  const images = pins.map((pin) => {
    const config = results.get(pin.inspection) as ImageConfig;
    return [pin.wanted.appId, { config, reference: referenceFor(pin, config.digest) }] as const;
  });
  return { images: new Map(images), keptBuilds: keptIn(pins) };
}

/**
 * Returns the definitions of app files with pinned images. If an inspection fails, the app keeps its tag: its own agents
 * may have what the inspecting one lacks, such as another CPU, or credentials that the app fetches.
 */
export async function pinAppImages(
  call: AppCommandContext,
  declared: readonly FileDefinition[],
): Promise<{ readonly definitions: readonly FileDefinition[]; readonly keptBuilds: ReadonlySet<string> }> {
  const requests = declared
    .flatMap(appsIn)
    .flatMap(({ id, json }) => requestFor(id, json) ?? [])
    .filter(({ image }) => !image.includes("@") && !isBuiltImage(image));
  const apps = await withTasks(
    call,
    requests.map(({ appId }) => appId),
  );
  const pins = planPins(withPullOption(call, requests), apps);
  const results = await inspectAll(
    call,
    pins.filter(({ reference }) => reference === undefined),
  );
  for (const [{ image }, result] of results) {
    if (!(result instanceof ProvisionError)) continue;
    if (call.options.has("pull") || call.io.signal.aborted) throw result;
    // An agent may be back by the time of the real deploy.
    const isUndecided =
      call.options.has("dry-run") && result instanceof MarathonRejectedError && result.status === 503;
    if (!(result instanceof CannotInspectError || isUndecided))
      call.io.stderr(`warning: ${stripControls(`${image} is not pinned to a build: ${result.state}`)}\n`);
  }
  const images = new Map(
    pins.map((pin) => {
      const result = results.get(pin.inspection);
      const digest = result instanceof ProvisionError ? undefined : result?.digest;
      return [pin.wanted.appId, { reference: referenceFor(pin, digest) }];
    }),
  );
  const definitions = declared.map((one) => ({ ...one, json: withImages(one, images) }));
  return { definitions, keptBuilds: keptIn(pins) };
}

/**
 * For `restart --pull`: returns the pinned app's image with the build that its tag names now. Undefined if the app has no
 * pinned tag, or if only its instances can pull, with credentials that they fetch.
 */
export async function pullPinnedTag(call: AppCommandContext, app: App): Promise<string | undefined> {
  const request = requestFor(app.id, app);
  const image = request && pinnedTagOf(request.image);
  if (request === undefined || image === undefined) return undefined;
  try {
    const { digest } = await inspectWithProgress(call, { ...request, image, pull: true });
    return digest && `${image}@${digest}`;
  } catch (error) {
    const fetches = "fetch" in app && Array.isArray(app.fetch) && app.fetch.length > 0;
    if (fetches && error instanceof ProvisionError && !call.io.signal.aborted) return undefined;
    throw error;
  }
}

/** Undefined without an image, and for an invalid definition, which Marathon reports. */
function requestFor(appId: string, definition: object): InspectImageRequest | undefined {
  const { container, secrets } = parseAppDetails(definition) ?? {};
  const docker = container?.docker;
  if (docker === undefined) return undefined;
  const source = docker.pullConfig && secrets?.[docker.pullConfig.secret]?.source;
  return compact<InspectImageRequest>({
    appId,
    image: docker.image,
    pull: docker.forcePullImage || undefined,
    platform: platformIn(docker.parameters),
    pullConfig: source === undefined ? undefined : { source },
  });
}

const withPullOption = (
  call: AppCommandContext,
  requests: readonly InspectImageRequest[],
): readonly InspectImageRequest[] =>
  call.options.has("pull") ? requests.map((one) => ({ ...one, pull: true })) : requests;

const keptIn = (pins: readonly Pin[]): ReadonlySet<string> =>
  new Set(pins.filter(({ isKept }) => isKept).map(({ wanted }) => wanted.appId));

async function inspectAll(
  call: AppCommandContext,
  pins: readonly Pin[],
): Promise<ReadonlyMap<InspectImageRequest, ImageConfig | ProvisionError>> {
  const distinct = new Set(pins.map(({ inspection }) => inspection));
  const results = await pLimit(maxInspections).map(distinct, async (request) => {
    const result = await inspectWithProgress(call, request).catch((error: unknown) => {
      if (error instanceof ProvisionError) return error;
      throw error;
    });
    return [request, result] as const;
  });
  return new Map(results);
}

const inspectWithProgress = (
  { marathon, io }: AppCommandContext,
  request: InspectImageRequest,
): Promise<ImageConfig> =>
  inspectImage(marathon, request, (host) =>
    io.stdout(`${stripControls(`Pulling ${request.image} on ${host}`)}\n`),
  );
