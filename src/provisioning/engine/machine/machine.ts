/**
 * Represents one connection to a machine. All queries and steps for a host are sent from here. Cached state is shared
 * between all inventory hosts that are the same machine.
 */

import { ProvisionError } from "../../../base/errors/errors.ts";
import type { HostFacts } from "../../host-scripts/host-facts.ts";
import type { Query, QueryResult, QueryResults } from "../../host-scripts/query.ts";
import { namedLines } from "../../module-kit/query-output.ts";
import type { Frame, FrameResult, Session, Shell } from "../../transport/session.ts";
import { limits } from "../api/run-limits.ts";
import { needsUsersLoggedOut } from "./account-changes.ts";
import { type ActingUser, actingAsLogin } from "./acting-user.ts";
import { HostHttpClient } from "./http-from-host.ts";
import {
  type EngineScripts,
  type MachineOptions,
  type Message,
  messagesByActingUser,
  type QueryBatch,
  type QueryBatchResult,
  type QueryWithUser,
  type Reply,
  scriptQueriesOf,
  type Timing,
} from "./message-types.ts";
import { mayHaveMounted, networkMountsScript, readMounts } from "./network-mounts.ts";
import { runNetworkQuery } from "./network-queries.ts";
import { PrefetchLimits } from "./prefetch-limits.ts";
import { type MachineState, QueryCache, queryCacheKey } from "./query-cache.ts";
import { compileQueryScript, isScriptQuery, parseQueryScriptOutput } from "./query-frames.ts";
import { queryKey } from "./query-key.ts";
import { ReconnectingSession } from "./reconnecting-session.ts";
import { RoundTripTime } from "./round-trip-time.ts";
import { runSteps } from "./run-steps.ts";
import { ShellExpansion } from "./shell-expansion.ts";
import { isLostConnection } from "./steps-after-lost-reply.ts";
import { DeadlinePassed, msUntil } from "./task-deadline.ts";
import { baseFactsFor, knownHome, withoutRedundantBecome } from "./user-identity.ts";
import { UserShells } from "./user-shells.ts";

const noQueries = { asked: [], answers: [], atMs: 0, isWhole: true };
/** Returns a throwaway timing record, for messages that belong to no task. */
const unattributedTiming = (): Timing => ({ networkMs: 0, hostMs: 0 });

export interface MachineContact {
  readonly base: HostFacts["base"];
  readonly state: MachineState;
}

/** Thrown when the login user or machine identity is needed before the initial message has returned them. */
export class NotContactedError extends Error {
  constructor() {
    super("the host was used before its first connection");
  }
}

export class Machine {
  readonly answers = new QueryCache({
    volatileMs: limits.volatileAnswerAgeMs,
    steadyMs: limits.steadyAnswerAgeMs,
  });
  /** Python interpreters by acting user; see task/controller/action-python.ts. */
  readonly pythons = new Map<string, string>();
  readonly #options: MachineOptions;
  #contact: MachineContact | undefined;
  readonly #connection: ReconnectingSession;
  #roundTrips = 0;
  readonly #requests = new HostHttpClient((script, actingUser) => this.#runQueryScript(script, actingUser));
  readonly #roundTripTime = new RoundTripTime();
  /** Number of messages with steps in flight. Results that arrive meanwhile may be stale. */
  #stepMessagesInFlight = 0;
  #isInterrupted = false;
  readonly ahead = new PrefetchLimits(this.answers);
  readonly shells = new UserShells(this);
  readonly paths = new ShellExpansion({
    homeOf: (actingUser) => knownHome(this.#actual(actingUser), this.base),
    run: (actingUser, frames) => this.run(actingUser, frames),
  });

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#connection = new ReconnectingSession(options.open);
  }

  noteContact(contact: MachineContact): void {
    this.#contact = contact;
    this.answers.share(contact.state);
    this.shells.share(contact.state);
  }

  get isContacted(): boolean {
    return this.#contact !== undefined;
  }

  get base(): HostFacts["base"] {
    if (this.#contact === undefined) throw new NotContactedError();
    return this.#contact.base;
  }

  /** The base facts with the name, uid and home of the acting user. */
  baseOf(actingUser: ActingUser): HostFacts["base"] {
    return baseFactsFor(this.#actual(actingUser), this.base, this.paths);
  }

  get roundTrips(): number {
    return this.#roundTrips;
  }

  session(): Promise<Session> {
    return this.#connection.get();
  }

  interrupt(): void {
    this.#isInterrupted = true;
    this.#connection.interrupt();
  }

  close(): Promise<void> {
    return this.#connection.close();
  }

  /** True while `async` jobs run on the machine, whichever inventory host started them. */
  get hasJobs(): boolean {
    return this.answers.machine.jobs > 0;
  }
  jobStarts(): void {
    this.answers.machine.jobs++;
  }
  /** Records the end of a job. Results received while it ran may be stale. */
  jobEnds(): void {
    const { machine } = this.answers;
    machine.jobs = Math.max(0, machine.jobs - 1);
    this.wasChanged();
  }
  /** Invalidates cached results after a change that was not a step sent from here. */
  wasChanged(): void {
    this.answers.bump(this.#options.now());
  }

  /** Closes the session and invalidates everything cached. The next message reconnects (rule: lost message). */
  async dropSession(): Promise<void> {
    this.answers.bump(this.#options.now());
    this.clearShellCache();
    this.pythons.clear();
    // The connection is lost or unwanted, so an error while closing it does not matter.
    await this.close().catch(() => undefined);
  }

  clearShellCache(): void {
    this.#requests.shellsEnd();
    this.paths.outdate();
  }

  known({ actingUser, query }: QueryWithUser): QueryResult | undefined {
    // A job may be changing the machine right now (rule: not beside a job).
    if (this.hasJobs || this.ahead.isQueriedAtItsTurn(query)) return undefined;
    // Look under both cache keys. The initial message may query with `become: root` before it is known that the login
    // user is root already, and those results are cached under the `become` key.
    const keys = new Set([this.#actual(actingUser).key, actingUser.key]);
    const now = this.#options.now();
    for (const key of keys) {
      const answer = this.answers.find(queryCacheKey(query, key), query, now);
      if (answer !== undefined) return answer;
    }
    return undefined;
  }

  #actual(actingUser: ActingUser): ActingUser {
    return withoutRedundantBecome(actingUser, this.#contact?.base.user);
  }

  /** Sends a message, normally in one round trip. Queries run after the steps, and not at all if a step fails. */
  async send(message: Message): Promise<Reply> {
    const actingUser = this.#actual(message.actingUser);
    const ahead = message.ahead.map((asked) => ({ ...asked, actingUser: this.#actual(asked.actingUser) }));
    const actual = { ...message, actingUser, ahead };
    if (message.steps.length === 0) return this.#onSession(() => this.#sendQueries(actual));
    // A connection that dropped while idle lost no step, so the steps can be sent on a new one.
    await this.#onSession(async () => (await this.shells.of(actingUser)).ensureOpen?.()).catch((error) => {
      if (!isLostConnection(error)) throw error;
    });
    return this.#onSession(() => this.#sendSteps(actual));
  }

  /**
   * Runs `work` and drops the session if the connection is lost. Several messages can fail with the same session. Only
   * the first failure drops it, because a new session may already be open by the second.
   */
  async #onSession<T>(work: () => Promise<T>): Promise<T> {
    const used = this.session();
    try {
      return await work();
    } catch (error) {
      if (isLostConnection(error) && this.#connection.isStill(used)) await this.dropSession();
      throw error;
    }
  }

  async #sendQueries(message: Message): Promise<Reply> {
    const epoch = this.answers.epoch;
    const resultEpoch = this.#stepMessagesInFlight > 0 ? -1 : epoch;
    const timing: Timing = { networkMs: 0, hostMs: 0 };
    const [own] = await Promise.all([
      this.#runQueries(message, resultEpoch, timing),
      ...this.#messagesForOtherUsers(message).map((other) => this.#prefetchAsOtherUser(other, resultEpoch)),
    ]);
    return { steps: [], own, timing, doneItems: [] };
  }

  /**
   * Sends a message with steps. Cached query results are invalidated both when the steps are sent and when they finish.
   * Results from the same message stay valid, unless other steps ran meanwhile or the shell is replaced.
   */
  async #sendSteps(message: Message): Promise<Reply> {
    this.#options.onStep();
    const alone = this.#stepMessagesInFlight++ === 0;
    const epoch = this.answers.bump(this.#options.now());
    const startedAt = this.#options.now();
    const timing: Timing = { networkMs: 0, hostMs: 0 };
    try {
      const all = [...message.steps, ...(message.bulk?.items ?? []).flatMap(({ steps }) => steps)];
      await this.shells.makeWayFor(all, message.actingUser);
      const session = await this.session();
      const shell = await this.shells.of(message.actingUser);
      const queries = scriptQueriesOf(message);
      const ran = await runSteps({ connection: this, session, shell, message, queries, timing });
      this.#roundTrips += ran.exchanges;
      const isUndisturbed = alone && this.#stepMessagesInFlight === 1 && this.answers.epoch === epoch;
      const after = this.answers.bump(this.#options.now());
      const acted = [...message.steps, ...ran.doneItems.flatMap(({ steps }) => steps)];
      const known = { isOutdated: ran.isOutdated, loginUser: this.#contact?.base.user };
      const isRenewed = await this.shells.renewAfter(acted, message.actingUser, known);
      if (isRenewed || needsUsersLoggedOut(acted)) this.clearShellCache();
      if (mayHaveMounted(acted)) await this.#refreshNetworkMounts();
      const own = await this.#collectResults(
        message,
        {
          asked: queries,
          answers: ran.answers,
          epoch: isUndisturbed && !isRenewed ? after : -1,
          atMs: this.#options.now(),
          isWhole: ran.isWhole,
        },
        timing,
      );
      return { steps: ran.results, own, timing, doneItems: ran.doneItems };
    } catch (error) {
      this.answers.bump(this.#options.now());
      throw error;
    } finally {
      this.#stepMessagesInFlight--;
      if (this.#options.now() - startedAt > limits.slowStepMs) this.#options.onSlowStep();
    }
  }

  async #refreshNetworkMounts(): Promise<void> {
    const output = namedLines({ stdout: await this.#runQueryScript(networkMountsScript) });
    Object.assign(this.answers.machine, readMounts(output));
  }

  async #runQueryScript(script: string, actingUser = actingAsLogin): Promise<Uint8Array> {
    const [found] = await this.run(actingUser, [{ kind: "ask", script, timeoutMs: limits.queryTimeoutMs }]);
    return found?.stdout ?? new Uint8Array();
  }

  async #runQueries(message: Message, epoch: number, timing: Timing): Promise<QueryResults> {
    const queries = scriptQueriesOf(message);
    if (queries.length === 0) return this.#collectResults(message, { ...noQueries, epoch }, timing);
    const isAhead = queries.length > message.own.filter(isScriptQuery).length;
    const { batchResult } = await this.#exchangeQueries(message, { queries, epoch, isAhead, timing });
    this.#roundTrips++;
    return this.#collectResults(message, batchResult, timing);
  }

  /**
   * Sends the engine's own scripts, followed by the queries as one script. `own` holds the results of the engine's
   * scripts.
   */
  async #exchangeQueries(
    { before = [], actingUser, deadline }: Message,
    { queries, epoch, isAhead, timing }: QueryBatch,
  ): Promise<{ readonly own: readonly FrameResult[]; readonly batchResult: QueryBatchResult }> {
    const shell = await this.shells.of(actingUser);
    // If a later task's query hangs, this task must have time left to repeat its own queries.
    const timeoutMs = isAhead
      ? Math.min(limits.prefetchQueryTimeoutMs, msUntil(deadline) / 2)
      : Math.min(limits.taskQueryTimeoutMs, msUntil(deadline));
    const asking =
      queries.length === 0 ? [] : [compileQueryScript(queries, { env: actingUser.env, timeoutMs, isAhead })];
    const atMs = this.#options.now();
    const results = await this.exchange(shell, [...before, ...asking], timing);
    if (!isAhead && timeoutMs < limits.taskQueryTimeoutMs && results[before.length]?.timedOut === true)
      throw new DeadlinePassed();
    const answers = parseQueryScriptOutput(queries, results[before.length], isAhead);
    return {
      own: results.slice(0, before.length),
      batchResult: { asked: queries, answers, epoch, atMs, isWhole: true },
    };
  }

  /** Runs the engine's own scripts, which must not change anything that a query inspects. */
  async run(actingUser: ActingUser, frames: readonly Frame[]): Promise<readonly FrameResult[]> {
    // The scripts are safe to repeat after a lost connection.
    return this.runOnce(actingUser, frames).catch((error: unknown) => {
      if (!isLostConnection(error)) throw error;
      return this.runOnce(actingUser, frames);
    });
  }

  runOnce(
    actingUser: ActingUser,
    frames: readonly Frame[],
    timing = unattributedTiming(),
  ): ReturnType<Shell["exchange"]> {
    return this.#onSession(async () => {
      const shell = await this.shells.of(this.#actual(actingUser));
      this.#roundTrips++;
      return this.exchange(shell, frames, timing);
    });
  }

  async exchange(shell: Shell, frames: readonly Frame[], timing: Timing): Promise<readonly FrameResult[]> {
    const startedAt = performance.now();
    const results = await shell.exchange(frames);
    this.#roundTripTime.note(results, performance.now() - startedAt, timing);
    return results;
  }

  /**
   * Caches the results and returns those of the task's own queries. If the combined script returned none, repeats the
   * task's queries alone (rule: silent ahead). Network queries go through the session.
   */
  async #collectResults(
    message: Message,
    { asked, answers, epoch, atMs, isWhole }: QueryBatchResult,
    timing: Timing,
  ): Promise<QueryResults> {
    if (!isWhole) return [];
    if (answers === undefined) {
      // The interrupt cancelled the query. Repeating it would use up the grace period that cleanup needs.
      if (this.#isInterrupted && message.own.some(isScriptQuery)) throw new DeadlinePassed();
      for (const { query } of message.ahead) this.ahead.giveUp(query);
      return this.#runQueries({ ...message, before: [], steps: [], ahead: [] }, epoch, timing);
    }
    const byQuestion = new Map(asked.map((query, index) => [queryKey(query), answers[index]]));
    for (const [index, query] of asked.entries()) {
      const answer = answers[index];
      if (answer === undefined || this.ahead.isQueriedAtItsTurn(query)) continue;
      this.answers.keep(queryCacheKey(query, message.actingUser.key), { answer, epoch, atMs });
    }
    return Promise.all(
      message.own.map((query) => byQuestion.get(queryKey(query)) ?? this.#runNetworkQuery(query, message)),
    );
  }

  async #runNetworkQuery(query: Query, message: Message): Promise<QueryResult> {
    const session = await this.session();
    this.#roundTrips++;
    return runNetworkQuery(query, message, { session, requests: this.#requests });
  }

  /**
   * Prefetches queries alongside the initial message, through shells that are opened for later use. Skips users that
   * need a password, so that a wrong one is reported by the task that needs it. Returns the results of `first`, or none
   * on failure.
   */
  async askEarly(asked: readonly QueryWithUser[], first?: EngineScripts): Promise<readonly FrameResult[]> {
    const needsNoPassword = ({ actingUser }: { readonly actingUser: ActingUser }) =>
      actingUser.become?.password === undefined;
    const messages = messagesByActingUser(
      asked.filter(needsNoPassword),
      first !== undefined && needsNoPassword(first) ? first : undefined,
    );
    const results = await Promise.all(
      messages.map((each) => this.#prefetchAsOtherUser(each, this.answers.epoch)),
    );
    return results.flat();
  }

  /**
   * Returns one prefetch message for each other acting user, to be sent in parallel with this one. Not used for
   * messages with steps, which may change the results.
   */
  #messagesForOtherUsers({ actingUser, ahead }: Message): Message[] {
    return messagesByActingUser(ahead.filter((asked) => asked.actingUser.key !== actingUser.key));
  }

  async #prefetchAsOtherUser(message: Message, epoch: number): Promise<readonly FrameResult[]> {
    try {
      const queries = scriptQueriesOf(message);
      const timing = unattributedTiming();
      const asking = { queries, epoch, isAhead: true, timing };
      const { own, batchResult } = await this.#exchangeQueries(message, asking);
      if (batchResult.answers !== undefined)
        await this.#collectResults({ ...message, own: [] }, batchResult, timing);
      return own;
    } catch (error) {
      // The query is repeated when its task runs, and any error is reported then (rule: silent ahead).
      if (!(error instanceof ProvisionError)) throw error;
      return [];
    }
  }
}
