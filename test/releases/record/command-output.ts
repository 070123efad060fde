/** Records the JSON fields that commands print and that tasks register. */
import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { findDrifts } from "../../../src/cli/cluster-access/find-drifts.ts";
import type { gatherCluster } from "../../../src/cli/cluster-access/gather-cluster.ts";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import { addNames, fieldPaths, type Manifest, parseJsonLines } from "./manifest.ts";
import type { SourceTree } from "./source-tree.ts";

const inventory = "[mesos_masters]\nm1 ansible_connection=local ansible_become=false\n[mesos_slaves]\nm1\n";
const sampleReports = "test/cluster/operations/support/cluster-reports.ts";

/** Gives `status` and `doctor` a sample report in place of a probe of this machine. */
export function useSampleReport(tree: SourceTree): void {
  tree.intercept<typeof findDrifts>(
    "src/cli/cluster-access/find-drifts.ts",
    "findDrifts",
    () => async () => ({
      drifts: [],
    }),
  );
  tree.intercept<typeof gatherCluster>(
    "src/cli/cluster-access/gather-cluster.ts",
    "gatherCluster",
    () => async () => {
      const { reportOf, app } =
        await tree.import<typeof import("../../cluster/operations/support/cluster-reports.ts")>(
          sampleReports,
        );
      return reportOf({
        hosts: { s1: { services: { docker: { state: "failed" } } }, s2: "off" },
        apps: [app("/web")],
      });
    },
  );
}

export async function recordCommandOutput(tree: SourceTree): Promise<Manifest> {
  writeFileSync(join(tree.scratch, "inventory.ini"), inventory);
  const manifest: Manifest = {};
  const list = await tree.output(["inventory", "inventory.ini", "--list"]);
  manifest["output inventory --list"] = fieldPaths(JSON.parse(list));
  const logs = parseJsonLines<{ type?: string; text?: string }>(
    await tree.output(["logs", "zookeeper", "--json"]),
  );
  manifest["output logs --json"] = logs
    .filter(({ type, text }) => type === "task-host" || text !== undefined)
    .flatMap((record) => fieldPaths(record));
  for (const command of ["status", "doctor"])
    manifest[`output ${command} --json`] = fieldPaths(JSON.parse(await tree.output([command, "--json"], 4)));
  return { ...manifest, ...(await recordPlaybookRun(tree)) };
}

async function recordPlaybookRun(tree: SourceTree): Promise<Manifest> {
  await using server = createServer((_, response) =>
    response.setHeader("content-type", "application/json").end("{}"),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  copyFileSync(join(import.meta.dirname, "task-results.yml"), join(tree.scratch, "task-results.yml"));
  const variables = JSON.stringify({ http_port: (server.address() as AddressInfo).port });
  const output = await tree.output([
    "inventory.ini",
    "task-results.yml",
    "--json",
    "--diff",
    "-e",
    variables,
  ]);
  const manifest: Manifest = {};
  let task = "";
  for (const event of parseJsonLines<EngineEvent>(output)) {
    if (event.type === "task-start") task = event.task;
    if (event.type === "task-host") addNames(manifest, `result ${task}`, fieldPaths(event.result));
    addNames(
      manifest,
      `run event ${event.type}`,
      fieldPaths(event).filter((path) => !path.startsWith("result.")),
    );
  }
  return manifest;
}
