import { expect, test } from "vitest";
import type { InspectImageRequest } from "../../../../src/cluster/client/image-config.ts";
import type { App } from "../../../../src/cluster/client/marathon-client.ts";
import { planPins, referenceFor } from "../../../../src/cluster/operations/apps/plan-pins.ts";

const version = "2027-01-02T00:00:00.000Z";
const data = { volumes: [{ containerPath: "/data", mode: "RW", groupVolume: { name: "data" } }] };
const task = (digest: string | undefined, startedFrom = version) => ({
  version: startedFrom,
  image: { id: "id", digest },
});
const deployed = (id: string, image: string, tasks: object[] = [], container = {}): App =>
  ({
    id,
    container: { docker: { image }, ...container },
    tasks,
    versionInfo: { lastConfigChangeAt: version },
  }) as unknown as App;

/** On the agents, every tag names the build `new`. */
const released = (requests: readonly InspectImageRequest[], apps: readonly App[]): string[] =>
  planPins(requests, apps).map((pin) => referenceFor(pin, pin.inspection.image.split("@")[1] ?? "new"));

test.each<[string, Partial<InspectImageRequest>, App | undefined, string]>([
  ["a new app gets the tag's build", {}, undefined, "db:1@new"],
  ["a missing tag becomes latest", { image: "r:5000/db" }, undefined, "r:5000/db:latest@new"],
  ["a digest in the file decides", { image: "db@own", pull: true }, deployed("/a", "db@old"), "db@own"],
  ["an unchanged tag keeps its build", {}, deployed("/a", "db:1@old"), "db:1@old"],
  [
    "another spelling keeps it too",
    { image: "docker.io/library/db:latest" },
    deployed("/a", "db@old"),
    "db@old",
  ],
  ["a changed tag gets its build", {}, deployed("/a", "db:0@old"), "db:1@new"],
  ["a changed platform gets its build", { platform: "linux/arm64" }, deployed("/a", "db:1@old"), "db:1@new"],
  ["a pull moves the tag", { pull: true }, deployed("/a", "db:1@old"), "db:1@new"],
  [
    "a pull of the same build changes nothing",
    { image: "db", pull: true },
    deployed("/a", "db@new"),
    "db@new",
  ],
  ["an unpinned app keeps the build that it runs", {}, deployed("/a", "db:1", [task("old")]), "db:1@old"],
  ["most instances decide", {}, deployed("/a", "db:1", [task("odd"), task("old"), task("old")]), "db:1@old"],
  [
    "instances of an earlier definition do not",
    {},
    deployed("/a", "db:1", [task("old", "2026")]),
    "db:1@new",
  ],
  ["a loaded image stays unpinned", {}, deployed("/a", "db:1", [task(undefined)]), "db:1"],
  ["a stopped app with data never gets another agent's build", {}, deployed("/a", "db:1", [], data), "db:1"],
])("%s", (_, request, app, image) => {
  expect(released([{ appId: "/a", image: "db:1", ...request }], app ? [app] : [])).toEqual([image]);
});

const both = ["/a", "/b"].map((appId) => ({ appId, image: "db:1" }));

test("a new service gets the build of the services that run its tag, with one inspection", () => {
  const apps = [deployed("/b", "db:1@old")];
  expect(released(both, apps)).toEqual(["db:1@old", "db:1@old"]);
  expect(new Set(planPins(both, apps).map(({ inspection }) => inspection)).size).toBe(1);
});

test("services on different builds keep them, until one of them pulls", () => {
  const apps = [deployed("/a", "db:1@old"), deployed("/b", "db:1@older")];
  expect(released(both, apps)).toEqual(["db:1@old", "db:1@older"]);
  const pulling = both.map((one) => ({ ...one, pull: one.appId === "/b" }));
  expect(released(pulling, apps)).toEqual(["db:1@new", "db:1@new"]);
});

test("an image without a digest keeps its name", () => {
  expect(planPins(both, []).map((pin) => referenceFor(pin, undefined))).toEqual(["db:1", "db:1"]);
});
