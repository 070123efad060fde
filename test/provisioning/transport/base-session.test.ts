import { chmodSync, chownSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { HttpRequest, HttpResponse } from "../../../src/provisioning/host-scripts/query.ts";
import { BaseSession, type Network } from "../../../src/provisioning/transport/base-session.ts";
import type { Become } from "../../../src/provisioning/transport/become-methods.ts";
import { buildShellLaunch, type ShellLaunch } from "../../../src/provisioning/transport/become-methods.ts";
import { spawnChannel } from "../../../src/provisioning/transport/local-channel.ts";
import { openSession } from "../../../src/provisioning/transport/open-session.ts";
import type { FrameResult } from "../../../src/provisioning/transport/session.ts";
import { directoryWith } from "../project-files.ts";
import { ScriptedHost } from "./scripted-host.ts";
import { ask, localPlan, step } from "./session-helpers.ts";

vi.mock("../../../src/provisioning/transport/local-channel.ts");

const sudo = (user: string): Become => ({ user, method: "sudo" });

/** A session with one scripted host per channel. */
function fakeSession(loginUser = "ann", network: Partial<Network> = {}, plan = localPlan) {
  const launches: ShellLaunch[] = [];
  const hosts: ScriptedHost[] = [];
  const close = vi.fn(async () => undefined);
  const notAsked = () => Promise.reject(new Error("not asked here"));
  const openChannel = async (launch: ShellLaunch) => {
    const host = new ScriptedHost();
    launches.push(launch);
    hosts.push(host);
    return host;
  };
  const session = new BaseSession({
    key: "a",
    plan,
    loginUser,
    openChannel,
    network: { dial: notAsked, http: notAsked, tcp: notAsked, ...network },
    close,
  });
  onTestFinished(() => session.close());
  /** Waits for the first write to that channel and returns its scripted host. */
  const hostAt = async (at: number): Promise<ScriptedHost> => {
    await vi.waitFor(() => expect(hosts[at]?.written).toBeTruthy(), { interval: 1, timeout: 30_000 });
    await turn();
    return hosts[at] as ScriptedHost;
  };
  return { session, launches, hosts, hostAt, close };
}

/** Returns the commands launched to open these shells. */
async function launchesOf(loginUser: string, wanted: readonly (Become | null)[]): Promise<ShellLaunch[]> {
  const { session, launches } = fakeSession(loginUser);
  for (const become of wanted) await session.shell(become);
  return launches;
}

describe("a session's shells", () => {
  test("root becoming root reuses the login shell, without sudo", async () => {
    expect(await launchesOf("root", [null, sudo("root"), null])).toEqual([buildShellLaunch(null)]);
  });

  test("becoming any other user opens one separate shell, which is reused", async () => {
    expect(await launchesOf("root", [sudo("www"), sudo("www")])).toEqual([buildShellLaunch(sudo("www"))]);
    expect(await launchesOf("ubuntu", [null, sudo("root")])).toEqual([
      buildShellLaunch(null),
      buildShellLaunch(sudo("root")),
    ]);
  });
});

test.each([
  [{ method: "su", exe: "sudo su -" }, /^exec sudo -n su - root -c /],
  [{ method: "su", exe: "sudo su -", password: "x" }, /^exec sudo -S su - root -c /],
  [{ method: "sudo", exe: "sudo -E" }, /^exec sudo -E -H -n /],
  [{ method: "sudo", exe: "/opt/'my tools'/sudo" }, /^exec '\/opt\/my tools\/sudo' -H /],
] as const)("the become executable may consist of several words: %j", (become, command) => {
  expect(buildShellLaunch({ user: "root", ...become }).command).toMatch(command);
});

test.each([
  ["all", [true, true, true]],
  ["non-root", [false, false, true]],
] as const)(
  "resetting a session's shells closes all of them or only the non-root ones (selection: %s, closed for login user, root, www: %j)",
  async (whose, left) => {
    const { session, hosts } = fakeSession();
    const shells = [
      await session.shell(null),
      await session.shell(sudo("root")),
      await session.shell(sudo("www")),
    ];
    expect(shells.map(({ user }) => user)).toEqual(["ann", "root", "www"]);
    await session.retireShells(whose);
    await turn();
    expect(hosts.map(({ isClosed }) => isClosed)).toEqual(left);
  },
);

test("a program runs as the requested user, and root needs no sudo to become root", async () => {
  const { session, launches } = fakeSession("root");
  for (const user of ["root", "www"]) await session.program({ script: "id" }, sudo(user));
  expect(launches).toEqual([buildShellLaunch(null), buildShellLaunch(sudo("www"))]);
});

test("each batch of scripts, program, HTTP request and port check counts as one round trip to the host", async () => {
  const { session, hostAt } = fakeSession("ann", {
    http: async () => ({ status: 200 }) as HttpResponse,
    tcp: async () => ({ open: true }),
  });
  const sent = (await session.shell(null)).exchange([ask("one"), ask("two")]);
  const host = await hostAt(0);
  host.greets();
  for (const id of [1, 2]) host.marks(`end ${id} 0`);
  await sent;
  await session.program({ script: "id" }, null);
  await session.http({} as HttpRequest);
  await session.tcp({ host: "db", port: 1, timeoutMs: 1 });
  expect([session.key, session.roundTrips]).toEqual(["a", 4]);
});

test("an HTTP request is sent with the task's environment", async () => {
  const http = vi.fn(async () => ({}) as HttpResponse);
  await fakeSession("ann", { http }).session.http({ url: "u" } as HttpRequest, { http_proxy: "p" });
  expect(http.mock.calls).toEqual([[{ url: "u" }, { http_proxy: "p" }]]);
});

test("a temporary file with an HTTP response body is deleted once it is uploaded or the session closes", async () => {
  const folder = directoryWith({});
  for (const name of ["taken", "left", "own"]) writeFileSync(join(folder, name), "");
  const http = async ({ url }: HttpRequest) => ({ file: { file: join(folder, url) } }) as HttpResponse;
  const { session, hostAt } = fakeSession("ann", { http });
  for (const url of ["taken", "left"]) await session.http({ url } as HttpRequest);
  const sent = (await session.shell(null)).exchange(
    ["taken", "own"].map((name) => step("cat", { stream: { from: join(folder, name), sizeBytes: 0 } })),
  );
  const host = await hostAt(0);
  host.greets();
  for (const id of [1, 2]) host.finishes(id);
  await sent;
  expect(readdirSync(folder).sort()).toEqual(["left", "own"]);
  await session.close();
  expect(readdirSync(folder)).toEqual(["own"]);
});

test("if the connection drops while a shell runs scripts, the next session kills that shell as the same user", async () => {
  const [first, next] = [fakeSession(), fakeSession()];
  await first.session.shell(null);
  const cut = (await first.session.shell(sudo("www"))).exchange([step("sleep 9")]).catch(String);
  const host = await first.hostAt(1);
  host.greets();
  host.ends(null);
  await cut;
  const left = first.session.leftBehind();
  expect(left).toEqual([{ become: sudo("www"), process: { pid: "42", startedAt: "777" } }]);
  const ended = next.session.endShells(left);
  const other = await next.hostAt(0);
  expect([next.launches, other.written]).toEqual([
    [buildShellLaunch(sudo("www"))],
    expect.stringContaining("= 777 ] && kill -KILL 42"),
  ]);
  other.greets();
  other.marks("end 1 0");
  await ended;
});

test("an interrupt kills running shell commands and standalone programs", async () => {
  const { session, hosts, hostAt } = fakeSession();
  void (await session.shell(null)).exchange([step("sleep 9")]).catch(String);
  (await hostAt(0)).greets();
  const program = await session.program({ script: "sleep 9" }, null);
  session.interrupt();
  await turn();
  expect([hosts[1]?.isClosed, hosts[2]?.written]).toEqual([
    true,
    expect.stringContaining("kill -KILL -40 42"),
  ]);
  expect(await program.code()).toBe(-1);
});

test("closing a session closes its shells, waits for the disconnect, and rejects further use", async () => {
  const { session, hosts, close } = fakeSession();
  const shell = await session.shell(null);
  let hasLeft = false;
  close.mockImplementationOnce(async () => {
    await turn();
    hasLeft = true;
  });
  await session.close();
  expect(hasLeft).toBe(true);
  const gone = { code: "connection-lost", state: "the connection was closed" };
  await expect(shell.exchange([ask(":")])).rejects.toMatchObject(gone);
  await expect(session.program({ script: ":" }, null)).rejects.toMatchObject(gone);
  expect(hosts.map(({ isClosed }) => isClosed)).toEqual([true]);
});

test.each([
  [undefined, []],
  ["ann", ["--user", "ann"]],
])("for the container user %s, docker exec gets the options %j", async (user, words) => {
  const spawn = vi.mocked(spawnChannel).mockReset().mockResolvedValue(new ScriptedHost());
  const session = await openSession({ ...localPlan, connection: "docker", host: "box", user });
  await session.program({ script: "id" }, null);
  expect(spawn.mock.calls).toEqual([
    ["docker", ["exec", "-i", ...words, "box", "/bin/sh", "-c", "exec /bin/sh"]],
  ]);
});

test("Docker's global options come before exec", async () => {
  const spawn = vi.mocked(spawnChannel).mockReset().mockResolvedValue(new ScriptedHost());
  const session = await openSession({ ...localPlan, connection: "docker", dockerArguments: ["-H", "far"] });
  await session.program({ script: "id" }, null);
  expect(spawn.mock.lastCall?.[1].slice(0, 3)).toEqual(["-H", "far", "exec"]);
});

test.each([
  [0, "exec /bin/sh"],
  [1, "exec sudo "],
])(
  "becoming root in a container uses sudo only if its user is not root (root check exits with %i, command: %j)",
  async (code, command) => {
    const spawn = vi
      .mocked(spawnChannel)
      .mockReset()
      .mockImplementation(async () => new ScriptedHost());
    const session = await openSession({ ...localPlan, connection: "docker", user: undefined });
    onTestFinished(() => session.close());
    vi.spyOn(await session.shell(null), "exchange").mockResolvedValue([{ code } as FrameResult]);
    await session.program({ script: "id" }, sudo("root"));
    expect(spawn.mock.lastCall?.[1].at(-1)).toContain(command);
  },
);

test("no session is opened after the run is interrupted", async () => {
  await expect(openSession(localPlan, AbortSignal.abort("interrupted"))).rejects.toBe("interrupted");
});

describe("a downloaded file", () => {
  /** Downloads a file with a limit of six bytes. */
  async function fetched(folder: string, pieces: readonly string[], code: number | null) {
    const { session, hostAt } = fakeSession();
    const done = session.download("/etc/key", join(folder, "key"), { maxBytes: 6 });
    const host = await hostAt(0);
    host.goes();
    for (const piece of pieces) host.out(piece);
    host.ends(code);
    const problem = await done.catch((error: { code: string }) => error.code);
    const files = readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]);
    return { problem, files, isClosed: host.isClosed };
  }

  test("is complete and has the default mode for new files", async () => {
    const folder = directoryWith({});
    expect(await fetched(folder, ["one", "two"], 0)).toEqual({ files: [["key", "onetwo"]], isClosed: true });
    writeFileSync(join(folder, "other"), "");
    expect(statSync(join(folder, "key")).mode).toBe(statSync(join(folder, "other")).mode);
  });

  test("gets the requested mode", async () => {
    const [{ session, hostAt }, key] = [fakeSession(), join(directoryWith({}), "key")];
    const done = session.download("/etc/key", key, { maxBytes: 6, mode: 0o700 });
    const host = await hostAt(0);
    host.goes("new");
    host.ends(0);
    await done;
    expect(statSync(key).mode & 0o777).toBe(0o700);
  });

  test("is read as the requested user, and its destination directory is created", async () => {
    const [{ session, launches, hostAt }, key] = [fakeSession(), join(directoryWith({}), "a/b/key")];
    const done = session.download("/etc/key", key, { maxBytes: 6, become: sudo("www") });
    const host = await hostAt(0);
    host.goes("new");
    host.ends(0);
    await done;
    expect([launches, readFileSync(key, "utf8")]).toEqual([[buildShellLaunch(sudo("www"))], "new"]);
  });

  test("keeps the executable bits of the file it replaces, but not the setuid bit", async () => {
    const folder = directoryWith({ key: "old" });
    chmodSync(join(folder, "key"), 0o4751);
    await fetched(folder, ["new"], 0);
    expect(statSync(join(folder, "key")).mode & 0o7777).toBe(0o751);
  });

  test("keeps the owner and mode of the file it replaces", async () => {
    const folder = directoryWith({});
    const key = join(folder, "key");
    writeFileSync(key, "old");
    chmodSync(key, 0o640);
    if (process.getuid?.() === 0) chownSync(key, 1, 2);
    const { mode, uid, gid } = statSync(key);
    expect((await fetched(folder, ["new"], 0)).files).toEqual([["key", "new"]]);
    expect(statSync(key)).toMatchObject({ mode, uid, gid });
  });

  test.each([
    ["output-too-large", ["one", "four"], 0],
    ["transfer-failed", ["one"], 1],
    ["connection-lost", ["one"], null],
  ])("leaves the old file intact and no temporary file after %s", async (problem, pieces, code) => {
    const folder = directoryWith({});
    writeFileSync(join(folder, "key"), "old");
    expect(await fetched(folder, pieces, code)).toEqual({ problem, files: [["key", "old"]], isClosed: true });
  });
});

test.each([
  [undefined, "docker:@box", "root"],
  ["ann", "docker:ann@box", "ann"],
])(
  "a container session for the user %s is identified as %s, and cannot forward to a Unix socket",
  async (user, key, login) => {
    vi.mocked(spawnChannel).mockResolvedValue(new ScriptedHost());
    const session = await openSession({ ...localPlan, connection: "docker", host: "box", user });
    onTestFinished(() => session.close());
    expect([session.key, (await session.shell(null)).user]).toEqual([key, login]);
    expect(
      await session.http({ url: "http://a/", unixSocket: "/s", timeoutMs: 60_000 } as HttpRequest),
    ).toMatchObject({
      url: "http://a/",
      failure: "docker exec cannot forward a connection to the socket /s",
      failedBy: "connection",
    });
  },
);

test('a local session has the key "local" and runs as the current user, whatever user is configured', async () => {
  vi.mocked(spawnChannel).mockResolvedValue(new ScriptedHost());
  const session = await openSession({ ...localPlan, user: "somebody-else" });
  onTestFinished(() => session.close());
  expect([session.key, (await session.shell(null)).user]).toEqual(["local", userInfo().username]);
});

test("a local shell starts in the configured working directory", async () => {
  const spawn = vi.mocked(spawnChannel).mockReset().mockResolvedValue(new ScriptedHost());
  await (await openSession({ ...localPlan, cwd: "/project" })).program({ script: "id" }, null);
  expect(spawn.mock.calls).toEqual([["/bin/sh", ["-c", "exec /bin/sh"], "/project"]]);
});

test("a partial download has mode 0600, and a failure names the file and the host", async () => {
  const [{ session, hostAt }, folder] = [fakeSession(), directoryWith({})];
  const done = session.download("/etc/my key", join(folder, "key"), { maxBytes: 2 });
  const host = await hostAt(0);
  expect(readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual([0o600]);
  expect(host.written).toContain("; take '/etc/my key'; ");
  host.goes("abc");
  await expect(done).rejects.toThrow(
    'Cannot fetch "/etc/my key" from "web1": the file is larger than 2 bytes',
  );
});

test("a sudo failure names the user and the host, for both shells and programs", async () => {
  const { session, hostAt } = fakeSession();
  const sent = (await session.shell(sudo("www"))).exchange([ask(":")]).catch(String);
  const { ready } = await session.program({ script: ":" }, sudo("www"));
  for (const at of [0, 1]) (await hostAt(at)).ends(1);
  expect([await sent, await ready.catch(String)]).toEqual(
    Array(2).fill(expect.stringContaining('Cannot become "www" on "web1"')),
  );
});

test("a longer connection timeout extends the wait for a slow login shell", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { session } = fakeSession("ann", {}, { ...localPlan, connectTimeoutMs: 120_000 });
  const failed = vi.fn();
  (await session.shell(null)).exchange([ask(":")]).catch(failed);
  (await session.program({ script: ":" }, null)).ready.catch(failed);
  await vi.advanceTimersByTimeAsync(119_000);
  expect(failed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1_000);
  const timeout = { state: "the shell did not respond within 120 s" };
  expect(failed.mock.calls.flat()).toMatchObject([timeout, timeout]);
});
