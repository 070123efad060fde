/** The steps of docs/apps/replicated-postgres.md and of its reference, from an import to the loss of all hosts. */
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCompose } from "../support/compose.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { DatabaseCluster, s3Server, until } from "./databases/cluster.ts";
import { acknowledged, expectSafeWrites, lostWrites, writesResume } from "./databases/writes.ts";

const missing = whyNoCompose ?? (!existsSync(s3Server) && "moto is not installed");

describe.skipIf(because(missing))("the replicated databases", { concurrent: false }, () => {
  let cluster: DatabaseCluster;
  const inBlog = (...args: string[]) => cluster.succeed("app", "exec", "/blog/db", "--", ...args);

  function deployBlog(more: object = {}, ...args: string[]) {
    const environment = { POSTGRES_USER: "blog", POSTGRES_PASSWORD: "blog-Kp2-password" };
    const db = { image: cluster.env.IMAGE, environment, volumes: ["data:/var/lib/postgresql/data"], ...more };
    writeFileSync(
      cluster.file("blog.yml"),
      JSON.stringify({ name: "blog", services: { db }, volumes: { data: {} } }),
    );
    return cluster.run("app", "deploy", cluster.file("blog.yml"), "--yes", ...args);
  }
  const marked = { "x-provision": { database: "postgres", preview: { clean: false } } };

  skipAfterFailure();
  beforeAll(async () => {
    cluster = new DatabaseCluster();
    await cluster.start("database-lifecycle");
    await cluster.deploy();
  });
  afterAll(() => cluster?.remove());

  test("import a container's data, which a deploy alone would leave behind", async () => {
    expect(await deployBlog()).toMatchObject({ code: 0 });
    const fill = "CREATE TABLE posts AS SELECT generate_series(1, 1000) AS id";
    await until("the blog has posts", () => inBlog("psql", "-h", "127.0.0.1", "-U", "blog", "-c", fill));
    await cluster.succeed("volume", "backup", "/blog");
    expect((await deployBlog(marked)).stderr).toContain("provision db import /blog/db");
    await cluster.succeed("db", "import", "/blog/db", "--yes");
    expect(await deployBlog(marked)).toMatchObject({ code: 0 });
    expect(await cluster.sql("SELECT count(*) FROM posts", "/blog/db")).toBe("1000");
    expect(await cluster.succeed("volume", "list")).toContain("/blog");
  });

  test("keep projects out of each other's databases", async () => {
    await expect(inBlog("psql", "-d", "postgres", "-c", "")).rejects.toThrow(
      "permission denied for database",
    );
    await expect(inBlog("psql", "-U", "provision_admin", "-c", "")).rejects.toThrow(/certificate|pg_hba/);
    const direct = cluster.hosts.addresses.get("agent1");
    await expect(inBlog("psql", "-h", direct, "-p", "956", "-c", "")).rejects.toThrow("refused");
  });

  test("restore one project, and leave the other untouched", async () => {
    await until("there is a backup", async () => (await cluster.settled()).backups.window);
    const [since, time] = [Date.now(), new Date().toISOString()];
    await cluster.sql("DELETE FROM posts", "/blog/db");
    await cluster.succeed("db", "restore", "/blog/db", "--time", time, "--yes");
    expect(await cluster.sql("SELECT count(*) FROM posts", "/blog/db")).toBe("1000");
    await expectSafeWrites(cluster, since);
  });

  test("fill a preview, which runs its own server", async () => {
    expect(await deployBlog(marked, "--preview", "pr-1", "--data-from", "/blog")).toMatchObject({ code: 0 });
    const inPreview = (query: string) =>
      cluster.succeed("app", "exec", "/previews/blog/pr-1/db", "--", "psql", "-U", "blog", "-qAtc", query);
    expect(await inPreview("WITH gone AS (DELETE FROM posts RETURNING 1) SELECT count(*) FROM gone")).toBe(
      "1000\n",
    );
    expect(await cluster.sql("SELECT count(*) FROM posts", "/blog/db")).toBe("1000");
    await cluster.succeed("app", "preview", "rm", "blog/pr-1");
  });

  test("take a third host that is in no other group, in place of the witness", async () => {
    const since = Date.now();
    await cluster.add(["db3"]);
    cluster.groups = { ...cluster.groups, databases: ["agent1", "agent2", "db3"] };
    await cluster.provision();
    await cluster.settled();
    expect(await cluster.shell("master1", "systemctl is-active provision-etcd || true")).toBe("inactive");
    await expectSafeWrites(cluster, since);
  });

  test("switch over before the primary reboots", async () => {
    const [since, { host }] = [Date.now(), await cluster.settled()];
    await cluster.succeed("reboot", "--limit", host, "--yes");
    expect((await cluster.settled()).change).toMatchObject({ from: host, isPlanned: true });
    await expectSafeWrites(cluster, since);
  });

  test("get their witness back when the third host is decommissioned", async () => {
    const since = Date.now();
    await cluster.succeed("decommission", "db3", "--yes");
    cluster.groups = { ...cluster.groups, databases: ["agent1", "agent2"] };
    await cluster.provision();
    await until("etcd has three members", async () => {
      const { unreachableVoters } = JSON.parse(await cluster.shell("agent1", "provision-database status"));
      return unreachableVoters.length === 0;
    });
    await cluster.settled();
    expect(
      await lostWrites(
        cluster,
        (await acknowledged(cluster)).filter(({ at }) => at > since),
      ),
    ).toEqual([]);
  });

  test("lose at most a minute with all hosts", async () => {
    await cluster.succeed("backup", "--repository");
    await cluster.add(["new1", "new2", "new3"]);
    // The rows of this time are in no backup, only in the archived WAL.
    await sleep(75_000);
    const writes = await acknowledged(cluster);
    await Promise.all(["master1", "agent1", "agent2"].map(cluster.hosts.kill));
    cluster.groups = { master: "new1", agents: ["new2", "new3"], databases: ["new2", "new3"] };
    await cluster.provision();
    await cluster.loadImage();
    await cluster.succeed("restore", "--repository", "--yes", "--plain");
    const [firstLost = writes.at(-1)] = await lostWrites(cluster, writes);
    process.stdout.write(`  lost the last ${((writes.at(-1).at - firstLost.at) / 1_000).toFixed(1)} s\n`);
    expect(writes.at(-1).at - firstLost.at).toBeLessThan(60_000);
    expect(await until("the blog answers", () => cluster.sql("SELECT count(*) FROM posts", "/blog/db"))).toBe(
      "1000",
    );
    await writesResume(cluster);
  });
});
