/** Authenticates a caller: a user by password, a cluster host by its certificate, or anyone if neither is required. */
import { TLSSocket } from "node:tls";
import { HttpError } from "../http-error.ts";
import type { HttpRequest } from "../request.ts";
import {
  authorizeByCertificate,
  callerIdentityOf,
  nameInCertificate,
  type TlsRights,
} from "./certificate-permissions.ts";
import { ingressHeader } from "./ingress-header.ts";
import type { PasswordAuthenticator } from "./passwords.ts";
import { canSee, type User } from "./users.ts";

export interface AuthOptions {
  /** Admits the cluster's hosts by their certificates. */
  readonly tls?: TlsRights | undefined;
  readonly passwords?: PasswordAuthenticator | undefined;
  /** The host name under which the ingress serves this daemon. Without it, requests from the ingress are denied. */
  readonly ingressHost?: string | undefined;
  /** True for the routine requests between daemons. All other requests that change something are audited (see audit.ts). */
  readonly isRoutine?: (request: HttpRequest) => boolean;
}

/**
 * Marks a request that a daemon forwards for a user under its own certificate. If the user's credentials are lost on
 * the way, the request is denied instead of being treated as the daemon's.
 */
export const forwardedForUserHeader = "x-provision-for-person";

/** Health checks and metrics need no authentication. */
const publicPaths = ["/health", "/ping", "/metrics", "/metrics/snapshot", "/metrics/prometheus"];

/** Returns the user, or undefined if the caller is not a user. Throws HttpError 401, 403 or 429. */
export async function authenticateCaller(
  request: HttpRequest,
  options: AuthOptions,
): Promise<User | undefined> {
  if (["GET", "HEAD"].includes(request.method) && publicPaths.includes(request.path)) return undefined;
  return await requireCaller(request, options);
}

/** Returns the user of a request from the ingress, which needs a login for every path. Throws HttpError 401, 403 or 429. */
export async function authenticateIngressCaller(
  request: HttpRequest,
  { ingressHost, passwords }: AuthOptions,
): Promise<User | undefined> {
  if (request.header(ingressHeader) === undefined) return undefined;
  if (ingressHost === undefined || passwords === undefined)
    throw new HttpError({ status: 403, message: "This server accepts no requests from the ingress" });
  const user = await passwords.check(request);
  if (user === undefined) throw passwords.wanted();
  return user;
}

/** For a public path that has a private part. Missing or wrong credentials give false, so the rest is still served. */
export async function mayReadAllApps(request: HttpRequest, options: AuthOptions): Promise<boolean> {
  try {
    const user = await requireCaller(request, options);
    return user === undefined || (user.rights !== "framework" && canSee(user, "/"));
  } catch (error) {
    if (error instanceof HttpError) return false;
    throw error;
  }
}

async function requireCaller(
  request: HttpRequest,
  { tls, passwords, isRoutine }: AuthOptions,
): Promise<User | undefined> {
  const isPlain = !(request.socket instanceof TLSSocket) && tls?.host.takesPlainText === true;
  // Do not check the password on routine requests between daemons. Marathon may send one to Mesos, but it is meant for
  // upstream Mesos masters.
  const isDaemon = isRoutine?.(request) === true && (isPlain || nameInCertificate(request) !== undefined);
  const user = isDaemon ? undefined : await passwords?.check(request);
  if (user !== undefined) return user;
  if (request.header(forwardedForUserHeader) !== undefined)
    throw new HttpError({
      status: 401,
      message: "The request was forwarded for a user, but without the user's credentials",
    });
  const isAdmitted =
    callerIdentityOf(request) !== undefined || (isPlain && passwords?.isForPlainText !== true);
  if (passwords?.areThere === true && !isAdmitted) throw passwords.wanted();
  if (tls !== undefined) authorizeByCertificate(request, tls);
  return undefined;
}
