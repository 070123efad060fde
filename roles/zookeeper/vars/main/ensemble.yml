# Who belongs to the ensemble, who comes and who goes.

zookeeper_server_list: >-
  {%- set servers = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts -%}
  {%- set servers.list = servers.list + [{"id": hostvars[host].zoo_id, "host": hostvars[host].zookeeper_address | default(cluster_nodes[host].hostname) | default(host)}] -%}
  {%- endfor -%}
  {{ servers.list }}
# A single server is no ensemble: a server.1 line would make it wait for a quorum protocol that it does not need.
zookeeper_servers: "{{ [] if zookeeper_hosts | length == 1 else zookeeper_server_list }}"
zookeeper_absent: "{{ zookeeper_hosts | difference(ansible_play_hosts) }}"
zookeeper_is_secret: "{{ zookeeper_extra_config | string is search('password', ignorecase=true) }}"

# The servers of this run that have data: whom each counts to its ensemble, and its part there where that was asked ("": none).
zookeeper_keepers: >-
  {%- set found = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts if (hostvars[host].zookeeper_log | default({})).matched | default(0) > 0 -%}
  {%- set own = hostvars[host] -%}
  {%- set address = own.zookeeper_address | default(cluster_nodes[host].hostname) | default(host) -%}
  {%- set named = own.zookeeper_before.content | default("") | b64decode | regex_findall("(?m)^ *server[.][0-9]+=([^:]+):") | sort -%}
  {%- set part = (own.zookeeper_part | default({})).stdout | default("") -%}
  {%- set found.list = found.list + [{"host": host, "address": address, "named": named or [address], "part": part}] -%}
  {%- endfor -%}
  {{ found.list }}
zookeeper_disagree: "{{ zookeeper_keepers | map(attribute='named') | unique | list | length > 1 }}"
zookeeper_in_quorum: "{{ zookeeper_keepers | selectattr('part') | list }}"
# Those that serve have gone on without them: what they hold is of another time, and may look newer by its count of elections.
zookeeper_returning: >-
  {{ zookeeper_keepers | rejectattr("part") | rejectattr("address", "in", zookeeper_in_quorum | map(attribute="named") | flatten)
  | map(attribute="host") | list if zookeeper_in_quorum else [] }}
# Nothing tells whose data is the cluster's: two lead, or none does and one has been alone.
zookeeper_is_split: >-
  {{ zookeeper_in_quorum | rejectattr("part", "search", "follower") | list | length > 1
  or not zookeeper_in_quorum and 1 in zookeeper_keepers | map(attribute="named") | map("length") | list }}

# Servers without a transaction log. One that is not in this run counts as one with data.
zookeeper_new: >-
  {%- set new = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts -%}
  {%- if (hostvars[host].zookeeper_log | default({})).matched | default(1) == 0
  or hostvars[host].zookeeper_aside | default({}) is changed -%}
  {%- set new.list = new.list + [host] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ new.list }}
# The ensemble that serves now. Of fewer than three none can restart without a pause.
zookeeper_settled: "{{ zookeeper_hosts | difference(zookeeper_new) }}"
# New servers that wait: those with data are no majority of the new ensemble, and must be part of its first one.
zookeeper_late: >-
  {{ zookeeper_new if zookeeper_settled and zookeeper_settled | length <= zookeeper_hosts | length // 2 else [] }}

# This server's zoo.cfg when the run began, and what it said.
zookeeper_old_config: "{{ (zookeeper_before | default({})).content | default('') | b64decode }}"
zookeeper_old_hosts: "{{ zookeeper_old_config | regex_findall('(?m)^ *server[.][0-9]+=([^:]+):') }}"
zookeeper_old_ports: "{{ zookeeper_old_config | regex_findall('(?m)^ *server[.][0-9]+=[^:]+:([0-9]+:[0-9]+)') }}"
# Empty unless it was ours.
zookeeper_old_data_dir: >-
  {{ zookeeper_old_config | regex_findall("dataDir=(.*)") | first | default("")
  if zookeeper_old_config is match("# Written by provision") else "" }}
zookeeper_moves: "{{ zookeeper_old_data_dir not in ['', zookeeper_data_dir] }}"
# The same servers, with the same ports and ids: they restart one by one, and none that is new can outvote them.
zookeeper_keeps_ensemble: >-
  {{ zookeeper_old_hosts | sort == zookeeper_server_list | map(attribute="host") | sort and not zookeeper_changes_links | bool }}

zookeeper_unnamed: "{{ zookeeper_old_hosts | difference(zookeeper_server_list | map(attribute='host') | list) }}"
# Where as many have data as were named, those that are named no more only go by other names, unless they are slaves now.
zookeeper_left: >-
  {{ zookeeper_unnamed | difference(zookeeper_hosts) if zookeeper_old_hosts | length > zookeeper_settled | length
  else zookeeper_unnamed | intersect(groups["mesos_slaves"] | default([])) | difference(zookeeper_hosts) }}

# No server joins those whose certificate has expired, or that have other ports or ids than it knows: they restart together.
zookeeper_has_expired: "{{ zookeeper_shown.stdout | default('') is search('will expire') }}"
zookeeper_renumbered: >-
  {%- set found = namespace(list=[]) -%}
  {%- for old in zookeeper_old_config | regex_findall("(?m)^ *server[.]([0-9]+)=([^:]+):") -%}
  {%- for new in zookeeper_servers if new.host == old[1] and new.id | int != old[0] | int -%}
  {%- set found.list = found.list + [new.host] -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ found.list }}
zookeeper_changes_links: >-
  {{ zookeeper_old_ports | difference([zookeeper_peer_port ~ ":" ~ zookeeper_election_port]) | length + zookeeper_renumbered | length > 0 }}
# So do those of an ensemble that shrinks to a bare majority of the old one. The first restart would end its quorum, and
# servers that count in different ways then wait a minute for a leader that cannot lead.
zookeeper_shrinks: >-
  {{ zookeeper_hosts | length < zookeeper_old_hosts | length and zookeeper_hosts | length <= zookeeper_old_hosts | length // 2 + 1 }}
# No server was serving when the run began, and none is now. A rolling restart would wait for a quorum that cannot form.
zookeeper_is_down: >-
  {%- set codes = [] -%}
  {%- for host in zookeeper_hosts -%}
  {%- set _ = codes.extend([hostvars[host].zookeeper_initial_status.rc | default(1), hostvars[host].zookeeper_rank.rc | default(1)]) -%}
  {%- endfor -%}
  {{ zookeeper_initial_status.rc is defined and 0 not in codes }}
zookeeper_together: >-
  {{ zookeeper_has_expired | bool or zookeeper_is_down | bool or ((zookeeper_changes_links | bool or zookeeper_shrinks | bool) and not zookeeper_absent) }}

zookeeper_has_privileged_port: "{{ [zookeeper_client_port, zookeeper_peer_port, zookeeper_election_port] | map('int') | min < 1024 }}"
