/** The shell scripts that compare, copy, extract and chown whole directories. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { safePathsSh } from "../../../../src/provisioning/host-scripts/sh/safe-paths.ts";
import { homeStep, planUser } from "../../../../src/provisioning/modules/accounts/user-plan.ts";
import {
  planRemoteCopy,
  type RemoteArgs,
  remoteCopyQueries,
  remoteCopyResultQueries,
} from "../../../../src/provisioning/modules/files/copy-remote.ts";
import { directoryContentSh } from "../../../../src/provisioning/modules/files/file-diff.ts";
import {
  recursiveModeSh,
  recursiveOwnerSh,
  timesQuery,
} from "../../../../src/provisioning/modules/files/file-steps.ts";
import {
  compareArchiveSh,
  type ExtractArgs,
  extractSteps,
} from "../../../../src/provisioning/modules/files/unarchive-command.ts";
import { hostFileQueries } from "../../../../src/provisioning/modules/parts/file-url.ts";
import { detectSystemdOfflineSh } from "../../../../src/provisioning/modules/system/in-chroot.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import {
  fakeTreeHost,
  missingProgramsReason,
  silentSuccess,
  successWithOutput,
} from "../parts/fake-tree-host.ts";
import { absent, context, existingPath, octal, userArgs, userState } from "../parts/fixtures.ts";

const asRoot = test.skipIf(because(whyNotRoot));
const tree = "mkdir -p 's/a b' s/empty; printf one >'s/a b/f g'; printf two >s/.h; ln -s .h s/l";
const whole = { "a b": "755", "a b/f g": "644 one", empty: "755", ".h": "644 two", l: "-> .h" };
const all = (value: string) => Object.fromEntries(Object.keys(whole).map((name) => [name, value]));

describe("copying a directory with remote_src", () => {
  const args = (more: Partial<RemoteArgs>) =>
    ({ src: "s/", dest: "d", force: true, backup: false, follow: false, ...more }) as RemoteArgs;
  const [owner, group] = [String(process.getuid?.()), String(process.getgid?.())];

  test.each<[string, Partial<RemoteArgs>, boolean]>([
    ["touch d/more", { owner, group }, false],
    ["printf ONE >'d/a b/f g'", {}, true],
    ["rm d/.h", {}, true],
    ["rmdir d/empty; touch d/empty", {}, true],
    ["ln -sfn other d/l", {}, true],
    ["rm d/l; cp d/.h d/l", { local_follow: true }, false],
    ["mkfifo s/p d/p", {}, false],
    ["mkfifo s/p; touch d/p", {}, true],
    [":", { owner: "54321" }, true],
    [":", { group: "54321" }, true],
    [":", { src: "s/.h" }, false],
  ])(
    "the comparison detects whether the copy is out of date (change: `%s`, arguments: %j, differs: %s)",
    (change, more, differs) => {
      const t = fakeTreeHost();
      t.sh(`${tree}; cp -a s d; ${change}`);
      const { code, stdout, stderr } = t.ask(remoteCopyQueries(args(more), context).differs);
      expect([code, stdout.slice(0, 8), differs ? "" : stderr]).toEqual([0, differs ? "differs\n" : "", ""]);
    },
  );

  test("registers checksums only for files", () => {
    const t = fakeTreeHost();
    t.put("a b", "abc");
    const state = { src: existingPath({ type: "directory" }) } as Parameters<typeof planRemoteCopy>[1];
    const sums = (path: string) =>
      [
        remoteCopyQueries(args({ src: path }), context).sha1,
        remoteCopyResultQueries(args({ dest: path }), state, context).md5,
      ].map((script) => {
        const { stdout, stderr } = t.ask(script);
        return stdout + stderr;
      });
    expect(["a b", "tmp"].map(sums)).toEqual([
      ["a9993e364706816aba3e25717850c26c9cd0d89d\n", "900150983cd24fb0d6963f7d28e17f72\n"],
      ["", ""],
    ]);
  });

  function copy(t: ReturnType<typeof fakeTreeHost>, more: Partial<RemoteArgs>, dest = absent) {
    const state = {
      src: existingPath({ type: "directory", mode: 0o750 }),
      file: { dest },
      differs: true,
      sha1: "",
    };
    const { steps } = planRemoteCopy(
      args({ src: t.at("s/"), dest: t.at("d"), ...more }),
      state as Parameters<typeof planRemoteCopy>[1],
      context,
    );
    expect(steps.map(t.act)).toEqual(steps.map(() => silentSuccess));
  }

  test("keeps the source's modes, including setuid and setgid, in a new copy", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; chmod 4755 s/.h; chmod 2775 s/empty; ln -sfn 'a b/f g' s/l`);
    copy(t, { local_follow: true });
    expect([t.shown("d"), t.tree("d")]).toEqual([
      "750",
      { ...whole, ".h": "4755 two", empty: "2775", l: "644 one" },
    ]);
  });

  test("clears the setgid bit inherited from the parent directory if the task sets a mode", () => {
    const t = fakeTreeHost();
    t.sh("mkdir s; chmod g+s .");
    copy(t, { mode: octal(0o751) });
    expect(t.shown("d")).toBe("751");
  });

  test("keeps identical and unrelated files, and overwrites differing files in place", () => {
    const t = fakeTreeHost();
    t.sh(
      `${tree}; cp -a s d; printf old >'d/a b/f g'; chmod 600 'd/a b/f g' d/.h; ln 'd/a b/f g' d/twin; ln -sfn twin d/l`,
    );
    copy(t, {}, existingPath({ type: "directory" }));
    expect([t.shown("d"), t.tree("d")]).toEqual(["755", { ...whole, ".h": "600 two", twin: "644 one" }]);
  });

  asRoot.each([
    [{ owner: "12", group: "34" }, "12:34"],
    [{ owner: "12" }, "12:0"],
    [{ group: "34" }, "0:34"],
  ])("with %j, copied and existing files get the new owner and lose the setuid bit", (more, whose) => {
    const t = fakeTreeHost();
    t.sh(`${tree}; cp -a s d; rm d/.h d/l; chmod 4755 s/.h; touch d/other`);
    copy(t, more, existingPath({ type: "directory" }));
    expect([t.owners("d"), t.shown("d/.h")]).toEqual([{ ...all(whose), other: whose }, "755 two"]);
  });
});

describe("the file module", () => {
  test("lists the contents of a directory that is to be removed, but nothing for a file or a symlink", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; mv s 's t'; ln -s 's t' link`);
    const listed = (path: string) =>
      t
        .ask({ sh: directoryContentSh, args: [path] })
        .stdout.split(/[\0\n]+/)
        .filter(Boolean)
        .sort();
    expect(["s t", "link", "s t/.h"].map(listed)).toEqual([
      ["ds t/a b", "ds t/empty", "fs t/.h", "fs t/a b/f g", "fs t/l"],
      [],
      [],
    ]);
  });

  test("parses times with their own formats in the host's time zone", () => {
    const t = fakeTreeHost();
    t.env.TZ = "CET-1";
    const times = {
      follow: true,
      modification_time: "2.1.1970",
      modification_time_format: "%d.%m.%Y",
      access_time: "197001010203.04",
      access_time_format: "%Y%m%d%H%M.%S",
    };
    expect(t.ask(timesQuery(times))).toEqual(
      successWithOutput("197001020000.00 82800", "197001010203.04 3784"),
    );
  });

  test.each(["755", "777"])(
    "skips symlinks when setting modes recursively (subdirectory mode %s)",
    (bits) => {
      const t = fakeTreeHost();
      t.sh(
        `${tree}; chmod ${bits} s/empty; printf x >out; ln -s ../out s/o; printf x >s/..x; printf x >'s/a b/.h'`,
      );
      const files = {
        "a b/f g": "640 one",
        ".h": "640 two",
        "..x": "640 x",
        "a b/.h": "640 x",
        l: "-> .h",
        o: "-> ../out",
      };
      expect(t.ask({ sh: recursiveModeSh, args: ["s", "o=", "755=711"] })).toEqual(silentSuccess);
      expect([t.shown("s"), t.shown("out"), t.tree("s")]).toEqual([
        "710",
        "644 x",
        { ...files, "a b": "710", empty: bits === "777" ? "770" : "710" },
      ]);
      expect(t.ask({ sh: recursiveModeSh, args: ["s", "", "710=700"] })).toEqual(silentSuccess);
      expect(t.tree("s")).toMatchObject({ ...files, "a b": "700" });
    },
  );

  asRoot.each([
    ["chown", "12:0"],
    ["chgrp", "0:12"],
  ])("a recursive %s skips symlink targets and files that already have that owner", (program, whose) => {
    const t = fakeTreeHost();
    t.sh(
      `${tree}; mkdir o; touch o/f; ln -sfn ../o/f s/l; ${program} 12 s/.h; chmod 4755 s/.h; ${program} 56 s/empty`,
    );
    expect(t.ask({ sh: recursiveOwnerSh, args: ["s", program, "12"] })).toEqual(silentSuccess);
    expect([t.owners("s"), t.owners("o"), t.shown("s/.h")]).toEqual([all(whose), { f: "0:0" }, "4755 two"]);
  });

  test("changes the owner of every file with chown -R if chown does not support --from", () => {
    const t = fakeTreeHost({ chown: "" });
    t.sh("mkdir s");
    t.ask({ sh: recursiveOwnerSh, args: ["s", "chown", "12"] });
    expect(t.calls()).toEqual(["chown|--help", "chown|-R|-h|--|12|."]);
  });

  test("computes digests only for files", () => {
    const t = fakeTreeHost();
    t.put("a b", "abc");
    expect(["a b", "tmp"].map((path) => t.ask(hostFileQueries(path, ["md5", "sha1"]).digests))).toEqual([
      successWithOutput(
        "md5 900150983cd24fb0d6963f7d28e17f72",
        "sha1 a9993e364706816aba3e25717850c26c9cd0d89d",
      ),
      silentSuccess,
    ]);
  });
});

test.each([
  ["/", "", ""],
  ["/", "1", "offline\n"],
  ["tmp", "", "offline\n"],
  ["none", "0", ""],
])(
  "systemd counts as offline in a chroot or with SYSTEMD_OFFLINE=1 (root of PID 1: %s, SYSTEMD_OFFLINE: %j, output: %j)",
  (root, offline, stdout) => {
    const t = fakeTreeHost();
    t.env.SYSTEMD_OFFLINE = offline;
    t.sh(`mkdir -p proc/1; ln -s "${root === "/" ? root : t.at(root)}" proc/1/root`);
    expect(t.ask({ sh: detectSystemdOfflineSh, args: [] })).toEqual({ ...silentSuccess, stdout });
  },
);

describe.skipIf(because(missingProgramsReason("zip", "unzip", "busybox")))("unarchive", () => {
  const pack = {
    tar: "tar -cf a -C s .",
    busybox: "tar -cf a -C s .; ln -s $(command -v busybox) bin/tar",
    zip: "(cd s; zip -qr ../a.zip . -x l); mv a.zip a",
  };
  const compare = (
    t: ReturnType<typeof fakeTreeHost>,
    [owner = "", group = "", mode = "", extra = "", ...rest]: readonly string[] = [],
    archive = "a",
  ) => t.ask({ sh: compareArchiveSh(), args: [archive, "d", owner, group, mode, extra, "", ...rest] });

  test.each<[keyof typeof pack, string, string[], string]>([
    ["tar", "touch -d @1 d/.h", [], "differs"],
    ["tar", "printf longer >d/.h", [], "differs"],
    ["tar", "mv d/.h d/o; ln -s o d/.h", [], "same"],
    ["tar", "chmod -R 700 d", [String(process.getuid?.()), String(process.getgid?.()), "0700"], "same"],
    ["tar", ":", ["", "", "0700"], "differs"],
    ["tar", ":", ["54321"], "differs"],
    ["tar", ":", ["", "54321"], "differs"],
    ["busybox", ":", [], "same"],
    ["busybox", "printf TWO >d/.h", [], "differs"],
    ["zip", ":", [], "same"],
    ["zip", "printf TWO >d/.h", [], "differs"],
    ["zip", "rmdir d/empty", [], "differs"],
    ["zip", "chmod 600 d/.h", [], "differs"],
    ["zip", "chmod g+s d/empty", [], "same"],
    ["zip", "rm d/.h; ln -s 'a b/f g' d/.h; chmod -R 700 d", ["", "", "0700"], "same"],
  ])(
    "a %s archive is compared with its extracted files (change: `%s`, owner, group and mode: %j, result: %s)",
    (kind, change, words, verdict) => {
      const t = fakeTreeHost();
      t.sh(`${tree}; printf x >'s/[i d].js'; cp -a s d; ${pack[kind]}; ${change}`);
      const head = kind === "zip" ? ["kind zip", "packed 504b0304"] : ["kind tar", "packed 2e2f0000"];
      expect(compare(t, words)).toEqual(successWithOutput(...head, `verdict ${verdict}`));
    },
  );

  test.each([
    [":", "same"],
    ["printf TWO >d/.h", "differs"],
  ])(
    "a zip can be compared with its extracted files without sha256sum (change: `%s`, result: %s)",
    (change, verdict) => {
      const t = fakeTreeHost();
      t.sh(`${tree}; cp -a s d; ${pack.zip}; ${change}`);
      t.only("cat cmp cut find grep head id ls od readlink sed sort stat tr unzip xargs");
      expect(compare(t).stdout).toMatch(new RegExp(`verdict ${verdict}\n$`));
    },
  );

  asRoot.each(["chown 12", "chgrp 12", "chmod 600"])(
    "for root, an unpacked tar archive counts as changed after %s",
    (change) => {
      const t = fakeTreeHost();
      t.sh(`${tree}; cp -a s d; ${pack.tar}; ${change} d/.h`);
      expect(compare(t).stdout).toMatch(/verdict differs\n$/);
    },
  );

  test("members are listed by their extracted names, with their modes if the task's mode is symbolic", () => {
    const t = fakeTreeHost();
    t.sh("mkdir -p top d; printf 1 >'top/é%s'; cp -a top/. d; tar -cf a top/é%s");
    expect(compare(t, ["", "", "u+w", "--strip-components=1", "--list"])).toEqual(
      successWithOutput("kind tar", "packed 746f702f", "\0member é%s", "\0mode -rw-r--r--", "verdict same"),
    );
  });

  test("if an archive cannot be compared with the destination, the comparison reports why", () => {
    const t = fakeTreeHost();
    t.sh("printf PK >zip; printf text >tar");
    const verdicts = (...names: string[]) =>
      names.map((name) => /verdict (.*)\n$/.exec(compare(t, [], name).stdout)?.[1]);
    expect(verdicts("none", "tmp", "zip", "tar")).toEqual(["missing", "no-file", "unreadable", "unreadable"]);
    t.only("head od tr stat id readlink ls");
    expect(verdicts("zip", "tar")).toEqual(["no-unzip", "no-tar"]);
  });

  const given = { src: "a", exclude: [], include: [], extra_opts: [], keep_newer: false };
  function unpack(
    t: ReturnType<typeof fakeTreeHost>,
    kind: "tar" | "zip",
    more: Partial<ExtractArgs>,
    isOurs = false,
  ) {
    const [step] = extractSteps({
      given: { ...given, ...more },
      dest: t.at("d"),
      kind,
      from: { file: t.at("a"), isOurs },
    });
    expect(t.act(step)).toMatchObject({ code: 0, stderr: "" });
  }

  test("with keep_newer, a file that is newer than its zip member keeps its mode and counts as up to date", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; touch -d 2020-01-01 s/.h; ${pack.zip}; mkdir d; printf mine >d/.h; chmod 600 d/.h`);
    const verdict = (mode = "") => compare(t, ["", "", mode, "", "--keep-newer"]).stdout.split(" ").at(-1);
    expect(verdict()).toBe("differs\n");
    unpack(t, "zip", { keep_newer: true });
    expect(verdict()).toBe("same\n");
    unpack(t, "zip", { keep_newer: true, mode: octal(0o755) });
    expect(t.tree("d")).toMatchObject({ ".h": "600 mine", "a b/f g": "755 one" });
    expect(verdict("0755")).toBe("same\n");
  });

  asRoot.each([{}, { creates: "x" }, { keep_newer: true }])(
    "unarchive with %j sets owner, group and mode only on the archive's members and its top directory",
    (more) => {
      const t = fakeTreeHost();
      t.sh(`${tree}; ln -sfn other s/l; mkdir d; printf x >d/other; tar -cf a s`);
      unpack(
        t,
        "tar",
        { owner: "12", group: "34", mode: octal(0o750), extra_opts: ["--strip-components=1"], ...more },
        true,
      );
      expect(t.owners("d")).toEqual({ ...all("12:34"), other: "0:0" });
      expect(t.tree("d")).toEqual({
        "a b": "750",
        "a b/f g": "750 one",
        empty: "750",
        ".h": "750 two",
        l: "-> other",
        other: "644 x",
      });
      expect([t.shown("d"), "a" in t.owners(".")]).toEqual(["750", false]);
    },
  );

  asRoot("an existing directory gets the archive's mode and owner only if the archive names it", () => {
    const t = fakeTreeHost();
    t.sh(
      `${tree}; chmod 751 s/empty; chown 12:34 s/empty; touch -d @1 s/empty; mkdir -m 700 d d/empty 'd/a b'; tar --numeric-owner -cf a -C s empty 'a b/f g'`,
    );
    unpack(t, "tar", { creates: "x" });
    expect([t.tree("d"), t.owners("d").empty, "a" in t.owners(".")]).toEqual([
      { "a b": "700", "a b/f g": "644 one", empty: "751" },
      "12:34",
      true,
    ]);
  });

  test.each(["zip", "tar"] as const)("a %s archive and its destination may be relative paths", (kind) => {
    const t = fakeTreeHost();
    t.sh(`${tree}; mkdir d; ${pack[kind]}`);
    const more = { mode: octal(0o700), extra_opts: kind === "tar" ? ["--strip-components=1"] : [] };
    const from = { file: "a", isOurs: false };
    const steps = extractSteps({ given: { ...given, ...more }, dest: "d", kind, from });
    expect(steps.map(t.act)).toMatchObject([{ code: 0, stderr: "" }]);
    expect(t.shown("d/.h")).toBe("700 two");
  });

  test("only the selected members of a zip are extracted, and their top directory also gets the mode", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; touch 's/a b/no'; mkdir d; ${pack.zip}`);
    unpack(t, "zip", { include: ["a b/?*"], exclude: ["*no"], mode: octal(0o700) });
    expect(t.tree("d")).toEqual({ "a b": "700", "a b/f g": "700 one" });
  });

  test("setting a mode clears the setgid bit that extracted directories inherit from their parent", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; mkdir d; chmod g+s d; ${pack.zip}`);
    unpack(t, "zip", { mode: octal(0o750) });
    expect(t.tree("d")).toMatchObject({ "a b": "750", empty: "750" });
  });

  test("a compressed tar is extracted from a pipe, and other data fails", () => {
    const t = fakeTreeHost();
    t.sh(`${tree}; mkdir d; tar -czf a -C s .`);
    const piped = (bytes: Uint8Array) =>
      t.act(
        extractSteps({
          given: { ...given, exclude: ["empty//"] },
          dest: t.at("d"),
          kind: "gzip",
          from: { bytes, uploadTo: "" },
        })[0],
      ).code;
    expect([piped(readFileSync(t.at("a"))), piped(Buffer.from("text"))]).toEqual([0, 1]);
    expect(t.tree("d")).toEqual({ ...whole, empty: undefined });
  });
});

describe.skipIf(because(whyNotRoot))("a user", () => {
  const id = 'case $* in "-g -- 12") echo 34;; *) real id "$@";; esac';

  test.each([
    ["", undefined, "755"],
    ["UMASK 027", undefined, "750"],
    ["UMASK 027\nHOME_MODE 0700", undefined, "700"],
    ["HOME_MODE 0700", "026", "751"],
  ])(
    "gets a missing home directory created from the skeleton (login.defs: %j, umask: %s, resulting mode: %s)",
    (defs, umask, mode) => {
      const t = fakeTreeHost({ id });
      t.sh(tree);
      t.put("etc/login.defs", defs);
      const make = () => t.act(homeStep({ name: "12", umask, skeleton: t.at("s") }, t.at("h/a n")));
      expect(make()).toEqual(silentSuccess);
      t.put("s/late", "");
      expect([make(), t.shown("h/a n"), t.tree("h/a n"), t.owners("h/a n")]).toEqual([
        silentSuccess,
        mode,
        whole,
        all("12:34"),
      ]);
    },
  );

  test("gets the skeleton's files with their modes, regardless of the login's umask", () => {
    const t = fakeTreeHost({ id });
    t.sh("mkdir -m 775 s s/team; printf x >s/team/f; chmod 664 s/team/f");
    expect(t.act(homeStep({ name: "12", skeleton: t.at("s") }, t.at("h")))).toEqual(silentSuccess);
    expect(t.tree("h")).toEqual({ team: "775", "team/f": "664 x" });
  });

  test.skipIf(because(missingProgramsReason("ssh-keygen")))(
    "gets an SSH key in a private .ssh directory, and the public key and fingerprint are printed",
    () => {
      const t = fakeTreeHost({ id, getent: 'echo "12:x:12:34::$T/h:/bin/sh"' });
      t.sh("mkdir h");
      const { stdout, ...end } = t.act(
        planUser({ ...userArgs, name: "12", generate_ssh_key: true }, userState).steps[0],
      );
      expect(end).toEqual({ code: 0, stderr: "" });
      expect(stdout).toMatch(/^ssh-ed25519 \S+ ansible-generated on web1\n256 SHA256:.*\(ED25519\)\n$/);
      expect([t.shown("h/.ssh"), t.owners("h")]).toEqual([
        "700",
        { ".ssh": "12:34", ".ssh/id_ed25519": "12:34", ".ssh/id_ed25519.pub": "12:34" },
      ]);
    },
  );
});

test("if a parent directory cannot be created, mkdir's error is reported instead of a missing path", () => {
  const t = fakeTreeHost({ mkdir: "echo denied >&2; exit 1" });
  const ended = t.run(["sh", "-c", `${safePathsSh}\ngrow a/b "$PWD"`]);
  expect(ended).toEqual({ code: 1, stdout: "", stderr: "denied\n" });
});
