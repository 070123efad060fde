/** Real daemons with a fake Docker on each agent, so that the test decides who has an image and when a pull ends. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { inspectImage } from "../../../../src/cluster/client/image-config.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import type { RunningMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { FakeDockerCli } from "../../../support/fake-docker-cli.ts";
import { LoopbackCluster } from "../../mesos/loopback-cluster.ts";
import { callMarathon, marathonOf } from "../support/loopback-marathon.ts";

const waitOptions = { timeout: 30_000 };
let cluster: LoopbackCluster;
let marathon: RunningMarathon;
let dockers: FakeDockerCli[];

beforeEach(async () => {
  cluster = new LoopbackCluster();
  dockers = [];
  await cluster.master();
  marathon = await marathonOf(cluster);
});
afterEach(async () => {
  await marathon.stop();
  await cluster.stop();
  for (const docker of dockers) docker.remove();
});

/** Starts an agent whose pulls end when `finishPull` is called. Its copy of the image runs the command `hostname`. */
async function addAgent(hostname: string, { hasImage = false, hasDocker = true } = {}) {
  const docker = new FakeDockerCli();
  dockers.push(docker);
  const [present, mayFinish] = [join(docker.folder, "present"), join(docker.folder, "may-finish")];
  if (hasImage) writeFileSync(present, "");
  docker.answer(
    `"image inspect -f [{{json .Config}}"*) [ -e ${present} ] || { echo "Error: No such image" >&2; exit 1; }
      echo '[{"Cmd": ["${hostname}"]}, null, "sha256:1"]';;`,
    `"image inspect -f {{json .}} "*) [ -e ${present} ] && echo '{"Architecture": "arm64"}';;`,
    `"pull "*) until [ -e ${mayFinish} ] || [ ! -d ${docker.folder} ]; do sleep 0.05; done; : >${present};;`,
  );
  const agent = await cluster.agent({
    hostname,
    workDir: join(cluster.folder, hostname),
    containerizers: hasDocker ? ["docker", "mesos"] : ["mesos"],
    docker: { docker: docker.program },
  });
  await cluster.until(() => agent.agentId !== undefined);
  return {
    stop: () => cluster.agents.splice(cluster.agents.indexOf(agent), 1)[0]?.stop(),
    finishPull: () => writeFileSync(mayFinish, ""),
    pulls: () => docker.told.filter((line) => line.startsWith("pull")),
  };
}

async function inspectedOn(more: object = {}, onPull?: (host: string) => void): Promise<string | undefined> {
  const client = new MarathonClient(marathon.url, new AbortController().signal);
  return (await inspectImage(client, { appId: "/db", image: "postgres:17", ...more }, onPull)).cmd[0];
}

test("an image is inspected on an agent that runs the app in preference to one that only has the image, without a pull", async () => {
  const agents = [await addAgent("a"), await addAgent("b", { hasImage: true })];
  expect(await inspectedOn()).toBe("b");
  agents.push(await addAgent("c", { hasImage: true }));
  const constraints = [["hostname", "IS", "c"]];
  await callMarathon(marathon, "POST /v2/apps", { id: "/db", cmd: "sleep 600", mem: 32, constraints });
  await expect
    .poll(async () => (await callMarathon(marathon, "GET /v2/tasks")).tasks, waitOptions)
    .toHaveLength(1);
  expect(await inspectedOn()).toBe("c");
  expect(agents.flatMap(({ pulls }) => pulls())).toEqual([]);
});

test("an image is pulled for the requested platform if the agent has it only for another", async () => {
  const agent = await addAgent("a", { hasImage: true });
  agent.finishPull();
  for (const platform of ["linux/arm64", "linux/amd64"]) expect(await inspectedOn({ platform })).toBe("a");
  expect(agent.pulls()).toEqual(["pull --platform=linux/amd64 postgres:17"]);
});

test("concurrent inspections share one slow image pull, whose result is still available after Marathon restarts", async () => {
  await addAgent("plain", { hasDocker: false });
  const agent = await addAgent("a", { hasImage: true });
  const request = { appId: "/db", image: "postgres:17", pull: true };
  const onPull = vi.fn();
  const [pending, waiting] = [
    callMarathon(marathon, "POST /v2/images/inspect", request),
    inspectedOn(request, onPull),
  ];
  const { agentId } = await pending;
  await expect.poll(() => onPull.mock.calls, waitOptions).toEqual([["a"]]);
  agent.finishPull();
  expect(await waiting).toBe("a");
  await marathon.stop();
  marathon = await marathonOf(cluster);
  const resumed = await callMarathon(marathon, "POST /v2/images/inspect", { ...request, agentId });
  expect(resumed).toEqual({ host: "a", config: { Cmd: ["a"] } });
  expect(agent.pulls()).toEqual(["pull postgres:17"]);
  await inspectedOn(request);
  expect(agent.pulls()).toHaveLength(2);
});

test("another agent takes over when the pulling one stops", async () => {
  const [first, second] = [await addAgent("a"), await addAgent("b")];
  second.finishPull();
  expect(await inspectedOn({}, (host) => void (host === "a" && first.stop()))).toBe("b");
  expect(first.pulls()).toHaveLength(1);
});

test("the error says why no agent can inspect the image", async () => {
  await expect(inspectedOn()).rejects.toThrow("No agent can inspect the image: none is active");
  await addAgent("plain", { hasDocker: false });
  await expect(inspectedOn()).rejects.toThrow("plain: it has no Docker containerizer");
});

test.each([
  [{ image: "--help" }, "/image is not a valid image name"],
  [{ pul: true }, 'Unrecognized key: "pul"'],
  [{ pullConfig: { source: "login" } }, '/pullConfig/source secret "login" does not exist'],
])("an image inspection request with %j is rejected", async (more, message) => {
  await expect(inspectedOn(more)).rejects.toThrow(message);
});
