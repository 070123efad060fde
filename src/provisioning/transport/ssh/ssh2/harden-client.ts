/**
 * Hardens ssh2 against a hostile server. ssh2 trusts the sizes that a server sends, and creates streams without error
 * listeners. All hosts share one process, so both are guarded here. An exception thrown while ssh2 reads from a host
 * closes only that connection.
 *
 * This relies on ssh2's private internals. The tests with a hostile server detect when those change.
 */
import type { Client, ClientChannel } from "ssh2";
import { limits } from "../../limits.ts";

type Handler<Payload> = (protocol: unknown, payload: Payload, ...rest: readonly unknown[]) => void;
interface Protocol {
  readonly _handlers: Record<"CHANNEL_OPEN" | "CHANNEL_OPEN_CONFIRMATION", Handler<{ packetSize: number }>> &
    Record<"CHANNEL_DATA" | "CHANNEL_EXTENDED_DATA", Handler<number>>;
}
interface Channels {
  get(id: number): { readonly incoming?: { readonly window: number } } | undefined;
  update(id: number, channel: ClientChannel): void;
}
interface Exchange {
  _prefBits: number;
  _maxBits: number;
  setDHParams?: (prime: Buffer, generator: Buffer) => void;
}

/** Installs the guards against a hostile server on a client. Call after `connect`. */
export function hardenClient(client: Client): void {
  const { _protocol: protocol, _chanMgr: channels } = client as { _protocol?: Protocol; _chanMgr?: Channels };
  if (protocol === undefined || channels === undefined) return;
  ignoreChannelErrors(channels);
  boundChannels(protocol, channels);
  boundGroups(protocol);
}

/** Adds error listeners to every channel: sessions, tunnels, and those that the host opens (RemoteForward, the agent). */
function ignoreChannelErrors(channels: Channels): void {
  const update = channels.update.bind(channels);
  channels.update = (id, channel) => {
    // Ignore stream errors, which data after a stream's end raises. The data is dropped, and the channel's end is
    // reported as usual.
    for (const stream of [channel, channel.stderr]) stream.on("error", () => undefined);
    // Discard a tunnel's stderr, which is never read and would pile up.
    if (channel.type !== "session") channel.stderr.resume();
    update(id, channel);
  };
}

function boundChannels({ _handlers: handlers }: Protocol, channels: Channels): void {
  for (const name of ["CHANNEL_OPEN", "CHANNEL_OPEN_CONFIRMATION"] as const) {
    const handle = handlers[name];
    handlers[name] = (protocol, payload) => {
      // ssh2 splits a write into packets in one loop, which blocks the process if they are tiny.
      if (payload.packetSize < limits.leastPacketBytes)
        throw new Error(`the SSH server's maximum packet size of ${payload.packetSize} bytes is too small`);
      handle(protocol, payload);
    };
  }
  for (const name of ["CHANNEL_DATA", "CHANNEL_EXTENDED_DATA"] as const) {
    const handle = handlers[name];
    handlers[name] = (protocol, id, data, ...rest) => {
      // ssh2 would drop the packet silently, which leaves a gap in the stream.
      if ((data as Buffer).length > (channels.get(id)?.incoming?.window ?? Number.POSITIVE_INFINITY))
        throw new Error("the SSH server sent more data than the channel window allows");
      handle(protocol, id, data, ...rest);
    };
  }
}

/**
 * Limits the size and frequency of Diffie-Hellman group exchanges. The host chooses the prime, and Node blocks the
 * event loop while testing it.
 */
function boundGroups(protocol: Protocol): void {
  // host-certificate-patch.ts intercepts the same property.
  const before = Object.getOwnPropertyDescriptor(protocol, "_kex");
  let exchange: Exchange | undefined;
  let lastAt = Number.NEGATIVE_INFINITY;
  const bound = (next: Exchange): void => {
    const take = next.setDHParams?.bind(next);
    if (take === undefined) return;
    next._prefBits = Math.min(next._prefBits, limits.groupBits);
    next._maxBits = limits.maxGroupBits;
    next.setDHParams = (prime, generator) => {
      // The extra byte holds the sign.
      if (prime.length > limits.maxGroupBits / 8 + 1)
        throw handshakeError(`the SSH server's Diffie-Hellman prime exceeds ${limits.maxGroupBits} bits`);
      if (performance.now() - lastAt < limits.groupPauseMs)
        throw handshakeError("the SSH server requested too many Diffie-Hellman group exchanges");
      lastAt = performance.now();
      take(prime, generator);
    };
  };
  Object.defineProperty(protocol, "_kex", {
    get: () => exchange,
    set: (next: Exchange | undefined) => {
      exchange = next;
      before?.set?.(next);
      if (next !== undefined) bound(next);
    },
  });
}

/** The "handshake" level prevents the error from being retried as a dropped connection. */
const handshakeError = (why: string): Error => Object.assign(new Error(why), { level: "handshake" });
