/** Faults, repairs and changes of the security settings on five hosts, under traffic. */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { shellQuote } from "../../src/base/text/shell-quote.ts";
import { fetchText } from "../../src/cluster/rehearsal/fetch-text.ts";
import { type CliResult, changesOf, provision } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { watchApp } from "../support/watch-app.ts";
import { diagnosisOf, faults, findingLabels, runSuggestedFixes } from "./faults.ts";
import {
  address,
  allTasks,
  appTimeoutMs,
  createWww,
  hosts,
  inventoryArgs,
  loadHelloImage,
  marathon,
  masters,
  openTunnels,
  probeInternalPorts,
  provisionTimeoutMs,
  refused,
  responseOn,
  running,
  settling,
  siteRun,
  slaves,
  sshOutputLines,
  tasksOf,
  timed,
  useFiveHosts,
  waitForResponseOn,
  zooKeeperStatusFrom,
} from "./five-hosts.ts";

const slaveLossTimeoutMs = 120_000;

useFiveHosts("faults");
beforeAll(async () => {
  const ran = await siteRun();
  expect(ran.code, ran.stderr + ran.stdout.slice(-3000)).toBe(0);
  await loadHelloImage();
  await openTunnels();
  await createWww();
  await running("www", 4);
});

describe("a five-host cluster", { concurrent: false }, () => {
  skipAfterFailure();

  test("doctor finds a dozen simultaneous faults, and its suggested commands fix them all", async () => {
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
    for (const { host, make } of faults) await sshOutputLines(host, `sudo sh -c ${shellQuote(make)}`);
    const found = await diagnosisOf(inventoryArgs());
    expect([...findingLabels(found)].sort()).toEqual(
      expect.arrayContaining(faults.map((fault) => fault.found)),
    );
    await runSuggestedFixes(found);
    // Bridges poll again and servers reconnect without further help.
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
  });

  test("the firewall is restored after a rule flush, an nftables restart or a reboot", async () => {
    for (const flush of [
      "nft flush table inet provision",
      "systemctl restart nftables",
      "nft flush ruleset",
    ]) {
      await sshOutputLines("master1", `sudo ${flush}`);
      await expect.poll(probeInternalPorts, { timeout: appTimeoutMs }).toEqual(refused);
    }
    await hosts.stop("master1");
    await hosts.start("master1");
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
    expect(await probeInternalPorts()).toEqual(refused);
  });

  test("a lost agent's instances move to another agent, and no request fails", async () => {
    // One of the injected faults cut slave1 off, which moved its instances to slave2.
    expect((await marathon("/v2/apps/www/restart", { method: "POST" })).status).toBe(200);
    await expect
      .poll(async () => (await marathon("/v2/apps/www")).body, settling)
      .toContain('"deployments":[]');
    expect(new Set((await running("www", 4)).map(({ host }) => host))).toEqual(new Set(slaves));
    const watch = watchApp(`http://${address("master1")}/`, "www.example.com");
    await timed("a lost slave's instances run elsewhere", async () => {
      await hosts.stop("slave2");
      const deadline = performance.now() + slaveLossTimeoutMs;
      for (;;) {
        const tasks = (await tasksOf("www")).filter(
          ({ state, host }) => state === "TASK_RUNNING" && host === "slave1",
        );
        if (tasks.length === 4) break;
        if (performance.now() > deadline) throw new Error(`only ${tasks.length} of 4 moved`);
        await sleep(500);
      }
    });
    expect(await watch.stop()).toBeGreaterThan(50);
    expect(watch.failures).toEqual([]);
    await hosts.start("slave2");
    await waitForResponseOn("slave2", 5051, "/health");
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
  });

  test("a rolling restart of ZooKeeper fails no app request", async () => {
    const watch = watchApp(`http://${address("master1")}/`, "www.example.com");
    const ran = await timed("rolling restart of ZooKeeper", () =>
      provision(["restart", "zookeeper", ...inventoryArgs(), "--json"], { timeoutMs: provisionTimeoutMs }),
    );
    expect(ran.code, ran.stderr + ran.stdout.slice(-3000)).toBe(0);
    expect(changesOf(ran).sort()).toEqual(masters.map((name) => `${name}: restart zookeeper`));
    await watch.stop();
    expect(watch.failures).toEqual([]);
  });

  test("CA rotation fails no request and restarts no task", async () => {
    const signers = (): Promise<string[][]> =>
      Promise.all(
        [...masters, ...slaves].map((name) =>
          sshOutputLines(name, "sudo openssl x509 -in /etc/provision/tls/host.pem -noout -issuer"),
        ),
      );
    const [old = []] = await signers();
    const [before, watch] = [await allTasks(), watchApp(`http://${address("master1")}/`, "www.example.com")];
    const ran = await timed("CA rotation", () =>
      provision(["renew", ...inventoryArgs(), "--json"], { timeoutMs: provisionTimeoutMs }),
    );
    expect(ran.code, ran.stderr + ran.stdout.slice(-3000)).toBe(0);
    expect(await watch.stop()).toBeGreaterThan(50);
    expect(watch.failures).toEqual([]);
    expect(await allTasks()).toEqual(before);
    expect((await signers()).flat()).not.toContain(old[0]);
    expect(await sshOutputLines("slave1", "grep -c BEGIN /etc/provision/tls/ca.pem")).toEqual(["2"]);
    expect(changesOf(await siteRun())).toEqual([]);
    expect(await diagnosisOf(inventoryArgs())).toEqual([]);
  });

  /** Runs the site and checks that no request fails, no task restarts, and a second run changes nothing. */
  async function changeOver(what: string, ...more: string[]): Promise<CliResult> {
    const before = await allTasks();
    const watch = watchApp(`http://${address("master1")}/`, "www.example.com");
    const ran = await timed(what, () => siteRun(...more));
    expect(ran.code, ran.stderr + ran.stdout.slice(-3000)).toBe(0);
    expect(await watch.stop()).toBeGreaterThan(50);
    expect(watch.failures).toEqual([]);
    await vi.waitFor(async () => expect(await allTasks()).toEqual(before), settling);
    expect(changesOf(await siteRun(...more))).toEqual([]);
    return ran;
  }
  const asStranger = async (): Promise<number> =>
    (await fetchText({ url: `http://${address("master1")}:8080/v2/apps`, timeoutMs: 15_000 })).status;

  test("cluster_access=open removes the firewall and authentication, with a warning and without restarting tasks", async () => {
    const ran = await changeOver("opening the cluster", "-e", "cluster_access=open");
    expect(ran.stdout).toContain("cluster_access is open: anyone");
    expect(await asStranger()).toBe(200);
  });

  test("a run with --tags does not enable TLS, and explains why", async () => {
    const ran = await siteRun("--tags", "haproxy,marathon");
    expect([ran.code, changesOf(ran)]).toEqual([0, []]);
    expect(ran.stdout).toContain("run it without tags to enable TLS");
  });

  test("the firewall alone does not secure an open cluster, and doctor reports the missing TLS", async () => {
    expect((await siteRun("--tags", "firewall")).code).toBe(0);
    const found = async (...more: string[]) =>
      findingLabels(await diagnosisOf([...inventoryArgs(), ...more]));
    await vi.waitFor(
      async () => expect(await found()).toContain("master1: cluster-open cluster_tls"),
      settling,
    );
    expect(await found("-e", "cluster_tls=false")).not.toContain("master1: cluster-open cluster_tls");
  });

  test("the next full run secures an open cluster without restarting tasks", async () => {
    await changeOver("closing the cluster");
    expect(await probeInternalPorts()).toEqual(refused);
    expect(await responseOn("master1", 8080, "/v2/apps")).toMatch(/fine$/);
    expect(await zooKeeperStatusFrom("slave1")).toContain("alert");
    await vi.waitFor(async () => expect(await diagnosisOf(inventoryArgs())).toEqual([]), settling);
  });
});
