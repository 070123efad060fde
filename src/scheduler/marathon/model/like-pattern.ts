/**
 * The patterns of LIKE and UNLIKE, which are whatever a client wrote. They are matched in linear time: one whose
 * repetitions multiply would otherwise stop the leader, and then each that follows it.
 */
import { setFlagsFromString } from "node:v8";

/** V8 has the engine built in, behind a flag that only lets an expression ask for it: the letter "l". */
setFlagsFromString("--enable-experimental-regexp-engine");

export type Pattern = { readonly regexp: RegExp } | { readonly refused: readonly string[] };

const compiled = new Map<string, Pattern>();
const maxCompiled = 1_000;
/** Reading one takes more than linear time, though matching does not. */
const maxChars = 4_096;

/** Matches whole values, as the original does with Java's expressions. */
export function likePattern(source: string): Pattern {
  const known = compiled.get(source);
  if (known !== undefined) return known;
  if (compiled.size >= maxCompiled) compiled.clear();
  const pattern = compile(source);
  compiled.set(source, pattern);
  return pattern;
}

function compile(source: string): Pattern {
  if (source.length > maxChars) return { refused: [`a pattern has at most ${maxChars} characters`] };
  const error = `'${source}' is not a valid regular expression`;
  const foreign = foreignTo(source);
  if (foreign !== undefined) return { refused: [error, `${foreign} is not supported`] };
  try {
    return { regexp: new RegExp(`^(?:${source})$`, "l") };
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    const isSlow = /linear time/.test(cause.message);
    return { refused: isSlow ? [error, "it cannot be matched in linear time"] : [error] };
  }
}

/** What Java understands and JavaScript reads as something else. */
function foreignTo(source: string): string | undefined {
  const escapes = [...source.matchAll(/\\(.)/gs)].map(([, char = ""]) => char);
  const letter = escapes.find((char) => /[A-Za-z]/.test(char) && !"dDwWsSbBtnrfxu".includes(char));
  if (letter !== undefined) return `\\${letter}`;
  const flags = /(?<!\\)\(\?[a-z]+\)/.exec(source)?.[0];
  if (flags !== undefined) return flags;
  return /\[[^\]]*&&/.test(source) ? "&&" : undefined;
}
