import { expect, onTestFinished, test } from "vitest";
import type { SecretDirectories } from "../../../../../src/scheduler/mesos/agent/containers/secret-directories.ts";
import type { DockerOptions } from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import { openImageFiles } from "../../../../../src/scheduler/mesos/agent/docker/image-files.ts";
import { ImageInspector } from "../../../../../src/scheduler/mesos/agent/docker/image-inspector.ts";
import { inspectImage } from "../../../../../src/scheduler/mesos/agent/docker/inspect-image.ts";
import { FakeDockerCli } from "../../../../support/fake-docker-cli.ts";

test("after a pull, the first launch needs no helper container to find the image's user", async () => {
  const fake = new FakeDockerCli();
  onTestFinished(() => fake.remove());
  fake.answer(
    `*RepoDigests*) echo '[{},[],"id"]';;`,
    `"image inspect"*) echo '{"Id":"${fake.folder}","Config":{"User":"app"}}';;`,
    `cp*) cd ${fake.folder}; echo app:x:7:8::/: >passwd; tar -c passwd;;`,
    // A failed removal does not discard the result.
    "rm*) exit 1;;",
  );
  const options = {
    docker: fake.program,
    owner: "o",
    cfsQuota: false,
    pullTimeoutMs: 60_000,
    removeDelayMs: 0,
  };
  const inspector = new ImageInspector(options, { remove: () => undefined } as unknown as SecretDirectories);
  await inspector.inspect({ image: "i", pull: "start" });
  await expect.poll(() => fake.told).toContainEqual(expect.stringMatching(/^rm -f -v /));
  const { signal } = new AbortController();
  const source = { ...options, containerId: "c", info: { image: "i" }, user: undefined, signal };
  const { user } = await openImageFiles(await inspectImage(options, "i", {}), source);
  expect(user).toEqual({ uid: 7, gid: 8 });
  expect(fake.told.filter((call) => call.startsWith("create"))).toHaveLength(1);
});

test.each([
  ["a pulled image", "sha256:id", false, "sha256:d"],
  ["a pulled image in the containerd store", "sha256:d", true, "sha256:d"],
  ["a loaded image in the containerd store", "sha256:d", false, undefined],
])("the digest of %s is reported only if a registry has it", async (_, id, isRecorded, digest) => {
  const fake = new FakeDockerCli();
  onTestFinished(() => fake.remove());
  fake.answer(`*RepoDigests*) echo '[{},["web@sha256:d"],"${id}"]';;`);
  const options = {
    docker: fake.program,
    images: { hasPulled: () => isRecorded },
  } as unknown as DockerOptions;
  const inspector = new ImageInspector(options, {} as SecretDirectories);
  expect(await inspector.inspect({ image: "web:1", pull: "never" })).toEqual({
    state: "found",
    config: {},
    digest,
  });
});
