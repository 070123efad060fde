/**
 * Sends the initial message to a machine. It queries the machine's identity, network mounts, pending handlers and, if
 * the play uses them, facts.
 */

import pLimit from "p-limit";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { waitAtMost } from "../../../base/time/timers.ts";
import { baseFactsScript, readBaseFacts } from "../../host-scripts/facts/base-facts.ts";
import { namedLines } from "../../module-kit/query-output.ts";
import type { Become } from "../../transport/become-methods.ts";
import type { Frame, FrameResult } from "../../transport/session.ts";
import { limits } from "../api/run-limits.ts";
import { onlyRefreshesCachedFacts } from "../facts/count-gathering.ts";
import {
  allFacts,
  connectWithFacts,
  factGatheringScripts,
  gatherOnDemand,
  parseFactGatheringResults,
  storeGatheredFacts,
} from "../facts/gather-facts.ts";
import { listMarkersScript, parseMarkerList } from "../handlers/marker-files.ts";
import { recordReachedMachine } from "../handlers/pending-handlers.ts";
import { actingAsLogin } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { connectErrorFields, type FirstContactResult } from "../machine/machines.ts";
import { networkMountsScript, readMounts } from "../machine/network-mounts.ts";
import { becomeOf } from "../scope/become.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import { evaluateBooleanKeyword } from "../scope/keyword-values.ts";
import { MissingFacts, withKnownFacts } from "../scope/missing-facts.ts";
import { isUnknownDuringPrefetch } from "../scope/prefetch-variables.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { variablesForPrefetch, variablesOf } from "../scope/variable-layers.ts";
import type { HostState, PlayFacts } from "../state/host-state.ts";
import type { HostAtStatement } from "../state/play-position.ts";
import type { PlayState } from "../state/play-state.ts";
import type { RunState } from "../state/run-state.ts";
import type { RemainingStatements } from "../state/upcoming-statements.ts";
import { outcomeOfError } from "../task/outcomes/outcome-of-error.ts";
import type { TaskOutcome } from "../task/outcomes/task-outcome.ts";
import { prefetchQueriesAtPlayStart } from "../task/prefetch/prefetch-queries.ts";

/**
 * Prints the machine's identity and network mounts. The host name distinguishes clones of one image, which share a
 * machine-id. Without a machine-id, the kernel's boot ID and the mount namespace identify the machine.
 */
const identityScript = `printf 'name %s\\n' "$(uname -n)"
[ -s /etc/machine-id ] || { read -r b </proc/sys/kernel/random/boot_id && printf 'kernel %s %s\\n' "$b" "$(readlink /proc/self/ns/mnt)"; }
${networkMountsScript}`;

const vitalFrame = (script: string): Frame => ({
  kind: "ask",
  script,
  timeoutMs: limits.queryTimeoutMs,
  isEssential: true,
});

export async function makeFirstContact(
  run: RunState,
  machine: Machine,
  host: HostState,
): Promise<FirstContactResult> {
  const { wantsFacts, become } = host.firstContact;
  const request = host.playFacts ?? allFacts;
  const base = baseFactsScript();
  const byLogin = wantsFacts && request.actingUser.key === actingAsLogin.key;
  const asked = {
    base: vitalFrame(base.script),
    world: vitalFrame(identityScript),
    markerList: vitalFrame(listMarkersScript),
  };
  const ofFacts = byLogin ? factGatheringScripts(request) : [];
  const frames = [...Object.values(asked), ...ofFacts];
  machine.shells.openEarly(become);
  const [results, early] = await Promise.all([
    machine.run(actingAsLogin, frames),
    prefetchWithFirstContact(machine, { host, facts: wantsFacts && !byLogin ? request : undefined }),
  ]);
  const resultOf = (frame: Frame): FrameResult | undefined => results[frames.indexOf(frame)];
  const factsResults = byLogin ? ofFacts.flatMap((frame) => resultOf(frame) ?? []) : early;
  const facts = readBaseFacts(requireResult(resultOf(asked.base)).stdout);
  const identity = namedLines(requireResult(resultOf(asked.world)));
  const id = facts.machineId ?? (identity.has("kernel") ? `kernel ${identity.one("kernel")}` : undefined);
  const markers = parseMarkerList(requireResult(resultOf(asked.markerList)).stdout).map((marker) => ({
    ...marker,
    machine,
  }));
  run.notesOn.set(machine, markers);
  // If gathering as the play's `become` user failed, it is retried when a task needs the facts, and that task reports
  // the error.
  if (factsResults.length > 0)
    storeGatheredFacts(
      run,
      host,
      request,
      parseFactGatheringResults(factsResults, run.request.templates?.release),
    );
  return {
    base: facts,
    machineId: id === undefined ? `${host.name} alone` : `${id} ${identity.one("name")}`,
    ...readMounts(identity),
  };
}

interface Early {
  readonly host: HostState;
  readonly facts: PlayFacts | undefined;
}

/**
 * Prefetches the queries of the play's first tasks. Also gathers facts, if the play gathers them as a user other than
 * the login user.
 */
async function prefetchWithFirstContact(
  machine: Machine,
  { host, facts }: Early,
): Promise<readonly FrameResult[]> {
  const getPrefetchQueries = machine.isContacted ? undefined : host.firstContact.askAhead;
  host.firstContact.askAhead = undefined;
  try {
    await machine.session();
    const asked = (await getPrefetchQueries?.(machine)) ?? [];
    return await machine.askEarly(
      asked,
      facts && { actingUser: facts.actingUser, frames: factGatheringScripts(facts) },
    );
  } catch (error) {
    // The initial message is sent in parallel and reports any connection error (rule: silent ahead).
    if (!(error instanceof ProvisionError)) throw error;
    return [];
  }
}

function requireResult(result: FrameResult | undefined): FrameResult {
  if (result !== undefined && !result.timedOut) return result;
  throw new ProvisionError({
    // A host that does not respond in time counts as unreachable.
    code: "connection-timeout",
    action: "identify the host",
    state: "the host did not respond in time",
  });
}

export interface ContactOptions {
  readonly wantsFacts: boolean;
  /** The first statements of the play. */
  readonly upcoming: RemainingStatements | undefined;
  readonly hasModules: Promise<void>;
}

/**
 * Connects to all hosts of a batch in parallel. If the play gathers facts, unreachable hosts drop out before the first
 * task. Otherwise the first task that needs the host reports the error, because an earlier task may create the machine.
 */
export function contactAll(play: PlayState, start: ContactOptions): ReadonlyMap<HostState, Promise<void>> {
  const { run, batch } = play;
  if (!start.wantsFacts && (startsElsewhere(play) || onlyReadsVariables(play))) return new Map();
  const gate = pLimit(Math.max(1, run.request.forks));
  const reach = async (host: HostState): Promise<void> => {
    try {
      await contact(play, host, start);
    } catch (error) {
      if (isUnknownDuringPrefetch(error)) return;
      if (!(error instanceof ProvisionError)) throw error;
      const isCached = host.gathersOnDemand && isCacheEnough(play, host);
      if (isCached) run.warnOnce(`${host.name} cannot be reached: using its cached facts`, undefined);
      if (onlyReadsVariables(play) || isCached) host.gathersOnDemand = false;
      if (host.gathersOnDemand) dropHost(play, host, outcomeOfError(error));
    }
  };
  return new Map(batch.map((host) => [host, gate(reach, host)]));
}

/** With `gathering = smart`, an unreachable host stays in the play until a task needs more than its cached facts. */
const isCacheEnough = (play: PlayState, host: HostState): boolean =>
  play.run.request.isOwnPlay?.(play) !== true && onlyRefreshesCachedFacts(play, host);

/**
 * Waits for the initial connections, and returns the hosts that are still connecting. Outside the linear strategy, a
 * slow or unresponsive host must not delay the others. Plays with bundled roles always wait for all hosts, because an
 * unreachable host may halt the play.
 */
export async function waitForContacts(
  play: PlayState,
  contacts: ReadonlyMap<HostState, Promise<void>>,
): Promise<ReadonlySet<HostState>> {
  const open = new Set(contacts.keys());
  const ends = new Map(
    [...contacts].map(([host, contacted]) => {
      const end = (): void => {
        open.delete(host);
        host.firstContact.late = undefined;
      };
      return [host, contacted.then(end, end)];
    }),
  );
  const all = Promise.all(ends.values());
  const waitsForAll = play.strategy === "linear" || play.run.request.isOwnPlay?.(play) === true;
  await (waitsForAll ? all : waitAtMost(limits.commonStartMs, all));
  for (const host of open) host.firstContact.late = ends.get(host);
  return new Set(open);
}

async function contact(play: PlayState, host: HostState, start: ContactOptions): Promise<void> {
  const { upcoming, hasModules, wantsFacts } = start;
  const point = { play, host, around: play.around, task: undefined };
  const asker = host.gathersOnDemand ? "play" : "ahead";
  // When connecting early, render the settings without running lookups. Another host may have supplied this host's name
  // or variables, and a task may still exclude it from the play (rule: nothing acts ahead).
  const variables = () => (asker === "ahead" ? variablesForPrefetch(point, new Set()) : variablesOf(point));
  host.firstContact.become = initialBecome(point, variables());
  const readPlan = () => withKnownFacts(() => connectionOf(point, variables()));
  const plan = asker === "ahead" ? readPlan() : reportingConnectError(play, host, readPlan);
  host.firstContact.askAhead = async (machine) => {
    await hasModules;
    return prefetchQueriesAtPlayStart(play, host, machine, upcoming);
  };
  const connect = () =>
    play.run.machines.connected(host.name, plan, isCacheEnough(play, host) ? "ahead" : asker);
  recordReachedMachine(play, host, await (wantsFacts ? connectWithFacts(host, connect) : connect()));
  if (!wantsFacts || host.factKinds !== undefined) return;
  // Facts must describe the host before the play changes it, so gather them now if no initial message returned them.
  await gatherOnDemand(play, host).catch((error: unknown) => {
    // The task that needs the facts reports the error.
    if (!(error instanceof ProvisionError)) throw error;
  });
}

/**
 * Runs `work` and emits a failed `connect` event if it throws. `Machines` reports only the connections that it opens,
 * and one with invalid settings is never opened.
 */
function reportingConnectError<T>({ run }: PlayState, host: HostState, work: () => T): T {
  try {
    return work();
  } catch (error) {
    run.emit({
      type: "connect",
      host: host.name,
      state: "failed",
      elapsedMs: 0,
      ...connectErrorFields(error),
    });
    throw error;
  }
}

/** Returns the play's `become` if it targets root. Root's shell is then opened in parallel with the initial message. */
function initialBecome(point: HostAtStatement, variables: TaskVariables): Become | undefined {
  try {
    const become = becomeOf(point, variables);
    // Send a password early only if fact gathering is the first task. Otherwise an earlier task may stop the host
    // (rule: secrets wait).
    if (become?.password !== undefined && !point.host.gathersOnDemand) return undefined;
    return become?.user === "root" ? become : undefined;
  } catch (error) {
    // Opening the shell early is only an optimization. A task that uses `become` reports the error.
    if (error instanceof ProvisionError || error instanceof MissingFacts || isUnknownDuringPrefetch(error))
      return undefined;
    throw error;
  }
}

/**
 * Returns true if the play's first task waits for its hosts or acts on another machine. The hosts may not be up yet, so
 * connecting now would only waste time.
 */
function startsElsewhere({ play }: PlayState): boolean {
  if (play.gatherFacts === undefined) return false;
  const statements = [...play.preTasks, ...play.roles.flatMap(({ role }) => role.tasks), ...play.tasks];
  const first = statements.find((each) => each.kind !== "task" || !needsNoHost.has(each.module));
  if (first === undefined || first.kind === "include-tasks" || first.kind === "include-role") return false;
  return (
    (first.kind === "task" && first.module === "wait_for_connection") ||
    first.delegateTo !== undefined ||
    first.connection !== undefined
  );
}

const needsNoHost: ReadonlySet<string> = new Set(["add_host", "assert", "debug", "include_vars", "set_fact"]);

/**
 * Detects ad hoc tasks that need no host. They run without facts, so that `provision task -m debug` can show the
 * inventory variables of an unreachable host.
 */
const onlyReadsVariables = ({ play }: PlayState): boolean =>
  play.isAdHoc === true && play.tasks.every((each) => each.kind === "task" && needsNoHost.has(each.module));

/**
 * Removes the host from the play. It counts as failed if its connection settings are invalid, and as unreachable
 * otherwise.
 */
function dropHost(play: PlayState, host: HostState, { unreachable, result }: TaskOutcome): void {
  const { run, around } = play;
  // Leave its facts undefined, so that hosts which read them through `hostvars` do not fail too.
  host.gathersOnDemand = false;
  if (withKnownFacts(() => evaluateBooleanKeyword(play.play.ignoreUnreachable, { play, host, around }))) {
    // With `ignore_unreachable`, the host stays in the play, and each task tries to connect again.
    host.count("ignored");
    return;
  }
  const why = unreachable ? "unreachable" : "failed";
  host.count(why);
  host.stop = unreachable ? { why: "unreachable" } : { why: "failed", task: undefined, result };
  run.noteFailed(host, why);
}
