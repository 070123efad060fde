/** In an unusual environment, the output contains no stack trace and no internal error. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { program } from "../support/provision.ts";

let dir = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-odd-"));
  chmodSync(dir, 0o755);
  mkdirSync(join(dir, "home"));
  chmodSync(join(dir, "home"), 0o777);
  mkdirSync(join(dir, "sa/master"), { recursive: true });
  writeFileSync(join(dir, "sa/master/journal"), "this is no journal at all");
  writeFileSync(join(dir, "h.ini"), "a ansible_connection=local\n");
  writeFileSync(join(dir, "s.yml"), "- hosts: all\n  gather_facts: false\n  tasks: [{command: id}]\n");
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const standalone = "$P standalone --master-port 0 --agent-port 0 --marathon-port 0 --work-dir";

test.each<[string, string, number, string]>([
  ["an unwritable home directory", "HOME=/proc/none $P h.ini s.yml", 0, "done in"],
  ["a user without a name", "setpriv --reuid=54321 --clear-groups $P h.ini s.yml", 0, "done in"],
  ["an unknown terminal and locale", "TERM=none LC_ALL=xx_YY $P h.ini s.yml", 0, "done in"],
  [
    "passwords from a pipe that stays open, in Ansible's order",
    `echo v >pw; echo 'a: opened' >v.yml; $P vault encrypt --vault-password-file pw v.yml
    setsid -w $P h.ini s.yml -e @v.yml -kKJ < <(printf 'login\\nsudo\\r\\nv\\n'; yes 2>&-)`,
    0,
    "done in",
  ],
  ["a pipe that supplies no password", "true | setsid -w $P h.ini s.yml -K", 1, "--become-password-file"],
  ["closed streams", "$P h.ini s.yml <&- >&- 2>&-; echo $?", 0, "0"],
  ["a reader that closes the pipe early", "$P h.ini s.yml | head -c1 >/dev/null; echo $PIPESTATUS", 0, "0"],
  ["output to a full disk", "$P inventory h.ini --list >/dev/full", 1, "no space left on device"],
  ["a deleted working directory", "mkdir x && cd x && rmdir ../x && $P ../h.ini", 1, "was it removed?"],
  ["running out of file descriptors", "ulimit -n 23; $P h.ini s.yml", 2, "ulimit -n 65536"],
  [
    "a directory that cannot be created",
    "$P task a -i h.ini -m fetch -a 'src=/etc/hostname dest=/proc/x'",
    2,
    "/proc/x",
  ],
  [
    "a state directory that cannot be created",
    `${standalone} /proc/x`,
    1,
    'Cannot create the directory "/proc/x"',
  ],
  ["a damaged journal", `${standalone} $PWD/sa`, 1, "start with empty state: mv"],
])(
  "in an unusual environment, provision either works or prints an error without a stack trace (case: %s)",
  (_, script, code, said) => {
    const env = { ...process.env, HOME: join(dir, "home"), P: program };
    const ran = spawnSync("bash", ["-c", script], { cwd: dir, env, encoding: "utf8" });
    const text = ran.stdout + ran.stderr;
    expect([ran.status, text]).toEqual([code, expect.stringContaining(said)]);
    expect(text).not.toMatch(/error\[defect\]|\n\s+at .+:\d+:\d+/);
  },
);
