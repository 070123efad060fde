/** The arguments passed to journalctl, and how its output is read. */
import { describe, expect, test } from "vitest";
import { type JournalRequest, streamJournal } from "../../../../src/cluster/operations/logs/journal.ts";
import { services } from "../../../../src/cluster/services/services.ts";
import type { Session } from "../../../../src/provisioning/transport/session.ts";
import { ScriptedSession, type ScriptResult } from "../support/scripted-session.ts";

const request: JournalRequest = {
  services: services.filter(({ name }) => name === "marathon"),
  lines: 50,
  since: undefined,
  follow: false,
};

async function read(more: Partial<JournalRequest>, said: ScriptResult = {}, cursor?: string) {
  const host = new ScriptedSession(() => said);
  const place = { cursor };
  const texts: string[] = [];
  const lines = streamJournal(
    { host: "m1", session: host.session, become: null, place },
    { ...request, ...more },
  );
  for await (const line of lines) texts.push(`${line.host} ${line.source} ${line.text}`);
  return { texts, cursor: place.cursor, asked: host.scripts[0]?.replace(/^.*-u marathon ?/, "") };
}
const entry = (text: string, cursor = text): string =>
  `${JSON.stringify({ __CURSOR: cursor, __REALTIME_TIMESTAMP: "1", MESSAGE: text, _SYSTEMD_UNIT: "marathon.service" })}\n`;
const printed = { stdout: `${entry("öne")}\n${entry("two")}`.trimEnd() };

describe("a journal", () => {
  test.each<[string, Partial<JournalRequest>, string | undefined, string]>([
    ["its last lines", {}, undefined, "-n 50"],
    ["all entries", { lines: undefined }, undefined, ""],
    ["all entries since a given time", { lines: undefined, since: "-2h" }, undefined, "--since -2h"],
    ["the last entries since a given time, in reverse", { since: "-2h" }, undefined, "-r -n 50 --since -2h"],
    ["what comes", { follow: true }, undefined, "-n 50 -f"],
    ["following from a given time", { follow: true, since: "-2h" }, undefined, "--since -2h -f"],
    ["following from a saved cursor", { follow: true }, "x", "-n all --after-cursor=x -f"],
  ])(
    "the line limit, start time and follow mode are passed to journalctl as options (case: %s)",
    async (_what, more, cursor, asked) => {
      expect((await read(more, {}, cursor)).asked).toBe(asked);
    },
  );

  test("the journal is read line by line, and its cursor is saved for the next read", async () => {
    const { texts, cursor } = await read({}, printed);
    expect([texts, cursor]).toEqual([["m1 marathon öne", "m1 marathon two"], "two"]);
  });

  test("entries that were read backwards are returned in chronological order", async () => {
    expect((await read({ since: "-2h" }, printed)).texts).toEqual(["m1 marathon two", "m1 marathon öne"]);
  });

  test("an unreadable journal fails with the reason", async () => {
    await expect(read({}, { code: 1, stderr: "No journal files.\n" })).rejects.toThrow("No journal files.");
    await expect(read({}, { code: 2 })).rejects.toThrow("journalctl exited with code 2");
    await expect(read({}, { code: null })).rejects.toMatchObject({ code: "connection-lost" });
  });
});

test("a character split across chunks stays intact, and an entry without a time is skipped", async () => {
  const bytes = Buffer.from(`{"MESSAGE": "when?"}\n${entry("öne")}`);
  const program = (ready: () => Promise<void>) => async () => ({
    ready: ready(),
    output: () => [...bytes].map((byte) => Buffer.of(byte)),
    code: async () => 0,
  });
  const textsOf = async (ready: () => Promise<void>) => {
    const session = { program: program(ready) } as unknown as Session;
    const texts: string[] = [];
    for await (const { text } of streamJournal({ host: "m1", session, become: null, place: {} }, request))
      texts.push(text);
    return texts;
  };
  expect(await textsOf(async () => undefined)).toEqual(["öne"]);
  await expect(textsOf(() => Promise.reject(new Error("sudo requires a password")))).rejects.toThrow(
    "sudo requires",
  );
});

test("journalctl is called quietly, for all selected units and only the displayed fields", async () => {
  const host = new ScriptedSession(() => ({ code: 1, stderr: "No journal.\n" }));
  const two = services.filter(({ name }) => name === "docker" || name === "firewall");
  const lines = streamJournal(
    { host: "m1", session: host.session, become: null, place: {} },
    { ...request, services: two },
  );
  await expect(lines.next()).rejects.toEqual(new Error("No journal."));
  expect(host.scripts.map((script) => script.replaceAll("'", ""))).toEqual([
    "journalctl -q --no-pager -o json --output-fields=MESSAGE,_SYSTEMD_UNIT,UNIT -u docker -u provision-firewall -n 50",
  ]);
});
