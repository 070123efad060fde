import { hostname } from "node:os";
import { pause } from "../../base/time/timers.ts";
import { Bridge, type BridgeOptions, type SyncOutcome } from "./bridge.ts";
import type { MarathonSource } from "./marathon-source.ts";
import { MetricsFile } from "./metrics-file.ts";
import { writeMonitoringFile } from "./monitoring-file.ts";

export interface BridgeDaemonOptions extends BridgeOptions {
  readonly pollIntervalMs?: number;
  /** The path of the Prometheus metrics file. */
  readonly numbers?: string | undefined;
  /** Marathon events less than this far apart are handled in one sync. */
  readonly quietMs?: number;
}

const defaultPollIntervalMs = 30_000;
const defaultQuietMs = 50;
/** The longest that a continuous stream of events can delay a sync. */
const maxQuietMs = 1_000;
/** The pause after each further reload of a series, so that changes to many apps are batched. */
const reloadGapMs = 1_000;
/** A reload this long after the last one begins a new series. It gets no pause, because a new app's instances follow. */
const seriesGapMs = 5_000;

/**
 * Returns how long to pause after a sync round. If instances change constantly, every sync runs HAProxy's configuration
 * check. Pausing for as long as the sync took limits that work to half a CPU core.
 */
export function pauseAfterSyncMs({ outcome }: SyncOutcome, tookMs: number, sinceReloadMs = 0): number {
  if (outcome === "replaced") return sinceReloadMs < seriesGapMs ? reloadGapMs : 0;
  return outcome === "adjusted" ? Math.min(reloadGapMs, tookMs) : 0;
}

/**
 * Returns the delay until the next sync round. The delay is short after a failure, because Marathon does not repeat the
 * event that triggered the failed sync, even if its leader was merely not ready.
 */
export const nextSyncDelayMs = (failures: number, pollMs: number): number =>
  failures === 0 ? pollMs : Math.min(pollMs, 500 * 2 ** failures);

/** The pause between DNS and firewall updates. It limits the extra requests to Marathon during a large deployment. */
const networkGapMs = 500;
const reportIntervalMs = 1_000;
/** A report also follows each sync after this delay, which lets HAProxy check the new servers (`max-spread-checks`). */
const reportAfterSyncMs = 250;
const reconnectMs = 2_000;
/** The interval for checking for hosts without a certificate, and the pause between two certificate orders. */
const obtainIntervalMs = 10_000;
const obtainGapMs = 500;
const detectIntervalMs = 250;
const tunnelIntervalMs = 1_000;
const watchIntervalMs = 4_000;
const maxWatchIntervalMs = 60_000;

export interface RunningBridge {
  /** Closes the event stream and waits for the sync in progress. */
  stop(): Promise<void>;
  /** The number of completed syncs. */
  readonly rounds: () => number;
}

/** Follows Marathon's events, and also polls in case events were missed or no stream is available. */
export function runBridge(options: BridgeDaemonOptions): RunningBridge {
  const bridge = new Bridge({ proxy: hostname(), ...options });
  const metrics = options.numbers === undefined ? undefined : new MetricsFile(options.numbers, options.log);
  const stop = new AbortController();
  const trigger = new DebouncedTrigger(options.quietMs ?? defaultQuietMs);
  let rounds = 0;
  let isInRound = false;
  const networkTrigger = new DebouncedTrigger(options.quietMs ?? defaultQuietMs);
  const ring = (): void => {
    trigger.ring();
    if (isInRound) networkTrigger.ring();
  };
  const networking = updateNetwork(bridge, networkTrigger, stop.signal);
  const following = followEvents(bridge.source, { ring }, stop.signal, options.log);
  const obtaining = options.acme === undefined ? undefined : obtainCertificates(bridge, trigger, stop.signal);
  const watching = watchHaproxy(bridge, trigger, stop.signal);
  const detecting = detectHttp(bridge, trigger, stop.signal);
  const reportTrigger = new DebouncedTrigger(reportAfterSyncMs);
  const reporting = reportTraffic(bridge, reportTrigger, stop.signal);
  const monitoring = writeMonitoringFile(options, stop.signal, bridge.tunnels, bridge.previewHosts);
  const probing = probeTunnels(bridge, stop.signal);
  const syncing = (async () => {
    let failures = 0;
    let reloadedAt = Number.NEGATIVE_INFINITY;
    while (!stop.signal.aborted) {
      // A missing prerequisite throws here. The error is deliberately not caught, so that the process exits.
      bridge.requireMeans();
      isInRound = true;
      const beganAt = performance.now();
      const outcome = await bridge.sync();
      const tookMs = performance.now() - beganAt;
      const isRefused = outcome.outcome === "refused";
      // Send the traffic report first. Once `sendReceipt` confirms the update, Marathon acts on the latest report that
      // it has.
      if (outcome.outcome !== "away") await bridge.reportTraffic();
      if (outcome.outcome !== "away" && !(await bridge.source.sendReceipt(isRefused))) trigger.ring();
      reportTrigger.ring();
      rounds += 1;
      await metrics?.note(outcome, bridge.problems);
      await pause(pauseAfterSyncMs(outcome, tookMs, beganAt - reloadedAt), stop.signal);
      if (outcome.outcome === "replaced") reloadedAt = beganAt + tookMs;
      isInRound = false;
      failures = outcome.outcome === "away" ? failures + 1 : 0;
      await trigger.wait(
        nextSyncDelayMs(failures, options.pollIntervalMs ?? defaultPollIntervalMs),
        stop.signal,
      );
    }
  })();
  return {
    rounds: () => rounds,
    stop: async () => {
      stop.abort();
      await Promise.all([
        following,
        networking,
        obtaining,
        watching,
        detecting,
        reporting,
        monitoring,
        probing,
        syncing,
      ]);
    },
  };
}

/**
 * Updates DNS names and task ports for events that arrive during a sync, because those updates must not wait for
 * HAProxy to reload.
 */
async function updateNetwork(bridge: Bridge, trigger: DebouncedTrigger, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    if (!(await trigger.wait(defaultPollIntervalMs, signal)) || signal.aborted) continue;
    await bridge.syncNetwork();
    await pause(networkGapMs, signal);
  }
}

async function reportTraffic(bridge: Bridge, trigger: DebouncedTrigger, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await bridge.reportTraffic();
    await trigger.wait(reportIntervalMs, signal);
  }
}

async function detectHttp(bridge: Bridge, trigger: DebouncedTrigger, signal: AbortSignal): Promise<void> {
  for (; !signal.aborted; await pause(detectIntervalMs, signal))
    if (await bridge.detectHttp()) trigger.ring();
}

async function probeTunnels(bridge: Bridge, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await Promise.all([bridge.probeTunnels(), pause(tunnelIntervalMs, signal)]);
}

/** Orders certificates in a loop of its own, in parallel with the syncs, because a CA may take a minute to respond. */
async function obtainCertificates(
  bridge: Bridge,
  trigger: DebouncedTrigger,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const outcome = await bridge.obtainCertificate();
    if (outcome === "obtained") trigger.ring();
    await pause(outcome === "idle" ? obtainIntervalMs : obtainGapMs, signal);
  }
}

/**
 * Triggers a sync if HAProxy has died, without waiting for an app change. Backs off if it stays down, as when an
 * operator has stopped it.
 */
async function watchHaproxy(bridge: Bridge, trigger: DebouncedTrigger, signal: AbortSignal): Promise<void> {
  let waitMs = watchIntervalMs;
  while (!signal.aborted) {
    await pause(waitMs, signal);
    const isAlive = await bridge.isHaproxyAlive();
    if (!isAlive || (await bridge.isNetworkStale())) trigger.ring();
    waitMs = isAlive ? watchIntervalMs : Math.min(waitMs * 2, maxWatchIntervalMs);
  }
}

/**
 * Follows Marathon's event stream. Each reconnect triggers a sync, because events may have been missed. Never rejects.
 */
async function followEvents(
  source: MarathonSource,
  trigger: Pick<DebouncedTrigger, "ring">,
  signal: AbortSignal,
  log: (line: string) => void,
): Promise<void> {
  let isLogged = false;
  while (!signal.aborted) {
    try {
      const stream = await source.events(() => trigger.ring(), signal);
      isLogged = false;
      trigger.ring();
      await stream.done;
    } catch (error) {
      // Log once per outage. Each sync already reports an unreachable Marathon, so this line is only about the event
      // stream.
      if (!isLogged && !signal.aborted)
        log(`cannot follow Marathon's event stream, falling back to polling: ${String(error)}`);
      isLogged = true;
    }
    await pause(reconnectMs, signal);
  }
}

/**
 * A debounced trigger. `wait` returns once triggers have paused, after `maxQuietMs` of continuous triggers, or on
 * timeout.
 */
class DebouncedTrigger {
  readonly #quietMs: number;
  #isTriggered = false;
  #wake: () => void = () => undefined;

  constructor(quietMs: number) {
    this.#quietMs = quietMs;
  }

  ring(): void {
    this.#isTriggered = true;
    this.#wake();
  }

  /**
   * Waits for a trigger, for at most `longestMs`, and then for triggers to pause. Returns true if there was a trigger.
   */
  async wait(longestMs: number, signal: AbortSignal): Promise<boolean> {
    if (!this.#isTriggered) await this.#pause(longestMs, signal);
    const hasRung = this.#isTriggered;
    const latest = performance.now() + maxQuietMs;
    while (this.#isTriggered && !signal.aborted && performance.now() < latest) {
      this.#isTriggered = false;
      await this.#pause(this.#quietMs, signal);
    }
    this.#isTriggered = false;
    return hasRung;
  }

  /** Sleeps for `ms`, or until the next trigger. */
  async #pause(ms: number, signal: AbortSignal): Promise<void> {
    const woken = new AbortController();
    this.#wake = () => woken.abort();
    await pause(ms, AbortSignal.any([signal, woken.signal]));
    this.#wake = () => undefined;
  }
}
