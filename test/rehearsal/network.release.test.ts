/** Two projects on the routed network, from the start of their isolation to a broken tunnel. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { containerName } from "../../src/cluster/rehearsal/hosts.ts";
import { whyNoCompose } from "../support/compose.ts";
import { ComposeExample } from "../support/compose-example.ts";
import { changesOf } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { watchApp } from "../support/watch-app.ts";
import { programs } from "../versions/table.ts";
import { testDoctorFindings } from "./network/doctor.ts";
import { installNewestDocker } from "./network/newest-docker.ts";

let example: ComposeExample;
const routed = /^10\.2(0[89]|1\d|2[0-3])\./;
const succeed = (...args) => example.succeed(...args);
const deploy = (file = "compose.yml") => succeed("app", "deploy", join(example.project, file));
const shell = (host, script) =>
  runProgram("docker", ["exec", containerName(example.hosts.id, host), "sh", "-ec", script]);
const tasksOf = async (app) => JSON.parse(await succeed("app", "show", app, "--json")).tasks;
const inApp = async (app, ...command) => (await succeed("app", "exec", app, "--", ...command)).trim();
const ask = async (app, ...targets) =>
  (await inApp(app, "python", "/serve.py", "ask", ...targets)).split(" ");
const resolve = (name, app = "/net/client") => inApp(app, "python", "/serve.py", "resolve", name);
const url = () => `http://${example.hosts.addresses.get("master1")}:8000`;

/** Some requests outlast the shortest drain. */
async function withoutLoss(change) {
  const watches = [watchApp(url()), watchApp(`${url()}/?6`), watchApp(`${url()}/?7`)];
  await change().finally(() => Promise.all(watches.map((watch) => watch.stop())));
  expect(watches.flatMap(({ failures }) => failures)).toEqual([]);
}

describe.skipIf(because(whyNoCompose))("the routed network", { concurrent: false }, () => {
  skipAfterFailure();

  beforeAll(async () => {
    example = new ComposeExample("network");
    await example.startCluster({ cluster_isolate_projects: false }, ["python:3.13-slim"]);
    await installNewestDocker(containerName(example.hosts.id, "agent2"));
    cpSync(join(import.meta.dirname, "network"), example.project, { recursive: true });
    await Promise.all([deploy(), deploy("other.yml")]);
    await inApp("/net/db", "redis-cli", "set", "row", "kept");
    await vi.waitUntil(async () => (await fetch(url())).ok, { timeout: 30_000, interval: 250 });
  });
  afterAll(() => example?.remove());

  test("the agents run Docker versions from before and after its rules against direct routing", async () => {
    const versionOn = async (agent) => (await shell(agent, "docker version -f '{{.Server.Version}}'")).trim();
    expect(Number.parseInt(await versionOn("agent1"), 10)).toBeLessThan(28);
    expect(await versionOn("agent2")).toContain(programs.docker.newest.version);
  });

  test("isolation does not start while a project uses another, and starts once that one admits it", async () => {
    example.edit("other.yml", "    init: true\n", "$&    environment: {DATABASE: db.net.vip.mesos}\n");
    await deploy("other.yml");
    writeFileSync(join(example.directory, "group_vars/all.yml"), "{}");
    const refused = await example.run("run", "--json");
    expect([refused.code, changesOf(refused)]).toEqual([2, []]);
    expect(refused.stdout).toContain("app /other/client uses /net/db");
    example.edit("compose.yml", "    environment: {GENERATION", "    x-provision: {admit: [/other]}\n$&");
    await deploy();
    await withoutLoss(() => succeed("run", "--plain"));
    expect(await ask("/other/client", "tcp:db.net.vip.mesos:6379", "tcp:echo.net.vip.mesos:7003")).toEqual([
      "+PONG",
      "TimeoutError",
    ]);
    example.edit("compose.yml", "    x-provision: {admit: [/other]}\n", "");
    await deploy();
  });

  test("a service on another host is reachable on undeclared TCP and UDP ports, and sees the client's address", async () => {
    const own = await resolve("client");
    expect(own).toMatch(routed);
    const targets = [
      "tcp:echo:7003",
      "udp:echo:7003",
      "tcp:echo:7004",
      `tcp:${await resolve("echo", "/net/echo")}:7003`,
    ];
    expect(await ask("/net/client", ...targets)).toEqual([own, own, "ConnectionRefusedError", own]);
  });

  test("an outbound connection has the host's address", async () => {
    const master = example.hosts.addresses.get("master1");
    expect(await inApp("/net/client", "wget", "-qO-", `http://${master}:8000`)).toBe("1");
  });

  test("no app traffic reaches the agents' task ports outside the tunnels", async () => {
    const count = `nft 'table inet clear { chain seen { type filter hook prerouting priority -400;
      iifname "eth0" tcp dport { 5000, 7003, 31000-32000 } counter; }; }'`;
    for (const agent of ["agent1", "agent2"]) await shell(agent, count);
    await Promise.all([fetch(url()), ask("/net/client", "tcp:echo:7003")]);
    for (const agent of ["agent1", "agent2"])
      expect(await shell(agent, "nft list table inet clear; nft delete table inet clear")).toContain(
        "packets 0 ",
      );
  });

  test("a release loses no request behind an nginx that resolved the name once", async () => {
    const [nginx] = await tasksOf("/net/nginx");
    example.edit("compose.yml", 'RELEASE: "1"', 'RELEASE: "2"');
    await withoutLoss(deploy);
    expect([await (await fetch(url())).text(), (await tasksOf("/net/nginx"))[0].id]).toEqual(["2", nginx.id]);
  });

  test("a database keeps its real address through a crash and a release", async () => {
    const address = await resolve("db");
    expect(await inApp("/net/db", "ip", "-4", "address")).toContain(`${address}/26`);
    const [{ id, host }] = await tasksOf("/net/db");
    await shell(host, `docker kill $(docker ps -q --filter ancestor=${example.env.REGISTRY}/redis:7)`);
    await expect
      .poll(async () => (await tasksOf("/net/db")).some((one) => one.id !== id && one.startedAt))
      .toBe(true);
    example.edit("compose.yml", 'GENERATION: "1"', 'GENERATION: "2"');
    await deploy();
    expect([await resolve("db"), ...(await ask("/net/client", `tcp:${address}:6379`))]).toEqual([
      address,
      "+PONG",
    ]);
  });

  test("after a volume move, the name has the new address, and the former one refuses", async () => {
    const [former, [{ host }]] = [await resolve("db"), await tasksOf("/net/db")];
    await succeed("volume", "move", "/net/db", "--to", host === "agent1" ? "agent2" : "agent1", "--yes");
    expect(await ask("/net/client", "tcp:db:6379", `tcp:${former}:6379`)).toEqual([
      "+PONG",
      "ConnectionRefusedError",
    ]);
    expect(await inApp("/net/db", "redis-cli", "get", "row")).toBe("kept");
  });

  test("another project reaches only the published port, until a service admits it", async () => {
    const [{ host, ports }] = await tasksOf("/net/db");
    const [agent, address] = [example.hosts.addresses.get(host), await resolve("db")];
    const ways = ["tcp:db.net.vip.mesos:6379", `tcp:${address}:6379`, `tcp:${agent}:${ports[0]}`];
    expect(await ask("/other/client", ...ways)).toEqual(ways.map(() => "TimeoutError"));
    expect(await inApp("/other/client", "wget", "-qO-", `http://${agent}:8000`)).toBe("2");
    expect(await ask("/net/client", ...ways, `tcp:db.net.marathon.mesos:${ports[0]}`)).toEqual(
      Array(4).fill("+PONG"),
    );
    example.edit("compose.yml", "    environment: {GENERATION", "    x-provision: {admit: [/other]}\n$&");
    await deploy();
    expect(await ask("/other/client", ...ways, "tcp:echo.net.vip.mesos:7003")).toEqual([
      "+PONG",
      "+PONG",
      "+PONG",
      "TimeoutError",
    ]);
  });

  test("a project's job reaches the project by bare name, and no other project", async () => {
    const runJob = (id, host) => {
      const run = {
        docker: { image: `${example.env.REGISTRY}/redis:7` },
        cmd: `timeout 4 redis-cli -h ${host} get row || echo blocked`,
      };
      writeFileSync(join(example.project, "job.yml"), JSON.stringify({ id, run }));
      return succeed("job", "run", join(example.project, "job.yml"));
    };
    expect(await runJob("net.dump", "db")).toMatch(/^kept$/m);
    example.edit("compose.yml", "    x-provision: {admit: [/other]}\n", "");
    await deploy();
    expect(await runJob("other.dump", "db.net.vip.mesos")).toMatch(/^blocked$/m);
  });

  testDoctorFindings(() => example);

  test("with the master off, names keep working, and a broken tunnel's instances get no connections", async () => {
    await succeed("app", "scale", "/net/web", "4");
    const find =
      "docker ps --format '{{.ID}} {{.Command}} {{.Networks}}' | awk '/sleep.*_net_/ { print $1 }'";
    const inClient = (command) => shell("agent1", `docker exec $(${find}) ${command}`);
    await example.hosts.kill("master1");
    try {
      expect(await inClient("python /serve.py ask tcp:db:6379 udp:echo:7003")).toMatch(/^\+PONG 10\./);
      await shell(
        "agent2",
        `nft 'table inet cut { chain in { type filter hook input priority -50; udp dport 51820 drop; }; }'`,
      );
      // The first connections to agent2 wait until the bridge has moved them.
      const requests = "for n in 1 2 3 4 5 6 7 8; do timeout 20 wget -qO- http://web:5000; done";
      expect(await inClient(`sh -ec '${requests}'`)).toBe("22222222");
    } finally {
      await shell("agent2", "nft delete table inet cut || :");
      await example.hosts.start("master1");
    }
    await expect.poll(async () => (await example.run("app", "list")).code, { timeout: 120_000 }).toBe(0);
    await expect
      .poll(async () => (await fetch(url()).catch(() => ({}))).status, { timeout: 120_000 })
      .toBe(200);
  });
});
