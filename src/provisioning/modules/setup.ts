import { defineArgs, flag, list, path, whole } from "../module-kit/arguments.ts";
import { defineControllerModule } from "../module-kit/define-module.ts";

export default defineControllerModule({
  kind: "controller",
  name: "setup",
  summary: "Learns the facts of a host.",
  note: "It needs no Python, so unlike Ansible's it does not fail where there is none: a task that installs Python only after such a failure is skipped. Ask by `raw: command -v python3` instead.",
  args: defineArgs({
    gather_subset: list(
      "Which facts: all, min, hardware, network, virtual, …; all and !name for all but these.",
      {
        default: ["all"],
      },
    ),
    filter: list("Keep only facts whose names match one of these patterns (*, ?).", { default: [] }),
    parallel: flag("Of Ansible's gather_facts; has no effect."),
    gather_timeout: whole("Seconds that gathering may take."),
    fact_path: path("Folder of the host with facts of its own.", { default: "/etc/ansible/facts.d" }),
  }),
  example: "- name: only what the network is like\n  setup: {gather_subset: [network]}\n",
  run: (args) => ({
    result: {},
    effects: [
      {
        effect: "gather-facts",
        subset: args.gather_subset,
        filter: args.filter,
        timeoutMs: args.gather_timeout && args.gather_timeout * 1000,
        factPath: args.fact_path,
      },
    ],
  }),
});
