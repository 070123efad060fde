/** Replaces Marathon's database and app routes with a fake, for each test. */
import { afterEach, vi } from "vitest";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import type { DatabaseOperation, Databases } from "../../../../src/scheduler/databases.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { useTemporaryDirectories } from "../../../support/run-playbook.ts";

const disk = { totalBytes: 2 ** 34, freeBytes: 2 ** 33 };
const healthy = (): Databases => ({
  hosts: [
    { name: "db1", status: { role: "primary", state: "running", disk, unreachableVoters: [] } },
    { name: "db2", status: { role: "replica", state: "streaming", disk, unreachableVoters: [] } },
    { name: "db3", failure: "connection refused" },
  ],
  primary: {
    host: "db1",
    majorVersion: 17,
    replication: "synchronous",
    replicas: [{ host: "db2", isSynchronous: true, lagBytes: 0, lagSeconds: 0 }],
    databases: [
      {
        id: "/shop/db",
        name: "shop",
        owner: "ann",
        bytes: 2 ** 23,
        replaced: [{ name: "shop_old", bytes: 2 ** 22 }],
      },
    ],
    backups: { window: { from: Date.UTC(2027, 0, 1), to: Date.UTC(2027, 0, 5, 12) } },
    operations: [],
  },
});

export const databaseApp = (id: string) => ({
  id,
  instances: 1,
  version: "1",
  labels: { PROVISION_DATABASE: "postgres", PROVISION_COMPOSE_SERVICE: "db" },
});

export function useFakeDatabases() {
  const initial = () => ({
    databases: healthy(),
    apps: [] as object[],
    /** The commands and their bodies. */
    sent: [] as unknown[],
    outcome: { state: "done", message: "Finished" } as Pick<DatabaseOperation, "state" | "message">,
  });
  const fake = {
    ...initial(),
    home: "",
    async provision(words: string | readonly string[], given: Partial<CliIo> = {}) {
      const env = { HOME: fake.home, PROVISION_MARATHON_URL: "http://127.0.0.1:1" };
      const io = capturedIo({ cwd: fake.home, env, ...given });
      const code = await runCommandLine(typeof words === "string" ? words.split(" ") : words, io);
      return { code, out: io.output(), errors: io.errors().replaceAll(/\s+/g, " ") };
    },
  };
  useTemporaryDirectories((home) => {
    Object.assign(fake, initial(), { home });
    vi.spyOn(MarathonClient.prototype, "ask").mockImplementation(async (path, schema, { body }) => {
      if (path === "/v1/jobs") return [];
      const [, command] = /^\/v2\/databases\/(\w+)/.exec(path) ?? [];
      if (command === undefined)
        return schema.parse(
          path === "/v2/databases" ? fake.databases : { apps: fake.apps, app: fake.apps[0] },
        );
      fake.sent.push([command, body]);
      const { primary } = fake.databases;
      const operation = { id: "1", action: command, databases: [], state: "running", message: "Starting" };
      if (["restore", "backup", "verify"].includes(command))
        primary?.operations.push({ ...operation, ...fake.outcome } as DatabaseOperation);
      const isNew = !primary?.databases.some(({ id }) => id === (body as { id?: string }).id);
      return schema.parse({ ...operation, isNew, primary: "db2" });
    });
  });
  afterEach(() => vi.restoreAllMocks());
  return fake;
}
