import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { evaluateCondition } from "../../../src/provisioning/vars/render.ts";
import type { RenderContext } from "../../../src/provisioning/vars/render-context.ts";
import { contextOf, renderText } from "./contexts.ts";

const other = contextOf({ data: { inventory_hostname: "h2" } });
const context: RenderContext = contextOf(
  {
    data: {
      app: { name: "web", port: 80 },
      result: { changed: false, skipped: true, skip_reason: "Conditional result was False" },
      listed: "['a', 'b']",
      mapped: "{'a': 1}",
    },
    templates: { conf: { dir: "{{ app.direktory }}/x" }, path: "{{ conf.dir }}/y" },
  },
  { hosts: { names: () => ["h1", "h2"], context: (name) => (name === "h2" ? other : undefined) } },
);

/** Returns the column, state, reason and fix of the error for a string that starts at column 6. */
function errorSummary(text: string, condition = false): string {
  const span = { file: "gone.yml", line: 3, column: 6, sourceLine: `msg: ${text}` };
  try {
    if (condition) evaluateCondition(text, span, context);
    else renderText(text, span, context);
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    const { state, why, fix } = error;
    return [`${error.span?.column}: ${state}`, ...[why, fix].filter((part) => part !== undefined)].join(
      " | ",
    );
  }
  throw new Error("nothing was refused");
}

test.each([
  ["{{ appp }}", '9: "appp" is undefined | write "app" instead of "appp"'],
  ["{{ app.nmae }}", '13: there is no key "nmae" among "name", "port" | write "name" instead of "nmae"'],
  ["{{ app['nmae'] }}", '14: there is no key "nmae" among "name", "port" | write "name" instead of "nmae"'],
  [
    "{{ conf.dir }}",
    '1: there is no key "direktory" among "name", "port" | if it is optional, append | default(…)',
  ],
  [
    "{{ path }}",
    '1: there is no key "direktory" among "name", "port" | it is needed by "path" | if it is optional, append | default(…)',
  ],
  [
    "{{ result.stdout }}",
    '16: there is no key "stdout": the task that registered it was skipped | if it is optional, append | default(…)',
  ],
  [
    "{{ hostvars['h3'].x }}",
    '19: the inventory has no host "h3" | add a line "h3" to the inventory, or correct the name',
  ],
  ["{{ hostvars.h2.port }}", '21: host "h2" has no variable "port" | if it is optional, append | default(…)'],
  [
    "{{ mapped.a }}",
    '16: the value looks like a mapping but is a string, so it has no "a" | parse it with | from_yaml',
  ],
  [
    "{{ ansible_distribution }}",
    '9: "ansible_distribution" is undefined | it is a fact that was not gathered for this host | remove "gather_facts: false" from the play, or run the "setup" module first',
  ],
  [
    "{{ ansible_distributon }}",
    '9: "ansible_distributon" is undefined | no fact has that name | write "ansible_distribution" instead of "ansible_distributon"',
  ],
  [
    "{{ ansible_python_version }}",
    '9: "ansible_python_version" is undefined | this Python fact is not gathered, because hosts do not need Python | guard it: ansible_python_version | default(…)',
  ],
])(
  "an undefined value in a template fails with its column and an explanation (template: %s, error: %s)",
  (text, message) => {
    expect(errorSummary(text)).toBe(message);
  },
);

test.each([
  ["app.name == web", "18: \"web\" is undefined | if you meant a string, write 'web'"],
  ["'{{ app.name }}' == web", "26: \"web\" is undefined | if you meant a string, write 'web'"],
])(
  "an unquoted word in a condition fails as undefined, with a hint to quote it (condition: %s, error: %s)",
  (text, message) => {
    expect(errorSummary(text, true)).toBe(message);
  },
);

test("in a mapping read through hostvars, only the member that uses an undefined variable is undefined", () => {
  const app = { root: "{{ base }}/app", port: 80, again: "{{ hostvars.h1.app.port }}" };
  const hosts = { names: () => ["h1"], context: (): RenderContext => own };
  const own = contextOf({ templates: { app } }, { hosts });
  const at = (text: string) => renderText(text, { file: "play.yml", line: 1, column: 1 }, own);
  expect(at("{{ hostvars.h1.app.port }} {{ hostvars.h1.app.root | default('none') }}")).toBe("80 none");
  for (const whole of ["{{ hostvars.h1.app }}", "a {{ hostvars.h1.app }}", "{{ hostvars.h1.app | to_json }}"])
    expect(() => at(whole)).toThrow('"base" is undefined');
});
