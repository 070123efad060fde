import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runBuilds } from "../../../src/cli/commands/apps/app-builds.ts";
import { checkDocker } from "../../../src/cluster/images/check-docker.ts";
import { capturedIo } from "../../support/captured-io.ts";

/** Returns an environment whose `docker` runs the script, or that has no `docker`. */
function withDocker(script?: string) {
  const bin = mkdtempSync(join(tmpdir(), "provision-docker-"));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  if (script !== undefined) writeFileSync(join(bin, "docker"), `#!/bin/sh\n${script}`, { mode: 0o755 });
  return { PATH: bin };
}

const stopped = "echo Cannot connect to the Docker daemon >&2; exit 1";

test.each([
  ["linux", undefined, "apt-get install docker.io"],
  ["darwin", undefined, "Docker Desktop"],
  ["linux", stopped, "systemctl start docker; or build on the cluster with --builder a1"],
  ["darwin", stopped, "colima start; or build on the cluster with --builder a1"],
  ["linux", "echo permission denied >&2; exit 1", "usermod"],
] as const)("on %s, a docker that does %j gets the hint %j", async (system, script, fix) => {
  await expect(checkDocker("/web", { env: withDocker(script), system, agent: "a1" })).rejects.toMatchObject({
    code: "no-docker",
    fix: expect.stringContaining(fix),
  });
});

test.each([
  ["linux/arm64", "add --builder x1\n"],
  ["linux/amd64", undefined],
])("a daemon on %s that builds for amd64 suggests %j", async (native, hint) => {
  const io = capturedIo({ env: withDocker(`[ $1 = version ] && echo ${native}`) });
  const candidates = new Map(Object.entries({ r1: "aarch64", x1: "x86_64" }));
  const request = { appId: "/web", spec: { context: tmpdir() }, platform: "linux/amd64" };
  await expect(runBuilds([request], { builder: undefined, candidates }, io)).rejects.toThrow("build failed");
  expect(/add --builder.*/s.exec(io.errors())?.[0]).toBe(hint);
});
