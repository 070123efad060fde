# Servers without a transaction log. One that is not in this run counts as one with data.
zookeeper_new: >-
  {%- set new = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts -%}
  {%- if (hostvars[host].zookeeper_log | default({})).matched | default(1) == 0 -%}
  {%- set new.list = new.list + [host] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ new.list }}
# The ensemble that serves now. Of fewer than three none can restart without a pause.
zookeeper_settled: "{{ zookeeper_hosts | difference(zookeeper_new) }}"
zookeeper_absent: "{{ zookeeper_hosts | difference(ansible_play_hosts) }}"
# New servers that wait: those with data are no majority of the new ensemble, and must be part of its first one.
zookeeper_late: >-
  {{ zookeeper_new if zookeeper_settled and zookeeper_settled | length <= zookeeper_hosts | length // 2 else [] }}
zookeeper_former: >-
  {{ (zookeeper_before | default({})).content | default("") | b64decode | regex_findall("server[.][0-9]+=([^:]+):") }}
# Hosts that the last configuration named, and this one does not. Where as many have data as it named, they only go by other names,
# unless the inventory has them as slaves.
zookeeper_left: >-
  {{ zookeeper_former | difference(zookeeper_server_list | map(attribute="host") | list)
  | intersect(zookeeper_former if zookeeper_former | length > zookeeper_settled | length else groups["mesos_slaves"] | default([]) | difference(zookeeper_hosts)) }}
# No server joins those whose certificate has expired, or that listen at other ports than it knows.
zookeeper_together: >-
  {{ zookeeper_shown.stdout | default("") is search("will expire") or (zookeeper_absent | length == 0 and
  (zookeeper_before | default({})).content | default("") | b64decode | regex_findall("server[.][0-9]+=[^:]+:([0-9]+:[0-9]+)")
  | difference([zookeeper_peer_port ~ ":" ~ zookeeper_election_port]) | length > 0) }}
# Where the last configuration of ours had the data, if it was that of a single server.
zookeeper_single_data_dir: >-
  {{ [(zookeeper_before | default({})).content | default("") | b64decode] | select("search", "^# Written by provision")
  | reject("search", "^server[.]", multiline=true) | join | regex_findall("dataDir=(.*)") | first | default("") }}
# A single server is no ensemble: a server.1 line would make it wait for a quorum protocol that it does not need.
zookeeper_servers: >-
  {{ [] if zookeeper_hosts | length == 1 else zookeeper_server_list }}
zookeeper_server_list: >-
  {%- set servers = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts -%}
  {%- set servers.list = servers.list + [{"id": hostvars[host].zoo_id, "host": hostvars[host].zookeeper_address | default(host)}] -%}
  {%- endfor -%}
  {{ servers.list }}
zookeeper_is_secret: "{{ zookeeper_extra_config | string is search('password', ignorecase=true) }}"

zookeeper_tls: "{{ cluster_tls | default(false) | bool }}"
zookeeper_certificate: /etc/zookeeper/conf/host.pem
# While this file is there, masters and Marathon take plain text as well.
zookeeper_plain_text: /etc/provision/tls/plain-text

# Which part a server has in its quorum. As zkServer.sh status, which starts a JVM for each question and asks as zoo.cfg says: a
# server that has yet to restart may still speak otherwise.
zookeeper_status_command:
  - sh
  - -c
  - |
    of() { sed -n "s/^$1=//p" /etc/zookeeper/conf/zoo.cfg; }
    address=$(of '[a-zA-Z]*lientPortAddress')
    address=${address:-localhost}
    port=$(of '[a-zA-Z]*lientPort')
    [ -e "$1" ] && echo srvr | timeout 20 openssl s_client -quiet -connect "$address:$port" -cert "$1" -key "$1" 2>/dev/null | grep -a ^Mode && exit
    timeout 20 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo srvr >&3 && cat <&3' "$address" "$port" | grep -a ^Mode && exit
    echo "it serves nobody yet: more than half of its servers must run and reach each other:" $(of 'server\.[0-9]*') >&2
    echo "this one is $(systemctl is-active zookeeper); provision doctor says which are missing, and why" >&2
    exit 1
  - sh
  - "{{ zookeeper_certificate }}"

# An ensemble that serves in plain text changes over in three rolling restarts, so that whoever speaks TLS and whoever does
# not yet find it meanwhile: "listening" (servers take TLS from each other), "both" (they speak it), "locked" (nobody is
# let in by plain text, once all slaves speak TLS). It goes back the same way, and ends as "plain".
zookeeper_link: >-
  {{ ("both" if zookeeper_takes_plain | bool else "locked") if zookeeper_tls else
  ("listening" if (zookeeper_before | default({})).content | default("") | b64decode is search(zookeeper_certified_line) else "plain") }}
zookeeper_certified_line: provision/tls/masters.pem
# What zoo.cfg of each server was when this run began. The distribution's own, which names no server, says nothing: a run
# that ended early leaves it, and no server runs with it.
zookeeper_said: >-
  {%- set said = namespace(list=[]) -%}
  {%- for host in ansible_play_hosts | intersect(zookeeper_hosts) -%}
  {%- set said.list = said.list + [(hostvars[host].zookeeper_before | default({})).content | default("") | b64decode] -%}
  {%- endfor -%}
  {{ said.list | select("search", "^server[.]|^# Written by provision", multiline=true) | list }}
zookeeper_takes_plain: "{{ zookeeper_said | select('search', 'clientPort=') | list | length > 0 }}"
zookeeper_speaks_plain: >-
  {{ zookeeper_said | select("search", "clientPort=") | reject("search", "sslQuorum=true") | list | length > 0 }}
# Without cluster_tls: those that know the cluster's certificates still.
zookeeper_left_locked: "{{ [] if zookeeper_tls else zookeeper_said | select('search', zookeeper_certified_line) | list }}"
zookeeper_speaks_tls: "{{ zookeeper_left_locked | select('search', 'sslQuorum=true') | list | length > 0 }}"
# Masters and slaves that this run has not reached, or not with all their roles.
zookeeper_awaited: >-
  {%- set awaited = namespace(list=zookeeper_absent) -%}
  {%- for host in groups["mesos_slaves"] | default([]) -%}
  {%- if hostvars[host].mesos_slave_service is not defined -%}
  {%- set awaited.list = awaited.list + [host] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ awaited.list }}

zookeeper_port_setting: "{{ 'secureClientPort' if zookeeper_link == 'locked' else 'clientPort' }}"
# Whom ZooKeeper admits can take over the session of a leader, and end it. So slaves are admitted only until all of them
# ask the masters instead.
zookeeper_admitted_slaves: "{{ zookeeper_said | select('search', 'ssl.trustStore.location=.*/ca.pem') | list | length > 0 }}"
zookeeper_awaits_slaves: "{{ zookeeper_admitted_slaves }}"
# Until the end of a change some masters have no certificate to show, and whichever leads must write what others made: so
# long access lists do not count.
zookeeper_tls_config: >-
  {{ {} if zookeeper_link == "plain" else {
    "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    "ssl.keyStore.location": zookeeper_certificate,
    "ssl.trustStore.location": "/etc/provision/tls/" ~ ("masters.pem" if zookeeper_link == "locked" and not zookeeper_awaits_slaves | bool else "ca.pem"),
    "ssl.hostnameVerification": "false",
    "ssl.quorum.keyStore.location": zookeeper_certificate,
    "ssl.quorum.trustStore.location": "/etc/provision/tls/masters.pem",
    "ssl.quorum.hostnameVerification": "false",
    "sslQuorum": "false" if zookeeper_link == "listening" else "true",
  } | combine({} if zookeeper_link == "locked" else
    {"portUnification": "true", "client.portUnification": "true", "skipACL": "yes"}) }}
# Hosts that have certificates, in a cluster that shall speak plain text.
zookeeper_certified: >-
  {%- set certified = namespace(list=[]) -%}
  {%- for host in zookeeper_hosts + groups["mesos_slaves"] | default([]) -%}
  {%- if ((hostvars[host].certificates_host | default({})).stat | default({})).exists | default(false) -%}
  {%- set certified.list = certified.list + [host] -%}
  {%- endif -%}
  {%- endfor -%}
  {{ certified.list | unique }}
