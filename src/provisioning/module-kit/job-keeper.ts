/**
 * The keeper of whatever runs under `async`, waited for (lasting-step.ts) or not (async-job.ts). It holds the time limit,
 * and notes in the folder where it is started: pid, stdout, stderr and, last of all, rc, an exit code or "late".
 */
import { shellQuote } from "../../base/shell-quote.ts";
import { asToldSh } from "../host/working-folder.ts";

/** Ansible's `poll` where a task gives none. */
export const usualPollSeconds = 15;

const lookSeconds = 5;

/**
 * When a job is ended. Ansible's watcher counts in steps of five seconds, and not the first. Playbooks live on that:
 * `sleep 5 && reboot` is commonly given `async: 1`.
 */
export const lifeSeconds = (asyncSeconds: number): number =>
  (Math.ceil(asyncSeconds / lookSeconds) + 1) * lookSeconds;

/** When Ansible looks for a job's result for the last time. It counts whole polls, and not the half second that each takes. */
export function lastPollSeconds(asyncSeconds: number, pollSeconds: number): number {
  const polls = Math.ceil(asyncSeconds / pollSeconds);
  return Math.ceil(polls * pollSeconds) + Math.floor(polls / 2);
}

/** In the keeper's folder: ends the job with all that it has started. They may clear up for half a second. */
export const stopSh = `stop() { : >stopped; [ -s group ] && read -r group <group || return
command -v setsid >/dev/null && group=-$group; kill -TERM $group || return
for t in 1 2 3 4 5; do kill -0 $group || return; sleep 0.1; done; kill -KILL $group; }`;

/** $1 folder, $2 umask and $3 PATH of the job, whose script comes on descriptor 4, as it may hold secrets. */
const beginSh = `echo $$ >group && [ ! -e stopped ] || exit; cd -- "$1" 2>/dev/null || cd /; ${asToldSh}; umask "$2"; _P=$3; set --; eval "exec 4<&-; $(cat <&4)"`;

/**
 * $1 the seconds after which the job is ended, $2 those after which it is late though it goes on (or empty), then what
 * beginSh takes. The keeper closes its stdout when its files are there. Output goes through pipes: `>/dev/stderr` would
 * empty a file. A daemon that still holds them is waited for a second, and keeps its readers. USR1 ends the timers, which
 * are all else in the keeper's group; without setsid there is no such group, and they run out. The job is not started by
 * `&`, after which INT and QUIT would stay ignored. The time of its end is noted if that of its start was.
 */
export const keeperSh = `${stopSh}
echo $$ >pid && mkfifo out err && : >stdout 2>stderr || exit; exec >/dev/null; trap '' USR1
cat >stdout <out 4<&- & _out=$!; cat >stderr <err 4<&- & _err=$!; trap : USR1
(sleep "$1"; [ -e rc ] || stop) 4<&- &
if [ -n "$2" ]; then (sleep "$2"; : >late) 4<&- & fi; shift 2
(set -- sh -c ${shellQuote(beginSh)} sh "$@"; ! command -v setsid || set -- setsid "$@"; exec "$@" >out 2>err); code=$?
[ ! -e late ] || code=late; if [ -e stopped ]; then code=late; stop; fi; kill -USR1 -$$
[ ! -e start ] || date '+%Y-%m-%d %H:%M:%S.%N' >end
(sleep 1; [ -e rc ] || kill -USR1 $$) & wait $_out $_err; echo $code >rc.new && mv -f rc.new rc; kill -USR1 -$$`;
