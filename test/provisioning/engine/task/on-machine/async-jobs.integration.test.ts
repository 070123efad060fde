import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { jobStatusSh, startJob } from "../../../../../src/provisioning/module-kit/commands/async-job.ts";
import {
  outcomes,
  type PlaybookText,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
} from "../../../../support/run-playbook.ts";
import { because, whyNotRoot } from "../../../../support/skip-reasons.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const aliases = "a ansible_connection=local\nb ansible_connection=local\n";
const run = (tasks: string, rest: Partial<PlaybookText> = {}) =>
  runPlaybookText({
    playbook: `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks}`,
    extraVars: [`d=${dir}`],
    ...rest,
  });

describe.skipIf(because(whyNotRoot))("jobs in another user's directory", () => {
  const sh = (script: string, ...words: string[]) =>
    spawnSync("sh", ["-c", script, "sh", ...words], { cwd: dir, encoding: "utf8" });
  const start = (folder: string, script: string) => {
    const step = startJob({ folder, jobId: "j1", script, timeoutSeconds: 60, stdin: undefined });
    return step.do === "run" ? sh('"$@"', ...step.argv).status : undefined;
  };

  test("are not started through that user's symlink", () => {
    sh("mkdir his closed; ln -s ../closed his/jobs; chown -hR 4321 his");
    expect(start("his/jobs", "true")).toBe(1);
    expect(readdirSync(join(dir, "closed"))).toEqual([]);
  });

  test("neither write nor read through symlinks if that user swaps the job directory", async () => {
    sh("mkdir his; chown 4321 his; echo secret >closed");
    const swap = `mv his/j1 his/aside; mkdir his/j1; chown 4321 his/j1
for name in end rc.new stdout stderr; do ln -s ../../closed his/j1/$name; done`;
    expect(start("his", swap)).toBe(0);
    await expect.poll(() => sh("cat his/aside/rc").stdout).toBe("0\n");
    expect(readFileSync(join(dir, "closed"), "utf8")).toBe("secret\n");
    expect(sh(jobStatusSh, "his", "j1")).toMatchObject({ status: 7, stdout: "folder his/j1\n" });
  });
});

describe("async jobs", () => {
  test("a job with poll 0 runs in the background, and async_status returns its result", async () => {
    const ran = await run(
      `    - {name: start, shell: "sleep 0.3; echo done", async: 20, poll: 0, register: job}
    - name: wait
      async_status: {jid: "{{ job.ansible_job_id }}"}
      register: r
      until: r.finished
      retries: 20
      delay: 1
    - debug: {msg: "{{ r.stdout | trim }}, msg={{ r.msg }}."}
`,
    );
    expect(shownMessages(ran)).toEqual(["a: done, msg=."]);
  });

  test("a finished job leaves no watchdog process behind", async () => {
    const seconds = 1_000_000_000 + 5 * process.pid;
    const ran = await run(`    - {name: start, shell: "sleep 0.3", async: ${seconds}, poll: 0, register: job}
    - name: wait
      async_status: {jid: "{{ job.ansible_job_id }}"}
      register: r
      until: r.finished
      retries: 600
      delay: 0.1
`);
    expect(outcomes(ran).at(-1)).toBe("wait a changed");
    await expect.poll(() => spawnSync("pgrep", ["-fx", `sleep ${seconds + 5}`]).status).toBe(1);
  });

  test("a job that is still starting is reported as running, not as killed", () => {
    const job = join(dir, ".ansible_async/j1");
    mkdirSync(job, { recursive: true });
    for (const name of ["stdout", "stderr"]) writeFileSync(join(job, name), "");
    const late = `( sleep 0.2; echo $$ >"$HOME/.ansible_async/j1/pid" ) &`;
    const env = { ...process.env, HOME: dir };
    const { stdout } = spawnSync("sh", ["-c", `${late}\n${jobStatusSh}`, "sh", "~/.ansible_async", "j1"], {
      env,
    });
    expect(String(stdout)).toBe(`folder ${job}\nruns\nstart \nend \nstdout-bytes 0\n\n`);
  });

  test("host state read in advance is not used while an async job runs on the machine (rule: not beside a job)", async () => {
    const ran = await run(`    - {name: job, shell: "sleep 0.3; printf x > {{ d }}/f", async: 20, poll: 0}
    - {name: look, stat: {path: "{{ d }}/none"}}
    - {name: time goes by, debug: {msg: "{{ lookup('pipe', 'until [ -s ' ~ d ~ '/f ]; do sleep 0.05; done') }}"}}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}}
`);
    expect(outcomes(ran).at(-1)).toBe("write a ok");
  });

  test("host state read in advance is not used while a job started under a host alias runs (rule: not beside a job)", async () => {
    const ran = await run(
      `    - {name: job, shell: "sleep 0.3; printf x > {{ d }}/f", async: 20, poll: 0, when: inventory_hostname == "a"}
    - {name: look, stat: {path: "{{ d }}/none"}}
    - {name: time goes by, debug: {msg: "{{ lookup('pipe', 'until [ -s ' ~ d ~ '/f ]; do sleep 0.05; done') }}"}, run_once: true}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}}
`,
      { inventory: aliases },
    );
    expect(outcomes(ran).slice(-2)).toEqual(["write a ok", "write b ok"]);
  });

  test("host state read while a job was running is not reused after the job ends (rule: not beside a job)", async () => {
    const ran =
      await run(`    - {name: job, shell: "sleep 0.3; printf x > {{ d }}/f", async: 20, poll: 0, register: j}
    - {name: look, stat: {path: "{{ d }}/f"}}
    - {name: time goes by, debug: {msg: "{{ lookup('pipe', 'until [ -s ' ~ d ~ '/f ]; do sleep 0.05; done') }}"}}
    - {name: ended, async_status: {jid: "{{ j.ansible_job_id }}"}, register: j, until: j.finished, retries: 100, delay: 0.1}
    - {name: look again, stat: {path: "{{ d }}/f"}, register: s}
    - {name: there, assert: {that: j.finished and s.stat.exists}}
`);
    expect(outcomes(ran).at(-1)).toBe("there a ok");
  });
});

test("a job without poll is waited for", async () => {
  const ran = await run(`    - {command: echo done, async: 600, register: job}
    - debug: {msg: "{{ job.stdout }}"}
`);
  expect(shownMessages(ran)).toEqual(["a: done"]);
});

test("a job that is killed at its time limit gets a timeout message appended to its stderr", async () => {
  const ran =
    await run(`    - {shell: "echo own >&2; sleep 60", async: 1, poll: 0, register: job, vars: &in {ansible_async_dir: "{{ d }}"}}
    - {async_status: {jid: "{{ job.ansible_job_id }}"}, register: r, until: r.finished, retries: 30, delay: 1, failed_when: false, vars: *in}
    - debug: {msg: "{{ r.stderr_lines[:2] | join(', ') }}"}
`);
  expect(shownMessages(ran)[0]).toMatch(/: own, the job timed out and was killed$/);
});
