/**
 * The life of one cluster that runs examples/shop. The last release builds it, with Compose projects on the proxied network.
 * This checkout upgrades it and moves those to the routed network, under traffic.
 * It then loses a master, changes its agents, loses all hosts, and is restored from the backup repository onto a new one.
 */
import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { fetchText, fetchUntil } from "../../src/cluster/rehearsal/fetch-text.ts";
import { containerName } from "../../src/cluster/rehearsal/hosts.ts";
import { lastRelease, prepareBaseline } from "../bench/baseline.ts";
import { tryConnectScript } from "../support/closed-ports.ts";
import { composeEnv, whyNoCompose } from "../support/compose.ts";
import { type CliResult, changesOf, packageRoot, provision } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { underRequests } from "../support/steady-requests.ts";
import { watchApp } from "../support/watch-app.ts";
import { diagnosisOf } from "./faults.ts";
import {
  address,
  allTasks,
  appTimeoutMs,
  folder,
  hosts,
  inventories,
  inventoryArgs,
  masters,
  openTunnels,
  provisionTimeoutMs,
  responseOn,
  running,
  settling,
  siteRun,
  slaves,
  sshOutputLines,
  timed,
  tunnels,
  useFiveHosts,
  waitForResponseOn,
} from "./five-hosts.ts";

const image = "provision-test.invalid/postgres";
const hasRelease = spawnSync("git", ["cat-file", "-e", lastRelease], { cwd: packageRoot }).status === 0;
const whyNoUpgrade = hasRelease
  ? whyNoCompose
  : `this copy lacks commit ${lastRelease}; use a full Git clone`;
const settings = (): string => join(folder, "backup.json");
const addedFile = (): string => join(folder, "added.ini");

/** Runs a shell script in which ./provision is the version in `cwd`. */
const run = (script: string, cwd = packageRoot): Promise<string> =>
  runProgram("sh", ["-ec", script], {
    cwd,
    env: { ...commandEnvironment(process.env, inventories), ...composeEnv, IMAGE: image },
  }).catch((error) => {
    throw new Error(`${script}\n${error.output}`);
  });
const show = async (app: string) => JSON.parse(await run(`./provision app show ${app} --json`));
const countOrders = async (): Promise<number> =>
  Number(await run("./provision app exec /shop/db -- psql -U postgres -qAtc 'SELECT count(*) FROM orders'"));
const loadImage = (agent: string): Promise<string> =>
  run(`docker save ${image} | docker exec -i ${containerName(hosts.id, agent)} docker load`);
const taskIds = (cwd: string): Promise<string> =>
  run(
    `for app in /shop/web /shop/db /counter; do ./provision app show $app --json; done |
    grep -oE '"id": ?"(shop_|counter)[^"]*"' | tr -d ' ' | sort -u`,
    cwd,
  );

const firewallTaskName = "Write the firewall rules";
/** What changes on the other hosts when one joins or leaves. */
const membershipChanges = [...masters, ...slaves].flatMap((name) =>
  [
    "List the entries for /etc/hosts",
    "Store the cluster addresses",
    "Update /etc/hosts",
    firewallTaskName,
    "Store the record of the routed network",
    // A loop reports its changed item, and then itself.
    "Write the routed network's rules and settings",
    "Write the routed network's rules and settings",
    "reload the routed network",
    "Enable the routed network in haproxy-bridge",
  ].map((task) => `${name}: ${task}`),
);
/** `decommission` has already removed a leaving host's tunnels. */
const peerChanges = [...masters, ...slaves].map((name) => `${name}: Write the WireGuard peers`);
/** What changes with the list of agents. `--tags firewall` does not cover it. */
const nameChanges = slaves.map((name) => `${name}: Enable service names in haproxy-bridge`);

/** The checkout that builds the cluster. Without the Git history it is this one, and only the upgrade is skipped. */
let builder: string;

useFiveHosts("upgrade");
beforeAll(async () => {
  builder = hasRelease ? await prepareBaseline(lastRelease) : packageRoot;
  await hosts.add(["storage"]);
  const vars = {
    backup_repository: `sftp:ubuntu@${address("storage")}:/home/ubuntu/backups`,
    backup_password: "correct-horse-battery",
    backup_ssh_key: await readFile(hosts.privateKeyFile, "utf8"),
  };
  await writeFile(settings(), JSON.stringify({ all: { vars } }));
  inventories.push(settings());
  await Promise.all([
    timed("first run", () => run("./provision run --plain", builder)),
    runProgram("sh", [join(packageRoot, "test/support/postgres-image.sh"), image]),
  ]);
  await Promise.all(slaves.map(loadImage));
  const counter = {
    id: "counter",
    cmd: "n=0; while sleep 1; do n=$((n + 1)); echo line $n; done",
    cpus: 0.1,
    mem: 32,
    portDefinitions: [],
    container: { docker: { image } },
  };
  await writeFile(join(folder, "counter.json"), JSON.stringify(counter).replaceAll("$", "$$$$"));
  await run(
    `echo hunter2 | ./provision secret set shop/db-password
    ./provision app deploy examples/shop/shop.yml
    ./provision app deploy ${folder}/counter.json
    ./provision backup --repository`,
    builder,
  );
  if (whyNoUpgrade === undefined)
    for (const name of ["notes", "reports"])
      await run(`./provision app deploy ${join(import.meta.dirname, "upgrade", name)}.yml`, builder);
});

describe("a cluster that the last release built", { concurrent: false }, () => {
  skipAfterFailure();

  test.skipIf(because(whyNoUpgrade))(
    "a blocked UDP port, and a connection between projects, each stop the upgrade before any change",
    async () => {
      const rule = "chain in { type filter hook input priority -50; udp dport 51820 drop; }";
      await sshOutputLines("slave2", `sudo nft 'table inet fault { ${rule}; }'`);
      const blocked = await siteRun();
      await sshOutputLines("slave2", "sudo nft delete table inet fault");
      expect([blocked.code, changesOf(blocked)]).toEqual([2, []]);
      expect(blocked.stdout).toContain("master3, slave1 cannot reach UDP port 51820 of slave2");
      const connected = await siteRun();
      expect([connected.code, changesOf(connected)]).toEqual([2, []]);
      expect(connected.stdout).toContain("app /reports/reader uses /notes/db");
      await run("./provision app destroy /reports --group", builder);
    },
  );

  test.skipIf(because(whyNoUpgrade))(
    "an upgrade moves the Compose project, restarts no other task, and loses no request, row or log line",
    async () => {
      const before = await taskIds(builder);
      expect(before.trim().split("\n")).toHaveLength(4);
      const orders = masters.map((name) => ({
        url: `http://${address(name)}/orders`,
        method: "POST",
        host: "shop.example.com",
      }));
      const pages = masters.map((name) => ({ url: `http://${address(name)}:8000/` }));
      // These fail while the project's database restarts.
      const write = { url: `http://${address("slave1")}:8000/notes`, method: "POST" };
      const { responses, lost } = await underRequests([...orders, ...pages, write], folder, () =>
        timed("upgrade", () => run("./provision run --plain")),
      );
      expect(lost.filter(({ url }) => url !== write.url)).toEqual([]);
      expect(await taskIds(packageRoot)).toBe(before);
      expect(await countOrders()).toBe(responses.filter(({ url }) => url.endsWith("/orders")).length);
      const writes = responses.filter(({ url }) => url === write.url);
      expect([writes[0].isOk, writes.at(-1).isOk]).toEqual([true, true]);
      const rows = await run("./provision app exec /notes/db -- psql -U postgres -qAtc 'TABLE notes'");
      const acknowledged = writes.filter(({ isOk }) => isOk).map(({ body }) => body.trim());
      expect(rows.split("\n")).toEqual(expect.arrayContaining(acknowledged));
      const networks = await Promise.all(
        slaves.map((name) => sshOutputLines(name, "sudo docker ps --format '{{.Networks}}'")),
      );
      // The name of a routed network ends in an underscore.
      expect(
        networks
          .flat()
          .join(" ")
          .match(/_notes_?/g),
      ).toEqual(["_notes_", "_notes_"]);
      const settings = await sshOutputLines("slave1", "cat /etc/haproxy/bridge.d/network.json");
      expect(JSON.parse(settings.join(""))).toMatchObject({ isolate: true });
      await run(
        "./provision app destroy /notes --group; ./provision volume rm /notes:data --yes --allow-data-loss",
      );
      const log = await run("./provision app logs /counter -n 5000 | grep -oE 'line [0-9]+'");
      const lines = log.trim().split("\n");
      expect(lines).toEqual(lines.map((_, index) => `line ${index + 1}`));
    },
  );

  test("the shop's next release deploys, and its volume's backup passes verification", async () => {
    await openTunnels();
    await run("RELEASE=2 ./provision app deploy examples/shop/shop.yml");
    expect(await run("./provision volume verify /shop/db")).toContain("passed its check");
  });

  test("losing a master fails no request on the surviving proxies and restarts no task", async () => {
    const lost = await leadingMaster(masters);
    const survivors = masters.filter((name) => name !== lost);
    const before = await allTasks();
    const watches = survivors.map((name) => watchApp(`http://${address(name)}/`, "shop.example.com"));
    const [{ servicePort }] = (await show("/shop/web")).container.portMappings;
    const alsoService = watchApp(`http://${address("slave1")}:${servicePort}/`);
    await hosts.kill(lost);
    await timed("Mesos failover", () => leadingMaster(survivors));
    await timed("Marathon failover", () =>
      waitForResponseOn(survivors[0] ?? "", 8080, "/v2/leader", new RegExp(survivors.join("|"))),
    );
    const throughTunnel = async (url: string, path: string): Promise<string> => {
      const { status, body } = await fetchText({ url: new URL(path, url).href, timeoutMs: 60_000 });
      return status === 200 ? "fine" : body;
    };
    expect(await throughTunnel(tunnels.marathon, "/v2/leader")).toBe("fine");
    expect(await throughTunnel(tunnels.mesos, "/master/state")).toBe("fine");
    await sleep(20_000);
    for (const watch of [...watches, alsoService]) {
      expect(await watch.stop()).toBeGreaterThan(50);
      expect(watch.failures).toEqual([]);
    }
    expect(await allTasks()).toEqual(before);
    await expectLostMaster(lost, survivors);
    await hosts.start(lost);
    await waitForResponseOn(lost, 5050, "/health");
    await fetchUntil(
      {
        url: `http://${address(lost)}/`,
        host: "shop.example.com",
        withinMs: appTimeoutMs,
        what: `${lost} serves`,
      },
      ({ status }) => status === 200,
    );
  });

  test("stopping an agent moves its tasks away first, and the agent is healthy once it is started again", async () => {
    const watch = watchApp(`http://${address("master1")}/`, "shop.example.com");
    const [{ host: kept }] = (await show("/shop/db")).tasks;
    const drained = slaves.find((name) => name !== kept);
    // The release may have left both instances on one agent. A third then goes to the other.
    await run("./provision app scale /shop/web 3");
    expect((await running("shop/web", 3)).map(({ host }) => host)).toContain(drained);
    const stopped = await timed("an agent is drained and stopped", () =>
      provision(["stop", "mesos-slave", "-l", drained, ...inventoryArgs(), "--json"], {
        timeoutMs: provisionTimeoutMs,
      }),
    );
    expect(stopped.code, stopped.stderr + stopped.stdout.slice(-3000)).toBe(0);
    expect((await running("shop/web", 3)).map(({ host }) => host)).toEqual([kept, kept, kept]);
    expect(await watch.stop()).toBeGreaterThan(10);
    expect(watch.failures).toEqual([]);
    const started = await provision(["start", "mesos-slave", "-l", drained, ...inventoryArgs(), "--json"], {
      timeoutMs: provisionTimeoutMs,
    });
    expect(started.code, started.stderr).toBe(0);
    await waitForResponseOn(drained, 5051, "/health");
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
  });

  test("a host added to [mesos_slaves] is provisioned, and the other hosts update their firewalls and hosts files", async () => {
    await hosts.add(["slave3"]);
    await writeFile(addedFile(), "[mesos_slaves]\nslave3\n");
    const withAdded = [...inventoryArgs(), "-i", addedFile()];
    const add = (...more: string[]): Promise<CliResult> =>
      provision(["run", ...withAdded, ...more, "--json"], { timeoutMs: provisionTimeoutMs });
    const alone = await add("-l", "slave3");
    expect([alone.code, changesOf(alone)]).toEqual([2, []]);
    expect(alone.stdout).toContain("Run it for all hosts first");
    const ran = await add();
    expect(ran.code, ran.stderr).toBe(0);
    const others = changesOf(ran).filter((change) => !change.startsWith("slave3:"));
    expect(others.sort()).toEqual([...membershipChanges, ...peerChanges, ...nameChanges].sort());
    expect(changesOf(ran).length).toBeGreaterThan(5);
    await fetchUntil(
      {
        url: new URL("/slaves", tunnels.mesos).href,
        withinMs: appTimeoutMs,
        what: "Mesos has slave3",
      },
      ({ body }) => body.includes('"slave3"'),
    );
  });

  test("decommissioning a host disables its services and removes it from Mesos", async () => {
    const argv = ["decommission", "slave3", ...inventoryArgs(), "-i", addedFile(), "--json"];
    const ran = await provision(argv, { timeoutMs: provisionTimeoutMs });
    expect(ran.code, ran.stderr + ran.stdout.slice(-3000)).toBe(0);
    expect(ran.stderr).toContain("Next, remove slave3 from the inventory");
    const said = await sshOutputLines(
      "slave3",
      "systemctl is-active mesos-slave haproxy; systemctl is-enabled mesos-slave",
    );
    expect(said).toEqual(["inactive", "inactive", "disabled"]);
    const { body } = await fetchText({ url: new URL("/slaves", tunnels.mesos).href, timeoutMs: 15_000 });
    expect(body).toContain("slave1");
    expect(body).not.toContain("slave3");
  });

  test("removing a host from the inventory blocks its access to internal ports", async () => {
    const fromSlave3 = async (): Promise<string> =>
      (await sshOutputLines("slave3", tryConnectScript([[address("master1"), 5050]]))).join();
    expect(await fromSlave3()).toBe("open");
    const ran = await siteRun("--tags", "firewall");
    expect(changesOf(ran).sort()).toEqual(membershipChanges.toSorted());
    expect(await fromSlave3()).toMatch(/connection refused/i);
  });

  test("the next full run removes that host from the service names", async () => {
    expect(changesOf(await siteRun()).sort()).toEqual(nameChanges);
  });

  test("restore --repository recovers apps, jobs, secrets and volumes on a new host after all hosts are lost", async () => {
    const order = { url: `http://${address("master1")}/orders`, host: "shop.example.com" };
    expect((await fetchText({ ...order, method: "POST" })).status).toBe(200);
    const orders = await countOrders();
    await run("./provision backup --repository");
    await tunnels.close();
    // Adding a host reads the SSH keys of all hosts, so they must still run.
    await hosts.add(["new"]);
    await Promise.all([...masters, ...slaves, "slave3"].map(hosts.kill));

    inventories[0] = join(folder, "new.ini");
    await writeFile(inventories[0], "[mesos_masters]\nnew zoo_id=1\n[mesos_agents]\nnew\n");
    await run("./provision run --plain");
    await loadImage("new");
    // The hourly upload of the new, empty state must not hide the old one.
    await sshOutputLines("new", "sudo systemctl start provision-backup-upload");
    const output = await timed("restore", () => run("./provision restore --repository --yes --plain 2>&1"));
    expect(output).toContain("restored from snapshot");
    expect(await countOrders()).toBe(orders);
    expect(await run("./provision app exec /shop/db -- env")).toContain("POSTGRES_PASSWORD=hunter2\n");
    expect(await run("./provision job list")).toContain("shop.backup");
    await expect
      .poll(() => fetchText({ ...order, url: `http://${address("new")}/orders` }), {
        ...settling,
        interval: 1_000,
      })
      .toEqual({ status: 200, body: `${orders}\n` });
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
  });
});

async function leadingMaster(among: readonly string[]): Promise<string> {
  const deadline = performance.now() + appTimeoutMs;
  while (performance.now() < deadline) {
    for (const name of among) {
      if (/"master\/elected":\s*1/.test(await responseOn(name, 5050, "/metrics/snapshot"))) return name;
    }
  }
  throw new Error("no master says that it leads");
}

/** Checks that doctor reports the lost master first, and that no other ZooKeeper server can be stopped meanwhile. */
async function expectLostMaster(lost: string, survivors: readonly string[]): Promise<void> {
  const ask = (...args: string[]): Promise<CliResult> =>
    provision([...args, ...inventoryArgs()], { timeoutMs: provisionTimeoutMs });
  // The first two wait for the lost host.
  const [status, doctor, healthy] = await Promise.all([
    ask("status"),
    ask("doctor", "-T", "30"),
    ask("doctor", "-T", "30", "-l", survivors[0] ?? ""),
  ]);
  expect([status.code, status.stdout]).toEqual([
    4,
    expect.stringMatching(new RegExp(`^${lost} +unreachable$`, "m")),
  ]);
  expect([doctor.code, doctor.stdout]).toEqual([
    4,
    expect.stringMatching(new RegExp(`^${lost} is unreachable`)),
  ]);
  expect([healthy.code, healthy.stdout]).toEqual([0, expect.stringContaining("no problems found")]);
  for (const subcommand of ["restart", "stop"]) {
    const refused = await ask(subcommand, "zookeeper", "-l", survivors[0] ?? "");
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("error[still-needed]")]);
  }
}
