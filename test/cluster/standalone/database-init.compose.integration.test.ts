/** A database's first start, with the real PostgreSQL in Docker. The tests build on each other. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { runCommandLine } from "../../../src/cli/main.ts";
import { type RunningStandalone, runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { ownerLabel } from "../../../src/scheduler/mesos/agent/docker/docker-command.ts";
import { removeContainersOf, removeNetworksOf, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { composeEnv, whyNoCompose } from "../../support/compose.ts";
import { docker } from "../../support/containers.ts";
import { whyNoPostgresql } from "../../support/database-servers.ts";
import { because } from "../../support/skip-reasons.ts";

const image = "provision-test/postgres:init-scripts";
let directory: string;
let cluster: RunningStandalone;

async function provision(words: string) {
  const io = capturedIo({
    cwd: directory,
    env: { HOME: directory, PROVISION_MARATHON_URL: cluster.marathon.url, ...composeEnv },
  });
  const code = await runCommandLine(words.split(" "), io);
  return { code, output: io.output() + io.errors() };
}

/** The health check also passes against the temporary server that runs the script. */
function deployWith(script: string) {
  writeFileSync(join(directory, "init/1.sql"), script);
  const db = {
    image,
    environment: { POSTGRES_PASSWORD: "password" },
    volumes: ["data:/var/lib/postgresql/data", "./init:/docker-entrypoint-initdb.d:ro", "./key:/key:ro"],
    secrets: ["key"],
    healthcheck: { test: "pg_isready -U postgres", interval: "1s" },
  };
  writeFileSync(
    join(directory, "compose.yml"),
    JSON.stringify({
      name: "init",
      services: { db },
      volumes: { data: {} },
      secrets: { key: { file: "key" } },
    }),
  );
  return provision("app deploy compose.yml");
}

function inside(script: string): string {
  const owner = `label=${ownerLabel}=${hostname()}:${join(directory, "state/agent")}`;
  return docker(
    "exec",
    docker("ps", "-q", "--filter", owner, "--filter", `ancestor=${image}`),
    "sh",
    "-c",
    script,
  );
}

const slowImport = "create table users (); select pg_sleep(3); create table orders ();";

describe.skipIf(because(whyNoCompose ?? whyNoBusyboxImage ?? whyNoPostgresql))(
  "a new PostgreSQL database",
  () => {
    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), "provision-init-"));
      mkdirSync(join(directory, "init"));
      writeFileSync(join(directory, "key"), "-----BEGIN PRIVATE KEY-----");
      chmodSync(join(directory, "key"), 0o600);
      const script = join(import.meta.dirname, "../../support/postgres-image.sh");
      await runProgram("sh", ["-c", 'docker image inspect "$1" >/dev/null || sh "$0" "$1"', script, image]);
      cluster = await runStandalone({
        workDir: join(directory, "state"),
        ports: { master: 0, agent: 0, marathon: 0 },
        resources: "cpus:2;mem:1024;disk:100",
        drainMs: 0,
        log: () => undefined,
      });
    });
    afterAll(async () => {
      await cluster?.stop({ keepTasks: false });
      removeContainersOf(join(directory, "state/agent"));
      removeNetworksOf(join(directory, "state/agent"));
      rmSync(directory, { recursive: true, force: true });
    });

    test("fails the deploy if an init script fails, and shows the script's error", async () => {
      expect(await deployWith("create table users (); select pg_sleep(1); select misspelled;")).toEqual({
        code: 2,
        output: expect.stringMatching(
          /did not finish.*provision volume rm \/init:data.*"misspelled" does not exist/s,
        ),
      });
    });

    test("never starts on the half-made directory", async () => {
      const refusal = {
        code: 2,
        output: expect.stringMatching(/Not started.*provision volume rm \/init:data/),
      };
      expect(await deployWith(slowImport)).toEqual(refusal);
      expect(await provision("app start /init/db")).toEqual(refusal);
    });

    test("starts over without its volume, and is deployed only after its last script", async () => {
      expect(await provision("volume rm /init:data --allow-data-loss --yes")).toMatchObject({ code: 0 });
      expect(await deployWith(slowImport)).toEqual({ code: 0, output: expect.stringContaining("Done.") });
      const query =
        "psql -h 127.0.0.1 -U postgres -Atc 'select count(*) from orders'; find $PGDATA -name 'provision*'";
      expect(inside(query)).toBe("0");
    });

    test("gets a mounted key with its mode", async () => {
      expect(inside("stat -c %a /key /run/secrets/key")).toBe("600\n600");
    });
  },
);
