/**
 * Sends the variables of SetEnv and SendEnv as OpenSSH does: without asking for a reply, so that the host's sshd may
 * ignore them. ssh2's own `env` option fails a command if one is declined, and never starts it if there are none.
 */
import type { Client } from "ssh2";

/** Private parts of ssh2. */
interface Protocol {
  env(channel: number, name: string, value: string, wantReply: boolean): void;
  exec(channel: number, command: string, wantReply: boolean): void;
}

/** Sends the variables before each of the client's commands. Call after `connect`. */
export function sendEnvironment(client: Client, environment: Readonly<Record<string, string>>): void {
  const { _protocol: protocol } = client as { readonly _protocol?: Protocol };
  const exec = protocol?.exec;
  if (protocol === undefined || exec === undefined) return;
  protocol.exec = (channel, command, wantReply) => {
    for (const [name, value] of Object.entries(environment)) protocol.env(channel, name, value, false);
    exec.call(protocol, channel, command, wantReply);
  };
}
