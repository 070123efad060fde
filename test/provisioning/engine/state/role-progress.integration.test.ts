/** Not side-by-side cases: Ansible runs the dependency too, but skips its handler because of the first use's `when`. */
import { expect, test } from "vitest";
import { runWithProvision } from "../../../support/side-by-side.ts";

const skippedFirst = "roles: [{role: a, when: false}, b]";

test.each([
  ["a role of the play", skippedFirst, "debug: {msg: handler}"],
  ["a role whose handler includes tasks", skippedFirst, "include_tasks: more.yml"],
  [
    "an imported role",
    "tasks: [{import_role: {name: a}, when: false}, {import_role: {name: b}}]",
    "debug: {msg: handler}",
  ],
])(
  "a shared dependency skipped by `when` under %s still runs for the next role, even after its handler ran",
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
    const [own] = await runWithProvision([{ key: "", title: "", options: [], files: new Map(files) }]);
    expect(own?.text.match(/(?<="msg":")\w+/g)).toEqual(["handler", "common"]);
  },
);

const imports = (second: string) =>
  `tasks: [{import_role: {name: a}}, {import_role: {name: ${second}}, when: false}]`;
const late = "\n  post_tasks: [{debug: {msg: late}, changed_when: true, notify: h}]";

/** Ansible skips these handlers: it applies the `when` of the first entry in `roles:`, or of the last import. */
async function messagesOf(uses: string, more: Record<string, string> = {}) {
  const files = Object.entries({
    "site.yml": `- hosts: all\n  gather_facts: false\n  ${uses}\n`,
    "roles/a/meta/main.yml": "dependencies: [common]",
    "roles/b/meta/main.yml": "dependencies: [common]",
    "roles/common/tasks/main.yml": "- {debug: {msg: common}, changed_when: true, notify: h}",
    "roles/common/handlers/main.yml": "- {name: h, debug: {msg: handler}}",
    ...more,
  });
  const options = ["-i", "one,two", "-c", "local"];
  const [own] = await runWithProvision([{ key: "", title: "", options, files: new Map(files) }]);
  return (host: string) => own?.text.match(new RegExp(`(?<=^${host} .*"msg":")\\w+`, "gm"));
}

test.each([
  ["another import is skipped", imports("b"), ["handler"]],
  ["the same import is skipped", imports("a"), ["handler"]],
  ["post_tasks notify it after a skipped import", imports("b") + late, ["handler", "handler"]],
  ["the first use is skipped", skippedFirst, ["handler"]],
  [
    "only the middle one of three uses runs",
    "roles: [{role: a, when: false}, b, {role: a, when: 1 == 2}]",
    ["handler"],
  ],
  [
    "each host runs it through a different role",
    `roles: [{role: a, when: "inventory_hostname == 'one'"}, {role: b, when: "inventory_hostname == 'two'"}]`,
    ["handler"],
  ],
])("the handler of a shared dependency runs once per flush if %s", async (_, uses, expected) => {
  const of = await messagesOf(uses);
  expect([of("one"), of("two")]).toEqual([expected, expected]);
});

test("a handler of a role that was first skipped still runs after another handler registers a result", async () => {
  const of = await messagesOf(skippedFirst, {
    "roles/common/meta/main.yml": "allow_duplicates: true",
    "roles/common/tasks/main.yml": "- {debug: {msg: common}, changed_when: true, notify: [topic, h]}",
    "roles/common/handlers/main.yml":
      "- {listen: topic, debug: {msg: listener}, register: r}\n- {name: h, debug: {msg: handler}}",
  });
  expect(of("one")).toEqual(["listener", "handler"]);
});
