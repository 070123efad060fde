/** A second Docker daemon in its own network namespace. Like Docker Desktop's, it cannot reach this machine's loopback. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { packageRoot } from "./provision.ts";

/** Uses the containerd image store if the daemon is new enough. */
export async function startOtherDockerd() {
  const major = Number(/\d+/.exec(execFileSync("dockerd", ["--version"], { encoding: "utf8" }))?.[0]);
  const script = join(packageRoot, "test/versions/with-dockerd.sh");
  const keep = ["sh", "-c", 'echo "$PROVISION_TEST_DOCKERD_HOME"; cat'];
  const child = spawn("sh", [script, major >= 25 ? "containerd" : "classic", ...keep], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(child, "close");
  const [home] = await Promise.race([once(child.stdout, "data"), ended]);
  if (!Buffer.isBuffer(home)) throw new Error("the second Docker daemon did not start: see above");
  const socket = join(`${home}`.trim(), "docker.sock");
  return {
    socket,
    docker: (...args: string[]) =>
      execFileSync("docker", ["-H", `unix://${socket}`, ...args], { encoding: "utf8" }).trim(),
    async stop() {
      child.stdin.end();
      await ended;
    },
  };
}
