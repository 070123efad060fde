import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { compileStep } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import type { Frame, Session } from "../../../../src/provisioning/transport/session.ts";
import { ask, sshOptionsFrom, step, streaming, summarizeResults } from "../session-helpers.ts";
import { makeKey, type Sshd, startSshd } from "../sshd.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-ssh-streams-"));
const opened: Session[] = [];
const servers: Server[] = [];
let sshd: Sshd;
let dir = "";
let count = 0;
beforeAll(async () => {
  sshd = await startSshd([makeKey(join(folder, "id"))]);
});
beforeEach(() => {
  dir = join(folder, `d${count++}`);
  mkdirSync(dir);
});
afterEach(async () => {
  for (const session of opened.splice(0)) await session.close();
  for (const server of servers.splice(0)) server.close();
});
afterAll(async () => {
  await sshd.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function open(port: number): Promise<Session> {
  const session = await openSession({
    name: "web1",
    connection: "ssh",
    host: "127.0.0.1",
    port,
    user: "root",
    privateKeyFile: join(folder, "id"),
    connectTimeoutMs: 5000,
    hostKeyChecking: "off",
    sshOptions: sshOptionsFrom(`UserKnownHostsFile ${join(folder, "known")}`),
    sshConfigFile: "none",
  });
  opened.push(session);
  return session;
}

const writing = (name: string, bytes: Buffer): Frame => {
  const { script, stream } = compileStep({
    do: "write",
    why: "test",
    path: join(dir, name),
    from: { bytes },
  });
  if (stream === undefined) throw new Error("it is small");
  return ask(script, { stream, onlyAfterSuccess: true, timeoutMs: 30_000 });
};

/** A proxy that forwards at most `most` bytes to sshd and exposes the sockets on both sides. */
async function proxyOf(most: number) {
  const ours: Socket[] = [];
  const theirs: Socket[] = [];
  let passed = 0;
  const server = createServer((client) => {
    const upstream = connect(sshd.port, "127.0.0.1");
    ours.push(client);
    theirs.push(upstream);
    for (const socket of [client, upstream]) socket.on("error", () => undefined);
    upstream.on("data", (bytes) => client.write(bytes));
    client.on("data", (bytes) => {
      passed += bytes.length;
      if (passed < most) upstream.write(bytes);
    });
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { port: (server.address() as AddressInfo).port, ours, theirs };
}

/** A proxy that can pause either direction, buffering its data until it is resumed. */
async function halfDuplexProxy() {
  const server = createServer((client) => {
    const upstream = connect(sshd.port, "127.0.0.1");
    for (const socket of [client, upstream]) socket.on("error", () => undefined);
    client.on("data", (bytes) => {
      heard += bytes.length;
      upstream.write(bytes);
    });
    upstream.on("data", (bytes) => client.write(bytes));
    sides = { client, upstream };
  });
  let heard = 0;
  let sides: { readonly client: Socket; readonly upstream: Socket } | undefined;
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as AddressInfo).port,
    /** Pauses the host's direction. Resolves once the client has sent at least `least` bytes and gone quiet. */
    async onlyWeSpeak(least: number): Promise<void> {
      const first = heard;
      sides?.upstream.pause();
      for (let before = -1; before !== heard || heard - first < least;) {
        before = heard;
        await new Promise((resolve) => setTimeout(resolve, 1_000));
      }
    },
    onlyTheHostSpeaks(): void {
      sides?.client.pause();
      sides?.upstream.resume();
    },
    bothSpeak: (): void => void sides?.client.resume(),
  };
}

describe("uploads through a real sshd", () => {
  test("two large files and a script that depends on them take one round trip", async () => {
    const line = await halfDuplexProxy();
    const shell = await (await open(line.port)).shell(null);
    await shell.exchange([ask(":")]);
    // OpenSSH's window is 2 MiB; sending more would need another round trip.
    const bytes = Buffer.alloc(900_000, 1);
    const said = line.onlyWeSpeak(2 * bytes.length);
    const answers = shell.exchange([writing("a", bytes), writing("b", bytes), ask("echo done")]);
    await said;
    line.onlyTheHostSpeaks();
    expect(summarizeResults(await answers)).toEqual(["0:|", "0:|", "0:done\n|"]);
    line.bothSpeak();
    expect(readdirSync(dir)).toEqual(["a", "b"]);
  });

  test("a login banner is never mistaken for a result, and file data is never executed", async () => {
    const greeting = 'ForceCommand echo hello; echo motd >&2; printf tail; eval "$SSH_ORIGINAL_COMMAND"';
    const noisy = await startSshd([readFileSync(join(folder, "id.pub"), "utf8")], [greeting]);
    try {
      const shell = await (await open(noisy.port)).shell(null);
      const bytes = Buffer.from(`touch ${dir}/ran\n`.repeat(20_000));
      // This is the shell's very first message.
      expect(
        summarizeResults(
          await shell.exchange([writing("f", bytes), ask("cat", streaming(bytes.subarray(0, 5)))]),
        ),
      ).toEqual(["0:|", "0:touch|"]);
      expect(readdirSync(dir)).toEqual(["f"]);
    } finally {
      for (const session of opened.splice(0)) await session.close();
      await noisy.stop();
    }
  });

  test("a connection lost in the middle of a file leaves no partial file", async () => {
    // The proxy forwards only part of the file.
    const { port, ours, theirs } = await proxyOf(3_000_000);
    const shell = await (await open(port)).shell(null);
    const ending = shell.exchange([writing("f", Buffer.alloc(20_000_000, 65)), ask("echo on")]);
    ending.catch(() => undefined);
    await vi.waitFor(() => expect(readdirSync(dir)).toHaveLength(1), { timeout: 10_000 });
    for (const socket of [...ours, ...theirs]) socket.destroy();
    await expect(ending).rejects.toMatchObject({ code: "connection-lost" });
    await vi.waitFor(() => expect(readdirSync(dir)).toEqual([]), { timeout: 10_000 });
  });
});

describe("a shell whose host has not noticed the lost connection", () => {
  const cutInTheMiddle = async () => {
    const { port, ours } = await proxyOf(Number.POSITIVE_INFINITY);
    const old = await open(port);
    const first = `touch ${dir}/begun; while [ -d ${dir} ] && [ ! -e ${dir}/go ]; do sleep 0.05; done; touch ${dir}/ended`;
    const message = [step(first), step(`touch ${dir}/next`)];
    const ending = (await old.shell(null)).exchange(message);
    ending.catch(() => undefined);
    await vi.waitFor(() => expect(readdirSync(dir)).toEqual(["begun"]), { timeout: 10_000 });
    for (const socket of ours) socket.destroy();
    await expect(ending).rejects.toMatchObject({ code: "connection-lost" });
    return old.leftBehind();
  };
  const settled = async (names: readonly string[]) => {
    writeFileSync(join(dir, "go"), "");
    await vi.waitFor(() => expect(readdirSync(dir).sort()).toEqual(names), { timeout: 20_000 });
    // Gives a step that must not run enough time to start.
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(readdirSync(dir).sort()).toEqual(names);
  };

  test("is killed by the next session: its running script finishes, but no further script starts", async () => {
    const left = await cutInTheMiddle();
    await (await open(sshd.port)).endShells(left);
    await settled(["begun", "ended", "go"]);
  });

  test("is not killed if its PID now belongs to another process", async () => {
    const left = await cutInTheMiddle();
    const others = left.map(({ become, process: { pid } }) => ({ become, process: { pid, startedAt: "1" } }));
    await (await open(sshd.port)).endShells(others);
    await settled(["begun", "ended", "go", "next"]);
  });
});
