/** Secrets are not sent to a host before their task runs (rule: secrets wait). */
import { expect, test } from "vitest";
import { SecretMask } from "../../../../../src/base/secrets/secret-mask.ts";
import { fakeTableModule, runTasks, type TableHostsOptions } from "../../../../support/table-hosts.ts";

const look = (path: string, more = ""): string => `look: {path: "/${path}"}, ${more}`;
const modules = {
  // Encodes its argument in its own way, as a client's option file would.
  login: fakeTableModule({
    ask: ({ add = "" }) => [{ of: "script", sh: "x", args: [[...add].join("\\")] }],
    plan: () => ({ steps: [], diffs: [] }),
  }),
};
async function trips(tasks: readonly string[], keywords = "", request: TableHostsOptions["request"] = {}) {
  const mask = new SecretMask(new Set(["hush"]));
  return (await runTasks(tasks, { modules, request: { mask, ...request } }, keywords)).trips;
}
const password = "become: true, vars: {ansible_become_password: pw}";

test.each([
  look("hush"),
  look("b", "no_log: true"),
  look("b", "environment: {A: b}"),
  look("b", password),
  look("{{ item }}", "loop: [b, c], no_log: true"),
  "login: {add: hush}",
  "login: {add: 'http://u:p@h'}",
  "login: {add: x, connect_params: {sslpassword: p}}",
  "login: {name: ['git+http://u:p@h']}",
])("the secret in the task %s is never sent to a host that fails before that task", async (task) => {
  for (const gate of ["assert: {that: false}", "debug: {msg: '{{ x }}'}", look("a", "failed_when: true")])
    expect(await trips([look("a"), gate, task, look("z")])).toEqual(["ahead /a /z"]);
  expect(await trips([look("a", "until: true, failed_when: true"), task])).toEqual(["ask /a"]);
});

test.each<[string, string[], string, string[]]>([
  ["a play's environment", [look("a"), look("b")], "environment: {A: b}", ["ask /a | ahead /b"]],
  [
    "a different environment value delays it again",
    [look("a"), look("b", "environment: {A: c}"), look("c")],
    "environment: {A: b}",
    ["ask /a | ahead /c", "ask /b"],
  ],
  ["a vault value", [look("hush/a"), look("hush/b")], "", ["ask /hush/a | ahead /hush/b"]],
  ["the become password", [look("a"), look("b")], password, ["ask /a | ahead /b(root)"]],
  ["a loop", [look("{{ item }}", "loop: [a, b, c], no_log: true")], "", ["ask /a | ahead /b /c"]],
  [
    "a loop that may end early causes no delay",
    [look("{{ item }}", "loop: [a, hush], loop_control: {break_when: true}")],
    "",
    ["ahead /a"],
  ],
  ["a secret in file content causes no delay", ["look: {path: /a, add: hush}"], "", ["ahead /a"]],
])(
  "a check that contains a secret is not sent ahead of its task until the host has already received that secret: %s",
  async (_, tasks, keywords, wanted) => {
    expect(await trips(tasks, keywords)).toEqual(wanted);
  },
);

test("no_log in bundled roles does not prevent reading host state in advance for their tasks", async () => {
  expect(await trips([look("a", "no_log: true")], "", { isOwnRole: () => true })).toEqual(["ahead /a"]);
});
