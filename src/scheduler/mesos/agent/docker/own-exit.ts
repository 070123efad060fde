/**
 * Tells a container that exited by itself from one that was stopped. The exit code cannot: most servers exit with 0 on
 * their stop signal. Docker's recent events can, and a restart of Docker or the host clears them.
 */
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { systemClock } from "../../../../base/time/clock.ts";
import { callDocker, type DockerClient, inspect } from "./docker-client.ts";
import { containerName } from "./docker-command.ts";

const actions = ["start", "kill", "die", "stop"];
const eventSchema = z.object({
  Action: z.string(),
  Actor: z.object({ Attributes: z.object({ signal: z.string().default("") }) }),
});
/** Docker logs `stop` just after the exit. The `kill` before it may have left Docker's short buffer by then. */
const stopEventDelayMs = 250;
/** SIGINT, SIGQUIT, SIGKILL and SIGTERM. Other signals usually ask for a reload. */
const stopEvent = /^(?:stop\b|kill (?:2|3|9|15)$)/m;
/** A buffer that still holds the start has lost no `kill`, so no `stop` can follow. */
const runWithoutSignal = "start \ndie \n";

/** True if a container's events, as lines of `ACTION SIGNAL`, show an exit that nobody asked for. */
export const showsOwnExit = (events: string): boolean => /^die\b/m.test(events) && !stopEvent.test(events);

/** False in case of doubt, as when Docker is down, because a server that is not started again is an outage. */
export async function hasExitedByItself(
  client: DockerClient,
  containerId: string,
  signal: AbortSignal,
): Promise<boolean> {
  const name = containerName(containerId);
  // This waits for the container's lock, which Docker holds until it has logged the exit.
  await inspect(client, "container", name, { signal });
  const eventsWithin = (ms: number): Promise<string> =>
    readEvents(client, name, { untilMs: systemClock.now() + ms, signal });
  return (await eventsWithin(1)) === runWithoutSignal || showsOwnExit(await eventsWithin(stopEventDelayMs));
}

/** Empty if Docker fails. */
async function readEvents(
  client: DockerClient,
  name: string,
  { untilMs, signal }: { readonly untilMs: number; readonly signal: AbortSignal },
): Promise<string> {
  const until = (untilMs / 1000).toFixed(3);
  const args = [
    ...["events", "--since", "1", "--until", until, "--filter", `container=${name}`],
    ...actions.flatMap((action) => ["--filter", `event=${action}`]),
    ...["--format", "{{json .}}"],
  ];
  const filters = JSON.stringify({ container: [name], event: actions });
  const path = `/events?${new URLSearchParams({ since: "1", until, filters })}`;
  const { exitCode, stdout } = await callDocker(client, { args, path }, { signal });
  try {
    return (exitCode === 0 ? (stdout.match(/.+/g) ?? []) : [])
      .map((line) => eventSchema.parse(parseJson(line)))
      .map(({ Action, Actor }) => `${Action} ${Actor.Attributes.signal}\n`)
      .join("");
  } catch {
    return "";
  }
}
