/** An action plugin that works on the controller alone: the installed Ansible calls it, and its result is believed. */
import { z } from "zod";
import { isJsonObject, type JsonObject } from "../../base/json.ts";
import { defineControllerModule } from "../module-kit/define-module.ts";
import type { AnyModule, ControllerOutcome } from "../module-kit/module.ts";
import type { FoundModule } from "./find-module.ts";

export function defineAction({ name, companion, places }: FoundModule): AnyModule {
  return defineControllerModule({
    kind: "controller",
    name,
    summary: `An action that is not built in: ${companion}`,
    args: z.record(z.string(), z.any()) as z.ZodType<JsonObject>,
    freeForm: "_raw_params",
    example: "",
    run(args, { callAction }) {
      const answer = places.ansible === undefined ? undefined : callAction?.(name, args);
      if (answer === undefined)
        return failed(
          `"${name}" runs inside Ansible (${companion}), which is not installed`,
          "apt-get install ansible",
        );
      if ("problem" in answer) return failed(answer.problem);
      const result: unknown = "json" in answer ? JSON.parse(answer.json) : undefined;
      if (!isJsonObject(result))
        return failed(
          `a part of "${name}" runs inside Ansible on the controller (${companion}), and works on the host from there`,
          "ansible-playbook runs such a task; or do its work with other modules",
        );
      const { changed, failed: hasFailed, ansible_facts: facts } = result;
      const effects = isJsonObject(facts) ? [{ effect: "add-facts", facts } as const] : [];
      return { result, changed: changed === true, failed: hasFailed === true, effects };
    },
  });
}

const failed = (msg: string, fix?: string): ControllerOutcome => ({ result: { msg }, failed: true, fix });
