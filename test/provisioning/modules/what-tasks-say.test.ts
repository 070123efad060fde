/** What a task takes, what it calls its steps, how it says no, and what it registers. */
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../src/base/json.ts";
import { doubtsOf } from "../../../src/provisioning/module-kit/argument-doubts.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { contextOf } from "./answering-host.ts";
import { fileSource } from "./local-host.ts";
import {
  type Answers,
  isTaken,
  type More,
  pathsIn,
  planned,
  requestsIn,
  says,
  tried,
  vettedIn,
} from "./tried.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const file = (content: string): Answers => ({ "path /f": { content } });
const anywhere = contextOf({ claim: "", args: {} });
const folder = { type: "directory" };
const unbooted = { facts: { serviceManager: "none" } };
const account = (...more: string[]) =>
  says("login 0", "Host\tUser", "LocalHost\tu", "", "host\tLocalHost", ...more);

async function ran(name: string, args: JsonObject) {
  const module = await loadModule(name);
  if (module.kind !== "controller") throw new Error(`${name} asks a host`);
  const evaluate = () => null;
  return module.run(module.args.parse(args), {
    host: "h",
    check: false,
    evaluate,
    evaluateArgument: evaluate,
    holds: () => false,
  });
}

describe("arguments", () => {
  const closeQuote = expect.stringContaining("close the quote");
  test.each<[string, JsonObject, unknown, string?]>([
    ["lineinfile", { path: "/f" }, 'add "line: …"', "line is required with state=present"],
    [
      "lineinfile",
      { path: "/f", line: "a", backrefs: true },
      'add "regexp: …"',
      "regexp is required with backrefs=true",
    ],
    [
      "lineinfile",
      { path: "/f", state: "absent" },
      undefined,
      "one of line, search_string, or regexp is required with state=absent",
    ],
    ["known_hosts", { name: "h" }, 'add "key: …"'],
    ["pip", { name: "a", umask: "8" }, 'write umask: "0022"'],
    ["pip", { name: "a", extra_args: "'" }, closeQuote],
    ["synchronize", { src: "a", dest: "b", rsync_opts: ["'"] }, closeQuote],
    [
      "mysql_user",
      { name: "u", priv: "", tls_requires: { odd: 1 } },
      'leave it out, or write "*.*:USAGE" for none',
    ],
    [
      "postgresql_user",
      { name: "u", role_attr_flags: "odd" },
      expect.stringMatching(/^write \w+, .*, or one of them with NO before it$/),
    ],
    ["postgresql_user", { name: "u", db: "d", priv: "SELECT" }, expect.stringContaining("CONNECT")],
    [
      "set_fact",
      {},
      'add "name: value"',
      "No key/value pairs provided, at least one is required for this action to succeed",
    ],
    [
      "set_fact",
      { "a-b.c": 1 },
      'write "a_b_c" instead of "a-b.c"',
      expect.stringMatching(/^The variable name 'a-b.c' is not valid/),
    ],
    [
      "unarchive",
      { src: "a", dest: "/d", include: "a", exclude: "b" },
      "keep one of them",
      "parameters are mutually exclusive: include|exclude",
    ],
    [
      "wait_for",
      { port: 1, path: "/f" },
      "keep one of them",
      "port and path parameter can not both be passed to wait_for",
    ],
    [
      "wait_for",
      { path: "/f", state: "stopped" },
      'write "absent"',
      "state=stopped should only be used for checking a port in the wait_for module",
    ],
    [
      "wait_for",
      { port: 1, exclude_hosts: "h" },
      undefined,
      "exclude_hosts should only be with state=drained",
    ],
    [
      "wait_for",
      { active_connection_states: "A,B" },
      "write ESTABLISHED, FIN_WAIT1, FIN_WAIT2, SYN_RECV, SYN_SENT, TIME_WAIT",
      "unknown active_connection_state (A) defined",
    ],
  ])("%s refuses %j with a way out, and in Ansible's words", async (name, args, fix, says = undefined) => {
    expect((await loadModule(name)).args.safeParse(args).error?.issues).toMatchObject([
      { params: { fix, says } },
    ]);
  });

  test.each<[string, JsonObject, string, JsonValue[], JsonValue[]]>([
    ["modprobe", {}, "name", ["a", "a-b_1"], ["", "a/b", "/a", "a."]],
    ["pip", { name: "a" }, "umask", ["7", "22", "7777", "07777"], ["77777", "x22", "22x", "8"]],
    ["postgresql_db", { db: "d" }, "conn_limit", ["-1", "0", "25"], ["-2", "-11", "1;", ";1"]],
    ["postgresql_db", { db: "d", target: "d" }, "state", ["dump"], ["rename"]],
    ["mysql_db", { name: "d" }, "master_data", [0, 1, 2], [-1, 3]],
    ["mysql_user", { name: "u", encrypted: true }, "password", ["", `*${"A".repeat(40)}`], ["x"]],
    [
      "replace",
      { path: "/f", regexp: "a" },
      "encoding",
      ["UTF_8", "ascii", "US-ASCII", "ISO-8859-1"],
      ["iso-8859-15", "x-utf-8"],
    ],
    [
      "mount",
      { path: "", src: "a", fstype: "b" },
      "state",
      ["absent", "unmounted"],
      ["mounted", "present", "ephemeral"],
    ],
    ["lineinfile", { path: "/f", line: "a", regexp: "a" }, "search_string", [null], ["a"]],
    ["ufw", { rule: "allow", name: "a" }, "proto", [null], ["tcp"]],
    ["ufw", { rule: "allow", interface: "a", direction: "in" }, "interface_in", [null], ["b"]],
    ["ufw", { rule: "allow", interface: "a", direction: "in" }, "interface_out", [null], ["b"]],
    ["ufw", {}, "logging", ["on"], [null]],
    ["uri", { url: "http://h/", src: "a" }, "body", [null], ["b"]],
    ["pip", {}, "name", ["a"], [null]],
    ["pip", { name: "a" }, "requirements", [""], ["r"]],
    ["timezone", {}, "hwclock", ["UTC"], [null]],
    ["sysvinit", { name: "a" }, "enabled", [false], [null]],
    ["systemd", {}, "enabled", [null], [true, false]],
    ["systemd", {}, "masked", [null], [true, false]],
    ["service", {}, "daemon_reexec", [true], [null]],
    ["stat", { path: "/f" }, "get_md5", [false], [true]],
    ["stat", { path: "/f" }, "get_selinux_context", [false], [true]],
  ])("%s with %j takes as %s %j, and not %j", async (name, args, key, good, bad) => {
    const taken = await Promise.all(
      [...good, ...bad].map((value) => isTaken(name, { ...args, [key]: value })),
    );
    expect(taken).toEqual([...good.map(() => true), ...bad.map(() => false)]);
  });

  test("a user's password is doubted unless it is a hash of crypt, or a mark for none", async () => {
    const { args } = await loadModule("user");
    const hashes = ["$2b$a", "!$6$a", "!!$y$a", "", "*", "!!", "x", "ab./456789XYZ"];
    const others = ["!!!$6$a", "a$6$a", "$6$", "$$a", "xy", "yx", "a".repeat(12), "a".repeat(14)];
    expect(
      [...hashes, ...others].filter((password) => doubtsOf(args, { name: "u", password }).length > 0),
    ).toEqual(others);
  });
});

test.each<[string, JsonObject, Answers, string[], More?]>([
  [
    "known_hosts",
    { name: "h", key: "h rsa A", path: "/d/f" },
    {},
    [expect.stringContaining("/d"), "close the folder", "write /d/f"],
  ],
  [
    "modprobe",
    { name: "m", persistent: "present", params: "a=1" },
    says("options /o a=2"),
    ["load m", "write /etc/modules-load.d/m.conf", "switch off lines of /o", "write /etc/modprobe.d/m.conf"],
  ],
  [
    "mount",
    { path: "/m", src: "s", fstype: "t", state: "mounted" },
    { "path /m": folder },
    ["mount /m", "write /etc/fstab"],
  ],
  [
    "mount",
    { path: "/m", state: "absent" },
    { "path /m": folder, "path /etc/fstab": { content: "s /m t o 0 0\n" }, ...says("s /m t o 0 0") },
    ["write /etc/fstab", "unmount /m", "remove the folder /m"],
  ],
  [
    "mysql_db",
    { name: "d", state: "import", target: "/f" },
    { ...says("login 0"), ...file("") },
    ["make the database d", "import /f"],
  ],
  ["mysql_db", { name: "d", state: "absent" }, says("login 0", "d\texists"), ["remove the database d"]],
  ["mysql_user", { name: "u", host: "h" }, says("login 0"), ["make the user u@h"]],
  ["mysql_user", { name: "u", host: "LOCALHOST", locked: true }, account(), ["change the user u@LocalHost"]],
  ["mysql_user", { name: "u", state: "absent" }, account(), ["remove the user u@LocalHost"]],
  ["postgresql_db", { db: "d", comment: "c" }, says("{}"), ["make the database d", "change the database d"]],
  [
    "postgresql_db",
    { db: "d", state: "rename", target: "e", lc_collate: "C" },
    says('{"current": {"lc_collate": "x"}}'),
    ["rename the database d"],
  ],
  [
    "postgresql_db",
    { db: "d", state: "absent", lc_collate: "C" },
    says('{"current": {"lc_collate": "x"}}'),
    ["remove the database d"],
  ],
  ["postgresql_db", { db: "d", state: "dump" }, {}, ["dump d into d.sql"]],
  ["postgresql_db", { db: "d", state: "restore", target: "/f" }, file(""), ["restore d from /f"]],
  [
    "postgresql_user",
    { name: "u", state: "absent" },
    says('{"role": {}, "is_needed": true}'),
    ["remove the role u"],
  ],
  ["npm", { global: true, name: "a", version: "1" }, {}, ["install a@1"]],
  ["pip", { name: ["a", "b"], state: "absent" }, says("word pip", "a==1"), ["remove a, b"]],
  ["pip", { requirements: "/r" }, says("word pip"), ["install /r"]],
  ["synchronize", { src: "a", dest: "b" }, {}, ["synchronize a to b"]],
  [
    "sysctl",
    { name: "a", value: "1", sysctl_set: true },
    {},
    ["set a", "write /etc/sysctl.conf", "load the settings"],
  ],
  [
    "systemd",
    { daemon_reload: true, daemon_reexec: true },
    {},
    ["start systemd anew", "let systemd read its files"],
  ],
  ["ufw", { rule: "deny", delete: true, default: "allow" }, {}, ["allow by default", "remove a rule"]],
  [
    "ufw",
    { state: "reset", default: "deny", logging: "low" },
    says('DEFAULT_INPUT_POLICY="DROP"', "LOGLEVEL=low"),
    ["empty the firewall", "deny by default", "set the logging"],
  ],
  ["script", { cmd: "a.sh b" }, {}, ["run a.sh"], { sources: { src: "" } }],
  ["shutdown", {}, {}, ["shut down"], { check: true, values: { ansible_connection: "local" } }],
])("%s with %j names its steps", async (name, args, answers, whys, more = {}) => {
  expect((await planned(name, args, answers, more)).whys).toEqual(whys);
});

test.each<[string, JsonObject, boolean]>([
  ["known_hosts", { name: "h", key: "h rsa A", path: "/f" }, false],
  ["sysctl", { name: "a", value: "1", sysctl_file: "/f", reload: false }, false],
  ["mount", { path: "/m", src: "s", fstype: "t", state: "present", fstab: "/f" }, false],
  ["mount", { path: "/m", src: "s", fstype: "t", state: "present", fstab: "/f", backup: true }, true],
])("%s with %j writes in the place of the file that it has read", async (name, args, backup) => {
  const { plan } = await planned(name, args, { "path /f": { content: "", inode: 77 }, "path /": folder });
  expect(plan.steps).toMatchObject([{ path: "/f", replaces: { inode: 77 }, ...(backup && { backup }) }]);
});

describe("a task that fails", () => {
  const late = { elapsedMs: 300_000 };
  const remote = { src: "/a", dest: "/d", remote_src: true };
  const verdict = (word: string) => ({
    "path /d": folder,
    "script 0": { stdout: `verdict ${word}\n`, stderr: "odd\n" },
  });
  test.each<[string, JsonObject, Answers, string, string | undefined, (string | undefined)?, More?]>([
    [
      "known_hosts",
      { name: "a,b", key: "a rsa A" },
      {},
      '"a,b" names several hosts',
      "Comma separated list of names is not supported.",
      "loop over them",
    ],
    ["known_hosts", { name: "h", key: "h rsa" }, {}, "key must have the form: HOST TYPE DATA", undefined],
    [
      "lineinfile",
      { path: "/f", line: "a" },
      {},
      '"/f" does not exist (create: true would make it)',
      "Destination /f does not exist !",
      'add "create: true"',
    ],
    [
      "unarchive",
      remote,
      verdict("missing"),
      '"/a" does not exist on the host',
      "Source '/a' does not exist",
    ],
    [
      "unarchive",
      remote,
      verdict("no-file"),
      '"/a" on the host is no regular file',
      '"/a" on the host is no regular file',
    ],
    [
      "unarchive",
      remote,
      verdict(""),
      '"/a" cannot be read as an archive: odd',
      'Failed to find handler for "/a". Make sure the required command to extract the file is installed.',
    ],
    [
      "uri",
      { url: "http://h/" },
      { "http http://h/": { status: 304 } },
      "http://h/ answered 304, not 200",
      expect.stringMatching(/^Status code was 304 and not \[200\]/),
      "dest is new enough: add 304 to status_code, or force: true",
    ],
    [
      "uri",
      { url: "http://h/", src: "/f", remote_src: true },
      {},
      '"/f" is not a file of the host that this user may read, or too long',
      undefined,
    ],
    [
      "uri",
      { url: "http://h/", ca_path: "/f" },
      {},
      '"/f" is not a file of the host that this user may read',
      undefined,
    ],
    [
      "wait_for",
      { port: 1, state: "absent" },
      { "tcp 127.0.0.1:1": { open: true } },
      "127.0.0.1:1 was not absent within 300 s",
      "Timeout when waiting for 127.0.0.1:1 to be absent.",
      undefined,
      late,
    ],
    [
      "wait_for",
      { port: 1, state: "stopped" },
      { "tcp 127.0.0.1:1": { open: true } },
      "127.0.0.1:1 was not stopped within 300 s",
      "Timeout when waiting for 127.0.0.1:1 to stop.",
      undefined,
      late,
    ],
    [
      "wait_for",
      { path: "/f", state: "absent", search_regex: "a" },
      file(""),
      "/f was not absent within 300 s",
      "Timeout when waiting for /f to be absent.",
      undefined,
      late,
    ],
    [
      "wait_for",
      { path: "/f", state: "present" },
      {},
      "/f was not present within 300 s",
      "Timeout when waiting for file /f",
      undefined,
      late,
    ],
    [
      "wait_for",
      { port: 1, search_regex: "a" },
      {},
      '127.0.0.1:1 said nothing that "a" matches within 300 s',
      "Timeout when waiting for search string a in 127.0.0.1:1",
      undefined,
      late,
    ],
    [
      "systemd",
      { daemon_reload: true },
      {},
      "this host is not run by systemd (module service takes both)",
      undefined,
      undefined,
      unbooted,
    ],
    [
      "systemd",
      { daemon_reexec: true },
      {},
      "this host is not run by systemd (module service takes both)",
      undefined,
      undefined,
      unbooted,
    ],
    ["postgresql_user", { name: "u", groups: "a,b" }, says("{}"), 'there is no role "a"', undefined],
    [
      "postgresql_user",
      { name: "u", password: "p", encrypted: false, comment: "c" },
      says("{}"),
      "PostgreSQL keeps no plain passwords",
      undefined,
      "leave encrypted out",
    ],
  ])(
    "%s with %j says why, in Ansible's words too",
    async (name, args, answers, fail, msg, fix = undefined, more = {}) => {
      const { plan } = await planned(name, args, answers, more);
      expect([plan.fail, plan.registers?.["msg"], plan.fix]).toEqual([fail, msg, fix]);
    },
  );

  test("ping registers its crash as a module of Python would", async () => {
    const boom = "Exception: boom\n";
    expect((await planned("ping", { data: "crash" })).result()).toEqual({
      module_stdout: "",
      module_stderr: boom,
      exception: boom,
    });
  });
});

test.each<[string, JsonObject, string, string | undefined]>([
  [
    "known_hosts",
    { name: "h", key: "  h \t rsa  A a#b" },
    "#h rsa B\nH rsa C #old\n",
    "#h rsa B\nh rsa A a#b\n",
  ],
  ["known_hosts", { name: "a@h", state: "absent" }, "a@h rsa A\n", ""],
  ["known_hosts", { name: "h", key: "@revoked h rsa B" }, "h rsa A\n", "h rsa A\n@revoked h rsa B\n"],
  ["lineinfile", { regexp: "a", line: "x\ny" }, "a\nb\n", "x\ny\nb\n"],
  ["lineinfile", { line: "x" }, "a\nb", "a\nb\nx\n"],
  ["lineinfile", { line: "x" }, "x\r\nx\n", undefined],
  ["lineinfile", { line: "x", insertafter: "EOF" }, "EOF\nb\n", "EOF\nb\nx\n"],
  ["lineinfile", { line: "x", insertafter: "a", firstmatch: true }, "a\nb\nx\n", "a\nx\nb\nx\n"],
  ["replace", { regexp: "a", replace: "X", after: "<" }, "a<\na\na", "a<\nX\nX"],
  [
    "sysctl",
    { name: "a/b/c", value: " 2 " },
    "  # x = y \nk = v#w\n odd \n-a.b.c = 1\nz=0\n",
    "# x = y\nk=v#w\nodd\na/b/c=2\nz=0\n",
  ],
  ["sysctl", { name: "a.b.c", value: "x=y" }, "a/b/c = x=y\n", undefined],
  ...["True", "yes", "on", "y", "t"].map((value): [string, JsonObject, string, string] => [
    "sysctl",
    { name: "a", value },
    "",
    "a=1\n",
  ]),
  ...["False", "no", "off", "n", "f"].map((value): [string, JsonObject, string, string] => [
    "sysctl",
    { name: "a", value },
    "",
    "a=0\n",
  ]),
])("%s with %j makes of %j: %j", async (name, args, before, after) => {
  const given = { ...args, [name === "sysctl" ? "sysctl_file" : "path"]: "/f" };
  expect((await tried(name, given, file(before))).diffs?.[0]?.after).toBe(after);
});

test.each<[string, JsonObject, Answers, string[], More?]>([
  ["modprobe", { name: "m", params: " a=1 \t b=2" }, {}, ["modprobe m a=1 b=2"]],
  [
    "modprobe",
    { name: "m", params: "a=1", persistent: "present" },
    says("loaded", "load /l", "options /o a=1", "options /o b=2"),
    [expect.stringMatching(/^sed .* \/o$/)],
  ],
  [
    "npm",
    { global: true, name: "a", state: "absent", production: true },
    says('{"dependencies": {"a": {"version": "1"}}}'),
    ["npm uninstall --global a"],
  ],
  ["npm", { path: "/p", name: "a", ci: true, executable: "~/n exec" }, {}, ["/root/n exec ci"]],
  ["npm", { path: "/p", state: "absent", name: "a", ci: true }, { "script 0": { code: 6 } }, ["npm ci"]],
  ["pip", { name: "/a", editable: true, extra_args: "-e" }, says("word pip"), ["pip install -e /a"]],
  ["pip", { name: "a", editable: true, state: "absent" }, says("word pip", "a==1"), ["pip uninstall -y a"]],
  ["pip", { name: "a", editable: true }, says("word pip", "a==1"), ["pip install -e a"]],
  ["pip", { name: "a", extra_args: "-U" }, says("word pip", "a==1"), ["pip install -U a"]],
  [
    "sysctl",
    { name: "a", value: "1", sysctl_set: true, ignoreerrors: true },
    says("0"),
    ["sysctl -e -w a=1", "sysctl -e -p /etc/sysctl.conf"],
  ],
  [
    "sysctl",
    { name: "a", value: "1", ignoreerrors: true, sysctl_file: "/f" },
    { ...says("0"), ...file("a=1\n") },
    ["sysctl -e -p /f"],
  ],
  ["sysctl", { name: "a", value: "1" }, says("1"), ["sysctl -p /etc/sysctl.conf"]],
  ["sysctl", { name: "a", state: "absent", sysctl_set: true }, says("1"), []],
  ["systemd", { daemon_reload: true, scope: "user" }, {}, ["systemctl --user daemon-reload"]],
  ["systemd", { daemon_reexec: true }, says("offline"), [], unbooted],
  [
    "service",
    { name: "a", state: "started", enabled: true, no_block: true, sleep: 1 },
    { "unit a": {} },
    ["systemctl --no-block enable a", "systemctl --no-block start a"],
  ],
  ["service", { name: "a", masked: true }, { "unit a": {} }, ["systemctl mask a"]],
  [
    "ufw",
    { rule: "allow", direction: "incoming", name: "SSH" },
    {},
    ["ufw allow in from any to any app SSH"],
  ],
  [
    "ufw",
    { rule: "allow", direction: "routed", route: true, interface: "e" },
    {},
    ["ufw route allow in on e from any to any"],
  ],
  ["ufw", { state: "disabled" }, says("Status: inactive", "# Status: active"), []],
  ["ufw", { default: "allow", direction: "out" }, says('DEFAULT_OUTPUT_POLICY="ACCEPT"'), []],
  ["ufw", { default: "deny", direction: "in" }, says('DEFAULT_INPUT_POLICY="DROP"'), []],
  ["ufw", { default: "deny", direction: "routed" }, says('DEFAULT_FORWARD_POLICY="DROP"'), []],
  [
    "ufw",
    { rule: "allow", delete: true },
    { "script 1": { stdout: "Could not delete non-existent rule\n" } },
    [],
  ],
  [
    "user",
    { name: "u", home: "~/h", skeleton: "~/s", groups: " a , b," },
    { "path /root": folder },
    ["useradd -G a,b -d /root/h -m -k /root/s u", expect.any(String)],
  ],
])("%s with %j runs what is needed", async (name, args, answers, commands, more = {}) => {
  expect((await planned(name, args, answers, more)).commands).toEqual(commands);
});

test.each<[string, JsonObject, Answers, JsonObject, More?]>([
  [
    "mount",
    { path: "/m//", src: "s", fstype: "t", state: "present", dump: 1, passno: 2 },
    {},
    { name: "/m", boot: "yes", dump: "1", passno: "2" },
  ],
  [
    "mysql_user",
    { name: "u", locked: true, resource_limits: { MAX_USER_CONNECTIONS: 2 } },
    account(),
    { msg: "Lock updated, Limits updated" },
  ],
  ["postgresql_db", { db: "d", state: "dump" }, {}, { msg: "out\n", stderr: "err", rc: 0 }],
  ["timezone", { hwclock: "local" }, says("link A", "file B", "exists"), { name: "A" }],
  ["reboot", {}, {}, { rebooted: true, elapsed: 3 }],
  ["wait_for_connection", {}, {}, { elapsed: 2 }],
  [
    "wait_for",
    { path: "/f", state: "present" },
    file(""),
    { elapsed: 2, state: "file", mode: "0644" },
    { elapsedMs: 1600 },
  ],
  ["wait_for", { path: "/f", state: "absent" }, { "path /f": folder }, { state: "directory" }],
  [
    "unarchive",
    { src: "/a", dest: "/d", copy: false, list_files: true },
    { "path /d": { ...folder, owner: "o" }, ...says("verdict same", "member a", "member b/") },
    { files: ["a", "b/"], owner: "o" },
  ],
  ["user", { name: "u", state: "absent", remove: true }, {}, { remove: true, force: false }],
  [
    "stat",
    { path: "/f", get_attributes: false },
    { ...file(""), ...says("blocks size=1\tcount=2\tmajor=1a\tminor=2b") },
    { stat: { mimetype: "unknown", device_type: 0x1a2b } },
  ],
  [
    "stat",
    { path: "/f", get_mime: false },
    { ...file(""), ...says("flags 1 AaCcDdEeFIijNPsStTuVXZ? /f") },
    {
      stat: {
        attributes:
          "noatime append nocow compressed dirsync nodump encrypted extents casefold indexed immutable journalled inline project zero synchronous notail topdir undelete verity compressedraw compresseddirty".split(
            " ",
          ),
      },
    },
  ],
])("%s with %j registers what came of it", async (name, args, answers, registered, more = {}) => {
  const ending = { printed: "out\n", ends: { stderr: Buffer.from("err"), elapsedMs: 1600 } };
  expect((await planned(name, args, answers, more)).result(ending)).toMatchObject(registered);
});

test("reboot has not rebooted in check mode, nor when the host stays away", async () => {
  const { result } = await planned("reboot", {});
  expect([result({ steps: [] })?.["rebooted"], result({ failed: true })?.["rebooted"]]).toEqual([
    false,
    false,
  ]);
});

test("reboot gives up waiting when the look ends with 7", async () => {
  expect((await planned("reboot", {})).plan.steps[1]).toMatchObject({ hopelessCode: 7 });
});

test("user registers the key that was made, from among what its steps print", async () => {
  const { result, runs } = await planned("user", { name: "u", generate_ssh_key: true });
  const said = ["xu:x:1:1::/x:/x", "made ssh-rsa 1 a:", "3072 SHA256:f c", "ecdsa-sha2 K", "u:x:5:6::/h:/s"];
  expect(result({ steps: runs.slice(0, 1), printed: said.join("\n") })).toMatchObject({
    uid: 5,
    group: 6,
    home: "/h",
    shell: "/s",
    ssh_key_file: "/h/.ssh/id_rsa",
    ssh_public_key: "ecdsa-sha2 K",
    ssh_fingerprint: "3072 SHA256:f c",
  });
});

test("tempfile tells owner and group apart", async () => {
  const printed =
    "path /t\nlisted 9 -rw------- 1 5 6 7 Jan  1 00:00 t\nlisted -rw------- 1 o g 7 Jan  1 00:00 t\n";
  expect((await planned("tempfile", {})).result({ printed })).toEqual({
    path: "/t",
    state: "file",
    mode: "0600",
    uid: 5,
    gid: 6,
    size: 7,
    owner: "o",
    group: "g",
  });
});

test("shell runs with the PATH of the task, in the shell of the host", async () => {
  const { call } = contextOf({ claim: "", args: {}, values: { ansible_shell_executable: "/bin/z" } });
  const context = { call: call && { ...call, environment: { PATH: "/p" } }, registers: true };
  const { runs } = await planned("shell", { cmd: "a" }, {}, { context });
  expect(runs).toMatchObject([
    { why: "run in /bin/z", argv: ["/bin/z", "-c", "a"], env: { PATH: "/p" }, clock: true },
  ]);
  expect((await planned("shell", { cmd: "a" })).commands).toEqual(["/bin/sh -c a"]);
});

test("script leaves a relative folder's name to the shell", async () => {
  const { runs } = await planned("script", { cmd: "a", chdir: "b/c" }, {}, { sources: { src: "" } });
  expect(runs).toMatchObject([{ cwd: "b/c", env: undefined }]);
});

test.each([
  ["dnf", true],
  ["dnf5", true],
  ["yum", true],
  ["yum4", true],
  ["tdnf", false],
  ["dnf55", false],
])("package with use: %s goes to dnf: %s", async (use, goes) => {
  expect((await planned("package", { name: "a", use }, says("no"))).commands).toEqual(
    goes ? ["dnf -y -q install a"] : [],
  );
});

test.each([
  ["bind", true],
  ["ro,rbind,x", true],
  ["nobind", false],
  ["binder", false],
])("mount with %s looks at the way to its source: %s", async (opts, looks) => {
  const { scripts } = await planned("mount", { path: "/m", src: "/s", fstype: "t", opts, state: "mounted" });
  expect(scripts[0]?.args).toEqual(looks ? ["/m", "/s"] : ["/m"]);
});

test.each<[string, boolean, true | undefined]>([
  ["a", false, undefined],
  ["@s.t/a-b.c", false, undefined],
  ["there@2", false, true],
  ["there@2", true, undefined],
  ["./a", false, true],
  ["a/b", false, true],
])(
  "npm with %s and check mode %s leaves it to npm whether that is a change: %s",
  async (name, check, again) => {
    const { plan } = await planned(
      "npm",
      { global: true, name },
      says('{"dependencies": {"there": {"version": "1"}}}'),
      { check },
    );
    expect([plan.steps.length, plan.again, plan.unchanged]).toEqual([1, again, again]);
  },
);

describe("pip", () => {
  const there = says("word pip", "ab==1", "warning: c==2");
  test.each([
    ["auto", ""],
    ["auto_silent", ""],
    ["autopy", "autopy"],
    ["/opt/auto", "/opt/auto"],
    ["/usr/bin/env  py", "py"],
    ["env py", "py"],
    ["/venv/py", "/venv/py"],
    ["pyenv py", "pyenv py"],
  ])("takes ansible_python_interpreter %j as %j", async (ansible_python_interpreter, python) => {
    const args = { name: "a", virtualenv: "v/e", chdir: "/c", executable: null };
    const { scripts } = await planned("pip", args, {}, { values: { ansible_python_interpreter } });
    expect(scripts.map(({ args }) => args)).toEqual([["/c/v/e", "", python, "/c"]]);
  });

  test("looks at the way to requirements from its folder", async () => {
    const { scripts } = await planned("pip", { requirements: "r/s", chdir: "/c" });
    expect(vettedIn(scripts[0]?.sh)).toEqual(["file /c/r/s", "read /c"]);
  });

  test.each<[string, boolean, number]>([
    ["latest", true, 2],
    ["latest", false, 1],
    ["absent", true, 1],
  ])("with state %s and check mode %s asks %i things in its second round", async (state, check, count) => {
    expect((await planned("pip", { name: "ab", state }, [there, there], { check })).scripts).toHaveLength(
      count,
    );
  });

  test.each([
    ["Collecting ab\nWould install ab-2\n", 1],
    ["a Would install b\n", 0],
  ])("reads the rehearsal %j as %i steps", async (stdout, count) => {
    const rounds = [there, { ...there, "script 1": { stdout } }];
    expect(
      (await planned("pip", { name: "ab", state: "latest" }, rounds, { check: true })).runs,
    ).toHaveLength(count);
  });

  test.each<[string, string, boolean, true | undefined]>([
    ["ab", "Collecting\nSuccessfully installed ab", false, true],
    ["ab", "  Successfully uninstalled ab", false, true],
    ["ab", "Successfully installed ab", true, undefined],
    ["ab", "not Successfully installed ab", false, undefined],
    ["git+https://h/r", "Successfully installed ab", false, undefined],
    ["/x/git+y", "Successfully installed ab", false, true],
  ])("of %s that prints %j and fails: %s, has changed: %s", async (name, printed, failed, changed) => {
    const args = { name, state: "latest" };
    const { runs } = await planned("pip", args, there);
    expect(
      (await planned("pip", args, [there, there])).result({ steps: runs, printed, failed })?.["changed"],
    ).toBe(changed);
  });
});

test("template hands on how its text is to be read", async () => {
  const module = await loadModule("template");
  const marks = {
    block_start_string: "a",
    block_end_string: "b",
    variable_start_string: "c",
    variable_end_string: "d",
    comment_start_string: "e",
    comment_end_string: "f",
  };
  const sourcesOf = (newline_sequence: string) =>
    module.kind === "host" &&
    module.sources?.(
      module.args.parse({
        src: "s",
        dest: "/d",
        ...marks,
        trim_blocks: false,
        lstrip_blocks: true,
        newline_sequence,
      }),
      anywhere,
    );
  const syntax = {
    blockStart: "a",
    blockEnd: "b",
    variableStart: "c",
    variableEnd: "d",
    commentStart: "e",
    commentEnd: "f",
    trimBlocks: false,
    lstripBlocks: true,
  };
  expect(["\\n", "\\r", "\\r\\n", "\r"].map(sourcesOf)).toEqual(
    ["\n", "\r", "\r\n", "\r"].map((newline) => ({
      src: { from: "template", path: "s", dest: "/d", syntax: { ...syntax, newline } },
    })),
  );
});

test("template preserves every bit of a mode, and not the kind of file", async () => {
  const context = { sources: { src: fileSource(bytes("x"), 0o107751) } };
  const { plan } = await planned("template", { src: "s", dest: "/f", mode: "preserve" }, {}, { context });
  expect(plan.steps).toMatchObject([{ mode: "7751" }]);
});

describe("synchronize", () => {
  const bare = { src: "/s", dest: "/d", archive: false, compress: false, delay_updates: false };
  const format = "--out-format=<<CHANGED>>%i %n%L";
  const onHost = { startsOn: "host" } as const;
  test.each<[JsonObject, More, string[]]>([
    [
      { dest: "~x/~", link_dest: ["~", "~x", "/~"], rsync_timeout: 1 },
      {},
      [
        "--timeout=1",
        "-H",
        "-vv",
        "--link-dest=/home/me",
        "--link-dest=~x",
        "--link-dest=/~",
        format,
        "/s",
        "web1:~x/~",
      ],
    ],
    [
      {},
      { values: { ansible_user: "", ansible_host: "", ansible_rsync_path: "" } },
      [format, "/s", "web1:/d"],
    ],
    [{ dest: "/rsync://d" }, {}, [format, "/s", "web1:/rsync://d"]],
    [{ dest: "o:/d", verify_host: true }, onHost, [format, "--rsh=ssh", "/s", "o:/d"]],
    [{ src: "/a:b", dest: "rsync://o/d" }, onHost, [format, "/a:b", "rsync://o/d"]],
    [{ mode: "pull" }, onHost, [format, "/s", "/d"]],
  ])("with %j and %j gives rsync %j", async (args, more, words) => {
    const { plan } = await planned("synchronize", { ...bare, ...args }, {}, more);
    expect(plan.steps.map((step) => "argv" in step && step.argv.slice(-words.length - 1))).toEqual([
      ["rsync", ...words],
    ]);
  });

  test("names the rsync of the far end, and looks for both of its places", async () => {
    const farOf = async (args: JsonObject) => (await planned("synchronize", { ...bare, ...args })).plan.steps;
    expect(await farOf({})).toMatchObject([{ far: { rsync: "rsync", path: "/d", sends: false } }]);
    expect(await farOf({ rsync_path: "r", mode: "pull" })).toMatchObject([
      { far: { rsync: "r", path: "/s", sends: true } },
    ]);
    const module = await loadModule("synchronize");
    expect(module.kind === "host" && module.sources?.(module.args.parse(bare), anywhere)).toEqual({
      src: { from: "place", path: "/s" },
      dest: { from: "place", path: "/d" },
    });
  });

  test("registers rsync's lines without the marks", async () => {
    const printed = "<<CHANGED>>.f    a\n\n<<CHANGED>>>f+++ b\n";
    expect((await planned("synchronize", bare)).result({ printed })).toMatchObject({
      changed: true,
      rc: 0,
      stdout_lines: [".f    a", ">f+++ b"],
    });
  });
});

describe("unarchive", () => {
  const args = { src: "https://h/a", dest: "/d", remote_src: true };
  test("looks, then fetches for ten minutes at most, then compares", async () => {
    const inRound = (round: number) =>
      planned("unarchive", { ...args, validate_certs: false }, { "path /d": folder }, { round });
    const rounds = await Promise.all([0, 1, 2].map(inRound));
    expect(rounds.map(({ questions, scripts }) => [requestsIn(questions), scripts.length])).toMatchObject([
      [[], 0],
      [[{ timeoutMs: 600_000, spool: { digests: ["sha256"] }, validateCerts: false }], 0],
      [[], 1],
    ]);
  });

  test("has the host compare what the task chooses, with the owner that it wants", async () => {
    const { scripts } = await planned("unarchive", {
      ...args,
      src: "/https://a",
      owner: "o",
      group: "g",
      include: ["i", "j"],
    });
    const words = scripts[0]?.args ?? [];
    expect([words.slice(0, 4), words.slice(-3)]).toEqual([
      ["/https://a", "/d", "o", "g"],
      ["--", "i", "j"],
    ]);
  });
});

describe("uri", () => {
  const url = "http://h/";
  test.each([
    ["all", "all"],
    ["yes", "all"],
    ["safe", "safe"],
    ["urllib2", "safe"],
    ["none", "none"],
    ["no", "none"],
  ])("follow_redirects: %s follows %s", async (follow_redirects, followRedirects) => {
    const { questions } = await planned("uri", { url, follow_redirects, timeout: 7 });
    expect(requestsIn(questions)).toMatchObject([{ followRedirects, timeoutMs: 7000 }]);
  });

  test("sends with the certificates of the host", async () => {
    const { questions } = await planned("uri", { url, ca_path: "/f" }, [file("CA"), {}]);
    expect(requestsIn(questions)).toMatchObject([{ tls: { ca: bytes("CA") } }]);
  });

  test("follows a link at dest, and writes into the old file if it may", async () => {
    const { questions, plan } = await planned(
      "uri",
      { url: "http://h/n", dest: "/f", force: true, unsafe_writes: true },
      file("old"),
    );
    expect(pathsIn(questions).slice(0, 2)).toMatchObject([
      { path: "/f", follow: true },
      { path: "/f/n", follow: true },
    ]);
    expect(plan.steps).toMatchObject([{ intoOld: true }]);
  });

  test.each([
    ["text/javascript", [1]],
    ["x-application/json", undefined],
  ])("reads the type %s as %j", async (type, json) => {
    const { result } = await tried(
      "uri",
      { url },
      { [`http ${url}`]: { body: "[1]", headers: { "content-type": type } } },
    );
    expect(result?.["json"]).toEqual(json);
  });
});

describe("wait_for", () => {
  const waits = async (args: JsonObject, row: string) =>
    (await planned("wait_for", { port: 0x1f90, state: "drained", ...args }, says(` 12:  ${row}`))).plan
      .again === true;

  test.each(
    ["ESTABLISHED", "SYN_SENT", "SYN_RECV", "FIN_WAIT1", "FIN_WAIT2", "TIME_WAIT"].map(
      (name, at) => [name, at + 1] as const,
    ),
  )("knows %s by the kernel's number %i", async (name, number) => {
    const row = `0100007F:1F90 0200007F:C350 0${number}`;
    expect([await waits({ active_connection_states: name }, row), await waits({}, row)]).toEqual([
      true,
      true,
    ]);
  });

  test.each<[JsonObject, string, boolean]>([
    [{ host: "localhost" }, "0100000A:1F90 0200007F:C350 01", false],
    [{ host: "localhost.example" }, "0100000A:1F90 0200007F:C350 01", true],
    [{ exclude_hosts: "127.0.0.2" }, "0100007F:1F90 0200007F000000000000000001000000:C350 01", true],
  ])("with %j waits for %s: %s", async (args, row, wanted) => expect(await waits(args, row)).toBe(wanted));

  test.each([
    [3000, 4000],
    [9000, 0],
    [-20_000, 10_000],
  ])("after %i ms of 7 s listens for %i ms", async (elapsedMs, forMs) => {
    const { questions } = await planned(
      "wait_for",
      { port: 1, search_regex: "a", timeout: 7, connect_timeout: 2 },
      {},
      { elapsedMs },
    );
    expect(questions).toEqual([
      { of: "tcp", host: "127.0.0.1", port: 1, timeoutMs: 2000, listen: { pattern: "a", forMs } },
    ]);
  });

  test("asks nothing in check mode, and adds its delay to a plain wait", async () => {
    expect((await planned("wait_for", { port: 1 }, {}, { check: true })).questions).toEqual([]);
    expect((await planned("wait_for", { delay: 2, timeout: 3 }, {}, { elapsedMs: 4999 })).plan.waitMs).toBe(
      1,
    );
  });
});

test.each<[JsonValue, boolean]>([
  ["On", true],
  ["1", true],
  [true, true],
  ["off", false],
])(
  "set_fact takes cacheable: %j as %s, and keeps words that only end as a flag does",
  async (cacheable, wanted) => {
    expect((await ran("set_fact", { a: "piano", b: "TRUE", cacheable })).effects).toEqual([
      { effect: "set-facts", facts: { a: "piano", b: true }, cacheable: wanted },
    ]);
  },
);

test("set_stats registers its figures with how they count", async () => {
  expect(await ran("set_stats", { data: { a: 1 } })).toEqual({
    result: { ansible_stats: { data: { a: 1 }, per_host: false, aggregate: true } },
  });
});

test("a pause of no seconds asks nobody", async () => {
  expect((await ran("pause", { seconds: 0 })).effects).toMatchObject([{ seconds: 0, unit: "seconds" }]);
});

test("validate_argument_spec fails with the specification and where it is from", async () => {
  const [argument_spec, validate_args_context] = [{ a: { required: true } }, { name: "role" }];
  expect(await ran("validate_argument_spec", { argument_spec, validate_args_context })).toMatchObject({
    failed: true,
    result: { argument_spec_data: argument_spec, validate_args_context },
  });
});
