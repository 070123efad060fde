/** Takes each scenario through Docker Compose and the cluster. They may differ only as the manual says. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { containerName } from "../../../src/cluster/rehearsal/hosts.ts";
import { importBusybox } from "../../support/busybox-image.ts";
import type { ComposeExample } from "../../support/compose-example.ts";
import { docker } from "../../support/containers.ts";
import { startRegistry } from "../../support/loopback-registry.ts";
import { packageRoot } from "../../support/provision.ts";
import { Cluster, DockerCompose } from "./platforms.ts";
import { type Images, scenarios } from "./scenarios.ts";

/** By observation: its row in "Differences from Docker Compose", and its value under Compose and on the cluster. */
const listed: Record<string, [row: string, compose: unknown, cluster: unknown]> = {
  "first start: a mounted project file is writable": ["Mounted project files", "yes", "no"],
  "crash: restarts without a restart key": ["A crash without `restart`", 0, 1],
  "release: the host name is kept": ["Host name", false, true],
  "unchanged redeploy: one-shot services that ran": ["A completed one-shot service", ["schema", "seed"], []],
  "a release that never listens: succeeds": ["A release that crashes or does not listen", true, false],
  "a release that never listens: listeners": ["A release that crashes or does not listen", "0", "1"],
};

export function testDifferences(exampleOf: () => ComposeExample): void {
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  let images: Images;
  const built: string[] = [];

  beforeAll(async () => {
    const { directory, hosts } = exampleOf();
    const agents = ["agent1", "agent2"].map((name) => containerName(hosts.id, name));
    registry = await startRegistry(
      directory,
      docker("inspect", "-f", "{{.State.Pid}}", ...agents).split("\n"),
    );
    const busybox = `${registry.address}/busybox:1`;
    importBusybox(busybox);
    docker("push", busybox);
    built.push(busybox);
    // Each build is pushed and removed again, so that Docker Compose has to pull it too.
    const script = `set -e; printf 'FROM %s\\nRUN echo %s >/build\\nLABEL tag=%s\\n' "$1" "$2" "$0" |
      docker build --quiet --network none --tag "$0-new" - >/dev/null
      old=$(docker images --quiet "$0"); docker tag "$0-new" "$0"; docker push --quiet "$0"
      docker rmi "$0" "$0-new"; [ -z "$old" ] || docker tag "$old" "$0"`;
    images = {
      busybox,
      async publish(tag, build) {
        const image = `${registry.address}/app:${tag}`;
        await runProgram("sh", ["-c", script, image, busybox, build]);
        built.push(image);
        return image;
      },
    };
  });
  afterAll(async () => {
    await registry?.stop();
    const ids = [...new Set(built)].flatMap((name) => docker("images", "--quiet", name) || []);
    if (ids.length > 0) docker("rmi", "--force", ...ids);
  });

  test.concurrent.for(Object.keys(scenarios))("%s", async (name, { expect, onTestFinished }) => {
    const platforms = [DockerCompose, Cluster].map((Kind) => new Kind(exampleOf(), name));
    onTestFinished(
      async () => void (await Promise.all(platforms.map((platform) => platform.remove()))),
      120_000,
    );
    const [compose, cluster] = await Promise.all(
      platforms.map((platform) =>
        scenarios[name](platform, images).catch((cause) => {
          throw new Error(`${platform.constructor.name} last printed:\n${platform.output}`, { cause });
        }),
      ),
    );
    const differences = Object.keys(compose).filter((key) => key in listed);
    const only = (side: 1 | 2) => Object.fromEntries(differences.map((key) => [key, listed[key][side]]));
    expect(compose, platforms[0].output).toMatchObject(only(1));
    expect(cluster, platforms[1].output).toEqual({ ...compose, ...only(2) });
  });

  test("the manual lists each difference", () => {
    const page = readFileSync(join(packageRoot, "docs/reference/compose.md"), "utf8");
    const table = /^## Differences from Docker Compose$.*?(?=^## )/ms.exec(page)?.[0];
    for (const [row] of Object.values(listed)) expect(table).toContain(`\n| ${row} |`);
  });
}
