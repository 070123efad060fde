/** The response of Marathon's `/v2/rebalance`. */
import { z } from "zod";

export const rebalanceReportSchema = z.object({
  apps: z.array(
    z.object({
      id: z.string(),
      status: z.enum(["idle", "waiting", "moving", "done", "failed"]),
      hosts: z.array(z.object({ host: z.string(), instances: z.number() })),
      /** The move in progress comes first. */
      moves: z.array(z.object({ instanceId: z.string(), from: z.string(), to: z.string() })),
      /** The number of completed moves since the last request. */
      moved: z.number(),
      /** Why the moves have to wait, or why there are none. */
      reason: z.string().optional(),
      /** Why the last request was given up. */
      failure: z.string().optional(),
    }),
  ),
});

/** The `reason` between two moves of an app. Every other reason is outside the control of rebalancing. */
export const stoppingReason = "an instance is stopping";

export type RebalanceReport = z.infer<typeof rebalanceReportSchema>;
export type AppRebalanceReport = RebalanceReport["apps"][number];
