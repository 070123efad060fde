/** Variables and statements as a text, by which they are compared. */

/** Leaves out our own fields of these names. The data of a variable is the user's, and may have keys of any name. */
export function textWithout(names: readonly string[], written: unknown): string {
  const data = new Set<unknown>();
  return JSON.stringify(written, function (this: { kind?: unknown }, name: string, value: unknown) {
    const isData = data.has(this) || (this.kind === "data" && name === "value");
    if (isData) data.add(value);
    // An item is the same wherever it stands in its loop.
    return !isData && (name === "itemAt" || names.includes(name)) ? undefined : value;
  });
}
