/** Upgrades a cluster of the last release while the shop takes orders. Long tier; needs the Git history. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../src/cluster/rehearsal/command-environment.ts";
import { fetchText } from "../../src/cluster/rehearsal/fetch-text.ts";
import { containerName, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { lastRelease, prepareBaseline } from "../bench/baseline.ts";
import { isLong } from "../support/long-tier.ts";
import { packageRoot } from "../support/provision.ts";

const agents = ["node1", "node2"];
const masters = [...agents, "node3"];
const image = "provision-test/postgres";

test.runIf(isLong)(`an upgrade from ${lastRelease} loses no request, task, row or log line`, async () => {
  const released = await prepareBaseline(lastRelease);
  const directory = mkdtempSync(join(tmpdir(), "provision-upgrade-"));
  const say = () => undefined;
  const id = `upgrade-${process.pid}`;
  const hosts = await startHosts({
    id,
    image: await prepareRehearsal(say),
    names: masters,
    keep: false,
    say,
  });
  onTestFinished(async () => {
    await hosts.remove();
    rmSync(directory, { recursive: true });
  });
  const inventory = join(directory, "inventory.ini");
  const masterLines = masters.map((name, at) => `${name} zoo_id=${at + 1}`);
  writeFileSync(inventory, ["[mesos_masters]", ...masterLines, "[mesos_agents]", ...agents, ""].join("\n"));
  const env = { ...commandEnvironment(process.env, [inventory, hosts.inventoryFile]), IMAGE: image };
  /** Runs a shell script in which ./provision is the version in `cwd`. */
  const run = (cwd: string, script: string) =>
    runProgram("sh", ["-ec", script], { cwd, env }).catch((error) => {
      throw new Error(`${script}\n${error.output}`);
    });
  const taskIds = (cwd: string) =>
    run(
      cwd,
      `for app in /shop/web /shop/db /counter; do ./provision app show $app --json; done |
      grep -oE '"id": ?"(shop_|counter)[^"]*"' | tr -d ' ' | sort -u`,
    );

  await runProgram("sh", [join(packageRoot, "test/support/postgres-image.sh"), image]);
  await run(released, "./provision run --plain");
  for (const agent of agents)
    await run(released, `docker save ${image} | docker exec -i ${containerName(id, agent)} docker load`);
  const cmd = "n=0; while sleep 1; do n=$((n + 1)); echo line $n; done";
  const counter = {
    id: "counter",
    cmd,
    cpus: 0.1,
    mem: 32,
    portDefinitions: [],
    container: { docker: { image } },
  };
  writeFileSync(join(directory, "counter.json"), JSON.stringify(counter).replaceAll("$", "$$$$"));
  await run(
    released,
    `echo correct-horse-battery | ./provision secret set shop/db-password
    ./provision app deploy examples/shop/shop.yml; ./provision app deploy ${directory}/counter.json`,
  );
  const before = await taskIds(released);
  expect(before.trim().split("\n")).toHaveLength(4);

  const orders: string[] = [];
  const failures: string[] = [];
  let isOrdering = true;
  const ordering = masters.map(async (through) => {
    const url = `http://${hosts.addresses.get(through)}/orders`;
    for (; isOrdering; await sleep(500)) {
      const { status, body } = await fetchText({ url, method: "POST", host: "shop.example.com" }).catch(
        (error) => ({ status: 0, body: String(error) }),
      );
      if (status === 200) orders.push(body.trim());
      else failures.push(`${new Date().toISOString()} ${through}: ${status} ${body}`);
    }
  });
  try {
    await run(packageRoot, "./provision run --plain");
    await sleep(5_000);
  } finally {
    isOrdering = false;
    await Promise.all(ordering);
  }
  process.stdout.write(`  ${orders.length} orders were acknowledged\n`);
  expect(failures).toEqual([]);
  expect(await taskIds(packageRoot)).toBe(before);
  const query = "psql -U postgres -qAtc 'SELECT count(*) FROM orders'";
  expect(Number(await run(packageRoot, `./provision app exec /shop/db -- ${query}`))).toBe(orders.length);
  const log = await run(packageRoot, "./provision app logs /counter -n 5000 | grep -oE 'line [0-9]+'");
  const lines = log.trim().split("\n");
  expect(lines).toEqual(lines.map((_, index) => `line ${index + 1}`));
  await run(packageRoot, "RELEASE=2 ./provision app deploy examples/shop/shop.yml");
});
