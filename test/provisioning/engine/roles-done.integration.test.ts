/** No side-by-side cases: Ansible runs the dependency too, but skips its handler by the `when` of the first use. */
import { expect, test } from "vitest";
import { byUs } from "../../support/side-by-side.ts";

const skippedFirst = "roles: [{role: a, when: false}, b]";

test.each([
  ["a role of the play", skippedFirst, "debug: {msg: handler}"],
  ["a role whose handler includes", skippedFirst, "include_tasks: more.yml"],
  [
    "an imported role",
    "tasks: [{import_role: {name: a}, when: false}, {import_role: {name: b}}]",
    "debug: {msg: handler}",
  ],
])(
  "a dependency that `when` skipped for %s runs for the next, though its handler has run",
  async (_, uses, handler) => {
    const files = Object.entries({
      "site.yml": `- hosts: all
  gather_facts: false
  pre_tasks: [{debug: {msg: early}, changed_when: true, notify: h}]
  ${uses}
`,
      "roles/a/meta/main.yml": "dependencies: [common]",
      "roles/b/meta/main.yml": "dependencies: [common]",
      "roles/common/tasks/main.yml": "- debug: {msg: common}",
      "roles/common/tasks/more.yml": "- debug: {msg: handler}",
      "roles/common/handlers/main.yml": `- {name: h, ${handler}}`,
    });
    const [own] = await byUs([{ key: "", title: "", options: [], files: new Map(files) }]);
    expect(own?.text.match(/(?<="msg":")\w+/g)).toEqual(["handler", "common"]);
  },
);
