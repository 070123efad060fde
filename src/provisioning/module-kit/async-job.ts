/**
 * Jobs that go on when their task is done (async with poll: 0): a folder each below ansible_async_dir, in which the
 * job leaves its output and, last of all, its exit code. The engine starts them; async_status looks at them.
 */
import type { JsonValue } from "../../base/json.ts";
import type { Step } from "../host/step.ts";

/** Where the folders of jobs lie; ~ is the home of the user who acts. */
export const jobsFolder = (variable: (name: string) => JsonValue | undefined): string =>
  String(variable("ansible_async_dir") ?? "~/.ansible_async");

/** $1: the folder of jobs. sudo may leave root with the home of somebody else, who could put links there. */
const jobsSh = `h=$HOME; [ -O "$h" ] || h=$(getent passwd "$(id -u)" | cut -d: -f6)
case $1 in '~' | '~/'*) d=$h\${1#'~'} ;; *) d=$1 ;; esac`;
/** $2: the job. */
const folderSh = `${jobsSh}; d=$d/$2`;

/**
 * $3 seconds, $4 the script, which reads what the step is given. The folder is only the user's: output may hold secrets.
 * Its name is what is printed.
 */
const startSh = `mask=$(umask); ${folderSh}; mkdir -p -- "\${d%/*}" && umask 077 && mkdir -- "$d" || exit 1
printf %s "$d"
exec 3<&0
(
  trap '' HUP; exec </dev/null >"$d/stdout" 2>"$d/stderr"
  now() { date '+%Y-%m-%d %H:%M:%S.%N' >"$d/$1"; }; now start
  # A group of its own, so that its time limit ends all that it has started.
  alone=; command -v setsid >/dev/null && alone=setsid
  $alone sh -c "umask $mask; $4" <&3 3<&- & p=$!; exec 3<&-
  # Who ends its time limit ends the sleep, too.
  ( trap 'kill "$s"; exit' TERM; sleep "$3" & s=$!; wait "$s"; { kill -- "-$p" || kill "$p"; } && echo "ended after $3 s, which is its time limit" >&2 ) 2>/dev/null & w=$!
  wait "$p"; c=$?; now end; kill "$w" 2>/dev/null; echo "$c" >"$d/rc.new" && mv -f -- "$d/rc.new" "$d/rc"
) >/dev/null 2>&1 </dev/null &
# Who waits for the job is there from now on until its exit code is.
echo "$!" >"$d/pid"
exit 0`;

export interface AsyncJob {
  readonly folder: string;
  readonly jobId: string;
  readonly script: string;
  readonly timeoutSeconds: number;
  readonly stdin: Uint8Array | undefined;
}

export const isJobId = (jobId: string): boolean => /^[\w.-]{1,100}$/.test(jobId) && !jobId.startsWith(".");

/** Starts a job and returns at once. */
export const startJob = ({ folder, jobId, script, timeoutSeconds, stdin }: AsyncJob): Step => ({
  do: "run",
  why: `start job ${jobId}`,
  argv: ["sh", "-c", startSh, "sh", folder, jobId, String(timeoutSeconds), script],
  stdin,
});

/** A job that is waited for leaves the folder alone: playbooks look whether it is there. */
export const makeJobsFolder = (folder: string): Step => ({
  do: "run",
  why: "make the folder of jobs",
  argv: ["sh", "-c", `${jobsSh}; mkdir -p -- "$d"`, "sh", folder],
});

/**
 * Code 7: there is no such job. Prints named lines (folder; code, runs or lost; start, end, stdout-bytes), an empty one,
 * and then both outputs.
 */
export const jobStatusSh = `${folderSh}; printf 'folder %s\\n' "$d"; [ -d "$d" ] || exit 7
look() {
  if [ -f "$d/rc" ]; then printf 'code '; cat -- "$d/rc"
  else [ -f "$d/pid" ] && kill -0 "$(cat -- "$d/pid")" 2>/dev/null && echo runs; fi
}
# It may just be starting, or ending.
look || { sleep 1; look || echo lost; }
for t in start end; do printf '%s ' $t; cat -- "$d/$t" 2>/dev/null || echo; done
printf 'stdout-bytes %s\\n\\n' "$(wc -c <"$d/stdout")"; cat -- "$d/stdout" "$d/stderr"`;

export const removeJobSh = `${folderSh}; rm -rf -- "$d"`;
