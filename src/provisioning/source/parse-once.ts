import type { Warn } from "../../base/warn.ts";
import type { SourceNode } from "./node.ts";
import { parseYaml } from "./parse-yaml.ts";

export type ParseText = (text: string, file: string, warn?: Warn) => SourceNode;

interface Parsed {
  readonly text: string;
  readonly node: SourceNode;
  readonly warnings: readonly Parameters<Warn>[];
}

/** For files that are read anew for each play and host, since a task may have written them: only a new text is parsed. */
export function parsingOnce(): ParseText {
  const byFile = new Map<string, Parsed>();
  return (text, file, warn) => {
    const last = byFile.get(file);
    const parsed = last?.text === text ? last : parse(text, file);
    byFile.set(file, parsed);
    for (const warning of parsed.warnings) warn?.(...warning);
    return parsed.node;
  };
}

function parse(text: string, file: string): Parsed {
  const warnings: Parameters<Warn>[] = [];
  return { text, warnings, node: parseYaml(text, file, (...warning) => warnings.push(warning)) };
}
