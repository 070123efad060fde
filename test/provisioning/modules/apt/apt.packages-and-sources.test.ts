/** Packages, sources, keys and related settings on hosts that are partly configured or that reject a change. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { decodeHostText } from "../../../../src/base/text/surrogate-escape.ts";
import { digestOf } from "../../../../src/provisioning/module-kit/digest.ts";
import { keyFingerprint } from "../../../../src/provisioning/modules/apt/openpgp-key.ts";
import {
  acceptsArgs,
  type FakeResults,
  pathsIn,
  planModule,
  requestsIn,
  scriptPrints,
  scriptsIn,
} from "../run-module.ts";

describe("apt", () => {
  const lists = scriptPrints("lists 3", "fetched 100");
  const simulated = (...lines: string[]): FakeResults => ({
    ...lists,
    "script 1": { stdout: lines.join("\n") },
  });

  test("installs a pinned version over another version when the task also lists a wildcard name", async () => {
    const answers = { ...simulated("Inst a [1] (2 Debian)"), "package a": { version: "1" } };
    const { plan } = await planModule("apt", { name: ["a=2", "b*"] }, answers);
    expect(plan.steps).toMatchObject([{ why: "install a", argv: expect.arrayContaining(["a=2", "b*"]) }]);
  });

  test.each([
    ["present", { candidate: "9" }, ["install lzma"]],
    ["latest", { candidate: "9" }, ["install lzma"]],
    ["present", {}, []],
  ])(
    "with state %s, a name provided by another package is installed only if a real package has that name (candidate: %j)",
    async (state, offered, wanted) => {
      const provided = { ...lists, "script 1": { stdout: "lzma\n" } };
      const second = { ...provided, "package lzma": { installed: false, ...offered } };
      const { whys, plan, questions } = await planModule("apt", { name: "lzma", state }, [provided, second]);
      expect([whys, plan.again]).toEqual([wanted, undefined]);
      expect(questions).toContainEqual({ of: "package", name: "lzma", wantCandidate: true });
    },
  );

  test.each([
    [0, 4_000_000_000, 2],
    [60, 4_000_000_060, 2],
    [60, 4_000_000_059, 1],
  ])(
    "updates the package lists again once cache_valid_time has passed (cache_valid_time: %i, host time: %i, steps: %i)",
    async (valid, now, steps) => {
      const args = { name: "a", update_cache: true, cache_valid_time: valid };
      const { whys } = await planModule(
        "apt",
        args,
        scriptPrints("lists 3", "fetched 4000000000", `now ${now}`),
      );
      expect(whys).toHaveLength(steps);
    },
  );

  test.each<[JsonObject, FakeResults, string]>([
    [{ upgrade: "dist", autoremove: true, purge: true }, simulated("Remv a [1]"), "--purge"],
    [{ name: "a", purge: true }, lists, "--purge"],
    [{ upgrade: "dist", install_recommends: false }, simulated("Inst a (1)"), "Recommends"],
    [{ name: "a", state: "absent", fail_on_autoremove: true }, { ...lists, "package a": {} }, "--no-remove"],
  ])("with %j omits the apt-get option that does not apply", async (args, answers, option) => {
    const { commands } = await planModule("apt", args, answers);
    expect(commands).toEqual([expect.not.stringContaining(option)]);
  });

  test.each<[JsonObject, string[], string[]]>([
    [{ autoremove: true, update_cache: true }, ["update the package lists"], ["autoremove"]],
    [
      { autoclean: true, autoremove: true, cache_valid_time: 1 },
      ["update the package lists"],
      ["autoremove", "autoclean"],
    ],
    [{ autoclean: true, autoremove: true }, ["remove old downloaded packages"], ["autoremove"]],
    [{ autoclean: true, upgrade: "dist" }, [], ["autoclean"]],
    [{ autoclean: true }, ["remove old downloaded packages"], []],
  ])(
    "given several actions, such as autoclean and autoremove, performs only one and warns about the rest (arguments: %j)",
    async (args, whys, idle) => {
      const task = await planModule("apt", args, { ...simulated("2"), "script 2": { stdout: "2" } });
      const warnings = (task.result()?.["warnings"] ?? []) as string[];
      expect([task.whys, warnings.map((each) => each.split(" ")[0])]).toEqual([whys, idle]);
    },
  );

  test.each<[JsonObject, true | undefined]>([
    [{ update_cache: true }, true],
    [{ cache_valid_time: 4_000_000_000 }, undefined],
    [{ update_cache: true, name: "a" }, undefined],
  ])(
    "in check mode, a due list update counts as a change only if the task names no package (arguments: %j, changed: %s)",
    async (args, changed) => {
      const task = await planModule(
        "apt",
        args,
        { ...lists, "package a": { version: "1" } },
        { check: true },
      );
      expect([task.whys, task.result()?.["changed"]]).toEqual([[], changed]);
    },
  );

  test("marks a package with a minimum version as manually installed too", async () => {
    const { whys } = await planModule("apt", { name: "a>=1" }, { ...lists, "script 3": { stdout: "a\n" } });
    expect(whys).toEqual(["keep a"]);
  });

  test("removes a wildcard name by passing apt-get the packages that it matches", async () => {
    const { plan } = await planModule(
      "apt",
      { name: ["a*", "unknown"], state: "absent" },
      simulated("Remv a1 [1]", "Remv a2 [1]"),
    );
    expect(plan.steps).toMatchObject([{ argv: expect.arrayContaining(["a1", "a2"]) }]);
    expect(plan.steps).toMatchObject([{ argv: expect.not.arrayContaining(["unknown"]) }]);
  });

  test.each(["a", "a:amd64"])(
    "resolves the minimum version of %s to an exact version if the task also lists a wildcard name",
    async (name) => {
      const answers = {
        ...simulated("Inst a (1 Debian)", "Inst b1 (1 Debian)"),
        "script 2": { stdout: "Inst a (3 Debian)" },
      };
      const { plan } = await planModule("apt", { name: [`${name}>=2`, "b*"] }, answers);
      expect(plan.steps).toMatchObject([{ argv: expect.arrayContaining([`${name}=3`, "b*"]) }]);
    },
  );

  test("updates the package lists if the host has none and a package is missing", async () => {
    const { whys, result } = await planModule(
      "apt",
      { name: ["a", "b"] },
      { ...scriptPrints("lists 0"), "package a": {} },
    );
    expect(whys).toEqual([expect.stringContaining("lists"), "install b"]);
    expect(result()).toMatchObject({ cache_updated: false });
  });

  test.each([
    [59_999, undefined],
    [
      60_000,
      "timed out after 60 s waiting for the package manager lock, held by process 7 (dpkg): raise lock_timeout to wait longer",
    ],
  ])("waits for the lock for 60 s and then fails (elapsed: %i ms)", async (elapsedMs, fail) => {
    const { plan } = await planModule("apt", { name: "a" }, scriptPrints("lists 3", "held 7 dpkg"), {
      elapsedMs,
    });
    expect([plan.steps, plan.fail, plan.again]).toEqual([[], fail, fail === undefined || undefined]);
  });

  test.each([
    ["a*", false, "No package(s) matching 'a*' available"],
    ["a", true, "No package matching 'a' is available"],
  ])(
    "fails for the unknown package %s with Ansible's message (check mode: %s)",
    async (name, check, fail) => {
      const answers = simulated(`E: Unable to locate package ${name}`);
      expect((await planModule("apt", { name, only_upgrade: true }, answers, { check })).plan.fail).toBe(
        fail,
      );
    },
  );
});

test("apt_repository writes a source as one line and accepts a symbolic mode", async () => {
  const args = { repo: "deb  http://x\n  a b # c\n", mode: "u=rw,go=", update_cache: false };
  const { plan } = await planModule("apt_repository", args);
  expect(plan).toMatchObject({ steps: [{ mode: "0600" }], diffs: [{ after: "deb http://x a b\n" }] });
});

test("sysctl recognizes an existing entry whose name starts with a dash", async () => {
  const answers = { "path /etc/sysctl.conf": { content: "-a.b=4\n" } };
  expect((await planModule("sysctl", { name: "-a.b", value: "4", reload: false }, answers)).whys).toEqual([]);
});

test("sysctl ignores whitespace around the name", async () => {
  const answers = { "path /etc/sysctl.conf": { content: "a.b=4\n" }, ...scriptPrints("4") };
  expect((await planModule("sysctl", { name: " a.b ", value: "4" }, answers)).whys).toEqual([]);
});

test("package_facts appends the architecture to the name of a non-native package", async () => {
  const rows = ["amd64", "i386"].map((arch) => `package name=c\tarch=${arch}`);
  const { result } = await planModule(
    "package_facts",
    {},
    scriptPrints("manager apt", "native amd64", ...rows),
  );
  expect(result()).toMatchObject({
    ansible_facts: { packages: { c: [{ arch: "amd64" }], "c:i386": [{ arch: "i386" }] } },
  });
});

test("pip can remove a package given as a URL", async () => {
  const { whys } = await planModule(
    "pip",
    { name: "git+file:///a#egg=b", state: "absent" },
    scriptPrints("word pip"),
  );
  expect(whys).toEqual(["remove git+file:///a#egg=b"]);
});

describe("apt_key", () => {
  const key = Buffer.from([0x98, 4, 4, ...Buffer.from("ann")]);
  const inArmour = (text: string) =>
    `-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n${text}\n-----END PGP PUBLIC KEY BLOCK-----\n`;
  const data = inArmour(key.toString("base64"));
  const fingerprint = keyFingerprint(key) ?? "";
  const id = fingerprint.slice(-8);
  const place = `/etc/apt/trusted.gpg.d/provision-${id}`;
  const noKey = "the data is not an OpenPGP key";

  test.each<[string, JsonObject, FakeResults, string[]]>([
    ["a binary key is written to a .gpg file", { id, data: decodeHostText(key) }, {}, [`write ${place}.gpg`]],
    [
      "an existing binary key is left unchanged",
      { id, data: decodeHostText(key) },
      { [`path ${place}.gpg`]: { sha256: digestOf(key, "sha256") } },
      [],
    ],
    [
      "an existing ASCII-armored key is left unchanged",
      { id, data },
      { [`path ${place}.asc`]: { content: data } },
      [],
    ],
    [
      "a binary key is removed",
      { id, state: "absent" },
      { [`path ${place}.gpg`]: {} },
      [`remove ${place}.gpg`],
    ],
    [
      "an unrelated expired key is not renewed",
      { data, keyring: "/k.asc" },
      scriptPrints("expired 0123ABCD /k.asc"),
      ["write /k.asc"],
    ],
    [
      "an expired key is renewed in its existing keyring",
      { data },
      scriptPrints(`expired ${fingerprint} /k.gpg`),
      ["renew the expired key in /k.gpg"],
    ],
  ])("%s", async (_claim, args, answers, whys) => {
    const ran = await planModule("apt_key", args, answers);
    expect([ran.plan.fail, ran.whys]).toEqual([undefined, whys]);
  });

  test.each<[JsonObject, FakeResults, string]>([
    [{ data: "no key", state: "absent" }, {}, noKey],
    [{ data: "séance" }, {}, noKey],
    [{ data: inArmour("AAAA"), keyring: "/k.asc" }, { "path /k.asc": { content: data } }, noKey],
    [
      { data, keyring: "/k.gpg" },
      { "path /k.gpg": {} },
      '"/k.gpg" is too large, or not readable by this user',
    ],
  ])(
    "fails and changes nothing if the key is invalid or the keyring is unreadable (arguments: %j)",
    async (args, answers, fail) => {
      expect((await planModule("apt_key", args, answers)).plan).toEqual({ steps: [], diffs: [], fail });
    },
  );

  test.each<[JsonObject, string]>([
    [{ state: "absent" }, fingerprint],
    [{ state: "absent", id: "0123abcd" }, "0123ABCD"],
    [{ state: "present" }, fingerprint],
  ])("looks a key up by its fingerprint unless an id is given: %j", async (args, sought) => {
    const { questions } = await planModule("apt_key", { data, ...args });
    expect(scriptsIn(questions).map((each) => each.args)).toEqual([[sought, ""]]);
    expect(pathsIn(questions).map(({ follow }) => follow)).toEqual([false, false, false]);
  });

  describe("on a host that has apt-key", () => {
    const common = "/etc/apt/trusted.gpg";
    const other = Buffer.from([0x98, 4, 4, ...Buffer.from("bob")]);
    const holding = (...keys: Buffer[]): FakeResults => ({
      ...scriptPrints("apt-key"),
      [`path ${common}`]: { content: inArmour(Buffer.concat(keys).toString("base64")) },
    });

    test("a key is appended to trusted.gpg", async () => {
      expect((await planModule("apt_key", { data }, holding(other))).plan.steps).toMatchObject([
        { path: common, from: { bytes: Buffer.concat([other, key]) } },
      ]);
      const { runs } = await planModule("apt_key", { id, keyserver: "k" }, holding(other));
      expect(runs.map(({ argv }) => argv.at(-1))).toEqual([common]);
    });

    test.each<[JsonObject, FakeResults, string[]]>([
      [{ data }, holding(other, key), []],
      [{ id, keyserver: "k" }, holding(other, key), []],
      [{ id, state: "absent" }, holding(other, key), [`remove the key from ${common}`]],
      [{ id, data }, { ...holding(other), [`path ${place}.asc`]: { content: data } }, []],
    ])(
      "a key that is already in a keyring is found and not added again (arguments: %j)",
      async (args, answers, whys) => {
        expect((await planModule("apt_key", args, answers)).whys).toEqual(whys);
      },
    );
  });
});

describe("apt_repository", () => {
  const repo = "deb https://repo.test/ stable main";

  test("an absolute filename is used as the path", async () => {
    expect(
      (await planModule("apt_repository", { repo, filename: "/srv/mine", update_cache: false })).whys,
    ).toEqual(["write /srv/mine.list"]);
  });

  test.each(["# old", "# old\n"])(
    "a source is appended on a new line to a file that contains %j",
    async (old) => {
      const answers = { "script 0": { stdout: `/etc/apt/sources.list.d/mine.list\0${old.length}\n${old}` } };
      const { plan } = await planModule("apt_repository", { repo, filename: "mine" }, answers);
      expect(plan.diffs.map(({ after }) => after)).toEqual([`# old\n${repo}\n`]);
    },
  );
});

describe("deb822_repository", () => {
  const source = {
    name: "mine",
    uris: "https://repo.test/",
    suites: "stable",
    signed_by: "https://repo.test/key",
  };

  test("removes a source without an HTTP request, and does not read key files for the diff", async () => {
    const { questions } = await planModule("deb822_repository", { ...source, state: "absent" });
    expect(requestsIn(questions)).toEqual([]);
    expect(pathsIn(questions).filter(({ want }) => want.includes("content"))).toMatchObject([
      { path: "/etc/apt/sources.list.d/mine.sources" },
    ]);
  });

  test("writes no key if the source file is inaccessible", async () => {
    const { plan } = await planModule("deb822_repository", source, {
      "path /etc/apt/sources.list.d/mine.sources": { denied: true },
    });
    expect(plan).toMatchObject({ steps: [], fail: expect.stringContaining("not readable") });
  });
});

test.each<[string, string | string[], string[]]>([
  ["multiselect", ["b", "a"], []],
  ["multiselect", ["b, a"], []],
  ["multiselect", "b, a", ["answer q"]],
  ["multiselect", "a, c", ["answer q"]],
  ["string", "b, a", ["answer q"]],
])(
  "debconf ignores the order of values only if they are given as a list (vtype: %s, value: %s)",
  async (vtype, value, whys) => {
    expect(
      (await planModule("debconf", { name: "p", question: "q", vtype, value }, scriptPrints("value a, b")))
        .whys,
    ).toEqual(whys);
  },
);

describe("dnf", () => {
  const declined = (stdout = "") => ({ "script 0": { code: 1, stdout, stderr: "Operation aborted.\n" } });

  test.each<[JsonObject, FakeResults[], string[]]>([
    [{ name: "a", autoremove: true }, [scriptPrints("yes"), declined()], ["remove a"]],
    [{ name: "a", autoremove: true, state: "present" }, [scriptPrints("no")], ["install a"]],
    [{ name: "a", list: "installed" }, [scriptPrints("no")], []],
  ])(
    "with %j installs or removes only what is needed (the host's responses: %j)",
    async (args, rounds, whys) => {
      expect((await planModule("dnf", args, rounds)).whys).toEqual(whys);
    },
  );

  test.each([
    ["a", ["--best", "upgrade", "a"], "upgrade a"],
    ["*", ["upgrade"], "upgrade packages"],
  ])(
    "with state latest runs dnf --assumeno for %s when the task starts, not in advance, and then upgrades",
    async (name, words, why) => {
      const args = { name, state: "latest" };
      expect((await planModule("dnf", args, scriptPrints("yes"))).scripts.map(({ args }) => args)).toEqual([
        ["/", name],
      ]);
      const { scripts, whys } = await planModule("dnf", args, [scriptPrints("yes"), declined()]);
      expect(scripts).toMatchObject([
        { args: ["dnf", "--assumeno", "--setopt=debuglevel=2", ...words], atItsTurn: true },
      ]);
      expect(whys).toEqual([why]);
    },
  );

  test("assumes that a change is needed if the dry run stopped to ask about a repository key", async () => {
    const rounds = [scriptPrints("yes"), { "script 0": { stderr: "Importing GPG key 0x1:\n" } }];
    expect((await planModule("dnf", { name: "a", state: "latest" }, rounds)).whys).toEqual(["upgrade a"]);
  });

  test.each<[string, JsonObject, FakeResults[]]>([
    [
      "a host with only the old yum",
      { name: "a", state: "latest" },
      [scriptPrints("yes"), { "script 0": { code: 127 } }],
    ],
    ["removing a module", { name: "@a:1", state: "absent" }, [scriptPrints("no"), declined()]],
    ["update_only of a file", { name: "/a.rpm", update_only: true }, [scriptPrints("no")]],
    ["a URL that dnf would escape", { name: "https://h/a.rpm?raw=true" }, [scriptPrints("no")]],
    [
      "a downgrade from a file whose name does not identify its package",
      { name: ["/x.rpm", "/y.rpm"] },
      [scriptPrints("no", "no"), declined("Downgrading:\n a noarch 1-1 @commandline 6 k\n")],
    ],
  ])("falls back to Ansible's module for %s", async (_what, args, rounds) => {
    expect((await planModule("dnf", args, rounds)).plan).toMatchObject({ steps: [], isForAnsible: true });
  });

  test.each(["--nogpgcheck", "a b"])("rejects %s as a package name", async (name) => {
    expect((await planModule("dnf", { name }, scriptPrints("no"))).plan.fail).toContain(
      "is not a valid package name",
    );
  });
});

describe("alternatives", () => {
  test.each([
    ["manual", ["update-alternatives --auto ed"]],
    ["auto", []],
  ])(
    "on RedHat hosts, state auto runs --auto only if needed (current status: %s)",
    async (status, commands) => {
      const shown = scriptPrints(
        `ed - status is ${status}.`,
        " link currently points to /p",
        "/p - priority 50",
      );
      expect(
        (await planModule("alternatives", { name: "ed", path: "/p", state: "auto" }, shown)).commands,
      ).toEqual(commands);
    },
  );

  test("an alternative with several subcommands is left unchanged", async () => {
    const head = ["Link: /bin/ed", "Slaves:", " a /l/a", " b /l/b", "Status: auto", "Value: /p"];
    const shown = scriptPrints(
      ...head,
      "",
      "Alternative: /p",
      "Priority: 50",
      "Slaves:",
      " a /p/a",
      " b /p/b",
    );
    expect((await planModule("alternatives", { name: "ed", path: "/p" }, shown)).plan).toEqual({
      steps: [],
      diffs: [],
    });
  });

  test("a subcommand that is not a map is rejected", async () => {
    expect(await acceptsArgs("alternatives", { name: "ed", path: "/p", subcommands: [null] })).toBe(false);
  });
});
