/** Tests on which hosts a service is restarted, in what order, and when the restart is rejected. */
import { describe, expect, test } from "vitest";
import type { ProvisionError } from "../../../../src/base/errors/errors.ts";
import {
  planStopOrRestart,
  rejectIfBridgeDown,
  rejectIfConfigInvalid,
  type StopOrRestartRequest,
} from "../../../../src/cluster/operations/maintenance/restart-order.ts";
import type { HostReport } from "../../../../src/cluster/probe/cluster-report.ts";
import { services } from "../../../../src/cluster/services/services.ts";
import { reportOf as clusterOf } from "../support/cluster-reports.ts";

const type = (command: string): string => `provision ${command} -i hosts`;

type State = "serves" | "leads" | "down" | "off";

function reportOf(host: string, name: string, state: State): HostReport {
  if (state === "off") return { host, services: [], trouble: { kind: "unreachable", said: "no answer" } };
  const isFine = state === "serves" || state === "leads";
  return {
    host,
    services: [{ service: name, state: isFine ? "active" : "unhealthy", enabled: true, restarts: 0 }],
    zooKeeper: state === "leads" ? "leader" : isFine ? "follower" : "none",
  };
}

/** Returns the plan as "down | healthy | lost", or the error. `chosen` defaults to all hosts. */
function plan(
  verb: StopOrRestartRequest["verb"],
  name: string,
  states: readonly State[],
  chosen?: string,
): string {
  const service = services.find((each) => each.name === name);
  if (service === undefined) throw new Error(`no service ${name}`);
  const hosts = states.map((state, n) => reportOf(`m${n + 1}`, name, state));
  const all = hosts.map(({ host }) => host);
  const report = { hosts, ensemble: all };
  try {
    const order = planStopOrRestart({ verb, service, report, chosen: chosen?.split(" ") ?? all, type });
    return `${order.down.join(" ")} | ${order.healthy.join(" ")} | ${order.lost.join(" ")}`.trim();
  } catch (error) {
    const { code, state, fix } = error as ProvisionError;
    return `${code}: ${state}; ${fix}`;
  }
}

const refusal = /^still-needed: /;

describe("restart zookeeper", () => {
  test.each<[string, State[], string | undefined, string]>([
    ["all are healthy: in the listed order", ["serves", "serves", "serves"], undefined, "| m1 m2 m3 |"],
    ["one is the leader: it comes last", ["serves", "leads", "serves"], undefined, "| m1 m3 m2 |"],
    ["one is down: it is brought up first", ["serves", "serves", "down"], undefined, "m3 | m1 m2 |"],
    ["all are down: together", ["down", "down", "down"], undefined, "m1 m2 m3 |  |"],
    ["only the server that is down is selected", ["serves", "down", "serves"], "m2", "m2 |  |"],
    ["one of five is off", ["serves", "serves", "serves", "serves", "off"], undefined, "| m1 m2 m3 m4 | m5"],
    ["there is only one", ["serves"], undefined, "| m1 |"],
    ["there are only two, so the quorum cannot be kept", ["serves", "serves"], undefined, "| m1 m2 |"],
  ])("the servers restart in an order that protects the quorum (case: %s)", (_, states, chosen, order) => {
    expect(plan("restart", "zookeeper", states, chosen)).toBe(order);
  });

  test.each<[string, State[], string | undefined, string]>([
    ["one of three is off", ["serves", "serves", "off"], undefined, "start the hosts first: m3"],
    ["one is down and not selected", ["serves", "serves", "down"], "m1", "provision restart zookeeper -l m3"],
    [
      "two of five are off",
      ["serves", "off", "serves", "off", "serves"],
      "m1",
      "start the hosts first: m2, m4",
    ],
  ])("the restart is rejected if %s", (_, states, chosen, fix) => {
    const said = plan("restart", "zookeeper", states, chosen);
    expect(said).toMatch(refusal);
    expect(said).toContain(fix);
  });
});

describe("stopping a service", () => {
  test.each<[string, string, State[], string | undefined, string | RegExp]>([
    ["one of three, all healthy", "zookeeper", ["serves", "serves", "serves"], "m1", "| m1 |"],
    ["all hosts", "zookeeper", ["serves", "serves", "off"], undefined, "| m1 m2 | m3"],
    ["one of three while another is down", "zookeeper", ["serves", "serves", "down"], "m1", refusal],
    ["two of three", "zookeeper", ["serves", "serves", "serves"], "m1 m2", refusal],
    ["the last master", "mesos-master", ["serves", "down", "off"], "m1", refusal],
    ["one of two Marathons", "marathon", ["serves", "serves"], "m2", "| m2 |"],
  ])(
    "a stop is allowed only if the service stays available or all hosts are selected (case: %s)",
    (_, service, states, chosen, said) => {
      expect(plan("stop", service, states, chosen)).toMatch(said);
    },
  );
});

describe("Mesos masters and Marathons restart only if another one can lead", () => {
  test.each<[State[], string | RegExp]>([
    [["serves", "serves", "off"], "| m1 m2 | m3"],
    [["serves", "off", "off"], refusal],
    [["serves", "down", "off"], "m2 | m1 | m3"],
    [["serves"], "| m1 |"],
  ])(
    "a rolling restart starts masters that are down first, and is rejected if no other master could lead (master states: %j)",
    (states, said) => {
      expect(plan("restart", "mesos-master", states)).toMatch(said);
      expect(plan("restart", "marathon", states)).toMatch(said);
    },
  );
});

test("when a decommissioned master prevents stopping another master, the error suggests replacing the decommissioned one", () => {
  const carried = services.filter(({ carriedBy }) => carriedBy !== undefined);
  const ended = carried.map(({ name }) => ({
    service: name,
    state: "inactive",
    enabled: false,
    restarts: 0,
  }));
  const hosts = [
    reportOf("m1", "zookeeper", "leads"),
    reportOf("m2", "zookeeper", "serves"),
    { host: "m3", services: ended },
  ];
  const stop = (service: StopOrRestartRequest["service"]) =>
    planStopOrRestart({ verb: "stop", service, report: { hosts }, chosen: ["m2"], type });
  expect(() => carried.map(stop)).toThrow(
    expect.objectContaining({
      why: "m3: decommissioned",
      fix: expect.stringContaining("replace m3 in the"),
    }),
  );
});

test.each([
  ["serves", "traffic from m1 to port 2888 of m3 is blocked"],
  ["off", "only m2 would remain"],
] as const)(
  'a ZooKeeper restart is rejected if one server cannot reach a peer (state of the peer: "%s")',
  (third, said) => {
    const details = { shutPorts: [{ host: "m3", port: 2888, service: "zookeeper", isSilent: true }] };
    const hosts = [
      { ...reportOf("m1", "zookeeper", "serves"), details } as unknown as HostReport,
      reportOf("m2", "zookeeper", "leads"),
      reportOf("m3", "zookeeper", third),
    ];
    const service = serviceOf("zookeeper");
    expect(() =>
      planStopOrRestart({ verb: "restart", service, report: { hosts }, chosen: ["m1"], type }),
    ).toThrow(said);
  },
);

const serviceOf = (name: string) =>
  services.find((each) => each.name === name) as StopOrRestartRequest["service"];

test.each([
  ["mesos-master", ["m2", "m3", "m1"]],
  ["marathon", ["m1", "m3", "m2"]],
  ["haproxy", ["m1", "m2", "m3"]],
])("a rolling restart of %s restarts that service's leader last, if it has one", (name, healthy) => {
  const leading = [{ mesos: { led: {} } }, { marathon: { led: {} } }, {}] as Partial<HostReport>[];
  const hosts = leading.map((more, n) => ({
    ...reportOf(`m${n + 1}`, name, "serves"),
    zooKeeper: undefined,
    ...more,
  }));
  const chosen = ["m1", "m2", "m3"];
  expect(
    planStopOrRestart({ verb: "restart", service: serviceOf(name), report: { hosts }, chosen, type }).healthy,
  ).toEqual(healthy);
});

test.each<[StopOrRestartRequest["verb"], State[], string, object]>([
  [
    "restart",
    ["serves", "serves", "off"],
    "m1 m2",
    { action: "restart zookeeper on m1", why: "m3: unreachable" },
  ],
  [
    "stop",
    ["serves", "down", "off"],
    "m1",
    { why: "m2: service is down; m3: unreachable", state: expect.stringContaining("none would") },
  ],
  [
    "stop",
    ["serves", "serves", "serves"],
    "m1 m2",
    {
      action: "stop zookeeper on m1, m2",
      state: expect.stringContaining("only m3 would"),
      why: expect.stringContaining("would become unavailable"),
      fix: expect.stringContaining("select fewer hosts"),
    },
  ],
])(
  "a rejected ZooKeeper %s names the missing hosts and the reason (server states: %j; selected: %s)",
  (verb, states, chosen, fields) => {
    const hosts = states.map((state, n) => reportOf(`m${n + 1}`, "zookeeper", state));
    const interruption = {
      verb,
      service: serviceOf("zookeeper"),
      report: { hosts },
      chosen: chosen.split(" "),
      type,
    };
    expect(() => planStopOrRestart(interruption)).toThrow(expect.objectContaining(fields));
  },
);

test("a service that is down everywhere can be stopped on any host", () => {
  expect(plan("stop", "zookeeper", ["down", "down", "down"], "m1")).toBe("m1 |  |");
});

describe("a drain", () => {
  const followsNothing = { what: "no Marathon answers: refused", matter: "no Marathon answers" };
  const drain = (states: Readonly<Record<string, string>>, more: Partial<HostReport>) => () => {
    const found = Object.entries(states).map(([service, state]) => ({
      service,
      state,
      enabled: true,
      restarts: 0,
    }));
    rejectIfBridgeDown(["s1"], { hosts: [{ host: "m1", services: found, ...more }] }, type);
  };

  test.each([
    ["is stopped", "inactive", {}, "haproxy-bridge is not running on m1"],
    [
      "is not updating HAProxy",
      "active",
      { followsNothing },
      "haproxy-bridge on m1 reports: no Marathon answers",
    ],
  ])("the drain is rejected if a haproxy-bridge %s", (_, state, more, told) => {
    expect(drain({ haproxy: "active", "haproxy-bridge": state }, more)).toThrow(told);
  });

  test.each([
    ["everything is healthy", { haproxy: "active", "haproxy-bridge": "active" }, {}],
    [
      "the HAProxy of a failing bridge is stopped",
      { haproxy: "inactive", "haproxy-bridge": "active" },
      { followsNothing },
    ],
    ["only a stale report from a removed bridge remains", { haproxy: "active" }, { followsNothing }],
  ])("the drain proceeds if %s", (_, states, more) => {
    expect(drain(states, more)).not.toThrow();
  });
});

test.each<[string, string, StopOrRestartRequest["verb"], string, object, boolean]>([
  ["between two servers that keep running", "zookeeper", "stop", "m1", {}, true],
  ["between two servers during a restart", "zookeeper", "restart", "m1", {}, true],
  ["to the server being stopped", "zookeeper", "stop", "m3", {}, false],
  ["from the server being stopped", "zookeeper", "stop", "m2", {}, false],
  ["between two servers when all are being stopped", "zookeeper", "stop", "m1 m2 m3", {}, false],
  ["between two servers when no serving one is selected", "zookeeper", "restart", "s1", {}, false],
  ["with a refused connection", "zookeeper", "stop", "m1", { isSilent: false }, false],
  ["to another service", "zookeeper", "stop", "m1", { service: "marathon" }, false],
  ["to itself", "zookeeper", "stop", "m1", { host: "m2" }, false],
  ["while another service is selected", "marathon", "stop", "m1", {}, false],
])(
  "a blocked ZooKeeper port prevents a stop or restart only if it endangers the leader election (case: blocked %s)",
  (_, name, verb, chosen, more, isRefused) => {
    const shutPorts = [{ host: "m3", port: 2888, service: "zookeeper", isSilent: true, ...more }];
    const report = { hosts: clusterOf({ hosts: { m2: { details: { shutPorts } } } }).hosts.slice(0, 3) };
    const [service] = services.filter((each) => each.name === name);
    const planned = () =>
      service && planStopOrRestart({ verb, service, report, chosen: chosen.split(" "), type });
    if (isRefused) expect(planned).toThrow("traffic from m2 to port 2888 of m3 is blocked");
    else expect(planned()).toBeDefined();
  },
);

test("each rejected drain, restart or stop gives a reason and a command to run", () => {
  const followsNothing = { what: "no Marathon answers: refused", matter: "no Marathon answers" };
  const shutPorts = [{ host: "m3", port: 2888, service: "zookeeper", isSilent: true }];
  const refusal = { said: "bad flag", badFile: undefined };
  const { hosts } = clusterOf({
    hosts: {
      m1: { services: { marathon: { refusal }, firewall: { state: "failed" } } },
      m2: { followsNothing, details: { shutPorts } },
      m3: { services: { marathon: { state: "failed" } } },
    },
  });
  const report = { hosts: hosts.slice(0, 3) };
  const stop =
    (name: string, ...chosen: string[]) =>
    () =>
      planStopOrRestart({ verb: "stop", service: serviceOf(name), report, chosen, type });
  const refuses = (work: () => unknown, fields: object) =>
    expect(work).toThrow(expect.objectContaining({ code: "still-needed", ...fields }));
  refuses(() => rejectIfBridgeDown(["s1", "s2"], report, type), {
    message: "Cannot drain s1, s2: haproxy-bridge on m2 reports: no Marathon answers",
    why: expect.stringContaining("return 503"),
    fix: expect.stringMatching(/^provision doctor -i hosts {2}# .* --now /),
  });
  refuses(() => rejectIfConfigInvalid(serviceOf("marathon"), report, type), {
    message:
      "Cannot restart marathon on m1: the service would fail to start with its current configuration: bad flag",
    why: expect.stringContaining("nothing was restarted"),
    fix: expect.stringMatching(/^provision doctor -l m1 -i hosts {2}#/),
  });
  refuses(stop("zookeeper", "m1"), {
    why: "the ZooKeeper servers might be unable to elect a leader afterwards",
    fix: "provision doctor -i hosts  # shows the firewall rule",
  });
  refuses(stop("marathon", "m1", "m2"), {
    why: "m3: service is down",
    fix: "provision restart marathon -l m3 -i hosts",
  });
});

test("one suggested command restarts all failed bridges, and excludes hosts where another service failed", () => {
  const stuck = { services: { "haproxy-bridge": { state: "failed" } } };
  const report = clusterOf({
    hosts: { m1: stuck, m2: { services: { firewall: { state: "failed" } } }, s2: stuck },
  });
  expect(() => rejectIfBridgeDown(["s1"], report, type)).toThrow(
    expect.objectContaining({
      state: "haproxy-bridge is not running on m1, s2",
      fix: expect.stringMatching(/^provision restart haproxy-bridge -l m1,s2 -i hosts {2}#/),
    }),
  );
});

test("an invalid config does not block a restart if it belongs to another service or to one that has already failed", () => {
  const refusal = { said: "bad flag", badFile: undefined };
  const report = clusterOf({
    hosts: { m1: { services: { marathon: { refusal, state: "failed" }, "mesos-master": { refusal } } } },
  });
  expect(() => rejectIfConfigInvalid(serviceOf("marathon"), report, type)).not.toThrow();
});

test("an unreachable host that is not selected is left out of the plan", () => {
  expect(plan("restart", "marathon", ["serves", "serves", "off"], "m1")).toBe("| m1 |");
});
