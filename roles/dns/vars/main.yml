dns_directory: /etc/provision/dns
dns_records_directory: /etc/haproxy/dns
dns_bridge_file: /etc/haproxy/bridge.d/dns.json
dns_address: "{{ dns_network | regex_replace('0/[0-9]+$', '1') }}"
# A privileged port, so that an unprivileged task cannot take it.
dns_vip_port: 954
# Docker names its bridges br-ID. Any other br-* interface may lead to other hosts.
dns_external_bridges: "{{ ansible_interfaces | default([]) | select('match', 'br-(?![0-9a-f]{12}$)') | sort }}"

dns_findings: "{{ (dns_inspected | default({})).stdout_lines | default([]) }}"
dns_has_fast_retry: "{{ 'fast-retry' in dns_findings }}"
dns_conflicts: "{{ dns_findings | select('match', 'conflict: ') | map('replace', 'conflict: ', '') | list }}"
dns_warnings: "{{ dns_connected.stdout_lines | default([]) | reject('equalto', 'changed') | list }}"

dns_scripts:
  link.sh: "{{ dns_directory }}/link.sh"
  resolver.sh: "{{ dns_directory }}/resolver.sh"
  dhclient-hook.sh: /etc/dhcp/dhclient-enter-hooks.d/provision-dns
dns_units:
  - provision-dns.service
  - provision-dns-link.service
  - provision-dns-records@.service
  - provision-dns-resolver.service
  - provision-dns-resolver.path

dns_dnsmasq_service: |-
  Type=forking
  User=dnsmasq
  ExecReload=/bin/sh -c 'kill -HUP $$MAINPID'
  Restart=always
  RestartSec=1
  AmbientCapabilities=CAP_NET_BIND_SERVICE
  CapabilityBoundingSet=CAP_NET_BIND_SERVICE
  NoNewPrivileges=yes
  ProtectSystem=strict
  ProtectHome=yes
  RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX

dns_nodes: >-
  {%- set nodes = {"master": [], "slave": []} -%}
  {%- for kind, port in [("master", 5050), ("slave", 5051)] -%}
    {%- for host in groups["mesos_" ~ kind ~ "s"] | default([]) -%}
      {%- set _ = nodes[kind].append({
        "host": hostvars[host].mesos_hostname | default(cluster_nodes[host].hostname) | default(host),
        "address": hostvars[host]["mesos_" ~ kind ~ "_extra_flags"].advertise_ip | default(cluster_nodes[host].address) | default(""),
        "port": hostvars[host]["mesos_" ~ kind ~ "_port"] | default(port) | int}) -%}
    {%- endfor -%}
  {%- endfor -%}
  {{ nodes }}

dns_bridge_settings:
  format: 1
  directory: "{{ dns_records_directory }}"
  network: "{{ dns_network }}"
  vipPort: "{{ dns_vip_port }}"
  masters: "{{ dns_nodes.master }}"
  agents: "{{ dns_nodes.slave }}"
  marathonPort: "{{ marathon_http_port | default(8080) }}"
  # A stopped instance stays stopped, and reads the files when it starts.
  reloadA: [systemctl, try-reload-or-restart, provision-dns-records@a]
  reloadSrv: [systemctl, try-restart, provision-dns-records@srv]
  reloadGroups: [systemctl, try-reload-or-restart, "provision-dns-group@*"]
