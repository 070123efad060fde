import { describe, expect, test } from "vitest";
import { printfFormat } from "../../../src/provisioning/host-scripts/sh/printf-format.ts";
import { ControlLineReader } from "../../../src/provisioning/transport/mark-reader.ts";
import fc from "../../support/property.ts";

const nonce = "0123456789abcdef0123456789abcdef";

function readAll(bytes: Buffer, cuts: readonly number[]) {
  const seen: (string | readonly string[])[] = [];
  let data = Buffer.alloc(0);
  const reader = new ControlLineReader(nonce, {
    data: (chunk) => {
      data = Buffer.concat([data, chunk]);
    },
    mark: (words) => {
      seen.push(data.toString("latin1"), words);
      data = Buffer.alloc(0);
    },
  });
  let from = 0;
  for (const cut of [...cuts, bytes.length].map((at) => Math.min(at, bytes.length)).sort((a, b) => a - b)) {
    if (cut > from) reader.feed(bytes.subarray(from, cut));
    from = Math.max(from, cut);
  }
  return seen;
}

function listening() {
  const heard: string[] = [];
  const reader = new ControlLineReader("N", {
    data: (bytes) => heard.push(bytes.toString()),
    mark: (words) => heard.push(`<${words}>`),
  });
  return { heard, reader };
}

test.each([
  [["a\nN end 1\nb"], ["a", "<end,1>", "b"]],
  [
    ["a\nN en", "d 1\n"],
    ["a", "<end,1>"],
  ],
  [
    ["a\n", "N", " end\n"],
    ["a", "<end>"],
  ],
  [
    ["a\n\n", "N end\n"],
    ["a\n", "<end>"],
  ],
  [["a\nb"], ["a\nb"]],
  [
    ["a\nN", "o"],
    ["a", "\nNo"],
  ],
])(
  "shell output is held back only if it might start a protocol control line (chunks: %j, emitted data and <control lines>: %j)",
  (chunks, wanted) => {
    const { heard, reader } = listening();
    for (const chunk of chunks) reader.feed(Buffer.from(chunk));
    expect(heard).toEqual(wanted);
  },
);

test("flushing the shell output reader emits the bytes that it held back, exactly once", () => {
  const { heard, reader } = listening();
  reader.feed(Buffer.from("a\nN"));
  reader.flush();
  reader.flush();
  expect(heard).toEqual(["a", "\nN"]);
});

test.each([
  ["", "''"],
  ["-a-", "'\\055a-'"],
  ["a-", "'a-'"],
  ["5% it's\\\0.", "'5%% it'\\''s\\\\\\000.'"],
])("printfFormat encodes the text %j as the shell word %s", (text, format) => {
  expect(printfFormat(Buffer.from(text)).toString()).toBe(format);
});

describe("control lines in a shell's output", () => {
  test("data and control lines are parsed identically however the stream is chunked", async () => {
    const body = fc.oneof(
      fc.uint8Array({ maxLength: 50 }).map((bytes) => Buffer.from(bytes)),
      fc
        .constantFrom("\n", `\n${nonce}`, `\n${nonce.slice(0, 9)}`, `${nonce} end`, "\n\n")
        .map((text) => Buffer.from(text)),
    );
    await fc.assert(
      fc.property(
        fc.array(body, { maxLength: 8 }),
        fc.array(fc.nat(600), { maxLength: 12 }),
        (bodies, cuts) => {
          const text = Buffer.concat(
            bodies.flatMap((each, i) => [each, Buffer.from(`\n${nonce} end ${i} 0\n`)]),
          );
          const expected = bodies.flatMap((each, i) => [each.toString("latin1"), ["end", String(i), "0"]]);
          expect(readAll(text, cuts)).toEqual(expected);
        },
      ),
      { numRuns: 500 },
    );
  });

  test("a printf format contains no NUL and no unescaped quote", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        const format = printfFormat(bytes).toString("latin1");
        expect(format).not.toContain("\0");
        expect(format.replaceAll("'\\''", "").slice(1, -1)).not.toContain("'");
      }),
    );
  });
});
