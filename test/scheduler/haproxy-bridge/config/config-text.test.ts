import { expect, test } from "vitest";
import {
  adminSocketPathOf,
  assignedRoutesAndServersIn,
  bindsExcept,
  bindsIn,
  configHashOf,
  withConfigHash,
  withoutBinds,
} from "../../../../src/scheduler/haproxy-bridge/config/config-text.ts";

const text = `global
    stats socket /tmp/a.sock mode 660
listen a
    bind *:1,[::1]:2 ssl crt /x
    server s 127.0.0.1:3
frontend b
\tbind 127.0.0.1:4
`;

test("a configuration gets a hash that identifies it, and adding the hash again changes nothing", () => {
  const first = withConfigHash(text);
  expect(configHashOf(first)).toMatch(/^[0-9a-f]{16}$/);
  expect(withConfigHash(first)).toBe(first);
  expect(configHashOf(withConfigHash(text.replace("*:1", "*:9")))).not.toBe(configHashOf(first));
  expect(configHashOf(`Pid: 1\ndescription: provision-${configHashOf(first)}\n`)).toBe(configHashOf(first));
  expect(configHashOf(text)).toBeUndefined();
});

test.each([
  ["its own", text, "/tmp/a.sock"],
  ["one is added if it has none", "global\n    daemon\n", "/run/haproxy/admin.sock"],
  [
    "one is added if it has only a TCP socket",
    "global\n    stats socket ipv4@*:99\n",
    "/run/haproxy/admin.sock",
  ],
])(
  "adding the identifying hash ensures that a configuration has an admin socket (%s)",
  (_, config, socket) => {
    expect(withConfigHash(config)).toContain(`stats socket ${socket} `);
    expect(adminSocketPathOf(withConfigHash(config))).toBe(socket);
  },
);

test("an haproxy.cfg section is removed if one of its bind addresses is unavailable", () => {
  expect(bindsIn(text)).toEqual(["*:1", "[::1]:2", "127.0.0.1:4"]);
  expect(bindsIn(withoutBinds(text, new Map([["[::1]:2", "taken"]])))).toEqual(["127.0.0.1:4"]);
});

test("bindsExcept omits the binds of the given sections", () => {
  expect(bindsExcept(text, new Set(["a"]))).toEqual(["127.0.0.1:4"]);
});

test("parsing ignores commented-out lines, except for use_backend rules that a map file replaces", () => {
  const config = `# stats socket /old.sock
# description provision-0123456789abcdef
listen a-10 # server no
    # bind *:9
    bind *:10
    bind unix@/run/a:b
    # server old:1 10.0.0.1:1
    server a.1:31000 10.0.0.1:31000
    use_backend app:a if { a }
    # use_backend app:b if { b }
`;
  expect([
    [...assignedRoutesAndServersIn(config)],
    bindsIn(config),
    adminSocketPathOf(config),
    configHashOf(config),
  ]).toEqual([
    ["listen a-10", "server a.1:31000", "use_backend app:a if { a }", "use_backend app:b if { b }"],
    ["*:10"],
    "/run/haproxy/admin.sock",
    undefined,
  ]);
});

test("an admin socket is added only once, however often the identifying hash is added", () => {
  const once = withConfigHash("defaults\n");
  expect(once).toMatch(
    /^defaults\n\nglobal\n {4}stats socket \S+ mode 600 level admin\n {4}description \S+\n$/,
  );
  expect(withConfigHash(once)).toBe(once);
});
