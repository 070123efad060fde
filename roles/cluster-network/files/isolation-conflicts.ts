/**
 * Prints the connections that project isolation would block, each with its fix. It applies the rules of
 * haproxy-bridge/routed/render-isolation.ts, and imports nothing, because it runs before the hosts are upgraded.
 */
import { readFileSync } from "node:fs";

type Labels = Readonly<Record<string, string>>;
type Port = { servicePort?: number; port?: number; hostPort?: number; labels?: Labels };
interface Spec {
  readonly networks?: readonly { mode: string }[];
  readonly docker?: object;
}
interface App extends Spec {
  readonly id: string;
  readonly labels: Labels;
  readonly groupNetwork?: boolean;
  readonly internal?: boolean;
  readonly requirePorts?: boolean;
  readonly portDefinitions?: readonly Port[];
  readonly container?: { portMappings?: readonly Port[]; volumes?: readonly object[] };
  readonly tasks: readonly { host: string; ports: number[]; ipAddresses?: { ipAddress: string }[] }[];
}
interface Input {
  readonly apps: readonly App[];
  readonly jobs: readonly { id: string; run: Spec }[];
  /** The address of each cluster host, by name. */
  readonly nodes: Readonly<Record<string, { hostname: string; address: string }>>;
  /** The lines of list-peers.sh. */
  readonly peers: readonly string[];
}

const { apps, jobs, nodes, peers }: Input = JSON.parse(readFileSync(0, "utf8"));
const groupOf = (id: string): string => id.slice(0, id.lastIndexOf("/")) || "/";
const reversed = (id: string): string[] => id.split("/").filter(Boolean).reverse();
const addressOf = (host: string): string | undefined =>
  Object.entries(nodes).find(([name, one]) => [name, one.hostname, one.address].includes(host))?.[1].address;

/** Lists the private ways to reach an app. `*` stands for any cluster host. */
function privateAddressesOf(app: App): readonly string[] {
  const ports = app.container?.portMappings ?? app.portDefinitions ?? [];
  const isInternal =
    app.internal ?? app.container?.volumes?.some((one) => "persistent" in one || "groupVolume" in one);
  const closed = ports.filter(({ labels }) => isInternal || labels?.PROVISION_INTERNAL === "true");
  const fixed = ports
    .filter((one) => !closed.includes(one))
    .map((one) => (app.requirePorts ? one.port : one.hostPort));
  const vips = ports.flatMap(({ labels = {} }) =>
    Object.entries(labels).flatMap(([key, value]) =>
      /^VIP_?\d*$/i.test(key) ? value.replace(/\/|:\d+$/g, "") : [],
    ),
  );
  const names = app.labels.PROVISION_SERVICE_NAMES?.match(/[^,\s]+/g) ?? [];
  return [
    ...[...vips, ...names.map((name) => [name, ...reversed(groupOf(app.id))].join("."))].map(
      (name) => `${name.toLowerCase()}.vip.mesos`,
    ),
    ...[".", "-"].map((separator) => `${reversed(app.id).join(separator)}.marathon.mesos`),
    ...closed.map(({ servicePort, port }) => `*:${servicePort ?? port}`),
    ...app.tasks.flatMap(({ host, ports, ipAddresses = [] }) => [
      ...ports.filter((port) => !fixed.includes(port)).map((port) => `${addressOf(host)}:${port}`),
      ...(app.groupNetwork ? ipAddresses.map(({ ipAddress }) => ipAddress) : []),
    ]),
  ];
}

const routes = apps.flatMap((app) => privateAddressesOf(app).map((address) => ({ address, app })));
const routesByAddress = Map.groupBy(routes, ({ address }) => address);

function serversAt(address: string): readonly App[] {
  const [name = "", port] = address.toLowerCase().split(":");
  const host = name
    .replace(".marathon.l4lb.thisdcos.directory", ".vip.mesos")
    .replace(/^(?:_[^.]+\.)?_(.+)\._(?:tcp|udp)\./, "$1.");
  const isHost =
    addressOf(host) !== undefined || /(?<!\.vip)\.mesos$|^host\.docker\.internal$|^172\.17\.0\.1$/.test(host);
  const keys = isHost && port !== undefined ? [`*:${port}`, `${addressOf(host)}:${port}`] : [host];
  return keys.flatMap((key) => routesByAddress.get(key) ?? []).map(({ app }) => app);
}

const projects = new Set(apps.filter((app) => app.groupNetwork).map(({ id }) => groupOf(id)));
const isBridged = ({ networks }: Spec): boolean => networks?.[0]?.mode === "container/bridge";
/** `group` is "*" on the default bridge. Isolation does not apply on the host's network. */
const clients = [
  ...apps.filter(isBridged).map((app) => ({
    name: `app ${app.id}`,
    spec: { ...app, labels: {}, tasks: [] },
    group: app.groupNetwork ? groupOf(app.id) : "*",
  })),
  ...jobs.flatMap(({ id, run }) => {
    const group = groupOf(`/${id.replace(/[^\w.]|_/g, "-").replaceAll(".", "/")}`);
    const joins =
      projects.has(group) && run.docker !== undefined && (!run.networks?.length || isBridged(run));
    return joins || isBridged(run) ? { name: `job ${id}`, spec: run, group: joins ? group : "*" } : [];
  }),
];
const peersByClient = Map.groupBy(peers, (line) => line.slice(0, line.lastIndexOf(" ")));

const conflicts = clients.flatMap(({ name, spec, group }) => {
  const named =
    JSON.stringify(spec)
      .replace(/\\[nrt]/g, " ")
      .match(/(?<![\w.-])[\w.-]+(?:\.(?:mesos|thisdcos\.directory)\b(?::\d+)?|:\d+)/gi) ?? [];
  const admits = ({ id, labels, groupNetwork }: App): boolean =>
    (group === "*" ? !groupNetwork : groupOf(id) === group) ||
    (labels.PROVISION_ADMIT ?? "").split(/[,\s]+/).some((one) => one === "*" || one === group);
  return [...named, ...(peersByClient.get(name) ?? []).map((line) => line.slice(name.length + 1))].flatMap(
    (address) => {
      const servers = serversAt(address);
      // Addresses outside the pool repeat on each host.
      return (servers.some(admits) ? [] : servers).map(
        ({ id, labels: { PROVISION_COMPOSE_SERVICE: service } }) => {
          const place = service
            ? `x-provision.admit of the service ${service} in ${groupOf(id)}`
            : `the label PROVISION_ADMIT of ${id}`;
          return `${name} uses ${id}: add "${group}" to ${place}\n`;
        },
      );
    },
  );
});
process.stdout.write([...new Set(conflicts)].sort().join(""));
