/** What a template file is told of itself, by the module and the lookup `template`. */

import { statSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { ownName } from "../../base/own-name.ts";
import { isTemplate } from "./expressions/compile.ts";
import { makeDateTime, zonedTime } from "./expressions/date-time.ts";
import { nameOf } from "./expressions/lookups/filetree.ts";
import type { Value } from "./expressions/value.ts";
import type { TemplateSettings } from "./render-context.ts";
import { LazyText, type Scope } from "./variable.ts";

export interface TemplatePlace {
  /** As the task names it. */
  readonly given: string;
  readonly path: string;
  readonly dest?: string | undefined;
}

export function templateVariables(
  { given, path, dest }: TemplatePlace,
  settings: TemplateSettings | undefined,
  scope?: Scope,
): Readonly<Record<string, Value | LazyText>> {
  const { mtimeMs, uid } = statSync(path);
  // The file's owner, so that it does not matter who runs the playbook.
  const owner = uid === process.getuid?.() ? ownName() : nameOf("/etc/passwd", uid);
  const named = { file: given, host: hostname(), uid: owner };
  const isVariable = settings?.release !== undefined && scope?.lookup("ansible_managed") !== undefined;
  const managed = managedText(settings?.managed ?? "Ansible managed", named, { path, mtimeMs });
  return {
    ...(isVariable ? {} : { ansible_managed: managed }),
    template_path: given,
    template_fullpath: path,
    template_mtime: makeDateTime(mtimeMs, false),
    template_run_date: makeDateTime(Date.now(), false),
    template_host: named.host,
    template_uid: named.uid,
    template_destpath: dest ?? null,
  };
}

type Fields = Readonly<Record<"file" | "host" | "uid", string>>;

/** First Python's format, where two braces are one; then strftime; then Jinja, if the setting itself has any. */
function managedText(
  setting: string,
  named: Fields,
  { path, mtimeMs }: { readonly path: string; readonly mtimeMs: number },
): string | LazyText {
  if (!/[%{}]/.test(setting)) return setting;
  const filled = (fields: Fields): string =>
    zonedTime(mtimeMs, false).format(
      setting.replace(/\{\{|\}\}|\{(file|host|uid)\}/g, (all, name: keyof Fields | undefined) =>
        name === undefined ? all.slice(1) : fields[name].replaceAll("%", "%%"),
      ),
    );
  if (!isTemplate(filled({ file: "x", host: "x", uid: "x" }))) return filled(named);
  // A host may have said the name, and `{{ … }}/../a.j2` finds a file too. Only a plain one becomes part of Jinja.
  // It may also have chosen a file whose own name is Jinja, or ends a quote.
  const isPlain = /^[\w./][\w./@+-]*$/.test(named.file);
  const file = isPlain ? named.file : resolve(path).replace(/[^\p{L}\p{M}\w ./@+-]/gu, "_");
  return new LazyText(filled({ ...named, file }), {
    file: "ansible_managed of ansible.cfg",
    line: 1,
    column: 1,
  });
}
