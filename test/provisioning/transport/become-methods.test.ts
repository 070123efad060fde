import { describe, expect, test } from "vitest";
import { outcomeOfError } from "../../../src/provisioning/engine/task/outcomes/outcome-of-error.ts";
import { splitWords } from "../../../src/provisioning/python-compat/split-words.ts";
import {
  becomeFailedError,
  becomeMethodNamed,
  buildShellLaunch,
  endsWithPrompt,
  isUnexpectedSuPrompt,
  splitBecomeOptions,
} from "../../../src/provisioning/transport/become-methods.ts";

const become = { user: "root", method: "sudo" } as const;
const becomeError = (stderr: string, more = {}) =>
  becomeFailedError({ become, host: "web1", stderr, passwordSent: false, askedAgain: false, ...more });

describe("becoming another user", () => {
  test("without a password, sudo runs non-interactively", () => {
    expect(buildShellLaunch(become)).toEqual({
      command: "exec sudo -H -n -u root -- /bin/sh -s provision",
      word: "provision",
    });
  });

  test("if polkit rejects a password, the suggested fix is to provide the login user's password", () => {
    const more = { become: { user: "app", method: "machinectl" }, passwordSent: true };
    expect(becomeError("Failed to get shell PTY: Access denied", more).fix).toMatch(
      /^provide the password of the login user/,
    );
  });

  test("a method is recognized by its short or fully qualified name", () => {
    const names = ["su", "ansible.builtin.sudo", "sudosh", "community.general.doas"];
    expect(names.map(becomeMethodNamed)).toEqual(["su", "sudo", undefined, "doas"]);
    const more = ["sudosu", "machinectl", "dzdo"];
    expect(more.map((name) => becomeMethodNamed(`community.general.${name}`))).toEqual(more);
    expect(["community.general.su", "pbrun"].map(becomeMethodNamed)).toEqual([undefined, undefined]);
  });

  test("custom flags replace -H, even if the list is empty", () => {
    expect(
      [[], ["-E", "-i"]].map((flags) => buildShellLaunch({ ...become, flags }).command.split(" -n ")[0]),
    ).toEqual(["exec sudo", "exec sudo -E -i"]);
  });

  test("with a password, flags that disable the prompt are dropped", () => {
    const flags = ["-H", "-n", "-En", "--non-interactive", "-gnobody"];
    expect(buildShellLaunch({ ...become, flags, password: "p" }).command).toMatch(
      /^exec sudo -H -E -gnobody -S -p /,
    );
  });

  test("doas runs non-interactively until it has a terminal", () => {
    expect(buildShellLaunch({ user: "www", method: "doas", password: "p" })).toEqual({
      command: "exec doas -n -u www -- /bin/sh -s provision",
      word: "provision",
    });
  });

  test("dzdo gets the same command line as sudo", () => {
    expect(buildShellLaunch({ user: "www", method: "dzdo" }).command).toBe(
      "exec dzdo -H -n -u www -- /bin/sh -s provision",
    );
  });

  test.each(["doas", "sudosu", "machinectl", "dzdo"] as const)(
    "%s never has the password in its command",
    (method) => {
      const { command, prompt } = buildShellLaunch({ user: "www", method, password: "hunter2" }, true);
      expect([command.includes("hunter2"), prompt?.password]).toEqual([false, "hunter2"]);
    },
  );

  test("the path of sudo is configurable and may contain spaces", () => {
    const { command } = buildShellLaunch({ ...become, exe: "'/opt/my tools/sudo'" });
    expect(command).toBe("exec '/opt/my tools/sudo' -H -n -u root -- /bin/sh -s provision");
  });

  test("the password does not appear in sudo's command line", () => {
    const launch = buildShellLaunch({ ...become, password: "hunter2" });
    expect(launch.command).not.toContain("hunter2");
    expect(launch.prompt?.password).toBe("hunter2");
    expect(launch.command).toContain(String(launch.prompt?.text));
  });

  test.each([
    ["sudo: a password is required", "sudo requires a password"],
    ["WARNING: Your password has expired.", "the password of the login user has expired"],
    [
      "bob is not in the sudoers file.  This incident will be reported.",
      "the login user is not allowed to use sudo",
    ],
    [
      "Sorry, user bob is not allowed to execute '/bin/sh' as root on web1.",
      "the login user is not allowed to use sudo",
    ],
    ["sudo: sorry, you must have a tty to run sudo", "sudo on the host requires a terminal (requiretty)"],
    [
      "sudo: unable to open /etc/sudoers: No such file or directory\nsudo: no valid sudoers sources found, quitting",
      "sudo cannot read the sudoers configuration",
    ],
    ["sudo: unknown user: root", 'the host has no user "root"'],
    ["bash: line 1: exec: sudo: not found", "the host has no sudo"],
  ])("the sudo error %s is reported as a become failure with its specific cause", (stderr, state) => {
    expect(becomeError(stderr)).toMatchObject({ code: "become-failed", state });
  });

  test("a second prompt means that the password was wrong", () => {
    expect(becomeError("Sorry, try again.", { passwordSent: true, askedAgain: true }).state).toBe(
      "sudo rejected the password",
    );
  });

  test("the fix suggests -K only if no password was given", () => {
    for (const askedAgain of [true, false])
      expect(becomeError("Authentication failure", { passwordSent: true, askedAgain }).fix).toMatch(
        /^provide the password of the login user with /,
      );
    expect(becomeError("a password is required").fix).toMatch(/^run again with -K/);
  });

  test.each([
    ["sudo: a password is required", {}, "Missing sudo password"],
    ["Sorry, try again.", { passwordSent: true, askedAgain: true }, "Incorrect sudo password"],
    [
      "su: Authentication failure",
      { passwordSent: true, become: { ...become, method: "su" } },
      "Incorrect su password",
    ],
  ])("after the error %s, the task result contains Ansible's message for it", (stderr, more, words) => {
    expect(outcomeOfError(becomeError(stderr, more)).result["msg"]).toContain(words);
  });

  test("sudo starts in the configured directory, or fails if cd fails", () => {
    const moved = { ...become, chdir: "/a b" };
    expect(buildShellLaunch(moved).command).toMatch(/^cd '\/a b' \|\| exit; exec sudo /);
    for (const said of ["bash: line 1: cd: /a b: No such file or directory", "sh: 1: cd: can't cd to /a b"])
      expect(becomeError(said, { become: moved }).state).toBe('the login user cannot cd to "/a b"');
  });

  test("an unrecognized error is quoted", () => {
    expect(becomeError("something\nodd").state).toBe("sudo exited: 'something; odd'");
  });

  test("an error about flags is reported without the usage text", () => {
    const said = "sudo: not both\nusage: sudo -h\nusage: sudo -v\n  [-u user]\n";
    expect(becomeError(said).state).toBe("sudo exited: 'sudo: not both'");
  });
});

describe("sudo-rs", () => {
  const ours = "[provision ab] password:";

  test("each password prompt is detected once, even if it arrives in chunks", () => {
    const said = `[sudo: ${ours}] Password: \nsudo: Authentication failed, try again.\n[sudo: ${ours}] Passwort: \n`;
    const askedAt = [...said].flatMap((_, at) =>
      endsWithPrompt(ours, said.slice(0, at + 1)) ? [said.slice(at - 9, at + 1)] : [],
    );
    expect(askedAt).toEqual(["Password: ", "Passwort: "]);
    expect(endsWithPrompt(ours, "[sudo: another] Password: ")).toBe(false);
  });

  test.each([
    ["sudo: interactive authentication is required", "sudo requires a password"],
    ["sudo: I'm sorry ann. I'm afraid I can't do that", "the login user is not allowed to use sudo"],
    ["sudo: user 'nix' not found", 'the host has no user "nix"'],
  ])("an error in sudo-rs's wording is reported with the same cause as sudo's: %s", (stderr, state) => {
    const become = { method: "sudo", user: "nix" } as const;
    expect(
      becomeFailedError({ become, host: "h", stderr, passwordSent: false, askedAgain: false }).state,
    ).toBe(state);
  });
});

test.each([
  [
    { method: "sudo", password: "x", exe: "env sudo", flags: ["-i"] },
    [
      "env",
      "sudo",
      "-i",
      "-S",
      "-p",
      expect.stringMatching(/^\[provision [0-9a-f]{24}\] password:$/),
      "-u",
      "www",
      "--",
    ],
  ],
  [{ method: "su", flags: ["-m"] }, ["su", "-m", "www", "-s"]],
  [{ method: "su", password: "x", exe: "/bin/sudo su" }, ["/bin/sudo", "-S", "su", "www", "-s"]],
  [{ method: "su", exe: "pseudosudo" }, ["pseudosudo", "www", "-s"]],
  [{ method: "su", exe: "/sudo/su" }, ["/sudo/su", "www", "-s"]],
] as const)(
  "the become settings %j build a command whose shell first prints a line to signal that it is ready",
  (how, words) => {
    const { command, ready } = buildShellLaunch({ user: "www", ...how });
    expect(ready).toMatch(/^[0-9a-f]{32}$/);
    const ownShell = `_s=$(command -p getent passwd www 2>/dev/null); case $_s in *:/*sh) SHELL=\${_s##*:};; esac; `;
    const setsShell = how.method === "su" && !words.some((word) => word === "-m");
    const inner = `${setsShell ? ownShell : ""}printf '%s\\n' ${ready}; exec /bin/sh`;
    expect(splitWords(command)).toEqual({ words: ["exec", ...words, "/bin/sh", "-c", inner] });
  },
);

test.each(["su -", "sudo su --login", "su -l", "su -s /bin/bash"])(
  "su gets no extra option to select a shell if become_exe already asks for a login shell or names one (%s)",
  (exe) => {
    expect(buildShellLaunch({ user: "www", method: "su", exe }).command).toContain(" www -c ");
  },
);

test("a password prompt is recognized only at the end of the output", () => {
  const su = buildShellLaunch({ user: "www", method: "su", password: "x" }).prompt?.text ?? "";
  expect(["Password:", "密码： ", "su: failure"].map((heard) => endsWithPrompt(su, heard))).toEqual([
    true,
    true,
    false,
  ]);
  const heard = [
    "a\n[sudo: P] Password: \n[sudo: P] Password: ",
    "[sudo: P] Password: no",
    "[sudo: P2] Password: ",
  ];
  expect(heard.map((each) => endsWithPrompt("P", each))).toEqual([true, false, false]);
});

test.each([
  [
    "a\nb\nc\nd\n",
    {
      action: 'become "root" on "web1"',
      state: "sudo exited: 'b; c; d'",
      why: "the become command did not start a shell as the target user",
    },
  ],
  ["Password is expired", { why: undefined, fix: expect.stringContaining("chage") }],
  ["sh: /opt/sudo: No such file", { state: "the host has no /opt/sudo" }],
  ...["no password was provided", "no askpass", "su: Authentication failure"].map(
    (said): [string, object] => [
      said,
      { state: "sudo requires a password", fix: expect.stringContaining("-K") },
    ],
  ),
  ...["No passwd entry", "su: user root does not exist"].map((said): [string, object] => [
    said,
    { state: 'the host has no user "root"' },
  ]),
  ["ann may not run sudo", { fix: expect.stringContaining("sudo group") }],
])("the sudo error %j is reported as %j", (stderr, told) => {
  expect(becomeError(stderr, { become: { ...become, exe: "/opt/sudo" } })).toMatchObject(told);
});

test("an unclosed quote in become_exe is rejected", () => {
  expect(() => splitBecomeOptions("sudo 'a")).toThrow(expect.objectContaining({ code: "bad-argument" }));
});

test('an unexpected su password prompt is recognized in other languages, but "Last login:" is not a prompt', () => {
  const heard = ["Password: ", "hello\nMot de passe\u00a0: ", "密码： ", "パスワード:", "Last login: "];
  const known = heard.map((text) => isUnexpectedSuPrompt({ ...become, method: "su" }, text));
  expect(known).toEqual([true, true, true, true, false]);
});
