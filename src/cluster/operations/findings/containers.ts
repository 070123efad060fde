/** Tasks that run, as all daemons say, and that nobody gets an answer from. Their app may hide it: others serve. */
import type { ContainerDetails } from "../cluster-report.ts";
import { type Finding, type HowToType, listed, there } from "../finding.ts";
import { type Around, type DetailedHost, detailed, isYoung, lostSlaves } from "./around.ts";
import { downMs } from "./haproxy.ts";
import { mendRule, ruleBetween } from "./rules.ts";

export const containerFindings = (around: Around): readonly Finding[] => [
  ...detailed(around).flatMap((host) => [...cutFindings(host, around), ...pausedOn(host, around)]),
  ...unreachedFindings(around),
];

type Lack = ContainerDetails["lacks"][number];

const mendsOf = (
  type: HowToType,
): Readonly<Record<Lack, { readonly how: string; readonly fix: string }>> => ({
  forwarding: {
    how: "it forwards no packets (net.ipv4.ip_forward is 0)",
    fix: `${type(`exec ${there}`, "-b -- sysctl -w net.ipv4.ip_forward=1")}  # a line in /etc/sysctl.conf or /etc/sysctl.d may turn it off again`,
  },
  bridge: { how: "docker0 is down", fix: type(`exec ${there}`, "-b -- ip link set docker0 up") },
  device: {
    how: "docker0 is gone",
    fix: `${type(`restart docker -l ${there}`)}  # it makes it when it starts; --now does not move tasks away first`,
  },
  rules: {
    how: "Docker's rules are gone from iptables",
    fix: `${type(`restart docker -l ${there}`)}  # it writes them when it starts; --now does not move tasks away first`,
  },
});

function cutFindings(
  { host, services, details }: DetailedHost,
  { report, type }: Around,
): readonly Finding[] {
  const docker = services.find(({ service }) => service === "docker");
  if ((docker?.state !== "active" && docker?.state !== "unhealthy") || isYoung(docker, report.at)) return [];
  return (details.containers?.lacks ?? []).map((lack) => {
    const { how, fix } = mendsOf(type)[lack];
    return {
      kind: "containers-cut",
      weight: "failure",
      host,
      subject: "docker",
      what: `containers on ${there} have lost their network: ${how}`,
      why: "those on Docker's bridge are not reached, or reach nobody; the slave is given tasks all the same",
      fix,
    };
  });
}

function pausedOn({ host, details }: DetailedHost, { type }: Around): readonly Finding[] {
  const paused = details.containers?.paused ?? [];
  if (paused.length === 0) return [];
  return [
    {
      kind: "task-paused",
      weight: "failure",
      host,
      what: `${listed(paused.map(({ task }) => task))} on ${there} ${paused.length === 1 ? "is" : "are"} paused (docker pause)`,
      why: "what is paused counts as running and does nothing: requests that it is sent wait in vain",
      fix: type(
        `exec ${there}`,
        `-b -- docker unpause ${paused.map(({ container }) => container).join(" ")}`,
      ),
    },
  ];
}

/** By the checks of the other hosts' proxies: its own one takes another way. An app that does not listen would refuse. */
function unreachedFindings(around: Around): readonly Finding[] {
  const { report, type } = around;
  const proxies = detailed(around)
    .filter(({ details }) => (details.haproxy?.backends.length ?? 0) > 0)
    .map(({ host, details }) => ({
      host,
      silent: new Map(
        details.haproxy?.silentServers
          ?.filter(({ since }) => report.at - since >= downMs)
          .map((server) => [server.instance, server]),
      ),
    }));
  const apps = report.hosts.flatMap(({ marathon }) => marathon?.led?.apps ?? []);
  const instances = apps.flatMap((app) => app.instances.map(({ id, host }) => ({ app: app.id, id, host })));
  return [...Map.groupBy(instances, ({ host }) => host)].flatMap(([host, own]): readonly Finding[] => {
    // With -l nothing is said of other hosts, and one that is lost has its own finding.
    if (!detailed(around).some((each) => each.host === host)) return [];
    const others = proxies.filter((proxy) => proxy.host !== host);
    const lost = own.filter(({ id }) => others.length > 0 && others.every(({ silent }) => silent.has(id)));
    if (lost.length === 0) return [];
    const servers = lost.flatMap(({ id }) => others.flatMap(({ silent }) => silent.get(id) ?? []));
    const ports = [...new Set(servers.map(({ port }) => port))];
    const rule = ruleBetween({ host, from: others.map((proxy) => proxy.host), ports }, around);
    return [
      {
        kind: "tasks-unreached",
        weight: "failure",
        host,
        what: `no HAProxy of another host gets through to ${listed([...new Set(lost.map(({ app }) => app))])} on ${there}${rule === undefined ? "" : `: ${rule.text}`}`,
        since: Math.min(...servers.map(({ since }) => since)),
        why: "instances there count as running, and serve nobody",
        fix:
          rule === undefined
            ? `${type(`stop mesos-slave -l ${there}`)}  # its tasks go elsewhere; then look for what drops packets to port ${listed(ports.map(String))}`
            : mendRule(rule, around),
        after: [
          { kind: "containers-cut", host },
          ...lostSlaves(around).filter((cause) => cause.host === host),
          ...["host-cut", "traffic-dropped", "packets-lost", "connections-exhausted", "name-apart"].map(
            (kind) => ({ kind }),
          ),
        ],
      },
    ];
  });
}
