import { expect, test } from "vitest";
import { JobHarness, useFakeTime } from "../job-harness.ts";

useFakeTime();

const db = { id: "/shop/db", labels: { PROVISION_SERVICE_NAMES: "db" }, networks: [], portDefinitions: [] };

async function launch(id, run) {
  const harness = await JobHarness.start({ id, run: { cpus: 0.1, mem: 32, cmd: "true", ...run } });
  harness.apps = {
    caughtUp: async () => undefined,
    waiting: () => [],
    routed: (group) => (group === "/shop" ? [db] : []),
  };
  await harness.elect();
  return { harness, task: await harness.launch(id) };
}

const docker = { image: "app" };

test.each([undefined, [{ mode: "container/bridge" }]])(
  "a project's job with the networks %j joins it",
  async (networks) => {
    const { harness, task } = await launch("shop.dump", { docker, networks });
    expect(task.container.docker).toMatchObject({
      network: "BRIDGE",
      group_network: { group: "/shop", names: ["db"] },
    });
    const network_infos = [{ ip_addresses: [{ ip_address: "10.208.1.9" }] }];
    await harness.report(task, "TASK_STARTING", { container_status: { network_infos } });
    expect(harness.scheduler.addresses()).toEqual([
      { group: "/shop", address: "10.208.1.9", host: "a", networkSet: "", linkLocal: false },
    ]);
    await harness.exit(task, 0);
    expect(harness.scheduler.addresses()).toEqual([]);
  },
);

test.each([
  ["asks for the host's network", "shop.dump", { docker, networks: [{ mode: "host" }] }],
  ["has no image", "shop.dump", {}],
  ["is in no project", "tools.dump", { docker }],
])("a job that %s keeps its network", async (_, id, run) => {
  expect((await launch(id, run)).task.container?.docker.group_network).toBeUndefined();
});
