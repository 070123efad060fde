import { expect, test } from "vitest";
import type { CronEntry } from "../../../../src/provisioning/modules/system/cron-table.ts";
import { editCron } from "../../../../src/provisioning/modules/system/cron-table.ts";

test.each<[Partial<CronEntry>, string, string]>([
  [{}, "1 2 3 4 5 j\n", "#Ansible: n\n1 2 3 4 5 j\n"],
  [{}, "#Ansible: o\n1 2 3 4 5 j\n", "#Ansible: o\n1 2 3 4 5 j\n#Ansible: n\n1 2 3 4 5 j\n"],
  [{}, "#Ansible: n\n#Ansible: o\nx\n", "#Ansible: n\n1 2 3 4 5 j\n#Ansible: o\nx\n"],
  [{ job: "j\n", disabled: true, cron_file: "f" }, "#Ansible: n\n", "#Ansible: n\n#1 2 3 4 5 root j\n"],
  [{ state: "absent" }, "a\n#Ansible: n\nx\nb\n#Ansible: n\ny\n", "a\nb\n"],
  [{}, "#Ansible: n\nx\n#Ansible: n\ny\n", "#Ansible: n\n1 2 3 4 5 j\n".repeat(2)],
  [{ env: true, job: '"j"' }, "nn=1\nn = 2\n", 'nn=1\nn="j"\n'],
  [{ env: true, insertafter: "a" }, "a=1\nb=2\n", 'a=1\nn="j"\nb=2\n'],
  [{ env: true, insertbefore: "b" }, "a=1\nb=2\n", 'a=1\nn="j"\nb=2\n'],
  [{ env: true, state: "absent" }, "n=1\nb=2\n", "b=2\n"],
])("the cron arguments %j add, update or remove the entry in the crontab %j", (more, before, after) => {
  const time = { minute: "1", hour: "2", day: "3", month: "4", weekday: "5" };
  const entry = {
    name: "n",
    state: "present",
    job: "j",
    disabled: false,
    env: false,
    ...time,
    ...more,
  } as const;
  expect(editCron(before, entry)).toBe(after);
});
