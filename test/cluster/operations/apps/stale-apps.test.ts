import { expect, test } from "vitest";
import { formatApp } from "../../../../src/cluster/operations/apps/app-text.ts";
import { didRollbackReplaceBuild } from "../../../../src/cluster/operations/apps/builds.ts";
import { outdatedAppNotices } from "../../../../src/cluster/operations/apps/stale-apps.ts";
import { appOf, versions } from "./app-fixture.ts";

const task = (host: string, id?: string, digest?: string) => ({
  id: `www.${host}`,
  appId: "/www",
  host,
  slaveId: host,
  ports: [],
  state: "TASK_RUNNING",
  stagedAt: versions.now,
  version: versions.now as string,
  image: id === undefined ? undefined : { id, digest },
});
const running = (image: string, ...tasks: ReturnType<typeof task>[]) =>
  appOf({ container: { docker: { image } }, tasks });

test.each([
  ["web", false, true],
  ["web:latest", false, true],
  ["web:1", true, true],
  ["web:1", false, false],
  ["web@sha256:abc", true, false],
  ["127.0.0.1:505/provision/build:67a3b841", true, false],
])(
  "a deploy notes that a tag was not pulled again if the tag is latest or nothing changed (image: %s; no-op deploy: %s; notice: %s)",
  (image, isNoOp, isNamed) => {
    const line = `/www: ${image} was not pulled again. If the tag has moved: provision app restart /www --pull`;
    expect(outdatedAppNotices(running(image), [], isNoOp)).toEqual(isNamed ? [line] : []);
  },
);

test("app deploy and app show list the hosts of each image build if instances run different builds", () => {
  const app = running("web:1", task("a", "one"), { ...task("b", "two"), version: versions.old });
  const text =
    "instances run different builds (one on a; two on b). To run the build that the tag names now: provision app restart /www --pull";
  expect(outdatedAppNotices(app, [], false)).toEqual([`/www: ${text}`]);
  expect(formatApp(app, { queue: [], colour: false, now: 0 })).toContain(
    `image: web:1 (one, two)\noutdated: ${text}\n`,
  );
  expect(outdatedAppNotices({ ...app, deployments: [{ id: "replacing-b" }] }, [], false)).toEqual([]);
});

test.each([
  ["two image stores", [task("a", "one", "digest"), task("b", "two", "digest")]],
  ["an image that was loaded on a host", [task("a", "one", "digest"), task("b", "one")]],
  ["an agent that reports no build", [task("a", "one"), task("b")]],
])(
  "instances that run the same image are not reported as running different builds (case: %s)",
  (_, tasks) => {
    expect(outdatedAppNotices(running("web:1", ...tasks), [], false)).toEqual([]);
  },
);

test("the notice about outdated secrets names only the secrets that are outdated in this app", () => {
  const secrets = [
    { name: "token", staleApps: ["/www"] },
    { name: "other", staleApps: ["/api"] },
  ];
  expect(outdatedAppNotices(appOf({}), secrets, false)).toEqual([
    "/www: instances have the old value of secret token. To refresh: provision app restart /www",
  ]);
});

test("--pull is not suggested for an image that was loaded on the agents", () => {
  expect(outdatedAppNotices(running("web:1", task("a", "one")), [], true)).toEqual([]);
  expect(outdatedAppNotices(running("web:1", task("a", "one", "digest")), [], true)).toHaveLength(1);
});

test.each([
  ["another build of the same tag", running("web:1", task("a", "new")), true],
  ["another tag", running("web:2", task("a", "new")), false],
  ["the same build", running("web:1", task("a", "old")), false],
])(
  "aborting a canary counts as leaving its image on the agents only if it was a new build of the same tag (canary ran %s; left: %s)",
  (_, canary, isLeft) => {
    expect(didRollbackReplaceBuild(canary, running("web:1", task("b", "old")))).toBe(isLeft);
  },
);
