import { describe, expect, test } from "vitest";
import { becomeFailed, isAsked, launchOf } from "../../../src/provisioning/transport/become-methods.ts";

const become = { user: "root", method: "sudo" } as const;
const refused = (stderr: string, more = {}) =>
  becomeFailed({ become, host: "web1", stderr, passwordSent: false, askedAgain: false, ...more });

describe("becoming another user", () => {
  test("without a password sudo is told never to ask", () => {
    expect(launchOf(become)).toEqual({
      command: "exec sudo -H -n -u root -- /bin/sh -s provision",
      word: "provision",
    });
  });

  test("sudo may stand anywhere", () => {
    const { command } = launchOf({ ...become, exe: "'/opt/my tools/sudo'" });
    expect(command).toBe("exec '/opt/my tools/sudo' -H -n -u root -- /bin/sh -s provision");
  });

  test("a password stands in no command", () => {
    const launch = launchOf({ ...become, password: "hunter2" });
    expect(launch.command).not.toContain("hunter2");
    expect(launch.prompt?.password).toBe("hunter2");
    expect(launch.command).toContain(String(launch.prompt?.text));
  });

  test.each([
    ["sudo: a password is required", "sudo wants a password"],
    ["WARNING: Your password has expired.", "the password of the login user has expired"],
    ["bob is not in the sudoers file.  This incident will be reported.", "the login user may not use sudo"],
    [
      "Sorry, user bob is not allowed to execute '/bin/sh' as root on web1.",
      "the login user may not use sudo",
    ],
    ["sudo: sorry, you must have a tty to run sudo", "sudo there works on terminals only (requiretty)"],
    [
      "sudo: unable to open /etc/sudoers: No such file or directory\nsudo: no valid sudoers sources found, quitting",
      "sudo cannot read its rules",
    ],
    ["sudo: unknown user: root", 'the host has no user "root"'],
    ["bash: line 1: exec: sudo: not found", "the host has no sudo"],
  ])("%s", (stderr, state) => {
    expect(refused(stderr)).toMatchObject({ code: "become-failed", state });
  });

  test("a second prompt means that the password was wrong", () => {
    expect(refused("Sorry, try again.", { passwordSent: true, askedAgain: true }).state).toBe(
      "sudo refused the password",
    );
  });

  test("an unknown refusal is quoted", () => {
    expect(refused("something\nodd").state).toBe("sudo ended: 'something; odd'");
  });
});

describe("sudo-rs", () => {
  const ours = "[provision ab] password:";

  test("gets the password once for each prompt, however that arrives in pieces", () => {
    const said = `[sudo: ${ours}] Password: \nsudo: Authentication failed, try again.\n[sudo: ${ours}] Passwort: \n`;
    const askedAt = [...said].flatMap((_, at) =>
      isAsked(ours, said.slice(0, at + 1)) ? [said.slice(at - 9, at + 1)] : [],
    );
    expect(askedAt).toEqual(["Password: ", "Passwort: "]);
    expect(isAsked(ours, "[sudo: another] Password: ")).toBe(false);
  });

  test.each([
    ["sudo: interactive authentication is required", "sudo wants a password"],
    ["sudo: I'm sorry ann. I'm afraid I can't do that", "the login user may not use sudo"],
    ["sudo: user 'nix' not found", 'the host has no user "nix"'],
  ])("is understood where it says: %s", (stderr, state) => {
    const become = { method: "sudo", user: "nix" } as const;
    expect(becomeFailed({ become, host: "h", stderr, passwordSent: false, askedAgain: false }).state).toBe(
      state,
    );
  });
});
