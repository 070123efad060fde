/**
 * A project's way from a PostgreSQL container to a replicated database and into a preview, on real daemons with Docker.
 * `extra_hosts` takes the place of HAProxy and DNS. The tests build on each other.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../../../src/base/process/run-program.ts";
import { composeEnv, whyNoCompose } from "../../../support/compose.ts";
import { because } from "../../../support/skip-reasons.ts";
import { finished, waitOptions } from "../../../support/tls-cluster.ts";
import { VolumeCluster, whyNoVolumeCluster } from "../../../support/volume-cluster.ts";
import { startDatabaseHost } from "./fake-database-host.ts";

const image = "provision-test/postgres:init-scripts";
const password = "0123456789abcdef";

class ComposeCluster extends VolumeCluster {
  override env(user?: string): NodeJS.ProcessEnv {
    return { ...super.env(user), ...composeEnv };
  }
}

describe.skipIf(because(whyNoVolumeCluster ?? whyNoCompose))("a replicated database", () => {
  let cluster: ComposeCluster;
  let host: Awaited<ReturnType<typeof startDatabaseHost>>;
  const deploy = ["app", "deploy", "compose.yml"];
  const write = (file: string, text: string) => writeFileSync(join(cluster.directory, file), text);
  const inContainer = (sql: string, app = "/shop/db") => [
    "app",
    "exec",
    app,
    "--",
    "psql",
    "-U",
    "shop",
    "-qAtc",
    sql,
  ];
  const psql = async (sql: string) =>
    (await cluster.succeed(["db", "psql", "/shop/db", "--", "-qAtc", sql])).trim();
  const appIds = async () =>
    JSON.parse(await cluster.request("standby", "GET /v2/apps")).apps.map(({ id }) => id);

  function describeProject(keys: string, name = "shop"): void {
    const names = ["db", "provision-import-db"].map((one) => `"${one}.${name}.vip.mesos:${host.gateway}"`);
    write(
      "compose.yml",
      `name: ${name}
services:
  db:
    image: ${image}
    environment: {POSTGRES_USER: ${name}, POSTGRES_PASSWORD: $PASSWORD}
    extra_hosts: [${names}]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s}
    ${keys}
volumes: {pg: {}}`,
    );
  }
  const volumes = "volumes: [pg:/var/lib/postgresql/data, ./init:/docker-entrypoint-initdb.d:ro]";
  const marked = `${volumes}\n    x-provision: {database: postgres}`;

  beforeAll(async () => {
    cluster = new ComposeCluster();
    host = await startDatabaseHost();
    mkdirSync(join(cluster.directory, "marathon/conf"), { recursive: true });
    write("marathon/conf/database_settings_file", host.settingsFile);
    const script = join(import.meta.dirname, "../../../support/postgres-image.sh");
    await Promise.all([
      runProgram("sh", ["-c", 'docker image inspect "$1" >/dev/null || sh "$0" "$1"', script, image]),
      cluster.startWithAgents(27_420, 2000, ["localhost"]),
    ]);
    const { ann } = cluster.users;
    cluster.setUsers({ ...cluster.users, ann: { ...ann, groups: ["/shop", "/blog", "/previews/shop"] } });
    mkdirSync(join(cluster.directory, "init"));
    write(
      "init/1.sql",
      "create extension citext; create table users (email citext); insert into users values ('seed')",
    );
    write(".env", `PASSWORD=${password}\n`);
    describeProject(volumes);
    await cluster.succeed(deploy);
    await cluster.succeed(
      inContainer("create table big as select md5(i::text) from generate_series(1, 100000) i"),
    );
  });
  afterAll(() => cluster.stop().finally(() => host.stop()));

  test("a container with data must be imported first, with all that it has", async () => {
    describeProject(marked);
    expect(await cluster.fail(deploy)).toContain("provision db import /shop/db");
    await cluster.succeed(inContainer("create role reports"));
    expect(await cluster.fail(["db", "import", "/shop/db", "-y"])).toContain(
      "leaves these behind: the role reports",
    );
    await cluster.succeed(inContainer("drop role reports"));
  });

  test("an import that fails leaves the container writable", async () => {
    await cluster.succeed(inContainer("create function a() returns int leakproof return 1"));
    expect(await cluster.fail(["db", "import", "/shop/db", "-y"])).toMatch(
      /only superuser.*accepts writes again/,
    );
    await cluster.succeed(inContainer("drop function a"));
    expect(await appIds()).toEqual(["/shop/db"]);
  });

  test("so does an interrupted one", async () => {
    const child = cluster.spawnCli(["db", "import", "/shop/db", "-y"]);
    child.stderr.on("data", (text) => `${text}`.includes("Copying") && child.kill("SIGINT"));
    expect((await finished(child)).stderr).toContain("accepts writes again");
    await cluster.succeed(inContainer("insert into users values ('ann')"));
    expect(await appIds()).toEqual(["/shop/db"]);
  });

  test("a write after the import stops the deploy until the next import", async () => {
    await cluster.succeed(["db", "import", "/shop/db", "-y"]);
    expect(await cluster.fail(inContainer("insert into users values ('refused')"))).toContain("read-only");
    await cluster.succeed(inContainer("begin read write; insert into users values ('late'); commit"));
    expect(await cluster.fail(deploy)).toContain("accepted writes since the import");
    expect(await cluster.succeed(["db", "import", "/shop/db", "-y"])).toContain("is kept as replaced_");
    await cluster.succeed(deploy);
    expect(await psql("select string_agg(email, ' '), (select count(*) from big) from users")).toBe(
      "seed ann late|100000",
    );
    expect(await cluster.volumesOf("/shop")).toHaveLength(1);
  });

  test("an unchanged deploy changes nothing, and a new password applies without a warning", async () => {
    const tasks = async () => (await cluster.tasksOf("/shop/db")).map(({ id }) => id);
    const before = await tasks();
    await cluster.succeed(deploy);
    expect(await tasks()).toEqual(before);
    write(".env", `PASSWORD=new${password}\n`);
    expect(await cluster.cli(deploy)).toMatchObject({ code: 0, stderr: "" });
    expect(await psql("select current_user")).toBe("shop");
  });

  test("a dump made through the service fills new hosts, unless it is truncated", async () => {
    const dump = await cluster.succeed([
      "app",
      "exec",
      "/shop/db",
      "--",
      "pg_dump",
      "--no-owner",
      "--no-acl",
    ]);
    host.lose("/shop/db");
    expect(await cluster.fail(deploy)).toContain("the database hosts lack its database");
    write("dump.sql", dump.slice(0, -10_000));
    expect(await cluster.fail(["db", "import", "/shop/db", "-y", "--file", "dump.sql"])).toContain(
      "is incomplete",
    );
    write("dump.sql", dump);
    await cluster.succeed(["db", "import", "/shop/db", "-y", "--file", "dump.sql"]);
    expect(await psql("select count(*) from users")).toBe("3");
  });

  test("a preview gets the current data, cleaned and with another password, even without a volume", async () => {
    const clean = `psql -c "update users set email = 'clean'"`;
    describeProject(
      `volumes: [./init:/docker-entrypoint-initdb.d:ro]\n    x-provision: {database: postgres, preview: {clean: ${JSON.stringify(clean)}}}`,
    );
    await cluster.succeed([...deploy, "--preview", "a", "--data-from", "/shop"]);
    const id = "/previews/shop/a/db";
    expect(await cluster.succeed(inContainer("select string_agg(email, ' ') from users", id))).toBe(
      "clean clean clean\n",
    );
    expect(await cluster.succeed(["app", "exec", id, "--", "env"])).not.toContain(password);
    expect(await psql("select count(*) from users where email = 'clean'")).toBe("0");
  });

  test("the dump loads into a container again", async () => {
    describeProject("volumes: [/var/lib/postgresql/data]");
    expect((await cluster.cli([...deploy, "--yes"])).stderr).toContain("The database is kept");
    const load = [
      "app",
      "exec",
      "/shop/db",
      "--",
      "psql",
      "-U",
      "shop",
      "-1",
      "-v",
      "ON_ERROR_STOP=1",
      "-f",
      "-",
    ];
    await cluster.succeed(load, readFileSync(join(cluster.directory, "dump.sql"), "utf8"));
    expect(await cluster.succeed(inContainer("select count(*) from users"))).toBe("3\n");
  });

  test("a failing init script fails the deploy, the next one continues, and destroy keeps the database", async () => {
    write("init/2.sql", "insert into missing values (1)");
    describeProject(marked, "blog");
    expect(await cluster.fail(deploy)).toMatch(/"missing" does not exist.*the init script 2.sql failed/);
    write("init/2.sql", "insert into users values ('second')");
    await cluster.succeed(deploy);
    expect(await cluster.succeed(["app", "destroy", "/blog", "--group"])).toContain(
      "The database blog was kept",
    );
    await expect
      .poll(() => host.sql("select string_agg(email, ' ') from users", "blog"), waitOptions)
      .toBe("seed second");
  });
});
