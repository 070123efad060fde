/**
 * The one place where names and values become SQL. Sessions of MySQL have the empty sql_mode, and those of PostgreSQL
 * standard strings: see the clients.
 */

const mysqlEscapes: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  "'": "\\'",
  "\n": "\\n",
  "\r": "\\r",
};

export const mysqlText = (value: string): string =>
  `'${value.replaceAll(/[\\'\n\r]/g, (char) => mysqlEscapes[char] ?? char)}'`;
export const mysqlName = (name: string): string => `\`${name.replaceAll("`", "``")}\``;

/** The E form means the same whatever standard_conforming_strings says. */
export const postgresqlText = (value: string): string => {
  const quoted = `'${value.replaceAll("'", "''")}'`;
  return value.includes("\\") ? `E${quoted.replaceAll("\\", "\\\\")}` : quoted;
};
export const postgresqlName = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** As `executed_commands` tells it: without the words that only guard against somebody who does the same meanwhile. */
export const withoutGuard = (statement: string): string =>
  statement.replace(/^(\w+ DATABASE) IF (?:NOT )?EXISTS/, "$1");
