import { defineArgs } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { looseWhole } from "../module-kit/loose-arguments.ts";

export default defineModule({
  kind: "host",
  name: "wait_for_connection",
  summary: "Waits until the host can be reached and used.",
  args: defineArgs({
    delay: looseWhole("Seconds before the first try.", { default: 0 }),
    timeout: looseWhole("Seconds until it fails.", { default: 600 }),
    sleep: looseWhole("Seconds between tries. The connection is paced by itself; kept for Ansible's sake.", {
      default: 1,
    }),
    connect_timeout: looseWhole("Seconds that one try may take; kept for Ansible's sake.", { default: 5 }),
  }),
  example: "- name: the new machine is up\n  wait_for_connection: {timeout: 120}\n",
  reads: "world",
  programs: "awaits",
  failsWith: "result",
  readOnly: true,
  ask: () => undefined,
  read: () => undefined,
  plan: (args, _state, { check }) =>
    check
      ? { steps: [], diffs: [], skip: "in check mode the host that is waited for may never come" }
      : {
          steps: [
            {
              do: "reconnect",
              why: "wait for the connection",
              delayMs: args.delay * 1000,
              timeoutMs: args.timeout * 1000,
              test: ["true"],
            },
          ],
          diffs: [],
          unchanged: true,
        },
  result: (_current, outcome) => ({
    elapsed: Math.round(outcome.steps.reduce((sum, { result }) => sum + result.elapsedMs, 0) / 1000),
  }),
});
