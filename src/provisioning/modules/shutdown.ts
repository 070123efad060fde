import { defineArgs, list, text, whole } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";

/**
 * The host goes down after the answer has left. That it may do so is seen before: nobody would hear of a refusal. "+0"
 * needs logind, and "now" does not.
 */
const shutdownSh = `PATH=$1:$PATH
command -v shutdown >/dev/null || { echo "there is no shutdown in $1" >&2; exit 1; }
[ "$(id -u)" = 0 ] || { echo "only root may shut the host down: become: true" >&2; exit 1; }
[ "$2" = 0 ] || exec shutdown -h "+$2" "$3"
nohup sh -c 'sleep 1; shutdown -h now "$1"' sh "$3" >/dev/null 2>&1 </dev/null &`;

export default defineModule({
  kind: "host",
  name: "shutdown",
  summary: "Shuts the host down.",
  args: defineArgs({
    delay: whole("Seconds to wait before, of which whole minutes count.", { default: 0 }),
    msg: text("What users of the host read.", { default: "Shut down initiated by Provision" }),
    search_paths: list("Folders to look for the command in.", {
      default: ["/sbin", "/usr/sbin", "/usr/local/sbin"],
    }),
  }),
  example: "- name: off for the night\n  community.general.shutdown: {delay: 60}\n",
  reads: "host",
  alwaysActs: true,
  ask: () => undefined,
  read: () => undefined,
  plan({ delay, msg, search_paths }) {
    const minutes = String(Math.floor(Math.max(delay, 0) / 60));
    const argv = ["sh", "-c", shutdownSh, "sh", search_paths.join(":"), minutes, msg];
    return { steps: [{ do: "run", why: "shut down", argv }], diffs: [] };
  },
  result: (_state, { failed }) => ({ shutdown: !failed }),
});
