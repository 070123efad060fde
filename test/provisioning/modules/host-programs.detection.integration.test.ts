/** Runs the modules' scripts on a fake host, and checks what they detect and which programs they call. */
import { chmodSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { gatherFactsScript } from "../../../src/provisioning/host-scripts/facts/facts-script.ts";
import {
  safeMktempSh,
  safeTempPathSh,
} from "../../../src/provisioning/host-scripts/sh/safe-temp-directory.ts";
import { createFakeHost, program, type Texts } from "../../support/fake-host.ts";
import { type FakeResults, type PlanOptions, planModule, scriptPrints } from "./run-module.ts";

const tools =
  "cat chmod cmp cut dirname grep head id ls md5sum mkdir mktemp mv nohup readlink rm rmdir sed sha1sum stat tail tr";

function fakeMachine(files: Texts = {}, programs: Texts = {}, env: Texts = {}) {
  const host = createFakeHost({ files, programs, tools, env });
  return {
    ...host,
    /** Like `planModule`, but with this host's real results for the query scripts. */
    async ask(name: string, args: JsonObject, answers: FakeResults = {}, more: PlanOptions = {}) {
      const said = (await planModule(name, args, answers, more)).scripts.map(host.ask);
      const named = Object.fromEntries(said.map((each, at) => [`script ${at}`, each]));
      return { ...(await planModule(name, args, { ...answers, ...named }, more)), said };
    },
  };
}

const lines = (...all: string[]) => all.map((line) => `${line}\n`).join("");
const prints = (...all: string[]) => `printf '%s' '${lines(...all)}'`;
const exited = (code: number, stdout = "", stderr = "") => ({ code, stdout, stderr });
const unbooted = { facts: { serviceManager: "sysvinit" } };

describe("modprobe", () => {
  const programs = { modprobe: "", uname: '[ "$1" = -r ] && echo 6.1' };

  test.each<[Texts, string]>([
    [{ "/proc/modules": "a_b_c 1 0\n" }, "loaded\n"],
    [{ "/proc/modules": "", "/lib/modules/6.1/modules.builtin": "kernel/a-b-c.ko\n" }, "loaded\n"],
    [
      {
        "/proc/modules": "xa_b_c 1\na_b_cx 1\n",
        "/lib/modules/6.1/modules.builtin": "k/xa-b-c.ko\nk/a-b-c_ko\n",
      },
      "",
    ],
    [{ "/proc/modules": "" }, ""],
  ])("on a host with the files %j reports the load state %j", async (files, stdout) => {
    expect((await fakeMachine(files, programs).ask("modprobe", { name: "a-b-c" })).said).toEqual([
      exited(0, stdout),
    ]);
  });

  test("comments out only its own module's lines, following symlinks", async () => {
    const options = ["options m a=1 ; why", "options m b=22", "options mx c=3", "#options m d=4"];
    const host = fakeMachine(
      {
        "/proc/modules": "",
        "/etc/modules": lines("mx", "  m  # why", "xm"),
        "/etc/modules-load.d/modules.conf": "-> ../modules",
        "/etc/modules-load.d/other.conf": lines("#m", "mx"),
        "/etc/modprobe.d/m.conf": lines(...options),
      },
      programs,
    );
    const { said, runs } = await host.ask("modprobe", { name: "m", state: "absent", persistent: "absent" });
    const found = [
      "load /etc/modules",
      "options /etc/modprobe.d/m.conf a=1",
      "options /etc/modprobe.d/m.conf b=22",
    ];
    expect(said).toEqual([exited(0, lines(...found))]);
    expect(runs.map(host.act)).toEqual([exited(0), exited(0)]);
    expect([host.read("/etc/modules"), host.read("/etc/modprobe.d/m.conf")]).toEqual([
      lines("mx", "#  m  # why", "xm"),
      lines("#options m a=1 ; why", "#options m b=22", ...options.slice(2)),
    ]);
  });
});

test.each<[string, JsonObject, string]>([
  ["modprobe", { name: "m" }, "there is no modprobe on the host"],
  ["ufw", { state: "enabled" }, "there is no ufw on the host: install the package ufw"],
  ["npm", { global: true }, "there is no npm on the host"],
  ["package_facts", {}, "this host has none of dpkg, rpm and apk"],
  ["sysvinit", { name: "x", state: "started" }, 'there is no init script "x" on the host'],
  ["timezone", { name: "Mars/Base" }, 'unknown time zone "Mars/Base" (is tzdata installed on the host?)'],
  ["timezone", { name: "" }, 'unknown time zone "" (is tzdata installed on the host?)'],
])("%s reports what is missing on a minimal host", async (name, args, fail) => {
  expect((await fakeMachine().ask(name, args)).plan.fail).toBe(fail);
});

describe("mount", () => {
  const files = {
    "/proc/self/mounts": "/dev/a /srv/a\\040b ext4 rw 0 0\n",
    "/srv/a b/": "",
    "/srv/l": "-> a b",
  };
  const table = { content: "/dev/a /srv/a\\040b ext4 rw 0 0\n" };
  const answers = { "path /etc/fstab": table, "path /t": table, "path /srv/a b": { type: "directory" } };
  const noRemount = { mount: "case $* in *remount*) exit 32;; esac" };
  const remount = "mount|-t|ext4|-o|remount,ro|/dev/a|/srv/a b";
  const [look, off] = ["findmnt|-S|LABEL=x y|-M|/srv/a b", "umount|/srv/a b"];

  test.each<[string, JsonObject, Texts, number, string[]]>([
    ["with changed options by remounting", {}, {}, 0, [remount]],
    [
      "again after unmounting if the remount fails",
      {},
      noRemount,
      0,
      [remount, off, "mount|-t|ext4|-o|ro|/dev/a|/srv/a b"],
    ],
    ["nothing over a busy mount point", {}, { ...noRemount, umount: "exit 5" }, 5, [remount, off]],
    [
      "the same source under another name by remounting",
      { src: "LABEL=x y" },
      {},
      0,
      [look, "mount|-t|ext4|-o|remount,ro|LABEL=x y|/srv/a b"],
    ],
    [
      "a different source after unmounting",
      { src: "LABEL=x y" },
      { findmnt: "exit 1" },
      0,
      [look, off, "mount|-t|ext4|-o|ro|LABEL=x y|/srv/a b"],
    ],
    ...["tmpfs", "devtmpfs", "devpts", "proc", "sysfs"].map(
      (fstype): [string, JsonObject, Texts, number, string[]] => [
        `${fstype} by its kind`,
        { src: "none", fstype },
        {},
        0,
        [`findmnt|-t|${fstype}|-M|/srv/a b`, `mount|-t|${fstype}|-o|remount,ro|none|/srv/a b`],
      ],
    ),
    [
      "again from a custom fstab",
      { state: "remounted", opts: "defaults", fstab: "/t" },
      noRemount,
      0,
      ["mount|/srv/a b|-T|/t|-o|remount", off, "mount|/srv/a b|-T|/t"],
    ],
  ])("mounts %s", async (_claim, args, programs, code, calls) => {
    const host = fakeMachine({}, { mount: "", umount: "", findmnt: "", ...programs });
    const given = { path: "/srv/a b", src: "/dev/a", fstype: "ext4", opts: "ro", state: "mounted", ...args };
    const { runs } = await planModule("mount", given, { ...answers, "script 0": { stdout: table.content } });
    expect([runs.map(host.act), host.calls()]).toEqual([[exited(code)], calls]);
  });

  test("finds a mount through a symlink", async () => {
    const { commands } = await fakeMachine(files).ask("mount", { path: "/srv/l//", state: "unmounted" });
    expect(commands).toEqual(["umount /srv/l"]);
  });

  test("rejects a bind source whose path has a symlink loop", async () => {
    const args = { path: "/srv/a b", src: "/srv/o", fstype: "none", opts: "ro,rbind", state: "ephemeral" };
    const { plan } = await fakeMachine({ ...files, "/srv/o": "-> o" }).ask("mount", args);
    expect(plan.fail).toBe("the symbolic link /srv/o forms a loop");
  });
});

describe("reboot", () => {
  const args = { pre_reboot_delay: 3, msg: "so long", search_paths: ["/srv/a", "/srv/b"] };
  const programs = { sleep: "", systemctl: "", shutdown: "", reboot: "", id: '[ "$1" = -u ] && echo 0' };
  const noteOf = "/run/provision-reboot";
  async function sentDown(given: JsonObject, files: Texts, more: Texts = {}) {
    const host = fakeMachine({ "/run/": "", ...files }, { ...programs, ...more });
    const { steps } = (await planModule("reboot", { ...args, ...given }, scriptPrints("old"))).plan;
    expect(host.act(steps[0])).toEqual(exited(0));
    return { host, isBack: () => host.run(steps[1]?.do === "reconnect" ? (steps[1].test ?? []) : []) };
  }

  test.each<[JsonObject, Texts, Texts, string[]]>([
    [{}, { "/run/systemd/system/": "" }, {}, ["systemctl|reboot|--message=so long"]],
    [{}, {}, {}, ["shutdown|-r|now|so long"]],
    [{}, {}, { shutdown: "exit 1" }, ["shutdown|-r|now|so long", "reboot"]],
    [{ reboot_command: "own 'a  b'" }, { "/srv/b/own": program('reboot "$@"') }, {}, ["reboot|a  b"]],
  ])(
    "waits briefly and then runs the host's reboot program (arguments: %j, files: %j, programs: %j, calls: %j)",
    async (given, files, more, calls) => {
      const { host } = await sentDown(given, { [noteOf]: "of an earlier run", ...files }, more);
      expect([host.calls(), host.list("/run").includes("provision-reboot")]).toEqual([
        ["id|-u", "sleep|3", ...calls],
        false,
      ]);
    },
  );

  test.each([
    ["0", "/run", "provision-reboot"],
    ["1000", "/home", ".provision-reboot"],
  ])(
    "reports a failed reboot command's error only once, from a file on the host (UID: %s, directory of the file: %s)",
    async (uid, folder, name) => {
      const given = { reboot_command: "echo not now >&2; exit 128", boot_time_command: "echo old" };
      const { host, isBack } = await sentDown(given, {}, { id: `echo ${uid}` });
      expect([host.list(folder), isBack(), isBack()]).toEqual([
        [name],
        exited(7, "", "Reboot command failed with exit code 128: not now"),
        exited(1),
      ]);
    },
  );

  test.each([
    ["echo old", "true", 1],
    ["echo no >&2", "true", 1],
    ["echo new one", "exit 7", 1],
    ["echo new one", "test a = a", 0],
  ])(
    "if a signal kills the reboot command, the host is still checked (boot_time_command: `%s`, test_command: `%s`, exit code: %i)",
    async (boot_time_command, test_command, code) => {
      const { isBack } = await sentDown({ reboot_command: "exit 129", boot_time_command, test_command }, {});
      expect(isBack()).toEqual(exited(code));
    },
  );

  test("identifies a boot by the kernel's boot ID and the start time of PID 1", async () => {
    const fields = Array.from({ length: 25 }, (_, at) => at + 3).join(" ");
    const host = fakeMachine({
      "/proc/sys/kernel/random/boot_id": "id\n",
      "/proc/1/stat": `1 (a) b) ${fields}\n`,
    });
    expect((await host.ask("reboot", {})).said).toEqual([exited(0, "id\n22\n")]);
  });
});

const asRoot = { id: '[ "$1" = -u ] && echo 0', sleep: "" };
test.each<[number, Texts, object, string[]]>([
  [59, { shutdown: "", systemctl: "" }, exited(0), ["sleep|1", "shutdown|-h|now|so long"]],
  [-90, { systemctl: "" }, exited(0), ["sleep|1", "systemctl|poweroff"]],
  [120, { shutdown: "exit 4" }, exited(4), ["shutdown|-h|+2|so long"]],
  [0, {}, exited(1, "", "there is no shutdown in /srv/a:/srv/b, and no systemctl\n"), []],
  [
    0,
    { shutdown: "", id: "echo 1" },
    exited(1, "", "shutting down the host requires root: set become: true\n"),
    [],
  ],
])(
  "shutdown with a delay of %i s and the programs %j calls shutdown or systemctl, or explains why it cannot",
  async (delay, programs, end, calls) => {
    const host = fakeMachine({}, { ...asRoot, ...programs });
    const { runs } = await planModule("shutdown", {
      delay,
      msg: "so long",
      search_paths: ["/srv/a", "/srv/b"],
    });
    expect([host.act(runs[0]), host.calls()]).toEqual([end, ["id|-u", ...calls]]);
  },
);

test("shutdown prefers the program in its search_paths", async () => {
  const host = fakeMachine({ "/srv/b/shutdown": program('echo "$2"') }, { ...asRoot, shutdown: "" });
  const { runs } = await planModule("shutdown", { delay: 60, search_paths: ["/srv/a", "/srv/b"] });
  expect(host.act(runs[0])).toEqual(exited(0, "+1\n"));
});

describe("package_facts", () => {
  /** Returns a script that prints the given format with these field values. */
  const fills = (format: string, ...rows: Texts[]) =>
    rows
      .map((row) => Object.entries(row).map(([name, value]) => `s/[$%]{${name}}/${value}/`))
      .map((row) => `printf '%b' "${format}" | sed '${row.join(";")}'`)
      .join("\n");
  const deb = {
    "db:Status-Status": "installed",
    Package: "a",
    Version: "1:2",
    Architecture: "all",
    Section: "net",
  };
  const rpm = { NAME: "a", VERSION: "2", RELEASE: "3.el9", EPOCH: "12", ARCH: "noarch", GROUP: "Net Tools" };
  const others = ["config-files", "not-installed"].map((status) => ({ ...deb, "db:Status-Status": status }));

  test.each<[string, string, JsonObject]>([
    [
      "dpkg-query",
      `[ "$1" = -W ] || exit\n${fills(`\${2#-f=}`, deb, ...others)}`,
      { name: "a", version: "1:2", arch: "all", category: "net", origin: "", source: "apt" },
    ],
    [
      "rpm",
      `[ "$1 $2" = "-qa --qf" ] || exit\n${fills("$3", rpm)}`,
      {
        name: "a",
        version: "2",
        release: "3.el9",
        epoch: 12,
        arch: "noarch",
        category: "Net Tools",
        source: "rpm",
      },
    ],
    [
      "apk",
      '[ "$*" = "info -v" ] && echo a-2b-1.20-r11',
      { name: "a-2b", version: "1.20", release: "r11", epoch: null, arch: "", category: "", source: "apk" },
    ],
  ])("lists the installed packages with %s", async (name, sh, entry) => {
    const { result } = await fakeMachine({}, { [name]: sh }).ask("package_facts", {});
    expect(result()).toEqual({ ansible_facts: { packages: { [String(entry["name"])]: [entry] } } });
  });
});

describe("services", () => {
  const scripts = {
    "/etc/init.d/up": program('echo noise; [ "$1" = status ]'),
    "/etc/init.d/down": program("exit 3"),
    "/etc/init.d/README": "",
    "/etc/rc2.d/K01down": "",
    "/etc/rc1.d/S01down": "",
    "/etc/rc3.d/S01shutdown": "",
  };
  const sysv = (name: string, state: string, status?: string) => ({ name, state, status, source: "sysv" });

  test.each([2, 3, 4, 5])("an init script that starts in runlevel %i is enabled", async (level) => {
    const host = fakeMachine(
      { ...scripts, [`/etc/rc${level}.d/S90up`]: "" },
      { service: '/etc/init.d/"$@"', chkconfig: "" },
    );
    expect((await host.ask("service_facts", {})).result()).toEqual({
      ansible_facts: {
        services: { up: sysv("up", "running", "enabled"), down: sysv("down", "stopped", "disabled") },
      },
    });
    const saidOf = async (name: string) => (await host.ask("sysvinit", { name, enabled: true })).said;
    expect([await saidOf("up"), await saidOf("down")]).toEqual([
      [exited(0, `enabled\nlevel ${level}\nrunning\n`)],
      [exited(0, "level 1\n")],
    ]);
  });

  test("service_facts without systemd trusts Debian's service command over the scripts' exit codes", async () => {
    const service = `${prints(" [ - ]  up", " [ + ]  down")}; echo ' [ ? ]  clock' >&2`;
    expect((await fakeMachine(scripts, { service }).ask("service_facts", {})).result()).toEqual({
      ansible_facts: { services: { up: sysv("up", "stopped"), down: sysv("down", "running") } },
    });
  });

  test("service_facts asks systemd for plain columns and runs no init script", async () => {
    const systemctl = `if [ $1 = list-units ]; then ${prints("up.service   loaded  active running Up", "m.service masked inactive dead", "n.service not-found inactive dead")}
else ${prints("up.service    enabled  enabled", "m.service static -", "n.service static -")}; fi`;
    const host = fakeMachine({ ...scripts, "/run/systemd/system/": "" }, { systemctl });
    const unit = (name: string, state: string, status: string) => ({
      [name]: { name, state, status, source: "systemd" },
    });
    expect((await host.ask("service_facts", {})).result()?.["ansible_facts"]).toEqual({
      services: {
        ...unit("up.service", "running", "enabled"),
        ...unit("m.service", "stopped", "masked"),
        ...unit("n.service", "stopped", "not-found"),
        up: sysv("up", "running"),
        down: sysv("down", "stopped"),
      },
    });
    expect(host.calls()).toEqual([
      "systemctl|list-units|--all|--type=service|--no-legend|--plain|--no-pager",
      "systemctl|list-unit-files|--type=service|--no-legend|--no-pager",
    ]);
  });

  test.each<[Texts, string]>([
    [{}, "/run/user/7"],
    [{ XDG_RUNTIME_DIR: "/own" }, "/own"],
  ])(
    "systemd with scope user and the environment %j is queried with XDG_RUNTIME_DIR set to %s",
    async (env, folder) => {
      const systemctl = `if [ $2 = show ]; then ${prints("LoadState=loaded")}; echo "Environment=A=$XDG_RUNTIME_DIR"; else echo disabled; fi`;
      const host = fakeMachine({}, { systemctl, id: '[ "$1" = -u ] && echo 7' }, env);
      const { commands, result } = await host.ask("systemd", { name: "a b", scope: "user", enabled: true });
      expect([commands, result()?.["status"], host.calls().slice(-2)]).toEqual([
        ["systemctl --user enable a b"],
        { LoadState: "loaded", Environment: `A=${folder}` },
        ["systemctl|--user|is-enabled|-l|--|a b", "systemctl|--user|show|--|a b"],
      ]);
    },
  );

  test.each<Texts>([{ state: "stopped" }, { enabled: "yes" }])(
    "if the user's systemd instance is not running, the error says so instead of reporting a missing unit: %j",
    async (goal) => {
      const said = "Failed to connect to bus: No such file or directory";
      const host = fakeMachine({}, { systemctl: `echo '${said}' >&2; exit 1`, id: "echo 7" });
      const { plan } = await host.ask("systemd", { name: "a", scope: "user", ...goal });
      expect(plan).toMatchObject({ registers: { msg: said }, fix: expect.stringContaining("enable-linger") });
    },
  );

  test("a user's template unit with enabled instances can be disabled", async () => {
    const systemctl = `[ "$2" != is-enabled ] || printf '%s\\n' indirect '  /home/u/default.target.wants/a@b.service'`;
    const host = fakeMachine({}, { systemctl, id: "echo 7" });
    const { commands } = await host.ask("systemd", { name: "a@", scope: "user", enabled: false });
    expect(commands).toEqual(["systemctl --user disable a@"]);
  });

  test("scope global does not query unit properties", async () => {
    const host = fakeMachine({}, { systemctl: "echo not-found; exit 4" });
    const { plan } = await host.ask("systemd", { name: "a", scope: "global", enabled: true });
    expect([plan.fail, host.calls()]).toEqual([
      'there is no unit "a" on the host',
      ["systemctl|--global|is-enabled|-l|--|a"],
    ]);
  });

  test.each([
    ["../lib/systemd/systemd", "1", []],
    ["../lib/systemd/systemd", "", ["service a start"]],
    ["../lib/systemd/other", "1", ["service a start"]],
  ])(
    "service starts nothing in an unbooted systemd image (init: %s, SYSTEMD_OFFLINE: %j, commands: %j)",
    async (init, SYSTEMD_OFFLINE, commands) => {
      const host = fakeMachine({ "/sbin/init": `-> ${init}` }, {}, { SYSTEMD_OFFLINE });
      const answers = { "unit a": { manager: "sysvinit" } };
      expect(
        (await host.ask("service", { name: "a", state: "started" }, answers, unbooted)).commands,
      ).toEqual(commands);
    },
  );
});

describe("timezone", () => {
  const zones = {
    "/usr/share/zoneinfo/A/B": "ab",
    "/etc/timezone": "A/B\nmore\n",
    "/etc/adjtime": "0\n1\nLOCAL\n",
  };
  test.each<[JsonObject, string, string[]]>([
    [{ name: "A/B" }, "-> ../usr/share/zoneinfo/C/D", ["link C/D", "file A/B", "exists"]],
    [{ name: "A/B" }, "-> elsewhere", ["file A/B", "exists"]],
    [{ name: "A/B" }, "ab", ["file A/B", "exists"]],
    [{ name: "A/B" }, "cd", ["file A/B", "exists", "other-copy"]],
    [{ name: "A" }, "-> elsewhere", ["file A/B"]],
    [{ hwclock: "UTC" }, "cd", ["file A/B", "exists"]],
  ])(
    "reads the current zone from /etc/timezone and /etc/localtime (arguments: %j, /etc/localtime: %j, output: %j)",
    async (args, localtime, found) => {
      const host = fakeMachine({ ...zones, "/etc/localtime": localtime, "/run/dbus/system_bus_socket": "" });
      expect((await host.ask("timezone", args)).said).toEqual([
        exited(0, lines(...found, "no-bus", "clock LOCAL")),
      ]);
    },
  );

  test("uses timedatectl if D-Bus is listening", async () => {
    const host = fakeMachine({ ...zones, "/run/dbus/system_bus_socket": "-> ../../s" });
    const bus = createServer();
    onTestFinished(() => void bus.close());
    await new Promise<void>((resolve) => bus.listen(`${host.root}/s`, resolve));
    expect((await host.ask("timezone", { hwclock: "UTC" })).commands).toEqual([
      "timedatectl set-local-rtc 0",
    ]);
  });
});

test.each(["/lib/ufw", "/etc/ufw", "/var/lib/ufw"])(
  "ufw reads its settings, and reads its rules from %s",
  async (folder) => {
    const host = fakeMachine(
      {
        "/etc/default/ufw": lines(
          '#DEFAULT_INPUT_POLICY="ACCEPT"',
          'DEFAULT_INPUT_POLICY="DROP"',
          "IPV6=yes",
        ),
        "/etc/ufw/ufw.conf": lines("# LOGLEVEL=off", "LOGLEVEL=low"),
        [`${folder}/user.rules`]: lines("### tuple a", "-A x", "#### tuple c"),
        [`${folder}/user6.rules`]: lines("-A y", "### tuple b"),
      },
      { ufw: 'if [ $1 = status ]; then echo "Status: $LC_ALL"; echo; else echo "$LC_ALL" >&2; exit 2; fi' },
    );
    const { said, result } = await host.ask("ufw", { rule: "allow", comment: "a b" });
    expect(said).toEqual([
      exited(
        0,
        lines(
          "Status: C",
          "",
          'DEFAULT_INPUT_POLICY="DROP"',
          "LOGLEVEL=low",
          "v4 ### tuple a",
          "v6 ### tuple b",
        ),
      ),
      exited(2, "C\n"),
    ]);
    expect(host.calls()).toEqual(["ufw|status|verbose", "ufw|--dry-run|allow|from|any|to|any|comment|a b"]);
    expect(result({ failed: false })?.["msg"]).toBe("Status: C");
  },
);

test("sysctl queries only the value, and does not set a value that is already in effect", async () => {
  const host = fakeMachine({}, { sysctl: "printf '1\\t22\\t\\t3\\n'" });
  const args = { name: "a.b", value: "1 22 3", sysctl_set: true, reload: false };
  expect([(await host.ask("sysctl", args)).commands, host.calls()]).toEqual([[], ["sysctl|-n|--|a.b"]]);
});

describe("stat", () => {
  const files = { "/srv/a b": "abc", "/srv/run": program(), "/srv/l": "-> a b" };
  const programs = { file: "echo 'text/plain; charset=us-ascii'", lsattr: 'echo "  42   -a-e- $3"' };
  const statOf = async (
    host: ReturnType<typeof fakeMachine>,
    path: string,
    args: JsonObject,
    there: JsonObject = {},
  ) => (await host.ask("stat", { path, ...args }, { [`path ${path}`]: there })).result()?.["stat"];

  test("reports a file's details from sh, file, lsattr and stat", async () => {
    const host = fakeMachine(files, programs);
    const { blksize, blocks } = statSync(`${host.root}/srv/a b`);
    expect(await statOf(host, "/srv/a b", {})).toMatchObject({
      readable: true,
      writeable: true,
      executable: false,
      block_size: blksize,
      blocks,
      device_type: 0,
      mimetype: "text/plain",
      charset: "us-ascii",
      version: "42",
      attributes: ["append", "extents"],
      checksum: "a9993e364706816aba3e25717850c26c9cd0d89d",
    });
    expect(host.calls()).toEqual(["file|-b|--mime|--|/srv/a b", "lsattr|-vd|--|/srv/a b"]);
  });

  test("calls only the programs that the task needs, and tolerates missing ones", async () => {
    const host = fakeMachine(files, programs);
    expect(await statOf(host, "/srv/run", { get_mime: false, get_attributes: false })).toMatchObject({
      executable: true,
    });
    expect(host.calls()).toEqual([]);
    expect(await statOf(fakeMachine(files), "/srv/run", {})).toMatchObject({
      mimetype: "unknown",
      charset: "unknown",
      version: null,
      attr_flags: "",
    });
  });

  test("computes no checksum for a directory, or for a symlink unless it is followed", async () => {
    const host = fakeMachine(files);
    const link = await statOf(host, "/srv/l", {}, { type: "link", linkTarget: "a b" });
    expect(link).toMatchObject({ lnk_source: "/srv/a b", lnk_target: "a b" });
    expect(link).not.toHaveProperty("checksum");
    expect(await statOf(host, "/srv", {})).not.toHaveProperty("checksum");
    expect(await statOf(host, "/srv/l", { follow: true, checksum: "md5" })).toMatchObject({
      checksum: "900150983cd24fb0d6963f7d28e17f72",
      blocks: statSync(`${host.root}/srv/a b`).blocks,
    });
  });

  test("reports a device's major and minor numbers", async () => {
    expect(await statOf(fakeMachine(), "/dev/zero", {})).toMatchObject({ device_type: 0x105 });
  });
});

describe("user", () => {
  const programs = {
    getent: `case "$1 $2" in "shadow ann") echo ann:h:1;; "passwd ann") echo "ann:x:1:2:A:/srv/a n:/bin/sh";;
"passwd eve") echo eve:x:1:2:E:/srv/o/eve:/bin/sh;;
"group ann") echo ann:x:2:;; "group 33") echo web:x:33:a;; "group 4") echo adm:x:4:b;; *) exit 2;; esac`,
    hostname: "echo web1",
    "ssh-keygen": '[ "$*" = "-l -f -" ] && echo "256 of $(cat)"',
  };
  const ann = ["shadow ann:h:1", "own-group"];

  test.each<[JsonObject, Texts, string[]]>([
    [{ name: "bob", group: "none" }, {}, ["shadow ", "group ", "host web1"]],
    [
      { group: "33", groups: ["4", "no such"] },
      {},
      [...ann, "group web:33", "host web1", "named 4:adm", "unknown-group no such"],
    ],
    [{}, { "/srv/a n/.ssh/id_rsa": "" }, [...ann, "home", "key", "host web1"]],
    [
      { home: "/srv/file", create_home: false },
      { "/srv/file": "", "/srv/a n/.ssh/id_rsa": "" },
      [...ann, "home", "host web1"],
    ],
    [{ generate_ssh_key: true }, { "/srv/a n/": "" }, [...ann, "home", "host web1"]],
    [
      { generate_ssh_key: true, ssh_key_file: "/srv/k y" },
      { "/srv/k y.pub": "ssh-rsa A\nmore\n" },
      [...ann, "key", "host web1", "public-key ssh-rsa A", "fingerprint 256 of ssh-rsa A"],
    ],
    [
      { home: "/srv/o/new" },
      { "/srv/o": "-> o" },
      [...ann, "host web1", "distrust the symbolic link /srv/o forms a loop"],
    ],
    [
      { name: "eve", state: "absent", remove: true },
      { "/srv/o": "-> o" },
      ["shadow ", "host web1", "distrust the symbolic link /srv/o forms a loop"],
    ],
  ])(
    "reads the account's groups, home and SSH key from the host (arguments: %j, files: %j, output: %j)",
    async (args, files, found) => {
      const { said } = await fakeMachine(files, programs).ask("user", { name: "ann", ...args });
      expect(said).toEqual([exited(0, lines(...found))]);
    },
  );
});

describe("npm", () => {
  const npm = 'echo "$PWD $npm_config_registry"';
  test("runs in the project directory with the registry in its environment", async () => {
    const host = fakeMachine({ "/srv/a b/": "" }, { npm });
    const args = { path: "/srv/a b", name: "@s/p", state: "latest", production: true, registry: "r" };
    expect((await host.ask("npm", args)).said).toEqual([
      exited(0, "/srv/a b r\n"),
      exited(0, "/srv/a b r\n"),
    ]);
    expect(host.calls()).toEqual(["npm|list|--json|--depth=0", "npm|outdated|--json|--production|@s/p"]);
  });

  test("needs no path for global packages, and skips npm list if the project directory is missing", async () => {
    const host = fakeMachine({}, { npm });
    await host.ask("npm", { global: true, name: "a" });
    const { commands } = await host.ask("npm", { path: "/srv/none" });
    expect([commands, host.calls()]).toEqual([
      ["mkdir -p -- /srv/none", "npm install"],
      ["npm|list|--json|--depth=0|--global"],
    ]);
  });
});

test("pip's dry run puts the virtualenv first in PATH and runs in chdir", async () => {
  const host = fakeMachine(
    {
      "/srv/v e/bin/pip": program('echo "$(cc) $* $LC_ALL $PIP_DISABLE_PIP_VERSION_CHECK $PWD"'),
      "/srv/v e/bin/cc": program("echo own"),
    },
    { cc: "echo other" },
  );
  const args = { name: "a", state: "latest", virtualenv: "/srv/v e", chdir: "/srv" };
  const there = scriptPrints("word /srv/v e/bin/pip", "a==1");
  const [, rehearsal] = (await planModule("pip", args, [there, there], { check: true })).scripts;
  expect(host.run(["sh", "-c", rehearsal?.sh ?? "", "sh", ...(rehearsal?.args ?? [])])).toEqual(
    exited(0, "own install -U a --dry-run C 1 /srv\n"),
  );
});

describe("the script module", () => {
  const src = program('echo "$0"; stat -c %a "$0"; printf "[%s]" "$@" "$(cat)"; exit 3');
  const stepOf = async (args: JsonObject, values: JsonObject = {}) =>
    (await planModule("script", args, {}, { sources: { src }, values })).runs[0];

  test.each([
    ["/srv/t t", "/srv/t t"],
    ["/srv/t t/not/yet", "/srv/t t/not/yet"],
    ["/srv/file/below", "/tmp"],
  ])(
    "with ansible_remote_tmp %s runs a private copy of the script in %s under its original name, and then removes it",
    async (folder, place) => {
      const host = fakeMachine({ "/srv/t t/": "", "/srv/file": "x" });
      const { code, stdout } = host.act(
        await stepOf({ cmd: ` d/'a b'\\ "c.sh"  "x y" $((1+1))` }, { ansible_remote_tmp: folder }),
      );
      expect([code, stdout.replace(/tmp\.\w{10}/, "OWN"), ["/srv/t t", "/tmp"].flatMap(host.list)]).toEqual([
        3,
        `${place}/OWN/a b c.sh\n700\n[x y][2][]`,
        [],
      ]);
    },
  );

  test.each([
    ["/srv/open/link", "/srv/own", "/srv/own"],
    ["/srv/open/own", "/tmp", ""],
    ["/srv/open/own/new", "/tmp", ""],
    ["/srv/link", "/srv/own", "/srv/own"],
    ["/srv/link/a/b", "/srv/own/a/b", "/srv/own/a/b"],
    ["/srv/sticky/a/b", "/srv/sticky/a/b", "/srv/sticky"],
  ])(
    "uses a temp directory that other users cannot tamper with (ansible_remote_tmp: %s, used: %s, used by third-party modules: %j)",
    async (folder, place, ofOthers) => {
      const host = fakeMachine({
        "/srv/open/own/": "",
        "/srv/own/": "",
        "/srv/sticky/": "",
        "/srv/open/link": "-> /srv/own",
        "/srv/link": "-> own",
      });
      chmodSync(host.at("srv/open"), 0o777);
      chmodSync(host.at("srv/sticky"), 0o1777);
      const { stdout } = host.act(await stepOf({ cmd: "a" }, { ansible_remote_tmp: folder }));
      expect(stdout.replace(/\/tmp\.\w{10}.*/s, "")).toBe(place);
      expect(host.run(["sh", "-c", safeTempPathSh, "sh", folder]).stdout.trim()).toBe(ofOthers);
      const made = host.run([
        "sh",
        "-c",
        `${safeMktempSh}; mktemp() { echo "$TMPDIR"; }; TMPDIR=$1; temp`,
        "sh",
        folder,
      ]);
      expect(made.stdout.trim()).toBe(folder.endsWith("link") ? place : "");
    },
  );

  test("passes the script to its executable", async () => {
    const host = fakeMachine({}, { perl: `echo "$1 \${2##*/} $#"` });
    expect(host.act(await stepOf({ cmd: "a.pl", executable: "perl -w" }))).toEqual(exited(0, "-w a.pl 2\n"));
  });

  test("tries each temp directory, and leaves nothing in those that forbid execution", async () => {
    const host = fakeMachine({ "/var/tmp/": "" }, { chmod: "" });
    const end = exited(
      1,
      "",
      "no temporary directory on the host allows execution: set ansible_remote_tmp to one that does\n",
    );
    expect(host.act(await stepOf({ cmd: "a" }))).toEqual(end);
    const folders = ["/tmp", "/var/tmp", "/home"];
    expect(host.calls().map((call) => call.replace(/\.\w{10}/, ""))).toEqual(
      folders.map((each) => `chmod|700|${each}/tmp/a`),
    );
    expect(folders.flatMap(host.list)).toEqual([]);
  });
});

test.each<[JsonObject, RegExp, string]>([
  [{}, /^\/tmp\/ansible\.\w{8}$/, "0600"],
  [{ path: "/srv/a b", prefix: "-p q", suffix: "s t" }, /^\/srv\/a b\/-p q\w{8}s t$/, "0600"],
  [{ state: "directory", suffix: ".d" }, /^\/tmp\/ansible\.\w{8}\.d$/, "0700"],
])("tempfile with %j creates %s and registers its attributes", async (args, name, mode) => {
  const host = fakeMachine({ "/srv/a b/": "" });
  const { runs, result } = await planModule("tempfile", args);
  const made = result({ printed: host.act(runs[0]).stdout });
  const { uid, gid, size } = statSync(host.root + String(made?.["path"]));
  expect(made).toMatchObject({ path: expect.stringMatching(name), mode, uid, gid, size });
});

test("tempfile honors TMPDIR even if it contains a newline", async () => {
  const host = fakeMachine({ "/srv/a\nb/": "" });
  const { runs, result } = await planModule("tempfile", {});
  const { stdout } = host.run(["sh", "-c", 'TMPDIR=$0 exec "$@"', "/srv/a\nb", ...(runs[0]?.argv ?? [])]);
  expect(result({ printed: stdout })?.["path"]).toMatch(/^\/srv\/a\nb\/ansible\.\w{8}$/);
});

test("tempfile creates nothing if its directory is missing", async () => {
  const { runs } = await planModule("tempfile", { path: "/srv/none" });
  expect(fakeMachine().act(runs[0])).toMatchObject({ code: 1, stdout: "" });
});

test("slurp and wait_for can read a file that is too large to be returned with its metadata", async () => {
  const host = fakeMachine({ "/srv/a b": "one\ntwo\n" });
  const long = { "path /srv/a b": { contentTooLarge: true } };
  expect(host.act((await planModule("slurp", { src: "/srv/a b" }, long)).runs[0])).toEqual(
    exited(0, "one\ntwo\n"),
  );
  const { said } = await host.ask("wait_for", { path: "/srv/a b", search_regex: "two" }, long, {
    earlier: long,
  });
  expect(said).toEqual([exited(0, "one\ntwo\n")]);
});

test.each(["tcp", "tcp6"])("wait_for finds connections if only /proc/net/%s exists", async (table) => {
  const host = fakeMachine({ [`/proc/net/${table}`]: "   0: 0100007F:0050 0200007F:C350 01\n" });
  const { plan, said } = await host.ask("wait_for", { port: 80, state: "drained" });
  expect([plan.again, said[0]?.code]).toEqual([true, 0]);
});

test("synchronize within one host calls that host's rsync, or reports that it is missing", async () => {
  const args = { src: "/srv/a b", dest: "/srv/c", archive: false, compress: false, delay_updates: false };
  const [step] = (await planModule("synchronize", args, {}, { startsOn: "host" })).runs;
  const host = fakeMachine({}, { rsync: "exit 23" });
  expect([host.act(step), host.calls()]).toEqual([
    exited(23),
    ["rsync|--out-format=<<CHANGED>>%i %n%L|/srv/a b|/srv/c"],
  ]);
  expect(fakeMachine().act(step)).toEqual(exited(127, "", "there is no rsync: install the package rsync\n"));
});

test("unarchive reports only that tar is missing, even if the uploaded archive is gone too", async () => {
  const answers = { "path /srv": { type: "directory" }, ...scriptPrints("verdict no-tar") };
  const { runs } = await planModule("unarchive", { src: "a", dest: "/srv" }, answers, {
    sources: { src: "x" },
    round: 1,
  });
  expect(fakeMachine().act(runs[0])).toEqual(
    exited(1, "", "there is no tar on the host: install the package tar\n"),
  );
});

describe("database dumps", () => {
  const client = "echo dumped";
  test.each<[string, string, string]>([
    ["dump", "/srv/new.sql", "pg_dump|-w|-U|postgres|-d|INFO|-n|s"],
    ["dump", "/srv/new.dir", "pg_dump|-w|-U|postgres|-d|INFO|--format=d|-n|s|--file=/srv/new.dir"],
    ["restore", "/srv/a b.sql", "psql|-w|-U|postgres|-d|INFO|--file=/srv/a b.sql|-n|s"],
    ["restore", "/srv/a b.tar", "pg_restore|-w|-U|postgres|-d|INFO|--format=t|-n|s"],
    ["restore", "/srv/a b.dir", "pg_restore|-w|-U|postgres|-d|INFO|--format=d|-n|s|/srv/a b.dir"],
  ])("postgresql_db with state %s and the target %s calls %s", async (state, target, call) => {
    const files = { "/srv/a b.sql": "", "/srv/a b.tar": "", "/srv/a b.dir/": "" };
    const host = fakeMachine(files, { pg_dump: client, pg_restore: client, psql: client });
    const { runs } = await planModule(
      "postgresql_db",
      { db: "d", state, target, target_opts: "-n s" },
      { [`path ${target}`]: {} },
    );
    expect([host.act(runs[0]).code, host.calls()]).toEqual([
      0,
      [call.replace("INFO", "dbname='d' sslmode='prefer'")],
    ]);
  });

  test.each<[string, string[], boolean, RegExp]>([
    ["dump", ["mariadb-dump", "mysqldump"], false, /^mariadb-dump\|--defaults-extra-file=.*\|--quick\|d$/],
    ["dump", ["mysqldump"], true, /^mysqldump\|--defaults-file=.*\|--quick\|d$/],
    ["import", ["mariadb", "mysql"], true, /^mariadb\|--defaults-file=.*\|--one-database\|--\|d$/],
    ["import", ["mysql"], false, /^mysql\|--defaults-extra-file=.*\|--one-database\|--\|d$/],
  ])(
    "mysql_db with state %s uses the first available client of %j (restrict_config_file: %s)",
    async (state, names, restrict_config_file, call) => {
      const host = fakeMachine({ "/srv/a.sql": "" }, Object.fromEntries(names.map((name) => [name, client])));
      const args = {
        name: "d",
        state,
        target: "/srv/a.sql",
        config_file: "/srv/my.cnf",
        restrict_config_file,
      };
      const { runs } = await planModule("mysql_db", args, {
        ...scriptPrints("login 0", "d\texists"),
        "path /srv/a.sql": {},
      });
      expect([host.act(runs[0]).code, host.calls()]).toEqual([0, [expect.stringMatching(call)]]);
    },
  );
});

test("git keeps a clone shallow if a refspec fetches its commit", async () => {
  const args = { repo: "u", dest: "/d", version: "d".repeat(40), depth: 1, refspec: "+refs/x:refs/x" };
  const { runs } = await planModule("git", args, scriptPrints("refs", `${"d".repeat(40)}\trefs/x`));
  expect(runs.filter(({ argv }) => argv.includes("--depth"))).toHaveLength(2);
});

test("the weekday fact is gathered both in the C locale and in the login user's locale", () => {
  const date = `echo epoch=1; case $LC_ALL in C) echo weekday=Monday;; *) echo weekday=Montag;; esac`;
  const { stdout } = fakeMachine({}, { date }, { LC_ALL: "de_DE.UTF-8" }).run([
    "sh",
    "-c",
    gatherFactsScript(["min"]).script,
  ]);
  expect(stdout.match(/(?<=^weekday=).*/gm)).toEqual(["Monday", "Montag"]);
});
