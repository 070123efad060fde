/** The working directory and environment of rsync on the controller. A script replaces rsync. */
import { chmodSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { actingUserOf } from "../../../../src/provisioning/engine/machine/acting-user.ts";
import { runSteps, type StepsRequest } from "../../../../src/provisioning/engine/machine/run-steps.ts";
import { expandOnController } from "../../../../src/provisioning/engine/task/controller-files.ts";
import { directoryWith } from "../../project-files.ts";

afterEach(() => void vi.unstubAllEnvs());

test("rsync on the controller starts in the given directory and gets only RSYNC_PASSWORD from the task's environment", async () => {
  const cwd = directoryWith({ rsync: '#!/bin/sh\necho "$RSYNC_PASSWORD,$SAID"' });
  chmodSync(`${cwd}/rsync`, 0o755);
  const message = {
    steps: [{ do: "rsync", why: "", argv: ["./rsync"], far: { sends: false }, cwd }],
    actingUser: actingUserOf(null, { RSYNC_PASSWORD: "it's", SAID: "by a host" }),
    stepTimeoutMs: 60_000,
  };
  const { results } = await runSteps({ message } as unknown as StepsRequest);
  expect(Buffer.from(results[0]?.stdout ?? []).toString()).toBe("it's,\n");
});

test("a path on the controller expands only the variables USER and HOME", () => {
  for (const name of ["USER", "HOME", "USERS", "TOKEN"]) vi.stubEnv(name, name.toLowerCase());
  expect(expandOnController(`/$USER/\${HOME}/$USERS/$TOKEN`)).toBe("/user/home/$USERS/$TOKEN");
});
