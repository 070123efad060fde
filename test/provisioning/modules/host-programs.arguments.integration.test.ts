/**
 * The arguments that modules pass to a host's programs, and how they parse the output. Uses a real shell with fake
 * programs that record their arguments.
 */
import * as fs from "node:fs";
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { createFakeHost, type Texts } from "../../support/fake-host.ts";
import { type FakeResults, planModule } from "./run-module.ts";

function hostWithPrograms(programs: Texts, files: Texts = {}, env: Texts = {}) {
  const here = createFakeHost({ programs, env, tools: "cat sed grep head mktemp rm chmod stat tar wc" });
  for (const [name, text] of Object.entries(files)) here.put(name, text, 0o640);
  return {
    ...here,
    async task(name: string, args: JsonObject, others: FakeResults = {}) {
      const { scripts } = await planModule(name, args);
      const said = scripts.map((script, index) => [`script ${index}`, here.ask(script)]);
      const task = await planModule(name, args, { ...Object.fromEntries(said), ...others });
      return { ...task, act: () => task.runs.map(here.act).map(({ code, stdout }) => ({ code, stdout })) };
    },
  };
}

test.each<[string, JsonObject, string]>([
  ["cron", { name: "n", job: "j" }, "there is no crontab on the host: install the package cron"],
  ["iptables", { chain: "INPUT", jump: "DROP" }, "there is no iptables on the host"],
  ["debconf", { name: "p" }, "there is no debconf on the host"],
  ["alternatives", { name: "n", path: "/p" }, "there is no update-alternatives on the host"],
  ["docker_container", { name: "c" }, "there is no docker on the host"],
])("%s with %j reports that its program is missing", async (name, args, fail) => {
  expect((await hostWithPrograms({}).task(name, args)).plan.fail).toBe(fail);
});

describe("cron", () => {
  const programs = { id: "echo me", crontab: "case $1 in -l) cat table;; *) cat >table;; esac" };

  test.each<[JsonObject, string[]]>([
    [{}, ["crontab|-l", "crontab|-"]],
    [{ user: "me" }, ["id|-un", "crontab|-l", "id|-un", "crontab|-"]],
    [{ user: "an n" }, ["id|-un", "crontab|-l|-u|an n", "id|-un", "crontab|-u|an n|-"]],
  ])("with %j passes -u to crontab only for another user", async (args, calls) => {
    const here = hostWithPrograms(programs, { table: "A=1\n" });
    (await here.task("cron", { name: "n", job: "j", ...args })).act();
    expect([here.calls(), here.read("table")]).toEqual([calls, "A=1\n#Ansible: n\n* * * * * j\n"]);
  });

  test("never replaces a crontab that could not be listed", async () => {
    const { plan } = await hostWithPrograms({ crontab: "echo broken >&2; exit 2" }).task("cron", {
      name: "n",
      job: "j",
    });
    expect(plan.fail).toBe("crontab -l failed with exit code 2: broken");
  });

  test("backs up the old crontab to a file that only its owner can read", async () => {
    const here = hostWithPrograms(programs, { table: "A=1\n" });
    const task = await here.task("cron", { name: "n", job: "j", backup: true });
    const printed = { "back up the crontab": task.act()[0]?.stdout ?? "" };
    const file = String(task.result({ printed })?.backup_file);
    expect(file).toMatch(/^\/tmp\/crontab\.\w{6}$/);
    expect([here.read(file), fs.statSync(here.at(file)).mode & 0o777]).toEqual(["A=1\n", 0o600]);
  });

  test("backs up a missing crontab as empty, so that backup_file is set, and installs a new one", async () => {
    const task = await hostWithPrograms(programs).task("cron", { name: "n", job: "j", backup: true });
    expect(task.whys).toEqual(["back up the crontab", "install the crontab of root"]);
  });
});

describe("hostname", () => {
  const files = { "etc/hostname": " web \nmore\n", "etc/hosts": "::1 here\n10.0.0.1 web.example.com web\n" };

  test("reads the kernel's name, the first line of /etc/hostname and the FQDN from /etc/hosts", async () => {
    const task = await hostWithPrograms({ hostname: "echo old" }, files).task("hostname", { name: "web" });
    expect([task.commands, task.whys, task.plan.diffs, task.result()]).toEqual([
      ["hostname web"],
      ["set the host name to web"],
      [{ path: "hostname", before: "old\n", after: "web\n" }],
      {
        name: "web",
        ansible_facts: {
          ansible_hostname: "web",
          ansible_nodename: "web",
          ansible_fqdn: "web.example.com",
          ansible_domain: "example.com",
        },
      },
    ]);
  });

  test.each<[string, string[]]>([
    ["proc/1/root/x", ["write /etc/hostname"]],
    ["x", ["run hostnamectl", "write /etc/hostname", "set the host name to db"]],
  ])("does not set the kernel's host name in a chroot (file on the fake host: %s)", async (file, whys) => {
    expect(
      (await hostWithPrograms({ hostname: "echo old" }, { [file]: "" }).task("hostname", { name: "db" }))
        .whys,
    ).toEqual(whys);
  });

  test.each([
    ["exit 0", "old\n"],
    ["exit 1", "a_b\n"],
  ])(
    "writes the name to /proc only if the hostname program rejects it (fake hostname program: %s)",
    async (sh, name) => {
      const here = hostWithPrograms(
        { hostname: sh, hostnamectl: "exit 1" },
        { "proc/sys/kernel/hostname": "old\n" },
      );
      (await here.task("hostname", { name: "a_b" })).act();
      expect([here.calls(), here.read("proc/sys/kernel/hostname")]).toEqual([
        ["hostname", "hostnamectl|--pretty|--static|set-hostname|a_b", "hostname|a_b"],
        name,
      ]);
    },
  );
});

describe("iptables", () => {
  const tool = (listed: string, code: number) =>
    `[ "$4" = -S ] || exit ${code}; printf '%s\\n' '${listed}' '-A X -j Y'`;

  test("checks the chain and the rule with each IP version's program and option names", async () => {
    const here = hostWithPrograms({ iptables: tool("-N a b", 0), ip6tables: tool("", 1) });
    const args = {
      table: "nat",
      chain: "a b",
      ip_version: "both",
      icmp_type: "8",
      comment: "c d",
      chain_management: true,
    };
    const { commands, whys } = await here.task("iptables", args);
    expect(here.calls()).toEqual([
      "iptables|-w|-t|nat|-S|a b",
      "iptables|-w|-t|nat|-C|a b|--icmp-type|8|-m|comment|--comment|c d",
      "ip6tables|-w|-t|nat|-S|a b",
      "ip6tables|-w|-t|nat|-C|a b|--icmpv6-type|8|-m|comment|--comment|c d",
    ]);
    expect([whys, commands]).toEqual([
      ["create the chain a b", "add a rule"],
      [
        "ip6tables -w 5 -t nat -N a b",
        "ip6tables -w 5 -t nat -A a b --icmpv6-type 8 -m comment --comment c d",
      ],
    ]);
  });

  test.each([
    ["DROP", []],
    ["ACCEPT", ["INPUT: ACCEPT by default"]],
  ])("reads the chain's policy without checking for a rule (requested policy: %s)", async (policy, whys) => {
    const here = hostWithPrograms({ iptables: tool("-P INPUT DROP", 0) });
    const task = await here.task("iptables", { chain: "INPUT", policy });
    expect([task.whys, here.calls()]).toEqual([whys, ["iptables|-w|-t|filter|-S|INPUT"]]);
  });
});

describe("debconf", () => {
  test.each<[string, string, string, string[]]>([
    ["string", "a b", "0 a b\n0 false", []],
    ["string", "a b", "10 no such question\n0 true", ["answer p/q"]],
    ["string", "a b", "0 a b\n0 false\n0 o, p 1", []],
    ["string", "a b", "0 a b\n0 false\n0 o", ["answer p/q"]],
    ["seen", "true", "0 x\n0 true\n0 o", []],
    ["seen", "true", "0 true\n0 false", ["answer p/q"]],
    ["seen", "false", "0 x\n10 true", []],
  ])(
    "sets the answer only if the requested %s value %j differs from the debconf response %j",
    async (vtype, value, said, whys) => {
      const here = hostWithPrograms({ "debconf-communicate": "cat >asked; cat said" }, { said: `${said}\n` });
      const task = await here.task("debconf", { name: "p 1", question: "p/q", vtype, value });
      expect([task.whys, here.calls(), here.read("asked")]).toEqual([
        whys,
        ["debconf-communicate|p 1"],
        "GET p/q\nFGET p/q seen\nMETAGET p/q owners\n",
      ]);
    },
  );

  test("without a question registers all current values, seen or not", async () => {
    const here = hostWithPrograms({
      "debconf-communicate": "",
      "debconf-show": "echo '* p/a: http://h:1'; echo '  p/b: '",
    });
    const task = await here.task("debconf", { name: "p 1" });
    expect([task.result(), here.calls()]).toEqual([
      { msg: "", current: { "p/a": "http://h:1", "p/b": "" } },
      ["debconf-show|p 1"],
    ]);
  });
});

test("dpkg_selections queries only its own package", async () => {
  const here = hostWithPrograms({ dpkg: "printf 'p\\t\\t\\tinstall\\n'" });
  const task = await here.task("dpkg_selections", { name: "p *", selection: "hold" });
  expect([here.calls(), task.whys, task.result()]).toEqual([
    ["dpkg|--get-selections|--|p *"],
    ["select hold for p *"],
    { before: "install", after: "hold" },
  ]);
});

test.each([
  ["--query", "Name: a b\nStatus: manual\nValue: /p\n\nAlternative: /p\nPriority: 10", ["--query"]],
  [
    "--display",
    "a b - status is manual.\n link currently points to /p\n/p - priority 10",
    ["--query", "--display"],
  ],
])("alternatives parses the output of %s, run in the C locale", async (known, said, asked) => {
  const here = hostWithPrograms(
    { "update-alternatives": `[ "$1$LC_ALL" = ${known}C ] && cat said` },
    { said: `${said}\n` },
  );
  const task = await here.task("alternatives", { name: "a b", path: "/p", state: "auto" });
  expect([task.commands, here.calls()]).toEqual([
    ["update-alternatives --auto a b"],
    asked.map((flag) => `update-alternatives|${flag}|a b`),
  ]);
});

test("dnf checks each name with rpm -q and --whatprovides, without starting dnf", async () => {
  const here = hostWithPrograms({ rpm: 'echo noise; [ "$6" = "/a b" ]', dnf: "exit 1" });
  const task = await here.task("dnf", { name: ["/a b", "b"] });
  expect([task.whys, here.calls()]).toEqual([
    ["install b"],
    [
      "rpm|--root|/|-q|--|/a b",
      "rpm|--root|/|-q|--whatprovides|--|/a b",
      "rpm|--root|/|-q|--|b",
      "rpm|--root|/|-q|--whatprovides|--|b",
    ],
  ]);
});

test("getent passes its arguments unchanged", async () => {
  const here = hostWithPrograms({ getent: "echo ' ssh   22/tcp  secure '" });
  const task = await here.task("getent", { database: "services", key: "a b", service: "files" });
  expect([here.calls(), task.result()]).toEqual([
    ["getent|-s|files|services|a b"],
    { ansible_facts: { getent_services: { ssh: ["22/tcp", "secure"] } } },
  ]);
});

describe("Docker", () => {
  test("a container without an image argument is compared with its current image on the same Docker host", async () => {
    const here = hostWithPrograms({ docker: `case $* in *--format*) echo sha256:1;; *) echo '[]';; esac` });
    await here.task("docker_container", { name: "c d", docker_host: "tcp://h" });
    expect(here.calls()).toEqual([
      "docker|--host|tcp://h|container|inspect|--|c d",
      "docker|--host|tcp://h|container|inspect|--format|{{.Image}}|--|c d",
      "docker|--host|tcp://h|image|inspect|--|sha256:1",
    ]);
  });

  test.each([
    ["abc", '"app:1"', 0],
    ["abd", '"app:1"', 1],
    ["abc", '"app:10"', 1],
  ])(
    "docker_image rewrites an archive only if its image differs (ID %s, name %s: %i steps)",
    async (id, name, count) => {
      const here = hostWithPrograms(
        { docker: `echo '[{"Id": "sha256:abc"}]'` },
        { "manifest.json": id, "index.json": name },
      );
      expect(here.run(["tar", "-cf", "a b.tar", "manifest.json", "index.json"]).code).toBe(0);
      const args = { name: "app:1", source: "local", archive_path: "a b.tar" };
      expect((await here.task("docker_image", args, { "script 2": {} })).whys).toEqual(
        Array(count).fill("write app:1 to a b.tar"),
      );
    },
  );
});

test("apt_repository reads all source lists, and keeps the file mode of a list that is a symlink", async () => {
  const here = hostWithPrograms(
    {},
    { "etc/apt/sources.list": "deb http://h a b\n#\n", closed: "#\ndeb http://h a b\n" },
  );
  fs.mkdirSync(here.at("etc/apt/sources.list.d"));
  fs.symlinkSync(here.at("closed"), here.at("etc/apt/sources.list.d/x.list"));
  const task = await here.task("apt_repository", {
    repo: "deb http://h a b",
    state: "absent",
    update_cache: false,
  });
  expect(task.plan.steps).toMatchObject(
    ["/etc/apt/sources.list", "/etc/apt/sources.list.d/x.list"].map((path) => ({
      path,
      mode: undefined,
      replaces: { mode: 0o640 },
    })),
  );
});

describe("apt_key", () => {
  const id = "ABCDEF01";
  const listing = (state: string, fingerprint: string) => `pub:${state}:1:\nfpr:::::::::${fingerprint}:\n`;
  const shows = 'for last do :; done; cat "$last"';
  const folder = "etc/apt/trusted.gpg.d";

  test("finds the keyring files that hold a key whose fingerprint ends in the ID, running gpg with --no-keyring", async () => {
    const files = {
      "etc/apt/trusted.gpg": listing("-", `11${id}`),
      [`${folder}/a b.asc`]: listing("-", `22${id.toLowerCase()}`),
      [`${folder}/other.gpg`]: `${listing("-", `${id}33`)}uid:fpr:${id}:\n`,
      [`${folder}/sub/x`]: "",
    };
    const here = hostWithPrograms({ gpg: shows }, files);
    const task = await here.task("apt_key", { id, state: "absent" });
    expect(task.plan.steps.map(({ why }) => why.replace("remove the key from ", ""))).toEqual([
      "/etc/apt/trusted.gpg",
      `/${folder}/a b.asc`,
    ]);
    const words =
      "gpg|--no-options|--no-keyring|--trust-model|always|--batch|--output|/dev/null|--with-colons|--with-fingerprint|--with-fingerprint|--";
    expect(here.calls()).toEqual(
      Object.keys(files)
        .slice(0, 3)
        .map((file) => `${words}|/${file}`),
    );
  });

  test("renews only the requested expired key, and only in the given keyring", async () => {
    const ring = listing("e", `${id}11`) + listing("-", `33${id}`) + listing("e", `22${id}`);
    const here = hostWithPrograms({ gpg: shows }, { "srv/ring": ring, "etc/apt/trusted.gpg": ring });
    const args = { id, keyserver: "k", keyring: "/srv/ring" };
    // Uses the script without the keyring's path check, which needs more programs.
    const { scripts } = await planModule("apt_key", { id, keyserver: "k" });
    const [own] = (await planModule("apt_key", args)).scripts;
    const { stdout } = here.ask({ sh: scripts[0]?.sh ?? "", args: own?.args ?? [] });
    const { runs } = await planModule("apt_key", args, { "script 0": { stdout } });
    expect(runs.slice(0, -1).map(({ argv }) => argv.slice(4))).toEqual([["/srv/ring", "ABCDEF01", "k"]]);
  });

  const gpg = (more: string) =>
    `stat -c %a "$GNUPGHOME" >home-mode; case $* in ${more};; *--export*) echo new;; esac`;
  const removal = (file: string) => [
    `gpg|-q|--batch|--no-autostart|--import|${file}`,
    `gpg|-q|--batch|--no-autostart|--yes|--delete-keys|${id}`,
  ];
  const list = "gpg|-q|--batch|--list-keys";

  test.each<[string, string, number, string | false, string[]]>([
    ["a b.gpg", "*--list-keys) echo pub", 0, "new\n", [list, "gpg|-q|--batch|--export"]],
    ["a b.asc", "*--list-keys) echo pub", 0, "new\n", [list, "gpg|-q|--batch|--armor|--export"]],
    ["a b.gpg", "*--list-keys) :", 0, false, [list]],
    ["a b.gpg", "*--delete-keys*) exit 2", 1, "old\n", []],
    ["a b.gpg", "*--list-keys) echo pub;; *--export) exit 2", 2, "old\n", [list, "gpg|-q|--batch|--export"]],
  ])(
    "removing a key from %s rewrites the file, deletes it if empty, or keeps it if gpg fails (fake gpg: %j)",
    async (file, does, code, left, calls) => {
      const here = hostWithPrograms({ gpg: gpg(does) }, { [file]: "old\n" });
      const task = await here.task(
        "apt_key",
        { id, state: "absent" },
        { "script 0": { stdout: `${file}\n` } },
      );
      expect(task.act()).toEqual([{ code, stdout: "" }]);
      expect([fs.existsSync(here.at(file)) && here.read(file), here.calls()]).toEqual([
        left,
        [...removal(file), ...calls],
      ]);
      expect([here.read("home-mode"), fs.readdirSync(here.at("tmp"))]).toEqual(["700\n", []]);
    },
  );

  const place = `${folder}/provision-${id}.gpg`;
  const receive = async (here: ReturnType<typeof hostWithPrograms>) =>
    (await here.task("apt_key", { id, keyserver: "hkp://a b" })).act()[0]?.code;

  test.each<[Record<string, string>, string]>([
    [{}, ""],
    [{ http_proxy: "d" }, "http-proxy d\n"],
    [{ http_proxy: "d", HTTP_PROXY: "c" }, "http-proxy c\n"],
    [{ HTTP_PROXY: "c", https_proxy: "b" }, "http-proxy b\n"],
    [{ https_proxy: "b", HTTPS_PROXY: "a" }, "http-proxy a\n"],
  ])("appends a keyserver's key to a world-readable file, using the proxy from %j", async (env, conf) => {
    const here = hostWithPrograms(
      { gpg: gpg('*--recv-keys*) cat "$GNUPGHOME/dirmngr.conf" >conf || :') },
      { [place]: "old\n" },
      env,
    );
    expect(await receive(here)).toBe(0);
    expect([
      here.read(place),
      fs.statSync(here.at(place)).mode & 0o777,
      here.read("conf"),
      here.calls().slice(1, -1),
    ]).toEqual([
      "old\nnew\n",
      0o644,
      conf,
      [`gpg|-q|--batch|--keyserver|hkp://a b|--recv-keys|${id}`, `gpg|-q|--batch|--export|${id}`],
    ]);
  });

  test.each<Record<string, string>>([{}, { gpg: gpg("*--recv-keys*) exit 2") }, { gpg: "" }])(
    "fails and adds nothing if no key is received: %j",
    async (programs) => {
      const here = hostWithPrograms(programs, { [place]: "old\n" });
      expect([await receive(here), here.read(place)]).toEqual([1, "old\n"]);
    },
  );
});
