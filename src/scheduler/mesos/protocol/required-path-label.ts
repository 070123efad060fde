/** Returns the container label that keeps Docker from creating the missing host path that is mounted at `containerPath`. */
export const requiredPathLabel = (containerPath: string): string =>
  `provision.required-path=${containerPath}`;
