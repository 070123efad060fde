/** What a template file is told of itself, by the module and the lookup `template`. */

import { statSync } from "node:fs";
import { hostname } from "node:os";
import { ownName } from "../../base/own-name.ts";
import { makeDateTime, zonedTime } from "./expressions/date-time.ts";
import { nameOf } from "./expressions/lookups/filetree.ts";
import type { Value } from "./expressions/value.ts";
import type { TemplateSettings } from "./render-context.ts";

export interface TemplatePlace {
  /** As the task names it. */
  readonly given: string;
  readonly path: string;
  readonly dest?: string | undefined;
}

export function templateVariables(
  { given, path, dest }: TemplatePlace,
  settings: TemplateSettings | undefined,
): Readonly<Record<string, Value>> {
  const { mtimeMs, uid } = statSync(path);
  // The file's owner, so that it does not matter who runs the playbook.
  const owner = uid === process.getuid?.() ? ownName() : nameOf("/etc/passwd", uid);
  const named = { file: given, host: hostname(), uid: owner };
  const managed = (settings?.managed ?? "Ansible managed").replace(
    /\{(file|host|uid)\}/g,
    (_all, name: keyof typeof named) => named[name].replaceAll("%", "%%"),
  );
  return {
    ansible_managed: zonedTime(mtimeMs, false).format(managed),
    template_path: given,
    template_fullpath: path,
    template_mtime: makeDateTime(mtimeMs, false),
    template_run_date: makeDateTime(Date.now(), false),
    template_host: named.host,
    template_uid: named.uid,
    template_destpath: dest ?? null,
  };
}
