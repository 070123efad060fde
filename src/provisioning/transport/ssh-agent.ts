/** The keys that an agent holds. ssh2 would leave out certificates and keys on a FIDO token, so it is asked here. */
import { connect } from "node:net";
import type { ParsedKey, SignCallback, SigningRequestOptions } from "ssh2";
import { limits } from "./limits.ts";
import type { Ssh2 } from "./load-ssh2.ts";
import { certificateSuffix, certified, plainKeyIn, StringReader, stringOf } from "./ssh-certificates.ts";

export interface AgentKey {
  /** As it is shown to the host. */
  readonly key: ParsedKey;
  /** The public key; of a certificate, that of its key. */
  readonly plain: Buffer;
  readonly sign: (bytes: Buffer, options: SigningRequestOptions, give: SignCallback) => void;
}

const [requestIdentities, identitiesAnswer, signRequest, signAnswer] = [11, 12, 13, 14];
const mostAnswerBytes = 1024 * 1024;

/** Hosts that come together share one question; a later one asks anew, as a play may have added a key. */
const asked = new Map<string, Promise<readonly AgentKey[]>>();

/** An agent that is gone or silent has none: the login goes on without it. */
export function keysOfAgent(
  ssh2: Ssh2,
  path: string,
  timeoutMs: number,
  warn?: (message: string) => void,
): Promise<readonly AgentKey[]> {
  const forget = (): void => void asked.delete(path);
  const keys =
    asked.get(path) ??
    ask(path, Buffer.of(requestIdentities), timeoutMs).then((answer) => {
      if (answer !== undefined) {
        forget();
        return keysIn(ssh2, path, answer);
      }
      warn?.(`the agent at ${path} does not answer: logins go on without its keys`);
      setTimeout(forget, limits.silentAgentMs).unref();
      return [];
    });
  asked.set(path, keys);
  return keys;
}

function keysIn(ssh2: Ssh2, path: string, answer: Buffer): readonly AgentKey[] {
  if (answer.length < 5 || answer[0] !== identitiesAnswer) return [];
  const reader = new StringReader(answer.subarray(5));
  return Array.from({ length: Math.min(answer.readUInt32BE(1), 1000) }).flatMap(() => {
    const [blob, _comment] = [reader.next(), reader.next()];
    return agentKey(ssh2, path, blob) ?? [];
  });
}

function agentKey(ssh2: Ssh2, path: string, blob: Buffer): AgentKey | undefined {
  const type = new StringReader(blob).next().toString();
  if (tokenTypes.has(type)) return tokenKey(ssh2, path, blob);
  const plain = type.endsWith(certificateSuffix) ? plainKeyIn(blob) : blob;
  const parsed = ssh2.parseKey(plain);
  if (parsed instanceof Error) return undefined;
  const key = plain === blob ? parsed : certified(parsed, blob);
  if (key === undefined) return undefined;
  return { key, plain, sign: (bytes, how, give) => new ssh2.OpenSSHAgent(path).sign(key, bytes, how, give) };
}

/** The type that such a key has without its token, and how many strings make it (OpenSSH's PROTOCOL.u2f). */
const tokenTypes = new Map<string, readonly [type: string, parts: number]>([
  ["sk-ssh-ed25519@openssh.com", ["ssh-ed25519", 1]],
  ["sk-ecdsa-sha2-nistp256@openssh.com", ["ecdsa-sha2-nistp256", 2]],
]);

/** ssh2 passes on only what it has parsed itself. The signature stays whole: flags and a counter follow it. */
function tokenKey(ssh2: Ssh2, path: string, blob: Buffer): AgentKey | undefined {
  const reader = new StringReader(blob);
  const tokenType = reader.next().toString();
  const [type = "", length = 0] = tokenTypes.get(tokenType) ?? [];
  const parsed = ssh2.parseKey(
    Buffer.concat([type, ...Array.from({ length }, () => reader.next())].map(stringOf)),
  );
  if (parsed instanceof Error) return undefined;
  const key = Object.create(parsed, { tokenType: { value: tokenType }, getPublicSSH: { value: () => blob } });
  const sign: AgentKey["sign"] = (bytes, _how, give) => {
    const request = Buffer.concat([Buffer.of(signRequest), stringOf(blob), stringOf(bytes), Buffer.alloc(4)]);
    ask(path, request, limits.loginTimeoutMs).then((answer) => {
      if (answer?.[0] === signAnswer) give(null, new StringReader(answer.subarray(1)).next());
      else give(new Error("the agent has not signed"));
    }, give);
  };
  return { key: key as ParsedKey, plain: blob, sign };
}

/** What has come of the answer, without its length. Undefined: the time is up. */
function ask(path: string, request: Buffer, timeoutMs: number): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    let answer = Buffer.alloc(0);
    const socket = connect(path);
    const end = (): void => {
      clearTimeout(late);
      socket.destroy();
      resolve(answer.subarray(4));
    };
    const late = setTimeout(() => {
      resolve(undefined);
      end();
    }, timeoutMs);
    socket.once("error", end).once("close", end);
    socket.on("data", (bytes: Buffer) => {
      answer = Buffer.concat([answer, bytes]);
      const isWhole = answer.length >= 4 && answer.length >= 4 + answer.readUInt32BE(0);
      if (isWhole || answer.length > mostAnswerBytes) end();
    });
    socket.write(stringOf(request));
  });
}
