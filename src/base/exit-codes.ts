/** What the process says by its exit code, in rising order of weight: an unreachable host wins over a failed one. */
export const exitCodes = {
  fine: 0,
  nothingRun: 1,
  /** Of any throw that nobody expected, however much was run. */
  defect: 1,
  hostFailed: 2,
  hostUnreachable: 4,
  /** A playbook or a role cannot be parsed. It is Ansible's number for that too. */
  notParsed: 4,
  interrupted: 130,
} as const;
