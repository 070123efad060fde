/**
 * Writes the apps' request counters, the certificates' dates and the tunnels' states for the node exporter. Does so only
 * if the monitoring role has put its settings into `bridge.d`.
 */
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { z } from "zod";
import { pause } from "../../base/time/timers.ts";
import { type LabeledMetric, labeledMetricsText } from "../http/prometheus-text.ts";
import type { BridgeOptions } from "./bridge.ts";
import { certificateFilesOf, isCompanionFile } from "./certificates/certificate-files.ts";
import { adminSocketPathOf } from "./config/config-text.ts";
import { replaceMetricsFile } from "./metrics-file.ts";
import { readSettingsJson } from "./network/network-settings.ts";
import type { TunnelProbes } from "./routed/tunnel-probes.ts";
import { readText } from "./runtime/install-config.ts";
import { readBackends } from "./traffic/haproxy-stats.ts";
import { ResponseTotals } from "./traffic/response-totals.ts";

const settingsSchema = z.object({
  format: z.literal(1),
  /** The file to which the metrics are written. */
  file: z.string().min(1),
  /** Certificate files and directories, besides those of the ingress. */
  certificates: z.array(z.string()),
});

/** A reload loses the counts since the last reading. */
const intervalMs = 5_000;
const certificateIntervalMs = 30_000;

export async function writeMonitoringFile(
  options: BridgeOptions,
  signal: AbortSignal,
  tunnels?: Pick<TunnelProbes, "states">,
  previewHosts: ReadonlySet<string> = new Set(),
): Promise<void> {
  const { config, certificates = [], log } = options;
  const settingsFile = join(dirname(config), "bridge.d", "monitoring.json");
  const totals = new ResponseTotals();
  let dates = { at: Number.NEGATIVE_INFINITY, metrics: [] as readonly LabeledMetric[] };
  let hasFailed = false;
  for (; !signal.aborted; await pause(intervalMs, signal))
    try {
      const settings = await readSettingsJson(
        settingsFile,
        settingsSchema,
        "run provision run --tags monitoring",
      );
      if (settings === undefined) continue;
      const backends = await readBackends(adminSocketPathOf((await readText(config)) ?? ""));
      if (backends !== undefined) totals.add(backends);
      if (performance.now() - dates.at >= certificateIntervalMs)
        dates = {
          at: performance.now(),
          metrics: await certificateMetrics([...certificates, ...settings.certificates], previewHosts),
        };
      await replaceMetricsFile(
        settings.file,
        labeledMetricsText([...totals.metrics, ...dates.metrics, ...tunnelMetrics(tunnels?.states ?? [])]),
      );
      hasFailed = false;
    } catch (error) {
      if (!hasFailed) log(`cannot write the metrics for monitoring: ${String(error)}`);
      hasFailed = true;
    }
}

function tunnelMetrics(states: TunnelProbes["states"]): readonly LabeledMetric[] {
  const samples = states.map(({ peer, isUp }) => [{ peer: peer.name }, Number(isUp)] as const);
  const help = "Whether the peer responds through its tunnel";
  return samples.length === 0 ? [] : [{ name: "haproxy_bridge_tunnel_up", help, samples }];
}

async function certificateMetrics(
  paths: readonly string[],
  ignoredHosts: ReadonlySet<string>,
): Promise<readonly LabeledMetric[]> {
  const files = new Set((await Promise.all(paths.map(certificateFilesOf))).flat());
  const found: (readonly [string, X509Certificate])[] = [];
  for (const file of [...files].filter(
    (each) => !isCompanionFile(each) && !ignoredHosts.has(basename(each, ".pem")),
  ))
    try {
      found.push([file, new X509Certificate(await readFile(file))]);
    } catch {
      // The bridge reports an unusable certificate as a routing problem.
    }
  const metric = (name: string, help: string, field: "validFromDate" | "validToDate"): LabeledMetric => ({
    name: `haproxy_bridge_certificate_${name}_seconds`,
    help: `Unix time at which the certificate ${help}`,
    samples: found.map(([certificate, dates]) => [{ certificate }, dates[field].getTime() / 1000]),
  });
  return [metric("start", "becomes valid", "validFromDate"), metric("expiry", "expires", "validToDate")];
}
