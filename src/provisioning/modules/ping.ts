import type { JsonObject } from "../../base/json.ts";
import { defineArgs, text } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { nothing, refuse } from "../module-kit/plan.ts";

const boom = "Exception: boom\n";

export default defineModule({
  kind: "host",
  name: "ping",
  summary: "Asks the host for a sign of life.",
  note: "It needs no Python, so unlike Ansible's it does not fail where there is none: a task that installs Python only after such a failure is skipped. Ask by `raw: command -v python3` instead.",
  args: defineArgs({ data: text('What to answer; "crash" fails.', { default: "pong" }) }),
  example: "- name: is it there\n  ping:\n",
  reads: "world",
  failsWith: "result",
  readOnly: true,
  ask: () => ({ of: "script", sh: "exit 0", args: [] }),
  read: (answer) => answer,
  plan: (args) => (args.data === "crash" ? refuse("boom") : nothing),
  result: (_current, { failed }, args): JsonObject =>
    failed ? { module_stdout: "", module_stderr: boom, exception: boom } : { ping: args.data },
});
