/** `diff` of what the file module registers. */
import { compact } from "../../../base/compact.ts";
import type { JsonObject } from "../../../base/json.ts";
import { statOf, wantedMode } from "../../module-kit/attributes.ts";
import { type Mode, shownMode } from "../../module-kit/file-mode.ts";
import type { Current } from "./file-steps.ts";

/** What goes with a folder: folders with "d" before them, all else with "f". */
export const contentSh = `[ -d "$1" ] && [ ! -L "$1" ] || exit 0
find "$1" -mindepth 1 -type d -exec printf '\\0d%s\\n\\0' {} +
find "$1" ! -type d -exec printf '\\0f%s\\n\\0' {} +`;
export const contentOf = (lines: readonly string[]): JsonObject => {
  const listed = (kind: string) => lines.filter((line) => line.startsWith(kind)).map((line) => line.slice(1));
  return { directories: listed("d"), files: listed("f") };
};

/** As Ansible registers it: what differs, by name. */
export function stateDiff(
  path: string,
  { mode, src }: { readonly mode?: Mode | undefined; readonly src?: string | undefined },
  { own, content }: Current,
  state: string,
): JsonObject {
  const stat = statOf(own);
  const was = stat?.type ?? "absent";
  const digits = stat && wantedMode(mode, stat, stat.type === "directory");
  const bits = digits === undefined ? stat?.mode : Number.parseInt(digits, 8);
  const modes = stat === undefined || bits === undefined || bits === stat.mode ? [] : [stat.mode, bits];
  const [before = {}, after = {}] = modes.map((each) => ({ mode: shownMode(each) }));
  const isSame = was === state;
  const target = own.linkTarget;
  const isOther = state === "link" && isSame && target !== src;
  return {
    before: compact<JsonObject>({
      path,
      state: isSame ? undefined : was,
      ...before,
      src: isOther ? (target ?? null) : undefined,
      path_content: content,
    }),
    after: compact<JsonObject>({
      path,
      state: isSame ? undefined : state,
      ...after,
      src: isOther ? (src ?? null) : undefined,
    }),
  };
}
