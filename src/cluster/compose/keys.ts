/**
 * The verdict on every key of the Compose specification. docs/reference/compose.md is generated from these tables.
 *
 * A row covers everything below its keys, unless other rows list what is below them. `*` stands for a name that the user
 * chooses. `check-keys.ts` reports the note of a `warning` or `rejected` row whenever its key is set. For a key that works
 * or is `limited`, the translation reports the values that it cannot honor.
 */
export type Verdict = "works" | "limited" | "warning" | "rejected";

/** The keys are separated by spaces. */
export type KeyRow = readonly [keys: string, verdict: Verdict, note: string];

const below = (parent: string, keys: string): string =>
  keys
    .split(" ")
    .map((key) => `${parent}.${key}`)
    .join(" ");

export const serviceKeys: readonly KeyRow[] = [
  ["extends profiles env_file label_file", "works", "resolved by Docker Compose"],
  [
    "image",
    "works",
    "pulled by the agents and pinned to one build, unless a service of the project builds it",
  ],
  [
    "pull_policy",
    "limited",
    "with `always`, each deploy releases the [tag's current build](deployments.md#moved-tags); `never` and the periodic policies get a warning",
  ],
  ["pull_refresh_after", "warning", "ignored; use pull_policy: always, or deploy with --pull"],
  ["platform", "limited", "selects the image to pull; ignored with a warning for a build"],
  [
    below(
      "build",
      "context dockerfile dockerfile_inline args target additional_contexts labels tags platforms pull no_cache no_cache_filter cache_from cache_to network extra_hosts shm_size ulimits isolation secrets ssh entitlements privileged",
    ),
    "works",
    "passed to `docker build` on the controller",
  ],
  [
    "build.provenance build.sbom",
    "warning",
    "ignored: images carry no attestations; to keep them, push to your own registry and use image",
  ],
  ["command entrypoint", "works", "run without a shell, as in Compose"],
  ["environment", "works", "values that are not written out in the Compose file become secrets"],
  [
    ["secrets", "configs"].map((key) => below(key, "source target uid gid mode")).join(" "),
    "works",
    "stored as secrets and mounted as files",
  ],
  ["ports.target expose", "works", "reachable by service name"],
  [
    "ports.published",
    "limited",
    "[open on every host](#names-and-ports), except a database's; a taken port is replaced, unless the service has `hosts`",
  ],
  [
    "ports.host_ip",
    "limited",
    "any address but `0.0.0.0` and `::` makes the port internal, with a warning; these two also open a database's port",
  ],
  ["ports.protocol", "limited", "UDP takes a fixed port on one agent, with a warning; SCTP is rejected"],
  [
    "ports.mode",
    "limited",
    "both modes publish the port on every host; `host` gets a warning about the client's address",
  ],
  ["ports.name", "works", "descriptive only, as in Compose"],
  ["ports.app_protocol", "works", "`http` makes the port the default for `x-provision.hosts`"],
  ["container_name links networks.*.aliases", "works", "further names of the service, for the whole project"],
  ["hostname", "works", "the container's [host name](#names-and-ports), and a further name of the service"],
  [
    "network_mode",
    "limited",
    "`bridge` and `none` work; `host` gets a warning; `service:`, `container:` and network names are rejected",
  ],
  [
    `mac_address ${below("networks.*", "ipv4_address ipv6_address link_local_ips mac_address")}`,
    "warning",
    "ignored: instances get new addresses when they are replaced; connect by service name",
  ],
  [
    below("networks.*", "interface_name driver_opts priority gw_priority"),
    "warning",
    "ignored: a container has one interface",
  ],
  [
    "external_links",
    "rejected",
    "containers outside the project have no bare name; use the other app's full service name, such as db.shop.vip.mesos",
  ],
  [
    "dns",
    "warning",
    "ignored: containers use the agent's resolver, which knows the service names; for fixed names, use extra_hosts",
  ],
  ["dns_opt", "limited", "`ndots` is ignored, with a warning"],
  [
    "volumes.type",
    "limited",
    "`volume`, `bind` and `tmpfs` work; `image`, `npipe` and `cluster` are rejected",
  ],
  [
    "volumes.source",
    "limited",
    "a volume, an upload or a path on the agent, which ties its writer to that agent; see [Mounts](#mounts)",
  ],
  [
    `volumes_from ${below("volumes", "target read_only volume.nocopy volume.subpath tmpfs.size tmpfs.mode")}`,
    "works",
    "services that share a volume run on the same host",
  ],
  ["volumes.consistency", "works", "has no effect on Linux, as in Compose"],
  [
    "volumes.bind.create_host_path",
    "works",
    "`false` rejects a missing project path, and fails the launch if a path on the agent is missing",
  ],
  [
    "volumes.bind.propagation",
    "limited",
    "`slave` and `rslave` get a warning; `shared` and `rshared` are rejected",
  ],
  [
    below("volumes.bind", "recursive selinux"),
    "warning",
    "ignored: mounts use Docker's defaults; remove the option",
  ],
  ["volumes.volume.labels", "warning", "ignored: the cluster's volumes have no labels"],
  [
    "volumes.image",
    "rejected",
    "image mounts are unsupported; copy the files with COPY --from in a Dockerfile",
  ],
  [
    "depends_on.*.condition depends_on.*.required",
    "works",
    "order each deployment; `service_started` also waits for a health check, if there is one",
  ],
  [
    "depends_on.*.restart",
    "limited",
    "`true` gets a warning: dependents keep running, and the address stays the same",
  ],
  [
    below("healthcheck", "test disable interval timeout retries start_period"),
    "works",
    "merged with the image's check; an unhealthy instance is replaced",
  ],
  [
    "healthcheck.start_interval",
    "warning",
    "ignored: the agent chooses how often to check a starting instance",
  ],
  [
    "restart deploy.restart_policy.condition",
    "limited",
    "the default is `on-failure`; a number of attempts gets a warning",
  ],
  [
    below("deploy.restart_policy", "delay max_attempts window"),
    "warning",
    "ignored: restarts continue, with growing delays",
  ],
  ["stop_grace_period stop_signal", "works", "apply after the instance's requests have drained"],
  [
    "pre_start",
    "rejected",
    "hooks are unsupported; make it a service, and wait for it with condition: service_completed_successfully",
  ],
  ["post_start pre_stop", "rejected", "hooks are unsupported; run the command from the entrypoint script"],
  [
    "scale deploy.replicas deploy.placement.max_replicas_per_node",
    "works",
    "the number of instances, in total and on one host",
  ],
  ["deploy.mode", "limited", "`replicated` and `replicated-job` work; the global modes are rejected"],
  ["deploy.labels", "works", "the app's labels"],
  [
    "deploy.endpoint_mode",
    "limited",
    "`dnsrr` resolves the name to the containers' [real addresses](network.md#names)",
  ],
  [
    "deploy.placement.constraints",
    "rejected",
    "Swarm's node attributes do not exist here; use x-provision: {constraints: [[hostname, IS, node1]]}",
  ],
  ["deploy.placement.preferences", "warning", "ignored; use x-provision: {constraints: [[rack, GROUP_BY]]}"],
  ["deploy.update_config.order", "works", "overrides the [default order](#updates)"],
  [
    "deploy.update_config.failure_action",
    "limited",
    "the default is `rollback`; `continue` acts as `pause`, with a warning",
  ],
  [
    "deploy.update_config.parallelism",
    "limited",
    "limits how many replicas stop at once; if new instances start first, it gets a warning",
  ],
  [
    `${below("deploy.update_config", "delay monitor max_failure_ratio")} deploy.rollback_config`,
    "warning",
    "ignored: replicas are replaced without a pause; for a gradual release, use x-provision.canary",
  ],
  [
    `cpus mem_limit pids_limit ${below("deploy.resources.limits", "cpus memory pids")}`,
    "works",
    "without a limit, CPU and memory are not capped",
  ],
  [
    `mem_reservation ${below("deploy.resources.reservations", "cpus memory")}`,
    "works",
    "reserved on the agent; the default is 0.1 CPUs and 64 MiB",
  ],
  [
    `gpus ${below("deploy.resources.reservations", "devices generic_resources")}`,
    "rejected",
    "GPUs and other devices cannot be reserved for a container; use devices, and select the agents with x-provision.constraints",
  ],
  [
    "oom_kill_disable",
    "rejected",
    "the kernel must be able to kill a task before the cluster's daemons; set mem_reservation instead",
  ],
  ["oom_score_adj", "limited", "a negative value is ignored, with a warning"],
  ["ipc pid", "limited", "`service:` and `container:` are rejected"],
  ["security_opt", "limited", "a seccomp profile gets a warning, because it must exist on the agents"],
  [
    "annotations blkio_config cap_add cap_drop cgroup cgroup_parent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpuset device_cgroup_rules devices dns_search domainname extra_hosts group_add init labels logging mem_swappiness memswap_limit privileged read_only runtime shm_size storage_opt sysctls tmpfs tty ulimits user userns_mode uts working_dir",
    "works",
    "passed to `docker run` on the agent",
  ],
  ["stdin_open", "warning", "ignored: standard input is closed; for a shell, use provision app exec"],
  ["attach develop", "warning", "ignored: it applies only to docker compose on your machine"],
  ["cpu_count cpu_percent isolation", "warning", "ignored: it applies only to Windows containers"],
  ["credential_spec", "rejected", "agents do not run Windows containers; pass credentials with secrets"],
  [
    "use_api_socket",
    "rejected",
    "your registry credentials are not sent to the cluster; mount /var/run/docker.sock to reach the agent's Docker",
  ],
  [
    "provider models",
    "rejected",
    "it needs a Docker plugin on your machine; run the server as a service with an image",
  ],
];

export const topLevelKeys: readonly KeyRow[] = [
  ["name", "works", "the [group's name](#project-names)"],
  ["services", "works", "each service becomes an app"],
  ["include version", "works", "resolved by Docker Compose"],
  ["volumes.*.name", "works", "names the volume within the project; projects never share one"],
  [
    "volumes.*.external",
    "limited",
    "must already be a volume of the project on the cluster; Docker's own volumes do not count",
  ],
  [
    "volumes.*.driver volumes.*.driver_opts",
    "limited",
    "with options or another driver than `local`, Docker creates the volume on each agent; this gets a warning",
  ],
  [
    "volumes.*.labels secrets.*.labels configs.*.labels networks.*.labels",
    "warning",
    "ignored: only apps and containers have labels",
  ],
  [
    `${below("secrets.*", "file environment")} ${below("configs.*", "file environment content")}`,
    "works",
    "stored as a secret; a change rolls out",
  ],
  [
    ["secrets.*", "configs.*"].map((key) => below(key, "external name")).join(" "),
    "works",
    "an external one is the cluster's secret `PROJECT/NAME`",
  ],
  [
    "secrets.*.driver secrets.*.driver_opts secrets.*.template_driver configs.*.template_driver",
    "rejected",
    "drivers are unsupported; use file, or store the value with provision secret set and use external: true",
  ],
  [
    "networks.*.name networks.*.driver",
    "limited",
    "services reach each other only on a [shared network](network.md#compose-networks); a `name` that another project has needs `x-provision.admit`; another driver than `bridge` and `overlay` gets a warning",
  ],
  [
    "networks.*.internal",
    "works",
    "a service whose networks are all internal reaches nothing else, and cannot have `ports`",
  ],
  [
    "networks.*.external",
    "limited",
    "projects do not share networks; a service on one is rejected unless it sets `x-provision.admit`",
  ],
  [
    below("networks.*", "ipam driver_opts enable_ipv4 enable_ipv6 attachable"),
    "warning",
    "ignored: the agents set up the network, with IPv4 only",
  ],
  ["models", "limited", "a service that uses a model is rejected"],
];
