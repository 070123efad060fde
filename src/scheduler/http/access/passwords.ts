/**
 * Authenticates users by the password or token in a request. A correct password is hashed once and then cached by
 * digest. Wrong passwords cause an exponential backoff and are hashed one at a time, so they cost the daemon almost
 * nothing.
 *
 * The same wrong password counts as one attempt however often it is sent, because repetition indicates a client with an
 * outdated password, not guessing.
 */
import { createHmac, randomBytes } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import pLimit from "p-limit";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { HttpError } from "../http-error.ts";
import type { HttpRequest } from "../request.ts";
import { parseUsers, type User, type UserFile, verifyPassword } from "./users.ts";

export interface PasswordOptions {
  /** The realm that clients display. */
  readonly realm: string;
  /** The users file that `provision user` writes. It is reloaded when it changes. */
  readonly file?: string | undefined;
  /** An administrator configured by a flag. */
  readonly admin?: { readonly user: string; readonly password: string } | undefined;
  readonly log: (line: string) => void;
}

interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** The login attempts from one address. */
interface LoginAttempts {
  readonly count: number;
  readonly until: number;
  /** Digests of the unverified credentials that the address sent during its backoff. */
  readonly skippedDigests: Set<string>;
  /** A backoff is set, but the attempt that caused it is still being verified. */
  isUndecided: boolean;
}

const reloadCheckIntervalMs = 1_000;
const freeTries = 5;
const maxBackoffMs = 10_000;
const maxAddresses = 10_000;
const maxWrong = 10_000;
const maxQueuedHashes = 100;
/**
 * After this many different guesses during a backoff, even cached users are denied from that address. It exceeds the
 * number of clients with outdated passwords expected behind one router.
 */
const maxGuessesInBackoff = 64;

/** A hash that no password matches, so that an unknown name takes as long as a known one. */
const dummyHash = `scrypt:${randomBytes(16).toString("base64url")}:${randomBytes(32).toString("base64url")}`;

export class PasswordAuthenticator {
  readonly #options: PasswordOptions;
  readonly #key = randomBytes(32);
  readonly #hashing = pLimit(1);
  readonly #checking = new Map<string, Promise<User | undefined>>();
  readonly #tries = new Map<string, LoginAttempts>();
  readonly #admin: { readonly digest: string; readonly user: User } | undefined;
  /** Verified users, by a digest of name and password. */
  #known = new Map<string, User>();
  /** Digests of the credentials that were wrong for the current users file. */
  #wrong = new Set<string>();
  #users: UserFile = {};
  #version = "";
  #checkedAt = Number.NEGATIVE_INFINITY;

  constructor(options: PasswordOptions) {
    this.#options = options;
    const { admin } = options;
    this.#admin = admin && {
      digest: this.#digest({ name: admin.user, password: admin.password }),
      user: { name: admin.user, rights: "admin", groups: ["/"] },
    };
  }

  /** True if any account exists. */
  get areThere(): boolean {
    this.#reloadIfChanged();
    return this.#admin !== undefined || Object.keys(this.#users).length > 0;
  }

  /**
   * True if clients without TLS also need a password. That is the case when a flag configures an administrator, because
   * that flag already required a password before the cluster had certificates.
   */
  get isForPlainText(): boolean {
    return this.#admin !== undefined;
  }

  /** Returns undefined if the request has no credentials. Throws HttpError 401 or 429. */
  async check(request: HttpRequest): Promise<User | undefined> {
    const header = request.header("authorization") ?? "";
    if (header === "") return undefined;
    const given = credentialsIn(header);
    if (given === undefined || !this.areThere) {
      // Reject credentials that cannot be checked here. Another daemon may have accepted and forwarded them, and the
      // user must not get that daemon's rights.
      if (this.#options.file !== undefined) throw this.wanted();
      return undefined;
    }
    const digest = this.#digest(given);
    const known = this.#admin?.digest === digest ? this.#admin.user : this.#known.get(digest);
    // Cached users may log in during a backoff. An attacker could use that to test guesses without waiting, so an
    // address that keeps guessing is denied entirely.
    const tries = this.#tries.get(throttlingKeyOfAddress(request.clientAddress));
    if (tries !== undefined && performance.now() < tries.until) {
      if (tries.skippedDigests.size >= maxGuessesInBackoff) throw tooManyAttemptsError(tries.until);
      if (known === undefined) tries.skippedDigests.add(digest);
    }
    // Check the cache of wrong passwords only after the backoff. Otherwise it would let an attacker test guesses at
    // other users' mistyped passwords without a limit.
    if (this.#wrong.has(digest)) throw this.wanted();
    const user = known ?? (await this.#hashOnce(digest, given, request.clientAddress));
    if (user === undefined) throw this.wanted();
    return user;
  }

  wanted(): HttpError {
    const headers = { "WWW-Authenticate": `Basic realm="${this.#options.realm.replace(/["\\\r\n]/g, "")}"` };
    const details =
      this.#options.file === undefined
        ? undefined
        : "Connect with provision open, or create an account with provision user add NAME";
    return new HttpError({ status: 401, message: "Invalid username or password.", details, headers });
  }

  /** Concurrent requests with the same credentials, as from one page, share one hash. */
  async #hashOnce(digest: string, given: Credentials, address: string): Promise<User | undefined> {
    const running = this.#checking.get(digest) ?? this.#hash(digest, given, address);
    this.#checking.set(digest, running);
    try {
      return await running;
    } finally {
      this.#checking.delete(digest);
    }
  }

  async #hash(digest: string, { name, password }: Credentials, address: string): Promise<User | undefined> {
    const network = throttlingKeyOfAddress(address);
    // Wait for earlier attempts from this address, which may succeed and clear the backoff. After a failover, another
    // Marathon may forward a whole team's logins at once.
    for (let last = this.#tries.get(network); last?.isUndecided === true; last = this.#tries.get(network)) {
      await this.#hashing(() => undefined);
      if (this.#tries.get(network) === last) throw tooManyAttemptsError(last.until);
    }
    const tries = this.#countTry(network);
    const [known, wrong] = [this.#known, this.#wrong];
    const entry = Object.hasOwn(this.#users, name) ? this.#users[name] : undefined;
    const isRight = await this.#hashing(async () => {
      const fits = await verifyPassword(password, entry?.password ?? dummyHash).finally(() => {
        tries.isUndecided = false;
      });
      if (fits) this.#tries.delete(network);
      return fits;
    });
    if (!isRight || entry === undefined) {
      if (wrong.size >= maxWrong) wrong.clear();
      wrong.add(digest);
      return undefined;
    }
    const isStill = (): boolean => {
      this.#reloadIfChanged();
      return isDeepStrictEqual(this.#users[name], entry);
    };
    const grant = entry.grant && { ...entry.grant, name };
    const user = known.get(digest) ?? { name, rights: entry.rights, groups: entry.groups, grant, isStill };
    known.set(digest, user);
    return user;
  }

  #countTry(network: string): LoginAttempts {
    const now = performance.now();
    const { count, until, skippedDigests } = this.#tries.get(network) ?? {
      count: 0,
      until: 0,
      skippedDigests: new Set(),
    };
    if (now < until) throw tooManyAttemptsError(until);
    const waitMs = count < freeTries ? 0 : Math.min(maxBackoffMs, 1_000 * 2 ** (count - freeTries));
    if (this.#tries.size >= maxAddresses) this.#tries.clear();
    const isFull = this.#hashing.pendingCount >= maxQueuedHashes;
    const tries = {
      count: count + 1,
      until: now + waitMs,
      skippedDigests,
      isUndecided: waitMs > 0 && !isFull,
    };
    this.#tries.set(network, tries);
    if (isFull) throw tooManyAttemptsError(tries.until, "Too many login attempts");
    return tries;
  }

  #digest = ({ name, password }: Credentials): string =>
    createHmac("sha256", this.#key).update(`${name}:${password}`).digest("base64");

  #reloadIfChanged(): void {
    const { file, log } = this.#options;
    const now = performance.now();
    if (file === undefined || now - this.#checkedAt < reloadCheckIntervalMs) return;
    this.#checkedAt = now;
    try {
      const stats = statSync(file, { throwIfNoEntry: false });
      const version = stats === undefined ? "" : `${stats.ino} ${stats.ctimeMs}`;
      if (version === this.#version) return;
      const text = stats === undefined ? "" : readFileSync(file, "utf8");
      // Record the file's version after reading but before parsing, so that an unreadable file is retried and an
      // invalid file is reported only once.
      this.#version = version;
      this.#users = parseUsers(text);
      this.#wrong = new Set();
      this.#known = new Map([...this.#known].filter(([, { isStill }]) => isStill?.() === true));
    } catch (error) {
      log(
        `keeping the previous user list, because "${file}" cannot be read: ${systemErrorDescription(error)}`,
      );
    }
  }
}

const tooManyAttemptsError = (until: number, why = "Too many failed logins from your address"): HttpError =>
  new HttpError({
    status: 429,
    message: `${why}: try again shortly`,
    headers: { "Retry-After": String(Math.max(1, Math.ceil((until - performance.now()) / 1000))) },
  });

/** Reduces an IPv6 address to its /64, because one client typically has all 2^64 addresses in it. */
export function throttlingKeyOfAddress(address: string): string {
  if (!address.includes(":") || address.includes(".")) return address;
  const [before = [], after = []] = address.split("::").map((part) => part.split(":").filter(Boolean));
  const left = Math.max(0, 8 - before.length - after.length);
  return [...before, ...Array<string>(left).fill("0"), ...after].slice(0, 4).join(":");
}

/** `Basic …` holds `name:password`. `Bearer …` and `token=…` hold a token from `tokenOf`. */
export function credentialsIn(header = ""): Credentials | undefined {
  const [, basic, token] = /^(?:basic\s+([\w+/=-]+)|(?:bearer\s+|token=)(\S+))$/i.exec(header.trim()) ?? [];
  const text = basic === undefined ? (token ?? "") : Buffer.from(basic, "base64").toString("utf8");
  const end = text.indexOf(basic === undefined ? "." : ":");
  if (end < 0) return undefined;
  const name = text.slice(0, end);
  return { name: basic === undefined ? name.replaceAll("~", ".") : name, password: text.slice(end + 1) };
}
