/**
 * Previews with production's data, by users who are limited to groups, on real daemons with HAProxy, restic, PostgreSQL
 * and MariaDB. The tests build on each other.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { runProgram } from "../../../../src/base/process/run-program.ts";
import { runBridge } from "../../../../src/scheduler/haproxy-bridge/daemon.ts";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { Browser, whyNoChromium } from "../../../support/chromium.ts";
import { composeEnv, whyNoCompose } from "../../../support/compose.ts";
import { haproxyService } from "../../../support/haproxy-service.ts";
import { because } from "../../../support/skip-reasons.ts";
import { eventually, waitOptions } from "../../../support/tls-cluster.ts";
import { postgresImage, VolumeCluster, whyNoVolumeCluster } from "../../../support/volume-cluster.ts";
import { freePorts } from "../../../support/zookeeper.ts";

const whyNot =
  whyNoVolumeCluster ??
  whyNoCompose ??
  (["mariadbd", "haproxy"].every((name) => existsSync(`/usr/sbin/${name}`))
    ? undefined
    : "they need MariaDB and HAProxy");
const mariadbImage = "provision-test/mariadb";
const id = "/previews/shop/pr-1";
const host = "web-pr-1-shop-previews.preview.test";

const composeFile = `
name: shop
x-provision: {preview: {domain: preview.test}}
services:
  db:
    image: ${postgresImage}
    environment: {POSTGRES_PASSWORD: $PASSWORD}
    expose: [5432]
    volumes: [pg:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s}
    x-provision:
      preview:
        clean: echo "update $TABLE set email = 'cleaned ' || email" | psql
  maria:
    image: ${mariadbImage}
    environment: {MARIADB_ROOT_PASSWORD: root-secret, MARIADB_USER: shop, MARIADB_PASSWORD: shop, MARIADB_DATABASE: shop}
    expose: [3306]
    volumes: [maria:/var/lib/mysql]
    healthcheck: {test: mariadb -h127.0.0.1 -ushop -p$$MARIADB_PASSWORD -e 'select 1', interval: 1s}
    x-provision:
      preview:
        clean: mariadb shop -e "update customers set email = 'cleaned'"
  web:
    image: ${postgresImage}
    command: [busybox, httpd, -f, -p, "80", -h, /files]
    init: true
    stop_signal: SIGTERM
    environment: {DATABASE_URL: "postgres://postgres:$PASSWORD@db/postgres"}
    ports: ["80"]
    volumes: [files:/files]
    x-provision:
      hosts: [shop.test]
      preview: {clean: echo cleaned >>/files/index.html}
volumes: {pg: {}, maria: {}, files: {}}
`;

class PreviewCluster extends VolumeCluster {
  override env(user?: string): NodeJS.ProcessEnv {
    return { ...super.env(user), ...composeEnv };
  }
}

describe.skipIf(because(whyNot))("a preview with production's data", () => {
  let cluster: PreviewCluster;
  let frontPort: number;
  let appIdPort: number;
  let statusFile: string;
  let stopIngress: () => Promise<void>;
  let password: string;

  const deploy = ["app", "deploy", "compose.yml", "--preview", "pr-1"];
  const withData = [...deploy, "--data-from", "/shop"];
  const setTable = (table: string) =>
    writeFileSync(join(cluster.directory, ".env"), `PASSWORD=hunter2\nTABLE=${table}\n`);
  const shell = async (app: string, script: string) =>
    (await cluster.succeed(["app", "exec", app, "--", "sh", "-ec", script])).trim();
  const previews = async () => JSON.parse(await cluster.request("standby", "GET /v2/previews")).previews;
  const previewTasks = async () =>
    JSON.parse(await cluster.request("standby", "GET /v2/tasks")).tasks.filter(({ appId }) =>
      appId.startsWith(id),
    );

  async function get(headers: Record<string, string>, port = frontPort) {
    const { status, bytes } = await requestBytes({ url: `http://127.0.0.1:${port}/`, headers });
    return status === 200 ? bytes.toString() : status;
  }
  const getPreview = () => get({ Host: host, Authorization: `Basic ${btoa(`preview:${password}`)}` });

  /** Connects from outside the container, where the server asks for a password. Undefined if it refuses. */
  async function query(app: string, user: string, secret: string) {
    const [port] = (await cluster.tasksOf(app))[0].ports;
    const sql = "select email from customers";
    const [program, ...args] = app.endsWith("db")
      ? ["psql", "-XAtc", sql, `postgres://${user}@127.0.0.1:${port}`]
      : ["mariadb", "--no-defaults", "-h127.0.0.1", `-P${port}`, `-u${user}`, "-Nse", sql, "shop"];
    const env = { PATH: process.env.PATH, PGPASSWORD: secret, MYSQL_PWD: secret };
    const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: "utf8" });
    if (status !== 0) expect(stderr).toMatch(/password authentication failed|Access denied/);
    return status === 0 ? stdout.trim() : undefined;
  }

  beforeAll(async () => {
    cluster = new PreviewCluster();
    const script = join(import.meta.dirname, "../../../support/mariadb-image.sh");
    await Promise.all([
      runProgram("sh", ["-c", 'docker image inspect "$1" >/dev/null || sh "$0" "$1"', script, mariadbImage]),
      cluster.startWithAgents(27_020, 2000, ["localhost"]),
    ]);
    const { ann } = cluster.users;
    cluster.setUsers({
      ...cluster.users,
      ann: { ...ann, groups: ["/shop", "/previews/shop"] },
      ci: { ...ann, groups: ["/previews/shop"] },
    });
    [frontPort = 0, appIdPort = 0] = await freePorts(2);
    const folder = join(cluster.directory, "haproxy");
    mkdirSync(folder);
    statusFile = join(folder, "status.json");
    const haproxy = haproxyService(folder);
    const bridge = runBridge({
      marathons: [cluster.url("leader", ""), cluster.url("standby", "")],
      tls: new HostTls(cluster.masterTls),
      config: join(folder, "haproxy.cfg"),
      status: statusFile,
      haproxy: {
        runAs: null,
        adminSocket: join(folder, "admin.sock"),
        frontPort,
        appIdPort,
        serviceAddress: "127.0.0.1",
      },
      reload: haproxy.reload,
      log: () => undefined,
    });
    stopIngress = () => bridge.stop().then(haproxy.kill);
    writeFileSync(join(cluster.directory, "compose.yml"), composeFile);
    setTable("customers");
    await cluster.succeed(["app", "deploy", "compose.yml"]);
    const fill = "create table customers (email text); insert into customers values ('ann@example.com')";
    await Promise.all([
      shell("/shop/db", `psql -U postgres -c "${fill}"`),
      shell("/shop/maria", `mariadb -proot-secret shop -e "${fill}"`),
      shell("/shop/web", "echo real >/files/index.html"),
    ]);
    await cluster.succeed(["volume", "backup", "/shop"]);
  });
  afterAll(async () => {
    await stopIngress?.();
    await cluster.stop();
  });

  test("a user of the previews' group deploys a public preview without data, and removes it", async () => {
    const skip = { "x-provision": { preview: { skip: true } } };
    const web = {
      image: postgresImage,
      command: ["sh", "-c", "echo new >/tmp/index.html; exec busybox httpd -f -h /tmp"],
      init: true,
      ports: ["80"],
      stop_signal: "SIGTERM",
    };
    const preview = { domain: "preview.test", public: true, expires: "3h" };
    writeFileSync(
      join(cluster.directory, "small.yml"),
      JSON.stringify({
        name: "shop",
        "x-provision": { preview },
        services: { web, mailer: { ...web, ...skip } },
      }),
    );
    const small = ["app", "deploy", "small.yml", "--preview", "pr-1"];
    expect(await cluster.succeed([...small, "--dry-run"], "", "ci")).toContain(`${id}/web`);
    expect(await cluster.fail(small, "bob")).toContain("within /blog, not /previews/shop");
    expect(await previews()).toEqual([]);
    expect(await cluster.succeed(small, "", "ci")).toContain("expires in 3 h");
    expect([await get({ Host: host }), (await previewTasks()).length]).toEqual(["new\n", 1]);
    expect(await cluster.fail(withData)).toContain("it already has its own data");
    expect(await cluster.succeed(["app", "preview", "list"])).toMatch(
      /\nshop\/pr-1 +active +in 3 h +- +http:/,
    );
    expect(await cluster.succeed(["app", "preview", "rm", "shop/pr-1"], "", "ci")).toBe(`Removed ${id}.\n`);
  });

  test("a preview gets its own variables, and is refused with production's secrets or host names", async () => {
    const write = (file: string, text: string) => writeFileSync(join(cluster.directory, file), text);
    const writeProject = (command: string, shared = "OTHER") =>
      write(
        "vars.yml",
        `name: shop
x-provision: {preview: {shared: [${shared}]}}
services:
  job:
    image: ${postgresImage}
    command: [sh, -c, "${command}"]
    stop_signal: SIGKILL
    env_file: job.env
    environment: {KEY: "Bearer $MAIL_TOKEN", TABLE: $TABLE}`,
      );
    const vars = ["app", "deploy", "vars.yml", "--preview", "vars"];
    const dryRun = (...more: string[]) => cluster.succeed([...vars, "--dry-run", ...more], "", "ci");
    const fix = /MAIL_TOKEN.*env set \/previews\/shop MAIL_TOKEN=VALUE.*--env-file/;
    await cluster.succeed(["env", "set", "/shop", "MAIL_TOKEN=live-7c41"]);
    writeProject("sleep 600");
    expect(await cluster.fail(vars, "ci")).toMatch(/job\.env.*env set \/previews\/shop .*--env-file/s);
    write("job.env", "");
    expect(await cluster.fail(vars, "ci")).toMatch(new RegExp(`production has a value for ${fix.source}`));
    write("job.env", "MAIL_TOKEN=live-7c41\n");
    write(".env", "TABLE=customers\nMAIL_TOKEN=live-7c41\n");
    const refusal = await cluster.fail(vars, "ci");
    expect([fix.test(refusal), refusal.includes("live-7c41"), await previews()]).toEqual([true, false, []]);
    write("test.env", "TABLE=a\nMAIL_TOKEN=test-1\n");
    await dryRun("--env-file", "test.env");
    writeProject("sleep 600", "MAIL_TOKEN");
    await dryRun();
    writeProject("wget shop.test", "MAIL_TOKEN");
    expect(await cluster.fail(vars, "ci")).toContain("services.job.command: shop.test leads to production");

    writeProject("sleep 600");
    const set = (value: string) =>
      cluster.succeed(["env", "set", "/previews/shop", `MAIL_TOKEN=${value}`], "", "ci");
    await set("test-2");
    rmSync(join(cluster.directory, "job.env"));
    await cluster.succeed(vars, "", "ci");
    expect(await set("test-3")).toContain("with its next deploy");
    expect(await shell("/previews/shop/vars/job", "echo $KEY $MAIL_TOKEN $TABLE")).toBe(
      "Bearer test-2 test-2 customers",
    );
    await cluster.succeed(["app", "preview", "rm", "shop/vars"], "", "ci");
    expect(await cluster.succeed(["env", "list", "/previews/shop"], "", "ci")).toContain("MAIL_TOKEN");
    await cluster.succeed(["env", "unset", "/previews/shop", "MAIL_TOKEN"], "", "ci");
    setTable("customers");
  });

  test("production's .env needs no step for the databases' passwords, but each volume needs a cleaning command", async () => {
    await cluster.succeed([...deploy, "--dry-run"], "", "ci");
    writeFileSync(join(cluster.directory, "dirty.yml"), composeFile.replace(/preview: \{clean: echo.*/, ""));
    expect(await cluster.fail(withData.with(2, "dirty.yml"))).toMatch(
      /services.web.*the volume files.*clean: false/,
    );
    expect(await previews()).toEqual([]);
  });

  test("a user without access to the source cannot copy its data", async () => {
    expect(await cluster.fail(withData, "ci")).toContain("User ci needs access to /shop to copy its data");
    expect(await previews()).toEqual([]);
  });

  test("after a deploy is killed during the restore, nothing can start the services", async () => {
    const gate = cluster.gate("restic *restore*");
    const child = cluster.spawnCli(withData);
    await gate.reached();
    child.kill("SIGKILL");
    await once(child, "close");
    gate.open();
    expect(await cluster.fail(["app", "scale", `${id}/web`, "1"])).toContain("has not been cleaned");
    expect(await cluster.fail(deploy)).toContain("deploy it with --data-from /shop");
  });

  test("a cleaning command that fails shows its error, and no service starts", async () => {
    setTable("no_such_table");
    const { code, stderr } = await cluster.cli(withData);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/does not exist.*its services stay stopped/s)]);
    expect(await previews()).toMatchObject([{ id, state: "preparing", urls: [] }]);
    expect(await get({ Host: host })).toBe(503);
    await expect.poll(previewTasks, waitOptions).toEqual([]);
  });

  test("the next deploy starts over, and serves the cleaned data behind a password", async () => {
    setTable("customers");
    const { code, stdout, stderr } = await cluster.cli(withData);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toContain(`web:80  http://${host}:${frontPort}\n`);
    expect(stderr).toContain("the cluster does not isolate projects");
    password = (await cluster.succeed(["app", "preview", "password", "shop/pr-1"], "", "ci")).trim();
    expect(await cluster.fail(["app", "preview", "password", "shop/pr-1"], "reader")).toContain(
      '"deploy" right',
    );
    expect(stdout + stderr + cluster.logs).not.toContain(password);
    expect(await getPreview()).toBe("real\ncleaned\n");
    expect(await get({ Host: host })).toBe(401);
    expect(await get({ Host: "web-pr-1-shop-previews.other.test" })).toBe(503);
    expect(await get({ "X-Marathon-App-Id": `${id}/web` }, appIdPort)).toBe(503);
    expect(await get({ Host: "shop.test" })).toBe("real\n");
  });

  test("the databases accept the preview's password, and not production's", async () => {
    const own = new URL(await shell(`${id}/web`, "echo $DATABASE_URL")).password;
    expect(await query(`${id}/db`, "postgres", own)).toBe("cleaned ann@example.com");
    expect(await query(`${id}/db`, "postgres", "hunter2")).toBeUndefined();
    expect(await query(`${id}/maria`, "shop", own)).toBe("cleaned");
    expect(await query(`${id}/maria`, "shop", "shop")).toBeUndefined();
    const asRoot = (secret: string) => `mariadb -p${secret} -Nse 'select 1' 2>&1 || :`;
    expect(
      await shell(`${id}/maria`, `${asRoot("$MARIADB_ROOT_PASSWORD")}; ${asRoot("root-secret")}`),
    ).toMatch(/^1\n.*Access denied/);
    expect(await query("/shop/db", "postgres", "hunter2")).toBe("ann@example.com");
    expect(await query("/shop/maria", "shop", "shop")).toBe("ann@example.com");
    expect(cluster.logs + (await cluster.request("standby", "GET /v2/apps"))).not.toContain(own);
  });

  test("a redeploy keeps the data, the password and the instances, and extends the life", async () => {
    const [[before], tasks] = [await previews(), await previewTasks()];
    expect((await cluster.cli(withData)).stderr).toContain("the preview keeps its data");
    await cluster.succeed(deploy, "", "ci");
    expect((await previewTasks()).map((task) => task.id)).toEqual(tasks.map((task) => task.id));
    expect(await getPreview()).toBe("real\ncleaned\n");
    const [after] = JSON.parse(await cluster.succeed(["app", "preview", "list", "--json"], "", "ci"));
    expect(Date.parse(after.expiresAt)).toBeGreaterThan(Date.parse(before.expiresAt));
    expect(await cluster.succeed(["app", "preview", "list"], "", "bob")).toBe("No previews.\n");
  });

  test("it is left out of backups, restores and alerts", async () => {
    expect(await cluster.fail(["volume", "backup", id])).toContain("never backed up");
    expect(await cluster.fail(["volume", "restore", id, "--from", "/shop", "-y"])).toContain(
      "would skip its cleaning command",
    );
    const metrics = await cluster.request("leader", "GET /metrics/workloads");
    expect(metrics).toContain('marathon_app_instances_available{app="/shop/web"}');
    expect(metrics).not.toContain(`app="${id}`);
    // This host has no firewall, which the bridge reports for each app with an internal port.
    const { problems } = JSON.parse(readFileSync(statusFile, "utf8"));
    expect(problems.flatMap(({ app }) => app ?? []).sort()).toEqual(["/shop/db", "/shop/maria", "/shop/web"]);
  });

  test("it stops for an app and for a job that need its resources", async () => {
    const stoppedFor = (name: string) =>
      new RegExp(`stopping an instance of ${id}/\\w+ on localhost to make room for ${name}`);
    // The agent has 2 CPUs, and each of the six services reserves 0.1.
    await cluster.deploy([{ id: "/shop/big", cmd: "sleep 600", cpus: 1.5 }]);
    expect(cluster.logs).toMatch(stoppedFor("/shop/big"));
    expect(await previewTasks()).toHaveLength(2);
    await cluster.request("standby", "POST /v1/jobs", {
      id: "report",
      run: { cmd: "true", cpus: 0.2, mem: 32, disk: 0 },
    });
    await cluster.request("standby", "POST /v1/jobs/report/runs", {});
    await eventually(async () => {
      const { history } = JSON.parse(await cluster.request("standby", "GET /v1/jobs/report?embed=history"));
      expect(history.successCount).toBe(1);
    });
    expect(cluster.logs).toMatch(stoppedFor("/report"));
  });

  test.skipIf(because(whyNoChromium))(
    "the console lists it, and removes it with its volumes and nothing else",
    async () => {
      const paths = (await cluster.volumesOf(id)).map(({ hostPath }) => hostPath);
      expect(paths.map(existsSync)).toEqual([true, true, true]);
      const browser = new Browser({});
      onTestFinished(() => browser.close());
      const page = await browser.open("about:blank");
      await page.call("Security.setIgnoreCertificateErrors", { ignore: true });
      await page.call("Network.setExtraHTTPHeaders", {
        headers: { Authorization: `Basic ${btoa("ci:pw")}` },
      });
      await page.go(cluster.url("standby", "/ui/#/previews"));
      await page.sees(host);
      await page.click(`Remove ${id}`);
      await page.click("Remove preview");
      await page.sees("No previews.");
      await expect.poll(() => paths.filter(existsSync), waitOptions).toEqual([]);
      expect(await cluster.request("standby", "GET /v2/secrets")).not.toMatch(
        /previews\/shop\/(?!auto\/variables-)/,
      );
      expect(await query("/shop/db", "postgres", "hunter2")).toBe("ann@example.com");
      expect(await get({ Host: "shop.test" })).toBe("real\n");
    },
  );

  test("rm succeeds for a preview that is gone, too", async () => {
    await cluster.succeed(["app", "preview", "rm", "shop/pr-1"], "", "ci");
    expect(await cluster.succeed(["app", "preview", "rm", id], "", "ci")).toContain("There is no preview");
  });
});
