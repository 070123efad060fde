/** Loads the template files named by `include`, `import` and `extends`. */
import { basename, dirname, isAbsolute, join } from "node:path";
import { readBounded } from "../../../../base/files/read-bounded.ts";
import { decodeHostText } from "../../../../base/text/surrogate-escape.ts";
import { Fault } from "../errors/fault.ts";
import { withFaultLocationInFile } from "../errors/locate-faults.ts";
import type { TemplateFile, TextPosition } from "../evaluation/locals.ts";
import { withoutLastNewline } from "../evaluation/rendered-string.ts";
import type { Template } from "./ast.ts";
import { compileFile } from "./compile.ts";
import { normalizeNewlines, templateFileSyntax } from "./template-syntax.ts";

export interface LoadedTemplate {
  readonly template: Template;
  /** The initial position for evaluating the template's text. */
  readonly position: TextPosition;
}

/** Search results per rendered file, cached for that one rendering, because an `include` may be in a long loop. */
const searchCache = new WeakMap<TemplateFile, Map<string, TemplateFile | undefined>>();
const maxCachedSearches = 100;

/** Returns the first of `names` that exists, on the search path or next to the template being rendered. */
export function findTemplate(
  names: readonly string[],
  from: TemplateFile | undefined,
  searchPath: readonly string[],
): TemplateFile | undefined {
  if (from === undefined) return search(names, from, searchPath);
  const known = searchCache.getOrInsertComputed(from, () => new Map<string, TemplateFile | undefined>());
  const key = names.join("\0");
  const found = known.has(key) ? known.get(key) : search(names, from, searchPath);
  if (known.size < maxCachedSearches) known.set(key, found);
  return found;
}

function search(
  names: readonly string[],
  from: TemplateFile | undefined,
  searchPath: readonly string[],
): TemplateFile | undefined {
  const beside = from === undefined ? [] : [dirname(from.file)];
  const directories = [...searchPath, ...beside].flatMap((directory) => [
    join(directory, "templates"),
    directory,
  ]);
  if (from?.isLookedUp === true) directories.unshift(...beside);
  for (const name of names) {
    // Jinja also resolves a name with a leading slash against the template directories.
    const inDirectories = directories.map((directory) => join(directory, name));
    for (const file of isAbsolute(name) ? [...inDirectories, name] : inDirectories) {
      const text = readIfExists(file);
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
  // Only the top-level file may have a `#jinja2:` line. In other files such a line is plain text.
  const text = normalizeNewlines(given);
  const syntax = from?.syntax ?? templateFileSyntax;
  const position = { text, at: 0 };
  const template = withFaultLocationInFile({ template: { file, text }, position, firstLine: 1 }, () =>
    compileFile(syntax.keepsLastNewline === true ? text : withoutLastNewline(text), syntax),
  );
  return { template, position };
}

function readIfExists(file: string): string | undefined {
  try {
    return decodeHostText(readBounded(file));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR" || code === "EISDIR") return undefined;
    throw new Fault(`${basename(file)} cannot be read: ${code}`);
  }
}
