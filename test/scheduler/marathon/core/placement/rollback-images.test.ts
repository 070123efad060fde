import { expect, test } from "vitest";
import { withRollbackImages } from "../../../../../src/scheduler/marathon/core/placement/rollback-images.ts";
import { rollbackImagesLabel } from "../../../../../src/scheduler/mesos/protocol/rollback-images.ts";
import type { TaskInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { validatedApp } from "../../support/validated-app.ts";

test.each([
  ["a a", undefined],
  ["a b c c d d", "c b"],
  ["a b failed1 b failed2 b failed3", "b a"],
  ["a b failed1 b", "a"],
])(
  "a task's label lists the latest earlier images that did not fail, for rollbacks (releases: %s, label: %s)",
  (history, value) => {
    const images = history.split(" ");
    const versions = images.map((image, index) => ({
      ...validatedApp({ container: { docker: { image } } }),
      version: String(index),
      givenUp: images[index - 1]?.startsWith("failed") ? String(index - 1) : undefined,
    }));
    const task = { container: { docker: { image: images.at(-1) } } } as TaskInfo;
    expect(withRollbackImages(task, versions).labels?.labels).toEqual(
      value && [{ key: rollbackImagesLabel, value }],
    );
  },
);
