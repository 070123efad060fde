import { expect, test } from "vitest";
import { runTasks, statuses, taskResults } from "../../../support/table-hosts.ts";

test.each([
  "put: {path: /a, mode: 750}",
  "put: {path: /a, directory_mode: 750}",
  "theirs: {path: /a, mode: 750}",
  'put: {path: /a, mode: "{{ m }}"}, vars: {m: 750}',
  'put: {path: /a, mode: "{{ item }}"}, loop: [750]',
  'put: , args: "{{ all }}", vars: {all: {path: /a, mode: 750}}',
  "put: {path: /a}, module_defaults: {put: {mode: 750}}",
])("{%s} fails before it writes, and names the fix", async (task) => {
  const ran = await runTasks([task]);
  expect(ran.acts).toEqual([]);
  expect(taskResults(ran)[0]?.failure).toMatchObject({
    message: expect.stringContaining("is the decimal number 750, which is mode 01356"),
    error: { fix: 'write "0750" in quotes, or "01356" if that is meant' },
  });
});

test("a loop item with a decimal mode is not written together with the items before it", async () => {
  const items = "[{path: /a, mode: 0644}, {path: /b, mode: 644}]";
  const ran = await runTasks([`put: , args: "{{ item }}", loop: ${items}`]);
  expect(ran.paths).toEqual({ "/a": "new" });
});

test("an octal number that a template renders in decimal fails, and a decimal one keeps its digits", async () => {
  const task = 'put: {path: "/{{ item.mode }}", mode: "{{ item.mode }}"}, loop: [{mode: 0644}, {mode: 750}]';
  const ran = await runTasks([task]);
  expect(ran.paths).toEqual({ "/750": "new" });
  expect(taskResults(ran)[0]?.failure?.error?.fix).toContain(
    'write "0644" in quotes where the value is defined',
  );
});

test.each(["0750", '"420"', '"750"', "420", "511", "0764", "0620"])("mode: %s is accepted", async (mode) => {
  expect(statuses(await runTasks([`put: {path: /a, mode: ${mode}}`]))).toBe("changed");
});

test("a variable may be named mode", async () => {
  expect(statuses(await runTasks(["set_fact: {mode: 750}"]))).toBe("ok");
});
