/** The kernel takes setuid and capabilities from a file at each chown, even to the owner that it has. */
import { describe, expect, test } from "vitest";
import { because, whyNotRoot } from "../../support/because.ts";
import { failures, runText, shown } from "../../support/run-playbook.ts";

const run = (tasks: string) =>
  runText({
    playbook: `
- hosts: all
  gather_facts: false
  vars: {d: "{{ playbook_dir }}"}
  tasks:
    - shell: |
        cd {{ d }} && mkdir -p t/e out && touch t/e/su t/other t/third
        chown 4242:4243 t/other && chown 4244:4245 t/third && chmod 6755 t/e/su t/other t/third
${tasks}`,
  });

const listed = (folder: string) => `
    - {shell: "cd {{ d }}/${folder} && stat -c '%n %a %u:%g' e/su other third", register: seen}
    - debug: {msg: "{{ seen.stdout_lines | join(', ') }}"}`;
const onlyOthersChanged = [expect.stringContaining("e/su 6755 0:0, other 755 0:0, third 755 0:0")];

describe.skipIf(because(whyNotRoot))("a file that is its owner's already keeps setuid", () => {
  test("when the tree is given away", async () => {
    const task = '    - file: {path: "{{ d }}/t", recurse: true, owner: root, group: "0"}';
    expect(shown(await run(task + listed("t")))).toEqual(onlyOthersChanged);
  });

  test("when it is unpacked", async () => {
    const tasks = `    - command: tar cf {{ d }}/a.tar -C {{ d }} t
    - unarchive: {src: "{{ d }}/a.tar", dest: "{{ d }}/out", remote_src: true, owner: root, group: root}`;
    expect(shown(await run(tasks + listed("out/t")))).toEqual(onlyOthersChanged);
  });

  test("and an owner that nobody is fails", async () => {
    const task = '    - file: {path: "{{ d }}/t", recurse: true, owner: nobody-at-all}';
    expect(failures(await run(task))).toEqual([expect.stringContaining("owner")]);
  });
});
