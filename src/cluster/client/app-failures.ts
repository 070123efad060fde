/** Reads an app's stored failures from Marathon. */
import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

const failureSchema = z.looseObject({
  taskId: z.string(),
  host: z.string(),
  timestamp: z.string(),
  state: z.string(),
  message: z.string(),
  version: z.string(),
  exitCode: z.number().optional(),
  stdout: z.string().optional(),
  stderr: z.string().optional(),
});
export type StoredFailure = z.infer<typeof failureSchema>;

/** Returns the failures, newest first. The app need not exist any more. */
export async function fetchFailures(marathon: MarathonClient, id: string): Promise<readonly StoredFailure[]> {
  const action = `list the failures of ${id}`;
  const schema = z.object({ failures: z.array(failureSchema) });
  try {
    return (await marathon.ask(`/v2/failures${encodeURI(id)}`, schema, { action })).failures;
  } catch (error) {
    if (!(error instanceof MarathonRejectedError) || error.status !== 404) throw error;
    throw new ProvisionError({
      code: "marathon-refused",
      action,
      state: "this cluster's Marathon keeps no failure history",
      why: "it is upstream Marathon, or from a release before 0.3.0",
      fix: `upgrade the cluster with provision INVENTORY; until then, provision app show ${id} has the last failure`,
    });
  }
}

/** Like `fetchFailures`, but returns none if Marathon cannot supply them. */
export const fetchFailuresIfAvailable = (
  marathon: MarathonClient,
  id: string,
): Promise<readonly StoredFailure[]> =>
  fetchFailures(marathon, id).catch((error: unknown) => {
    if (error instanceof ProvisionError) return [];
    throw error;
  });
