import type { JsonObject } from "../../base/json.ts";
import { limits } from "../host/limits.ts";
import { safeReadsSh } from "../host/safe-paths.ts";
import { textOf } from "../module-kit/answers.ts";
import { defineArgs, path } from "../module-kit/arguments.ts";
import { askAfter } from "../module-kit/attributes.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { hostPath } from "../module-kit/host-path.ts";
import { nothing, refuse, told } from "../module-kit/plan.ts";

/** Code 7: there is no file that may be read. */
const startSh = `[ -f "$1" ] && [ -r "$1" ] || exit 7
${safeReadsSh}
take "$1"; head -c ${limits.contentBytes + 1} <&5`;

const wholeSh = `${safeReadsSh}
take "$1"; cat <&5`;

export default defineModule({
  kind: "host",
  name: "slurp",
  summary: "Reads a file of the host, as base64.",
  args: defineArgs({ src: path("The file.", { required: true, aliases: ["path"] }) }),
  example: "- name: read the host's id\n  slurp: {src: /etc/machine-id}\n  register: id\n",
  reads: "host",
  readOnly: true,
  ask: (args, context) => ({
    file: askAfter(hostPath(args.src, context)),
    start: { of: "script", sh: startSh, args: [hostPath(args.src, context)] },
  }),
  read({ file, start: { code, stdout, stderr } }) {
    const isLarge = stdout.length > limits.contentBytes;
    const refused = code === 0 || code === 7 ? undefined : textOf(stderr).trim();
    const isRead = file.stat.exists && code === 0 && !isLarge;
    return { stat: file.stat, content: isRead ? stdout : undefined, isLarge, refused };
  },
  plan(args, current, context) {
    const path = hostPath(args.src, context);
    if (current.content !== undefined) return nothing;
    if (current.refused !== undefined) return refuse(current.refused);
    if (current.isLarge)
      return {
        steps: [{ do: "run", why: `read ${path}`, argv: ["sh", "-c", wholeSh, "sh", path], secret: true }],
        diffs: [],
      };
    const why = !current.stat.exists
      ? "does not exist"
      : current.stat.type === "file"
        ? "may not be read"
        : `is a ${current.stat.type}`;
    const missing = told(`"${path}" ${why}`, `file not found: ${path}`);
    if (!current.stat.exists) return refuse(missing);
    const isFolder = current.stat.type === "directory";
    const msg = `source is a directory and must be a file: ${path}`;
    return refuse(told(`"${path}" ${why}`, isFolder ? msg : `file is not readable: ${path}`));
  },
  result(current, { failed, steps }, args, context): JsonObject {
    const content = current.content ?? steps[0]?.result.stdout;
    if (failed || content === undefined) return {};
    return {
      content: Buffer.from(content).toString("base64"),
      encoding: "base64",
      source: hostPath(args.src, context),
    };
  },
});
