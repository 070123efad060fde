monitoring_etc: /etc/provision/monitoring
monitoring_user: provision-monitoring
monitoring_bridge_file: /etc/haproxy/bridge.d/monitoring.json
monitoring_marathon_file: "{{ (marathon_extra_flags | default({})).monitoring_settings_file | default('/etc/marathon/monitoring.json') }}"

monitoring_masters: "{{ groups['mesos_masters'] | default([]) }}"
monitoring_agents: "{{ groups['mesos_slaves'] | default([]) }}"
monitoring_is_master: "{{ inventory_hostname in monitoring_masters }}"
# This host comes first.
monitoring_servers: "{{ ([inventory_hostname] + monitoring_masters) | unique | list }}"
monitoring_addresses: >-
  {%- set found = {} -%}
  {%- for host in monitoring_masters | union(monitoring_agents) -%}
    {%- set address = cluster_nodes[host].address | default("") or hostvars[host].mesos_hostname | default(host) -%}
    {%- set _ = found.update({host: "[%s]" | format(address) if ":" in address else address}) -%}
  {%- endfor -%}
  {{ found }}

# Each unit with the package and program that it runs.
monitoring_programs: >-
  {{ {"provision-node-exporter": "prometheus-node-exporter"}
  | combine({"provision-prometheus": "prometheus", "provision-alertmanager": "prometheus-alertmanager"} if monitoring_is_master else {}) }}
monitoring_missing: "{{ monitoring_files.results | rejectattr('stat.exists') | map(attribute='item') | list }}"
# False only in check mode, before the first installation.
monitoring_is_installed: "{{ not (ansible_check_mode and monitoring_missing) }}"
monitoring_watched_units: >-
  {{ ["haproxy", "haproxy-bridge", "provision-firewall", "provision-network"]
  + (["zookeeper", "mesos-master", "marathon", "provision-backup"] if monitoring_is_master else [])
  + (["mesos-slave", "docker", "provision-dns"] if inventory_hostname in monitoring_agents else []) }}
monitoring_ports: >-
  {{ [monitoring_prometheus_port, monitoring_alertmanager_port, monitoring_gossip_port, monitoring_node_exporter_port] }}

monitoring_has_tls: "{{ cluster_tls | default(false) | bool }}"
monitoring_marathon_credentials: >-
  {{ "" if monitoring_has_tls else ({} | combine(marathon_flags | default({}), marathon_extra_flags | default({}))).http_credentials | default("") }}
monitoring_marathon_settings:
  Prometheus: "{{ monitoring_servers | map('extract', monitoring_addresses) | map('regex_replace', '^(.+)$', 'http://\\1:' ~ monitoring_prometheus_port) | list }}"
  Alertmanager: "{{ monitoring_servers | map('extract', monitoring_addresses) | map('regex_replace', '^(.+)$', 'http://\\1:' ~ monitoring_alertmanager_port) | list }}"
  format: 1
monitoring_bridge_settings:
  format: 1
  file: /run/haproxy-bridge-apps.prom
  certificates: "{{ ['/etc/haproxy/acme/hosts'] + (['/etc/provision/tls/host.pem'] if monitoring_has_tls else []) }}"

monitoring_sandbox: |
  Restart=always
  RestartSec=2
  CapabilityBoundingSet=
  NoNewPrivileges=yes
  ProtectSystem=strict
  PrivateDevices=yes
  ProtectControlGroups=yes
  ProtectKernelModules=yes
  ProtectKernelTunables=yes
  RestrictNamespaces=yes
  SystemCallArchitectures=native
