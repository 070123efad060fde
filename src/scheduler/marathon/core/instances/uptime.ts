/** Judges how long an instance has run. Marathon's clock alone cannot, because a slow agent reports an exit late. */
import { encodeMarkRequest } from "../../../mesos/protocol/running-mark.ts";
import { type Instance, minUptimeMs } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";

/** True if the instance's agent will confirm its minimum uptime, and has not done so yet. */
export const awaitsUptimeConfirmation = ({ runningMark }: Instance): boolean => runningMark === 0;

export const hasMinUptime = (instance: Instance, now: number): boolean =>
  instance.condition === "running" &&
  now - instance.since >= minUptimeMs &&
  !awaitsUptimeConfirmation(instance);

/** True if the agents have confirmed `mark` for all these instances. Otherwise asks them for it. */
export function confirmRunning(draft: Draft, instances: readonly Instance[], mark: number): boolean {
  const unconfirmed = instances.filter(({ runningMark = mark }) => runningMark < mark);
  for (const { id, agentId } of unconfirmed)
    draft.call({
      type: "MESSAGE",
      message: { agent_id: { value: agentId }, executor_id: { value: id }, data: encodeMarkRequest(mark) },
    });
  return unconfirmed.length === 0;
}
