/** The series that Prometheus would scrape from three masters and two agents, for `promtool test rules`. */
import { databaseMetrics } from "../../../src/scheduler/marathon/monitoring/database-metrics.ts";
import { type DatabaseFaults, databaseView } from "../../support/database-views.ts";

export const stepSeconds = 15;
const masters = ["m1", "m2", "m3"];
const agents = ["a1", "a2"];

/** The cluster's faults at one moment. */
export interface Faults {
  readonly dead?: readonly string[];
  /** Each is "UNIT HOST". */
  readonly stopped?: readonly string[];
  readonly failed?: readonly string[];
  /** Puts the cluster on the routed network. Each is "HOST PEER", or a host that has lost all its tunnels. */
  readonly brokenTunnels?: readonly string[];
  readonly hasNoLeader?: boolean;
  /** The labels of `marathon_problem`. */
  readonly problems?: readonly Record<string, string>[];
  /** For the app /web, which gets 100 requests per step. */
  readonly errorsPerStep?: number;
  readonly project?: string;
  readonly available?: number;
  /** For a1's disk of 100 GiB, which is mounted twice. */
  readonly usedGb?: number;
  /** Out of 100. */
  readonly freeInodes?: number;
  /** For a certificate that all masters serve. */
  readonly certificate?: { readonly start: number; readonly expiry: number };
  readonly undelivered?: boolean;
  /** The volume sets on each agent, with the time of their last backup. */
  readonly volumes?: readonly (readonly [host: string, key: string, seconds: number])[];
  /** The apps that host paths tie to a1. */
  readonly hostPathApps?: readonly string[];
  /** Gives the cluster database hosts, and the database app /shop/db. */
  readonly databases?: DatabaseFaults;
}

const databaseApp = { id: "/shop/db", instances: 1, labels: { PROVISION_DATABASE: "postgres" } };

type Sample = readonly [name: string, labels: Record<string, string>, value: number];

function samplesOf(host: string, faults: Faults, seconds: number): readonly Sample[] {
  const {
    dead = [],
    stopped = [],
    failed = [],
    problems = [],
    freeInodes = 50,
    usedGb = 10,
    certificate,
  } = faults;
  const isMaster = masters.includes(host);
  const runs = (unit: string, on = host) =>
    !dead.includes(on) && ![...stopped, ...failed].includes(`${unit} ${on}`);
  const serving = masters.filter((master) => runs("zookeeper", master)).length;
  const leaderOf = (unit: string) =>
    serving < 2 || faults.hasNoLeader ? undefined : masters.find((master) => runs(unit, master));
  const target = (job: string, unit: string, samples: readonly Sample[]): Sample[] =>
    [["up", {}, Number(runs(unit))] as const, ...(runs(unit) ? samples : [])].map(([name, labels, value]) => [
      name,
      { ...labels, job, host, hostname: host, [isMaster ? "master" : "agent"]: "true" },
      value,
    ]);
  const units = isMaster
    ? ["zookeeper", "mesos-master", "marathon", "provision-backup"]
    : ["mesos-slave", "docker", "provision-network"];
  const unitStates = units.flatMap((unit): Sample[] => [
    [
      "node_systemd_unit_state",
      { name: `${unit}.service`, state: "failed" },
      Number(failed.includes(`${unit} ${host}`)),
    ],
    [
      "node_systemd_unit_state",
      { name: `${unit}.service`, state: "inactive" },
      Number(unit === "provision-backup" || stopped.includes(`${unit} ${host}`)),
    ],
  ]);
  const disk = ["/", "/var/lib/docker"].flatMap((mountpoint) =>
    Object.entries({
      size_bytes: 100 * 2 ** 30,
      free_bytes: (100 - usedGb) * 2 ** 30,
      avail_bytes: (100 - usedGb) * 2 ** 30,
      files: 100,
      files_free: freeInodes,
    }).map(
      ([name, value]): Sample => [`node_filesystem_${name}`, { device: "/dev/sda1", mountpoint }, value],
    ),
  );
  const { brokenTunnels: broken } = faults;
  // "gone" was removed from the inventory, but not from the mesh.
  const tunnels = (broken === undefined ? [] : [...masters, ...agents, "gone"])
    .filter((peer) => peer !== host)
    .map((peer): Sample => {
      const isBroken = [host, peer, `${host} ${peer}`, `${peer} ${host}`].some((one) =>
        broken?.includes(one),
      );
      return ["haproxy_bridge_tunnel_up", { peer }, Number(!isBroken && ![...dead, "gone"].includes(peer))];
    });
  const node = target("node", "node-exporter", [
    ...unitStates,
    ...tunnels,
    ["haproxy_bridge_in_step_timestamp_seconds", {}, seconds],
    ...(host === "a1" ? disk : []),
    ...Object.entries((isMaster && certificate) || {}).map(
      ([name, at]): Sample => [
        `haproxy_bridge_certificate_${name}_seconds`,
        { certificate: "/etc/provision/front/www.pem" },
        at,
      ],
    ),
    ...(host === "m3"
      ? ([
          ["haproxy_bridge_responses_total", { app: "/web" }, 100],
          ["haproxy_bridge_server_errors_total", { app: "/web" }, faults.errorsPerStep ?? 0],
        ] as const)
      : []),
  ]);
  // Both agents run /web, and a1 also runs /db.
  const containers = (host === "a1" ? ["/web", "/db"] : ["/web"]).map(
    (app): Sample => ["mesos_containers_running", { app }, 1],
  );
  if (!isMaster)
    return [
      ...node,
      ...target("containers", "mesos-slave", containers),
      ...target("mesos-slave", "mesos-slave", [
        ["mesos_slave_registered", {}, Number(leaderOf("mesos-master") !== undefined)],
      ]),
    ];
  const leads = leaderOf("marathon") === host;
  const workloads: Sample[] = [
    ["marathon_problems", {}, problems.length],
    ["marathon_app_instances_available", { app: "/web" }, faults.available ?? 2],
    ...databaseMetrics(
      faults.databases && databaseView(faults.databases),
      [databaseApp],
      seconds * 1000,
    ).flatMap(({ name, samples }) =>
      samples.map(([labels, value]): Sample => [name, JSON.parse(JSON.stringify(labels)), value]),
    ),
    ...(faults.volumes ?? []).map(
      ([data_host, volumes, at]): Sample => [
        "marathon_host_volumes_backup_seconds",
        { data_host, volumes },
        at,
      ],
    ),
    ...(faults.hostPathApps ?? []).map(
      (app): Sample => ["marathon_host_path_app", { data_host: "a1", app }, 1],
    ),
    ...(faults.project === undefined
      ? []
      : [["marathon_app_project", { app: "/web", project: faults.project }, 1] as Sample]),
    ...problems.map(
      ({ hostname = "", ...labels }): Sample => [
        "marathon_problem",
        { ...labels, exported_hostname: hostname },
        1,
      ],
    ),
  ];
  return [
    ...node,
    ...target("mesos-master", "mesos-master", [
      ["mesos_master_elected", {}, Number(leaderOf("mesos-master") === host)],
      ["mesos_zookeeper_servers", {}, 3],
      ["mesos_zookeeper_servers_serving", {}, serving < 2 ? 0 : serving],
    ]),
    ...target("marathon", "marathon", [["marathon_leader_gauge", {}, Number(leads)]]),
    ...target("workloads", "marathon", leads ? workloads : []),
    ...target("prometheus", "prometheus", []),
    ...target("alertmanager", "alertmanager", [
      [
        "alertmanager_notification_requests_failed_total",
        { integration: "webhook" },
        Number(faults.undelivered === true),
      ],
    ]),
  ];
}

/** Returns promtool's `input_series`. The value of a `_total` sample is its increase. */
export function inputSeries(minutes: number, faultsAt: (minute: number) => Faults) {
  const steps = (minutes * 60) / stepSeconds + 1;
  const series = new Map<string, (number | undefined)[]>();
  for (let step = 0; step < steps; step += 1)
    for (const host of [...masters, ...agents])
      for (const [name, labels, value] of samplesOf(
        host,
        faultsAt((step * stepSeconds) / 60),
        step * stepSeconds,
      )) {
        const key = `${name}{${Object.entries(labels).map(([label, text]) => `${label}=${JSON.stringify(text)}`)}}`;
        const values = series.get(key) ?? Array.from({ length: steps }, () => undefined);
        values[step] = value + (name.endsWith("_total") ? (values[step - 1] ?? 0) : 0);
        series.set(key, values);
      }
  return [...series].map(([key, values]) => ({
    series: key,
    values: values.map((value, step) => value ?? (values[step - 1] === undefined ? "_" : "stale")).join(" "),
  }));
}
