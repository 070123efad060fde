import { mkdtempSync, rmSync } from "node:fs";
import { createServer, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { configHashOf, withConfigHash } from "../../../../src/scheduler/haproxy-bridge/config/config-text.ts";
import {
  isHaproxySocketOpen,
  queryHaproxy,
  sectionsWithLostPorts,
  updateHaproxyWithoutReload,
} from "../../../../src/scheduler/haproxy-bridge/runtime/running-haproxy.ts";
import { temporaryDirectory } from "../../disk-helpers.ts";

test("after a partial runtime update, HAProxy counts as running neither the old nor the new configuration", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-haproxy-"));
  const socketPath = join(folder, "admin.sock");
  const config = (...servers: readonly string[]): string =>
    withConfigHash(
      [
        "global",
        `    stats socket ${socketPath}`,
        "backend www",
        ...servers.map((at) => `    server ${at}`),
      ].join("\n"),
    );
  const [both, one] = [config("a 10.0.0.1:1", "b 10.0.0.2:1"), config("a 10.0.0.1:1")];
  let told = 0;
  const server = createServer((socket) => {
    socket.once("data", (command) => {
      const isQuestion = command.toString() === "show info\n";
      if (!isQuestion) told += 1;
      const info = `Pid: 7\ndescription: provision-${configHashOf(both)}\n\n`;
      // HAProxy exits or hangs after the first command.
      socket.end(isQuestion ? info : told === 1 ? "\n" : "");
    });
  });
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  expect((await queryHaproxy(both))?.mark).toBe(configHashOf(both));
  expect(await updateHaproxyWithoutReload(both, one)).toBe(false);
  expect(told).toBe(2);
  expect(await queryHaproxy(both)).toEqual({ pid: 7, mark: undefined });
});

test.each([
  [[[]], []],
  [[["OPEN", "OPEN"]], []],
  [[["OPEN", "PAUSED"]], ["s1"]],
  // All sections paused: HAProxy has paused for a new worker, so it is queried again.
  [
    [
      ["PAUSED", "PAUSED"],
      ["PAUSED", "OPEN"],
    ],
    ["s0"],
  ],
])(
  "a frontend that HAProxy keeps paused is reported as having lost its port (successive frontend states: %j; lost: %j)",
  async (rounds, wanted) => {
    const folder = mkdtempSync(join(tmpdir(), "provision-haproxy-"));
    const socketPath = join(folder, "admin.sock");
    const answers = rounds.map((states) =>
      states.map((state, at) => `s${at},FRONTEND,${",".repeat(15)}${state},\n`).join(""),
    );
    const server = createServer((socket) => socket.once("data", () => socket.end(answers.shift() ?? "")));
    await new Promise<void>((resolve) => server.listen(socketPath, resolve));
    onTestFinished(() => {
      server.close();
      rmSync(folder, { recursive: true });
    });
    expect([...(await sectionsWithLostPorts(`global\n    stats socket ${socketPath}\n`))]).toEqual(wanted);
    expect(answers).toEqual([]);
  },
);

test("HAProxy's admin socket counts as open if it accepts connections, even if its response is unreadable", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-haproxy-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = `global\n    stats socket ${folder}/s\n`;
  expect(await isHaproxySocketOpen(config)).toBe(false);
  await using server = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .resume()
      .end("busy"),
  );
  await new Promise<void>((resolve) => server.listen(`${folder}/s`, resolve));
  expect([await isHaproxySocketOpen(config), await queryHaproxy(config)]).toEqual([true, undefined]);
});

/** Serves an admin socket with `answer`, and returns the start of a configuration that names the socket. */
async function fakeAdminSocket(answer: (command: string, socket: Socket) => void): Promise<string> {
  const path = join(temporaryDirectory(), "s");
  const server = createServer({ allowHalfOpen: true }, (socket) =>
    socket.on("error", () => undefined).once("data", (command) => answer(String(command).trim(), socket)),
  );
  await new Promise<void>((resolve) => server.listen(path, resolve));
  onTestFinished(() => void server.close());
  return `global\n    stats socket ${path}\n`;
}

describe("a runtime update of servers", () => {
  let lastPid = 100;
  async function playing(answers: Readonly<Record<string, string>> = {}) {
    const worker = { pid: ++lastPid, began: "" };
    const head = await fakeAdminSocket((command, socket) => {
      const usual = {
        show: `Pid: ${worker.pid}\ndescription: provision-${configHashOf(worker.began)}\n`,
        add: "New server registered.\n",
      };
      const said: Record<string, string> = { ...usual, ...answers };
      socket.end(said[command.split(" ")[0] ?? ""] ?? "\n");
    });
    const file = (server: string, app = "www") =>
      withConfigHash(`${head}backend ${app}\n    server ${server} 10.0.0.1:1\n`);
    worker.began = file("a");
    return { worker, file, runs: async () => (await queryHaproxy(head))?.mark };
  }

  test("makes the bridge record the new configuration as running, although HAProxy still reports the hash of the one it loaded", async () => {
    const { worker, file, runs } = await playing({ del: "Server still has connections.\n" });
    expect([await updateHaproxyWithoutReload(file("a"), file("b")), await runs()]).toEqual([
      true,
      configHashOf(file("b")),
    ]);
    expect([await updateHaproxyWithoutReload(file("b"), file("c")), await runs()]).toEqual([
      true,
      configHashOf(file("c")),
    ]);
    worker.began = file("d");
    expect(await runs()).toBe(configHashOf(file("d")));
    Object.assign(worker, { pid: ++lastPid, began: file("a") });
    expect(await runs()).toBe(configHashOf(file("a")));
  });

  test.each<Record<string, string>>([
    { add: "No such backend.\n" },
    { enable: "No such server.\n" },
    { del: "" },
  ])(
    "the running configuration counts as unknown if a runtime command gets an unexpected response (%j)",
    async (answers) => {
      const { file, runs } = await playing(answers);
      expect([await updateHaproxyWithoutReload(file("a"), file("b")), await runs()]).toEqual([
        false,
        undefined,
      ]);
    },
  );

  test("is skipped if HAProxy runs another configuration, if anything but servers changes, or if the new text has no identifying hash", async () => {
    const { file, runs } = await playing();
    const unmarked = file("b").replace(/provision-\w+/, "provision-none");
    for (const [before, after] of [
      [file("x"), file("b")],
      [file("a"), file("a", "shop")],
      [file("a"), unmarked],
    ] as const)
      expect([await updateHaproxyWithoutReload(before, after), await runs()]).toEqual([
        false,
        configHashOf(file("a")),
      ]);
  });

  test("fails if HAProxy does not respond", async () => {
    const { file } = await playing({ show: "" });
    expect(await updateHaproxyWithoutReload(file("a"), file("b"))).toBe(false);
  });
});

test("an oversized response from the admin socket is discarded", async () => {
  const config = await fakeAdminSocket((_, socket) => socket.write(`${"x".repeat(1_000_000)}\nPid: 1\n`));
  expect(await queryHaproxy(config)).toBeUndefined();
});

test("the statistics of thousands of sections are read to their end", async () => {
  const line = (name: string, state: string) =>
    `${name},FRONTEND,${",".repeat(15)}${state},${"0,".repeat(100)}\n`;
  const config = await fakeAdminSocket((_, socket) =>
    socket.end(line("s", "OPEN").repeat(4_000) + line("last", "PAUSED")),
  );
  expect([...(await sectionsWithLostPorts(config))]).toEqual(["last"]);
});

test("ports count as lost if HAProxy keeps all of them paused for more than 5 s", async () => {
  let [nowMs, asked] = [60_000, 0];
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const config = await fakeAdminSocket((_, socket) => {
    nowMs += ++asked === 1 ? 5_000 : 1;
    socket.end(`s,FRONTEND,${",".repeat(15)}PAUSED,\n`);
  });
  expect([[...(await sectionsWithLostPorts(config))], asked]).toEqual([["s"], 2]);
});

test("a query to a silent admin socket times out after 2 s", async () => {
  const { setTimeout } = Socket.prototype;
  const patience = vi.spyOn(Socket.prototype, "setTimeout").mockImplementation(function (
    this: Socket,
    _ms,
    end,
  ) {
    return setTimeout.call(this, 1, end);
  });
  onTestFinished(() => patience.mockRestore());
  expect(await queryHaproxy(await fakeAdminSocket((_, socket) => socket.unref()))).toBeUndefined();
  expect(patience.mock.lastCall?.[0]).toBe(2_000);
});

test("HAProxy is sent the commands that turn the old servers into the new ones", async () => {
  const heard: string[] = [];
  const head = await fakeAdminSocket((command, socket) => {
    heard.push(command);
    socket.end(
      command === "show info"
        ? `ParentPid: 1\nPid: 55\ndescription: provision-${configHashOf(before)}\n`
        : "\n",
    );
  });
  const before: string = withConfigHash(`${head}backend www\n    server a 10.0.0.1:1\n`);
  expect(await updateHaproxyWithoutReload(before, withConfigHash(`${head}backend www\n`))).toBe(true);
  expect([(await queryHaproxy(before))?.pid, await sectionsWithLostPorts(before).then(() => heard)]).toEqual([
    55,
    ["show info", "set server www/a state maint", "del server www/a", "show info", "show stat -1 1 -1"],
  ]);
});
