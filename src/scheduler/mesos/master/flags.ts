/** The flags of `mesos-master`. Defaults are Mesos's. */

import type { DaemonSpec, FlagSet } from "../../daemon-spec.ts";
import { durationText } from "../../flag-kinds.ts";
import { usualPorts } from "../../usual-ports.ts";
import {
  addressFlags,
  sharedUnsupported,
  sharedUnsupportedUnless,
  tlsVariables,
} from "../daemon/addresses.ts";
import { defaultMasterSettings as settings } from "./default-settings.ts";

export const masterFlags = {
  zk: {
    kind: "text",
    summary: "where ZooKeeper is: zk://host1:2181,host2:2181/mesos; without it this master is alone",
  },
  zk_session_timeout: {
    kind: "duration",
    summary: "session with ZooKeeper; after it another master leads",
    default: "10secs",
  },
  ...addressFlags,
  port: { kind: "port", summary: "port to listen on", default: String(usualPorts.master) },
  hostname: { kind: "text", summary: "name that is shown and redirected to" },
  cluster: { kind: "text", summary: "the cluster's name, for show" },
  work_dir: {
    kind: "text",
    summary: "where a master without ZooKeeper keeps its registry",
    default: "/var/lib/mesos",
  },
  log_dir: { kind: "text", summary: "folder for the log file; without it there is only stderr" },
  agent_ping_timeout: {
    kind: "duration",
    summary: "how long an agent may take to answer a ping",
    default: durationText(settings.agentPingTimeoutMs),
    aliases: ["slave_ping_timeout"],
  },
  max_agent_ping_timeouts: {
    kind: "integer",
    summary: "unanswered pings after which an agent is unreachable",
    default: String(settings.maxAgentPingTimeouts),
    aliases: ["max_slave_ping_timeouts"],
  },
  agent_reregister_timeout: {
    kind: "duration",
    summary: "how long a new leader waits for the agents that it knows",
    default: durationText(settings.agentReregisterTimeoutMs),
    aliases: ["slave_reregister_timeout"],
  },
  offer_timeout: {
    kind: "duration",
    summary: "after which an unanswered offer is withdrawn; 0secs never does",
    default: durationText(settings.offerTimeoutMs),
  },
  max_completed_frameworks: {
    kind: "integer",
    summary: "ended frameworks to remember",
    default: String(settings.maxCompletedFrameworks),
  },
  max_completed_tasks_per_framework: {
    kind: "integer",
    summary: "ended tasks to remember of each",
    default: String(settings.maxCompletedTasksPerFramework),
  },
  registry_max_agent_age: {
    kind: "duration",
    summary: "how long lost agents are remembered",
    default: durationText(settings.lostAgentMemoryMs),
  },
  registry_max_agent_count: {
    kind: "integer",
    summary: "how many lost agents are remembered",
    default: String(settings.maxLostAgents),
  },
  weights: { kind: "text", summary: "weights of roles: role=2,other=0.5" },
} as const satisfies FlagSet;

export const masterSpec: DaemonSpec<typeof masterFlags> = {
  name: "mesos-master",
  summary:
    "Leads a cluster of agents, or stands by: offers their resources to frameworks and passes tasks on.",
  flags: masterFlags,
  environmentPrefix: "MESOS_",
  flagFolder: "mesos-master",
  defaultFiles: ["mesos", "mesos-master"],
  shortNames: { ZK: "zk", IP: "ip", PORT: "port", CLUSTER: "cluster", LOGS: "log_dir" },
  lastResorts: { zk: "mesos/zk" },
  withoutEffect: [
    "allocation_interval",
    "allocator",
    "authentication_v0_timeout",
    "framework_sorter",
    "initialize_driver_logging",
    "log_auto_initialize",
    "logbufsecs",
    "logging_level",
    "max_operator_event_stream_subscribers",
    "max_unreachable_tasks_per_framework",
    "memory_profiling",
    "offer_constraints_re2_max_mem",
    "offer_constraints_re2_max_program_size",
    "publish_per_framework_metrics",
    "quiet",
    "quorum",
    "registry",
    "registry_fetch_timeout",
    "registry_gc_interval",
    "registry_store_timeout",
    "registry_strict",
    "role_sorter",
    "user_sorter",
    "version",
    "webui_dir",
  ],
  unheeded: ["max_executors_per_agent", "max_executors_per_slave"],
  unsupportedUnless: {
    ...sharedUnsupportedUnless,
    root_submissions: "true",
    authenticators: "crammd5",
    authorizers: "local",
    recovery_agent_removal_limit: "100%",
    recovery_slave_removal_limit: "100%",
  },
  variables: tlsVariables,
  unsupported: [
    ...sharedUnsupported,
    "authenticate",
    "authenticate_agents",
    "authenticate_slaves",
    "authenticate_frameworks",
    "authenticate_http_frameworks",
    "http_framework_authenticators",
    "credentials",
    "rate_limits",
    "whitelist",
    "roles",
    "modules",
    "master_contender",
    "master_detector",
    "agent_removal_rate_limit",
    "slave_removal_rate_limit",
    "require_agent_domain",
    "fair_sharing_excluded_resource_names",
    "min_allocatable_resources",
    "filter_gpu_resources",
  ],
};
