/** Words of a command in which the host expands `$HOME` and `~`, as Ansible has it done. */

const variable = /\$(?:(\w+)|\{(\w+)\})/g;

/** What sh sets for itself is not of the environment, and is meant for the program that gets the word. */
const isOfEnvironment = (name: string): boolean => !/^(\d.*|IFS|LINENO|OPTIND|PPID|PS\d|RANDOM)$/.test(name);

/** Does the host have to expand this word ($HOME, ~)? As with Ansible, quotes do not keep it from that. */
export const needsExpansion = (word: string): boolean =>
  word.startsWith("~") || word.match(variable) !== null;

/**
 * A word of sh that expands variables and a leading ~, and nothing else; unknown variables stay as written. The slash
 * behind ~ stands free: with a quoted one sh expands nothing.
 */
export function expandingWord(text: string): string {
  const tilde = /^~[\w.-]*(?:\/|$)/.exec(text)?.[0];
  const start = tilde?.length ?? 0;
  let result = tilde ?? "";
  let at = start;
  for (const match of text.matchAll(variable)) {
    if (match.index < start) continue;
    const name = match[1] ?? match[2] ?? "";
    const asWritten = match[0].replace(/[$}]/g, "\\$&");
    result += plain(text.slice(at, match.index));
    result += isOfEnvironment(name) ? `"\${${name}-${asWritten}}"` : plain(match[0]);
    at = match.index + match[0].length;
  }
  result += plain(text.slice(at));
  return result === "" ? "''" : result;
}

const plain = (part: string): string => (part === "" ? "" : `'${part.replaceAll("'", `'\\''`)}'`);
