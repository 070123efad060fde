/**
 * More behavior taken from the source of Ansible's file and download modules. See also
 * side-by-side/audited-transfers.txt.
 */
import { expect, test } from "vitest";
import { findNetrcLogin } from "../../../src/base/http/netrc-login.ts";
import { actingAsLogin, actingUserOf } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { HostHttpClient } from "../../../src/provisioning/engine/machine/http-from-host.ts";
import type { HttpRequest } from "../../../src/provisioning/host-scripts/query.ts";
import type { TaskInvocation } from "../../../src/provisioning/module-kit/module.ts";
import { planTree } from "../../../src/provisioning/modules/files/copy-tree.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { CookieJar } from "../../../src/provisioning/transport/http-cookies.ts";
import type { Session } from "../../../src/provisioning/transport/session.ts";
import { contextForCase } from "./fake-query-results.ts";
import { absent, existingPath } from "./parts/fixtures.ts";
import { planModule } from "./run-module.ts";

test.each([
  [true, {}, `/bin/sh -c exec "\${SHELL:-/bin/sh}" -c "$1" sh x`],
  [false, {}, "/bin/sh -c x"],
  [true, { executable: "zsh" }, "zsh -c x"],
])(
  "raw uses the login shell if there is one and executable is not set (login shell: %s, arguments: %j, command: %s)",
  async (has, more, command) => {
    const context = {
      call: { variable: () => undefined, hasLoginShell: () => has } as unknown as TaskInvocation,
    };
    expect((await planModule("raw", { cmd: "x", ...more }, {}, { context })).commands).toEqual([command]);
  },
);

test.each([
  ['machine b login x password y\nmachine a\n login me\n password "p w"', "me:p w"],
  ["machine b login x password default", undefined],
  ["# machine a login x password y\ndefault login all password #1", "all:#1"],
  ["machine a login me\ndefault login x password y", undefined],
  ["machine b # our default server\n login x password y", undefined],
  ["machine a login me password pw # the old password was x", "me:pw"],
  ["machine b login x password y\nmacdef init\nget default\nuser x\npassword y\n\n", undefined],
  ['macdef init\n! echo "\n\nmachine a login me password "p w"', "me:p w"],
])('for the host "a", the netrc file %j gives the login %s', (netrc, login) =>
  expect(findNetrcLogin(netrc, "a")).toBe(login),
);

test("a request from the host sends its netrc login on the first attempt", async () => {
  const requests = new HostHttpClient(async () => Buffer.from("machine a login me password pw"));
  const http = async ({ headers }: HttpRequest) => ({ headers });
  const request = { url: "https://a/", headers: {}, useNetrc: true } as HttpRequest;
  const answer = await requests.send({ http } as unknown as Session, request, actingAsLogin);
  expect(answer.headers).toEqual({ Authorization: `Basic ${btoa("me:pw")}` });
});

test.each([
  ["https://a.site.test/", "own=1; wide=2; secret=3; foreign=4"],
  ["http://a.site.test/", "own=1; wide=2; foreign=4"],
  ["https://b.site.test/", "wide=2"],
  ["https://other.test/", undefined],
])("after a redirect, %s receives the cookies %s", (url, cookie) => {
  const jar = new CookieJar();
  const header = "own=1, wide=2; Domain=.site.test, secret=3; Secure, foreign=4; Domain=other.test";
  jar.take(header, "https://a.site.test/");
  expect(jar.addedTo({}, url)["Cookie"]).toBe(cookie);
});

test("a new or existing symlink in a copied directory gets the task's owner", () => {
  const entries = [{ path: "l", mode: 0o777, entry: { type: "link", target: "t" } }] as const;
  const goal = { root: "/d", entries, owner: "somebody", force: true, backup: false, diff: false };
  for (const link of [absent, existingPath({ type: "link" }, { linkTarget: "t" })]) {
    const { steps } = planTree(goal, {
      root: existingPath({ type: "directory" }),
      above: [],
      entries: [link],
    });
    expect(steps.at(-1)).toMatchObject({ argv: ["chown", "-h", "somebody", "--", "/d/l"] });
  }
});

test("a request uses the task's http_proxy together with the no_proxy of the host's environment", async () => {
  const requests = new HostHttpClient(async () => Buffer.from("no_proxy=localhost\n"));
  const http = async (_: HttpRequest, env: object) => ({ headers: env });
  const request = { url: "http://localhost/", useProxy: true } as HttpRequest;
  const user = actingUserOf(null, { http_proxy: "p" });
  const { headers } = await requests.send({ http } as unknown as Session, request, user);
  expect(headers).toEqual({ http_proxy: "p", no_proxy: "localhost" });
});

const plain = contextForCase({ claim: "", args: {} });

test("uri sends a vault file without decrypting it", async () => {
  const uri = await loadModule("uri");
  const args: unknown = uri.args.parse({ url: "http://a/", src: "v" });
  expect(uri.kind === "host" && uri.sources?.(args, plain).src).toMatchObject({ keepVault: true });
});

test.each([
  [0, 7, "/opt"],
  [7, 7, "/opt"],
  [7, 0, "/var/tmp"],
])(
  "when UID %i extracts into a directory of UID %i, the archive is stored in %s",
  async (uid, owner, folder) => {
    const context = { facts: { base: { ...plain.facts.base, uid } } };
    const dest = { "path /opt": { type: "directory", uid: owner } };
    const args = { src: "http://a/a.tgz", dest: "/opt", remote_src: true };
    const [brought] = (await planModule("unarchive", args, [dest, dest], { context })).plan.steps;
    const path = brought?.do === "write" ? brought.path : "";
    expect(path).toContain(`${folder}/.provision-archive-`);
    const { scripts } = await planModule("unarchive", args, [dest, dest, dest], { context });
    expect(scripts[0]?.args?.[0]).toBe(path);
  },
);

test.each([
  [7, 0o755, 2],
  [0, 0o1777, 2],
  [0, 0o755, 1],
])(
  "unarchive saves a download under a fixed name only as root in a root-only directory (UID: %i, mode: %i, names in two runs: %i)",
  async (uid, mode, count) => {
    const dest = { "path /opt": { type: "directory", uid: 0, mode } };
    const args = { src: "http://a/a.tgz", dest: "/opt", remote_src: true };
    const names = new Set<string>();
    for (const salt of ["one", "two"]) {
      const context = { salt, facts: { base: { ...plain.facts.base, uid } } };
      const [brought] = (await planModule("unarchive", args, [dest, dest], { context })).plan.steps;
      names.add(brought?.do === "write" ? brought.path : "");
    }
    expect(names.size).toBe(count);
  },
);

test("a file touched with mode 0600 is created with that mode from the start", async () => {
  const { plan } = await planModule("file", { path: "/log", state: "touch", mode: "0600" });
  expect(plan.steps).toMatchObject([{ do: "write", path: "/log", mode: "0600" }]);
});

const synchronized = async (args: object, src = "/a") => {
  const onController = (word: string) => word.replace("$USER", "me");
  const context = {
    call: { ...plain.call, sudoUser: "www", onController } as unknown as TaskInvocation,
    beside: () => "/play",
  };
  return (await planModule("synchronize", { src, dest: "/b", ...args }, {}, { context, places: { src } }))
    .plan;
};

test.each<[object, object]>([
  [{}, { cwd: "/play", asLogin: false, argv: expect.not.arrayContaining([expect.stringContaining("sudo")]) }],
  [{ rsync_opts: ["-e ssh"] }, { argv: expect.arrayContaining(["--rsync-path=sudo -u www rsync"]) }],
  [{ rsync_opts: ["--rsync-path='nice rsync'"] }, { asLogin: true, far: { rsync: "nice rsync" } }],
  [{ rsync_opts: ["--rsync-path /r"] }, { asLogin: true, far: { rsync: "/r" } }],
  [{ rsync_opts: ["--chown=$USER"] }, { argv: expect.arrayContaining(["--chown=me"]) }],
  [{ dest: "/home/$USER" }, { far: { path: "/home/me" } }],
])(
  "under become, synchronize applies rsync_opts and expands variables for the rsync call (arguments: %j, call: %j)",
  async (args, step) => {
    expect((await synchronized(args)).steps).toMatchObject([step]);
  },
);

test("synchronize of a missing src fails as rsync would, unless --ignore-missing-args is set", async () => {
  expect((await synchronized({}, "/none")).registers).toEqual({
    rc: 23,
    cmd: expect.stringMatching(/^rsync .* \/none web1:\/b$/),
  });
  expect((await synchronized({ rsync_opts: ["--ignore-missing-args"] }, "/none")).fail).toBeUndefined();
});

test("synchronize within one host expands that host's environment variables", async () => {
  const context = { expand: (path: string) => path.replace("$USER", "there") };
  const more = { context, startsOn: "host", places: { src: "/home/here/" } } as const;
  const { runs } = await planModule("synchronize", { src: "/home/$USER/", dest: "/b" }, {}, more);
  expect(runs[0]?.argv.slice(-2)).toEqual(["/home/there/", "/b"]);
});

test.each([
  ["keeps a key file private", 0o400, false, false, 0o600],
  ["keeps a program executable, without setuid", 0o4755, false, false, 0o755],
  ["does not copy the mode under become", 0o600, false, true, undefined],
  ["does not copy the mode of a file on the controller", 0o600, true, false, undefined],
])("fetch %s", async (_claim, mode, isLocal, becomes, wanted) => {
  const context = { call: { isLocal: () => isLocal, becomes } as unknown as TaskInvocation };
  const { plan } = await planModule(
    "fetch",
    { src: "/f", dest: "/d" },
    { "path /f": { content: "a", mode } },
    { context },
  );
  expect(plan.steps.map((step) => step.do === "fetch" && step.mode)).toEqual([wanted]);
});
