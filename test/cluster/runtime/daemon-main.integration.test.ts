/** The entry point of the bundle that hosts run. Roles and systemd rely on its exit code. */
import { expect, test } from "vitest";
import { DaemonUnderTest } from "../../support/daemon.ts";

const names = ["mesos-master", "mesos-slave", "marathon", "haproxy-bridge", "cluster-backup", "backup-store"];

async function started(word: string, preload?: string): Promise<[number | null, string]> {
  const daemon = new DaemonUnderTest(word, [], { preload });
  return [(await daemon.ended).code, daemon.output];
}

test("--self-check loads every daemon", async () => {
  expect(await started("--self-check")).toEqual([0, `node ${process.version}: ${names.join(", ")}\n`]);
});

test("an unknown daemon name fails and lists the valid names", async () => {
  expect(await started("zookeeper")).toEqual([1, expect.stringContaining(names.join(" | "))]);
});

test("a daemon that cannot be loaded fails with the reason", async () => {
  const cutShort = `import { registerHooks } from "node:module";
registerHooks({ load: (url, context, next) => { if (url.includes("/scheduler/")) throw new Error("cut short"); return next(url, context); } });`;
  expect(await started("--self-check", cutShort)).toEqual([1, expect.stringContaining("cut short")]);
});
