/** JSON from elsewhere. What is nested too deeply, or is nothing but brackets, would hold the process up for seconds. */
import type { JsonValue } from "./json.ts";
import { tooMuchIn } from "./json-limits.ts";

const limits = {
  /** As protobuf has it. */
  maxDepth: 100,
  /** Arrays and objects in all: some 100,000 tasks, or a second of work. */
  maxContainers: 1_000_000,
  /** Fields of one object. A million take seconds to parse, and again whenever somebody goes through them. */
  maxFields: 100_000,
};

/** Throws SyntaxError. */
export function parseJson(text: string): JsonValue {
  const problem = tooMuchIn(text, limits);
  if (problem !== undefined) throw new SyntaxError(problem);
  return JSON.parse(text) as JsonValue;
}
