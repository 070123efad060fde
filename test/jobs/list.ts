/**
 * The jobs of `npm run test:release` and of the GitHub workflow's matrix, in the order in which they run. Each
 * `*.release.*` file belongs to exactly one job. A job fails if it skips a test or exceeds its time limit.
 */
import type { Job } from "./job.ts";

const integration = (...names: readonly string[]): readonly string[] =>
  names.map((name) => `test/${name}.release.integration.test.ts`);
const cluster = (...names: readonly string[]): readonly string[] =>
  names.map((name) => `test/rehearsal/${name}.release.test.ts`);

export const jobs: readonly Job[] = [
  {
    name: "ansible",
    minutes: 10,
    files: integration(
      "cli/commands/ansible/vault.ids",
      "provisioning/engine/ansible-oracle",
      "provisioning/engine/side-by-side",
      "provisioning/engine/side-by-side.projects",
      "provisioning/host-scripts/facts/facts-script",
      "provisioning/third-party/action-process",
      "provisioning/third-party/host-program",
      "provisioning/third-party/module-registry",
      "provisioning/third-party/newest-ansible",
      "provisioning/third-party/python-plugins.cached-facts",
      "provisioning/third-party/python-plugins.real-ansible",
      "provisioning/third-party/python-plugins.untrusted-hosts",
    ),
  },
  {
    name: "engine",
    minutes: 5,
    files: integration(
      "cli/run/interrupted-runs",
      "provisioning/engine/machine/outlive-connection",
      "provisioning/engine/task/prefetch/bulk-items",
      "provisioning/engine/task/prefetch/bulk-items.equivalence",
      "provisioning/engine/task/prefetch/prefetch-queries.equivalence",
      "provisioning/fuzz-playbooks-and-inventories",
      "provisioning/fuzz-projects",
      "provisioning/transport/ssh/openssh-parity",
      "provisioning/transport/ssh/program/ssh-program",
      "provisioning/transport/typed-password",
    ),
  },
  {
    name: "modules",
    minutes: 6,
    files: integration(
      "provisioning/modules/databases",
      "provisioning/modules/dnf/dnf",
      "provisioning/modules/docker/docker",
      "provisioning/modules/files/synchronize",
      "provisioning/modules/idempotence.container",
    ),
  },
  {
    name: "frameworks",
    minutes: 4,
    files: integration(
      "roles/spark/driver",
      "scheduler/mesos/framework-right",
      "scheduler/mesos/protobuf/codec.mesos-go",
    ),
  },
  {
    name: "volume-faults",
    minutes: 6,
    files: integration("scheduler/marathon/volumes/run-replacement.faults"),
  },
  { name: "install", minutes: 3, files: integration("install") },
  { name: "cluster-faults", minutes: 15, files: cluster("cluster-faults") },
  { name: "addresses", minutes: 5, files: cluster("addresses") },
  { name: "mesh", minutes: 5, files: cluster("mesh") },
  { name: "whole-application", minutes: 10, files: cluster("whole-application") },
  { name: "compose", minutes: 5, files: cluster("compose") },
  { name: "real-applications", minutes: 10, files: cluster("real-applications") },
  { name: "network", minutes: 5, files: cluster("network") },
  { name: "autoscale", minutes: 6, files: cluster("autoscale") },
  { name: "clusters-databases", minutes: 12, files: cluster("clusters.databases") },
  { name: "clusters-storage", minutes: 10, files: cluster("clusters.storage") },
  { name: "clusters-storm", minutes: 7, files: cluster("clusters.storm") },
  { name: "database-faults", minutes: 12, files: cluster("databases.faults") },
  { name: "database-lifecycle", minutes: 11, files: cluster("databases.lifecycle") },
  { name: "database-upgrade", minutes: 7, files: cluster("databases.upgrade") },
  { name: "backups-s3", minutes: 3, files: cluster("backups-s3") },
  { name: "examples", minutes: 7, files: cluster("quickstart", "shop") },
  { name: "settings", minutes: 11, files: cluster("settings", "secrets-restore") },
  { name: "mesos-packages", minutes: 6, files: cluster("packages") },
  { name: "os-releases", minutes: 12, files: cluster("os-releases") },
  { name: "interruptions", minutes: 12, files: cluster("interrupted") },
  { name: "traffic", minutes: 15, files: cluster("traffic", "load-balancer") },
  { name: "upgrade-and-growth", minutes: 13, files: cluster("upgrade-and-growth") },
  { name: "upgrade-compose", minutes: 10, files: cluster("upgrade-compose") },
  { name: "spark", minutes: 10, files: cluster("spark") },
  { name: "monitoring-apps", minutes: 14, files: cluster("monitoring.apps") },
  { name: "monitoring-hosts", minutes: 17, files: cluster("monitoring.hosts") },
  { name: "monitoring-quiet", minutes: 15, files: cluster("monitoring.quiet") },
  { name: "versions", minutes: 12, files: integration("versions/versions") },
  // This is the time without KVM. Split in two, each job would spend 14 minutes on the set-up.
  { name: "vm", minutes: 35, limitMinutes: 45, command: ["sh", "test/vm/run"] },
];
