import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { soleLeadership } from "../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../src/scheduler/marathon/marathon.ts";
import { newKeyFile } from "../../../src/scheduler/marathon/secrets/keyring.ts";
import { deletionGraceMs } from "../../../src/scheduler/marathon/secrets/secret-store.ts";
import { MemoryStore } from "../../support/memory-store.ts";

test("the leader deletes uploaded secret values that no app or job uses", async () => {
  const directory = mkdtempSync(join(tmpdir(), "provision-term-"));
  writeFileSync(join(directory, "key"), newKeyFile(0));
  let skippedMs = 0;
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const marathon = await runMarathon({
    bindIp: "127.0.0.1",
    port: 0,
    hostname: "127.0.0.1",
    detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
    leadership: soleLeadership,
    store: new MemoryStore(),
    secretsKeyFile: join(directory, "key"),
    framework: { user: "nobody", name: "marathon" },
    clock: { ...systemClock, monotonic: () => systemClock.monotonic() + skippedMs },
    log: () => undefined,
  });
  onTestFinished(async () => {
    await marathon.stop();
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const ask = async (path: string, body?: object) =>
    (await fetch(marathon.url + path, body && { method: "POST", body: JSON.stringify(body) })).json();
  const stored = async () => (await ask("/v2/secrets")).secrets.map(({ name }) => name);

  const values = ["app", "job", "unused"].map((label) => ({ label, valueBase64: "" }));
  const { names } = await ask("/v2/secret-values", { group: "/", values });
  const using = (source: string) => ({ cmd: "x", cpus: 1, mem: 32, disk: 0, secrets: { key: { source } } });
  await ask("/v2/apps", { id: "web", instances: 0, ...using(names[0]) });
  await ask("/v1/jobs", { id: "job", run: using(names[1]) });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await stored()).toEqual(names);
  skippedMs = deletionGraceMs;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await stored()).toEqual(names.slice(0, 2));
});
