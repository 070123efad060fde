import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { ClusterRepository } from "../../../src/scheduler/marathon/backup/cluster-repository.ts";
import { backupMain } from "../../../src/scheduler/marathon/backup/main.ts";
import { repositoriesForAgents, repositoriesIn } from "../../../src/scheduler/restic/backup-settings.ts";
import { Restic } from "../../../src/scheduler/restic/restic.ts";
import { because } from "../../support/skip-reasons.ts";
import { whyNoRestic } from "../../support/volume-cluster.ts";

describe.skipIf(because(whyNoRestic))("a backup repository", () => {
  const home = mkdtempSync(join(tmpdir(), "provision-restic-"));
  const location = join(home, "repository");
  const settings = {
    location,
    password: "correct-horse",
    environment: {},
    sshKey: "",
    retention: { last: 1 },
  };
  const context = { home, temporary: home, env: process.env, signal: new AbortController().signal };
  const cluster = new ClusterRepository(settings, home);
  const volumes = new Restic(repositoriesIn(settings, "volumes")[0], context);

  beforeAll(() => cluster.prepare());
  afterAll(() => rmSync(home, { recursive: true }));

  test("a cluster state backup is downloaded with its key file, and cannot be opened with the agents' password", async () => {
    writeFileSync(join(home, "key"), "the key");
    const snapshot = await cluster.upload(Buffer.from("state"), join(home, "key"));
    expect(await cluster.download("latest")).toMatchObject({
      snapshot,
      backup: btoa("state"),
      keys: "the key",
    });
    const stolen = { ...(await repositoriesForAgents(settings))[0], location: `${location}/cluster` };
    await expect(new Restic(stolen, context).check()).rejects.toMatchObject({ kind: "password" });
  });

  test("a new repository gets format 1 on request, and an existing one keeps its format", async () => {
    const file = join(home, "backup.json");
    const schedules = { volumeSchedule: "off", verifySchedule: "off" };
    writeFileSync(
      file,
      JSON.stringify({ ...settings, ...schedules, format: 1, location: join(home, "other") }),
    );
    const env = { PROVISION_ETC: home, STATE_DIRECTORY: home, MARATHON_BACKUP_SETTINGS_FILE: file };
    await Promise.all([backupMain([`--prepare=${file}`, "--format=1"], env), cluster.prepare(1)]);
    const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    await backupMain(["--show=format"], env);
    expect([write.mock.calls, await cluster.format()]).toEqual([[["1\n"]], 2]);
  });

  test("pruning applies retention per backup series, fails while another restic holds the lock, and removes a stale lock", async () => {
    mkdirSync(join(home, "data"));
    const ids = [];
    for (const series of ["/a#0", "/a#0", "/b:x,y"])
      ids.push(await volumes.backUp({ cwd: home, paths: ["data"], series, tags: [] }));
    const env = { ...process.env, RESTIC_PASSWORD: settings.password };
    const other = spawn("restic", ["--no-cache", "-r", `${location}/volumes`, "backup", "--stdin"], { env });
    await expect
      .poll(() => readdirSync(`${location}/volumes/locks`).filter((name) => name.length === 64))
      .toHaveLength(1);
    await expect(volumes.prune({ last: 1 })).rejects.toThrow("is locked by another restic");
    other.kill("SIGKILL");
    await once(other, "exit");
    await volumes.prune({ last: 1 });
    expect((await volumes.snapshots()).map(({ id }) => id.slice(0, 8))).toEqual(ids.slice(1));
  });
});
