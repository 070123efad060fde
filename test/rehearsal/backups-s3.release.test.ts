/** The steps of docs/operations/backups.md with a real S3 server: retire an agent, then lose every host. */
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { packageRoot, program } from "../support/provision.ts";
import { because } from "../support/skip-reasons.ts";
import { finished } from "../support/tls-cluster.ts";
import { createEntries, database, postgresImage } from "../support/volume-cluster.ts";

const seaweed = join(packageRoot, ".cache/seaweedfs/bin/weed");
const credentials = { AWS_ACCESS_KEY_ID: "rehearsal", AWS_SECRET_ACCESS_KEY: "s3-secret-of-the-rehearsal" };
const password = "correct-horse-battery";

describe.skipIf(because(!existsSync(seaweed) && "SeaweedFS is not installed"))("backups to S3", () => {
  let cwd: string;
  let hosts: RehearsalHosts;

  const shell = (host: string, script: string) =>
    runProgram("docker", ["exec", containerName(hosts.id, host), "sh", "-ec", script]);
  async function cli(line: string, input = "", code = 0) {
    const [command = "", ...args] = line.split(" ");
    const child = spawn(program, [command, "-i", "hosts.ini", "-i", hosts.inventoryFile, ...args], { cwd });
    child.stdin.on("error", () => undefined).end(input);
    const { stdout, stderr, ...result } = await finished(child);
    expect(result.code, `${line}\n${stderr}${stdout.slice(-3000)}`).toBe(code);
    for (const secret of [password, credentials.AWS_SECRET_ACCESS_KEY])
      expect(stdout + stderr).not.toContain(secret);
    return args.includes("--json") ? stdout : stdout + stderr;
  }
  const sql = async (query: string) =>
    (await cli("app exec /shop/db -- psql -U postgres -qAt", query)).trim();

  function writeInventory([master, ...agents]: readonly string[], backupPassword = password): void {
    const variables = {
      backup_repository: `s3:http://${hosts.addresses.get("storage")}:8333/backups`,
      backup_password: backupPassword,
      backup_environment: JSON.stringify(credentials),
    };
    const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`);
    const groups = `[mesos_masters]\n${master} zoo_id=1\n[mesos_slaves]\n${agents.join("\n")}\n`;
    writeFileSync(join(cwd, "hosts.ini"), `${groups}[all:vars]\n${lines.join("")}`);
  }

  async function provision(names: readonly string[]): Promise<void> {
    writeInventory(names);
    await cli("run --plain -vv --diff");
    const load = 'docker save "$0" | docker exec -i "$1" docker load';
    for (const agent of names.slice(1))
      await runProgram("sh", ["-c", load, postgresImage, containerName(hosts.id, agent)]);
  }

  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), "provision-backups-"));
    const image = await prepareRehearsal(() => undefined);
    await runProgram("sh", [join(packageRoot, "test/support/postgres-image.sh"), postgresImage]);
    const names = ["storage", "old1", "old2", "new"];
    hosts = await startHosts({
      id: `backups-${process.pid}`,
      image,
      names,
      keep: false,
      say: () => undefined,
    });
    await runProgram("docker", [
      "cp",
      "-L",
      seaweed,
      `${containerName(hosts.id, "storage")}:/usr/local/bin/weed`,
    ]);
    const variables = Object.entries(credentials).map(([name, value]) => `--setenv=${name}=${value}`);
    const server = `weed server -dir=/srv -ip=${hosts.addresses.get("storage")} -s3 -master.telemetry=false -master.volumeSizeLimitMB=64`;
    await shell("storage", `systemd-run ${variables.join(" ")} ${server}`);
  });
  afterAll(async () => {
    await hosts?.remove();
    rmSync(cwd, { recursive: true });
  });

  test("a repository URL, a password and S3 credentials are enough to back up and verify a database volume", async () => {
    await provision(["old1", "old1", "old2"]);
    await cli("secret set shop/password", "hunter2");
    const app = { ...database("/shop/db"), cpus: 0.1, constraints: [["hostname", "IS", "old2"]] };
    expect(await cli("app deploy -", JSON.stringify(app))).toContain('the volume "data" has no backup yet');
    await cli("app deploy -", JSON.stringify({ ...app, constraints: [] }));
    await cli("app deploy -", "{id: /shop/web, cmd: sleep 900, cpus: 0.1, mem: 32, portDefinitions: []}");
    await sql(`${createEntries}; insert into entries select from generate_series(1, 1000)`);
    await cli("volume backup /shop/db");
    expect(await cli("volume verify /shop/db")).toContain("passed its check");
    await shell("old1", "systemctl start provision-backup-upload");
    expect(await shell("old1", "journalctl -u provision-backup-upload")).toContain("saved as snapshot");
    await cli("doctor -T 60");
  });

  test("a wrong backup password fails the run, and the previous backup settings keep working", async () => {
    writeInventory(["old1", "old1", "old2"], "not-the-right-password");
    expect(await cli("run --plain --tags backup", "", 2)).toContain("rejects the password");
    writeInventory(["old1", "old1", "old2"]);
    expect(await cli("volume snapshots")).toContain("/shop/db");
  });

  test("decommission --move-volumes moves a database's volume to another agent, with its data", async () => {
    await sql("insert into entries default values");
    expect(await cli("decommission old2 --move-volumes --plain")).toContain("moved to old1");
    expect(await sql("select count(*) from entries")).toBe("1001");
  });

  test("restore --repository recovers apps, jobs, secrets and volumes on a new host after all hosts are lost", async () => {
    writeInventory(["old1", "old1"]);
    await cli("job deploy -", "{id: shop.report, run: {cmd: 'true', cpus: 0.1, mem: 32}}");
    await cli("backup --repository");
    for (const host of ["old1", "old2"]) await hosts.kill(host);
    await provision(["new", "new"]);
    await shell("new", "systemctl start provision-backup-upload");
    const output = await cli("restore --repository --yes --plain");
    expect(output).toContain("Removed the old agent on old1");
    expect(output).toContain("restored from snapshot");
    expect(output).not.toContain("is kept");
    expect(await cli("volume list")).not.toContain("replaced");
    expect(await sql("select count(*) from entries")).toBe("1001");
    expect(await cli("app exec /shop/db -- env")).toContain("POSTGRES_PASSWORD=hunter2\n");
    expect(await cli("job list")).toContain("shop.report");
    const hostsOfWeb = async () =>
      JSON.parse(await cli("app show /shop/web --json")).tasks.map(({ host }) => host);
    await expect.poll(hostsOfWeb, { timeout: 120_000, interval: 2_000 }).toEqual(["new"]);
    await cli("doctor -T 60");
  });
});
