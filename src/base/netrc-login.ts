/** Reads the text of a ~/.netrc. */

const word = String.raw`"(?:\\.|[^"\\])*"|\S+`;

/** A comment, a macro up to its empty line, a keyword with its value, or any word. In the first two "default" means nothing. */
const item = new RegExp(
  String.raw`#.*|macdef\s[^]*?(?:\n\r?\n|$)|(machine|login|user|password|account)\s+(${word})|${word}`,
  "g",
);

/** `user:password` of the machine's last entry, else of the default one. */
export function loginIn(netrc: string, machine: string): string | undefined {
  const entries = new Map<string, Map<string, string>>();
  let entry = new Map<string, string>();
  for (const [whole, keyword, written = ""] of netrc.matchAll(item)) {
    const value = written.replace(/^"(.*)"$/s, "$1").replace(/\\(.)/g, "$1");
    if (keyword === "machine" || whole === "default") {
      entry = new Map();
      entries.set(keyword === undefined ? whole : value, entry);
    } else if (keyword !== undefined) entry.set(keyword === "user" ? "login" : keyword, value);
  }
  const found = entries.get(machine) ?? entries.get("default");
  const [login, password] = [found?.get("login"), found?.get("password")];
  return login && password ? `${login}:${password}` : undefined;
}
