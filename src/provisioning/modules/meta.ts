import { choice, defineArgs } from "../module-kit/arguments.ts";
import { defineControllerModule } from "../module-kit/define-module.ts";
import { metaActions } from "../module-kit/meta-actions.ts";

export default defineControllerModule({
  kind: "controller",
  name: "meta",
  summary: "Steers the run itself: flush handlers, end a play, open the connection anew.",
  args: defineArgs({
    action: choice(metaActions)("What to do.", { required: true, aliases: ["free_form", "_raw_params"] }),
  }),
  freeForm: "action",
  example: "- name: restart what was changed, now\n  meta: flush_handlers\n",
  run: (args) => ({ result: { msg: args.action }, effects: [{ effect: "meta", action: args.action }] }),
});
