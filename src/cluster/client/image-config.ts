/** The settings that an image declares, and the client for Marathon's `/v2/images/inspect`. */
import { z } from "zod";
import { compact } from "../../base/data/compact.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { postgresVariablesIn } from "../../scheduler/postgres-image-variables.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

export interface ImageHealthcheck {
  /** `["CMD", program, ...args]` or `["CMD-SHELL", script]`. Empty if the image sets only the timing. */
  readonly test: readonly string[];
  readonly intervalSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly startPeriodSeconds?: number;
  readonly retries?: number;
}

export interface ImageConfig {
  /** Such as "5432/tcp". */
  readonly exposedPorts: readonly string[];
  readonly volumes: readonly string[];
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  /** Absent if the image has no check or disables it with `HEALTHCHECK NONE`. */
  readonly healthcheck?: ImageHealthcheck;
  /** The variables that describe its PostgreSQL, such as PG_MAJOR. */
  readonly postgresEnv?: Readonly<Record<string, string>>;
  /** Identifies the build in its registry. Absent for an image that was built or loaded on the agent. */
  readonly digest?: string;
}

export interface InspectImageRequest {
  /** The app that will run the image. It need not exist yet. */
  readonly appId: string;
  readonly image: string;
  /** Such as "linux/amd64". Default: the agent's. */
  readonly platform?: string;
  /** Pulls the image even if an agent has it. */
  readonly pull?: boolean;
  /** Registry credentials: the name of a secret that holds a Docker config.json. */
  readonly pullConfig?: { readonly source: string };
}

const words = z.array(z.string()).nullish();
const keys = z.record(z.string(), z.unknown()).nullish();
const amount = z.number().nullish();

const dockerConfigSchema = z
  .object({
    ExposedPorts: keys,
    Volumes: keys,
    Entrypoint: words,
    Cmd: words,
    Env: words,
    Healthcheck: z
      .object({ Test: words, Interval: amount, Timeout: amount, StartPeriod: amount, Retries: amount })
      .nullish(),
  })
  .nullish();

/** Docker stores nanoseconds, and 0 for its default. */
const secondsOf = (nanoseconds: number | null | undefined): number | undefined =>
  nanoseconds ? nanoseconds / 1e9 : undefined;

/** Parses the `Config` field of `docker image inspect`. */
export function parseImageConfig(dockerInspectConfig: unknown): ImageConfig {
  const { data: config, error } = dockerConfigSchema.safeParse(dockerInspectConfig);
  if (error !== undefined)
    throw new ProvisionError({
      code: "bad-answer",
      action: "read the image's configuration",
      state: error.issues.map(({ path, message }) => `${path.join(".") || "Config"}: ${message}`).join("; "),
      fix: "check the image with docker image inspect, and rebuild it",
    });
  const check = config?.Healthcheck;
  const variables = postgresVariablesIn(config?.Env).map((entry) => entry.split(/=(.*)/s, 2));
  return {
    exposedPorts: Object.keys(config?.ExposedPorts ?? {}).map((port) =>
      port.includes("/") ? port.toLowerCase() : `${port}/tcp`,
    ),
    volumes: Object.keys(config?.Volumes ?? {}),
    entrypoint: config?.Entrypoint ?? [],
    cmd: config?.Cmd ?? [],
    ...(variables.length > 0 && { postgresEnv: Object.fromEntries(variables) }),
    ...(check &&
      check.Test?.[0] !== "NONE" && {
        healthcheck: compact<ImageHealthcheck>({
          test: check.Test ?? [],
          intervalSeconds: secondsOf(check.Interval),
          timeoutSeconds: secondsOf(check.Timeout),
          startPeriodSeconds: secondsOf(check.StartPeriod),
          retries: check.Retries || undefined,
        }),
      }),
  };
}

const inspectionSchema = z.union([
  z.object({ config: z.looseObject({}), digest: z.string().optional() }),
  z.object({ agentId: z.string(), host: z.string() }),
]);

/**
 * Has an agent inspect an image. Marathon holds each request for two seconds at most, so a long pull takes many; the
 * agent's pull timeout limits them. `onPull` is called with the agent's host name if the result must wait for a pull.
 */
export async function inspectImage(
  marathon: MarathonClient,
  { platform, ...request }: InspectImageRequest,
  onPull?: (host: string) => void,
): Promise<ImageConfig> {
  const action = `inspect the image ${request.image}`;
  const path = `/v2/images/inspect${platform ? `?${new URLSearchParams({ platform })}` : ""}`;
  for (let agentId: string | undefined; ;) {
    const answer = await marathon
      .ask(path, inspectionSchema, { action, method: "POST", body: { ...request, agentId } })
      .catch((error: unknown) => {
        throw error instanceof MarathonRejectedError ? withFix(error) : error;
      });
    if ("config" in answer)
      return { ...parseImageConfig(answer.config), ...compact({ digest: answer.digest }) };
    if (answer.agentId !== agentId) onPull?.(answer.host);
    agentId = answer.agentId;
  }
}

/** The cluster runs upstream Marathon or upstream Mesos. */
export class CannotInspectError extends ProvisionError {}

function withFix(error: MarathonRejectedError): ProvisionError {
  const { code, action, state, status } = error;
  if (status === 404) {
    const fix = "upgrade the cluster with: provision INVENTORY";
    return new CannotInspectError({ code, action, state: "this Marathon cannot inspect images", fix });
  }
  if (status === 501) return new CannotInspectError({ code, action, state });
  if (!state.includes("docker pull")) return error;
  const fix = action.includes("@")
    ? "check the registry; if it has deleted this build, release the tag's current one with --pull"
    : "check the image's name and tag; a private image needs a secret with the registry's credentials";
  return new ProvisionError({ code, action, state, fix });
}
