/** Whether steps may have changed who users are, and what they may do (rule: fresh shells). */
import { shellQuote } from "../../../base/shell-quote.ts";
import type { Step } from "../../host/step.ts";

const accountPaths =
  /^\/etc\/(passwd|group|shadow|gshadow|sudoers|pam\.|environment|security\/|login\.defs|profile|nsswitch|default\/locale|locale\.conf|(bash\.)?bashrc)/;
/** "possible": a command was run, and may have done anything. */
export type AccountChange = "none" | "possible" | "certain";

export function accountChange(steps: readonly Step[]): AccountChange {
  if (steps.some((step) => step.do === "write" && accountPaths.test(step.path))) return "certain";
  return steps.some((step) => step.do === "run") ? "possible" : "none";
}

/** The login user's own shell reads these even for a single command, and what it sets may be kept by sudo. */
const startUpPaths = /\/\.(?:bashrc|bashrc\.d\/[^/]+|bash_aliases|zshenv|pam_environment|ssh\/environment)$/;

const wordsOfAccountChanges = (argv: readonly string[]): readonly string[] =>
  (argv.join(" ").match(/\b(?:usermod|gpasswd|adduser|chsh)\b.*/g) ?? []).flatMap((line) =>
    line.split(/[\s'",;&|()<>]+/),
  );

/** How a command names who runs it: `$USER`, `$(whoami)`, `$(id -un)`. */
const ownName = /^(?:\$\{?(?:USER|SUDO_USER|LOGNAME)\b|`?(?:whoami|logname|id)`?$)/;

/** Whether root's shell or the login user's would begin otherwise now, though no file of accounts was written. */
export const changesOwnStart = (steps: readonly Step[], loginUser?: string): boolean =>
  steps.some((step) =>
    step.do === "run"
      ? wordsOfAccountChanges(step.argv).some(
          (word) => word === "root" || word === loginUser || ownName.test(word),
        )
      : step.do === "write" && startUpPaths.test(step.path),
  );

const mayRun =
  (programs: RegExp) =>
  (steps: readonly Step[]): boolean =>
    steps.some((step) => step.do === "run" && programs.test(step.argv.join(" ")));

/** These programs refuse a user who has a process, and our shell that waits for the user's next task is one. */
export const wantsUsersAway = mayRun(/\b(?:userdel|usermod|deluser)\b/);

/** Whether the steps remove this user, or change his name, number or home: usermod does all else beside his processes. */
export const cannotBear = (steps: readonly Step[], user: string): boolean =>
  steps.some((step) => {
    const line = step.do === "run" ? step.argv.join(" ") : "";
    const isStrict = /\b(?:userdel|deluser)\b|\busermod\b.* (?:-[a-z]*[dlu]|--home|--login|--uid)\b/.test(
      line,
    );
    return isStrict && line.split(/[\s'";&|()]+/).includes(user);
  });

/**
 * logind keeps a user's own systemd for 10 s after his last session (UserStopDelaySec), and calls him "closing" meanwhile.
 * This waits for that, 20 s at most, and not for one who lingers or is logged in.
 */
export const untilLoggedOut = (users: readonly string[]): string =>
  `n=0; for user in ${users.map(shellQuote).join(" ")}; do ` +
  `while [ "$(loginctl show-user -p State -- "$user" 2>/dev/null)" = State=closing ] && [ $((n += 1)) -le 80 ]; ` +
  "do sleep 0.25; done; done";

/** By `ps -ef | grep tomcat` or `pgrep -u tomcat`, that shell would be taken for the user's service. */
export const listsProcesses = mayRun(/(?<![\w.-])(?:ps|pgrep|pkill|pstree|killall|lsof)(?![\w./-])/);

/**
 * Waits until none of the users has a process any more, or none of ours, but not longer than two seconds: somebody may be
 * logged in as that user, and such a session is not ours to end.
 */
export function untilAway(users: readonly string[], whose: "any" | "ours"): string {
  const processes = `find /proc -maxdepth 1 -user "$user" 2>/dev/null`;
  const ours = `grep -ls provision /dev/null $(${processes} | sed 's|$|/cmdline|')`;
  return (
    `for n in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do busy=; ` +
    `for user in ${users.map(shellQuote).join(" ")}; do ` +
    `[ -z "$(${whose === "any" ? processes : ours})" ] || busy=1; done; ` +
    `[ -n "$busy" ] || break; sleep 0.1; done`
  );
}
