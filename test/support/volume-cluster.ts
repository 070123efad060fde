/** Real daemons on loopback with two agents and a restic repository, and a PostgreSQL app that inserts rows. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { withRepository } from "../../src/scheduler/marathon/backup/repository-commands.ts";
import { readBackupSettings, repositoriesForAgents } from "../../src/scheduler/restic/backup-settings.ts";
import { removeContainersOf, removeNetworksOf, whyNoBusyboxImage } from "./busybox-image.ts";
import type { DaemonUnderTest } from "./daemon.ts";
import { whyNoPostgresql } from "./database-servers.ts";
import { killTasksIn } from "./kill-tasks.ts";
import { useCheapKeys } from "./restic-keys.ts";
import { eventually, finished, TlsCluster, waitOptions } from "./tls-cluster.ts";
import { freePorts } from "./zookeeper.ts";

const pathOf = (program: string): string =>
  spawnSync("sh", ["-c", `command -v ${program}`], { encoding: "utf8" }).stdout.trim();

/** Returns all of stdout. `runProgram` keeps only its end. */
async function outputOf(program: string, args: string[], { env = process.env, stdin = "" }): Promise<string> {
  const child = spawn(program, args, { env });
  child.stdin.on("error", () => undefined).end(stdin);
  const { code, stdout, stderr } = await finished(child);
  expect(code, stderr).toBe(0);
  return stdout;
}

export const whyNoRestic = pathOf("restic") && pathOf("rsync") ? undefined : "they need restic and rsync";
export const whyNoVolumeCluster = whyNoRestic ?? whyNoBusyboxImage ?? whyNoPostgresql;

export const backupPassword = "correct-horse-battery";
export const postgresImage = "provision-test/postgres";
const [bin = ""] = globSync("/usr/lib/postgresql/*/bin");

export const database = (id: string, labels: Record<string, string> = {}, size = 100) => ({
  id,
  mem: 256,
  labels,
  portDefinitions: undefined,
  env: { POSTGRES_PASSWORD: { secret: "password" } },
  secrets: { password: { source: "shop/password" } },
  networks: [{ mode: "container/bridge" }],
  taskKillGracePeriodSeconds: 60,
  healthChecks: [
    {
      protocol: "COMMAND",
      command: { value: "pg_isready -h 127.0.0.1" },
      delaySeconds: 0,
      intervalSeconds: 2,
    },
  ],
  container: {
    docker: { image: postgresImage, parameters: [{ key: "pull", value: "never" }] },
    portMappings: [{ containerPort: 5432, hostPort: 0 }],
    volumes: [
      { containerPath: "data", mode: "RW", persistent: { size } },
      { containerPath: "/var/lib/postgresql/data", hostPath: "data", mode: "RW" },
    ],
  },
});

export class VolumeCluster extends TlsCluster {
  readonly repository = join(this.directory, "repository");
  readonly #gate = join(this.directory, "gate");
  readonly #agents = new Map<string, { readonly flags: readonly string[]; daemon?: DaemonUnderTest }>();
  readonly #path = process.env["PATH"];

  /** `firstPort` begins a range of 40 task ports. */
  async startWithAgents(firstPort: number, diskMiB = 2000, names = ["agent1", "agent2"]): Promise<void> {
    this.#installGates();
    const script = join(import.meta.dirname, "postgres-image.sh");
    await Promise.all([
      runProgram("sh", ["-c", 'docker image inspect "$1" >/dev/null || sh "$0" "$1"', script, postgresImage]),
      this.startWithoutAgent(),
      this.useRepository().then(() => this.#useCheapKeys()),
    ]);
    for (const [index, port] of (await freePorts(names.length)).entries()) {
      const [name, from] = [names[index] ?? "", firstPort + 20 * index];
      const flags = [
        ...[
          "--ip=127.0.0.1",
          `--hostname=${name}`,
          `--port=${port}`,
          `--masters=127.0.0.1:${this.ports.master}`,
        ],
        ...[`--tls_dir=${this.certifyAgent(name)}`, `--work_dir=${this.workDirOf(name)}`],
        ...[
          "--containerizers=docker,mesos",
          `--resources=cpus:2;mem:2048;disk:${diskMiB};ports:[${from}-${from + 19}]`,
        ],
      ];
      this.#agents.set(name, { flags });
    }
    await Promise.all([...this.#agents.keys()].map((name) => this.startAgent(name)));
    await this.succeed(["secret", "set", "shop/password"], "hunter2");
  }

  /** Puts wrappers around rsync and restic, which wait while their arguments match the pattern in the gate file. */
  #installGates(): void {
    const directory = join(this.directory, "bin");
    mkdirSync(directory);
    for (const program of ["rsync", "restic"]) {
      const script = `#!/bin/sh
while pattern=$(cat ${this.#gate} 2>/dev/null); do
  case "${program} $*" in $pattern) : >${this.#gate}.reached; sleep 0.1 ;; *) break ;; esac
done
exec ${pathOf(program)} "$@"
`;
      writeFileSync(join(directory, program), script, { mode: 0o755 });
    }
    process.env["PATH"] = `${directory}:${this.#path}`;
  }

  /** Holds up the matching runs of rsync or restic. Returns functions that wait for one, and that let them go on. */
  gate(pattern: string) {
    rmSync(`${this.#gate}.reached`, { force: true });
    writeFileSync(this.#gate, pattern);
    return {
      reached: () => expect.poll(() => existsSync(`${this.#gate}.reached`), waitOptions).toBe(true),
      open: () => rmSync(this.#gate, { force: true }),
    };
  }

  writeSettings(more: object = {}): void {
    const settings = {
      format: 1,
      location: this.repository,
      password: backupPassword,
      retention: { last: 10 },
    };
    // The tests start every operation themselves.
    const schedules = { volumeSchedule: "off", verifySchedule: "off" };
    writeFileSync(this.backupSettingsFile, JSON.stringify({ ...settings, ...schedules, ...more }));
  }

  /** Writes the settings, and creates their repository if necessary. */
  async useRepository(more: object = {}): Promise<void> {
    this.writeSettings(more);
    const files = { settingsFile: this.backupSettingsFile, home: join(this.directory, "home") };
    await withRepository(files, (repository) => repository.prepare());
  }

  async #useCheapKeys(): Promise<void> {
    const settings = readBackupSettings(this.backupSettingsFile) ?? expect.fail("no backup settings");
    const [{ location, password }] = await repositoriesForAgents(settings);
    await useCheapKeys(location, [backupPassword, password]);
  }

  /** Runs plain restic with the operator's password. */
  restic(...args: string[]): Promise<string> {
    const env = { PATH: this.#path, RESTIC_PASSWORD: backupPassword };
    return outputOf("restic", ["--no-cache", "-r", `${this.repository}/volumes`, ...args], { env });
  }

  workDirOf = (name: string): string => join(this.directory, name);

  async startAgent(name: string): Promise<void> {
    const agent = this.#agents.get(name) ?? expect.fail(`no agent ${name}`);
    agent.daemon = this.daemon("mesos-slave", agent.flags);
    await agent.daemon.says("registered");
  }

  /** Its tasks keep running. */
  async killAgent(name: string): Promise<void> {
    const { daemon } = this.#agents.get(name) ?? {};
    daemon?.process.kill("SIGKILL");
    if (daemon?.process.signalCode === null) await once(daemon.process, "exit");
  }

  async powerOff(name: string): Promise<void> {
    await this.killAgent(name);
    killTasksIn(this.workDirOf(name));
    removeContainersOf(this.workDirOf(name));
  }

  /** Returns stdout. */
  async succeed(args: readonly string[], input = "", user?: string): Promise<string> {
    const { code, stdout, stderr } = await this.cli(args, input, user);
    expect(code, `${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Returns stderr. */
  async fail(args: readonly string[], user?: string): Promise<string> {
    const { code, stdout, stderr } = await this.cli(args, "", user);
    expect(code, `${args.join(" ")}\n${stdout}${stderr}`).not.toBe(0);
    return stderr.replaceAll(/\s+/g, " ");
  }

  async volumesOf(appId: string) {
    const { volumes } = JSON.parse(await this.request("standby", "GET /v2/volumes"));
    return volumes.filter((one) => one.appId === appId);
  }

  async volumeOf(appId: string) {
    return (await this.volumesOf(appId)).find(({ state }) => state !== "replaced");
  }

  /** Returns the agent that has the app's volume, and the other one. */
  async hostsOf(appId: string): Promise<[string, string]> {
    return (await this.volumeOf(appId)).host === "agent1" ? ["agent1", "agent2"] : ["agent2", "agent1"];
  }

  async #psqlArgs(appId: string): Promise<string[]> {
    const [task] = await this.tasksOf(appId);
    return [
      "-XAtq",
      "-v",
      "ON_ERROR_STOP=1",
      `postgres://postgres:hunter2@127.0.0.1:${task?.ports[0]}?connect_timeout=5`,
    ];
  }

  /** Returns the output's lines. */
  async sql(appId: string, stdin: string): Promise<string[]> {
    return (await outputOf(`${bin}/psql`, await this.#psqlArgs(appId), { stdin }))
      .split("\n")
      .filter(Boolean);
  }

  /** Inserts into `entries` until `stop`, and reconnects wherever the app runs. `rows` has the acknowledged IDs, `times` when. */
  insertInto(appId: string) {
    const rows: string[] = [];
    const times: number[] = [];
    const stopped = new AbortController();
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(1_200_000)]);
    const insert = async (): Promise<void> => {
      const psql = spawn(`${bin}/psql`, await this.#psqlArgs(appId), {
        stdio: ["pipe", "pipe", "ignore"],
        signal,
      });
      psql.stdin
        .on("error", () => undefined)
        .end("insert into entries default values returning id \\watch 0.02\n");
      createInterface(psql.stdout).on("line", (id) => {
        if (id === "") return;
        rows.push(id);
        times.push(performance.now());
      });
      await once(psql, "close");
    };
    const done = (async () => {
      while (!signal.aborted)
        await insert()
          .catch(() => undefined)
          .then(() => sleep(200));
    })();
    return {
      rows,
      times,
      progress: async (): Promise<void> => {
        const before = rows.length;
        await eventually(() => expect(rows.length).toBeGreaterThan(before + 5));
      },
      stop: (): Promise<void> => {
        stopped.abort();
        return done;
      },
    };
  }

  /** Returns the IDs that the database lacks. It reads all pages of the table, and checks its index against them. */
  async missingRows(appId: string, ids: readonly string[]): Promise<string[]> {
    const wanted = [...ids];
    const throughIndex = "set enable_seqscan = off; select id from entries order by id;";
    const lines = await this.sql(
      appId,
      `begin isolation level repeatable read; select count(*) from entries; ${throughIndex}`,
    );
    expect(lines.length - 1).toBe(Number(lines[0]));
    const stored = new Set(lines);
    return wanted.filter((id) => !stored.has(id));
  }

  override async stop(): Promise<void> {
    this.gate("").open();
    try {
      await super.stop();
    } finally {
      process.env["PATH"] = this.#path;
      for (const name of this.#agents.keys()) {
        killTasksIn(this.workDirOf(name));
        removeContainersOf(this.workDirOf(name));
        removeNetworksOf(this.workDirOf(name));
      }
    }
  }
}

export const createEntries = "create table entries (id uuid primary key default gen_random_uuid())";

/** Mounts a tmpfs of this size until the returned function is called. */
export function mountSmallDisk(path: string, size: string): () => void {
  mkdirSync(path, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${size}`, "tmpfs", path]);
  return () => void execFileSync("umount", ["-l", path]);
}
