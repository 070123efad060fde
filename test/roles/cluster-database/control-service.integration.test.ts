/** The control service's rules, against a real PostgreSQL. test/rehearsal/databases.test.ts covers whole hosts. */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { packageRoot } from "../../support/provision.ts";
import { because } from "../../support/skip-reasons.ts";

const bin = globSync("/usr/lib/postgresql/*/bin").sort().at(-1);
const hasDriver = spawnSync("/usr/bin/python3", ["-c", "import psycopg2"]).status === 0;
const missing = (!bin || !hasDriver || process.getuid() !== 0) && "needs root, PostgreSQL and psycopg2";

describe.skipIf(because(missing))("the databases' control service", () => {
  let directory: string;
  const asPostgres = (...argv: string[]) =>
    spawnSync("runuser", ["-u", "postgres", "--", ...argv], {
      cwd: directory,
      env: { PATH: process.env.PATH, PROVISION_DATABASE_ETC: directory },
      encoding: "utf8",
    });
  const psql = (user: string, database: string, query: string) => {
    const { stdout, stderr } = asPostgres(
      `${bin}/psql`,
      "-h",
      `${directory}/sockets`,
      "-U",
      user,
      "-qAtc",
      query,
      database,
    );
    return (stdout + stderr).trim();
  };

  /** Returns the value of an expression, or the text of its refusal. `args` has the other arguments. */
  function python(expression: string, ...args: unknown[]) {
    const program = `import json, sys
from provision_database import archive, catalog, host, repository, rollout, session
args = json.loads(sys.argv[1])
try: print(json.dumps(${expression}))
except host.Refusal as refusal: print(json.dumps(str(refusal)))`;
    const { stdout, stderr } = asPostgres("/usr/bin/python3", "-Bc", program, JSON.stringify(args));
    expect(stderr).toBe("");
    return JSON.parse(stdout);
  }
  const create = (id: string, name: string, owner = name, isDryRun = false) =>
    python("catalog.create(catalog.Service(*args[:3]), 'secret', args[3])", id, name, owner, isDryRun);
  const listed = (id: string) => python("catalog.describe(session.Session())").find((one) => one.id === id);

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "provision-control-"));
    cpSync(join(packageRoot, "roles/cluster-database/files"), directory, { recursive: true });
    mkdirSync(join(directory, "sockets"));
    const repository = { location: "/proc/no-repository", environment: {}, key: "key", keyId: "id" };
    const settings = { format: 1, directory, ports: { postgres: 5432 }, maxWalMb: 32, repository };
    writeFileSync(join(directory, "settings.json"), JSON.stringify(settings));
    execFileSync("chown", ["-R", "postgres", directory]);
    asPostgres(`${bin}/initdb`, "--no-sync", "-E", "UTF8", "-U", "provision_admin", "-A", "trust", "data");
    const options = `-k ${directory}/sockets -c listen_addresses= -c fsync=off`;
    asPostgres(`${bin}/pg_ctl`, "start", "-D", "data", "-l", "log", "-o", options);
    python("session.initialize()");
  });
  afterAll(() => {
    asPostgres(`${bin}/pg_ctl`, "stop", "-D", "data", "-m", "immediate");
    rmSync(directory, { recursive: true });
  });

  test("creates a database once, and not in a dry run", () => {
    expect([create("/a/db", "a", "a", true), listed("/a/db")]).toEqual([true, undefined]);
    expect([create("/a/db", "a"), create("/a/db", "a")]).toEqual([true, false]);
    expect(listed("/a/db")).toMatchObject({ name: "a", owner: "a", replaced: [] });
  });

  test("keeps any name as text", () => {
    const name = `é"; DROP ROLE a; -- %s {}`;
    expect(create("/quoted/db", name)).toBe(true);
    expect(listed("/quoted/db")).toMatchObject({ name, owner: name });
  });

  test.each([
    ["another service's database", "/b/db", "a", "b", "change POSTGRES_DB"],
    ["another service's owner", "/b/db", "b", "a", "change POSTGRES_USER"],
    ["the superuser", "/b/db", "b", "provision_admin", "is reserved"],
    ["a template", "/b/db", "template1", "b", "is reserved"],
    ["a name that PostgreSQL would truncate", "/b/db", "é".repeat(32), "b", "1 to 63 bytes"],
    ["a new name", "/a/db", "other", "a", 'set it to "a" again'],
  ])("refuses %s", (_, id, name, owner, error) => {
    expect(create(id, name, owner)).toContain(error);
  });

  test("an owner reaches no other database, and cannot claim one", () => {
    create("/c/db", "postgres");
    expect(psql("postgres", "postgres", "SELECT 1")).toBe("1");
    for (const other of ["a", "template1"])
      expect(psql("postgres", other, "")).toContain("permission denied");
    expect(psql("postgres", "postgres", "COMMENT ON ROLE postgres IS ''")).toMatch(
      /must have|permission denied/,
    );
  });

  test("only the newest staged database replaces the service's, which is kept until it is deleted", () => {
    psql("a", "a", "CREATE TABLE kept AS SELECT 7");
    const [first, second] = [1, 2].map(() => python("catalog.stage(catalog.Service('/a/db', 'a', 'a'))"));
    const activate = (id: string, name: string) => python("catalog.activate(*args)", id, name);
    expect(activate("/a/db", first)).toContain("has replaced this one");
    expect(activate("/c/db", second)).toContain("has replaced this one");
    const replaced = activate("/a/db", second);
    expect([psql("a", replaced, "TABLE kept"), psql("a", "a", "SELECT to_regclass('kept')")]).toEqual([
      "7",
      "",
    ]);
    for (const name of ["a", "postgres"])
      expect(python("catalog.delete(*args)", "/a/db", name)).toContain("has no replaced database");
    python("catalog.delete(*args)", "/a/db", replaced);
    expect(listed("/a/db").replaced).toEqual([]);
  });

  test("drops WAL beyond the limit, and records the gap", () => {
    for (const name of ["A", "B", "C"])
      writeFileSync(join(directory, `data/pg_wal/archive_status/${name}.ready`), "");
    expect(python("archive.push('A')")).toBe(null);
    expect(existsSync(join(directory, "wal-dropped"))).toBe(true);
  });

  test.each([
    [{ work_mem: "lots" }, [], 'invalid value for parameter "work_mem"'],
    [{ wrok_mem: "4MB" }, [], "unrecognized configuration parameter"],
    [{ Archive_Command: "true" }, [], "which the role manages"],
    [{ shared_preload_libraries: "absent" }, [], "absent is not installed"],
    [{}, ["absent"], "absent is not installed"],
  ])("refuses the settings %j with the extensions %j", (ownParameters, extensions, error) => {
    const given = { majorVersion: bin.split("/").at(-2), ownParameters, extensions };
    expect(python("rollout.check_settings(args[0])", given)).toContain(error);
  });

  test.each([
    ["/mnt/backups/", {}, { type: "posix", path: "/mnt/backups/postgres/id", "cipher-pass": "key" }],
    [
      "s3:s3.amazonaws.com/bucket/a/b",
      { AWS_DEFAULT_REGION: "eu-west-1" },
      { "s3-endpoint": "s3.eu-west-1.amazonaws.com", "s3-key-type": "auto", path: "/a/b/postgres/id" },
    ],
    ["s3:s3.us-west-2.amazonaws.com/bucket", {}, { "s3-region": "us-west-2", path: "/postgres/id" }],
    [
      "s3:https://store.example.com:9000/bucket",
      { AWS_ACCESS_KEY_ID: "id" },
      { "s3-endpoint": "store.example.com", "storage-port": "9000", "s3-bucket": "bucket", "s3-key": "id" },
    ],
    [
      "azure:box:/a",
      { AZURE_ACCOUNT_KEY: "k" },
      { "azure-container": "box", "azure-key": "k", path: "/a/postgres/id" },
    ],
    ["gs:bucket:/", {}, { "gcs-bucket": "bucket", "gcs-key-type": "auto" }],
  ])("translates the location %s", (location, environment, options) => {
    const given = { location, environment, key: "key", keyId: "id" };
    expect(python("repository.repository_options(args[0])", given)).toMatchObject(options);
  });

  test.each(["sftp:me@host:/backups", "s3:http://host/bucket", "rest:https://me:hunter2@host/"])(
    "says that it cannot use %s",
    (location) => {
      const refusal = python("repository.repository_options(args[0])", { location, environment: {} });
      expect(refusal).toContain("set cluster_database_repository");
      expect(refusal).not.toContain("hunter2");
    },
  );
});
