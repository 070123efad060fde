/** A connection relayed by bash on the host, over a fake channel. */
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { setImmediate as turn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { dialByRelay } from "../../../src/provisioning/transport/bash-relay.ts";
import type { Channel } from "../../../src/provisioning/transport/channel.ts";
import { NoForwardingError } from "../../../src/provisioning/transport/dial.ts";
import { ScriptedHost } from "./scripted-host.ts";

async function dial(signal = new AbortController().signal) {
  const listening = Promise.withResolvers<Parameters<Channel["listen"]>[0]>();
  const channel = {
    listen: listening.resolve,
    write: vi.fn(async () => undefined),
    hold: vi.fn(),
    end: vi.fn(),
    close: vi.fn(),
  };
  let mark = "";
  const opened = dialByRelay(async (request) => {
    mark = request?.command?.split(" ").at(-1) ?? "";
    return channel as unknown as Channel;
  }, "sshd forwards nothing")("db", 5432, signal);
  const host = await listening.promise;
  return { opened, channel, host, mark, print: (said: string) => host.stdout(Buffer.from(said)) };
}

test.each([0, 1, 35, 36])(
  "only output after the relay's ready marker reaches the socket, even if the marker is split at offset %d",
  async (cut) => {
    const { opened, host, mark, print } = await dial();
    for (const piece of [`Welcome!\n${mark.slice(0, cut)}`, `${mark.slice(cut)}one `, "two"]) print(piece);
    host.closed(0, "ended");
    expect(await text(await opened)).toBe("one two");
  },
);

test("data written to the socket goes to bash's stdin; ending the socket ends stdin, and destroying it closes the channel", async () => {
  const { opened, channel, mark, print } = await dial();
  print(mark);
  const socket = await opened;
  await once(socket.end("hello"), "finish");
  expect(channel.write.mock.calls).toEqual([[Buffer.from("hello")]]);
  expect([channel.end.mock.calls.length, channel.close.mock.calls.length]).toEqual([1, 0]);
  await once(socket.destroy(), "close");
  expect(channel.close).toHaveBeenCalledOnce();
});

test("the channel is paused while the socket's read buffer is full", async () => {
  const { opened, channel, mark, print } = await dial();
  print(mark);
  const socket = await opened;
  print("x".repeat(socket.readableHighWaterMark - 1));
  expect(channel.hold).not.toHaveBeenCalledWith(true);
  print("x");
  expect(channel.hold).toHaveBeenLastCalledWith(true);
  socket.read();
  expect(channel.hold).toHaveBeenLastCalledWith(false);
  socket.destroy();
});

test.each([
  [
    127,
    "",
    new NoForwardingError(
      "sshd forwards nothing, and bash is not installed on the host to relay the connection",
    ),
  ],
  [1, "motd\nprovision-relay: connect: Connection refused\n", new Error("Connection refused")],
  [1, "motd\n", new Error("ended")],
])(
  "a relay that exits with %d and prints %j before it is ready fails with the cause",
  async (code, said, error) => {
    const { opened, channel, host } = await dial();
    host.stderr(Buffer.from(said));
    host.closed(code, "ended");
    await expect(opened).rejects.toEqual(error);
    expect(channel.close).toHaveBeenCalledOnce();
  },
);

test("the socket closes when the peer does, because bash cannot half-close", async () => {
  const { opened, channel, host, mark, print } = await dial();
  print(mark);
  host.closed(0, "ended");
  await once((await opened).resume(), "close");
  expect(channel.close).toHaveBeenCalledOnce();
});

test("concurrent connection attempts are limited, and one aborted while queued is never opened", async () => {
  const patience = vi.spyOn(AbortSignal, "timeout").mockImplementation(() => new AbortController().signal);
  onTestFinished(() => patience.mockRestore());
  const hosts: ScriptedHost[] = [];
  const relay = dialByRelay(async () => hosts[hosts.push(new ScriptedHost()) - 1] as ScriptedHost, "");
  const callers = Array.from({ length: 9 }, () => new AbortController());
  for (const { signal } of callers) relay("db", 1, signal).catch(String);
  await turn();
  expect(hosts).toHaveLength(6);
  callers[6]?.abort();
  hosts[0]?.ends(1);
  await turn();
  expect(hosts.map(({ isClosed }) => isClosed)).toEqual([true, ...Array(6).fill(false)]);
});

test("bash runs in the C locale, and its error is parsed even if split across chunks", async () => {
  const host = new ScriptedHost();
  const open = vi.fn(async (_: { command: string }) => host);
  const opened = dialByRelay(open, "no other way")("db", 5432, new AbortController().signal);
  await turn();
  expect(open.mock.lastCall?.[0].command).toMatch(
    /^exec env '?LC_ALL=C'? bash -c '.*' provision-relay db 5432 \S+$/,
  );
  for (const piece of ["provision-relay: connect: Conn", "ection refused\n"]) host.err(piece);
  host.ends(1);
  await expect(opened).rejects.toThrow(/^Connection refused$/);
});

test("the peer closing ends both directions, and a failed write becomes a socket error", async () => {
  const [ended, broken] = [await dial(), await dial()];
  for (const { print, mark } of [ended, broken]) print(mark);
  ended.host.closed(0, "ended");
  await once((await ended.opened).resume(), "close");
  broken.channel.write.mockRejectedValue(new Error("gone"));
  expect(await once((await broken.opened).end("x"), "error")).toEqual([new Error("gone")]);
});
