/** What to type when a program on a host failed in one of the ways that everybody meets. */
import { unclosedFix } from "../../base/shell-quote.ts";
import type { ShownFailure } from "../engine/api/events.ts";

interface Hint {
  readonly when: RegExp;
  readonly fix: (found: string) => string;
}

/** `status`: the command that systemctl advises, which names the unit and whose it is. */
const startLimitFix = (status: string): string =>
  `systemd's start limit holds it back: on the host, ${status.replace(" status ", " reset-failed ")}; then run again`;

/** Words of programs and of the network, also where our message quotes them. The first that fits counts. */
const hints: readonly Hint[] = [
  {
    when: /Failed at step EXEC spawning (\S+): Permission denied/,
    fix: (program) => `its mode forbids it, or a mount with noexec: ls -lL ${program}; findmnt -T ${program}`,
  },
  {
    when: /mkdir: .*\/(?:nonexistent|\.ansible_async)\b.*: Permission denied/,
    fix: () =>
      "this user has no home to write to; for async, name a folder: vars: {ansible_async_dir: FOLDER}",
  },
  {
    when: /permission denied|operation not permitted|are you root|must be (?:superuser|root)|only root can/i,
    fix: () => "if this takes root: become: true on the task, or -b",
  },
  // Of modules in Python: ours bring their own fix.
  { when: /missing required arguments?: (.+)/, fix: (names) => `give the module its ${names}` },
  {
    when: /Failed to import the required Python library|ModuleNotFoundError: No module named '(?!ansible)/,
    fix: () => "a task before it installs the library on the host: apt (python3-…), or pip",
  },
  { when: /invalid user: .([\w.-]+)/, fix: (name) => `a task before it: user: {name: ${name}}` },
  { when: /invalid group: .:?([\w.-]+)/, fix: (name) => `a task before it: group: {name: ${name}}` },
  {
    when: /can't cd to (\S+)|cd: (?:\S+: )?(\S+): No such file/,
    fix: (folder) => `a task before it: file: {path: ${folder}, state: directory}`,
  },
  {
    when: /exec: (cd|source|export|alias|ulimit|umask|\.): not found/,
    fix: (word) =>
      word === "cd" ? "chdir: FOLDER, beside the command" : "it is a word of the shell: use the module shell",
  },
  {
    when: /(?:exec: |^|: )([\w./+-]+): (?:command )?not found/m,
    fix: (name) =>
      name.startsWith("/")
        ? `see what is there: stat: {path: ${name}}`
        : `install the package that brings ${name} before this task`,
  },
  {
    when: /unterminated quoted string|unexpected EOF while looking for matching/i,
    fix: () => unclosedFix,
  },
  {
    when: /Unable to locate package (\S+)/,
    fix: (name) => `apt: {name: ${name}, update_cache: true}; or mend the name`,
  },
  {
    when: /Temporary failure (?:in name resolution|resolving)|Could not resolve|\bENOTFOUND|EAI_AGAIN/i,
    fix: () => "getent hosts NAME, on the host, shows whether it resolves names",
  },
  {
    when: /Unit (\S+?)(?:\.service)? (?:could not be found|not found)/,
    fix: (name) => `install the package that brings "${name}" before this task, or mend the name`,
  },
  {
    when: /'\$\{?([A-Za-z_]\w*)[^']*': No such file/,
    fix: (name) => `${name} is not set on the host; a variable of the playbook is {{ ${name} }}`,
  },
  {
    when: /sudo: (?:a password is required|a terminal is required|sorry, you must have a tty)/,
    fix: () => "become: true on the task instead of sudo in the command; -K asks for the password",
  },
  {
    when: /ECONNREFUSED \S+:(\d+)/,
    fix: (port) => `nothing listens there yet: wait_for: {port: ${port}}, or start the service before`,
  },
  { when: /attempted too often\.\s+See "(systemctl [^"]+)"/, fix: startLimitFix },
  // Of a unit that has crashed until the limit, systemctl tells only the last crash.
  {
    when: /Job for \S+ failed.*\s+See "(systemctl [^"]+)"/,
    fix: (status) => `its journal tells why; if that says "repeated too quickly", ${startLimitFix(status)}`,
  },
  // Last, since scripts also say such things in passing, and fail for another reason.
  {
    when: /input device is not a TTY/,
    fix: () => "this task has no terminal: leave out -t (docker exec -i, docker compose exec -T)",
  },
  {
    when: /gpg: cannot open '\/dev\/tty'/,
    fix: () => "tasks have no terminal: gpg --batch; --yes lets it overwrite a file",
  },
  {
    when: /debconf: \w+ output the above errors/,
    fix: () => "a package asks a question: environment: {DEBIAN_FRONTEND: noninteractive}",
  },
  {
    when: /\/dev\/tty'?: No such device|stty: .*Inappropriate ioctl|failed tty get|open terminal failed: not a terminal|must be (?:run from|connected to) a terminal|^not a tty/im,
    fix: () => "tasks have no terminal; this gives one: script -qec 'COMMAND' /dev/null",
  },
  {
    when: /No value for \$TERM|TERM environment variable|unknown terminal|Error opening terminal/i,
    fix: () => "if it takes a type of terminal: environment: {TERM: xterm}",
  },
];

const ofTheShell: ReadonlySet<string> = new Set(["|", ">", ">>", "<", "&&", "||", ";", "2>&1", "&"]);

export function hintOf(
  failure: ShownFailure,
  command: readonly string[] = failure.argv ?? [],
): string | undefined {
  const isScript = command[1] === "-c";
  const word = isScript ? undefined : command.find((each) => ofTheShell.has(each));
  if (word !== undefined)
    return `${word} is of the shell, and command runs without one: use the module shell`;
  const said = [failure.message, failure.stderr, failure.stdout].join("\n");
  // Who says what to do knows better than a guess from his other words.
  if (/^ *fix: /m.test(said)) return undefined;
  for (const { when, fix } of hints) {
    const found = when.exec(said);
    if (found !== null) return fix(found[1] ?? found[2] ?? "");
  }
  return undefined;
}
