/** A row that a script of ours prints: `NAME=VALUE`, with tabs between. A field more or less moves no other. */
export const namedFields = (row: string): Readonly<Record<string, string | undefined>> =>
  Object.fromEntries([...row.matchAll(/(?<=^|\t)(\w+)=([^\t]*)/g)].map(([, name, value]) => [name, value]));
