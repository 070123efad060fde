/** `ansible_connection: docker`: a container of this machine's Docker, by `docker exec -i`. */
import { BaseSession, type SessionParts } from "./base-session.ts";
import { checkNames } from "./check-names.ts";
import { NoWayOut } from "./dial.ts";
import { spawnChannel } from "./local-channel.ts";
import { networkOver } from "./network.ts";
import { dialByRelay } from "./relay.ts";
import type { ConnectionPlan, Session } from "./session.ts";

export async function openDockerSession(plan: ConnectionPlan): Promise<Session> {
  checkNames(plan);
  const login = plan.user === undefined ? [] : ["--user", plan.user];
  const before = plan.dockerArguments ?? [];
  const openChannel: SessionParts["openChannel"] = ({ command }) =>
    spawnChannel("docker", [...before, "exec", "-i", ...login, plan.host, "/bin/sh", "-c", command]);
  return new BaseSession({
    key: [`docker:${plan.user ?? ""}@${plan.host}`, ...before].join(" "),
    plan,
    loginUser: plan.user ?? "root",
    // The image says who it is.
    isRootGuessed: plan.user === undefined,
    openChannel,
    network: networkOver(dialByRelay(openChannel, "docker exec carries no TCP connection"), (path) =>
      Promise.reject(new NoWayOut(`docker exec does not lead to the socket ${path}`)),
    ),
    close: async () => undefined,
  });
}
