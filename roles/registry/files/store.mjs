/**
 * Manages the images on one registry host. Only root can reach the registry's socket, so every write goes through here.
 *
 * usage: store.mjs SETTINGS COMMAND [ARGUMENT…]. Each command prints lines of JSON.
 *
 * - `accept LEASE TAG…` protects the tags from pruning, prints {port, token, tags}, and relays connections that start
 *   with the token to the registry until stdin closes.
 * - `sync [--from=ADDRESS]… [TAG…]` copies missing images from the other hosts, and prints {copied}.
 * - `status [LEASE]` releases the lease, and prints {now, tags, isPruneDue}.
 * - `prune SINCE TAG…` removes the images that are not listed and had no lease at any time after SINCE. It prints
 *   {removed}, and `isBusy` if a write prevented it.
 * - `lease LEASE TAG…` protects the tags from pruning, and prints {tags}.
 * - `missing SCOPE DIGEST…` prints {missing}, the blobs that have to be uploaded.
 * - `append SCOPE UPLOAD [DIGEST]` adds stdin to an upload, or to a new one if UPLOAD is "-", and prints {upload}. With
 *   DIGEST, it completes the blob.
 * - `publish SCOPE TAG CONFIG LAYER…` makes an image of blobs, each given as DIGEST:SIZE. It never replaces an image.
 * - `serve` runs one command that arrives as an HTTP request on stdin. The body is a JSON array of words, a line break
 *   and the command's input.
 *
 * SCOPE "-" has all blobs. Any other scope has only those that were uploaded to it, so knowing a digest gives no access.
 *
 * A failure prints {error, isFull}. Writers share a lock that `prune` needs for itself, because Docker's garbage
 * collector would delete the layers of an unfinished push.
 */
import { spawnSync } from "node:child_process";
import { randomBytes, timingSafeEqual } from "node:crypto";
import * as fs from "node:fs";
import http from "node:http";
import { connect, createServer, Socket } from "node:net";
import { join } from "node:path";
import { pipeline, Readable, Transform } from "node:stream";
import { buffer } from "node:stream/consumers";
import { parseArgs } from "node:util";

/**
 * @typedef {object} Settings
 * @property {string} directory
 * @property {string} socket
 * @property {string} program The docker-registry binary.
 * @property {string} config Its configuration file.
 * @property {number} maxSizeGb
 * @property {number} minFreeGb
 * @property {string[]} peers The addresses of the other registry hosts.
 * @property {number} port
 * @property {string} tlsDirectory Empty without TLS.
 */
/** @typedef {{ method?: string, headers?: Record<string, string | number>, body?: Buffer | NodeJS.ReadableStream }} Request */
/** @typedef {(path: string, request?: Request) => Promise<http.IncomingMessage>} Registry */

const [settingsFile = "", ...argv] = process.argv.slice(2);
/** @type {Settings} */
const settings = JSON.parse(fs.readFileSync(settingsFile, "utf8"));
const storage = join(settings.directory, "storage");
const leases = join(settings.directory, "leases");
const lastPrune = join(settings.directory, "last-prune");
/** Touched by uploads through `serve`, which hold no lock between their requests. */
const uploading = join(settings.directory, "uploading");
const repository = "provision/build";
const api = `/v2/${repository}`;
const scopes = "provision/scopes";

/** How long the images of a deploy that never finished are protected. */
const leaseMs = 6 * 3_600_000;
const silenceMs = 60_000;
const uploadGapMs = 300_000;
const lockWaitSeconds = 600;
/** Finding the needed images takes many requests to Marathon, so it waits for this many new images or for a day. */
const imagesPerPrune = 5;
const pruneIntervalMs = 24 * 3_600_000;
/** The disk is measured again after this many bytes, because others write to it too. */
const measureEveryBytes = 64 * 2 ** 20;
const manifestType = "application/vnd.docker.distribution.manifest.v2+json";
const manifestTypes = [
  manifestType,
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.oci.image.index.v1+json",
].join(", ");

const isServing = argv[0] === "serve";
const [[command = "", ...words], input] = isServing ? await readRequest() : [argv, undefined];

/** Reads the one request of a connection that systemd has accepted. @returns {Promise<[string[], Readable]>} */
async function readRequest() {
  setTimeout(() => process.exit(1), 60 * silenceMs);
  const socket = new Socket({ fd: 0 }).on("close", () => process.exit(1));
  /** @type {Buffer} */
  const body = await new Promise((resolve) =>
    http.createServer((request) => resolve(buffer(request))).emit("connection", socket),
  );
  const end = body.indexOf("\n");
  return [JSON.parse(String(body.subarray(0, end))), Readable.from([body.subarray(end + 1)])];
}

/** Synchronous, because the process may exit next. @type {(value: object) => void} */
function print(value) {
  const line = `${JSON.stringify(value)}\n`;
  const head = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${Buffer.byteLength(line)}\r\n\r\n`;
  if (isServing) fs.writeSync(0, head + line);
  else fs.writeSync(1, line);
}

/** @type {(error: string, isFull?: boolean) => never} */
const fail = (error, isFull = false) => {
  if (isFull) fs.rmSync(uploading, { force: true });
  print({ error, isFull });
  process.exit(1);
};

/** Takes the lock until this process exits. @type {(...options: string[]) => boolean} */
function lock(...options) {
  const file = fs.openSync(join(settings.directory, "lock"), "a", 0o600);
  return spawnSync("flock", [...options, "3"], { stdio: ["ignore", "ignore", "inherit", file] }).status === 0;
}

function lockShared() {
  if (!lock("-s", "-w", String(lockWaitSeconds))) fail("timed out waiting for the removal of old images");
}

let allowedBytes = 0;

/** A stream that exits the process instead of passing more bytes than the disk limits allow. */
const withinDiskLimits = () =>
  new Transform({
    transform(chunk, _, done) {
      if (allowedBytes < chunk.length) allowedBytes = measureRoom(chunk.length);
      allowedBytes -= chunk.length;
      done(null, chunk);
    },
  });

/** @type {(neededBytes: number) => number} */
function measureRoom(neededBytes) {
  const { maxSizeGb, minFreeGb } = settings;
  const { bavail, bsize } = fs.statfsSync(storage);
  const usedBytes = Number.parseInt(String(spawnSync("du", ["-sb", `${storage}/`]).stdout), 10);
  const [belowLimit, aboveReserve] = [maxSizeGb * 2 ** 30 - usedBytes, bavail * bsize - minFreeGb * 2 ** 30];
  if (!(belowLimit >= neededBytes)) fail(`the images would exceed registry_max_size_gb (${maxSizeGb})`, true);
  if (aboveReserve < neededBytes)
    fail(`the disk would have less free space than registry_min_free_gb (${minFreeGb})`, true);
  return Math.min(belowLimit, aboveReserve, measureEveryBytes);
}

/** Rejects any status but success and 404. @type {(client: Pick<typeof http, "request">, options: object) => Registry} */
const registryAt =
  (client, options) =>
  (path, { body, ...request } = {}) =>
    new Promise((resolve, reject) => {
      const sent = client.request({ ...options, ...request, path, timeout: silenceMs }, (response) => {
        const { statusCode = 0 } = response;
        if (statusCode < 300 || (statusCode === 404 && body === undefined)) resolve(response);
        else reject(new Error(`${sent.method} ${path.split("?")[0]} returned HTTP ${statusCode}`));
      });
      sent.on("error", reject).on("timeout", () => sent.destroy(new Error("timed out")));
      if (body === undefined || Buffer.isBuffer(body)) sent.end(body);
      else pipeline(body, withinDiskLimits(), sent, (error) => error && reject(error));
    });

const local = registryAt(http, { socketPath: settings.socket });

/** @type {(host: string) => Promise<Registry>} */
async function peerAt(host) {
  const { port, tlsDirectory } = settings;
  if (tlsDirectory === "") return registryAt(http, { host, port });
  const [key, ca] = ["host.pem", "ca.pem"].map((name) => fs.readFileSync(join(tlsDirectory, name)));
  const tls = { key, cert: key, ca, checkServerIdentity: () => undefined };
  return registryAt(await import("node:https"), { host, port, ...tls });
}

/** @type {(registry: Registry) => Promise<string[]>} */
async function tagsOf(registry) {
  const { tags } = JSON.parse(String(await buffer(await registry(`${api}/tags/list`))));
  return (tags ?? []).filter((/** @type {string} */ tag) => /^[0-9a-f]+$/.test(tag));
}

/** @param {Registry} registry @param {string} name A tag or a digest. */
async function manifestOf(registry, name) {
  const response = await registry(`${api}/manifests/${name}`, { headers: { Accept: manifestTypes } });
  const bytes = await buffer(response);
  if (response.statusCode === 404) return undefined;
  const { config = [], layers = [], manifests = [] } = JSON.parse(String(bytes));
  /** @type {(all: { digest: string }[]) => string[]} */
  const digestsOf = (all) => all.map(({ digest }) => encodeURIComponent(digest).replace("%3A", ":"));
  return {
    bytes,
    type: String(response.headers["content-type"]),
    digest: String(response.headers["docker-content-digest"]),
    blobs: digestsOf([config, layers].flat()),
    children: digestsOf(manifests),
  };
}

/** Writes the manifest last, so that an image is either whole or absent. @type {(peer: Registry, name: string) => Promise<void>} */
async function copyImage(peer, name) {
  const manifest = await manifestOf(peer, name);
  if (manifest === undefined) return;
  for (const child of manifest.children) await copyImage(peer, child);
  for (const digest of manifest.blobs) {
    if ((await local(`${api}/blobs/${digest}`, { method: "HEAD" })).resume().statusCode !== 404) continue;
    const { location } = (await local(`${api}/blobs/uploads/`, { method: "POST" })).resume().headers;
    const body = await peer(`${api}/blobs/${digest}`);
    (await local(`${location}&digest=${digest}`, { method: "PUT", body })).resume();
  }
  const headers = { "Content-Type": manifest.type };
  (await local(`${api}/manifests/${name}`, { method: "PUT", headers, body: manifest.bytes })).resume();
}

async function sync() {
  const options = /** @type {const} */ ({ from: { type: "string", multiple: true } });
  const { values, positionals: wanted } = parseArgs({ args: words, options, allowPositionals: true });
  lockShared();
  const before = await tagsOf(local);
  const failures = [];
  for (const address of values.from ?? settings.peers) {
    try {
      const peer = await peerAt(address);
      const present = await tagsOf(local);
      for (const tag of wanted.length > 0 ? wanted : await tagsOf(peer))
        if (!present.includes(tag)) await copyImage(peer, tag);
    } catch (error) {
      failures.push(`cannot copy images from ${address}: ${/** @type {Error} */ (error).message}`);
    }
  }
  if (failures.length > 0) fail(failures.join("; "));
  print({ copied: (await tagsOf(local)).filter((tag) => !before.includes(tag)) });
}

/** A lease is a file that lists tags. Its modification time is when it ends. @type {(name: string, atMs: number) => void} */
const endLeaseAt = (name, atMs) => fs.utimesSync(join(leases, name), new Date(), new Date(atMs));

/** Returns the tags that the host has. */
function takeLease() {
  const [name = "", ...wanted] = words;
  lockShared();
  fs.mkdirSync(leases, { recursive: true, mode: 0o700 });
  fs.writeFileSync(join(leases, name), wanted.join("\n"));
  endLeaseAt(name, Date.now() + leaseMs);
  return tagsOf(local);
}

const lease = async () => print({ tags: await takeLease() });

/** @type {(scope: string) => string} */
const repositoryOf = (scope) => (scope === "-" ? repository : `${scopes}/${scope}`);

async function missing() {
  const [scope = "", ...digests] = words;
  const found = await Promise.all(
    digests.map((digest) => local(`/v2/${repositoryOf(scope)}/blobs/${digest}`, { method: "HEAD" })),
  );
  print({ missing: digests.filter((_, index) => found[index]?.statusCode === 404) });
}

async function append() {
  const [scope = "", upload = "", digest] = words;
  lockShared();
  if (isServing) fs.writeFileSync(uploading, "");
  const uploads = `/v2/${repositoryOf(scope)}/blobs/uploads/`;
  const path =
    upload === "-" ? (await local(uploads, { method: "POST" })).headers.location : uploads + upload;
  const body = input ?? process.stdin;
  const headers = { "Content-Type": "application/octet-stream" };
  const response = await (digest === undefined
    ? local(`${path}`, { method: "PATCH", headers, body })
    : local(`${path}&digest=${digest}`, { method: "PUT", headers, body }));
  print({ upload: digest === undefined ? response.headers.location?.slice(uploads.length) : "-" });
}

async function publish() {
  const [scope = "", tag = "", ...given] = words;
  lockShared();
  fs.rmSync(uploading, { force: true });
  if ((await tagsOf(local)).includes(tag)) return print({});
  const [config, ...layers] = given.map((word, index) => ({
    mediaType: `application/vnd.docker.${index === 0 ? "container.image.v1+json" : "image.rootfs.diff.tar.gzip"}`,
    digest: word.slice(0, word.lastIndexOf(":")),
    size: Number(word.split(":").at(-1)),
  }));
  for (const { digest } of config === undefined ? [] : [config, ...layers]) {
    const mount = `${api}/blobs/uploads/?mount=${digest}&from=${repositoryOf(scope)}`;
    if ((await local(mount, { method: "POST" })).resume().statusCode !== 201)
      fail(`the layer ${digest} was not uploaded, or was removed meanwhile`);
  }
  const body = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: manifestType, config, layers }));
  await local(`${api}/manifests/${tag}`, { method: "PUT", headers: { "Content-Type": manifestType }, body });
  print({});
}

async function accept() {
  const tags = await takeLease();
  // Other users and tasks on this host can connect to the port too.
  const token = Buffer.from(randomBytes(16).toString("hex"));
  const server = createServer((client) => {
    client.on("error", () => client.destroy());
    client.on("readable", function checkToken() {
      const given = client.read(token.length);
      if (given === null) return;
      client.off("readable", checkToken);
      if (given.length !== token.length || !timingSafeEqual(given, token)) return void client.destroy();
      pipeline(client, withinDiskLimits(), connect(settings.socket), client, () => client.destroy());
    });
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  print({ port, token: String(token), tags });
  // The controller sends heartbeats. One that has lost its network must not keep the lock.
  const timer = setTimeout(() => process.exit(1), silenceMs);
  await new Promise((resolve) => process.stdin.on("data", () => timer.refresh()).on("end", resolve));
}

async function status() {
  const [lease] = words;
  // Ending it just before `now` lets the caller's own prune ignore it, but not one that asked Marathon earlier.
  const now = Date.now();
  if (lease !== undefined && fs.existsSync(join(leases, lease))) endLeaseAt(lease, now - 2);
  const tags = await tagsOf(local);
  const last = fs.statSync(lastPrune, { throwIfNoEntry: false });
  const isPruneDue =
    last === undefined ||
    now - last.mtimeMs > pruneIntervalMs ||
    tags.length >= Number(fs.readFileSync(lastPrune, "utf8")) + imagesPerPrune;
  print({ now, tags, isPruneDue });
}

/** Returns the tags that had a lease after `sinceMs`, and deletes leases that ended long ago. @type {(sinceMs: number) => string[]} */
const leasedTags = (sinceMs) =>
  (fs.existsSync(leases) ? fs.readdirSync(leases) : []).flatMap((name) => {
    const { mtimeMs: endMs } = fs.statSync(join(leases, name));
    if (endMs < sinceMs - leaseMs) fs.rmSync(join(leases, name));
    return endMs < sinceMs ? [] : fs.readFileSync(join(leases, name), "utf8").split("\n");
  });

/** Runs a program as the registry's user, who controls the files that it deletes. @type {(...argv: string[]) => void} */
function runAsOwner(program = "", ...args) {
  const { uid, gid } = fs.statSync(storage);
  const { status, stderr } = spawnSync(program, args, {
    uid,
    gid,
    cwd: "/",
    stdio: ["ignore", "ignore", "pipe"],
  });
  if (status !== 0) fail(`${program} failed: ${String(stderr).trim().split("\n").at(-1)}`);
}

async function prune() {
  const [since, ...needed] = words;
  const isUploading =
    Date.now() - (fs.statSync(uploading, { throwIfNoEntry: false })?.mtimeMs ?? 0) < uploadGapMs;
  if (isUploading || !lock("-x", "-w", "1")) return print({ removed: [], isBusy: true });
  const kept = new Set([...needed, ...leasedTags(Number(since))]);
  const tags = await tagsOf(local);
  const [keptDigests, otherDigests] = [new Set(), new Set()];
  for (const tag of tags) {
    const manifest = await manifestOf(local, tag);
    for (const digest of manifest === undefined ? [] : [manifest.digest, ...manifest.children])
      (kept.has(tag) ? keptDigests : otherDigests).add(digest);
  }
  for (const digest of otherDigests)
    if (!keptDigests.has(digest)) (await local(`${api}/manifests/${digest}`, { method: "DELETE" })).resume();
  const cwd = join(storage, "docker/registry/v2/repositories");
  /** @type {(name: string) => string[]} */
  const findAll = (name) => fs.globSync(`{${repository},${scopes}/*}/${name}`, { cwd });
  runAsOwner("rm", "-rf", ...findAll("_uploads").map((path) => join(cwd, path)));
  if (findAll("_layers").length > 0) runAsOwner(settings.program, "garbage-collect", settings.config);
  const left = await tagsOf(local);
  fs.writeFileSync(lastPrune, String(left.length));
  print({ removed: tags.filter((tag) => !left.includes(tag)) });
}

const commands = new Map(Object.entries({ accept, sync, status, prune, lease, missing, append, publish }));
const run = commands.get(command);
if (run === undefined)
  fail(`unknown command "${command}"; the commands are ${[...commands.keys()].join(", ")}`);
await run().catch((error) =>
  fail(error.syscall === "connect" ? "provision-registry.service is not running" : error.message),
);
process.exit(0);
