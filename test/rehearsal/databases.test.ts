/** A Compose project on the replicated databases, under continuous inserts. The release files have the faults. */
import { existsSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCompose } from "../support/compose.ts";
import { changesOf } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { DatabaseCluster, s3Server, until } from "./databases/cluster.ts";
import { acknowledged, expectSafeWrites, lostWrites, writesResume } from "./databases/writes.ts";

const missing = whyNoCompose ?? (!existsSync(s3Server) && "moto is not installed");

describe.skipIf(because(missing))("two database hosts and a witness", { concurrent: false }, () => {
  let cluster: DatabaseCluster;
  skipAfterFailure();
  beforeAll(async () => {
    cluster = new DatabaseCluster();
    await cluster.start("databases");
  });
  afterAll(() => cluster?.remove());

  test("a marked service becomes a database whose owner is no superuser", async () => {
    await cluster.deploy();
    await writesResume(cluster);
    const identity =
      "SELECT current_database(), rolname, rolsuper FROM pg_roles WHERE rolname = current_user";
    expect(await cluster.sql(identity)).toBe("postgres|postgres|f");
  });

  test("a switchover loses no row", async () => {
    const [since, before] = [Date.now(), await cluster.settled()];
    await cluster.succeed("db", "switchover");
    expect((await cluster.settled()).host).not.toBe(before.host);
    await expectSafeWrites(cluster, since);
  });

  test("a new password in .env replaces the old one, and the init scripts do not run again", async () => {
    const old = cluster.env.PASSWORD;
    cluster.env.PASSWORD = "second-Zr4-password";
    await cluster.deploy("--yes");
    await writesResume(cluster);
    const login = await cluster.run(
      "app",
      "exec",
      "/shop/db",
      "--",
      "env",
      `PGPASSWORD=${old}`,
      "psql",
      "-c",
      "",
    );
    expect(login.stderr).toContain("password authentication failed");
    expect(await cluster.sql("TABLE runs")).toBe("01-schema.sql");
  });

  test("a dropped table comes back with every row", async () => {
    await until("there is a backup", async () => (await cluster.settled()).backups.window);
    await cluster.succeed("app", "scale", "/shop/writer", "0");
    const [writes, time] = [await acknowledged(cluster), new Date().toISOString()];
    await cluster.sql("DROP TABLE orders");
    expect(await cluster.succeed("db", "restore", "/shop/db", "--time", time, "--yes")).toContain(
      "is kept as",
    );
    expect(await lostWrites(cluster, writes)).toEqual([]);
  });

  test("a database host's certificate means nothing to the cluster", async () => {
    const address = cluster.hosts.addresses.get("master1");
    const client = (file: string, port: number) =>
      `timeout 20 openssl s_client -quiet -connect ${address}:${port} -cert /etc/provision/${file}/host.pem 2>&1 || true`;
    expect(await cluster.shell("master1", `echo srvr | ${client("tls", 2181)}`)).toContain("Mode:");
    expect(await cluster.shell("agent1", `echo srvr | ${client("database/tls", 2181)}`)).not.toContain(
      "Mode:",
    );
    const request = `printf 'GET /v2/apps HTTP/1.0\\r\\nHost: ${address}\\r\\n\\r\\n'`;
    expect(await cluster.shell("agent1", `${request} | ${client("database/tls", 8080)}`)).toContain(" 403 ");
    const read = await cluster.shell(
      "agent1",
      `provision-database psql -c "SELECT pg_read_file('/etc/provision/tls/host.pem')" 2>&1 || true`,
    );
    expect(read).toContain("Permission denied");
  });

  test("a second run changes nothing, and destroying the project keeps its database", async () => {
    for (const mode of [[], ["--check"]]) {
      const ran = await cluster.run("run", "--json", ...mode);
      expect([ran.code, changesOf(ran)]).toEqual([0, []]);
    }
    await cluster.succeed("app", "destroy", "/shop", "--group");
    expect(await cluster.succeed("db", "list")).toContain("/shop/db");
  });
});
