/** Reads the parts of a local image's configuration that a launch needs. */
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { lastLine, type ToolOptions } from "../process/run-tool.ts";
import { type DockerClient, inspect } from "./docker-client.ts";

const imageSchema = z.object({
  Id: z.string(),
  RepoDigests: z.array(z.string()).nullish(),
  Config: z
    .object({
      User: z.string().optional(),
      WorkingDir: z.string().optional(),
      ExposedPorts: z.record(z.string(), z.unknown()).nullish(),
    })
    .nullish(),
});

export interface LocalImage {
  readonly id: string;
  /** `REPOSITORY@DIGEST`, for each repository that the image was pulled from or pushed to. */
  readonly digests: readonly string[];
  /** Empty for root. */
  readonly user: string;
  readonly workingDirectory: string | undefined;
  /** Such as "80/tcp". */
  readonly exposedPorts: readonly string[];
}

/** Throws if the image is missing or Docker does not respond. */
export async function inspectImage(
  client: DockerClient,
  name: string,
  options: Pick<ToolOptions, "signal" | "timeoutMs">,
): Promise<LocalImage> {
  const { exitCode, stdout, stderr } = await inspect(client, "image", name, options);
  if (exitCode !== 0) throw new Error(`cannot inspect the image ${name}: ${lastLine(stderr)}`);
  const { Id, RepoDigests, Config } = imageSchema.parse(parseJson(stdout));
  return {
    id: Id,
    digests: RepoDigests ?? [],
    user: Config?.User ?? "",
    workingDirectory: Config?.WorkingDir || undefined,
    exposedPorts: Object.keys(Config?.ExposedPorts ?? {}),
  };
}
