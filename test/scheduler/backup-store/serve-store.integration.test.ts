/** Real restic against three stores on loopback. The tests share them. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import type { Server } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { createStoreServer } from "../../../src/scheduler/backup-store/serve-store.ts";
import { filesIn, StoreFiles } from "../../../src/scheduler/backup-store/store-files.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { ClusterRepository } from "../../../src/scheduler/marathon/backup/cluster-repository.ts";
import { repositoriesForAgents } from "../../../src/scheduler/restic/backup-settings.ts";
import { RepositorySet } from "../../../src/scheduler/restic/repository-set.ts";
import { Restic } from "../../../src/scheduler/restic/restic.ts";
import { TestCa } from "../../support/certificates.ts";
import { useCheapKeys } from "../../support/restic-keys.ts";
import { because } from "../../support/skip-reasons.ts";
import { whyNoRestic } from "../../support/volume-cluster.ts";
import { freePorts } from "../../support/zookeeper.ts";

const addresses = { a: "127.0.0.1", b: "127.0.0.2", c: "127.0.0.3" };
type Host = keyof typeof addresses;
const password = "correct-horse";

describe.skipIf(because(whyNoRestic))("the built-in backup repository", () => {
  const home = mkdtempSync(join(tmpdir(), "provision-stores-"));
  const ca = new TestCa();
  const names = Object.values(addresses).map((address) => `IP:${address}`);
  const [master, agent] = (["master", "slave"] as const).map((role) =>
    ca.certify({ role, names: names.join() }),
  );
  const context = { home, temporary: home, env: process.env, signal: new AbortController().signal };
  const servers = new Map<Host, Server>();
  let port = 0;

  async function stop(host: Host): Promise<void> {
    const server = servers.get(host);
    servers.delete(host);
    server?.closeAllConnections();
    if (server !== undefined) await once(server.close(), "close");
  }

  async function start(host: Host, limits = {}): Promise<void> {
    await stop(host);
    const files = await StoreFiles.open(join(home, host), { maxPercent: 100, minFreeBytes: 0, ...limits });
    const server = createStoreServer(files, { tls: new HostTls(agent), log: () => undefined });
    servers.set(host, server);
    await once(server.listen(port, addresses[host]), "listening");
  }

  const settings = (hosts: readonly Host[], tlsDirectory: string, location = "") => ({
    location,
    password,
    environment: {},
    sshKey: "",
    retention: { last: 1 },
    stores: {
      hosts: Object.fromEntries(hosts.map((one) => [one, addresses[one]])),
      port,
      tlsDirectory,
      password,
    },
  });
  const onMaster = (...hosts: Host[]) => new ClusterRepository(settings(hosts, master), home);
  const onAgent = async (hosts: readonly Host[], location = "", env = process.env) =>
    new RepositorySet(await repositoriesForAgents(settings(hosts, agent, location)), { ...context, env });
  const idsIn = async (set: RepositorySet) => (await set.snapshots()).map(({ id }) => id.slice(0, 8));

  function backUp(set: RepositorySet, content: string | Buffer) {
    writeFileSync(join(home, "data/file"), content);
    return set.backUp({ cwd: home, paths: ["data"], series: "/db#0", tags: [] });
  }

  async function contentOf(set: RepositorySet, snapshot: string): Promise<string> {
    const target = mkdtempSync(join(home, "restored-"));
    await set.read(snapshot, (repository, id) =>
      new Restic(repository, context).run(["restore", id, `--target=${target}`]),
    );
    return readFileSync(join(target, "data/file"), "utf8");
  }

  beforeAll(async () => {
    mkdirSync(join(home, "data"));
    [port] = await freePorts(1);
    await start("a");
    await onMaster("a").syncStores({ format: 1 });
    const [{ password: derived }] = await repositoriesForAgents(settings(["a"], agent));
    await useCheapKeys(join(home, "a/volumes"), [password, derived]);
    await useCheapKeys(join(home, "a/cluster"), [password]);
    cpSync(join(home, "a"), join(home, "own"), { recursive: true });
    await start("b");
    await onMaster("a", "b").syncStores();
  });
  afterEach(() => Promise.all([start("a"), start("b")]));
  afterAll(async () => {
    await Promise.all([...servers.keys()].map(stop));
    rmSync(home, { recursive: true });
    ca.remove();
  });

  test("a snapshot and the cluster state keep their IDs after the loss of the store that took them", async () => {
    const set = await onAgent(["a", "b"]);
    const { snapshot, copyProblem } = await backUp(set, "one");
    const state = await onMaster("a", "b").upload(Buffer.from("state"), join(home, "no-key"));
    expect([copyProblem, await idsIn(set)]).toEqual([undefined, [snapshot]]);
    await stop("a");
    expect(await contentOf(set, snapshot)).toBe("one");
    expect(await onMaster("a", "b").download("latest")).toMatchObject({
      snapshot: state,
      backup: btoa("state"),
    });
  });

  test("a store that was down catches up, and a new one gets everything", async () => {
    await stop("a");
    const { snapshot, copyProblem } = await backUp(await onAgent(["a", "b"]), "two");
    expect(copyProblem).toContain("the repository on a is unreachable");
    await expect(onMaster("a", "b").syncStores()).rejects.toThrow("on a is unreachable");
    await Promise.all([start("a"), start("c")]);
    await onMaster("a", "b", "c").syncStores();
    for (const host of ["a", "c"] as const) {
      const alone = await onAgent([host]);
      expect([(await idsIn(alone)).length, await contentOf(alone, snapshot)]).toEqual([2, "two"]);
    }
  });

  test("a restic without --from-repo copies in the same direction", async () => {
    const real = execFileSync("sh", ["-c", "command -v restic"], { encoding: "utf8" }).trim();
    mkdirSync(join(home, "bin"));
    writeFileSync(
      join(home, "bin/restic"),
      `#!/bin/sh\ncase $* in *--help) exit ;; esac\nexec ${real} "$@"`,
      { mode: 0o755 },
    );
    const { snapshot } = await backUp(await onAgent(["a", "b"], "", { PATH: join(home, "bin") }), "old");
    expect(await idsIn(await onAgent(["b"]))).toContain(snapshot);
  });

  test("beside the operator's repository, old snapshots stay readable, but never pass for the newest", async () => {
    const set = await onAgent(["a", "b"], join(home, "own"));
    const before = await idsIn(set);
    const { snapshot } = await backUp(set, "off-site");
    expect([await idsIn(set), await idsIn(await onAgent(["a"]))]).toEqual([[...before, snapshot], before]);
    expect(await contentOf(set, before[0])).toBe("one");
    await expect(idsIn(await onAgent(["a", "b"], join(home, "unmounted")))).rejects.toThrow("does not exist");
  });

  test("a store refuses what exceeds its share of the disk, and can still be pruned", async () => {
    const { blocks, bsize } = statfsSync(home);
    const limit = (bytes: number) => ({ maxPercent: (100 * bytes) / (blocks * bsize) });
    await start("b", limit(2 ** 20));
    const { copyProblem } = await backUp(await onAgent(["a", "b"]), randomBytes(2 ** 21));
    expect(copyProblem).toContain("the repository on b is full");
    expect((await filesIn(join(home, "b"))).reduce((sum, { size }) => sum + size, 0)).toBeLessThan(2 ** 20);
    await start("b", limit(0));
    const full = await onAgent(["b"]);
    await expect(backUp(full, "more")).rejects.toThrow("on b is full");
    await full.prune({ last: 1 });
    expect(await contentOf(full, (await idsIn(full)).join())).toBe("old");
  });

  test("a store leaves the disk's last space free", async () => {
    await start("a", { minFreeBytes: 2 ** 60 });
    await expect(backUp(await onAgent(["a"]), "more")).rejects.toThrow("on a is full");
  });

  test("a store needs a certificate of the cluster, and a master's for the cluster state", async () => {
    const statusOf = async (path: string, directory: string, body?: string) =>
      (
        await requestBytes({
          url: `https://127.0.0.1:${port}/${path}`,
          tls: new HostTls(directory).hosts,
          body,
        })
      ).status;
    expect([await statusOf("cluster/config", master), await statusOf("cluster/config", agent)]).toEqual([
      200, 403,
    ]);
    expect(await statusOf("volumes/config", agent, "another")).toBe(403);
    expect(await statusOf(`volumes/data/${"0".repeat(64)}`, agent, "damaged")).toBe(400);
    const [repository] = await repositoriesForAgents(settings(["a"], ""));
    const stranger = new TestCa();
    const directory = stranger.certify({ role: "master" });
    cpSync(join(master, "ca.pem"), join(directory, "ca.pem"));
    await expect(statusOf("volumes/config", directory)).rejects.toThrow();
    await expect(
      requestBytes({ url: `${repository.location.slice("rest:".length)}/config` }),
    ).rejects.toThrow();
    stranger.remove();
  });
});
