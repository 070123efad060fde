import { afterAll, beforeAll, expect, test } from "vitest";
import { MarathonClient, marathonSchemas } from "../../../../src/cluster/client/marathon-client.ts";
import {
  type FollowOptions,
  trackDeployment,
  waitForDeploymentEnd,
} from "../../../../src/cluster/operations/apps/follow-deployment.ts";
import { proxyRequest } from "../../../../src/scheduler/http/client/proxy-request.ts";
import { createServer } from "../../../../src/scheduler/http/http-server.ts";
import { jsonResponse } from "../../../../src/scheduler/http/response.ts";
import type { RunningMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";

const electing: number[] = [];
let marathon: RunningMarathon;
/** A proxy that hides the routes that upstream Marathon lacks. */
const upstreamProxy = createServer({
  routes: [
    { method: "GET", path: "/electing", handle: () => jsonResponse(electing.shift() ?? 200, {}) },
    { method: "GET", path: "/v2/deployments/failed", handle: () => jsonResponse(404, { message: "none" }) },
    { method: "GET", path: "/v2/deployments/:id/end", handle: () => jsonResponse(404, { message: "none" }) },
    {
      method: "*",
      path: "/*path",
      handle: (request) =>
        proxyRequest(request, {
          host: "127.0.0.1",
          port: marathon.port,
          viaHeader: "X-Via",
          self: "original",
        }),
    },
  ],
  limits: { closeGraceMs: 50 },
});
let originalUrl = "";
beforeAll(async () => {
  marathon = await marathonWithoutMesos();
  originalUrl = `http://127.0.0.1:${(await upstreamProxy.listen(0, "127.0.0.1")).port}`;
});
afterAll(async () => {
  await upstreamProxy.close();
  await marathon.stop();
});

/** With a health check, no second poll is needed. */
async function deploy(id: string, instances: number) {
  const body = JSON.stringify({ id, cmd: "x", instances, healthChecks: [{ protocol: "TCP" }] });
  const answer = await fetch(`${marathon.url}/v2/apps/${id}`, { method: "PUT", body });
  return (await answer.json()) as { version: string; deploymentId: string };
}
const said: string[] = [];
const how = (more: Partial<FollowOptions> = {}): FollowOptions => ({
  timeoutMs: 30_000,
  say: (line: string) => void said.push(line),
  signal: AbortSignal.timeout(30_000),
  ...more,
});

test("without the failed-deployments route, the outcome is derived from the apps' state", async () => {
  const started = await deploy("idle", 0);
  const there = new MarathonClient(originalUrl, AbortSignal.timeout(30_000));
  expect(await trackDeployment(there, { started, ids: ["/idle"] }, how())).toEqual({
    kind: "done",
    idle: ["/idle"],
  });
  expect(await trackDeployment(there, { started, ids: ["/gone"] }, how())).toMatchObject({
    kind: "failed",
    why: expect.stringContaining("/gone was destroyed"),
  });
});

test("a deployment is reported as successful even if another client has scaled the app since", async () => {
  const started = await deploy("wanted", 0);
  await deploy("wanted", 3);
  const there = new MarathonClient(marathon.url, AbortSignal.timeout(30_000));
  expect(await trackDeployment(there, { started, ids: ["/wanted"] }, how())).toEqual({ kind: "done" });
});

test("a canceled deployment fails even if the followed apps look fine", async () => {
  await deploy("kept", 0);
  const started = await deploy("unnamed", 1);
  await fetch(`${marathon.url}/v2/deployments/${started.deploymentId}`, { method: "DELETE" });
  const there = new MarathonClient(marathon.url, AbortSignal.timeout(30_000));
  expect(await trackDeployment(there, { started, ids: ["/kept"] }, how())).toMatchObject({
    kind: "failed",
    why: expect.stringContaining("canceled"),
  });
});

test("an abort interrupts following, and a timeout returns the wait reason", async () => {
  const started = await deploy("wide", 1);
  const there = new MarathonClient(marathon.url, AbortSignal.timeout(30_000));
  const what = { started, ids: ["/wide"] };
  expect(await trackDeployment(there, what, how({ signal: AbortSignal.abort() }))).toEqual({
    kind: "interrupted",
  });
  said.length = 0;
  const given = await trackDeployment(there, what, how({ timeoutMs: 0 }));
  expect(given).toMatchObject({
    kind: "gaveUp",
    why: expect.stringMatching(/^\/wide: 0 of 1 instance running/),
  });
  expect(said).toEqual([given.kind === "gaveUp" && given.why]);
});

test("an unreachable Marathon, or another server in its place, is retried until the timeout", async () => {
  const started = { version: "", deploymentId: "none" };
  const away = new MarathonClient("http://127.0.0.1:1", AbortSignal.timeout(30_000));
  expect(await trackDeployment(away, { started, ids: ["/a"] }, how({ timeoutMs: 0 }))).toMatchObject({
    kind: "gaveUp",
    why: expect.stringContaining("Marathon is not responding"),
  });
  const other = new MarathonClient(`${marathon.url}/nowhere`, AbortSignal.timeout(30_000));
  expect(await trackDeployment(other, { started, ids: ["/a"] }, how({ timeoutMs: 0 }))).toMatchObject({
    kind: "gaveUp",
  });
});

test("a client retries its first request during a leader election, but not later requests", async () => {
  const there = new MarathonClient(originalUrl, AbortSignal.timeout(30_000));
  const ask = () => there.ask("/electing", marathonSchemas.anything, { action: "look" });
  electing.push(502, 200, 503);
  expect(await ask()).toEqual({});
  await expect(ask()).rejects.toMatchObject({ status: 503 });
});

test("waitForDeploymentEnd waits until the deployment ends or the timeout expires", async () => {
  const { deploymentId } = await deploy("slow", 1);
  const there = new MarathonClient(marathon.url, AbortSignal.timeout(30_000));
  expect(await waitForDeploymentEnd(there, deploymentId, how({ timeoutMs: 0 }))).toBe(false);
  const waited = waitForDeploymentEnd(there, deploymentId, how());
  await fetch(`${marathon.url}/v2/deployments/${deploymentId}?force=true`, { method: "DELETE" });
  expect(await waited).toBe(true);
});
