/**
 * Hosts for commands that run no play (`doctor`, `logs`, `open`): each with a way to connect as a task on it would. The
 * connections of a run are made by machine/machines.ts.
 */
import type { JsonValue } from "../../base/json.ts";
import type { Become } from "../transport/become-methods.ts";
import type { Session } from "../transport/session.ts";
import type { RunRequest } from "./api/run-request.ts";
import { createRunState } from "./play/create-run-state.ts";
import { targetsOf } from "./play/run-play.ts";
import { becomeOf } from "./scope/become.ts";
import { connectionOf } from "./scope/connection-plan.ts";
import { variablesOf } from "./scope/variable-layers.ts";
import { startPlayState } from "./state/play-state.ts";
import { aroundPlay } from "./state/statement-context.ts";

export { lacksValue } from "./scope/missing-facts.ts";

export interface ReachableHost {
  readonly name: string;
  /** As a task on the host would see it; undefined where nobody sets it. Throws what `lacksValue` knows where it needs facts. */
  variable(name: string): JsonValue | undefined;
  /** Whom the play's tasks become. */
  become(): Become | null;
  /** Each call opens a connection of its own, which belongs to the caller. */
  connect(signal: AbortSignal): Promise<Session>;
}

/** The hosts of the request's plays, in their order. */
export function reachableHosts(request: RunRequest, signal: AbortSignal): readonly ReachableHost[] {
  const run = createRunState(request, () => {}, signal);
  return request.playbooks.flatMap(({ file, plays }) =>
    plays.flatMap((play) => {
      const hosts = targetsOf(run, play);
      const around = aroundPlay(play);
      const start = { run, play, playbookFile: file, batch: hosts, allHosts: hosts, around };
      const state = startPlayState({ ...start, playVars: new Map() });
      return hosts.map((host): ReachableHost => {
        const point = { play: state, host, around, task: undefined };
        const variables = variablesOf(point);
        return {
          name: host.name,
          variable: (name) => variables.getExplicit(name),
          become: () => becomeOf(point, variables),
          // Who asks how a cluster fares wants to hear at once that a host is away.
          connect: (abort) =>
            request.environment.openSession({ ...connectionOf(point, variables), retries: undefined }, abort),
        };
      });
    }),
  );
}
