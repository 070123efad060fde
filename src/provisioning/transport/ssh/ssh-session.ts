/** `ansible_connection: ssh`: one connection, with a channel for each shell and transfer. */

import type { Client } from "ssh2";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { BaseSession, type SessionTransport } from "../base-session.ts";
import { dialByRelay } from "../bash-relay.ts";
import { NoForwardingError } from "../dial.ts";
import { networkOver } from "../network.ts";
import type { ConnectionPlan, Session } from "../session.ts";
import { sshSettings } from "./config/ssh-settings.ts";
import { unsafeHostPasswordError } from "./host-keys/host-key.ts";
import { SshChannel } from "./ssh-channel.ts";
import { connectSsh, hasUnsafeHostKey } from "./ssh-client.ts";
import { forwardSocket, forwardTcp, noForwardingMessage, startRemoteForward } from "./ssh-forward.ts";
import { withSshRetries } from "./ssh-retries.ts";
import { disconnectClient, EarlyInput } from "./ssh2/round-trip-patches.ts";

export async function openSshSession(plan: ConnectionPlan, signal?: AbortSignal): Promise<Session> {
  const settings = await sshSettings(plan);
  const client = await withSshRetries(plan, () => connectSsh(settings, plan, signal), signal);
  for (const forwarding of settings.remoteForwards) {
    // Skip the forwarding if the host may be an impostor, which would gain access to services that only the controller
    // can reach.
    if (hasUnsafeHostKey(client))
      plan.warn?.(`${plan.name}: RemoteForward ${forwarding}: skipped because the host key has changed`);
    else await startRemoteForward(client, forwarding, settings);
  }
  const early = new EarlyInput(client);
  const channels = new Set<SshChannel>();
  const further = new Set<Client>();
  let ended: string | undefined;
  let wantsNewLogin = false;
  const end = (why: string): void => {
    ended ??= why;
    for (const channel of channels) channel.lost(why);
    channels.clear();
  };
  client.on("error", (error) => end(error.message));
  client.on("close", () => end("the host closed the connection"));
  const openChannel: SessionTransport["openChannel"] = async ({ command, prompt }) => {
    if (ended !== undefined) throw lost(plan, ended);
    const connect = async (): Promise<Client> => {
      const own = await connectSsh(settings, plan, signal);
      if (prompt === undefined || !hasUnsafeHostKey(own)) return own;
      own.end();
      throw unsafeHostPasswordError(settings);
    };
    if (prompt !== undefined && hasUnsafeHostKey(client)) throw unsafeHostPasswordError(settings);
    // If a new login fails, use the existing connection and attempt no more logins, so that the host does not ban the
    // controller.
    const fresh = wantsNewLogin ? await connect().catch(() => undefined) : undefined;
    wantsNewLogin &&= fresh !== undefined;
    if (ended !== undefined) {
      fresh?.end();
      throw lost(plan, ended);
    }
    const channel = new SshChannel();
    channels.add(channel);
    if (fresh !== undefined) {
      await runOnSeparateConnection(async () => fresh, { channel, command, further });
      return channel;
    }
    execute({ client, early, channel, command }, (error) => {
      if (!isRefused(error) || ended !== undefined) return channel.lost(error.message);
      runOnSeparateConnection(connect, { channel, command, further }).catch((cause: unknown) =>
        channel.lost(`${error.message}; a separate connection also failed: ${String(cause)}`),
      );
    });
    return channel;
  };
  const relay = dialByRelay(openChannel, noForwardingMessage);
  return new BaseSession({
    key: `ssh:${settings.user}@${settings.host}:${settings.port}${settings.jumps.map((jump) => `>${jump}`).join("")}`,
    address: settings.host,
    plan,
    loginUser: settings.user,
    openChannel,
    outdateLogin: () => {
      wantsNewLogin = settings.logsInForEachTask === true;
    },
    network: networkOver(
      (host, port, abort) =>
        forwardTcp(client, { host, port }, abort).catch((error: unknown) => {
          if (!(error instanceof NoForwardingError)) throw error;
          return relay(host, port, abort);
        }),
      (path, abort) => forwardSocket(client, path, abort),
    ),
    close: async () => {
      ended ??= "closed by the controller";
      // Closing the connection closes all of its channels.
      for (const channel of channels) channel.forget();
      for (const each of further) each.end();
      await disconnectClient(client);
    },
  });
}

interface Execution {
  readonly client: Client;
  readonly early: EarlyInput;
  /** The channel accepts input immediately, even before the program runs. */
  readonly channel: SshChannel;
  readonly command: string;
}

function execute({ client, early, channel, command }: Execution, onError: (error: Error) => void): void {
  const open = (): void =>
    void client.exec(command, {}, (error, stream) => {
      if (error) onError(error);
      else {
        early.started(stream);
        channel.start(stream);
      }
    });
  try {
    early.during(channel, open);
  } catch (error) {
    // ssh2 throws if the host has disconnected and the event has not been emitted yet.
    onError(error as Error);
  }
}

/**
 * True if sshd refused the channel (MaxSessions), in which case no input has been sent. ssh2 sets `reason` on no other
 * error.
 */
const isRefused = (error: Error): boolean => "reason" in error;

interface OverflowChannel extends Pick<Execution, "channel" | "command"> {
  /** Connections in addition to the session's main one. */
  readonly further: Set<Client>;
}

/** Runs a channel on its own connection, for when the main one allows no more channels (such as MaxSessions 1). */
async function runOnSeparateConnection(
  connect: () => Promise<Client>,
  { channel, command, further }: OverflowChannel,
) {
  const client = await connect();
  further.add(client);
  const end = (why: string): void => {
    further.delete(client);
    channel.lost(why);
    client.end();
  };
  client.on("error", (error) => end(error.message));
  client.on("close", () => end("the host closed the connection"));
  channel.onClosed(() => client.end());
  execute({ client, early: new EarlyInput(client), channel, command }, (error) => end(error.message));
}

const lost = (plan: ConnectionPlan, why: string): ProvisionError =>
  new ProvisionError({
    code: "connection-lost",
    action: `open a shell on "${plan.name}"`,
    state: `the connection was lost: ${why}`,
  });
