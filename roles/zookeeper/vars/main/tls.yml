# How the links are locked, and the steps from plain text to TLS and back.

zookeeper_tls: "{{ cluster_tls | default(false) | bool }}"
zookeeper_certificate: /etc/zookeeper/conf/host.pem
# While this file is there, masters and Marathon take plain text as well.
zookeeper_plain_text: /etc/provision/tls/plain-text
# Of TLS 1.3, and of 1.2 for the hosts' keys. ZooKeeper by itself would take CBC too.
zookeeper_ciphers:
  - TLS_AES_128_GCM_SHA256
  - TLS_AES_256_GCM_SHA384
  - TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
  - TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384

# An ensemble that serves in plain text changes over in three rolling restarts, so that whoever speaks TLS and whoever does
# not yet find it meanwhile: "listening" (servers take TLS from each other), "both" (they speak it), "locked" (nobody is
# let in by plain text, once all slaves speak TLS). It goes back the same way, and ends as "plain".
zookeeper_link: >-
  {{ ("both" if zookeeper_takes_plain | bool else "locked") if zookeeper_tls else
  ("listening" if zookeeper_old_config is search(zookeeper_certified_line) else "plain") }}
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
    "ssl.ciphersuites": zookeeper_ciphers | join(","),
    "ssl.quorum.keyStore.location": zookeeper_certificate,
    "ssl.quorum.trustStore.location": "/etc/provision/tls/masters.pem",
    "ssl.quorum.hostnameVerification": "false",
    "ssl.quorum.ciphersuites": zookeeper_ciphers | join(","),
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
