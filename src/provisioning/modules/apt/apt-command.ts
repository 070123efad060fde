/** The command lines of apt-get, and how they are kept from asking, from racing for a lock, from starting services. */
import type { Refusal } from "../../../base/refusal.ts";
import { shellWords } from "../../../base/shell-quote.ts";
import { cleanUpSh } from "../../host/clean-up.ts";
import type { Env, Step } from "../../host/step.ts";
import { modulePathSh } from "../../host/task-path.ts";
import { outputResult, textOf } from "../../module-kit/answers.ts";
import type { Outcome } from "../../module-kit/module.ts";
import { told } from "../../module-kit/plan.ts";

const aptEnv: Env = {
  DEBIAN_FRONTEND: "noninteractive",
  DEBIAN_PRIORITY: "critical",
  APT_LISTCHANGES_FRONTEND: "none",
  LC_ALL: "C",
};

export interface AptOptions {
  readonly lock_timeout: number;
  readonly dpkg_options: string;
  readonly default_release?: string | undefined;
  readonly install_recommends?: boolean | undefined;
  readonly allow_unauthenticated: boolean;
  readonly allow_downgrade: boolean;
  readonly allow_change_held_packages: boolean;
  readonly force: boolean;
  readonly only_upgrade: boolean;
  readonly fail_on_autoremove: boolean;
  readonly autoremove: boolean;
  readonly purge: boolean;
  readonly policy_rc_d?: number | undefined;
}

const given = (condition: boolean | undefined, ...flags: readonly string[]) =>
  condition === true ? flags : [];

/** `apt-get install …`, `remove`, `upgrade`, … with the options of the task that are meant for it: an upgrade purges nothing. */
export function aptGet(
  verb: readonly string[],
  names: readonly string[],
  options: AptOptions,
): readonly string[] {
  const removes = verb[0] === "remove" || verb[0] === "autoremove";
  return [
    "apt-get",
    ...unattendedFlags(options),
    ...releaseFlags(options),
    ...given(options.allow_unauthenticated || options.force, "--allow-unauthenticated"),
    ...given(options.allow_downgrade || options.force, "--allow-downgrades"),
    ...given(options.allow_change_held_packages || options.force, "--allow-change-held-packages"),
    ...given(options.force, "--allow-remove-essential"),
    ...given(options.only_upgrade, "--only-upgrade"),
    ...given(options.fail_on_autoremove && !removes, "--no-remove"),
    ...given(options.autoremove, "--auto-remove"),
    ...given(options.purge && removes, "--purge"),
    // Else a name that means nothing is tried as a regular expression, and "php5*" is all that has "php" in it.
    ...given(
      names.some((name) => /^[\w:-]*[.*+]/.test(name)),
      "-o",
      "APT::Cmd::Pattern-Only=true",
    ),
    ...verb,
    ...names.map(anchored).map(withWholePattern),
  ];
}

export const aptitude = (verb: string, options: AptOptions): readonly string[] => [
  "aptitude",
  ...unattendedFlags(options),
  ...releaseFlags({ ...options, install_recommends: undefined }),
  ...given(options.force, "--allow-untrusted"),
  verb,
];

const unattendedFlags = (options: AptOptions): readonly string[] => [
  "-y",
  ...dpkgFlags(options).flatMap((flag) => ["-o", `Dpkg::Options::=${flag}`]),
  "-o",
  `DPkg::Lock::Timeout=${options.lock_timeout}`,
];

/** With Pattern-Only, apt-get knows `*` alone of a pattern's signs: one with `?` or `[` is told as a regular expression. */
const anchored = (name: string): string =>
  name.replace(/^[\w.+*-]*[?[][^:=/]*/, (pattern) => {
    const expression = pattern.replace(/[.+]/g, "\\$&").replaceAll("*", ".*").replaceAll("?", ".");
    return `^${expression.replaceAll("[!", "[^")}$`;
  });

/** apt-get takes a last `*` off a version, and reads the rest as its beginning or as a whole pattern: so that gets two. */
const withWholePattern = (name: string): string => (/=.*[*?[].*\*$/.test(name) ? `${name}*` : name);

export const dpkgFlags = (options: AptOptions): readonly string[] =>
  options.dpkg_options
    .split(",")
    .filter((option) => option !== "")
    .map((option) => `--${option.replace(/^--/, "")}`);

const releaseFlags = (options: AptOptions): readonly string[] => [
  ...(options.default_release === undefined ? [] : ["-t", options.default_release]),
  ...(options.install_recommends === undefined
    ? []
    : ["-o", `APT::Install-Recommends=${options.install_recommends ? "yes" : "no"}`]),
];

/** invoke-rc.d asks /usr/sbin/policy-rc.d whether it may start a service; one that was there is put back. */
const policySh = `p=/usr/sbin/policy-rc.d; old=
if [ -e "$p" ]; then old=$(mktemp "$p.XXXXXX") && mv -f -- "$p" "$old" || exit 1; fi
${cleanUpSh('rm -f -- "$p"; [ -z "$old" ] || mv -f -- "$old" "$p"')}
printf '#!/bin/sh\\nexit %s\\n' "$1" >"$p" && chmod 755 "$p" || exit 1
shift; "$@"`;

export function aptStep(
  why: string,
  argv: readonly string[],
  options: AptOptions,
): Step & { readonly do: "run" } {
  const policy = options.policy_rc_d;
  const full = policy === undefined ? argv : ["sh", "-c", policySh, "sh", String(policy), ...argv];
  return { do: "run", why, argv: full, env: aptEnv };
}

/** A refusal where Ansible lets apt-get fail. */
const asFailedAptGet = (why: string, stderr: string, msg = why): Refusal =>
  told(why, msg, { registers: outputResult({ code: 100, stdout: "", stderr }) });

export const noPackage = (name: string): string =>
  /[*^]/.test(name)
    ? `No package(s) matching '${name}' available`
    : `No package matching '${name}' is available`;

/** Where apt-get says what is missing: its last word, "held broken packages", seldom has to do with a hold. */
export const unmetLine = "^ .* (Depends|PreDepends|Breaks|Conflicts): ";

/** Of the lines of a simulation that refuse. */
export function refusalOf(errors: readonly string[]): string | Refusal {
  const stderr = errors.join("\n");
  const unknown = /^E: Unable to locate package (\S+)/m.exec(stderr)?.[1];
  if (unknown !== undefined) return noPackage(unknown);
  return asFailedAptGet(
    `apt-get failed: ${errors.map((line) => line.replace(/^(?:E:)? +/, "")).join("; ")}`,
    stderr,
  );
}

export const holdRefusal = (name: string): Refusal =>
  asFailedAptGet(
    `package "${name}" is on hold (set allow_change_held_packages: true to change it)`,
    "E: Held packages were changed",
  );

/** Playbooks try again while `msg` has Ansible's words for the lock, or apt-get's. */
export function lockRefusal(why: string): Refusal {
  const stderr = "E: Could not get lock /var/lib/dpkg/lock-frontend";
  return asFailedAptGet(why, stderr, `Failed to lock apt for exclusive operation: ${stderr}: ${why}`);
}

/** apt-get refuses to work until this was done, where a dpkg was killed half way. */
export const finishStep = (options: AptOptions): Step =>
  aptStep("finish the interrupted dpkg run", ["dpkg", ...dpkgFlags(options), "--configure", "-a"], options);

/** Ubuntu's apt hook touches it after each update. It outlives that hook's package, so our own updates touch it too. */
const updateStamp = "/var/lib/apt/periodic/update-success-stamp";

/**
 * The lists have a lock that apt-get does not wait for, and mirrors have bad moments: a few tries, further apart. A source
 * that stays silent, or whose key has expired, is only a warning to apt-get: with $4, the lists that there are do.
 */
const updateSh = `n=0; wait=1; all='-o APT::Update::Error-Mode=any'
while :; do
  n=$((n+1)); [ -z "$4" ] || { [ "$n" = 1 ] && [ "$1" -gt 1 ]; } || all=
  ${modulePathSh} apt-get $all -o DPkg::Lock::Timeout="$3" update && { [ ! -w ${updateStamp} ] || touch ${updateStamp}; exit 0; }
  [ "$n" -lt "$1" ] || exit 100
  sleep "$wait"; wait=$((wait*2)); [ "$wait" -le "$2" ] || wait=$2
done`;

export interface UpdateOptions {
  readonly lock_timeout: number;
  readonly update_cache_retries: number;
  readonly update_cache_retry_max_delay: number;
}

export const updateStep = (options: UpdateOptions, mayPassOver: boolean): Step & { readonly do: "run" } => ({
  do: "run",
  why: "update the package lists",
  failsAs: "Failed to update apt cache",
  argv: [
    "sh",
    "-c",
    updateSh,
    "sh",
    String(Math.max(1, options.update_cache_retries)),
    String(options.update_cache_retry_max_delay),
    String(options.lock_timeout),
    ...(mayPassOver ? ["lists"] : []),
  ],
  env: aptEnv,
});

/** Errors that outdated or partial lists cause. apt-get reports each before it changes any package. */
const staleListErrors =
  "^E: (Unable to (locate package|fetch|correct problems|satisfy dependencies)|Failed to fetch|.* has no installation candidate|.* was not found)";

/** Runs `command`. If the package lists may have made it fail, updates them and runs it once more. */
export function retryingAfterUpdate(command: readonly string[], options: UpdateOptions): readonly string[] {
  // A file, because a daemon that a package starts could hold a pipe open forever.
  const sh = `errors=$(mktemp) || exit
${cleanUpSh('cat "$errors" >&2; rm -f -- "$errors"')}
${modulePathSh} "$@" 2>"$errors" && exit; code=$?
grep -qE '${staleListErrors}' "$errors" || exit "$code"
${shellWords(updateStep(options, true).argv)} >/dev/null || exit
: >"$errors"; ${modulePathSh} "$@"`;
  return ["sh", "-c", sh, "sh", ...command];
}

export const isUpdate = (step: Step): boolean => step.do === "run" && step.argv.includes(updateSh);

/** Else a host that no longer reaches its security updates would seem up to date. Only servers are named: a path may hold a token. */
export function passedOver({ steps }: Outcome): string[] {
  const said = steps.map(({ result }) => textOf(result.stderr)).join("\n");
  const found = said.matchAll(/^W: Failed to fetch [\w+]+:\/\/(?:[^\s/]*@)?([^\s/]+)/gm);
  return [...new Set([...found].map(([, server]) => server))].map(
    (server) => `the package lists of ${server} could not be fetched: apt is using its cached lists`,
  );
}

/**
 * Who holds a lock that apt-get needs, as `held PID NAME`. A lock of /proc/locks is told by the number of its file; that
 * it is this file, and not one of that number elsewhere, only root can see.
 */
const heldSh = `f='/var/lib/dpkg/lock-frontend /var/lib/dpkg/lock /var/lib/apt/lists/lock /var/cache/apt/archives/lock'
i=' '; for n in $(exec stat -c %i -- $f 2>/dev/null); do i="$i$n "; done
[ ! -r /proc/locks ] || while read -r _ kind _ mode pid place _; do
  [ "$kind$mode" = POSIXWRITE ] || continue
  case $i in *" \${place##*:} "*) ;; *) continue ;; esac
  ls -l "/proc/$pid/fd" 2>/dev/null | grep -qE ' /var/(lib/dpkg|lib/apt/lists|cache/apt/archives)/lock(-frontend)?$' || continue
  read -r name <"/proc/$pid/comm"; echo "held $pid $name"; break
done </proc/locks`;

/** "interrupted" where a dpkg did not end: it left numbered notes. */
const interruptedSh =
  'for f in /var/lib/dpkg/updates/[0-9]*; do [ ! -e "$f" ] || { echo interrupted; break; }; done';

/** "process 4711 (unattended-upgr)" of the lines that listsSh gives. */
export const holderOf = (lines: readonly string[]): string | undefined =>
  lines
    .map((line) => /^held (\d+) (.*)$/.exec(line))
    .map((found) => found && `process ${found[1]} (${found[2]})`)
    .find(Boolean) ?? undefined;

/** Number of package lists, then when they were last fetched (seconds since the epoch, 0: never), and the time now. */
export const listsSh = `n=0; for f in /var/lib/apt/lists/*_Packages* /var/lib/apt/lists/*_Sources*; do [ -e "$f" ] && n=$((n+1)); done
echo "lists $n"
for f in ${updateStamp} /var/lib/apt/lists; do
  [ -e "$f" ] && stat -c 'fetched %Y' -- "$f" && break
done
echo "now $(date +%s)"
[ -e /var/lib/dpkg/info/python3-apt.list ] || echo no-python-apt
${heldSh}
${interruptedSh}`;

const sumLine = "^[0-9]+ (packages )?upgraded, ";

/**
 * What apt-get would do, a line each: Inst NAME …, Conf NAME …, Remv NAME …, Purg NAME …; or why it would not, as "E: …".
 * And how many they are: "1 upgraded, 0 newly installed, …". What it says before that sum stands behind a "|".
 */
export const simulateSh = `"$@" 2>&1 | sed -nE '/^(Inst |Conf |Remv |Purg |E: )|${sumLine}|${unmetLine}/p
/^Reading package lists/,/${sumLine}/{/${sumLine}/!s/^/|/p;}'; exit 0`;

/** Of these two one speaks. aptitude says its name first, and has apt-get's lines only with -v. */
export const simulateByAptitudeSh = `command -v aptitude >/dev/null || exit 0; echo aptitude; set -- "$@" -v
${simulateSh}`;
export const simulateWithoutAptitudeSh = `! command -v aptitude >/dev/null || exit 0
${simulateSh}`;

/**
 * `rows NAME`: status, package and version of what dpkg has of a name or pattern. Without an architecture the host's own
 * is meant, and a package for all counts as one of that, as it does to apt-get but not to dpkg-query.
 */
export const rowsSh = `native=$(dpkg --print-architecture 2>/dev/null)
rows() { case $1 in *:any) meant='*';; *:all|*:native) meant=$native;; *:*) meant=\${1#*:};; *) meant=$native;; esac
dpkg-query -W -f='\${db:Status-Status} \${binary:Package} \${Version} \${Architecture}\\n' -- "\${1%%:*}" 2>/dev/null |
while read -r status package version arch; do [ "$arch" != all ] || arch=$native
case $arch in ($meant) echo "$status $package $version";; esac; done; }`;

/**
 * $1: names and patterns, then the command without them. apt-get refuses to remove anything if one of them means no
 * package, so it hears only of those that dpkg has. It would remove any version, whichever is named.
 */
export const simulateRemovalSh = `${rowsSh}
set -f; had=$#; for name in $1; do case $name in *=*) wanted=\${name#*=};; *) wanted='*';; esac
set -- "$@" $(rows "\${name%%[=/]*}" |
while read -r status package version; do case $version in ($wanted) [ "$status" = not-installed ] || echo "$package";; esac; done)
done; [ $# != "$had" ] || exit 0; shift
${simulateSh}`;

/**
 * $1: names that may stay in any version, then the command. It does not hear of those that are installed: it would tell
 * of all that their upgrade needs, or refuse it for a hold.
 */
export const simulateMissingSh = `${rowsSh}
loose=" $1 "; shift; verb=
for word do shift
case $verb$loose in install*" $word "*) ! rows "$word" | grep -q '^installed ' || continue;; esac
[ "$word" != install ] || verb=install; set -- "$@" "$word"; done
${simulateSh}`;

/** Like simulateMissingSh, but does not start apt-get if all the packages in $1 are installed. */
export const simulateIfMissingSh = `${rowsSh}
missing=; for name in $1; do rows "$name" | grep -q '^installed ' || missing=yes; done; [ -n "$missing" ] || exit 0
${simulateMissingSh}`;

/** `satisfy` does nothing under --only-upgrade: it goes without, and hears only of what is installed. */
export const simulateInstalledSh = `${rowsSh}
any=; for word do shift
case $word in *' (>= '*) rows "\${word%% *}" | grep -q '^installed ' || continue; any=yes;; esac
set -- "$@" "$word"; done; [ -n "$any" ] || exit 0
${simulateSh}`;

/** The same command line, only thought through: needs no lock and no root. */
export const simulated = (argv: readonly string[]): readonly string[] => {
  const [program = "apt-get", ...rest] = argv;
  return ["env", "LC_ALL=C", program, "-s", "-o", "Debug::NoLocking=true", ...rest];
};

/** For check mode. A refusal (100) is no failure there: tasks before it have not added their sources. */
export const rehearsalStep = (why: string, argv: readonly string[]): Step => ({
  do: "run",
  why,
  argv: simulated(argv),
  okCodes: [0, 100],
});
