/** A real PostgreSQL that containers reach on Docker's gateway, behind a fake of the control service. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { type AddressInfo, connect, createServer as createTcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { initPendingComment } from "../../../../src/scheduler/databases.ts";
import { TestCa } from "../../../support/certificates.ts";
import { asPostgres, startPostgresql } from "../../../support/database-servers.ts";

type Body = Record<"id" | "name" | "owner" | "password" | "staged", string> & { dryRun?: boolean };

export async function startDatabaseHost() {
  const directory = mkdtempSync(join(tmpdir(), "database-host-"));
  const postgres = await startPostgresql(directory);
  const sql = (input: string, database = "postgres"): string =>
    execFileSync(
      asPostgres[0],
      [...asPostgres.slice(1), "psql", "-XAtq", "-vON_ERROR_STOP=1", "-h", directory, database],
      { input, cwd: "/", stdio: "pipe" },
    )
      .toString()
      .trim();
  const majorVersion = Math.floor(Number(sql("show server_version_num")) / 10_000);
  const services = new Map<string, Body>();
  const active = new Set<string>();
  let counter = 0;
  const commands: Record<string, (body: Body) => object> = {
    status: () => ({
      role: "primary",
      state: "running",
      disk: { totalBytes: 2, freeBytes: 1 },
      unreachableVoters: [],
      primary: {
        majorVersion,
        replication: "synchronous",
        replicas: [],
        backups: {},
        operations: [],
        databases: [...active].map((id) => ({ ...services.get(id), bytes: 0, replaced: [] })),
      },
    }),
    password: ({ id, password }) => ({
      done: sql(`alter role ${services.get(id)?.owner} password '${password}'`),
    }),
    stage(body) {
      if (!services.has(body.id)) sql(`create role ${body.owner} login password '${body.password}'`);
      services.set(body.id, body);
      sql(`create database staged_${++counter} owner ${body.owner}`);
      return { staged: `staged_${counter}` };
    },
    activate({ id, staged }) {
      const { name } = services.get(id) ?? {};
      const replaced = active.has(id) ? `replaced_${counter}` : undefined;
      if (replaced) sql(`alter database ${name} rename to ${replaced}`);
      sql(`alter database ${staged} rename to ${name}`);
      active.add(id);
      return { replaced };
    },
    create(body) {
      const isNew = !active.has(body.id);
      if (isNew && !body.dryRun) {
        commands["activate"]?.({ ...body, ...commands["stage"]?.(body) });
        sql(`comment on database ${body.name} is '${initPendingComment}'`);
      }
      return { isNew };
    },
  };
  const ca = new TestCa();
  const keys = ca.certify({ role: "master", names: "IP:127.0.0.1" });
  const pem = readFileSync(join(keys, "host.pem"));
  const control = createServer({ key: pem, cert: pem }, async (request, response) => {
    const reply = commands[request.url?.slice(1) ?? ""]?.((await json(request)) as Body);
    response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(reply));
  });
  // Until its first restart, Docker reports no gateway for its default network (moby/moby#26799).
  const [bridge] = JSON.parse(execFileSync("ip", ["-json", "-4", "address", "show", "docker0"]).toString());
  const gateway: string = bridge.addr_info[0].local;
  const proxy = createTcpServer((client) => {
    const server = connect(join(directory, ".s.PGSQL.5432"));
    client
      .on("error", () => server.destroy())
      .pipe(server.on("error", () => client.destroy()))
      .pipe(client);
  });
  await Promise.all([
    once(control.listen(0, "127.0.0.1"), "listening"),
    once(proxy.listen(5432, gateway), "listening"),
  ]);
  const settingsFile = join(directory, "marathon.json");
  const ports = { postgres: 956, health: 957, control: (control.address() as AddressInfo).port };
  const files = { certificateFile: join(keys, "host.pem"), caFile: join(keys, "ca.pem") };
  writeFileSync(settingsFile, JSON.stringify({ format: 1, hosts: { db1: "127.0.0.1" }, ports, ...files }));
  async function stop(): Promise<void> {
    control.close();
    proxy.close();
    await postgres.stop();
    rmSync(directory, { recursive: true });
    ca.remove();
  }
  /** Leaves the service without a database, as new hosts do. */
  function lose(id: string): void {
    sql(`drop database ${services.get(id)?.name} with (force)`);
    active.delete(id);
  }
  return { sql, lose, gateway, settingsFile, stop };
}
