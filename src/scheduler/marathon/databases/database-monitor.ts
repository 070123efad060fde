/** Polls the database hosts during one leader's term, and sends commands to the primary. */
import { isDeepStrictEqual } from "node:util";
import { startTimer, type Timer } from "../../../base/time/timers.ts";
import {
  type DatabaseCommand,
  type DatabaseSettings,
  type Databases,
  databaseCommands,
  hostStatusSchema,
} from "../../databases.ts";
import { ApiError, apiError } from "../model/api-error.ts";
import { callHost, commandTimeoutMs, readDatabaseSettings } from "./database-client.ts";

export interface MonitorOptions {
  readonly settingsFile: string | undefined;
  readonly log: (line: string) => void;
  readonly onSettingsChange: () => void;
  readonly onPoll: () => void;
}

const pollIntervalMs = 5_000;
/** How often a cluster without database hosts looks for the settings file. */
const idleIntervalMs = 60_000;
/** A busy primary is slow to respond, and must not be reported as missing. */
const statusTimeoutMs = 15_000;
/** Once the primary has responded, a poll waits no longer than this for the other hosts. */
const replicaTimeoutMs = 2_000;

export class DatabaseMonitor {
  /** The last valid settings. A damaged file must not take the databases out of HAProxy. */
  settings: DatabaseSettings | undefined;
  /** The result of the last poll. Undefined before the first. */
  latest: Databases | undefined;
  readonly #options: MonitorOptions;
  #running: Promise<Databases> | undefined;
  #timer: Timer | undefined;
  #fileError: ApiError | undefined;
  #isStopped = false;

  constructor(options: MonitorOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#options.settingsFile !== undefined) void this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  /** Polls now, or joins a running poll. Throws ApiError if no valid settings file has been read. */
  async refresh(): Promise<Databases> {
    const view = await (this.#running ?? this.#poll());
    if (this.#fileError !== undefined && this.settings === undefined) throw this.#fileError;
    return view;
  }

  /** Sends a command to `host`, which a poll has found to be the primary. Throws ApiError. */
  async send(
    host: string | undefined,
    command: DatabaseCommand,
    json: object,
    timeoutMs: number,
  ): Promise<object> {
    const { settings } = this;
    if (settings === undefined)
      throw apiError(409, "The cluster has no database hosts: add two or three hosts to [cluster_databases]");
    if (host === undefined || this.#isStopped)
      throw apiError(503, "No database host is the primary right now: try again, or run provision doctor");
    return await callHost<object>(settings, {
      host,
      command,
      json,
      reply: databaseCommands[command].reply,
      timeoutMs,
    });
  }

  /** Runs a user's command on the current primary. `check` runs right before it is sent. Throws ApiError. */
  async run(command: DatabaseCommand, json: object, check: () => void): Promise<object> {
    const { primary } = await this.refresh();
    check();
    try {
      return await this.send(primary?.host, command, json, commandTimeoutMs);
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 502) throw error;
      throw apiError(
        502,
        `${error.message}. The command may have taken effect: check with provision db list`,
      );
    } finally {
      // A poll that began before the command ended may lack its effect.
      void this.#poll();
    }
  }

  /** Never rejects. */
  #poll(): Promise<Databases> {
    this.#timer?.stop();
    this.#loadSettings();
    const running: Promise<Databases> = pollHosts(this.settings).then((view) => {
      if (this.#running !== running || this.#isStopped) return view;
      this.#running = undefined;
      this.latest = view;
      const delayMs = this.settings === undefined ? idleIntervalMs : pollIntervalMs;
      this.#timer = startTimer(delayMs, () => void this.#poll());
      this.#options.onPoll();
      return view;
    });
    this.#running = running;
    return running;
  }

  #loadSettings(): void {
    const before = this.settings;
    try {
      this.settings = readDatabaseSettings(this.#options.settingsFile);
      this.#fileError = undefined;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (this.#fileError === undefined) this.#options.log(error.message);
      this.#fileError = error;
    }
    if (!isDeepStrictEqual(before, this.settings)) this.#options.onSettingsChange();
  }
}

async function pollHosts(settings: DatabaseSettings | undefined): Promise<Databases> {
  if (settings === undefined) return { hosts: [] };
  const call = { command: "status", json: {}, reply: hostStatusSchema, timeoutMs: statusTimeoutMs };
  const [hasPrimary, isLate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const timer = startTimer(replicaTimeoutMs, isLate.resolve);
  const polled = await Promise.all(
    Object.keys(settings.hosts).map((name) => {
      const givenUp = Promise.all([hasPrimary.promise, isLate.promise]).then(() => {
        throw new Error(`${name} does not respond`);
      });
      return Promise.race([callHost(settings, { ...call, host: name }), givenUp]).then(
        ({ primary, ...status }) => {
          if (primary !== undefined) hasPrimary.resolve();
          return { host: { name, status }, primary: primary && { ...primary, host: name } };
        },
        (error: Error) => ({ host: { name, failure: error.message }, primary: undefined }),
      );
    }),
  );
  timer.stop();
  // A deposed primary may not know it yet. Its successor has the newer change.
  const [primary] = polled
    .flatMap((one) => one.primary ?? [])
    .sort((a, b) => (b.change?.at ?? 0) - (a.change?.at ?? 0));
  return { hosts: polled.map(({ host }) => host), primary };
}
