firewall_file: /etc/provision/firewall.nft
firewall_unit: /etc/systemd/system/provision-firewall.service
firewall_bridge_file: /etc/haproxy/bridge.d/firewall.json
firewall_bridge_settings:
  format: 1
  file: /etc/haproxy/internal-ports.nft
  agentHostnameFile: /etc/mesos-slave/hostname
  reload: [systemctl, reload, provision-firewall]
# Docker names its bridges br-ID. Any other br-* interface may lead to other hosts.
firewall_external_bridges: "{{ ansible_interfaces | default([]) | select('match', 'br-(?![0-9a-f]{12}$)') | sort }}"

firewall_masters: "{{ groups['mesos_masters'] | default([]) }}"
firewall_slaves: "{{ groups['mesos_slaves'] | default([]) }}"
firewall_hosts: "{{ firewall_masters | union(firewall_slaves) }}"
# A host that was moved to the other group goes on running the daemons of its former one.
firewall_daemons: "{{ (firewall_enabled | default({})).files | default([]) | map(attribute='path') | map('basename') | map('replace', 'mesos-agent', 'mesos-slave') | list }}"
# What this host closes, and what containers cannot reach on any.
firewall_own_ports: >-
  {{ (firewall_master_ports if inventory_hostname in firewall_masters or firewall_daemons | difference(["mesos-slave.service"]) else [])
  | union(firewall_slave_ports if inventory_hostname in firewall_slaves or "mesos-slave.service" in firewall_daemons else []) }}
firewall_ports: "{{ firewall_master_ports | union(firewall_slave_ports) }}"
# A daemon whose port is changed listens on the former one until it restarts: that stays closed up to former-ports.yml.
firewall_closed_before: >-
  {{ (firewall_before | default({})).content | default("") | b64decode | regex_findall("tcp dport [{] ([0-9, ]+) [}]")
  | map("split", ", ") | list }}
firewall_former_own_ports: "{{ firewall_closed_before[0] | default([]) | difference(firewall_own_ports | map('string') | list) }}"
firewall_former_ports: "{{ firewall_closed_before[1] | default([]) | difference(firewall_ports | map('string') | list) }}"
firewall_input_ports: "{{ firewall_own_ports + firewall_former_own_ports }}"
firewall_forward_ports: "{{ firewall_ports + firewall_former_ports }}"
firewall_open_ports: >-
  {{ firewall_own_ports | map("string") | difference((firewall_as_it_is.content | b64decode
  | regex_findall("tcp dport [{] ([0-9, ]+) [}]") | first | default("")).split(", ")) }}
# The port ranges in the agent's resources, of all Mesos roles: [["31000", "32000"], …].
firewall_offered_ports: >-
  {{ (mesos_slave_resources | default("") or ({} | combine(mesos_slave_flags | default({}), mesos_slave_extra_flags | default({}))).resources
  | default("")) | replace(" ", "") | regex_findall("(?:^|;)ports(?:[(][^)]*[)])?:([^;]*)") | join(",") | regex_findall("([0-9]+)-([0-9]+)") }}
firewall_closes_tasks: >-
  {{ cluster_close_task_ports | bool and (inventory_hostname in firewall_slaves or "mesos-slave.service" in firewall_daemons) }}
firewall_closed_task_ports: "{{ firewall_task_ports | map('unique') | map('join', '-') | list if firewall_closes_tasks else [] }}"
# SSH and ingress ports that lie in a task port range.
firewall_public_task_ports: >-
  {%- set ingress = [haproxy_front_port | default(80), 443] if haproxy_front | default(inventory_hostname in firewall_masters) | bool else [] -%}
  {%- set found = [] -%}
  {%- for port, range in ([22, ansible_port | default(22)] + ingress) | map("int") | unique | product(firewall_task_ports)
    if range[0] | int <= port and port <= range[1] | int -%}
    {%- set _ = found.append(port) -%}
  {%- endfor -%}
  {{ found }}
firewall_allowed: "{{ [cluster_allow] | flatten | ipv4 }}"
firewall_allowed6: "{{ [cluster_allow] | flatten | ipv6 }}"
# The routed network's pool, if the host has one. A wider entry in cluster_allow, such as 10.0.0.0/8, must not admit its containers.
firewall_pool: "{{ provision_mesh_pool if provision_mesh_obstacle | default(none) == '' else '' }}"
firewall_closed_pool: "{{ '' if not firewall_pool or firewall_allowed | ipaddr(firewall_pool) else firewall_pool }}"
firewall_everybody: "{{ (firewall_allowed + firewall_allowed6) | select('search', '/0+$') | list }}"

# Of these nothing new can be heard: they are down, or --limit leaves them out.
firewall_silent: "{{ firewall_hosts | difference(ansible_play_hosts) }}"
firewall_left_out: "{{ firewall_hosts | difference(ansible_play_hosts_all) }}"
# Hosts of a run that not all are in, where they differ from what the others know of them.
firewall_new: >-
  {{ firewall_members.splitlines() | difference((firewall_before.content | default("") | b64decode).splitlines())
  | map("regex_replace", "^.* ([{].*[}]) # (.*)$", "\2 \1") | list }}

# What the members' names mean is asked on two hosts: many a host has its own name for 127.0.1.1.
firewall_resolvers: "{{ [] if firewall_left_out else ansible_play_hosts[:2] }}"
firewall_names: >-
  {%- for host in firewall_hosts -%}
  {{ host }},
  {%- for name in ["ansible_host", "zookeeper_address", "mesos_hostname", "mesos_ip"] -%}
  {{ hostvars[host][name] | default(host) }},
  {%- endfor -%}
  {%- endfor -%}
