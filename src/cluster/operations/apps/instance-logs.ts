/** Reads the logs of an app's instances through Marathon, which proxies requests to the agents. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { pause } from "../../../base/time/timers.ts";
import type { App } from "../../../console/shared/marathon.ts";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import { appOfInstance } from "../../../scheduler/marathon/model/instance.ts";
import { type MarathonClient, MarathonRejectedError, marathonSchemas } from "../../client/marathon-client.ts";
import { AgentUnavailableError, type Sandbox, streamAppLogs } from "../logs/app-logs.ts";
import type { LogLine } from "../logs/log-line.ts";
import { failureOf } from "./deployment-progress-text.ts";

export interface InstanceLogOptions {
  readonly id: string;
  /** The number of lines to read from the end of each file. */
  readonly lines: number;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  readonly print: (line: LogLine) => void;
  /** Called when an agent's files cannot be read. */
  readonly lost: (text: string) => void;
  /** Called with a notice when an agent is unavailable, or when no agent is known. */
  readonly away?: (text: string) => void;
}

const pollMs = 2_000;
/**
 * How many polls to wait after an election before reporting an agent as unavailable. A new Mesos master knows an agent
 * only after the agent has re-registered.
 */
const pollsAfterElection = 5;
const leaderLost =
  "The Marathon or Mesos leader is not responding; logs will resume when a leader is elected";
/** For an app without instances, the agents of this many finished instances are queried. */
const maxFormerInstances = 20;

/**
 * Prints the logs. With `follow`, continues until the signal aborts or the password is rejected, and includes agents
 * that get an instance later.
 */
export async function readInstanceLogs(marathon: MarathonClient, wanted: InstanceLogOptions): Promise<void> {
  const { id, follow, lost } = wanted;
  const unauthorized = new AbortController();
  const signal = AbortSignal.any([wanted.signal, unauthorized.signal]);
  const action = `read the logs of ${id}`;
  const readers = new Map<string, Promise<void>>();
  const leaderless = new Set<string>();
  let { app } = await marathon.ask(`/v2/apps${id}`, marathonSchemas.app, { action });
  const framework = await frameworkOf(marathon, id);
  const ranOn =
    app.tasks?.length || app.exitedTasks?.length
      ? []
      : ((await formerAgents(marathon, id, action).catch(ignoreProvisionError)) ?? []);
  if (agentsOf(app).size + [...ranOn].length === 0)
    wanted.away?.(
      `${id} has no running instances, and no earlier ones were found (the history is lost on failover and hidden from group-restricted users).\n` +
        `To search every agent: provision logs ${id} -i INVENTORY`,
    );
  for (;;) {
    for (const [agent, host] of [...agentsOf(app), ...ranOn]) {
      if (readers.has(agent)) continue;
      const reader = readAgent(
        marathon,
        { agent, host, framework, app: () => app, leaderless },
        { ...wanted, signal },
      ).catch((error: unknown) => {
        if (isUnauthorized(error)) unauthorized.abort();
        if (signal.aborted) return;
        const { tasks = [] } = app;
        const hostProblem = describeLostHost(host, error);
        // Print only a notice for an agent without a current instance. It may be known only from the last failure, and
        // may have been removed long ago.
        if (tasks.length > 0 && tasks.every(({ slaveId }) => slaveId !== agent))
          wanted.away?.(
            hostProblem ??
              `${host}: cannot read the logs of finished instances because the agent is unavailable`,
          );
        else lost(hostProblem ?? `${host}: ${error instanceof Error ? error.message : String(error)}`);
      });
      readers.set(agent, reader);
    }
    if (!follow || signal.aborted) break;
    await pause(pollMs, signal);
    // During a leader change, keep reading from the known agents.
    const again = await marathon
      .ask(`/v2/apps${id}`, marathonSchemas.app, { action })
      .catch((error: unknown) => {
        if (isUnauthorized(error)) unauthorized.abort();
        return ignoreProvisionError(error);
      });
    app = again?.app ?? app;
  }
  await Promise.all(readers.values());
  if (unauthorized.signal.aborted)
    throw new ProvisionError({
      code: "marathon-refused",
      action,
      state: "Marathon no longer accepts this command's credentials",
      why: "the password was changed or the user was removed",
      fix: "run the command again, with the new password if --url or PROVISION_MARATHON_URL holds one",
    });
}

/** Explains the responses with which Marathon reports an agent that it cannot find or reach. */
function describeLostHost(host: string, error: unknown): string | undefined {
  const status = error instanceof AgentUnavailableError ? error.status : undefined;
  if (status === 404)
    return `${host} is gone: its agent is not registered with Mesos, so its logs cannot be read unless it returns`;
  if (status === 502 || status === 504)
    return `${host} is unreachable: its agent does not respond, so its logs cannot be read`;
  return undefined;
}

const isUnauthorized = (error: unknown): boolean =>
  error instanceof MarathonRejectedError && error.status === 401;

function ignoreProvisionError(error: unknown): undefined {
  if (!(error instanceof ProvisionError)) throw error;
}

const frameworkOf = async (marathon: MarathonClient, id: string): Promise<string | null> =>
  (await marathon.ask("/v2/info", marathonSchemas.frameworkId, { action: `read the logs of ${id}` }))
    .frameworkId;

interface Source {
  readonly agent: string;
  readonly host: string;
  readonly framework: string | null;
  readonly app: () => App;
  /** The agents that cannot be read because there is no leader. This is reported once for all of them. */
  readonly leaderless?: Set<string>;
}

async function readAgent(
  marathon: MarathonClient,
  { agent, host, framework, app, leaderless = new Set() }: Source,
  { id, lines, follow, signal, print, away }: Omit<InstanceLogOptions, "lost">,
): Promise<void> {
  const ask = async (path: string): Promise<HttpResponse> => {
    let blamedAt = 1;
    for (let tries = 1; ; tries++) {
      const response = await requestFromAgent(marathon, agent, path);
      // A 401 may come from Marathon or from the agent, so check with a request to Marathon itself.
      if (response.status === 401)
        await frameworkOf(marathon, id).catch((error: unknown) => {
          if (isUnauthorized(error)) throw error;
          ignoreProvisionError(error);
        });
      // Keep retrying when following, because an unavailable agent may return.
      if ([200, 403].includes(response.status) || path !== "/state" || !follow || signal.aborted) {
        leaderless.delete(agent);
        return response;
      }
      if (await isLeaderLost(marathon, response, id)) {
        if (leaderless.size === 0 && !signal.aborted) away?.(leaderLost);
        leaderless.add(agent);
        blamedAt = tries + pollsAfterElection;
      } else leaderless.delete(agent);
      if (tries === blamedAt) away?.(`${host} is unavailable; its logs will resume when it reconnects`);
      await pause(pollMs, signal);
    }
  };
  const knownSandboxes = async (): Promise<readonly Sandbox[]> =>
    tasksOn(agent, app()).map((task) => ({
      id: task,
      directory: `/frameworks/${framework}/executors/${task}/runs/latest`,
      hasEnded: !app().tasks?.some(({ id }) => id === task),
    }));
  for await (const line of streamAppLogs({
    host,
    ask,
    apps: [id],
    framework,
    lines,
    follow,
    signal,
    knownSandboxes,
  }))
    print(line);
}

/**
 * Whether a failed request to an agent means that there is no leader. A timeout or 502 can also mean a lost agent, but
 * then Marathon still responds to other requests.
 */
async function isLeaderLost(
  marathon: MarathonClient,
  { status }: HttpResponse,
  id: string,
): Promise<boolean> {
  if (status !== -1 && status !== 502) return status === 503;
  return (await frameworkOf(marathon.within(pollMs), id).catch(ignoreProvisionError)) === undefined;
}

/** Returns the app's last failed task and its exited and running tasks on this agent. */
function tasksOn(
  agent: string,
  { tasks = [], exitedTasks = [], lastTaskFailure: failure }: App,
): readonly string[] {
  const known = [...exitedTasks, ...tasks].filter(({ slaveId }) => slaveId === agent).map(({ id }) => id);
  return failure?.slaveId === agent ? [...new Set([failure.taskId, ...known])] : known;
}

export async function requestFromAgent(
  marathon: MarathonClient,
  agent: string,
  path: string,
): Promise<HttpResponse> {
  const url = `/ui/mesos/agents/${encodeURIComponent(agent)}${path}`;
  const response = { url, headers: {}, elapsedMs: 0 };
  try {
    const { status, bytes } = await marathon.read(url);
    return { ...response, status, body: bytes };
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return { ...response, status: -1, body: new Uint8Array(), failure: error.state };
  }
}

/** Maps agent id to host for the agents where the app runs, has exited or last failed. */
function agentsOf({ tasks = [], exitedTasks = [], lastTaskFailure }: App): ReadonlyMap<string, string> {
  const all = [...tasks, ...exitedTasks, ...(lastTaskFailure === undefined ? [] : [lastTaskFailure])];
  return new Map(all.filter(({ slaveId }) => slaveId !== "").map(({ slaveId, host }) => [slaveId, host]));
}

/**
 * For an app with no instances now, finds the agents on which it ran most recently. Mesos supplies the agent ids.
 * Marathon supplies the host names, if the current leader was already leading at the time.
 */
async function formerAgents(
  marathon: MarathonClient,
  id: string,
  action: string,
): Promise<ReadonlyMap<string, string>> {
  const { history } = await marathon.ask(`/v2/history${id}`, marathonSchemas.history, { action });
  const hosts = new Map(history.map(({ taskId, host }) => [taskId, host]));
  const { tasks } = await marathon.ask("/ui/mesos/tasks?limit=1000&order=desc", marathonSchemas.mesosTasks, {
    action,
  });
  const own = tasks.filter((task) => appOfInstance(task.id) === id).slice(0, maxFormerInstances);
  return new Map(own.map((task) => [task.slave_id, hosts.get(task.id) ?? task.slave_id]));
}

/** Returns the last stderr lines of the app's last failed task. Empty if its agent or sandbox is gone. */
export async function lastFailureStderr(
  marathon: MarathonClient,
  app: App,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const failure = app.lastTaskFailure;
  if (failure === undefined || failureOf(app) === undefined) return [];
  const found: string[] = [];
  const wanted: Omit<InstanceLogOptions, "lost"> = {
    id: app.id,
    lines: 5,
    follow: false,
    signal,
    print: ({ source, text }) => source === `${failure.taskId} stderr` && found.push(text),
  };
  // Query only this agent, because there may be hundreds and any of them could hang.
  const { slaveId: agent, host } = failure;
  await frameworkOf(marathon, app.id)
    .then((framework) => readAgent(marathon, { agent, host, framework, app: () => app }, wanted))
    .catch(() => undefined);
  return found;
}
