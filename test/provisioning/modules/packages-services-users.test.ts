/** The queries of the package, service and user modules, and how they handle unusual results. */

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { contextForCase } from "./fake-query-results.ts";
import {
  acceptsArgs,
  checkedPathsIn,
  type FakeResults,
  planModule,
  scriptPrints,
  summarizeModule,
  untrustedPathResult,
} from "./run-module.ts";

const json = (value: JsonObject) => ({ stdout: JSON.stringify(value) });

describe("apt", () => {
  const lists = scriptPrints("lists 40", "fetched 1");
  /** Returns the arguments after apt-get's options for each simulated command. */
  const simulated = async (args: JsonObject) =>
    (await planModule("apt", args, lists)).scripts
      .filter(({ args }) => args?.includes("-s"))
      .map(({ args = [] }) => args.join(" ").replace(/env .*(Timeout=\d+|Only=true) /, ""));

  test.each<[JsonObject, string[]]>([
    [{ state: "fixed" }, ["install --fix-broken"]],
    [{ update_cache: true }, []],
    [{ name: "a", default_release: "r" }, []],
    [{ name: "a", default_release: "r", state: "latest" }, ["-t r install a"]],
    [{ name: "a*" }, ["install --no-upgrade a*"]],
    [{ name: ["a*", "b=1"] }, ["install a* b=1"]],
    [{ name: ["a>=1", "b"], state: "installed" }, ["satisfy a (>= 1) b"]],
    [{ name: "a>=1", state: "absent" }, []],
    [{ name: ["a*", "b"], state: "absent" }, ["a* b remove"]],
  ])("with %j simulates the apt-get commands %j", async (args, commands) => {
    expect(await simulated(args)).toEqual(commands);
  });

  test.each<[JsonObject, boolean, boolean]>([
    [{ name: "a" }, true, false],
    [{ name: "a", state: "latest", purge: true }, true, false],
    [{ name: "a", state: "absent" }, false, false],
    [{ name: "a", state: "absent", purge: true }, false, true],
    [{ update_cache: true }, false, false],
  ])(
    "queries only the package details that the task needs (arguments: %j, auto-installed: %s, leftover config files: %s)",
    async (args, ...asks) => {
      const all = (await planModule("apt", args, lists)).scripts.map(({ sh }) => sh).join("\n");
      expect([all.includes("extended_states"), all.includes("config-files")]).toEqual(asks);
    },
  );

  test.each([0, 1])("tries once to update the lists with update_cache_retries: %i", async (retries) => {
    const { runs } = await planModule("apt", { update_cache: true, update_cache_retries: retries }, lists);
    expect(runs[0]?.argv[4]).toBe("1");
  });

  test.each<[JsonObject, boolean]>([
    [{ update_cache: true }, true],
    [{ name: "a" }, false],
  ])("with %j registers cache_updated: %s", async (args, isUpdated) => {
    const { result } = await planModule("apt", args, lists);
    expect(result()?.cache_updated).toBe(isUpdated);
  });

  test.each<[string, string[]]>([
    ["/a.deb", ["file /a.deb"]],
    ["https://h/a.deb", []],
  ])("checks %s for untrusted symlinks unless Provision downloaded the file itself", async (deb, vetted) => {
    const { scripts } = await planModule("apt", { deb }, lists, { round: 2 });
    const question = scripts.find(({ sh }) => sh.includes("dpkg-deb"));
    expect(checkedPathsIn(question?.sh)).toEqual(vetted);
  });

  test("does not install a package file from an untrusted path", async () => {
    const { plan } = await planModule(
      "apt",
      { deb: "/a.deb" },
      { ...lists, "script 2": untrustedPathResult },
    );
    expect(plan.fail).toBe("a link of eve");
  });

  test.each([
    [true, true],
    [false, false],
  ])(
    "installs a .deb file's dependencies first only with install_recommends (install_recommends: %s, dependencies first: %s)",
    async (wanted, isFirst) => {
      const answers = { ...lists, "script 2": { stdout: "name a\nversion 1\nrecommends\n" } };
      const { runs } = await planModule("apt", { deb: "/a.deb", install_recommends: wanted }, answers);
      expect(runs.map(({ argv }) => argv.includes("needs-first"))).toEqual([isFirst]);
    },
  );
});

describe("package", () => {
  test.each<[JsonObject, string, string]>([
    [{ enablerepo: "r" }, "enablerepo is not supported", "enablerepo"],
    [{ purge: "perhaps" }, "purge expects", "purge"],
  ])(
    "with %j reports why apt, the module chosen for the host, rejects the argument",
    async (args, problem, name) => {
      const { plan } = await planModule("package", { name: "a", ...args });
      expect(plan).toMatchObject({
        fail: expect.stringContaining(`this host's apt module: ${problem}`),
        fix: `remove ${name}, or skip such hosts with when:`,
      });
    },
  );

  test("package_facts reports rpm's epoch as a number or null", async () => {
    const row = (name: string, epoch: string) => `package name=${name}\tversion=1\trelease=2\tepoch=${epoch}`;
    const { result } = await summarizeModule(
      "package_facts",
      {},
      scriptPrints("manager rpm", row("a", "3"), row("b", "(none)")),
    );
    expect(result).toMatchObject({
      ansible_facts: { packages: { a: [{ epoch: 3 }], b: [{ epoch: null }] } },
    });
  });
});

describe("npm", () => {
  const has = (dependencies: JsonObject): FakeResults => ({ "script 0": json({ dependencies }) });
  const list = ["/app", "npm", "list", "--json", "--depth=0"];

  test.each<[JsonObject, string[][], boolean]>([
    [{}, [list], false],
    [{ registry: "https://r" }, [["https://r", ...list]], true],
    [{ state: "latest" }, [list, ["/app", "npm", "outdated", "--json"]], false],
    [{ state: "latest", name: "@s/a@1" }, [list, ["/app", "npm", "outdated", "--json", "@s/a"]], false],
  ])(
    "reads the installed packages with npm list, and runs npm outdated for state latest (arguments: %j, calls: %j)",
    async (args, words, setsRegistry) => {
      const { scripts } = await planModule("npm", { path: "/app", ...args });
      expect(scripts.map(({ args }) => args)).toEqual(words);
      expect(scripts[0]?.sh.includes("export npm_config_registry=$1")).toBe(setsRegistry);
      expect(checkedPathsIn(scripts[0]?.sh)).toEqual(["use /app/node_modules"]);
    },
  );

  const a = { version: "1" };
  test.each<[string, JsonObject, FakeResults, string[]]>([
    ["an installed version is left unchanged", { name: "a", version: "1" }, has({ a }), []],
    ["an omitted optional package counts as not installed", { name: "b" }, has({ a, b: {} }), ["install b"]],
    ["nothing is outdated", { state: "latest" }, { ...has({ a }), "script 1": json({}) }, []],
    [
      "one of two packages is outdated",
      { state: "latest" },
      {
        ...has({ a }),
        "script 1": json({ a: { current: "1", wanted: "1" }, b: { current: "1", wanted: "2" } }),
      },
      ["update the dependencies in package.json"],
    ],
  ])("%s", async (_, args, answers, whys) => {
    expect((await planModule("npm", { path: "/app", ...args }, answers)).whys).toEqual(whys);
  });

  test.each<JsonObject>([
    { name: "/tmp/a.tgz" },
    { name: "a", version: "a.tgz" },
    { name: "git+ssh://git@h/a.git#main" },
    { name: "a", version: "owner/a#main" },
  ])(
    "with %j always reinstalls and reports a change, because the same version may contain different code",
    async (args) => {
      const { plan } = await planModule("npm", { path: "/app", ...args }, has({ a }));
      expect([plan.steps.length, plan.unchanged]).toEqual([1, undefined]);
    },
  );
});

describe("pip", () => {
  const has = (...lines: string[]) => scriptPrints("word pip", ...lines);

  test.each<[JsonObject, string[]]>([
    [{ name: "a" }, []],
    [{ requirements: "/r.txt", virtualenv: "/v", chdir: "/app" }, ["file /r.txt", "read /app", "use /v"]],
    [{ requirements: "r.txt", chdir: "~/app" }, ["file /root/app/r.txt", "read /root/app"]],
  ])("with %j checks the paths %j for untrusted symlinks", async (args, paths) => {
    expect(checkedPathsIn((await planModule("pip", args, has())).scripts[0]?.sh)).toEqual(paths);
  });

  test.each<[JsonObject, string]>([
    [{ name: ["a==1", "b==2"] }, "install a==1, b==2"],
    [{ requirements: "/r.txt" }, "install /r.txt"],
    [{ requirements: "/r.txt", state: "absent" }, "remove /r.txt"],
  ])("with %j runs pip and checks afterwards whether anything changed", async (args, why) => {
    const { whys, plan } = await planModule("pip", args, has("a==1", "b==1"));
    expect([whys, plan.unchanged, plan.again]).toEqual([[why], true, true]);
  });

  test("does not mistake a wheel file for an installed package", async () => {
    expect((await planModule("pip", { name: "a.whl" }, has("a.whl==1"))).whys).toEqual(["install a.whl"]);
  });

  test("reports no change for reinstalling a git checkout alongside another package", async () => {
    const args = { name: ["a", "git+https://h/b"] };
    const { result } = await planModule("pip", args, has("a==1", "b==1"), { earlier: has("a==1", "b==1") });
    const steps = [{ do: "run", why: "install", argv: ["pip"] }] as const;
    expect(result({ steps, printed: "Successfully installed b-1\n" })).not.toHaveProperty("changed");
  });
});

test.each<[string, JsonObject, FakeResults]>([
  ["npm", { path: "/app" }, { "script 0": untrustedPathResult }],
  ["pip", { name: "a" }, { "script 0": untrustedPathResult }],
  ["user", { name: "u" }, scriptPrints("distrust a link of eve")],
  ["user", { name: "u", skeleton: "/s" }, { "user u": {}, "script 1": untrustedPathResult }],
  ["user", { name: "u", skeleton: "/s" }, { ...scriptPrints("home"), "script 1": untrustedPathResult }],
  ["sysctl", { name: "a", value: "1" }, { "path /etc/sysctl.conf": { distrust: "a link of eve" } }],
  ["mount", { path: "/m", state: "unmounted" }, { "script 0": { code: 7, stdout: "a link of eve\n" } }],
  ["slurp", { src: "/f" }, { "path /f": { distrust: "a link of eve" } }],
  ["uri", { url: "http://h/", src: "/f", remote_src: true }, { "path /f": { distrust: "a link of eve" } }],
])("%s with %j does nothing if a path is untrusted", async (module, args, answers) => {
  const { plan } = await planModule(module, args, answers);
  expect([plan.fail, plan.steps]).toEqual(["a link of eve", []]);
});

describe("user", () => {
  const looks = { "new home": 'vet "$h"', "old home": 'dirname -- "$old"', key: 'take "$k.pub"' };

  test.each<[JsonObject, string[]]>([
    [{}, []],
    [{ home: "/h" }, ["new home"]],
    [{ home: "/h", create_home: false }, []],
    [{ home: "/h", create_home: false, move_home: true }, ["new home", "old home"]],
    [{ remove: true }, []],
    [{ generate_ssh_key: true }, ["key"]],
    [{ state: "absent", remove: true }, ["old home"]],
    [{ state: "absent", home: "/h", move_home: true, generate_ssh_key: true }, []],
  ])("with %j checks these paths for untrusted symlinks: %j", async (args, wanted) => {
    const [question] = (await planModule("user", { name: "u", ...args })).scripts;
    const found = Object.entries(looks).filter(([, words]) => question?.sh.includes(words));
    expect(found.map(([what]) => what)).toEqual(wanted);
  });

  test.each<[string, string[]]>([
    ["present", ["use /s"]],
    ["absent", []],
  ])("with state %s checks the skeleton paths %j for untrusted symlinks", async (state, paths) => {
    const { scripts } = await planModule("user", { name: "u", state, skeleton: "/s" });
    expect(scripts.flatMap(({ sh }) => checkedPathsIn(sh))).toEqual(paths);
  });

  const there = (...lines: string[]) => ({
    "user u": { uid: 5, primaryGroup: "u", groups: ["u"] },
    ...scriptPrints("home", ...lines),
  });
  test.each<[string, JsonObject, FakeResults, string | undefined]>([
    ["may have a non-unique uid", { uid: 5, non_unique: true }, {}, "useradd -u 5 -o -m u"],
    ["already counts as a member of its primary group", { groups: "u" }, there(), undefined],
    [
      "is listed as a member of its new primary group",
      { group: "g", groups: "g,u" },
      there("group g"),
      "usermod -g g -G g,u u",
    ],
    [
      "is unchanged if its primary group has a second name",
      { group: "g" },
      { ...scriptPrints("home", "group g:7"), "user u": { gid: 7, primaryGroup: "u" } },
      undefined,
    ],
    [
      "treats expires: 0 as 1970, not as never",
      { expires: 0 },
      there("shadow u:!:1::::::"),
      "usermod -e 1970-01-01 u",
    ],
  ])("%s", async (_, args, answers, command) => {
    expect((await summarizeModule("user", { name: "u", ...args }, answers)).steps[0]).toBe(command);
  });

  test("registers the IDs, home and shell that the host chose for a new user", async () => {
    const { result } = await planModule("user", { name: "u" });
    const printed = "u:x:1001:1002::/home/u:/bin/sh\n";
    expect(result({ printed })).toMatchObject({ uid: 1001, group: 1002, home: "/home/u", shell: "/bin/sh" });
  });
});

describe("services", () => {
  test.each<[string, string, number]>([
    ["sysvinit", "12 legacyd\n", 0],
    ["sysvinit", "", 1],
    ["systemd", "12 legacyd\n", 1],
  ])(
    "a process that matches pattern counts as the running service, except under systemd (manager: %s, ps output: %j, steps: %i)",
    async (manager, stdout, count) => {
      const answers = { "unit s": { manager }, "script 0": { stdout } };
      const { plan } = await planModule(
        "service",
        { name: "s", state: "started", pattern: "legacyd" },
        answers,
      );
      expect([plan.fail, plan.steps.length]).toEqual([undefined, count]);
    },
  );

  test("state requires a name", async () => {
    expect(await acceptsArgs("service", { state: "started" })).toBe(false);
  });

  test.each<[JsonObject, string[]]>([
    [{}, ["reload systemd"]],
    [{ daemon_reload: true }, ["reload systemd"]],
    [{ daemon_reexec: true }, ["re-execute systemd"]],
  ])("systemd with %j reloads only once for a changed unit", async (args, steps) => {
    const answers = { "unit s": { isUnread: true, active: "active" } };
    expect((await planModule("systemd", { name: "s", state: "started", ...args }, answers)).whys).toEqual(
      steps,
    );
  });

  test.each([
    ["/etc/systemd/system", [0, 1], [expect.stringContaining("remove /etc/systemd/system/s.service")]],
    ["/lib/systemd/system", undefined, undefined],
  ])(
    "a failure to mask a unit is downgraded to a warning only if its unit file is in /etc (unit in %s)",
    async (folder, okCodes, warnings) => {
      const answers = { "unit s": { properties: { Id: "s.service", FragmentPath: `${folder}/s.service` } } };
      const { runs, result } = await planModule("systemd", { name: "s", masked: true }, answers);
      expect([runs[0]?.okCodes, result({ ends: { code: 1 } })?.warnings]).toEqual([okCodes, warnings]);
      expect(result()?.warnings).toBeUndefined();
    },
  );

  test("the check for an offline systemd, as in a chroot, is skipped on a host that runs systemd", async () => {
    expect((await planModule("systemd", { name: "s", state: "started" })).scripts).toEqual([]);
  });
});

describe("in a chroot", () => {
  test("service enables the service but does not start it", async () => {
    const answers = { ...scriptPrints("offline"), "unit s": { manager: "sysvinit", enabled: "disabled" } };
    const args = { name: "s", state: "restarted", enabled: true };
    const { whys, result } = await planModule("service", args, answers, {
      facts: { serviceManager: "sysvinit" },
    });
    expect(whys).toEqual(["enable s", "enable s"]);
    expect(result()?.warnings).toEqual([expect.stringContaining("nothing is started")]);
  });

  test("hostname writes /etc/hostname but does not change the kernel's name", async () => {
    const { whys } = await planModule(
      "hostname",
      { name: "new" },
      scriptPrints("now builder", "saved old", "chroot"),
    );
    expect(whys).toEqual(["write /etc/hostname"]);
  });
});

describe("ufw", () => {
  const [v4, v6] = [":ufw-user-input - [0:0]", ":ufw6-user-input - [0:0]"];
  const tuple = "### tuple ### allow any 22";

  test.each<[string, JsonObject, string[], string[], string[]]>([
    [
      "exists for both IPv4 and IPv6",
      {},
      [`v4 ${tuple}`, `v6 ${tuple}`],
      ["*filter", v4, tuple, v6, tuple],
      [],
    ],
    ["exists for IPv4 only", {}, [`v4 ${tuple}`], [v4, tuple, v6, tuple], ["add a rule"]],
    ["applies only to IPv6 and exists there", {}, [`v6 ${tuple}`], [v6, tuple], []],
    ["is skipped", {}, [], ["WARN: something", "Skipping adding existing rule"], []],
    ["does not appear in the dry run's output", {}, [], ["Rules updated"], ["add a rule"]],
    ["is to be deleted", { delete: true }, [`v4 ${tuple}`], [v4], ["remove a rule"]],
  ])(
    "uses ufw's dry run to decide whether to act on a rule that %s",
    async (_, args, status, dryRun, whys) => {
      const answers = { ...scriptPrints(...status), "script 1": { stdout: dryRun.join("\n") } };
      expect((await planModule("ufw", { rule: "allow", port: "22", ...args }, answers)).whys).toEqual(whys);
    },
  );

  test.each([
    ["Status: active\nLOGLEVEL=off", 1],
    ["Status: active", 1],
    ["Status: active\nLOGLEVEL=high", 0],
    ["Status: inactive\nLOGLEVEL=high", 1],
  ])(
    '"logging: on" makes a change unless the firewall is active and already logging (status: %j, steps: %i)',
    async (line, count) => {
      expect((await planModule("ufw", { logging: "on" }, scriptPrints(line))).whys).toHaveLength(count);
    },
  );

  test.each([
    [true, false],
    [false, true],
  ])(
    "registers no status in check mode or after a failure (check mode: %s, failed: %s)",
    async (check, failed) => {
      const { result } = await planModule("ufw", { state: "enabled" }, scriptPrints("Status: active"), {
        check,
      });
      expect(result({ failed })).toEqual({ commands: [] });
    },
  );
});

describe("mount", () => {
  const mounted = { state: "mounted", src: "/s", fstype: "none" };

  test.each<[JsonObject, string[]]>([
    [mounted, ["/m"]],
    [{ ...mounted, opts: "ro,bind" }, ["/m", "/s"]],
    [{ state: "absent_from_fstab" }, []],
  ])("with %j checks the paths %j for untrusted symlinks", async (args, paths) => {
    expect((await planModule("mount", { path: "/m", ...args })).scripts[0]?.args).toEqual(paths);
  });

  test("finds a mount by the kernel's canonical path for the mount point", async () => {
    const answers = { ...scriptPrints("tmpfs /run/a tmpfs rw 0 0"), "script 1": { stdout: "/run/a\n" } };
    const { steps } = await summarizeModule("mount", { path: "/var/run/a", state: "unmounted" }, answers);
    expect(steps).toEqual(["umount /var/run/a"]);
  });

  test("with state remounted never unmounts a file system that it could not mount again", async () => {
    const { steps } = await summarizeModule(
      "mount",
      { path: "/m", state: "remounted" },
      scriptPrints("tmpfs /m tmpfs rw 0 0"),
    );
    expect(steps).toEqual(["mount -o remount /m"]);
  });

  test("an fstab swap entry is matched by its source only if its mount point is `none`", async () => {
    const answers = {
      "path /etc/fstab": { content: "/a none swap sw 0 0\n/a /m swap sw 0 0\n/a none x sw 0 0\n" },
    };
    const tableWithout = async (path: string) =>
      (await summarizeModule("mount", { path, src: "/b", state: "absent_from_fstab" }, answers)).diffs?.[0]
        ?.after;
    expect([await tableWithout("/m"), await tableWithout("none")]).toEqual([
      "/a none swap sw 0 0\n/a none x sw 0 0\n",
      "/a none swap sw 0 0\n/a /m swap sw 0 0\n",
    ]);
  });
});

test("modprobe rewrites its options if one of them differs", async () => {
  const there = scriptPrints("loaded", "load /l", "options /o a=1", "options /o b=1");
  const { whys } = await planModule(
    "modprobe",
    { name: "m", params: "a=1 b=2", persistent: "present" },
    there,
  );
  expect(whys).toEqual(["comment out lines of /o", "write /etc/modprobe.d/m.conf"]);
});

test.each<[JsonObject, boolean, boolean]>([
  [{}, false, true],
  [{}, true, false],
  [{ reboot_command: "c" }, false, false],
])(
  "rebooting the controller is rejected, except in check mode or with reboot_command (arguments: %j, check mode: %s, rejected: %s)",
  async (args, check, isRefused) => {
    const { plan } = await planModule("reboot", args, {}, { check, values: { ansible_connection: "local" } });
    expect(plan.fail !== undefined).toBe(isRefused);
  },
);

test("a failed shutdown registers shutdown: false", async () => {
  expect((await planModule("shutdown", {})).result({ failed: true })).toEqual({ shutdown: false });
});

test.each([
  ["systemd", true],
  ["sysvinit", false],
] as const)(
  "service uses the systemd module's module_defaults only on a systemd host (manager: %s, used: %s)",
  async (serviceManager, isTaken) => {
    const [args, facts] = [{ name: "a", state: "started" }, { serviceManager }];
    const { call } = contextForCase({ claim: "", args });
    const overDefaultsOf = (name: string) =>
      name === "systemd" ? { daemon_reload: true, ...args } : undefined;
    const context = { call: call && { ...call, overDefaultsOf } };
    const { plan } = await planModule("service", args, { "unit a": {} }, { facts, context });
    expect(JSON.stringify(plan.steps).includes("daemon-reload")).toBe(isTaken);
  },
);
