/** Breaks the routed network of a running cluster, and checks what `doctor` finds. Each test undoes its faults. */
import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { containerName } from "../../../src/cluster/rehearsal/hosts.ts";
import type { ComposeExample } from "../../support/compose-example.ts";

/** Needs the projects of this directory on an isolated cluster, after /net/db has moved and while it admits nobody. */
export function testDoctorFindings(exampleOf: () => ComposeExample): void {
  const shell = (host, script) =>
    runProgram("docker", ["exec", containerName(exampleOf().hosts.id, host), "sh", "-ec", script]);
  const ask = (app, target) =>
    exampleOf().succeed("app", "exec", app, "--", "python", "/serve.py", "ask", target);
  const doctor = async () => JSON.parse((await exampleOf().run("doctor", "--json", "-T", "60")).stdout);

  async function whileAgent2Drops(packets, check) {
    await shell(
      "agent2",
      `nft 'table inet fault { chain in { type filter hook input priority -50; ${packets} drop; }; }'`,
    );
    await check().finally(() => shell("agent2", "nft delete table inet fault"));
  }

  test("doctor reports a blocked UDP port once, with its rule", () =>
    whileAgent2Drops("udp dport 51820", async () => {
      expect((await doctor()).findings).toMatchObject([
        {
          kind: "tunnel-broken",
          what: expect.stringContaining("between agent2 and agent1, master1: udp dport 51820 drop"),
          fix: expect.stringContaining("nft delete rule inet fault in handle"),
        },
      ]);
    }));

  test("doctor reports an MTU that is too large, and a flushed chain", () =>
    whileAgent2Drops("udp dport 51820 meta length > 1400", async () => {
      // The host itself would restore a whole table at once.
      await shell("agent1", "nft flush chain inet provision_network forward");
      const { findings } = await doctor().finally(() =>
        exampleOf().succeed("restart", "cluster-network", "-l", "agent1"),
      );
      expect(findings).toMatchObject([
        {
          kind: "network-rules-missing",
          hosts: ["agent1"],
          what: expect.stringMatching(/: table inet provision_network$/),
        },
        { kind: "tunnel-mtu-too-large", fix: expect.stringContaining("cluster_network_mtu: 1280") },
      ]);
    }));

  test("after the repairs, doctor only warns of a blocked client and of one that dials a former address", async () => {
    const { kept } = JSON.parse(await shell("agent1", "cat /etc/haproxy/dns/routed.json"));
    const { former } = kept.find(({ app }) => app === "/net/db");
    // doctor ignores a former address for 30 seconds after the launch, and the kernel's record has whole seconds.
    const [{ stagedAt }] = JSON.parse(
      (await exampleOf().run("app", "show", "/net/db", "--json")).stdout,
    ).tasks;
    await setTimeout(Math.max(0, Date.parse(stagedAt) + 33_000 - Date.now()));
    await Promise.all([
      ask("/other/client", "tcp:db.net.vip.mesos:6379"),
      ask("/net/client", `tcp:${former}:6379`),
    ]);
    const { findings, warnings } = await doctor();
    expect(findings).toEqual([]);
    const ofKind = Object.groupBy(warnings, ({ kind }) => kind);
    expect(
      Object.keys(ofKind).filter((kind) => !/^(volume-replaced|client-|backups-on-site)/.test(kind)),
    ).toEqual([]);
    expect(ofKind["client-address-stale"]).toMatchObject([{ fix: "provision app restart /net/client" }]);
    // The earlier tests' blocked connections are reported too.
    expect(ofKind["client-blocked"]).toContainEqual(
      expect.objectContaining({
        what: expect.stringContaining("from app /other/client to /net/db"),
        fix: expect.stringContaining("x-provision.admit"),
      }),
    );
  });
}
