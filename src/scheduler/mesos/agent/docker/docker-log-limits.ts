/** Limits the size of Docker's own copy of a container's output, which is unlimited by default. */
import { type Clock, systemClock } from "../../../../base/time/clock.ts";
import type { DockerInfo } from "../../protocol/task.ts";
import { callDocker, type DockerClient } from "./docker-client.ts";

/** The log drivers that accept size options. Other drivers reject them. */
const fileDrivers: ReadonlySet<string> = new Set(["json-file", "local"]);

/** Builds the `--log-opt` size options, except those that the task's Docker parameters already set. */
export function logLimitArgs(
  maxBytes: number | undefined,
  defaultDriver = "json-file",
  parameters: DockerInfo["parameters"] = [],
): readonly string[] {
  const driver = parameters.findLast(({ key }) => key === "log-driver")?.value || defaultDriver;
  if (maxBytes === undefined || !fileDrivers.has(driver)) return [];
  return Object.entries({ "max-size": maxBytes, "max-file": 2 })
    .filter(
      ([name]) => !parameters.some(({ key, value }) => key === "log-opt" && value.startsWith(`${name}=`)),
    )
    .flatMap(([name, value]) => ["--log-opt", `${name}=${value}`]);
}

/**
 * How long the default log driver is cached: long enough for a burst of launches, but short because Docker can restart
 * with another driver.
 */
const driverCacheMs = 5_000;

export type LogDriverQuery = (signal: AbortSignal) => Promise<string>;

/**
 * Returns a function that gets Docker's default log driver. If Docker does not respond, the function returns its last
 * result.
 */
export function logDriverQuery(client: DockerClient, clock: Clock = systemClock): LogDriverQuery {
  let cached = { driver: "", at: Number.NEGATIVE_INFINITY };
  return async (signal) => {
    if (clock.monotonic() - cached.at < driverCacheMs) return cached.driver;
    const call = { args: ["info", "-f", "{{json .}}"], path: "/info" };
    const { stdout } = await callDocker(client, call, { signal });
    const driver = /"LoggingDriver":"([^"]*)"/.exec(stdout)?.[1] ?? "";
    if (driver !== "") cached = { driver, at: clock.monotonic() };
    return cached.driver;
  };
}
