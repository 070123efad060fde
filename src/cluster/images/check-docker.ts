/** Checks that the controller's Docker client reaches a daemon, with hints for the controller's system. */

import { ProvisionError } from "../../base/errors/errors.ts";
import { hasCode } from "../../base/errors/system-error.ts";
import { ProgramFailed, runProgram } from "../../base/process/run-program.ts";
import type { DockerOptions } from "./build-image.ts";

export interface DockerCheck extends DockerOptions {
  /** The host whose daemon `env` selects. */
  readonly builder?: string | undefined;
  /** An agent that could build instead. */
  readonly agent?: string | undefined;
  readonly system?: NodeJS.Platform;
}

/** Returns the daemon's platform, such as "linux/arm64". */
export async function checkDocker(appId: string, check: DockerCheck): Promise<string> {
  const { env, signal, builder, agent, system = process.platform } = check;
  const isMac = system === "darwin";
  const fail = (state: string, fix: string): ProvisionError => {
    const other =
      builder === undefined && agent !== undefined ? `; or build on the cluster with --builder ${agent}` : "";
    return new ProvisionError({
      code: "no-docker",
      action: `build the image of ${appId}`,
      state,
      fix: fix + other,
    });
  };
  try {
    const format = "--format={{.Server.Os}}/{{.Server.Arch}}";
    return (await runProgram("docker", ["version", format], { env, signal })).trim();
  } catch (error) {
    if (hasCode(error, "ENOENT"))
      throw new ProvisionError({
        code: "no-docker",
        action: `build the image of ${appId}`,
        state: "Docker is not installed on this machine",
        why: builder && "--builder needs Docker's client and its buildx plugin, but no daemon",
        fix: isMac
          ? "install Docker Desktop, or only the client: brew install docker docker-buildx"
          : "sudo apt-get install docker.io",
      });
    if (!(error instanceof ProgramFailed)) throw error;
    const said = error.output.split("\n").at(-1);
    if (builder !== undefined)
      throw fail(
        `this machine's Docker client cannot use the daemon on ${builder}: ${said}`,
        "run provision doctor; if the client is too new for that daemon, install an older client",
      );
    if (/permission denied/i.test(error.output) && !isMac)
      throw fail(
        "this user has no permission to use Docker",
        "sudo usermod -aG docker $USER (then log in again)",
      );
    if (env?.["DOCKER_HOST"] || env?.["DOCKER_CONTEXT"])
      throw fail(
        `Docker does not respond: ${said}`,
        "start the daemon that DOCKER_HOST or DOCKER_CONTEXT names",
      );
    throw fail(
      "Docker is not running on this machine",
      isMac ? "start Docker Desktop, or run colima start" : "sudo systemctl start docker",
    );
  }
}
