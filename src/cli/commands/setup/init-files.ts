/** Validates the input of `provision init` and generates the project files from it. Pure. */
import { stringify } from "yaml";
import { badUsage } from "../../options/parse-options.ts";

export interface InitSettings {
  readonly hosts: readonly string[];
  /** Undefined to use the user from the SSH configuration. */
  readonly user: string | undefined;
  /** The cluster's name. */
  readonly name: string;
}

/** Matches a DNS name or an IPv4 address. It must have no colon, because the daemons append ":PORT" to it. */
const hostName = /^[A-Za-z0-9](?:[\w.-]{0,251}[A-Za-z0-9])?$/;

export function parseHostList(text: string): readonly string[] {
  const hosts = text.split(/[\s,]+/).filter((word) => word !== "");
  const [first] = hosts;
  if (first === undefined)
    throw badUsage("no host specified", "a cluster needs at least one host", "--hosts HOST,HOST");
  const wrong = hosts.find((host) => !hostName.test(host));
  if (wrong !== undefined) throw wrongHost(wrong);
  const twice = hosts.find((host, index) => hosts.indexOf(host) !== index);
  if (twice !== undefined)
    throw badUsage(`host "${twice}" is listed twice`, undefined, "list each host once");
  const own = hosts.find(isThisHost);
  if (own !== undefined && hosts.length > 1)
    throw badUsage(
      `"${own}" cannot be used in a cluster with several hosts`,
      "a loopback address is not reachable from the other hosts",
      "use a host name or address that the other hosts can reach",
    );
  return hosts;
}

function wrongHost(host: string): Error {
  const [, user, name] = /^([^@]+)@(.+)$/.exec(host) ?? [];
  if (user !== undefined)
    return badUsage(
      `host "${host}" includes a user name`,
      "the SSH user is set separately, for all hosts",
      `--hosts ${name} --user ${user}`,
    );
  return badUsage(
    `invalid host name "${host}"`,
    "use letters, digits, dots and dashes, or an IPv4 address; set a port in the inventory with ansible_port=2222",
    "--hosts HOST,HOST",
  );
}

const isThisHost = (host: string): boolean => host === "localhost" || host.startsWith("127.");

export function parseSshUser(text: string): string {
  if (/^\w[\w.@\\+-]{0,63}$/.test(text)) return text;
  throw badUsage(`invalid user name "${text}"`, "expected the name of the SSH login user", "--user ubuntu");
}

export function parseClusterName(text: string): string {
  if (/^\w[\w .-]{0,63}$/.test(text)) return text;
  throw badUsage(
    `invalid cluster name "${text}"`,
    "use up to 64 letters, digits, spaces, dots and dashes",
    "--name production",
  );
}

export interface HostRoles {
  readonly masters: readonly string[];
  readonly slaves: readonly string[];
}

const masterCounts = [
  { hosts: 20, masters: 5 },
  { hosts: 5, masters: 3 },
  { hosts: 1, masters: 1 },
] as const;

/**
 * Chooses the number of masters: three tolerate one failure, and five tolerate two. A single host is both master and
 * agent.
 */
export function splitHosts(hosts: readonly string[]): HostRoles {
  if (hosts.length === 1) return { masters: hosts, slaves: hosts };
  const count = masterCounts.find((step) => hosts.length >= step.hosts)?.masters ?? 1;
  return { masters: hosts.slice(0, count), slaves: hosts.slice(count) };
}

export const initialProjectFiles = (start: InitSettings, site: string) => ({
  "inventory.ini": inventoryText(start.hosts),
  "group_vars/all.yml": variablesText(start),
  "site.yml": `${site.trimEnd()}\n${examplePlay}`,
});

function inventoryText(hosts: readonly string[]): string {
  const { masters, slaves } = splitHosts(hosts);
  return `# Use 1, 3 or 5 masters for a quorum. Each needs a unique zoo_id that never changes.
[mesos_masters]
${masters.map((host, index) => `${host} zoo_id=${index + 1}${isThisHost(host) ? " ansible_connection=local" : ""}\n`).join("")}
# Agents run the apps. To add one, list it here and run provision again.
[mesos_slaves]
${slaves.map((host) => `${host}\n`).join("")}`;
}

/** Quotes for YAML 1.1, in which a bare "yes" or "010" is not a string. */
const line = (values: Readonly<Record<string, string>>): string =>
  stringify(values, { version: "1.1" }).trimEnd();

const variablesText = ({
  user,
  name,
}: InitSettings): string => `# Variables for all hosts. See docs/reference/role-variables.md in Provision for the full list.

${user === undefined ? "# ansible_user: ubuntu" : line({ ansible_user: user })}
# ansible_ssh_private_key_file: ~/.ssh/id_ed25519

# The cluster's name in Mesos.
${line({ mesos_cluster: name })}

# The private addresses of containers. The default is a /12, for 64 hosts, that overlaps no host's routes.
# cluster_network_pool: 10.208.0.0/12

# Networks outside the cluster that may connect to ZooKeeper, Mesos, Marathon and task ports.
# cluster_allow: [10.8.0.0/16]

# Keep the backups outside the cluster, and not on its own hosts. Keep a copy of the password: no backup can be read without it.
# backup_repository: sftp:backup@backup.example.com:/srv/restic
# backup_password: "{{ vault_backup_password }}"

# Record metrics and send alerts. Slack and e-mail work too; see docs/operations/monitoring.md.
# monitoring_enabled: true
# monitoring_webhook_url: https://alerts.example.com/hook

# Cluster services use TLS with generated certificates. Set false to rely on the firewall alone.
# cluster_tls: false

# Serve apps over HTTPS from PEM files (certificate and key), or a directory of them, next to the inventory.
# haproxy_certificate_files: certificates
# Or obtain certificates automatically. Setting this accepts the Let's Encrypt terms of service.
# haproxy_acme: letsencrypt

# Let CI deploy with a URL and a token, builds included. The name needs a certificate; see docs/apps/ci.md.
# marathon_public_api_host: deploy.example.com
# registry_api_uploads: true
`;

const examplePlay = `
# Add your own plays here. \`provision docs\` lists the modules.
# - name: Configure all hosts
#   hosts: all
#   become: true
#   tasks:
#     - name: Install extra tools
#       apt: {name: [htop, tmux]}
`;
