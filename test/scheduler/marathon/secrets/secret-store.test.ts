import { rmSync, writeFileSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "../../../../src/base/time/clock.ts";
import { NothingChanged } from "../../../../src/scheduler/marathon/model/api-error.ts";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { deletionGraceMs, SecretStore } from "../../../../src/scheduler/marathon/secrets/secret-store.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const directory = await mkdtemp(join(tmpdir(), "provision-secret-store-"));
afterAll(() => rmSync(directory, { recursive: true }));
const keyFile = join(directory, "key");
const key = `provision-secrets-key-1 2026-01-01T00:00:00Z ${"A".repeat(43)}=\n`;
const value = Buffer.from("hunter2");
let store: MemoryStore;
beforeEach(() => {
  store = new MemoryStore();
  writeFileSync(keyFile, key);
});

const open = (holder = "m1", onEnd = vi.fn(), clock = systemClock) =>
  SecretStore.open({ store, holder, keyFile, clock, log: () => undefined, onEnd });
const readable = (secrets: SecretStore) =>
  Object.fromEntries(secrets.describe().map((one) => [one.name, one.readable]));
const put = (node: string, text: string) =>
  store.commit([{ op: "put", key: `/secrets/values/${node}`, value: Buffer.from(text) }]);

/** shop/a with `value`, encrypted with `key`. */
const formatOne =
  '{"format":1,"version":1,"updatedAt":0,"keyId":"66687aadf862bd77","data":"r9qzbUNvbZfkg3F8PHANXjfGjp+sUWsHeKJ/pDl9+hjB41g="}';

test("a secret stored in format 1 can be decrypted, but not if it is copied to another secret's name", async () => {
  await put("shop+a", formatOne);
  await put("blog+a", formatOne);
  const secrets = await open();
  expect(readable(secrets)).toEqual({ "blog/a": false, "shop/a": true });
  expect(await secrets.set("shop/a", value)).toBe("unchanged");
});

test("a damaged record is listed and can be replaced", async () => {
  await put("a", "{");
  const secrets = await open();
  expect(readable(secrets)).toEqual({ a: false });
  await secrets.set("a", value);
  expect(readable(await open())).toEqual({ a: true });
});

test("concurrent writes to one secret each increment its version", async () => {
  const secrets = await open();
  await Promise.all(["1", "2", "3"].map((text) => secrets.set("a", Buffer.from(text))));
  expect((await open()).describe()).toMatchObject([{ version: 3 }]);
});

test("a replaced leader never writes, and its term ends", async () => {
  const onEnd = vi.fn();
  const former = await open("m1", onEnd);
  await open("m2");
  await expect(former.set("a", value)).rejects.toThrow(NothingChanged);
  expect(onEnd).toHaveBeenCalledOnce();
  expect(readable(await open())).toEqual({});
});

test("no secret can be set or read while the key file is missing, and a restored key works without a restart", async () => {
  const secrets = await open();
  await secrets.set("a", value);
  rmSync(keyFile);
  await expect(secrets.set("b", value)).rejects.toMatchObject({ status: 409 });
  expect(readable(secrets)).toEqual({ a: false });
  writeFileSync(keyFile, key);
  expect(readable(secrets)).toEqual({ a: true });
});

test("a backup copy of the key still decrypts secrets that were set after other keys were added to the key file", async () => {
  const secrets = await open();
  await secrets.set("a", value);
  writeFileSync(keyFile, newKeyFile(0) + key + newKeyFile(4e12));
  await secrets.set("b", value);
  writeFileSync(keyFile, key);
  expect(readable(secrets)).toEqual({ a: true, b: true });
});

test("a full store rejects new secrets, but still accepts changes to existing ones", async () => {
  const secrets = await open();
  const results = await Promise.allSettled(
    Array.from({ length: 192 }, (_, n) => secrets.set(`s${n}`, Buffer.alloc(65_536))),
  );
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([{ reason: { status: 422 } }]);
  expect(await secrets.set("s0", Buffer.alloc(65_536, 1))).toBe("updated");
  await secrets.remove("s1", () => undefined);
  expect(await secrets.set("new", Buffer.alloc(65_536))).toBe("created");
  await expect((await open()).set("more", Buffer.alloc(65_536))).rejects.toMatchObject({ status: 422 });
});

const labeled = (...labels: string[]) => labels.map((label) => ({ label, value }));
const labelsIn = (secrets: SecretStore) =>
  secrets.describe().map(({ name }) => name.replace(/.*\/|-.*/g, ""));

test("an uploaded value is deleted only after a full grace period without being used or uploaded again", async () => {
  let now = 0;
  const secrets = await open("m1", vi.fn(), { ...systemClock, monotonic: () => now });
  const cleanUpAt = (time: number, needed = /needed/) => {
    now = time;
    return secrets.deleteUnneeded(() => (name) => needed.test(name));
  };
  await secrets.set("ordinary", value);
  await secrets.addValues("/shop", labeled("again", "briefly", "needed", "unused"));
  await cleanUpAt(0);
  await secrets.addValues("/shop", labeled("again"));
  await cleanUpAt(deletionGraceMs - 1, /needed|briefly/);
  expect(labelsIn(secrets)).toContain("unused");
  await cleanUpAt(deletionGraceMs);
  expect(labelsIn(secrets)).toEqual(["ordinary", "again", "briefly", "needed"]);
  await cleanUpAt(2 * deletionGraceMs);
  expect(labelsIn(await open())).toEqual(["ordinary", "needed"]);
});

test("storing a value again repairs its damaged record", async () => {
  const [name = ""] = await (await open()).addValues("/", labeled("a"));
  await put(name.replace("/", "+"), "{");
  await (await open()).addValues("/", labeled("a"));
  expect(readable(await open())).toEqual({ [name]: true });
});

test("uploaded values that do not fit are rejected together, and never crowd out an ordinary secret", async () => {
  const secrets = await open();
  const large = Array.from({ length: 48 }, (_, n) => ({ label: `f${n}`, value: Buffer.alloc(512 * 1024) }));
  await expect(secrets.addValues("/shop", large)).rejects.toMatchObject({ status: 422 });
  expect(secrets.describe()).toEqual([]);
  await secrets.addValues("/shop", large.slice(1));
  expect(await secrets.set("a", value)).toBe("created");
});
