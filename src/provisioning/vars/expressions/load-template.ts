/** Template files that `include`, `import` and `extends` name. */
import { basename, dirname, isAbsolute, join } from "node:path";
import { decodeHostText } from "../../../base/host-text.ts";
import { readBounded } from "../../../base/read-bounded.ts";
import type { Template } from "./ast.ts";
import { compileFile } from "./compile.ts";
import { Fault } from "./fault.ts";
import type { TemplateFile, TextPosition } from "./locals.ts";
import { locatingFaultsInFile } from "./locate-faults.ts";
import { withoutLastNewline } from "./rendered-string.ts";
import { templateFileSyntax, withPlainNewlines } from "./template-syntax.ts";

export interface LoadedTemplate {
  readonly template: Template;
  /** Where the evaluation of its text begins. */
  readonly position: TextPosition;
}

/** By the file that is being rendered, for that one rendering: an `include` may stand in a long loop. */
const foundFrom = new WeakMap<TemplateFile, Map<string, TemplateFile | undefined>>();
const mostKept = 100;

/** The first of these names that leads to a file: along the search path, or beside the template that is rendered. */
export function findTemplate(
  names: readonly string[],
  from: TemplateFile | undefined,
  searchPath: readonly string[],
): TemplateFile | undefined {
  if (from === undefined) return search(names, from, searchPath);
  const known = foundFrom.get(from) ?? new Map<string, TemplateFile | undefined>();
  foundFrom.set(from, known);
  const key = names.join("\0");
  const found = known.has(key) ? known.get(key) : search(names, from, searchPath);
  if (known.size < mostKept) known.set(key, found);
  return found;
}

function search(
  names: readonly string[],
  from: TemplateFile | undefined,
  searchPath: readonly string[],
): TemplateFile | undefined {
  const beside = from === undefined ? [] : [dirname(from.file)];
  const folders = [...searchPath, ...beside].flatMap((folder) => [join(folder, "templates"), folder]);
  if (from?.isLookedUp === true) folders.unshift(...beside);
  for (const name of names) {
    // To Jinja a leading slash means the folders of templates, too.
    const inFolders = folders.map((folder) => join(folder, name));
    for (const file of isAbsolute(name) ? [...inFolders, name] : inFolders) {
      const text = readIfThere(file);
      if (text !== undefined) return { file, text };
    }
  }
  return undefined;
}

export function loadTemplate(
  names: readonly string[],
  from: TemplateFile | undefined,
  searchPath: readonly string[],
): LoadedTemplate | undefined {
  const found = findTemplate(names, from, searchPath);
  return found && parsed(found.file, found.text, from);
}

function parsed(file: string, given: string, from: TemplateFile | undefined): LoadedTemplate {
  // Only the first line of the file that is rendered may say how to read; in others such a line is text.
  const text = withPlainNewlines(given);
  const syntax = from?.syntax ?? templateFileSyntax;
  const position = { text, at: 0 };
  const template = locatingFaultsInFile({ template: { file, text }, position, firstLine: 1 }, () =>
    compileFile(syntax.keepsLastNewline === true ? text : withoutLastNewline(text), syntax),
  );
  return { template, position };
}

function readIfThere(file: string): string | undefined {
  try {
    return decodeHostText(readBounded(file));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR" || code === "EISDIR") return undefined;
    throw new Fault(`${basename(file)} cannot be read: ${code}`);
  }
}
