/**
 * Groups that only the translation of a regular expression has: its writer must not find them among his own. In a
 * translated source every `(` opens a group, and every backslash before a digit refers to one.
 */
export const hiddenName = "$hidden";

/** Of each group, from 1: whether it is hidden. */
const hiddenIn = (source: string): readonly boolean[] =>
  [...source.matchAll(/\((?!\?)|\(\?<(?![=!])/g)].map(({ index }) =>
    source.startsWith(hiddenName, index + 3),
  );

/** References by number count hidden groups too. */
export function renumbered(source: string): string {
  const numbers = hiddenIn(source).flatMap((isHidden, index) => (isHidden ? [] : [index + 1]));
  return source.replace(/\\(\d+)/g, (whole, number: string) => {
    const moved = numbers[Number(number) - 1];
    return moved === undefined ? whole : `\\${moved}`;
  });
}

export class WithHiddenGroups extends RegExp {
  readonly #hidden = hiddenIn(this.source);

  override exec(text: string): RegExpExecArray | null {
    const match = super.exec(text);
    if (match === null) return null;
    for (let group = this.#hidden.length; group > 0; group--)
      if (this.#hidden[group - 1]) match.splice(group, 1);
    const named = Object.entries(match.groups ?? {}).filter(([name]) => !name.startsWith(hiddenName));
    match.groups = named.length === 0 ? undefined : Object.fromEntries(named);
    return match;
  }
}
