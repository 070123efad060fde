registry_etc: /etc/provision/registry
registry_home: /usr/local/lib/provision-registry
registry_socket: /run/provision-registry/registry.sock
registry_command_socket: /run/provision-registry-command.sock
registry_tls_dir: /etc/provision/tls
registry_node: "{{ scheduler_runtime_home | default(scheduler_runtime_dir | default('/opt/provision') ~ '/current') }}/bin/node"
# Part of every image name, so it cannot change.
registry_pull_port: 505

registry_masters: "{{ groups['mesos_masters'] | default([]) }}"
registry_agents: "{{ groups['mesos_slaves'] | default([]) }}"
# Hosts without ZooKeeper come first.
registry_members: "{{ (registry_agents | reject('in', registry_masters) | list + registry_masters) | unique | list }}"

# The output of inspect.sh on this host.
registry_own: "{{ registry_inspected.stdout | from_json }}"

# The newest record on any host that answered, or {} if the cluster has no registry.
registry_newest: >-
  {{ ((ansible_play_hosts | map("extract", hostvars, "registry_inspected") | list + registry_elsewhere.results | default([]))
  | selectattr("stdout", "defined") | map(attribute="stdout") | select | map("from_json") | map(attribute="record") | select
  | sort(attribute="generation") | reverse | list + [{}]) | first }}

# A host that is down keeps its place: it is replaced when it leaves the inventory or is decommissioned.
# A run that leaves hosts out moves nothing, because those hosts would not learn of it.
registry_planned: >-
  {%- set seen = {} -%}
  {%- for host in ansible_play_hosts -%}
    {%- set _ = seen.update({host: hostvars[host].registry_inspected.stdout | from_json}) -%}
  {%- endfor -%}
  {%- set before = registry_known.stores | default([]) -%}
  {%- set eligible, gone, agents = [], [] + registry_leaving | default([]), {} -%}
  {%- for host in registry_members -%}
    {%- if host in seen and not seen[host].isMember -%}
      {%- set _ = gone.append(host) -%}
    {%- elif host in seen and seen[host].hasNode -%}
      {%- set _ = eligible.append(host) -%}
    {%- endif -%}
    {%- set machine = seen[host].machine if host in seen else (registry_known.agents | default({}))[host] | default("") -%}
    {%- if machine and host in registry_agents -%}
      {%- set _ = agents.update({host: machine}) -%}
    {%- endif -%}
  {%- endfor -%}
  {%- set chosen = registry_hosts | reject("in", gone) | unique | list -%}
  {%- set staying = (chosen + before) | select("in", registry_members) | reject("in", gone) | list -%}
  {%- set stores = (staying + eligible | reject("in", gone) | list) | unique | list -%}
  {%- set stores = before if before and registry_members | difference(ansible_play_hosts_all)
    else stores[:[chosen | length, 2] | max] -%}
  {{ {"format": 1, "generation": registry_known.generation | default(0) + (0 if stores == before else 1),
    "stores": stores, "agents": agents, "keptImages": registry_kept_images | int} }}

registry_connected: >-
  {{ registry_record.agents | dict2items
  | selectattr("key", "in", ansible_play_hosts + registry_known.agents | default({}) | list) | list }}

# The hosts that keep serving images until the new registry hosts have copied them.
registry_former: >-
  {{ registry_known.stores | default([]) | select("in", ansible_play_hosts) | reject("in", registry_record.stores) | list }}
registry_is_store: "{{ inventory_hostname in registry_serving }}"
registry_addresses: >-
  {%- set result = {} -%}
  {%- for host in registry_serving if host in registry_members -%}
    {%- set _ = result.update({host: hostvars[host].registry_address | default("") or cluster_nodes[host].address | default(host)}) -%}
  {%- endfor -%}
  {{ result }}
registry_peers: "{{ registry_addresses | dict2items | rejectattr('key', 'equalto', inventory_hostname) | list }}"
registry_store_settings:
  directory: "{{ registry_dir }}"
  socket: "{{ registry_socket }}"
  program: "{{ registry_home }}/docker-registry"
  config: "{{ registry_etc }}/config.yml"
  maxSizeGb: "{{ registry_max_size_gb | float }}"
  minFreeGb: "{{ registry_min_free_gb | float }}"
  peers: "{{ registry_peers | map(attribute='value') | list }}"
  port: "{{ registry_port | int }}"
  tlsDirectory: "{{ registry_tls_dir if registry_own.hasTls else '' }}"

registry_marathon_file: "{{ (marathon_extra_flags | default({})).registry_settings_file | default(registry_etc ~ '/marathon.json') }}"
registry_marathon_settings: >-
  {{ {"format": 1, "port": registry_port | int, "keptImages": registry_kept_images | int,
  "stores": registry_addresses | dict2items | selectattr("key", "in", registry_record.stores) | items2dict,
  "machines": registry_record.agents.values() | unique | sort | list, "acceptsUploads": registry_api_uploads | bool} }}

registry_sandbox: |
  NoNewPrivileges=yes
  ProtectSystem=strict
  ProtectHome=yes
  PrivateDevices=yes
  ProtectControlGroups=yes
  ProtectKernelModules=yes
  ProtectKernelTunables=yes
  RestrictNamespaces=yes
  SystemCallArchitectures=native
