/** Deploys the examples and injects faults under continuous inserts. The long tier uses three masters and adds faults. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { readFault } from "../../src/cluster/rehearsal/fault.ts";
import { fetchText } from "../../src/cluster/rehearsal/fetch-text.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { isLong } from "../support/long-tier.ts";
import { packageRoot, provision } from "../support/provision.ts";

const masters = isLong ? ["master1", "master2", "master3"] : ["master1"];
const agents = ["agent1", "agent2"];
const names = [...masters, ...agents];
const image = "provision-test/postgres";
const password = "correct-horse-battery";
const directory = mkdtempSync(join(tmpdir(), "provision-shop-"));
const inventory = join(directory, "inventory.ini");
const settling = { timeout: 300_000, interval: 1_000 };
let hosts: RehearsalHosts;

const run = (args: string[], { stdin, ...variables }: Record<string, string> = {}) =>
  provision(args, {
    timeoutMs: 900_000,
    stdin,
    env: { ...commandEnvironment(process.env, [inventory, hosts.inventoryFile]), IMAGE: image, ...variables },
  });

async function succeed(args: string[], more = {}) {
  const { code, stdout, stderr } = await run(args, more);
  expect(code, `${args.join(" ")}\n${stdout.slice(-4_000)}\n${stderr}`).toBe(0);
  return stdout;
}

const deploy = ["app", "deploy", "examples/shop/shop.yml"];
const shell = (host: string, script: string) =>
  runProgram("docker", ["exec", containerName(hosts.id, host), "sh", "-c", script]);
const query = async (stdin: string) =>
  (await succeed(["app", "exec", "/shop/db", "--", "psql", "-U", "postgres", "-qAt"], { stdin }))
    .trim()
    .split("\n");
const request = (method: string, path: string, through = "master1") =>
  fetchText({ url: `http://${hosts.addresses.get(through)}${path}`, method, host: "shop.example.com" });
const database = async () => JSON.parse(await succeed(["app", "show", "/shop/db", "--json"]));
const databaseHost = async () => (await database()).tasks[0].host;

/** Closed ports drop packets, so a timeout counts as closed. */
const acceptsConnections = (host: string, port: number) =>
  new Promise((resolve) => {
    const socket = connect({ host: hosts.addresses.get(host), port, signal: AbortSignal.timeout(3_000) });
    socket.on("error", () => resolve(false));
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });

async function expectDatabaseClosed() {
  const { tasks, container } = await database();
  const { servicePort } = container.portMappings[0];
  const ports: [string, number][] = [
    [tasks[0].host, tasks[0].ports[0]],
    ["master1", servicePort],
  ];
  for (const [host, port] of ports) {
    await shell("master1", `timeout 20 bash -c '</dev/tcp/${hosts.addresses.get(host)}/${port}'`);
    expect(await acceptsConnections(host, port), `${host}:${port}`).toBe(false);
  }
}

const acknowledged: string[] = [];
const moreOrders = () =>
  expect.poll(() => acknowledged.length, settling).toBeGreaterThan(acknowledged.length + 5);

async function expectNoLostOrders(fault: () => Promise<unknown>) {
  let isOrdering = true;
  const ordering = masters.map(async (through) => {
    while (isOrdering) {
      const response = await request("POST", "/orders", through).catch(() => undefined);
      if (response?.status === 200) acknowledged.push(response.body.trim());
      await sleep(200 * masters.length);
    }
  });
  try {
    await moreOrders();
    await fault();
    await moreOrders();
  } finally {
    isOrdering = false;
    await Promise.all(ordering);
  }
  await expect
    .poll(() => query("SELECT id FROM orders"), settling)
    .toEqual(expect.arrayContaining(acknowledged));
}

beforeAll(async () => {
  writeFileSync(
    inventory,
    `[mesos_masters]\n${masters.map((name, at) => `${name} zoo_id=${at + 1}`).join("\n")}\n[mesos_agents]\n${agents.join("\n")}\n`,
  );
  const say = () => undefined;
  hosts = await startHosts({
    id: `shop-${process.pid}`,
    image: await prepareRehearsal(say),
    names,
    keep: false,
    say,
  });
  await runProgram("sh", [join(packageRoot, "test/support/postgres-image.sh"), image]);
  await succeed(["run", "--plain"]);
  for (const agent of agents)
    await runProgram("sh", [
      "-c",
      'docker save "$0" | docker exec -i "$1" docker load',
      image,
      containerName(hosts.id, agent),
    ]);
});

afterAll(async () => {
  process.stdout.write(`  ${acknowledged.length} orders were acknowledged\n`);
  await hosts?.remove();
  rmSync(directory, { recursive: true, force: true });
});

describe("examples/shop", { concurrent: false }, () => {
  let hasFailed = false;
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, "an earlier test failed");
    onTestFailed(() => {
      hasFailed = true;
    });
  });

  test("deploying without the secret fails and stores no app or job", async () => {
    const { code, stderr } = await run(deploy);
    expect([code, stderr]).toEqual([1, expect.stringContaining("secret set shop/db-password")]);
    for (const kind of ["app", "job"]) expect(await succeed([kind, "list", "--json"])).not.toContain("shop");
  });

  test("one secret and one deployment start the application", async () => {
    await succeed(["secret", "set", "shop/db-password"], { stdin: `${password}\n` });
    await succeed(deploy);
    const order = await request("POST", "/orders");
    expect(order.status).toBe(200);
    expect(await query("SELECT id FROM orders")).toEqual([order.body.trim()]);
    expect(JSON.stringify(await database())).not.toContain(password);
  });

  test("tasks resolve the database's Mesos-DNS name to its agent", async () => {
    const entry = await succeed([
      "app",
      "exec",
      "/shop/web",
      "--",
      "getent",
      "hosts",
      "db-shop.marathon.mesos",
    ]);
    expect(entry.split(" ")[0]).toBe(hosts.addresses.get(await databaseHost()));
  });

  test("the database accepts connections only from the cluster", expectDatabaseClosed);

  test("the database migration runs once per release, and the old release keeps serving if the migration fails", async () => {
    await succeed(deploy);
    await succeed(deploy, { RELEASE: "2" });
    const { code, stdout, stderr } = await run(deploy, { RELEASE: "broken" });
    expect([code, stdout + stderr]).toEqual([2, expect.stringContaining("invalid input syntax")]);
    expect(await query("SELECT number FROM releases ORDER BY at")).toEqual(["1", "2"]);
    expect(await request("GET", "/")).toEqual({ status: 200, body: "shop release 2\n" });
  });

  test("the backup job writes a dump", async () => {
    const [, file, host] = /Wrote (\S+) on (\S+)/.exec(await succeed(["job", "run", "shop.backup"]));
    expect(await shell(host, `grep -ac 'CREATE TABLE public.orders' ${file}`)).toMatch(/^1/);
  });

  test.runIf(isLong)(
    "draining the database's host fails without --yes, and the error names the database",
    async () => {
      const { code, stderr } = await run(["stop", "mesos-slave", "-l", await databaseHost()]);
      expect([code, stderr]).toEqual([1, expect.stringMatching(/\/shop\/db.*--yes/s)]);
    },
  );

  test("a database restart loses no acknowledged order", () =>
    expectNoLostOrders(() => succeed(["app", "restart", "/shop/db"])));

  test.runIf(isLong)(
    "killing each master in turn, leaders included, loses no acknowledged order",
    async () => {
      for (const master of masters)
        await expectNoLostOrders(() =>
          hosts.whileHit(readFault(`kill:${master}`, names), () =>
            expect.poll(() => query("SELECT 1"), settling).toEqual(["1"]),
          ),
        );
    },
  );

  test("no second database instance starts while a network partition cuts the database's agent off from the masters", async () => {
    const host = await databaseHost();
    const other = agents.find((agent) => agent !== host);
    const partitioned = async () => {
      await expect.poll(async () => (await database()).tasks[0].state, settling).toBe("TASK_UNREACHABLE");
      expect((await database()).tasks).toHaveLength(1);
      expect(await shell(other, "pgrep -cx postgres || true")).toMatch(/^0/);
    };
    await expectNoLostOrders(
      masters.reduce(
        (work, master) => () => hosts.whileHit(readFault(`cut:${host},${master}`, names), work),
        partitioned,
      ),
    );
  });

  test.runIf(isLong)(
    "service names keep resolving with all masters down, and a power cycle of all hosts loses no acknowledged order",
    async () => {
      await expectNoLostOrders(async () => {
        await Promise.all(masters.map((name) => hosts.kill(name)));
        for (const agent of agents)
          expect(await shell(agent, "getent hosts shop-db.vip.mesos")).toContain("shop-db");
        await Promise.all(agents.map((name) => hosts.kill(name)));
        await Promise.all(names.map((name) => hosts.start(name)));
      });
      await expectDatabaseClosed();
    },
  );

  test("masters that lost their state and key are restored from a backup", async () => {
    const [backup, key] = [join(directory, "cluster.backup"), join(directory, "secrets.key")];
    await succeed(["backup", backup, "--secrets-key", key]);
    await expectNoLostOrders(async () => {
      for (const master of masters)
        await shell(
          master,
          "systemctl stop marathon mesos-master zookeeper; rm -r /var/lib/zookeeper/version-2 /etc/marathon/secrets.key",
        );
      await succeed(["run", "--plain"]);
      expect((await run(["restore", backup])).code).toBe(1);
      await succeed(["restore", backup, "--secrets-key", key]);
      await expect.poll(() => succeed(["job", "run", "shop.backup"]), settling).toContain("Wrote");
    });
  });
});

test("examples/framework runs as an app, and its executor survives an agent restart", async () => {
  await succeed(["run", "examples/framework/install.yml"]);
  const grant = ["--rights", "framework", "--role", "factor", "--task-user", "factor"];
  const [, stdin] = /^\s*password +(\S+)/m.exec(await succeed(["user", "add", "factor", ...grant]));
  await succeed(["secret", "set", "factor-password"], { stdin });
  await succeed(["app", "deploy", "examples/framework/app.yml"], {
    MASTERS: masters.map((name) => `https://${name}:5050`).join(),
  });
  const factor = async (number: number) =>
    (
      await fetchText({
        url: `http://${hosts.addresses.get("master1")}/${number}`,
        host: "factor.example.com",
      })
    ).body;
  const onAgents = async (script: string) =>
    (await Promise.all(agents.map((agent) => shell(agent, script)))).join("").split("\n").filter(Boolean);
  const executors = () => onAgents("pgrep -u factor -f 'node executor.ts' || true");

  await expect.poll(() => factor(360), settling).toBe("360: 2 2 2 3 3 5\n");
  const before = await executors();
  expect(before).not.toEqual([]);
  await onAgents("systemctl restart mesos-slave");
  await expect.poll(() => factor(91), settling).toBe("91: 7 13\n");
  expect(await executors()).toEqual(expect.arrayContaining(before));
  expect(await onAgents("grep -rh --include=stdout ^scheduler: /var/lib/mesos || true")).toContain(
    "scheduler: welcome",
  );
});
