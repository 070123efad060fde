/** Reads the text of a ~/.netrc. */

/** `user:password` of the machine's last entry, else of the default one. */
export function loginIn(netrc: string, machine: string): string | undefined {
  const text = netrc.replace(/^[ \t]*#.*$/gm, "");
  const words = (text.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [])
    .map((word) => word.replace(/^"(.*)"$/s, "$1").replace(/\\(.)/g, "$1"))
    .values();
  const entries = new Map<string, Map<string, string>>();
  let entry = new Map<string, string>();
  for (const word of words) {
    if (word === "machine" || word === "default") {
      entry = new Map();
      entries.set(word === "default" ? word : (words.next().value ?? ""), entry);
    } else if (["login", "user", "password", "account"].includes(word))
      entry.set(word === "user" ? "login" : word, words.next().value ?? "");
  }
  const found = entries.get(machine) ?? entries.get("default");
  const [login, password] = [found?.get("login"), found?.get("password")];
  return login && password ? `${login}:${password}` : undefined;
}
