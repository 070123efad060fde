/** Finds the parts of a preview that are stored outside the core's state. */
import type { JobEntry, JobsState } from "../jobs/core/state.ts";
import { jobPath } from "../jobs/model/job.ts";
import type { AppId } from "../model/app.ts";
import { isWithin } from "../model/path-id.ts";
import { groupOfSecret } from "../secrets/secret-name.ts";
import type { SecretStore } from "../secrets/secret-store.ts";

export const jobsIn = ({ jobs }: JobsState, id: AppId): readonly JobEntry[] =>
  [...jobs.values()].filter(({ job }) => isWithin(job.preDeployOf ?? jobPath(job), id));

export const secretsIn = (secrets: SecretStore, id: AppId): readonly string[] =>
  secrets.names.filter((name) => isWithin(groupOfSecret(name), id));
