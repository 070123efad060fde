/** Counts of what this process does beside deciding: for `/metrics`, and for nothing that is decided. */
export const chores = {
  recoverySeconds: 0,
  fetched: 0,
  notFetched: 0,
  removed: 0,
  notRemoved: 0,
  /** Of the last sweep: sandboxes of ended tasks that were too young to go, and how old they may become. */
  keptSandboxes: 0,
  sandboxSeconds: 0,
};
