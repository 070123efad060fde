/** Built-in modules with `poll: 0`. */
import { describe, expect, test } from "vitest";
import {
  failures,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
  warnings,
} from "../../../../support/run-playbook.ts";
import { because, whyNoAnsible } from "../../../../support/skip-reasons.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const run = (tasks: readonly string[], variables = "") =>
  runPlaybookText({
    playbook: `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks.map((task) => `    - {${task}}\n`).join("")}`,
    inventory: `a ansible_connection=local ansible_async_dir=${dir}/jobs ${variables}\n`,
    extraVars: [`d=${dir}`],
    files: { body: "x" },
  });
const job = "async: 40, poll: 0, register: j";
const ended =
  'async_status: {jid: "{{ j.ansible_job_id }}"}, register: r, until: r.finished, delay: 1, retries: 30';

test("setup runs as a job, and async_status returns its facts", async () => {
  const ran = await run([
    `setup: {gather_subset: min}, ${job}`,
    ended,
    'debug: {msg: "{{ j.changed }} {{ j.finished }} {{ j.ansible_facts is defined }} {{ r.changed }} {{ r.ansible_facts.ansible_system }}"}',
  ]);
  expect(shownMessages(ran)).toEqual([expect.stringContaining("True 0 False False Linux")]);
});

describe.skipIf(because(whyNoAnsible))("with Ansible installed", () => {
  test("a background wait_for detects a file that a later task creates", async () => {
    const ran = await run([
      `wait_for: {path: "{{ d }}/flag", timeout: 20}, ${job}`,
      'copy: {dest: "{{ d }}/flag", content: x}',
      ended,
      'debug: {msg: "{{ r.changed }} {{ r.path | basename }} {{ r.elapsed is number }}"}',
    ]);
    expect([failures(ran), warnings(ran)]).toEqual([[], []]);
    expect(shownMessages(ran)).toEqual([expect.stringContaining("False flag True")]);
  });

  test("on a host without Python the task still succeeds, with a warning about what to install", async () => {
    const ran = await run(
      [`wait_for: {path: "{{ d }}"}, ${job}`, ended],
      "ansible_python_interpreter=/no/python",
    );
    expect([failures(ran), warnings(ran)]).toEqual([[], [expect.stringMatching(/no Python.*python3/)]]);
  });

  test.each([
    ['git: {repo: "http://u:xyzzy@127.0.0.1:1/r", dest: "{{ d }}/r"}', "password in git's command line"],
    [
      'npm: {path: "{{ d }}/none", registry: "http://u:xyzzy@127.0.0.1:1/"}',
      "password in npm's command line",
    ],
    ['uri: {url: "http://127.0.0.1:1/", method: PUT, src: body}', "on the controller"],
  ])(
    "the async task %s does not fall back to Ansible's module, and a warning says why",
    async (task, why) => {
      expect(warnings(await run([`${task}, ${job}`]))).toEqual([expect.stringContaining(why)]);
    },
  );
});
