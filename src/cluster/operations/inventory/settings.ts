/**
 * The valid values of each variable of the bundled roles. meta/argument_specs.yml is not enough: Ansible's types have
 * no ranges, accept a string as a list, and are checked only after earlier roles have restarted their daemons.
 */
import { isIP } from "node:net";
import { isJsonObject, type JsonValue } from "../../../base/data/json.ts";
import { isTemplate } from "../../../provisioning/vars/jinja/syntax/compile.ts";
import { flagKinds } from "../../../scheduler/flag-kinds.ts";
import { quotasSchema } from "../../../scheduler/mesos/protocol/quota.ts";
import { nodeOverrideFormat, nodeOverrideProblem } from "../../runtime/node-override.ts";

export interface Setting {
  readonly wanted: string;
  readonly accepts: (value: JsonValue) => boolean;
  /** Names the invalid part of a nested value. */
  readonly explain?: (value: JsonValue) => string | undefined;
  /** An error shows neither the value nor its source line. */
  readonly isSecret?: true;
  /** The value is used as a string, so a number must keep its spelling. Secrets are always strings. */
  readonly isText?: true;
  /** The hosts that must share one value, because they use it to find each other. */
  readonly sharedBy?: "masters" | "all";
  /** No two hosts can have the same value. */
  readonly isOwn?: true;
}

/** Whether the value is a template or is encrypted, and so is unknown before the run. */
export const isUnresolvedValue = (value: JsonValue): boolean =>
  typeof value === "string" && (isTemplate(value) || value.startsWith("$ANSIBLE_VAULT;"));

const kind = (wanted: string, accepts: Setting["accepts"]): Setting => ({
  wanted,
  accepts: (value) => isUnresolvedValue(value) || accepts(value),
});

/** Validates the value as a string, because INI files and -e give numbers and booleans as strings. */
const scalar = (wanted: string, accepts: (text: string) => boolean): Setting =>
  kind(wanted, (value) => typeof value !== "object" && accepts(String(value)));
const matching = (wanted: string, pattern: RegExp): Setting => scalar(wanted, (text) => pattern.test(text));
const oneOf = (...words: string[]): Setting => scalar(words.join(" or "), (text) => words.includes(text));
const either = (one: Setting, other: Setting): Setting =>
  kind(`${one.wanted}, or ${other.wanted}`, (value) => one.accepts(value) || other.accepts(value));
const orEmpty = (setting: Setting): Setting =>
  either(
    setting,
    kind('""', (value) => value === ""),
  );

const integer = (least: number): Setting =>
  scalar(`an integer of at least ${least}`, (text) => /^\d+$/.test(text) && Number(text) >= least);

const listOf = ({ wanted, accepts }: Setting, least = 0): Setting =>
  kind(
    `a list in [brackets], each item ${wanted}`,
    (value) => Array.isArray(value) && value.length >= least && value.every(accepts),
  );

const mapOf = (wanted: string, name: RegExp, { accepts }: Setting): Setting =>
  kind(
    `a mapping in {braces} of ${wanted}`,
    (value) =>
      isJsonObject(value) &&
      Object.entries(value).every(
        ([key, each]) => (isUnresolvedValue(key) || name.test(key)) && accepts(each),
      ),
  );

const line = matching("a line of text", /^.+$/);
const asText = (setting: Setting): Setting => ({ ...setting, isText: true });
const anything = kind("any value", (value) => value !== null);
/** Accepts only the usual boolean words, because `| bool` would silently treat any other word as false. */
const booleanSetting = matching("true or false", /^(?:true|yes|on|1|false|no|off|0)$/i);
const seconds = matching("a number of seconds", /^\d+(?:\.\d+)?$/);
const duration = scalar(`${flagKinds.duration.wanted}, like 10secs`, (text) =>
  Boolean(flagKinds.duration.read(text)),
);
const port = scalar("a port from 1 to 65535", (text) => /^[1-9]\d*$/.test(text) && Number(text) <= 65_535);
const address = scalar("an IP address", (text) => isIP(text) !== 0);
const host = scalar("a host name or IP address", (text) => /^[\w.-]+$/.test(text) || isIP(text) !== 0);
const url = matching("a URL that starts with http:// or https://", /^https?:\/\/\S+$/);
const zkUrl = matching("a URL like zk://HOST:2181/PATH", /^zk:\/\/[^\s/]\S*\/\S+$/);
const zkPath = matching("a path in ZooKeeper, like /NAME", /^(?:\/[^\s/]+)+$/);
const valuedFlags = mapOf("flag names (without leading dashes) and their values", /^\??\w[\w.-]*$/, anything);
/** A mapping of daemon flags to values. A key of the form `?name` is a switch, which needs no value. */
const flags = kind(
  valuedFlags.wanted,
  (value) =>
    isJsonObject(value) &&
    Object.entries(value).every(([name, each]) =>
      valuedFlags.accepts({ [name]: name.startsWith("?") ? "" : each }),
    ),
);

/**
 * Like `flags`, but rejects the daemon's port flag. The firewall and other hosts read the port from `variable`, and
 * would not see a port that is set through the flag.
 */
const flagsExcept = (flag: string, variable: string): Setting =>
  kind(
    `${flags.wanted}; use ${variable} instead of the ${flag} flag`,
    (value) => flags.accepts(value) && !(isJsonObject(value) && flag in value),
  );

/** A directory path. Shared system directories are rejected, because a run sets the directory's mode and owner. */
const directory = matching(
  "the absolute path of a dedicated directory, like /srv/NAME",
  /^(?!\/*(?:etc|home|opt|root|run|srv|tmp|usr|var|var\/lib|var\/tmp)?\/*$)\/.+$/,
);
/** Like `directory`, but also rejects paths that the systemd units hide with ProtectHome and PrivateTmp. */
const serviceDirectory = kind(
  `${directory.wanted}; not below /home, /root, /tmp or /var/tmp, which systemd hides from the service`,
  (value) => directory.accepts(value) && !/^\/(?:home|root|tmp|var\/tmp)\//.test(String(value)),
);

const dnsNetwork = scalar("an IPv4 network from /16 to /24, such as 198.18.240.0/20", (text) => {
  const [, start = "", third, prefix] = /^(\d+\.\d+\.(\d+)\.0)\/(1[6-9]|2[0-4])$/.exec(text) ?? [];
  return isIP(start) === 4 && Number(third) % 2 ** (24 - Number(prefix)) === 0;
});

const networkPool = scalar("an IPv4 network from /8 to /16, such as 10.208.0.0/12", (text) => {
  const [, start = "", second, prefix] = /^(\d+\.(\d+)\.0\.0)\/([89]|1[0-6])$/.exec(text) ?? [];
  return isIP(start) === 4 && Number(second) % 2 ** (16 - Number(prefix)) === 0;
});

/** Every IPv4 host must accept 576 bytes. */
const mtu = scalar(
  "an MTU from 576 to 65440",
  (text) => /^[1-9]\d*$/.test(text) && Number(text) >= 576 && Number(text) <= 65_440,
);

const addressOrNetwork = scalar("an IP address or a network other than /0, such as 10.0.1.0/24", (text) => {
  const [, start = "", prefix = "1"] = /^([^/%]+)(?:\/([1-9]\d*))?$/.exec(text) ?? [];
  return isIP(start) !== 0 && Number(prefix) <= (isIP(start) === 4 ? 32 : 128);
});

const portRange = kind("a first and a last port, such as [31000, 32000]", (value) => {
  if (!Array.isArray(value) || value.length !== 2 || !value.every(port.accepts)) return false;
  return value.some(isUnresolvedValue) || Number(value[0]) <= Number(value[1]);
});

/** Describes a wrong secret without its value. */
const secret = (problem: string): Pick<Setting, "explain" | "isSecret"> => ({
  explain: (value) => (value === null ? undefined : problem),
  isSecret: true,
});

/** An unquoted `off` is false in YAML. */
const cronOrOff = matching(
  'a cron expression in UTC, like "0 3 * * *", or off',
  /^(?:off|false|@\w+|\S+(?: +\S+){4})$/,
);

const plainDirectory = matching(
  "an absolute path without spaces; not below /home, /root, /tmp or /var/tmp",
  /^(?!\/(?:home|root|tmp|var\/tmp)\/)(?:\/[\w.-]+)+$/,
);
const email = matching("an email address", /^[^\s@]+@[^\s@]+$/);
/** Any master may be the one that sends a notification. */
const receiverUrl: Setting = { ...orEmpty(url), ...secret("it is not a URL"), sharedBy: "masters" };
const alertmanagerSettings = mapOf("Alertmanager settings", /^\w+$/, anything);
const backupEnvironment: Setting = {
  ...mapOf("variable names and their values", /^[A-Za-z_]\w*$/, line),
  ...secret("it is not a map of names to lines of text"),
};
const backupLocation = orEmpty(
  either(
    serviceDirectory,
    matching(
      "a restic location, like sftp:USER@HOST:/PATH or s3:HOST/BUCKET",
      /^(?:sftp|s3|rest|b2|azure|gs|swift|rclone):\S+$/,
    ),
  ),
);

export const settings: Readonly<Record<string, Setting>> = {
  backup_dir: serviceDirectory,
  backup_environment: backupEnvironment,
  backup_kept: integer(1),
  backup_password: { ...orEmpty(line), ...secret("it is not one line of text") },
  backup_repository: { ...backupLocation, sharedBy: "all" },
  backup_retention: mapOf(
    "restic's keep periods and their counts",
    /^(?:last|hourly|daily|weekly|monthly|yearly)$/,
    integer(1),
  ),
  backup_schedule: orEmpty(
    matching("a systemd OnCalendar expression, like daily", /^(?!(?:false|no|off|none|never)$).+$/i),
  ),
  backup_ssh_key: {
    ...orEmpty(matching("the text of a private SSH key without a passphrase", /PRIVATE KEY-----/)),
    ...secret("it is not a private key"),
  },
  backup_store_dir: plainDirectory,
  backup_store_enabled: { ...booleanSetting, sharedBy: "all" },
  backup_store_hosts: { ...asText(listOf(line)), sharedBy: "all" },
  backup_store_max_percent: matching("a percentage from 1 to 100", /^(?:100|[1-9]\d?)$/),
  backup_store_min_free_gb: matching("a number of GiB", /^\d+(?:\.\d+)?$/),
  backup_store_port: { ...port, sharedBy: "all" },
  backup_verify_schedule: cronOrOff,
  backup_volume_schedule: cronOrOff,

  base_package_lists_max_age_s: integer(0),

  certificates_days: integer(1),
  certificates_names: asText(listOf(line)),
  certificates_renew_authority: booleanSetting,

  cluster_access: { ...oneOf("closed", "open"), sharedBy: "all" },
  cluster_allow: either(line, listOf(line)),
  cluster_check_network: booleanSetting,
  cluster_close_task_ports: booleanSetting,
  cluster_database_address: orEmpty(address),
  cluster_database_dir: plainDirectory,
  cluster_database_environment: backupEnvironment,
  cluster_database_extensions: { ...listOf(matching("an extension's name", /^\w[\w-]*$/)), sharedBy: "all" },
  cluster_database_max_wal_mb: { ...integer(64), sharedBy: "all" },
  cluster_database_packages: { ...listOf(line), sharedBy: "all" },
  cluster_database_parameters: {
    ...mapOf("PostgreSQL settings and their values", /^[A-Za-z_][\w.]*$/, orEmpty(line)),
    sharedBy: "all",
  },
  cluster_database_recovery_days: { ...integer(1), sharedBy: "all" },
  cluster_database_replication: { ...oneOf("synchronous", "strict", "asynchronous"), sharedBy: "all" },
  cluster_database_repository: { ...backupLocation, sharedBy: "all" },
  cluster_database_reset_etcd: { ...booleanSetting, sharedBy: "all" },
  cluster_isolate_projects: { ...booleanSetting, sharedBy: "all" },
  cluster_manage_hosts_file: booleanSetting,
  cluster_network: { ...oneOf("routed"), sharedBy: "all" },
  cluster_network_mtu: { ...either(mtu, oneOf("auto")), sharedBy: "all" },
  cluster_network_pool: { ...either(networkPool, oneOf("auto")), sharedBy: "all" },
  cluster_network_port: { ...port, sharedBy: "all" },
  cluster_tls: { ...booleanSetting, sharedBy: "all" },

  dns_enabled: booleanSetting,
  dns_forwarders: listOf(address),
  dns_network: dnsNetwork,

  docker_daemon_config: mapOf(
    "daemon.json settings",
    /./,
    kind("any value", () => true),
  ),
  docker_package: line,

  firewall_master_ports: listOf(line),
  firewall_slave_ports: listOf(line),
  firewall_task_ports: listOf(portRange, 1),

  haproxy_access_log: booleanSetting,
  haproxy_acme: orEmpty(either(oneOf("letsencrypt", "letsencrypt-staging"), url)),
  haproxy_acme_check: booleanSetting,
  haproxy_acme_domain: orEmpty(host),
  haproxy_acme_email: orEmpty(email),
  haproxy_acme_root: orEmpty(line),
  haproxy_bridge: oneOf("daemon", "cron", "none"),
  haproxy_certificate_files: either(line, listOf(line)),
  haproxy_certificates: orEmpty(matching("an absolute path on the hosts", /^\/.+$/)),
  haproxy_front: booleanSetting,
  haproxy_front_port: port,
  haproxy_groups: asText(listOf(line)),
  haproxy_health_grace_s: either(integer(0), oneOf("auto")),
  haproxy_keep_alive_s: integer(1),
  haproxy_marathon_port: port,
  haproxy_marathons: listOf(url, 1),
  haproxy_poll_interval_s: integer(1),
  haproxy_proxy_protocol_from: listOf(addressOrNetwork),
  haproxy_publish: either(address, oneOf("*")),
  haproxy_reserved_ports: listOf(port),
  haproxy_stats_port: port,
  haproxy_task_ports: listOf(listOf(port, 2)),
  haproxy_template: orEmpty(line),

  marathon_extra_flags: flagsExcept("http_port", "marathon_http_port"),
  marathon_flags: flags,
  marathon_health_delay_s: seconds,
  marathon_health_retries: integer(0),
  marathon_http_port: { ...port, sharedBy: "all" },
  marathon_package: line,
  marathon_rebalance: { ...booleanSetting, sharedBy: "masters" },
  marathon_source: { ...oneOf("builtin", "package"), sharedBy: "masters" },
  marathon_zk: { ...zkUrl, sharedBy: "masters" },
  marathon_zk_session_timeout_ms: integer(1),
  marathon_zookeeper_path: { ...zkPath, sharedBy: "masters" },

  mesos_allowed_hosts: asText(listOf(matching("a name", /^[^\s"]+$/))),
  mesos_cluster: asText(orEmpty(line)),
  mesos_hostname: { ...asText(host), isOwn: true },
  mesos_ip: { ...address, isOwn: true },
  mesos_log_dir: directory,
  mesos_open_files: either(integer(256), oneOf("infinity")),
  mesos_package: line,
  mesos_quorum: integer(1),
  mesos_quotas: {
    ...kind(
      "a mapping like {marathon: {guarantee: {cpus: 4, mem: 8192}, limit: {cpus: 8}}}, with top-level roles other than *, numbers without units, and no guarantee above its limit",
      (value) => hasUnresolvedPart(value) || quotasSchema.safeParse(value).success,
    ),
    explain(value) {
      const issue = quotasSchema.safeParse(value).error?.issues.find(({ path }) => path.length > 0);
      return issue && `${issue.path.join(".")}: ${issue.message}`;
    },
    sharedBy: "masters",
  },
  mesos_repository: kind("lines of sources.list", (value) => typeof value === "string"),
  mesos_repository_key_url: orEmpty(line),
  mesos_weights: {
    ...mapOf(
      "roles and their weights above 0",
      /^[^\s=,]+$/,
      matching("a weight", /^(?=.*[1-9])\d+(?:\.\d+)?$/),
    ),
    sharedBy: "masters",
  },
  mesos_zk: zkUrl,
  mesos_zookeeper_hosts: asText(listOf(host, 1)),
  mesos_zookeeper_path: { ...zkPath, sharedBy: "all" },
  mesos_zookeeper_port: port,
  mesos_zookeeper_servers: matching("servers like HOST:2181,HOST:2181", /^\S+$/),

  mesos_master_extra_flags: flagsExcept("port", "mesos_master_port"),
  mesos_master_flags: flags,
  mesos_master_health_delay_s: seconds,
  mesos_master_health_retries: integer(0),
  // Agents need the value to block their containers from this port.
  mesos_master_port: { ...port, sharedBy: "all" },
  mesos_master_work_dir: directory,
  mesos_master_zk_session_timeout: duration,

  mesos_slave_attributes: mapOf("names and their values", /^[^./][^/]*$/, line),
  mesos_slave_containerizers: matching(
    "docker, mesos or docker,mesos",
    /^(?:docker|mesos)(?:, *(?:docker|mesos))?$/,
  ),
  mesos_slave_executor_registration_timeout: duration,
  mesos_slave_extra_flags: flagsExcept("port", "mesos_slave_port"),
  mesos_slave_flags: flags,
  mesos_slave_health_delay_s: seconds,
  mesos_slave_health_retries: integer(0),
  mesos_slave_image_gc: booleanSetting,
  mesos_slave_image_gc_delay: duration,
  mesos_slave_image_gc_excluded: listOf(matching("an image name without wildcards", /^\w[\w.:/@-]*$/)),
  mesos_slave_image_gc_headroom: matching(
    "a fraction from 0 to 1, like 0.15",
    /^(?:0(?:\.\d+)?|1(?:\.0+)?)$/,
  ),
  mesos_slave_port: port,
  mesos_slave_resources: orEmpty(matching('a string like "cpus:4;mem:8192"', /:/)),
  mesos_slave_work_dir: directory,

  monitoring_alertmanager_config: alertmanagerSettings,
  monitoring_alertmanager_port: { ...port, sharedBy: "all" },
  monitoring_app_sample_limit: integer(1),
  monitoring_dir: plainDirectory,
  monitoring_email_from: orEmpty(email),
  monitoring_email_to: { ...orEmpty(either(email, listOf(email))), sharedBy: "masters" },
  monitoring_enabled: { ...booleanSetting, sharedBy: "all" },
  monitoring_gossip_port: { ...port, sharedBy: "all" },
  monitoring_heartbeat_url: receiverUrl,
  monitoring_max_size_mb: integer(512),
  monitoring_node_exporter_port: { ...port, sharedBy: "all" },
  monitoring_prometheus_port: { ...port, sharedBy: "all" },
  monitoring_receiver_config: alertmanagerSettings,
  monitoring_reminder_hours: integer(0),
  monitoring_retention_days: integer(1),
  monitoring_rule_files: listOf(line),
  monitoring_slack_url: receiverUrl,
  monitoring_smtp_url: {
    ...orEmpty(
      matching(
        "a URL like smtp://USER:PASSWORD@HOST:587 (STARTTLS), smtps://USER:PASSWORD@HOST (port 465) or smtp+plain://HOST:25 (no TLS, no password), with special characters percent-encoded",
        /^(?:smtp:\/\/(?:[^\s/?#]+@)?[\w.[\]:-]+|smtps:\/\/(?:[^\s/?#]+@)?[\w.-]+(?::465)?|smtp\+plain:\/\/[\w.[\]:-]+)\/?$/,
      ),
    ),
    ...secret("it is not an SMTP URL"),
    sharedBy: "masters",
  },
  monitoring_webhook_url: receiverUrl,

  registry_address: orEmpty(host),
  registry_api_uploads: { ...booleanSetting, sharedBy: "all" },
  registry_dir: plainDirectory,
  registry_hosts: { ...asText(listOf(line)), sharedBy: "all" },
  registry_kept_images: { ...integer(2), sharedBy: "all" },
  registry_max_size_gb: matching("a number of GiB above 0", /^(?=.*[1-9])\d+(?:\.\d+)?$/),
  registry_min_free_gb: matching("a number of GiB", /^\d+(?:\.\d+)?$/),
  registry_port: { ...port, sharedBy: "all" },

  scheduler_node: {
    wanted: nodeOverrideFormat,
    accepts: (value) => nodeOverrideProblem(value) === undefined,
    explain: (value) => (isJsonObject(value) ? nodeOverrideProblem(value) : undefined),
    sharedBy: "all",
  },
  scheduler_runtime: mapOf("version and archive", /./, anything),
  scheduler_runtime_dir: serviceDirectory,
  scheduler_runtime_home: serviceDirectory,
  scheduler_source: oneOf("builtin", "package"),

  spark_client: booleanSetting,
  spark_conf: mapOf("Spark settings (spark.NAME) and their values", /^spark\.[^\s=:]+$/, orEmpty(line)),
  spark_java_version: integer(11),
  spark_role: {
    ...matching("a Mesos role, like spark", /^\w[\w.-]*(?:\/\w[\w.-]*)*$/),
    isText: true,
    sharedBy: "all",
  },
  spark_source: {
    ...orEmpty(matching("the path of a Spark archive or directory on the controller", /^(?!\w+:\/\/).+$/)),
    sharedBy: "all",
  },
  spark_users: asText(listOf(line)),

  verify_retries: integer(0),
  zookeeper_address: { ...line, isOwn: true },
  zookeeper_client_port: { ...port, sharedBy: "all" },
  zookeeper_data_dir: serviceDirectory,
  zookeeper_election_port: { ...port, sharedBy: "masters" },
  zookeeper_extra_config: mapOf("zoo.cfg settings", /^[^\s=]+$/, orEmpty(line)),
  zookeeper_four_letter_words: listOf(matching("a ZooKeeper four-letter command, or *", /^(?:[a-z]{4}|\*)$/)),
  zookeeper_heap_mb: integer(32),
  zookeeper_hosts: asText(listOf(line, 1)),
  zookeeper_init_limit_ticks: integer(1),
  zookeeper_java_options: listOf(matching("a Java option without spaces or quotes", /^-[^\s"$`\\]+$/)),
  zookeeper_max_client_connections: integer(0),
  zookeeper_peer_port: { ...port, sharedBy: "masters" },
  zookeeper_purge_interval_hours: integer(0),
  zookeeper_quorum_delay_s: seconds,
  zookeeper_quorum_retries: integer(0),
  zookeeper_snapshots_kept: integer(1),
  zookeeper_sync_limit_ticks: integer(1),
  zookeeper_tick_time_ms: integer(1),
};

/**
 * The settings that each switch puts into effect. While the switch is off, a project may use these names for variables
 * of its own, so they are not checked.
 */
export const switchedSettings: Readonly<Record<string, RegExp>> = {
  backup_repository: /^backup_(?:environment|password|ssh_key)$/,
  cluster_network: /^cluster_network$/,
  monitoring_enabled: /^monitoring_(?!enabled$)/,
};

function hasUnresolvedPart(value: JsonValue): boolean {
  return (
    isUnresolvedValue(value) || (isJsonObject(value) && Object.entries(value).flat().some(hasUnresolvedPart))
  );
}
