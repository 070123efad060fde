/** Checks events, calls and failures field by field. The instance's fields all have different values. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { type CoreEvent, decide } from "../../../../src/scheduler/marathon/core/decide.ts";
import {
  deploymentJson,
  failedDeploymentJson,
  readinessJson,
} from "../../../../src/scheduler/marathon/core/deployments/deployment-json.ts";
import {
  advanceDeployment,
  cancelDeployment,
  initialStepTiming,
} from "../../../../src/scheduler/marathon/core/deployments/deployments.ts";
import { countDeploymentFailure } from "../../../../src/scheduler/marathon/core/deployments/fail-deployment.ts";
import { Draft } from "../../../../src/scheduler/marathon/core/draft.ts";
import { sendChangedChecks } from "../../../../src/scheduler/marathon/core/instances/agent-checks.ts";
import {
  agentCheckFailureCause,
  handleHealth,
  handleReadiness,
} from "../../../../src/scheduler/marathon/core/instances/handle-checks.ts";
import { handleStatus } from "../../../../src/scheduler/marathon/core/instances/handle-status.ts";
import {
  cancelReplacement,
  killCall,
  replaceInstance,
} from "../../../../src/scheduler/marathon/core/instances/kill.ts";
import { handleOffers } from "../../../../src/scheduler/marathon/core/placement/match-offers.ts";
import { taskInfoOf } from "../../../../src/scheduler/marathon/core/placement/task-info.ts";
import type { MarathonState } from "../../../../src/scheduler/marathon/core/state.ts";
import { holdForProxies } from "../../../../src/scheduler/marathon/core/traffic/await-proxies.ts";
import type { TaskState } from "../../../../src/scheduler/mesos/protocol/task.ts";
import {
  appOf,
  changedInPlace,
  changeOf,
  checkFailure,
  checksIn,
  deploymentOf,
  draftOf,
  eventTypesIn,
  failureOf,
  type InstanceOverrides,
  instanceOf,
  instancesIn,
  is,
  moment,
  now,
  offerOf,
  passed,
  queued,
  released,
  restart,
  stateOf,
  v,
} from "../support/state-fixtures.ts";

const timestamp = v(1_000);
const web = changedInPlace(appOf({ healthChecks: [{ maxConsecutiveFailures: 1 }] }), 2);
const webInstance = (looks: InstanceOverrides = {}, app = web) =>
  instanceOf(app, "0", { host: "h1", hostPorts: [31_000, null], ...looks });
const instanceEventFields = { instanceId: "web.0", runSpecId: "/web", runSpecVersion: v(2), timestamp };
const changed = (condition: string, goal = "Running") => ({
  eventType: "instance_changed_event",
  ...instanceEventFields,
  condition,
  goal,
  agentId: "a1",
  host: "h1",
});
const failure = {
  appId: "/web",
  host: "h1",
  taskId: "web.0",
  timestamp: moment.date,
  version: v(2),
  slaveId: "a1",
};
const decided = (state: MarathonState, event: CoreEvent) =>
  decide(state, event, { ...moment, random: () => 0 });

describe("a task status update", () => {
  const heard = (looks: InstanceOverrides, state: TaskState, more = {}, id = "web.0") => {
    const draft = draftOf([web], [webInstance(looks)]);
    handleStatus(draft, { task_id: { value: id }, state, ...more });
    return draft;
  };

  test("emits a status event, and an instance event if the condition changes", () => {
    const container_status = { network_infos: [{ ip_addresses: [{ ip_address: "10.0.0.1" }] }] };
    const draft = heard(is.starting, "TASK_RUNNING", { message: "up", container_status, timestamp: 1.0006 });
    const ipAddresses = [{ ipAddress: "10.0.0.1", protocol: "IPv4" }];
    expect(draft.events).toEqual([
      {
        eventType: "status_update_event",
        ...failure,
        timestamp,
        taskStatus: "TASK_RUNNING",
        message: "up",
        ipAddresses,
        ports: [31_000],
      },
      changed("Running"),
    ]);
    expect(instancesIn(draft)).toEqual([
      webInstance({ since: now, startedAt: 1_001, ipAddresses: ["10.0.0.1"] }),
    ]);
    const again = heard({ startedAt: 1 }, "TASK_RUNNING", { container_status });
    expect([eventTypesIn(again), instancesIn(again)]).toEqual([
      ["status_update_event"],
      [webInstance({ startedAt: 1, ipAddresses: ["10.0.0.1"] })],
    ]);
  });

  test.each([
    ["launching", "TASK_STAGING", "staging", now - 100_000],
    ["launching", "TASK_STARTING", "starting", now],
    ["starting", "TASK_STAGING", "starting", now - 100_000],
    ["running", "TASK_KILLING", "killing", now],
    ["killing", "TASK_RUNNING", "killing", now - 100_000],
  ] as const)(
    "moves an instance's condition only forward (before: %s, update: %s, after: %s)",
    (before, state, condition, since) => {
      expect(instancesIn(heard({ condition: before }, state))).toMatchObject([{ condition, since }]);
    },
  );

  test("a terminal update records the app's last failure and drops the instance's check state", () => {
    const { events, state } = heard(is.serving, "TASK_FAILED", { message: "exit 1", healthy: false });
    expect([events[1], state.failures.get("/web"), state.checks.size]).toEqual([
      changed("Failed"),
      { ...failure, state: "TASK_FAILED", message: "exit 1" },
      0,
    ]);
    expect(heard(is.ending, "TASK_KILLED").events[1]).toEqual(changed("Killed", "Decommissioned"));
    expect(
      heard({ condition: "launching" }, "TASK_DROPPED", { message: "no room" }).state.failures.get("/web")
        ?.message,
    ).toBe("no room");
  });

  test("schedules another kill if the instance should be stopping but its task still runs", () => {
    const draft = heard(is.ending, "TASK_RUNNING");
    expect([...draft.state.kills]).toEqual([["web.0", { since: now, attempts: 1, nextAt: now }]]);
    handleStatus(draft, { task_id: { value: "web.0" }, state: "TASK_KILLED" });
    expect(draft.state.kills.size).toBe(0);
    expect([killCall(webInstance()).kill, killCall({ id: "web.0", agentId: "" }).kill]).toEqual([
      { task_id: { value: "web.0" }, agent_id: { value: "a1" } },
      { task_id: { value: "web.0" } },
    ]);
  });

  test("a terminal update for an unknown task emits an event that names the task's app", () => {
    expect(heard({}, "TASK_FAILED", {}, "a_b.1").events).toMatchObject([
      {
        eventType: "unknown_instance_terminated_event",
        instanceId: "a_b.1",
        runSpecId: "/a/b",
        condition: "Failed",
      },
    ]);
  });
});

describe("health and readiness checks", () => {
  test("the last allowed failure emits the failed check, the health change and the kill, in that order", () => {
    const draft = draftOf([web], [webInstance(is.serving)]);
    handleHealth(draft, { appId: "/web", instanceId: "web.0", check: 0, alive: false, cause: "500" });
    const whose = { appId: "/web", taskId: "web.0", instanceId: "web.0", timestamp };
    expect(draft.events).toEqual([
      { eventType: "failed_health_check_event", ...whose, healthCheck: web.healthChecks[0] },
      { eventType: "health_status_changed_event", ...whose, version: v(2), alive: false },
      { eventType: "instance_health_changed_event", ...instanceEventFields, healthy: false },
      {
        eventType: "unhealthy_instance_kill_event",
        ...whose,
        version: v(2),
        reason: "500",
        host: "h1",
        slaveId: "a1",
      },
    ]);
    expect(draft.state.failures.get("/web")).toEqual({
      ...failure,
      state: "TASK_KILLED",
      message: "Task was killed since health check failed. Reason: 500",
    });
  });

  test("the latest failure cause is recorded, and the failure of a check that Marathon runs is not attributed to the agent", () => {
    const draft = draftOf([web], [webInstance(is.failingNewCheck)]);
    handleHealth(draft, { appId: "/web", instanceId: "web.0", check: 0, alive: false, cause: "500" });
    expect([checksIn(draft)?.complaint, agentCheckFailureCause(draft.state, webInstance())]).toEqual([
      { check: 0, cause: "500", since: now },
      "",
    ]);
  });

  test("a readiness result is stored without changing the health results", () => {
    const draft = draftOf([web], [webInstance({ checks: { health: [passed], complaint: checkFailure } })]);
    const readiness = {
      ready: false,
      cause: "503",
      lastResponse: { status: 503, body: "b", contentType: "c" },
    };
    handleReadiness(draft, { appId: "/web", instanceId: "web.0", ...readiness });
    expect(checksIn(draft)).toEqual({ health: [passed], complaint: checkFailure, readiness });
  });

  test("a readiness result is shown in upstream Marathon's format, without the cause", () => {
    const app = appOf({ readinessChecks: [{ name: "r" }] });
    const shown = { ready: false, lastResponse: { status: 503, body: "b", contentType: "c" } };
    const one = webInstance({ checks: { health: [], readiness: { ...shown, cause: "503" } } }, app);
    expect(readinessJson(stateOf([app], [one]), "/web")).toEqual([{ name: "r", taskId: "web.0", ...shown }]);
  });

  test("a changed check is sent to the task's executor on its agent", () => {
    const draft = draftOf(
      [web, changedInPlace(web, 3, { healthChecks: [{ command: "true" }] })],
      [webInstance()],
    );
    sendChangedChecks(draft, "/web");
    expect(draft.calls).toMatchObject([
      { type: "MESSAGE", message: { agent_id: { value: "a1" }, executor_id: { value: "web.0" } } },
    ]);
  });
});

describe("a deployment", () => {
  const deployment = deploymentOf([changeOf(undefined, web)], ["Start /web", "Scale /web"], {
    version: v(7),
  });
  const steps = ["Start", "Scale"].map((verb) => ({
    actions: [{ action: `${verb}Application`, app: "/web" }],
  }));
  const actionsAt = (at: number) =>
    steps[at]?.actions.map((one) => ({ ...one, readinessCheckResults: [] })) ?? [];
  const plan = { id: "d", version: v(7), original: { id: "/" }, target: { id: "/" }, steps };
  const info = (eventType: string, at: number) => ({
    eventType,
    timestamp,
    plan,
    id: "d",
    affectedApps: ["/web"],
    currentActions: actionsAt(at),
  });
  const step = (eventType: string, at: number) => ({ ...info(eventType, at), currentStep: steps[at] });

  test("emits events for each step and for its success", () => {
    const draft = draftOf([web], [webInstance(is.serving)], { deployment });
    advanceDeployment(draft, "d");
    expect(draft.events).toEqual([
      step("deployment_step_success", 0),
      step("deployment_info", 1),
      step("deployment_step_success", 1),
      info("deployment_success", 2),
      { eventType: "group_change_success", timestamp, groupId: "/", version: v(7) },
    ]);
  });

  test("restarts its step timer at each step, and pauses the timer while the master is disconnected", () => {
    const draft = draftOf([web], [], { deployment });
    advanceDeployment(draft, "d");
    expect(draft.state.deployments.get("d")).toEqual({
      ...deployment,
      currentStep: 1,
      since: now,
      stepStartedAt: moment.date,
    });
    expect(initialStepTiming(draftOf([], [], { link: { connected: false } })).pausedAfterMs).toBe(0);
    draft.putDeployment(deployment);
    draft.putDeployment({ ...deployment, pausedAfterMs: 0 });
    expect(draft.writes).toMatchObject([0, 3_000, 0].map((pausedAfterMs) => ({ value: { pausedAfterMs } })));
  });

  test("emits an event when it waits for the proxies and when it is canceled", () => {
    const last = { ...deployment, currentStep: 1 };
    const draft = draftOf([web], [webInstance(is.serving)], { deployment: last, servedUntil: 0 });
    holdForProxies(draft, last, () => true);
    cancelDeployment(draft, last, { reason: "why" });
    expect(draft.events).toEqual([
      {
        ...step("deployment_info", 1),
        waitsFor: [{ app: "/web", reasons: ["waiting for HAProxy to be updated on every host"] }],
      },
      { ...info("deployment_failed", 1), reason: "why" },
    ]);
    expect(draft.state.unserved.size).toBe(0);
  });

  test("is serialized with its steps while it runs, and with its reason after it has failed", () => {
    expect(deploymentJson(stateOf([web]), deployment)).toEqual({
      id: "d",
      version: v(7),
      affectedApps: ["/web"],
      affectedPods: [],
      steps,
      currentActions: actionsAt(0),
      currentStep: 1,
      totalSteps: 2,
    });
    const { state } = decided(
      stateOf([], [], { failed: [failureOf({ at: moment.date, instance: webInstance() })] }),
      { type: "lastWords", deploymentId: "f", stderr: "oops" },
    );
    expect([...state.failedDeployments.values()].map(failedDeploymentJson)).toEqual([
      { id: "f", ...failure, timestamp, reason: "it failed", onFailure: "hold", stderr: "oops" },
    ]);
  });

  test("records the instance that reached maxFailures as the cause of its failure", () => {
    const next = released(appOf(), 2, { upgradeStrategy: { maxFailures: 1 } });
    const draft = draftOf([appOf(), next], [], { deployment: restart() });
    countDeploymentFailure(draft, webInstance({}, next), "exit 1");
    expect(draft.state.deployments.get("d")?.failure).toEqual({
      app: "/web",
      reason: "1 instance of /web failed, most recently on h1: exit 1",
      instance: { id: "web.0", agentId: "a1", host: "h1" },
    });
  });
});

test("subscribing to a master emits an event that names it, and clears Marathon's record of earlier SUPPRESS and REVIVE calls", () => {
  const link = { connected: false, suppressed: true, revivedAt: 5, reconciledAt: 6, draining: true };
  const { state, events } = decided(stateOf([], [], { link }), {
    type: "subscribed",
    frameworkId: "fw",
    master: "m:5050",
  });
  expect(events).toEqual([
    { eventType: "scheduler_reregistered_event", frameworkId: "fw", master: "m:5050", timestamp },
  ]);
  expect(state.link).toEqual({
    connected: true,
    suppressed: false,
    revivedAt: 0,
    reconciledAt: now,
    draining: true,
  });
});

test("a rejected change emits group_change_failed, and an internal error becomes the app's last failure", () => {
  const refused = decided(stateOf([web]), {
    type: "command",
    command: { kind: "createApp", update: { id: "web" }, force: false },
  });
  expect(refused.events).toEqual([
    {
      eventType: "group_change_failed",
      groupId: "/",
      version: timestamp,
      reason: "An app with id [/web] already exists.",
      timestamp,
    },
  ]);
  expect(refused.reply).toMatchObject({ error: { status: 409 } });
  expect(
    decided(stateOf([web]), { type: "fault", appId: "/web", error: "oops" }).state.failures.get("/web"),
  ).toEqual({
    ...failure,
    host: "",
    taskId: "",
    slaveId: "",
    state: "TASK_ERROR",
    message: "Internal error in Marathon while processing this app: oops",
  });
});

test("marking and unmarking an instance for replacement each emit one event", () => {
  const draft = draftOf([web], [webInstance()]);
  for (const mark of [cancelReplacement, replaceInstance, replaceInstance, cancelReplacement])
    for (const one of instancesIn(draft)) mark(draft, one);
  replaceInstance(draft, webInstance(is.ending));
  const told = {
    eventType: "instance_replacement",
    instanceId: "web.0",
    appId: "/web",
    host: "h1",
    timestamp,
  };
  expect(draft.events).toEqual([true, false].map((isToBeReplaced) => ({ ...told, isToBeReplaced })));
});

test("ids are version 4 UUIDs, and versions advance by a millisecond if the clock has not moved", () => {
  const [low, high] = [0, 0.999].map((value) => new Draft(stateOf([]), { ...moment, random: () => value }));
  expect([low?.uuid(), high?.uuid()]).toEqual([
    "00000000-0000-4000-8000-000000000000",
    "ffffffff-ffff-4fff-bfff-ffffffffffff",
  ]);
  expect([low?.nextVersion(), low?.nextVersion()]).toEqual([timestamp, "2026-01-01T00:16:40.001Z"]);
});

describe("a launch", () => {
  test("accepts all offers from one agent in a single call, and records the new instance", () => {
    const draft = draftOf([web], [], {
      queue: new Map([["/web", queued(web, { processedOffers: 10, unusedOffers: 20 })]]),
    });
    const offers = ["o1", "o2"].map((value) => ({
      ...offerOf("a1", { cpus: 0.5 }),
      id: { value },
      hostname: "h1",
    }));
    handleOffers(draft, [...offers, offerOf("a2", { cpus: 0.1 })]);
    const [{ id = "", hostPorts = [] } = {}] = instancesIn(draft);
    expect(instancesIn(draft)).toEqual([
      webInstance({
        id,
        hostPorts,
        frameworkId: "fw",
        condition: "launching",
        since: now,
        stagedAt: moment.date,
      }),
    ]);
    expect(draft.events).toEqual([{ ...changed("Provisioned"), instanceId: id }]);
    expect(draft.calls).toMatchObject([
      { accept: { offer_ids: [{ value: "o1" }, { value: "o2" }], filters: { refuse_seconds: 0 } } },
      { decline: { offer_ids: [{ value: "a2" }], filters: { refuse_seconds: 120 } } },
    ]);
    expect(draft.state.queue.get("/web")).toMatchObject({
      processedOffers: 12,
      unusedOffers: 21,
      lastOffers: { processed: 2, at: moment.date },
    });
  });

  test.each<JsonObject>([{ cmd: "x" }, { cmd: null, args: ["x"] }])(
    "the launched task carries the app's settings (command: %j)",
    (command) => {
      const parameters = [{ key: "dns", value: "d" }];
      const app = appOf({
        ...command,
        user: "me",
        labels: { a: "b" },
        fetch: [{ uri: "a" }, { uri: "b", extract: false, executable: true }],
        networks: [{ name: "n", labels: { c: "d" } }],
        healthChecks: [{ protocol: "MESOS_TCP", portIndex: 1 }],
        container: {
          docker: { image: "i", privileged: true, forcePullImage: true, parameters },
          volumes: [{ containerPath: "/in", hostPath: "/out" }],
          portMappings: [{ containerPort: 80 }, { hostPort: 0 }],
        },
      });
      const task = taskInfoOf(app, webInstance({ hostPorts: [null, 31_001] }, app), []);
      expect(task).toMatchObject({
        task_id: { value: "web.0" },
        labels: { labels: [{ key: "a", value: "b" }] },
        discovery: { name: "web", visibility: "FRAMEWORK" },
        health_check: { type: "TCP", tcp: { port: 31_001 } },
        command: {
          user: "me",
          uris: [
            { value: "a", extract: true, executable: false, cache: false },
            { value: "b", extract: false, executable: true, cache: false },
          ],
        },
        container: {
          volumes: [{ container_path: "/in", host_path: "/out", mode: "RW" }],
          docker: { privileged: true, force_pull_image: true, parameters },
          network_infos: [{ name: "n", labels: { labels: [{ key: "c", value: "d" }] } }],
        },
      });
      expect(task.command?.environment?.variables).toContainEqual({
        name: "MARATHON_APP_DOCKER_IMAGE",
        value: "i",
      });
    },
  );

  test("includes the health check timings, the fetch destinations and each port once per protocol", () => {
    const times = {
      delaySeconds: 1,
      intervalSeconds: 2,
      timeoutSeconds: 3,
      maxConsecutiveFailures: 4,
      gracePeriodSeconds: 5,
    };
    const portMappings: JsonObject[] = [
      { containerPort: 80 },
      { containerPort: 53, protocol: "udp,tcp", labels: { a: "b" } },
    ];
    const app = appOf(
      {
        fetch: [{ uri: "a", destPath: "b", cache: true }],
        healthChecks: [{}, { protocol: "MESOS_TCP", portIndex: 1, ...times }],
        container: { docker: { image: "i", network: "BRIDGE", forcePullImage: true }, portMappings },
      },
      "/a/b/c",
    );
    const task = taskInfoOf(app, webInstance({ hostPorts: [7, 8] }, app), []);
    expect(task).toMatchObject({
      name: "c.b.a",
      command: { uris: [{ value: "a", output_file: "b", cache: true }] },
      health_check: {
        delay_seconds: 1,
        interval_seconds: 2,
        timeout_seconds: 3,
        consecutive_failures: 4,
        grace_period_seconds: 5,
        tcp: { port: 53 },
      },
      container: { type: "DOCKER", docker: { image: "i", privileged: false, force_pull_image: true } },
    });
    expect(task.container?.docker?.port_mappings).toEqual([
      { host_port: 7, container_port: 80, protocol: "tcp" },
      { host_port: 8, container_port: 53, protocol: "udp" },
      { host_port: 8, container_port: 53, protocol: "tcp" },
    ]);
    expect(task.discovery?.ports?.ports?.[1]).toEqual({
      number: 8,
      protocol: "udp",
      labels: {
        labels: [
          { key: "a", value: "b" },
          { key: "network-scope", value: "host" },
        ],
      },
    });
    expect([task.labels, task.kill_policy, task.container?.mesos]).toEqual([undefined, undefined, undefined]);
  });

  test("the task of an app with the legacy container format keeps the app's labels", () => {
    const app = appOf({ labels: { a: "b" }, container: { image: "i" }, healthChecks: [{ command: "true" }] });
    expect(taskInfoOf(app, webInstance({}, app), [])).toMatchObject({
      labels: { labels: [{ key: "a" }, {}] },
      health_check: { type: "COMMAND" },
    });
  });
});

test("the reply to a command contains its result and its warnings", () => {
  const { reply } = decided(stateOf([]), {
    type: "command",
    command: { kind: "createApp", update: { id: "web", cmd: "x" }, force: false },
  });
  expect(reply).toEqual({
    ok: true,
    result: {
      deploymentId: "00000000-0000-4000-8000-000000000000",
      version: timestamp,
      created: true,
      warnings: [],
    },
  });
});

test("a deployment's JSON includes the readiness check results of its app's instances", () => {
  const app = appOf({ readinessChecks: [{ name: "r" }] });
  expect(deploymentJson(stateOf([app], [webInstance(is.unready, app)]), restart()).currentActions).toEqual([
    {
      action: "RestartApplication",
      app: "/web",
      readinessCheckResults: [{ name: "r", taskId: "web.0", ready: false }],
    },
  ]);
});
