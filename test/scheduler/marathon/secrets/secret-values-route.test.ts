import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import { storeSecretValues } from "../../../../src/cluster/client/secret-values.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const directory = mkdtempSync(join(tmpdir(), "provision-values-"));
writeFileSync(join(directory, "key"), newKeyFile(0));
const marathon = await runMarathon({
  bindIp: "127.0.0.1",
  port: 0,
  hostname: "127.0.0.1",
  detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
  leadership: soleLeadership,
  store: new MemoryStore(),
  secretsKeyFile: join(directory, "key"),
  framework: { user: "nobody", name: "marathon" },
  log: () => undefined,
});
afterAll(async () => {
  await marathon.stop();
  rmSync(directory, { recursive: true });
});

const client = new MarathonClient(marathon.url, new AbortController().signal);
async function store(group: string, value: string, isDryRun = false): Promise<string> {
  const values = [{ label: "PW", value: Buffer.from(value) }];
  return (await storeSecretValues(client, { group, values, isDryRun })).join();
}
async function send(line: string, body?: unknown) {
  const [method, path] = line.split(" ");
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(marathon.url + path, { method, body: text });
  return { status: response.status, text: await response.text() };
}
const appWith = (id: string, source: string) => ({
  id,
  cmd: "serve",
  instances: 0,
  secrets: { pw: { source } },
  env: { PW: { secret: "pw" } },
});

test("a dry-run upload stores nothing, and the secret names that it returns are valid only in another dry run", async () => {
  const name = await store("/dry", "hunter2", true);
  const apps = [appWith("/dry/web", name)];
  expect(await send("PUT /v2/plan", apps)).toMatchObject({ status: 200 });
  expect(await send("PUT /v2/groups/dry?dryRun=true", { apps })).toMatchObject({ status: 200 });
  expect(await send("PUT /v2/groups/dry", { apps })).toMatchObject({ status: 422 });
  expect(await store("/dry", "hunter2")).toBe(name);
  expect(await send("PUT /v2/groups/dry", { apps })).toMatchObject({ status: 200 });
});

test("a rollback that needs a deleted secret value is rejected with a suggested fix, even in a dry run", async () => {
  const old = await store("/back", "one");
  const { version } = JSON.parse((await send("PUT /v2/apps/back/web", appWith("/back/web", old))).text);
  await send("PUT /v2/apps/back/web?force=true", appWith("/back/web", await store("/back", "two")));
  await expect.poll(async () => (await send(`DELETE /v2/secrets/${old}`)).status).toBe(204);
  for (const path of ["apps/back/web", "groups/back", "groups/back?dryRun=true"])
    expect(await send(`PUT /v2/${path}`, { version })).toEqual({
      status: 422,
      text: expect.stringMatching(/is not stored.*Deploy again/),
    });
});

test("a stored value cannot be changed", async () => {
  const name = await store("/fixed", "one");
  expect(await send(`PUT /v2/secrets/${name}`, { value: "two" })).toMatchObject({ status: 409 });
});

test("an upload that is too large for one request returns the names of all its values in order", async () => {
  const values = Array.from({ length: 25 }, (_, n) => ({ label: `f${n}`, value: Buffer.alloc(512 * 1024) }));
  const names = await storeSecretValues(client, { group: "/many", values, isDryRun: true });
  expect(names.map((name) => name.slice(0, -33))).toEqual(values.map(({ label }) => `many/auto/${label}`));
});

const one = { label: "PW", valueBase64: "" };
test.each<[string, unknown, number]>([
  ["JSON", "hunter2", 400],
  ["/group", { group: "shop", values: [] }, 422],
  ["/group", { group: "/shop/..", values: [] }, 422],
  ["dryrun", { group: "/shop", values: [], dryrun: true }, 422],
  ["/values/0/label", { group: "/shop", values: [{ ...one, label: "" }] }, 422],
  ["/values/1/valueBase64", { group: "/shop", values: [one, { ...one, valueBase64: "hunter2" }] }, 422],
  ["512 KiB", { group: "/shop", values: [{ ...one, valueBase64: btoa("x".repeat(512 * 1024 + 1)) }] }, 422],
])("the error for a bad body mentions %s and quotes no value", async (word, body, status) => {
  const response = await send("POST /v2/secret-values", body);
  expect(response).toEqual({ status, text: expect.stringContaining(word) });
  expect(response.text).not.toContain("hunter2");
});

test("`secret list` shows a group's uploaded values as one line, unless --all is given", async () => {
  const names = [await store("/list", "one"), await store("/list", "two")];
  const linesOf = async (...options: string[]) => {
    const io = capturedIo({ env: { PROVISION_MARATHON_URL: marathon.url, XDG_STATE_HOME: directory } });
    await runCommandLine(["secret", "list", ...options], io);
    return io.output().match(/^list\/.*/gm) ?? [];
  };
  expect(await linesOf()).toEqual([expect.stringMatching(/^list\/auto\/\* .* 2 uploaded values$/)]);
  expect((await linesOf("--all")).map((line) => line.split(" ")[0])).toEqual(names.sort());
});
