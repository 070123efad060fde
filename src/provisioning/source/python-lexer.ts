/**
 * The YAML library's lexer, less three rules: PyYAML, and so Ansible, wants no indentation within quotes and brackets (many
 * a long `{{ }}` is written so), takes the dash of `[tar, -f, -]` for a word, and ends the alias of `*name: 1` at
 * its colon. The library has no option for them: methods of its lexer are wrapped.
 */
import type { Lexer } from "yaml";
import { yaml } from "./load-yaml-package.ts";

type Part = Generator<string, unknown>;
interface Inner {
  /** Columns that a line needs to go on with the value. */
  indentNext: number;
  flowLevel: number;
  charAt(ahead: number): string | undefined;
  pushIndicators(): Part;
  pushUntil(ends: (char: string) => boolean): Part;
  parseQuotedScalar(): Part;
  parseFlowCollection(): Part;
}

export function pythonLexer(): Lexer {
  const lexer = new (yaml().Lexer)();
  const inner = lexer as unknown as Inner;
  for (const name of ["parseQuotedScalar", "parseFlowCollection"] as const) {
    const parse = inner[name].bind(lexer);
    inner[name] = function* (): Part {
      const { indentNext } = inner;
      inner.indentNext = 0;
      try {
        return yield* parse();
      } finally {
        inner.indentNext = indentNext;
      }
    };
  }
  const pushIndicators = inner.pushIndicators.bind(lexer);
  inner.pushIndicators = function* (): Part {
    const isWord = inner.flowLevel > 0 && inner.charAt(0) === "-" && /[,\]}]/.test(inner.charAt(1) ?? "");
    return isWord ? 0 : yield* pushIndicators();
  };
  const pushUntil = inner.pushUntil.bind(lexer);
  inner.pushUntil = (ends) =>
    pushUntil(inner.charAt(0) === "*" ? (char) => char === ":" || ends(char) : ends);
  return lexer;
}
