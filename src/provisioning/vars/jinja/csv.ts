import { Fault } from "./values/value.ts";

/** Yields the rows of CSV text. Text after a closing quote is part of the cell, or an error if `isStrict`. */
export function* parseCsv(
  text: string,
  delimiter: string,
  skipsBlanks = false,
  isStrict = false,
): Generator<string[]> {
  let rows = 0;
  let row: string[] = [];
  const mark = RegExp.escape(delimiter);
  const cell = new RegExp(
    `${skipsBlanks ? " *" : ""}(?:"((?:[^"]|"")*)")?([^${mark}\\r\\n]*)(${mark}|\\r?\\n|$)`,
    "g",
  );
  for (const match of text.matchAll(cell)) {
    const [, quoted, bare = ""] = match;
    if (isStrict && quoted !== undefined && bare !== "")
      throw new Fault(
        `Unable to process file: "${delimiter}" must follow a closing quote, in row ${rows + 1}`,
      );
    row.push((quoted ?? "").replaceAll('""', '"') + bare);
    if (match[3] === delimiter) continue;
    yield row;
    rows++;
    row = [];
    if (match.index + match[0].length >= text.length) break;
  }
}
