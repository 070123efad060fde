import { describe, expect, test } from "vitest";
import type { FrameworkInfo } from "../../src/scheduler/mesos/protocol/framework.ts";
import type { MasterInfo } from "../../src/scheduler/mesos/protocol/master-info.ts";
import { Cluster } from "./cluster.ts";
import { faultInjectors, faultNames } from "./faults.ts";
import { Framework } from "./framework.ts";
import { seedsOf, simulationTimeoutMs } from "./seeds.ts";

class FrameworkCluster extends Cluster {
  framework: Framework | undefined;

  constructor(seed: number, info: Partial<FrameworkInfo>) {
    super(seed);
    this.add(31, 1, (life) => {
      let leader: MasterInfo | undefined;
      this.masterElection.watch(life, (now) => {
        leader = now;
      });
      this.framework = new Framework(life, info, () => leader);
    });
  }

  /** Runs until the framework and the agents agree, for at most 20 minutes. Returns the remaining differences. */
  async settle(): Promise<readonly string[]> {
    let problems: readonly string[] = [];
    if (this.framework !== undefined) this.framework.wants = 0;
    for (const end = this.time.now + 1_200_000; this.time.now < end;) {
      await this.run(20_000);
      const [believed, running] = [this.framework?.running.toSorted(), this.running.toSorted()];
      problems = [
        ...(String(believed) === String(running) ? [] : [`believed to run: ${believed}; runs: ${running}`]),
        ...(this.lookedAfter === running.length ? [] : [`agents look after ${this.lookedAfter} tasks`]),
      ];
      if (problems.length === 0) break;
    }
    return [...problems, ...this.violations];
  }
}

async function simulate(seed: number, info: Partial<FrameworkInfo>): Promise<FrameworkCluster> {
  const cluster = new FrameworkCluster(seed, info);
  const { time } = cluster;
  // The framework's machine is excluded from the faults: a framework that forgets its tasks would prove nothing.
  const machine = cluster.machines.pop();
  await cluster.run(20_000);
  for (let step = 0; step < 60; step += 1) {
    const { framework } = cluster;
    const dice = time.random();
    if (dice < 0.1) framework?.disconnect();
    else if (dice < 0.2 && framework !== undefined && framework.living.length > 0)
      framework.kill(time.pick(framework.living));
    else if (dice < 0.25) machine?.standStill(time.between(1_000, 100_000));
    else faultInjectors[time.random() < 0.4 ? "a task ends" : time.pick(faultNames)]?.(cluster);
    await cluster.run(time.between(500, 15_000));
  }
  return cluster;
}

test("masters that ZooKeeper denies access keep exiting, and recover once access is restored", async () => {
  const cluster = new FrameworkCluster(1, {});
  await cluster.run(20_000);
  cluster.ensemble.isLocked = true;
  // The next leader has to read what the previous one wrote.
  faultInjectors["all masters die"]?.(cluster);
  await cluster.run(120_000);
  const lastWords = cluster.masters.flatMap((machine) => machine.lastWords);
  expect(lastWords.length).toBeGreaterThan(1);
  expect(new Set(lastWords)).toEqual(new Set([expect.stringContaining("Cannot use the nodes")]));
  cluster.ensemble.isLocked = false;
  expect(await cluster.settle()).toEqual([]);
});

describe.each([
  ["knows partitions", { capabilities: [{ type: "PARTITION_AWARE" }] }],
  ["is not partition-aware", {}],
])("a framework that %s", (_name, info) => {
  test.each(seedsOf(6, 150))(
    "ends up with a correct view of its tasks after random faults (seed %i)",
    { timeout: simulationTimeoutMs },
    async (seed) => {
      const cluster = await simulate(seed, info);
      expect(await cluster.settle()).toEqual([]);
    },
  );
});
