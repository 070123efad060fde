/**
 * Gives new stores the keys and the config of one that has the repository. `restic init` would take seconds for each,
 * and choose other chunk boundaries, so that the stores' snapshots would share no data.
 */
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { HostTls } from "../../host-tls.ts";
import { requestBytes } from "../../http/client/http-client.ts";
import type { Repository } from "../../restic/backup-settings.ts";
import { ResticError } from "../../restic/restic-error.ts";

const listSchema = z.array(z.object({ name: z.string() }));

/** Throws ResticError. */
async function call(repository: Repository, path: string, body?: Uint8Array): Promise<Buffer> {
  const url = `${repository.location.replace(/^rest:/, "")}/${path}`;
  const tls = HostTls.in(repository.store?.tlsDirectory)?.hosts;
  const { status, bytes } = await requestBytes({ url, tls, ...(body && { body }) }).catch((error: Error) => {
    throw new ResticError(repository, [`dial tcp: ${error.message}`]);
  });
  if (status === 200) return bytes;
  const reasons: Readonly<Record<number, string>> = {
    404: "repository does not exist",
    507: "507 Insufficient Storage",
  };
  throw new ResticError(repository, [reasons[status] ?? `HTTP ${status}`]);
}

/** Leaves out the stores that do not respond. */
export async function inspectStores(
  stores: readonly Repository[],
): Promise<{ readonly ready?: readonly Repository[]; readonly empty?: readonly Repository[] }> {
  const states = await Promise.all(
    stores.map((store) =>
      call(store, "config").then(
        () => "ready",
        (error: unknown) => (error instanceof ResticError && error.kind === "missing" ? "empty" : "down"),
      ),
    ),
  );
  return Object.groupBy(stores, (_, index) => states[index] ?? "down");
}

export async function seedStore(target: Repository, source: Repository): Promise<void> {
  await call(target, "?create=true", new Uint8Array());
  const keys = listSchema.parse(parseJson((await call(source, "keys/")).toString("utf8")));
  // The config comes last, because it marks a repository as complete.
  for (const path of [...keys.map(({ name }) => `keys/${name}`), "config"])
    await call(target, path, await call(source, path));
}
