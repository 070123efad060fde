import { expect, test } from "vitest";
import { fixHintOf } from "../../../src/provisioning/reporting/program-hints.ts";

test.each([
  ["mkdir: cannot create directory '/a': Permission denied", "set become: true"],
  ["mkdir: cannot create directory '/nonexistent': Permission denied", "ansible_async_dir"],
  ["a.service: Failed at step EXEC spawning /opt/a: Permission denied", "findmnt -T /opt/a"],
  ["the input device is not a TTY", "remove -t"],
  ["gpg: cannot open '/dev/tty': No such device or address", "gpg --batch"],
  ["Failed to open terminal.debconf: whiptail output the above errors, giving up!", "DEBIAN_FRONTEND"],
  ["sudo: sorry, you must have a tty to run sudo", "instead of calling sudo"],
  ...[
    "sh: 1: cannot create /dev/tty: No such device or address",
    "stty: 'standard input': Inappropriate ioctl for device",
    "top: failed tty get",
  ].map((said) => [said, "script -qec"]),
  ...[
    "tput: No value for $TERM and no -T specified",
    "TERM environment variable not set.",
    'tput: unknown terminal "unknown"',
  ].map((said) => [said, "{TERM: xterm}"]),
  ["tput: No value for $TERM and no -T specified\nsh: jq: not found", "provides jq"],
  ["missing required arguments: name", "add the required module arguments: name"],
  ["Failed to import the required Python library (docker)", "install the Python library"],
  ["chown: invalid user: 'ann'", "user: {name: ann}"],
  ["chown: invalid group: ':web'", "group: {name: web}"],
  ["sh: 1: cd: can't cd to /srv", "file: {path: /srv, state: directory}"],
  ["bash: line 1: cd: /srv: No such file or directory", "file: {path: /srv, state: directory}"],
  ["sh: 1: exec: cd: not found", "chdir: DIRECTORY"],
  ["sh: 1: exec: source: not found", "use the shell module"],
  ["sh: 1: /opt/run: not found", "stat: {path: /opt/run}"],
  ["bash: jq: command not found", "the package that provides jq"],
  ["sh: 1: Syntax error: Unterminated quoted string", "close the quote"],
  ["E: Unable to locate package ngnix", "apt: {name: ngnix, update_cache: true}"],
  ["curl: (6) Could not resolve host: a", "getent hosts"],
  ["Unit web.service not found.", 'provides "web"'],
  ["cat: '$dir/a': No such file or directory", "{{ dir }}"],
  ...["Operation not permitted", "are you root?", "must be superuser", "must be root", "only root can"].map(
    (said) => [said, "become: true or run with -b"],
  ),
  ["missing required argument: src", "add the required module arguments: src"],
  ["chgrp: invalid group: 'www-data.1'", "group: {name: www-data.1}"],
  ["chown: invalid user: 'a-b.c'", "user: {name: a-b.c}"],
  ["cd: line: /srv: No such file", "path: /srv,"],
  ...["export", "alias", "ulimit", "umask", "."].map((word) => [`exec: ${word}: not found`, "shell builtin"]),
  ["g++: not found", "the package that provides g++ before"],
  ["sh: bin/run: not found", "the package that provides bin/run before"],
  ["unexpected EOF while looking for matching", "close the quote"],
  ...["temporary failure in name resolution", "Temporary failure resolving", "ENOTFOUND", "EAI_AGAIN"].map(
    (said) => [said, "getent hosts"],
  ),
  ["Unit web.timer could not be found.", 'provides "web.timer"'],
  [`cat: '$\{d}': No such file`, "{{ d }}"],
  ["cat: '$dir': No such file", "{{ dir }}"],
  [
    'Job for a.service failed because start of the service was attempted too often.\nSee "systemctl status a.service" and',
    "start limit: run systemctl reset-failed a.service",
  ],
  [
    'Job for a.service failed because the control process exited with error code.\nSee "systemctl --user status a.service" and',
    "start limit: run systemctl --user reset-failed a.service",
  ],
  ["sudo: a terminal is required", "use -K"],
  ["bad prefix: permission denied", "set become: true"],
  ["sudo: a password is required", "use -K"],
  ["connect ECONNREFUSED 127.0.0.1:8080", "wait_for: {port: 8080}"],
])("the program output %j gives a hint that contains %j", (said, fix) => {
  for (const failure of [{ message: said }, { message: "", stderr: said }, { message: "", stdout: said }])
    expect(fixHintOf(failure)).toContain(fix);
});

test('a "|" among a command\'s arguments gets a shell syntax hint, unless it is an argument of an sh -c script', () => {
  expect(fixHintOf({ message: "", argv: ["ps", "|", "wc"] })).toContain("| is shell syntax");
  expect(fixHintOf({ message: "", argv: ["sh", "-c", 'grep "$1" f', "sh", "|"] })).toBeUndefined();
});

test("no hint is added if the program's output already has a fix", () => {
  expect(
    fixHintOf({ message: "", stderr: "Cannot write /a: permission denied\n  fix: chown b /a" }),
  ).toBeUndefined();
});

test.each(["|", ">", ">>", "<", "&&", "||", ";", "2>&1", "&"])(
  "the shell operator %s among a command's arguments gets a hint to use the shell module",
  (word) => {
    expect(fixHintOf({ message: "", argv: ["a", word] })).toBe(
      `${word} is shell syntax, which the command module does not interpret: use the shell module`,
    );
  },
);

test.each(["the big key: not found", "fix: this\npermission denied"])(
  "a failure message that only resembles a known error, or already has a fix, gets no hint (%j)",
  (message) => {
    expect(fixHintOf({ message })).toBeUndefined();
  },
);
