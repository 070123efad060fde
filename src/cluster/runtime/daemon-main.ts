/**
 * The entry point of the daemons' bundle on the hosts: `node daemons.mjs mesos-master …`. The first argument selects
 * the daemon, which receives the remaining arguments. This bundle must include nothing from provisioning/.
 */

import { writeFile } from "node:fs/promises";
import { errorText } from "../../base/errors/error-text.ts";
import { exitWhenIdle } from "../../base/process/exit.ts";
import { startWatchdog } from "../../scheduler/watchdog.ts";

type Main = (argv: readonly string[], env: Readonly<Record<string, string | undefined>>) => Promise<number>;

const daemons: Readonly<Record<string, () => Promise<Main>>> = {
  "mesos-master": async () => (await import("../../scheduler/mesos/master/main.ts")).masterMain,
  "mesos-slave": async () => (await import("../../scheduler/mesos/agent/main.ts")).agentMain,
  marathon: async () => (await import("../../scheduler/marathon/main.ts")).marathonMain,
  "haproxy-bridge": async () => (await import("../../scheduler/haproxy-bridge/main.ts")).bridgeMain,
  "cluster-backup": async () => (await import("../../scheduler/marathon/backup/main.ts")).backupMain,
  "backup-store": async () => (await import("../../scheduler/backup-store/main.ts")).storeMain,
};

/** Loads every daemon, so that a truncated bundle is never installed under its final name. */
async function selfCheck(): Promise<number> {
  for (const load of Object.values(daemons)) await load();
  process.stdout.write(`node ${process.version}: ${Object.keys(daemons).join(", ")}\n`);
  return 0;
}

async function main([name, ...argv]: readonly string[]): Promise<number> {
  if (name === "--self-check") return await selfCheck();
  const load = name === undefined ? undefined : daemons[name];
  if (name === undefined || load === undefined) {
    process.stderr.write(`usage: daemons.mjs ${Object.keys(daemons).join(" | ")} [--flag=value …]\n`);
    return 1;
  }
  // Name the process after the daemon, or ss and top would show it as "MainThread". Setting process.title would also
  // overwrite the arguments.
  await writeFile("/proc/self/comm", name).catch(() => undefined);
  const run = await load();
  if (name !== "cluster-backup" && name !== "backup-store") startWatchdog(name);
  return await run(argv, process.env);
}

const exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`${errorText(error)}\n`);
  return 1;
});
await exitWhenIdle(exitCode);
