/** Ways from a host to other machines, as they are opened for one request. */
import type { Duplex } from "node:stream";
import type { Env } from "../host/step.ts";

/** Connects or rejects; the socket belongs to the caller. */
export type Dial = (host: string, port: number, signal: AbortSignal) => Promise<Duplex>;

export type DialSocket = (path: string, signal: AbortSignal) => Promise<Duplex>;

/** Nothing was tried, so nothing is known of the port: the host opens no connections for us. */
export class NoWayOut extends Error {}

export interface Ways {
  readonly dial: Dial;
  readonly dialSocket: DialSocket;
  /** The task's environment: proxies. */
  readonly env: Env;
}
