/** The masters' backup settings, which the `backup` and `backup-store` roles write, and the repositories that they describe. */
import { scrypt } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { z } from "zod";
import { parseJson } from "../../base/data/parse-json.ts";
import { hasCode, systemErrorDescription } from "../../base/errors/system-error.ts";

export const defaultBackupSettingsFile = "/etc/marathon/backup.json";

export const repositorySchema = z.object({
  /** In restic's syntax. */
  location: z.string().min(1),
  password: z.string().min(1),
  /** Variables for restic, such as S3 credentials. */
  environment: z.record(z.string(), z.coerce.string()).default({}),
  /** A private key for SFTP. Empty uses root's own. */
  sshKey: z.string().default(""),
  /** Set for a copy of the built-in repository. `tlsDirectory` is empty in a cluster without TLS. */
  store: z.object({ host: z.string(), tlsDirectory: z.string() }).optional(),
});
export type Repository = z.infer<typeof repositorySchema>;

/** The values of restic's `--keep-…` options. */
export const retentionSchema = z
  .partialRecord(z.enum(["last", "hourly", "daily", "weekly", "monthly", "yearly"]), z.int().min(1))
  .refine((policy) => Object.keys(policy).length > 0, { error: "must keep something" });
export type Retention = z.infer<typeof retentionSchema>;

const settingsSchema = repositorySchema.omit({ store: true }).extend({
  format: z.literal([1, 2]),
  /** Since format 2, both are empty without `backup_repository`. */
  location: z.string(),
  password: z.string(),
  retention: retentionSchema,
  /** Cron expressions in UTC, or "off". Labels of an app override them. */
  volumeSchedule: z.string(),
  verifySchedule: z.string(),
});

const storesSchema = z.object({
  format: z.literal(1),
  /** The stores' addresses, by inventory name. */
  hosts: z.record(z.string(), z.string()),
  port: z.int(),
  tlsDirectory: z.string(),
  password: z.string().min(1),
});
export type BackupSettings = z.infer<typeof settingsSchema> & {
  readonly stores?: z.infer<typeof storesSchema> | undefined;
};

const storesFileBeside = (settingsFile: string): string => join(dirname(settingsFile), "backup-stores.json");

/** Returns undefined if the cluster has no backup repository. Throws if a file is invalid. */
export function readBackupSettings(file: string | undefined): BackupSettings | undefined {
  if (file === undefined) return undefined;
  const settings = readJson(file, settingsSchema);
  const stores = settings && readJson(storesFileBeside(file), storesSchema);
  const hasStores = Object.keys(stores?.hosts ?? {}).length > 0;
  return settings && (settings.location !== "" || hasStores)
    ? { ...settings, stores: hasStores ? stores : undefined }
    : undefined;
}

function readJson<T>(file: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(parseJson(readFileSync(file, "utf8")));
  } catch (cause) {
    if (hasCode(cause, "ENOENT")) return undefined;
    const [issue] = cause instanceof z.ZodError ? cause.issues : [];
    // A syntax error would quote the file, and so its passwords.
    const problem =
      cause instanceof SyntaxError
        ? "it is not JSON"
        : issue
          ? `${issue.path.join(".")}: ${issue.message}`
          : systemErrorDescription(cause);
    throw new Error(`the backup settings in ${file} are invalid: ${problem}`);
  }
}

export type RepositoryName = "cluster" | "volumes";

/** Returns the operator's own repository, if any, and then the stores. All have the operator's passwords. */
export function repositoriesIn(
  { location, password, environment, sshKey, stores }: BackupSettings,
  name: RepositoryName,
): readonly Repository[] {
  const own = { location: `${location.replace(/\/+$/, "")}/${name}`, password, environment, sshKey };
  const all: Repository[] = location === "" ? [] : [own];
  if (stores === undefined) return all;
  const { port, tlsDirectory } = stores;
  for (const [host, address] of Object.entries(stores.hosts))
    all.push({
      location: `rest:${tlsDirectory === "" ? "http" : "https"}://${address.includes(":") ? `[${address}]` : address}:${port}/${name}`,
      password: stores.password,
      environment: { NO_PROXY: "*", no_proxy: "*" },
      sshKey: "",
      store: { host, tlsDirectory },
    });
  return all;
}

/** Returns a volumes repository with the agents' password. scrypt makes it expensive to guess the operator's from it. */
export async function forAgents(repository: Repository): Promise<Repository> {
  const derive = promisify<string, string, number, Buffer>(scrypt);
  const key = await derive(repository.password, "provision-volumes-1", 32);
  return { ...repository, password: key.toString("base64url") };
}

export const repositoriesForAgents = (settings: BackupSettings): Promise<Repository[]> =>
  Promise.all(repositoriesIn(settings, "volumes").map(forAgents));
