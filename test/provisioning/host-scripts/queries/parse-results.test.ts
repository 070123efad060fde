import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { decodeHostText, encodeHostText } from "../../../../src/base/text/surrogate-escape.ts";
import {
  gatherFactsScript,
  readGatheredFacts,
} from "../../../../src/provisioning/host-scripts/facts/facts-script.ts";
import { splitSections } from "../../../../src/provisioning/host-scripts/output-sections.ts";
import {
  compileQueries,
  newNonce,
} from "../../../../src/provisioning/host-scripts/queries/compile-queries.ts";
import { parseQueryResults } from "../../../../src/provisioning/host-scripts/queries/parse-results.ts";
import { parseLsStats, permissionBits } from "../../../../src/provisioning/host-scripts/queries/path-stat.ts";
import type { Query, QueryResultByKind } from "../../../../src/provisioning/host-scripts/query.ts";
import { printfFormat } from "../../../../src/provisioning/host-scripts/sh/printf-format.ts";
import fc from "../../../support/property.ts";
import { badAnswer, nonce, type SectionBodies, scriptOutput } from "../fake-script-output.ts";

function values<K extends Query["of"]>(
  sections: SectionBodies,
  questions: readonly (Query & { of: K })[],
): QueryResultByKind[K][] {
  return parseQueryResults(scriptOutput(sections), questions).map(
    ({ value }) => value as QueryResultByKind[K],
  );
}

describe("units under systemd", () => {
  const systemd = [
    "Id=haproxy.service\nNames=haproxy.service\nLoadState=loaded\nActiveState=active\nUnitFileState=enabled\nExecStart={ path=/x ; argv[]=/x -a=b }\n",
    "Id=mariadb.service\nNames=mariadb.service mysql.service\nLoadState=loaded\nActiveState=failed\nUnitFileState=disabled\n",
    "Id=old.service\nNames=old.service\nLoadState=loaded\nActiveState=inactive\nUnitFileState=generated\nSourcePath=/etc/init.d/old\n",
    "Id=off.service\nNames=off.service\nLoadState=masked\nActiveState=inactive\nUnitFileState=masked\n",
    "Id=nope.service\nNames=nope.service\nLoadState=not-found\nActiveState=inactive\nUnitFileState=\n",
    "Id=apt.timer\nNames=apt.timer\nLoadState=loaded\nActiveState=active\nUnitFileState=static\n",
    "Id=pod.service\nNames=pod.service\nLoadState=loaded\nActiveState=active\nUnitFileState=generated\nSourcePath=/etc/containers/systemd/pod.container\n",
  ].join("\n");
  const names = ["haproxy", "mysql", "old", "off", "nope", "apt.timer", "pod"];
  const units = () =>
    values(
      { systemd, rc: "old\n" },
      names.map((name) => ({ of: "unit" as const, name })),
    );

  test("each unit is found by its name or by an alias", () => {
    expect(units().map(({ exists, active, enabled }) => [exists, active, enabled])).toEqual([
      [true, "active", "enabled"],
      [true, "failed", "disabled"],
      [true, "inactive", "enabled"],
      [true, "inactive", "masked"],
      [false, "inactive", "unknown"],
      [true, "active", "static"],
      [true, "active", "static"],
    ]);
  });

  test.each([
    [
      "by its own name",
      "Id=b.service\n\nId=a.service\nLoadState=loaded\n",
      { Id: "a.service", LoadState: "loaded" },
    ],
    [
      "by an alias",
      "Id=b.service\n\nId=c.service\nNames=c.service a.service",
      { Id: "c.service", Names: "c.service a.service" },
    ],
    ["by position if systemd spells its name differently", "Id=a\\x2d.service\n", { Id: "a\\x2d.service" }],
    ["in no entry if systemd returns more units than were requested", "Id=b.service\n\nId=c.service\n", {}],
  ])(
    "a requested unit is matched to an entry of systemctl's output only if the match is certain (found %s)",
    (_how, systemd, properties) => {
      expect(values({ systemd }, [{ of: "unit" as const, name: "a" }])[0]?.properties).toEqual(properties);
    },
  );

  test.each([
    ["UnitFileState=generated\nSourcePath=/etc/init.d/a", "disabled"],
    ["UnitFileState=generated\nSourcePath=", "static"],
    ["UnitFileState=enabled-runtime\nSourcePath=/etc/fstab", "enabled"],
    ["UnitFileState=linked", "disabled"],
    ["LoadState=masked", "masked"],
  ])("the systemctl properties %j give the enabled state %s", (state, enabled) => {
    const [unit] = values({ systemd: `Id=a.service\n${state}\n` }, [{ of: "unit" as const, name: "a" }]);
    expect(unit?.enabled).toBe(enabled);
  });

  test("property values keep everything after the first =", () => {
    expect(units()[0]?.properties.ExecStart).toBe("{ path=/x ; argv[]=/x -a=b }");
  });
});

test("for init scripts, the status code gives the running state and the runlevels the enabled state", () => {
  const units = values(
    { sysv: "0 a\n3 b\n1 c\n", rc: "b\n" },
    ["a", "b", "c", "d"].map((name) => ({ of: "unit" as const, name })),
  );
  expect(units.map(({ exists, active, enabled }) => [exists, active, enabled])).toEqual([
    [true, "active", "disabled"],
    [true, "inactive", "enabled"],
    [true, "failed", "disabled"],
    [false, "inactive", "disabled"],
  ]);
});

test("a unit without an init script is found even if systemd is not running", () => {
  const units = values(
    { sysv: "", unbooted: "Id=a\nLoadState=loaded\nUnitFileState=disabled\n\nId=b\n\n" },
    ["a", "b"].map((name) => ({ of: "unit" as const, name })),
  );
  expect(units).toMatchObject([
    { manager: "systemd", exists: true, active: "inactive", enabled: "disabled" },
    { manager: "sysvinit", exists: false },
  ]);
});

describe("packages", () => {
  const ask = (name: string) => ({ of: "package", name, wantCandidate: true }) as const;

  test("dpkg results cover held, removed, half-installed and foreign-architecture packages", () => {
    const dpkg =
      "name=a\tarch=amd64\tversion=1:2-3\tstatus=hold ok installed\nname=b\tarch=amd64\tversion=1\tstatus=deinstall ok config-files\nname=c\tarch=i386\tversion=5\tstatus=install ok installed\nname=d\tarch=amd64\tversion=7\tstatus=install ok half-installed\n";
    const policy = "a:\n  Installed: 1:2-3\n  Candidate: 1:2-4\n  Version table:\nb:\n  Candidate: (none)\n";
    const packages = values(
      { dpkg, policy },
      ["a", "b", "c", "c:i386", "c:amd64", "d", "e", "a=1:2-4"].map(ask),
    );
    expect(packages).toEqual([
      { installed: true, version: "1:2-3", candidate: "1:2-4", isHeld: true },
      { installed: false },
      { installed: true, version: "5" },
      { installed: true, version: "5" },
      { installed: false },
      { installed: false },
      { installed: false },
      { installed: true, version: "1:2-3", candidate: "1:2-4", isHeld: true },
    ]);
  });

  test("a library of another architecture does not count as installed for the native one", () => {
    const dpkg = "native=amd64\nname=a\tarch=i386\tmulti=same\tversion=1\tstatus=install ok installed\n";
    expect(values({ dpkg }, ["a", "a:i386"].map(ask))).toEqual([
      { installed: false },
      { installed: true, version: "1" },
    ]);
  });

  test("a package counts as not installed if it is held but removed, or if the host has no package manager", () => {
    const dpkg =
      "name=a\tversion=1\tstatus=hold ok config-files\nname=b\tversion=1\nname=c\tstatus=install ok installed\n";
    const missing = { installed: false };
    expect(values({ dpkg, repoquery: "name=b\n" }, ["a", "b", "c"].map(ask))).toEqual([
      missing,
      missing,
      missing,
    ]);
    expect(values({}, [ask("a")])).toEqual([missing]);
  });

  test("rpm and apk results give the installed and candidate versions", () => {
    expect(
      values(
        {
          rpm: "name=bash\tarch=x86_64\tversion=5.1-2.el9\tstatus=install ok installed\npackage x is not installed\n",
          repoquery: "name=bash\tversion=0:5.2-1\n",
        },
        ["bash", "x"].map(ask),
      ),
    ).toEqual([{ installed: true, version: "5.1-2.el9", candidate: "5.2-1" }, { installed: false }]);
    const policy = "bash policy:\n  5.2-r1:\n    http://mirror/main\n  5.2-r0:\n    lib/apk/db/installed\n";
    expect(
      values(
        { apk: "name=bash\tarch=\tversion=5.2-r0\tstatus=install ok installed\n", policy },
        ["bash"].map(ask),
      ),
    ).toEqual([{ installed: true, version: "5.2-r0", candidate: "5.2-r1" }]);
  });
});

test("a user from a directory service gets its groups from that service", () => {
  const sections = {
    accounts: "g:wheel:x:10:bob\n",
    getent:
      "u:eve:*:7000:7000:Eve:/home/eve:/bin/bash\ni:eve:uid=7000(eve) gid=7000 groups=7000,1(staff (all)),2,3(ops) context=u:r\n",
  };
  expect(values({ ...sections }, [{ of: "user", name: "eve" }])).toEqual([
    {
      exists: true,
      uid: 7000,
      gid: 7000,
      gecos: "Eve",
      home: "/home/eve",
      shell: "/bin/bash",
      groups: [],
      directoryGroups: ["staff (all)", "ops"],
    },
  ]);
});

test("users and groups are parsed from the files, and the primary group is not a supplementary one", () => {
  const accounts =
    "u:ann:x:1000:100:Ann:/home/ann:/bin/sh\ns:ann:$6$hash\ng:ops:x:10:bob,ann\ng:staff:x:100:\n";
  const asked = (of: "user" | "group", ...names: string[]) =>
    values(
      { accounts },
      names.map((name) => ({ of, name })),
    );
  const ann = { exists: true, uid: 1000, gid: 100, gecos: "Ann", home: "/home/ann", shell: "/bin/sh" };
  expect(asked("user", "ann", "bob")).toEqual([
    { ...ann, groups: ["ops"], primaryGroup: "staff", passwordHash: "$6$hash" },
    { exists: false },
  ]);
  expect(asked("group", "ops", "staff", "ann")).toEqual([
    { exists: true, gid: 10, members: ["bob", "ann"] },
    { exists: true, gid: 100, members: [] },
    { exists: false },
  ]);
});

test("each script query gets its own output and exit code, even if it appears twice", () => {
  const questions = ["a", "b", "a"].map((arg): Query => ({ of: "script", sh: "ls", args: [arg] }));
  const output = scriptOutput({ x0: "out", "z0 3": "", x1: "", "z1 0": "" }, { x0: "err" });
  const first = { code: 3, stdout: Buffer.from("out"), stderr: Buffer.from("err") };
  const second = { code: 0, stdout: Buffer.of(), stderr: Buffer.of() };
  expect(parseQueryResults(output, questions).map(({ value }) => value)).toEqual([first, second, first]);
});

test.each<[Query, SectionBodies, string]>([
  [{ of: "user", name: "a" }, {}, "the host has no awk, or it failed"],
  [{ of: "user", name: "a" }, { accounts: "", noawk: "" }, "the host has no awk, or it failed"],
  [{ of: "unit", name: "a" }, {}, "the host's response contains no systemd units"],
  [{ of: "script", sh: ":", args: [] }, { x0: "" }, "a script's output is truncated"],
  [{ of: "script", sh: ":", args: [] }, { "z0 0": "" }, "a script's output is truncated"],
])("the query %j fails on the incomplete output %j", (question, sections, state) => {
  expect(() => values(sections, [question])).toThrow(expect.objectContaining(badAnswer(state)));
});

test("a host's output is parsed only if its first line is the random token that delimits its sections", () => {
  const { stdout, stderr } = scriptOutput({ sysv: "0 a\n" });
  const read = (bytes: Uint8Array) =>
    parseQueryResults({ stdout: bytes, stderr }, [{ of: "unit", name: "a" }]);
  expect(read(new Uint8Array(stdout))).toMatchObject([{ value: { active: "active" } }]);
  for (const bytes of [Buffer.concat([Buffer.from("Welcome\n"), stdout]), Buffer.from(`${nonce}0`)])
    expect(() => read(bytes)).toThrow("the output lacks the start marker");
});

test("a host's output is split at the random delimiter, and a section is selected by the whole first word of its name", () => {
  const text = `\nN a 0\nbefore|\nN a 1\nx N a 2\nNa 3\n\nN ab 4\n\nN b a 5\n\nN a 6 7\nlast|after`;
  const part = new TextEncoder().encode(text).subarray(text.indexOf("|") + 1, text.lastIndexOf("|"));
  expect(
    splitSections(part, "N")
      .startingWith("a")
      .map(([name, body]) => [name, String(body)]),
  ).toEqual([
    ["1", "x N a 2\nNa 3\n"],
    ["6 7", "last"],
  ]);
});

test("each delimiter for the sections of a host's output is a different random 128-bit value", () => {
  expect(newNonce()).toMatch(/^[0-9a-f]{32}$/);
  expect(newNonce()).not.toBe(newNonce());
});

test("a printf format string escapes a leading dash and percent signs, and contains only the given bytes", () => {
  const bytes = new TextEncoder().encode("x--%%\\'\x001éy").subarray(1, -1);
  expect(String(printfFormat(bytes))).toBe(String.raw`'\055-%%%%\\'\''\0001é'`);
});

test("account and unit data may contain non-ASCII text", () => {
  expect(values({ accounts: "u:zoë:x:1:2:Zoë:/h:/s\n" }, [{ of: "user", name: "zoë" }])).toMatchObject([
    { gecos: "Zoë" },
  ]);
  expect(values({ systemd: "Id=a.service\nDescription=Büro\n" }, [{ of: "unit", name: "a" }])).toMatchObject([
    { properties: { Description: "Büro" } },
  ]);
});

test('script queries with the arguments ["a b"] and ["a", "b"] are not treated as duplicates', () => {
  const questions = [["a b"], ["a", "b"], ["a,b"]].map((args) => ({ of: "script" as const, sh: "ls", args }));
  const sections = { x0: "", "z0 1": "", x1: "", "z1 2": "", x2: "", "z2 127": "" };
  expect(values(sections, questions).map(({ code }) => code)).toEqual([1, 2, 127]);
});

describe("the ls fallback for stat", () => {
  test.each([
    ["-rwsr-xr-t", 0o5755],
    ["drwxrwxrwt", 0o1777],
    ["-rwSr-Sr-T", 0o7644],
    ["----------", 0],
  ])("parses the permissions %s", (text, bits) => {
    expect(permissionBits(text)).toBe(bits);
  });

  test("rejects a line that is not ls output", () => {
    expect(() => parseLsStats(Buffer.from("/x\0rubbish\n\0"))).toThrow(
      expect.objectContaining({ code: "bad-answer" }),
    );
  });
});

test("bytes that are not UTF-8 survive decoding and encoding", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      expect(encodeHostText(decodeHostText(bytes)).equals(Buffer.from(bytes))).toBe(true);
    }),
  );
});

test("a duplicate query appears in the script once", () => {
  const question: Query = { of: "path", path: "/a/very/special/path", want: ["stat"] };
  expect(
    compileQueries([question, { ...question, want: ["hash"] }, question]).script.split(
      "/a/very/special/path",
    ),
  ).toHaveLength(2);
});

test("a path containing NUL is rejected before anything is sent", () => {
  expect(() => compileQueries([{ of: "path", path: "/a\0b", want: ["stat"] }])).toThrow(
    expect.objectContaining({ code: "bad-argument" }),
  );
});

describe("corrupted output", () => {
  const questions: Query[] = [
    { of: "path", path: "/etc/hostname", want: ["stat", "hash", "content", "link"] },
    { of: "path", path: "/etc/mtab", want: ["stat", "link"] },
    { of: "package", name: "bash" },
    { of: "unit", name: "ssh" },
    { of: "user", name: "root" },
    { of: "script", sh: "echo a", args: [] },
  ];
  const good = spawnSync("sh", ["-c", compileQueries(questions).script]);
  const facts = spawnSync("sh", ["-c", gatherFactsScript().script]);

  const survives = (work: () => unknown): void => {
    try {
      work();
    } catch (error) {
      if (!(error instanceof ProvisionError) || error.code !== "bad-answer") throw error;
    }
  };
  const mutated = (bytes: Buffer) =>
    fc
      .array(fc.tuple(fc.nat(bytes.length), fc.nat(40), fc.uint8Array({ maxLength: 8 })), {
        minLength: 1,
        maxLength: 5,
      })
      .map((edits) =>
        edits.reduce(
          (text, [at, cut, insert]) =>
            Buffer.concat([text.subarray(0, at), Buffer.from(insert), text.subarray(at + cut)]),
          bytes,
        ),
      );

  test("corrupted query output yields results or a bad-answer error, never a crash", async () => {
    expect(parseQueryResults(good, questions)).toHaveLength(questions.length);
    await fc.assert(
      fc.property(mutated(good.stdout), (stdout) =>
        survives(() => parseQueryResults({ stdout, stderr: good.stderr }, questions)),
      ),
      { numRuns: 500 },
    );
  });

  test("corrupted fact output yields facts or a bad-answer error, never a crash", async () => {
    await fc.assert(
      fc.property(mutated(facts.stdout), (stdout) =>
        survives(() => readGatheredFacts({ stdout, stderr: facts.stderr })),
      ),
      { numRuns: 300 },
    );
  });

  test("query output that is truncated at any point is a bad-answer error", async () => {
    await fc.assert(
      fc.property(fc.nat(good.stdout.length - 6), (length) => {
        expect(() =>
          parseQueryResults({ stdout: good.stdout.subarray(0, length), stderr: good.stderr }, questions),
        ).toThrow(expect.objectContaining({ code: "bad-answer" }));
      }),
    );
  });
});

test("a unit needs a daemon reload if systemd says so, or if its file exists but systemd has not loaded it", () => {
  const block = (name: string, state: string, needs: string) =>
    `Id=${name}.service\nLoadState=${state}\nNeedDaemonReload=${needs}\n`;
  const systemd = [
    block("a", "loaded", "yes"),
    block("b", "loaded", "no"),
    block("c", "not-found", "no"),
    block("d", "not-found", "no"),
  ];
  const units = values(
    { systemd: systemd.join("\n"), files: "b\nc\n" },
    [..."abcd"].map((name) => ({ of: "unit" as const, name })),
  );
  expect(units.map(({ isUnread }) => isUnread)).toEqual([true, undefined, true, undefined]);
});

test.each([
  ["/lib/systemd/system/a.service", "own a\na\n", true],
  ["/usr/lib/systemd/system/a.service", "own a\na\n", true],
  ["/lib/systemd/system/a.service", "a\n", undefined],
  ["/etc/systemd/system/a.service", "own a\na\n", undefined],
])(
  "a unit needs a daemon reload if a new file in /etc overrides the loaded one (loaded from: %s, file listing: %j, needs reload: %s)",
  (path, files, isUnread) => {
    const systemd = `Id=a.service\nLoadState=loaded\nNeedDaemonReload=no\nFragmentPath=${path}\n`;
    const [unit] = values({ systemd, files }, [{ of: "unit" as const, name: "a" }]);
    expect(unit?.isUnread).toBe(isUnread);
  },
);

test.each([
  ["activating", "indirect"],
  ["deactivating", "alias"],
  ["reloading", "masked"],
])("systemd's ActiveState %s and UnitFileState %s are reported unchanged", (active, enabled) => {
  const systemd = `Id=a.timer\nActiveState=${active}\nUnitFileState=${enabled}\n\nId=b.c1.service\n\nId=other\n`;
  const questions = ["b.c1", "a.timer"].map((name) => ({ of: "unit" as const, name }));
  expect(values({ systemd }, questions)).toMatchObject([
    { properties: { Id: "b.c1.service" } },
    { active, enabled },
  ]);
});

test("a unit counts as enabled if the units listed in its Also= are enabled", () => {
  const systemd = "Id=a.service\nLoadState=loaded\nUnitFileState=indirect\n";
  const [unit] = values({ systemd, files: "also a\n" }, [{ of: "unit" as const, name: "a" }]);
  expect(unit?.enabled).toBe("enabled");
});

test("a unit loaded from /usr/local is not assumed to be shadowed by another file", () => {
  const systemd = "Id=a.service\nLoadState=loaded\nFragmentPath=/usr/local/lib/systemd/system/a.service\n";
  expect(
    values({ systemd, files: "own a\n" }, [{ of: "unit" as const, name: "a" }])[0]?.isUnread,
  ).toBeUndefined();
});

test("a package name without an architecture refers to the installed architecture", () => {
  const dpkg = [
    "name=a\tarch=i386\tversion=1\tstatus=deinstall ok config-files",
    "name=a\tarch=amd64\tversion=2\tstatus=install ok triggers-pending",
    "name=a\tarch=arm64\tversion=3\tstatus=install ok unpacked",
    "name=b\tarch=all\tversion=4\tstatus=install ok triggers-awaited",
  ].join("\n");
  const sections = {
    dpkg,
    policy: "a:\n  Candidate: 5\na:i386:\n  Candidate: 6\n",
    repoquery: "name=b\tversion=10:7\n",
  };
  const questions = ["a", "a:any", "a:native", "a:i386", "b:amd64"].map((name) => ({
    of: "package" as const,
    name,
  }));
  expect(values(sections, questions).map(({ version, candidate }) => [version, candidate])).toEqual([
    ["2", "5"],
    ["2", "5"],
    ["2", "5"],
    [undefined, "6"],
    ["4", "10:7"],
  ]);
});

test("a user and a group with the same name are parsed separately, even if the name ends in the u or g that tags each output line", () => {
  const names = ["menu", "bus", "log", "wiki"];
  const accounts = names.map((name, at) => `g:${name}:x:${at}:\nu:${name}:x:7:${at}:::\n`).join("");
  const ask = (of: "user" | "group") =>
    values(
      { accounts },
      names.map((name) => ({ of, name })),
    );
  expect(ask("user")).toMatchObject(
    names.map((primaryGroup) => ({ uid: 7, primaryGroup, groups: [], passwordHash: undefined })),
  );
  expect(ask("group")).toEqual(names.map((_, gid) => ({ exists: true, gid, members: [] })));
});

test("different scripts with the same arguments are distinct queries", () => {
  const questions = ["a", "b"].map((sh) => ({ of: "script" as const, sh, args: [] }));
  expect(values({ x0: "", "z0 1": "", x1: "", "z1 2": "" }, questions).map(({ code }) => code)).toEqual([
    1, 2,
  ]);
});

test.each([`>${nonce}`, `${nonce}>`, "a".repeat(15), "g".repeat(32), "A".repeat(32)])(
  "a host's output whose first line is %j is rejected, because that is not a valid section delimiter",
  (line) => {
    expect(() => parseQueryResults({ stdout: Buffer.from(`${line}\n`), stderr: Buffer.of() }, [])).toThrow(
      "lacks the start marker",
    );
  },
);
