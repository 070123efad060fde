/** The arguments, step names, failure messages and registered results of modules. */
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../src/base/data/json.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { contextForCase } from "./fake-query-results.ts";
import { fileSource } from "./local-host.ts";
import {
  acceptsArgs,
  type CaseOptions,
  checkedPathsIn,
  type FakeResults,
  pathsIn,
  planModule,
  requestsIn,
  scriptPrints,
  summarizeModule,
} from "./run-module.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const file = (content: string): FakeResults => ({ "path /f": { content } });
const anywhere = contextForCase({ claim: "", args: {} });
const folder = { type: "directory" };
const unbooted = { facts: { serviceManager: "none" } };
const account = (...more: string[]) =>
  scriptPrints("login 0", "Host\tUser", "LocalHost\tu", "", "host\tLocalHost", ...more);

async function runControllerModule(name: string, args: JsonObject) {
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
      'omit priv, or write "*.*:USAGE" to grant no privileges',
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
  ])(
    "%s rejects the invalid arguments %j with a suggested fix, and with Ansible's message if there is one",
    async (name, args, fix, ansibleMessage = undefined) => {
      expect((await loadModule(name)).args.safeParse(args).error?.issues).toMatchObject([
        { params: { fix, ansibleMessage } },
      ]);
    },
  );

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
    ["pip", {}, "name", ["a", null], []],
    ["pip", { name: "a" }, "requirements", [""], ["r"]],
    ["timezone", {}, "hwclock", ["UTC"], [null]],
    ["sysvinit", { name: "a" }, "enabled", [false], [null]],
    ["systemd", {}, "enabled", [null], [true, false]],
    ["systemd", {}, "masked", [null], [true, false]],
    ["service", {}, "daemon_reexec", [true], [null]],
    ["stat", { path: "/f" }, "get_md5", [false], [true]],
    ["stat", { path: "/f" }, "get_selinux_context", [false], [true]],
  ])(
    "%s with %j validates the argument %s: it accepts %j and rejects %j",
    async (name, args, key, good, bad) => {
      const taken = await Promise.all(
        [...good, ...bad].map((value) => acceptsArgs(name, { ...args, [key]: value })),
      );
      expect(taken).toEqual([...good.map(() => true), ...bad.map(() => false)]);
    },
  );

  test("a user's password is rejected unless it is a crypt hash or a no-password marker", async () => {
    const { args } = await loadModule("user");
    const hashes = ["$2b$a", "!$6$a", "!!$y$a", "", "*", "!!", "x", "ab./456789XYZ"];
    const others = [
      "$6$salt$a+b",
      "!!!$6$a",
      "a$6$a",
      "$6$",
      "$$a",
      "xy",
      "yx",
      "a".repeat(12),
      "a".repeat(14),
    ];
    expect(
      [...hashes, ...others].filter((password) => !args.safeParse({ name: "u", password }).success),
    ).toEqual(others);
  });
});

test.each<[string, JsonObject, FakeResults, string[], CaseOptions?]>([
  [
    "known_hosts",
    { name: "h", key: "h rsa A", path: "/d/f" },
    {},
    [expect.stringContaining("/d"), "restrict the directory's permissions", "write /d/f"],
  ],
  [
    "modprobe",
    { name: "m", persistent: "present", params: "a=1" },
    scriptPrints("options /o a=2"),
    ["load m", "write /etc/modules-load.d/m.conf", "comment out lines of /o", "write /etc/modprobe.d/m.conf"],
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
    { "path /m": folder, "path /etc/fstab": { content: "s /m t o 0 0\n" }, ...scriptPrints("s /m t o 0 0") },
    ["write /etc/fstab", "unmount /m", "remove the directory /m"],
  ],
  [
    "mysql_db",
    { name: "d", state: "import", target: "/f" },
    { ...scriptPrints("login 0"), ...file("") },
    ["create the database d", "import /f"],
  ],
  [
    "mysql_db",
    { name: "d", state: "absent" },
    scriptPrints("login 0", "d\texists"),
    ["remove the database d"],
  ],
  ["mysql_user", { name: "u", host: "h" }, scriptPrints("login 0"), ["create the user u@h"]],
  ["mysql_user", { name: "u", host: "LOCALHOST", locked: true }, account(), ["change the user u@LocalHost"]],
  ["mysql_user", { name: "u", state: "absent" }, account(), ["remove the user u@LocalHost"]],
  [
    "postgresql_db",
    { db: "d", comment: "c" },
    scriptPrints("{}"),
    ["create the database d", "change the database d"],
  ],
  [
    "postgresql_db",
    { db: "d", state: "rename", target: "e", lc_collate: "C" },
    scriptPrints('{"current": {"lc_collate": "x"}}'),
    ["rename the database d"],
  ],
  [
    "postgresql_db",
    { db: "d", state: "absent", lc_collate: "C" },
    scriptPrints('{"current": {"lc_collate": "x"}}'),
    ["remove the database d"],
  ],
  ["postgresql_db", { db: "d", state: "dump" }, {}, ["dump d into d.sql"]],
  ["postgresql_db", { db: "d", state: "restore", target: "/f" }, file(""), ["restore d from /f"]],
  [
    "postgresql_user",
    { name: "u", state: "absent" },
    scriptPrints('{"role": {}, "is_needed": true}'),
    ["remove the role u"],
  ],
  ["npm", { global: true, name: "a", version: "1" }, {}, ["install a@1"]],
  ["pip", { name: ["a", "b"], state: "absent" }, scriptPrints("word pip", "a==1"), ["remove a, b"]],
  ["pip", { requirements: "/r" }, scriptPrints("word pip"), ["install /r"]],
  ["synchronize", { src: "a", dest: "b" }, {}, ["synchronize a to b"]],
  [
    "sysctl",
    { name: "a", value: "1", sysctl_set: true },
    {},
    ["set a", "write /etc/sysctl.conf", "load the settings"],
  ],
  ["systemd", { daemon_reload: true, daemon_reexec: true }, {}, ["re-execute systemd", "reload systemd"]],
  ["ufw", { rule: "deny", delete: true, default: "allow" }, {}, ["allow by default", "remove a rule"]],
  [
    "ufw",
    { state: "reset", default: "deny", logging: "low" },
    scriptPrints('DEFAULT_INPUT_POLICY="DROP"', "LOGLEVEL=low"),
    ["reset the firewall", "deny by default", "set the logging"],
  ],
  ["script", { cmd: "a.sh b" }, {}, ["run a.sh"], { sources: { src: "" } }],
  ["shutdown", {}, {}, ["shut down"], { check: true, values: { ansible_connection: "local" } }],
])(
  "%s with %j describes each of its actions in plain words",
  async (name, args, answers, whys, more = {}) => {
    expect((await planModule(name, args, answers, more)).whys).toEqual(whys);
  },
);

test.each<[string, JsonObject, boolean]>([
  ["known_hosts", { name: "h", key: "h rsa A", path: "/f" }, false],
  ["sysctl", { name: "a", value: "1", sysctl_file: "/f", reload: false }, false],
  ["mount", { path: "/m", src: "s", fstype: "t", state: "present", fstab: "/f" }, false],
  ["mount", { path: "/m", src: "s", fstype: "t", state: "present", fstab: "/f", backup: true }, true],
])(
  "%s with %j records the inode of the file it read, so that the write replaces only that file",
  async (name, args, backup) => {
    const { plan } = await planModule(name, args, {
      "path /f": { content: "", inode: 77 },
      "path /": folder,
    });
    expect(plan.steps).toMatchObject([{ path: "/f", replaces: { inode: 77 }, ...(backup && { backup }) }]);
  },
);

describe("a failing task", () => {
  const late = { elapsedMs: 300_000 };
  const remote = { src: "/a", dest: "/d", remote_src: true };
  const verdict = (word: string) => ({
    "path /d": folder,
    "script 0": { stdout: `verdict ${word}\n`, stderr: "odd\n" },
  });
  test.each<
    [string, JsonObject, FakeResults, string, string | undefined, (string | undefined)?, CaseOptions?]
  >([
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
      '"/f" does not exist (create: true would create it)',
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
      '"/a" on the host is not a regular file',
      '"/a" on the host is not a regular file',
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
      "http://h/ returned HTTP 304, not 200",
      expect.stringMatching(/^Status code was 304 and not \[200\]/),
      "dest is up to date: add 304 to status_code, or force: true",
    ],
    [
      "uri",
      { url: "http://h/", src: "/f", remote_src: true },
      {},
      '"/f" on the host is missing, unreadable or too large',
      undefined,
    ],
    [
      "uri",
      { url: "http://h/", ca_path: "/f" },
      {},
      '"/f" is missing on the host or not readable by this user',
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
      '127.0.0.1:1 sent nothing that matches "a" within 300 s',
      "Timeout when waiting for search string a in 127.0.0.1:1",
      undefined,
      late,
    ],
    [
      "systemd",
      { daemon_reload: true },
      {},
      "this host does not run systemd (the service module also supports init scripts)",
      undefined,
      undefined,
      unbooted,
    ],
    [
      "systemd",
      { daemon_reexec: true },
      {},
      "this host does not run systemd (the service module also supports init scripts)",
      undefined,
      undefined,
      unbooted,
    ],
    ["postgresql_user", { name: "u", groups: "a,b" }, scriptPrints("{}"), 'there is no role "a"', undefined],
    [
      "postgresql_user",
      { name: "u", password: "p", encrypted: false, comment: "c" },
      scriptPrints("{}"),
      "PostgreSQL does not store unencrypted passwords",
      undefined,
      "remove the encrypted argument",
    ],
  ])(
    "%s with %j reports why it failed, with a hint and Ansible's msg where they apply",
    async (name, args, answers, fail, msg, fix = undefined, more = {}) => {
      const { plan } = await planModule(name, args, answers, more);
      expect([plan.fail, plan.registers?.["msg"], plan.fix]).toEqual([fail, msg, fix]);
    },
  );

  test("ping with data: crash registers an exception like a Python module", async () => {
    const boom = "Exception: boom\n";
    expect((await planModule("ping", { data: "crash" })).result()).toEqual({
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
  [
    "blockinfile",
    { block: "x", marker: "{mark}", insertafter: "(?im)^A\\nB" },
    "a\nb\nc\n",
    "a\nb\nBEGIN\nx\nEND\nc\n",
  ],
  ["blockinfile", { block: "x", marker: "{mark}" }, "BEGIN 2\n END\n", "BEGIN 2\n END\nBEGIN\nx\nEND\n"],
  ["ini_file", { option: "k", value: "2", exclusive: false }, "k = 1\n", "k = 1\nk = 2\n"],
  ["ini_file", { option: "k", value: "2", exclusive: false, state: "absent" }, "k = 1\nk = 2\n", "k = 1\n"],
  ["known_hosts", { name: "h", state: "absent" }, "hh rsa A\nah rsa A\na,h rsa A\n", "hh rsa A\nah rsa A\n"],
  ["lineinfile", { search_string: "b.", line: "x" }, "ab.c\nabc\n", "x\nabc\n"],
  ["lineinfile", { line: "a", state: "absent" }, "a\r\n a\nab\na", " a\nab\n"],
  ["replace", { regexp: "^a.$", replace: "X" }, "ab\na\n\nac\n", "X\na\n\nX\n"],
  ["sysctl", { name: "a", value: "1" }, "k = v = w\nab=2\n", "k=v = w\nab=2\na=1\n"],
])("%s with %j turns the file content %j into %j", async (name, args, before, after) => {
  const given = { ...args, [name === "sysctl" ? "sysctl_file" : "path"]: "/f" };
  expect((await summarizeModule(name, given, file(before))).diffs?.[0]?.after).toBe(after);
});

test.each<[string, JsonObject, FakeResults, string[], CaseOptions?]>([
  ["modprobe", { name: "m", params: " a=1 \t b=2" }, {}, ["modprobe m a=1 b=2"]],
  [
    "modprobe",
    { name: "m", params: "a=1", persistent: "present" },
    scriptPrints("loaded", "load /l", "options /o a=1", "options /o b=2"),
    [expect.stringMatching(/^sed .* \/o$/)],
  ],
  [
    "npm",
    { global: true, name: "a", state: "absent", production: true },
    scriptPrints('{"dependencies": {"a": {"version": "1"}}}'),
    ["npm uninstall --global a"],
  ],
  ["npm", { path: "/p", name: "a", ci: true, executable: "~/n exec" }, {}, ["/root/n exec ci"]],
  ["npm", { path: "/p", state: "absent", name: "a", ci: true }, { "script 0": { code: 6 } }, ["npm ci"]],
  ["pip", { name: "/a", editable: true, extra_args: "-e" }, scriptPrints("word pip"), ["pip install -e /a"]],
  [
    "pip",
    { name: "a", editable: true, state: "absent" },
    scriptPrints("word pip", "a==1"),
    ["pip uninstall -y a"],
  ],
  ["pip", { name: "a", editable: true }, scriptPrints("word pip", "a==1"), ["pip install -e a"]],
  ["pip", { name: "a", extra_args: "-U" }, scriptPrints("word pip", "a==1"), ["pip install -U a"]],
  [
    "sysctl",
    { name: "a", value: "1", sysctl_set: true, ignoreerrors: true },
    scriptPrints("0"),
    ["sysctl -e -w a=1", "sysctl -e -p /etc/sysctl.conf"],
  ],
  [
    "sysctl",
    { name: "a", value: "1", ignoreerrors: true, sysctl_file: "/f" },
    { ...scriptPrints("0"), ...file("a=1\n") },
    ["sysctl -e -p /f"],
  ],
  ["sysctl", { name: "a", value: "1" }, scriptPrints("1"), ["sysctl -p /etc/sysctl.conf"]],
  ["sysctl", { name: "a", state: "absent", sysctl_set: true }, scriptPrints("1"), []],
  ["systemd", { daemon_reload: true, scope: "user" }, {}, ["systemctl --user daemon-reload"]],
  ["systemd", { daemon_reexec: true }, scriptPrints("offline"), [], unbooted],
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
  ["ufw", { state: "disabled" }, scriptPrints("Status: inactive", "# Status: active"), []],
  ["ufw", { default: "allow", direction: "out" }, scriptPrints('DEFAULT_OUTPUT_POLICY="ACCEPT"'), []],
  ["ufw", { default: "deny", direction: "in" }, scriptPrints('DEFAULT_INPUT_POLICY="DROP"'), []],
  ["ufw", { default: "deny", direction: "routed" }, scriptPrints('DEFAULT_FORWARD_POLICY="DROP"'), []],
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
  [
    "alternatives",
    { name: "n", path: "/p", link: "/l", state: "present" },
    { "path /p": {} },
    ["update-alternatives --install /l n /p 50"],
  ],
  [
    "alternatives",
    { name: "n", path: "/p q", priority: -10 },
    scriptPrints("n - status is manual.", " link currently points to /p q", "/p q - family f priority -10"),
    [],
  ],
  [
    "alternatives",
    { name: "n", path: "/p", link: "/new", priority: 2 },
    { ...scriptPrints("Link: /old", "Value: /p"), "path /p": {} },
    ["update-alternatives --install /new n /p 2"],
  ],
  ["command", { cmd: "a b", argv: [] }, {}, ["a b"]],
  [
    "dnf",
    { name: ["a", "b"], state: "removed" },
    scriptPrints("no", "yes"),
    ["dnf -y -q --setopt=clean_requirements_on_remove=0 remove b"],
  ],
  ["dnf", { name: "a", validate_certs: false }, scriptPrints("no"), ["dnf -y -q install a"]],
  ["docker_network", { name: "ab", state: "absent" }, scriptPrints('[{"Id": "abc", "Name": "abx"}]'), []],
  [
    "docker_network",
    { name: "n", connected: ["b"], appends: true, enable_ipv4: true },
    scriptPrints('[{"Name": "n", "Driver": "bridge", "Containers": {"1": {"Name": "a"}}}]'),
    ["docker network connect n b"],
  ],
  [
    "docker_volume",
    { name: "v", labels: { a: "1", b: "2" }, recreate: "options-changed" },
    scriptPrints('[{"Driver": "local", "Labels": {"a": "1", "b": "3"}}]'),
    ["docker volume rm -- v", expect.any(String)],
  ],
  [
    "docker_volume",
    { name: "v", labels: { a: "1" }, recreate: "options-changed" },
    scriptPrints('[{"Driver": "local", "Labels": {"a": "1", "b": "3"}}]'),
    [],
  ],
  ["group", { name: "g", state: "absent" }, { "group g": {} }, ["groupdel g"]],
  ["group", { name: "g", gid_min: 0 }, {}, ["groupadd -K GID_MIN=0 g", "getent group g"]],
  [
    "iptables",
    { chain: "C", jump: "J", wait: "9", action: "insert", rule_num: "2", ip_version: "ipv6" },
    {},
    ["ip6tables -w 9 -t filter -I C 2 -j J"],
  ],
  [
    "mount",
    { path: "/m", src: "s", fstype: "t", opts: "noauto_da_alloc", boot: false, state: "ephemeral" },
    { "path /m": folder },
    ["mount -t t -o noauto_da_alloc,noauto s /m"],
  ],
  [
    "package",
    { name: ["b", "a"], use: "apt", state: "absent" },
    { ...scriptPrints("lists 1"), "package a": {} },
    [expect.stringMatching(/^apt-get .* a\b/)],
    { facts: { packageManager: "dnf" } },
  ],
  ["raw", { cmd: " a\n" }, {}, ["/bin/sh -c  a\n"]],
  [
    "service",
    { name: "a", state: "started", pattern: "p" },
    { "unit a": { manager: "sysvinit", active: "active" } },
    ["service a start"],
  ],
  [
    "shell",
    { cmd: " a\n", executable: "/own" },
    {},
    ["/own -c  a\n"],
    { values: { ansible_shell_executable: "/z" } },
  ],
  ["systemd", { name: "a", enabled: true, force: true }, { "unit a": {} }, ["systemctl --force enable a"]],
  ["systemd", { name: "a", enabled: true, force: false }, { "unit a": {} }, ["systemctl enable a"]],
  ["systemd", { name: "a", enabled: true, scope: "global" }, scriptPrints("is-enabled generated"), []],
  ["sysvinit", { name: "a", state: "stopped", pattern: "p" }, scriptPrints("running"), []],
  ["sysvinit", { name: "a", state: "started" }, scriptPrints("enabled"), ["/etc/init.d/a start"]],
  ["ufw", { default: "reject", direction: "outgoing" }, scriptPrints('DEFAULT_OUTPUT_POLICY="REJECT"'), []],
  [
    "ufw",
    {
      rule: "deny",
      delete: true,
      insert: 1,
      comment: "c",
      direction: "outgoing",
      from_port: "1",
      to_port: "2",
    },
    {},
    ["ufw delete deny out from any port 1 to any port 2"],
  ],
])(
  "%s translates its arguments into commands on the host (arguments: %j)",
  async (name, args, answers, commands, more = {}) => {
    expect((await planModule(name, args, answers, more)).commands).toEqual(commands);
  },
);

test.each<[string, JsonObject, FakeResults, JsonObject, CaseOptions?]>([
  [
    "mount",
    { path: "/m//", src: "s", fstype: "t", state: "present", dump: 1, passno: 2 },
    {},
    { name: "/m//", boot: "yes", dump: "1", passno: "2" },
  ],
  [
    "mysql_user",
    { name: "u", locked: true, resource_limits: { MAX_USER_CONNECTIONS: 2 } },
    account(),
    { msg: "Lock updated, Limits updated" },
  ],
  ["postgresql_db", { db: "d", state: "dump" }, {}, { msg: "out\n", stderr: "err", rc: 0 }],
  [
    "timezone",
    { hwclock: "local" },
    scriptPrints("link A", "file B", "exists"),
    { diff: { after: { hwclock: "local" } } },
  ],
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
    { "path /d": { ...folder, owner: "o" }, ...scriptPrints("verdict same", "member a", "member b/") },
    { files: ["a", "b/"], owner: "o" },
  ],
  ["user", { name: "u", state: "absent", remove: true }, { "user u": {} }, { remove: true, force: false }],
  [
    "stat",
    { path: "/f", get_attributes: false },
    { ...file(""), ...scriptPrints("blocks size=1\tcount=2\tmajor=1a\tminor=2b") },
    { stat: { mimetype: "unknown", device_type: 0x1a2b } },
  ],
  [
    "stat",
    { path: "/f", get_mime: false },
    { ...file(""), ...scriptPrints("flags 1 AaCcDdEeFIijNPsStTuVXZ? /f") },
    {
      stat: {
        attributes:
          "noatime append nocow compressed dirsync nodump encrypted extents casefold indexed immutable journalled inline project zero synchronous notail topdir undelete verity compressedraw compresseddirty".split(
            " ",
          ),
      },
    },
  ],
  [
    "async_status",
    { jid: "1.2" },
    scriptPrints("folder /j", "code 0", "stdout-bytes 6", "", "é\n\nb", "ü"),
    { stdout: "é\n\nb", stderr: "ü" },
  ],
  [
    "authorized_key",
    { user: "u", key: "ssh-rsa A", key_options: "o", comment: "c", exclusive: true, manage_dir: false },
    { "user u": { home: "/h" }, ...scriptPrints("path /k") },
    {
      keyfile: "/k",
      path: null,
      key_options: "o",
      comment: "c",
      exclusive: true,
      manage_dir: false,
      follow: false,
    },
  ],
  ["debconf", { name: "p", question: "q", vtype: "boolean", value: "True" }, {}, { current: { q: "true" } }],
  [
    "debconf",
    { name: "p", question: "q", vtype: "multiselect", value: ["B", "a"] },
    {},
    { current: { q: "B, a" } },
  ],
  [
    "dpkg_selections",
    { name: "p", selection: "purge" },
    scriptPrints("p:amd64\thold", "p:i386\thold"),
    { before: "hold", after: "purge" },
  ],
  [
    "getent",
    { database: "passwd", split: "," },
    scriptPrints(" a:b,c "),
    { ansible_facts: { getent_passwd: { " a:b": ["c "] } } },
  ],
  [
    "known_hosts",
    { name: "h", key: "h rsa A" },
    {},
    {
      path: "/root/.ssh/known_hosts",
      diff: {
        before_header: "/dev/null",
        after_header: "/root/.ssh/known_hosts",
        before: "",
        after: "h rsa A\n",
      },
    },
  ],
  [
    "lineinfile",
    { path: "/f", regexp: "a", state: "absent" },
    file("a\nb\nba\n"),
    { found: 2, msg: "2 line(s) removed" },
  ],
  [
    "package_facts",
    {},
    scriptPrints("manager rpm", "package name=a\trelease=1\tepoch=0"),
    { ansible_facts: { packages: { a: [{ epoch: 0 }] } } },
  ],
  ["raw", { cmd: "a" }, {}, { rc: 0, stdout: "out\n", stdout_lines: ["out"], stderr: "err" }],
  ["shell", { cmd: "a", strip_empty_ends: false }, {}, { stdout: "out\n" }],
  [
    "slurp",
    { src: "~/f" },
    { "path /root/f": { content: "??>???é" } },
    { content: "Pz8+Pz8/w6k=", source: "/root/f" },
  ],
  [
    "user",
    { name: "u", append: true, groups: ["a", "b"], password: "*" },
    { "user u": { uid: 5, gid: 6, gecos: "G", home: "/h", shell: "/s" } },
    {
      append: true,
      move_home: false,
      uid: 5,
      group: 6,
      comment: "G",
      home: "/h",
      shell: "/s",
      groups: "a,b",
      password: "NOT_LOGGING_PASSWORD",
    },
  ],
  [
    "wait_for",
    { path: "/f", search_regex: "^(?P<n>é)(x)?$" },
    file("a\né\nb"),
    { match_groups: ["é", null], match_groupdict: { n: "é" } },
  ],
])(
  "%s with %j registers its return values once its commands have run",
  async (name, args, answers, registered, more = {}) => {
    const ending = { printed: "out\n", ends: { stderr: Buffer.from("err"), elapsedMs: 1600 } };
    expect((await planModule(name, args, answers, more)).result(ending)).toMatchObject(registered);
  },
);

test.each<[string, JsonObject, FakeResults, string]>([
  ["async_status", { jid: "1.2" }, { "script 0": { code: 7 } }, "could not find job"],
  ["assemble", { src: "/s", dest: "/d" }, { "script 0": { code: 7 } }, "Source (/s) does not exist"],
  ["blockinfile", { path: "/f", block: "a" }, {}, "Path /f does not exist !"],
  [
    "cron",
    { name: "n", job: "j", cron_file: "/etc/crontab", user: "root" },
    {},
    "Will not manage /etc/crontab via cron_file, see documentation.",
  ],
  ["fetch", { src: "/f", dest: "d" }, {}, "the remote file does not exist, not transferring, ignored"],
  [
    "fetch",
    { src: "/f", dest: "d" },
    { "path /f": folder },
    "remote file is a directory, fetch cannot work on directories",
  ],
  ["fetch", { src: "/f", dest: "d" }, { "path /f": { denied: true } }, "file is not readable: /f"],
  [
    "getent",
    { database: "d", key: "k" },
    { "script 0": { code: 2 } },
    "One or more supplied key could not be found in the database.",
  ],
  ["replace", { path: "/f", regexp: "a" }, {}, "Path /f does not exist !"],
  ["stat", { path: "/f" }, { "path /f": { denied: true } }, "Permission denied"],
])(
  "%s with %j on the host state %j fails with the message that playbooks test for",
  async (name, args, answers, msg) => {
    expect((await planModule(name, args, answers)).plan.registers?.["msg"]).toBe(msg);
  },
);

test.each<[string, JsonObject, FakeResults?, CaseOptions?]>([
  ["apt_key", { file: "~/f" }],
  ["assemble", { src: "~/f", dest: "~/d", attributes: "+i" }],
  ["authorized_key", { user: "u", key: "ssh-rsa A", path: "~/f" }],
  ["docker_container", { name: "c", image: "i", env_file: "~/f" }],
  ["docker_image", { name: "i", source: "load", load_path: "~/f", archive_path: "~/a" }],
  ["docker_image", { name: "i", source: "local", archive_path: "~/f" }, scriptPrints('[{"Id": "i"}]')],
  ["fetch", { src: "~/f", dest: "d" }, { "path /root/f": { content: "a" } }],
  ["get_url", { url: "http://h/a", dest: "~/f" }],
  [
    "git",
    { repo: "r", dest: "~/f", key_file: "~/k", reference: "~/r" },
    scriptPrints("refs", `${"a".repeat(40)}\tHEAD`),
  ],
  [
    "mysql_db",
    { name: "d", state: "import", target: "~/f", chdir: "~/c" },
    { ...scriptPrints("login 0"), "path /root/f": {} },
  ],
  ["npm", { path: "~/f" }, { "script 0": { code: 6 } }],
  ["pip", { requirements: "~/f", executable: "~/p" }, scriptPrints("word pip")],
  ["postgresql_db", { db: "d", state: "restore", target: "~/f" }, { "path /root/f": {} }],
  ["script", { cmd: "s", chdir: "~/f" }, {}, { sources: { src: "" }, values: { ansible_remote_tmp: "~/t" } }],
  ["slurp", { src: "~/f" }, { "path /root/f": { contentTooLarge: true } }, { earlier: {} }],
  ["stat", { path: "~/f" }],
  [
    "unarchive",
    { src: "~/f", dest: "~/d", creates: "~/c", remote_src: true },
    { "path /root/d": folder, ...scriptPrints("verdict differs") },
  ],
  ["uri", { url: "http://h/", src: "~/f", dest: "~/d", remote_src: true }],
  ["uri", { url: "http://h/", dest: "~/f", force: true }],
  ["user", { name: "u", shell: "~/f", generate_ssh_key: true, ssh_key_file: "~/k" }],
  [
    "wait_for",
    { path: "~/f", search_regex: "a" },
    {},
    { earlier: { "path /root/f": { contentTooLarge: true } } },
  ],
])("%s with %j expands ~ before sending paths to the host", async (name, args, answers = {}, more = {}) => {
  const { questions, plan, askedAfter } = await planModule(name, args, answers, more);
  const sent = JSON.stringify([questions, plan.steps.map((step) => ({ ...step, why: "" })), askedAfter()]);
  expect([sent.includes("/root/f"), sent.match(/~\/[a-z]\b/g)]).toEqual([true, null]);
});

test.each<[string, JsonObject, FakeResults, object, CaseOptions?]>([
  [
    "assemble",
    { src: "s", dest: "/f", remote_src: false },
    {},
    { diffs: [{ after: "1\n2\n3\n4" }] },
    { sources: { src: { a: "4", B: "3", "9": "2", "10": "1" } } },
  ],
  [
    "assemble",
    { src: "/s", dest: "/f" },
    { "script 0": { code: 1, stderr: "a link\n" } },
    { fail: "a link" },
  ],
  [
    "async_status",
    { jid: "1.2", mode: "cleanup" },
    { "script 0": { code: 7 } },
    { steps: [], fail: undefined },
  ],
  [
    "async_status",
    { jid: "1.2", mode: "cleanup" },
    scriptPrints("runs", ""),
    { steps: [{ argv: expect.arrayContaining(["/jobs"]) }] },
    { values: { ansible_async_dir: "/jobs" } },
  ],
  [
    "authorized_key",
    { user: "u", key: "ssh-rsa A", follow: true, manage_dir: false },
    {
      "user u": { home: "/h", primaryGroup: "g", gid: 7 },
      ...scriptPrints("path /k", "folder mode=755\towner=o\tgroup=o"),
    },
    { steps: [{ follow: true, owner: "u", group: "g" }] },
  ],
  [
    "deb822_repository",
    { name: "n", uris: "u", suites: "s", mode: "0600" },
    {},
    { steps: [{ mode: "0600" }] },
  ],
  [
    "deb822_repository",
    { name: "n", uris: "u", suites: "s", signed_by: "http://k" },
    { "http http://k": { status: 204 } },
    { fail: "cannot download the key http://k: the server returned 204" },
  ],
  [
    "hostname",
    { name: "a" },
    { ...scriptPrints("now a", "saved b"), "path /etc/hostname followed": { inode: 7 } },
    { steps: [{ why: "run hostnamectl" }, { mode: "0644", replaces: { inode: 7 } }] },
  ],
  [
    "systemd",
    { name: "a", state: "started" },
    { "unit a": { active: "inactive" } },
    { steps: [{ failsAs: "Unable to start service a" }] },
  ],
  [
    "systemd",
    { name: "a", scope: "user", state: "started", daemon_reload: true },
    scriptPrints("property LoadState=loaded"),
    { steps: Array(2).fill({ env: { XDG_RUNTIME_DIR: "/run/user/7" } }) },
    { facts: { uid: 7 } },
  ],
  [
    "synchronize",
    { src: "/s", dest: "~" },
    {},
    { steps: [{ argv: expect.arrayContaining(["u@[1:2:3:4:5:6:7:8]:/home/me"]) }] },
    { values: { ansible_host: "1:2:3:4:5:6:7:8", ansible_user: "u" } },
  ],
  [
    "template",
    { src: "s", dest: "/f", output_encoding: "UTF8", validate: "v %s", owner: "o" },
    {},
    { steps: [{ from: { bytes: bytes("€") }, validate: "v %s", owner: "o" }] },
    { sources: { src: "€" } },
  ],
  ["wait_for", { port: 1, sleep: 3, delay: 2 }, {}, { waitMs: 2000 }],
  ["wait_for", { port: 1, sleep: 3, delay: 2 }, {}, { waitMs: 3000 }, { round: 1 }],
  [
    "wait_for",
    { port: 80, state: "drained", host: "0.0.0.0" },
    scriptPrints("0: 0100000A:0050 0200000A:C350 01"),
    { again: true },
  ],
  [
    "wait_for",
    { port: 80, state: "drained", host: "10.0.0.2" },
    scriptPrints("0: 0100000A:0050 0200000A:0050 01"),
    { again: undefined },
  ],
  ["wait_for_connection", {}, {}, { steps: [{ delayMs: 0, timeoutMs: 600_000 }] }],
])(
  "%s chooses its actions, or fails, based on the host's state (arguments: %j, host state: %j, plan: %j)",
  async (name, args, answers, wanted, more = {}) => {
    const { plan } = await planModule(name, args, answers, more);
    expect({ fail: undefined, again: undefined, ...plan }).toMatchObject(wanted);
  },
);

test.each<[string, JsonObject, string[][], CaseOptions?]>([
  ["async_status", { jid: "1.2" }, [["/jobs", "1.2"]], { values: { ansible_async_dir: "/jobs" } }],
  [
    "docker_container",
    { name: "c", image: "i", ipc_mode: "container:o", network_mode: "my-container:n" },
    [
      ["docker", "container", "inspect", "--", "c"],
      ["docker", "container", "inspect", "--", "o"],
      ["docker", "image", "inspect", "--", "i"],
    ],
  ],
  ["docker_volume", { name: "v" }, [["docker", "volume", "inspect", "--", "v"]]],
  ["ping", {}, [[]]],
  ["sysvinit", { name: "a", state: "started", pattern: "p" }, [["a"], ["p"]]],
])(
  "%s passes the task's values to the script that reads the host's state (task arguments: %j, script arguments: %j)",
  async (name, args, words, more = {}) => {
    expect((await planModule(name, args, {}, more)).scripts.map(({ args }) => args)).toEqual(words);
  },
);

test("fetch resolves a relative dest against the playbook directory", async () => {
  const context = { beside: (path: string) => `/book/${path}` };
  const { plan } = await planModule("fetch", { src: "/f", dest: "d" }, file("a"), { context });
  expect(plan.steps).toMatchObject([{ to: "/book/d/web1/f" }]);
});

test("group does not mistake a group with a longer name for its own", async () => {
  expect((await planModule("group", { name: "g" })).result({ printed: "gg:x:6:\ng:x:7:\n" })?.["gid"]).toBe(
    7,
  );
});

test("docker_network sends the IPv4 and IPv6 options separately, and sends labels", async () => {
  const { runs } = await planModule(
    "docker_network",
    { name: "n", enable_ipv4: false, enable_ipv6: true, labels: { a: "é" } },
    scriptPrints("[]"),
  );
  const [, body = ""] = new TextDecoder().decode(runs[0]?.stdin).split("\r\n\r\n");
  expect(JSON.parse(body)).toMatchObject({ EnableIPv4: false, EnableIPv6: true, Labels: { a: "é" } });
});

test("reboot registers rebooted: true if the host never comes back, and false in check mode or if the command fails", async () => {
  const { result } = await planModule("reboot", {});
  const saying = (text: string) => result({ failed: true, ends: { ok: false, stderr: Buffer.from(text) } });
  const results = [
    saying("the host did not become reachable again within 600 s: "),
    result({ steps: [] }),
    saying("Reboot command failed with exit code 1: no"),
  ];
  expect(results.map((each) => each?.["rebooted"])).toEqual([true, false, false]);
});

test("reboot stops waiting for the host if the boot check exits with code 7, which means that the reboot command failed", async () => {
  expect((await planModule("reboot", {})).plan.steps[1]).toMatchObject({ giveUpCode: 7 });
});

test("user registers the new account and SSH key from the output of the commands that created them", async () => {
  const { result, runs } = await planModule("user", { name: "u", generate_ssh_key: true });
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

test("tempfile registers owner and group separately", async () => {
  const printed =
    "path /t\nlisted 9 -rw------- 1 5 6 7 Jan  1 00:00 t\nlisted -rw------- 1 o g 7 Jan  1 00:00 t\n";
  expect((await planModule("tempfile", {})).result({ printed })).toEqual({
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

test("shell runs in ansible_shell_executable with the task's PATH", async () => {
  const { call } = contextForCase({ claim: "", args: {}, values: { ansible_shell_executable: "/bin/z" } });
  const context = { call: call && { ...call, environment: { PATH: "/p" } }, registers: true };
  const { runs } = await planModule("shell", { cmd: "a" }, {}, { context });
  expect(runs).toMatchObject([
    { why: "run in /bin/z", argv: ["/bin/z", "-c", "a"], taskPath: "itself", clock: true },
  ]);
  expect((await planModule("shell", { cmd: "a" })).commands).toEqual(["/bin/sh -c a"]);
});

test.each(["raw", "script"])("%s accepts a multi-word ansible_shell_executable", async (module) => {
  const { call } = contextForCase({
    claim: "",
    args: {},
    values: { ansible_shell_executable: "env bash -l" },
  });
  const { runs } = await planModule(module, { cmd: "a" }, {}, { context: { call }, sources: { src: "" } });
  expect(runs[0]?.argv.join("|")).toMatch(/env\|bash\|-l\|-c|exec env bash -l -c/);
});

test("script passes a relative chdir to the shell unchanged", async () => {
  const { runs } = await planModule("script", { cmd: "a", chdir: "b/c" }, {}, { sources: { src: "" } });
  expect(runs).toMatchObject([{ cwd: "b/c", env: undefined }]);
});

test.each([
  ["dnf", true],
  ["dnf5", true],
  ["yum", true],
  ["yum4", true],
  ["tdnf", false],
  ["dnf55", false],
])("package dispatches to dnf only if use names dnf or yum (use: %s, dispatches: %s)", async (use, goes) => {
  expect((await planModule("package", { name: "a", use }, scriptPrints("no"))).commands).toEqual(
    goes ? ["dnf -y -q install a"] : [],
  );
});

test.each([
  ["bind", true],
  ["ro,rbind,x", true],
  ["nobind", false],
  ["binder", false],
])(
  "mount checks its source path for untrusted symlinks only for a bind mount (opts: %s, checked: %s)",
  async (opts, looks) => {
    const { scripts } = await planModule("mount", {
      path: "/m",
      src: "/s",
      fstype: "t",
      opts,
      state: "mounted",
    });
    expect(scripts[0]?.args).toEqual(looks ? ["/m", "/s"] : ["/m"]);
  },
);

test.each(["a", "@s.t/a-b.c", "there@^1", "there@latest", "./a", "a/b"])(
  "npm reports a change for a missing package, a version range, a tag or a path: %s",
  async (name) => {
    const { plan } = await planModule(
      "npm",
      { global: true, name },
      scriptPrints('{"dependencies": {"there": {"version": "1"}}}'),
    );
    expect([plan.steps.length, plan.unchanged]).toEqual([1, undefined]);
  },
);

describe("pip", () => {
  const there = scriptPrints("word pip", "ab==1", "warning: c==2");
  test.each([
    ["auto", ""],
    ["auto_silent", ""],
    ["autopy", "autopy"],
    ["/opt/auto", "/opt/auto"],
    ["/usr/bin/env  py", "py"],
    ["env py", "py"],
    ["/venv/py", "/venv/py"],
    ["pyenv py", "pyenv py"],
  ])("reads ansible_python_interpreter %j as %j", async (ansible_python_interpreter, python) => {
    const args = { name: "a", virtualenv: "v/e", chdir: "/c", executable: null };
    const { scripts } = await planModule("pip", args, {}, { values: { ansible_python_interpreter } });
    expect(scripts.map(({ args }) => args)).toEqual([["/c/v/e", "", python, "/c"]]);
  });

  test("checks the requirements file, resolved against chdir, for untrusted symlinks", async () => {
    const { scripts } = await planModule("pip", { requirements: "r/s", chdir: "/c" });
    expect(checkedPathsIn(scripts[0]?.sh)).toEqual(["file /c/r/s", "read /c"]);
  });

  test.each<[string, boolean, number]>([
    ["latest", true, 2],
    ["latest", false, 1],
    ["absent", true, 1],
  ])(
    "runs pip's dry run only for an installation in check mode (state: %s, check mode: %s, scripts run: %i)",
    async (state, check, count) => {
      expect(
        (await planModule("pip", { name: "ab", state }, [there, there], { check })).scripts,
      ).toHaveLength(count);
    },
  );

  test.each([
    ["Collecting ab\nWould install ab-2\n", 1],
    ["a Would install b\n", 0],
  ])(
    'predicts a change only if a line of the dry run starts with "Would install" (output: %j, steps: %i)',
    async (stdout, count) => {
      const rounds = [there, { ...there, "script 1": { stdout } }];
      expect(
        (await planModule("pip", { name: "ab", state: "latest" }, rounds, { check: true })).runs,
      ).toHaveLength(count);
    },
  );

  test.each<[string, string, boolean, true | undefined]>([
    ["ab", "Collecting\nSuccessfully installed ab", false, true],
    ["ab", "  Successfully uninstalled ab", false, true],
    ["ab", "Successfully installed ab", true, undefined],
    ["ab", "not Successfully installed ab", false, undefined],
    ["git+https://h/r", "Successfully installed ab", false, undefined],
    ["/x/git+y", "Successfully installed ab", false, true],
  ])(
    "derives changed from pip's output (package: %s, output: %j, failed: %s, changed: %s)",
    async (name, printed, failed, changed) => {
      const args = { name, state: "latest" };
      const { runs } = await planModule("pip", args, there);
      expect(
        (await planModule("pip", args, [there, there])).result({ steps: runs, printed, failed })?.["changed"],
      ).toBe(changed);
    },
  );
});

test("template passes its delimiter options, such as block_start_string, to Jinja", async () => {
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

test("template with mode: preserve keeps all permission bits but not the file type bits", async () => {
  const context = { sources: { src: fileSource(bytes("x"), 0o107751) } };
  const { plan } = await planModule("template", { src: "s", dest: "/f", mode: "preserve" }, {}, { context });
  expect(plan.steps).toMatchObject([{ mode: "7751" }]);
});

describe("synchronize", () => {
  const bare = { src: "/s", dest: "/d", archive: false, compress: false, delay_updates: false };
  const format = "--out-format=<<CHANGED>>%i %n%L";
  const onHost = { startsOn: "host" } as const;
  test.each<[JsonObject, CaseOptions, string[]]>([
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
    [{ dest: "o:/d", verify_host: true }, onHost, ["--rsh=ssh", format, "/s", "o:/d"]],
    [{ src: "/a:b", dest: "rsync://o/d" }, onHost, [format, "/a:b", "rsync://o/d"]],
    [{ mode: "pull" }, onHost, [format, "/s", "/d"]],
  ])("the task arguments %j in the context %j pass rsync the arguments %j", async (args, more, words) => {
    const { plan } = await planModule("synchronize", { ...bare, ...args }, {}, more);
    expect(plan.steps.map((step) => "argv" in step && step.argv.slice(-words.length - 1))).toEqual([
      ["rsync", ...words],
    ]);
  });

  test("sets the remote rsync program and path, and resolves both src and dest", async () => {
    const farOf = async (args: JsonObject) =>
      (await planModule("synchronize", { ...bare, ...args })).plan.steps;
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

  test("registers rsync's output lines without the change markers", async () => {
    const printed = "<<CHANGED>>.f    a\n\n<<CHANGED>>>f+++ b\n";
    expect((await planModule("synchronize", bare)).result({ printed })).toMatchObject({
      changed: true,
      rc: 0,
      stdout_lines: [".f    a", ">f+++ b"],
    });
  });
});

describe("unarchive", () => {
  const args = { src: "https://h/a", dest: "/d", remote_src: true };
  test("checks dest, downloads the archive with a ten-minute timeout, and then compares it with dest", async () => {
    const inRound = (round: number) =>
      planModule("unarchive", { ...args, validate_certs: false }, { "path /d": folder }, { round });
    const rounds = await Promise.all([0, 1, 2].map(inRound));
    expect(rounds.map(({ questions, scripts }) => [requestsIn(questions), scripts.length])).toMatchObject([
      [[], 0],
      [[{ timeoutMs: 600_000, spool: { digests: ["sha256"] }, validateCerts: false }], 0],
      [[], 1],
    ]);
  });

  test("passes include, owner and group to the script that compares the archive with dest on the host", async () => {
    const { scripts } = await planModule("unarchive", {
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
    ["urllib2", "urllib2"],
    ["none", "none"],
    ["no", "none"],
  ])("follow_redirects: %s selects the policy %s", async (follow_redirects, followRedirects) => {
    const { questions } = await planModule("uri", { url, follow_redirects, timeout: 7 });
    expect(requestsIn(questions)).toMatchObject([{ followRedirects, timeoutMs: 7000 }]);
  });

  test("sends the request with the CA file from the host", async () => {
    const { questions } = await planModule("uri", { url, ca_path: "/f" }, [file("CA"), {}]);
    expect(requestsIn(questions)).toMatchObject([{ tls: { ca: bytes("CA") } }]);
  });

  test("follows a symlink at dest, and writes in place with unsafe_writes", async () => {
    const { questions, plan } = await planModule(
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
  ])("parses a body of type %s into the json value %j", async (type, json) => {
    const { result } = await summarizeModule(
      "uri",
      { url },
      { [`http ${url}`]: { body: "[1]", headers: { "content-type": type } } },
    );
    expect(result?.["json"]).toEqual(json);
  });
});

describe("wait_for", () => {
  const waits = async (args: JsonObject, row: string) =>
    (await planModule("wait_for", { port: 0x1f90, state: "drained", ...args }, scriptPrints(` 12:  ${row}`)))
      .plan.again === true;

  test.each(
    ["ESTABLISHED", "SYN_SENT", "SYN_RECV", "FIN_WAIT1", "FIN_WAIT2", "TIME_WAIT"].map(
      (name, at) => [name, at + 1] as const,
    ),
  )(
    "counts a TCP connection in the state %s, which the kernel lists as number %i, as still active",
    async (name, number) => {
      const row = `0100007F:1F90 0200007F:C350 0${number}`;
      expect([await waits({ active_connection_states: name }, row), await waits({}, row)]).toEqual([
        true,
        true,
      ]);
    },
  );

  test.each<[JsonObject, string, boolean]>([
    [{ host: "::1" }, `${"0".repeat(24)}01000000:1F90 ${"0".repeat(24)}01000000:C350 01`, true],
    [{ host: "::" }, `${"0".repeat(24)}01000000:1F90 ${"0".repeat(24)}01000000:C350 01`, true],
    [{ exclude_hosts: "127.0.0.2" }, "0100007F:1F90 0200007F000000000000000001000000:C350 01", true],
  ])(
    "state drained keeps waiting for an open IPv6 connection (arguments: %j, kernel table row: %s, waits: %s)",
    async (args, row, wanted) => expect(await waits(args, row)).toBe(wanted),
  );

  test.each([
    [3000, 4000],
    [9000, 0],
    [-20_000, 10_000],
  ])("at %i ms into a 7 s timeout, reads from the port for at most %i ms", async (elapsedMs, forMs) => {
    const { questions } = await planModule(
      "wait_for",
      { port: 1, search_regex: "a", timeout: 7, connect_timeout: 2 },
      {},
      { elapsedMs },
    );
    expect(questions).toEqual([
      { of: "tcp", host: "127.0.0.1", port: 1, timeoutMs: 2000, listen: { pattern: "a", forMs } },
    ]);
  });

  test("does not check the port in check mode, and without a condition sleeps for its delay plus its timeout", async () => {
    expect((await planModule("wait_for", { port: 1 }, {}, { check: true })).questions).toEqual([]);
    expect(
      (await planModule("wait_for", { delay: 2, timeout: 3 }, {}, { elapsedMs: 4999 })).plan.waitMs,
    ).toBe(1);
  });
});

test.each<[JsonValue, boolean]>([
  ["On", true],
  ["1", true],
  [true, true],
  ["off", false],
])(
  "set_fact parses the cacheable value %j as %s, and does not convert a string like 'piano' to a boolean",
  async (cacheable, wanted) => {
    expect((await runControllerModule("set_fact", { a: "piano", b: "TRUE", cacheable })).effects).toEqual([
      { effect: "set-facts", facts: { a: "piano", b: true }, cacheable: wanted },
    ]);
  },
);

test("set_stats registers its data with the per_host and aggregate defaults", async () => {
  expect(await runControllerModule("set_stats", { data: { a: 1 } })).toEqual({
    result: { ansible_stats: { data: { a: 1 }, per_host: false, aggregate: true } },
  });
});

test("a pause of 0 seconds is a timed pause, not a prompt", async () => {
  expect((await runControllerModule("pause", { seconds: 0 })).effects).toMatchObject([
    { seconds: 0, unit: "seconds" },
  ]);
});

test("validate_argument_spec includes the spec and its context in a failure", async () => {
  const [argument_spec, validate_args_context] = [{ a: { required: true } }, { name: "role" }];
  expect(
    await runControllerModule("validate_argument_spec", { argument_spec, validate_args_context }),
  ).toMatchObject({
    failed: true,
    result: { argument_spec_data: argument_spec, validate_args_context },
  });
});
