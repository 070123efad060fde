/** The client of `provision app exec`: picks an instance and connects the standard streams to a command in it. */
import { addAbortSignal, type Duplex, type Readable } from "node:stream";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { hasCode, systemErrorDescription } from "../../../base/errors/system-error.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { startInterval } from "../../../base/time/timers.ts";
import { type App, MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { requestUpgrade } from "../../../scheduler/http/client/http-client.ts";
import { noSuchRouteMessage } from "../../../scheduler/http/server/find-route.ts";
import {
  type ExecResult,
  type ExecTarget,
  encodeFrame,
  execQuery,
  execResultSchema,
  frameTypes,
  heartbeatMs,
  jsonFrame,
  jsonOfFrame,
  readFrames,
  rejectsExecUser,
  type TerminalSize,
  writeAndWait,
} from "../../../scheduler/mesos/protocol/exec-stream.ts";
import type { Stdio } from "../../io.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { fetchExistingApp, notFoundError } from "./app-inspect.ts";

/** Exit code when the session fails and the remote command's exit code is unknown. ssh uses the same code. */
const execFailed = 255;
/** Exit code when the reader of our output closes the pipe. It is the code of a process killed by SIGPIPE. */
const readerClosed = 141;
const maxMissedHeartbeats = 30;

export async function execInApp(
  call: AppCommandContext,
  argv: readonly string[] = call.options.afterDashes ?? [],
): Promise<number> {
  const { marathon, options, words, io } = call;
  try {
    const app = await fetchExistingApp(marathon, words[0]);
    const action = `run ${argv[0]} in ${app.id}`;
    const task = chooseInstance(app, options.value("instance"), action);
    return await runInInstance(call, { task, argv, action });
  } catch (error) {
    if (io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\n`);
    return execFailed;
  }
}

/** Connects the streams of `call.io` to a command, and returns its exit code. */
export async function runInInstance(
  call: AppCommandContext,
  { task, argv: [program = "", ...args], action }: { task: string; argv: readonly string[]; action: string },
): Promise<number> {
  const socket = await connect(call, { task, program, user: call.options.value("as") }, action);
  const result = await runSession(addAbortSignal(call.io.signal, socket), args, call).catch(
    (cause: unknown) => {
      throw new ProvisionError({
        code: "connection-failed",
        action,
        state: `the session ended early: ${systemErrorDescription(cause)}`,
        why: "the output may be incomplete, and the agent stops the command after a disconnect",
        fix: "check what the command changed before you run it again",
      });
    },
  );
  if ("exitCode" in result) return result.exitCode;
  throw new ProvisionError({ code: "marathon-refused", action, state: stripControls(result.error) });
}

/**
 * Returns the instance to run the command in. The default is the newest healthy one, which a rolling deployment will
 * not replace.
 */
export function chooseInstance(
  app: Pick<App, "id" | "tasks">,
  wanted: string | undefined,
  action: string,
): string {
  const running = (app.tasks ?? [])
    .filter(({ state }) => state === "TASK_RUNNING")
    .toSorted((a, b) => b.stagedAt.localeCompare(a.stagedAt));
  const [newest] = running;
  if (newest === undefined)
    throw notFoundError(action, "the app has no running instance", undefined, `provision app show ${app.id}`);
  if (wanted === undefined)
    return (
      running.find(
        ({ healthCheckResults: checks = [] }) => checks.length > 0 && checks.every(({ alive }) => alive),
      ) ?? newest
    ).id;
  const matches = running.filter(({ id, host }) => host === wanted || (wanted !== "" && id.includes(wanted)));
  if (matches[0] !== undefined && matches.length === 1) return matches[0].id;
  throw notFoundError(
    action,
    `--instance "${wanted}" matches ${matches.length} running instances`,
    stripControls(`the instances are ${running.map(({ id, host }) => `${id} on ${host}`).join(", ")}`),
  );
}

async function connect(
  { marathon, io }: AppCommandContext,
  target: ExecTarget & { readonly task: string },
  action: string,
): Promise<Duplex> {
  const path = `/v2/tasks/${encodeURIComponent(target.task)}/exec?${new URLSearchParams(execQuery(target))}`;
  const answer = await requestUpgrade({
    url: marathon.url + path,
    credentials: marathon.credentials?.(),
    signal: io.signal,
  }).catch((cause: unknown) => {
    throw new ProvisionError({ code: "connection-failed", action, state: systemErrorDescription(cause) });
  });
  if (!("status" in answer)) return answer;
  const body = answer.bytes.toString("utf8");
  const lacksAs = rejectsExecUser(target, answer.status, body);
  if (!lacksAs && !body.includes(noSuchRouteMessage))
    throw new MarathonRejectedError(action, answer.status, body);
  throw new ProvisionError({
    code: "marathon-refused",
    action,
    state: `this Marathon does not support exec${lacksAs ? " --as" : ""}`,
    fix: "upgrade the cluster with: provision INVENTORY",
  });
}

async function runSession(
  socket: Duplex,
  args: string[],
  { io, options }: AppCommandContext,
): Promise<ExecResult> {
  const stdio = io.stdio?.() ?? process;
  const stdin = options.has("no-stdin") ? undefined : stdio.stdin;
  const hasTerminal = stdin?.isTTY === true && io.isTTY && !options.has("no-tty");
  const size = (): TerminalSize => ({ rows: io.rows ?? 24, columns: io.columns });
  const resize = (): void => void socket.write(jsonFrame(frameTypes.resize, size()));
  const terminal = hasTerminal ? { ...size(), term: io.env.TERM || "xterm" } : undefined;
  try {
    if (hasTerminal) {
      stdin.setRawMode?.(true);
      stdio.stdout.on("resize", resize);
    }
    socket.write(jsonFrame(frameTypes.start, { args, terminal }));
    sendInput(stdin, socket).catch((error: Error) => socket.destroy(error));
    return await receiveOutput(socket, stdio);
  } finally {
    socket.destroy();
    stdio.stdout.off("resize", resize);
    if (hasTerminal) stdin.setRawMode?.(false);
    stdin?.destroy();
  }
}

async function sendInput(stdin: Readable | undefined, socket: Duplex): Promise<void> {
  // Read through an iterator, which works even if an earlier password prompt has left stdin paused.
  for await (const chunk of stdin?.iterator({ destroyOnReturn: false }) ?? [])
    if ((await writeAndWait(socket, encodeFrame(frameTypes.stdin, chunk))) !== undefined) return;
  socket.write(encodeFrame(frameTypes.stdinEnd));
}

async function receiveOutput(socket: Duplex, { stdout, stderr }: Stdio): Promise<ExecResult> {
  let missed = 0;
  const watchdog = startInterval(heartbeatMs, () => {
    missed += 1;
    if (missed > maxMissedHeartbeats) socket.destroy(new Error("the agent stopped responding"));
  });
  try {
    for await (const frame of readFrames(socket)) {
      if (frame.type === frameTypes.result) return jsonOfFrame(frame, execResultSchema);
      // Suspend the heartbeat check during the write, so that a slow reader of our output does not make the agent seem
      // unresponsive.
      missed = Number.NEGATIVE_INFINITY;
      const target =
        frame.type === frameTypes.stdout ? stdout : frame.type === frameTypes.stderr ? stderr : undefined;
      const error = target && (await writeAndWait(target, frame.payload));
      if (hasCode(error, "EPIPE")) return { exitCode: readerClosed };
      if (error !== undefined) throw error;
      missed = 0;
    }
    throw new Error("the connection was closed");
  } finally {
    watchdog.stop();
  }
}
