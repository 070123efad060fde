import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Filters, methods and operators at their edges, with what Ansible prints for them; null where it refuses.
 * ansible.integration.test.ts asks it again.
 */
export const edges = readFileSync(join(import.meta.dirname, "../../cases/expressions/edges.jsonl"), "utf8")
  .trimEnd()
  .split("\n")
  .map((line) => JSON.parse(line) as [expression: string, prints: string | null]);
