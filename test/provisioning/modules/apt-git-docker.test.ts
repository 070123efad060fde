/** How the apt, apt key and source, git and Docker image modules interpret a host's query results. */
import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { isUpdateListsStep, updateListsStep } from "../../../src/provisioning/modules/apt/apt-command.ts";
import {
  acceptsArgs,
  checkedPathsIn,
  type FakeResults,
  planModule,
  requestsIn,
  scriptPrints,
  summarizeModule,
  untrustedPathResult,
} from "./run-module.ts";

describe("apt", () => {
  const now = Date.UTC(2026, 0, 2) / 1000;
  const lists = (count = 1, age = 0) => scriptPrints(`lists ${count}`, `fetched ${now - age}`);
  const installed = { "package a": { version: "1", candidate: "2" } };

  test.each<[JsonObject, number, number, boolean]>([
    [{ cache_valid_time: 1 }, 1, 1, true],
    [{ update_cache: true }, 1, 0, true],
    [{ cache_valid_time: 1 }, 1, 0, false],
    [{ cache_valid_time: 60 }, 0, 0, true],
    [{ name: "a" }, 0, 0, false],
    [{ name: "b", state: "absent" }, 0, 0, false],
  ])(
    "runs apt-get update only if the task needs fresher lists (arguments: %j, lists: %i, age: %i s, updates: %s)",
    async (args, count, age, fetches) => {
      const { plan } = await planModule("apt", args, { ...lists(count, age), ...installed });
      const options = { lock_timeout: 60, update_cache_retries: 5, update_cache_retry_max_delay: 12 };
      expect(plan.steps.filter(isUpdateListsStep)).toEqual(
        fetches ? [updateListsStep(options, count > 0)] : [],
      );
    },
  );

  test.each<[JsonObject, FakeResults, string[]]>([
    [{ name: ["b=2", "c"] }, { "package c": { installed: false, candidate: "3" } }, ["", "b 2\nc 3\n"]],
    [{ name: "a" }, installed, []],
    [{ name: "a", state: "latest" }, { "package a": { version: "1" } }, []],
    [{ name: "a", state: "absent" }, { "package a": {} }, ["a installed\n", ""]],
    [{ name: "a=2" }, { ...installed, "script 1": { stdout: "a\n" } }, ["a 1\n", "a 2\n"]],
    [
      { name: ["b*", "a"], state: "latest" },
      { ...installed, "script 1": { stdout: "Inst a [1] (2 x)\n" } },
      ["a 1\n", "a 2\n"],
    ],
    [
      { name: ["b*", "a"] },
      { ...installed, "script 1": { stdout: "Inst a [1] (2 x)\nInst bc (3 x)\n" } },
      ["", "bc 3\n"],
    ],
  ])("with %j and the host state %j shows the diff %j", async (args, answers, sides) => {
    const { plan } = await planModule("apt", args, { ...lists(), ...answers });
    expect(plan.diffs.flatMap(({ before, after }) => [before, after])).toEqual(sides);
  });

  test.each([
    ["a,b,c,d,e,f", ["install b, c, d, e, f", "keep a"]],
    ["b,c,d,e,f,g", ["install b, c, d, e, f and 1 more"]],
  ])(
    "names at most five packages when describing an action, and marks auto-installed packages as manual (name: %s)",
    async (name, whys) => {
      expect(
        (await planModule("apt", { name }, { ...lists(), ...installed, "script 2": { stdout: "a\n" } })).whys,
      ).toEqual(whys);
    },
  );

  test("resolves a wildcard package name only after updating the package lists", async () => {
    const { plan } = await planModule(
      "apt",
      { name: "b*", update_cache: true },
      { ...lists(), "script 1": { stdout: "Inst bc (3 x)\n" } },
    );
    expect([plan.steps.map(isUpdateListsStep), plan.again]).toEqual([[true], true]);
  });

  test("detects an unknown package among other errors", async () => {
    const said = { stdout: "E: Something else\nE: Unable to locate package b*\n" };
    expect((await summarizeModule("apt", { name: "b*" }, { ...lists(), "script 1": said })).fail).toBe(
      "No package(s) matching 'b*' available",
    );
  });

  test.each([
    ["E: Unable to locate package a", undefined],
    ["E: Sub-process /usr/bin/dpkg returned an error code (1)", 100],
  ])("a failure registers rc unless a package is unknown (stderr: %s, rc: %s)", async (stderr, rc) => {
    const task = await planModule("apt", { name: "a" }, lists());
    const result = task.result({ failed: true, ends: { ok: false, code: 100, stderr: Buffer.from(stderr) } });
    expect([result?.rc, result?.stderr]).toEqual([rc, rc && stderr]);
  });

  test.each([false, true])(
    "registers an upgrade's output as msg unless it failed (failed: %s)",
    async (failed) => {
      const task = await planModule(
        "apt",
        { upgrade: "dist" },
        { ...lists(), "script 1": { stdout: "Inst a [1] (2 x)\n" } },
      );
      const result = task.result({
        failed,
        printed: "out",
        ends: { ok: !failed, stderr: Buffer.from("e\nf") },
      });
      expect([result?.msg, result?.stdout_lines, result?.stderr_lines]).toEqual([
        failed ? undefined : "out",
        ["out"],
        ["e", "f"],
      ]);
    },
  );
});

const armour =
  "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nmAYEAQIDBAU=\n=abcd\n-----END PGP PUBLIC KEY BLOCK-----\n";

describe("apt_key", () => {
  const fingerprint = createHash("sha1")
    .update(Buffer.from("990006040102030405", "hex"))
    .digest("hex")
    .toUpperCase();

  test.each<[string, boolean]>([
    ["0xabcdef01", true],
    ["A".repeat(40), true],
    ["A".repeat(41), false],
    ["abcdef0", false],
    ["gabcdef01", false],
    ["abcdef01g", false],
  ])("a key ID must have 8 to 40 hex digits (ID: %s, valid: %s)", async (id, is) => {
    expect(await acceptsArgs("apt_key", { id, state: "absent" })).toBe(is);
  });

  test.each([
    ["url", "https://h/k"],
    ["file", "/k"],
    ["data", armour],
  ])(
    "a key given by %s is saved in a file named after a hash of that argument, and the task registers the key's real ID",
    async (name, value) => {
      const answers = { "path /k": { content: armour }, "http https://h/k": { body: armour } };
      const task = await planModule("apt_key", { [name]: value, validate_certs: false }, [
        answers,
        answers,
        answers,
      ]);
      const digest = createHash("sha256").update(value).digest("hex").slice(0, 16).toUpperCase();
      const id = fingerprint.slice(-16);
      expect([task.whys, task.result()]).toEqual([
        [`write /etc/apt/trusted.gpg.d/provision-${digest}.asc`],
        { id, key_id: id, fp: id, short_id: "F70D672D", before: [] },
      ]);
    },
  );

  test("a key in another file counts as present, whether given as data or by ID", async () => {
    const held = { "script 0": { stdout: "/etc/apt/trusted.gpg\n" } };
    const tasks = [
      await planModule("apt_key", { data: armour }, held),
      await planModule("apt_key", { id: fingerprint }, held),
    ];
    expect(tasks.map(({ plan }) => [plan.fail, plan.steps])).toEqual([
      [undefined, []],
      [undefined, []],
    ]);
    expect((await summarizeModule("apt_key", { id: fingerprint })).fail).toContain("gives no source");
  });

  test("deb822_repository rejects a file: URL as signed_by", async () => {
    const source = { name: "a", uris: "u", suites: "s" };
    expect(await acceptsArgs("deb822_repository", { ...source, signed_by: "/k" })).toBe(true);
    expect(await acceptsArgs("deb822_repository", { ...source, signed_by: "file:///k" })).toBe(false);
  });

  test("a key given by file is removed from a keyring by its fingerprint", async () => {
    const answers = { "path /k": { content: armour }, "path /r": { content: armour } };
    const { runs, scripts } = await planModule("apt_key", { file: "/k", keyring: "/r", state: "absent" }, [
      answers,
      answers,
    ]);
    expect([scripts[0]?.args, runs.map(({ argv }) => argv.slice(4))]).toEqual([
      [fingerprint, "/r"],
      [["/r", fingerprint]],
    ]);
  });

  test("a key file with an untrusted path is rejected", async () => {
    expect(
      (await summarizeModule("apt_key", { file: "/k" }, { "path /k": { distrust: "a link" } })).fail,
    ).toBe("a link");
  });

  test("a keyring is ASCII-armored only if its name ends in .asc", async () => {
    const [step] = (await planModule("apt_key", { data: armour, keyring: "/r.asc.gpg" })).plan.steps;
    expect(step).toMatchObject({ from: { bytes: Buffer.from("9806040102030405", "hex") } });
  });
});

test.each<[string, JsonObject]>([
  ["apt_key", { url: "https://h/k" }],
  ["authorized_key", { user: "u", key: " https://h/k\n" }],
])("%s checks the server's certificate unless validate_certs is false", async (name, args) => {
  const request = async (more: JsonObject) =>
    requestsIn((await planModule(name, { ...args, ...more }, [{}, {}])).questions);
  expect([await request({}), await request({ validate_certs: false })]).toMatchObject([
    [{ url: "https://h/k", validateCerts: true }],
    [{ url: "https://h/k", validateCerts: false }],
  ]);
});

describe("apt_repository", () => {
  const path = "/etc/apt/sources.list.d/x.list";
  const holding = (text: string) => ({ "script 0": { stdout: `${path}\0${text.length}\n${text}` } });

  test("appends a new line, and omits an existing file from sources_added", async () => {
    const task = await planModule(
      "apt_repository",
      { repo: " deb http://h a b ", filename: "x" },
      holding("#\n#"),
    );
    expect([task.plan.diffs, task.result()?.sources_added]).toEqual([
      [{ path, before: "#\n#", after: "# \n# \ndeb http://h a b\n" }],
      [],
    ]);
  });

  test("uncomments a matching source in place, and does not apply mode to a file that the task did not name", async () => {
    const args = { repo: "deb http://h a b", filename: "y", mode: "0600", update_cache: false };
    const { steps } = await summarizeModule("apt_repository", args, holding("# a\n \t#  deb http://h a b\n"));
    expect(steps).toEqual([`write ${path} 0644 "# a\\ndeb http://h a b\\n"`]);
  });

  test("removes a file that becomes empty", async () => {
    const args = { repo: "deb http://h a b", state: "absent", update_cache: false };
    expect((await planModule("apt_repository", args, holding("deb http://h a b\n"))).commands).toEqual([
      `rm -f -- ${path}`,
    ]);
  });
});

describe("deb822_repository", () => {
  test("with state absent removes the source file and both key files, whose names are derived as in Ansible", async () => {
    const paths = ["sources.list.d/a-b-cd1.sources", "keyrings/a-b-cd1.asc", "keyrings/a-b-cd1.gpg"].map(
      (name) => `/etc/apt/${name}`,
    );
    const there = Object.fromEntries(paths.map((path) => [`path ${path}`, {}]));
    const { commands } = await planModule(
      "deb822_repository",
      { name: "A _B_c.d+1", state: "absent" },
      there,
    );
    expect(commands).toEqual(paths.map((path) => `rm -f -- ${path}`));
  });

  test("indents a multiline key and does not fetch a URL inside it", async () => {
    const task = await planModule("deb822_repository", {
      name: "n",
      uris: "u",
      suites: "s",
      signed_by: "\n  a https://h \n \nb\n",
    });
    expect([requestsIn(task.questions), task.result()?.repo]).toEqual([
      [],
      "X-Repolib-Name: n\nSigned-By:\n    a https://h\n    .\n    b\nSuites: s\nTypes: deb\nURIs: u\n",
    ]);
  });

  test.each([
    ["allow_downgrade_to_insecure", "Allow-Downgrade-To-Insecure"],
    ["allow_insecure", "Allow-Insecure"],
    ["allow_weak", "Allow-Weak"],
    ["by_hash", "By-Hash"],
    ["check_date", "Check-Date"],
    ["check_valid_until", "Check-Valid-Until"],
    ["enabled", "Enabled"],
    ["pdiffs", "Pdiffs"],
    ["trusted", "Trusted"],
  ])("writes the argument %s as the field %s", async (name, field) => {
    const { result } = await summarizeModule("deb822_repository", {
      name: "n",
      uris: "u",
      suites: "s",
      [name]: false,
    });
    expect(String(result?.repo).match(/^.*: no$/gm)).toEqual([`${field}: no`]);
  });
});

describe("git", () => {
  const [a, b, c] = ["a".repeat(40), "b".repeat(40), "c".repeat(40)];
  const refs = [
    "refs",
    "ref: refs/heads/main\tHEAD",
    `${a}\tHEAD`,
    `${a}\trefs/heads/main`,
    `${b}\trefs/tags/v1`,
    `${c}\trefs/pull/7`,
  ];
  const there = (head: string, ...more: string[]) =>
    scriptPrints("exists", `head ${head}`, "url r", ...more, ...refs);
  const task = { repo: "r", dest: "/d", remote: "up", recursive: false };
  const told = async (args: JsonObject, answers: FakeResults) =>
    (await planModule("git", { ...task, ...args }, answers)).runs.flatMap(({ argv }) =>
      argv.includes("git") ? argv.slice(argv.indexOf("git") + 1).join(" ") : [],
    );

  test.each<[JsonObject, ...string[]]>([
    [{ depth: 2 }, "clone --origin up --depth 2 -- r /d"],
    [
      { version: "main" },
      "clone --origin up -- r /d",
      "-C /d checkout --force -B main --track refs/remotes/up/main",
    ],
    [{ version: "tags/v1", single_branch: true }, "clone --origin up --branch v1 --single-branch -- r /d"],
    [{ version: c, depth: 2 }, "clone --origin up -- r /d", `-C /d checkout --force ${c}`],
    [{ version: c, bare: true }, "clone --bare -- r /d", "-C /d config remote.up.url r"],
    [
      { version: "origin/main", remote: "origin", depth: 2 },
      "clone --origin origin --branch main --depth 2 -- r /d",
      "-C /d checkout --force refs/remotes/origin/main",
    ],
    [{ version: "v1" }, "clone --origin up -- r /d", "-C /d checkout --force refs/tags/v1"],
    [{ refspec: "x:y", depth: 2 }, "clone --origin up --depth 2 -- r /d", "-C /d fetch --depth 2 up x:y"],
    [{ verify_commit: true, update: false }, "clone --origin up -- r /d", "-C /d verify-commit HEAD"],
    [
      { version: "ccccccc" },
      "clone --origin up -- r /d",
      "-C /d checkout --force ccccccc",
      "-C /d rev-parse HEAD",
    ],
  ])(
    "a missing repository is cloned and checked out as the task specifies (arguments: %j)",
    async (args, ...commands) => {
      expect(await told(args, scriptPrints(...refs))).toEqual(commands);
    },
  );

  const fetch = "-C /d fetch --tags --force up +refs/heads/*:refs/remotes/up/*";
  const fetched = [`local refs/remotes/up/main ${a}`, `local refs/tags/v1 ${b}`];
  const toMain = [`-C /d checkout --force -B main refs/remotes/up/main --`, `-C /d reset --hard ${a} --`];
  test.each<[JsonObject, FakeResults, ...string[]]>([
    [{ version: "main" }, there(a, "branch main", "lacks-submodule", ...fetched)],
    [{ version: "v1" }, there(b, ...fetched)],
    [{ version: "v1", depth: 1 }, there(b, `local refs/tags/v1 ${b}`)],
    [{ version: "v1", single_branch: true }, there(b, `local refs/tags/v1 ${b}`)],
    [{ version: b }, there(b, ...fetched)],
    [{ version: b.slice(0, 8) }, there(b, ...fetched)],
    [{ version: b }, there(b), fetch, `-C /d checkout --force ${b} --`, `-C /d reset --hard ${b} --`],
    [
      { version: "main", single_branch: true },
      there(a, "branch main"),
      "-C /d fetch --tags --force up +refs/heads/main:refs/remotes/up/main",
      ...toMain,
    ],
    [{ update: false }, there(b)],
    [{ version: "main" }, there(a, "branch main"), fetch, ...toMain],
    [{ force: true }, there(b), fetch, ...toMain],
    [{ version: "main" }, there(a), fetch, ...toMain],
    [{ refspec: "x:y", clone: false }, there(b), `${fetch} x:y`, ...toMain],
    [{ verify_commit: true }, there(a, "branch main"), fetch, ...toMain, "-C /d verify-commit HEAD"],
    [{ version: "v1" }, there(a), fetch, `-C /d checkout --force ${b} --`, `-C /d reset --hard ${b} --`],
  ])(
    "an existing checkout is fetched and reset to the requested version only as needed (arguments: %j, host state: %j)",
    async (args, answers, ...commands) => {
      expect(await told(args, answers)).toEqual(commands);
    },
  );

  test("a checkout that belongs to another user is reported as such, except in check mode", async () => {
    const stdout = ["exists", "head ", "url ", ...refs, ""].join("\n");
    const answers = { "script 0": { stdout, stderr: "git config --global --add safe.directory /d" } };
    const said = async (check: boolean) =>
      JSON.stringify((await planModule("git", task, answers, { check })).plan);
    expect(await said(false)).toContain("belongs to another user");
    expect(await said(true)).not.toContain("belongs to another user");
  });

  test("check mode does not fetch only to verify a signature", async () => {
    expect(
      (await planModule("git", { ...task, verify_commit: true }, there(a, "branch main"), { check: true }))
        .whys,
    ).toEqual([]);
  });

  test.each([
    [
      "http://ann:p%40ss@h:81/a@b",
      "http://h:81/a@b",
      expect.stringContaining(`'provision.login=${btoa("username=ann\npassword=p@ss\n")}'`),
    ],
    ["https://:pw@h/r", "https://h/r", expect.stringContaining("'http.https://h.followRedirects=false'")],
    ["https://ann@h/r", "https://ann@h/r", ""],
    ["ssh://ann:pw@h/https://r", "ssh://ann:pw@h/https://r", ""],
    ["h:~/r", "h:~/r", ""],
    ["~/r", "file:///root/r", ""],
  ])(
    "the password in an HTTP repo URL is kept out of git's arguments and the printed description (repo: %s, shown as: %s)",
    async (repo, address, config) => {
      const { scripts, whys } = await planModule(
        "git",
        { ...task, repo, accept_hostkey: true },
        scriptPrints(...refs),
      );
      const ssh = "-o BatchMode=yes -o StrictHostKeyChecking=no";
      expect([scripts[0]?.args, whys[1]]).toEqual([
        ["git", "/d", address, "up", "", ssh, config, ""],
        `clone ${address}`,
      ]);
    },
  );

  test.each<[Record<string, string>, string]>([
    [{ GIT_SSH: "/my ssh" }, "'/my ssh'"],
    [{ GIT_SSH: "/my ssh", GIT_SSH_COMMAND: "ssh -4" }, "ssh -4"],
    [{}, "of-login"],
  ])(
    "ssh_opts are appended to the SSH command from the task's environment, or else the login user's: %j",
    async (environment, ssh) => {
      const { runs } = await planModule("git", { ...task, ssh_opts: "-v" }, there(b, "ssh of-login"), {
        context: { call: { environment } as never },
      });
      expect(runs[0]?.env).toEqual({
        GIT_TERMINAL_PROMPT: "0",
        LC_ALL: "C.UTF-8",
        GIT_SSH_COMMAND: `${ssh} -o BatchMode=yes -v`,
      });
    },
  );

  test.each([
    ["/r", ["read /r"]],
    ["file:///r", ["read /r"]],
    ["~/r", ["read /root/r"]],
    ["https://h/r", []],
  ])(
    "with the repo %s, every local path passed to git is checked for untrusted symlinks",
    async (repo, read) => {
      const { scripts } = await planModule("git", { ...task, repo, key_file: "~/k", reference: "~/ref" });
      expect(checkedPathsIn(scripts[0]?.sh)).toEqual([
        "file /root/k",
        ...read,
        "read /root/ref",
        "use /d/.git",
      ]);
    },
  );

  test("a checkout on a branch that the remote does not have fails the task with a hint", async () => {
    expect((await planModule("git", task, there(b, "branch mine", "own-branch"))).plan).toMatchObject({
      fix: 'to leave that branch, name another: "version: main"',
      registers: { msg: "Failed to checkout branch mine" },
    });
  });

  test.each<[JsonObject, FakeResults, JsonObject]>([
    [{ update: false }, scriptPrints(...refs), { before: null, after: a }],
    [{ repo: "s" }, there(b), { before: b, after: a, remote_url_changed: true }],
    [{ clone: false, version: "v9" }, scriptPrints(...refs), { changed: true, before: null, after: "v9" }],
    [{ clone: false }, { "script 0": { code: 128 } }, { before: null, after: null }],
  ])("the arguments %j on the host state %j register %j", async (args, answers, result) => {
    expect((await planModule("git", { ...task, ...args }, answers)).result()).toEqual(result);
  });
});

describe("Docker", () => {
  const found = (...all: JsonObject[]) => ({ stdout: JSON.stringify(all) });
  const image = { "script 0": found({ Id: "sha256:abc" }) };
  const id = `sha256:${"1".repeat(64)}`;
  const build = { name: "app", source: "build", build: { path: "~/b" } };
  const folder = { "path /root/b": { type: "directory" } };

  test.each<[JsonObject, boolean]>([
    [{ source: "build", build: { path: "/b" } }, false],
    [{ source: "local" }, true],
    [{ source: "local", push: true, repository: "r" }, true],
  ])(
    "docker_image accepts an image ID as name only for an existing image (arguments: %j, accepted: %s)",
    async (args, goes) => {
      expect(await acceptsArgs("docker_image", { name: id, ...args })).toBe(goes);
    },
  );

  test.each<[string, JsonObject, string[]]>([
    [
      "docker_image",
      { ...build, load_path: "~/l", archive_path: "/a" },
      ["file /root/l", "use /a", "use /root/b"],
    ],
    [
      "docker_container",
      { name: "c", image: "i", volumes: ["/:/host", "~/a:/a", "na.med:/n"] },
      ["use /", "use /root/a"],
    ],
  ])("%s checks the paths in %j and fails on an untrusted one", async (name, args, paths) => {
    const { scripts, plan } = await planModule(name, args, { "script 2": untrustedPathResult });
    expect([checkedPathsIn(scripts[2]?.sh), plan.fail]).toEqual([paths, "a link of eve"]);
  });

  test.each([1, 2, 3])(
    "docker_container fails with Docker's error if it cannot inspect a container, image or network (failing call: %i)",
    async (index) => {
      const args = { name: "c", image: "i", pid_mode: "container:o", networks: [{ name: "n" }] };
      expect(
        (
          await summarizeModule("docker_container", args, {
            [`script ${index}`]: { code: 1, stderr: "broken" },
          })
        ).fail,
      ).toBe("broken");
    },
  );

  test("docker_container rejects an env_file with an untrusted path", async () => {
    const answers = { "path /e": { distrust: "a link" } };
    expect(
      (await summarizeModule("docker_container", { name: "c", image: "i", env_file: "/e" }, answers)).fail,
    ).toBe("a link");
  });

  test("docker_image's stdout contains only the build output", async () => {
    const built = await planModule("docker_image", build, folder);
    const named = await planModule("docker_image", { ...build, repository: "r" }, [folder, image]);
    const steps = [...built.plan.steps, ...named.plan.steps];
    expect([steps.length, named.result({ steps, printed: "said\n" })?.stdout]).toEqual([2, "said"]);
  });

  test("docker_container with state absent does not need its env_file", async () => {
    expect(
      (await summarizeModule("docker_container", { name: "c", state: "absent", env_file: "/e" })).fail,
    ).toBeUndefined();
  });

  test("build arguments are passed in the environment, except those that would affect the docker client", async () => {
    const names = ["HOME", "LD_X", "DOCKER_CONFIG", "BUILDKIT_X", "BUILDX_X", "MY_PATH", "PATHS", "DOCKER_X"];
    const args = {
      ...build,
      build: { path: "~/b", args: Object.fromEntries(names.map((name) => [name, "v"])) },
    };
    const [step] = (await planModule("docker_image", args, folder)).runs;
    expect([step?.env, step?.argv.filter((word) => word.endsWith("=v")), step?.argv.at(-1)]).toEqual([
      { MY_PATH: "v", PATHS: "v", DOCKER_X: "v" },
      names.slice(0, 5).map((name) => `${name}=v`),
      "/root/b",
    ]);
  });

  test("a build path must be a directory", async () => {
    expect((await summarizeModule("docker_image", build, { "path /root/b": {} })).fail).toBe(
      'build: there is no directory "~/b" on the host',
    );
  });

  const pull = { name: "app", source: "pull" };
  test.each<[JsonObject, FakeResults[], boolean, object]>([
    [pull, [image], false, { steps: [] }],
    [{ ...pull, force_source: true }, [image], true, { again: true, steps: ["pull app:latest"] }],
    [
      { ...pull, force_source: true },
      [image, { "script 0": found({ Id: "other" }) }],
      false,
      { hasChanged: true, steps: [] },
    ],
    [{ ...pull, push: true }, [{}, image], false, { unchanged: true, steps: ["push app:latest"] }],
    [
      { ...pull, repository: "r", force_tag: true },
      [{ ...image, "script 1": image["script 0"] }],
      false,
      { steps: [] },
    ],
    [
      { ...pull, archive_path: "/a" },
      [{}, { ...image, "script 1": { stdout: 'abc "app:latest"' } }],
      false,
      { steps: [] },
    ],
    [
      { name: id, source: "local", archive_path: "/a" },
      [{ ...image, "script 1": { stdout: "abc" } }],
      false,
      { steps: [] },
    ],
  ])(
    "docker_image with %j pulls, pushes, tags or archives only as needed (Docker's responses: %j, check mode: %s)",
    async (args, rounds, check, wanted) => {
      const { plan, whys } = await planModule("docker_image", args, rounds, { check });
      expect({ ...plan, steps: whys }).toEqual({ diffs: [], ...wanted });
    },
  );

  test("docker_image registers only the actions that succeeded", async () => {
    const task = await planModule("docker_image", { ...pull, repository: "r:1", archive_path: "/a" }, image);
    expect([task.whys, task.result()?.actions, task.result({ ends: { ok: false } })?.actions]).toEqual([
      ["write app:latest to /a", "tag app:latest as r:1"],
      ["Archived image app:latest to /a", "Tagged image app:latest r:1"],
      [],
    ]);
  });

  test.each<[string[], string[]]>([
    [[], []],
    [["b"], ["connect b to n", "disconnect a from n"]],
  ])(
    "docker_network with connected: %j disconnects unlisted containers only if the list is not empty",
    async (connected, whys) => {
      const network = found({ Name: "n", Driver: "bridge", Containers: { 1: { Name: "a" } } });
      const task = await planModule("docker_network", { name: "n", connected }, { "script 0": network });
      expect([task.scripts[0]?.args, task.whys]).toEqual([["docker", "network", "inspect", "--", "n"], whys]);
    },
  );
});
