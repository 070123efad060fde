/**
 * Of what Marathon has in ZooKeeper and an agent on its disk. A new field needs no new number: earlier versions keep it, or
 * do without. What they would misread does, and they leave it alone then.
 *
 * A daemon writes its number as it starts, and an upgrade that fails goes back by one version. So a new format takes two
 * releases: one that reads it and still writes this one, and then one that writes it.
 */
export const storedFormat = 1;

export function checkStoredFormat(what: string, format: number | undefined): void {
  if (format === undefined || format <= storedFormat) return;
  throw new Error(
    `${what} was written by a later version of provision (format ${format}, and this one reads up to ${storedFormat}). ` +
      "It is left as it is. Go on with that version: run provision from where it was run last",
  );
}
