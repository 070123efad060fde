/** Faults of the replicated databases, under continuous inserts from a client on each database host. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { whyNoCompose } from "../support/compose.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { DatabaseCluster, s3Server, until } from "./databases/cluster.ts";
import { acknowledged, expectSafeWrites, writesResume } from "./databases/writes.ts";

const missing = whyNoCompose ?? (!existsSync(s3Server) && "moto is not installed");
const data = "/var/lib/provision-database";

describe.skipIf(because(missing))("no acknowledged row is lost", { concurrent: false }, () => {
  let cluster: DatabaseCluster;
  let [since, primary, replica] = [0, "", ""];
  const admin = (host: string, query: string) =>
    cluster.shell(host, `provision-database psql -qAtc "${query}"`);
  const writeWal = (host: string, files: number) =>
    cluster.shell(
      host,
      `for _ in $(seq ${files}); do echo 'SELECT pg_current_xact_id(); SELECT pg_switch_wal();'; done | provision-database psql -q >/dev/null`,
    );
  const doctor = async () => (await cluster.run("doctor", "--json")).stdout;

  skipAfterFailure();
  beforeAll(async () => {
    cluster = new DatabaseCluster();
    cluster.variables.cluster_database_max_wal_mb = 128;
    await cluster.start("database-faults");
    await cluster.deploy();
  });
  beforeEach(async () => {
    primary = (await cluster.settled()).host;
    replica = cluster.groups.databases.find((host) => host !== primary);
    await writesResume(cluster, [primary]);
    await writesResume(cluster, [replica]);
    since = Date.now();
  });
  afterAll(() => cluster?.remove());

  async function expectFailover(): Promise<void> {
    expect(await cluster.settled()).toMatchObject({
      host: replica,
      change: { from: primary, isPlanned: false },
    });
    await expectSafeWrites(cluster, since);
  }

  test("when the primary loses power, and it rejoins", async () => {
    await cluster.hosts.kill(primary);
    await writesResume(cluster, [replica]);
    await cluster.hosts.start(primary);
    await expectFailover();
    expect(await doctor()).toContain("database-failover");
  });

  test("when the primary is cut off with its own client", async () => {
    await cluster.whileCutOff(primary, async () => {
      await cluster.settled([replica]);
      await writesResume(cluster, [replica]);
    });
    await expectFailover();
  });

  test("when the primary freezes for 30 s", async () => {
    await cluster.hosts.whileHit({ kind: "pause", hosts: [primary], text: "pause" }, () => sleep(30_000));
    // For a moment, the thawed host reports what was true before.
    await until("the former primary steps down", async () => (await cluster.settled()).host === replica);
    await expectFailover();
  });

  test("and writes continue without ZooKeeper and without etcd", async () => {
    const hosts = [primary, replica, "master1"];
    await cluster.shell("master1", "systemctl stop zookeeper");
    await Promise.all(hosts.map((host) => cluster.shell(host, "systemctl stop provision-etcd")));
    // Twice the primary's lease.
    await sleep(40_000);
    const times = (await acknowledged(cluster)).map(({ at }) => Math.floor((at - since) / 10_000));
    await Promise.all(hosts.map((host) => cluster.shell(host, "systemctl start provision-etcd")));
    await cluster.shell("master1", "systemctl start zookeeper");
    expect(times).toEqual(expect.arrayContaining([0, 1, 2, 3]));
    await expectSafeWrites(cluster, since);
    expect((await cluster.settled()).host).toBe(primary);
  });

  test("and a dead replica holds back no WAL, and is copied again", async () => {
    await cluster.shell(replica, "systemctl stop provision-patroni");
    await writesResume(cluster);
    expect(await doctor()).toContain("database-unreplicated");
    await writeWal(primary, 20);
    await until("the old WAL is gone", async () => {
      await admin(primary, "CHECKPOINT");
      const query = "SELECT count(*) FROM pg_ls_waldir() WHERE name <= pg_walfile_name(pg_current_wal_lsn())";
      return Number(await admin(primary, query)) < 15;
    });
    await cluster.shell(replica, "systemctl start provision-patroni");
    expect((await cluster.settled()).host).toBe(primary);
    await expectSafeWrites(cluster, since);
  });

  test("and a hanging repository holds back no WAL, and gets a new backup", async () => {
    const backups = async () => (await cluster.settled()).backups;
    await cluster.whileS3Hangs(async () => {
      await writeWal(primary, 20);
      await until("archiving is reported", async () => (await backups()).archiveFailure);
      const waiting = `ls ${data}/data/pg_wal/archive_status | grep -c ready`;
      await until("the backlog is bounded", async () => Number(await cluster.shell(primary, waiting)) < 10);
      expect(await doctor()).toContain("database-archiv");
    });
    await until("a backup follows", async () => !(await backups()).archiveFailure, 300);
    await cluster.succeed("db", "verify");
    await expectSafeWrites(cluster, since);
  });

  test("when the primary's disk is full", async () => {
    const small = `systemctl stop provision-patroni provision-database
      mv ${data} ${data}.old; mkdir ${data}; mount -t tmpfs -o size=900m tmpfs ${data}
      cp -aT ${data}.old ${data}; systemctl start provision-patroni provision-database`;
    await cluster.shell(replica, small);
    await cluster.settled();
    await cluster.succeed("db", "switchover");
    [since, primary, replica] = [Date.now(), replica, primary];
    await cluster.settled();
    await cluster.shell(primary, `cat /dev/zero >${data}/full 2>/dev/null || true`);
    expect(await doctor()).toContain("database-disk");
    await writeWal(primary, 100).catch(() => undefined);
    await cluster.settled([replica]);
    await writesResume(cluster);
    await cluster.shell(primary, `rm ${data}/full`);
    await expectFailover();
  });
});
