/**
 * Patches ssh2 to skip three unnecessary steps:
 * - asking whether a key is acceptable before signing with it;
 * - waiting for a program to start before sending its first input;
 * - having the server prove all of its host keys, which are never used.
 *
 * The patches rely on ssh2's private internals. If those look different than expected, ssh2 behaves as usual.
 */
import type { Duplex } from "node:stream";
import type { Client, ParsedKey } from "ssh2";
import { limits } from "../../limits.ts";
import { isCertified, isFidoKey, sendCertificateAuthRequest } from "../auth/user-certificates.ts";

interface Protocol {
  authPK(user: string, key: unknown, algorithm: string | undefined, sign?: Signer): void;
  exec(channel: number, command: string, wantReply: boolean): void;
  channelData(channel: number, bytes: Uint8Array): void;
  ping(): void;
  readonly _handlers: { GLOBAL_REQUEST?: GlobalRequest };
}
type GlobalRequest = (protocol: unknown, name: string, ...rest: readonly unknown[]) => void;
type Signer = (bytes: Buffer, done: (signature: Buffer) => void) => void;

interface OpenChannel {
  readonly incoming: { readonly id: number };
  readonly outgoing: { readonly id: number; window: number; readonly packetSize: number };
}
interface Parts {
  readonly _protocol?: Partial<Protocol>;
  readonly _chanMgr?: { readonly _channels?: Readonly<Record<number, unknown>> };
  /** One for each global request that awaits its reply, in order. */
  readonly _callbacks?: (() => void)[];
  readonly _remoteVer?: string;
  readonly _sock?: Duplex;
}

const partsOf = (client: Client): Parts => client as unknown as Parts;

const hashes: Readonly<Record<string, string>> = { "rsa-sha2-256": "sha256", "rsa-sha2-512": "sha512" };
/**
 * Makes ssh2 sign immediately with an available private key, without first asking the server whether it accepts the
 * key. Call after `connect`.
 */
export function skipPublicKeyAcceptanceQuery(client: Client): void {
  const { _protocol: protocol } = partsOf(client);
  const originalAuthPk = protocol?.authPK;
  if (protocol === undefined || originalAuthPk === undefined) return;
  protocol.authPK = (user, key, algorithm, sign) => {
    const isOurs = sign === undefined && isPrivate(key) && algorithm !== "ssh-rsa";
    const signer = isOurs ? signerOf(key, algorithm) : sign;
    if (isCertified(key) || isFidoKey(key))
      sendCertificateAuthRequest(protocol, { user, key, algorithm, sign: signer });
    else originalAuthPk.call(protocol, user, key, algorithm, signer);
  };
}

/** Skips the host key proofs, which cost three signatures and three verifications per connection. Call after `connect`. */
export function skipHostKeyProofs(client: Client): void {
  const handlers = partsOf(client)._protocol?._handlers;
  const handle = handlers?.GLOBAL_REQUEST;
  if (handlers === undefined || handle === undefined) return;
  handlers.GLOBAL_REQUEST = (protocol, name, wantsReply, ...rest) => {
    if (name !== "hostkeys-00@openssh.com" || wantsReply === true)
      handle(protocol, name, wantsReply, ...rest);
    else acknowledgeNow(client);
  };
}

/**
 * Sends a keepalive, whose packet acknowledges the received data. Until a session starts, sshd uses Nagle's algorithm,
 * so its next message would wait 40 ms for the kernel's delayed acknowledgment.
 */
function acknowledgeNow(client: Client): void {
  const { _protocol: protocol, _callbacks: callbacks, _sock: sock } = partsOf(client);
  if (protocol?.ping === undefined || callbacks === undefined || sock?.writable !== true) return;
  callbacks.push(() => undefined);
  protocol.ping();
}

/** Coalesces the writes of one tick into one packet. */
export function coalesceWrites(sock: Duplex): void {
  const write = sock.write.bind(sock) as (...args: readonly unknown[]) => boolean;
  let isCorked = false;
  sock.write = (...args: readonly unknown[]): boolean => {
    if (!isCorked) {
      isCorked = true;
      sock.cork();
      process.nextTick(() => {
        isCorked = false;
        sock.uncork();
      });
    }
    return write(...args);
  };
}

/**
 * Sends the disconnect and waits until it is flushed, but not for the server's reply, which would cost a round trip.
 * The timer keeps the process alive, because after a lost connection nothing else would.
 */
export function disconnectClient(client: Client): Promise<void> {
  client.end();
  const { _sock: sock } = partsOf(client);
  if (sock === undefined || sock.closed || sock.destroyed) return Promise.resolve();
  setTimeout(() => sock.destroy(), limits.closeTimeoutMs).unref();
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      resolve();
    };
    const timer = setTimeout(done, limits.closeTimeoutMs);
    if (sock.writableFinished) done();
    for (const event of ["finish", "close"]) sock.once(event, done);
  });
}

const isPrivate = (key: unknown): key is ParsedKey =>
  typeof key === "object" && key !== null && "isPrivateKey" in key && (key as ParsedKey).isPrivateKey();

function signerOf(key: ParsedKey, algorithm: string | undefined): Signer | undefined {
  return (bytes, done) => {
    const signature = key.sign(bytes, hashes[algorithm ?? ""]);
    if (signature instanceof Error) throw signature;
    done(signature);
  };
}

/** The source of a program's first input. */
export interface FirstInput {
  /** Removes and returns at most `maxBytes` bytes. Called once, after the exec request has been sent. */
  take(maxBytes: number): Uint8Array;
}

/**
 * Sends a program's first input together with the exec request; a server reads both in order. OpenSSH opens the
 * channel's flow-control window only when it starts the program, so for OpenSSH the input is sent without waiting for
 * the window. For other servers the initial window is respected.
 *
 * Call `started` when ssh2 hands over the channel, to deduct the bytes already sent from the window.
 */
export class EarlyInput {
  readonly #parts: Parts;
  /** Keyed by the local channel number. */
  readonly #waiting = new Map<number, FirstInput>();
  readonly #sent = new Map<number, number>();

  constructor(client: Client) {
    this.#parts = partsOf(client);
    const { _protocol: protocol } = this.#parts;
    const exec = protocol?.exec;
    if (protocol === undefined || exec === undefined) return;
    protocol.exec = (id, command, wantReply) => {
      exec.call(protocol, id, command, wantReply);
      this.#send(id);
    };
  }

  /**
   * Calls `open` and registers `input` for the channel that it opens. `open` must request exactly one channel from
   * ssh2.
   */
  during(input: FirstInput, open: () => void): void {
    const before = new Set(this.#channels().map(([id]) => id));
    open();
    const added = this.#channels().filter(([id]) => !before.has(id));
    const [first] = added;
    if (added.length === 1 && first !== undefined) this.#waiting.set(first[0], input);
  }

  started(channel: unknown): void {
    if (!isChannel(channel)) return;
    const { id } = channel.incoming;
    this.#waiting.delete(id);
    const sent = this.#sent.get(id) ?? 0;
    this.#sent.delete(id);
    channel.outgoing.window = Math.max(0, channel.outgoing.window - sent);
  }

  #channels(): [number, unknown][] {
    const all = this.#parts._chanMgr?._channels ?? {};
    return Object.entries(all).map(([id, channel]) => [Number(id), channel]);
  }

  #send(remoteId: number): void {
    const [own, channel] =
      this.#channels().find(([, each]) => isChannel(each) && each.outgoing.id === remoteId) ?? [];
    const input = own === undefined ? undefined : this.#waiting.get(own);
    if (own === undefined || input === undefined || !isChannel(channel)) return;
    this.#waiting.delete(own);
    const { window, packetSize } = channel.outgoing;
    const isOpenSsh = this.#parts._remoteVer?.startsWith("OpenSSH_") === true;
    const maxBytes = window === 0 && isOpenSsh ? limits.earlyInputBytes : window;
    const bytes = input.take(Math.min(maxBytes, packetSize, limits.earlyInputBytes));
    if (bytes.length === 0) return;
    this.#parts._protocol?.channelData?.(remoteId, bytes);
    this.#sent.set(own, bytes.length);
  }
}

const isChannel = (value: unknown): value is OpenChannel =>
  typeof value === "object" && value !== null && "outgoing" in value && "incoming" in value;
