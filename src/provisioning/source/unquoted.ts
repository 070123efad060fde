import type { SourceNode } from "./node.ts";

/**
 * For the error about a whole file of the wrong shape. One that is a single word, or a key, is a secret that was named in
 * the place of another file. `name=value` is a slip, and is shown.
 */
export const unquoted = (root: SourceNode): SourceNode =>
  root.kind === "scalar" &&
  root.value !== null &&
  /^(?:-----BEGIN |(?!\w+[=:][^=])\S+$)/.test(String(root.value))
    ? { ...root, value: "********", span: { ...root.span, sourceLine: "" } }
    : root;
