/** The console's page of a Compose project, in Chromium with real daemons and Docker. The tests build on each other. */
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { LeaderTunnel } from "../../../src/cluster/operations/access/leader-tunnel.ts";
import { type RunningStandalone, runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { openSession } from "../../../src/provisioning/transport/open-session.ts";
import { composeServiceLabel } from "../../../src/scheduler/compose-service-label.ts";
import { requestJson } from "../../../src/scheduler/http/client/request-json.ts";
import { internalPortLabel } from "../../../src/scheduler/internal-port-label.ts";
import { localPlan } from "../../provisioning/transport/session-helpers.ts";
import { importBusybox, removeImageAndContainers, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { Browser, whyNoChromium } from "../../support/chromium.ts";
import { because } from "../../support/skip-reasons.ts";

const image = `127.0.0.1:1/console-project-${process.pid}:1`;
const service = (name: string, cmd: string, container: object = {}) => ({
  id: name,
  cpus: 0.1,
  mem: 32,
  cmd: `${cmd}; trap exit TERM; sleep 1000 & wait`,
  labels: { [composeServiceLabel]: name },
  networks: [{ mode: "container/bridge" }],
  container: { docker: { image }, portMappings: [], ...container },
});
const web = (version: string) =>
  service("web", `echo "<b>${version}</b>"; httpd -p 80; httpd -p 22`, {
    portMappings: [
      { containerPort: 80, hostPort: 0 },
      { containerPort: 22, hostPort: 0 },
      { containerPort: 9000, hostPort: 0, labels: { [internalPortLabel]: "true" } },
    ],
  });
const db = service("db", "echo recovering >&2", {
  volumes: [{ containerPath: "/data", mode: "RW", groupVolume: { name: "rows" } }],
});

describe.skipIf(because(whyNoChromium ?? whyNoBusyboxImage))("the project page", () => {
  const cleanups: (() => unknown)[] = [];
  let cluster: RunningStandalone;
  let browser: Browser;

  async function api(method: string, path: string, json?: unknown): Promise<unknown> {
    const response = await requestJson({ url: `${cluster.marathon.url}${path}`, method, json });
    expect(response.status, JSON.stringify(response.json)).toBeLessThan(300);
    return response.json;
  }
  const deployed = () => expect.poll(() => api("GET", "/v2/deployments"), { timeout: 90_000 }).toEqual([]);
  const projectPage = (origin = cluster.marathon.url) => browser.open(`${origin}/ui/#/project/shop`);

  beforeAll(async () => {
    importBusybox(image);
    const workDir = await mkdtemp(join(tmpdir(), "provision-console-"));
    cleanups.push(
      () => rm(workDir, { recursive: true, force: true }),
      () => removeImageAndContainers(image, join(workDir, "agent")),
    );
    const ports = { master: 0, agent: 0, marathon: 0 };
    cluster = await runStandalone({
      workDir,
      ports,
      resources: "cpus:4;mem:2048;disk:1000",
      drainMs: 0,
      log: () => {},
    });
    cleanups.push(() => cluster.stop({ keepTasks: false }));
    browser = new Browser({});
    cleanups.push(() => browser.close());
    await api("PUT", "/v2/groups/shop?project=shop&commit=1234567abc", { apps: [web("first"), db] });
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  test("is linked from the app list and a service, and shows URLs, volumes and both streams as text", async () => {
    await deployed();
    const page = await browser.open(`${cluster.master.url}/#/apps`);
    for (const name of ["Project page", "web", "Project /shop"]) await page.click(name);
    await page.until(
      (text) => /web \w{6} {2}<b>first<\/b>/.test(text) && /db {2}\w{6} {2}recovering/.test(text),
    );
    for (const text of ["1234567", "added db, web", "attached", "not backed up", "tcp://"])
      await page.sees(text);
    const { app } = (await api("GET", "/v2/apps/shop/web")) as { app: { tasks: { ports: number[] }[] } };
    expect(await page.run('[...document.querySelectorAll("dl a")].map(({ href }) => href)')).toEqual([
      expect.stringMatching(`^http://.+:${app.tasks[0]?.ports[0]}/$`),
    ]);
    expect(await page.run("document.body.innerText")).not.toContain("web:9000");
  });

  test("rolls a release back after a confirmation that lists the changes", async () => {
    await api("PUT", "/v2/groups/shop?project=shop", { apps: [web("second"), db, service("cache", "true")] });
    await deployed();
    const page = await projectPage();
    await page.click("Roll back to release 1");
    await page.sees("/shop/cache: deleted");
    await page.until((text) => /\/shop\/web: .*will restart because of cmd/.test(text));
    await page.click("Cancel");
    expect(await api("GET", "/v2/releases/shop")).toMatchObject({ releases: [{ id: 2 }, { id: 1 }] });
    for (const name of ["Roll back to release 1", "Roll back project"]) await page.click(name);
    await page.sees("restored release 1");
    await deployed();
    expect(await api("GET", "/v2/apps")).toMatchObject({
      apps: [{ cmd: web("first").cmd }, { id: "/shop/db" }],
    });
  });

  test("asks before an edit detaches a service from its volume", async () => {
    const page = await browser.open(`${cluster.marathon.url}/ui/#/edit/shop/db`);
    await page.click("JSON");
    await page.fill("App JSON", JSON.stringify({ ...service("db", "true"), id: "/shop/db" }));
    await page.click("Save");
    await page.sees("/shop/db will no longer see its data in rows");
    await page.press("Escape");
    await page.until((text) => !text.includes("Change anyway"));
    expect(await api("GET", "/v2/apps/shop/db")).toMatchObject({ app: { cmd: db.cmd } });
  });

  test("opens a terminal in a container through the tunnel of provision open", async () => {
    const tunnel = new LeaderTunnel({
      service: { name: "marathon", port: cluster.marathon.port, leaderPath: "/v2/leader" },
      masters: [{ name: "m1", become: () => null, connect: () => openSession(localPlan) }],
      port: 0,
      waitTimeoutMs: 0,
      say: () => undefined,
    });
    onTestFinished(() => tunnel.close());
    const page = await projectPage(`http://localhost:${await tunnel.open()}`);
    await page.click("Terminal");
    await page.sees("Closing ends the shell");
    await page.type("echo in-$MARATHON_APP_ID");
    await page.press("Enter");
    await page.sees("in-/shop/db");
  });

  test("cannot be framed by another origin", async () => {
    const other = createServer((_, response) => response.setHeader("Content-Type", "text/html").end("other"));
    await once(other.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void other.close().closeAllConnections());
    const own = `http://127.0.0.1:${(other.address() as AddressInfo).port}/`;
    const page = await browser.open(own);
    await page.sees("other");
    for (const src of [`${own}frame`, `http://127.0.0.1:${cluster.marathon.port}/ui/#/project/shop`])
      await page.run(`new Promise((onload) =>
        document.body.append(Object.assign(document.createElement("iframe"), { src: "${src}", onload })))`);
    expect(await page.call("Page.getFrameTree", {})).toMatchObject({
      frameTree: {
        childFrames: [{ frame: { url: `${own}frame` } }, { frame: { url: "chrome-error://chromewebdata/" } }],
      },
    });
  });

  test.each([false, true])("passes the axe checks and fits a phone (dark: %s)", async (isDark) => {
    const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
    const check = `${axe}; axe.run().then(({ violations }) => violations.map(({ id, nodes }) => id + " " + nodes[0].html))`;
    const page = await projectPage();
    await page.look({ isDark });
    for (const text of ["restored release 1", "attached", "recovering", "http://"]) await page.sees(text);
    expect(await page.run(check)).toEqual([]);
    await page.look({ width: 390, isDark });
    expect(await page.run("document.documentElement.scrollWidth")).toBeLessThanOrEqual(390);
    await page.click("Terminal");
    await page.sees("Closing ends the shell");
    expect(await page.run(check)).toEqual([]);
  });
});
