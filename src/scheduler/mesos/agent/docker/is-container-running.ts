import { readProc } from "../process/process-table.ts";
import { callDocker, type DockerClient, inspect } from "./docker-client.ts";
import { containerName } from "./docker-command.ts";
import { parseInspected } from "./docker-engine.ts";

/**
 * True if the container's main process runs now. A busy Docker shows a container as running for a while after its exit,
 * so the kernel decides. False in case of doubt.
 */
export async function isContainerRunning(
  client: DockerClient,
  containerId: string,
  signal: AbortSignal,
): Promise<boolean> {
  const name = containerName(containerId);
  try {
    const { isRunning, pid } = parseInspected((await inspect(client, "container", name, { signal })).stdout);
    if (!isRunning) return false;
    const state = /\) (\S) [^)]*$/.exec(readProc(`/proc/${pid}/stat`) ?? "")?.[1];
    if (state !== undefined && state !== "Z") return true;
    // The process has exited, or the engine runs on another machine.
    const call = { args: ["top", name], path: `/containers/${name}/top` };
    const { exitCode, stdout } = await callDocker(client, call, { signal });
    return exitCode === 0 && new RegExp(`\\b${pid}\\b`).test(stdout) && !stdout.includes("<defunct>");
  } catch {
    return false;
  }
}
