/** Builds what Marathon reports about the database hosts. */
import type { Databases } from "../../src/scheduler/databases.ts";

export const hostStatus = {
  role: "replica",
  state: "running",
  disk: { totalBytes: 100 * 2 ** 30, freeBytes: 50 * 2 ** 30 },
  unreachableVoters: [],
} as const;

export const replica = (host: string, more: object = {}) => ({
  host,
  isSynchronous: true,
  lagBytes: 0,
  lagSeconds: 0,
  ...more,
});

export interface DatabaseFaults {
  /** The first is the primary. */
  readonly names?: readonly string[];
  readonly dead?: readonly string[];
  readonly statuses?: Readonly<Record<string, object>>;
  readonly primary?: Partial<Databases["primary"]> | null;
}

export function databaseView({
  names = ["d1", "d2", "d3"],
  dead = [],
  statuses = {},
  primary,
}: DatabaseFaults = {}): Databases {
  const [host, ...others] = names;
  return {
    hosts: names.map((name) =>
      dead.includes(name)
        ? { name, failure: "timed out" }
        : {
            name,
            status: {
              ...hostStatus,
              role: name === host ? "primary" : "replica",
              unreachableVoters: dead,
              ...statuses[name],
            },
          },
    ),
    primary:
      primary === null
        ? undefined
        : {
            host,
            majorVersion: 17,
            replication: "synchronous",
            replicas: others
              .filter((name) => !dead.includes(name))
              .map((name, index) => replica(name, { isSynchronous: index === 0 })),
            databases: [{ id: "/shop/db", name: "shop", owner: "shop", bytes: 8 * 2 ** 20, replaced: [] }],
            backups: {},
            operations: [],
            ...primary,
          },
  };
}
