/**
 * Builds on a cluster host. The controller's Docker client reaches that host's daemon through SSH, so it reads the
 * context, `.dockerignore` and the build secrets exactly as for a local build.
 */

import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { request } from "node:http";
import { createServer, type Socket } from "node:net";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { ProvisionError } from "../../base/errors/errors.ts";
import { readShellScript } from "../../base/source-files.ts";
import type { Session } from "../../provisioning/transport/session.ts";
import {
  type BuildRequest,
  buildError,
  buildImage,
  type DockerOptions,
  type LocalImage,
  platformOf,
} from "./build-image.ts";
import { holdScript, hostMachine } from "./docker-machine.ts";
import type { RegistryHost } from "./registry-store.ts";

const cgroup = "provision-build";
const gib = 2 ** 30;
const maxCacheBytes = 10 * gib;
const minFreeBytes = 2 * gib;
/** Variables that would lead the client to another daemon or builder. */
const otherDaemon = /^(?:DOCKER_(?:CONTEXT|TLS\w*|CERT_PATH|API_VERSION)|BUILDKIT_HOST)$/;

export interface Builder {
  /** The environment in which the Docker client uses the builder. */
  readonly env: NonNullable<DockerOptions["env"]>;
  build(request: BuildRequest, options: DockerOptions): Promise<LocalImage>;
}

/** Runs `work` while the host's builds are limited, and then trims its build cache. */
export async function withBuilder<T>(
  host: RegistryHost,
  { env = process.env, signal }: DockerOptions & { readonly signal: AbortSignal },
  work: (builder: Builder) => Promise<T>,
): Promise<T> {
  const action = `build on ${host.name}`;
  await using stack = new AsyncDisposableStack();
  const session = stack.adopt(await host.connect(signal), (one) => one.close());
  const script = readShellScript("cluster/images/scripts/limit-builds.sh");
  const limits = await holdScript(await hostMachine(session, host.become())(action, script, cgroup));
  stack.defer(limits.release);
  const [machine = "", memoryMib, diskKib, freeKib] = limits.line.split(" ");
  const socket = await forwardDocker(session, host, stack);
  const trimCache = (): Promise<void> =>
    pruneCache(socket, Math.min(maxCacheBytes, (Number(diskKib) * 1024) / 10));
  if (Number(freeKib) * 1024 < minFreeBytes) {
    const fix = "choose another builder, or run provision doctor";
    throw new ProvisionError({
      code: "no-docker",
      action,
      state: "Docker's disk has less than 2 GiB free",
      fix,
    });
  }
  const own = {
    ...Object.fromEntries(Object.entries(env).filter(([name]) => !otherDaemon.test(name))),
    DOCKER_HOST: `unix://${socket}`,
    DOCKER_BUILDKIT: "1",
    BUILDX_BUILDER: "default",
  };
  const droppedNames: string[] = [];
  const build: Builder["build"] = async (given, options) => {
    const { appId, spec, platform } = given;
    if (platformOf(machine) !== platform)
      throw buildError(
        appId,
        `${host.name} runs ${platformOf(machine)}, not ${platform}`,
        "choose another builder",
      );
    await rejectDroppedBase(given, droppedNames);
    droppedNames.push(...(spec.tags ?? []));
    const remote = { options: [`--cgroup-parent=/${cgroup}`], memoryMib: Number(memoryMib) };
    return await buildImage({ ...given, remote }, { ...options, env: own });
  };
  try {
    return await work({ env: own, build });
  } finally {
    if (!signal.aborted) await trimCache();
  }
}

/** Returns a Unix socket that only this user can reach, and that leads to the host's Docker. */
async function forwardDocker(
  session: Session,
  host: RegistryHost,
  stack: AsyncDisposableStack,
): Promise<string> {
  // Not in TMPDIR, which on macOS is too long for a socket's path.
  const directory = await mkdtemp("/tmp/provision-builder-");
  stack.defer(() => rm(directory, { recursive: true, force: true }));
  const relay = async (client: Socket): Promise<void> => {
    const program = await session.program({ script: "exec docker system dial-stdio" }, host.become());
    await program.ready;
    const send = async (): Promise<void> => {
      for await (const chunk of client.iterator({ destroyOnReturn: false })) await program.write(chunk);
      program.end();
    };
    send().catch(() => program.close());
    await pipeline(program.output(), client).finally(() => program.close());
  };
  const server = createServer({ allowHalfOpen: true }, (client) => {
    client.on("error", () => client.destroy());
    relay(client).catch(() => client.destroy());
  });
  const path = join(directory, "docker.sock");
  await once(server.listen(path), "listening");
  stack.defer(() => void server.close());
  return path;
}

/** Through the API, because the client's option has different names in different versions. So does the parameter. */
async function pruneCache(socketPath: string, bytes: number): Promise<void> {
  const kept = Math.round(bytes);
  const path = `/build/prune?all=true&keep-storage=${kept}&reserved-space=${kept}`;
  // If the connection is lost, the next build prunes.
  await once(request({ socketPath, path, method: "POST", agent: false }).end(), "response").then(
    ([response]) => void response.resume(),
    () => undefined,
  );
}

/** A builder gives an image none of its service's names, because its tasks would run that image under such a name. */
async function rejectDroppedBase({ appId, spec }: BuildRequest, names: readonly string[]): Promise<void> {
  const file = resolve(spec.context, spec.dockerfile ?? "Dockerfile");
  const text = spec.dockerfileInline ?? (await readFile(file, "utf8").catch(() => ""));
  const withTag = (name: string): string => (/:[^/]+$/.test(name) ? name : `${name}:latest`);
  const bases = [...text.matchAll(/(?:^\s*FROM\s+(?:--\S+\s+)*|\bfrom=)([^\s,]+)/gim)].map(
    ([, name = ""]) => name,
  );
  const stages = [...text.matchAll(/\sAS\s+(\S+)/gi)].map(([, name]) => name);
  const base = bases.find(
    (one) =>
      !(one in (spec.contexts ?? {})) && !stages.includes(one) && names.map(withTag).includes(withTag(one)),
  );
  if (base !== undefined)
    throw buildError(
      appId,
      `it starts from ${base}, the image of another service, which has no name on a builder`,
      `add it to build.additional_contexts, as "${base}: service:NAME"`,
    );
}
