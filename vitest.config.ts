import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { largeUnitFiles } from "./test/support/large-unit-files.ts";
import { LongFirst } from "./test/support/long-first.ts";
import { longOnlyFiles } from "./test/support/long-only-files.ts";
import { isFull, isLong } from "./test/support/long-tier.ts";
import { filesWithout, needsOwnWorker } from "./test/support/select-files.ts";

interface Tier {
  readonly name: string;
  readonly include: string[];
  readonly exclude?: string[];
  readonly testTimeout: number;
  /**
   * Tiers run one after another in this order, and the files of one tier run in parallel. Numbering starts at 1, because
   * Vitest runs a single-worker group 0 last.
   */
  readonly groupOrder: number;
  /** Concurrent files. Tiers with the same `groupOrder` need the same value. */
  readonly maxWorkers: number;
  readonly setupFiles?: string[];
  readonly isolate?: boolean;
  /** Load modules with Node instead of Vite. Module mocks and JSX do not work then. */
  readonly native?: boolean;
}

/** By default, Vitest reserves a core for its main process, which hardly uses it. */
const cores = Math.max(2, availableParallelism());
/** Tests of real programs spend much of their time waiting: for a session to end, for a task to be drained. */
const waitingWorkers = Math.max(4, cores);

/** The long tier starts several clusters. */
const oneAtATime = { groupOrder: 3, maxWorkers: 1 };
const clusterTest = "test/rehearsal/cluster.test.ts";
const composeTest = "test/rehearsal/compose.test.ts";

/** The full cluster test outlasts the unit tests by five minutes. These CPU-bound files use the other core meanwhile. */
const besideCluster =
  isFull && !isLong
    ? [
        "test/simulation/marathon.slow.test.ts",
        "test/provisioning/vars/*.{integration,slow}.test.ts",
        "test/provisioning/inventory/*.{integration,slow}.test.ts",
        "test/provisioning/modules/idempotence.{integration,slow}.test.ts",
      ]
    : [];

const unit = {
  include: ["test/**/*.test.ts"],
  exclude: ["test/**/*.{integration,slow}.test.ts", "test/rehearsal/**", "test/architecture.test.ts"],
  testTimeout: 60_000,
  groupOrder: 1,
  maxWorkers: cores,
};
/** Sharing a worker saves a Node start and all imports for each file. The long tier checks that each also passes alone. */
const shared = isLong ? [] : filesWithout(needsOwnWorker, unit.include, unit.exclude);
const sharedUnit = { ...unit, isolate: false, native: true, setupFiles: ["./test/support/reset-worker.ts"] };

const slow = {
  testTimeout: 120_000,
  groupOrder: 2,
  maxWorkers: waitingWorkers,
  setupFiles: ["./test/support/stop-plugin-workers.ts"],
};

const tier = ({
  name,
  include,
  exclude = [],
  testTimeout,
  groupOrder,
  maxWorkers,
  setupFiles = [],
  isolate = true,
  native = false,
}: Tier) => ({
  // Tests import the library by its package name, as users do. Users get the bundle instead of the source.
  resolve: { alias: { provision: join(import.meta.dirname, "src/cluster/rehearsal/library.ts") } },
  test: {
    name,
    include,
    exclude,
    testTimeout,
    hookTimeout: testTimeout * 6,
    // The default of one second is too short on a busy machine.
    expect: { poll: { timeout: 30_000 } },
    sequence: { groupOrder },
    maxWorkers,
    setupFiles,
    isolate,
    experimental: native ? { viteModuleRunner: false, nodeLoader: false } : {},
    // Each test file and each daemon is a new Node process. The cache saves them from compiling the same modules again.
    env: {
      NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled"),
      PROVISION_REHEARSAL_PULL: "never",
    },
  },
});

/**
 * The timeouts only stop tests that hang, and allow for a busy machine. They are not speed requirements.
 *
 * unit: pure logic, milliseconds. integration: real sh, sshd, ZooKeeper and HAProxy on loopback; slow: the same, where a
 * file takes more than about eight seconds. cluster and rehearsal: whole hosts in Docker.
 */
export default defineConfig({
  test: {
    reporters: ["default", "./test/support/closing-line-reporter.ts"],
    sequence: { sequencer: LongFirst },
    projects: [
      tier({
        name: "architecture",
        include: ["test/architecture.test.ts"],
        testTimeout: 10_000,
        groupOrder: 1,
        maxWorkers: cores,
      }),
      tier({
        ...unit,
        name: "unit",
        exclude: [...unit.exclude, ...shared],
      }),
      tier({
        ...sharedUnit,
        name: "unit-shared",
        include: shared.filter((file) => !largeUnitFiles.includes(file)),
      }),
      tier({
        ...sharedUnit,
        name: "unit-large",
        include: shared.filter((file) => largeUnitFiles.includes(file)),
      }),
      tier({
        name: "beside-cluster",
        include: besideCluster,
        testTimeout: 120_000,
        groupOrder: 1,
        maxWorkers: cores,
        setupFiles: ["./test/support/stop-plugin-workers.ts"],
      }),
      tier({
        name: "integration",
        include: ["test/**/*.integration.test.ts"],
        exclude: [...besideCluster, ...longOnlyFiles],
        testTimeout: 60_000,
        groupOrder: 2,
        maxWorkers: waitingWorkers,
        setupFiles: ["./test/support/stop-plugin-workers.ts"],
      }),
      tier({
        ...slow,
        name: "slow",
        include: ["test/**/*.slow.test.ts"],
        exclude: [...besideCluster, ...longOnlyFiles],
      }),
      tier({ ...slow, name: "long-only", include: longOnlyFiles }),
      tier({
        name: "cluster",
        include: [clusterTest],
        testTimeout: 1_200_000,
        // It often waits, so it shares the cores with the unit tests.
        ...(isLong ? oneAtATime : { groupOrder: 1, maxWorkers: cores }),
      }),
      tier({
        name: "rehearsal",
        include: ["test/rehearsal/**/*.test.ts"],
        // shop.test.ts is the documented example verbatim, so it cannot skip itself. The other three are too slow for CI.
        exclude: isLong
          ? [clusterTest, composeTest]
          : [clusterTest, composeTest, "test/rehearsal/{shop,quickstart,traffic,load-balancer}.test.ts"],
        testTimeout: 1_200_000,
        ...(isLong ? oneAtATime : { groupOrder: 2, maxWorkers: waitingWorkers }),
      }),
      // Two cores cannot carry its cluster beside the one in whole-application.test.ts.
      tier({ name: "compose", include: [composeTest], testTimeout: 1_200_000, ...oneAtATime }),
    ],
  },
});
