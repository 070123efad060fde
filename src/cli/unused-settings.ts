/** What is said of the keys of ansible.cfg that have no effect here. */
import { nearest } from "../base/nearest.ts";

/** Those that the command is `about`, and those that look like a slip. */
export const nameUnused = (
  unused: readonly string[],
  known: readonly string[],
  about: RegExp,
): readonly string[] =>
  unused.flatMap((key) => {
    const near = nearSetting(key, known);
    if (near !== undefined) return `${key} (is ${near} meant?)`;
    return about.test(key) ? key : [];
  });

/** Of the same section: the section's own name must not count as likeness. */
function nearSetting(key: string, known: readonly string[]): string | undefined {
  const section = key.slice(0, key.indexOf(".") + 1);
  const names = known.filter((each) => each.startsWith(section));
  const near = nearest(
    key.slice(section.length),
    names.map((name) => name.slice(section.length)),
  );
  return near === undefined ? undefined : section + near;
}
