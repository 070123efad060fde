/** What one message to a machine contains, and how its response is processed. The machine is fake. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { EngineEvent } from "../../../../src/provisioning/engine/api/events.ts";
import { limits } from "../../../../src/provisioning/engine/api/run-limits.ts";
import {
  accountChange,
  needsUsersLoggedOut,
} from "../../../../src/provisioning/engine/machine/account-changes.ts";
import {
  actingAsLogin,
  actingAsRoot,
  actingUserOf,
} from "../../../../src/provisioning/engine/machine/acting-user.ts";
import {
  type BulkItem,
  compileLoopItemBatch,
  type ItemDelivery,
} from "../../../../src/provisioning/engine/machine/bulk-steps.ts";
import { HostHttpClient } from "../../../../src/provisioning/engine/machine/http-from-host.ts";
import { Machine, NotContactedError } from "../../../../src/provisioning/engine/machine/machine.ts";
import { type FirstContactResult, Machines } from "../../../../src/provisioning/engine/machine/machines.ts";
import type { Message } from "../../../../src/provisioning/engine/machine/message-types.ts";
import { scriptQueriesOf } from "../../../../src/provisioning/engine/machine/message-types.ts";
import {
  mayHaveMounted,
  networkMountsScript,
} from "../../../../src/provisioning/engine/machine/network-mounts.ts";
import { DeadlinePassed, msUntil } from "../../../../src/provisioning/engine/machine/task-deadline.ts";
import type { HttpRequest, Query } from "../../../../src/provisioning/host-scripts/query.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import type {
  ConnectionPlan,
  Frame,
  FrameResult,
  Session,
} from "../../../../src/provisioning/transport/session.ts";
import { frameResult, inSections } from "../logging-hosts.ts";

const run = (...argv: string[]) => ({ do: "run", why: "run", argv }) as const;
const write = (path: string, text = "x") =>
  ({ do: "write", why: "write", path, from: { bytes: Buffer.from(text) } }) as const;
const script: Query = { of: "script", sh: "asked", args: [] };
const pathOf = (path: string): Query => ({ of: "path", path, want: ["stat"] });
const answered = frameResult(0, inSections({ x0: "said", "z0 0": "" }));
const late = frameResult(1, "", { timedOut: true, elapsedMs: 2000 });
const skipped = frameResult(0, "", { skipped: true });
const root = actingUserOf({ user: "root", method: "sudo" }, {});

/**
 * Sets up the hosts "a" (over SSH) and "here" (local), with a fake clock. `knows` checks whether the query `script` is
 * cached.
 */
function fakeMachines(
  answer: (frame: Frame) => FrameResult | undefined = () => undefined,
  more: Partial<Session> = {},
) {
  const sent: (Frame & { user: string })[] = [];
  const events: EngineEvent[] = [];
  const time = { ms: 1000 };
  const session: Partial<Session> = {
    shell: async (become) => ({
      user: "",
      exchange: async (frames) =>
        frames.map((frame) => {
          sent.push({ ...frame, user: become?.user ?? "ann" });
          return answer(frame) ?? (frame.script.includes("asked") ? answered : frameResult());
        }),
    }),
    retireShells: async () => undefined,
    leftBehind: () => [],
    endShells: async () => undefined,
    close: async () => undefined,
    ...more,
  };
  const machines = new Machines({
    openSession: async ({ warn }) => {
      warn?.("odd");
      return session as Session;
    },
    signal: new AbortController().signal,
    clock: { now: () => 0, monotonic: () => time.ms },
    emit: (event) => events.push(event),
    firstContact: async (_, host) => {
      time.ms += 5;
      return {
        base: { user: "ann" } as FirstContactResult["base"],
        machineId: host,
        networkMounts: ["/nfs"],
        volumes: [],
      };
    },
  });
  const machine = (host = "a") =>
    machines.connected(host, { host, connection: host === "a" ? "ssh" : "local" } as ConnectionPlan);
  const send = async (message: Partial<Message>, host = "a") =>
    (await machine(host)).send({
      actingUser: actingAsLogin,
      steps: [],
      own: [],
      ahead: [],
      stepTimeoutMs: 9,
      ...message,
    });
  const knows = async (host = "a", actingUser = actingAsLogin) =>
    (await machine(host)).known({ actingUser, query: script }) !== undefined;
  return { sent, events, time, machines, machine, send, knows };
}

function stopTimeAt(ms: number): void {
  const now = vi.spyOn(performance, "now").mockReturnValue(ms);
  onTestFinished(() => now.mockRestore());
}

describe("a task's commands and file writes, sent to a host in one request:", () => {
  test("the shell checks its startup files for changes after a command, after a removal and at the end (rule: fresh shells)", async () => {
    const { send, sent } = fakeMachines();
    const onPath = (name: string): Step => ({
      do: "run",
      why: name,
      argv: [name, "--", "/d"],
      touches: ["/d"],
    });
    await send({ steps: [onPath("mkdir"), write("/f"), run("one"), onPath("rm"), write("/g")] });
    expect(sent.map(({ isWatched = false }) => isWatched)).toEqual([false, false, true, true, true]);
  });

  test("each runs only if the previous one succeeded, and the host's state is read afterwards in the same round trip", async () => {
    const { send, sent, knows, machines } = fakeMachines();
    const reply = await send({ steps: [run("one"), write("/f")], own: [script] });
    expect(
      sent.map(({ kind, onlyAfterSuccess, isOptional }) => [kind, onlyAfterSuccess, isOptional]),
    ).toEqual([
      ["step", false, undefined],
      ["ask", true, undefined],
      ["ask", true, true],
    ]);
    expect(reply).toMatchObject({ steps: [{ ok: true }, { ok: true }], own: [{ value: { code: 0 } }] });
    expect([await knows(), machines.roundTripsOf("a"), machines.epochOf("a")]).toEqual([true, 1, 2]);
    expect([machines.roundTripsOf("b"), machines.epochOf("b")]).toEqual([0, 0]);
  });

  test.each([
    ["fails", frameResult(3), [true, false]],
    ["is late", late, [true, false]],
    ["does not run", skipped, [true]],
  ])(
    "after a command that %s, no later command runs and no host state is returned",
    async (_, outcome, oks) => {
      const { send } = fakeMachines(({ script }) => (script.includes("second") ? outcome : undefined));
      const { steps, own } = await send({
        steps: [run("first"), run("second"), run("third")],
        own: [script],
      });
      expect([steps.map(({ ok }) => ok), own]).toEqual([oks, []]);
      expect(steps.some(({ stderr }) => Buffer.from(stderr).includes("timed out after 2 s"))).toBe(
        outcome === late,
      );
      expect(steps.some(({ timedOut }) => timedOut)).toBe(outcome === late);
    },
  );

  test("a failed command discards the host state that was cached before it", async () => {
    const { send, knows } = fakeMachines(({ script }) =>
      script.includes("wrong") ? frameResult(1) : undefined,
    );
    await send({ own: [script] });
    expect((await send({ steps: [run("good"), run("wrong")], own: [script] })).own).toEqual([]);
    expect(await knows()).toBe(false);
  });

  test("the elapsed time is reported for commands and for downloads", async () => {
    stopTimeAt(1000);
    const download = async () => stopTimeAt(1007);
    const { send } = fakeMachines(() => void stopTimeAt(1005), { download });
    const fetch = { do: "fetch", why: "fetch", path: "/a", to: "/b" } as const;
    const { timing, steps } = await send({ steps: [run("one"), fetch] });
    expect([timing.networkMs + timing.hostMs, steps[1]]).toMatchObject([5, { code: 0, elapsedMs: 2 }]);
  });

  test.each([
    [["test", "-e", "a b"], "test -e 'a b'"],
    [undefined, "exit 0"],
  ])(
    "waiting for a host to reconnect runs the test command as the task's user (command: %j)",
    async (test, script) => {
      const { send, sent } = fakeMachines();
      await send({
        actingUser: root,
        steps: [{ do: "reconnect", why: "wait", delayMs: 0, timeoutMs: 1, test }],
      });
      expect(sent).toEqual([{ user: "root", kind: "step", script, timeoutMs: 120_000 }]);
    },
  );

  test("if reading the host's state afterwards times out, only the read is repeated, not the commands", async () => {
    const { send, machines } = fakeMachines(({ isOptional }) => (isOptional ? late : undefined));
    expect((await send({ steps: [run("one")], own: [script] })).own).toHaveLength(1);
    expect(machines.roundTripsOf("a")).toBe(2);
  });

  test.each([
    [frameResult(0), [0, 0, 0]],
    [frameResult(2, "done 0\n"), [0, 2]],
    [{ ...late, stdout: Buffer.from("done 0\n") }, [1]],
  ])(
    "writes of small files share one script, and each write gets its own result (case %#)",
    async (outcome, codes) => {
      const { send, sent } = fakeMachines(() => outcome);
      const steps = ["/d/one", "/d/two", "/d/three"].map((path) => write(path));
      const reply = await send({ steps, found: () => "nothing" });
      expect(reply.steps.map(({ code }) => code)).toEqual(codes);
      expect(sent).toMatchObject([{ kind: "ask", script: expect.stringMatching(/one.*two.*three/s) }]);
    },
  );

  test("file writes share a script only up to a size limit", async () => {
    const { send, sent } = fakeMachines();
    const steps = [..."abcde"].map((name) => write(`/d/${name}`, "x".repeat(limits.bulkBytes / 4)));
    await send({ steps, found: () => "nothing" });
    expect(sent.map(({ script }) => script.length > limits.bulkBytes)).toEqual([true, false]);
  });

  test("after a mount command, the host's network mounts are listed again (rule: world at its turn)", async () => {
    const { send, machine } = fakeMachines(({ script }) =>
      script === networkMountsScript ? frameResult(0, "mount nfs /new\n") : undefined,
    );
    const { ahead } = await machine();
    const waiting = () =>
      ["/nfs", "/nfs/x", "/nfsx", "/new/x"].filter((path) => ahead.isQueriedAtItsTurn(pathOf(path)));
    await send({ steps: [run("ls")] });
    expect([waiting(), ahead.isQueriedAtItsTurn(script)]).toEqual([["/nfs", "/nfs/x"], false]);
    await send({ steps: [run("mount", "-a")] });
    expect(waiting()).toEqual(["/new/x"]);
  });

  test("removing a user first waits for that user's shell to exit, and editing sudoers closes all shells (rule: fresh shells)", async () => {
    const retireShells = vi.fn(async () => undefined);
    const { send, sent } = fakeMachines(undefined, { retireShells });
    await send({ actingUser: actingUserOf({ user: "www", method: "sudo" }, {}), steps: [run("ls")] });
    await send({ actingUser: root, steps: [run("userdel", "www")] });
    await send({ actingUser: root, steps: [write("/etc/sudoers")] });
    expect(sent.map(({ user }) => user)).toEqual(["www", "ann", "root", "root"]);
    expect(retireShells.mock.calls).toEqual([["non-root"], ["all"]]);
  });

  test.each<[Step[], string, boolean, boolean]>([
    [[write("/etc/motd")], "none", false, false],
    [[write("/etc/motd"), write("/etc/group")], "certain", false, false],
    [[write("/mount"), run("ls")], "possible", false, false],
    [[write("/x"), run("usermod", "u"), run("sh", "-c", "mount /x")], "possible", true, true],
  ])(
    "each is classified by whether it may change accounts, needs users logged out, or may mount something (case %#)",
    (steps, ...judged) => {
      expect([accountChange(steps), needsUsersLoggedOut(steps), mayHaveMounted(steps)]).toEqual(judged);
    },
  );
});

describe("loop items that are sent to a host in one batch", () => {
  const item = (index: number, delivery: ItemDelivery, ...steps: BulkItem["steps"]): BulkItem => ({
    index,
    delivery,
    steps,
    queries: [],
    answers: [],
    after: [],
  });
  const file = (index: number, path: string, text: string) => {
    const step = write(path, text);
    return item(
      index,
      { by: "file", kind: "k", content: { step, bytes: step.from.bytes, before: "nothing" } },
      step,
    );
  };
  const items = [
    file(0, "/d/f", "older"),
    file(1, "/d/g", "second"),
    file(2, "/d/f", "newer"),
    item(3, { by: "others", path: "/d/g" }),
    item(4, { by: "nothing" }),
    item(5, { by: "runs", steps: [run("mkdir", "--", "/d/made")] }, run("mkdir", "--", "/d/made")),
    item(6, { by: "itself" }, run("alone"), write("/e/f")),
  ];
  const guarded = { folders: ["/d"], noLinks: [] };

  test.each([
    ["nothing", "0123456"],
    ["cd -P", ""],
    ["/d/made", "012346"],
    ["newer", "02456"],
    ["alone", "012345"],
  ])(
    "an item counts as done only if its script succeeds (the failing script contains %j, indexes of the done items: %j)",
    async (failing, done) => {
      const { send } = fakeMachines(({ script }) =>
        script.includes(failing) ? frameResult(1, failing === "newer" ? "done 0\n" : "") : undefined,
      );
      const { doneItems } = await send({ steps: [run("first")], bulk: { items, guarded } });
      expect(
        doneItems
          .map(({ index }) => index)
          .sort()
          .join(""),
      ).toBe(done);
      expect(doneItems.flatMap(({ results }) => results).filter(({ ok }) => !ok)).toEqual([]);
    },
  );

  const framesOf = (some: readonly BulkItem[]) =>
    compileLoopItemBatch({ items: some, guarded }, { stepTimeoutMs: 1, withEnvironment: String }).frames;

  test("run only if the preceding scripts succeeded, and send only a file's final content", () => {
    const frames = framesOf(items);
    expect(frames.map(({ kind }) => kind)).toEqual(["ask", "ask", "ask", "step", "ask"]);
    expect(frames.filter(({ onlyAfterSuccess }) => !onlyAfterSuccess)).toEqual([]);
    expect(frames[2]?.script.match(/older|second|newer/g)).toEqual(["newer", "second"]);
  });

  test.each([
    ["rmdir", false],
    ["ln", false],
    ["rmmod", true],
    ["confirm", true],
  ])(
    "a batch may use a symlinked directory unless an item's program removes or links paths (program: %s, allowed: %s)",
    (program, may) => {
      const [guard] = framesOf([item(0, { by: "itself" }, run(program, "rm"))]);
      expect(guard?.script.includes("|| exit 0")).toBe(may);
    },
  );

  test("use the task's command timeout, and the failure of a script that several items share does not stop later scripts", () => {
    const options = { stepTimeoutMs: 7, withEnvironment: (text: string) => `ENV ${text}` };
    const { frames } = compileLoopItemBatch({ items: items.slice(0, 6), guarded }, options);
    expect(
      frames.map(({ script, timeoutMs, okCodes }) => [script.startsWith("ENV"), timeoutMs, okCodes]),
    ).toEqual([
      [false, 7, undefined],
      [true, 7, [0, 1, 2, 126, 127]],
      [false, 7, [0, 1, 2, 126, 127]],
    ]);
  });

  test.each([skipped, frameResult(0, "", { timedOut: true }), undefined])(
    "an item does not count as done if its script was skipped or did not finish (case %#)",
    (cut) => {
      const { read } = compileLoopItemBatch(
        { items: items.slice(0, 6), guarded },
        { stepTimeoutMs: 1, withEnvironment: String },
      );
      expect(read([cut, frameResult(), frameResult()])).toEqual([]);
      expect(read([frameResult(), cut, cut]).map(({ index }) => index)).toEqual([4]);
    },
  );

  test("items that write different kinds of file get separate scripts, and an item whose file was already written counts as done", () => {
    const other = file(1, "/d/g", "second");
    const some = [
      file(0, "/d/f", "first"),
      { ...other, delivery: { ...other.delivery, kind: "other" } as ItemDelivery },
      item(2, { by: "others", path: "/d/before" }),
    ];
    const { frames, read } = compileLoopItemBatch(
      { items: some, guarded },
      { stepTimeoutMs: 1, withEnvironment: String },
    );
    expect(frames).toHaveLength(3);
    expect(read([frameResult(), frameResult(1), frameResult()])).toMatchObject([
      { index: 2, results: [] },
      { index: 1, results: [{ ok: true, code: 0 }] },
    ]);
  });

  test("may all be in one directory that is reachable through a symlink, unless one of them removes something", () => {
    const excuses = (some: readonly BulkItem[]) => framesOf(some)[0]?.script.includes("|| exit 0");
    const removes = item(7, { by: "itself" }, write("/d/h"), run("rm", "/d"));
    expect([excuses(items), excuses([...items, removes])]).toEqual([true, false]);
  });
});

describe("reads of a host's state", () => {
  test("state read in advance for a later task's user is cached for that user only, and a timeout there fails no task", async () => {
    const { send, sent, knows } = fakeMachines();
    await send({ ahead: [{ actingUser: root, query: script }] });
    expect(sent).toMatchObject([
      { user: "root", isOptional: true, timeoutMs: limits.prefetchQueryTimeoutMs },
    ]);
    expect([await knows("a", root), await knows()]).toEqual([true, false]);
    await fakeMachines(() => late).send({ ahead: [{ actingUser: root, query: script }] });
  });

  test("are deduplicated, ordered with the current task's before later tasks', and left out of the shell script if they are TCP checks", () => {
    const tcp = { of: "tcp", host: "h", port: 1, timeoutMs: 1 } as const;
    const ahead = ["/c", "/a"].map((path) => ({ actingUser: root, query: pathOf(path) }));
    const own = [pathOf("/a"), tcp, pathOf("/b")];
    const message = { actingUser: root, own, ahead, steps: [], stepTimeoutMs: 1 };
    expect(scriptQueriesOf(message)).toEqual(["/a", "/b", "/c"].map(pathOf));
  });

  test("run with the task's environment variables", async () => {
    const { send, sent } = fakeMachines();
    await send({ actingUser: actingUserOf(null, { A: "1" }), own: [script] });
    expect(sent[0]?.script).toMatch(/^export A=1\n/);
  });

  test("state is read in advance for 25 tasks after a change, and for four times as many after each request without one, up to 400", async () => {
    const { ahead } = await fakeMachines().machine();
    expect([false, true, false, false, false].map((acts) => ahead.nextWindow(acts))).toEqual([
      400, 25, 100, 400, 400,
    ]);
  });

  test.each([
    [5000, true],
    [5001, false],
  ])(
    "a slow command on one host expires other hosts' cached state (duration: %i ms, still cached: %s) (rule: answers age)",
    async (ms, known) => {
      const all = fakeMachines((frame) => {
        if (frame.kind === "step") all.time.ms += ms;
        return undefined;
      });
      await all.send({ own: [script] }, "here");
      await all.send({ steps: [run("slow")] });
      expect(await all.knows("here")).toBe(known);
    },
  );

  test("are not served from the cache during or after an async job (rule: not beside a job)", async () => {
    const { send, knows, machine } = fakeMachines();
    await send({ own: [script] });
    (await machine()).jobStarts();
    expect(await knows()).toBe(false);
    (await machine()).jobEnds();
    expect(await knows()).toBe(false);
  });

  test("the login user and a become to that same user share their cached host state", async () => {
    const { send, knows, machine } = fakeMachines();
    const ann = actingUserOf({ user: "ann", method: "sudo" }, {});
    await send({ own: [script] });
    expect(await knows("a", ann)).toBe(true);
    expect([(await machine()).baseOf(ann), (await machine()).baseOf(root).user]).toEqual([
      { user: "ann" },
      "root",
    ]);
  });

  test("on first contact with a host, nothing is read in advance as a user whose become needs a password", async () => {
    const { machine, sent } = fakeMachines();
    const locked = actingUserOf({ user: "www", method: "sudo", password: "x" }, {});
    const frames = [{ kind: "ask", script: "first", timeoutMs: 1 }] as const;
    const asked = [actingAsLogin, locked].map((actingUser) => ({ actingUser, query: script }));
    expect(await (await machine()).askEarly(asked, { actingUser: root, frames })).toEqual([frameResult()]);
    expect(await (await machine()).askEarly([], { actingUser: locked, frames })).toEqual([]);
    expect(sent.map(({ user }) => user)).toEqual(["root", "ann"]);
  });

  test.each<[string, (of: ReturnType<typeof fakeMachines>) => unknown, boolean[]]>([
    ["a pause", ({ machines }) => machines.expire(), [false, false]],
    [
      "a lookup with side effects on the controller",
      ({ machines }) => machines.expireController(),
      [true, false],
    ],
    ["a new connection", ({ machines }) => machines.reset("a"), [false, true]],
  ])("cached host state expires after %s (rule: answers age)", async (_, happen, known) => {
    const all = fakeMachines();
    for (const host of ["a", "here"]) await all.send({ own: [script] }, host);
    all.time.ms++;
    await happen(all);
    expect([await all.knows("a"), await all.knows("here")]).toEqual(known);
  });
});

describe("a task's timeout", () => {
  test.each([
    [1010.5, 11],
    [900, 1],
  ])(
    "the time left is rounded up and is at least 1 ms: at time 1000, a deadline of %d leaves %i ms",
    (deadline, ms) => {
      stopTimeAt(1000);
      expect(msUntil(deadline)).toBe(ms);
    },
  );

  test("reading host state is limited to the task's remaining time, or to half of it if state for later tasks is read too", async () => {
    stopTimeAt(1000);
    const { send, sent } = fakeMachines(() => late);
    const ahead = [{ actingUser: actingAsLogin, query: pathOf("/p") }];
    await expect(send({ own: [script], ahead, deadline: 1100 })).rejects.toThrow(DeadlinePassed);
    await expect(send({ own: [script] })).rejects.toMatchObject({ code: "host-timeout" });
    expect(sent.map(({ timeoutMs }) => timeoutMs)).toEqual([50, 100, limits.taskQueryTimeoutMs]);
  });

  test.each([
    [100, "timeout", 100, false],
    [101, "timeout", 100, true],
    [101, undefined, 100, false],
  ] as const)(
    "a TCP port check is limited to the 100 ms that its task has left (check's own timeout: %i ms, failure reason: %s)",
    async (timeoutMs, failedBy, given, passes) => {
      stopTimeAt(1000);
      const tcp = vi.fn(async () => ({ open: false, failedBy }));
      const own = [
        { of: "tcp", host: "h", port: 1, timeoutMs, listen: { pattern: "", forMs: 500 } },
      ] as const;
      const sending = fakeMachines(undefined, { tcp }).send({ own, deadline: 1100 });
      expect(
        await sending.then(
          () => false,
          (error) => error instanceof DeadlinePassed,
        ),
      ).toBe(passes);
      expect(tcp.mock.calls).toMatchObject([[{ timeoutMs: given, listen: { forMs: 100 } }]]);
    },
  );

  test("caps the timeout of an HTTP request", async () => {
    stopTimeAt(1000);
    const http = vi.fn(async () => ({ status: 200, headers: {}, body: Buffer.of(), url: "", elapsedMs: 0 }));
    const own = [{ of: "http", request: { url: "http://x/", timeoutMs: 500 } as HttpRequest }] as const;
    const reply = await fakeMachines(undefined, { http }).send({ own, deadline: 1100 });
    expect([reply.own, http.mock.calls]).toMatchObject([
      [{ of: "http", value: { status: 200 } }],
      [[{ url: "http://x/", timeoutMs: 100 }, {}]],
    ]);
  });

  test("ends the wait for a rebooting host", async () => {
    stopTimeAt(1000);
    const steps = [{ do: "reconnect", why: "wait", delayMs: 600_000, timeoutMs: 1 }] as const;
    await expect(fakeMachines().send({ steps, deadline: 1000 })).rejects.toThrow(DeadlinePassed);
  });
});

test("a host's proxy settings are read once, and again when its login environment may have changed", async () => {
  const http = async () => ({ status: 200, headers: {}, body: Buffer.of(), url: "", elapsedMs: 0 });
  const { send, sent, machines } = fakeMachines(undefined, { http });
  const own = [
    { of: "http", request: { url: "http://inside/", useProxy: true, timeoutMs: 1 } as HttpRequest },
  ] as const;
  const looks = async () => {
    sent.length = 0;
    await send({ own });
    return sent.length;
  };
  expect([await looks(), await looks(), machines.roundTripsOf("a")]).toEqual([1, 0, 3]);
  await send({ steps: [run("ls")] });
  expect(await looks()).toBe(0);
  await send({ steps: [write("/etc/environment")] });
  expect(await looks()).toBe(1);
  await machines.reset("a");
  expect(await looks()).toBe(1);
});

test("each user gets its own proxy settings, and a request is retried with the host's CA bundle only if the server is untrusted", async () => {
  const requests = new HostHttpClient(async (script, { become }) =>
    Buffer.from(script.startsWith("env") ? `http_proxy=${become?.user ?? "zoë"}\n` : "bundle"),
  );
  const asked: unknown[] = [];
  const cert = Buffer.from("mine");
  for (const [user, failedBy] of [
    [actingAsLogin, "timeout"],
    [root, "trust"],
  ] as const) {
    const http = async ({ tls }: HttpRequest, env: object) => {
      asked.push([tls, env]);
      return { failedBy };
    };
    const request = { url: "https://1270.example/", useProxy: true, tls: { cert } } as unknown as HttpRequest;
    await requests.send({ http } as unknown as Session, request, user);
  }
  expect(asked).toEqual([
    [{ cert }, { http_proxy: "zoë" }],
    [{ cert }, { http_proxy: "root" }],
    [{ cert, ca: Buffer.from("bundle") }, { http_proxy: "root" }],
  ]);
});

test("a host reached over two connections reports the round trips of both, and a change made over either one", async () => {
  const { machines, send } = fakeMachines();
  await send({ steps: [run("ls")] });
  const plan = { host: "a", connection: "ssh", user: "other" } as ConnectionPlan;
  const other = await machines.connected("a", plan);
  expect(other).not.toBe(await machines.connected("a", { ...plan, user: "third" }));
  await other.run(root, []);
  expect([machines.roundTripsOf("a"), machines.epochOf("a")]).toEqual([2, 2]);
});

test("connecting emits events with the elapsed time, and a repeated warning only once", async () => {
  const { send, events } = fakeMachines();
  for (const host of ["a", "here"]) await send({ steps: [run("ls")] }, host);
  expect(events).toMatchObject([
    { host: "a", state: "connecting", elapsedMs: 0 },
    { host: "a", state: "connected", elapsedMs: 5 },
    { type: "warning", message: "odd" },
    { host: "here", state: "connecting" },
    { host: "here", state: "connected" },
  ]);
});

test("becoming root uses the task's method if the task becomes root, and sudo otherwise", () => {
  const su = { user: "root", method: "su" } as const;
  expect([actingAsRoot(su).become, actingAsRoot({ ...su, user: "www" }).become]).toEqual([su, root.become]);
});

test("a machine's login user is unknown until the machine has been contacted", async () => {
  expect((await fakeMachines().machine()).base).toEqual({ user: "ann" });
  const fresh = new Machine({ open: vi.fn(), now: () => 0, onSlowStep: vi.fn(), onStep: vi.fn() });
  expect(() => fresh.base).toThrow(NotContactedError);
});

test("an internal error is thrown without a retry, even if it occurs while reading host state for a later task", async () => {
  const { machine, send, sent } = fakeMachines(() => {
    throw new TypeError("a defect");
  });
  const running = (await machine()).run(actingAsLogin, [{ kind: "ask", script: "", timeoutMs: 1 }]);
  await expect(running).rejects.toThrow("a defect");
  expect(sent).toHaveLength(1);
  await expect(send({ ahead: [{ actingUser: root, query: script }] })).rejects.toThrow("a defect");
});

test("become settings that differ in anything but the password share no cached host state (rule: same question)", () => {
  const become = { user: "root", method: "sudo" } as const;
  const others = [
    { user: "www" },
    { method: "su" },
    { flags: ["-i"] },
    { exe: "/x" },
    { password: "p" },
  ] as const;
  const users = [
    ...others.map((more) => actingUserOf({ ...become, ...more }, {})),
    actingUserOf(become, { A: "1" }),
  ];
  expect(users.map(({ key }) => key === root.key)).toEqual([false, false, false, false, true, false]);
});

test("a command is sent to the host with its stdin, success codes, timeout and environment, also as part of a batched loop", async () => {
  const { send, sent } = fakeMachines();
  const step = { ...run("cat"), stdin: Buffer.from("in"), okCodes: [0, 3] };
  const item = {
    index: 0,
    delivery: { by: "itself" },
    steps: [step],
    queries: [],
    answers: [],
    after: [],
  } as const;
  await send({
    actingUser: actingUserOf(null, { A: "1" }),
    before: [{ kind: "ask", script: "note", timeoutMs: 1 }],
    steps: [step],
    bulk: { items: [item], guarded: { folders: [], noLinks: [] } },
    own: [script],
  });
  const exported = expect.stringMatching(/^export A=1\n/);
  const frame = {
    stdin: step.stdin,
    okCodes: [0, 3],
    timeoutMs: 9,
    onlyAfterSuccess: true,
    script: exported,
  };
  expect(sent).toMatchObject([{ script: "note" }, frame, {}, frame, { timeoutMs: 20_000, script: exported }]);
});

test("a task with a download between two commands writes its handler's marker file once, and reads host state only at the end", async () => {
  const download = vi.fn(async () => undefined);
  const { send, sent } = fakeMachines(({ isOptional }) => (isOptional ? late : undefined), { download });
  await send({
    actingUser: root,
    before: [{ kind: "ask", script: "note", timeoutMs: 1 }],
    steps: [run("first"), { do: "fetch", why: "fetch", path: "/there", to: "/here" }, run("second")],
    own: [script],
  });
  const words = sent.map((frame) => /^note|first|second|asked/.exec(frame.script)?.[0]);
  expect(words).toEqual(["note", "first", "second", "asked", "asked"]);
  expect(download.mock.calls).toEqual([
    ["/there", "/here", { become: root.become, maxBytes: 4_294_967_296 }],
  ]);
});

test.each([
  [frameResult(3), "the shell exited with code 3"],
  [frameResult(1, "", { stderr: Buffer.from("read-only\n") }), "read-only"],
  [skipped, "the shell exited with code 0"],
])(
  "if a pending handler's marker file cannot be written, the error gives the reason (case %#)",
  async (outcome, state) => {
    const sending = fakeMachines(() => outcome).send({
      before: [{ kind: "ask", script: "", timeoutMs: 1 }],
      steps: [run("x")],
    });
    await expect(sending).rejects.toMatchObject({
      state,
      why: expect.stringContaining("nothing was changed"),
    });
  },
);

test("a script that writes several files counts as successful only with exit code 0, so a failed write stops later commands", async () => {
  const { send, sent } = fakeMachines();
  await send({ steps: [write("/d/a"), write("/d/b")], found: () => "nothing" });
  expect(sent.map(({ okCodes }) => okCodes)).toEqual([[0]]);
});

test("a batched loop item, like a task, waits for a user's shells before changing that user, and rereads the mounts after mounting", async () => {
  const retireShells = vi.fn(async () => undefined);
  const { send, sent } = fakeMachines(undefined, { retireShells });
  await send({ actingUser: actingUserOf({ user: "www", method: "sudo" }, {}), steps: [run("ls")] });
  const steps = [run("usermod", "www"), run("mount", "-a")];
  const item = {
    index: 0,
    delivery: { by: "itself" },
    steps,
    queries: [],
    answers: [],
    after: [],
  } as const;
  await send({ steps: [write("/x")], bulk: { items: [item], guarded: { folders: [], noLinks: [] } } });
  expect([sent[1], sent.at(-1)]).toMatchObject([
    { script: expect.stringContaining("for user in www"), timeoutMs: 120_000 },
    { script: networkMountsScript, timeoutMs: 120_000 },
  ]);
});

test("a variable in a path is expanded again on a new connection", async () => {
  const { machine, sent } = fakeMachines();
  const one = await machine();
  const expand = () => one.paths.expanding(root, async () => one.paths.of(root, "$TOOLS/bin"));
  await expand();
  await one.dropSession();
  await expand();
  expect(sent).toHaveLength(2);
});

test("becoming the login user needs no second shell, and all reads of host state as another user share one script", async () => {
  const { send, sent } = fakeMachines();
  const ann = actingUserOf({ user: "ann", method: "sudo" }, {});
  const ahead = [ann, root, root].map((actingUser, at) => ({ actingUser, query: pathOf(`/path${at}`) }));
  await send({ actingUser: ann, ahead }).catch(() => undefined);
  const asked = ({ script, stdin }: Frame) =>
    [0, 1, 2].filter((at) => `${script}${stdin && Buffer.from(stdin)}`.includes(`/path${at}`));
  expect(sent.map((frame) => [frame.user, asked(frame)]).sort()).toEqual([
    ["ann", [0]],
    ["root", [1, 2]],
  ]);
});

test("the output of a script that reads host state is cached for ten seconds from when it was requested (rule: answers age)", async () => {
  const { send, knows, time } = fakeMachines();
  await send({ own: [script] });
  time.ms += 10_000;
  expect(await knows()).toBe(true);
  time.ms++;
  expect(await knows()).toBe(false);
});

test("a machine counts as running async jobs until the last one has ended (rule: not beside a job)", async () => {
  const machine = await fakeMachines().machine();
  const changes = ["jobStarts", "jobStarts", "jobEnds", "jobEnds"] as const;
  const lives = changes.map((change) => {
    machine[change]();
    return machine.hasJobs;
  });
  expect(lives).toEqual([true, true, true, false]);
});

test("a TCP port, or a path that timed out before, is checked only when its task runs, while other paths can be read in advance", async () => {
  const { ahead } = await fakeMachines().machine();
  ahead.giveUp(pathOf("/huge"));
  const waits = (path: string) => ahead.isQueriedAtItsTurn(pathOf(path));
  expect(["/huge", "/small", "/srv/nfs/x"].filter(waits)).toEqual(["/huge"]);
  expect(ahead.isQueriedAtItsTurn({ of: "tcp", host: "h", port: 1, timeoutMs: 1 })).toBe(true);
});

test("a task does not time out if reading the host's state finishes before its deadline", async () => {
  stopTimeAt(1000);
  const { own, timing } = await fakeMachines().send({ own: [script], deadline: 1100 });
  expect([own.length, timing]).toEqual([1, { networkMs: 0, hostMs: 0 }]);
});

test("a host that cannot open TCP connections at all fails the task, with a suggested fix", async () => {
  const tcp = async () => ({ open: false, failedBy: "connection", failure: "no forwarding" }) as const;
  const sending = fakeMachines(undefined, { tcp }).send({
    own: [{ of: "tcp", host: "h", port: 1, timeoutMs: 1 }],
  });
  await expect(sending).rejects.toMatchObject({
    code: "bad-task",
    state: "no forwarding",
    fix: "install bash on the host, or set delegate_to: localhost",
    isForAnsible: true,
  });
});

test.each<[Partial<HttpRequest>, string[]]>([
  [{ url: "http://127.0.0.2:1/" }, ["root"]],
  [{ url: "http://[::1]/" }, ["root"]],
  [{ url: "http://notlocalhost/" }, ["root", "root"]],
  [{ url: "http://localhost.example/" }, ["root", "root"]],
  [{ url: "http://inside/", useProxy: false }, ["root"]],
  [{ url: "http://inside/", useProxy: false, tls: { ca: Buffer.from("own") } }, []],
])(
  "an HTTP request reads the task user's proxy settings and CAs only if they apply to it (request: %j)",
  async (more, users) => {
    const answer = {
      status: -1,
      headers: {},
      body: Buffer.of(),
      url: "",
      elapsedMs: 0,
      failedBy: "trust",
    } as const;
    const { send, sent } = fakeMachines(undefined, { http: async () => answer });
    const request = { useProxy: true, timeoutMs: 1, ...more } as HttpRequest;
    await send({ actingUser: root, own: [{ of: "http", request }] });
    expect(sent.map(({ user }) => user)).toEqual(users);
  },
);
