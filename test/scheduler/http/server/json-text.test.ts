import { afterEach, expect, test, vi } from "vitest";
import {
  collectTextAsBuffers,
  inTimeSlices,
  JsonList,
  JsonText,
  jsonPieces,
} from "../../../../src/scheduler/http/server/json-text.ts";

afterEach(() => vi.restoreAllMocks());

test.each([
  ["a list", new JsonList([1, 2, 3], (item) => ({ item, none: undefined }))],
  ["an empty list", new JsonList([])],
  ["pre-serialized JSON", { all: new JsonList([1], (id) => new JsonText({ id })), one: new JsonText("x") }],
  ["nothing", undefined],
  [
    "a list nested in objects",
    { a: 1, none: undefined, b: { c: { list: new JsonList(["x", undefined]) } }, d: [] },
  ],
  [
    "lists in items",
    new JsonList([1, 2], (id) => ({
      id,
      apps: new JsonList([id], (app) => ({ app, tasks: new JsonList([]) })),
    })),
  ],
  ["lists side by side", { a: new JsonList([]), none: undefined, b: new JsonList([1]), last: undefined }],
  ["a list of lists", new JsonList([1, 2], (id) => new JsonList([id]))],
  ["a field named __proto__", { ["__proto__"]: { a: 1 }, list: new JsonList([]) }],
  ["a list within a plain array", { all: [{ list: new JsonList([1]) }] }],
])("%s is written as JSON.stringify writes it", (_name, value) => {
  expect([...jsonPieces(value)].join("")).toBe(JSON.stringify(value) ?? "null");
});

test("serializing a long list yields to the event loop", async () => {
  let [now, made] = [0, 0];
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const list = new JsonList(Array.from({ length: 100 }), () => {
    made += 1;
    now += 5;
    return "é".repeat(70_000);
  });
  const madeAtRests: number[] = [];
  let size = 0;
  const chunks = await collectTextAsBuffers(jsonPieces({ list }), {
    rest: async () => void madeAtRests.push(made),
    onBytes: (more) => {
      size += more;
    },
  });
  expect(madeAtRests.slice(0, 3)).toEqual([10, 12, 14]);
  const bytes = Buffer.concat(chunks);
  expect(bytes.toString()).toBe(JSON.stringify({ list }));
  expect(size).toBe(bytes.length);
});

test("the time slice for serializing a list grows with the time that other event loop work takes, within bounds", async () => {
  let [now, made] = [0, 0];
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const list = new JsonList(Array.from({ length: 30 }), () => {
    made += 1;
    now += 5;
  });
  const others = [30, 500, 0];
  const madeAtRests: number[] = [];
  const rest = async (): Promise<void> => {
    madeAtRests.push(made);
    now += others.shift() ?? 0;
  };
  await collectTextAsBuffers(jsonPieces(list), { rest, onBytes: () => undefined });
  expect(madeAtRests.slice(0, 4)).toEqual([10, 16, 26, 28]);
});

test("serialization stops when the client is gone", async () => {
  let [now, made] = [0, 0];
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const list = new JsonList(Array.from({ length: 100 }), () => {
    made += 1;
    now += 20;
    return "x".repeat(70_000);
  });
  const rest = (): Promise<void> => Promise.reject(new Error("gone"));
  await expect(collectTextAsBuffers(jsonPieces(list), { rest, onBytes: () => undefined })).rejects.toThrow(
    "gone",
  );
  expect(made).toBe(3);
});

test("lazy lists nested up to three fields deep are streamed item by item, and pre-serialized JSON is not parsed again", () => {
  const read = vi.spyOn(JsonText.prototype, "toJSON");
  const whole = vi.spyOn(JsonList.prototype, "toJSON");
  const list = new JsonList([1, 2], (id) => ({ id, tasks: new JsonList([id]) }));
  const pieces = [...jsonPieces({ known: new JsonText([0]), a: { n: 1, b: { list } } })];
  expect(pieces.join("")).toBe(
    '{"known":[0],"a":{"n":1,"b":{"list":[{"id":1,"tasks":[1]},{"id":2,"tasks":[2]}]}}}',
  );
  expect([read.mock.calls, whole.mock.calls]).toEqual([[], []]);
});

test("long text is collected in chunks of 64 Ki characters, and each chunk's size is reported", async () => {
  const told: number[] = [];
  const chunks = await collectTextAsBuffers(["x".repeat(65_535), "y", "z"], {
    rest: async () => undefined,
    onBytes: (bytes) => told.push(bytes),
  });
  expect([chunks.map(({ length }) => length), told]).toEqual([
    [65_536, 1],
    [65_536, 1],
  ]);
});

test("iterating over items yields to the event loop every 10 ms", async () => {
  let now = 0;
  vi.spyOn(performance, "now").mockImplementation(() => now);
  let course = "";
  const rest = async (): Promise<void> => {
    course += " ";
  };
  for await (const item of inTimeSlices("abcde", rest)) {
    course += item;
    now += 5;
  }
  expect(course).toBe("ab cd e");
});
