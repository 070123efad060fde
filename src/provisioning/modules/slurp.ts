import type { JsonObject } from "../../base/json.ts";
import { safeReadsSh } from "../host/safe-paths.ts";
import { defineArgs, path } from "../module-kit/arguments.ts";
import { askSourceFile } from "../module-kit/attributes.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { hostPath } from "../module-kit/host-path.ts";
import { nothing, refuse, told } from "../module-kit/plan.ts";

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
  ask: (args, context) => ({ file: askSourceFile(hostPath(args.src, context)) }),
  read: ({ file }) => file,
  plan(args, current, context) {
    const path = hostPath(args.src, context);
    if (current.content !== undefined) return nothing;
    if (current.distrust !== undefined) return refuse(current.distrust);
    if (current.contentTooLarge)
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
