import type { z } from "zod";
import type { ErrorResult } from "../../../base/errors/error-result.ts";
import { requiredArgumentProblem } from "../../module-kit/arguments/argument-problem.ts";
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
import { trimTrailingNewlines } from "../../module-kit/query-output.ts";
import { pythonRegExp, pythonReplacement } from "../../python-compat/regexp.ts";

const args = defineArgs(
  {
    encoding: unsupportedArg("is not supported: files are read as UTF-8", { unless: "utf-8" }),
    ...editArgs,
    create: createArg,
    state: choice(["present", "absent"])("Whether the line should be present.", { default: "present" }),
    line: text("The line. With backrefs it may hold \\1 and \\g<name>.", { aliases: ["value"] }),
    regexp: text("Python regular expression; the last line that matches is replaced, or all removed.", {
      aliases: ["regex"],
    }),
    search_string: text("As regexp, but plain text that the line must contain."),
    backrefs: flag("Put groups of regexp into line; when nothing matches, nothing is written.", {
      default: false,
    }),
    firstmatch: flag("Take the first line that matches instead of the last.", { default: false }),
    insertafter: text("EOF, BOF or a regular expression: a new line goes after the last match."),
    insertbefore: text("BOF or a regular expression: a new line goes before the last match.", {
      emptyIsNone: true,
    }),
  },
  {
    exclusive: [
      ["insertbefore", "insertafter"],
      ["regexp", "search_string"],
    ],
    check(args) {
      if (args.regexp === "" || args.search_string === "")
        return {
          message:
            "the pattern is empty, so every line matches: the last one would be replaced, or all removed",
          fix: 'for an optional pattern, write "{{ … | default(omit, true) }}"; to match every line, write regexp: "^"',
        };
      if (args.state === "present" && args.line === undefined)
        return requiredArgumentProblem("line", 'with state "present"', "line is required with state=present");
      if (args.state === "present" && args.backrefs && args.regexp === undefined)
        return requiredArgumentProblem("regexp", "with backrefs", "regexp is required with backrefs=true");
      const none = args.line === undefined && args.regexp === undefined && args.search_string === undefined;
      const ansibleMessage = "one of line, search_string, or regexp is required with state=absent";
      return none ? { message: "one of line, search_string, regexp is required", ansibleMessage } : undefined;
    },
  },
);
type LineArgs = z.infer<typeof args>;

interface Found {
  readonly index: number;
  readonly match?: RegExpMatchArray;
}

const pick = <T>(found: readonly T[], first: boolean): T | undefined => (first ? found[0] : found.at(-1));

function matches(lines: readonly string[], args: LineArgs, regexp: RegExp | undefined): readonly Found[] {
  const { search_string: wanted } = args;
  return lines.flatMap((line, index): Found[] => {
    if (regexp !== undefined) {
      const match = line.match(regexp);
      return match === null ? [] : [{ index, match }];
    }
    return wanted !== undefined && line.includes(wanted) ? [{ index }] : [];
  });
}

function edit(before: string | undefined, args: LineArgs): EditResult {
  if (before === undefined && args.state === "absent") return { missing: "file not present" };
  if (before === undefined && !args.create) {
    return errorWithAnsibleMsg(
      `"${args.path}" does not exist (create: true would create it)`,
      `Destination ${args.path} does not exist !`,
      { fix: 'add "create: true"', registers: { rc: 257 } },
    );
  }
  const compiled = args.regexp === undefined ? undefined : pythonRegExp(args.regexp, "a");
  if (compiled !== undefined && "refused" in compiled) return compiled;
  if (before === undefined && args.backrefs) return { missing: "", makesDirectory: true };
  const lines = linesWithEndings(before ?? "");
  return args.state === "absent"
    ? withLinesRemoved(lines, args, compiled?.regexp)
    : withLinePresent(lines, args, compiled?.regexp);
}

function withLinesRemoved(lines: readonly string[], args: LineArgs, regexp: RegExp | undefined): EditResult {
  const byPattern = args.regexp !== undefined || args.search_string !== undefined;
  const gone = new Set(
    byPattern
      ? matches(lines, args, regexp).map(({ index }) => index)
      : lines.flatMap((line, index) => (trimTrailingNewlines(line) === args.line ? [index] : [])),
  );
  const msg = gone.size === 0 ? "" : `${gone.size} line(s) removed`;
  return { text: lines.filter((_, index) => !gone.has(index)).join(""), msg, more: { found: gone.size } };
}

function withLinePresent(lines: readonly string[], args: LineArgs, regexp: RegExp | undefined): EditResult {
  const line = args.line ?? "";
  const hit = pick(matches(lines, args, regexp), args.firstmatch);
  const text = lines.join("");
  if (hit !== undefined) {
    const wanted = args.backrefs && hit.match && regexp ? expanded(line, regexp, hit.match) : line;
    if (typeof wanted !== "string") return wanted;
    const ended = wanted.endsWith("\n") ? wanted : `${wanted}\n`;
    if (lines[hit.index] === ended) return { text, msg: "" };
    return { text: lines.with(hit.index, ended).join(""), msg: "line replaced" };
  }
  if (args.backrefs) return { text, msg: "" };
  const insertAt = insertionIndex(lines, args);
  if (typeof insertAt !== "number") return insertAt;
  // With firstmatch, look for an identical line only up to the insertion point. Further down, the same line may mean
  // something else, for example below "Match" in sshd_config.
  const searched = args.firstmatch && !isAtTop(args) ? lines.slice(0, insertAt + 1) : lines;
  const same = searched.findLastIndex((current) => trimTrailingNewlines(current) === line);
  if (same !== -1) return lines[same] === `${line}\n` ? { text, msg: "" } : ended(lines, same, line);
  const above = lines.slice(0, insertAt).join("");
  const gap = above === "" || above.endsWith("\n") ? "" : "\n";
  return { text: `${above}${gap}${line}\n${lines.slice(insertAt).join("")}`, msg: "line added" };
}

function expanded(line: string, regexp: RegExp, match: RegExpMatchArray): string | ErrorResult {
  const replacement = pythonReplacement(line, regexp);
  return "refused" in replacement ? replacement : replacement.expand(match);
}

/** Fixes the ending of an existing line that has no newline or ends in CR LF. */
const ended = (lines: readonly string[], index: number, line: string): EditResult => ({
  text: lines.with(index, `${line}\n`).join(""),
  msg: "line replaced",
});

const isAtTop = (args: LineArgs): boolean => args.insertbefore === "BOF" || args.insertafter === "BOF";

/** Returns the index at which to insert a new line. */
function insertionIndex(lines: readonly string[], args: LineArgs): number | ErrorResult {
  if (isAtTop(args)) return 0;
  const anchor = args.insertbefore ?? args.insertafter;
  if (anchor === undefined || args.insertafter === "EOF") return lines.length;
  const compiled = pythonRegExp(anchor, "a");
  if ("refused" in compiled) return compiled;
  const found = lines.flatMap((current, index) => (compiled.regexp.test(current) ? [index] : []));
  const at = pick(found, args.firstmatch);
  if (at === undefined) return lines.length;
  return args.insertbefore === undefined ? at + 1 : at;
}

export default defineEditor({
  name: "lineinfile",
  summary: "Adds, replaces or removes a line in a file.",
  differences: ["A missing final newline is added before appending, so that two lines are not joined."],
  args,
  backupKey: "backup",
  registeredDiff: registeredDiffs,
  example:
    "- name: Disable root password logins\n  lineinfile:\n    path: /etc/ssh/sshd_config\n    regexp: '^#?PermitRootLogin'\n    line: PermitRootLogin prohibit-password\n    validate: /usr/sbin/sshd -t -f %s\n",
  patterns: ({ regexp, insertafter, insertbefore }) => [regexp, insertafter, insertbefore],
  edit,
});
