/** Tasks that change the run itself, and the results of includes. None of these needs a host. */
import { expect, test } from "vitest";
import { failures, type PlaybookText, runWithoutHosts, shownMessages } from "../../support/run-playbook.ts";

const say = (text: string): string => `{debug: {msg: "${text}"}}`;
const run = (tasks: readonly string[], rest: Partial<PlaybookText> = {}) =>
  runWithoutHosts({
    playbook: `- {hosts: a, gather_facts: false, vars: {base: /srv}, tasks: [${tasks.join(", ")}]}`,
    ...rest,
  });
async function said(...call: Parameters<typeof run>): Promise<string[]> {
  const ran = await run(...call);
  return [...shownMessages(ran), ...failures(ran)];
}

test.each([
  [`"{{ given | default('{{ base }}/logs') }}"`, '"/srv/logs"'],
  [`[1, {b: "{{ '{{ base }}' }}"}]`, '[1, {"b": "/srv"}]'],
  [`"{{ '{{.Id}}' }}"`, '"{{.Id}}"'],
  [`"{{ base }} {{ 'e3sgYmFzZSB9fQ==' | b64decode }}"`, '"/srv {{ base }}"'],
  [`!unsafe "{{ '{{ base }}' }}"`, `"{{ '{{ base }}' }}"`],
])(
  "set_fact renders a result again only if the inner template is written literally inside the outer one: %s",
  async (value, json) => {
    expect(await said([`{set_fact: {x: ${value}}}`, say("is {{ x | to_json }}")])).toEqual([`a: is ${json}`]);
  },
);

test("group_by creates a child group whose variables override its parents', and reports a change only the first time", async () => {
  const group = (name: string) => `{group_by: {key: child, parents: [parent]}, register: ${name}}`;
  const files = { "group_vars/child.yml": "v: child", "group_vars/parent.yml": "v: parent" };
  const told = say("{{ v }} {{ groups.parent }} {{ first.changed }} {{ second.changed }}");
  expect(await said([group("first"), group("second"), told], { files })).toEqual([
    "a: child ['a'] True False",
  ]);
});

test("an included role runs after its dependencies, and only once with allow_duplicates: false", async () => {
  const files = {
    "roles/base/tasks/main.yml": `- ${say("{{ ansible_role_name }}")}`,
    "roles/web/meta/main.yml": "dependencies: [base]",
    "roles/web/tasks/main.yml": `- ${say("{{ ansible_role_name }} {{ ansible_collection_name is none }}")}`,
  };
  const include = "{include_role: {name: web, allow_duplicates: false}}";
  expect(await said([include, include], { files })).toEqual(["a: base", "a: web True"]);
});

test.each([
  ["item == 2", "False [1] ['none.yml']"],
  ["item == 3", "True [1, 2] []"],
])(
  "an include in a loop registers each item, and counts as skipped only if every item is skipped: %s",
  async (when, told) => {
    const tasks = [
      `{include_tasks: none.yml, loop: [1, 2], when: ${when}, register: r}`,
      say(
        "{{ r is skipped }} {{ r.results | select('skipped') | map(attribute='item') | list }} " +
          "{{ r.results | reject('skipped') | map(attribute='include') | list }}",
      ),
    ];
    expect(await said(tasks, { files: { "none.yml": "[]" } })).toEqual([`a: ${told}`]);
  },
);

test("a delegated task sees its delegate's variables", async () => {
  const task = `{debug: {msg: "{{ ansible_delegated_vars.b.v }}"}, delegate_to: b}`;
  expect(await said([task], { inventory: "a v=own\nb v=other\n" })).toEqual(["a: other"]);
});

test("a pause prompt without a terminal warns and returns an empty answer", async () => {
  const ran = await run(["{pause: {prompt: Sure}, register: r}", say("<{{ r.user_input }}>")]);
  expect(shownMessages(ran)).toEqual(["a: <>"]);
  expect(ran.events.filter(({ type }) => type === "warning")).toHaveLength(1);
});

test("ansible_delegated_vars match the delegate even if it is chosen randomly", async () => {
  const drawn = "{{ lookup('password', '/dev/null chars=bc length=1') }}";
  const task = `{assert: {that: "ansible_delegated_vars[ansible_host] is defined"}, delegate_to: "${drawn}", loop: "{{ range(30) }}", when: inventory_hostname == 'a'}`;
  expect(await said([task, say("{{ inventory_hostname }}")], { inventory: "a\nb\nc\n" })).toContain("a: a");
});

test("each host keeps its own include items even if they differ only in a key named span", async () => {
  const include = '{include_tasks: x.yml, loop: [{span: "{{ inventory_hostname }}"}]}';
  const playbook = `- {hosts: all, gather_facts: false, tasks: [${include}]}`;
  const files = { "x.yml": `- ${say("{{ item.span }}")}` };
  expect(await said([], { playbook, files, inventory: "a\nb\n" })).toEqual(["a: a", "b: b"]);
});
