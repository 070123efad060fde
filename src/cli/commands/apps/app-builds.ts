/** Runs the builds of `provision app deploy`, on this machine's Docker or on `--builder`, and reads their results. */

import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { startTimer } from "../../../base/time/timers.ts";
import {
  type BuildRequest,
  buildImage,
  type LocalImage,
  platformOf,
} from "../../../cluster/images/build-image.ts";
import { type Builder, withBuilder } from "../../../cluster/images/builder.ts";
import { checkDocker } from "../../../cluster/images/check-docker.ts";
import {
  controllerMachine,
  type DockerMachine,
  hostMachine,
} from "../../../cluster/images/docker-machine.ts";
import type { ImageStore } from "../../../cluster/images/image-store.ts";
import type { RegistryHost } from "../../../cluster/images/registry-store.ts";
import { uploadImage } from "../../../cluster/images/upload-image.ts";
import { groupAsRoot } from "../../cluster-access/registry-access.ts";
import { runtimeCacheDir } from "../../cluster-access/runtime-vars.ts";
import type { CliIo } from "../../io.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

/** A build that is done within this time prints nothing. */
const quietBuildMs = 3_000;

export function builderOf({ options, cluster, io }: AppCommandContext): RegistryHost | undefined {
  const name = options.value("builder");
  if (name === undefined) return undefined;
  if (cluster === undefined)
    throw badUsage(
      "--builder cannot be used with a Marathon URL",
      "it reaches the host's Docker over SSH",
      "use -i INVENTORY, or omit --builder to build on this machine",
    );
  const agents = groupAsRoot(cluster, "mesos_slaves", io);
  const found = agents.find((agent) => agent.name === name);
  if (found !== undefined) return found;
  throw badUsage(
    `--builder ${name} is not an agent in the inventory`,
    "only agents have Docker",
    `--builder ${agents[0]?.name ?? "AGENT"}`,
  );
}

export interface BuildPlace {
  readonly builder: RegistryHost | undefined;
  /** The output of `uname -m` on each agent that could be the builder. */
  readonly candidates: ReadonlyMap<string, string>;
}

/** Builds in the given order. Returns the images by app id; apps with the same build share one. */
export async function runBuilds(
  requests: readonly BuildRequest[],
  { builder, candidates }: BuildPlace,
  io: CliIo,
): Promise<ReadonlyMap<string, LocalImage>> {
  const { signal } = io;
  const agentFor = (platform: string | undefined): string | undefined =>
    [...candidates].find(([, machine]) => platformOf(machine) === platform)?.[0];
  const buildAll = async ({ env, build }: Builder): Promise<ReadonlyMap<string, LocalImage>> => {
    const [first] = requests;
    const check = { env, signal, builder: builder?.name, agent: agentFor(first?.platform) };
    const native = await checkDocker(first?.appId ?? "", check);
    const emulated = requests.find(({ platform }) => platform !== native)?.platform;
    if (builder === undefined && emulated !== undefined) {
      const agent = agentFor(emulated);
      const hint = agent === undefined ? "" : ` To build at native speed, add --builder ${agent}`;
      io.stderr(
        stripControls(
          `note: this Docker runs on ${native}, so it emulates ${emulated}, which is slow.${hint}`,
        ),
      );
      io.stderr("\n");
    }
    const built = new Map<string, LocalImage>();
    for (const request of requests) {
      const same = requests.find(
        ({ appId, spec }) => built.has(appId) && isDeepStrictEqual(spec, request.spec),
      );
      const title = `Building ${request.appId}${builder === undefined ? "" : ` on ${builder.name}`}`;
      const run = () => withProgress(title, io, (onLine) => build(request, { env, signal, onLine }));
      built.set(request.appId, (same && built.get(same.appId)) ?? (await run()));
    }
    return built;
  };
  return builder === undefined
    ? await buildAll({ env: io.env, build: buildImage })
    : await withBuilder(builder, io, buildAll);
}

async function withProgress<T>(
  title: string,
  io: CliIo,
  work: (onLine: (line: string) => void) => Promise<T>,
): Promise<T> {
  io.stdout(`${stripControls(title)}\n`);
  let held: string[] | undefined = [];
  const show = (): void => {
    io.stderr(held?.join("") ?? "");
    held = undefined;
  };
  const timer = startTimer(quietBuildMs, show);
  try {
    return await work((line) => {
      const text = `  ${stripControls(line)}\n`;
      if (held === undefined) io.stderr(text);
      else held.push(text);
    });
  } catch (error) {
    show();
    throw error;
  } finally {
    timer.stop();
  }
}

async function onMachine<T>(
  builder: RegistryHost | undefined,
  io: CliIo,
  work: (machine: DockerMachine) => Promise<T>,
): Promise<T> {
  if (builder === undefined) return await work(controllerMachine(io));
  const session = await builder.connect(io.signal);
  return await work(hostMachine(session, builder.become())).finally(() => session.close());
}

/** Returns the number of bytes sent. */
export const uploadBuilt = (
  image: LocalImage,
  store: ImageStore,
  { builder, io }: { readonly builder: RegistryHost | undefined; readonly io: CliIo },
): Promise<number> =>
  onMachine(builder, io, (machine) =>
    uploadImage(image, store, { machine, cacheDirectory: join(runtimeCacheDir(io), "layers") }),
  );

/** Removes a deploy's images from the builder, whose build cache keeps their layers. */
export const removeFromBuilder = (
  builder: RegistryHost,
  images: readonly LocalImage[],
  io: CliIo,
): Promise<unknown> =>
  onMachine(builder, io, async (machine) => {
    const names = new Set(images.flatMap(({ names }) => names));
    return await buffer((await machine("remove the built images", 'exec docker rmi "$@"', ...names)).output);
  });
