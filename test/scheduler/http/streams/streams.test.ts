import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import {
  openEventStream,
  openRecordStream,
  StreamRefused,
} from "../../../../src/scheduler/http/client/open-stream.ts";
import { createServer, type HttpServer } from "../../../../src/scheduler/http/http-server.ts";
import type { ResponseSink } from "../../../../src/scheduler/http/response.ts";
import {
  EventDecoder,
  type EventWriter,
  encodeServerSentEvent,
  eventStreamResponse,
} from "../../../../src/scheduler/http/streams/event-stream.ts";
import { encodeRecord, RecordDecoder } from "../../../../src/scheduler/http/streams/record-io.ts";
import {
  type RecordWriter,
  recordStreamResponse,
} from "../../../../src/scheduler/http/streams/record-stream.ts";
import fc from "../../../support/property.ts";

const servers: HttpServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

/** Splits the bytes into pieces, cycling through the given sizes. */
function inPieces(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const pieces: Buffer[] = [];
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const size = sizes[turn % sizes.length] ?? 1;
    pieces.push(bytes.subarray(at, at + size));
    at += size;
  }
  return pieces;
}
const pieceSizes = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 5 });

describe("RecordIO", () => {
  test("records are decoded correctly however the bytes are split into chunks", async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 40 })), pieceSizes, (records, sizes) => {
        const decoder = new RecordDecoder();
        const wire = Buffer.concat(records.map(encodeRecord));
        const found = inPieces(wire, sizes).flatMap((piece) => decoder.push(piece));
        expect(found.map((record) => [...record])).toEqual(records.map((record) => [...record]));
        // No leftover bytes corrupt the next record.
        expect(decoder.push(encodeRecord(Uint8Array.of(7))).map((record) => [...record])).toEqual([[7]]);
      }),
    );
  });

  test("the length counts bytes, not characters", () => {
    expect(encodeRecord("ü").toString()).toBe("2\nü");
  });

  test.each([
    ["x1\n", "length is"],
    ["-1\n", "length is"],
    ["101\n", "more than 100"],
    ["1".repeat(21), "too many digits"],
  ])("the invalid length prefix %j is rejected", (wire, why) => {
    expect(() => new RecordDecoder(100).push(Buffer.from(wire))).toThrow(why);
  });
});

describe("server-sent events", () => {
  test("events are framed as Jetty frames them", () => {
    expect(encodeServerSentEvent("status_update_event", '{"a":1}').toString()).toBe(
      'event: status_update_event\r\ndata: {"a":1}\r\n\r\n',
    );
  });

  test("events are decoded correctly however the bytes are split into chunks", async () => {
    const event = fc.record({
      event: fc.stringMatching(/^[a-z_]{1,10}$/),
      data: fc.string().map((text) => text.replace(/\r\n?/g, "\n")),
    });
    await fc.assert(
      fc.property(fc.array(event), pieceSizes, (events, sizes) => {
        const decoder = new EventDecoder();
        const wire = events
          .map(({ event: type, data }) => `\r\n${encodeServerSentEvent(type, data).toString()}`)
          .join("");
        const text = new TextDecoder();
        const found = inPieces(Buffer.from(wire), sizes).flatMap((piece) =>
          decoder.push(text.decode(piece, { stream: true })),
        );
        expect(found).toEqual(events);
      }),
    );
  });

  test("LF line endings, comments and unknown fields from other servers are accepted", () => {
    const decoder = new EventDecoder();
    expect(decoder.push(": hi\nid: 7\ndata:a\ndata: b\n\nevent: x\n\n")).toEqual([
      { event: "message", data: "a\nb" },
    ]);
  });
});

describe("streams over a real connection", () => {
  async function serve(onRecords: (writer: RecordWriter) => void, onEvents: (writer: EventWriter) => void) {
    const server = createServer({
      limits: { closeGraceMs: 50 },
      routes: [
        {
          method: "POST",
          path: "/records",
          handle: () => recordStreamResponse("application/json", { "Mesos-Stream-Id": "s1" }, onRecords),
        },
        {
          method: "GET",
          path: "/events",
          handle: () => eventStreamResponse({ heartbeatMs: 5, start: onEvents }),
        },
      ],
    });
    servers.push(server);
    return `http://127.0.0.1:${(await server.listen(0, "127.0.0.1")).port}`;
  }

  test("records arrive in order, and the stream ends when the server ends it", async () => {
    const url = await serve(
      (writer) => {
        for (const record of ["a", "bb", "ü"]) writer.send(record);
        writer.end();
      },
      () => undefined,
    );
    const records: string[] = [];
    const stream = await openRecordStream({
      url: `${url}/records`,
      body: "{}",
      onRecord: (record) => records.push(record.toString()),
    });
    await stream.done;
    expect([stream.headers["mesos-stream-id"], records]).toEqual(["s1", ["a", "bb", "ü"]]);
  });

  test("the server detects a disconnected client, and the client detects a rejected stream", async () => {
    let gone: () => void = () => undefined;
    const isGone = new Promise<void>((resolve) => {
      gone = resolve;
    });
    const url = await serve(
      (writer) => writer.closed.addEventListener("abort", gone),
      () => undefined,
    );
    const stop = new AbortController();
    const options = { body: "{}", signal: stop.signal, onRecord: () => undefined };
    const stream = await openRecordStream({ url: `${url}/records`, ...options });
    stop.abort();
    await Promise.all([isGone, stream.done]);
    await expect(
      openRecordStream({ url: `${url}/other`, body: "{}", onRecord: () => undefined }),
    ).rejects.toThrow(StreamRefused);
  });

  test("an idle event stream sends heartbeats", async () => {
    const url = await serve(
      () => undefined,
      (writer) => writer.send(encodeServerSentEvent("e", "1")),
    );
    const events: unknown[] = [];
    let beats = 0;
    const stream = await new Promise<{ close(): void }>((resolve, reject) => {
      const opened = openEventStream({
        url: `${url}/events`,
        onEvent: (event) => events.push(event),
        onActivity: () => {
          beats += 1;
          if (beats > 3) opened.then(resolve, reject);
        },
      });
      opened.catch(reject);
    });
    stream.close();
    expect(events).toEqual([{ event: "e", data: "1" }]);
  });

  test("a stream fails if it is interrupted or falls silent", async () => {
    const url = await serve(
      (writer) => void writer.send("a"),
      () => undefined,
    );
    const silent = await openRecordStream({
      url: `${url}/records`,
      body: "{}",
      silenceTimeoutMs: 30,
      onRecord: () => undefined,
    });
    await expect(silent.done).rejects.toThrow("timed out");
    const cut = await openRecordStream({ url: `${url}/records`, body: "{}", onRecord: () => undefined });
    const broken = expect(cut.done).rejects.toThrow("interrupted");
    await servers[0]?.close();
    await broken;
  });
});

test("a record may be as long as the limit, and no byte longer", () => {
  expect(new RecordDecoder(3).push(encodeRecord("abc")).map(String)).toEqual(["abc"]);
  expect(() => new RecordDecoder(3).push(encodeRecord("abcd"))).toThrow("more than 3");
});

test("record and event writers report whether the client is connected, and end the response", () => {
  const [write, end, reader] = [vi.fn((_chunk: unknown) => false), vi.fn(), new AbortController()];
  const told: unknown[] = [];
  const start = (writer: RecordWriter | EventWriter): void => {
    told.push(writer.send(Buffer.from("ab")), writer.closed === reader.signal);
    writer.end();
  };
  const answers = [
    recordStreamResponse("a/b", { Own: "1" }, start),
    eventStreamResponse({ headers: { "Cache-Control": "no-store" }, start }),
  ];
  for (const { body } of answers)
    if (body !== undefined && "stream" in body)
      void body.stream({ write, end, pipe: vi.fn(), closed: reader.signal });
  reader.abort();
  expect(answers).toMatchObject([
    { status: 200, headers: { "Content-Type": "a/b", Own: "1" } },
    { headers: { "Cache-Control": "no-store" } },
  ]);
  expect([told, write.mock.calls.map(String), end.mock.calls.length]).toEqual([
    [false, true, false, true],
    ["2\nab", "ab"],
    2,
  ]);
});

test("an event is written in UTF-8", () => {
  expect(new TextDecoder().decode(encodeServerSentEvent("e", "é€"))).toBe("event: e\r\ndata: é€\r\n\r\n");
});

test("a record may be up to 64 MiB by default", () => {
  expect(new RecordDecoder().push(Buffer.from("67108864\n"))).toEqual([]);
  expect(() => new RecordDecoder().push(Buffer.from("67108865\n"))).toThrow("more than 67108864");
});

test("the size limit applies to all lines of one event, and an event does not inherit the previous name", () => {
  const decoder = new EventDecoder(4);
  const events = ["event: a\ndata: 1234\n", "\ndata: 5678\n", "\n"].flatMap((piece) => decoder.push(piece));
  expect(events).toEqual([
    { event: "a", data: "1234" },
    { event: "message", data: "5678" },
  ]);
  expect(() => decoder.push("data: 123\nda")).toThrow("more than 4 characters");
  expect(new EventDecoder().push(`data: ${"x".repeat(100_000)}`)).toEqual([]);
});

test("line breaks are removed from an event's name, and each line break in its data starts a new data line", () => {
  expect(String(encodeServerSentEvent("a\r\nb\n", "1\r\n2\r3\n4"))).toBe(
    "event: ab\r\ndata: 1\r\ndata: 2\r\ndata: 3\r\ndata: 4\r\n\r\n",
  );
});

test("a field name ends at the first colon, one space after it is dropped, and a split CRLF is one line break", () => {
  const decoder = new EventDecoder();
  const pieces = ["data:a b:c\r", "\ndata:  d\rdata\r", "", "\n\r\n"];
  expect(pieces.flatMap((piece) => decoder.push(piece))).toEqual([{ event: "message", data: "a b:c\n d\n" }]);
});

test("an event stream has its content type, and sends a heartbeat every 10 s", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { body, ...head } = eventStreamResponse({ headers: { Own: "1" }, start: () => undefined });
  expect(head).toEqual({
    status: 200,
    headers: { "Content-Type": "text/event-stream;charset=utf-8", "Cache-Control": "no-cache", Own: "1" },
  });
  const write = vi.fn();
  if (body !== undefined && "stream" in body)
    void body.stream({ write, closed: new AbortController().signal } as unknown as ResponseSink);
  expect([9_999, 1].map((ms) => vi.advanceTimersByTime(ms) && write.mock.calls.flat())).toEqual([
    [],
    ["\r\n"],
  ]);
});
