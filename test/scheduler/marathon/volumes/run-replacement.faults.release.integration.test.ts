/** Kills each party in the middle of a move and of a restore, under continuous inserts. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { docker } from "../../../support/containers.ts";
import { because } from "../../../support/skip-reasons.ts";
import { finished, waitOptions } from "../../../support/tls-cluster.ts";
import {
  createEntries,
  database,
  VolumeCluster,
  whyNoVolumeCluster,
} from "../../../support/volume-cluster.ts";

const id = "/shop/db";
const parties = ["controller", "leader", "source", "target"] as const;

describe.skipIf(because(whyNoVolumeCluster))("an interrupted operation", { timeout: 300_000 }, () => {
  let cluster: VolumeCluster;
  let writer: ReturnType<VolumeCluster["insertInto"]>;
  let watch: NodeJS.Timeout;
  let mostWriters = 0;

  beforeAll(async () => {
    cluster = new VolumeCluster();
    await cluster.startWithAgents(27_600);
    await cluster.deploy([database(id)]);
    await cluster.sql(id, createEntries);
    writer = cluster.insertInto(id);
    watch = setInterval(() => {
      const owners = docker("ps", "--format", '{{.Label "provision.agent"}}').split("\n");
      mostWriters = Math.max(mostWriters, owners.filter((owner) => owner.includes(cluster.directory)).length);
    }, 500);
  });
  afterAll(async () => {
    clearInterval(watch);
    await writer?.stop();
    await cluster.stop();
  });

  /** Runs the command, kills the party once a program matches `pattern`, and runs the command again. */
  async function interrupt(args: readonly string[], party: (typeof parties)[number], pattern: string) {
    const [source, target] = await cluster.hostsOf(id);
    const command = [...args, "--to", target];
    const gate = cluster.gate(pattern);
    const cli = cluster.spawnCli(command);
    const first = finished(cli);
    await gate.reached();
    const agent = { source, target }[party];
    if (party === "controller") cli.kill("SIGKILL");
    else if (party === "leader") await cluster.killLeader();
    else await cluster.powerOff(agent);
    gate.open();
    if (agent !== undefined) await cluster.startAgent(agent);
    await first;
    await cluster.succeed(command);
    await writer.progress();
    await expect
      .poll(() => cluster.volumeOf(id), waitOptions)
      .toMatchObject({ host: target, state: "attached" });
    for (const { id: volume, state } of await cluster.volumesOf(id))
      if (state === "replaced") await cluster.succeed(["volume", "rm", volume, "--yes", "--allow-data-loss"]);
    expect(mostWriters).toBe(1);
  }

  test.for(parties)(
    "a volume move that is run again loses no database row if the %s was killed during the final rsync pass",
    async (party) => {
      await writer.progress();
      await interrupt(["volume", "move", id], party, "rsync *--files-from*");
      expect(await cluster.missingRows(id, writer.rows)).toEqual([]);
    },
  );

  test.for(parties)(
    "a restore that is run again recovers all rows written before the snapshot if the %s was killed midway",
    async (party) => {
      const from = writer.rows.length;
      await writer.progress();
      const rows = writer.rows.slice(from);
      await cluster.succeed(["volume", "backup", id]);
      await interrupt(["volume", "restore", id, "--yes"], party, "restic restore *");
      expect(await cluster.missingRows(id, rows)).toEqual([]);
    },
  );
});
