import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { marked, markOf } from "../../../src/scheduler/discovery/config-text.ts";
import {
  adjustHaproxy,
  askHaproxy,
  isHaproxyThere,
  lostSections,
} from "../../../src/scheduler/discovery/running-haproxy.ts";

test("a HAProxy that hears only some of what it is told runs neither the old file nor the new one", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-haproxy-"));
  const socketPath = join(folder, "admin.sock");
  const config = (...servers: readonly string[]): string =>
    marked(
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
      const info = `Pid: 7\ndescription: provision-${markOf(both)}\n\n`;
      // It is gone, or stands still, after the first order.
      socket.end(isQuestion ? info : told === 1 ? "\n" : "");
    });
  });
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  expect((await askHaproxy(both))?.mark).toBe(markOf(both));
  expect(await adjustHaproxy(both, one)).toBe(false);
  expect(told).toBe(2);
  expect(await askHaproxy(both)).toEqual({ pid: 7, mark: undefined });
});

test.each([
  [[[]], []],
  [[["OPEN", "OPEN"]], []],
  [[["OPEN", "PAUSED"]], ["s1"]],
  // All at once: it has stepped aside for a new worker, and is asked again.
  [
    [
      ["PAUSED", "PAUSED"],
      ["PAUSED", "OPEN"],
    ],
    ["s0"],
  ],
])("of sections that are %j, %j are lost", async (rounds, wanted) => {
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
  expect([...(await lostSections(`global\n    stats socket ${socketPath}\n`))]).toEqual(wanted);
  expect(answers).toEqual([]);
});

test("HAProxy is there where anybody holds its socket, though he says nothing that can be read", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-haproxy-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = `global\n    stats socket ${folder}/s\n`;
  expect(await isHaproxyThere(config)).toBe(false);
  await using server = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .resume()
      .end("busy"),
  );
  await new Promise<void>((resolve) => server.listen(`${folder}/s`, resolve));
  expect([await isHaproxyThere(config), await askHaproxy(config)]).toEqual([true, undefined]);
});
