import { once } from "node:events";
import { createServer } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { BridgeTracker } from "../../../../src/scheduler/marathon/api/bridge-tracker.ts";
import { trafficReportRequestOf } from "../../../../src/scheduler/marathon/api/traffic-route.ts";
import { LoadWatch } from "../../../../src/scheduler/marathon/autoscale/load-watch.ts";
import type { Load } from "../../../../src/scheduler/marathon/model/autoscale.ts";
import { World } from "../support/world.ts";

/** Runs two instances on an agent that reports 0.25 CPUs for each. */
async function watchApp() {
  const world = new World();
  world.up({ id: "web", cmd: "serve", autoscale: { min: 2, max: 9, cpus: 1, requests: 10 } }, { a1: {} });
  const agent = { isUp: true, listings: 0 };
  const server = createServer((_, response) => {
    const timestamp = world.date / 1000;
    const statistics = {
      timestamp,
      cpus_user_time_secs: timestamp / 8,
      cpus_system_time_secs: timestamp / 8,
    };
    const all = [
      { source: "other", statistics },
      ...world.living("/web").map(({ id }) => ({ source: id, statistics })),
    ];
    if (agent.isUp)
      response
        .writeHead(200, { Connection: "close", "Content-Type": "application/json" })
        .end(JSON.stringify([{ source: "new" }, ...all]));
    else response.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const proxies = new BridgeTracker();
  let load: Load | undefined;
  const watch = new LoadWatch({
    engine: {
      get state() {
        return world.state;
      },
      post: ({ loads }) => (load = loads.get("/web")),
    },
    agents: {
      list: async () => {
        agent.listings += 1;
        return [{ id: "a1" }];
      },
      urlOf: (_, path) => `http://127.0.0.1:${server.address().port}${path}`,
    },
    proxies,
    clock: { now: () => world.date, monotonic: () => world.monotonic },
    log: expect.fail,
  });
  watch.stop();
  onTestFinished(() => void server.close());
  const measure = async (afterMs = 5_000) => {
    world.wait(afterMs);
    await watch.round();
    return load;
  };
  return { world, agent, proxies, measure };
}

test("CPU use is the sum over the instances that have warmed up, and a silent agent is named", async () => {
  const { agent, measure } = await watchApp();
  await measure();
  expect((await measure()).cpus).toEqual({
    total: 0,
    missing: "an instance on a1.local is starting or unhealthy",
  });
  expect((await measure(10_000)).cpus).toEqual({ total: 0.5 });
  expect(agent.listings).toBe(1);
  agent.isUp = false;
  expect((await measure()).cpus).toEqual({ total: 0, missing: "agent a1.local reports no CPU use" });
  agent.isUp = true;
  await measure();
  expect((await measure()).cpus).toEqual({ total: 0.5 });
});

test("requests are the sum over all bridges, and an outdated or silent one is named", async () => {
  const { world, proxies, measure } = await watchApp();
  expect(trafficReportRequestOf(world.state).rated).toEqual(["/web"]);
  expect((await measure()).requests).toEqual({ total: 0, missing: "no HAProxy reports requests" });
  const report = (proxy, perSecond?) => {
    const rates = perSecond && [{ app: "/web", perSecond }];
    proxies.asks(proxy, world.monotonic);
    proxies.addReport(
      { version: 1, proxy, isIngress: true, isFaulty: false, instances: [], rates },
      world.monotonic,
    );
  };
  report("h1", 7);
  report("h2");
  const withoutSecond = { total: 7, missing: "HAProxy on h2 does not report its requests" };
  expect((await measure()).requests).toEqual(withoutSecond);
  report("h2", 4);
  expect((await measure()).requests).toEqual({ total: 11 });
  report("h1", 7);
  expect((await measure(10_000)).requests).toEqual(withoutSecond);
});
