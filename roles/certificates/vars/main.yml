certificates_dir: /etc/provision/tls
certificates_authority: /etc/provision/authority.pem
certificates_masters: "{{ groups['mesos_masters'] | default([]) }}"
certificates_role: "{{ 'master' if inventory_hostname in certificates_masters else 'slave' }}"
# The authority's key, the password of admin, and ZooKeeper's copy of a master's key.
certificates_of_masters:
  - "{{ certificates_authority }}"
  - "{{ certificates_dir }}/users"
  - /etc/zookeeper/conf/host.pem
  - /etc/marathon/secrets.key
certificates_left_out: "{{ certificates_masters | difference(ansible_play_hosts_all) }}"

certificates_wanted: >-
  {{ cluster_tls | default(cluster_access | default("closed") == "closed" and scheduler_source | default("builtin") == "builtin") }}
# Masters tell whether the links are locked; in a run without any, a slave's own certificate does.
certificates_seen_here: >-
  {{ (ansible_play_hosts | intersect(certificates_masters) or [inventory_hostname])
  | map("extract", hostvars, ["certificates_host", "stat", "exists"]) | select | list | length > 0 }}
certificates_are_there: >-
  {{ certificates_seen_here | bool or
  certificates_elsewhere.results | default([]) | selectattr("stat", "defined") | selectattr("stat.exists") | list | length > 0 }}
# Of a master whose ZooKeeper knows no TLS; empty: there is none.
certificates_too_old: >-
  {%- set old = namespace(said="") -%}
  {%- for host in ansible_play_hosts | intersect(certificates_masters) -%}
  {%- set version = hostvars[host].certificates_zookeeper.stdout | default("") -%}
  {%- if version != "" and version is version("3.8", "<") -%}
  {%- set old.said = "ZooKeeper " ~ version ~ " on " ~ host ~ " is too old for TLS: upgrade the masters to Debian 12, Ubuntu 24.04 or newer" -%}
  {%- endif -%}
  {%- endfor -%}
  {{ old.said }}
# Why this run leaves links in plain text that nobody wants so; empty: it does not.
certificates_hindered_by: >-
  {{ "" if certificates_are_there | bool
  else "run it for all masters to enable TLS" if certificates_masters | difference(ansible_play_hosts) | length > 0
  else "run it without tags to enable TLS" if "all" not in ansible_run_tags or ansible_skip_tags | intersect(certificates_tags) | length > 0
  else "" }}
certificates_tags: [certificates, zookeeper, scheduler-runtime, mesos-common, mesos-master, mesos-slave, marathon, haproxy]

# What look.sh printed on each master, in their order; empty for one that was not asked, or did not answer.
certificates_said: >-
  {%- set said = namespace(list=[]) -%}
  {%- for host in certificates_masters -%}
  {%- set asked = (certificates_found_elsewhere | default({})).results | default([]) | selectattr("item", "equalto", host) -%}
  {%- set said.list = said.list + [(asked | first | default({})).stdout | default(hostvars[host].certificates_found.stdout) | default("")] -%}
  {%- endfor -%}
  {{ said.list }}
# Every master has the authority. The first that has what most have signs: one that was away may have an old one, and one
# from elsewhere another. Of two, the newer one counts.
certificates_signer: >-
  {%- set said = namespace(list=certificates_said, most="", host=certificates_masters | first) -%}
  {%- for own in said.list if own != "" -%}
  {%- set weight = "%03d %s" | format(said.list | select("equalto", own) | list | length, own) -%}
  {%- if weight > said.most -%}
  {%- set said.most = weight -%}
  {%- set said.host = certificates_masters[said.list.index(own)] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ said.host }}
# What look.sh said there, word by word. None: there is no authority yet, or this run is not for masters.
certificates_signs: "{{ ((hostvars[certificates_signer].certificates_found | default({})).stdout | default('')).split() }}"
# Of a master that has an authority: it is not the one that signs.
certificates_differs: "{{ certificates_found.stdout.split()[2] | default('') != certificates_signs[2] | default('') }}"
# Masters that could not follow a new authority while they run.
certificates_stranded: >-
  {%- set stranded = namespace(list=[]) -%}
  {%- for host in certificates_masters if (hostvars[host].certificates_orphaned | default({})).rc | default(1) == 0 -%}
  {%- set stranded.list = stranded.list + [host] -%}
  {%- endfor -%}
  {{ stranded.list }}
# Hosts without which the next step towards another authority would shut somebody out.
certificates_behind: >-
  {%- set behind = namespace(list=certificates_absent) -%}
  {%- for host in ansible_play_hosts -%}
  {%- set followed = hostvars[host].certificates_followed | default({}) -%}
  {%- if followed is skipped or followed.rc | default(1) != 0 -%}
  {%- set behind.list = behind.list + [host] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ behind.list }}

# Not ansible_host itself: in a task that is delegated to the signer, that may be the signer's.
certificates_reached_at: >-
  {{ hostvars[inventory_hostname].ansible_host | default(hostvars[inventory_hostname].ansible_ssh_host) | default(inventory_hostname) }}
# DNS:slave1,IP:10.0.0.5
certificates_own_names: >-
  {{ ([
    inventory_hostname,
    certificates_reached_at,
    mesos_hostname | default(inventory_hostname),
    mesos_ip | default(cluster_nodes[inventory_hostname].selected) | default(ansible_default_ipv4.address | default("127.0.0.1")),
  ] + certificates_names) | unique
  | map("regex_replace", "^(?=[0-9.]+$|.*:)", "IP:") | map("regex_replace", "^(?!IP:)", "DNS:") | join(",") }}

# Each host's names, once each: those of the inventory, and what it says itself if it is in this run, or said last.
certificates_names_of_all: >-
  {%- set all = namespace(list=[]) -%}
  {%- for line in (certificates_fence.content | default("") | b64decode).split("\n") if line.split(" # ") | last in certificates_absent -%}
  {%- set all.list = all.list + line.split("{ ")[-1].split(" }")[0].split(", ") -%}
  {%- endfor -%}
  {%- for host in certificates_masters | union(groups["mesos_slaves"] | default([])) -%}
  {%- set own = hostvars[host] -%}
  {%- set address = own.mesos_ip | default(cluster_nodes[host].selected) | default(own.ansible_default_ipv4.address) | default(host) -%}
  {%- set names = [host, own.ansible_host | default(host), own.mesos_hostname | default(host), address] -%}
  {%- set all.list = all.list + names | map("string") | map("lower") | unique | list -%}
  {%- endfor -%}
  {{ all.list }}
# Of the names that may come from a host's facts, those that another has too, and those that openssl or a client may read as
# something else: lists, wildcards, a dot at the end, numbers with zeros before them.
certificates_false_names: >-
  {%- set found = namespace(list=[]) -%}
  {%- set given = [inventory_hostname, certificates_reached_at, "127.0.0.1"] + certificates_names -%}
  {%- set address = mesos_ip | default(cluster_nodes[inventory_hostname].selected) | default(ansible_default_ipv4.address | default("127.0.0.1")) -%}
  {%- for name in [mesos_hostname | default(inventory_hostname), address] | map("string") | unique if name not in given -%}
  {%- set is_address = name is match("(0|[1-9][0-9]{0,2})([.](0|[1-9][0-9]{0,2})){3}$|[0-9a-f]*:[0-9a-f:]+$") -%}
  {%- set is_name = name != address and name is match("(?![0-9.]+$)[A-Za-z0-9_-]+([.][A-Za-z0-9_-]+)*$") -%}
  {%- if not (is_address or is_name) or certificates_all_names | select("equalto", name | lower) | list | length > 1 -%}
  {%- set found.list = found.list + [name] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ found.list }}

certificates_absent: "{{ (certificates_masters + groups['mesos_slaves'] | default([])) | unique | difference(ansible_play_hosts) }}"

# The master whose file of people who come by password is the newest, of those of this cluster; none: nobody does.
certificates_informed: >-
  {%- set newest = namespace(host="", at=0) -%}
  {%- for host in certificates_masters -%}
  {%- set asked = certificates_users_elsewhere.results | default([]) | selectattr("item", "equalto", host) | first | default({}) -%}
  {%- set words = asked.stdout | default("") | split -%}
  {%- set at = words[0] | float if words else ((hostvars[host].certificates_users | default({})).stat | default({})).mtime | default(0) -%}
  {%- if at > newest.at and (words[1:] if words else hostvars[host].certificates_found.stdout.split()) == certificates_signs -%}
  {%- set newest.host = host -%}
  {%- set newest.at = at -%}
  {%- endif -%}
  {%- endfor -%}
  {{ newest.host }}

# Why this run cannot lead back to plain text; empty: it can.
certificates_kept_by: >-
  {{ "this run does not reach " ~ certificates_absent | join(", ") ~ ". Run it for all hosts, after removing permanently lost ones from the inventory"
  if certificates_absent | length > 0
  else "this run skips some roles. Run it without tags" if ansible_run_tags != ["all"] or ansible_skip_tags | length > 0
  else "the installed daemons are too old. Run it once with -e cluster_tls=true to upgrade them"
  if certificates_daemons.rc != 0 else "" }}
certificates_left_for: >-
  {{ "cluster_access is open" if cluster_access | default("closed") == "open"
  else "scheduler_source is package" if scheduler_source | default("builtin") == "package" else "cluster_tls is false" }}
