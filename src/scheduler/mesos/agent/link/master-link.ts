/**
 * The agent's end of its connection (the "link") to the master. Finds the leading master, registers, receives commands,
 * sends messages and reconnects.
 */

import { randomUUID } from "node:crypto";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { startInterval, startTimer, type Timer } from "../../../../base/time/timers.ts";
import { FairQueue } from "../../../fair-queue.ts";
import type { TlsPeers } from "../../../host-tls.ts";
import { HttpCallError } from "../../../http/client/http-client.ts";
import { type OpenStream, openRecordStream, StreamRefused } from "../../../http/client/open-stream.ts";
import { requestJson } from "../../../http/client/request-json.ts";
import { originOf } from "../../../http/origin.ts";
import { lineProtocol } from "../../../http/streams/line-channel.ts";
import {
  type AgentCommand,
  type AgentMessage,
  type AgentRegistration,
  agentCommandSchema,
  agentLinkPath,
  agentMessagesPath,
  batchSizeHeader,
  channelHeader,
  streamIdHeader,
} from "../../protocol/agent-link.ts";
import { type MasterInfo, masterHostPort } from "../../protocol/master-info.ts";
import { parseWire } from "../../protocol/wire.ts";
import type { LeaderSource, Log } from "../../shared/coordination.ts";
import { type Endpoint, MasterChannel } from "./master-channel.ts";

export interface MasterLinkOptions {
  readonly leaders: LeaderSource;
  readonly tls?: TlsPeers | undefined;
  readonly hello: (boot: string, attempt: number) => AgentRegistration;
  readonly onLinked: (session: string, master: MasterInfo) => void;
  readonly onUnlinked: (session: string) => void;
  readonly onCommand: (session: string, command: AgentCommand) => void;
  readonly log: Log;
  readonly firstBackoffMs: number;
}

const maxBackoffMs = 15_000;
const connectTimeoutMs = 3_000;
const messageTimeoutMs = 10_000;
/**
 * How long the master may be silent before the agent reconnects. Applies until the master sends its own limit in
 * REGISTERED.
 */
const firstSilenceLimitMs = 90_000;
const maxQueuedMessages = 10_000;
const messagesAtOnce = 16;
/**
 * The size limit for one request, and for one framework's queued executor messages. The master accepts bodies of up to
 * 16 MiB.
 */
const maxPayloadChars = 4 * 1024 * 1024;
/** The minimum size that an executor message counts as, so that one framework cannot fill the queue with small messages. */
const minMessageChars = 4 * 1024;

function payloadOf(message: AgentMessage): number {
  if (message.type === "EXECUTOR_MESSAGE") return Math.max(minMessageChars, message.data.length);
  return message.type === "UPDATE" ? JSON.stringify(message.status).length : 0;
}

function countBacklog({ backlog }: Link, message: AgentMessage, sign: 1 | -1): void {
  if (message.type !== "EXECUTOR_MESSAGE") return;
  const frameworkId = message.framework_id.value;
  const chars = (backlog.get(frameworkId) ?? 0) + sign * payloadOf(message);
  if (chars === 0) backlog.delete(frameworkId);
  else backlog.set(frameworkId, chars);
}

function nextBatch(link: Link, maxCount: number): AgentMessage[] {
  const batch: AgentMessage[] = [];
  for (let chars = 0; batch.length < maxCount && chars < maxPayloadChars;) {
    const message = link.messages.shift();
    if (message === undefined) break;
    batch.push(message);
    chars += payloadOf(message);
    countBacklog(link, message, -1);
  }
  return batch;
}

interface Link {
  readonly session: string;
  readonly master: MasterInfo;
  readonly stream: OpenStream;
  silenceLimitMs: number;
  receivedAt: number;
  isSending: boolean;
  readonly messages: FairQueue<AgentMessage>;
  /** The size of the waiting executor messages, by framework. */
  readonly backlog: Map<string, number>;
  /** The maximum number of messages that the master accepts in one request. */
  readonly inList: number;
  readonly channel: MasterChannel | undefined;
}

export class MasterLink {
  readonly #options: MasterLinkOptions;
  readonly #boot = randomUUID();
  #attempt = 0;
  #leader: MasterInfo | undefined;
  #link: Link | undefined;
  #opening: AbortController | undefined;
  #retry: Timer | undefined;
  #backoffMs: number;
  #watchdog: Timer | undefined;
  #unwatch: (() => Promise<void>) | undefined;
  #isStopped = false;

  constructor(options: MasterLinkOptions) {
    this.#options = options;
    this.#backoffMs = options.firstBackoffMs;
  }

  get leader(): MasterInfo | undefined {
    return this.#leader;
  }

  start(): void {
    this.#unwatch = this.#options.leaders.watch((leader) => {
      if (leader?.id === this.#leader?.id && this.#link !== undefined) return;
      this.#leader = leader;
      this.#backoffMs = this.#options.firstBackoffMs;
      this.relink();
    });
    this.#watchdog = startInterval(1_000, () => this.#checkSilence());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#watchdog?.stop();
    this.#disconnect();
    await this.#unwatch?.();
  }

  /** Closes the stream, if any, and registers again. */
  relink(): void {
    this.#disconnect();
    if (!this.#isStopped && this.#leader !== undefined) void this.#open(this.#leader);
  }

  /** Closes the stream to the master and registers again after a backoff. */
  drop(why: string): void {
    if (this.#link !== undefined) this.#failed(this.#link, why);
  }

  /** Queues a message. `app` is the name of the task that it concerns. */
  send(session: string, message: AgentMessage, app = ""): void {
    const link = this.#link;
    if (link?.session !== session) return;
    if (link.messages.size >= maxQueuedMessages) this.#failed(link, "the send queue is full");
    else {
      countBacklog(link, message, 1);
      link.messages.push("framework_id" in message ? message.framework_id.value : "", app, message);
      if (!link.isSending) void this.#drain(link);
    }
  }

  isBackedUp(frameworkId: string): boolean {
    return (this.#link?.backlog.get(frameworkId) ?? 0) >= maxPayloadChars;
  }

  #disconnect(): void {
    this.#retry?.stop();
    this.#opening?.abort();
    this.#opening = undefined;
    const link = this.#link;
    this.#link = undefined;
    if (link === undefined) return;
    link.stream.close();
    link.channel?.close();
    this.#options.onUnlinked(link.session);
  }

  async #open(master: MasterInfo): Promise<void> {
    const opening = new AbortController();
    this.#opening = opening;
    const { hello, log, tls } = this.#options;
    // Records can arrive together with the response headers, before the session ID has been read from them.
    const early: AgentCommand[] = [];
    let link: Link | undefined;
    try {
      const stream = await openRecordStream({
        url: `${originOf(masterHostPort(master), tls)}${agentLinkPath}`,
        tls,
        headers: { "Content-Type": "application/json", Accept: "application/json" },
        body: JSON.stringify(hello(this.#boot, ++this.#attempt)),
        signal: opening.signal,
        connectTimeoutMs,
        silenceTimeoutMs: 0,
        onRecord: (record) => {
          const command = parseWire(agentCommandSchema, parseJson(record.toString("utf8")));
          if (link === undefined) early.push(command);
          else this.#receive(link, command);
        },
      });
      const session = String(stream.headers[streamIdHeader.toLowerCase()] ?? "");
      if (opening.signal.aborted) {
        stream.close();
        return;
      }
      link = {
        session,
        master,
        stream,
        silenceLimitMs: firstSilenceLimitMs,
        receivedAt: performance.now(),
        isSending: false,
        messages: new FairQueue(),
        backlog: new Map(),
        inList: Number(stream.headers[batchSizeHeader.toLowerCase()] ?? 1),
        channel:
          stream.headers[channelHeader.toLowerCase()] === lineProtocol
            ? new MasterChannel(this.#messageEndpoint(master, session))
            : undefined,
      };
      this.#begin(link, early);
    } catch (error) {
      if (opening.signal.aborted) return;
      const why =
        error instanceof StreamRefused || error instanceof HttpCallError ? error.message : String(error);
      log(`cannot register with the master: ${why}`);
      this.#retryLater();
    }
  }

  #begin(link: Link, early: readonly AgentCommand[]): void {
    this.#link = link;
    this.#options.onLinked(link.session, link.master);
    for (const command of early) this.#receive(link, command);
    link.stream.done.then(
      () => this.#failed(link, "the master closed the connection"),
      (error: unknown) => this.#failed(link, error instanceof Error ? error.message : String(error)),
    );
  }

  #receive(link: Link, command: AgentCommand): void {
    if (this.#link !== link) return;
    link.receivedAt = performance.now();
    if (command.type === "REGISTERED") {
      const { host, port } = masterHostPort(link.master);
      this.#options.log(`registered with the master at ${host}:${port} as agent ${command.agent_id.value}`);
      link.silenceLimitMs = command.silence_limit_ms;
      this.#backoffMs = this.#options.firstBackoffMs;
    }
    this.#options.onCommand(link.session, command);
  }

  #failed(link: Link, why: string): void {
    if (this.#link !== link) return;
    this.#options.log(`disconnected from the master: ${why}`);
    this.#disconnect();
    this.#retryLater();
  }

  #retryLater(): void {
    if (this.#isStopped) return;
    this.#retry?.stop();
    this.#retry = startTimer(this.#backoffMs * (0.5 + Math.random() / 2), () => this.relink());
    this.#backoffMs = Math.min(Math.max(1, this.#backoffMs) * 2, maxBackoffMs);
  }

  #checkSilence(): void {
    const link = this.#link;
    if (link !== undefined && performance.now() - link.receivedAt > link.silenceLimitMs)
      this.#failed(link, `no message received for ${link.silenceLimitMs} ms`);
  }

  /**
   * Sends the queued messages, several at a time. That is safe because a task has at most one update in flight. The
   * queue is round-robin by app, so that an app with many tasks does not delay the others. Any error closes the
   * connection, and the next registration reports the full state.
   */
  async #drain(link: Link): Promise<void> {
    link.isSending = true;
    try {
      // Yield first, so that all messages caused by one chunk of the stream are sent together.
      await Promise.resolve();
      while (link.messages.size > 0 && this.#link === link)
        if (link.inList > 1 || link.channel !== undefined) await this.#deliver(link, link.inList);
        else await Promise.all(Array.from({ length: messagesAtOnce }, () => this.#deliver(link, 1)));
    } catch (error) {
      this.#failed(link, error instanceof Error ? error.message : String(error));
    } finally {
      link.isSending = false;
    }
  }

  async #deliver(link: Link, maxCount: number): Promise<void> {
    const { master, session } = link;
    const list = nextBatch(link, maxCount);
    if (list.length === 0) return;
    let status = link.channel && (await link.channel.send(list, messageTimeoutMs));
    if (status === undefined && this.#link === link) {
      const json = list.length === 1 ? list[0] : list;
      ({ status } = await requestJson({
        ...this.#messageEndpoint(master, session),
        json,
        timeoutMs: messageTimeoutMs,
      }));
    }
    if (status !== 202) throw new Error(`the master returned HTTP ${status}`);
  }

  #messageEndpoint(master: MasterInfo, session: string): Endpoint {
    const { tls } = this.#options;
    const url = `${originOf(masterHostPort(master), tls)}${agentMessagesPath}`;
    return { url, tls, headers: { [streamIdHeader]: session } };
  }
}
