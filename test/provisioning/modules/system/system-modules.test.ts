/** Edge cases of the host setup modules that the data-driven cases omit. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { acceptsArgs, type FakeResults, planModule, scriptPrints, summarizeModule } from "../run-module.ts";

const textAfter = async (...call: Parameters<typeof summarizeModule>) =>
  (await summarizeModule(...call)).diffs?.[0]?.after;
const stepsOf = async (...call: Parameters<typeof summarizeModule>) => (await summarizeModule(...call)).steps;

describe("known_hosts", () => {
  const [own, revoked, authority] = ["h rsa A\n", "@revoked h rsa B\n", "@cert-authority h rsa C\n"];
  test.each<[string, JsonObject, string, string | undefined]>([
    ["a revoked key is never written as a good one", { key: revoked }, own, own + revoked],
    [
      "a CA key is added alongside other CA keys",
      { key: authority },
      "@cert-authority h rsa D\n",
      `@cert-authority h rsa D\n${authority}`,
    ],
    ["a known key can still be revoked", { key: revoked }, "h rsa B\n", `h rsa B\n${revoked}`],
    [
      "a new key replaces only the host's plain key of the same type",
      { key: own },
      `h rsa X\nh dss Y\n${revoked}`,
      `h dss Y\n${revoked}${own}`,
    ],
    ["an existing CA key is left unchanged", { key: authority }, authority, undefined],
    ["host names are case-insensitive", { key: own }, "a,H rsa A\n", undefined],
    ["a commented-out key is ignored", { key: own }, "#x,h rsa A\n", `#x,h rsa A\n${own}`],
    ["a removed host's revoked keys stay revoked", { state: "absent" }, own + revoked, revoked],
    [
      "only keys of the given type are removed, including an older one",
      { state: "absent", key: own },
      `${own}h rsa X\nh dss A\n`,
      "h dss A\n",
    ],
  ])("%s", async (_, args, content, after) => {
    const answers = { "path /kh": { content } };
    expect(await textAfter("known_hosts", { name: "h", path: "/kh", ...args }, answers)).toBe(after);
  });

  test("a hashed name is recognized on the next run, and unhashed when hash_host is turned off", async () => {
    const run = (hash_host: boolean, content = "") =>
      textAfter("known_hosts", { name: "h", path: "/kh", key: own, hash_host }, { "path /kh": { content } });
    const hidden = await run(true, own);
    expect(hidden).toMatch(/^\|1\|\S+ rsa A\n$/);
    expect(await run(true, hidden)).toBeUndefined();
    expect(await run(false, hidden)).toBe(own);
  });
});

describe("authorized_key", () => {
  const [a, b] = ["ssh-rsa A ann", "ssh-rsa B bob"];
  const host = (...lines: string[]): FakeResults => ({
    "user u": { home: "/h", gid: 7 },
    ...scriptPrints("path /h/.ssh/keys", ...lines),
  });
  test.each<[string, JsonObject, string[], string | undefined]>([
    ["the order of options is ignored", { key: `b,a ${a}` }, [`a,b ${a}`], undefined],
    [
      "a changed comment moves the key to the end",
      { key: a, comment: "new" },
      [a, b],
      `${b}\nssh-rsa A new\n`,
    ],
    ["key_options overrides the options in the key", { key: `x ${a}`, key_options: "y" }, [], `y ${a}\n`],
    ["comments among the keys are skipped", { key: `# c\n\n${a}\n${b}` }, [], `${a}\n${b}\n`],
    ["a commented-out key counts as absent", { key: a }, [`# ${a}`], `# ${a}\n${a}\n`],
    ["duplicate keys are removed when the file changes", { key: b }, [a, a], `${a}\n${b}\n`],
    [
      "exclusive has no effect with state: absent",
      { key: a, state: "absent", exclusive: true },
      [a, b],
      `${b}\n`,
    ],
    ["an empty key list changes nothing", { key: "" }, [a], undefined],
  ])("%s", async (_, args, lines, after) => {
    const answers = host(...lines.map((line) => `line ${line}`));
    expect(await textAfter("authorized_key", { user: "u", ...args }, answers)).toBe(after);
  });

  test("keys can come from a file on the host, which must exist", async () => {
    const args = { user: "u", key: "file:///k.pub" };
    expect(await textAfter("authorized_key", args, host(`key ${a}`))).toBe(`${a}\n`);
    expect((await summarizeModule("authorized_key", args, host())).fail).toContain(
      '"/k.pub" is not a readable file',
    );
    const { questions } = await planModule("authorized_key", { ...args, path: "/p" });
    expect(questions).toContainEqual(expect.objectContaining({ args: ["u", "/p", "/k.pub"] }));
  });

  test("a .ssh directory with mode 0755 is restricted to 0700, and an unreadable key file is not replaced", async () => {
    const args = { user: "u", key: a };
    const [first, second] = await stepsOf("authorized_key", args, host("folder mode=755\towner=u\tgroup=7"));
    expect(first).toMatch(/chmod 0+700 /);
    expect(second).toContain("write /h/.ssh/keys u 7 0600 not through links");
    expect(await stepsOf("authorized_key", args, host("folder mode=700\towner=u\tgroup=7"))).toHaveLength(1);
    const refused = { ...host(), "script 0": { code: 1, stderr: "a link\n" } };
    expect(await summarizeModule("authorized_key", args, refused)).toMatchObject({
      fail: "a link",
      steps: [],
    });
  });
});

describe("deb822_repository", () => {
  const source = { name: "My Repo!", uris: "http://x", suites: "s" };
  test.each<[string, JsonObject[string], string]>([
    ["architectures", ["amd64", "arm64"], "Architectures: amd64 arm64"],
    ["allow_downgrade_to_insecure", true, "Allow-Downgrade-To-Insecure: yes"],
    ["allow_insecure", false, "Allow-Insecure: no"],
    ["allow_weak", true, "Allow-Weak: yes"],
    ["by_hash", true, "By-Hash: yes"],
    ["check_date", false, "Check-Date: no"],
    ["check_valid_until", false, "Check-Valid-Until: no"],
    ["date_max_future", 0, "Date-Max-Future: 0"],
    ["inrelease_path", "a/b", "Inrelease-Path: a/b"],
    ["languages", ["de"], "Languages: de"],
    ["pdiffs", false, "Pdiffs: no"],
    ["signed_by", "/k.gpg", "Signed-By: /k.gpg"],
    ["targets", ["Packages"], "Targets: Packages"],
    ["trusted", true, "Trusted: yes"],
  ])("the argument %s adds exactly one line to the .sources file", async (name, value, line) => {
    const { diffs } = await summarizeModule("deb822_repository", { ...source, [name]: value });
    expect(diffs?.[0]?.path).toBe("/etc/apt/sources.list.d/my-repo.sources");
    const usual = /^(X-Repolib-Name|Suites|Types|URIs): /;
    expect(diffs?.[0]?.after.split("\n").filter((each) => !usual.test(each))).toEqual([line, ""]);
  });

  test("a binary key is stored as .gpg and written only once", async () => {
    const args = { ...source, signed_by: "https://k" };
    const fetched = { "http https://k": { body: "raw" } };
    const key = "/etc/apt/keyrings/my-repo.gpg";
    expect((await stepsOf("deb822_repository", args, fetched))[1]).toBe(`write ${key} 0644 "raw"`);
    const again = await stepsOf("deb822_repository", args, {
      ...fetched,
      [`path ${key}`]: { content: "raw" },
    });
    expect(again).toEqual([expect.stringContaining(`Signed-By: ${key}`)]);
    const down = await summarizeModule("deb822_repository", args, {
      "http https://k": { failure: "refused" },
    });
    expect(down.fail).toBe("cannot download the key https://k: refused");
  });
});

describe("stat", () => {
  const statOf = async (args: JsonObject, ...lines: string[]) =>
    (await summarizeModule("stat", { path: "/f", ...args }, { "path /f": {}, ...scriptPrints(...lines) }))
      .result?.["stat"];

  test("reports access, MIME type, flags and device from the host's output", async () => {
    const said = [
      "access rx",
      "mime text/plain; charset=utf-8",
      "flags 12 ----i---e- /f",
      "blocks size=4096\tcount=8\tmajor=8\tminor=101",
    ];
    expect(await statOf({}, ...said)).toMatchObject({
      readable: true,
      writeable: false,
      executable: true,
      mimetype: "text/plain",
      charset: "utf-8",
      attributes: ["immutable", "extents"],
      attr_flags: "ie",
      version: "12",
      // makedev(8, 257)
      block_size: 4096,
      blocks: 8,
      device_type: 1_050_625,
    });
  });

  test("omits the fields that were not requested", async () => {
    const stat = await statOf({ get_mime: false, get_attributes: false });
    for (const key of ["mimetype", "attributes", "checksum", "blocks", "lnk_source"])
      expect(stat).not.toHaveProperty(key);
    const { questions } = await planModule("stat", {
      path: "/f",
      get_checksum: false,
      mime: false,
      follow: true,
    });
    expect(questions).toMatchObject([{ follow: true }, { args: ["/f", "", "", "follow", "flags"] }]);
  });
});

describe("timezone", () => {
  const old = { facts: { serviceManager: "sysvinit" } };
  test.each<[JsonObject, string[], object, number | string[]]>([
    [{ name: "A" }, ["link A", "file B"], {}, []],
    [{ name: "A" }, ["link A", "file B"], old, 2],
    [{ name: "A" }, ["link B", "no-bus"], {}, 2],
    [{ name: "A" }, ["link A", "file "], old, []],
    [{ name: "A" }, ["file A", "clock LOCAL"], old, []],
    [{ hwclock: "UTC" }, ["clock LOCAL"], {}, ["timedatectl set-local-rtc 0"]],
    [{ hwclock: "UTC" }, ["clock LOCAL"], old, ["hwclock --systohc --utc"]],
    [{ hwclock: "local" }, ["clock UTC"], old, ["hwclock --systohc --localtime"]],
  ])(
    "changes only the settings that differ (arguments: %j, host reports: %j, context: %j)",
    async (args, lines, more, wanted) => {
      const steps = await stepsOf("timezone", args, scriptPrints("exists", ...lines), more);
      expect(typeof wanted === "number" ? steps.length : steps).toEqual(wanted);
    },
  );
});

describe("services", () => {
  test.each<[JsonObject, JsonObject, string[]]>([
    [{ state: "started" }, { active: "activating" }, []],
    [{ state: "started" }, { active: "reloading" }, []],
    [{ state: "stopped" }, { active: "deactivating" }, ["stop"]],
    [{ state: "stopped" }, { enabled: "masked" }, []],
    [{ state: "reloaded" }, {}, ["start"]],
    [{ state: "restarted" }, {}, ["start"]],
    [{ enabled: true }, { enabled: "alias" }, []],
    [{ enabled: true }, { enabled: "indirect" }, ["enable"]],
    [{ enabled: true }, { enabled: "enabled", properties: { UnitFileState: "enabled-runtime" } }, ["enable"]],
    [{ enabled: false }, { enabled: "alias" }, []],
    [{ enabled: false }, { enabled: "indirect" }, []],
    [{ enabled: false }, { enabled: "static" }, ["disable"]],
    [{ masked: true }, { enabled: "masked" }, []],
    [{ masked: true, state: "stopped" }, { exists: false }, ["mask"]],
    [{ masked: false }, { exists: false }, []],
    [
      { masked: false, enabled: true, state: "started" },
      { exists: false, enabled: "masked" },
      ["unmask", "enable", "start"],
    ],
  ])(
    "systemd with %j runs only the systemctl commands needed for a unit that is %j",
    async (args, unit, verbs) => {
      const { steps, fail } = await summarizeModule("systemd", { name: "u", ...args }, { "unit u": unit });
      expect([fail, steps]).toEqual([undefined, verbs.map((verb) => `systemctl ${verb} u`)]);
    },
  );

  test("sysvinit finds a running service by pattern and restarts it with the task's sleep and args", async () => {
    const args = { name: "u", state: "restarted", sleep: 3, args: " -a  -b", pattern: "ud" };
    expect(await stepsOf("sysvinit", args, { "script 1": { stdout: "7 ud\n" } })).toEqual([
      `sh -c '"$@" || true' sh /etc/init.d/u stop -a -b`,
      "sleep 3",
      "/etc/init.d/u start -a -b",
    ]);
    expect((await stepsOf("sysvinit", args)).slice(1)).toEqual(["sleep 3", "/etc/init.d/u start -a -b"]);
    const off = { name: "u", enabled: false, runlevels: ["3"] };
    expect(await stepsOf("sysvinit", off, scriptPrints("enabled", "level 3"))).toEqual([
      "update-rc.d u disable 3",
    ]);
    expect((await summarizeModule("sysvinit", off, { "script 0": { code: 9 } })).fail).toContain(
      'no init script "u"',
    );
  });

  test("a running init script is restarted by stop and start, since it may not support restart", async () => {
    const unit = { manager: "sysvinit", exists: true, active: "active" };
    const steps = await stepsOf("service", { name: "u", state: "restarted" }, { "unit u": unit });
    expect(steps.map((step) => step.split(" ").at(-1))).toEqual(["stop", "start"]);
  });

  test("service_facts merges units, unit files and init scripts", async () => {
    const units = [
      "a.service loaded active running",
      "b.service loaded active exited",
      "c.service not-found inactive dead",
      "d.service loaded failed failed",
    ];
    const lines = [
      ...units.map((unit) => `unit ${unit}`),
      "file a.service enabled",
      "file d.service enabled",
      "file e.service static",
      "script a",
      "script c",
    ];
    expect(
      (await summarizeModule("service_facts", {}, scriptPrints(...lines))).result?.["ansible_facts"],
    ).toMatchObject({
      services: {
        "a.service": { state: "running", status: "enabled", source: "systemd" },
        "b.service": { state: "stopped", status: "active" },
        "c.service": { state: "stopped", status: "not-found" },
        "d.service": { state: "stopped", status: "failed" },
        "e.service": { state: "inactive", status: "static" },
        a: { state: "running", source: "sysv" },
        c: { state: "stopped" },
      },
    });
  });
});

describe("mount", () => {
  const line = "/dev/a /m ext4 defaults 0 0\n";
  const entry = { path: "/m", src: "/dev/a", fstype: "ext4" };
  const host = (content: string, mounts = ""): FakeResults => ({
    "path /etc/fstab": { content },
    "path /m": { type: "directory" },
    ...scriptPrints(mounts),
  });
  test.each<[JsonObject, string, string | undefined]>([
    [entry, "/dev/a\t/m  ext4 defaults 0\t0\n", undefined],
    [entry, "/dev/a /m ext4 defaults\n", line],
    [{ ...entry, path: "/m/", opts: "password=a&b" }, "", "/dev/a /m/ ext4 password=a\\046b 0 0\n"],
    [entry, `#${line}`, `#${line}${line}`],
    [{ ...entry, path: "/" }, "", "/dev/a / ext4 defaults 0 0\n"],
    [{ ...entry, dump: "1", passno: "2" }, `${line}x /y z\n`, "/dev/a /m ext4 defaults 1 2\nx /y z\n"],
    [{ ...entry, opts: "noauto,ro", boot: false }, "", "/dev/a /m ext4 noauto,ro 0 0\n"],
    [{ ...entry, path: "/a\\\t\nb" }, "", "/dev/a /a\\134\\011\\012b ext4 defaults 0 0\n"],
    [{ path: "/a b", state: "absent_from_fstab" }, `x /a\\040b z\n${line}`, line],
    [{ path: "none", state: "absent_from_fstab" }, `/s none swap\n/t none swap\n${line}`, line],
  ])(
    "with %j adds, updates or removes the entry in the fstab %j only if needed",
    async (args, table, after) => {
      expect(await textAfter("mount", { state: "present", ...args }, host(table))).toBe(after);
    },
  );

  test.each<[JsonObject, string, string[]]>([
    [{ state: "unmounted" }, line, ["umount /m"]],
    [{ state: "unmounted" }, "", []],
    [{ state: "absent_from_fstab" }, line, ['write /etc/fstab ""']],
    [{ state: "remounted" }, line, [`sh -c 'mount "$@" -o remount || { umount "$1" && mount "$@"; }' sh /m`]],
    [{ state: "remounted", opts: "ro" }, line, ["mount -o remount,ro /m"]],
    [{ ...entry, state: "ephemeral" }, line, [expect.stringMatching(/ ext4 defaults \/dev\/a options \/m$/)]],
  ])(
    "with %j plans only the steps that the state requires while %j is mounted",
    async (args, mounts, steps) => {
      expect(await stepsOf("mount", { path: "/m", ...args }, host(line, mounts))).toEqual(steps);
    },
  );
});

describe("sysctl", () => {
  test.each<[JsonObject, string, string | undefined]>([
    [{ value: "Yes" }, "", "a.b=1\n"],
    [{ value: "off" }, "", "a.b=0\n"],
    [{ value: "1" }, "-a/b = 1\n", undefined],
    [{ value: "1" }, "a.b=2\na.b=1\n", undefined],
    [{ value: "1" }, " x = 1\na.b=1\n; c = d\na.b=2\n", "x=1\na.b=1\n; c = d\n"],
    [{ state: "absent" }, "#a.b=1\n x = 1\n", undefined],
  ])("with %j rewrites the file %j only if the setting differs", async (args, content, after) => {
    const answers = { "path /etc/sysctl.conf": { content } };
    expect(await textAfter("sysctl", { name: "a.b", ...args }, answers)).toBe(after);
  });

  test("a multi-number value matches regardless of the kernel's whitespace", async () => {
    const answers = { "path /etc/sysctl.conf": { content: "a=1  2\n" }, ...scriptPrints("1\t2") };
    expect(await stepsOf("sysctl", { name: "a", value: "1  2", sysctl_set: true }, answers)).toEqual([]);
  });
});

test("debconf supports the vtype seen, the unseen option and empty values", async () => {
  const args = { name: "p", question: "q", vtype: "seen", value: "true", unseen: true };
  expect(await stepsOf("debconf", args, scriptPrints("value x", "seen"))).toEqual([]);
  expect(await stepsOf("debconf", args, scriptPrints("value true"))).toEqual([
    'debconf-set-selections -u <<< "p q seen true\\n"',
  ]);
  const empty = { name: "p", question: "q", vtype: "string", value: "" };
  expect(await stepsOf("debconf", empty, scriptPrints("value "))).toEqual([]);
  expect(await stepsOf("debconf", empty)).toHaveLength(1);
});

test("getent passes the service before the database, and splits at the given separator", async () => {
  const args = { database: "hosts", key: "k", service: "files", split: ";" };
  expect((await planModule("getent", args)).questions).toMatchObject([
    { args: ["-s", "files", "hosts", "k"] },
  ]);
  expect((await planModule("getent", { database: "hosts" })).questions).toMatchObject([{ args: ["hosts"] }]);
  const { result } = await summarizeModule("getent", args, scriptPrints("k;a b;c"));
  expect(result).toEqual({ ansible_facts: { getent_hosts: { k: ["a b", "c"] } } });
});

test("apt_repository keeps a relative filename inside sources.list.d", async () => {
  const args = { repo: "deb http://x y z", filename: "a/b", update_cache: false };
  expect(await stepsOf("apt_repository", args)).toEqual([
    'write /etc/apt/sources.list.d/b.list 0644 "deb http://x y z\\n"',
  ]);
});

test("docker_network sends every argument to the Docker Engine under its API name", async () => {
  const pool = { subnet: "s", iprange: "r", gateway: "g", aux_addresses: { a: "1" } };
  const { plan } = await planModule(
    "docker_network",
    {
      name: "n",
      driver_options: { o: "1" },
      ipam_driver: "d",
      ipam_driver_options: { i: "2" },
      ipam_config: [pool],
      ingress: true,
      config_only: false,
      config_from: "c",
      scope: "swarm",
      attachable: true,
      internal: false,
    },
    scriptPrints("[]"),
  );
  const [step] = plan.steps;
  const body = step?.do === "run" ? new TextDecoder().decode(step.stdin) : "";
  expect(JSON.parse(body.slice(body.indexOf("{")))).toEqual({
    Name: "n",
    Driver: "bridge",
    Options: { o: "1" },
    Ingress: true,
    ConfigOnly: false,
    Scope: "swarm",
    ConfigFrom: { Network: "c" },
    Attachable: true,
    Internal: false,
    IPAM: {
      Driver: "d",
      Options: { i: "2" },
      Config: [{ Subnet: "s", IPRange: "r", Gateway: "g", AuxiliaryAddresses: { a: "1" } }],
    },
  });
});

describe("unarchive", () => {
  const remote = { src: "/a", dest: "/d", remote_src: true };
  const host = (...lines: string[]): FakeResults => ({
    "path /d": { type: "directory" },
    ...scriptPrints(...lines),
  });
  test.each<[string, JsonObject, string]>([
    ["tar", { keep_newer: true, include: ["x"] }, "tar -x -f /a -C /d --keep-newer-files -- x"],
    ["zip", { keep_newer: true, include: ["x"] }, "unzip -uo /a x -d /d"],
    ["zip", { exclude: ["x", "y"], extra_opts: ["-j"] }, "unzip -o -j /a -x x y -d /d"],
  ])(
    "passes the task's options to tar or unzip when extracting a %s with %j",
    async (kind, args, command) => {
      const [step = ""] = await stepsOf(
        "unarchive",
        { ...remote, ...args },
        host("verdict differs", `kind ${kind}`),
      );
      expect(step.slice(-command.length)).toBe(command);
      expect(step.includes("in place")).toBe("keep_newer" in args);
    },
  );

  test.each([
    ["504b0304", "ZipArchive"],
    ["1f8b0800", "TgzArchive"],
    ["61626364", "TarArchive"],
  ])(
    "an archive that starts with the hex bytes %s has its result's handler field set to %s",
    async (begin, handler) => {
      const { result } = await summarizeModule("unarchive", remote, host(`packed ${begin}`, "verdict same"));
      expect(result).toMatchObject({ handler });
    },
  );

  test.each([
    ["-rw-r--r--", 0],
    ["-rw-rw-r--", 1],
    ["drw-r--r--", 1],
  ])(
    "a symbolic mode is applied only if it would change the mode of an extracted file (file's mode: %s)",
    async (letters, count) => {
      const answers = host(`mode ${letters}`, "verdict same", "kind tar");
      expect(await stepsOf("unarchive", { ...remote, mode: "go-w,u+X" }, answers)).toHaveLength(count);
    },
  );
});

test.each<[string, JsonObject, boolean]>([
  ["deb822_repository", { name: "a", uris: "u" }, false],
  ["deb822_repository", { name: "a", suites: "s" }, false],
  ["known_hosts", { name: "a" }, false],
  ["mount", { path: "/m", state: "present", src: "s" }, false],
  ["mount", { path: "/m", state: "ephemeral", fstype: "t" }, false],
  ["hostname", { name: "a".repeat(64) }, true],
  ["hostname", { name: "a".repeat(65) }, false],
  ["hostname", { name: "a-" }, false],
  ["debconf", { name: "p", question: "q", vtype: "string" }, false],
  ["timezone", {}, false],
  ["sysvinit", { name: "u" }, false],
])("%s validates its arguments (arguments: %j, accepted: %s)", async (name, args, wanted) =>
  expect(await acceptsArgs(name, args)).toBe(wanted),
);
