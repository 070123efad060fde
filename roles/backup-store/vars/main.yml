backup_store_etc: /etc/provision/backup
backup_store_programs: "{{ scheduler_runtime_home | default(scheduler_runtime_dir | default('/opt/provision') ~ '/current') }}/bin"
backup_store_masters: "{{ groups['mesos_masters'] | default([]) }}"
# Hosts without ZooKeeper come first.
backup_store_members: >-
  {{ (groups["mesos_slaves"] | default([]) | reject("in", backup_store_masters) | list + backup_store_masters) | unique | list }}
backup_store_masters_file: >-
  {{ (marathon_extra_flags | default({})).backup_settings_file | default("/etc/marathon/backup.json") | dirname }}/backup-stores.json
backup_store_file: "{{ backup_store_masters_file if inventory_hostname in backup_store_masters else backup_store_etc ~ '/stores.json' }}"
# An agent that has become a master, or the reverse, still has its record here.
backup_store_former_file: "{{ backup_store_etc ~ '/stores.json' if inventory_hostname in backup_store_masters else backup_store_masters_file }}"

# The output of inspect.sh on this host.
backup_store_own: "{{ backup_store_inspected.stdout | from_json }}"
backup_store_tls_dir: "{{ '/etc/provision/tls' if backup_store_own.hasTls else '' }}"

# The records of all hosts that answered, newest first.
backup_store_records: >-
  {{ (ansible_play_hosts | map("extract", hostvars, "backup_store_inspected") | list + backup_store_elsewhere.results | default([]))
  | selectattr("stdout", "defined") | map(attribute="stdout") | select | map("from_json") | map(attribute="record") | select
  | sort(attribute="generation") | reverse | list }}

# A host that is down keeps its place: it is replaced when it leaves the inventory or is decommissioned. A run that leaves
# hosts out moves nothing. A new repository needs all hosts, because an absent one may have an earlier one.
backup_store_planned: >-
  {%- set records = backup_store_records -%}
  {%- set known = records | first | default({}) -%}
  {%- set before = known.hosts | default({}) | list | sort -%}
  {%- set gone, filled = [] + backup_store_leaving | default([]), [] -%}
  {%- for host in ansible_play_hosts -%}
    {%- set seen = hostvars[host].backup_store_inspected.stdout | from_json -%}
    {%- if not seen.isMember -%}{%- set _ = gone.append(host) -%}{%- endif -%}
    {%- if seen.hasRepository -%}{%- set _ = filled.append(host) -%}{%- endif -%}
  {%- endfor -%}
  {%- set chosen = backup_store_hosts | reject("in", gone) | unique | list -%}
  {%- set present = backup_store_members | select("in", ansible_play_hosts) | list -%}
  {%- set candidates = chosen + before + present | select("in", filled) | list + present -%}
  {%- set stores = before if backup_store_members | difference(ansible_play_hosts_all)
    else (candidates | select("in", backup_store_members) | reject("in", gone) | unique | list)[:[chosen | length, 2] | max] | sort -%}
  {%- set former = before | select("in", present) | reject("in", stores) | select("in", filled) | list -%}
  {%- set is_new = not known and backup_repository | default("") == "" -%}
  {{ {"format": known.format | default(1), "stores": stores, "former": former, "filled": filled,
    "isWanted": stores | length > 0 and (known | length > 0 or is_new and present == backup_store_members),
    "isPostponed": is_new and present != backup_store_members,
    "generation": known.generation | default(0) + (2 if stores != before and backup_store_enabled | bool else 0),
    "hasPassword": records | selectattr("password", "defined") | list | length > 0,
    "needsSync": stores != before or stores | select("in", present) | reject("in", filled) | list | length > 0} }}

backup_store_given_password: "{{ backup_password | default('') | string }}"
# The password must outlive a cluster's only master, unless the inventory has it.
backup_store_keeps_password: >-
  {{ inventory_hostname in backup_store_masters
  or (backup_store_masters | difference(backup_store_leaving | default([])) | length < 2 and backup_store_password != backup_store_given_password) }}
# While former stores still serve, the record has the generation before the final one.
backup_store_record: >-
  {%- set hosts = {} -%}
  {%- for host in backup_store_serving -%}
    {%- set _ = hosts.update({host: cluster_nodes[host].address | default(host)}) -%}
  {%- endfor -%}
  {{ {"format": 1, "generation": backup_store_plan.generation - (0 if backup_store_serving == backup_store_plan.stores else 1),
    "hosts": hosts if backup_store_enabled | bool else {}, "port": backup_store_port | int, "tlsDirectory": backup_store_tls_dir}
    | combine({"password": backup_store_password} if backup_store_keeps_password else {}) }}
