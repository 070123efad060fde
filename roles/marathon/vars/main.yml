# The packages read their files as root, whoever Marathon runs as then.
marathon_group: "{{ 'marathon' if marathon_source | default('builtin') == 'builtin' else 'root' }}"
# marathon_public_api_host has no default, and counts only as a DNS name that is not an inventory host: a project may have its own
# variable of that name. check-api-host.ts has the same rule.
marathon_ingress_api_host: >-
  {{ marathon_public_api_host if marathon_public_api_host is defined and marathon_public_api_host is string
  and marathon_public_api_host not in groups["mesos_masters"] | default([]) + groups["mesos_slaves"] | default([])
  and marathon_public_api_host is match("([a-z0-9]([a-z0-9-]*[a-z0-9])?[.])+[a-z][a-z0-9-]*[a-z0-9]$") else "" }}
marathon_network_obstacle: "{{ provision_mesh_obstacle | default(marathon_stored_obstacle.stdout) | default('') }}"
marathon_own_flags: >-
  {{ {} if marathon_source != 'builtin' else {} | combine(
    {'allowed_hosts': mesos_allowed_hosts | join(',')} if mesos_allowed_hosts else {},
    {'ingress_api_host': marathon_ingress_api_host} if marathon_ingress_api_host else {},
    {'network_obstacle': marathon_network_obstacle} if marathon_network_obstacle else {},
    {'rebalance': 'true'} if marathon_rebalance | bool else {},
    {'tunnel_port': cluster_network_port | string} if cluster_network_port | default(51820) | int != 51820 else {},
    {'upstream_mesos': 'true'} if scheduler_source == 'package' else {}) }}
# Values stand in double quotes there, and may be passwords. "?name" is a file's way to say it.
marathon_environment: >-
  {%- set lines = namespace(list=[]) -%}
  {%- for flag in marathon_own_flags | combine(marathon_flags, marathon_extra_flags) | dict2items if flag.key[0] != "?" -%}
  {%- set value = flag.value | string | regex_replace(marathon_special_character, marathon_escaped_character) -%}
  {%- set lines.list = lines.list + [{"name": "MARATHON_" ~ flag.key | upper, "value": value}] -%}
  {%- endfor -%}
  {{ lines.list }}
marathon_special_character: '(["$`\\])'
marathon_escaped_character: '\\\1'
marathon_has_privileged_port: "{{ marathon_http_port | int < 1024 }}"

marathon_key_file: "{{ marathon_extra_flags.secrets_key_file | default('/etc/marathon/secrets.key') }}"
marathon_read_keys: [sh, -c, '[ ! -e "$0" ] || cat "$0"', "{{ marathon_key_file }}"]
marathon_masters: "{{ groups['mesos_masters'] | default(ansible_play_hosts_all) }}"
# Excludes masters that have already failed in this run.
marathon_other_masters: >-
  {{ marathon_masters | difference(ansible_play_batch) | difference(ansible_play_hosts_all | difference(ansible_play_hosts)) }}
marathon_absent_masters: >-
  {{ marathon_masters | difference(ansible_play_hosts)
  | union(marathon_other_keys.results | default([]) | selectattr("unreachable", "defined") | map(attribute="item") | list) }}
# `provision restore` sets marathon_restored_keys.
marathon_found_keys: >-
  {{ (ansible_play_batch | map("extract", hostvars, "marathon_own_keys") | list + marathon_other_keys.results | default([]))
  | map(attribute="stdout_lines", default=[]) | flatten | union(marathon_restored_keys | default([])) | map("trim")
  | select("match", "provision-secrets-key-1 [0-9TZ:-]{20} [A-Za-z0-9+/]{43}=$") | list }}
# A host also keeps lines that are not valid keys: someone may be able to repair them.
marathon_key_lines: >-
  {{ (marathon_own_keys.stdout_lines + marathon_found_keys + marathon_new_key.stdout_lines | default([]))
  | select | unique(case_sensitive=true) | sort }}
marathon_newline: "\n"
