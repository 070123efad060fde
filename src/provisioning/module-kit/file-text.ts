/** File contents as text and back, byte for byte, and as something that a diff can show. */
import { isUtf8 } from "node:buffer";
import { decodeHostText, encodeHostText } from "../../base/host-text.ts";

/** A byte that is no UTF-8 stays as it is, and says nothing of the rest: one old comment does not make a file Latin-1. */
export const decodeFile = (bytes: Uint8Array, isLatin1 = false): string =>
  isLatin1 ? Buffer.from(bytes).toString("latin1") : decodeHostText(bytes);

/** Undefined when a character does not fit into Latin-1. */
export function encodeFile(text: string, isLatin1 = false): Uint8Array | undefined {
  if (!isLatin1) return encodeHostText(text);
  return [...text].some((char) => (char.codePointAt(0) ?? 0) > 0xff)
    ? undefined
    : Buffer.from(text, "latin1");
}

const diffLimitBytes = 200_000;

/** Contents for a diff: the text, or a note where a text would not help. */
export function shownContent(bytes: Uint8Array): string {
  if (bytes.includes(0)) return `(binary, ${bytes.length} bytes)\n`;
  if (bytes.length > diffLimitBytes) return `(too long to show: ${bytes.length} bytes)\n`;
  return decodeFile(bytes, !isUtf8(bytes));
}

/** The lines of a table such as fstab. */
export const tableLines = (table: string): readonly string[] =>
  table === "" ? [] : table.replace(/\n$/, "").split("\n");
export const tableOf = (lines: readonly string[]): string =>
  lines.length === 0 ? "" : `${lines.join("\n")}\n`;

/** Lines with their ends: put together they are the text again. */
export const wholeLines = (text: string): string[] => text.match(/[^\n]*\n|[^\n]+$/g) ?? [];
