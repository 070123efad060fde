import { expect, test } from "vitest";
import { networkMoveRoutes } from "../../../../src/scheduler/marathon/api/network-move-routes.ts";
import { filesKeyOf } from "../../../../src/scheduler/marathon/core/instances/kept-files.ts";
import { apiOf, contentOf, requestOf, responseOf } from "../support/call-routes.ts";
import { ProjectWorld, service, volume } from "../support/project-world.ts";

const bridged = { groupNetwork: true, networks: [{ mode: "container/bridge" }] };
const startFirst = { minimumHealthCapacity: 1, maximumOverCapacity: 1, maxFailures: 1 };

class MoveWorld extends ProjectWorld {
  static async with(addresses: Record<string, string>): Promise<MoveWorld> {
    const world = new MoveWorld();
    await world.deploy([
      service("db", [volume("data")], bridged),
      service("web", [volume("uploads")], { ...bridged, upgradeStrategy: startFirst, dependencies: ["db"] }),
      service("cache", [], bridged),
      service("agent"),
    ]);
    for (const [name, ip_address] of Object.entries(addresses))
      for (const one of world.living(`/shop/${name}`))
        world.status(one, "TASK_RUNNING", {
          container_status: { network_infos: [{ ip_addresses: [{ ip_address }] }] },
        });
    return world;
  }

  async move(method: string, query = "group=/shop") {
    const request = requestOf(`${method} /v2/network-move?${query}&pool=10.208.0.0/12`);
    const response = await responseOf(networkMoveRoutes(apiOf(this).context), request);
    return { status: response.status, ...contentOf(response) };
  }

  idsOf(...names: string[]): string[] {
    return names.flatMap((name) => this.living(`/shop/${name}`).map(({ id }) => id));
  }
}

const addresses = { db: "198.19.0.2", web: "198.19.0.3", cache: "10.208.64.2", agent: "192.0.2.1" };

test("a move replaces only the containers outside the pool, and a database keeps its volume, agent and files", async () => {
  const world = await MoveWorld.with(addresses);
  const kept = () => [
    world.idsOf("cache", "agent"),
    world.agentsOf("db"),
    world.volumes,
    filesKeyOf(world.state, world.state.apps.get("/shop/db")),
  ];
  const [before, old] = [kept(), world.idsOf("db", "web")];
  expect((await world.move("GET")).unrouted).toEqual({ "/shop": ["/shop/db", "/shop/web"] });
  await world.move("POST");
  expect([(await world.move("GET")).deploying, (await world.move("POST")).status]).toEqual([["/shop"], 409]);
  world.settle(12);
  expect(await world.move("GET")).toEqual({ status: 200, unrouted: {}, deploying: [] });
  expect(world.idsOf("db", "web").filter((id) => !old.includes(id))).toHaveLength(2);
  expect(kept()).toEqual(before);
  expect(await world.move("POST")).toEqual({ status: 200 });
});

test("a start-first service with a volume serves throughout, also if its new container fails", async () => {
  const world = await MoveWorld.with({ web: addresses.web });
  const old = world.idsOf("web");
  const { deploymentId } = await world.move("POST");
  world.offerAll();
  const [serving, fresh] = world.living("/shop/web");
  expect([serving.id]).toEqual(old);
  world.exit(fresh, "TASK_FAILED");
  world.settle(8);
  expect(world.idsOf("web")).toEqual(old);
  expect(await world.move("GET", `deployment=${deploymentId}`)).toMatchObject({
    unrouted: { "/shop": ["/shop/web"] },
    failure: expect.stringMatching(/^\/shop\/web: /),
  });
  await world.move("POST");
  world.settle(12);
  expect((await world.move("GET")).unrouted).toEqual({});
});

test.each(["pool=all&group=/shop", "id=/shop"])("a move with %s is rejected", async (query) => {
  const world = await MoveWorld.with(addresses);
  expect([(await world.move("POST", query)).status, world.deployments()]).toEqual([400, 0]);
});
