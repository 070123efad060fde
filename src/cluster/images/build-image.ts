/** Builds an image with the Docker that the environment selects, using BuildKit or the classic builder as `docker build` chooses. */

import { createHash } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";
import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { isProcessAffectingEnvVar } from "../../base/process/docker-client-env.ts";
import { ProgramFailed, type ProgramOptions, runProgram } from "../../base/process/run-program.ts";
import { systemClock } from "../../base/time/clock.ts";
import { type ImageConfig, parseImageConfig } from "../client/image-config.ts";
import { newBuildName, removeExpiredBuildNames } from "./build-names.ts";
import type { BuildSpec } from "./build-spec.ts";

export interface LocalImage {
  /** The ID in the Docker that built it. */
  readonly id: string;
  /** The names there that only this build has, including those of the builds that it starts from. */
  readonly names: readonly string[];
  /** The image's tag in the registry. */
  readonly tag: string;
  readonly config: ImageConfig;
}

export interface BuildRequest {
  readonly appId: string;
  readonly spec: BuildSpec;
  /** Such as "linux/amd64". */
  readonly platform: string;
  /** Set on a builder. Its Docker also runs tasks, so the image gets no name that one of them could use. */
  readonly remote?: { readonly options: readonly string[]; readonly memoryMib: number } | undefined;
}

export type DockerOptions = Pick<ProgramOptions, "env" | "signal" | "onLine">;

const architectures: Readonly<Record<string, string>> = { x86_64: "amd64", aarch64: "arm64" };

export const platformOf = (machine: string): string => `linux/${architectures[machine] ?? machine}`;

/** Chooses the one platform to build for. `machines` holds the output of `uname -m` on each agent. */
export function platformFor(appId: string, { platforms }: BuildSpec, machines: readonly string[]): string {
  const offered = [...new Set(machines.map(platformOf))].sort();
  const isWanted = (platform: string): boolean =>
    !platforms?.length || platforms.some((wanted) => `${wanted}/`.startsWith(`${platform}/`));
  const [only, ...more] = offered.filter(isWanted);
  if (only !== undefined && more.length === 0) return only;
  throw buildError(
    appId,
    `the agents run ${offered.join(" and ")}${only === undefined ? `, but the build is for ${platforms?.join(", ")}` : ""}`,
    offered.length === 1
      ? `add ${offered[0]} to the build's platforms`
      : "list one of them in the build's platforms, and keep the app on those agents with a constraint",
  );
}

export const buildError = (appId: string, state: string, fix?: string, cause?: unknown): ProvisionError =>
  new ProvisionError({ code: "bad-app", action: `build the image of ${appId}`, state, fix, cause });

const inspectionSchema = z.tuple([
  z.object({
    Id: z.string(),
    Os: z.string(),
    Architecture: z.string(),
    RootFS: z.object({ Layers: z.array(z.string()).default([]) }),
    Config: z.record(z.string(), z.unknown()).nullable(),
  }),
]);

export async function buildImage(request: BuildRequest, options: DockerOptions): Promise<LocalImage> {
  const { appId, platform } = request;
  try {
    const names = await runBuild(request, options);
    const [inspected] = await Promise.all([
      inspectBuild(appId, names[0], options),
      removeExpiredBuildNames(systemClock.now(), options.env),
    ]);
    const [{ Id, Os, Architecture, RootFS, Config }] = inspectionSchema.parse(JSON.parse(inspected));
    if (`${Os}/${Architecture}` !== platform)
      throw buildError(
        appId,
        `Docker built it for ${Os}/${Architecture}, but the agents run ${platform}`,
        `start FROM an image for ${platform}, and install Docker's buildx plugin`,
      );
    // Not the ID: it also covers timestamps and, in Docker's containerd store, attestations that differ on every build.
    const content = JSON.stringify([platform, RootFS.Layers, { ...Config, Image: undefined }]);
    const tag = createHash("sha256").update(content).digest("hex").slice(0, 20);
    return { id: Id, names, tag, config: parseImageConfig(Config) };
  } catch (error) {
    throw explained(error, request);
  }
}

async function inspectBuild(appId: string, name: string, options: DockerOptions): Promise<string> {
  try {
    return await runProgram("docker", ["image", "inspect", name], { ...options, onLine: undefined });
  } catch (error) {
    if (!(error instanceof ProgramFailed)) throw error;
    throw buildError(
      appId,
      `Docker cannot inspect the result: ${error.output.split("\n").at(-1)}`,
      /no such image/i.test(error.output)
        ? "use a builder that loads its result into Docker: export BUILDX_BUILDER=default"
        : undefined,
    );
  }
}

/** The name that keeps an app's latest build, and so its cache, from being pruned on the controller. */
const localNameOf = (appId: string): string =>
  `provision-build:${appId
    .replaceAll(/[^\w.-]/g, "_")
    .slice(-100)
    .replace(/^[_.-]+/, "")}`;

/** Returns a name that only this build has, and then those of its named contexts. */
async function runBuild(request: BuildRequest, options: DockerOptions): Promise<[string, ...string[]]> {
  const { appId, spec, platform, remote } = request;
  checkInputs(request, options.env ?? process.env);
  const [contexts, bases]: [string[], string[]] = [[], []];
  for (const [name, source] of Object.entries(spec.contexts ?? {})) {
    if (typeof source === "string") contexts.push(`${name}=${source}`);
    else {
      const names = await runBuild({ ...request, appId: `${appId}/${name}`, spec: source }, options);
      contexts.push(`${name}=docker-image://${names[0]}`);
      bases.push(...names);
    }
  }
  const directory = await mkdtemp(join(tmpdir(), "provision-build-"));
  try {
    const ownName = newBuildName(systemClock.now());
    const inlineFile = join(directory, "Dockerfile");
    if (spec.dockerfileInline !== undefined) await writeFile(inlineFile, spec.dockerfileInline);
    const file = spec.dockerfileInline === undefined ? dockerfileOf(spec) : inlineFile;
    // Values travel in the environment, where other users cannot read them, unless the client would honor them itself.
    const args = Object.entries(spec.args ?? {});
    const hidden = args.filter(
      ([name]) => !isProcessAffectingEnvVar(name) && !/^(DOCKER|BUILDX|BUILDKIT)_/.test(name),
    );
    const argv = [
      ...["build", `--platform=${platform}`],
      ...[ownName, ...((remote === undefined && spec.tags) || [])].map((tag) => `--tag=${tag}`),
      ...(file === undefined ? [] : [`--file=${file}`]),
      ...(spec.target === undefined ? [] : [`--target=${spec.target}`]),
      ...args.map((arg) => `--build-arg=${hidden.includes(arg) ? arg[0] : arg.join("=")}`),
      ...contexts.map((context) => `--build-context=${context}`),
      ...[...(spec.options ?? []), ...(remote?.options ?? []), "--", spec.context],
    ];
    const env = {
      // Before Docker 23, the default is the classic builder, which ignores these options.
      ...(spec.options?.some((option) => /^--(?:secret|ssh)=/.test(option)) && { DOCKER_BUILDKIT: "1" }),
      ...(options.env ?? process.env),
      ...Object.fromEntries(hidden),
      BUILDX_NO_DEFAULT_ATTESTATIONS: "1",
    };
    await runProgram("docker", argv, { ...options, env });
    // In the containerd store, setting a name fails while another build sets it. That build's cache is then kept.
    if (remote === undefined)
      await runProgram("docker", ["tag", ownName, localNameOf(appId)], { env: options.env }).catch(
        () => undefined,
      );
    return [ownName, ...bases];
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Docker resolves `--file` against the current directory for a local context, and within the repository for a URL. */
const dockerfileOf = ({ context, dockerfile }: BuildSpec): string | undefined =>
  dockerfile === undefined || dockerfile === "Dockerfile"
    ? undefined
    : isAbsolute(context)
      ? resolve(context, dockerfile)
      : dockerfile;

function checkInputs({ appId, spec }: BuildRequest, env: NonNullable<DockerOptions["env"]>): void {
  if (isAbsolute(spec.context) && !statPath(spec.context)?.isDirectory())
    throw buildError(
      appId,
      `the build context "${spec.context}" is not a directory`,
      "correct the path in build",
    );
  // BuildKit would mount an empty secret.
  const names = (spec.options ?? []).flatMap((option) => /^--secret=.*,env=(.+)$/.exec(option)?.[1] ?? []);
  const unset = names.find((name) => env[name] === undefined);
  if (unset !== undefined)
    throw buildError(
      appId,
      `the variable ${unset} of a build secret is not set`,
      `export ${unset} before you deploy`,
    );
}

function explained(error: unknown, { appId, platform, remote }: BuildRequest): unknown {
  if (!(error instanceof ProgramFailed)) return error;
  const { output } = error;
  const isMac = process.platform === "darwin";
  const hints = [
    [
      /exec format error/,
      `${isMac ? "" : `install qemu-user-static to build for ${platform} on this machine, or `}build on an agent with --builder HOST`,
    ],
    [
      /requires BuildKit|unknown flag: --|buildx component is missing/,
      `this build needs BuildKit: install Docker's buildx plugin (${isMac ? "brew install" : "the package"} docker-buildx); before Docker 23, export DOCKER_BUILDKIT=1 instead`,
    ],
    [
      /exit code: 137|cannot allocate memory/,
      remote &&
        `a step ran out of the ${remote.memoryMib} MiB that the builder can spare: choose a host with more free memory`,
    ],
    [/unsupported frontend capability/, "this build needs Docker Engine 23 or later"],
  ] as const;
  const fix = hints.find(([pattern]) => pattern.test(output))?.[1];
  // No cause: its message has the command line, which can hold build arguments.
  return buildError(appId, "docker build failed; its output is above", fix);
}
