provision_db_etc: /etc/provision/database
provision_db_user: provision-database
# The same on all hosts, because they may share the backups' directory.
provision_db_uid: 64956
# Below 1024, so that no task can take them.
provision_db_ports: {postgres: 956, health: 957, control: 958, etcd: 959, peer: 960}

provision_db_hosts: "{{ groups['cluster_databases'] | default([]) }}"
provision_db_masters: "{{ groups['mesos_masters'] | default([]) }}"
provision_db_agents: "{{ groups['mesos_slaves'] | default([]) }}"
provision_db_members: "{{ (provision_db_hosts + provision_db_masters + provision_db_agents) | unique | list }}"
# The members of etcd. With two database hosts, the third is a witness.
provision_db_voters: "{{ provision_db_members[:3] }}"
provision_db_is_host: "{{ inventory_hostname in provision_db_hosts }}"
provision_db_is_voter: "{{ inventory_hostname in provision_db_voters }}"

# The output of inspect.sh, by host. Hosts that are down are missing.
provision_db_seen_now: >-
  {{ dict(ansible_play_hosts | zip(ansible_play_hosts | map("extract", hostvars, ["provision_db_inspected", "stdout"]) | map("from_json"))) }}
provision_db_own: "{{ provision_db_seen[inventory_hostname] }}"
provision_db_stored: "{{ provision_db_seen.values() | map(attribute='record') | select | first | default({}) }}"
provision_db_absent: "{{ provision_db_voters | reject('in', provision_db_seen) | list }}"
provision_db_with_data: >-
  {{ provision_db_seen | dict2items | selectattr("key", "in", provision_db_hosts) | selectattr("value.dataVersion") | map(attribute="key") | list }}
# A host that is down may hold the only copy, so nothing starts anew without it.
provision_db_is_new: "{{ not provision_db_absent and not provision_db_with_data }}"

# A host keeps its address while it is down.
provision_db_planned_addresses: >-
  {%- set found = {} -%}
  {%- for host in provision_db_voters -%}
    {%- set _ = found.update({host: hostvars[host].cluster_database_address | default("") or provision_db_nodes[host].address | default("")
      or provision_db_seen[host].source | default("") or provision_db_stored.addresses[host] | default("")}) -%}
  {%- endfor -%}
  {{ found }}
provision_db_nodes: >-
  {{ provision_db_masters | select("in", ansible_play_hosts) | map("extract", hostvars, "cluster_nodes") | select | first | default({}) }}
provision_db_address: "{{ provision_db_addresses[inventory_hostname] }}"
provision_db_host_addresses: "{{ provision_db_addresses | dict2items | selectattr('key', 'in', provision_db_hosts) | items2dict }}"
# As a URL needs them.
provision_db_netlocs: "{{ dict(provision_db_addresses.keys() | zip(provision_db_addresses.values() | map('regex_replace', '^(.*:.*)$', '[\\1]'))) }}"
provision_db_wildcard: "{{ '[::]' if ':' in provision_db_address else '0.0.0.0' }}"

# The first master in this run that has the CA, or else the first.
provision_db_signer: >-
  {{ ((provision_db_seen | dict2items | selectattr("key", "in", provision_db_masters) | selectattr("value.authority") | map(attribute="key") | list)
  + (provision_db_masters | select("in", provision_db_seen) | list)) | first }}

provision_db_location: "{{ cluster_database_repository or backup_repository | default('') }}"
# The hosts get a derived key, because backup_password also opens the cluster's state and secrets.
provision_db_key_now: >-
  {{ backup_password | string | password_hash("sha512", "provisiondb", rounds=50000) | hash("sha256") if provision_db_location else "" }}
provision_db_repository:
  location: "{{ provision_db_location }}"
  environment: "{{ cluster_database_environment if cluster_database_repository else backup_environment | default({}) }}"
  key: "{{ provision_db_key }}"
  # pgBackRest cannot change a repository's key, so each key has its own directory.
  keyId: "key-{{ (provision_db_key | hash('sha256'))[:12] }}"

provision_db_own_parameters: "{{ dict(cluster_database_parameters.keys() | zip(cluster_database_parameters.values() | map('string'))) }}"
provision_db_default_parameters:
  max_connections: 200
  superuser_reserved_connections: 10
  shared_buffers: 128MB
  archive_mode: "on"
  # pgBackRest requires its name in this command.
  archive_command: /usr/local/sbin/provision-database pgbackrest-push %p
  archive_timeout: 30s
  wal_keep_size: "{{ cluster_database_max_wal_mb }}MB"
  max_slot_wal_keep_size: "{{ cluster_database_max_wal_mb }}MB"
  # Commits wait this long for a synchronous replica that has died.
  wal_sender_timeout: 10s
  wal_receiver_timeout: 10s
  # Ends the sessions of a dead agent, which may hold locks.
  tcp_keepalives_idle: 20
  tcp_keepalives_interval: 5
  tcp_keepalives_count: 4
  password_encryption: scram-sha-256
  # As in the official image.
  timezone: Etc/UTC
  log_timezone: Etc/UTC
  log_checkpoints: "off"
  log_line_prefix: "%q%u@%d "
  session_preload_libraries: pgextwlist
  extwlist.extensions: "{{ cluster_database_extensions | join(',') }}"
  extwlist.custom_path: "{{ provision_db_etc }}/extensions"
# The part of Patroni's configuration that etcd holds for all hosts. Patroni accepts no ttl below 20.
# A crashed primary fails over at once. A restart in place would first give up the synchronous replica, and might then fail.
provision_db_shared: >-
  {{ {"ttl": 20, "loop_wait": 2, "retry_timeout": 8, "master_start_timeout": 0, "failsafe_mode": true,
  "synchronous_mode": cluster_database_replication != "asynchronous", "synchronous_mode_strict": cluster_database_replication == "strict",
  "postgresql": {"use_pg_rewind": true, "use_slots": false, "parameters": provision_db_default_parameters | combine(provision_db_own_parameters)}} }}
provision_db_settings: >-
  {{ {"format": 1, "name": inventory_hostname, "directory": cluster_database_dir, "majorVersion": provision_db_version | int,
  "hosts": provision_db_host_addresses, "voters": provision_db_addresses, "ports": provision_db_ports,
  "replication": cluster_database_replication, "maxWalMb": cluster_database_max_wal_mb | int,
  "recoveryDays": cluster_database_recovery_days | int, "repository": provision_db_repository, "patroni": provision_db_shared} }}
provision_db_marathon_settings: >-
  {{ {"format": 1, "hosts": provision_db_host_addresses,
  "ports": {"postgres": provision_db_ports.postgres, "health": provision_db_ports.health, "control": provision_db_ports.control},
  "certificateFile": provision_db_etc ~ "/marathon/host.pem", "caFile": provision_db_etc ~ "/marathon/ca.pem"} }}

provision_db_sandbox: |
  AmbientCapabilities=CAP_NET_BIND_SERVICE
  CapabilityBoundingSet=CAP_NET_BIND_SERVICE
  NoNewPrivileges=yes
  ProtectSystem=full
  ProtectHome=yes
  PrivateTmp=yes
  ProtectControlGroups=yes
  ProtectKernelModules=yes
  ProtectKernelTunables=yes
  RestrictNamespaces=yes
  SystemCallArchitectures=native
