/** Reads the configuration of an image for Marathon, and pulls the image on request. */

import { hash, randomUUID } from "node:crypto";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { startTimer, waitAtMost } from "../../../../base/time/timers.ts";
import { callerIdentityOf } from "../../../http/access/certificate-permissions.ts";
import { HttpError } from "../../../http/http-error.ts";
import type { Route } from "../../../http/http-server.ts";
import { jsonResponse } from "../../../http/response.ts";
import { postgresVariablesIn } from "../../../postgres-image-variables.ts";
import {
  type Inspection,
  type InspectionRequest,
  imageInspectionPath,
  inspectionRequestSchema,
} from "../../protocol/image-inspection.ts";
import { digestOf } from "../cleanup/image-name.ts";
import type { SecretDirectories } from "../containers/secret-directories.ts";
import { registryLogins } from "../containers/with-secrets.ts";
import { lastLine, runToolThrottled } from "../process/run-tool.ts";
import { inspect } from "./docker-client.ts";
import { clientEnvironment, type DockerOptions } from "./docker-container.ts";
import { pullImage, writeDockerConfig } from "./docker-image.ts";
import { openImageFiles } from "./image-files.ts";
import { isForOtherPlatform } from "./image-platform.ts";
import { inspectImage } from "./inspect-image.ts";

/** How long a request waits for a pull. The command line reports Marathon as unresponsive after four seconds. */
const holdMs = 2_000;
/** How long the result of a pull waits for the request that resumes it. */
const keepMs = 60_000;
const maxPulls = 32;

/** Omits the image's labels and most of its variables, which may hold secrets. */
const shownConfigSchema = z
  .object({
    ExposedPorts: z.unknown(),
    Volumes: z.unknown(),
    Entrypoint: z.unknown(),
    Cmd: z.unknown(),
    Healthcheck: z.unknown(),
    Env: z.array(z.string()).nullable().transform(postgresVariablesIn),
  })
  .partial()
  .transform(({ Env = [], ...rest }) => (Env.length > 0 ? { ...rest, Env } : rest))
  .nullable();

const inspectedSchema = z.tuple([shownConfigSchema, z.array(z.string()).nullable(), z.string()]);

interface Pull {
  readonly done: Promise<void>;
  result?: Inspection;
}

export class ImageInspector {
  readonly #options: DockerOptions;
  readonly #secrets: SecretDirectories;
  readonly #pulls = new Map<string, Pull>();
  readonly #closing = new AbortController();

  constructor(options: DockerOptions, secrets: SecretDirectories) {
    this.#options = options;
    this.#secrets = secrets;
  }

  /** A pull outlives its request, so that no connection has to stay open for minutes. */
  async inspect(request: InspectionRequest): Promise<Inspection> {
    if (request.pull === "never")
      return (await this.#hasOtherPlatform(request)) ? { state: "missing" } : await this.#read(request.image);
    const key = hash("sha256", JSON.stringify([request.image, request.config, request.platform]));
    const known = this.#pulls.get(key);
    const canJoin = known !== undefined && (known.result === undefined || request.pull === "resume");
    const pull = canJoin ? known : this.#start(key, request);
    await waitAtMost(holdMs, pull.done);
    // The pull did not fail: another agent can take over.
    if (this.#closing.signal.aborted) throw new HttpError({ status: 503, message: "it is stopping" });
    return pull.result ?? { state: "pulling" };
  }

  close(): void {
    this.#closing.abort();
  }

  async #hasOtherPlatform({ image, platform }: InspectionRequest): Promise<boolean> {
    if (platform === undefined) return false;
    const { exitCode, stdout } = await inspect(this.#options, "image", image, {
      signal: this.#closing.signal,
    });
    return exitCode === 0 && isForOtherPlatform(stdout, platform);
  }

  #start(key: string, request: InspectionRequest): Pull {
    if ([...this.#pulls.values()].filter(({ result }) => result === undefined).length >= maxPulls)
      throw new HttpError({ status: 429, message: `it is already pulling ${maxPulls} images` });
    const finish = (result: Inspection): void => {
      pull.result = result;
      startTimer(keepMs, () => {
        if (this.#pulls.get(key) === pull) this.#pulls.delete(key);
      }).unref();
    };
    const pull: Pull = {
      done: this.#pull(request).then(finish, (error: unknown) =>
        finish({ state: "failed", message: systemErrorDescription(error) }),
      ),
    };
    this.#pulls.set(key, pull);
    return pull;
  }

  async #pull({ image, config, platform }: InspectionRequest): Promise<Inspection> {
    const auths = config === undefined ? this.#options.logins : registryLogins(config);
    const id = `inspect-${randomUUID()}`;
    try {
      const directory = auths && (await writeDockerConfig(this.#secrets.create(id), auths));
      const client = { ...this.#options, env: clientEnvironment({}), signal: this.#closing.signal };
      await pullImage({ image, platform }, directory, client);
    } finally {
      this.#secrets.remove(id);
    }
    // If this fails, a launch tries again and reports the error.
    this.#cacheUser(image, id).catch(() => undefined);
    return await this.#read(image, true);
  }

  /** Looks up the image's user ahead of its first launch, because that takes a helper container. */
  async #cacheUser(image: string, containerId: string): Promise<void> {
    const [{ docker, owner }, { signal }] = [this.#options, this.#closing];
    const inspected = await inspectImage(this.#options, image, { signal });
    await openImageFiles(inspected, { docker, owner, containerId, info: { image }, user: undefined, signal });
  }

  async #read(image: string, isPulled = false): Promise<Inspection> {
    const args = ["image", "inspect", "-f", "[{{json .Config}},{{json .RepoDigests}},{{json .Id}}]", image];
    const { exitCode, stdout, stderr } = await runToolThrottled(this.#options.docker, args, {
      signal: this.#closing.signal,
    });
    if (exitCode === 0) {
      const [config, digests, id] = inspectedSchema.parse(parseJson(stdout));
      const digest = digestOf(image, digests ?? []);
      // The containerd image store lists an image's ID as its digest, even if it was built or loaded here.
      const isInRegistry = isPulled || id !== digest || this.#options.images?.hasPulled(id);
      return { state: "found", config: config ?? {}, digest: isInRegistry ? digest : undefined };
    }
    return /no such image/i.test(stderr)
      ? { state: "missing" }
      : { state: "failed", message: lastLine(stderr) };
  }
}

/** `inspector` returns undefined on an agent without Docker. */
export const imageInspectionRoute = (inspector: () => ImageInspector | undefined): Route => ({
  method: "POST",
  path: imageInspectionPath,
  handle: async (request) => {
    const caller = callerIdentityOf(request);
    if (caller !== undefined && caller.role !== "master")
      throw new HttpError({ status: 403, message: "Only a master can inspect images" });
    const { data, error } = inspectionRequestSchema.safeParse(await request.json());
    if (error !== undefined) throw new HttpError({ status: 400, message: z.prettifyError(error) });
    const found = inspector();
    if (found === undefined) throw new HttpError({ status: 409, message: "it has no Docker containerizer" });
    return jsonResponse(200, await found.inspect(data));
  },
});
