/** File metadata, SQLite, group volumes, SFTP and broken repositories. The tests share a cluster. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { makeKey, startSshd } from "../../../provisioning/transport/sshd.ts";
import { because } from "../../../support/skip-reasons.ts";
import { waitOptions } from "../../../support/tls-cluster.ts";
import {
  mountSmallDisk,
  postgresImage,
  VolumeCluster,
  whyNoVolumeCluster,
} from "../../../support/volume-cluster.ts";
import { freePorts } from "../../../support/zookeeper.ts";

const id = "/shop/files";
/** Leaves its process group, as daemons do, and prints each row once it is committed. */
const sqliteWriter = `exec setsid -w python3 -uc '
import sqlite3, time, uuid
db = sqlite3.connect("data/app.db", isolation_level=None)
db.executescript("pragma journal_mode=wal; pragma mmap_size=100000000; create table if not exists entries (id primary key)")
while True:
    row = uuid.uuid4().hex
    db.execute("insert into entries values (?)", (row,))
    print(row, file=open("ROWS", "a"))
    time.sleep(0.01)
'`;
const makeFiles = `mkdir -m 2750 files; cd files; echo a >plain; ln plain hard; ln -s /etc/shadow link; mkfifo pipe
echo b >"odd name
"; truncate -s 64M sparse; echo end >>sparse; chown -h 1234:5678 . link sparse; chmod 4711 sparse; chmod 000 plain`;

const shell = (cwd: string, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" });
const listing = (path: string): string =>
  shell(
    path,
    "find files -printf '%p %y %m %U:%G %n %l\\n' -type f -printf '%p %s %T@\\n' | sort; du -m files/sparse; cksum files/sparse",
  );

describe.skipIf(because(whyNoVolumeCluster))("volume operations", () => {
  let cluster: VolumeCluster;
  const acknowledged = (): string[] =>
    readFileSync(join(cluster.directory, "rows"), "utf8").split("\n").slice(0, -1);
  const path = async (): Promise<string> => (await cluster.volumeOf(id)).hostPath;
  const label = (labels: object) =>
    cluster.deploy([{ id, labels, cpus: undefined, mem: undefined, portDefinitions: undefined }]);

  async function expectRows(rows: readonly string[]): Promise<void> {
    const script = `import sqlite3; db = sqlite3.connect("app.db", timeout=60)
for query in ("pragma integrity_check", "select id from entries"): print(*(row[0] for row in db.execute(query)))`;
    const [check, ...stored] = execFileSync("python3", ["-c", script], {
      cwd: await path(),
      maxBuffer: Number.POSITIVE_INFINITY,
      encoding: "utf8",
    }).split(/\s/);
    const found = new Set(stored);
    expect([check, rows.length > 0, rows.filter((row) => !found.has(row))]).toEqual(["ok", true, []]);
  }

  beforeAll(async () => {
    cluster = new VolumeCluster();
    await cluster.startWithAgents(27_500);
    const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 100 } }];
    const cmd = sqliteWriter.replace("ROWS", join(cluster.directory, "rows"));
    writeFileSync(join(cluster.directory, "rows"), "");
    await cluster.deploy([{ id, cmd, container: { volumes } }]);
    await vi.waitFor(() => expect(acknowledged().length).toBeGreaterThan(10), waitOptions);
    shell(await path(), makeFiles);
  });
  afterEach(() => cluster.writeSettings());
  afterAll(() => cluster.stop());

  test("a move keeps owners, modes, links, sparse files and every SQLite row", async () => {
    const before = listing(await path());
    await cluster.succeed(["volume", "move", id]);
    expect(listing(await path())).toBe(before);
    await expectRows(acknowledged());
  });

  test("a backup and restore over SFTP keep owners, modes, links, sparse files and every SQLite row", async () => {
    const key = join(cluster.directory, "key");
    const sshd = await startSshd([makeKey(key)], ["Subsystem sftp internal-sftp"]);
    onTestFinished(() => sshd.stop());
    const location = `sftp://root@127.0.0.1:${sshd.port}/${join(cluster.directory, "remote")}`;
    await cluster.useRepository({ location, sshKey: readFileSync(key, "utf8") });
    const [before, rows] = [listing(await path()), acknowledged()];
    expect(await cluster.succeed(["volume", "backup", id])).toContain("was paused");
    await cluster.succeed(["volume", "restore", id, "--yes"]);
    expect(listing(await path())).toBe(before);
    await expectRows(rows);
  });

  test("a failing backup command fails the backup, and its stderr is shown but not logged", async () => {
    await label({ PROVISION_BACKUP_COMMAND: "echo no space for $((6 * 7)) tables >&2; exit 3" });
    expect(await cluster.fail(["volume", "backup", id])).toMatch(/status 3.*no space for 42 tables/);
    expect(cluster.logs).not.toContain("42 tables");
  });

  test("a backup fails and resumes the app at the pause limit, and PROVISION_BACKUP_PAUSE=off skips the pause", async () => {
    await label({ PROVISION_BACKUP_PAUSE: "1" });
    const gate = cluster.gate("rsync *--files-from*");
    expect(await cluster.fail(["volume", "backup", id]).finally(gate.open)).toContain(
      "the pause limit of 1 s",
    );
    const count = acknowledged().length;
    await expect.poll(() => acknowledged().length).toBeGreaterThan(count);
    await label({ PROVISION_BACKUP_PAUSE: "off" });
    expect(await cluster.succeed(["volume", "backup", id])).toContain("Nothing was paused");
    expect(await cluster.restic("dump", "latest", "/data/files/plain")).toBe("a\n");
  });

  test("a repository that is wrong, unreachable or full gets a clear error", async () => {
    const [closed] = await freePorts(1);
    const small = join(cluster.directory, "small");
    // The repository's size depends on whether restic compresses.
    const usedMiB = Number.parseInt(
      execFileSync("du", ["-sm", cluster.repository], { encoding: "utf8" }),
      10,
    );
    onTestFinished(mountSmallDisk(small, `${usedMiB + 1}m`));
    cpSync(cluster.repository, small, { recursive: true });
    writeFileSync(join(await path(), "random"), randomBytes(8 * 2 ** 20));
    for (const [settings, text] of [
      [{ password: "another password" }, "rejects the password"],
      [{ location: `sftp://root@127.0.0.1:${closed}//backups` }, "is unreachable"],
      [{ location: join(cluster.directory, "none") }, "does not exist"],
      [{ location: small }, "is full"],
    ] as const) {
      cluster.writeSettings(settings);
      expect(await cluster.fail(["volume", "backup", id])).toContain(text);
    }
  });

  test("a move to an agent without enough memory or disk fails with a clear error, and the app keeps running", async () => {
    const [, other] = await cluster.hostsOf(id);
    const tasks = (await cluster.tasksOf(id)).map((task) => task.id);
    expect(await cluster.fail(["volume", "move", id, "--to", "agent9"])).toContain("not a registered agent");
    await cluster.deploy([
      { id: "/shop/large", cmd: "sleep 600", mem: 2000, constraints: [["hostname", "IS", other]] },
    ]);
    expect(await cluster.fail(["volume", "move", id, "--to", other])).toContain(
      "needs another 16 MiB of memory",
    );
    await cluster.succeed(["app", "destroy", "/shop/large"]);
    onTestFinished(mountSmallDisk(join(cluster.workDirOf(other), "volumes"), "4m"));
    expect(await cluster.fail(["volume", "move", id, "--to", other])).toMatch(
      /the copy needs \d+ MB, but .* has room for 0 MB/,
    );
    expect((await cluster.tasksOf(id)).map((task) => task.id)).toEqual(tasks);
  });

  test("apps that share group volumes are backed up, verified and restored together, and a broken snapshot fails", async () => {
    const member = (name: string, names: readonly string[], labels = {}) => ({
      id: `/shop/site/${name}`,
      cmd: `test ! -e /pages/broken || { echo corrupt >&2; exit 3; }; exec sleep 600`,
      labels,
      taskKillGracePeriodSeconds: 0,
      container: {
        docker: { image: postgresImage },
        volumes: names.map((volume) => ({ containerPath: `/${volume}`, groupVolume: { name: volume } })),
      },
    });
    const check = {
      PROVISION_BACKUP_VERIFY_COMMAND:
        "grep -q one /pages/page && test $(ls /sys/class/net | grep -c eth) = 0",
    };
    await cluster.deploy([member("web", ["pages", "cache"], check), member("writer", ["pages"])]);
    const inApp = (script: string) =>
      cluster.succeed(["app", "exec", "/shop/site/writer", "--", "sh", "-c", script]);
    await inApp("echo one >/pages/page");
    await cluster.succeed(["volume", "backup", "/shop/site"]);
    expect(await cluster.succeed(["volume", "verify", "/shop/site/writer"])).toMatch(
      /^\/shop\/site:cache,pages: .* passed its check/,
    );
    await inApp("echo two >/pages/page; touch /pages/broken");
    await cluster.succeed(["volume", "backup", "/shop/site:pages"]);
    expect(await cluster.fail(["volume", "verify", "/shop/site"])).toMatch(
      /the app exited \(status 3\).* corrupt/,
    );
    const [good] = JSON.parse(await cluster.succeed(["volume", "snapshots", "/shop/site", "--json"]));
    const [, other] = await cluster.hostsOf("/shop/site");
    await cluster.succeed([
      "volume",
      "restore",
      "/shop/site/web",
      "--snapshot",
      good.id,
      "--to",
      other,
      "--yes",
    ]);
    expect(await inApp("ls /pages; cat /pages/page")).toBe("page\none\n");
  });

  test("writable host paths are backed up and restored, and their previous files are kept", async () => {
    const host = join(cluster.directory, "host");
    onTestFinished(mountSmallDisk(join(host, "disk"), "1m"));
    shell(
      host,
      "mkdir -m 750 uploads read; for file in uploads/a disk/b read/c acme.json; do echo one >$file; done",
    );
    const mount = (name: string, mode = "RW") => ({
      containerPath: `/${name}`,
      hostPath: join(host, name),
      mode,
    });
    const member = (name: string, volumes: readonly object[]) => ({
      id: `/shop/paths/${name}`,
      cmd: "exec sleep 600",
      constraints: [["hostname", "CLUSTER", "agent1"]],
      taskKillGracePeriodSeconds: 0,
      container: { docker: { image: postgresImage }, volumes },
    });
    await cluster.deploy([
      member("app", [mount("uploads"), mount("disk"), mount("acme.json"), mount("read", "RO")]),
      member("reader", [mount("uploads", "RO")]),
    ]);
    expect(await cluster.succeed(["volume", "backup", "/shop/paths"])).toMatch(
      /^\/shop\/paths\/app@agent1: saved as snapshot \w+. The app was paused/,
    );
    expect(await cluster.succeed(["volume", "list"])).toMatch(
      /app@agent1 +\S+acme.json,\S+disk,\S+uploads +off; last .* ago/,
    );
    const labels = { PROVISION_BACKUP_PAUSE: "off" };
    await cluster.deploy([
      { id: "/shop/paths/app", labels, cpus: undefined, mem: undefined, portDefinitions: undefined },
    ]);
    const [paused] = JSON.parse(await cluster.succeed(["volume", "snapshots", "/shop/paths", "--json"]));
    expect(await cluster.succeed(["volume", "backup", "/shop/paths"])).toContain("Nothing was paused");
    expect(await cluster.succeed(["volume", "verify", "/shop/paths"])).toContain("is verified");
    shell(
      host,
      "for file in uploads/a uploads/new disk/b disk/new read/c acme.json; do echo two >$file; done",
    );
    expect(
      await cluster.succeed(["volume", "restore", "/shop/paths/app", "--snapshot", paused.id, "--yes"]),
    ).toContain("uploads.replaced-");
    expect(shell(host, "cat uploads/* disk/* acme.json read/c; stat -c %a uploads")).toBe(
      "one\none\none\ntwo\n750\n",
    );
    expect(shell(host, "cat uploads.*/* disk.*/* acme.json.*")).toBe("two\n".repeat(5));
    expect(await cluster.succeed(["app", "exec", "/shop/paths/reader", "--", "cat", "/uploads/a"])).toBe(
      "one\n",
    );
  });
});
