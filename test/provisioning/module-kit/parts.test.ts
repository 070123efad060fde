/** What modules share, at its edges: kinds of arguments, requests, file texts, and the larger modules' calculations. */

import { describe, expect, test } from "vitest";
import type { z } from "zod";
import type { JsonObject, JsonValue } from "../../../src/base/json.ts";
import type { HttpAnswer } from "../../../src/provisioning/host/question.ts";
import { bytesOf } from "../../../src/provisioning/module-kit/answers.ts";
import {
  choice,
  content,
  decimal,
  defineArgs,
  directoryMode,
  flag,
  items,
  list,
  map,
  path,
  raw,
  refused,
  text,
  whole,
  wholes,
} from "../../../src/provisioning/module-kit/arguments.ts";
import { digestAlgorithms, digestOf } from "../../../src/provisioning/module-kit/digest.ts";
import {
  decodeFile,
  encodeFile,
  shownContent,
  tableLines,
  tableOf,
  wholeLines,
} from "../../../src/provisioning/module-kit/file-text.ts";
import {
  answerText,
  askClient,
  bodyDigest,
  bodySource,
  bodyText,
  download,
  headerResult,
  httpArgs,
  nameOfBody,
  requestOf,
  shownUrl,
  tlsOf,
  wrongClient,
  wrongUrl,
} from "../../../src/provisioning/module-kit/http-request.ts";
import { argumentErrors } from "../../../src/provisioning/modules/parts/argument-spec.ts";
import { type CronEntry, editCron } from "../../../src/provisioning/modules/parts/cron-table.ts";
import {
  conflictIn,
  isSettled,
  requirementsIn,
} from "../../../src/provisioning/modules/parts/pip-requirements.ts";
import {
  planUser,
  readShadow,
  type UserArgs,
  type UserState,
} from "../../../src/provisioning/modules/parts/user-plan.ts";
import { contextOf } from "../modules/answering-host.ts";
import { says, tried } from "../modules/tried.ts";

describe("an argument", () => {
  test.each<[string, z.ZodType, JsonValue[], unknown[], JsonValue[]]>([
    ["text", text(""), [1, true, false, ["a"]], ["1", "True", "False", "['a']"], [null]],
    ["content", content(""), [{ a: true }], ['{"a": true}'], []],
    ["path", path(""), [7], ["7"], ["a\0"]],
    [
      "flag",
      flag(""),
      [" Y ", "t", "1.0", 1, "F", "n", "0.0", 0],
      [true, true, true, true, false, false, false, false],
      [2, ""],
    ],
    ["whole", whole(""), [" 7 ", "-1"], [7, -1], [" ", 1.5, true, "x"]],
    ["decimal", decimal(""), ["1.5"], [1.5], ["", "Infinity", []]],
    ["list", list(""), ["a, b", "", ",", 1], [["a", "b"], [], ["", ""], ["1"]], [{}]],
    ["wholes", wholes(""), ["1,2"], [[1, 2]], ["1,x"]],
    ["items", items(""), ["a,b", [1]], [["a,b"], [1]], []],
    [
      "map",
      map(""),
      [' {"a": 1}', "a=1, b=c=d", ""],
      [{ a: 1 }, { a: "1", b: "c=d" }, {}],
      ["{a=1", "a=1 b", [], 1],
    ],
    ["choice", choice(["on", "no", "1"])(""), [true, false, 1], ["on", "no", "1"], ["yes"]],
    ["directory mode", directoryMode(""), ["Yes", false], [undefined, undefined], ["zz"]],
    ["refused", refused("why", { unless: false }), ["no"], [undefined], ["yes"]],
  ])("of the kind %s", (_, kind, taken, read, others) => {
    expect(taken.map((value) => kind.parse(value))).toEqual(read);
    expect(others.filter((value) => kind.safeParse(value).success)).toEqual([]);
  });

  test("by its alias wins wherever it stands; null is nothing, unless it is taken", () => {
    const args = defineArgs({
      a: text("", { aliases: ["b"], default: "usual" }),
      n: raw("", { takesNull: true }),
    });
    const given: JsonObject[] = [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
      { a: null, n: null, unknown: null },
    ];
    expect(given.map((each) => args.parse(each))).toEqual([{ a: "2" }, { a: "2" }, { a: "usual", n: null }]);
  });
});

describe("a request", () => {
  const options = { method: "post", timeoutMs: 1, followRedirects: "none" } as const;
  const headersOf = (more: object) =>
    requestOf(
      {
        url: "http://h/",
        headers: {},
        http_agent: "ours",
        validate_certs: true,
        force_basic_auth: true,
        ...more,
      },
      options,
    ).headers;

  test.each<[object, object]>([
    [{ url: "http://a%40:b@h/" }, { Authorization: `Basic ${btoa("a@:b")}` }],
    [{ url: "http://a:b@h/", url_username: "u" }, { Authorization: `Basic ${btoa("u:b")}` }],
    [{ url_username: "u" }, { Authorization: `Basic ${btoa("u:")}` }],
    [{ url: "http://a:b%40@h/" }, { Authorization: `Basic ${btoa("a:b@")}` }],
    [{ url_username: "u", headers: { AUTHORIZATION: "x" } }, { Authorization: `Basic ${btoa("u:")}` }],
    [{ url_password: "p" }, {}],
    [{ headers: { authorization: 1 } }, { authorization: "1" }],
  ])("with %j has the headers %j", (more, wanted) => {
    expect(headersOf(more)).toEqual({ "User-Agent": "ours", ...wanted });
  });

  test("for a file may be large, and goes through a file; certificates are checked unless somebody says no", () => {
    const [small, file] = [
      download("http://h/"),
      download("http://h/", { digests: ["md5"], validate_certs: false }),
    ];
    expect(small.request).toMatchObject({
      method: "GET",
      validateCerts: true,
      useProxy: true,
      decompress: true,
      timeoutMs: 30_000,
      followRedirects: "all",
      spool: undefined,
      maxBodyBytes: 2 ** 28,
    });
    expect(file.request).toMatchObject({
      validateCerts: false,
      maxBodyBytes: 2 ** 36,
      spool: { digests: ["md5"] },
    });
  });

  test("carries all that the task says", () => {
    const tls = { cert: bytesOf("c"), key: bytesOf("k"), ca: bytesOf("a") };
    const [url, body] = ["http://h/", bytesOf("b")];
    const args = defineArgs(httpArgs).parse({
      url,
      user: "u",
      password: "p",
      use_proxy: false,
      unix_socket: "/s",
      unredirected_headers: "A,B",
    });
    expect(requestOf(args, { ...options, body, tls, more: { Accept: "x" }, digests: ["md5"] })).toEqual({
      url,
      useNetrc: true,
      body,
      tls,
      method: "POST",
      timeoutMs: 1,
      followRedirects: "none",
      headers: { "User-Agent": "provision", Accept: "x" },
      login: "u:p",
      validateCerts: true,
      useProxy: false,
      decompress: true,
      unixSocket: "/s",
      unredirected: ["A", "B"],
      maxBodyBytes: 2 ** 36,
      spool: { aboveBytes: 2 ** 22, digests: ["md5"] },
    });
  });

  test.each([
    ["cert", "/c"],
    ["key", "/k"],
    ["ca", "/a"],
    ["none", undefined],
  ])("whose file %s cannot be read names %s", (name, file) => {
    const read = { stat: { exists: false }, content: bytesOf("x") } as const;
    const files = { cert: read, key: read, ca: read, [name]: { stat: read.stat } };
    expect(wrongClient({ client_cert: "/c", client_key: "/k", ca_path: "/a" }, files)).toBe(
      file && `"${file}" is not a file of the host that this user may read`,
    );
  });

  test("has its certificates read as sources, from the home too, and tells why one is not trusted", () => {
    const args = { client_cert: "~/c", client_key: "/k", ca_path: "/a" };
    const source = (path: string) => ({ path, want: ["stat", "content", "source"] });
    expect(askClient(args, contextOf({ claim: "", args }))).toMatchObject({
      cert: source("/root/c"),
      key: source("/k"),
      ca: source("/a"),
    });
    const key = { stat: { exists: false }, distrust: "his link" } as const;
    expect(wrongClient(args, { cert: undefined, key, ca: undefined })).toBe("his link");
  });

  test("for a download has the headers and the time that are given; a task may keep its answer packed", () => {
    const { headers, timeoutMs } = download("http://h/", { headers: { A: 1 }, timeoutMs: 5 }).request;
    expect([headers, timeoutMs]).toEqual([{ "User-Agent": "provision", A: "1" }, 5]);
    const args = defineArgs(httpArgs).parse({ url: "http://h/", username: "u", decompress: false });
    expect(requestOf(args, options)).toMatchObject({ decompress: false, useProxy: true, unredirected: [] });
  });

  test("is left to Ansible for ftp and file only", () => {
    expect(["file:///a", "sftp://h", "ftps://h"].map((url) => wrongUrl(url)?.isForAnsible)).toEqual([
      true,
      false,
      false,
    ]);
  });

  test("goes to http or https only, and is shown without its password", () => {
    expect(["https://h", "h/x", "http://", "ftp://h"].map(wrongUrl)).toMatchObject([
      undefined,
      { fix: 'write "https://h/x"' },
      { fix: undefined },
      { isForAnsible: true },
    ]);
    expect(["http://u@h/", "http://:p@h/", "HTTP://h"].map(shownUrl)).toEqual([
      "http://h/",
      "http://h/",
      "HTTP://h",
    ]);
  });
});

describe("an answer", () => {
  const answer = (headers: HttpAnswer["headers"], more: Partial<HttpAnswer> = {}): HttpAnswer => ({
    status: 200,
    url: "http://h/d/",
    elapsedMs: 0,
    body: Uint8Array.of(0xe9),
    headers,
    ...more,
  });

  test("has its cookies apart, whatever commas their dates have, and its location whole", () => {
    const headers = { "Set-Cookie": "a=1; Expires=Wed, 21 Oct 2026 07:28:00 GMT, b=2=3", Location: "../x" };
    expect(headerResult(answer(headers))).toMatchObject({
      cookies: { a: "1", b: "2=3" },
      cookies_string: "a=1; b=2=3",
      location: "http://h/x",
    });
  });

  test("has all its headers under names for templates, and cookies that are empty or close together", () => {
    expect(
      headerResult(answer({ "X-Rate-Limit": "5", "Set-Cookie": "id=1,gone=; Path=/,  lang=de" })),
    ).toEqual({
      x_rate_limit: "5",
      set_cookie: "id=1,gone=; Path=/,  lang=de",
      cookies: { id: "1", gone: "", lang: "de" },
      cookies_string: "id=1; gone=; lang=de",
    });
  });

  test("is read by headers without quotes too, among others", () => {
    const said = answer({
      Server: "s",
      "content-type": "x; charset=latin1",
      "content-disposition": "inline; FileName=a.tgz; size=1",
    });
    expect([bodyText(said), nameOfBody(said)]).toEqual(["é", "a.tgz"]);
    expect(bodyText(answer({}, { body: bytesOf("é") }))).toBe("é");
  });

  test("that went into a file has the digests that were made on the way", () => {
    const large = answer({}, { file: { file: "/spool", sizeBytes: 9, digests: { sha256: "s", md5: "m" } } });
    expect([bodySource(large), bodyDigest(large, "md5")]).toEqual([
      { file: "/spool", sha256: "s", sizeBytes: 9 },
      "m",
    ]);
  });

  test("is told with the server's reason, or with why there is none", () => {
    const all = [
      answer({}, { status: 404, reason: "Not Found" }),
      answer({}, { status: -1, failure: "refused" }),
    ];
    expect(all.map(answerText)).toEqual(["HTTP Error 404: Not Found", "refused"]);
  });

  test("is put into words, decoded and named as it says", () => {
    const all = [answer({ "Content-Length": "1" }, { status: 299 }), answer({}), answer({}, { status: 300 })];
    expect(all.map(answerText)).toEqual(["OK (1 bytes)", "OK (unknown bytes)", "HTTP Error 300:"]);
    const decoded = ['x; Charset="ISO-8859-1"', "x; charset=none"].map((type) =>
      bodyText(answer({ "Content-Type": type })),
    );
    expect(decoded).toEqual(["é", "\udce9"]);
    const named = answer({ "Content-Disposition": 'attachment; filename="../a b"' });
    expect(
      [named, answer({}, { url: "http://h/f?q" }), answer({}, { url: "http://h" })].map(nameOfBody),
    ).toEqual(["a b", "f", "index.html"]);
  });
});

test("a file's bytes come back as they were; diffs show texts up to 200,000 bytes", () => {
  for (const bytes of [Uint8Array.of(0xff, 0x41), bytesOf("\ufeffé")])
    expect(encodeFile(decodeFile(bytes))).toEqual(Buffer.from(bytes));
  expect(decodeFile(bytesOf("é"), true)).toBe("Ã©");
  expect(encodeFile("\u0100", true)).toBeUndefined();
  expect(shownContent(bytesOf("a".repeat(200_000)))).toHaveLength(200_000);
  expect(shownContent(bytesOf("a".repeat(200_001)))).toContain("too long");
  expect(shownContent(bytesOf("a\0"))).toContain("binary, 2 bytes");
});

test("digests are hexadecimal, by each of six algorithms, and of a text those of its UTF-8", () => {
  expect(digestAlgorithms.map((name) => digestOf("", name).length * 4)).toEqual([
    128, 160, 224, 256, 384, 512,
  ]);
  expect(digestOf("é", "md5")).toBe(digestOf(Uint8Array.of(0xc3, 0xa9), "md5"));
});

test("a carriage return ends no line of a file", () => {
  expect([wholeLines("a\r\nb\rc"), tableLines("a\r\nb")]).toEqual([
    ["a\r\n", "b\rc"],
    ["a\r", "b"],
  ]);
});

test("a diff shows a file that is no UTF-8 as Latin-1", () => {
  expect([shownContent(Uint8Array.of(0xe9)), shownContent(bytesOf("é"))]).toEqual(["é", "é"]);
});

test("a file's lines are taken apart and put together with the empty ones", () => {
  expect([tableLines("a\n\nb\n\n"), tableLines(""), wholeLines("a\n\nbc")]).toEqual([
    ["a", "", "b", ""],
    [],
    ["a\n", "\n", "bc"],
  ]);
  expect([tableOf(["a", "b"]), tableOf([])]).toEqual(["a\nb\n", ""]);
});

test.each([
  ["+ia", "-i-e-", "old", ["touches /f: chattr +ia -- /f"]],
  ["=ie", "-e--i-", "old", []],
  ["+i", "--e", "old", ["touches /f: chattr +i -- /f"]],
  ["+i", "-ie", "old", ["touches /f: chattr +i -- /f"]],
  ["+i", "-i-", "old", []],
  ["+i", "-ie", "new", ["write", "touches /f: chattr +i -- /f"]],
  ["-i", "-ie", "new", ["touches /f: chattr -i -- /f", "write"]],
  ["-i", "---", "old", ["touches /f: chattr -i -- /f"]],
  ["-i", "", "old", []],
  ["ei", "-ie", "old", []],
  ["e", "-ie", "old", ["touches /f: chattr =e -- /f"]],
])("the attributes %s of a file that has %s, with its %s line", async (attributes, flags, line, wanted) => {
  const answers = { "path /f": { content: "old\n" }, ...says(flags) };
  const { steps } = await tried("lineinfile", { path: "/f", line, attributes }, answers);
  expect(steps.map((step) => step.replace(/^write.*/, "write"))).toEqual(wanted);
});

describe("a role's specification", () => {
  test.each<[string, JsonValue[], JsonValue[]]>([
    ["int", [1, " -2 ", true], [1.5, "1.0", [1], "1x"]],
    ["float", [1, "-.5", "1.E3"], ["1.2.3", ".", {}]],
    ["bool", [true, 0, "Off", "1.0"], [2, "maybe"]],
    ["list", [[], "a,b", 1], [{}]],
    ["dict", [{}, "a=1", " {"], ["a", [], 1]],
    ["path", ["/a", 1], []],
    ["bytes", [1, "1.5 GB", "2k"], ["GB", "1x"]],
    ["bits", ["10Mb"], ["-1"]],
    ["raw", [{}, 1], []],
  ])("of the type %s", (type, fitting, others) => {
    const fits = (a: JsonValue) => argumentErrors({ a: { type } }, { a }).length === 0;
    expect([...fitting, null, ...others].filter(fits)).toEqual([...fitting, null]);
  });

  const inner = { options: { b: { required: "yes", aliases: ["c"] } } };
  test.each<[JsonObject, JsonValue, string[]]>([
    [{ type: "list", choices: [1, 2] }, "1,3", ["value of a must be one of: 1, 2, got: 3"]],
    [{ type: "list", elements: "int" }, [1, "x"], ["a[1] is x, and wants a whole number"]],
    [{ type: "int", no_log: true }, "x", ["a is hidden by no_log, and wants a whole number"]],
    [{ type: "dict", options: { p: { no_log: true } } }, "x", ["a is hidden by no_log, and wants a mapping"]],
    [{ type: "dict", ...inner }, { c: 1 }, []],
    [{ type: "dict", ...inner }, { b: 1, d: 1 }, ["a.d. Supported parameters include: b."]],
    [{ type: "list", ...inner }, [{ b: 1 }, {}], ["missing required arguments: b found in a"]],
  ])("%j of %j", (option, a, errors) => expect(argumentErrors({ a: option }, { a })).toEqual(errors));
});

test.each<[Partial<CronEntry>, string, string]>([
  [{}, "1 2 3 4 5 j\n", "#Ansible: n\n1 2 3 4 5 j\n"],
  [{}, "#Ansible: o\n1 2 3 4 5 j\n", "#Ansible: o\n1 2 3 4 5 j\n#Ansible: n\n1 2 3 4 5 j\n"],
  [{}, "#Ansible: n\n#Ansible: o\nx\n", "#Ansible: n\n1 2 3 4 5 j\n#Ansible: o\nx\n"],
  [{ job: "j\n", disabled: true, cron_file: "f" }, "#Ansible: n\n", "#Ansible: n\n#1 2 3 4 5 root j\n"],
  [{ state: "absent" }, "a\n#Ansible: n\nx\nb\n#Ansible: n\ny\n", "a\nb\n"],
  [{}, "#Ansible: n\nx\n#Ansible: n\ny\n", "#Ansible: n\n1 2 3 4 5 j\n".repeat(2)],
  [{ env: true, job: '"j"' }, "nn=1\nn = 2\n", 'nn=1\nn="j"\n'],
  [{ env: true, insertafter: "a" }, "a=1\nb=2\n", 'a=1\nn="j"\nb=2\n'],
  [{ env: true, insertbefore: "b" }, "a=1\nb=2\n", 'a=1\nn="j"\nb=2\n'],
  [{ env: true, state: "absent" }, "n=1\nb=2\n", "b=2\n"],
])("cron: %j in %j", (more, before, after) => {
  const time = { minute: "1", hour: "2", day: "3", month: "4", weekday: "5" };
  const entry = {
    name: "n",
    state: "present",
    job: "j",
    disabled: false,
    env: false,
    ...time,
    ...more,
  } as const;
  expect(editCron(before, entry)).toBe(after);
});

test("pip: commas part packages, not extras and versions; only a name or one version is known to be there", () => {
  const all = requirementsIn(
    ["A_b", "c[x,y]", "d>1", "<2", "", "./e", "f==1.0", "f==1.*", "f==2", "g"],
    undefined,
  );
  expect(all.map(({ words }) => words).join(" ")).toBe("A_b c[x,y] d>1,<2 ./e f==1.0 f==1.* f==2 g");
  const installed = ["a.B==1", "c==1", "d==1.5", "f==1.0"];
  expect(all.filter((one) => isSettled(one, installed)).map(({ name }) => name)).toEqual(["a-b", "f"]);
  expect([" 1", ">=1"].map((version) => requirementsIn(["a"], version)[0]?.words)).toEqual(["a==1", "a>=1"]);
  const conflicts = [["a"], ["a", "b"], ["a>1"]].map((name) =>
    conflictIn({ name, version: "1", state: "present" }),
  );
  expect(conflicts.map((found) => found !== undefined)).toEqual([false, true, true]);
});

describe("user", () => {
  const there = { exists: true, uid: 7, home: "/h", primaryGroup: "own", groups: ["own", "a"] };
  const shadow = (hash: string) => ({ shadow: readShadow(`u:${hash}:9:1:2:3::5:`) });
  test.each<[Partial<UserArgs>, object, string[]]>([
    [{ groups: ["a", "own"] }, {}, []],
    [{ groups: ["a", "b"], append: true }, {}, ["usermod -a -G b u"]],
    [{ uid: 8, home: "/n" }, {}, ["usermod -u 8 -d /n u"]],
    [{ expires: 5 * 86_400 + 1 }, shadow("x"), []],
    [{ expires: 0 }, shadow("x"), ["usermod -e 1970-01-01 u"]],
    [{ password: "x" }, shadow("!x"), []],
    [{ password: "y", password_lock: true }, shadow("!x"), ["chpasswd -e", "usermod -L u"]],
    [{ password_lock: false }, shadow("!"), []],
    [{ password_lock: false }, shadow("x"), []],
    [
      {
        password_expire_min: 1,
        password_expire_max: 2,
        password_expire_warn: 3,
        password_expire_account_disable: -1,
      },
      shadow("x"),
      [],
    ],
    [{ create_home: true, umask: "027", skeleton: "/s" }, { hasHome: false }, ["sh u /h /s 750"]],
    [{ create_home: true }, { hasHome: false }, ["sh u /h /etc/skel "]],
    [{ create_home: true, move_home: true }, { hasHome: false }, ["sh u /h /etc/skel "]],
    [
      { password: "x", update_password: "on_create", expires: -1 },
      { user: { exists: false }, hasOwnGroup: true },
      ["sh useradd -N -e  -M u", "chpasswd -e"],
    ],
    [{ password_lock: true, non_unique: true }, { user: { exists: false } }, ["useradd -M u"]],
    [{ state: "absent", remove: true }, {}, ["userdel -r u"]],
  ])("%j where the host has %j", (args, state, wanted) => {
    const { steps } = planUser(
      { name: "u", state: "present", update_password: "always", ...args } as UserArgs,
      {
        user: there,
        hasHome: true,
        distrust: "",
        unknownGroups: [],
        groupNames: new Map(),
        ...state,
      } as unknown as UserState,
    );
    const commands = steps.flatMap((step) =>
      step.do === "run" && step.argv[0] !== "awk" ? [step.argv] : [],
    );
    expect(commands.map((argv) => argv.slice(argv[0] === "sh" ? 3 : 0).join(" "))).toEqual(wanted);
  });
});

test.each<[string[], object | undefined]>([
  [[], undefined],
  [["cert"], { cert: "cert", key: "cert" }],
  [["cert", "key"], { cert: "cert", key: "key" }],
  [["key"], { key: "key" }],
  [["ca"], { ca: "ca" }],
])("a client with the files %j shows %j: a certificate's file may hold its key", (names, wanted) => {
  const files = Object.fromEntries(names.map((name) => [name, { content: name }]));
  expect(tlsOf(files as unknown as Parameters<typeof tlsOf>[0])).toEqual(wanted);
});
