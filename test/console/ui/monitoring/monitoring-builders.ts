/** Builders for the responses of Marathon's monitoring routes. */
import type { Alert, AppSeriesName, GraphData, Series } from "../../../../src/console/shared/monitoring.ts";

const mb = 1024 * 1024;
const start = Date.parse("2026-03-01T11:00:00Z") / 1000;

export const alert = (fields: Partial<Alert> = {}): Alert => ({
  name: "AppCrashLoop",
  severity: "critical",
  summary: "app /shop/web is in a crash loop",
  description: "It serves no requests.",
  fix: "provision app logs /shop/web",
  since: "2026-03-01T11:55:00Z",
  app: "/shop/web",
  ...fields,
});

export const appGraphData = (
  series: Partial<Record<AppSeriesName, Series>> = {},
): GraphData<AppSeriesName> => ({
  enabled: true,
  times: [start, start + 1_800, start + 3_600],
  series: {
    cpu: [0.1, 0.9, 0.25],
    cpuReserved: [1, 1, 1],
    memory: [100 * mb, 200 * mb, 150 * mb],
    memoryLimit: [256 * mb, 256 * mb, 256 * mb],
    requests: [10, 1_200, 30],
    errors: [0, 0.0003, 0],
    responseTime: [0.02, 1.5, null],
    ...series,
  },
  deployments: [start + 700],
});
