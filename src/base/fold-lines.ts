/** Lines that are wider than the window go on in the next one, broken between words. */
export const foldLines = (text: string, columns: number): string =>
  text
    .split("\n")
    .flatMap((line) => (line.length <= columns ? [line] : folded(line, columns)))
    .join("\n");

/** The rest of a row stands below its second column, and that of a command further in than the command. */
function folded(line: string, columns: number): readonly string[] {
  const [lead = ""] = /^ +\S+ {2,}|^ */.exec(line) ?? [];
  const indent = " ".repeat(lead.length + (/^ *provision [^.]*$/.test(line) ? 2 : 0));
  // What stands in brackets belongs together: [-i INVENTORY].
  const [first = "", ...words] = line.slice(lead.length).match(/(?:\[[^\]]{0,28}\]|\S)+/g) ?? [];
  const lines = [lead + first];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (longer.length <= columns) lines[lines.length - 1] = longer;
    else lines.push(indent + word);
  }
  return lines;
}
