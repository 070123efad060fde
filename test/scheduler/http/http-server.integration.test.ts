/** How a server starts and stops, and how it handles connections and responses at their limits. */
import { once } from "node:events";
import type { Server } from "node:http";
import { connect, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { hostAddresses } from "../../../src/scheduler/host-addresses.ts";
import { openCall, requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { requestJson } from "../../../src/scheduler/http/client/request-json.ts";
import { createServer, type Handler, type ServerOptions } from "../../../src/scheduler/http/http-server.ts";
import { reachableHostsRoute } from "../../../src/scheduler/http/reachable-hosts.ts";
import type { HttpRequest } from "../../../src/scheduler/http/request.ts";
import {
  type HttpResponse,
  jsonResponse,
  streamResponse,
  textResponse,
} from "../../../src/scheduler/http/response.ts";
import { JsonList } from "../../../src/scheduler/http/server/json-text.ts";
import { MemoryBudget } from "../../../src/scheduler/http/server/memory-budget.ts";
import { responseSink } from "../../../src/scheduler/http/server/response-sink.ts";
import { StreamBacklog } from "../../../src/scheduler/http/server/stream-backlog.ts";
import { eventStreamResponse } from "../../../src/scheduler/http/streams/event-stream.ts";

vi.mock("../../../src/scheduler/http/server/memory-budget.ts", { spy: true });
vi.mock("../../../src/scheduler/http/server/response-sink.ts", { spy: true });
vi.mock("../../../src/scheduler/http/server/stream-backlog.ts", { spy: true });

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const request = (method = "GET", path = "/"): string =>
  `${method} ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
const okResponse = (): HttpResponse => textResponse(200, "fine");
const never = (): Promise<HttpResponse> => new Promise(() => undefined);
const outcomeOf = (socket: Socket): Promise<string> =>
  new Promise((resolve) =>
    socket.once("data", (bytes) => resolve(String(bytes))).once("close", () => resolve("cut off")),
  );

async function serve(handle: Handler, more: Partial<ServerOptions> = {}) {
  const asked = Promise.withResolvers<Socket>();
  const log: string[] = [];
  const noting: Handler = (each) => {
    asked.resolve(each.socket);
    return handle(each);
  };
  const server = createServer({
    routes: [{ method: "*", path: "/", handle: noting }],
    log: (line) => log.push(line),
    ...more,
  });
  const { port } = await server.listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  const dial = (said = request()): Socket => {
    const socket = connect(port, "127.0.0.1").on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    socket.write(said);
    return socket;
  };
  return { server, port, url: `http://127.0.0.1:${port}`, asked: asked.promise, log, dial };
}

describe("a server", () => {
  test("has default limits for connections, timeouts and memory", async () => {
    const { asked, dial } = await serve(async (each) =>
      streamResponse(200, {}, (sink) => void sink.write(each.path)),
    );
    await outcomeOf(dial());
    const { server } = (await asked) as Socket & { server: Server };
    expect(server).toMatchObject({
      maxConnections: 10_000,
      headersTimeout: 30_000,
      requestTimeout: 120_000,
      keepAliveTimeout: 75_000,
      noDelay: true,
    });
    const bytes = [
      vi.mocked(MemoryBudget).mock.lastCall?.[0],
      vi.mocked(StreamBacklog).mock.lastCall?.[0],
      vi.mocked(responseSink).mock.lastCall?.[1],
    ];
    expect(bytes).toEqual([256, 64, 8].map((mebibytes) => mebibytes * 2 ** 20));
    const crowd = Array.from({ length: 1_001 }, (_, remotePort) =>
      Object.assign(new PassThrough(), { remoteAddress: "10.0.0.1", remotePort }),
    );
    for (const socket of crowd) server.emit("connection", socket);
    expect(crowd.filter(({ destroyed }) => destroyed).map(({ remotePort }) => remotePort)).toEqual([0]);
    for (const socket of crowd) socket.destroy();
  });

  test("accepts by default a 16 MiB body and twenty pipelined requests", async () => {
    const { dial } = await serve(async (each) => textResponse(200, await each.text()));
    const large = request("PUT").replace("Host", "Content-Length: 16777217\r\nHost");
    expect(await text(dial(large))).toContain("larger than 16777216 bytes");
    expect([
      await outcomeOf(dial(request().repeat(20))),
      await outcomeOf(dial(request().repeat(21))),
    ]).toEqual([expect.stringContaining("200 OK"), "cut off"]);
  });

  test("listens only on the given address, adds its configured headers to errors, and passes OPTIONS to a route for any method", async () => {
    const { server, url } = await serve(okResponse, { headers: ({ path }) => ({ Own: path }) });
    const [missing, options] = [
      await requestBytes({ url: `${url}/a` }),
      await requestBytes({ url, method: "OPTIONS" }),
    ];
    expect([server.address?.address, missing.status, missing.headers.own, String(options.bytes)]).toEqual([
      "127.0.0.1",
      404,
      "/a",
      "fine",
    ]);
  });

  test("has an address only while it listens, and none if the port is in use", async () => {
    const { server, port } = await serve(okResponse);
    const other = createServer({ routes: [] });
    await expect(other.listen(port, "127.0.0.1")).rejects.toThrow("EADDRINUSE");
    expect([server.address?.port, other.address]).toEqual([port, undefined]);
  });

  test("finishes pending responses with Connection: close when it shuts down, and leaves no timer", async () => {
    const answer = Promise.withResolvers<HttpResponse>();
    const { server, asked, dial } = await serve(() => answer.promise);
    const heard = text(dial());
    await asked;
    const closed = server.close();
    answer.resolve(okResponse());
    expect(await heard).toMatch(/Connection: close\r\n.*fine$/s);
    await closed;
    expect(vi.getTimerCount()).toBe(0);
  });

  test.each([
    [undefined, 2_000],
    [false, 2_000],
    [true, 6_000],
  ])(
    "a server that shuts down waits longer for a pending response (response pending: %s, connections destroyed after %i ms)",
    async (isDue, ms) => {
      const { server, asked, dial } = await serve(never);
      dial();
      const socket = await asked;
      const closed = server.close(isDue === undefined ? undefined : () => isDue);
      expect([ms - 1, 1].map((step) => vi.advanceTimersByTime(step) && socket.destroyed)).toEqual([
        false,
        true,
      ]);
      await closed;
    },
  );

  test.each(["maxConnections", "maxConnectionsPerAddress"])(
    "enforces %s, and accepts a connection again when one closes",
    async (limit) => {
      const { asked, dial } = await serve(({ method }) => (method === "GET" ? okResponse() : never()), {
        limits: { [limit]: 1 },
      });
      const first = dial(request("DELETE"));
      const left = once(await asked, "close");
      expect([await outcomeOf(dial()), await outcomeOf(dial())]).toEqual(["cut off", "cut off"]);
      first.destroy();
      await left;
      expect(await outcomeOf(dial())).toContain("200 OK");
    },
  );

  test.each([
    [2, "200 OK"],
    [3, "cut off"],
  ])(
    "a server that allows two pipelined requests disconnects a client that sends more (%i sent, result: %s)",
    async (count, outcome) => {
      const { dial } = await serve(okResponse, { limits: { maxWaitingPerConnection: 2 } });
      const socket = dial();
      await outcomeOf(socket);
      socket.write(request().repeat(count));
      expect(await outcomeOf(socket)).toContain(outcome);
    },
  );

  test("closes an address's oldest idle connection for each new one over the limit", async () => {
    const { dial } = await serve(okResponse, { limits: { maxConnectionsPerAddress: 1 } });
    let last = dial();
    await outcomeOf(last);
    for (const _round of [1, 2]) {
      const next = dial();
      expect(await Promise.all([last, next].map(outcomeOf))).toEqual([
        "cut off",
        expect.stringContaining("200 OK"),
      ]);
      last = next;
    }
  });

  test("serves queued requests round-robin by path, and all unknown paths share one queue", async () => {
    const served: string[] = [];
    const before = ({ path }: HttpRequest) => void served.push(path);
    const { dial } = await serve(okResponse, { before });
    const last = request().replace("Host", "Connection: close\r\nHost");
    await text(dial(["/a", "/b", "/c"].map((path) => request("GET", path)).join("") + last));
    expect(served).toEqual(["/a", "/", "/b", "/c"]);
  });

  test("skips the queued request of a client that was already disconnected", async () => {
    const handle = vi.fn(okResponse);
    const { dial } = await serve(handle, { limits: { maxWaitingPerConnection: 1 } });
    await outcomeOf(dial(request().repeat(2)));
    await outcomeOf(dial());
    expect(handle).toHaveBeenCalledTimes(1);
  });

  test("logs a response that fails midway, and closes its connection", async () => {
    const { dial, log } = await serve(() =>
      streamResponse(200, {}, () => Promise.reject(new Error("a defect"))),
    );
    await once(dial().resume(), "close");
    expect(log).toEqual(["GET / failed while sending the response"]);
  });

  test("lets onError turn a handler's error into a response, which is then not logged", async () => {
    const onError = (error: unknown, { path }: HttpRequest) => textResponse(418, `${path} ${String(error)}`);
    const { url, log } = await serve(() => Promise.reject(new Error("own")), { onError });
    const { status, bytes } = await requestBytes({ url });
    expect([status, String(bytes), log]).toEqual([418, "/ Error: own", []]);
  });

  test("logs an internal error that occurs after the whole body was read", async () => {
    const { url, log } = await serve(async (each) => expect.fail(await each.text()));
    expect((await requestBytes({ url, body: "x" })).status).toBe(500);
    expect(log[0]).toBe("POST / failed");
  });

  test.each([
    [undefined, 404],
    [false, 404],
    [true, 200],
  ])(
    "a route serves longer paths only with takesLongerPaths (value %s, status %i), and OPTIONS for an unknown path is a 404",
    async (takesLongerPaths, status) => {
      const { url } = await serve(okResponse, {
        routes: ["/", "/a"].map((path) => ({ method: "GET", path, handle: okResponse })),
        takesLongerPaths,
      });
      const answers = [
        await requestBytes({ url: `${url}/a/b` }),
        await requestBytes({ url: `${url}/b`, method: "OPTIONS" }),
      ];
      expect(answers.map((answer) => answer.status)).toEqual([status, 404]);
    },
  );
});

describe("a response", () => {
  test("of many megabytes arrives complete and in order", async () => {
    const items = Array.from({ length: 9 }, (_, index) => String(index).repeat(1_000_000));
    const { url } = await serve(() => jsonResponse(200, new JsonList(items)));
    expect((await requestBytes({ url })).bytes.equals(Buffer.from(JSON.stringify(items)))).toBe(true);
  });

  test("is compressed unless gzip has the parameter q=0", async () => {
    const { url } = await serve(() => textResponse(200, "x".repeat(3_000)));
    const ask = async (taken: string) =>
      (await requestBytes({ url, headers: { "Accept-Encoding": taken } })).bytes;
    expect([gunzipSync(await ask("gzip")).length, (await ask("gzip;a=b;q=0")).length]).toEqual([
      3_000, 3_000,
    ]);
  });

  test.each([
    ["whole", okResponse],
    ["a stream", () => streamResponse(200, {}, () => undefined)],
    ["empty", () => ({ status: 200 })],
  ])(
    "a response to HEAD has no body, and the connection stays usable (the handler's response is %s)",
    async (_what, handle) => {
      const { dial } = await serve(handle);
      const heard = await text(
        dial(request("HEAD") + request("HEAD").replace("Host", "Connection: close\r\nHost")),
      );
      expect(heard.match(/200 OK|fine/g)).toEqual(["200 OK", "200 OK"]);
    },
  );

  test("a streamed response sends its headers at once, and stops its heartbeat when the client disconnects", async () => {
    const gone = Promise.withResolvers<unknown>();
    const { url } = await serve(() =>
      eventStreamResponse({ start: ({ closed }) => closed.addEventListener("abort", gone.resolve) }),
    );
    (await openCall({ url })).destroy();
    await gone.promise;
    expect(vi.getTimerCount()).toBe(0);
  });

  test("a streamed response ends within a second after its user loses access", async () => {
    let isThere = true;
    const user = { name: "ann", rights: "read", groups: ["/"], isStill: () => isThere } as const;
    const written: boolean[] = [];
    const over = Promise.withResolvers<unknown>();
    const stream = streamResponse(200, {}, (sink) => {
      sink.closed.addEventListener("abort", over.resolve);
      for (isThere of [true, false]) {
        vi.advanceTimersByTime(1_000);
        written.push(sink.write("x"));
      }
    });
    const { url } = await serve(never, { before: (each) => Object.assign(each, { user }) && stream });
    await Promise.all([requestBytes({ url }), over.promise]);
    expect([written, vi.getTimerCount()]).toEqual([[true, false], 0]);
  });
});

test.each([
  ["127.0.0.1:5050", "10.0.0.5"],
  ["localhost:5050", "s1.example.com"],
])(
  "a browser gets other hosts' IP addresses if it opened the page by IP address, else their names (Host: %s, result: %s)",
  async (host, reached) => {
    vi.spyOn(hostAddresses, "find").mockResolvedValue("10.0.0.5");
    const { url } = await serve(never, { routes: [reachableHostsRoute("/hosts")] });
    const { json } = await requestJson({
      url: `${url}/hosts?host=s1.example.com&host=no%20name`,
      headers: { host },
    });
    expect(json).toEqual({ "s1.example.com": reached });
  },
);
