/** Many texts that are looked for at once. A search costs the same however many there are, and however alike they begin. */

interface Branch {
  part: string;
  /** The text that ends with this part. */
  whole?: string | undefined;
  next?: Map<number, Branch> | undefined;
}

export class TextTree {
  readonly #root: Branch = { part: "" };

  add(text: string): void {
    let branch = this.#root;
    for (let at = 0; at < text.length; at += branch.part.length) {
      branch.next ??= new Map();
      const next = branch.next.get(text.charCodeAt(at)) ?? { part: text.slice(at) };
      branch.next.set(text.charCodeAt(at), next);
      branch = next;
      if (text.startsWith(branch.part, at)) continue;
      let same = 1;
      while (branch.part[same] === text[at + same]) same++;
      const rest = { ...branch, part: branch.part.slice(same) };
      branch.part = branch.part.slice(0, same);
      branch.whole = undefined;
      branch.next = new Map([[rest.part.charCodeAt(0), rest]]);
    }
    branch.whole = text;
  }

  /**
   * Where the longest one ends that stands at `start`, or `start`. One that the text breaks off at `cut` ends there. `seen`
   * gets all that stand there.
   */
  endAt(text: string, start: number, cut = -1, seen?: Set<string>): number {
    let end = start;
    let at = start;
    let branch = this.#root.next?.get(text.charCodeAt(at));
    while (branch !== undefined) {
      const after = at + branch.part.length;
      if (at < cut && cut <= after && branch.part.startsWith(text.slice(at, cut))) end = cut;
      if (!text.startsWith(branch.part, at)) break;
      at = after;
      if (branch.whole !== undefined) {
        end = at;
        seen?.add(branch.whole);
      }
      branch = branch.next?.get(text.charCodeAt(at));
    }
    return end;
  }
}

/** Those of `wanted` that stand in the text. */
export function presentIn(text: string, wanted: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  if (wanted.length === 0) return seen;
  const tree = new TextTree();
  for (const each of wanted) tree.add(each);
  for (let at = 0; at < text.length; at++) tree.endAt(text, at, -1, seen);
  return seen;
}
