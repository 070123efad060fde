/** The lifecycle of a remote program's channel, with a fake ssh2 stream. */
import { EventEmitter } from "node:events";
import { setImmediate } from "node:timers/promises";
import type { ClientChannel } from "ssh2";
import { expect, test, vi } from "vitest";
import { SshChannel } from "../../../../src/provisioning/transport/ssh/ssh-channel.ts";

function fakeChannel() {
  const course: string[] = [];
  const note =
    (what: string) =>
    (...words: unknown[]): void =>
      void course.push([what, ...words].map(String).join(" "));
  const stream = Object.assign(new EventEmitter(), {
    stderr: new EventEmitter(),
    writable: true,
    write: note("write"),
    end: note("end"),
    close: note("close"),
    pause: note("pause"),
    resume: note("resume"),
  });
  const channel = new SshChannel();
  const listen = (): void => {
    channel.onClosed(note("freed"));
    channel.listen({ stdout: note("out"), stderr: note("err"), closed: note("closed") });
  };
  return { course, stream, channel, listen, start: () => channel.start(stream as unknown as ClientChannel) };
}

test.each([
  [2, "ab", ["write c"]],
  [3, "abc", []],
])(
  "if %d of three buffered bytes were sent with the exec request, the channel sends only the rest when it starts",
  async (most, taken, written) => {
    const { course, channel, start } = fakeChannel();
    await channel.write(Buffer.from("abc"));
    expect(channel.take(most)).toEqual(Buffer.from(taken));
    start();
    expect([course, channel.take(9).length]).toEqual([written, 0]);
  },
);

test.each([
  [[3], "closed 3 exit code 3"],
  [[null, "SIGKILL"], "closed -1 killed by SIGKILL"],
  [undefined, "closed null the SSH connection dropped"],
])(
  "a program's exit is reported once, after all output (ssh2 exit event: %j, reported as: %s)",
  (exit, told) => {
    const { course, stream, channel, listen, start } = fakeChannel();
    listen();
    start();
    if (exit !== undefined) stream.emit("exit", ...exit);
    stream.emit("data", "a");
    stream.stderr.emit("data", "b");
    stream.emit("error", new Error("broken"));
    stream.emit("close");
    channel.lost("again");
    expect(course).toEqual(["out a", "err b", "freed", told]);
  },
);

test("writes before the channel starts keep their order", async () => {
  const { course, channel, start } = fakeChannel();
  for (const piece of ["a", "bc"]) await channel.write(Buffer.from(piece));
  expect(channel.take(2)).toEqual(Buffer.from("ab"));
  await channel.write(Buffer.from("d"));
  start();
  expect(course).toEqual(["write cd"]);
});

test("a listener added after the channel failed still gets the close event, and an SSH stream that opens afterward is closed", async () => {
  const { course, channel, listen, start } = fakeChannel();
  channel.lost("refused");
  listen();
  await setImmediate();
  start();
  expect(course).toEqual(["freed", "closed null refused", "close"]);
});

test.each([
  ["close", ["close", "freed"]],
  ["forget", []],
] as const)("after the channel's %s() is called, no data is delivered or sent", async (how, done) => {
  const { course, stream, channel, listen, start } = fakeChannel();
  listen();
  start();
  channel.hold(true);
  channel.hold(false);
  channel.end();
  channel[how]();
  for (const each of [stream, stream.stderr]) each.emit("data", "late");
  await channel.write(Buffer.from("late"));
  channel.close();
  expect(course).toEqual(["pause", "resume", "end", ...done]);
});

test.each(["drain", "close"])(
  "a write to a full stream waits for its %s event and leaves no listener",
  async (event) => {
    const { stream, channel, start } = fakeChannel();
    start();
    const goOn = vi.fn();
    const writing = channel.write(Buffer.from("a")).then(goOn);
    await setImmediate();
    expect(goOn).not.toHaveBeenCalled();
    stream.emit(event);
    await writing;
    expect([stream.listenerCount("drain"), stream.listenerCount("close")]).toEqual([0, 1]);
  },
);
