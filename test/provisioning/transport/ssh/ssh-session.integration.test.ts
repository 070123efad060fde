import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import ssh2 from "ssh2";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ask, sshOptionsFrom, step, streaming, summarizeResults } from "../session-helpers.ts";
import { startSshd } from "../sshd.ts";
import {
  key,
  keyDirectory,
  knownHosts,
  listen,
  loginUserOutput,
  openSessionAtSshd,
  openSessions,
  rootLoginOutput,
  sshd,
  withSshd,
} from "../sshd-fixture.ts";

withSshd();

describe("logging in", () => {
  test("a wrong key is rejected and named in the error", async () => {
    await expect(
      openSessionAtSshd({ privateKeyFile: join(keyDirectory, "other"), password: "x" }),
    ).rejects.toMatchObject({
      code: "auth-failed",
      state: expect.stringMatching(/^the host rejected key ".*other", password/),
    });
  });

  test("a host that disconnects, as with /etc/nologin, is reported with its banner, not as a rejected key", async () => {
    const hostKeys = [readFileSync(key)];
    const server = new ssh2.Server({ hostKeys, banner: "Back at\nnoon" }, () => undefined);
    const door = createServer((socket) => {
      server.once("connection", (client) =>
        client.on("error", () => undefined).on("authentication", () => socket.end()),
      );
      server.injectSocket(socket);
    });
    await expect(
      openSessionAtSshd({ port: await listen(door), hostKeyChecking: "off" }),
    ).rejects.toMatchObject({
      code: "auth-failed",
      state: expect.stringMatching(
        /^the host closed the connection during authentication with key .* and reported: Back at noon$/,
      ),
    });
  });

  test("a missing key file is named in the error", async () => {
    await expect(openSessionAtSshd({ privateKeyFile: join(keyDirectory, "none") })).rejects.toMatchObject({
      code: "auth-failed",
      state: expect.stringMatching(/nothing|no key.*not tried: key ".*none" does not exist/),
    });
  });

  test("an encrypted key's passphrase is requested once for all hosts", async () => {
    const locked = join(keyDirectory, "locked");
    let asked = 0;
    const askSecret = async (): Promise<string> => {
      asked += 1;
      return "pass phrase";
    };
    expect(
      await Promise.all([
        loginUserOutput({ privateKeyFile: locked, askSecret }),
        loginUserOutput({ privateKeyFile: locked, askSecret }),
      ]),
    ).toEqual([rootLoginOutput, rootLoginOutput]);
    expect(asked).toBe(1);
  });
});

describe("connecting", () => {
  test("a closed port is reported as connection-refused", async () => {
    await expect(openSessionAtSshd({ port: 1 })).rejects.toMatchObject({ code: "connection-refused" });
  });

  test("an unknown host name is reported as connection-unresolved", async () => {
    await expect(
      openSessionAtSshd({ host: "no-such-host.invalid", connectTimeoutMs: 40_000 }),
    ).rejects.toMatchObject({
      code: "connection-unresolved",
    });
  });

  test("a host that accepts the connection but never responds times out", async () => {
    const port = await listen(createServer(() => undefined));
    await expect(openSessionAtSshd({ port, connectTimeoutMs: 300 })).rejects.toMatchObject({
      code: "connection-timeout",
    });
  });

  test("can be interrupted, however long the timeout is", async () => {
    const port = await listen(createServer(() => undefined));
    const connecting = openSessionAtSshd({ port, connectTimeoutMs: 3_600_000 }, AbortSignal.timeout(100));
    await expect(connecting).rejects.toThrow();
  });

  test("keeps the connection after a later interrupt, so that running commands can be killed", async () => {
    const stop = new AbortController();
    const session = await openSessionAtSshd({}, stop.signal);
    const begun = join(keyDirectory, "begun");
    const ending = (await session.shell(null)).exchange([step(`echo $$ >${begun}; sleep 60`)]);
    await vi.waitFor(() => expect(readFileSync(begun, "utf8")).toMatch(/^\d+\n$/), { timeout: 10_000 });
    stop.abort();
    session.interrupt();
    expect((await ending)[0]).toMatchObject({ timedOut: true });
    await session.close();
    const pid = Number(readFileSync(begun, "utf8"));
    await vi.waitFor(() => expect(existsSync(`/proc/${pid}`)).toBe(false), { timeout: 10_000 });
  });

  test("a host can be reached through two chained jump hosts", async () => {
    const jump = `root@127.0.0.1:${sshd.port}`;
    const sshConfigFile = `${knownHosts}.config`;
    writeFileSync(sshConfigFile, `UserKnownHostsFile ${knownHosts}`);
    const behind = { sshConfigFile, sshOptions: sshOptionsFrom(`ProxyJump ${jump},${jump}`) };
    expect(await Promise.all([loginUserOutput(behind), loginUserOutput(behind)])).toEqual([
      rootLoginOutput,
      rootLoginOutput,
    ]);
    for (const session of openSessions.splice(0)) await session.close();
    expect(await loginUserOutput(behind)).toEqual(rootLoginOutput);
  });
});

describe("a session", () => {
  test("works with a login shell that prints to stdout and stderr", async () => {
    const noisy = await startSshd(
      [readFileSync(`${key}.pub`, "utf8")],
      ['ForceCommand echo hello; echo motd >&2; printf tail; eval "$SSH_ORIGINAL_COMMAND"'],
    );
    try {
      expect(await loginUserOutput({ port: noisy.port })).toEqual(rootLoginOutput);
    } finally {
      for (const session of openSessions.splice(0)) await session.close();
      await noisy.stop();
    }
  });

  test("fails running and later scripts with connection-lost if the connection dies", async () => {
    const shell = await (await openSessionAtSshd()).shell(null);
    await shell.exchange([ask(":")]);
    const pending = shell.exchange([ask("echo a"), step("p=$PPID; kill -9 $p; sleep 5"), ask("echo b")]);
    await expect(pending).rejects.toMatchObject({ code: "connection-lost" });
    await expect(shell.exchange([ask(":")])).rejects.toMatchObject({ code: "connection-lost" });
  });

  test("opens a separate connection for another shell if sshd allows one session per connection", async () => {
    const narrow = await startSshd([readFileSync(`${key}.pub`, "utf8")], ["MaxSessions 1"]);
    try {
      const session = await openSessionAtSshd({ port: narrow.port });
      const shell = await session.shell(null);
      const target = join(keyDirectory, "narrow");
      expect(summarizeResults(await shell.exchange([ask("echo one")]))).toEqual(["0:one\n|"]);
      await shell.exchange([ask(`cat >${target}`, streaming(Buffer.from("content")))]);
      expect(readFileSync(target, "utf8")).toBe("content");
      const other = await session.shell({ user: "nobody", method: "su" });
      expect(summarizeResults(await other.exchange([ask("id -un")]))).toEqual(["0:nobody\n|"]);
      expect(summarizeResults(await shell.exchange([ask("echo two")]))).toEqual(["0:two\n|"]);
    } finally {
      for (const session of openSessions.splice(0)) await session.close();
      await narrow.stop();
    }
  });

  test("uploads and downloads files", async () => {
    const session = await openSessionAtSshd();
    const bytes = Buffer.alloc(5_000_000, "abc");
    const shell = await session.shell(null);
    expect(
      summarizeResults(
        await shell.exchange([ask(`cat >${keyDirectory}/up`, streaming(bytes)), ask("echo next")]),
      ),
    ).toEqual(["0:|", "0:next\n|"]);
    await session.download(join(keyDirectory, "up"), join(keyDirectory, "down"), { maxBytes: bytes.length });
    expect(readFileSync(join(keyDirectory, "down")).equals(bytes)).toBe(true);
  });

  test("forwards TCP and HTTP through the host, honoring redirects and size limits", async () => {
    const port = await listen(
      createHttpServer((request, response) => {
        if (request.url === "/from") response.writeHead(302, { location: "/to" }).end();
        else response.writeHead(200, { "x-method": request.method }).end("x".repeat(100));
      }),
    );
    const session = await openSessionAtSshd();
    expect(await session.tcp({ host: "127.0.0.1", port, timeoutMs: 10_000 })).toEqual({ open: true });
    expect(await session.tcp({ host: "127.0.0.1", port: 1, timeoutMs: 10_000 })).toMatchObject({
      open: false,
    });
    const request = { url: `http://127.0.0.1:${port}/from`, method: "GET", headers: {}, timeoutMs: 10_000 };
    const safe = { ...request, followRedirects: "safe", validateCerts: true, maxBodyBytes: 100 } as const;
    expect(await session.http(safe)).toMatchObject({ status: 200, url: `http://127.0.0.1:${port}/to` });
    expect(await session.http({ ...safe, followRedirects: "none" })).toMatchObject({ status: 302 });
    expect(await session.http({ ...safe, maxBodyBytes: 99 })).toMatchObject({
      status: -1,
      failure: expect.stringContaining("exceeds 99 bytes"),
    });
    expect(await session.http({ ...safe, url: "ftp://x/" })).toMatchObject({ status: -1 });
  });

  test("opens a shell for another user while the first shell is in use", async () => {
    const session = await openSessionAtSshd();
    const other = session.shell({ user: "daemon", method: "sudo" });
    expect(summarizeResults(await (await session.shell(null)).exchange([ask("id -un")]))).toEqual(
      rootLoginOutput,
    );
    expect(summarizeResults(await (await other).exchange([ask("id -un")]))).toEqual(["0:daemon\n|"]);
  });

  test("relays through bash on the host if sshd forbids forwarding, and leaves no connection open", async () => {
    const rc = join(keyDirectory, "chatter.sh");
    writeFileSync(rc, 'echo welcome; echo "tip: none" >&2; eval "$SSH_ORIGINAL_COMMAND"');
    const settings = ["AllowTcpForwarding no", `ForceCommand sh ${rc}`];
    const closed = await startSshd([readFileSync(`${key}.pub`, "utf8")], settings);
    onTestFinished(async () => {
      for (const session of openSessions.splice(0)) await session.close();
      await closed.stop();
    });
    const echo = createHttpServer((request, response) => request.pipe(response));
    const port = await listen(echo);
    const session = await openSessionAtSshd({ port: closed.port });
    const tcp = (to: number) => session.tcp({ host: "127.0.0.1", port: to, timeoutMs: 30_000 });
    expect(await tcp(1)).toEqual({ open: false, failure: "Connection refused", failedBy: "refusal" });
    // More than sshd's session limit for one connection.
    const many = await Promise.all(Array.from({ length: 12 }, () => tcp(port)));
    expect(many).toEqual(Array.from({ length: 12 }, () => ({ open: true })));
    const [greeting] = await once(
      await session.dial("127.0.0.1", closed.port, AbortSignal.timeout(30_000)),
      "data",
    );
    expect(String(greeting)).toMatch(/^SSH-2\.0-/);
    const body = randomBytes(3_000_000);
    const answer = await session.http({
      url: `http://127.0.0.1:${port}/`,
      method: "POST",
      headers: {},
      body,
      timeoutMs: 30_000,
      followRedirects: "none",
      validateCerts: true,
      maxBodyBytes: body.length,
    });
    expect(body.equals(answer.body)).toBe(true);
    await expect.poll(() => promisify(echo.getConnections).call(echo)).toBe(0);
  });
});

test.each([
  [false, "", 1],
  [true, "ForwardAgent no", 2],
  [true, "ControlMaster auto\nControlPersist 60s", 1],
  [true, "ControlMaster no\nControlPersist 60s", 2],
])(
  "a reopened shell logs in again only if Ansible's ssh would not share a login (custom ssh_args: %s, options: %j)",
  async (hasOwnSshArgs, text, logins) => {
    const session = await openSessionAtSshd({ hasOwnSshArgs, sshOptions: sshOptionsFrom(text) });
    const from = async () =>
      summarizeResults(await (await session.shell(null)).exchange([ask("echo $SSH_CLIENT")]))[0];
    const first = await from();
    await session.retireShells("all");
    expect(new Set([first, await from()]).size).toBe(logins);
  },
);

test("if the new SSH login for a reopened shell fails, the shell opens on the existing connection", async () => {
  const door = createServer((socket) => {
    door.close();
    pipeline(socket, connect(sshd.port, "127.0.0.1"), socket, () => undefined);
  });
  const session = await openSessionAtSshd({
    hasOwnSshArgs: true,
    port: await listen(door),
    hostKeyChecking: "off",
  });
  await session.retireShells("all");
  expect(summarizeResults(await (await session.shell(null)).exchange([ask("echo in")]))).toEqual(["0:in\n|"]);
});
