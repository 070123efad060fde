/**
 * Whatever app definition is posted, the daemons keep running, also after a restart, and a neighbouring app is
 * launched, healthy and served. The daemons are real, each in its own process.
 */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { whyNoHaproxy } from "../../support/haproxy.ts";
import fc from "../../support/property.ts";
import { because } from "../../support/skip-reasons.ts";
import { isSoak } from "../../support/soak.ts";
import { whyNoZooKeeper } from "../../support/zookeeper.ts";
import { arbitraryApp } from "./random-app.ts";
import { type Cluster, hasExited, startCluster } from "./start-cluster.ts";

const apps = Number(process.env["PROVISION_TEST_APPS"] ?? (isSoak ? 3_000 : 60));
const appsAtOnce = 20;
/** Restarts check that the stored form of unusual apps can be read back. */
const turnsBetweenRestarts = 5;
const neighbourTimeoutMs = 60_000;

const serve = `exec ${process.execPath} -e 'require("http").createServer((q, r) => r.end("neighbour")).listen(process.env.PORT0)'`;

describe.skipIf(because(whyNoZooKeeper ?? whyNoHaproxy))("a random app definition", () => {
  let cluster: Cluster;
  const accepted = new Map<number, number>();

  beforeAll(async () => {
    cluster = await startCluster();
    await until("Marathon answers", async () => (await call("GET", "/v2/leader")).status === 200);
  });
  afterAll(async () => {
    await call("DELETE", "/v2/groups?force=true").catch(() => undefined);
    await until("all tasks have ended", async () =>
      /"tasks":\[\]/.test((await call("GET", "/v2/tasks")).text),
    ).catch(() => undefined);
    await cluster.stop();
  });

  async function call(method: string, path: string, json?: JsonObject) {
    const response = await fetch(cluster.marathon + path, {
      method,
      headers: { "Content-Type": "application/json", Accept: "application/json" },
      body: json === undefined ? null : JSON.stringify(json),
      signal: AbortSignal.timeout(20_000),
    });
    return { status: response.status, text: await response.text() };
  }

  async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + neighbourTimeoutMs;
    for (;;) {
      const ended = cluster.daemons.filter(hasExited);
      if (ended.length > 0) {
        throw new Error(
          ended.map(({ name, output }) => `${name} ended:\n${output().slice(-3_000)}`).join("\n"),
        );
      }
      if (await isSo().catch(() => false)) return;
      if (performance.now() > deadline) {
        const said = cluster.daemons.map(({ name, output }) => `--- ${name}\n${output().slice(-10_000)}`);
        throw new Error(`not so: ${what}\n${said.join("\n")}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  async function restartDaemons(): Promise<void> {
    for (const { name, restart } of cluster.daemons) if (name !== "haproxy") await restart();
    await until("Marathon answers again", async () => (await call("GET", "/v2/apps")).status === 200);
  }

  async function neighbourLives(turn: number): Promise<void> {
    const id = `neighbour${turn}`;
    const posted = await call("POST", "/v2/apps", {
      id,
      cmd: serve,
      cpus: 0.1,
      mem: 32,
      portDefinitions: [{ port: 0 }],
      healthChecks: [{ protocol: "HTTP", path: "/", intervalSeconds: 1, gracePeriodSeconds: 30 }],
    });
    expect(posted).toMatchObject({ status: 201 });
    await until(`${id} is healthy`, async () =>
      (await call("GET", `/v2/apps/${id}`)).text.includes('"tasksHealthy":1'),
    );
    const headers = { Host: `${id}.example.com`, Connection: "close" };
    await until(`${id} is served`, async () => {
      const { bytes } = await requestBytes({ url: cluster.front, headers });
      return bytes.toString() === "neighbour";
    });
    await call("DELETE", `/v2/apps/${id}?force=true`);
  }

  test(`none of ${apps} random definitions disrupts another running app`, {
    timeout: 3_600_000,
  }, async () => {
    const definitions = await fc.sample(arbitraryApp(cluster), apps);
    for (let start = 0; start < definitions.length; start += appsAtOnce) {
      const some = definitions.slice(start, start + appsAtOnce);
      try {
        await Promise.all(
          some.map(async (definition, index) => {
            const { status, text } = await call("PUT", `/v2/apps/odd${index}?force=true`, definition);
            accepted.set(status, (accepted.get(status) ?? 0) + 1);
            if (status >= 500) throw new Error(`${status} ${text}: ${JSON.stringify(definition)}`);
          }),
        );
        await neighbourLives(start);
        if (start % (appsAtOnce * turnsBetweenRestarts) === 0) await restartDaemons();
      } catch (cause) {
        const told = some.map((definition) => JSON.stringify(definition)).join("\n");
        throw new Error(`${cause instanceof Error ? cause.message : cause}\namong:\n${told}`, { cause });
      }
    }
    // The test would prove nothing if most definitions were rejected.
    const taken = (accepted.get(200) ?? 0) + (accepted.get(201) ?? 0);
    expect(taken).toBeGreaterThan(apps / 4);
  });
});
