/**
 * A certificate is checked when a connection begins. Who has stolen a key could keep one open, and go on as its host after
 * `provision renew`, or after its last day: so connections end with their certificate, and with the authority that vouched
 * for it. The cluster's daemons connect again, with the certificate that they have by then.
 */
import { X509Certificate } from "node:crypto";
import type { Server } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { systemClock } from "../../base/clock.ts";
import { every, later } from "../../base/timers.ts";
import type { HostTls } from "../host-tls.ts";

const lookAgainMs = 1_000;
/** Time for the answer to a request that is on its way: it may wait 20 seconds for a leader. */
const graceMs = 30_000;

interface Known {
  /** The authorities by which it was last found good. */
  foundGoodBy: string | undefined;
  /** Read at the first look, which most connections do not live to see. */
  expiresAt?: number;
}

export function endOutlivedConnections(server: Server, tls: HostTls): void {
  const open = new Map<TLSSocket, Known>();
  const outlived = new WeakSet<Socket>();
  /** Until they change, handshakes know no others: a thousand agents that come at once need no second look. */
  let onlyEver: string | undefined = tls.files.ca;
  server.on("secureConnection", (socket: TLSSocket) => {
    if (!socket.authorized) return;
    open.set(socket, { foundGoodBy: onlyEver });
    socket.once("close", () => open.delete(socket));
  });
  server.prependListener("request", ({ socket }, response) => {
    if (outlived.has(socket)) response.shouldKeepAlive = false;
  });
  const end = (socket: TLSSocket): void => {
    open.delete(socket);
    outlived.add(socket);
    later(graceMs, () => socket.destroy()).unref();
  };
  const look = every(lookAgainMs, () => {
    let authorities: readonly X509Certificate[] | undefined;
    const { ca } = tls.files;
    if (ca !== onlyEver) onlyEver = undefined;
    // A certificate ends at a date, by the same clock that handshakes go by.
    const now = systemClock.now();
    for (const [socket, known] of open) {
      known.expiresAt ??= socket.getPeerX509Certificate()?.validToDate.getTime() ?? 0;
      if (now > known.expiresAt) end(socket);
      else if (known.foundGoodBy !== ca) {
        authorities ??= certificatesIn(ca);
        // A file that is damaged shall not end what still works.
        if (authorities.length === 0) continue;
        const shown = socket.getPeerX509Certificate();
        if (authorities.some(({ publicKey }) => shown?.verify(publicKey))) known.foundGoodBy = ca;
        else end(socket);
      }
    }
  }).unref();
  server.once("close", () => look.stop());
}

function certificatesIn(pem: string): readonly X509Certificate[] {
  try {
    const texts = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
    return texts.map((text) => new X509Certificate(text));
  } catch {
    return [];
  }
}
