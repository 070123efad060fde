/** Why something cannot be done, as data: for functions that answer instead of throwing. */
import type { JsonObject } from "./json.ts";

export interface Refusal {
  readonly refused: string;
  /** What to type. */
  readonly fix?: string | undefined;
  /** What the failed task registers: `msg` in the words that conditions of playbooks look for, `rc`. */
  readonly registers?: JsonObject | undefined;
  /** The host lacks a program that only our module needs: Ansible's is tried, if it is installed. */
  readonly isForAnsible?: boolean | undefined;
}
