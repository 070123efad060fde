/** A job runs test files with Vitest, or one command. Paths are relative to the repository. */
export type Job = {
  readonly name: string;
  /** The expected duration on two idle cores. */
  readonly minutes: number;
  /** Replaces `releaseLimitMinutes`, for a job that cannot be split. */
  readonly limitMinutes?: number;
  readonly env?: Readonly<Record<string, string>>;
} & ({ readonly files: readonly string[] } | { readonly command: readonly string[] });

/** A release job is killed after this time. Split a job that comes close to it. */
export const releaseLimitMinutes = 25;
