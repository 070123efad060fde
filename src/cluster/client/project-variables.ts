/** Reads and stores the variables of a Compose project. */
import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import {
  type DeployedService,
  deployedServiceSchema,
  type ListedVariable,
  type ProjectVariables,
  variablesSchema,
} from "../../scheduler/project-variables.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";
import type { SecretValue } from "./secret-values.ts";

export interface StoredVariables {
  readonly id: string;
  /** The project's last release, or 0. */
  readonly release: number;
  /** Undefined if that release stored none, or if they cannot be decrypted. `deployed` then describes its services. */
  readonly variables?: ProjectVariables | undefined;
  readonly deployed: Readonly<Record<string, DeployedService>>;
}

const storedSchema = z.object({
  release: z.number(),
  variables: variablesSchema.optional(),
  deployed: z.record(z.string(), deployedServiceSchema),
});
const listedSchema = z.object({
  name: z.string(),
  isEmpty: z.boolean(),
  isSet: z.boolean(),
  services: z.array(z.string()),
  shapes: z.string().optional(),
});

/** With a project's `claim`, Marathon refuses if the group belongs to another project. */
export async function fetchVariables(
  marathon: MarathonClient,
  id: string,
  claim: Readonly<Record<string, string>> = {},
): Promise<StoredVariables> {
  const action = `${"project" in claim ? "deploy" : "read the variables of"} ${id}`;
  const path = `/v2/variables${encodeURI(id)}?${new URLSearchParams(claim)}`;
  return { id, ...(await marathon.ask(path, storedSchema, { action, method: "POST" }).catch(orOutdated)) };
}

export async function fetchVariableList(
  marathon: MarathonClient,
  id: string,
): Promise<readonly ListedVariable[] | undefined> {
  const schema = z.object({ variables: z.array(listedSchema).optional() });
  const action = `list the variables of ${id}`;
  return (await marathon.ask(`/v2/variables${encodeURI(id)}`, schema, { action }).catch(orOutdated))
    .variables;
}

function orOutdated(cause: unknown): never {
  if (!(cause instanceof MarathonRejectedError) || cause.status !== 404) throw cause;
  throw new ProvisionError({
    code: "marathon-refused",
    action: cause.action,
    state: "this Marathon cannot store a project's variables",
    fix: "upgrade the cluster with provision INVENTORY; it must run the built-in Marathon",
    cause,
  });
}

/** Returns the value to store with a release, or none if the project has no use for variables. */
export function variablesValue(variables: ProjectVariables): readonly SecretValue[] {
  const { values, overrides, shaping, services } = variables;
  const isUsed =
    [...Object.values(values), overrides, shaping].some((one) => Object.keys(one).length > 0) ||
    Object.values(services).some(
      (one) => one.envFiles.length > 0 || /\$|null/.test(JSON.stringify([one.environment, one.files])),
    );
  return isUsed ? [{ label: "variables", value: Buffer.from(JSON.stringify(variables)) }] : [];
}

/** Returns the query parameters that attach the stored value to a release. */
export const variablesQuery = (
  { release }: StoredVariables,
  secret: string | undefined,
  changed: readonly string[],
): Record<string, string> => ({
  variables: secret ?? "",
  ...(release > 0 && { afterRelease: `${release}` }),
  ...(changed.length > 0 && { changedVariables: changed.slice(0, 30).join() }),
});
