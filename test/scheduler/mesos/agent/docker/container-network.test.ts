import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { containerNetwork } from "../../../../../src/scheduler/mesos/agent/docker/container-network.ts";
import { internalLabel } from "../../../../../src/scheduler/mesos/protocol/internal-label.ts";
import type { DockerInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";

const directory = mkdtempSync(join(tmpdir(), "provision-dns-"));
writeFileSync(join(directory, "docker-bridge"), "198.18.240.1\n");
writeFileSync(join(directory, "docker-host"), "127.0.53.1\n");
afterAll(() => rmSync(directory, { recursive: true }));

test.each<[Partial<DockerInfo>, string | undefined]>([
  [{ network: "BRIDGE" }, "198.18.240.1"],
  [{ parameters: [{ key: "net", value: "default" }] }, "198.18.240.1"],
  [{}, "127.0.53.1"],
  [{ network: "NONE" }, undefined],
  [{ network: "BRIDGE", parameters: [{ key: "dns", value: "10.0.0.2" }] }, undefined],
  [{ parameters: [{ key: "net", value: "container:other" }] }, undefined],
])("a container with %j gets the name server %s", async (docker, nameServer) => {
  const container = { type: "DOCKER" as const, docker: { image: "x", ...docker } };
  expect(await containerNetwork({ container }, "10.0.0.1", directory)).toEqual({ nameServer });
});

test("ports are published on loopback only for an internal task on an agent with a loopback address", async () => {
  const labels = { labels: [{ key: internalLabel, value: "true" }] };
  const noRole = join(directory, "missing");
  expect(await containerNetwork({ labels }, "127.0.0.1", noRole)).toEqual({ publishAddress: "127.0.0.1" });
  expect(await containerNetwork({ labels }, "10.0.0.1", noRole)).toEqual({});
  expect(await containerNetwork({}, "127.0.0.1", noRole)).toEqual({});
});

test("an agent at 127.0.0.1 publishes a port labelled PROVISION_INTERNAL on loopback only, but not the task's other ports", async () => {
  const labels = { labels: [{ key: "PROVISION_INTERNAL", value: "true" }] };
  const discovery = { visibility: "FRAMEWORK", ports: { ports: [{ number: 1 }, { number: 2, labels }] } };
  expect(await containerNetwork({ discovery }, "127.0.0.1", join(directory, "missing"))).toEqual({
    publishAddress: "127.0.0.1",
    internalPorts: [2],
  });
});
