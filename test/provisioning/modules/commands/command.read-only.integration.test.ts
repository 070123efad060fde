import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  eventsOf,
  failures,
  type PlaybookRun,
  runPlaybookText,
  useTemporaryDirectories,
} from "../../../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

const run = (tasks: readonly object[], check = false): Promise<PlaybookRun> =>
  runPlaybookText({
    playbook: JSON.stringify([{ hosts: "a", gather_facts: false, tasks }]),
    inventory: "a ansible_connection=local\nb ansible_connection=local ansible_host=other\n",
    request: { check },
  });
const query = (script: string, more = {}) => ({
  command: { argv: ["sh", "-c", script], chdir: folder, read_only: true, ...more },
});
const results = (ran: PlaybookRun) => eventsOf(ran, "task-host").map(({ result }) => result);

test.each([false, true])(
  "a read_only command registers its output and reports no change (check mode: %s)",
  async (check) => {
    const task = {
      ...query('cat; pwd; echo "$NAME" >&2', { stdin: "it's %s\\n" }),
      environment: { NAME: "x" },
    };
    expect(results(await run([task], check))).toMatchObject([
      { changed: false, rc: 0, stdout_lines: ["it's %s\\n", folder], stderr: "x" },
    ]);
  },
);

test("a non-zero exit code fails the task", async () => {
  const ran = await run([query("echo out; echo broken >&2; exit 3")]);
  expect(results(ran)).toMatchObject([{ failed: true, changed: false, rc: 3, stdout: "out" }]);
  expect(failures(ran)).toEqual(["the command exited with code 3: broken"]);
});

test("consecutive read_only commands share one round trip", async () => {
  const ran = await run(Array.from({ length: 10 }, (_, n) => query(`echo ${n}`)));
  expect(results(ran).map(({ stdout }) => stdout)).toEqual([..."0123456789"]);
  expect(eventsOf(ran, "run-end")[0]?.recap[0]?.roundTrips).toBeLessThanOrEqual(2);
});

test("a read_only command sees the changes of earlier tasks", async () => {
  const write = (content: string) => ({ copy: { content, dest: join(folder, "file") } });
  const ran = await run([write("old"), query("cat file"), write("new"), query("cat file")]);
  expect(results(ran).flatMap(({ stdout }) => stdout ?? [])).toEqual(["old", "new"]);
});

test("a read_only command runs again for each attempt of until", async () => {
  const task = {
    ...query("echo >>calls; wc -l <calls"),
    register: "calls",
    until: "calls.stdout == '3'",
    delay: 0,
  };
  expect(results(await run([task])).at(-1)).toMatchObject({ failed: false, attempts: 3 });
});

test("a read_only command runs only once, even if earlier tasks were delegated to another host", async () => {
  await run([
    { command: "true", delegate_to: "b" },
    { ...query("true"), delegate_to: "b" },
    query("echo run >>calls"),
  ]);
  expect(readFileSync(join(folder, "calls"), "utf8")).toBe("run\n");
});

test("read_only cannot be combined with creates", async () => {
  const message = await run([query("true", { creates: "file" })]).then(failures, (error) => error.state);
  expect(String(message)).toContain("read_only cannot be combined with creates or removes");
});
