/** Marathon's command-line flags, compatible with upstream's packages. */

import type { DaemonSpec } from "../daemon-spec.ts";
import { defaultPorts } from "../default-ports.ts";
import { defaultBackupSettingsFile } from "../restic/backup-settings.ts";
import { defaultSettings as settings } from "./core/state.ts";
import { defaultDatabaseSettingsFile } from "./databases/database-client.ts";
import { defaultRegistrySettingsFile } from "./images/registry-client.ts";
import { defaultMonitoringSettingsFile } from "./monitoring/monitoring-client.ts";
import { defaultKeyFile } from "./secrets/keyring.ts";

export const marathonFlags = {
  master: {
    kind: "text",
    default: "zk://localhost:2181/mesos",
    summary: "Address of the Mesos master: zk://…/mesos or host:port.",
  },
  zk: {
    kind: "text",
    default: "zk://localhost:2181/marathon",
    summary: "ZooKeeper URL for Marathon's state.",
  },
  hostname: {
    kind: "text",
    summary: "Host name to advertise. Default: the system's host name.",
  },
  http_address: { kind: "text", default: "0.0.0.0", summary: "The address to listen on." },
  http_port: { kind: "port", default: String(defaultPorts.marathon), summary: "The port to listen on." },
  allowed_hosts: {
    kind: "list",
    summary: "Additional names to accept in the Host header; .example.com allows subdomains, * any name.",
  },
  ingress_api_host: {
    kind: "text",
    summary: "Host name under which the ingress serves the API. Apps cannot use it. Needs tls_dir.",
  },
  access_control_allow_origin: {
    kind: "list",
    summary: "Origins that may read the API (CORS): http://ui.example.com, or *.",
  },
  tls_dir: {
    kind: "text",
    summary: "Directory with this host's certificate. Enables TLS on all connections; empty disables it.",
  },
  secrets_key_file: {
    kind: "text",
    default: defaultKeyFile,
    summary: "File with the key that encrypts secrets. It must be the same on all masters.",
  },
  backup_settings_file: {
    kind: "text",
    default: defaultBackupSettingsFile,
    summary: "File with the backup repository and its password. Without it, volumes are not backed up.",
  },
  monitoring_settings_file: {
    kind: "text",
    default: defaultMonitoringSettingsFile,
    summary:
      "File with the addresses of Prometheus and Alertmanager. Without it, there are no alerts or graphs.",
  },
  registry_settings_file: {
    kind: "text",
    default: defaultRegistrySettingsFile,
    summary:
      "File with the addresses of the image registry. Without it, images cannot be uploaded through the API.",
  },
  database_settings_file: {
    kind: "text",
    default: defaultDatabaseSettingsFile,
    summary: "File with the addresses of the database hosts. Without it, there are no managed databases.",
  },
  http_credentials: { kind: "text", isSecret: true, summary: "user:password for HTTP basic authentication." },
  http_realm: { kind: "text", default: "Mesosphere", summary: "Realm for HTTP basic authentication." },
  framework_name: { kind: "text", default: "marathon", summary: "Framework name to register with Mesos." },
  mesos_user: { kind: "text", default: "root", summary: "Default user for tasks." },
  mesos_role: { kind: "text", default: settings.role, summary: "The framework's role." },
  mesos_authentication: {
    kind: "boolean",
    default: "false",
    summary: "Authenticate with Mesos. Implied when a secret is set.",
  },
  mesos_authentication_principal: { kind: "text", summary: "The principal to authenticate with." },
  mesos_authentication_secret: { kind: "text", isSecret: true, summary: "Secret for Mesos authentication." },
  mesos_authentication_secret_file: {
    kind: "text",
    summary: "File with the secret for Mesos authentication.",
  },
  failover_timeout: {
    kind: "integer",
    default: "604800",
    summary: "Seconds that Mesos keeps tasks running while Marathon is disconnected.",
  },
  checkpoint: { kind: "boolean", default: "true", summary: "Keep tasks running when their agent restarts." },
  zk_session_timeout: {
    kind: "integer",
    default: "10000",
    summary: "ZooKeeper session timeout in milliseconds; a lost leader is replaced after it.",
  },
  decline_offer_duration: {
    kind: "integer",
    default: String(settings.declineMs),
    summary: "Milliseconds for which unused offers are declined.",
  },
  task_launch_timeout: {
    kind: "integer",
    default: String(settings.launchTimeoutMs),
    summary: "Milliseconds that a task may take to start before it is killed.",
  },
  reconciliation_interval: {
    kind: "integer",
    default: String(settings.reconcileIntervalMs),
    summary: "Milliseconds between reconciliations.",
  },
  drain_time: {
    kind: "integer",
    default: String(settings.drainMs),
    summary:
      "Minimum milliseconds between removing an instance from the load balancers and killing it; 0 kills it without waiting for them.",
  },
  drain_timeout: {
    kind: "integer",
    default: String(settings.drainTimeoutSeconds),
    summary:
      "Maximum seconds to wait for an instance's open requests before killing it. An app's upgradeStrategy.drainSeconds overrides it.",
  },
  rebalance: {
    kind: "boolean",
    default: "false",
    summary: "Spread the instances of replicated apps when an agent is added or returns.",
  },
  rebalance_delay: {
    kind: "integer",
    default: String(settings.rebalanceDelayMs / 1000),
    summary: "Seconds that an agent must be healthy before instances move to it automatically.",
  },
  local_port_min: {
    kind: "port",
    default: String(settings.servicePortMin),
    summary: "Lowest service port to assign.",
  },
  local_port_max: {
    kind: "port",
    default: String(settings.servicePortMax),
    summary: "Highest service port to assign.",
  },
  max_running_deployments: {
    kind: "integer",
    default: String(settings.maxRunningDeployments),
    summary: "Maximum number of concurrent deployments.",
  },
  deployment_deadline: {
    kind: "integer",
    default: String(settings.deadlineSeconds),
    summary:
      "Seconds that a deployment may spend on an app before it fails; 0: no limit. An app's upgradeStrategy overrides it.",
  },
  deployment_max_failures: {
    kind: "integer",
    default: String(settings.maxFailures),
    summary:
      "Number of failed instances that fails an app's deployment; 0: no limit. An app's upgradeStrategy overrides it.",
  },
  zk_max_versions: {
    kind: "integer",
    default: String(settings.maxVersions),
    summary: "Number of versions to keep for each app.",
  },
  omit_default_roles: {
    kind: "boolean",
    default: "false",
    summary:
      "Omit an unset enforceRole from groups and the role * from the queue, for clients older than Marathon 1.9.",
  },
  upstream_mesos: {
    kind: "boolean",
    default: "false",
    summary: "The master is Apache Mesos or Clusterd: reject features that need the built-in Mesos.",
  },
  network_obstacle: {
    kind: "text",
    summary: "Why the cluster has no routed network. Rejects Compose projects and apps with groupNetwork.",
  },
  tunnel_port: {
    kind: "port",
    default: "51820",
    summary: "UDP port of the routed network's tunnels, which no app may publish.",
  },
  default_network_name: {
    kind: "text",
    summary: "Default Docker network for apps with network mode container.",
  },
  default_accepted_resource_roles: {
    kind: "list",
    summary: "Default for an app's acceptedResourceRoles. Default: * and Marathon's role.",
  },
  webui_url: { kind: "text", summary: "Marathon URL that the Mesos UI links to, for use behind a proxy." },
  mesos_leader_ui_url: {
    kind: "text",
    summary: "Mesos URL that the Marathon UI links to, for use behind a proxy.",
  },
  event_subscriber: {
    kind: "text",
    default: "http_callback",
    summary: "http_callback: callback URLs may be registered.",
  },
  http_endpoints: { kind: "list", summary: "Callback URLs that always receive events." },
} as const;

export const marathonSpec: DaemonSpec<typeof marathonFlags> = {
  name: "marathon",
  summary: "Keeps apps running on Mesos.",
  flags: marathonFlags,
  environmentPrefix: "MARATHON_",
  flagDirectory: "marathon/conf",
  defaultFiles: ["marathon"],
  fallbackFiles: { master: "mesos/zk" },
  withoutEffect: [
    "deployment_manager_request_duration",
    "deprecated_features",
    "disable_http_compression",
    "disable_metrics",
    "enable_features",
    "event_stream_max_outstanding_messages",
    "ha",
    "http_compression",
    "http_event_callback_slow_consumer_timeout",
    "http_event_request_timeout",
    "http_max_concurrent_requests",
    "internal_store_backend",
    "kill_chunk_size",
    "kill_retry_timeout",
    "launch_queue_request_timeout",
    "launch_token",
    "launch_token_refresh_interval",
    "launch_tokens",
    "leader_election_backend",
    "leader_proxy_connection_timeout",
    "leader_proxy_read_timeout",
    "leader_proxy_ssl_ignore_hostname",
    "logging_level",
    "marathon_store_timeout",
    "max_instances_per_offer",
    "max_queued_root_group_updates",
    "max_tasks_per_offer",
    "max_tasks_per_offer_cycle",
    "mesos_bridge_name",
    "mesos_heartbeat_failure_threshold",
    "mesos_heartbeat_interval",
    "metrics",
    "metrics_averaging_window",
    "metrics_prefix",
    "metrics_prometheus",
    "min_revive_offers_interval",
    "offer_matching_timeout",
    "on_elected_prepare_timeout",
    "reconciliation_initial_delay",
    "revive_offers_for_new_apps",
    "revive_offers_repetitions",
    // Hosts keep this flag's file until the marathon role has run, which is after the daemon's upgrade.
    "routed_network",
    "save_tasks_to_launch_timeout",
    "scale_apps_initial_delay",
    "scale_apps_interval",
    "storage_compaction_interval",
    "store_cache",
    "task_launch_confirm_timeout",
    "task_lost_expunge_gc",
    "task_lost_expunge_initial_delay",
    "task_lost_expunge_interval",
    "task_operation_notification_timeout",
    "task_reservation_timeout",
    "task_tracker_request_timeout",
    "task_update_request_timeout",
    "tracing",
    "zk_compression",
    "zk_compression_threshold",
    "zk_connection_timeout",
    "zk_max_node_size",
    "zk_timeout",
  ],
  ignoredFlags: [
    "artifact_store",
    "assets_path",
    "draining_seconds",
    "executor",
    "framework_id",
    "max_apps",
    "metrics_datadog",
    "metrics_statsd",
    "new_group_enforce_role",
    "reporter_datadog",
    "reporter_graphite",
  ],
  variables: {
    MESOSPHERE_HTTP_CREDENTIALS: "http_credentials",
    MESOSPHERE_KEYSTORE_PATH: "ssl_keystore_path",
    MESOSPHERE_KEYSTORE_PASS: "ssl_keystore_password",
  },
  unsupportedUnless: { env_vars_prefix: "" },
  unsupported: [
    "disable_http",
    "plugin_conf",
    "plugin_dir",
    "https_address",
    "https_port",
    "ssl_keystore_path",
    "ssl_keystore_password",
    "gpu_scheduling_behavior",
  ],
};
