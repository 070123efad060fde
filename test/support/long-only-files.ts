/**
 * Slow test files that CI leaves to `npm run test:long`, so that it stays under 60 minutes. Most cover Ansible
 * compatibility and third-party frameworks, which seldom change. Run them after a change to the code that they cover.
 */
export const longOnlyFiles = [
  "test/cli/commands/ansible/vault.ids.integration.test.ts",
  "test/cli/run/interrupted-runs.slow.test.ts",
  "test/provisioning/engine/ansible-oracle.slow.test.ts",
  "test/provisioning/engine/machine/outlive-connection.integration.test.ts",
  "test/provisioning/engine/side-by-side.{integration,slow}.test.ts",
  "test/provisioning/engine/task/prefetch/*.equivalence.slow.test.ts",
  "test/provisioning/engine/task/prefetch/bulk-items.integration.test.ts",
  "test/provisioning/fuzz-*.slow.test.ts",
  "test/provisioning/host-scripts/facts/facts-script.integration.test.ts",
  "test/provisioning/modules/databases.slow.test.ts",
  "test/provisioning/modules/dnf/dnf.slow.test.ts",
  "test/provisioning/modules/docker/docker.slow.test.ts",
  "test/provisioning/modules/files/synchronize.slow.test.ts",
  "test/provisioning/modules/idempotence.container.slow.test.ts",
  "test/provisioning/third-party/{action-process,host-program,module-registry}.integration.test.ts",
  "test/provisioning/third-party/newest-ansible.slow.test.ts",
  "test/provisioning/third-party/python-plugins.{cached-facts,real-ansible,untrusted-hosts}.integration.test.ts",
  "test/provisioning/transport/ssh/openssh-parity.integration.test.ts",
  "test/provisioning/transport/ssh/program/ssh-program.integration.test.ts",
  "test/provisioning/transport/typed-password.slow.test.ts",
  "test/roles/spark/driver.slow.test.ts",
];
