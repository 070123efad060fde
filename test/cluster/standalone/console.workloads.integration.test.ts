/** The console's jobs, volumes and secrets pages, and doctor's view of the same cluster. The tests build on each other. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { diagnose } from "../../../src/cluster/doctor/diagnose.ts";
import { queryMarathonView } from "../../../src/cluster/probe/daemons/marathon-view.ts";
import { queryMesosView } from "../../../src/cluster/probe/daemons/mesos-view.ts";
import type { DaemonRequest } from "../../../src/cluster/probe/daemons/query-daemons.ts";
import { type RunningStandalone, runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { requestJson } from "../../../src/scheduler/http/client/request-json.ts";
import { Browser, whyNoChromium } from "../../support/chromium.ts";
import type { DisplaySettings } from "../../support/chromium-page.ts";
import { because } from "../../support/skip-reasons.ts";
import { formatCommand } from "../operations/support/cluster-reports.ts";

const resources = { cpus: 0.1, mem: 32 };
const password = {
  secrets: { password: { source: "shop/password" } },
  env: { PASSWORD: { secret: "password" } },
};
const database = {
  id: "/shop/db",
  ...resources,
  ...password,
  cmd: 'printf %s "$PASSWORD" >data/password; exec sleep 1000',
  internal: true,
  preDeploy: { cmd: "echo migrated" },
  portDefinitions: [{ port: 0, labels: { VIP_0: "/shop-db:5432" } }],
  container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }] },
};

const askAt =
  (origin: string): DaemonRequest =>
  async (path, body) => {
    const headers = { "Content-Type": "application/json", Accept: "application/json" };
    const response = await fetch(origin + path, { method: body ? "POST" : "GET", headers, body });
    return { status: response.status, headers: {}, body: await response.bytes(), url: path, elapsedMs: 0 };
  };

describe.skipIf(because(whyNoChromium))("jobs, volumes and secrets", () => {
  const cleanups: (() => Promise<unknown>)[] = [];
  let workDir: string;
  let cluster: RunningStandalone;
  let browser: Browser;

  beforeAll(async () => {
    workDir = await mkdtemp(join(tmpdir(), "provision-console-"));
    cleanups.push(() => rm(workDir, { recursive: true, force: true }));
    const ports = { master: 0, agent: 0, marathon: 0 };
    cluster = await runStandalone({
      workDir,
      ports,
      resources: "cpus:4;mem:2048;disk:1000",
      drainMs: 0,
      log: () => undefined,
    });
    cleanups.push(() => cluster.stop({ keepTasks: false }));
    browser = new Browser({});
    cleanups.push(() => browser.close());
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  async function api<T>(method: string, path: string, json?: unknown): Promise<T> {
    const response = await requestJson({ url: `${cluster.marathon.url}${path}`, method, json });
    expect(response.status, JSON.stringify(response.json)).toBeLessThan(300);
    return response.json as T;
  }
  const deployed = () => expect.poll(() => api("GET", "/v2/deployments")).toEqual([]);
  const onMarathon = (place: string, look?: DisplaySettings) =>
    browser.open(`${cluster.marathon.url}/ui/#${place}`, look);
  const onMaster = (place: string) => browser.open(`${cluster.master.url}/#${place}`);
  async function passwordInVolume(): Promise<string> {
    const { volumes } = await api<{ volumes: [{ hostPath: string }] }>("GET", "/v2/volumes");
    return await readFile(join(volumes[0].hostPath, "password"), "utf8");
  }
  async function findings(): Promise<string[]> {
    const host = "127.0.0.1";
    const toHere = (ms: number): number => ms;
    const mesos = await queryMesosView(askAt(cluster.master.url), toHere);
    const marathon = await queryMarathonView(askAt(cluster.marathon.url), {
      toHere,
      hostname: host,
      withWorkloads: true,
    });
    expect(marathon?.led?.workloads?.unread).toEqual([]);
    expect(mesos?.led?.ended).toEqual([]);
    const hosts = [{ host, services: [], zooKeeper: "standalone", mesos, marathon } as const];
    return diagnose({ at: Date.now(), hosts, ensemble: [host], slaves: [host] }, formatCommand).map(
      ({ kind }) => kind,
    );
  }

  test("a secret set in the console reaches an app, and the app's page shows its secret, VIP, volume and pre-deploy result", async () => {
    const page = await onMarathon("/secrets");
    await page.click("New secret");
    await page.fill("Name", "shop/password");
    await page.fill("Value", "first välue");
    await page.press("Enter");
    await page.sees("unused");
    await api("POST", "/v2/apps", database);
    await page.click("/shop/db");
    for (const text of ["internal", "shop-db.vip.mesos:5432", "as $PASSWORD", "succeeded", "attached"])
      await page.sees(text);
    await page.click("Copy exec command");
    await page.sees("copied");
    await expect.poll(passwordInVolume).toBe("first välue");
    await deployed();
    expect(await findings()).toEqual([]);
  });

  test("after a new secret value is uploaded, the console names the app that needs a restart", async () => {
    const file = join(workDir, "value");
    await writeFile(file, "sécond\r\nvalue\n");
    const page = await onMaster("/secrets");
    await page.click("Set value of shop/password");
    await page.sees("Or upload a file");
    const { result } = await page.call("Runtime.evaluate", {
      expression: 'document.querySelector("[type=file]")',
    });
    await page.call("DOM.setFileInputFiles", {
      files: [file],
      objectId: (result as { objectId: string }).objectId,
    });
    await page.sees("the file is used instead");
    await page.click("Save");
    await page.sees("restart needed");
    expect(await findings()).toEqual(["secret-stale"]);
    await page.click("Restart /shop/db");
    await page.click("Restart app");
    await expect.poll(passwordInVolume).toBe("sécond\r\nvalue\n");
    await deployed();
    expect(await findings()).toEqual([]);
  });

  test("saving the app form preserves the app's volumes, secrets, VIPs, internal flag and preDeploy command", async () => {
    const page = await onMarathon("/edit/shop/db");
    await page.fill("Memory per instance (MB)", "48");
    await page.click("Save");
    await page.sees("48 MB");
    await deployed();
    const portDefinitions = database.portDefinitions.map(({ labels }) => ({ labels }));
    expect(await api("GET", "/v2/apps/shop/db")).toMatchObject({
      app: { ...database, portDefinitions, mem: 48 },
    });
  });

  test("a job is started, followed and stopped, and a failure is reported", async () => {
    const job = { id: "shop.backup", run: { ...resources, disk: 0, cmd: "echo dumping; exec sleep 1000" } };
    await api("POST", "/v1/jobs", job);
    // Twelve hours away, so that the schedule never fires during the test.
    await api("POST", "/v1/jobs/shop.backup/schedules", {
      id: "daily",
      cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`,
    });
    const page = await onMaster("/jobs");
    await page.until((text) => /never run.*in 1[0-2] h/s.test(text));
    for (const name of ["shop.backup", "Run now", "Start run"]) await page.click(name);
    await page.sees("running");
    await page.click("Logs");
    await page.sees("dumping");
    for (const name of ["shop.backup", "Stop", "Stop run"]) await page.click(name);
    await page.sees("1 failed or stopped");
    expect(await findings()).toEqual([]);
    await api("PUT", "/v1/jobs/shop.backup", { ...job, run: { ...job.run, cmd: "exit 3" } });
    await api("POST", "/v1/jobs/shop.backup/runs");
    await page.sees("2 failed or stopped");
    await page.sees("status 3");
    expect(await findings()).toEqual(["job-failed"]);
  });

  test("the pages pass the axe accessibility checks and fit a narrow screen", async () => {
    const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
    const places = {
      "/jobs": "failed",
      "/job/shop.backup": "Logs",
      "/volumes": "attached",
      "/secrets": "shop/password",
      "/app/shop/db": "attached",
    };
    for (const [place, text] of Object.entries(places)) {
      const page = await onMarathon(place);
      await page.sees(text);
      if (place === "/secrets") await page.click("New secret");
      const violations = await page.run(
        `${axe}; axe.run().then(({ violations }) => violations.map(({ id, nodes }) => id + " " + nodes[0].html))`,
      );
      await page.look({ width: 390 });
      expect([place, violations, await page.run("document.documentElement.scrollWidth <= 390")]).toEqual([
        place,
        [],
        true,
      ]);
    }
    await api("DELETE", "/v1/jobs/shop.backup");
  });

  test("the console refuses a second instance of a database, and asks before it scales another sole writer", async () => {
    const mounting = (name: string, containerPath: string) => ({
      id: name,
      cpus: 99,
      container: {
        docker: { image: "unused:1" },
        volumes: [{ containerPath, mode: "RW", groupVolume: { name } }],
      },
    });
    // No agent has room for these apps, so their deployment stays in progress.
    const apps = [mounting("db", "/var/lib/postgresql/data"), mounting("wiki", "/wiki")];
    await api("PUT", "/v2/groups/writers", { apps });
    const instancesOf = async (name: string): Promise<number> =>
      (await api<{ app: { instances: number } }>("GET", `/v2/apps/writers/${name}`)).app.instances;
    const db = await onMarathon("/app/writers/db");
    await db.fill("Instances", "2");
    await db.click("Scale");
    await db.sees("all write to the PostgreSQL data in db");
    expect(await db.run('document.querySelector("#problem").textContent')).not.toContain("deployment");
    const wiki = await onMarathon("/app/writers/wiki");
    await wiki.fill("Instances", "2");
    await wiki.click("Scale");
    await wiki.sees("all write to wiki, which can corrupt data");
    await wiki.click("Cancel");
    expect([await instancesOf("db"), await instancesOf("wiki")]).toEqual([1, 1]);
    await wiki.click("Scale");
    await wiki.click("Scale anyway");
    await wiki.click("Cancel the deployment and continue");
    await expect.poll(() => instancesOf("wiki")).toBe(2);
    await api("DELETE", "/v2/groups/writers?force=true");
  });

  test("an app's logs show both streams", async () => {
    await api("POST", "/v2/apps", {
      id: "/talks",
      ...resources,
      cmd: "echo $((6*7)) out; echo $((7*8)) err >&2; sleep 600",
    });
    const page = await onMarathon("/app/talks?tab=logs");
    for (const text of ["42 out", "56 err"]) await page.sees(text);
    await api("DELETE", "/v2/apps/talks");
    await deployed();
  });

  test("a failed pre-deploy command links to its logs", async () => {
    await api("PUT", "/v2/apps/shop/db", { preDeploy: { cmd: "echo no such column >&2; exit 1" } });
    const page = await onMarathon("/app/shop/db");
    await page.click("Pre-deploy logs");
    await page.sees("1 failed or stopped");
    await page.click("Logs");
    await page.sees("no such column");
    await deployed();
    expect(await findings()).toEqual(["pre-deploy-failed"]);
    await api("DELETE", "/v1/jobs/shop.db.pre-deploy");
    expect(await findings()).toEqual([]);
  });

  test("the drain dialog names the apps that cannot move because of their volumes", async () => {
    const page = await onMaster("/cluster");
    await page.click("127.0.0.1");
    await page.click("Drain");
    await page.sees("cannot move: /shop/db.");
  });

  test("a volume and a secret outlive their app until their deletion is confirmed", async () => {
    await api("DELETE", "/v2/apps/shop/db");
    const page = await onMaster("/volumes");
    await page.sees("orphaned");
    await page.click("Delete");
    await page.click("Cancel");
    await deployed();
    expect(await findings()).toEqual(["volume-orphaned"]);
    await page.click("Delete");
    await page.click("Delete without a backup");
    await page.sees("No volumes yet");
    for (const name of ["Secrets", "Delete shop/password", "Delete secret"]) await page.click(name);
    await page.sees("No secrets yet");
    expect(await findings()).toEqual([]);
  });
});
