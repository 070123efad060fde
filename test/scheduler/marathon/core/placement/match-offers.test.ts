import { expect, test } from "vitest";
import { coreEventsOf } from "../../../../../src/scheduler/marathon/core/decide.ts";
import type { Offer } from "../../../../../src/scheduler/mesos/protocol/offer.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { World } from "../../support/world.ts";

test.each([
  [100, [[100, undefined, undefined]]],
  [
    101,
    [
      [100, 1, undefined],
      [1, undefined, true],
    ],
  ],
  [
    300,
    [
      [100, 200, undefined],
      [100, undefined, true],
      [100, undefined, true],
    ],
  ],
])(
  "%i offers are split into batches of a hundred, and the first batch also announces the offers still to come",
  (count, parts) => {
    const offers = Array.from({ length: count }, (_, at) => at);
    const events = coreEventsOf({ type: "OFFERS", offers: { offers } } as never).filter(
      (event) => event.type === "offers",
    );
    expect(events.map((each) => [each.offers.length, each.further?.length, each.isFurther])).toEqual(parts);
    expect(events.flatMap((each) => each.offers)).toEqual(offers);
  },
);

const www = { id: "www", cmd: "serve", cpus: 1, mem: 64, instances: 2 };

const offerOf = (agent: string, resources = "cpus:1;mem:64;ports:[31000-31000]"): Offer => ({
  id: { value: `offer-${agent}` },
  framework_id: { value: "fw" },
  agent_id: { value: agent },
  hostname: agent,
  resources: parseResources(resources).toWire(),
  attributes: [],
});

test.each([
  [100, [100]],
  [101, [100, 1]],
  [300, [100, 100, 100]],
])("%i offers are handled in batches of the sizes %j, and each offer is used", (count, sizes) => {
  const offers = Array.from({ length: count }, (_, at) => offerOf(`s${at}`));
  const events = coreEventsOf({ type: "OFFERS", offers: { offers } });
  expect(events.map((event) => event.type === "offers" && event.offers.length)).toEqual(sizes);
  const world = new World();
  world.create({ ...www, instances: count });
  for (const event of events) world.send(event);
  expect(new Set(world.launches().map(({ agent_id }) => agent_id.value)).size).toBe(count);
});

test.each([
  [1_000, 10],
  [2_000, 5],
  [50_000, 4],
])(
  "offers are handled in fewer, larger batches in a larger cluster (known agents: %i, batches for 1,000 offers: %i)",
  (agents, decisions) => {
    const offers = Array<Offer>(1_000).fill(offerOf("s1"));
    expect(coreEventsOf({ type: "OFFERS", offers: { offers } }, agents)).toHaveLength(decisions);
  },
);

test.each([
  ["has its share in a large cluster", { agents: 300, instances: 300 }, 0.2],
  ["lacks its share", { agents: 300, instances: 600 }, 0],
  ["is in a small cluster", { agents: 200, instances: 200 }, 0],
  ["took part in the last launches", { agents: 300, instances: 100 }, 0],
])(
  "an agent's next offer is delayed only if it already has its share of a large app in a large cluster (case: the agent %s)",
  (_, { agents, instances }, seconds) => {
    const offers = Array.from({ length: agents }, (_, at) => offerOf(`s${at}`));
    const world = new World();
    world.create({ ...www, instances });
    world.send(coreEventsOf({ type: "OFFERS", offers: { offers } })[0]);
    const filters = world.calls.flatMap((call) => (call.type === "ACCEPT" ? [call.accept.filters] : []));
    expect(filters).toEqual(Array(100).fill({ refuse_seconds: seconds }));
  },
);

test("resources reserved for a role are used before unreserved ones", () => {
  const world = new World();
  world.create({ ...www, instances: 1, ports: [], acceptedResourceRoles: ["*", "web"] });
  world.send({ type: "offers", offers: [offerOf("s1", "cpus:4;cpus(web):0.25;mem:64")] });
  const cpus = world.launches()[0]?.resources.filter(({ name }) => name === "cpus");
  expect(cpus?.map(({ role, scalar }) => [role, scalar?.value])).toEqual([
    ["web", 0.25],
    ["*", 0.75],
  ]);
});

test("an instance launches only on an agent that has enough free ports", () => {
  const world = new World();
  world.create({ ...www, ports: [0, 0] });
  world.offer({ s1: { ports: "31000-31000" }, s2: { ports: "31000-31001" } });
  expect(world.launches().map(({ agent_id }) => agent_id.value)).toEqual(["s2"]);
});
