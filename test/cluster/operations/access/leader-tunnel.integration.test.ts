/** Tests through which master a connection reaches the leader. cli/commands/cluster/open.integration.test.ts uses real SSH. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { Duplex, duplexPair } from "node:stream";
import { text } from "node:stream/consumers";
import { TLSSocket } from "node:tls";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { type JumpHost, LeaderTunnel } from "../../../../src/cluster/operations/access/leader-tunnel.ts";
import type { HttpRequest } from "../../../../src/provisioning/host-scripts/query.ts";
import type { Frame, Session } from "../../../../src/provisioning/transport/session.ts";
import { curlAsOtherUser, whyNoOtherUser } from "../../../support/other-user.ts";
import { because } from "../../../support/skip-reasons.ts";

afterEach(() => vi.restoreAllMocks().useRealTimers());

async function openTunnel({ leaderHangsUp = true, waitTimeoutMs = 0 } = {}) {
  const dialled: Duplex[] = [];
  const passed: string[] = [];
  const world = {
    leader: "m2",
    away: new Set<string>(),
    cut: new Set<string>(),
    ms: 0,
    course: [] as string[],
  };
  vi.spyOn(performance, "now").mockImplementation(() => world.ms);
  const master = (name: string): JumpHost => {
    const does = (what: string): void => {
      world.course.push(`${name} ${what}`);
      if (world.cut.delete(name)) throw new Error("Not connected");
      if (world.away.has(name)) throw new Error("it is away");
    };
    const exchange = async ([frame]: readonly Frame[]) => {
      if (frame?.script.startsWith("ss ") !== true) return [{ code: 1 }];
      does(frame.script);
      return [{ stdout: Buffer.from("LISTEN 0 511 10.0.0.9:8080 0.0.0.0:*\n") }];
    };
    const session = {
      shell: async () => ({ exchange }),
      async http({ url }: HttpRequest) {
        does(`asks ${url}`);
        return { status: 200, headers: {}, body: Buffer.from(`{"leader": "${world.leader}:8080"}`) };
      },
      async dial(host: string, port: number) {
        does(`dials ${host}:${port}`);
        const far = new Duplex({
          read: () => undefined,
          write(chunk, _encoding, done) {
            passed.push(String(chunk));
            done();
          },
        });
        far.push(`here is ${host}`);
        if (leaderHangsUp) far.push(null);
        dialled.push(far);
        return far;
      },
      close: async () => void world.course.push(`${name} is left`),
    };
    const connect = async () => {
      does("is connected to");
      return session as unknown as Session;
    };
    return { name, become: () => null, connect };
  };
  const tunnel = new LeaderTunnel({
    service: { name: "marathon", port: 8080, leaderPath: "/v2/leader" },
    masters: ["m1", "m2"].map(master),
    names: ["proxy.example.com"],
    port: 0,
    waitTimeoutMs,
    say: (said) => void world.course.push(`says: ${said}`),
  });
  const port = await tunnel.open();
  onTestFinished(() => tunnel.close());
  const visit = async (): Promise<string[]> => {
    const answer = await text(connect(port, "127.0.0.1"));
    return [...world.course.splice(0), answer];
  };
  return { world, tunnel, visit, port, dialled, passed };
}

const asks = (name: string): string => `${name} asks http://10.0.0.9:8080/v2/leader`;
const enters = (name: string) => [`${name} is connected to`, `${name} ss -Hltn "sport = :8080"`, asks(name)];

test.skipIf(because(whyNoOtherUser))(
  "another local user is denied before a master is contacted",
  async () => {
    const { world, port } = await openTunnel();
    expect(await curlAsOtherUser(`http://127.0.0.1:${port}/v2/apps`)).toMatch(
      /only the local user who opened it.*\n403$/s,
    );
    expect(world.course).toEqual([]);
  },
);

test("the leader is cached for a second, and logged when it changes", async () => {
  const { world, tunnel, visit } = await openTunnel();
  expect(await visit()).toEqual([
    ...enters("m1"),
    "m1 dials m2:8080",
    "says: the marathon leader is m2",
    "here is m2",
  ]);
  Object.assign(world, { leader: "m3", ms: 999 });
  expect(await visit()).toEqual(["m1 dials m2:8080", "here is m2"]);
  world.ms = 1_000;
  expect(await visit()).toEqual([
    asks("m1"),
    "m1 dials m3:8080",
    "says: the marathon leader is m3",
    "here is m3",
  ]);
  await tunnel.close();
  expect(world.course).toEqual(["m1 is left"]);
});

test("the tunnel fails over to another master, and returns 503 with the reason if no master is reachable", async () => {
  const { world, visit } = await openTunnel();
  await visit();
  world.away.add("m1");
  expect(await visit()).toEqual([
    "m1 dials m2:8080",
    "m1 is left",
    ...enters("m2"),
    "m2 dials m2:8080",
    "here is m2",
  ]);
  expect(await visit()).toEqual(["m2 dials m2:8080", "here is m2"]);
  world.away.add("m2");
  const why = "Cannot reach marathon. m2: it is away; m1: it is away";
  expect(await visit()).toEqual([
    "m2 dials m2:8080",
    "m2 is left",
    "m1 is connected to",
    "m2 is connected to",
    `says: ${why}`,
    `HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${why}\n`,
  ]);
});

test("if the only master's connection has dropped, the tunnel reconnects for the same client", async () => {
  const { world, visit } = await openTunnel();
  await visit();
  world.away.add("m2");
  world.cut.add("m1");
  expect((await visit()).at(-1)).toBe("here is m2");
});

test("a client that connects during an election waits for the new leader", async () => {
  const { world, visit } = await openTunnel({ waitTimeoutMs: 20_000 });
  await visit();
  Object.assign(world, { leader: "", ms: 1_000 });
  const waiting = visit();
  await expect.poll(() => world.course.filter((each) => each === "m1 is left")).toHaveLength(2);
  world.leader = "m3";
  expect((await waiting).at(-1)).toBe("here is m3");
});

test("a client fails without waiting if no leader was ever seen, an election has timed out, or no master is reachable", async () => {
  const { world, visit } = await openTunnel({ waitTimeoutMs: 20_000 });
  const answerWith = async (change: Partial<typeof world>) => {
    Object.assign(world, change);
    return (await visit()).at(-1);
  };
  expect(await answerWith({ leader: "" })).toContain("no leader is elected");
  expect(await answerWith({ leader: "m2" })).toBe("here is m2");
  expect(await answerWith({ away: new Set(["m1", "m2"]) })).toContain("it is away");
  expect(await answerWith({ away: new Set(), leader: "", ms: 20_000 })).toContain("no leader is elected");
});

/** One client waits for its response through m1, and a second client finds that there is no leader. */
async function waitingThroughElection() {
  const door = await openTunnel({ leaderHangsUp: false });
  const visitor = connect(door.port, "127.0.0.1");
  await once(visitor, "readable");
  Object.assign(door.world, { leader: "", ms: 1_000 });
  const course = await door.visit();
  const count = (what: string): number => course.filter((each) => each === what).length;
  expect(count("m1 is connected to") - count("m1 is left")).toBe(1);
  return { ...door, visitor };
}

test("a pending request is not cut off when another client finds no leader", async () => {
  const { world, visitor, dialled } = await waitingThroughElection();
  dialled[0]?.push(", done");
  dialled[0]?.push(null);
  expect(await text(visitor)).toBe("here is m2, done");
  await expect.poll(() => world.course).toEqual(["m1 is left"]);
});

test("the SSH connection to a master that the tunnel no longer uses stays open until it has been idle for 30 seconds", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { world, dialled } = await waitingThroughElection();
  await vi.advanceTimersByTimeAsync(20_000);
  dialled[0]?.push("another answer");
  await vi.advanceTimersByTimeAsync(29_999);
  expect(world.course).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(world.course).toEqual(["m1 is left"]);
});

test("closing the tunnel does not wait for pending requests", async () => {
  const { world, tunnel } = await waitingThroughElection();
  await tunnel.close();
  expect(world.course).toEqual(["m1 is left"]);
});

test("a client's disconnect closes its connection to the leader", async () => {
  const { port, dialled } = await openTunnel({ leaderHangsUp: false });
  const visitor = connect(port, "127.0.0.1");
  await once(visitor, "data");
  visitor.resetAndDestroy();
  await expect.poll(() => dialled.map(({ destroyed }) => destroyed)).toEqual([true]);
});

test.each([undefined, new Error("reset")])(
  "a client is disconnected when its connection to the leader closes (%s)",
  async (error) => {
    const { port, dialled } = await openTunnel({ leaderHangsUp: false });
    const visitor = connect(port, "127.0.0.1");
    await once(visitor, "data");
    dialled[0]?.destroy(error);
    await expect.poll(() => visitor.destroyed).toBe(true);
  },
);

/** Sends a request in two chunks, split inside the name of the Host header. */
async function sendRequest(host: string) {
  const { port, passed } = await openTunnel({ leaderHangsUp: false });
  const visitor = connect(port, "127.0.0.1");
  const pieces = ["PUT /v2/apps/a HTTP/1.1\r\nHo", `st: ${host}\r\nContent-Length: 2\r\n\r\n{}`] as const;
  visitor.write(pieces[0]);
  await once(visitor, "readable");
  visitor.write(pieces[1]);
  return { visitor, passed, request: pieces.join("") };
}

test.each(["127.0.0.1:8080", "localhost:8080", "[::1]:8080", "proxy.example.com"])(
  "a request with the Host %s reaches the leader",
  async (host) => {
    const { passed, request } = await sendRequest(host);
    await expect.poll(() => passed.join("")).toBe(request);
  },
);

test.each(["evil.local:8080", "evil:8080", "m1:8080", "evil.example.com"])(
  "a request with the Host %s, as in DNS rebinding, gets 403 and is not forwarded",
  async (host) => {
    const { visitor, passed } = await sendRequest(host);
    expect(await text(visitor)).toMatch(/403 Forbidden.*does not accept the host name/s);
    expect(passed).toEqual([]);
  },
);

test("connections to a former leader close after 30 idle seconds, and those to the current leader stay open", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { world, port, dialled } = await openTunnel({ leaderHangsUp: false });
  for (const leader of ["m2", "m2", "m3", "m3"]) {
    Object.assign(world, { leader, ms: world.ms + 1_000 });
    await once(connect(port, "127.0.0.1"), "data");
  }
  await vi.advanceTimersByTimeAsync(20_000);
  dialled[1]?.push("more of a download");
  await vi.advanceTimersByTimeAsync(10_000);
  expect(dialled.map(({ destroyed }) => destroyed)).toEqual([true, false, false, false]);
});

test("a client that waits on a former leader is disconnected even if no other client connects", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  const { world, port, dialled } = await openTunnel({ leaderHangsUp: false });
  await once(connect(port, "127.0.0.1"), "data");
  Object.assign(world, { leader: "m3", ms: 1_000 });
  await vi.advanceTimersByTimeAsync(5_000);
  expect(dialled).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(dialled.map(({ destroyed }) => destroyed)).toEqual([true, true]);
});

test("closing the tunnel disconnects its clients and stops accepting new ones", async () => {
  const { tunnel, port, dialled } = await openTunnel({ leaderHangsUp: false });
  const visitor = connect(port, "127.0.0.1");
  await once(visitor, "data");
  await Promise.all([tunnel.close(), once(visitor, "close"), dialled[0] && once(dialled[0], "close")]);
  await expect(once(connect(port, "127.0.0.1"), "connect")).rejects.toThrow("ECONNREFUSED");
});

test("the tunnel's wait for a new leader is timed from when it finds no leader, not from when it last saw one", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { world, visit, tunnel } = await openTunnel({ waitTimeoutMs: 20_000 });
  await visit();
  Object.assign(world, { leader: "", ms: 50_000 });
  const waiting = visit();
  while (vi.getTimerCount() === 0) await new Promise(setImmediate);
  world.leader = "m3";
  await vi.advanceTimersByTimeAsync(1_000);
  expect((await waiting).at(-1)).toBe("here is m3");
  await tunnel.close();
});

/** Returns the response that a client gets from a tunnel with these masters, and the tunnel's credentials. */
async function responseThrough(masters: readonly JumpHost[], credentialsFile?: string) {
  const service = {
    name: "marathon",
    port: 8080,
    leaderPath: "/v2/leader",
    ...(credentialsFile && { credentialsFile }),
  };
  const tunnel = new LeaderTunnel({ service, masters, port: 0, waitTimeoutMs: 0, say: () => undefined });
  onTestFinished(() => tunnel.close());
  const heard = await text(connect(await tunnel.open(), "127.0.0.1"));
  return [heard.split("\r\n").at(-1), tunnel.credentials];
}
const fakeMaster = (more: object): JumpHost => {
  const exchange = async ([frame]: readonly Frame[]) => [
    { code: 1, stdout: Buffer.from(frame?.script.includes("/password") ? "ann:pw" : "") },
  ];
  const session = { shell: async () => ({ exchange }), close: async () => undefined, ...more };
  return { name: "m1", become: () => null, connect: async () => session as unknown as Session };
};

test.each([
  ["/password", "the leader", "ann:pw"],
  [undefined, "Cannot reach marathon. m1: access denied (HTTP 401)\n", undefined],
])(
  "a service that requires a password is reachable only with the master's credentials file (file: %s)",
  async (file, heard, credentials) => {
    const http = async ({ headers, validateCerts }: HttpRequest) => ({
      status: headers["Authorization"] === `Basic ${btoa("ann:pw")}` && !validateCerts ? 200 : 401,
      headers: {},
      body: Buffer.from('{"leader": "m1:8080"}'),
    });
    const dial = async () => {
      const far = new Duplex({ read: () => undefined, write: () => undefined });
      for (const chunk of ["the leader", null]) far.push(chunk);
      return far;
    };
    expect(await responseThrough([fakeMaster({ http, dial })], file)).toEqual([heard, credentials]);
  },
);

test("a client gets an error if there is no master or the leader does not use TLS", async () => {
  const http = () => Promise.reject(Object.assign(new Error("wrong version number"), { code: "EPROTO" }));
  expect([(await responseThrough([]))[0], (await responseThrough([fakeMaster({ http })]))[0]]).toEqual([
    "Cannot reach marathon. The selected hosts include no master\n",
    "Cannot reach marathon. m1: this master uses TLS, but the leader does not\n",
  ]);
});

test("while a client is connected, the tunnel rechecks the leader periodically, one check at a time", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const dials: (() => void)[] = [];
  const far = () => new Duplex({ read: () => undefined, write: () => undefined });
  const first = Promise.withResolvers<void>();
  const dial = () =>
    new Promise((resolve) => {
      dials.push(() => resolve(far()));
      first.resolve();
    });
  const way = fakeMaster({
    http: async () => ({ status: 307, headers: { location: "//m1:5050" }, body: Buffer.of() }),
    dial,
  });
  const master = { ...way, connect: vi.fn(way.connect) };
  const service = { name: "mesos-master", port: 5050, leaderPath: "/redirect" };
  const tunnel = new LeaderTunnel({
    service,
    masters: [master],
    port: 0,
    waitTimeoutMs: 0,
    say: () => undefined,
  });
  onTestFinished(() => tunnel.close());
  connect(await tunnel.open(), "127.0.0.1").on("error", () => undefined);
  await first.promise;
  const dialsAfter = async (ms: number): Promise<number> => {
    dials.at(-1)?.();
    await new Promise(setImmediate);
    await vi.advanceTimersByTimeAsync(ms);
    return dials.length;
  };
  expect([await dialsAfter(5_000), await dialsAfter(20_000)]).toEqual([2, 3]);
  await tunnel.close();
  expect([vi.getTimerCount(), master.connect.mock.calls.map(([{ aborted }]) => aborted)]).toEqual([
    0,
    [true],
  ]);
});

test("with TLS, the tunnel asks for the leader with the master's key, and rejects a leader that presents an agent's certificate", async () => {
  const selfSigned =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -subj /CN=slave";
  const pem = execFileSync("openssl", selfSigned.split(" "), { stdio: "pipe" });
  const shell = async () => ({ exchange: async () => [{ code: 0, stdout: Buffer.concat([pem, pem]) }] });
  const http = vi.fn(async (_: HttpRequest) => ({
    status: 307,
    headers: { location: "//m1:8080" },
    body: Buffer.of(),
  }));
  const dial = async () => {
    const [near, far] = duplexPair();
    new TLSSocket(far, { isServer: true, key: pem, cert: pem })
      .on("error", () => undefined)
      .end("the leader");
    return near;
  };
  expect((await responseThrough([fakeMaster({ shell, http, dial })]))[0]).toContain(
    'the server\'s certificate is for "slave", not for a master',
  );
  expect(http.mock.calls[0]).toMatchObject([
    {
      url: "https://127.0.0.1:8080/v2/leader",
      tls: { key: pem },
      followRedirects: "none",
      timeoutMs: 10_000,
    },
  ]);
});
