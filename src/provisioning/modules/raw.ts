import { outcomeOutput, outputResult } from "../module-kit/answers.ts";
import { defineArgs, path, text } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { notSupported } from "../module-kit/run-guards.ts";

export default defineModule({
  kind: "host",
  name: "raw",
  summary: "Runs text in the login shell's sh, with nothing around it.",
  args: defineArgs(
    {
      cmd: text("What shall be run.", { required: true, aliases: ["free_form", "_raw_params"] }),
      executable: path("The shell.", { emptyIsNone: true, default: "/bin/sh" }),
    },
    { passesOver: true },
  ),
  freeForm: "cmd",
  example: "- name: is there a python\n  raw: command -v python3 || true\n",
  reads: "host",
  leftOut: () => notSupported,
  alwaysActs: true,
  ask: () => undefined,
  read: () => undefined,
  plan: (args) => ({
    steps: [{ do: "run", why: "run as it stands", argv: [args.executable, "-c", args.cmd] }],
    diffs: [],
  }),
  result: (_state, outcome) => outputResult(outcomeOutput(outcome)),
});
