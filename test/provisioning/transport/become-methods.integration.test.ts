import { spawnSync } from "node:child_process";
import {
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { relayRsync } from "../../../src/provisioning/engine/machine/relay-rsync.ts";
import type { BaseSession } from "../../../src/provisioning/transport/base-session.ts";
import type { Become } from "../../../src/provisioning/transport/become-methods.ts";
import { failures, outcomes, runPlaybookText } from "../../support/run-playbook.ts";
import { because } from "../../support/skip-reasons.ts";
import { ask, shellSession, step, streaming, summarizeResults } from "./session-helpers.ts";

/**
 * Real sudo and su with real passwords. The machine is not changed: in a private mount namespace, copies of passwd,
 * shadow and sudoers are mounted over the real files.
 */
const folder = mkdtempSync(join(tmpdir(), "provision-sudo-"));
const canNest = spawnSync("unshare", ["-m", "mount", "--bind", "/etc/passwd", "/etc/passwd"]).status === 0;
const opened: BaseSession[] = [];
beforeAll(() => {
  const hash = String(spawnSync("openssl", ["passwd", "-6", "right horse"]).stdout).trim();
  const users = ["asker", "free", "nobody2", "tty", "pty", "ttypty", "syncer", "suer"];
  const entry = (name: string, i: number): string =>
    `${name}:x:${6000 + i}:6000::/tmp:/bin/${name === "nobody2" ? "bash" : "sh"}\n`;
  writeFileSync(join(folder, "passwd"), readFileSync("/etc/passwd", "utf8") + users.map(entry).join(""));
  const shadow = users.map((name) => `${name}:${hash}:19000:0:99999:7:::\n`).join("");
  writeFileSync(join(folder, "shadow"), readFileSync("/etc/shadow", "utf8") + shadow, { mode: 0o640 });
  const rules = [
    "Defaults !use_pty",
    "Defaults:tty,ttypty requiretty",
    "Defaults:pty,ttypty use_pty",
    "Defaults timestamp_timeout=0",
  ];
  const grants = [
    "asker ALL=(ALL) ALL",
    "pty ALL=(ALL) ALL",
    "ttypty ALL=(ALL) ALL",
    "free ALL=(ALL) NOPASSWD: ALL",
    "tty ALL=(ALL) NOPASSWD: ALL",
    "suer ALL=(root) /usr/bin/su -l nobody2 *, /bin/su -l nobody2 *",
    "syncer ALL=(ALL) NOPASSWD: /usr/bin/rsync",
  ];
  writeFileSync(join(folder, "sudoers"), `${[...rules, "root ALL=(ALL) ALL", ...grants].join("\n")}\n`, {
    mode: 0o440,
  });
});
afterEach(async () => {
  for (const session of opened.splice(0)) await session.close();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function login(user: string, home = ".", prepare = ":"): BaseSession {
  const binds = ["passwd", "shadow", "sudoers"]
    .map((name) => `mount --bind ${folder}/${name} /etc/${name}`)
    .join(" && ");
  const drop = `cd ${home} && ${prepare} && exec setpriv --reuid=${user} --regid=6000 --clear-groups "$@"`;
  const session = shellSession(["/bin/sh"], ["unshare", "-m", "sh", "-c", `${binds} && ${drop}`, "sh"], user);
  opened.push(session);
  return session;
}
async function idOf(user: string, become: Partial<Become>): Promise<string[]> {
  const shell = await login(user).shell({ user: "root", method: "sudo", ...become });
  return summarizeResults(
    await shell.exchange([step("id -un"), ask("echo $HOME; cat"), step("cat", { stdin: Buffer.from("in") })]),
  );
}
const runs = (pid: number): boolean => /\) [^Z]/.test(String(spawnSync("cat", [`/proc/${pid}/stat`]).stdout));
const asRoot = ["0:root\n|", "0:/root\n|", "0:in|"];

describe.skipIf(because(!canNest && "they need to mount"))("with real sudo and su", () => {
  test("a NOPASSWD user becomes root without a password", async () => {
    expect(await idOf("free", {})).toEqual(asRoot);
  });

  test("a password is not sent unless sudo prompts for it", async () => {
    expect(await idOf("free", { password: "touch /tmp/never" })).toEqual(asRoot);
  });

  test("a user becomes root with the correct password", async () => {
    expect(await idOf("asker", { password: "right horse" })).toEqual(asRoot);
  });

  test("the password also works with sudo's use_pty", async () => {
    expect(await idOf("pty", { password: "right horse" })).toEqual(asRoot);
  });

  test("a user can become a user other than root", async () => {
    const shell = await login("free").shell({ user: "daemon", method: "sudo" });
    expect(summarizeResults(await shell.exchange([step("id -un")]))).toEqual(["0:daemon\n|"]);
  });

  test("a become user who cannot access the login user's home starts in /", async () => {
    const home = mkdtempSync(join(tmpdir(), "provision-home-"));
    onTestFinished(() => rmSync(home, { recursive: true }));
    chownSync(home, 6001, 6000);
    const session = login("free", home);
    const where = async (become: Become | null) =>
      summarizeResults(await (await session.shell(become)).exchange([ask("pwd")]));
    expect(await where({ user: "daemon", method: "sudo" })).toEqual(["0:/\n|"]);
    expect(await where(null)).toEqual([`0:${home}\n|`]);
  });

  test("a become user who cannot access the login user's home runs each command in a temporary empty directory", async () => {
    const home = mkdtempSync(join(tmpdir(), "provision-home-"));
    onTestFinished(() => rmSync(home, { recursive: true }));
    chownSync(home, 6001, 6000);
    const ran = await runPlaybookText({
      playbook: `- {hosts: all, gather_facts: false, become: true, become_user: daemon, tasks: [
        {command: mkdir build},
        {shell: "mkdir build && pwd && exit 3", register: r, failed_when: r.rc != 3},
        {command: "test ! -e {{ r.stdout }}"},
        {command: test -d etc chdir=/}]}`,
      openSession: async () => login("free", home),
    });
    expect(failures(ran)).toEqual([]);
  });

  test.each(["asker", "pty", "tty", "ttypty"])(
    "a file is uploaded as the become user, with a password (login user: %s)",
    async (user) => {
      const session = login(user);
      const become: Become = { user: "root", method: "sudo", password: "right horse" };
      const path = join(folder, `sent-by-${user}`);
      const shell = await session.shell(become);
      const frames = [
        ask(`umask 077; cat >${path}`, streaming(Buffer.alloc(300_000, 65))),
        ask(`stat -c '%U %a %s' ${path}`),
      ];
      expect(summarizeResults(await shell.exchange(frames))).toEqual(["0:|", "0:root 600 300000\n|"]);
    },
  );

  test.each(["asker", "pty", "tty", "ttypty"])(
    "a program run as the become user is connected to the caller's stdin and stdout (login user: %s)",
    async (user) => {
      const become: Become = { user: "root", method: "sudo", password: "right horse" };
      const program = await login(user).program({ script: "id -un; exec cat" }, become);
      await program.ready;
      await program.write(Buffer.from("exit 7\n"));
      program.end();
      const heard: Uint8Array[] = [];
      for await (const chunk of program.output()) heard.push(chunk);
      expect([Buffer.concat(heard).toString(), await program.code()]).toEqual(["root\nexit 7\n", 0]);
    },
  );

  test.each([
    ["asker", {}, "sudo requires a password"],
    ["asker", { password: "wrong" }, "sudo rejected the password"],
    ["nobody2", { password: "right horse" }, "the login user is not allowed to use sudo"],
    ["ttypty", {}, "sudo requires a password"],
    ["ttypty", { password: "wrong" }, "sudo rejected the password"],
    ["tty", { exe: "setsid -w sudo" }, "sudo on the host requires a terminal (requiretty)"],
    ["free", { user: "no-such-user" }, 'the host has no user "no-such-user"'],
  ])(
    "become fails for the login user %s with the settings %j, and reports: %s",
    async (user, become, state) => {
      await expect(idOf(user, become)).rejects.toMatchObject({ code: "become-failed", state });
    },
  );

  describe.each<[string, Become]>([
    ["tty", { user: "root", method: "sudo" }],
    ["ttypty", { user: "root", method: "sudo", password: "right horse" }],
  ])("under requiretty (%s)", (user, become) => {
    test("retrying sudo with a terminal costs one extra round trip, for the first shell only", async () => {
      const session = login(user, ".", "export SHELL=/bin/false");
      const shell = await session.shell(become);
      const frames = [step("id -un; echo no >&2; exit 3"), ask("(: </dev/tty) 2>/dev/null || echo none")];
      for (const roundTrips of [2, 3]) {
        expect(summarizeResults(await shell.exchange(frames))).toEqual(["3:root\n|no\n", "0:none\n|"]);
        expect(session.roundTrips).toBe(roundTrips);
        await session.retireShells("all");
      }
    });

    test.each<Partial<Become>>([{ flags: ["-i"] }, { method: "su", exe: "sudo su -" }])(
      "become works with %j",
      async (more) => {
        const shell = await login(user).shell({ ...become, ...more });
        expect(summarizeResults(await shell.exchange([step("id -un")]))).toEqual(["0:root\n|"]);
      },
    );

    test("a program's exit code is returned", async () => {
      const program = await login(user).program({ script: "exit 7" }, become);
      expect(await program.code()).toBe(7);
    });

    test("an interrupt kills the running command, but not a daemon that an earlier shell started", async () => {
      const session = login(user);
      const shell = await session.shell(become);
      const [left] = await shell.exchange([step("sleep 60 >/dev/null 2>&1 & echo $! $PPID")]);
      const [daemon = 0, parent = 0] = String(Buffer.from(left?.stdout ?? []))
        .split(" ")
        .map(Number);
      onTestFinished(() => void process.kill(daemon));
      await session.retireShells("all");
      await expect.poll(() => runs(parent)).toBe(false);
      const file = join(folder, `pid-of-${user}`);
      const ended = shell.exchange([step(`sleep 60 & echo $! >${file}.new; mv ${file}.new ${file}; wait`)]);
      await expect.poll(() => existsSync(file)).toBe(true);
      session.interrupt();
      expect(summarizeResults(await ended)).toEqual(["T:"]);
      await expect.poll(() => runs(Number(readFileSync(file, "utf8")))).toBe(false);
      expect(runs(daemon)).toBe(true);
    });
  });

  test("under requiretty, the error for a host without the script program says what to install", async () => {
    const session = login("tty", ".", 'mount --bind /bin/false "$(command -v script)"');
    const shell = await session.shell({ user: "root", method: "sudo" });
    await expect(shell.exchange([ask(":")])).rejects.toMatchObject({
      state: "sudo on the host requires a terminal (requiretty)",
      fix: expect.stringContaining('install util-linux "script"'),
    });
  });

  test("a file is uploaded as the su user", async () => {
    const shell = await login("free").shell({ user: "asker", method: "su", password: "right horse" });
    const bytes = Buffer.from("exit 7\n".repeat(100_000));
    expect(
      summarizeResults(await shell.exchange([ask("id -un; wc -c", streaming(bytes)), ask("echo on")])),
    ).toEqual([`0:asker\n${bytes.length}\n|`, "0:on\n|"]);
  });

  test("sudosu needs only a sudoers rule for su -l to that user", async () => {
    const become = { user: "nobody2", method: "sudosu" } as const;
    const asOther = ["0:nobody2\n|", "0:/tmp\n|", "0:in|"];
    expect(await idOf("suer", { ...become, password: "right horse" })).toEqual(asOther);
    expect(await idOf("tty", become)).toEqual(asOther);
    await expect(idOf("suer", become)).rejects.toMatchObject({ state: "sudosu requires a password" });
  });

  test("su sets SHELL to the target user's login shell", async () => {
    const shell = await login("free").shell({ user: "nobody2", method: "su", password: "right horse" });
    expect(summarizeResults(await shell.exchange([ask("printenv SHELL")]))).toEqual(["0:/bin/bash\n|"]);
  });

  test("su without a password fails instead of waiting", async () => {
    await expect(idOf("free", { user: "asker", method: "su" })).rejects.toMatchObject({
      state: "su requires a password",
    });
  });

  test("su accepts the correct password and rejects a wrong one", async () => {
    const become: Become = { user: "asker", method: "su", password: "right horse" };
    const shell = await login("free").shell(become);
    expect(summarizeResults(await shell.exchange([step("id -un")]))).toEqual(["0:asker\n|"]);
    const wrong = await login("free").shell({ ...become, password: "wrong" });
    await expect(wrong.exchange([ask(":")])).rejects.toMatchObject({
      code: "become-failed",
      state: "su rejected the password",
    });
  });
});

test("if a login startup file starts another shell, become fails instead of running commands in that shell", async () => {
  const stray = shellSession(["/bin/sh"], ["sh", "-c", "exec sh", "sh"], "somebody");
  opened.push(stray);
  const shell = await stray.shell({ user: "root", method: "sudo" });
  await expect(shell.exchange([ask("id -un")])).rejects.toMatchObject({
    code: "unsupported-shell",
    fix: expect.stringContaining("[ -t 0 ]"),
  });
  const again = shellSession(["/bin/sh"], ["sh", "-c", "exec sh", "sh"], "somebody");
  opened.push(again);
  const bomb = streaming(Buffer.from(`touch ${folder}/stray\n`.repeat(1000)));
  const other = await again.shell({ user: "root", method: "sudo" });
  await expect(other.exchange([ask(":", bomb)])).rejects.toMatchObject({ code: "unsupported-shell" });
  expect(existsSync(join(folder, "stray"))).toBe(false);
});

const hasRsync = existsSync("/usr/bin/rsync");

describe.skipIf(because(!(canNest && hasRsync) && "they need to mount, and rsync"))("rsync with sudo", () => {
  /** Pushes into a directory that the login user cannot access. */
  function push(user: string, become: Partial<Become>, isTrusted = true) {
    const path = join(mkdtempSync(join(folder, "to-")), "brought");
    const far = { rsync: "rsync", path, sends: false };
    const from = shellSession(["/bin/sh"]);
    opened.push(from);
    const relaying = relayRsync({
      from,
      to: login(user, "/"),
      isTrusted,
      become: { user: "root", method: "sudo", ...become },
      step: { do: "rsync", why: "push", argv: ["rsync", "/etc/passwd", `h:${path}`], far },
      timeoutMs: 20_000,
    });
    return relaying.then(({ code, stderr }) =>
      code === 0 ? statSync(path).uid : Buffer.from(stderr).toString(),
    );
  }

  test.each([
    [{}, true],
    [{}, false],
    [{ password: "right horse" }, true],
  ])(
    "rsync works as root if sudoers allows only rsync (become settings: %j, sent from the controller: %s)",
    async (become, isTrusted) => {
      expect(await push("syncer", become, isTrusted)).toBe(0);
    },
  );

  test("a synchronize task runs its handler and leaves no pending-handler marker file, if sudoers allows only rsync", async () => {
    const home = mkdtempSync(join(tmpdir(), "provision-syncer-"));
    onTestFinished(() => rmSync(home, { recursive: true }));
    chownSync(home, 6006, 6000);
    const task = `{name: t, become: true, synchronize: {src: /etc/passwd, dest: ${home}/brought}, notify: h}`;
    const ran = await runPlaybookText({
      playbook: `- {hosts: all, gather_facts: false, tasks: [${task}], handlers: [{name: h, debug: }]}`,
      inventory: "a ansible_host=far ansible_user=syncer\n",
      openSession: async () => login("syncer", home, `export XDG_STATE_HOME=${home}`),
    });
    expect([failures(ran), outcomes(ran)]).toEqual([[], ["t a changed", "h a ok"]]);
    expect([statSync(join(home, "brought")).uid, readdirSync(join(home, "provision/owed"))]).toEqual([0, []]);
  });

  test.each([
    ["asker", { password: "wrong" }, "sudo rejected the password"],
    ["asker", { password: "" }, "sudo rejected the password"],
    ["asker", {}, "sudo requires a password"],
    ["nobody2", { password: "right horse" }, "the login user is not allowed to use sudo"],
  ])(
    "a sudo failure under rsync gets the same error as in a shell (login user %s, become settings %j)",
    async (user, become, state) => {
      await expect(push(user, become)).rejects.toMatchObject({ code: "become-failed", state });
    },
  );
});
