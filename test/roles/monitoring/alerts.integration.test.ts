/** Runs the alert rules with promtool. Each case lists every alert that fires, and each must fire exactly once. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { serviceImpacts } from "../../../src/cluster/doctor/services/service-impact.ts";
import { databaseProblems } from "../../../src/scheduler/marathon/monitoring/problems/database-problems.ts";
import { plainHints } from "../../../src/scheduler/marathon/monitoring/problems/problem.ts";
import { type DatabaseFaults, databaseView, replica } from "../../support/database-views.ts";
import { whyNoPrometheus } from "../../support/monitoring.ts";
import { packageRoot } from "../../support/provision.ts";
import { because } from "../../support/skip-reasons.ts";
import { type Faults, inputSeries, stepSeconds } from "./simulated-metrics.ts";

const rulesFile = join(packageRoot, "roles/monitoring/files/alerts.yml");
const rules = parse(readFileSync(rulesFile, "utf8")).groups[0].rules;

interface Expected {
  readonly name: string;
  readonly labels?: Record<string, string>;
  /** The minute by which it fires. */
  readonly by: number;
  /** Summary, description and fix at that time. */
  readonly texts: readonly [string, string, string];
  /** A minute at which it still fires. */
  readonly until?: number;
  /** A later state of the previous alert. */
  readonly isSame?: boolean;
}

/** Returns promtool's complaints. All alerts must be resolved at the end. */
async function check(
  minutes: number,
  faultsAt: (minute: number) => Faults,
  expected: readonly Expected[],
): Promise<string> {
  const firing = 'ALERTS{alertstate="firing", alertname!="Heartbeat"}';
  const starts = `sum by (alertname) (count_over_time((${firing} unless ${firing} offset ${stepSeconds}s)[${minutes}m:${stepSeconds}s]))`;
  const at = (minute: number) => `${minute * 60}s`;
  const counts = [...Map.groupBy(expected, ({ name }) => name)].map(([name, same]) => ({
    labels: `{alertname="${name}"}`,
    value: same.filter(({ isSame }) => !isSame).length,
  }));
  const lasting = expected.flatMap(({ name, until }) =>
    until === undefined
      ? []
      : {
          expr: `count(${firing.replace('!="Heartbeat"', `="${name}"`)})`,
          eval_time: at(until),
          exp_samples: [{ value: 1 }],
        },
  );
  const tests = {
    interval: `${stepSeconds}s`,
    input_series: inputSeries(minutes, faultsAt),
    promql_expr_test: [
      { expr: starts, eval_time: at(minutes), exp_samples: counts },
      { expr: firing, eval_time: at(minutes), exp_samples: [] },
      ...lasting,
    ],
    alert_rule_test: expected.map(({ name, labels, by, texts: [summary, description, fix] }) => ({
      alertname: name,
      eval_time: at(by),
      exp_alerts: [
        {
          exp_labels: { ...rules.find(({ alert }) => alert === name).labels, ...labels },
          exp_annotations: { summary, description, fix },
        },
      ],
    })),
  };
  const directory = mkdtempSync(join(tmpdir(), "provision-rules-"));
  const file = join(directory, "test.yml");
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [rulesFile], evaluation_interval: `${stepSeconds}s`, tests: [tests] }),
  );
  const output = await new Promise<string>((resolve) =>
    execFile("promtool", ["test", "rules", file], (error, stdout, stderr) =>
      resolve(error === null ? "" : stdout + stderr),
    ),
  );
  rmSync(directory, { recursive: true });
  return output;
}

/** Each entry holds from its first minute until just before its second. */
const timeline =
  (...spans: readonly (readonly [number, number, Faults])[]) =>
  (minute: number): Faults =>
    Object.assign(
      {},
      ...spans.filter(([from, to]) => from <= minute && minute < to).map(([, , faults]) => faults),
    );

const problem = (kind: string, subject: Record<string, string> = { app: "/web" }) => ({
  kind,
  ...subject,
  what: `what ${kind}`,
  why: "why",
  fix: "fix",
});
const textsOf = (kind: string) => [`what ${kind}`, "why", "fix"] as const;
const web = { app: "/web" };

const hostDown = (host: string, by: number, effects = ""): Expected => ({
  name: "HostDown",
  labels: { host, [host.startsWith("m") ? "master" : "agent"]: "true" },
  by,
  texts: [
    `${host} is unreachable: the host is down, or there is no route to it`,
    host.startsWith("m")
      ? "a master is missing from the ZooKeeper quorum"
      : `its tasks are rescheduled on other agents if there is capacity, except those with persistent volumes; apps down: /db${effects}`,
    `start the host (test the connection with provision exec ${host} -- true)`,
  ],
});

const serviceDown = (service: string, host: string, by: number, effects = ""): Expected => ({
  name: "ServiceDown",
  labels: { host, service },
  by,
  texts: [
    `${service} on ${host} is stopped`,
    serviceImpacts[service] + effects,
    `provision start ${service} -l ${host}`,
  ],
});

const noQuorum = (cause: string, by: number, fix: string): Expected => ({
  name: "NoQuorum",
  by,
  texts: [
    `ZooKeeper has no quorum: ${cause}`,
    "nothing can be scheduled; running tasks are not affected",
    fix,
  ],
});

const diskFilling = (summary: string, by: number): Expected => ({
  name: "DiskFilling",
  labels: { host: "a1", device: "/dev/sda1" },
  by,
  texts: [
    summary,
    "daemons crash and tasks fail when they cannot write to disk",
    "provision doctor -l a1  # from 90%, shows what to remove",
  ],
});

const tunnelDown = (hosts: string, by: number, effects = ""): Expected => ({
  name: "TunnelDown",
  by,
  texts: [
    `no traffic passes through WireGuard between ${hosts}`,
    `containers and HAProxy cannot reach the instances at the other end${effects}`,
    "provision doctor  # names the cause, such as a blocked UDP port",
  ],
});

const day = 86_400;
const hostile = 'a"b\\c} or vector(1) {{ x }}';

const cases: readonly (readonly [string, number, (minute: number) => Faults, readonly Expected[]])[] = [
  [
    "short restarts, a failover and a burst of errors raise no alert",
    14,
    timeline(
      [1, 1.5, { stopped: ["marathon m1", "zookeeper m2"], hasNoLeader: true }],
      [3, 3.5, { dead: ["a1"] }],
      [7, 7.5, { errorsPerStep: 100, problems: [problem("app-down")] }],
      [9, 13, { problems: [problem("app-starting")] }],
    ),
    [],
  ],
  [
    "the errors of a suspended app raise no alert",
    10,
    timeline([1, 7, { errorsPerStep: 100, available: 0 }]),
    [],
  ],
  [
    "a host's broken tunnels raise one alert, and the errors of its apps none",
    12,
    timeline([0, 13, { brokenTunnels: [] }], [2, 8, { brokenTunnels: ["a2"], errorsPerStep: 100 }]),
    [tunnelDown("a2 and a1, m1, m2, m3", 4, "; affected apps: /web")],
  ],
  [
    "a second broken tunnel and the loss of a host do not resolve or repeat the alert",
    14,
    timeline(
      [1, 3, { brokenTunnels: ["a1 m2"] }],
      [3, 10, { brokenTunnels: ["a1 m2", "a2 m2", "m1 m3"] }],
      [5, 10, { dead: ["m2"], brokenTunnels: ["a1 m2"] }],
    ),
    [
      { ...tunnelDown("a1 and m2", 2), until: 9 },
      { ...tunnelDown("m2 and a1, a2, and between other hosts", 4), isSame: true },
      hostDown("m2", 6),
    ],
  ],
  [
    "the tunnels of a dead host, and one that is down briefly, raise no alert",
    14,
    timeline(
      [0, 15, { brokenTunnels: [] }],
      [1, 1.75, { brokenTunnels: ["a1 a2"] }],
      [3.75, 10, { brokenTunnels: ["a1"] }],
      [4, 9, { dead: ["a1"] }],
    ),
    [hostDown("a1", 5)],
  ],
  [
    "a dead master raises one alert",
    18,
    timeline([4, 13, { dead: ["m1"] }], [13, 14, { stopped: ["zookeeper m1"] }]),
    [hostDown("m1", 5)],
  ],
  [
    "a dead agent's alert names its apps, and its apps, jobs and backups raise none",
    26,
    timeline(
      [4, 20, { dead: ["a1"] }],
      [4.5, 21, { problems: [problem("app-down", { app: "/db" })] }],
      [6, 21, { errorsPerStep: 100 }],
      [
        15,
        21,
        {
          problems: [
            problem("app-down", { app: "/db" }),
            problem("job-failed", { job_id: "j", hostname: "a1" }),
            problem("volume-backup-failed", { volumes: "/db#0", hostname: "a1" }),
          ],
        },
      ],
    ),
    [hostDown("a1", 5)],
  ],
  [
    "a dead agent's alert names its volumes, their snapshots, its host paths and the restore, also without a leader",
    12,
    timeline(
      [
        0,
        12,
        {
          volumes: [
            ["a1", "/db#0", 50],
            ["a1", "/shop:uploads", 0],
            ["a2", "/other#0", 50],
          ],
          hostPathApps: ["/shop/files"],
        },
      ],
      [4, 8, { dead: ["a1"] }],
      [4.5, 5.25, { hasNoLeader: true }],
    ),
    [
      {
        ...hostDown("a1", 5),
        texts: [
          hostDown("a1", 5).texts[0],
          `${hostDown("a1", 5).texts[1]}; volumes: /db (snapshot 4m 10s old), /shop:uploads (no snapshot); waiting for their host paths: /shop/files`,
          "provision doctor  # shows whether the host is down or only cut off; bring it back, or if it is permanently lost, run provision volume restore / --host a1",
        ],
      },
    ],
  ],
  [
    "a dead agent's alert suggests no restore if none of its volumes has a snapshot",
    12,
    timeline(
      [
        0,
        12,
        {
          volumes: [
            ["a1", "/db#0", 0],
            ["a2", "/other#0", 50],
          ],
        },
      ],
      [4, 8, { dead: ["a1"] }],
    ),
    [hostDown("a1", 5, "; volumes: /db (no snapshot)")],
  ],
  [
    "a drained agent raises one alert, which names the app that stopped just before it",
    13,
    timeline(
      [4.5, 9, { stopped: ["mesos-slave a1"] }],
      [4, 9.5, { problems: [problem("app-down", { app: "/db" })] }],
    ),
    [serviceDown("mesos-slave", "a1", 5.5, "; affected apps: /db")],
  ],
  [
    "an app that fails long after an agent died raises its own alert",
    18,
    timeline([4, 15, { dead: ["a1"] }], [10, 13, { problems: [problem("app-failing")] }]),
    [hostDown("a1", 5), { name: "AppFailing", labels: web, by: 11, texts: textsOf("app-failing") }],
  ],
  [
    "an app that stays down after its agent returns raises its own alert",
    16,
    timeline([4, 8, { dead: ["a1"] }], [4.5, 13, { problems: [problem("app-down")] }]),
    [
      hostDown("a1", 5, "; affected apps: /web"),
      { name: "AppFailing", labels: web, by: 11, texts: textsOf("app-down") },
    ],
  ],
  [
    "an app's alert is not resolved by a dead agent or a lost quorum",
    22,
    timeline(
      [1, 18, { problems: [problem("app-failing")] }],
      [5, 8, { dead: ["a1"] }],
      [11, 16, { dead: ["m2", "m3"] }],
    ),
    [
      { name: "AppFailing", labels: web, by: 2, texts: textsOf("app-failing"), until: 17 },
      hostDown("a1", 6),
      noQuorum("m2 is unreachable, m3 is unreachable", 12, "provision doctor"),
    ],
  ],
  [
    "two stopped ZooKeeper servers raise only the alert for the lost quorum",
    13,
    timeline([1, 9, { stopped: ["zookeeper m1", "zookeeper m2"] }], [9, 9.5, { hasNoLeader: true }]),
    [noQuorum("zookeeper on m1 is down, zookeeper on m2 is down", 2, "provision start zookeeper")],
  ],
  [
    "a failed election raises one alert",
    10,
    timeline([1, 7, { hasNoLeader: true }]),
    [
      {
        name: "NoLeader",
        labels: { service: "mesos-master" },
        by: 2,
        texts: ["mesos-master has no leader", "no task can start", "provision restart mesos-master"],
      },
    ],
  ],
  ...(["zookeeper m2", "mesos-master m1", "marathon m1", "mesos-slave a1", "docker a2"].map((unit) => {
    const [service, host] = unit.split(" ");
    return [
      `stopping ${service} raises one alert in doctor's words`,
      10,
      timeline([1, 8, { stopped: [unit] }]),
      [serviceDown(service, host, 2)],
    ];
  }) as typeof cases),
  [
    "stopping the routed network's unit raises an alert that names it as the command line does",
    10,
    timeline([1, 8, { stopped: ["provision-network a2"] }]),
    [serviceDown("cluster-network", "a2", 2)],
  ],
  [
    "an outage that changes its cause and is rolled back raises one alert",
    14,
    timeline(
      [1, 3, { problems: [problem("app-down")], errorsPerStep: 100, available: 0 }],
      [3, 6, { problems: [problem("app-failing")], errorsPerStep: 50 }],
      [6, 11, { problems: [problem("deployment-failed")] }],
    ),
    [{ name: "AppFailing", labels: web, by: 2, texts: textsOf("app-down"), until: 11 }],
  ],
  [
    "a rolled-back deployment raises one alert",
    13,
    timeline([1, 11, { problems: [problem("deployment-failed")] }]),
    [{ name: "DeploymentFailed", labels: web, by: 2, texts: textsOf("deployment-failed") }],
  ],
  [
    "an app that is short of instances raises an alert after 10 minutes",
    22,
    timeline(
      [1, 5, { problems: [problem("app-degraded")] }],
      [6, 19, { problems: [problem("app-degraded")] }],
    ),
    [{ name: "AppDegraded", labels: web, by: 16, texts: textsOf("app-degraded") }],
  ],
  [
    "an autoscaling limit raises one alert after 5 minutes, even if a new leader interrupts it",
    30,
    timeline(
      [1, 3, { problems: [problem("autoscale-limit")] }],
      [5, 14, { problems: [problem("autoscale-limit")] }],
      [15, 20, { problems: [problem("autoscale-limit")] }],
    ),
    [{ name: "AutoscaleLimit", labels: web, by: 11, texts: textsOf("autoscale-limit") }],
  ],
  [
    "a short autoscaling limit raises no alert",
    10,
    timeline([1, 5, { problems: [problem("autoscale-limit")] }]),
    [],
  ],
  [
    "a high 5xx rate raises an alert within 3 minutes",
    12,
    timeline([2, 8, { errorsPerStep: 20 }]),
    [
      {
        name: "HighErrorRate",
        labels: web,
        by: 4.5,
        texts: [
          "app /web answers more than 5% of its requests with HTTP 5xx",
          "80 requests failed in the last minute",
          "provision logs /web  # shows the errors; provision app rollback /web restores the previous configuration",
        ],
      },
    ],
  ],
  [
    "the 5xx alert of a Compose service offers the rollback of its project",
    12,
    timeline([2, 8, { errorsPerStep: 20, project: "/shop" }]),
    [
      {
        name: "HighErrorRate",
        labels: web,
        by: 4.5,
        texts: [
          "app /web answers more than 5% of its requests with HTTP 5xx",
          "80 requests failed in the last minute",
          "provision logs /web  # shows the errors; provision app rollback /shop undoes the project's last release",
        ],
      },
    ],
  ],
  [
    "a job's name stays text in the rule's queries",
    5,
    timeline([1, 3, { problems: [problem("job-failed", { job_id: hostile }), problem("app-starting")] }]),
    [{ name: "JobFailing", labels: { job_id: hostile }, by: 1, texts: textsOf("job-failed") }],
  ],
  [
    "failed backups raise their alerts",
    8,
    timeline([
      1,
      5,
      {
        problems: [problem("volume-backup-failed", { volumes: "/db#0", hostname: "a1" })],
        failed: ["provision-backup m2"],
      },
    ]),
    [
      { name: "BackupFailing", labels: { volumes: "/db#0" }, by: 2, texts: textsOf("volume-backup-failed") },
      {
        name: "MasterBackupFailed",
        labels: { host: "m2" },
        by: 1,
        texts: [
          "the last backup on m2 failed",
          "changes since the last successful backup cannot be restored from this host",
          "provision exec m2 -b -- systemctl start provision-backup  # retries the backup; fix the cause first",
        ],
      },
    ],
  ],
  [
    "a full disk raises one alert, which lasts through its host's reboot",
    14,
    timeline([1, 11, { usedGb: 92.5 }], [5, 8, { dead: ["a1"] }]),
    [{ ...diskFilling("/ on a1 is 93% full", 2), until: 7.5 }, hostDown("a1", 6)],
  ],
  ["a disk just below the thresholds raises no alert", 3, () => ({ usedGb: 89.9, freeInodes: 10 }), []],
  [
    "a disk at the threshold raises an alert",
    6,
    timeline([1, 3, { usedGb: 90 }]),
    [diskFilling("/ on a1 is 90% full", 2)],
  ],
  [
    "a disk that is low on inodes raises an alert",
    6,
    timeline([1, 3, { freeInodes: 9 }]),
    [diskFilling("/ on a1 is running out of inodes", 2)],
  ],
  [
    "a disk that fills steadily raises an alert before it is full",
    62,
    (minute) => ({ usedGb: minute < 58 ? 72.5 + minute / 10 : 10 }),
    [diskFilling("/ on a1 is 78% full, and will be full within 12 hours at this rate", 52)],
  ],
  ["one large download raises no alert", 80, (minute) => ({ usedGb: minute < 52 ? 60 : 85 }), []],
  [
    "a certificate on three hosts raises one alert",
    6,
    (minute) => ({ certificate: { start: -80 * day, expiry: minute < 3 ? 10.5 * day : 90 * day } }),
    [
      {
        name: "CertificateExpiring",
        labels: { certificate: "/etc/provision/front/www.pem" },
        by: 1,
        texts: [
          "the certificate /etc/provision/front/www.pem on m1, m2, m3 expires in 10d",
          "browsers will refuse connections that use an expired certificate",
          "replace the certificate in haproxy_certificate_files in the inventory, then provision run --tags haproxy",
        ],
      },
    ],
  ],
  [
    "a short-lived certificate with half of its life left raises no alert",
    3,
    () => ({ certificate: { start: -3 * day, expiry: 3 * day } }),
    [],
  ],
  [
    "a stopped Prometheus and a failing receiver are reported",
    9,
    timeline([1, 5, { stopped: ["prometheus m2"], undelivered: true }]),
    [
      {
        name: "MonitoringDown",
        labels: { host: "m2", service: "prometheus" },
        by: 3,
        texts: [
          "Prometheus on m2 is not responding",
          "failures may go unreported",
          "provision run --tags monitoring",
        ],
      },
      {
        name: "ReceiverFailing",
        labels: { integration: "webhook" },
        by: 2,
        texts: [
          "Alertmanager cannot deliver notifications by webhook",
          "it keeps retrying the alerts that are still firing",
          "provision alert test  # shows the error",
        ],
      },
    ],
  ],
];

function databaseAlert(name: string, by: number, faults: DatabaseFaults): Expected {
  const [{ what, why, fix, host, app }] = databaseProblems(databaseView(faults), ["/shop/db"], {
    ...plainHints,
    now: 0,
  });
  return { name, by, labels: { host, app }, texts: [what, why, fix] };
}
/** The databases are healthy outside the spans. */
const withDatabases = (...spans: Parameters<typeof timeline>) =>
  timeline([0, 99, { databases: {} }], ...spans);
const lostPrimary = (from: string, names: readonly string[]) => {
  const primary = { change: { from, at: 0, isPlanned: false } };
  return {
    electing: { names, dead: [from], primary: null },
    missing: { names, dead: [from], primary },
    rejoined: { names, primary },
  };
};
const ofThree = lostPrimary("d2", ["d1", "d2", "d3"]);
const ofTwo = lostPrimary("d2", ["d1", "d2"]);
const ofMaster = lostPrimary("m3", ["d1", "m3"]);
const archiving = { primary: { backups: { archiveFailure: { since: 0, message: "no space" } } } };
const fullDisk = { disk: { totalBytes: 100, freeBytes: 5 } };

const databaseCases: typeof cases = [
  ...(
    [
      ["DatabaseReplicaMissing", ofThree],
      ["DatabaseUnreplicated", ofTwo],
    ] as const
  ).map(([name, { electing, missing, rejoined }]) => [
    `a dead database primary raises only ${name}`,
    14,
    withDatabases(
      [1, 1.5, { databases: electing }],
      [1.5, 5, { databases: missing }],
      [5, 99, { databases: rejoined }],
    ),
    [databaseAlert(name, 3, missing)],
  ]),
  [
    "a dead master that was the database primary raises only HostDown",
    14,
    withDatabases(
      [1, 5, { dead: ["m3"] }],
      [1, 1.5, { databases: ofMaster.electing }],
      [1.5, 6, { databases: ofMaster.missing }],
      [6, 99, { databases: ofMaster.rejoined }],
    ),
    [
      {
        ...hostDown("m3", 3),
        texts: hostDown("m3", 3).texts.with(
          1,
          "a master is missing from the ZooKeeper quorum; the databases failed over from m3 to d1, and m3 has not rejoined: no replica is left: there is no failover, and new rows may exist only on d1",
        ),
      },
    ],
  ],
  [
    "a database failover that heals at once raises one alert, which survives a change of Marathon's leader",
    14,
    withDatabases(
      [1, 1.5, { databases: ofThree.electing }],
      [1.5, 2, { databases: ofThree.missing }],
      [2, 10, { databases: ofThree.rejoined }],
      [5, 6.5, { databases: undefined }],
    ),
    [{ ...databaseAlert("DatabaseFailover", 3, ofThree.rejoined), until: 9 }],
  ],
  [
    "a lasting loss of the database primary hides the errors of apps",
    14,
    withDatabases([1, 7, { databases: ofThree.electing, errorsPerStep: 100 }]),
    [databaseAlert("DatabaseNoPrimary", 3, ofThree.electing)],
  ],
  [
    "a missing database hides its app's failure",
    10,
    withDatabases([
      1,
      5,
      { databases: { primary: { databases: [] } }, problems: [problem("app-down", { app: "/shop/db" })] },
    ]),
    [databaseAlert("DatabaseMissing", 3, { primary: { databases: [] } })],
  ],
  [
    "a lost repository raises one alert for the databases",
    12,
    withDatabases(
      [1, 5, { databases: archiving }],
      [5, 9, { databases: { primary: { backups: { backupFailure: "x" } } } }],
    ),
    [{ ...databaseAlert("DatabaseBackupFailing", 4, archiving), until: 8 }],
  ],
  [
    "a full database disk on a cluster host raises only DiskFilling",
    8,
    withDatabases([1, 5, { usedGb: 95, databases: { names: ["d1", "a1"], statuses: { a1: fullDisk } } }]),
    [diskFilling("/ on a1 is 95% full", 3)],
  ],
  ...Object.entries({
    DatabaseDiskFilling: { statuses: { d2: fullDisk } },
    DatabaseMemberUnreachable: { names: ["d1", "d2"], dead: ["m2"] },
    DatabaseReplicaLagging: { primary: { replicas: [replica("d2"), replica("d3", { lagBytes: 2 ** 30 })] } },
  }).map(([name, databases]) => [
    `${name} fires once, and not for a moment`,
    14,
    withDatabases([1, 1.5, { databases }], [4, 11, { databases }]),
    [databaseAlert(name, 10, databases)],
  ]),
];

describe.skipIf(because(whyNoPrometheus))("the alert rules", () => {
  test.each([...cases, ...databaseCases])("%s", async (_, minutes, faultsAt, expected) => {
    expect(await check(minutes, faultsAt, expected)).toBe("");
  });
});

test("the manual lists every alert", () => {
  const page = readFileSync(join(packageRoot, "docs/reference/alerts.md"), "utf8");
  expect(rules.filter(({ alert }) => alert !== undefined && !page.includes(`\`${alert}\``))).toEqual([]);
});

test("the lookback time spans a slow scrape, but a series that ended during a restart cannot report an outage", () => {
  const secondsOf = (file: string, pattern: RegExp) =>
    Number(pattern.exec(readFileSync(join(packageRoot, "roles/monitoring/templates", file), "utf8"))?.[1]);
  const lookback = secondsOf("provision-prometheus.service.j2", /lookback-delta=(\d+)s/);
  const [interval, timeout] = [/scrape_interval: (\d+)s/, /scrape_timeout: (\d+)s/].map((pattern) =>
    secondsOf("prometheus.yml.j2", pattern),
  );
  expect(lookback).toBeGreaterThan(interval + timeout);
  for (const name of ["HostDown", "NoQuorum", "ServiceDown"])
    expect(lookback).toBeLessThan(Number.parseInt(rules.find(({ alert }) => alert === name).for, 10));
});
