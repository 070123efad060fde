/** Plans for files, links, trees and archives, and the tables and request bodies that modules write. */
import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../../src/base/data/json.ts";
import { statOf } from "../../../../src/provisioning/module-kit/files/attributes.ts";
import { argumentErrors } from "../../../../src/provisioning/modules/controller/argument-spec.ts";
import { listArchive } from "../../../../src/provisioning/modules/files/archive-listing.ts";
import {
  planTree,
  type TreeGoal,
  treeQueries,
} from "../../../../src/provisioning/modules/files/copy-tree.ts";
import { parseDirectoryContent, stateDiff } from "../../../../src/provisioning/modules/files/file-diff.ts";
import {
  planHardLink,
  planLink,
  sourcePath,
  withoutTrailingSlashes,
} from "../../../../src/provisioning/modules/files/file-links.ts";
import {
  type FileModuleState,
  planExistingPathAttributes,
  planTouch,
  withTimestampSteps,
} from "../../../../src/provisioning/modules/files/file-steps.ts";
import {
  extractSteps,
  includeExcludeArguments,
} from "../../../../src/provisioning/modules/files/unarchive-command.ts";
import { buildMultipartBody } from "../../../../src/provisioning/modules/network/multipart.ts";
import { pathOfFileUrl, smallFileResponse } from "../../../../src/provisioning/modules/parts/file-url.ts";
import { cronNames, editCron, hasVariable } from "../../../../src/provisioning/modules/system/cron-table.ts";
import {
  differsInSource,
  fstabLine,
  isMountedAt,
  removeEntry,
  setEntry,
} from "../../../../src/provisioning/modules/system/fstab.ts";
import { absent, argvOf, commandsOf, context, existingPath, octal } from "../parts/fixtures.ts";

describe("the file module", () => {
  const args = {
    path: "/d/f",
    force: false,
    follow: true,
    modification_time_format: "%Y-%m-%d",
    access_time_format: "%d.%m.%Y",
  };
  const current = (own = absent, followed = own): FileModuleState => ({
    own,
    followed,
    missingAbove: [],
    src: undefined,
    times: [],
    below: { owner: false, group: false, modes: [] },
  });
  const link = existingPath({ type: "link", mode: 0o777 }, { linkTarget: "old" });

  test("touch sets an existing file's attributes, and creates a new file with its owner and mode", () => {
    const now = { ...args, modification_time: "now", mode: octal(0o600) };
    expect(commandsOf(planTouch(now, "/f", current(existingPath())).steps)).toEqual([
      "touch -- /f",
      expect.stringMatching(/^chmod 0*600 -- \/f$/),
    ]);
    expect(planTouch({ ...now, owner: "a", group: "b" }, "/f", current()).steps).toMatchObject([
      { do: "write", owner: "a", group: "b", mode: expect.stringMatching(/^0*600$/) },
    ]);
  });

  test("modification_time and access_time each use their own format", () => {
    const { steps } = withTimestampSteps(
      { ...args, modification_time: "2001-2-3", access_time: "4.5.2006" },
      "/f",
      current(),
      { steps: [], diffs: [] },
    );
    expect([commandsOf(steps), steps]).toMatchObject([
      ["touch -m -t 200102030000.00 -- /f", "touch -a -t 200605040000.00 -- /f"],
      [{ touches: ["/f"] }, { touches: ["/f"] }],
    ]);
  });

  test("with follow: false, owner and group are set on the symlink itself", () => {
    const own = { ...args, follow: false, owner: "a", group: "b" };
    expect(commandsOf(planLink({ ...own, src: "new" }, "/d/f", current(link), context).steps)).toEqual([
      "ln -sfn -- new /d/f",
      "chown -h a -- /d/f",
      "chgrp -h b -- /d/f",
    ]);
    expect(planLink(args, "/d/f", current(link, absent), context)).toEqual({ steps: [], diffs: [] });
    expect(planExistingPathAttributes(own, "/f", current(link, absent)).steps).not.toEqual([]);
    expect([
      withoutTrailingSlashes("a/"),
      withoutTrailingSlashes("a//"),
      withoutTrailingSlashes("/"),
      sourcePath({ ...args, src: "a/b" }, context),
    ]).toEqual(["a", "a", "/", "/d/a/b"]);
  });

  test("an existing path counts as the requested hard link only if its device and inode match those of src", () => {
    const hard = { ...args, src: "/s", force: true };
    const steps = (own: ReturnType<typeof existingPath>) =>
      commandsOf(planHardLink(hard, "/f", { ...current(own), src: existingPath() }, "/s").steps);
    expect([existingPath(), existingPath({ device: 9 }), existingPath({ inode: 9 })].map(steps)).toEqual([
      [],
      ["ln -f -- /s /f"],
      ["ln -f -- /s /f"],
    ]);
  });

  test.each<[string, FileModuleState, ReturnType<typeof existingPath> | undefined, object, object]>([
    [
      "directory",
      current(),
      undefined,
      { state: "absent", mode: "0755" },
      { state: "directory", mode: "0700" },
    ],
    ["touch", current(), undefined, { state: "absent", mode: "0644" }, { state: "touch", mode: "0700" }],
    ["absent", current(existingPath()), undefined, { state: "file" }, { state: "absent" }],
    [
      "file",
      current(existingPath({ mode: 0o700, uid: 1, gid: 2 })),
      existingPath({ uid: 3, gid: 2 }),
      { owner: 1 },
      { owner: 3 },
    ],
    [
      "file",
      current(existingPath({ mode: 0o700, uid: 1, gid: 2 })),
      existingPath({ uid: 1, gid: 4 }),
      { group: 2 },
      { group: 4 },
    ],
    ["file", current(existingPath({ mode: 0o700 })), existingPath({ uid: 3, inode: 9 }), {}, {}],
    [
      "link",
      current(existingPath({ type: "link", mode: 0o700 }, { linkTarget: "old" })),
      undefined,
      { src: "old" },
      { src: "new" },
    ],
  ])("a diff for the state %s shows only what differs (case %#)", (state, found, now, before, after) => {
    expect(
      stateDiff("/f", { mode: octal(0o700), src: "new" }, found, { state, now: now && statOf(now) }),
    ).toEqual({ before: { path: "/f", ...before }, after: { path: "/f", ...after } });
  });

  test("only a local file: URL maps to a path", () => {
    const others = ["file://other/a", "file:///a%2Fb", "http:///a", "/a"];
    expect(["file://localhost/%C3%A4", ...others].map(pathOfFileUrl)).toEqual([
      "/ä",
      ...others.map(() => undefined),
    ]);
  });

  test("the diff for a directory shows the execute bit that mode u+X adds", () => {
    const folder = current(existingPath({ type: "directory", mode: 0o600 }));
    expect(
      stateDiff("/f", { mode: { kind: "symbolic", clauses: "u+X" }, src: "a" }, folder, {
        state: "directory",
        now: undefined,
      }),
    ).toEqual({ before: { path: "/f", mode: "0600" }, after: { path: "/f", mode: "0700" } });
    expect(parseDirectoryContent(["d/f", "f/d"])).toEqual({ directories: ["/f"], files: ["/d"] });
    expect(smallFileResponse("file:///a", { ...absent, distrust: "a link of eve" }).failure).toBe(
      "a link of eve",
    );
  });
});

test("each entry of a copied directory gets the task's attributes and options", () => {
  const entries: TreeGoal["entries"] = [
    { path: "l", mode: 0o777, entry: { type: "link", target: "new" } },
    { path: "f", mode: 0o104751, entry: { type: "file", file: "/src/f", sha256: "sum", sizeBytes: 9 } },
    { path: "d", mode: 0o755, entry: { type: "directory" } },
  ];
  const goal: TreeGoal = {
    root: "/r",
    entries,
    owner: "ann",
    group: "dev",
    mode: { kind: "preserve" },
    force: true,
    backup: true,
    validate: "check %s",
    diff: false,
  };
  const folder = existingPath({ type: "directory" });
  const { steps, diffs } = planTree(goal, {
    root: folder,
    above: [],
    entries: [
      existingPath({ type: "link" }, { linkTarget: "old" }),
      existingPath({}, { sha256: "other" }),
      folder,
    ],
  });
  expect(steps.slice(0, 4)).toMatchObject([
    { argv: ["ln", "-sfn", "--", "new", "/r/l"], touches: ["/r/l"] },
    { argv: ["chown", "-h", "ann", "--", "/r/l"] },
    { argv: ["chgrp", "-h", "dev", "--", "/r/l"] },
    {
      path: "/r/f",
      from: { file: "/src/f", sha256: "sum", sizeBytes: 9 },
      mode: expect.stringMatching(/^0*4751$/),
      backup: expect.anything(),
      validate: expect.anything(),
    },
  ]);
  expect(JSON.stringify(steps[3])).toContain("check");
  expect(commandsOf(steps.slice(4)).join(" ")).toMatch(/ann.*dev.* \/r\/d$/);
  expect([diffs[0], treeQueries(goal).entries.map(({ path }) => path)]).toEqual([
    { path: "/r/l", before: "old", after: "new" },
    ["/r/l", "/r/f", "/r/d"],
  ]);
});

describe("archives", () => {
  const given = { src: "a", exclude: ["x/y//"], include: ["i"], extra_opts: [], keep_newer: false };
  const from = { bytes: Buffer.from("a"), uploadTo: "/d/up" };

  test.each([
    ["gzip", "-z"],
    ["bzip2", "-j"],
    ["xz", "-J"],
    ["zstd", "--zstd"],
  ] as const)("a %s archive is piped to tar with %s", (kind, flag) => {
    const [step] = extractSteps({ given: { ...given, extra_opts: ["-p"] }, dest: "/d", kind, from });
    expect(argvOf(step).slice(13).join(" ")).toBe(`tar ${flag} -x -f - -C /d --exclude=x/y -p -- i`);
  });

  test("a zip is uploaded as a private file, never through a symlink", () => {
    expect(extractSteps({ given, dest: "/d", kind: "zip", from })[0]).toEqual({
      do: "write",
      why: "upload a",
      path: "/d/up",
      from: { bytes: from.bytes },
      mode: "0600",
      follow: false,
    });
    expect(
      [includeExcludeArguments(given, "zip"), includeExcludeArguments(given, "tar")].map((words) =>
        words.replaceAll("'", ""),
      ),
    ).toEqual(["i -x x/y//", "--exclude=x/y -- i"]);
  });

  test("with a tar option that depends on existing files, such as --keep-old-files, tar extracts directly into dest", () => {
    const heeding = [
      "-B",
      "-k",
      "-U",
      "-n",
      "-vuv",
      "-f",
      "--backup",
      "--suffix=a",
      "--keep-old-files",
      "--skip-old-files",
      "--overwrite",
      "--no-overwrite-dir",
      "--unlink-first",
      "--recursive-unlink",
    ];
    const placeOf = (word: string) =>
      argvOf(
        extractSteps({
          given: { ...given, extra_opts: [word], creates: "/c" },
          dest: "/d",
          kind: "tar",
          from,
        })[0],
      )[10];
    expect([...heeding, "--no-same-owner", "-k=1"].map(placeOf)).toEqual([
      ...heeding.map(() => "in place"),
      "at once",
      "at once",
    ]);
  });

  function member(name: string, type: string, body = "", size = body.length) {
    const bytes = Buffer.alloc(512 + Math.ceil(body.length / 512) * 512);
    for (const [at, text] of [
      [0, name],
      [100, "644"],
      [124, size.toString(8)],
      [156, type],
      [257, "ustar"],
      [512, body],
    ] as const)
      bytes.write(text, at);
    return bytes;
  }
  test.each([
    [
      [member("g", "g", "6 a=b\n"), member("/.//a.//", "5"), member(".", "5"), member(".b", "5")],
      [{ path: "a." }, { path: ".b" }],
    ],
    [
      [member("", "L", "long"), member("", "K", "far"), member("", "x", "6 a=b\n"), member("a", "2")],
      [{ path: "long", target: "far" }],
    ],
    [
      [member("ä", "5"), member("", "x", "11 path=ö\n\0"), member("a", "")],
      [{ path: "ä" }, { path: "ö", type: "file" }],
    ],
    [[member("", "K", "far"), member("", "L", "long"), member("a", "2")], [{ path: "long", target: "far" }]],
    [
      [member("", "x", "6 a=b\n12 path=p=q\n9 size=3\n"), member("a", "0", "abc", 0)],
      [{ path: "p=q", sizeBytes: 3 }],
    ],
  ])("a tar's extended headers apply to the next member (case %#)", (members, entries) =>
    expect(listArchive(Buffer.concat(members))).toMatchObject(entries),
  );
});

describe("fstab", () => {
  test("all whitespace and backslashes are escaped", () => {
    const path = "/ \t\n\\ \t\n\\";
    const line = fstabLine({ src: "a b", path, fstype: "t", opts: "c d", dump: "1", passno: "2" });
    expect([line, isMountedAt(line, path)]).toEqual([
      `a\\040b /${"\\040\\011\\012\\134".repeat(2)} t c\\040d 1 2`,
      true,
    ]);
  });

  test.each([
    ["a /m/n t o 0 0", false, false],
    ["b /m/n t o", true, true],
    ["a /m/n u o", true, true],
    ["a /m/n t p", true, false],
  ])(
    "an entry is replaced only by a line that differs from it (line: %s, replaced: %s, different source or type: %s)",
    (line, isOther, isOtherSource) => {
      const [table, key] = ["  a \t /m/n// t o 0 0\n", { path: "/m/n" }];
      expect([
        setEntry(table, key, line),
        differsInSource(table, line, key),
        differsInSource("", line, key),
      ]).toEqual([isOther ? `${line}\n` : table, isOtherSource, false]);
    },
  );

  test("setting an entry updates every line for that exact mount point and skips comments", () => {
    expect(setEntry(" #a /m t o\nb /m t o\nc /mm t o\nd /m t o\n", { path: "/m" }, "e /m t o")).toBe(
      " #a /m t o\ne /m t o\nc /mm t o\ne /m t o\n",
    );
    for (const line of ["a / t o 1 0", "a / t o 0 1"])
      expect(setEntry("a / t o\n", { path: "/" }, line)).toBe(`${line}\n`);
    expect(["/a", "/m", "/m/n", "/m/n/o"].filter((path) => isMountedAt("/a /m/n t o\n", path))).toEqual([
      "/m/n",
    ]);
    expect(removeEntry("a none swap\nb none swap\n", { path: "none" })).toBe("");
  });

  test("a swap entry is identified by its source", () => {
    expect(removeEntry("a none swap\nb none swap\n", { path: "none", src: "b" })).toBe("a none swap\n");
  });
});

test("crontab editing recognizes a job or variable name only at the start of a line", () => {
  const entry = {
    name: "A",
    state: "present",
    minute: "1",
    hour: "2",
    day: "3",
    month: "4",
    weekday: "5",
    disabled: false,
    env: true,
  } as const;
  expect(['""', '"a" b', 'a "b"'].map((job) => editCron("BA =1\n", { ...entry, job }))).toEqual([
    'A=""\nBA =1\n',
    'A=""a" b"\nBA =1\n',
    'A="a "b""\nBA =1\n',
  ]);
  expect(editCron("#Ansible: A\nold #Ansible: B\n", { ...entry, env: false, job: "new" })).toBe(
    "#Ansible: A\n1 2 3 4 5 new\n",
  );
  expect(editCron("A=1\nB=2\nA=3\n", { ...entry, job: "4" })).toBe('A="4"\nB=2\nA="4"\n');
  expect(
    editCron("", { ...entry, env: false, job: "j", special_time: "daily", cron_file: "f", user: "ann" }),
  ).toBe("#Ansible: A\n@daily ann j\n");
  expect(["A", "B", "AB"].map((name) => hasVariable("#B=1\nAB=2\n", name))).toEqual([false, false, true]);
  expect(cronNames(["#Ansible: A", "x #Ansible: B"])).toEqual(["A"]);
});

test("a multipart form's parts are separated by the boundary in its content type", () => {
  const { bytes, type } = buildMultipartBody({
    'a"\n"\r\n': 1,
    b: { content: "c", filename: "d", mime_type: "e/f" },
    g: {},
  });
  const boundary = `--${type.replace("multipart/form-data; boundary=", "")}`;
  const named = "Content-Disposition: form-data; name=";
  expect(new TextDecoder().decode(bytes).split("\r\n")).toEqual([
    boundary,
    `${named}"a%22%0A%22%0A"`,
    "",
    "1",
    boundary,
    `${named}"b"; filename="d"`,
    "Content-Type: e/f",
    "",
    "c",
    boundary,
    `${named}"g"`,
    "Content-Type: application/octet-stream",
    "",
    "",
    `${boundary}--`,
    "",
  ]);
});

test("a multipart form sorts fields by name, and encodes files as base64 by default", () => {
  const fields = { z: { filename: "z" }, a: { filename: "a", multipart_encoding: "7or8bit" } };
  const sent = new TextDecoder().decode(
    buildMultipartBody(fields, [Buffer.from("raw"), Buffer.alloc(60)]).bytes,
  );
  expect(sent).toMatch(/"a"\r\n[^\n]*\n\r\nraw\r\n.*"z".*Encoding: base64\r\n\r\nA{76}\r\nA{4}\r\n/s);
});

test("a multipart form is UTF-8, and its boundary is derived from its content", () => {
  const [one, same, other] = ["ä", "ä", "ö"].map((a) => buildMultipartBody({ a }));
  expect([one?.type === same?.type, one?.type === other?.type]).toEqual([true, false]);
  expect(new TextDecoder().decode(one?.bytes)).toContain("\r\n\r\nä\r\n");
});

describe("a role's arguments", () => {
  test.each<[string, JsonValue[], JsonValue[]]>([
    ["int", ["12", " -3 "], ["1.5", "x1"]],
    ["float", ["1e10", ".5"], ["1e"]],
    ["bool", ["YES", "y", "on", "t", "1.0", "Off", "n", "f", "0.0"], ["ayes", "yess", "ano", "nope"]],
    ["dict", ["{}", " {", "a=b"], ["a{", ["a=b"]]],
    ["bytes", ["10.5 MB", "10k"], ["x1", "1.", "1x"]],
    ["bits", ["10Mb", "10M"], ["x1", "1.", "1x"]],
  ])("the argument type %s accepts %j and rejects %j", (type, good, bad) => {
    expect([...good, ...bad].filter((a) => argumentErrors({ a: { type } }, { a }).length === 0)).toEqual(
      good,
    );
  });

  test("the error about missing required arguments lists them in sorted order", () => {
    expect(argumentErrors({ b: { required: "true" }, a: { required: "yes" }, c: null }, { c: 1 })).toEqual([
      "missing required arguments: a, b",
    ]);
  });
});
