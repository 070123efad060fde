// @vitest-environment happy-dom
/** Edge cases of the jobs, volumes and secrets pages. test/cluster/standalone covers the usual paths in a browser. */

import { expect, test } from "vitest";
import {
  execCommand,
  isInternal,
  preDeployJobIdForApp,
  secretReferencesOf,
  serviceNamesOf,
} from "../../../../src/console/ui/apps/app-features.ts";
import { maxSecretFileBytes } from "../../../../src/console/ui/resources/secret-form.tsx";
import { preDeployJobId } from "../../../../src/scheduler/marathon/jobs/model/job.ts";
import { maxSecretBytes } from "../../../../src/scheduler/marathon/secrets/secret-name.ts";
import { serviceVipNamesOf } from "../../../../src/scheduler/service-network.ts";
import { vipsOf } from "../../../../src/scheduler/vip-labels.ts";
import {
  ago,
  click,
  ErrorResponse,
  fill,
  findControl,
  visit,
  waitForRows,
  waitForText,
} from "../page-driver.ts";
import { agent, app } from "../response-builders.ts";

test.each(["/shop-db:5432", " /Shop/DB:080", "10.0.0.1:80", "/db", "/db:0", "/a b:1"])(
  "the console parses the VIP label %j the same way as the scheduler",
  (label) => {
    const port = { protocol: "tcp", labels: { VIP_0: label } };
    expect(serviceNamesOf(app("/shop/db", { portDefinitions: [port] }))).toEqual([
      ...vipsOf(port).map((vip) => `${vip.name}.vip.mesos:${vip.port}`),
      "db.shop.marathon.mesos",
    ]);
  },
);

test("the console shows the routed names of a service without ports, as the scheduler reads them", () => {
  const service = { id: "/shop/eu/db", labels: { PROVISION_SERVICE_NAMES: "db, Postgres" } };
  expect(serviceNamesOf(app(service.id, service))).toEqual([
    "db.eu.shop.vip.mesos",
    "postgres.eu.shop.vip.mesos",
  ]);
  expect(serviceVipNamesOf(service)).toEqual(["db.eu.shop", "postgres.eu.shop"]);
});

test("pre-deploy job ids and the secret size limit match the scheduler's", () => {
  expect([preDeployJobIdForApp("/shop/web.v2"), maxSecretFileBytes]).toEqual([
    preDeployJobId("/shop/web.v2"),
    maxSecretBytes,
  ]);
});

test("an app with a persistent volume counts as internal unless it sets internal: false", () => {
  const container = { volumes: [{ containerPath: "data", persistent: {} }] };
  expect(
    [{}, { container }, { container, internal: false }].map((more) => isInternal(app("/db", more))),
  ).toEqual([false, true, false]);
});

test("every use of a secret is listed", () => {
  const use = { secret: "key" };
  const container = { volumes: [{ containerPath: "key.pem", ...use }], docker: { pullConfig: use } };
  expect(
    secretReferencesOf(
      app("/db", { secrets: { key: { source: "/a/b" } }, env: { A: use, B: "key" }, container }),
    ),
  ).toEqual([{ key: "key", name: "a/b", uses: ["$A", "file key.pem", "registry credentials"] }]);
});

test("the exec command quotes an unusual id", () => {
  expect(execCommand("/a/b", "it's")).toBe("provision app exec /a/b --instance 'it'\\''s' -- sh");
});

test("the jobs page explains that an older Marathon has no jobs API", async () => {
  await visit({ at: "#/jobs", answers: {} });
  await waitForText("has no API for jobs");
});

test("a job's history lists missed runs and the logs of each attempt", async () => {
  const attempts = ["t1", "t2"].map((id) => ({ id, agentId: "S", frameworkId: "F", host: id }));
  const history = {
    successCount: 0,
    failureCount: 1,
    skippedCount: 1,
    failedFinishedRuns: [
      {
        id: "r",
        status: "FAILED",
        trigger: "schedule",
        message: "exit 1",
        createdAt: ago(600),
        completedAt: ago(590),
        attempts,
      },
    ],
    skippedRuns: [{ scheduledAt: ago(60).replace("Z", "+0000"), reason: "missed", message: "no leader" }],
  };
  await visit({
    at: "#/job/a",
    answers: { "/v2/jobs/a": { id: "a", schedules: [], activeRuns: [], history } },
  });
  await waitForRows("Runs", [
    ["", "missed no leader", "schedule", "due 1 min ago", "", "", ""],
    ["r", "failed exit 1", "schedule", "10 min ago", "10 s", "t2", "Logs 1Logs 2"],
  ]);
});

test("a volume in use on a lost host can only be force deleted", async () => {
  const volumes = [
    { id: "db#1", appId: "/db", containerPath: "data", host: "s1", state: "attached", sizeMb: 1 },
  ];
  const { changes } = await visit({ at: "#/volumes", answers: { "/v2/volumes": { volumes } } });
  expect(await findControl("Delete")).toHaveProperty("disabled", true);
  await click("Force delete");
  await waitForText("starts with an empty volume");
  await waitForText("the only copy of its data");
  await click("Delete without a backup");
  await expect.poll(() => changes).toEqual(["DELETE /v2/volumes/db%231?force=true"]);
});

test.each([
  ["../apps/web", "Invalid secret name"],
  ["/a", "Replace secret a?"],
])(
  "saving a new secret named %s sends no request, because the name is invalid or already exists",
  async (name, message) => {
    const secrets = [{ name: "a", apps: [], jobs: [], readable: false }];
    const { changes } = await visit({
      at: "#/secrets",
      answers: { "/v2/secrets": { secrets, missing: [] } },
    });
    await waitForText("cannot be decrypted");
    await click("New secret");
    await fill("Name", name);
    await fill("Value", "x");
    await click("Save");
    await waitForText(message);
    expect([changes, sessionStorage.length]).toEqual([[], 0]);
  },
);

test("the secrets page lists a secret that was uploaded with an app only while it is in use, and as read-only", async () => {
  const value = { jobs: [], readable: true, contentAddressed: true };
  const secrets = [
    { ...value, name: "auto/new", apps: ["/web"] },
    { ...value, name: "auto/old", apps: [] },
  ];
  await visit({ at: "#/secrets", answers: { "/v2/secrets": { secrets, missing: [] } } });
  await waitForRows("Secrets", [
    [expect.stringContaining("auto/new"), "set", "", "/web", "uploaded with its app"],
  ]);
});

test("the drain dialog warns if the volumes cannot be listed", async () => {
  await visit({
    at: "#/agent/S1",
    answers: { "/ui/mesos/slaves": { slaves: [agent("S1")] }, "/v2/volumes": new ErrorResponse(503, {}) },
  });
  await click("Drain");
  await waitForText("Could not list the persistent volumes");
});

test("the volumes page names all apps of a group volume", async () => {
  const volume = { id: "v", appId: "/shop", group: "/shop", containerPath: "data", host: "s1", sizeMb: 1 };
  const volumes = [{ ...volume, apps: ["/shop/a", "/shop/b"], state: "attached" }];
  await visit({ at: "#/volumes", answers: { "/v2/volumes": { volumes } } });
  await waitForText("/shop/a, /shop/b");
  expect(await findControl("Delete")).toHaveProperty("disabled", true);
});
