/** Edge cases of the file transfer modules that the data-driven cases omit. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import type { SourceResult } from "../../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";
import { contextForCase } from "../fake-query-results.ts";
import { fileSource } from "../local-host.ts";
import {
  type FakeResults,
  type PlanOptions,
  planModule,
  registeredResult,
  scriptPrints,
  summarizeModule,
} from "../run-module.ts";

const folder = { type: "directory" };
const from = (src: SourceResult): PlanOptions => ({ context: { sources: { src } } });

describe("unarchive", () => {
  /** Created with Python's zipfile. It contains the files a and w, the directory d and the symlink l. */
  const zip = fileSource(
    Buffer.from(
      "UEsDBBQAAAAIAAAAIQCDFtyMAwAAAAEAAAABAAQAYf7KAACrAABQSwMEFAAAAAAAAAAhAAAAAAAAAAAAAAAAAAIAAABkL1BLAwQUAAAAAAAAACEAQ7636AEAAAABAAAAAQAAAGxhUEsDBBQAAAAAAAAAIQCDFtyMAQAAAAEAAAABAAAAd3hQSwECFAMUAAAACAAAACEAgxbcjAMAAAABAAAAAQAEAAIAAAAAAAAAoIEAAAAAYf7KAABoaVBLAQIUAxQAAAAAAAAAIQAAAAAAAAAAAAAAAAACAAAAAAAAAAAAAADoQSYAAABkL1BLAQIUAxQAAAAAAAAAIQBDvrfoAQAAAAEAAAABAAAAAAAAAAAAAAD/oUYAAABsUEsBAhQAFAAAAAAAAAAhAIMW3IwBAAAAAQAAAAEAAAAAAAAAAAAAAKSBZgAAAHdQSwUGAAAAAAQABADDAAAAhgAAAAAA",
      "base64",
    ),
  );
  /** The header of one empty file. */
  const tar = fileSource(Buffer.from(`${"f".padEnd(257, "\0")}ustar`.padEnd(512, "\0")));
  const round = (args: JsonObject, answers: FakeResults, more: PlanOptions = {}) =>
    planModule("unarchive", { src: "/a", dest: "/opt", ...args }, { "path /opt": folder, ...answers }, more);
  const remote = { remote_src: true };

  test.each<[JsonObject, string | undefined]>([
    [{}, "a\nd\nl\nw\n"],
    [{ include: ["a", "d/*"] }, "a\nd\n"],
    [{ exclude: ["a", "d/*"] }, "l\nw\n"],
    [{ extra_opts: "-j" }, undefined],
    [{ keep_newer: true }, undefined],
  ])("in check mode, a zip with %j lists the members %j", async (args, members) => {
    const { plan } = await round(args, {}, { ...from(zip), check: true });
    expect(plan.diffs[0]?.after).toBe(members);
  });

  test("outside check mode, a zip is uploaded for comparison on the host", async () => {
    expect((await round({}, {}, from(zip))).whys).toEqual(["upload /a"]);
  });

  test("in check mode, a tar's members are listed without querying their content", async () => {
    const { plan, questions } = await round({}, {}, { ...from(tar), check: true });
    expect(plan.diffs[0]?.after).toBe("f\n");
    expect(questions.at(-1)).toMatchObject({ path: "/opt/f", want: ["stat", "hash", "link"] });
  });

  test("a symlink at a member's path is kept", async () => {
    const link = { type: "link", linkTarget: "/var/f" };
    expect((await round({}, { "path /opt/f": link }, from(tar))).whys).toEqual([]);
  });

  test("a dangling symlink does not satisfy creates", async () => {
    const { questions } = await round({ ...remote, creates: "/c" }, {});
    expect(questions[1]).toMatchObject({ path: "/c", follow: true });
  });

  test("a tar is piped to the host unless the task sets attributes on its members", async () => {
    const [piped] = (await round({}, {}, from(tar))).runs;
    expect([piped?.argv.slice(4, 10), piped?.stdin?.length]).toEqual([["-", "/opt", "", "", "", ""], 512]);
    const { whys, runs } = await round({ owner: "u" }, {}, from(tar));
    expect([whys, runs[0]?.argv.slice(6, 10)]).toEqual([
      ["upload /a", "unpack /a"],
      ["u", "", "", "ours"],
    ]);
  });

  test("a large archive is streamed to the host, and a directory is rejected as src", async () => {
    const large = { file: "/files/a", sha256: "s", sizeBytes: 9 };
    const { plan } = await round({}, {}, from({ kind: "large", sha1: "", mode: 0, ...large }));
    expect(plan.steps).toMatchObject([{ do: "write", path: "/opt/.provision-archive-s", from: large }]);
    expect((await round({}, {}, from({ kind: "tree", entries: [] }))).plan.fail).toBe('"/a" is not a file');
  });

  test.each<[string, string[], true | undefined]>([
    ["same", ["rm", "-f", "--"], true],
    ["differs", ["ours", "unzip"], undefined],
    ["no-unzip", ["there is no unzip on the host: install the package unzip"], undefined],
  ])(
    "the uploaded archive is removed whatever the comparison on the host reports (here: %s)",
    async (verdict, words, unchanged) => {
      const { runs, plan } = await round({}, scriptPrints("kind zip", `verdict ${verdict}`), {
        ...from(zip),
        round: 1,
      });
      expect(runs.map(({ argv }) => argv)).toEqual([
        expect.arrayContaining([...words, expect.stringContaining("/opt/.provision-archive-")]),
      ]);
      expect(plan.unchanged).toBe(unchanged);
    },
  );

  test.each<[JsonObject, string]>([
    [{}, ""],
    [{ keep_newer: true }, "in place"],
    [{ extra_opts: ["--no-same-owner", "--skip-old-files"] }, "in place"],
  ])(
    "with options that depend on existing files, the archive is extracted directly into dest (arguments: %j, strategy: %j)",
    async (args, place) => {
      const { runs } = await round({ ...remote, ...args }, scriptPrints("verdict differs"));
      expect(runs[0]?.argv[10]).toBe(place);
    },
  );

  test.each<[JsonObject, string[]]>([
    [{}, ["", "--"]],
    [{ list_files: true }, ["", "--list", "--"]],
    [{ exclude: "x" }, ["-x x", "--exclude=x", "--"]],
  ])(
    "the task arguments %j pass %j to the script that compares the archive on the host",
    async (args, words) => {
      expect((await round({ ...remote, ...args }, {})).scripts[0]?.args?.slice(6)).toEqual(words);
    },
  );

  test("a symbolic mode must be satisfied by every member", async () => {
    const said = scriptPrints("mode -rwxr--r--", "mode -rw-r--r--", "verdict same");
    expect((await round({ ...remote, mode: "u+x" }, said)).whys).toEqual(["unpack /a"]);
  });

  test.each([
    ["tar", ["tar", "-x", "-f", "/a", "-C", "/opt"]],
    ["zip", ["unzip", "-o", "/a", "-d", "/opt"]],
  ])("extracting a %s archive registers the command used, even if it fails", async (kind, cmd) => {
    const { plan, result } = await round(remote, scriptPrints(`kind ${kind}`, "verdict differs"));
    const ran = { steps: [{ do: "run", why: "", argv: ["true"] }, ...plan.steps], printed: "out" } as const;
    expect(result(ran)?.extract_results).toEqual({ cmd, rc: 0, out: "out", err: "" });
    expect(result({ ...ran, failed: true })).toHaveProperty("extract_results");
  });

  test.each<[JsonObject, object | undefined]>([
    [{}, { from: "file", path: "a", in: "files" }],
    [remote, undefined],
  ])(
    "src is read from the controller unless remote_src is set (arguments: %j, request: %j)",
    async (args, src) => {
      const module = await loadModule("unarchive");
      const given = module.args.parse({ src: "a", dest: "/opt", ...args });
      expect(module.kind === "host" && module.sources?.(given, contextForCase({ claim: "", args }))).toEqual({
        src,
      });
    },
  );
});

describe("uri", () => {
  const url = "http://h/f.txt";
  const requestOf = async (args: JsonObject, earlier?: FakeResults) => {
    const { questions } = await planModule("uri", { url, ...args }, {}, { earlier });
    return questions.find((question) => question.of === "http")?.request;
  };
  const page = (body: string, type = "text/plain") => ({
    [`http ${url}`]: { body, headers: { "content-type": type } },
  });

  test("sends If-Modified-Since with the time of dest", async () => {
    const request = await requestOf({ dest: "/d" }, { "path /d": { mtime: 86_400 } });
    expect(request?.headers["If-Modified-Since"]).toBe("Fri, 02 Jan 1970 00:00:00 GMT");
  });

  test.each<[JsonObject, string[]]>([
    [{ dest: "/d" }, ["/d"]],
    [{ dest: "/d", force: true, creates: "/c" }, ["/c"]],
    [{ src: "/s", remote_src: true }, ["/s"]],
    [{ src: "/s", creates: "/c" }, ["/c"]],
  ])("with %j, checks the host paths %j before sending the request", async (args, paths) => {
    const { questions } = await planModule("uri", { url, ...args });
    const asked = questions.flatMap((each) =>
      each.of === "path" ? [each.path] : each.of === "script" ? each.args : [each.of],
    );
    expect(asked).toEqual(paths);
  });

  test.each<JsonObject>([{ dest: "/d/" }, { dest: "/d", force: true }, { remote_src: true }])(
    "with %j, sends the request at once, without querying the host first",
    async (args) => {
      expect(await requestOf(args)).toMatchObject({ url });
    },
  );

  test("sends a file from the host as the body", async () => {
    const [args, there] = [{ src: "/s", remote_src: true }, { "path /s": { content: "x" } }];
    expect((await planModule("uri", { url, ...args }, there)).plan).toEqual({
      steps: [],
      diffs: [],
      again: true,
    });
    expect(new TextDecoder().decode((await requestOf(args, there))?.body)).toBe("x");
  });

  test.each<[JsonObject, string[] | undefined]>([
    [{}, undefined],
    [{ dest: "/d/" }, ["sha256"]],
    [{ dest: "/d/", return_content: true }, undefined],
  ])(
    "spools the response to disk only for dest without return_content (arguments: %j, digests of the spooled file: %j)",
    async (args, digests) => {
      expect((await requestOf(args))?.spool?.digests).toEqual(digests);
    },
  );

  test.each<[string, FakeResults, string, string[]]>([
    ["/d", {}, "/d", ["/d"]],
    ["/d", { "path /d": { content: "x" } }, "/d", []],
    ["/d/", {}, "/d/f.txt", ["/d/f.txt"]],
    ["/d", { "path /d": folder }, "/d/f.txt", ["/d/f.txt"]],
    ["/d", { "path /d": folder, "path /d/f.txt": { content: "x" } }, "/d/f.txt", []],
  ])("with dest %s and the host state %j saves to %s", async (dest, there, path, written) => {
    const round = await planModule("uri", { url, dest, force: true }, { ...page("x"), ...there });
    expect(round.plan.fail).toBeUndefined();
    expect(round.plan.steps).toMatchObject(written.map((path) => ({ do: "write", path })));
    expect([round.askedAfter(), round.result()]).toMatchObject([[{ path }], { path }]);
  });

  test("applies attributes to dest", async () => {
    const { runs } = await planModule("uri", { url, dest: "/d/", attributes: "+i" }, page("x"));
    expect(runs.map(({ argv }) => argv)).toEqual([["chattr", "+i", "--", "/d/f.txt"]]);
  });

  test("parses the body as JSON only for a JSON content type", async () => {
    expect((await summarizeModule("uri", { url }, page("1"))).result).not.toHaveProperty("json");
    expect((await summarizeModule("uri", { url }, page("1", "application/ld+json"))).result?.json).toBe(1);
  });

  test.each([
    ["refusal", "<urlopen error [Errno 111] Connection refused>"],
    ["trust", "<urlopen error [SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed: no luck>"],
    ["timeout", "<urlopen error timed out>"],
    ["silence", "no luck"],
  ])(
    'reports a failure of the kind "%s" with the message that playbooks test for',
    async (failedBy, words) => {
      const answers = { [`http ${url}`]: { status: -1, failure: "no luck", failedBy } };
      const { plan } = await planModule("uri", { url }, answers);
      expect(plan.registers?.msg).toBe(`Status code was -1 and not [200]: Request failed: ${words}`);
    },
  );

  test("records that a failed request was never sent if it did not reach a server", async () => {
    const answers = { [`http ${url}`]: { status: -1, failure: "no luck", isUnsent: true } };
    expect((await planModule("uri", { url }, answers)).plan.isUnsent).toBe(true);
  });

  test("reports an unknown host name with the message that playbooks test for", async () => {
    const answers = { [`http ${url}`]: { status: -1, failure: "getaddrinfo ENOTFOUND x" } };
    const { plan } = await planModule("uri", { url }, answers);
    expect(plan.registers?.msg).toContain("Name or service not known");
  });
});

describe("synchronize", () => {
  const paths = { src: "/a/x", dest: "~/b" };

  test.each<[string, "controller" | "host", string]>([
    ["push", "controller", "/home/me"],
    ["pull", "controller", "/home/here"],
    ["pull", "host", "/home/me"],
  ])(
    "expands ~ in link_dest to the receiver's home (mode: %s, rsync runs on the %s)",
    async (mode, startsOn, home) => {
      const { result } = await summarizeModule(
        "synchronize",
        { ...paths, mode, link_dest: "~/old" },
        {},
        { startsOn },
      );
      expect(result?.cmd).toContain(` --link-dest=${home}/old `);
    },
  );

  test.each<[string, object]>([
    ["push", { path: "/home/me/b", sends: false }],
    ["pull", { path: "/a/x", sends: true }],
  ])(
    "the remote host receives into dest for push, and sends src for pull (mode: %s, remote side: %j)",
    async (mode, far) => {
      const { plan } = await planModule("synchronize", { ...paths, mode });
      expect(plan.steps).toMatchObject([{ do: "rsync", far }]);
    },
  );

  test("requires src on the controller for push but not for pull", async () => {
    const failure = async (mode: string) =>
      (await summarizeModule("synchronize", { ...paths, mode }, {}, { places: { src: "/none" } })).fail;
    expect([await failure("pull"), await failure("push")]).toEqual([
      undefined,
      '"/a/x" does not exist on the controller (expected at /none)',
    ]);
  });

  test("checks src's parent directory and dest for untrusted symlinks when both are on the same host", async () => {
    const { runs } = await planModule("synchronize", { src: "/a/x", dest: "/b/y" }, {}, { startsOn: "host" });
    expect(runs[0]?.argv[2]?.match(/^vet .* \|\| exit$/gm)).toEqual(["vet /a/ || exit", "vet /b/y || exit"]);
  });

  test("registers only its command after a failure", async () => {
    const { result } = await planModule("synchronize", paths);
    expect(result({ failed: true })).toEqual({ cmd: expect.stringMatching(/^rsync /) });
  });
});

describe("copy with remote_src", () => {
  const copy = (args: JsonObject, answers: FakeResults, more: PlanOptions = {}) =>
    planModule("copy", { src: "/s", dest: "/d", remote_src: true, ...args }, answers, more);
  const folders = { "path /s/": folder, "path /d": folder };

  test("follows symlinks to hash src on the host, without transferring its content", async () => {
    expect((await copy({}, {})).questions[0]).toEqual({
      of: "path",
      path: "/s",
      want: ["stat", "hash", "link"],
      follow: true,
    });
  });

  test("rejects an unreadable file", async () => {
    expect((await copy({}, { "path /s": {} })).plan.fail).toBe(
      '"/s" is not readable by this user: become: true may help',
    );
  });

  test.each<[number, string | undefined, RegExp]>([
    [0, "ann", /^0?4755$/],
    [7, "7", /^0?4755$/],
    [7, undefined, /^0?755$/],
  ])(
    "copies a setuid program owned by UID %i to the new owner %s with the mode %s",
    async (uid, owner, mode) => {
      const src = { content: "x", mode: "4755", uid, owner: uid === 0 ? "root" : "eve" };
      const { plan } = await copy({ mode: "preserve", ...(owner && { owner }) }, { "path /s": src });
      expect(plan.steps).toMatchObject([{ do: "write", mode: expect.stringMatching(mode) }]);
    },
  );

  test.each<[JsonObject, FakeResults, string[]]>([
    [{}, {}, []],
    [{ mode: "0700" }, {}, ["set the mode of /d"]],
    [{ force: false }, scriptPrints("differs"), []],
  ])(
    "copying into an existing directory does only what is needed (arguments: %j, the host's responses: %j, actions: %j)",
    async (args, said, whys) => {
      expect((await copy({ src: "/s/", ...args }, { ...folders, ...said })).whys).toEqual(whys);
    },
  );

  test.each<[string, boolean, string[] | undefined]>([
    ["/s/", true, ["find", "-L", "/s/"]],
    ["-s/", true, ["find", "-L", "./-s/"]],
    ["/s", true, ["find", "-L", "/s"]],
    ["/s/", false, undefined],
  ])(
    "follows symlinks in the directory %s only if local_follow is true (here: %s)",
    async (src, follows, looks) => {
      const answers = {
        [`path ${src}`]: folder,
        ...scriptPrints("differs"),
        "script 1": { stdout: "differs\n" },
      };
      const { runs } = await copy({ src, local_follow: follows, force: false }, answers);
      const stepOf = (start: string) => runs.find(({ why }) => why.startsWith(start))?.argv;
      expect([stepOf("follow")?.slice(0, 3), stepOf("copy")?.includes("-L")]).toEqual([looks, follows]);
    },
  );

  test("registers the MD5 of the copy", async () => {
    const course = { before: { "path /s": { content: "x" } }, afterwards: scriptPrints("9dd4") };
    expect(
      (await registeredResult("copy", { src: "/s", dest: "/d", remote_src: true }, course))?.md5sum,
    ).toBe("9dd4");
  });
});

test("a directory copy compares even a 1 GiB file with the destination by its hash", async () => {
  const entry = { type: "file", file: "/files/f", sha256: "s", sizeBytes: 2 ** 30 } as const;
  const tree = from({ kind: "tree", entries: [{ path: "f", mode: 0o644, entry }] });
  const { questions } = await planModule("copy", { src: "s/", dest: "/d" }, {}, tree);
  expect(questions.at(-1)).toMatchObject({ path: "/d/f", longest: 2 ** 30 });
});

describe("template", () => {
  const written = async (args: JsonObject, mode?: number) =>
    (
      await planModule(
        "template",
        { src: "t", dest: "/d", ...args },
        {},
        from(fileSource(Buffer.from("é"), mode)),
      )
    ).plan.steps[0];

  test("keeps its source's mode with mode: preserve", async () => {
    expect(await written({ mode: "preserve" }, 0o750)).toMatchObject({
      mode: expect.stringMatching(/^0*750$/),
    });
  });

  test.each([
    ["utf-8", [0xc3, 0xa9]],
    ["", [0xc3, 0xa9]],
    ["latin-1", [0xe9]],
  ])("writes in the output_encoding %j", async (output_encoding, bytes) => {
    const step = await written({ output_encoding });
    expect(step?.do === "write" && "bytes" in step.from && [...step.from.bytes]).toEqual(bytes);
  });
});

test("fetch reports a file in an inaccessible directory as unreadable, not missing", async () => {
  const { plan } = await planModule(
    "fetch",
    { src: "/f", dest: "d" },
    { "path /f": { exists: false, denied: true } },
  );
  expect(plan.registers?.msg).toBe("file is not readable: /f: Permission denied");
});

test.each(["unzip", "tar"])("unarchive registers that %s is missing", async (tool) => {
  const answers = { "path /opt": folder, ...scriptPrints(`verdict no-${tool}`) };
  const { plan } = await planModule("unarchive", { src: "/a", dest: "/opt", remote_src: true }, answers);
  expect(plan.registers?.msg).toContain(`Unable to find required ${tool}`);
});

describe("slurp", () => {
  test.each<[FakeResults, string]>([
    [{}, "file not found: /f"],
    [{ "path /": {} }, "unable to slurp file: [Errno 20] Not a directory: '/f'"],
    [{ "path /f": folder }, "source is a directory and must be a file: /f"],
    [{ "path /f": folder, "script 0": { code: 1 } }, "file is not readable: /f"],
    [{ "path /f": {} }, "file is not readable: /f"],
  ])("an unusable source fails with Ansible's message (host state: %j, msg: %s)", async (answers, msg) => {
    const { plan, result } = await planModule("slurp", { src: "/f" }, [answers, answers]);
    expect([plan.registers?.msg, result({ failed: true })]).toEqual([msg, {}]);
  });

  test("reads a large file with a command whose output is hidden, and registers no content if that command fails", async () => {
    const { plan, result } = await planModule(
      "slurp",
      { src: "/f" },
      { "path /f": { contentTooLarge: true } },
    );
    const printed = "long";
    expect(plan.steps).toMatchObject([{ do: "run", secret: true }]);
    expect([result({ printed }), result({ printed, failed: true })]).toEqual([
      { content: "bG9uZw==", encoding: "base64", source: "/f" },
      {},
    ]);
  });
});
