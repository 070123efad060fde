/** Explains why an app that its host paths keep on one agent has not started. */
import { isComposeService } from "../../../compose-service-label.ts";
import type { AppDefinition } from "../../model/app.ts";
import { dataPathsOf, hostPathAgentsOf } from "../projects/host-path-agents.ts";
import type { KnownAgent, MarathonState } from "../state.ts";

const constraint = "constraints: [[hostname, IS, HOST]]";

/** Undefined if the app may start on any agent. `explain` gives the reasons of the agents themselves. */
export function hostPathWaitReasons(
  state: MarathonState,
  app: AppDefinition,
  explain: (agents: readonly KnownAgent[]) => readonly string[],
): readonly string[] | undefined {
  const hosts = hostPathAgentsOf(state, app);
  if (hosts.length === 0) return undefined;
  const paths = dataPathsOf(state, app).join(", ");
  const [noun, edit] = isComposeService(app)
    ? ["service", `x-provision: {${constraint}}`]
    : ["app", constraint];
  const override = `copy the files to it, and deploy with ${edit}`;
  if (hosts.length > 1 && isComposeService(app))
    return [`its files in ${paths} are on ${hosts.join(" and ")}: choose a host, ${override}`];
  const agents = [...state.agents.values()].filter(({ host }) => hosts.includes(host));
  const absence = agents.length === 0 ? ", which is drained or down" : "";
  return [
    ...explain(agents),
    `${hosts.join(", ")}: the ${noun}'s files in ${paths} are on this host${absence}; to use another host, ${override}`,
  ];
}
