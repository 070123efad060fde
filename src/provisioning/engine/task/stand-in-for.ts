import type { z } from "zod";
import { areForAnsible, unknownIn } from "../../module-kit/argument-problem.ts";
import type { Task } from "../../playbook/model.ts";

/** The installed Ansible's module, if it takes the arguments that ours has refused: it may be newer. */
export function standInFor(task: Task, issues: readonly z.core.$ZodIssue[]): string | undefined {
  if (areForAnsible(issues)) return task.findStandIn?.();
  const unknown = unknownIn(issues);
  return unknown.length === 0 ? undefined : task.findStandIn?.(unknown);
}
