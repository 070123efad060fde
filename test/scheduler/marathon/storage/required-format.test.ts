import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { systemClock } from "../../../../src/base/time/clock.ts";
import { defaultSettings } from "../../../../src/scheduler/marathon/core/state.ts";
import { Engine } from "../../../../src/scheduler/marathon/engine.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { parseLeaderNode } from "../../../../src/scheduler/marathon/storage/fenced-store.ts";
import { requiredFormat } from "../../../../src/scheduler/marathon/storage/required-format.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { World } from "../support/world.ts";

const ignore = (): void => undefined;
const mounting = (source: JsonObject): JsonObject => ({
  container: { docker: { image: "i" }, volumes: [{ containerPath: "data", ...source }] },
});
const secretFile = (settings: JsonObject): JsonObject => ({
  ...mounting({ secret: "pw", ...settings }),
  secrets: { pw: { source: "pw" } },
});

test.each<[JsonObject, number]>([
  [{ ...mounting({ hostPath: "/srv" }), secrets: {}, internal: false }, 1],
  [mounting({ persistent: { size: 1 } }), 2],
  [mounting({ external: { name: "v1", shared: true } }), 2],
  [{ secrets: { pw: { source: "pw" } } }, 2],
  [{ internal: true }, 2],
  [{ preDeploy: { cmd: "x" } }, 2],
  [secretFile({}), 2],
  [secretFile({ fileMode: "0400" }), 3],
  [secretFile({ owner: "0" }), 3],
  [secretFile({ unpack: "file" }), 4],
  [{ secrets: { pw: { source: `shop/auto/PW-${"0".repeat(32)}` } } }, 4],
  [{ restartPolicy: "always", runToCompletion: false }, 1],
  [{ restartPolicy: "on-failure" }, 4],
  [{ runToCompletion: true }, 4],
  [{ groupNetwork: false }, 1],
  [
    { groupNetwork: true, networks: [{ mode: "container/bridge" }], container: { docker: { image: "i" } } },
    4,
  ],
  [{ portDefinitions: [{ labels: { PROVISION_INTERNAL: "true" } }] }, 4],
  [{ resourceLimits: {} }, 1],
  [{ resourceLimits: { mem: "unlimited" } }, 4],
  [{ preDeploy: { cmd: "x", resourceLimits: { cpus: 2 } } }, 4],
  [{ healthChecks: [{ command: { args: ["true"] } }] }, 4],
])(
  "an app with the settings %j needs storage format %i, which the next leader keeps",
  async (json, format) => {
    const store = new MemoryStore();
    for (const [holder, more] of Object.entries({ first: json, second: {} })) {
      const engine = await Engine.start({
        store,
        holder,
        settings: defaultSettings,
        clock: systemClock,
        random: Math.random,
        log: expect.fail,
        onCalls: ignore,
        onEvents: ignore,
        onEnd: ignore,
      });
      await engine.run({
        kind: "createApp",
        update: parseAppUpdate({ id: holder, cmd: "x", ...more }, []),
        force: false,
      });
      expect(parseLeaderNode((await store.get("/leader"))?.value).format).toBe(format);
    }
  },
);

test("a restart needs storage format 3 only if it pulls the image", () => {
  const formats = [false, true].map((pullsImage) => {
    const world = new World();
    world.up({ id: "/www", container: { docker: { image: "www:1" } } }, { s1: {} });
    return requiredFormat(world.run({ kind: "restartApp", id: "/www", force: false, pullsImage }).writes);
  });
  expect(formats).toEqual([1, 3]);
});

test("an app needs storage format 3 if another group holds its VIP name", () => {
  const world = new World();
  const portDefinitions = [{ port: 0, labels: { VIP_0: "/db:5432" } }];
  const formats = ["/staging/db", "/prod/db"].map((id) =>
    requiredFormat(world.create({ id, cmd: "serve", portDefinitions }).writes),
  );
  expect(formats).toEqual([1, 3]);
});
