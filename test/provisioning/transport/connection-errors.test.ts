/** Errors for a connection or shell that cannot be opened: the code, the message and the fix. */
import { expect, test } from "vitest";
import * as shell from "../../../src/provisioning/transport/shell-errors.ts";
import type { SshSettings } from "../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import * as ssh from "../../../src/provisioning/transport/ssh/ssh-errors.ts";

const given: Partial<SshSettings> = {
  name: "web",
  host: "db.lan",
  port: 2222,
  user: "ann",
  connectTimeoutMs: 2500,
  identityFiles: ["/a", "/b"],
  namedIdentities: true,
  jumps: ["gate"],
};
const settings = given as SshSettings;
const [connect, logIn] = ['connect to "web" (db.lan:2222)', 'log in to "web" as "ann"'];
const dialled = (code: string) => ssh.dialFailed(settings, { code, message: "it broke" });
const asked = { host: "web", become: { user: "www", method: "sudo" } } as const;

test.each<[string, string, Error, string?, string?]>([
  [
    "connection-timeout",
    `${connect}: the connection timed out after 2.5 s`,
    ssh.connectTimeoutError(settings),
    "firewall",
    "ssh -i /a -i /b -J gate -p 2222 ann@db.lan ",
  ],
  [
    "connection-unresolved",
    `${connect}: the host name "db.lan" could not be resolved`,
    ssh.unresolvedHostError(settings, undefined),
    undefined,
    "ansible_host",
  ],
  [
    "connection-unresolved",
    `${connect}: the DNS lookup timed out after 2.5 s`,
    ssh.dnsTimeoutError(settings),
    undefined,
    "ansible_host",
  ],
  [
    "connection-refused",
    `${connect}: the connection was refused`,
    dialled("ECONNREFUSED"),
    "sshd is not listening",
    "ansible_port",
  ],
  [
    "connection-failed",
    `${connect}: the host is down, or there is no route to it (EHOSTUNREACH)`,
    dialled("EHOSTUNREACH"),
    "unreachable",
  ],
  [
    "connection-failed",
    `${connect}: the host is down, or there is no route to it (ENETUNREACH)`,
    dialled("ENETUNREACH"),
    "unreachable",
  ],
  ["connection-failed", `${connect}: it broke`, dialled("EPERM")],
  [
    "connection-failed",
    `${connect}: the server closed the connection 5 times before the SSH handshake (reset)`,
    ssh.droppedConnectionError(settings, new Error("reset")),
    "MaxStartups",
    "--forks",
  ],
  [
    "bad-ssh-config",
    'connect to "web": invalid jump host "a:b"',
    ssh.invalidJumpHostError("web", "a:b"),
    "[user@]host[:port]",
  ],
  [
    "bad-ssh-config",
    'connect to "a": the jump hosts form a loop: a → b → c',
    ssh.jumpLoopError(["a", "b", "c"]),
    "the jump host itself",
    "Host c with",
  ],
  ["bad-ssh-config", 'connect to "web": there are more than 8 jump hosts', ssh.tooManyJumps("web")],
  [
    "auth-failed",
    `${logIn}: the host closed the connection during authentication with agent and reported: a b ${"c".repeat(196)}`,
    ssh.loginClosedError(settings, "agent", `\na\r\nb\u001b${"c".repeat(197)}`),
    "booting",
    "remove /etc/nologin",
  ],
  [
    "auth-failed",
    `${logIn}: the host rejected agent`,
    ssh.loginFailed(settings, ["agent"], []),
    "that the host accepts",
    "--private-key",
  ],
  [
    "unsupported-shell",
    'open a shell on "web": the login shell exited with code 7 and printed "b; c; d"',
    shell.loginShellExitedError("web", 7, { stdout: "a\nb\nc\nd\n", stderr: "\n" }),
    ".bashrc",
    "chsh",
  ],
  [
    "connection-timeout",
    'open a shell on "web": the shell did not respond within 30 s',
    shell.shellTimeoutError("web"),
    "may be blocked",
    "ssh -v web true",
  ],
  [
    "unsupported-shell",
    'become "www" on "web": another shell intercepted the commands for the become user',
    shell.becomeInterceptedError(asked),
    ".bashrc",
    "[ -t 0 ]",
  ],
  [
    "unsupported-shell",
    'use /bin/sh on "web": the shell has no built-in printf',
    shell.noBuiltinPrintfError("web"),
    "secrets",
    "install dash",
  ],
  [
    "output-too-large",
    'read a command\'s output on "web": the output exceeds 64 MiB',
    shell.outputTooLargeError("web"),
    undefined,
    "to a file",
  ],
])(
  'each connection error has a code and a message that names the failed action (code: %s, message: "Cannot %s")',
  (code, message, error, why?: string, fix?: string) => {
    const saying = (words?: string) => words && expect.stringContaining(words);
    expect(error).toMatchObject({ code, message: `Cannot ${message}`, why: saying(why), fix: saying(fix) });
  },
);
