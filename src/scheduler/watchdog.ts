/**
 * A service manager cannot tell that a daemon hangs. So a small shell kills a hung daemon, which is then restarted. A
 * worker thread would take 10 MiB more.
 */
import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { errorText } from "../base/errors/error-text.ts";
import { ProvisionError } from "../base/errors/errors.ts";
import { startInterval } from "../base/time/timers.ts";

/**
 * The number of consecutive missed heartbeats after which the daemon is killed. The watchdog counts these instead of
 * elapsed time, so that a pause of the whole host does not trigger it.
 */
const rounds = 12;

/**
 * Arguments: the seconds of a round, and the last log line. The script exits when the daemon does, and spares a daemon
 * that a signal or a debugger has stopped. Logging has a timeout, because a blocked log may have caused the hang.
 */
const script = `trap '' INT HUP
missed=0
while ((missed < ${rounds})); do
  if read -rt "$1"; then missed=0
  elif (($? <= 128)); then exit
  elif read -r stat </proc/$PPID/stat && [[ $stat != *") "[Tt]" "* ]]; then missed=$((missed + 1))
  fi
done
timeout 1 echo "$2" >&2
kill -KILL $PPID`;

export function startWatchdog(name: string, timeoutMs = 60_000): void {
  const roundMs = timeoutMs / rounds;
  const error = new ProvisionError({
    code: "system-error",
    action: `continue running ${name}`,
    state: `it has been unresponsive for ${timeoutMs / 1000} seconds, and is exiting so that it is restarted`,
    why: "an unresponsive disk, or a bug in provision",
  });
  const args = ["--norc", "-pc", script, "provision-watchdog", String(roundMs / 1000), errorText(error)];
  const watchdog = spawn("/bin/bash", args, { env: {}, cwd: "/", stdio: ["pipe", "ignore", "inherit"] });
  // If the host cannot create a process, the daemon runs without a watchdog.
  watchdog.on("error", () => undefined).unref();
  const heartbeats = (watchdog.stdin as Socket | null)?.on("error", () => undefined).unref();
  // A heartbeat that arrives just as `read` times out can be lost, so the two must not have the same period.
  startInterval(roundMs / 2, () => void heartbeats?.write("\n")).unref();
}
