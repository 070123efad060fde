/** What one source text may cost. Beyond these a file is refused. Generated playbooks for hardening have over 2 MB. */
export const limits = {
  /** YAML needs some 100 bytes of memory for each byte of text. */
  textBytes: 10_000_000,
  /** Lists and maps inside each other, brackets included. */
  nestingDepth: 100,
  /** Values of one file, counted once for each alias that repeats them: "billion laughs" stops here. */
  expandedNodes: 2_000_000,
} as const;
