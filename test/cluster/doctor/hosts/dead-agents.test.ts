import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { diagnose } from "../../../../src/cluster/doctor/diagnose.ts";
import { diagnosisJson, diagnosisText } from "../../../../src/cluster/doctor/finding.ts";
import type { ClusterReport } from "../../../../src/cluster/probe/cluster-report.ts";
import { agent, ago, app, formatCommand, reportOf } from "../../operations/support/cluster-reports.ts";
import { causes, type DoctorCase, reportOfCase } from "../../operations/support/diagnose-case.ts";

const instance = (host: string, complaint?: string) => ({
  id: `www.${host}`,
  host,
  state: "TASK_RUNNING",
  stagedAt: ago(900),
  complaint,
});
const timeout = "no response within 2000 ms";
const killed = { at: ago(5), host: "s1", state: "TASK_KILLED", message: `health check failed: ${timeout}` };
const www = (more: object = {}) =>
  app("/www", {
    unhealthy: 1,
    instances: [instance("s1", timeout), instance("s2")],
    changedAt: ago(900),
    hasEarlier: true,
    ...more,
  });

/** Mesos still lists s1 as active. */
const mesos = { agents: [agent("s1", { ip: "192.0.2.1" }), agent("s2", { ip: "192.0.2.2" })] };
const shutPorts = [{ host: "192.0.2.1", port: 5051, service: "mesos-slave", isSilent: true }];
const dead = (more: DoctorCase): DoctorCase => ({
  mesos,
  ...more,
  hosts: { m1: { details: { shutPorts } }, s1: "off", ...more.hosts },
});
const lost = "host-unreachable > instances-lost";

describe("a dead agent that Mesos has not yet marked unreachable", () => {
  test("is blamed for the failed health checks of its instances, and no rollback is suggested", () => {
    const json = diagnose(reportOfCase(dead({ apps: [www()] })), formatCommand).map(diagnosisJson);
    expect(json).toMatchObject([
      { hosts: ["s1"], follows: [{ subject: "/www", what: "app /www runs 1 of 2 instances without s1" }] },
    ]);
    expect(JSON.stringify(json)).not.toMatch(/rollback|summary/);
  });

  test("is not blamed for a failed health check of the same app on another agent", () => {
    const apps = [www({ unhealthy: 2, instances: [instance("s1", timeout), instance("s2", "HTTP 500")] })];
    expect(causes(dead({ apps }))).toEqual(["app-unhealthy", lost]);
  });

  test("does not cause a replacement instance to be reported as unhealthy before its first check", () => {
    const apps = [www({ lastFailure: killed, instances: [instance("s2", killed.message)] })];
    expect(causes(dead({ apps }))).toEqual([lost]);
  });

  test("does not cause a past crash loop to be reported again", () => {
    const ended = [500, 520, 540].map((age) => ({ app: "/www", host: "s2", at: ago(age) }));
    expect(causes(dead({ apps: [www()], mesos: { ...mesos, ended } }))).toEqual([lost]);
  });

  test("is blamed for an app that fails because its database ran on that agent", () => {
    const apps = [
      app("/db", { wanted: 1, running: 1, instances: [instance("s1")], vipNames: ["db"] }),
      www({ instances: [instance("s2", "HTTP 500")], usedNames: ["db.vip.mesos"] }),
    ];
    expect(causes(dead({ apps }))).toEqual([`${lost} > app-unhealthy > name-unserved`]);
  });

  test("is blamed for the stuck deployment that includes its app, but not for an unrelated deployment", () => {
    const apps = [
      www({ deployingSince: ago(700) }),
      app("/same", { deployingSince: ago(700) }),
      app("/other", { deployingSince: ago(800) }),
    ];
    expect(causes(dead({ apps }))).toEqual(["app-deploying", `${lost} > app-deploying > app-deploying`]);
  });

  test("is still blamed for its instances' failed health checks if Mesos knows it by another host name", () => {
    const nodeNames = new Map([["s1", "s1.lan"]]);
    expect(
      causes(
        dead({
          hosts: { m1: { details: { shutPorts, nodeNames } } },
          mesos: { agents: [agent("s1.lan", { ip: "192.0.2.1" }), agent("s2")] },
          apps: [www({ instances: [instance("s1.lan", timeout), instance("s2")] })],
        }),
      ),
    ).toEqual([lost]);
  });

  test("is the cause even if --limit excludes it", () => {
    expect(causes(dead({ apps: [www()], only: ["m1", "m2", "m3"] }))).toEqual([
      "agent-lost > instances-lost",
    ]);
  });
});

test("an app whose instances have been replaced is not listed as an effect of a dead agent", () => {
  const instances = [{ ...instance("s1"), state: "TASK_UNREACHABLE" }, instance("s2")];
  const apps = [www({ wanted: 1, running: 1, unhealthy: 0, instances })];
  expect(causes({ hosts: { s1: "off" }, mesos: { agents: [agent("s2")] }, apps })).toEqual([
    "host-unreachable",
  ]);
});

test.each([
  ["s1", ["host-unreachable > job-failed"]],
  ["s10", ["host-unreachable", "job-failed"]],
])(
  "a lost job run is blamed on the dead agent s1 only if it ran there (ran on %s; findings: %j)",
  (host, expected) => {
    const message = `the task on ${host} was lost and its result is unknown`;
    const lastRun = {
      id: "r",
      status: "FAILED",
      createdAt: ago(9),
      finishedAt: ago(1),
      reason: "lost",
      message,
    };
    const job = { id: "a", dependencies: [{}], schedules: [], activeRuns: [], historySummary: { lastRun } };
    expect(causes(dead({ workloads: { jobs: [job] } }))).toEqual(expected);
  },
);

test("app failures are not blamed on an agent that is unreachable over SSH but still active in Mesos", () => {
  const waiting = { since: ago(90), delayedMs: 0, rejections: [], offers: 0 };
  const apps = [www(), app("/large", { running: 0, waiting })];
  expect(causes({ hosts: { s1: "off" }, mesos, apps })).toEqual([
    "app-unhealthy",
    "app-waiting",
    "host-unreachable",
  ]);
});

test("a dead master is blamed for the missing Mesos and Marathon leaders", () => {
  const leaderless = { mesos: { leader: undefined }, marathon: { leader: undefined, version: "1.11" } };
  expect(causes({ hosts: { m1: "off", m2: leaderless, m3: leaderless } })).toEqual([
    "host-unreachable > no-leader > no-leader",
  ]);
});

describe("a single master that SSH cannot reach", () => {
  const names = [{ name: "m1", addresses: ["192.0.2.9"], isSlow: false }];
  const diagnosesWith = (details: object) => {
    const hosts = { m1: "off", s1: { details: { names, ...details } } } as const;
    return diagnose(reportOfCase({ hosts, ensemble: ["m1"], only: ["m1", "s1"] }), formatCommand);
  };

  test("is reported as down if the agents cannot reach it either, and is blamed for their bridges' errors", () => {
    expect(
      diagnosesWith({
        shutPorts: [{ host: "m1", port: 5050, service: "mesos-master", isSilent: true }],
        routing: [{ what: "no Marathon responds", lacksMarathon: true, since: ago(60) }],
      }),
    ).toMatchObject([{ why: expect.stringContaining("only master"), follows: [{ kind: "not-routed" }] }]);
  });

  test("is reported as up if the agents can reach it", () => {
    expect(diagnosesWith({})).toMatchObject([{ why: expect.stringContaining("the host is up") }]);
  });
});

describe("probes recorded on real clusters", () => {
  /** The recordings omit the details that a dead host does not affect. */
  function recorded(name: string): ClusterReport {
    const file = new URL(`../../../cases/doctor/${name}.json`, import.meta.url);
    const report: ClusterReport = JSON.parse(readFileSync(file, "utf8"));
    const healthy = reportOf({}).hosts[0]?.details;
    const hosts = report.hosts.map((host) => ({
      ...host,
      details: host.details && { ...healthy, ...host.details },
    }));
    return { ...report, hosts };
  }
  const faultsIn = (name: string) =>
    diagnose(recorded(name), formatCommand).filter(({ weight }) => weight !== "warning");

  test.each([
    ["agent-checks-failing", ["host-unreachable agent2"]],
    ["agent-removed-and-app-crashing", ["host-unreachable agent2", "app-failing /bad"]],
    ["leader-and-agent-during-election", ["host-unreachable b2"]],
    ["leader-and-agent-after-election", ["host-unreachable b2"]],
    ["leader-and-agent-outside-limit", ["agent-lost b2"]],
  ])('doctor finds the root causes in the recording "%s": %j', (name, expected) => {
    expect(faultsIn(name).map(({ kind, subject, hosts }) => `${kind} ${subject ?? hosts}`)).toEqual(expected);
  });

  test("the text for a dead host names the command that restores its volume", () => {
    const [diagnosis] = faultsIn("agent-checks-failing");
    expect(diagnosisText(diagnosis, 0)).toMatch(
      /\n {2}or: provision volume restore \S+ {2}# if agent2 is permanently lost\n/,
    );
  });

  test("an agent without sshd is reported as up, and no other finding is blamed on it", () => {
    expect(faultsIn("agent-without-sshd")).toMatchObject([
      { kind: "host-unreachable", why: expect.stringContaining("the host is up"), follows: [] },
    ]);
  });

  test.each([
    [
      "agent-checks-failing",
      [
        "apps down: /s/db, /s/solo",
        "apps short of instances: /s/web (1 of 2), /s/api (2 of 4)",
        "deployments delayed: /s/roll",
        "volume data of app /s/db on agent2 is unavailable: its agent is not connected",
      ],
    ],
    [
      "leader-and-agent-after-election",
      [
        "apps down: /s/db, /s/files",
        "apps short of instances: /s/api (1 of 2), /s/web (1 of 2)",
        "jobs interrupted: report",
        "volume data of app /s/db on b2 is unavailable: its agent is not connected",
        "service name db.vip.mesos, used by /s/web, report, has no instance: app /s/db is not running",
      ],
    ],
  ])('doctor lists the affected apps, jobs and volumes in the recording "%s"', (name, effects) => {
    const text = faultsIn(name).map((each) => diagnosisText(each, 0));
    expect(text.join("").match(/(?<=effect: ).*/g)).toEqual(effects);
  });
});
