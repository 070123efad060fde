import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { ioCounters } from "../../../../../src/scheduler/mesos/agent/io-counters.ts";
import { downloadHttpAgent } from "../../../../../src/scheduler/mesos/agent/sandbox/download-proxy-and-trust.ts";
import {
  type FetchOptions,
  fetchArtifacts,
} from "../../../../../src/scheduler/mesos/agent/sandbox/fetcher.ts";
import { because, whyNotRoot } from "../../../../support/skip-reasons.ts";

const nobody = { uid: 65_534, gid: 65_534 };
let base = "";
let sandbox = "";

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), "provision-fetcher-"));
  chmodSync(base, 0o755);
  sandbox = join(base, "sandbox");
  mkdirSync(sandbox, { mode: 0o750 });
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(base, { recursive: true, force: true });
});

const fetchInto = (uris: FetchOptions["uris"], more: Partial<FetchOptions> = {}): Promise<void> => {
  const { account } = more;
  if (account !== undefined) chownSync(sandbox, account.uid, account.gid);
  return fetchArtifacts({
    uris,
    directory: sandbox,
    account: undefined,
    signal: new AbortController().signal,
    stallTimeoutMs: 10_000,
    diskReserveBytes: 0,
    ...more,
  });
};

/** Runs a script in a new directory, and returns the URI of the file that it creates there. */
function createFileUri(file: string, script: string): string {
  const folder = mkdtempSync(join(base, "made-"));
  chmodSync(folder, 0o755);
  execFileSync("sh", ["-ec", script], { cwd: folder });
  return `file://${join(folder, file)}`;
}

test.each(["a.tar", "a.tgz", "a.tar.gz", "a.tbz2", "a.tar.bz2", "a.txz", "a.tar.xz"])(
  "the fetched archive %s is unpacked into the sandbox",
  async (name) => {
    await fetchInto([{ value: createFileUri(name, `echo inside >file; tar -caf ${name} file`) }]);
    expect(readFileSync(join(sandbox, "file"), "utf8")).toBe("inside\n");
  },
);

test("a .zip is unpacked and a .gz expanded, unless extract is false or executable is true", async () => {
  const zip = "import zipfile; zipfile.ZipFile('a.zip', 'w').writestr('zipped', 'inside')";
  const gz = createFileUri("plain.gz", "echo inside | gzip >plain.gz");
  await fetchInto([
    { value: createFileUri("a.zip", `python3 -c "${zip}"`) },
    { value: gz },
    { value: gz, output_file: "sub/kept.gz", extract: false },
    { value: gz, output_file: "-run.gz", executable: true },
  ]);
  expect(readdirSync(sandbox).sort()).toEqual(["-run.gz", "a.zip", "plain", "plain.gz", "sub", "zipped"]);
  expect(readdirSync(join(sandbox, "sub"))).toEqual(["kept.gz"]);
  expect(statSync(join(sandbox, "-run.gz")).mode & 0o777).toBe(0o755);
});

test("trailing bytes after a gzip stream are accepted, but do not hide a truncated archive", async () => {
  await fetchInto([
    { value: createFileUri("a.tgz", "echo inside >file; tar -czf a.tgz file; echo signed >>a.tgz") },
    { value: createFileUri("b.gz", "{ echo plain | gzip; echo signed; } >b.gz") },
  ]);
  expect(["file", "b"].map((name) => readFileSync(join(sandbox, name), "utf8"))).toEqual([
    "inside\n",
    "plain\n",
  ]);
  const cut = "seq 9999 >long; tar -cf c.tar long; { head -c 2000 c.tar | gzip; echo signed; } >c.tgz";
  await expect(fetchInto([{ value: createFileUri("c.tgz", cut) }])).rejects.toThrow("could not extract");
});

test("an archive is unpacked even if its compression does not match its name", async () => {
  await fetchInto([{ value: createFileUri("a.tgz", "echo inside >file; tar -cf a.tgz file") }]);
  expect(readFileSync(join(sandbox, "file"), "utf8")).toBe("inside\n");
});

test.each([
  ["755", 0o755],
  ["600", 0o600],
  ["4777", 0o755],
])(
  "a fetched file with mode %s is copied without setuid or group and world write permission",
  async (mode, kept) => {
    await fetchInto([{ value: createFileUri("file", `echo >file; chmod ${mode} file`) }]);
    expect(statSync(join(sandbox, "file")).mode & 0o7777).toBe(kept);
  },
);

test("an HTTPS server is trusted once the host trusts its CA", async () => {
  const request = "req -x509 -newkey ed25519 -nodes -subj /CN=files -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", `${request} -keyout key -out cert`.split(" "), { cwd: base, stdio: "ignore" });
  const [key, cert] = [readFileSync(join(base, "key")), readFileSync(join(base, "cert"))];
  await using server = createTlsServer({ key, cert }, (_request, answer) => answer.end("ours"));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const value = `https://127.0.0.1:${(server.address() as AddressInfo).port}/file`;
  await expect(fetchInto([{ value }])).rejects.toThrow("self-signed");
  vi.stubEnv("SSL_CERT_FILE", join(base, "cert"));
  await fetchInto([{ value }]);
  expect(readFileSync(join(sandbox, "file"), "utf8")).toBe("ours");
});

test("a download goes through the proxy that the agent's environment names", async () => {
  await using proxy = createServer((request, answer) => answer.end(request.url));
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  vi.stubEnv("http_proxy", `127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  await fetchInto([{ value: "http://files.invalid/file" }]);
  expect(readFileSync(join(sandbox, "file"), "utf8")).toBe("http://files.invalid/file");
});

test.each(["..", "a/../..", "/etc/x", ""])("%j is rejected as an output file name", async (output_file) => {
  await expect(fetchInto([{ value: "/etc/hostname", output_file }])).rejects.toThrow("not a valid file name");
});

test("a download fails if it is truncated or not found", async () => {
  const server: Server = createServer((request, response) => {
    if (request.url === "/short")
      response.writeHead(200, { "Content-Length": 100 }).write("half", () => response.destroy());
    else response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://user:secret@127.0.0.1:${(server.address() as AddressInfo).port}`;
  await expect(fetchInto([{ value: `${url}/short` }])).rejects.toThrow(
    /^Failed to fetch all URIs for container: 'http:\/\/…@127/,
  );
  await expect(fetchInto([{ value: `${url}/none` }])).rejects.toThrow("the server returned HTTP 404");
  await expect(fetchInto([{ value: `${url}/none/${"a".repeat(12_000)}` }])).rejects.toThrow(
    /^.{1,600}returned HTTP 404/,
  );
  server.close();
});

test.each(["http://user:s3@cret@127.0.0.1:1/x", "http://127.0.0.1:1/x?user=a@b&private_token=s3cret"])(
  "a fetch error never contains a password or token: %s",
  async (value) => {
    const why = await fetchInto([{ value }]).catch(String);
    expect(why).toMatch(/127\.0\.0\.1:1\/x.*ECONNREFUSED/);
    expect(why).not.toContain("cret");
  },
);

test("a device or a pipe is not fetched", async () => {
  for (const value of ["file:///dev/null", createFileUri("pipe", "mkfifo pipe")])
    await expect(fetchInto([{ value }])).rejects.toThrow("is no regular file");
});

test("no file is written through a symlink from an archive, even into a world-writable directory", async () => {
  const open = join(base, "open");
  execFileSync("sh", ["-ec", 'umask 0; mkdir "$0"; echo untouched >"$0/file"', open]);
  const links = {
    value: createFileUri("l.tar", `ln -s ${open} way; ln -s ${open}/file file; tar -cf l.tar way file`),
  };
  const value = createFileUri("file", "echo fetched >file");
  await expect(fetchInto([links, { value }, { value, output_file: "way/sub/new" }])).rejects.toThrow(
    "./way is a link",
  );
  expect(readdirSync(open)).toEqual(["file"]);
  expect(readFileSync(join(open, "file"), "utf8")).toBe("untouched\n");
  expect(readFileSync(join(sandbox, "file"), "utf8")).toBe("fetched\n");
});

const zipOf = (member: string): string =>
  `python3 -c "import zipfile; i = zipfile.ZipInfo(r'${member}'); i.create_system = 0; zipfile.ZipFile('a.zip', 'w').writestr(i, 'inside')"`;

test.each([
  ["a.tar", "mkdir way; echo >way/new; tar -cf a.tar way/new"],
  ["a.zip", zipOf("way/new")],
])("%s is not unpacked through a symlink from an earlier archive", async (name, script) => {
  const open = join(base, "open");
  execFileSync("mkdir", ["-m", "777", open]);
  const link = { value: createFileUri("l.tar", `ln -s ${open} way; tar -cf l.tar way`) };
  await expect(fetchInto([link, { value: createFileUri(name, script) }])).rejects.toThrow("cannot overwrite");
  expect(readdirSync(open)).toEqual([]);
});

test("a later archive adds to an earlier one's directories, even read-only ones, and overwrites its files", async () => {
  const archive = (name: string) => ({
    value: createFileUri(
      `${name}.tar`,
      `mkdir d; echo ${name} | tee d/both >d/${name}; ln -s ${name} d/link; tar --mode=a-w -cf ${name}.tar d`,
    ),
  });
  await fetchInto([archive("a"), archive("b")]);
  expect(readdirSync(sandbox).sort()).toEqual(["a.tar", "b.tar", "d"]);
  const texts = ["a", "both", "link"].map((name) => readFileSync(join(sandbox, "d", name), "utf8"));
  expect(texts).toEqual(["a\n", "b\n", "b\n"]);
  expect(statSync(sandbox).mode & 0o777).toBe(0o750);
});

test.each([
  ["755", "a.tar", "tar -cf a.tar -C tree ."],
  ["555", "a.tar", "tar -cf a.tar -C tree ."],
  [
    "777",
    "a.zip",
    `python3 -c "import zipfile; z = zipfile.ZipFile('a.zip', 'w'); z.write('tree', './'); z.write('tree/file', 'file')"`,
  ],
])("the mode %s of the root directory in %s is not applied to the sandbox", async (mode, name, pack) => {
  const value = createFileUri(
    name,
    `mkdir tree; echo inside >tree/file; chmod ${mode} tree; ${pack}; chmod 755 tree`,
  );
  await fetchInto([{ value }, { value: createFileUri("next", "echo >next") }]);
  expect(readdirSync(sandbox).sort()).toEqual([name, "file", "next"]);
  expect(statSync(sandbox).mode & 0o777).toBe(0o750);
});

test.each([
  ["appended to a script", `${zipOf("bin/run")}; { echo exit; cat a.zip; } >b; mv b a.zip`],
  ["from Windows", zipOf("bin\\run")],
])("a zip %s is unpacked", async (_what, script) => {
  await fetchInto([{ value: createFileUri("a.zip", script) }]);
  expect(readFileSync(join(sandbox, "bin/run"), "utf8")).toBe("inside");
});

test("a protocol upgrade response fails the download instead of hanging", async () => {
  await using server = createServer((_request, answer) =>
    answer.writeHead(101, { Connection: "upgrade", Upgrade: "other" }).end(),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const value = `http://127.0.0.1:${(server.address() as AddressInfo).port}/file`;
  await expect(fetchInto([{ value }])).rejects.toThrow("protocol upgrade");
});

describe.skipIf(because(whyNotRoot))("as root", () => {
  const victim = (): string => join(base, "host/victim");
  beforeEach(() => {
    mkdirSync(join(base, "host"));
    writeFileSync(victim(), "untouched");
  });
  /** Two archives: one with a symlink out of the sandbox, then one with a file that would be written through it. */
  const linkAndFile = (): FetchOptions["uris"] => [
    { value: createFileUri("link.tar", `ln -s ${join(base, "host")} way; tar -cf link.tar way`) },
    {
      value: createFileUri(
        "file.tar",
        "mkdir way; echo overwritten >way/victim; tar -cf file.tar way/victim",
      ),
    },
  ];

  test.each([
    ["root", undefined],
    ["nobody", nobody],
  ])("no archive writes through a symlink, for a task of %s", async (_user, account) => {
    await fetchInto(linkAndFile(), { account }).catch(() => undefined);
    expect(readFileSync(victim(), "utf8")).toBe("untouched");
  });

  test("an archive cannot create a device or a setuid file", async () => {
    await expect(
      fetchInto([{ value: createFileUri("device.tar", "mknod zero c 1 5; tar -cf device.tar zero") }]),
    ).rejects.toThrow(/mknod/);
    await fetchInto([
      { value: createFileUri("setuid.tar", "cp /bin/true sly; chmod 4755 sly; tar -cf setuid.tar sly") },
    ]);
    const { mode, uid } = statSync(join(sandbox, "sly"));
    expect([mode & 0o7000, uid]).toEqual([0, 0]);
  });

  test("a task can fetch only the host files that its own user can read", async () => {
    chmodSync(victim(), 0o600);
    await expect(fetchInto([{ value: victim() }], { account: nobody })).rejects.toThrow("Permission denied");
    await fetchInto([{ value: victim(), output_file: "own" }]);
    expect(readFileSync(join(sandbox, "own"), "utf8")).toBe("untouched");
    expect(statSync(join(sandbox, "own")).uid).toBe(0);
  });

  test("a fetch stops at the disk reserve, and reports that the disk is full", async () => {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=300m,mode=755", "none", sandbox]);
    try {
      const uris = [{ value: createFileUri("endless", "truncate -s 100G endless") }];
      await expect(fetchInto(uris, { diskReserveBytes: 250 * 1024 * 1024 })).rejects.toThrow(
        "the disk is full",
      );
    } finally {
      execFileSync("umount", ["--lazy", sandbox]);
    }
  });
});

test("at most ten redirects are followed, and a Location header on other statuses is ignored", async () => {
  await using server = createServer(({ url = "" }, answer) => {
    const [status = 0, left = 0] = url.split("/").slice(1).map(Number);
    if (left === 0) answer.end("there");
    else answer.writeHead(status, status === 304 ? {} : { Location: `${left - 1}` }).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const from = (path: string) =>
    fetchInto([{ value: `HTTP://127.0.0.1:${(server.address() as AddressInfo).port}/${path}` }]);
  const before = { ...ioCounters };
  for (const path of ["302/10", "300/1", ""]) await from(path);
  // A file is named after the requested path, or else after the server.
  expect(readdirSync(sandbox)).toEqual(expect.arrayContaining(["10", "127.0.0.1"]));
  expect([readFileSync(join(sandbox, "10"), "utf8"), statSync(join(sandbox, "10")).mode & 0o777]).toEqual([
    "there",
    0o644,
  ]);
  await expect(from("308/11")).rejects.toThrow("too many redirects");
  for (const status of [201, 304, 400]) await expect(from(`${status}/1`)).rejects.toThrow(`HTTP ${status}`);
  await fetchInto([]);
  await expect(fetchInto([{ value: "/a" }], { signal: AbortSignal.abort() })).rejects.toThrow();
  expect([ioCounters.fetched - before.fetched, ioCounters.notFetched - before.notFetched]).toEqual([3, 4]);
});

test("a relative path resolves against frameworks_home, and only http, https and file are supported", async () => {
  writeFileSync(join(base, "a b"), "home", { mode: 0o444 });
  await expect(fetchInto([{ value: "a b" }])).rejects.toThrow("needs --frameworks_home");
  await expect(fetchInto([{ value: "hdfs://h/a" }])).rejects.toThrow("only http, https and file");
  await fetchInto([{ value: "a b", output_file: "c" }, { value: `file://${base}/a%20b` }], {
    frameworksHome: base,
  });
  expect(["a b", "c"].map((name) => readFileSync(join(sandbox, name), "utf8"))).toEqual(["home", "home"]);
});

test.each([
  ["http://files.invalid/", { http_proxy: "http://proxy.invalid:1" }],
  ["https://files.invalid/", { http_proxy: "http://proxy.invalid:1" }],
  ["http://localhost/", {}],
  ["http://127.0.0.1:1/", {}],
  ["https://[::1]:1/", {}],
  ["http://localhost.invalid/", { http_proxy: "http://proxy.invalid:1" }],
])("a download of %s uses the proxies %j, even on a host without CA certificates", async (url, proxies) => {
  const env = { http_proxy: "http://proxy.invalid:1", SSL_CERT_FILE: join(base, "none") };
  const agent = await downloadHttpAgent(new URL(url), env);
  const { proxyEnv } = (agent as unknown as { options: { proxyEnv: Record<string, string> } }).options;
  expect({ http_proxy: proxyEnv["http_proxy"] }).toEqual(proxies);
});

test("CA certificates are reloaded only when their file's path, date or size changes", async () => {
  const contextOf = async (env: NodeJS.ProcessEnv): Promise<unknown> => {
    const agent = await downloadHttpAgent(new URL("https://files.invalid/"), env);
    return (agent as unknown as { options: { secureContext: unknown } }).options.secureContext;
  };
  const contexts: unknown[] = [];
  for (const [name, text, date] of [
    ["a", "x", 1],
    ["a", "x", 1],
    ["a", "x", 2],
    ["a", "xx", 2],
    ["b", "xx", 2],
  ] as const) {
    const file = join(base, name);
    writeFileSync(file, text);
    utimesSync(file, date, date);
    contexts.push(await contextOf({ SSL_CERT_FILE: file }));
  }
  expect(contexts.map((context) => contexts.indexOf(context))).toEqual([0, 0, 2, 3, 4]);
  const hosts = "/etc/ssl/certs/ca-certificates.crt";
  expect(await contextOf({})).toBe(existsSync(hosts) ? await contextOf({ SSL_CERT_FILE: hosts }) : undefined);
});

test("the connection is closed on an error response, even if its body never ends", async () => {
  const hungUp = Promise.withResolvers<unknown>();
  await using server = createServer((_request, answer) => {
    hungUp.resolve(once(answer, "close"));
    answer.writeHead(500).write("and so on");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const value = `http://127.0.0.1:${(server.address() as AddressInfo).port}/file`;
  await expect(fetchInto([{ value }], { stallTimeoutMs: 3_600_000 })).rejects.toThrow("returned HTTP 500");
  await hungUp.promise;
});

test.each(["/head", "/body"])(
  "a download that stalls at %s can be aborted, and otherwise times out",
  async (path) => {
    await using server = createServer(({ url }, answer) => url === "/body" && answer.write("half"));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const value = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
    const stop = new AbortController();
    const ended = fetchInto([{ value }], { stallTimeoutMs: 3_600_000, signal: stop.signal }).catch(String);
    const [{ headers }] = await once(server, "request");
    stop.abort();
    expect([await ended, headers]).toMatchObject([
      expect.stringContaining("FetchFailed"),
      { accept: "*/*", "user-agent": "mesos-fetcher" },
    ]);
    await expect(fetchInto([{ value }], { stallTimeoutMs: 50 })).rejects.toThrow("Failed to fetch");
    server.closeAllConnections();
  },
);

test.each([
  ["HTTPS://127.0.0.1:1/y?key=/x", "HTTPS://127.0.0.1:1/y?…"],
  ["http://127.0.0.1:1/x", "http://127.0.0.1:1/x"],
  [`ftp://h/${"a".repeat(492)}`, `ftp://h/${"a".repeat(492)}`],
  [`ftp://h/${"a".repeat(492)}\nbc`, `ftp://h/${"a".repeat(492)}…`],
])(
  "a fetch error shows its URI without the query, and at most 500 characters of it (%#)",
  async (value, shown) => {
    const [before, named, why] = String(await fetchInto([{ value }]).catch(String)).split("'");
    expect([before, named, why]).toEqual([
      "FetchFailed: Failed to fetch all URIs for container: ",
      shown,
      expect.not.stringContaining("/x"),
    ]);
  },
);

test("a fetched symlink is copied with its target's mode into new 755 directories, even under a name that starts with two dots", async () => {
  const value = createFileUri("link", "echo >file; chmod 640 file; ln -s file link");
  await fetchInto([{ value, output_file: "a b/c/..d" }]);
  expect(["a b/c", "a b/c/..d"].map((name) => statSync(join(sandbox, name)).mode & 0o777)).toEqual([
    0o755, 0o640,
  ]);
});

test.skipIf(because(whyNotRoot)).each([
  [undefined, "0:0"],
  [{ uid: 33, gid: 44 }, "33:44"],
])("files fetched and unpacked for %j belong to %s, including symlinks", async (account, owner) => {
  await fetchInto([{ value: createFileUri("a.tar", "mkdir d; ln -s /nowhere d/link; tar -cf a.tar d") }], {
    account,
  });
  const found = [".", "a.tar", "d", "d/link"].map((name) => lstatSync(join(sandbox, name)));
  expect(found.map(({ uid, gid }) => `${uid}:${gid}`)).toEqual(Array(4).fill(owner));
});
