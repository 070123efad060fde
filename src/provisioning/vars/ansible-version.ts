/** ansible-core versions, and the rules that apply to each. */
import type { TemplateSettings } from "./render-context.ts";

export interface AnsibleVersion {
  readonly minor: number;
  readonly revision: number;
}

export const oldestMinor = 14;
export const newestRelease = "2.20";

/** Accepts `2.16`, `2.16.3` and pre-releases such as `2.21.0rc1`. */
export function parseAnsibleVersion(text: string): AnsibleVersion | undefined {
  const [, minor, revision = "0"] =
    /^2\.(\d{1,3})(?:\.(\d{1,3})(?:(?:a|b|rc|\.dev|\.post)\d+)*)?$/.exec(text) ?? [];
  return minor === undefined ? undefined : { minor: Number(minor), revision: Number(revision) };
}

/** Since 2.15, `vars:` on a role apply only to that role. This is the first change from the default rules. */
export const scopesRoleVars = (version: AnsibleVersion | undefined): boolean =>
  version !== undefined && version.minor >= 15;

/** Returns the nearest known release with the templating rules of 2.19, or undefined for an earlier version. */
export function templatingRelease(version: AnsibleVersion | undefined): TemplateSettings["release"] {
  if (version === undefined || version.minor < 19) return undefined;
  return version.minor === 19 ? "2.19" : newestRelease;
}
