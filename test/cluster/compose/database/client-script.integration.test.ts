/** The script of a database service's container, with BusyBox's shell and a real PostgreSQL. */
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { clientScript } from "../../../../src/cluster/compose/database/client-script.ts";
import { initPendingComment } from "../../../../src/scheduler/databases.ts";
import {
  asPostgres,
  type DatabaseServer,
  startPostgresql,
  whyNoPostgresql,
} from "../../../support/database-servers.ts";
import { because } from "../../../support/skip-reasons.ts";
import { finished, waitOptions } from "../../../support/tls-cluster.ts";

describe.skipIf(because(whyNoPostgresql))("a database's client container", () => {
  let directory: string;
  let server: DatabaseServer;
  const admin = (database: string, input: string): string =>
    execFileSync(asPostgres[0], [...asPostgres.slice(1), "psql", "-XAtq", "-h", directory, database], {
      input,
      cwd: "/",
    })
      .toString()
      .trim();
  const commentOf = (name: string) =>
    admin(name, `select shobj_description(oid, 'pg_database') from pg_database where datname = '${name}'`);

  function create(name: string, files: Record<string, string | Buffer>): void {
    admin(
      "postgres",
      `create database ${name} owner shop; comment on database ${name} is '${initPendingComment}'`,
    );
    mkdirSync(join(directory, name));
    for (const [file, content] of Object.entries(files)) writeFileSync(join(directory, name, file), content);
  }

  /** Runs the script until it is ready or exits. */
  async function start(name: string, password = "secret") {
    const ready = join(directory, "ready");
    rmSync(ready, { force: true });
    const env = {
      PATH: process.env.PATH,
      TMPDIR: directory,
      PGHOST: directory,
      PGUSER: "shop",
      PGDATABASE: name,
      PGPASSWORD: password,
    };
    const args = ["sh", "-c", clientScript, "database", join(directory, name), ready, "2"];
    const child = spawn("busybox", args, { env, detached: true });
    const result = finished(child);
    await expect.poll(() => existsSync(ready) || child.exitCode !== null, waitOptions).toBe(true);
    const isReady = existsSync(ready);
    // As when a container exits. A `sleep` that is just starting can miss SIGTERM and keep the pipes open.
    if (isReady) process.kill(-Number(child.pid), "SIGKILL");
    return { isReady, ...(await result) };
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "database-client-"));
    server = await startPostgresql(directory);
    admin("postgres", "create role shop login password 'secret'");
  });
  afterAll(() => server.stop().finally(() => rmSync(directory, { recursive: true })));

  test("runs the init scripts once and in order, and continues with one that failed", async () => {
    create("steps", {
      "1 it's.sql": "create table log (id serial, step text); insert into log (step) values (current_user)",
      "2.sh": `psql -c "insert into log (step) values ('shell')"`,
      "3.sql": "insert into log (step) values ('rolled back'); create role other;",
      "4.sql.gz": gzipSync(
        "select set_config('search_path', '', false); insert into public.log (step) values ('gzip');",
      ),
      "5.sql":
        "insert into log (step) values ('before');\n\\c steps\ninsert into log (step) values ('after');",
      README: "ignored",
    });
    const failed = await start("steps");
    expect(failed).toMatchObject({ isReady: false, code: 1 });
    expect(failed.stderr).toMatch(/permission denied to create role.*the init script 3.sql failed/s);
    expect(commentOf("steps")).toBe(`${initPendingComment}\n1 it's.sql\n2.sh`);
    writeFileSync(join(directory, "steps/3.sql"), "insert into log (step) values ('fixed');");
    expect((await start("steps")).isReady).toBe(true);
    writeFileSync(join(directory, "steps/6.sql"), "insert into log (step) values ('too late');");
    expect((await start("steps")).isReady).toBe(true);
    expect(admin("steps", "select string_agg(step, ' ' order by id) from log")).toBe(
      "shop shell fixed gzip before after",
    );
    expect(commentOf("steps")).toBe("");
  });

  test.each([
    ["truncated", "1.sql.gz", gzipSync("create table a (); ".repeat(9)).subarray(0, 30)],
    ["shell", "1.sh", "false\ntrue"],
  ])("does not record a %s script that fails", async (name, file, content) => {
    create(name, { [file]: content });
    expect((await start(name)).stderr).toContain(`the init script ${file} failed`);
    expect(commentOf(name)).toBe(initPendingComment);
  });

  test("reports why it cannot log in, and is ready without init scripts once it can", async () => {
    create("plain", {});
    expect((await start("plain", "wrong")).stderr).toMatch(/cannot log in .*password authentication failed/);
    expect((await start("plain")).isReady).toBe(true);
    expect(commentOf("plain")).toBe("");
  });
});
