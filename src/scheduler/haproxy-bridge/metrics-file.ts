/**
 * Writes the bridge's metrics to a file for node_exporter's textfile collector, so the bridge opens no port. A stale
 * timestamp shows that the bridge hangs or has exited.
 */
import { rename, writeFile } from "node:fs/promises";
import { systemClock } from "../../base/time/clock.ts";
import { type MetricHelp, prometheusText } from "../http/prometheus-text.ts";
import type { SyncOutcome } from "./bridge.ts";

/** Replaces the file atomically, because the node exporter may read it at any time. */
export async function replaceMetricsFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text, { mode: 0o644 });
  await rename(`${path}.new`, path);
}

export class MetricsFile {
  readonly #path: string;
  readonly #log: (line: string) => void;
  readonly #rounds: Record<SyncOutcome["outcome"], number> = {
    unchanged: 0,
    replaced: 0,
    adjusted: 0,
    refused: 0,
    away: 0,
  };
  #lastSyncAt = 0;
  #hasFailed = false;

  constructor(path: string, log: (line: string) => void) {
    this.#path = path;
    this.#log = log;
  }

  /** Counts a sync's outcome and rewrites the metrics file. Call it after each sync. */
  async note({ outcome }: SyncOutcome, problems: number): Promise<void> {
    this.#rounds[outcome] += 1;
    if (outcome !== "refused" && outcome !== "away") this.#lastSyncAt = systemClock.now() / 1000;
    const metrics = {
      in_step_timestamp_seconds: this.#lastSyncAt,
      problems,
      reloads_total: this.#rounds.replaced,
      refusals_total: this.#rounds.refused,
      rounds_without_marathon_total: this.#rounds.away,
    };
    try {
      await replaceMetricsFile(this.#path, prometheusText("haproxy_bridge", metrics, metricHelp));
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#log(`"${this.#path}" cannot be written: ${String(error)}`);
      this.#hasFailed = true;
    }
  }
}

const metricHelp: MetricHelp = [
  [/^in_step/, "gauge", "Time of the last successful sync from Marathon to HAProxy"],
  [/^problems/, "gauge", "Current routing problems on this host"],
  [/^reloads/, "counter", "HAProxy configuration updates"],
  [/^refusals/, "counter", "Configurations that HAProxy rejected"],
  [/^rounds/, "counter", "Syncs that could not reach Marathon"],
];
