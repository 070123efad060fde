/** Builds the environment in which `provision` runs against a rehearsal's hosts. Pure. */

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Unsets variables that name a cluster in the caller's shell. They would override our inventories, and the tests would
 * change that real cluster.
 */
export const commandEnvironment = (env: Environment, inventories: readonly string[]): Environment => ({
  ...env,
  PROVISION_INVENTORY: undefined,
  PROVISION_MARATHON_URL: undefined,
  PROVISION_TOKEN: undefined,
  ANSIBLE_INVENTORY: inventories.join(),
});
