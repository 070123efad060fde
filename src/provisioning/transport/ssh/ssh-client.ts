/**
 * Creates one authenticated ssh2 client, with retries: connects (directly, through a jump host or through a command),
 * checks the host key and logs in.
 */

import { spawn } from "node:child_process";
import { lookup } from "node:dns/promises";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client, ConnectConfig } from "ssh2";
import type { ErrorCode } from "../../../base/errors/error-codes.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { limits } from "../limits.ts";
import { waitForSpawn } from "../local-channel.ts";
import { dialDirectly, unlessAborted } from "../network.ts";
import type { ConnectionPlan } from "../session.ts";
import { forwardedAgent } from "./auth/ssh-agent.ts";
import { saveSessionBindData, sessionBindDataOf } from "./auth/ssh-agent-binding.ts";
import { planLogin, withoutPassword } from "./auth/ssh-auth.ts";
import { algorithmsOf } from "./config/ssh-algorithms.ts";
import type { SshSettings } from "./config/ssh-settings.ts";
import { throttleConnect } from "./connect-throttle.ts";
import { acceptHostKey, knownKeyTypes } from "./host-keys/host-key.ts";
import {
  brokenConnectionError,
  ConnectionDroppedError,
  connectTimeoutError,
  dialFailed,
  dnsTimeoutError,
  droppedConnectionError,
  forgedHostKeyError,
  loginClosedError,
  loginFailed,
  noCommonAlgorithm,
  prematureAuthError,
  unresolvedHostError,
} from "./ssh-errors.ts";
import { forwardTcp } from "./ssh-forward.ts";
import { acquireJumpHost } from "./ssh-jumps.ts";
import { onRemainingAuthMethods, preferSha512 } from "./ssh2/auth-messages.ts";
import { callbackGuardFor } from "./ssh2/callback-errors.ts";
import { hardenClient } from "./ssh2/harden-client.ts";
import { connectWithCertificates } from "./ssh2/host-certificate-patch.ts";
import { loadSsh2 } from "./ssh2/load-ssh2.ts";
import {
  coalesceWrites,
  skipHostKeyProofs,
  skipPublicKeyAcceptanceQuery,
} from "./ssh2/round-trip-patches.ts";
import { sendEnvironment } from "./ssh2/send-environment.ts";

/** A way to reach a host. `address` identifies the sshd whose limit on concurrent connections applies. */
interface Route {
  readonly address: string;
  readonly dial: (signal: AbortSignal) => Promise<Duplex>;
  /** Called when the client has closed or has failed to connect. */
  readonly release?: () => void;
}

export async function connectSsh(
  settings: SshSettings,
  plan: ConnectionPlan,
  signal?: AbortSignal,
): Promise<Client> {
  const { address, dial, release = () => undefined } = await route(settings, plan, signal);
  try {
    const client = await withRetries(settings, signal, () =>
      throttleConnect(address, () => connectOnce(settings, dial, signal)),
    );
    client.once("close", release);
    return client;
  } catch (error) {
    release();
    throw error;
  }
}

async function withRetries<T>(
  settings: SshSettings,
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      const isDropped = error instanceof ConnectionDroppedError;
      if (!isDropped && (attempt >= settings.connectAttempts || !isRetryable(error))) throw error;
      if (isDropped && attempt >= Math.max(limits.connectAttempts, settings.connectAttempts))
        throw droppedConnectionError(settings, error);
      const waitMs = isDropped
        ? limits.connectRetryMs * attempt * (0.5 + Math.random())
        : limits.attemptPauseMs;
      await sleep(waitMs, undefined, { signal });
    }
  }
}

/** True for the errors that ConnectionAttempts retries, because the host may be up a second later. */
const isRetryable = (error: unknown): boolean =>
  error instanceof ProvisionError && transientErrorCodes.has(error.code);
const transientErrorCodes: ReadonlySet<ErrorCode> = new Set([
  "connection-refused",
  "connection-timeout",
  "connection-failed",
]);

async function route(settings: SshSettings, plan: ConnectionPlan, signal?: AbortSignal): Promise<Route> {
  const { host, port, proxyCommand } = settings;
  if (settings.jumps.length > 0) {
    const held = await acquireJumpHost(settings, plan, (jumpSettings, jumpPlan) =>
      connectSsh(jumpSettings, jumpPlan, signal),
    );
    const dial = (abort: AbortSignal): Promise<Duplex> => forwardTcp(held.client, { host, port }, abort);
    return { address: `${settings.jumps.join(">")}>${host}:${port}`, dial, release: held.release };
  }
  if (proxyCommand !== undefined)
    return { address: `${host}:${port}`, dial: () => commandStream(proxyCommand) };
  const addresses = await addressesOf(settings, signal);
  const dial = async (abort: AbortSignal): Promise<Duplex> => {
    const socket = await dialInTurn(addresses, settings, abort);
    (socket as Socket).setNoDelay(true);
    coalesceWrites(socket);
    return socket;
  };
  return { address: `${addresses[0]}:${port}`, dial };
}

/**
 * Tries each address of a name in turn, because sshd may listen on only one (AddressFamily inet). The addresses share
 * the timeout.
 */
async function dialInTurn(
  addresses: readonly string[],
  { port, localAddress, connectTimeoutMs }: SshSettings,
  abort: AbortSignal,
): Promise<Duplex> {
  const failures: NodeJS.ErrnoException[] = [];
  for (const [at, address] of addresses.entries()) {
    const shareMs = Math.ceil(connectTimeoutMs / addresses.length);
    const share =
      at === addresses.length - 1 ? abort : AbortSignal.any([abort, AbortSignal.timeout(shareMs)]);
    try {
      return await dialDirectly(address, port, share, localAddress);
    } catch (error) {
      abort.throwIfAborted();
      failures.push(error as NodeJS.ErrnoException);
    }
  }
  // Report the error of an address that responded, if any. An unreachable address says little: IPv6 is unreachable in
  // many networks.
  throw failures.find(({ code }) => code === "ECONNREFUSED" || code === "ECONNRESET") ?? failures.at(-1);
}

/**
 * Resolves the host name with a timeout. The system resolver cannot be interrupted, and waits seconds for each
 * unresponsive name server.
 */
async function addressesOf(settings: SshSettings, signal?: AbortSignal): Promise<string[]> {
  const timeout = AbortSignal.timeout(settings.connectTimeoutMs);
  const found = lookup(settings.host, { family: settings.family, all: true }).catch((error: unknown) => {
    throw unresolvedHostError(settings, error);
  });
  const all = await unlessAborted(found, signal ? AbortSignal.any([signal, timeout]) : timeout).catch(
    (error: unknown) => {
      throw error === timeout.reason ? dnsTimeoutError(settings) : error;
    },
  );
  return all.map(({ address }) => address);
}

async function commandStream(command: string): Promise<Duplex> {
  // Make the proxy command ignore SIGHUP, so that the connection survives a closed terminal. The run still needs the
  // connection to clean up, or to continue under nohup.
  const child = spawn("/bin/sh", ["-c", `trap '' HUP; exec ${command}`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  await waitForSpawn(child);
  // @ts-expect-error Node accepts a pair of its own streams, but its types list only a pair of web streams.
  const stream = Duplex.from({ writable: child.stdin, readable: child.stdout });
  stream.once("close", () => child.kill());
  return stream;
}

async function connectOnce(
  settings: SshSettings,
  dial: Route["dial"],
  signal?: AbortSignal,
): Promise<Client> {
  const ssh2 = loadSsh2();
  const client = new ssh2.Client();
  const login = await planLogin(ssh2, settings, callbackGuardFor(client), sessionBindDataOf(client));
  // Choose the algorithms before dialing. An unsupported list throws, which would leave the socket open.
  const algorithms = algorithmsOf(settings, await knownKeyTypes(settings));
  const timer = new AbortController();
  const deadline = pausableTimer(settings.connectTimeoutMs, (connectTimeoutMs) =>
    timer.abort(connectTimeoutError({ ...settings, connectTimeoutMs })),
  );
  // As in ssh, ConnectTimeout does not cover the login.
  client.once("handshake", () => deadline.renew(Math.max(settings.connectTimeoutMs, limits.loginTimeoutMs)));
  const abort = timer.signal;
  const passOn = (): void => timer.abort(signal?.reason);
  if (signal?.aborted === true) passOn();
  signal?.addEventListener("abort", passOn, { once: true });
  try {
    // Check for an abort that happened while modules and keys were loading, because its event has already fired.
    abort.throwIfAborted();
    const sock = await dial(abort).catch((error: unknown) => {
      throw abort.aborted ? abort.reason : dialFailed(settings, error);
    });
    if (abort.aborted) sock.destroy();
    abort.throwIfAborted();
    await handshake({ client, settings, sock, abort, login, algorithms, deadline });
    return client;
  } catch (error) {
    client.destroy();
    throw error;
  } finally {
    deadline.stop();
    signal?.removeEventListener("abort", passOn);
  }
}

interface Deadline {
  /** Suspends the timeout while the user is prompted. */
  paused<T>(work: () => Promise<T>): Promise<T>;
  renew(ms: number): void;
  stop(): void;
}

function pausableTimer(ms: number, onTimeout: (afterMs: number) => void): Deadline {
  let timer = setTimeout(onTimeout, ms, ms);
  let isStopped = false;
  return {
    paused: async (work) => {
      clearTimeout(timer);
      try {
        return await work();
      } finally {
        if (!isStopped) timer = setTimeout(onTimeout, ms, ms);
      }
    },
    renew: (longer) => {
      clearTimeout(timer);
      if (!isStopped) timer = setTimeout(onTimeout, longer, longer);
    },
    stop: () => {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}

interface Handshake {
  readonly client: Client;
  readonly settings: SshSettings;
  readonly sock: Duplex;
  readonly abort: AbortSignal;
  readonly login: Awaited<ReturnType<typeof planLogin>>;
  readonly algorithms: ReturnType<typeof algorithmsOf>;
  readonly deadline: Deadline;
}

function handshake({ client, settings, sock, abort, deadline, ...planned }: Handshake): Promise<void> {
  return new Promise((resolve, reject) => {
    let { login } = planned;
    const tried: string[] = [];
    let isKeyExchanged = false;
    let hostKeyError: unknown;
    let accepted: Buffer | undefined;
    let banner = "";
    let verdict: Promise<void> | undefined;
    const fail = (error: unknown): void => {
      sock.destroy();
      reject(error);
    };
    // The host may disconnect while the user is prompted about its key. A retry would prompt again, so wait for the
    // user's reply before failing.
    const end = (error: unknown): void => {
      if (verdict === undefined) fail(error);
      else verdict.then(() => fail(hostKeyError ?? error), fail);
      sock.destroy();
    };
    const abandon = (): void => fail(abort.reason);
    abort.addEventListener("abort", abandon, { once: true });
    client.once("ready", () => {
      // ssh2 accepts a host's authentication success even while its key is still being checked.
      if (!isKeyExchanged) return end(prematureAuthError(settings));
      // From here on, an interrupt needs the connection in order to kill the commands on the host.
      abort.removeEventListener("abort", abandon);
      resolve();
    });
    client.on("handshake", () => {
      isKeyExchanged = true;
    });
    client.on("error", (error: Error & { level?: string }) => {
      // If the agent fails to sign, ssh2 continues with the next key.
      if (error.level === "agent") return;
      const isHandshakeError = error.level === "handshake";
      const hasNoMoreTries = tried.length > 0 && /^too many authentication failures/i.test(error.message);
      const left = waiting.map(({ label }) =>
        label === "agent" && tried.includes(label) ? "the agent's other keys" : label,
      );
      const untried = hasNoMoreTries ? [...new Set(left)].join(", ") : "";
      const cutOff = untried === "" ? [] : [`${untried} (the server allows no more authentication attempts)`];
      if (error.level === "client-authentication" || hasNoMoreTries)
        end(loginFailed(settings, tried, [...login.leftOut, ...cutOff]));
      else if (isHandshakeError && /signature/.test(error.message)) end(forgedHostKeyError(settings, error));
      else if (isHandshakeError && /no matching/.test(error.message)) end(noCommonAlgorithm(settings, error));
      else
        end(
          isKeyExchanged || isHandshakeError
            ? brokenConnectionError(settings, error)
            : new ConnectionDroppedError(error.message),
        );
    });
    client.on("banner", (text: string) => {
      banner = text;
    });
    client.once("close", () => {
      const last = tried.at(-1);
      end(
        last === undefined
          ? new ConnectionDroppedError("the connection was closed")
          : loginClosedError(settings, last, banner),
      );
    });
    let waiting = [...login.attempts];
    let offeredMethods: readonly string[] | undefined;
    let hasTriedNone = false;
    const forwardedAgentPath = settings.forwardsAgent
      ? (settings.agentToForward ?? settings.agent)
      : undefined;
    const config: ConnectConfig = {
      sock,
      username: settings.user,
      readyTimeout: 0,
      keepaliveInterval: settings.aliveIntervalMs ?? limits.keepaliveIntervalMs,
      keepaliveCountMax: settings.aliveCountMax ?? limits.keepaliveCountMax,
      // Never offer compression, or a host could insist on it. With compression, ssh2 throws at each write to a lost
      // connection.
      algorithms: { ...planned.algorithms, compress: ["none"] },
      ...(forwardedAgentPath
        ? {
            agent: forwardedAgent(
              loadSsh2(),
              forwardedAgentPath,
              sessionBindDataOf(client),
              callbackGuardFor(client),
            ),
            agentForward: true,
          }
        : {}),
      hostVerifier: (key: Buffer, callback: (valid: boolean) => void) => {
        const verify = callbackGuardFor(client)(callback);
        saveSessionBindData(client, key);
        // On rekeying, skip the check, so that a certificate that has expired meanwhile does not end the connection.
        if (accepted?.equals(key)) return verify(true);
        verdict = deadline
          .paused(() => acceptHostKey(settings, key))
          .then(
            (trust) => {
              if (trust === "unsafe") {
                unsafe.add(client);
                disableAgentForwarding(client);
                login = withoutPassword(login);
                waiting = [...login.attempts];
              }
              accepted = Buffer.from(key);
              verify(true);
            },
            (error: unknown) => {
              hostKeyError = error;
              verify(false);
            },
          );
      },
      authHandler: (left, _partial, next) => {
        // ssh2 also accepts a premature request to authenticate, which would send the password unencrypted.
        if (!isKeyExchanged) return end(prematureAuthError(settings));
        const attempt = waiting.find(({ method }) => isOffered(method.type, offeredMethods ?? left));
        // Try the "none" method, because a host may require no authentication. Its reply also lists the accepted
        // methods. That matters with a password: one sent before the host accepts passwords wastes an attempt and is
        // not tried again.
        if (!hasTriedNone && (attempt === undefined || settings.password !== undefined)) {
          hasTriedNone = true;
          return next({ type: "none", username: settings.user });
        }
        if (attempt === undefined) return next(false as never);
        // Remove only this attempt. The host may offer the other methods after this step (AuthenticationMethods
        // password,publickey).
        waiting = waiting.filter((each) => each !== attempt);
        if (tried.at(-1) !== attempt.label) tried.push(attempt.label);
        next(attempt.method);
      },
    };
    connectWithCertificates(client, config);
    hardenClient(client);
    skipPublicKeyAcceptanceQuery(client);
    preferSha512(client);
    onRemainingAuthMethods(client, (left) => {
      offeredMethods = left;
    });
    skipHostKeyProofs(client);
    sendEnvironment(client, settings.environment);
  });
}

/** Clients of hosts whose key differs from the known one. */
const unsafe = new WeakSet<Client>();
export const hasUnsafeHostKey = (client: Client): boolean => unsafe.has(client);

/**
 * Disables agent forwarding, because an impostor could use the agent to log in elsewhere. ssh2 has no public way to do
 * that.
 */
function disableAgentForwarding({
  config,
}: Client & { readonly config?: { allowAgentFwd?: boolean } }): void {
  if (config !== undefined) config.allowAgentFwd = false;
}

/**
 * True if the server accepts this authentication method. Before its first reply (`left` is null), every method is
 * allowed.
 */
function isOffered(type: string, left: readonly string[] | null): boolean {
  if (left === null) return true;
  return left.includes(type === "agent" ? "publickey" : type);
}
