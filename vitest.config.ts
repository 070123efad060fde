import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { filesWithout, needsOwnWorker } from "./test/support/select-files.ts";

/** By default, Vitest reserves a core for its main process, which hardly uses it. */
const cores = Math.max(2, availableParallelism());
/** Real programs spend much of their time waiting: for a session to end, for a task to be drained. */
const waitingWorkers = Math.max(4, cores);

/** Release files run only if an argument contains `.release.`, so that a filter such as `compose` leaves them out. */
const isRelease = process.argv.some((argument) => argument.includes(".release."));
const releaseFiles = isRelease ? [] : ["**/*.release.*"];

const integrationFiles = "test/**/*.integration.test.ts";
const clusterFiles = "test/rehearsal/**/*.test.ts";
/** The cluster test of `npm test`. It often waits, so it shares the cores with the unit tests. */
const smokeTest = "test/rehearsal/cluster.test.ts";
const allFiles = "test/**/*.test.ts";
/** Tests of the daemons and the hosts' scripts, and others that need /proc or Linux's programs. */
const linuxFiles = [
  "test/{scheduler,roles}/**",
  "test/cluster/{probe,rehearsal,runtime,standalone}/**",
  "test/provisioning/host-scripts/**",
  "test/**/{safe-local-path.symlinks-and-modes,process-identity,host-identity,user-file,paths-changed-in-bulk,host-paths}.test.ts",
  "test/cluster/{doctor/services/certificates,operations/playbooks/restore}.test.ts",
  "test/cli/commands/setup/rehears*",
];
const notUnit = [
  integrationFiles,
  clusterFiles,
  ...releaseFiles,
  ...(process.platform === "linux" ? [] : linuxFiles),
];
/** Sharing a worker saves a Node start and all imports for each file. */
const sharedUnitFiles = filesWithout(needsOwnWorker, [allFiles], notUnit);

/** The timeouts only stop tests that hang, and allow for a busy machine. They are not speed requirements. */
const project = (name: string, testTimeout: number, options: object) => ({
  // Tests import the library by its package name, as users do. Users get the bundle instead of the source.
  resolve: { alias: { provision: join(import.meta.dirname, "src/cluster/rehearsal/library.ts") } },
  test: {
    name,
    testTimeout,
    hookTimeout: testTimeout * 6,
    // The default of one second is too short on a busy machine.
    expect: { poll: { timeout: 30_000 } },
    // Each test file and each daemon is a new Node process. The cache saves them from compiling the same modules again.
    env: {
      NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled"),
      PROVISION_REHEARSAL_PULL: "never",
    },
    ...options,
  },
});

/** Groups run one after another. Numbering starts at 1, because Vitest runs a single-worker group 0 last. */
const group = (groupOrder: number, maxWorkers: number) => ({ sequence: { groupOrder }, maxWorkers });

/** These clusters fail on slow responses. They run last, as the tests that CI runs beside the clusters end. */
const isBusy = ({ moduleId }: TestSpecification): boolean =>
  /\/rehearsal\/(compose|upgrade-failover-backup)\.test\.ts$/.test(moduleId);

class BusyClustersLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((one, other) => Number(isBusy(one)) - Number(isBusy(other)));
  }
}

export default defineConfig({
  test: {
    reporters: ["default", "./test/support/closing-line-reporter.ts"],
    sequence: { sequencer: BusyClustersLast },
    projects: [
      project("unit", 60_000, {
        ...group(1, cores),
        include: sharedUnitFiles,
        isolate: false,
        // Node's own loader is faster than Vite's, but supports neither module mocks nor JSX.
        experimental: { viteModuleRunner: false, nodeLoader: false },
        setupFiles: ["./test/support/reset-worker.ts"],
      }),
      project("unit-isolated", 60_000, {
        ...group(1, cores),
        include: [allFiles],
        exclude: [...notUnit, ...sharedUnitFiles],
      }),
      project("integration", 120_000, {
        ...group(2, waitingWorkers),
        include: [integrationFiles],
        exclude: releaseFiles,
        setupFiles: ["./test/support/stop-plugin-workers.ts"],
      }),
      project("cluster-smoke", 1_200_000, { ...group(1, cores), include: [smokeTest] }),
      project("cluster", 1_200_000, {
        // Two cores carry one cluster. Beside a second one or the whole integration tier, containers starve.
        ...group(3, 1),
        include: [clusterFiles],
        exclude: [smokeTest, ...releaseFiles],
      }),
    ],
  },
});
