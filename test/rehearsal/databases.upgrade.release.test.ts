/** The major upgrade of docs/apps/replicated-postgres.md, from Debian 12's PostgreSQL to Debian 13's. */
import { existsSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCompose } from "../support/compose.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { DatabaseCluster, s3Server } from "./databases/cluster.ts";
import { acknowledged, expectSafeWrites, lostWrites, writesResume } from "./databases/writes.ts";

const missing = whyNoCompose ?? (!existsSync(s3Server) && "moto is not installed");

describe.skipIf(because(missing))("the replicated databases", { concurrent: false }, () => {
  let cluster: DatabaseCluster;
  skipAfterFailure();
  beforeAll(async () => {
    cluster = new DatabaseCluster();
    await cluster.start("database-upgrade");
    await cluster.deploy();
  });
  afterAll(() => cluster?.remove());

  test("move to a new major version through a dump", async () => {
    const before = (await cluster.settled()).majorVersion;
    await cluster.succeed("app", "stop", "/shop/writer");
    const writes = await acknowledged(cluster);
    const dump = await cluster.succeed("app", "exec", "/shop/db", "--", "pg_dump", "--no-owner", "--no-acl");
    writeFileSync(cluster.file("shop.sql"), dump);
    await cluster.add(["next1", "next2"], "debian:trixie");
    cluster.groups = { ...cluster.groups, databases: ["next1", "next2"] };
    await cluster.provision();
    const { majorVersion } = await cluster.settled();
    expect(majorVersion).toBeGreaterThan(before);
    await cluster.succeed("db", "import", "/shop/db", "--file", cluster.file("shop.sql"), "--yes");
    await expect(cluster.deploy()).rejects.toThrow("use an image of that version");
    // The service needs only psql from its image, and the old one's works.
    const relabel = `printf 'FROM ${cluster.env.IMAGE}\\nENV PG_MAJOR=${majorVersion}\\n' | docker build -t next:1 -`;
    await Promise.all(cluster.groups.agents.map((host) => cluster.shell(host, relabel)));
    cluster.env.IMAGE = "next:1";
    await cluster.deploy();
    expect(await lostWrites(cluster, writes)).toEqual([]);
    await cluster.succeed("db", "backup");
    await cluster.succeed("db", "verify");
  });

  // That release's Patroni uses another API of etcd.
  test("lose no row in a partition on the new version", async () => {
    const [since, { host }] = [Date.now(), await cluster.settled()];
    const replica = cluster.groups.databases.find((one) => one !== host);
    await cluster.whileCutOff(host, async () => {
      await cluster.settled([replica]);
      await writesResume(cluster);
    });
    expect((await cluster.settled()).host).toBe(replica);
    await expectSafeWrites(cluster, since);
  });
});
