import { expect, test } from "vitest";
import {
  ownNamesOf,
  routedNetworkName,
  standaloneNetworkName,
} from "../../../../../src/scheduler/mesos/agent/docker/plan-group-network.ts";

const nameOn = (networks?: string, index = 0) => {
  const parameters = networks ? [{ key: "label", value: `provision.networks=${networks}` }] : [];
  const docker = { image: "i", parameters, group_network: { group: "/shop", names: [] } };
  return routedNetworkName(
    { name: "db.shop", container: { type: "DOCKER", docker } },
    "10.208.0.0/18",
    index,
  );
};

test("a group without networks keeps its Docker network's name, by which leases are stored", () => {
  expect(nameOn()).toBe("provision-6a2b42b0273e_shop_");
});

test("each set of networks has its own Docker networks, and only an internal one has the rules' prefix", () => {
  const names = [
    nameOn(),
    nameOn(undefined, 1),
    nameOn("back"),
    nameOn("back,front"),
    nameOn("internal:jail"),
  ];
  expect(new Set(names).size).toBe(5);
  expect(names.filter((name) => /^provision-fffff[0-9a-f]{7}_shop_$/.test(name))).toEqual(names.slice(-1));
});

test("the groups /a.b and /b/a get different networks, although both have the DNS name a.b", () => {
  const [dotted, nested] = ["/a.b", "/b/a"].map((group) =>
    standaloneNetworkName(
      { container: { type: "DOCKER", docker: { image: "i", group_network: { group, names: [] } } } },
      "agent",
    ),
  );
  expect(dotted).toMatch(/^provision-[0-9a-f]{12}_a\.b$/);
  expect(nested).toMatch(/^provision-[0-9a-f]{12}_b_a$/);
  expect(dotted.split("_")[0]).not.toBe(nested.split("_")[0]);
});

test("a container resolves its own service name to itself only if the VIP port equals the container port", () => {
  const values = ["/db.shop:5432", "/translated.shop:80", "/db.blog:5432"];
  const labels = { labels: values.map((value, at) => ({ key: `VIP_${at}`, value })) };
  const port_mappings = [{ host_port: 31_000, container_port: 5432 }];
  const docker = { image: "i", port_mappings, group_network: { group: "/shop", names: [] } };
  const discovery = { visibility: "FRAMEWORK", ports: { ports: [{ number: 31_000, labels }] } };
  expect(ownNamesOf({ container: { type: "DOCKER", docker }, discovery })).toEqual(["db"]);
});
