/** The keyword `run_once` of a task or an include. */
import { isTrue } from "../../vars/is-true.ts";
import { withFacts } from "../facts/retry-with-facts.ts";
import { keywordValue } from "../scope/keyword-values.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import { keyword } from "../state/statement-context.ts";

/** As in Ansible, any text counts as yes (`-e once=false`): what has reached one host there must not reach all here. */
export async function runsOnce(point: HostPoint): Promise<boolean> {
  const { play, around, task } = point;
  const node = keyword(around, task, "runOnce");
  if (node === undefined) return false;
  const value = await withFacts(play, async () => keywordValue(point, "runOnce", variablesOf(point)));
  const isMeant = isTrue(value);
  if (isMeant || typeof value !== "string" || value === "") return isMeant;
  play.run.tell(
    "run_once is a text, and any text counts as true: only one host runs this (| bool?)",
    node.span,
  );
  return true;
}
