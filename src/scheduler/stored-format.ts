/**
 * The format number of Marathon's state in ZooKeeper and of an agent's state on disk. A new field needs no new number,
 * because earlier versions keep or ignore it. A change that earlier versions would misread needs a new number, which
 * makes them refuse to touch the state.
 *
 * A daemon writes its format number at startup, and a failed upgrade rolls back by one version. So a new format takes
 * two releases: the first reads it but still writes the old format, and the second writes it.
 */
export const storedFormat = 1;

/**
 * The newest format of Marathon's state. Format 2 adds volumes, secret references, `internal`, `preDeploy`, canaries
 * and `drainSeconds`. Format 3 adds a secret file's mode and owner, `ignoredVips` and restarts that pull the image.
 * Format 4 adds the app settings that Compose projects need; `required-format.ts` lists them. Format 5 adds moved
 * and restored volumes. Format 6 adds databases, autoscaling, previews, written-off volumes and a deployment's
 * `servedPorts`. Format 7 adds a project's variables and origin. In format 8, every Compose service is on the routed
 * network; `migrate-definition.ts` reads the earlier ones.
 *
 * None of them needs the two-release rollout. Marathon writes a format number only when one of its features is first
 * used, so clusters that use none can still roll back.
 */
export const newestMarathonFormat = 8;

export function checkStoredFormat(
  what: string,
  format: number | undefined,
  newestReadable = storedFormat,
): void {
  if (format === undefined || format <= newestReadable) return;
  throw new Error(
    `${what} was written by a later version of provision (format ${format}, and this one reads up to ${newestReadable}). ` +
      "It is left as it is. Run the later version of provision again to upgrade this host",
  );
}
