import { expect, test } from "vitest";
import { folderWith } from "../provisioning/written-files.ts";
import { runHere } from "../support/run-here.ts";

const files = {
  "web.yml": "- hosts: web:!db\n  tasks:\n    - {name: greet, debug: , tags: hello}\n",
  "first.yml": "- hosts: \"{{ groups['web'][0] }}\"\n  tasks: []\n",
  "both.yml": "- hosts: web\n  tasks:\n    - {acme.tools.thing: {}, when: false}\n    - frobnicate: {}\n",
  "wrong.yml": "- hosts: web\n  taks: []\n",
};

test.each([
  ["web.yml --syntax-check", 0, "playbook: web.yml"],
  ["first.yml --syntax-check", 0, "playbook: first.yml"],
  ["web.yml --list-tasks", 0, "greet"],
  ["web.yml --list-tags", 0, "TASK TAGS: [hello]"],
  ["-i not-made-yet web.yml --syntax-check", 0, "localhost is the only host"],
  ["wrong.yml --syntax-check", 4, "taks"],
  ["both.yml --syntax-check", 4, "both.yml:3"],
  ["wbe.yml --syntax-check", 1, "wbe.yml"],
  ["web.yml --list-tasks --list-hosts", 1, "Cannot find the inventory"],
])("without an inventory, %s ends with %i and says %j", async (words, code, said) => {
  const folder = folderWith(files);
  const ran = await runHere(folder, words.split(" "), { HOME: folder });
  expect(ran.text + ran.errors).toContain(said);
  expect(ran.code).toBe(code);
});
