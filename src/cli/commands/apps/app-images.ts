/** The steps of `provision app deploy` that concern built images: build, push and prune. */

import { stripControls } from "../../../base/text/strip-controls.ts";
import type { ImageConfig } from "../../../cluster/client/image-config.ts";
import { type AppBuild, buildsIn, withImages } from "../../../cluster/images/app-file-builds.ts";
import { type LocalImage, platformFor } from "../../../cluster/images/build-image.ts";
import type { RegistryHost } from "../../../cluster/images/registry-store.ts";
import type { FileDefinition } from "../../../cluster/operations/apps/app-file.ts";
import { referenceOf } from "../../../scheduler/image-store.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import type { CliIo } from "../../io.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { openApiRegistry } from "./api-registry.ts";
import { builderOf, removeFromBuilder, runBuilds, uploadBuilt } from "./app-builds.ts";
import type { DeployRegistry } from "./deploy-registry.ts";
import { openSshRegistry } from "./ssh-registry.ts";

export interface BuiltImages extends AsyncDisposable {
  /** By app id. */
  readonly images: ReadonlyMap<string, { readonly reference: string; readonly config: ImageConfig }>;
  /** How many builds of each app the registry keeps. Undefined until it is installed. */
  readonly keptImages?: number | undefined;
  /**
   * Copies the images to the registry, which it installs if necessary. Call it before deploying them. The second copy is
   * made while the deployment runs.
   */
  push(): Promise<void>;
  /** Removes old images. Call it once Marathon has accepted or rejected the new ones. It only warns if it fails. */
  prune(): Promise<void>;
}

const nothing = async (): Promise<void> => {};

/**
 * Builds the images in the given order. Changes nothing on the cluster. `ownerOf` returns the group or app that is
 * deployed as a whole with an app.
 */
export async function buildImages(
  call: AppCommandContext,
  builds: readonly AppBuild[],
  ownerOf: (appId: string) => string = parentOf,
): Promise<BuiltImages> {
  const { cluster, options, marathon, io } = call;
  const builder = builderOf(call);
  const [first] = builds;
  if (first === undefined) {
    if (builder !== undefined) io.stderr("note: --builder has no effect, because nothing has a build\n");
    return { images: new Map(), push: nothing, prune: nothing, [Symbol.asyncDispose]: nothing };
  }
  const registry =
    cluster === undefined
      ? await openApiRegistry(marathon, first.appId, io.signal)
      : await openSshRegistry(call, cluster);
  // A registry that cannot be reached ends the build at once.
  const unreachable = new AbortController();
  try {
    const { machines } = registry;
    const requests = builds.map((one) => ({
      ...one,
      platform: platformFor(one.appId, one.spec, [...machines.values()]),
    }));
    if (!options.has("dry-run")) registry.check().catch((error: unknown) => unreachable.abort(error));
    const signal = AbortSignal.any([io.signal, unreachable.signal]);
    const candidates = cluster === undefined ? new Map() : machines;
    const built = await runBuilds(requests, { builder, candidates }, { ...io, signal });
    const apps = [...built].map(([appId, image]) => {
      const owner = ownerOf(appId);
      return { appId, owner, image: { ...image, tag: registry.tagFor(image.tag, owner) } };
    });
    return imagesOf(apps, { registry, builder, io });
  } catch (error) {
    await registry.close();
    throw unreachable.signal.aborted ? unreachable.signal.reason : error;
  }
}

interface BuiltApp {
  readonly appId: string;
  readonly owner: string;
  readonly image: LocalImage;
}

interface Route {
  readonly registry: DeployRegistry;
  readonly builder: RegistryHost | undefined;
  readonly io: CliIo;
}

function imagesOf(apps: readonly BuiltApp[], { registry, builder, io }: Route): BuiltImages {
  const warn = (what: string, error: unknown): void => {
    const why = stripControls(error instanceof Error ? error.message : String(error));
    if (!io.signal.aborted) io.stderr(`warning: ${what}. ${why}\n`);
  };
  const onPushed = ({ tag }: LocalImage, host: string, bytes: number): void => {
    const ids = apps.filter(({ image }) => image.tag === tag).map(({ appId }) => appId);
    io.stdout(`${stripControls(`Pushed ${ids.join(", ")} to ${host}`)} (${sizeText(bytes)})\n`);
  };
  const isRemote = /^(?:ssh|tcp):/.test(io.env["DOCKER_HOST"] ?? "");
  const isDaemonNear = builder === undefined && process.platform === "linux" && !isRemote;
  let copying: Promise<void> | undefined;
  return {
    images: new Map(apps.map(({ appId, image }) => [appId, { ...image, reference: referenceOf(image.tag) }])),
    keptImages: registry.keptImages,
    async push() {
      const copies: (() => Promise<readonly unknown[]>)[] = [];
      for (const [owner, own] of Map.groupBy(apps, ({ owner }) => owner)) {
        const images = [...new Map(own.map(({ image }) => [image.tag, image])).values()];
        copies.push(
          await registry.push({
            owner,
            images,
            isDaemonNear,
            onPushed,
            upload: (image, store) => uploadBuilt(image, store, { builder, io }),
          }),
        );
      }
      copying = (async () => {
        for (const copy of copies)
          for (const failure of await copy().catch((error: unknown) => [error]))
            warn("the new images have only one copy", failure);
      })();
    },
    async prune() {
      await copying;
      if (io.signal.aborted) return;
      const { removed, failure } = await registry
        .prune()
        .catch((failure: unknown) => ({ removed: 0, failure }));
      if (removed > 0)
        io.stdout(`Removed ${removed} old image${removed === 1 ? "" : "s"} from the registry.\n`);
      if (failure !== undefined) warn("old images were not removed", failure);
    },
    async [Symbol.asyncDispose]() {
      await copying;
      await registry.close();
      if (builder === undefined || io.signal.aborted) return;
      const images = apps.map(({ image }) => image);
      await removeFromBuilder(builder, images, io).catch((error: unknown) =>
        warn(`the built images stay on ${builder.name} until a later build`, error),
      );
    },
  };
}

/** Builds the apps that have `container.docker.build`, and calls `deploy` with definitions that name their images. */
export async function withBuilds<T>(
  call: AppCommandContext,
  declared: readonly FileDefinition[],
  deploy: (built: readonly FileDefinition[], push?: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const builds = declared.flatMap((one) =>
    buildsIn(one, call.io.cwd).map((build) => ({ ...build, owner: one.id })),
  );
  const owners = new Map(builds.map(({ appId, owner }) => [appId, owner]));
  await using built = await buildImages(call, builds, (appId) => owners.get(appId) ?? appId);
  if (builds.length === 0) return await deploy(declared);
  const result = await deploy(
    declared.map((one) => ({ ...one, json: withImages(one, built.images) })),
    built.push,
  );
  // Not after an error: Marathon may yet accept a request that was not answered.
  await built.prune();
  return result;
}

const sizeText = (bytes: number): string =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
