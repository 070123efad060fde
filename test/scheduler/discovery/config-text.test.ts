import { expect, test } from "vitest";
import {
  bindsBeside,
  bindsIn,
  marked,
  markOf,
  socketOf,
  withoutBinds,
} from "../../../src/scheduler/discovery/config-text.ts";

const text = `global
    stats socket /tmp/a.sock mode 660
listen a
    bind *:1,[::1]:2 ssl crt /x
    server s 127.0.0.1:3
frontend b
\tbind 127.0.0.1:4
`;

test("a mark tells configurations apart, and marking again changes nothing", () => {
  const first = marked(text);
  expect(markOf(first)).toMatch(/^[0-9a-f]{16}$/);
  expect(marked(first)).toBe(first);
  expect(markOf(marked(text.replace("*:1", "*:9")))).not.toBe(markOf(first));
  expect(markOf(`Pid: 1\ndescription: provision-${markOf(first)}\n`)).toBe(markOf(first));
  expect(markOf(text)).toBeUndefined();
});

test.each([
  ["its own", text, "/tmp/a.sock"],
  ["one more, if it has none", "global\n    daemon\n", "/run/haproxy/admin.sock"],
  ["one more, if it listens on a port", "global\n    stats socket ipv4@*:99\n", "/run/haproxy/admin.sock"],
])("a marked configuration can be asked on %s", (_, config, socket) => {
  expect(marked(config)).toContain(`stats socket ${socket} `);
  expect(socketOf(marked(config))).toBe(socket);
});

test("what cannot listen is taken out, with its section", () => {
  expect(bindsIn(text)).toEqual(["*:1", "[::1]:2", "127.0.0.1:4"]);
  expect(bindsIn(withoutBinds(text, new Map([["[::1]:2", "taken"]])))).toEqual(["127.0.0.1:4"]);
});

test("the ports of sections that are named are not counted", () => {
  expect(bindsBeside(text, new Set(["a"]))).toEqual(["127.0.0.1:4"]);
});
