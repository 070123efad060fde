/** A Compose project follows its traffic on a cluster without monitoring, shares it with batch work, and gets an agent. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { whyNoCompose } from "../support/compose.ts";
import { packageRoot } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { startTraffic } from "./autoscale/traffic.ts";
import { ImageCluster, registry } from "./image-cluster.ts";

const image = `${registry}/python:3.13-slim`;
const project = join(import.meta.dirname, "autoscale/compose.yml");
/** Requests per second. At five times this rate, `web` needs four instances and `render` two. */
const quiet = 7.5;

let cluster: ImageCluster;
let traffic: ReturnType<typeof startTraffic>[] = [];

const appOf = async (name) => JSON.parse(await cluster.succeed("app", "show", `/elastic/${name}`, "--json"));
const hostsOf = async (name) => (await appOf(name)).tasks.map(({ host }) => host).sort();
const countsOf = async (name) => (await appOf(name)).autoscaleStatus.decisions.map(({ to }) => to).reverse();
/** The number of instances that answered the latest requests, for `web` and `render`. */
const serving = () => traffic.map(({ answers }) => new Set(answers.slice(-40)).size);
const within = (seconds) => ({ timeout: seconds * 1000, interval: 3_000 });

describe.skipIf(because(whyNoCompose))("autoscaling", { concurrent: false }, () => {
  skipAfterFailure();

  beforeAll(async () => {
    vi.stubEnv("REGISTRY", registry);
    cluster = new ImageCluster({
      name: "autoscale",
      agents: ["agent1"],
      spareAgents: ["agent2"],
      variables: () => ({
        // The default of two minutes would only make the job longer.
        marathon_extra_flags: { rebalance_delay: 30 },
        mesos_slave_resources: "cpus:10;mem:2048;ports:[31000-32000]",
      }),
    });
    await cluster.start(() =>
      runProgram("sh", [join(packageRoot, "test/support/compose-images.sh"), registry]),
    );
    await cluster.load([image]);
    await cluster.succeed("app", "deploy", project);
    const urls = [8000, 8001].map((port) => `http://${cluster.hosts.addresses.get("master1")}:${port}`);
    traffic = urls.map((url) => startTraffic(url, quiet));
  });
  afterAll(async () => {
    await Promise.all(traffic.map((one) => one.stop()));
    for (const name of traffic.length > 0 ? ["web", "render"] : [])
      console.log(await cluster.succeed("app", "show", `/elastic/${name}`).catch(String));
    await cluster?.remove();
    vi.unstubAllEnvs();
  });

  test("quiet traffic is measured, and needs one instance", async () => {
    const statusOf = async (name) => (await appOf(name)).autoscaleStatus.status;
    await expect.poll(() => statusOf("web"), within(60)).toMatch(/^[78](\.\d)? requests\/s/);
    await expect.poll(() => statusOf("render"), within(60)).toMatch(/^0\.0\d CPUs in use/);
    expect(serving()).toEqual([1, 1]);
  });

  test("five times the traffic is served by the needed instances within 60 s", async () => {
    for (const one of traffic) one.perSecond = 5 * quiet;
    await expect.poll(serving, { timeout: 60_000, interval: 500 }).toEqual([4, 2]);
    expect(await cluster.succeed("app", "show", "/elastic/web")).toMatch(
      /autoscaled .* to 4: .* requests\/s/,
    );
  });

  test("an agent that is added under load takes its share", async () => {
    await cluster.addSpareAgents();
    await cluster.load([image]);
    const { version } = await appOf("web");
    await cluster.succeed("app", "deploy", project);
    expect(await appOf("web")).toMatchObject({ version, instances: 4 });
    await expect.poll(() => hostsOf("web"), within(120)).toEqual(["agent1", "agent1", "agent2", "agent2"]);
  });

  test("when the traffic falls, the services shrink and a waiting batch job gets the capacity", async () => {
    // Jobs belong to a Mesos framework of their own. This one fits only on an agent with at most one `web`.
    const job = join(cluster.directory, "job.yml");
    writeFileSync(
      job,
      JSON.stringify({ id: "batch", run: { cpus: 7, mem: 64, cmd: "date +started=%s%3N" } }),
    );
    const batch = cluster.succeed("job", "run", job);
    for (const one of traffic) one.perSecond = quiet;
    const [, startedAt] = /started=(\d+)/.exec(await batch);
    await expect.poll(serving, within(120)).toEqual([1, 1]);
    const shrinks = (await appOf("web")).autoscaleStatus.decisions.filter(({ from, to }) => to < from);
    expect(Number(startedAt)).toBeGreaterThan(Date.parse(shrinks.at(-1).at));
  });

  test("the counts rose once and fell once, and no request was lost", async () => {
    await expect
      .poll(async () => [...(await hostsOf("web")), ...(await hostsOf("render"))], within(60))
      .toHaveLength(2);
    await Promise.all(traffic.map((one) => one.stop()));
    expect(traffic.flatMap(({ failures }) => failures)).toEqual([]);
    expect((await countsOf("web")).join("")).toMatch(/^2?3?43?2?1$/);
    expect(await countsOf("render")).toEqual([2, 1]);
  });

  test("a deploy succeeds while a service has outgrown the cluster", async () => {
    // Leaves room for one `web` on each agent.
    const filler = join(cluster.directory, "filler.yml");
    writeFileSync(filler, JSON.stringify({ id: "filler", instances: 2, cpus: 7, mem: 32, cmd: "sleep 999" }));
    await cluster.succeed("app", "deploy", filler);
    traffic = [startTraffic(`http://${cluster.hosts.addresses.get("master1")}:8000`, 5 * quiet)];
    const causeOf = async () => (await appOf("web")).autoscaleStatus.limit?.cause;
    await expect.poll(causeOf, within(60)).toBe("capacity");
    await cluster.succeed("app", "deploy", project);
    expect(await cluster.succeed("app", "show", "/elastic/web")).toMatch(/to 2: a deploy began/);
  });
});
