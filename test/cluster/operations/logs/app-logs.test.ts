/** Reads instance output through the files API of an agent. */
import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AppLogRequest, streamAppLogs } from "../../../../src/cluster/operations/logs/app-logs.ts";
import { requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { createServer } from "../../../../src/scheduler/http/http-server.ts";
import { jsonResponse } from "../../../../src/scheduler/http/response.ts";
import { filesRoutes } from "../../../../src/scheduler/mesos/shared/files-api.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-app-logs-"));
let state: object = {};
const agent = createServer({
  routes: [
    { method: "GET", path: "/state", handle: () => jsonResponse(200, state) },
    ...filesRoutes((path) => (path === folder ? folder : undefined)),
  ],
  limits: { closeGraceMs: 50 },
});
let url = "";
beforeAll(async () => {
  url = `http://127.0.0.1:${(await agent.listen(0, "127.0.0.1")).port}`;
});
afterAll(async () => {
  await agent.close();
  rmSync(folder, { recursive: true, force: true });
});

/** Creates an instance's sandbox with this stdout. */
function instance(id: string, stdout: string): { id: string; directory: string } {
  mkdirSync(join(folder, id), { recursive: true });
  writeFileSync(join(folder, id, "stdout"), stdout);
  return { id, directory: join(folder, id) };
}

const request = (more: Partial<AppLogRequest> = {}): AppLogRequest => ({
  host: "s1",
  apps: ["/shop/www"],
  lines: undefined,
  follow: false,
  signal: AbortSignal.timeout(30_000),
  ask: async (path) => {
    const { status, bytes } = await requestBytes({ url: url + path });
    return { status, headers: {}, body: bytes, url: path, elapsedMs: 0 };
  },
  ...more,
});
async function linesOf(more: Partial<AppLogRequest> = {}): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const { host, source, text } of streamAppLogs(request(more)))
    found.push(`${host} ${source}: ${text}`);
  return found;
}

test.each([
  ["/mall", ["mall_db.a", "mall_www.b", "mall_www.v2.c"]],
  ["/mall/", ["mall_db.a", "mall_www.b", "mall_www.v2.c"]],
  ["/mall/www", ["mall_www.b"]],
])(
  "%s selects an app or all apps of a group, but no app that merely shares the prefix",
  async (app, meant) => {
    const ids = ["mall_db.a", "mall_www.b", "mall_www.v2.c", "mallet.d"];
    state = { frameworks: [{ executors: ids.map((id) => instance(id, "x\n")) }] };
    expect(await linesOf({ apps: [app] })).toEqual(meant.map((id) => `s1 ${id} stdout: x`));
  },
);

test("the last lines are read from running instances and from the three that exited last", async () => {
  const ended = [1, 2, 3, 4].map((n) => instance(`shop_www.old${n}`, `end ${n}\n`));
  state = {
    frameworks: [
      {
        executors: [instance("shop_www.new", "a\nb\nc"), instance("shop_www2.x", "of another app\n")],
        completed_executors: ended,
      },
    ],
  };
  expect(await linesOf({ lines: 2 })).toEqual([
    "s1 shop_www.old2 stdout: end 2",
    "s1 shop_www.old3 stdout: end 3",
    "s1 shop_www.old4 stdout: end 4",
    "s1 shop_www.new stdout: b",
    "s1 shop_www.new stdout: c",
  ]);
  expect(await linesOf({ lines: 0 })).toEqual([]);
  expect(await linesOf({ apps: ["/shop/www2"] })).toEqual(["s1 shop_www2.x stdout: of another app"]);
});

test("by default, a long file is read up to the agent's limit for one request", async () => {
  const lines = Array.from({ length: 9_000 }, (_, n) => `line ${n}`);
  const long = instance("long.1", `${lines.join("\n")}\n`);
  state = { completed_frameworks: [{ completed_executors: [long] }] };
  const found = await linesOf({ apps: ["/long"] });
  expect(found.at(-1)).toBe("s1 long.1 stdout: line 8999");
  expect(found.join("\n").length - found.length * "s1 long.1 stdout: ".length).toBe(65_535);
});

test("an incomplete last line is printed once when its instance exits", async () => {
  const dying = instance("dies.1", "start\nfatal");
  const next = instance("dies.2", "again\n");
  state = { frameworks: [{ executors: [dying] }] };
  const end = new AbortController();
  const seen: string[] = [];
  for await (const { text } of streamAppLogs(
    request({ apps: ["/dies"], follow: true, signal: end.signal }),
  )) {
    seen.push(text);
    state = { frameworks: [{ completed_executors: [dying], executors: [next] }] };
    if (text === "again") appendFileSync(join(next.directory, "stdout"), "on\n");
    if (text === "on") end.abort();
  }
  expect(seen).toEqual(["start", "fatal", "again", "on"]);
});

test("in follow mode, an incomplete line waits for its end, and a new instance is read from its start", async () => {
  const first = instance("shop_www.1", "old\nhal");
  state = { frameworks: [{ executors: [first] }] };
  const end = new AbortController();
  const seen: string[] = [];
  for await (const { source, text } of streamAppLogs(
    request({ lines: 1, follow: true, signal: end.signal }),
  )) {
    seen.push(`${source}: ${text}`);
    if (seen.length === 1) {
      appendFileSync(join(folder, "shop_www.1", "stdout"), "f\n");
      state = { frameworks: [{ executors: [first, instance("shop_www.2", "one\ntwo\n")] }] };
    }
    if (seen.length === 4) end.abort();
  }
  expect(seen).toEqual([
    "shop_www.1 stdout: old",
    "shop_www.1 stdout: half",
    "shop_www.2 stdout: one",
    "shop_www.2 stdout: two",
  ]);
});

test("an invalid state response from the agent is an error", async () => {
  state = { frameworks: 1 };
  await expect(linesOf()).rejects.toThrow("mesos-slave is not responding: HTTP 200");
});

test("a user who may not read the agent's state gets the sandboxes that Marathon knows", async () => {
  const own = instance("shop_www.own", "mine\n");
  const { ask } = request({});
  const refusing: typeof ask = async (path) => ({
    ...(await ask(path)),
    ...(path === "/state" && { status: 403 }),
  });
  expect(await linesOf({ ask: refusing, knownSandboxes: async () => [own] })).toEqual([
    "s1 shop_www.own stdout: mine",
  ]);
});

test("output written between the size query and the read is printed once", async () => {
  const busy = instance("shop_www.busy", "1\n");
  state = { frameworks: [{ executors: [busy] }] };
  const { ask } = request();
  let written = 1;
  const growing: typeof ask = async (path) => {
    const answer = await ask(path);
    if (path.endsWith("stdout&offset=-1")) appendFileSync(join(busy.directory, "stdout"), `${++written}\n`);
    return answer;
  };
  const more = { ask: growing, files: new Map() };
  const found = [...(await linesOf(more)), ...(await linesOf(more))];
  expect(found).toEqual(["s1 shop_www.busy stdout: 1", "s1 shop_www.busy stdout: 2"]);
});

const textsOf = async (more: Partial<AppLogRequest>): Promise<readonly string[]> =>
  (await linesOf(more)).map((line) => line.replace(/^.*?: /, ""));

test("the requested number of lines is returned, including lines from rotated files", async () => {
  const lines = Array.from({ length: 1_200 }, (_, n) => `${n} ${"x".repeat(200)}`);
  const all = `${lines.join("\n")}\n`;
  const wide = instance("shop_www.wide", all.slice(150_000));
  writeFileSync(join(wide.directory, "stdout.1"), all.slice(0, 150_000));
  state = { frameworks: [{ executors: [wide] }] };
  expect(await textsOf({ lines: 1_000 })).toEqual(lines.slice(-1_000));
  expect(await textsOf({ lines: 5_000 })).toEqual(lines);
});

test("following continues when a file is rotated or truncated", async () => {
  const full = instance("shop_www.full", "the first line\n");
  const path = join(full.directory, "stdout");
  state = { frameworks: [{ executors: [full] }] };
  const more = { files: new Map() };
  expect(await textsOf(more)).toEqual(["the first line"]);
  appendFileSync(path, "second\nthi");
  renameSync(path, `${path}.1`);
  writeFileSync(path, "rd\nfourth\n");
  expect(await textsOf(more)).toEqual(["second", "third", "fourth"]);
  writeFileSync(path, "anew\n");
  expect(await textsOf(more)).toEqual(["anew"]);
});

test("no UTF-8 character is split when a long log is read in chunks, backwards or forwards", async () => {
  const lines = Array.from({ length: 3_000 }, (_, n) => `${n} ${"ä日😀".repeat(20)}`);
  const written = `${lines.join("\n")}\n`;
  const one = instance("shop_www.utf8", written);
  state = { frameworks: [{ executors: [one] }] };
  const told = lines.map((line) => `s1 shop_www.utf8 stdout: ${line}`);
  const files = new Map();
  expect(await linesOf({ lines: lines.length, files })).toEqual(told);
  const [stdout, euro] = [join(one.directory, "stdout"), Buffer.from("€\n")];
  appendFileSync(stdout, Buffer.concat([Buffer.from(written), euro.subarray(0, 2)]));
  expect(await linesOf({ files })).toEqual(told);
  appendFileSync(stdout, euro.subarray(2));
  expect(await linesOf({ files })).toEqual(["s1 shop_www.utf8 stdout: €"]);
});

/** A fake agent with one instance of /shop/www whose stdout is `bytes`. The file is gone from read number `goneAt` on. */
function agentWith(bytes: Buffer, goneAt = Number.POSITIVE_INFINITY) {
  const readings: string[] = [];
  const ask: AppLogRequest["ask"] = async (url) => {
    const query = new URL(url, "http://s1").searchParams;
    const answer = (status: number, json: object) => ({
      status,
      headers: {},
      body: Buffer.from(JSON.stringify(json)),
      url,
      elapsedMs: 0,
    });
    if (url === "/state")
      return answer(200, { frameworks: [{ executors: [{ id: "shop_www.1", directory: "" }] }] });
    const [offset, length] = [Number(query.get("offset")), Number(query.get("length"))];
    if (query.get("path") !== "/stdout") return answer(404, {});
    if (offset === -1) return answer(200, { offset: bytes.length, data: "" });
    if (readings.push(`${offset}+${length}`) >= goneAt) return answer(404, {});
    return answer(200, { offset, data: bytes.toString("utf8", offset, offset + length) });
  };
  return { ask, readings };
}
const readOn = () => ({ files: new Map([["/stdout", { offset: 0, rest: "" }]]) });
/** 128 KB, in lines of 8 KB. */
const sixteenLines = Buffer.from(`${"x".repeat(8_191)}\n`.repeat(16));

test.each<[string, Buffer, Partial<AppLogRequest>, string[]]>([
  ["seven lines fit in the last chunk", sixteenLines, { lines: 7 }, ["65536+65536"]],
  ["the eighth line may start before the last chunk", sixteenLines, { lines: 8 }, ["65536+65536", "0+65536"]],
  [
    "output without newlines is not read back to its start",
    Buffer.alloc(200_000, "x"),
    { lines: 5 },
    ["134464+65536", "118080+16384"],
  ],
  [
    "a split character is read with the previous chunk",
    Buffer.from(`€${"x".repeat(65_535)}`),
    { lines: 5 },
    ["2+65536", "3+65535", "0+3"],
  ],
  ["binary data is accepted as is", Buffer.alloc(9, 0xff), { lines: 1 }, ["0+9"]],
])("reading the last lines requests no more than needed: %s", async (_, bytes, more, readings) => {
  const agent = agentWith(bytes);
  await linesOf({ ...more, ask: agent.ask });
  expect(agent.readings).toEqual(readings);
});

test.each<[string, Buffer, string[]]>([
  ["in parts", sixteenLines, ["0+65536", "65536+65536"]],
  ["up to an incomplete character", Buffer.from("a€").subarray(0, 3), ["0+3", "0+2", "0+1", "1+2", "1+1"]],
  ["even if it is binary", Buffer.alloc(4, 0xff), ["0+4", "0+3", "0+2", "0+1", "1+3", "1+2", "1+1"]],
])(
  "new log output is fetched from the agent in ranges of at most 64 KiB that end on a whole character (case: read %s)",
  async (_, bytes, readings) => {
    const agent = agentWith(bytes);
    await linesOf({ ...readOn(), ask: agent.ask });
    expect(agent.readings).toEqual(readings);
  },
);

test("all new output of any selected app is printed, regardless of the line limit", async () => {
  const { ask } = agentWith(Buffer.from("a\nb\n"));
  expect(await textsOf({ ...readOn(), ask, lines: 1, apps: ["/db", "/shop"] })).toEqual(["a", "b"]);
});

test("if a file is deleted during reading, the lines already read are kept", async () => {
  expect(await textsOf({ ask: agentWith(sixteenLines, 2).ask, lines: 16 })).toHaveLength(8);
  expect(await textsOf({ ask: agentWith(sixteenLines, 2).ask, ...readOn() })).toHaveLength(8);
});

test.each([
  ["on the first poll", ""],
  ["on a later poll", "more\n"],
])(
  "after a log rotation, the rotated file is identified by the bytes that were last read (%s)",
  async (_, more) => {
    const { directory, id } = instance(`shop_www.${more.length}`, sixteenLines.toString());
    const path = join(directory, "stdout");
    state = { frameworks: [{ executors: [{ id, directory }] }] };
    /** Rotates the file, with its content changed by `older`, and returns the lines read next. */
    const after = async (older: (written: string) => string) => {
      writeFileSync(path, sixteenLines);
      rmSync(`${path}.1`, { force: true });
      const files = new Map();
      await textsOf({ files, lines: 16 });
      appendFileSync(path, more);
      await textsOf({ files });
      writeFileSync(`${path}.1`, `${older(`${sixteenLines}${more}`)}last\n`);
      writeFileSync(path, "new\n");
      return await textsOf({ files });
    };
    expect(await after((written) => written)).toEqual(["last", "new"]);
    expect(await after((written) => `${written.slice(0, -2)}?\n`)).toEqual(["new"]);
  },
);

test("a group's logs include the last three exited instances of each of its apps, from any framework", async () => {
  const ended = ["a_db.1", "a_www.1", "a_www.2", "a_www.3", "b_a_www.1"].map((id) => instance(id, `${id}\n`));
  state = { frameworks: [{ id: "F", completed_executors: ended }] };
  expect(await textsOf({ apps: ["/a"], framework: null })).toEqual([
    "a_db.1",
    "a_www.1",
    "a_www.2",
    "a_www.3",
  ]);
});

test("a sandbox is readable even if its path contains URL special characters", async () => {
  state = { frameworks: [{ executors: [instance("shop_www.a+b&c#d", "x\n")] }] };
  expect(await textsOf({})).toEqual(["x"]);
});

test("a file that appears later is read from its first byte", async () => {
  const files = new Map([["/other", { offset: 9, rest: "" }]]);
  expect(await textsOf({ files, ask: agentWith(Buffer.from("ab\n")).ask })).toEqual(["ab"]);
});
