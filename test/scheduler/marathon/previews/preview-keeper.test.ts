import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../../src/base/time/clock.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { callMarathon } from "../support/loopback-marathon.ts";

const id = "/previews/shop/pr-1";
const claim = { salt: "12345678", isNew: true, lifetimeSeconds: 3_600, hasPassword: true };
const run = { cmd: "x", cpus: 1, mem: 32, disk: 0 };

/** Returns a function that starts a leader on one store, with its clock ahead by `aheadMs`. */
function leaders() {
  const [directory, store] = [mkdtempSync(join(tmpdir(), "provision-previews-")), new MemoryStore()];
  writeFileSync(join(directory, "key"), newKeyFile(0));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return async (aheadMs = 0) => {
    const marathon = await runMarathon({
      bindIp: "127.0.0.1",
      port: 0,
      hostname: "127.0.0.1",
      detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
      leadership: soleLeadership,
      store,
      secretsKeyFile: join(directory, "key"),
      framework: { user: "nobody", name: "marathon" },
      clock: { ...systemClock, now: () => systemClock.now() + aheadMs },
      log: () => undefined,
    });
    onTestFinished(marathon.stop);
    await vi.waitUntil(() => marathon.isLeading);
    return { ...marathon, ask: (line: string, json?: unknown) => callMarathon(marathon, line, json) };
  };
}

test("a later leader removes an expired preview with its apps, jobs and secrets, and keeps those of others", async () => {
  const start = leaders();
  const first = await start();
  await first.ask(`PUT /v2/previews${id}`, claim);
  for (const name of [
    "previews/shop/key",
    "previews/shop/pr-1/own",
    "previews/shop/pr-1/lent",
    "previews/shop/pr-10/key",
  ])
    await first.ask(`PUT /v2/secrets/${name}`, { value: "x" });
  await first.ask("POST /v2/secret-values", { group: id, values: [{ label: "a", valueBase64: "" }] });
  await first.ask("POST /v2/apps", { id: `${id}/web`, ...run, labels: { PROVISION_PREVIEW: id } });
  await first.ask("POST /v2/apps", {
    id: "/shop/web",
    ...run,
    secrets: { a: { source: "previews/shop/pr-1/lent" } },
  });
  await first.ask("POST /v1/jobs", { id: "previews.shop.pr-1.mail", run });
  await first.ask("POST /v1/jobs", {
    id: "shop.mail",
    run,
    dependencies: [{ id: "previews.shop.pr-1.mail" }],
  });
  await first.stop();
  const { ask } = await start(3_600_000);
  await expect.poll(async () => (await ask("GET /v2/previews")).previews, { timeout: 10_000 }).toEqual([]);
  expect((await ask("GET /v2/apps")).apps).toMatchObject([{ id: "/shop/web" }]);
  expect(await ask("GET /v1/jobs")).toMatchObject([{ id: "shop.mail" }]);
  expect((await ask("GET /v2/secrets")).secrets.map(({ name }) => name)).toEqual([
    "previews/shop/key",
    "previews/shop/pr-1/lent",
    "previews/shop/pr-10/key",
  ]);
  expect(await ask(`DELETE /v2/previews${id}`)).toEqual({ existed: false });
});

test.each([
  ["POST /v1/jobs", { id: "previews.shop.pr-1.mail", run }, "has jobs and is not a preview"],
  [`PUT /v2/secrets${id}/key`, { value: "x" }, "has secrets and is not a preview"],
])("after %s, the group cannot become a preview", async (line, body, text) => {
  const { ask } = await leaders()();
  await ask(line, body);
  await expect(ask(`PUT /v2/previews${id}`, claim)).rejects.toThrow(text);
});

test("only a preview can be removed as one", async () => {
  const { ask } = await leaders()();
  await ask("POST /v2/apps", { id: `${id}/web`, ...run });
  await expect(ask(`DELETE /v2/previews${id}`)).rejects.toThrow("is not a preview, so nothing was removed");
  for (const other of ["/shop", "/previews/shop", `${id}/web`])
    await expect(ask(`DELETE /v2/previews${other}`)).rejects.toThrow("is not the ID of a preview");
});
