import { readFileSync } from "node:fs";
import { join } from "node:path";

const recorded = (name: string) =>
  readFileSync(join(import.meta.dirname, "../../cases/expressions", name), "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as [written: string, prints: string | null]);

/**
 * Filters, methods and operators at their edges, with what Ansible prints for them; null where it refuses.
 * ansible.integration.test.ts asks it again.
 */
export const edges = recorded("edges.jsonl");
/** The same for whole templates: their statements, their signs and their blanks. */
export const statements = recorded("statements.jsonl");
