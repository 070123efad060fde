import { expect, test, vi } from "vitest";
import { referenceOf } from "../../../../src/scheduler/image-store.ts";
import { ensureImageOn } from "../../../../src/scheduler/marathon/driver/inspect-on-agents.ts";
import { ImagePrefetcher } from "../../../../src/scheduler/marathon/images/prefetch-images.ts";
import type { Agent } from "../../../../src/scheduler/marathon/volumes/agent-client.ts";
import { insertInstance } from "../support/call-routes.ts";
import { World } from "../support/world.ts";

vi.mock("../../../../src/scheduler/marathon/driver/inspect-on-agents.ts");

/** Releases new images of apps that run on the given agents. All wait for /p/first. Returns the pulls and the log. */
async function release(agentsByApp: Record<string, string[]>, list?: () => Promise<Agent[]>) {
  const world = new World();
  const appsWith = (tag: string, instances: number) =>
    Object.keys(agentsByApp).map((id) => ({
      id,
      instances,
      container: { docker: { image: id === "public" ? `nginx:${tag}` : referenceOf(tag) } },
      dependencies: id === "first" ? [] : ["/p/first"],
    }));
  world.group("/p", { apps: appsWith("aa", 0) }, { create: true });
  for (const [id, agents] of Object.entries(agentsByApp))
    for (const agentId of agents) insertInstance(world, `/p/${id}`, agentId, { agentId });
  const { events } = world.group("/p", { apps: appsWith("bb", 20) });
  const agents = Object.values(agentsByApp)
    .flat()
    .map((id) => ({ id, host: id, acceptsTasks: id !== "drained" }) as Agent);
  const [pulls, logged]: [string[], string[]] = [[], []];
  vi.mocked(ensureImageOn).mockImplementation(async ({ id }, { image }) => {
    pulls.push(`${id} ${image}`);
    return id === "full" ? "no space left" : undefined;
  });
  const client = { list: list ?? (async () => agents), tls: undefined };
  const prefetcher = new ImagePrefetcher(client, (line) => logged.push(line));
  for (const event of [...events, ...events]) await prefetcher.observe(event, world.state);
  return { pulls, logged };
}

test("the agents of later steps pull a built image once, unless they are drained", async () => {
  const agents = { first: ["a1"], web: ["a2", "drained"], worker: ["a2", "a3"], public: ["a4"] };
  expect(await release(agents)).toEqual({
    pulls: [`a2 ${referenceOf("bb")}`, `a3 ${referenceOf("bb")}`],
    logged: [],
  });
});

test("a deployment prefetches on ten agents at most", async () => {
  const web = Array.from({ length: 15 }, (_, index) => `a${index}`);
  expect((await release({ first: [], web })).pulls).toHaveLength(10);
});

test("a failed prefetch is only logged", async () => {
  expect((await release({ first: [], web: ["full"] })).logged).toEqual([
    `cannot prefetch ${referenceOf("bb")} on full: no space left`,
  ]);
  const { logged } = await release({ first: [], web: ["a1"] }, () => Promise.reject(new Error("no master")));
  expect(logged).toEqual([expect.stringContaining("no master")]);
});
