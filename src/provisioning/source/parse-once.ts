import type { SourceNode } from "./node.ts";

export type ParseText = (text: string, file: string) => SourceNode;

/** For files that are read anew for each host, since a task may have written them: only a new text is parsed. */
export function parsingOnce(parse: ParseText): ParseText {
  const parsed = new Map<string, { readonly text: string; readonly node: SourceNode }>();
  return (text, file) => {
    const last = parsed.get(file);
    if (last?.text === text) return last.node;
    const node = parse(text, file);
    parsed.set(file, { text, node });
    return node;
  };
}
