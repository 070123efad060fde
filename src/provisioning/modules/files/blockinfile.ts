import type { z } from "zod";
import type { ErrorResult } from "../../../base/errors/error-result.ts";
import { choice, defineArgs, flag, text, unsupportedArg } from "../../module-kit/arguments/arguments.ts";
import {
  createArg,
  defineEditor,
  type EditResult,
  editArgs,
  registeredDiffs,
} from "../../module-kit/files/edit-file.ts";
import { linesWithEndings } from "../../module-kit/files/file-text.ts";
import { errorWithAnsibleMsg } from "../../module-kit/plan.ts";
import { pythonRegExp } from "../../python-compat/regexp.ts";

const args = defineArgs(
  {
    encoding: unsupportedArg("is not supported: files are read as UTF-8", { unless: "utf-8" }),
    ...editArgs,
    create: createArg,
    state: choice(["present", "absent"])("Whether the block should be present.", { default: "present" }),
    block: text("The lines between the markers. Empty: as state absent.", {
      default: "",
      aliases: ["content"],
    }),
    marker: text("The lines around the block; {mark} becomes marker_begin and marker_end.", {
      default: "# {mark} ANSIBLE MANAGED BLOCK",
    }),
    marker_begin: text("Value of {mark} in the opening marker.", { default: "BEGIN" }),
    marker_end: text("Value of {mark} in the closing marker.", { default: "END" }),
    insertafter: text("EOF or a regular expression: a new block goes after the last match."),
    insertbefore: text("BOF or a regular expression: a new block goes before the last match."),
    prepend_newline: flag("Put an empty line before the block.", { default: false }),
    append_newline: flag("Put an empty line after the block.", { default: false }),
  },
  {
    exclusive: [["insertbefore", "insertafter"]],
    check: ({ state, block, marker, marker_begin, marker_end }) =>
      state === "present" && block !== "" && (!marker.includes("{mark}") || marker_begin === marker_end)
        ? {
            message: "the begin and end markers are identical, so every run would add the block again",
            fix: 'put {mark} in "marker", and give marker_begin and marker_end different values',
          }
        : undefined,
  },
);
type BlockArgs = z.infer<typeof args>;

const withoutLineEnding = (line: string): string => line.replace(/\r?\n$/, "");

function edit(before: string | undefined, args: BlockArgs): EditResult {
  if (before === undefined && !args.create) {
    return errorWithAnsibleMsg(
      `"${args.path}" does not exist (create: true would create it)`,
      `Path ${args.path} does not exist !`,
      { fix: 'add "create: true"', registers: { rc: 257 } },
    );
  }
  if (before === undefined && args.state === "absent")
    return { missing: `File ${args.path} not present`, makesDirectory: true };
  const lines = linesWithEndings(before ?? "");
  const markers = [args.marker_begin, args.marker_end].map((mark) =>
    args.marker.replaceAll("{mark}", () => mark),
  );
  const [begin = "", end = ""] = markers;
  const first = lines.findLastIndex((line) => withoutLineEnding(line) === begin);
  const last = lines.findLastIndex((line) => withoutLineEnding(line) === end);
  const wanted = args.state === "present" && args.block !== "" ? blockLines(args, begin, end) : [];
  if (first === -1 || last === -1) {
    const insertAt = wanted.length === 0 ? 0 : insertionIndex(lines, args);
    if (typeof insertAt !== "number") return insertAt;
    return withMessage(before, joined(lines.slice(0, insertAt), wanted, lines.slice(insertAt), args));
  }
  const [top, bottom] = [Math.min(first, last), Math.max(first, last)];
  return withMessage(before, joined(lines.slice(0, top), wanted, lines.slice(bottom + 1), args));
}

/** Sets the result's `msg`, which is empty if nothing changed. */
function withMessage(
  before: string | undefined,
  edited: { readonly text: string; readonly msg: string },
): EditResult {
  const result = { ...edited, more: { rc: 0 } };
  if (before === undefined) return { ...result, msg: "File created" };
  return before === edited.text ? { ...result, msg: "" } : result;
}

const blockLines = (args: BlockArgs, begin: string, end: string): string[] => [
  `${begin}\n`,
  ...linesWithEndings(args.block.endsWith("\n") ? args.block : `${args.block}\n`),
  `${end}\n`,
];

function joined(
  above: readonly string[],
  block: readonly string[],
  below: readonly string[],
  args: BlockArgs,
): { readonly text: string; readonly msg: string } {
  const old = above.join("");
  if (block.length === 0) {
    const text = old + below.join("");
    return { text, msg: "Block removed" };
  }
  const start = old === "" || old.endsWith("\n") ? old : `${old}\n`;
  const before =
    args.prepend_newline && above.length > 0 && withoutLineEnding(above.at(-1) ?? "") !== "" ? "\n" : "";
  const after =
    args.append_newline && below.length > 0 && withoutLineEnding(below[0] ?? "") !== "" ? "\n" : "";
  return { text: `${start}${before}${block.join("")}${after}${below.join("")}`, msg: "Block inserted" };
}

function insertionIndex(lines: readonly string[], args: BlockArgs): number | ErrorResult {
  const anchor = args.insertbefore ?? args.insertafter ?? "EOF";
  if (args.insertbefore === "BOF") return 0;
  if (args.insertbefore === undefined && anchor === "EOF") return lines.length;
  const compiled = pythonRegExp(anchor, "a");
  if ("refused" in compiled) return compiled;
  const isAfter = args.insertbefore === undefined;
  const at = /^\(\?[a-zA-Z]*m/.test(anchor)
    ? lineOfMatch(lines.join(""), compiled.regexp, isAfter)
    : lines.findLastIndex((line) => compiled.regexp.test(line));
  if (at === -1) return lines.length;
  return isAfter ? at + 1 : at;
}

/**
 * Returns the line index of the first match of an insertafter or insertbefore pattern that has (?m). Such a pattern may
 * span lines.
 */
function lineOfMatch(text: string, anchor: RegExp, isEnd: boolean): number {
  const match = anchor.exec(text);
  if (match === null) return -1;
  return text.slice(0, match.index + (isEnd ? match[0].length : 0)).split("\n").length - 1;
}

export default defineEditor({
  name: "blockinfile",
  summary: "Inserts, updates or removes a block of lines between two markers.",
  differences: [
    "Markers are also recognized on an unterminated last line and with CR LF, so the block is not duplicated.",
  ],
  args,
  backupKey: "backup_file",
  registeredDiff: registeredDiffs,
  example:
    "- name: Add the cluster hosts\n  blockinfile:\n    path: /etc/hosts\n    block: |\n      10.0.0.1 master1\n      10.0.0.2 master2\n",
  patterns: ({ insertafter, insertbefore }) => [insertafter, insertbefore],
  edit,
});
