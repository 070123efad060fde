# Every cluster loads these, so their prefix is one that no project uses.
provision_mesh_is_wanted: "{{ provision_mesh_obstacle | default(none) == '' }}"
# Whether an obstacle stops the run. Otherwise the cluster goes without the routed network.
provision_mesh_is_required: "{{ provision_mesh_exists or cluster_network | default('') == 'routed' }}"
# The last is for hosts that route all of 10.0.0.0/8.
provision_mesh_default_pools: [10.208.0.0/12, 10.48.0.0/12, 10.112.0.0/12, 100.96.0.0/12]
provision_mesh_directory: /etc/provision/network
provision_mesh_bridge_file: /etc/haproxy/bridge.d/network.json
provision_mesh_drop_in: /etc/systemd/system/haproxy-bridge.service.d/network.conf

provision_mesh_agents: "{{ groups['mesos_slaves'] | default([]) }}"
provision_mesh_hosts: "{{ (groups['mesos_masters'] | default([]) + provision_mesh_agents) | unique(case_sensitive=true) | list }}"
provision_mesh_left_out: "{{ provision_mesh_hosts | difference(ansible_play_hosts_all) }}"
provision_mesh_is_partial: "{{ provision_mesh_hosts | difference(ansible_play_hosts) | length > 0 }}"
provision_mesh_dns_network: "{{ dns_network | default('198.18.240.0/20') }}"

# This host's mesh.json and network.json before the run. Empty if it has none.
provision_mesh_stored: "{{ provision_mesh_file.content | default('e30=') | b64decode | from_json }}"
provision_mesh_published: "{{ provision_mesh_bridge_before.content | default('e30=') | b64decode | from_json }}"
# A host that was moved to the masters goes on running its agent.
provision_mesh_is_agent: "{{ inventory_hostname in provision_mesh_agents or provision_mesh_stored.isAgent | default(false) }}"

provision_mesh_packages: >-
  {{ ["wireguard-tools", "iproute2"] + (["conntrack", "iptables"] if provision_mesh_is_agent else [])
  + (["wireguard-go"] if "userspace" in provision_mesh_inspected.stdout_lines else []) }}

provision_mesh_setting_obstacles: >-
  {{ [
    ("builtin" != scheduler_source | default("builtin"), "scheduler_source must be builtin"),
    ("daemon" != haproxy_bridge | default("daemon"), "haproxy_bridge must be daemon"),
    (ansible_service_mgr | default("systemd") != "systemd", "the hosts must run systemd"),
    (not groups["mesos_masters"] | default([]), "the masters must be in the inventory"),
    (not dns_enabled | default(true) | bool and provision_mesh_is_agent, "dns_enabled must be true"),
    ((docker_daemon_config | default({})).get("firewall-backend") == "nftables" and provision_mesh_is_agent,
      "Docker's firewall-backend must be iptables")] | selectattr("0") | map("last") | list }}

provision_mesh_lines: "{{ provision_mesh_inspected.stdout_lines | default([]) }}"
# A pool is also taken if it has an address that the host reaches by its default route: a name server or an allowed client.
provision_mesh_findings: >-
  {%- set lines = provision_mesh_lines -%}
  {%- set obstacles = (lines | select("match", "obstacle: ") | list + provision_mesh_dns.stdout_lines | default([]) | select("match", "conflict: ") | list)
    | map("regex_replace", "^[a-z]+: ", "on " ~ inventory_hostname ~ ", ") | list -%}
  {%- set used = ([cluster_allow | default([]), ansible_dns.nameservers | default([]), provision_mesh_dns_network] | flatten | ipv4) -%}
  {%- set taken = lines | select("match", "taken ") | map("split") | map(attribute="1") | list -%}
  {%- for pool in provision_mesh_pools if used | ipaddr(pool) -%}
    {%- set _ = taken.append(pool) -%}
  {%- endfor -%}
  {{ {"obstacles": provision_mesh_setting_obstacles + obstacles, "taken": taken,
    "stored": lines | select("match", "stored: ") | map("replace", "stored: ", "") | list} }}

provision_mesh_errors: >-
  {%- set pool, stored, dns = provision_mesh_pool, provision_mesh_stored_pool, provision_mesh_dns_network -%}
  {{ provision_mesh_found.obstacles + [
    (cluster_isolate_projects | bool and cluster_access == "open", "cluster_isolate_projects needs cluster_access: closed"),
    (provision_mesh_hosts | length > pool | ipsubnet(18) | int,
      "the pool " ~ pool ~ " has blocks for only " ~ pool | ipsubnet(18) ~ " hosts; set cluster_network_pool to a wider one that contains it"),
    (stored and not stored | ipaddr(pool),
      "the pool is still " ~ stored ~ " on this host, and can only be widened; set cluster_network_pool to auto, or to a network that contains it"),
    (dns | ipaddr("network") | ipaddr(pool) or pool | ipaddr("network") | ipaddr(dns),
      "the pool overlaps " ~ dns ~ " (dns_network); set another cluster_network_pool")] | selectattr("0") | map("last") | list
  + provision_mesh_lines | select("match", "(conflict:|taken " ~ pool ~ ") ") | map("regex_replace", "^(conflict: |taken )", "") | list }}

# As in the dns role's dns_nodes.
provision_mesh_node:
  host: "{{ hostvars[inventory_hostname].mesos_hostname | default(cluster_nodes[inventory_hostname].hostname) }}"
  address: >-
    {{ (mesos_slave_extra_flags if inventory_hostname in provision_mesh_agents else mesos_master_extra_flags).advertise_ip
    | default(cluster_nodes[inventory_hostname].address) }}
  # Check mode generates no key.
  key: "{{ provision_mesh_key.content | default('') | b64decode | trim or 'key of ' ~ inventory_hostname }}"
  pathMtu: "{{ provision_mesh_inspected.stdout_lines | select('match', 'mtu ') | map('replace', 'mtu ', '') | map('int') | min }}"
  taskPorts: >-
    {{ (firewall_task_ports if cluster_close_task_ports | bool else firewall_offered_ports or [[31000, 32000]])
    | map("map", "int") | map("list") | list if provision_mesh_is_agent else [] }}

# The mesh after this run. A host keeps its block in the newest record, else the one it remembers, else it gets the first free one.
# A host that is down or excluded keeps its whole entry.
provision_mesh_planned: >-
  {%- set profiles = dict(ansible_play_hosts | zip(ansible_play_hosts | map("extract", hostvars, "provision_mesh_profile"))) -%}
  {%- set newest = (profiles | dict2items | sort(attribute="value.generation") | last).key -%}
  {%- set known = hostvars[newest].provision_mesh_file.content | default("e30=") | b64decode | from_json -%}
  {%- set before = known.hosts | default({}) -%}
  {%- set blocks, hosts, changed = {}, {}, [] -%}
  {%- for host in provision_mesh_hosts if host in before -%}
    {%- set _ = blocks.update({host: before[host].block}) -%}
  {%- endfor -%}
  {%- set used = dict(blocks.values() | zip(blocks)) -%}
  {%- for host in provision_mesh_hosts if host in profiles and host not in blocks -%}
    {%- if profiles[host].block and profiles[host].block not in used -%}
      {%- set _ = (blocks.update({host: profiles[host].block}), used.update({profiles[host].block: host})) -%}
    {%- endif -%}
  {%- endfor -%}
  {%- set free = [] -%}
  {%- for index in range(provision_mesh_hosts | length) -%}
    {%- set _ = free.extend([provision_mesh_pool | ipsubnet(18, index)] | reject("in", used)) -%}
  {%- endfor -%}
  {%- for host in provision_mesh_hosts if host in profiles or host in before -%}
    {%- set entry = profiles[host].node | combine({"block": blocks[host] if host in blocks else free.pop(0)}) if host in profiles else before[host] -%}
    {%- set _ = hosts.update({host: entry}) -%}
    {%- if host not in before or (entry.key, entry.address) != (before[host].key, before[host].address) -%}
      {%- set _ = changed.append(host) -%}
    {%- endif -%}
  {%- endfor -%}
  {%- set port, pool = cluster_network_port | int, provision_mesh_pool -%}
  {%- set is_same = (port, pool) == (known.port | default(0), known.pool | default("")) -%}
  {{ {"changed": changed if is_same else hosts | list, "record": {
    "format": 1, "generation": known.generation | default(0) + (0 if is_same and hosts == before else 1),
    "pool": pool, "port": port, "hosts": hosts}} }}

provision_mesh_record: "{{ provision_mesh_plan.record }}"
provision_mesh_block: "{{ provision_mesh_record.hosts[inventory_hostname].block }}"
provision_mesh_address: "{{ provision_mesh_block | regex_replace('0/18$', '1') }}"
# WireGuard adds up to 80 bytes.
provision_mesh_mtu: >-
  {{ [provision_mesh_record.hosts.values() | map(attribute="pathMtu") | min - 80, 1420] | min
  if cluster_network_mtu == "auto" else cluster_network_mtu | int }}
provision_mesh_host_addresses: >-
  {{ (firewall_members | default("") | regex_findall("members [{] (.*) [}]") | map("split", ", ") | flatten
  + provision_mesh_record.hosts.values() | map(attribute="address") | list) | ipv4 | unique | sort }}

# Only new tunnels are probed, so an outage does not block a repair.
provision_mesh_unproven: >-
  {%- set proven = provision_mesh_published.hosts | default([]) | map(attribute="name") | difference(provision_mesh_plan.changed) -%}
  {%- set lines = [] -%}
  {%- for host, peer in provision_mesh_record.hosts.items() if host != inventory_hostname and host not in proven and host in ansible_play_hosts -%}
    {%- set _ = lines.append(peer.block | regex_replace("0/18$", "1") ~ " " ~ host) -%}
  {%- endfor -%}
  {{ lines }}

provision_mesh_bridge_settings:
  format: 1
  pool: "{{ provision_mesh_pool }}"
  block: "{{ provision_mesh_block }}"
  hosts: >-
    {%- set hosts = [] -%}
    {%- for name, peer in provision_mesh_record.hosts | dictsort -%}
      {%- set _ = hosts.append({"name": name, "host": peer.host | string, "address": peer.address, "block": peer.block}) -%}
    {%- endfor -%}
    {{ hosts }}
  # switch-move.yml sets both once the running projects have moved.
  isolate: "{{ cluster_isolate_projects | bool and not (provision_switch_is_pending and provision_switch_was_open) }}"
  isSwitched: "{{ not provision_switch_is_pending }}"
  hostAddresses: "{{ provision_mesh_host_addresses }}"
  taskPorts: "{{ provision_mesh_record.hosts.values() | map(attribute='taskPorts') | flatten(1) | unique | sort }}"
  externalBridges: "{{ firewall_external_bridges }}"
  # Only the bridge of 0.4.0 reads these two. It runs with this file during an upgrade.
  tunnelsIngress: true
  groupPool: "{{ dns_group_pool | default('198.19.0.0/16') }}"
  file: /etc/haproxy/services.nft
  reload: [flock, /run/provision-network/lock, nft, -f, /etc/haproxy/services.nft]
