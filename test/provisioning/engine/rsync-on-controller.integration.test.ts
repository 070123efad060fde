/** What the controller's rsync finds around it; a script stands in for it. */
import { chmodSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { actingUserOf } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { runSteps, type StepsRequest } from "../../../src/provisioning/engine/machine/run-steps.ts";
import { onController } from "../../../src/provisioning/engine/task/controller-files.ts";
import { folderWith } from "../written-files.ts";

afterEach(() => void vi.unstubAllEnvs());

test("it starts in the step's folder, and has only the password of the task's environment", async () => {
  const cwd = folderWith({ rsync: '#!/bin/sh\necho "$RSYNC_PASSWORD,$SAID"' });
  chmodSync(`${cwd}/rsync`, 0o755);
  const message = {
    steps: [{ do: "rsync", why: "", argv: ["./rsync"], far: { sends: false }, cwd }],
    actingUser: actingUserOf(null, { RSYNC_PASSWORD: "it's", SAID: "by a host" }),
    stepTimeoutMs: 60_000,
  };
  const { results } = await runSteps({ message } as unknown as StepsRequest);
  expect(Buffer.from(results[0]?.stdout ?? []).toString()).toBe("it's,\n");
});

test("of the controller's variables a path gets the user's name and home alone", () => {
  for (const name of ["USER", "HOME", "USERS", "TOKEN"]) vi.stubEnv(name, name.toLowerCase());
  expect(onController(`/$USER/\${HOME}/$USERS/$TOKEN`)).toBe("/user/home/$USERS/$TOKEN");
});
