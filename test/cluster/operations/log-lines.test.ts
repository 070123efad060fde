import { expect, test } from "vitest";
import { readEntry } from "../../../src/cluster/operations/logs/journal.ts";
import { inTime, type LogLine, lineText } from "../../../src/cluster/operations/logs/log-line.ts";
import { palette } from "../../../src/provisioning/reporting/colour.ts";

const line = (host: string, at: number | undefined, text = ""): LogLine => ({ host, at, source: "x", text });

test("lines of several hosts stand in the order of time; those without one stay behind their own", () => {
  const logs = [
    [line("a", 1), line("a", undefined, "more of it"), line("a", 5)],
    [line("b", 2), line("b", 4)],
  ];
  expect(inTime(logs).map(({ host, at }) => `${host}${at ?? ""}`)).toEqual(["a1", "a", "b2", "b4", "a5"]);
});

test("a line has its day, its host and its service; one without a time has none", () => {
  const at = new Date(2026, 0, 2, 3, 4, 5, 6).getTime();
  const told = { host: "m1", source: "zookeeper", text: "a\u001b[2Jb" };
  expect(lineText({ ...told, at }, palette(false))).toBe("01-02 03:04:05.006 m1 zookeeper | ab\n");
  expect(lineText({ ...told, at: undefined }, palette(false))).toBe("m1 zookeeper | ab\n");
  expect(lineText({ ...told, at: undefined, text: "a\rm2 zookeeper | b\r" }, palette(false))).toBe(
    "m1 zookeeper | a\nm1 zookeeper | m2 zookeeper | b\n",
  );
});

const journal = { __REALTIME_TIMESTAMP: "1700000000123456", _SYSTEMD_UNIT: "marathon.service" };

test.each([
  ["a text", { MESSAGE: "hello" }, "marathon", "hello"],
  ["bytes that are no UTF-8", { MESSAGE: [104, 105, 255] }, "marathon", "hi\ufffd"],
  ["a line that is too long", { MESSAGE: null }, "marathon", "(a line that is too long)"],
  [
    "systemd's words about a unit",
    { MESSAGE: "Started.", _SYSTEMD_UNIT: "init.scope", UNIT: "haproxy.service" },
    "haproxy",
    "Started.",
  ],
])("journald gives %s", (_, more, source, text) => {
  expect(readEntry(JSON.stringify({ ...journal, ...more }))).toEqual({
    at: 1_700_000_000_123.456,
    source,
    text,
  });
});

test("a line without a time comes no earlier than the one before it", () => {
  expect(inTime([[line("a", 3), line("b", undefined)], [line("c", 2)]]).map(({ host }) => host)).toEqual([
    "c",
    "a",
    "b",
  ]);
});
