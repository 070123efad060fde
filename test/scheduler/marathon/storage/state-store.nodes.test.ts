/** The contents of single nodes in the store, and how a new leader loads them. */

import { expect, test } from "vitest";
import { z } from "zod";
import { defaultSettings } from "../../../../src/scheduler/marathon/core/state.ts";
import {
  loadState,
  oversizedNodeError,
  storeOperationsOf,
} from "../../../../src/scheduler/marathon/storage/state-store.ts";
import { storedDefinitionSchema } from "../../../../src/scheduler/marathon/storage/stored-definition.ts";
import {
  callbacksSchema,
  failedDeploymentSchema,
  storedDeploymentSchema,
  storedExitSchema,
  storedGroupSchema,
  storedInstanceSchema,
  storedReservationSchema,
  unreleasedSchema,
} from "../../../../src/scheduler/marathon/storage/stored-value.ts";
import { accessDeniedMessage, StoreAccessDenied } from "../../../../src/scheduler/store.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { World } from "../support/world.ts";

const [v1, v2] = ["2026-01-01T00:00:00.000Z", "2026-01-02T00:00:00.000Z"];
const instance = {
  id: "a.1",
  appId: "/a",
  version: v1,
  configVersion: v1,
  agentId: "a1",
  host: "h",
  attributes: {},
  hostPorts: [],
  role: "*",
  frameworkId: "fw",
  condition: "running",
  goal: "running",
  stagedAt: 10_000,
};
const deployment = { id: "d", version: v1, changes: [{ app: "/a" }], steps: [], currentStep: 0 };
const definition = (version: string) => ({
  id: "/a",
  cmd: "x",
  version,
  lastScalingAt: v1,
  lastConfigChangeAt: v1,
});

function storeOf(nodes: Readonly<Record<string, object>>): MemoryStore {
  const store = new MemoryStore();
  for (const [key, json] of Object.entries({ "/framework": { id: "fw" }, ...nodes }))
    store.values.set(key, { value: Buffer.from(JSON.stringify(json)), version: 0 });
  return store;
}

/** Loads the store as a leader whose date is 50,000 and whose monotonic clock shows 100,000. */
async function load(store: MemoryStore) {
  const log: string[] = [];
  const options = { settings: defaultSettings, monotonic: 100_000, date: 50_000 };
  return { log, state: await loadState(store, { ...options, log: (line) => log.push(line) }) };
}

test.each([
  ["is staging: since its launch", { condition: "staging" }, 60_000],
  ["is running: since its start", { startedAt: 20_000, unreachableSince: 30_000 }, 70_000],
  [
    "is unreachable: since it became unreachable",
    { condition: "unreachable", startedAt: 20_000, unreachableSince: 30_000 },
    80_000,
  ],
  ["has a start time in the future: since now", { startedAt: 60_000 }, 100_000],
])(
  "a new leader works out how long an instance has been in its state (case: the instance %s)",
  async (_, more, since) => {
    const { state } = await load(storeOf({ "/instances/a/1": { ...instance, ...more } }));
    expect(state.instances.get("/a")?.get("a.1")?.since).toBe(since);
  },
);

test("a loaded deployment is paused, and keeps the time that its step has taken", async () => {
  const { state } = await load(storeOf({ "/deployments/d": { ...deployment, stepStartedAt: 45_000 } }));
  expect(state.deployments.get("d")).toMatchObject({ since: 95_000, pausedAfterMs: 5_000 });
});

test("versions and failed deployments are loaded in chronological order, however the store lists them", async () => {
  const failed = (id: string, at: number) => ({
    id,
    version: v1,
    at,
    app: "/a",
    reason: "r",
    remedy: "hold",
  });
  const store = storeOf({
    [`/versions/a/${v2}`]: definition(v2),
    [`/versions/a/${v1}`]: definition(v1),
    "/failed/a": failed("a", 2),
    "/failed/b": failed("b", 1),
    "/failed/c": failed("c", 3),
  });
  const list = store.list.bind(store);
  store.list = async (key) => (await list(key)).toReversed();
  const { state } = await load(store);
  expect([state.versions.get("/a")?.map(({ version }) => version), state.lastVersion]).toEqual([
    [v1, v2],
    v2,
  ]);
  expect([...state.failedDeployments.keys()]).toEqual(["b", "a", "c"]);
});

const numbers: [string, string, (value: number) => object][] = [
  ["/instances/a/1", "stagedAt", (stagedAt) => ({ ...instance, stagedAt })],
  [`/versions/a/${v1}`, "instances", (instances) => ({ ...definition(v1), instances })],
  ["/deployments/d", "currentStep", (currentStep) => ({ ...deployment, currentStep })],
  ["/deployments/d", "pausedAfterMs", (pausedAfterMs) => ({ ...deployment, pausedAfterMs })],
  ["/deployments/d", "failures./a", (count) => ({ ...deployment, failures: { "/a": count } })],
  [
    "/deployments/d",
    "changes.0.scaledTo",
    (scaledTo) => ({ ...deployment, changes: [{ app: "/a", scaledTo }] }),
  ],
];

test.each(numbers)(
  "the node %s is loaded if its field %s is 0 or more, and is skipped with a log message if it is negative",
  async (key, field, make) => {
    const logOf = async (value: number) => (await load(storeOf({ [key]: make(value) }))).log;
    const refusal = `passed over: ${key} in the store is invalid: ${field}: Too small`;
    expect([await logOf(0), await logOf(3), await logOf(-1)]).toEqual([
      [],
      [],
      [expect.stringContaining(refusal)],
    ]);
  },
);

test("an instance loads with non-ASCII characters, but is skipped if its appId does not match its id", async () => {
  const nodes = {
    "/instances/a/1": { ...instance, host: "größe" },
    "/instances/a/2": { ...instance, id: "a.2", appId: "/b" },
  };
  const { log, state } = await load(storeOf(nodes));
  expect([[...(state.instances.get("/a")?.values() ?? [])], log]).toMatchObject([
    [{ host: "größe" }],
    ["passed over: /instances/a/2 in the store is invalid: appId: does not match the instance ID"],
  ]);
});

test("a node that is stored under another node's key is skipped", async () => {
  const { log, state } = await load(storeOf({ "/instances/a/2": instance }));
  expect([log, state.instances.size]).toEqual([
    ["passed over: /instances/a/2 in the store belongs to /instances/a/1"],
    0,
  ]);
});

test("a node or directory that an ACL denies access to is logged with the fix", async () => {
  const store = storeOf({ "/instances/a/1": instance });
  store.values.set("/callbacks", { value: new Uint8Array(), version: 0, isClosed: true });
  const list = store.list.bind(store);
  store.list = (key) => (key === "/instances/a" ? Promise.reject(new StoreAccessDenied(key)) : list(key));
  expect((await load(store)).log.toSorted()).toEqual([
    `passed over: /callbacks in the store cannot be read: ${accessDeniedMessage}`,
    `passed over: /instances/a in the store cannot be listed: ${accessDeniedMessage}`,
  ]);
});

test("a directory that cannot be listed for another reason fails the load instead of counting as empty", async () => {
  const store = storeOf({ "/instances/a/1": instance });
  const list = store.list.bind(store);
  store.list = (key) => (key === "/instances/a" ? Promise.reject(new Error("away")) : list(key));
  await expect(load(store)).rejects.toThrow("away");
});

test("event callback URLs are stored, but times from the leader's monotonic clock are not", async () => {
  const world = new World();
  world.create({ id: "a", cmd: "x" });
  world.offer({ a1: {} });
  world.run({ kind: "callBack", url: "http://ui/", wanted: true });
  const store = new MemoryStore();
  await store.commit(storeOperationsOf(world.writes));
  const { state } = await load(store);
  expect([state.callbackUrls, state.instances.size, state.deployments.size]).toEqual([["http://ui/"], 1, 1]);
  expect([...store.values.values()].map(({ value }) => Buffer.from(value)).join()).not.toContain('"since"');
});

test.each([
  [921_600, undefined],
  [921_601, "/a would have 921601 bytes in the store, expected 921600 or less"],
])("a node is rejected only if it is larger than 900 KB (size: %d bytes)", (bytes, problem) => {
  const value = new Uint8Array(bytes);
  expect(
    oversizedNodeError([
      { op: "delete", key: "/b" },
      { op: "put", key: "/a", value },
    ]),
  ).toBe(problem);
});

test.each<[string, object, string]>([
  [`/versions/b/${v1}`, definition(v1), `/versions/a/${v1}`],
  ["/groups/b", { id: "/", dependencies: [], version: v1 }, "/groups/_"],
  ["/deployments/b", deployment, "/deployments/d"],
  ["/failed/b", { id: "f", version: v1, at: 0, app: "/a", reason: "r", remedy: "hold" }, "/failed/f"],
])("%s is skipped if its content belongs under another key", async (key, node, place) => {
  expect((await load(storeOf({ [key]: node }))).log).toEqual([
    `passed over: ${key} in the store belongs to ${place}`,
  ]);
});

test("records of deleted apps are loaded with their full ids, and the time of a deletion counts as the latest version", async () => {
  const store = new MemoryStore();
  await store.commit(
    storeOperationsOf([
      { kind: "removed", id: "/a/b/c", version: v2 },
      { kind: "forgotten", id: "/d", version: v1 },
    ]),
  );
  expect([...store.values.keys()]).toEqual(["/removed/a_b_c", "/forgotten/d"]);
  expect((await load(store)).state).toMatchObject({
    removed: new Map([["/a/b/c", v2]]),
    forgotten: new Map([["/d", v1]]),
    lastVersion: v2,
    loadedAt: 100_000,
  });
});

test.each([
  [{}, { since: 100_000, pausedAfterMs: 0 }],
  [
    { stepStartedAt: 45_000, pausedAfterMs: 0 },
    { since: 95_000, pausedAfterMs: 0 },
  ],
])(
  "a loaded deployment's step timer is restored from its stored fields (stored: %j, restored: %j)",
  async (more, times) => {
    const { state } = await load(storeOf({ "/deployments/d": { ...deployment, ...more } }));
    expect(state.deployments.get("d")).toMatchObject(times);
  },
);

test("a stored callback needs an HTTP URL, and a stored definition a valid id, env and version", () => {
  const urls = ["http://a/", "https://a/", "xhttp://a/", "httpx://a/"];
  expect(urls.map((url) => callbacksSchema.safeParse({ urls: [url] }).success)).toEqual([
    true,
    true,
    false,
    false,
  ]);
  const { id: _id, ...nameless } = definition(v1);
  for (const odd of [nameless, { ...definition(v1), env: ["a"] }, definition("2026-01-01T00:00:00Z")])
    expect(storedDefinitionSchema.safeParse(odd).success).toBe(false);
});

/** Returns a line for each field: its path, "?" if it is optional, and its allowed values. */
function fieldsOf(path: string, schema: z.core.JSONSchema._JSONSchema): string[] {
  if (typeof schema === "boolean") return [];
  const {
    $schema: _dialect,
    pattern: _pattern,
    properties = {},
    required = [],
    items = [],
    ...rest
  } = schema;
  return [
    `${path} ${JSON.stringify(rest)}`,
    ...[items].flat().flatMap((item) => fieldsOf(`${path}[]`, item)),
    ...Object.entries(properties).flatMap(([name, one]) =>
      fieldsOf(`${path}.${name}${required.includes(name) ? "" : "?"}`, one),
    ),
  ];
}

test("the stored format matches its snapshot, since a new required field would make old data unreadable", async () => {
  const shapes = {
    definition: storedDefinitionSchema,
    instance: storedInstanceSchema,
    exit: storedExitSchema,
    deployment: storedDeploymentSchema,
    failed: failedDeploymentSchema,
    group: storedGroupSchema,
    reservation: storedReservationSchema,
    unreleased: unreleasedSchema,
  };
  const lines = Object.entries(shapes).flatMap(([name, shape]) =>
    fieldsOf(name, z.toJSONSchema(shape, { unrepresentable: "any" })),
  );
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("../../../golden/marathon/stored-format.txt");
});
