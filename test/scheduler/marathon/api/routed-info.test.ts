import { expect, test, vi } from "vitest";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { EventHub } from "../../../../src/scheduler/marathon/api/event-hub.ts";
import { routingInfo } from "../../../../src/scheduler/marathon/api/routing-info.ts";
import { ComposeWorld, service } from "../support/compose-world.ts";

const routed = (id, labels = {}, more = {}) =>
  service(id, [80], {
    groupNetwork: true,
    labels: { PROVISION_COMPOSE_SERVICE: "web", PROVISION_SERVICE_NAMES: "web,www", ...labels },
    ...more,
  });

function served({ state }, id = "/shop/web") {
  const apps = [routingInfo(state, state.apps.get(id))];
  return readServedApps(JSON.parse(JSON.stringify({ apps })))[0];
}

const routingEvents = (world) =>
  world.events.filter(({ eventType }) => eventType === "routing_changed").length;

test("the bridges learn a service's names, and its address before it runs", () => {
  const world = new ComposeWorld();
  world.create(routed("/shop/web", { PROVISION_ENDPOINT_MODE: "dnsrr", PROVISION_ADMIT: "/blog" }));
  world.offer({ a1: {} });
  const [instance] = world.instances("/shop/web");
  world.status(instance, "TASK_STARTING");
  expect(served(world)).toMatchObject({
    admittedGroups: ["/blog"],
    service: {
      names: ["web.shop", "www.shop"],
      usesRealAddresses: true,
      hostName: expect.stringMatching(/^web-/),
    },
    starting: [{ address: undefined }],
  });
  const network_infos = [{ ip_addresses: [{ ip_address: "10.208.1.2" }] }];
  world.status(instance, "TASK_STARTING", { container_status: { network_infos } });
  expect([served(world).starting[0].address, routingEvents(world)]).toEqual(["10.208.1.2", 1]);
});

test("the bridges learn the networks that an instance started on, until a release replaces it", () => {
  const on = (networks) => {
    const app = routed("/shop/web", { PROVISION_LINK_LOCAL: "true" });
    const parameters = [{ key: "label", value: `provision.networks=${networks}` }];
    return { ...app, container: { ...app.container, docker: { ...app.container.docker, parameters } } };
  };
  const world = new ComposeWorld();
  world.create(on("front"));
  world.start("/shop/web", [80], []);
  expect(served(world)).toMatchObject({
    networkSet: "front",
    usesLinkLocal: true,
    instances: [{ formerNetworkSet: undefined }],
  });
  world.update("/shop/web", on("back"), { force: true });
  expect(served(world)).toMatchObject({ networkSet: "back", instances: [{ formerNetworkSet: "front" }] });
});

test("an instance counts as opening until it listens on the ports that another serves", () => {
  const world = new ComposeWorld();
  world.create(routed("/shop/web", {}, { instances: 2 }));
  const first = world.start("/shop/web", [], [80]);
  const second = world.start("/shop/web", [], [80]);
  expect(served(world).service.openingTasks).toEqual([]);
  world.report(first, [80]);
  expect(served(world).service.openingTasks).toEqual([second.id]);
  const before = routingEvents(world);
  world.report(second, [80]);
  expect([served(world).service.openingTasks, routingEvents(world)]).toEqual([[], before + 1]);
});

test("a service does not get a name that another group has", () => {
  const world = new ComposeWorld();
  world.create(
    routed("/first", { PROVISION_SERVICE_NAMES: "www.shop" }, { container: service("", []).container }),
  );
  world.create(routed("/shop/web"));
  expect(served(world).service.names).toEqual(["web.shop"]);
});

test.each([
  [{ PROVISION_SERVICE_NAMES: "a;b" }, "is not a valid host name"],
  [{ PROVISION_ENDPOINT_MODE: "dns" }, "vip"],
  [{ PROVISION_LINK_LOCAL: "maybe" }, 'must be "true" or "false"'],
  [{ PROVISION_ADMIT: "blog" }, "is neither a group id"],
])("the label %j is rejected", (labels, text) => {
  const create = () => new ComposeWorld().create(routed("/shop/web", labels));
  const details = [{ path: `/labels/${Object.keys(labels)}`, errors: [expect.stringContaining(text)] }];
  expect(create).toThrow(expect.objectContaining({ body: expect.objectContaining({ details }) }));
});

test("callback URLs do not receive the bridges' event", () => {
  const callbackUrls = vi.fn(() => []);
  const hub = new EventHub({ callbackUrls, log: () => undefined });
  hub.publish({ eventType: "routing_changed", timestamp: "" });
  hub.publish({ eventType: "api_post_event", timestamp: "" });
  expect(callbackUrls).toHaveBeenCalledOnce();
});
