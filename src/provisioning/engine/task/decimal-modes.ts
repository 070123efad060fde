/** Rejects a file mode that is read in the wrong base, in built-in and third-party modules alike. */
import type { JsonObject } from "../../../base/data/json.ts";
import { isDecimalMode, isModeInDecimalDigits } from "../../module-kit/files/file-mode.ts";
import type { AnyModule } from "../../module-kit/module.ts";
import type { Task } from "../../playbook/model.ts";

/** Returns the issues for `badArguments`. `given` holds the rendered arguments. */
export function decimalModeIssues(module: AnyModule, task: Task, given: JsonObject) {
  // The arguments of `set_fact` and `add_host` are variables.
  if (module.kind === "controller" && module.judgesItself !== true) return [];
  return ["mode", "directory_mode"].flatMap((name) => {
    const value = given[name];
    const issue = (message: string, fix: string) => [{ path: [name], message, params: { fix } }];
    const written = () => task.args.map.entries.find(({ key }) => key.value === name)?.value;
    if (isDecimalMode(value)) {
      // The source tells an unquoted 0764 from 500, unless a variable holds it.
      const span = written()?.span;
      if (span?.sourceLine?.[span.column - 1] === "0") return [];
      const octal = `0${value.toString(8)}`;
      const fix = `write "0${value}" in quotes, or "${octal}" if that is meant`;
      return issue(`is the decimal number ${value}, which is mode ${octal}`, fix);
    }
    if (!isModeInDecimalDigits(value)) return [];
    const node = written();
    if (node?.kind === "scalar" && node.value === value) return [];
    const octal = `0${Number(value).toString(8)}`;
    const message = `is mode 0${value}, because a template turned the number ${octal} into the string "${value}"`;
    return issue(
      message,
      `write "${octal}" in quotes where the value is defined, or "0${value}" if that is meant`,
    );
  });
}
