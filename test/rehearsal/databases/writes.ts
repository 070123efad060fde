/** Reads what the shop's writers have had acknowledged, and checks it against the database. */
import { expect } from "vitest";
import { type DatabaseCluster, until } from "./cluster.ts";

export interface Write {
  readonly id: string;
  /** Milliseconds since the epoch. All hosts share this machine's clock. */
  readonly at: number;
  readonly server: string;
}

export async function acknowledged(
  cluster: DatabaseCluster,
  agents = cluster.groups.agents,
): Promise<Write[]> {
  const script = "grep -rhaE --include='stdout*' '^[0-9a-f-]{36}[|]' /var/lib/mesos || true";
  const logs = await Promise.all(agents.map((host) => cluster.shell(host, script)));
  return [...logs.join("\n").matchAll(/^(.{36})\|([\d.]+)\|(\S+)$/gm)]
    .map(([, id, seconds, server]) => ({ id, at: Number(seconds) * 1_000, server }))
    .sort((one, other) => one.at - other.at);
}

/** Waits for a write that began after this call. */
export async function writesResume(cluster: DatabaseCluster, agents?: readonly string[]): Promise<void> {
  const since = Date.now();
  await until("writes resume", async () => (await acknowledged(cluster, agents)).at(-1)?.at > since);
}

export async function lostWrites(cluster: DatabaseCluster, writes: readonly Write[]): Promise<Write[]> {
  const stored = new Set(
    (await until("the database answers", () => cluster.sql("TABLE orders"))).split("\n"),
  );
  return writes.filter(({ id }) => !stored.has(id));
}

export const longestGapSeconds = (writes: readonly Write[], since: number): number =>
  Math.max(...writes.map(({ at }, index) => (at > since ? at - (writes[index - 1]?.at ?? at) : 0))) / 1_000;

/** Checks the writes since a time: none is lost, and no former primary acknowledged one after its successor had. */
export async function expectSafeWrites(cluster: DatabaseCluster, since: number): Promise<Write[]> {
  await writesResume(cluster);
  const all = await acknowledged(cluster);
  const writes = all.filter(({ at }) => at > since);
  expect(await lostWrites(cluster, writes)).toEqual([]);
  const servers = writes.map(({ server }) => server).filter((one, index, all) => one !== all[index - 1]);
  expect(servers).toEqual([...new Set(servers)]);
  process.stdout.write(
    `  ${writes.length} rows, longest gap ${longestGapSeconds(all, since).toFixed(1)} s\n`,
  );
  return writes;
}
