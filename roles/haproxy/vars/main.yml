haproxy_tls: "{{ cluster_tls | default(false) | bool }}"
haproxy_scheme: "{{ 'https' if haproxy_tls else 'http' }}"
haproxy_sandbox_file: /etc/systemd/system/haproxy.service.d/sandbox.conf
haproxy_is_sandboxed: "{{ haproxy_bridge != 'none' and haproxy_template == '' and ansible_service_mgr == 'systemd' }}"
haproxy_rotation_rules: "{{ haproxy_rotation_found.files | default([]) | map(attribute='path') | sort }}"
haproxy_certificate_dir: /etc/provision/front
haproxy_certificate_paths: "{{ [haproxy_certificate_files] | flatten | map('regex_replace', '^(?![/~])', inventory_dir ~ '/') | list }}"
haproxy_certificate_sources: >-
  {{ query("fileglob", *(haproxy_certificate_paths + haproxy_certificate_paths | map("regex_replace", "$", "/*.pem") | list)) }}
haproxy_certificate_names: "{{ haproxy_certificate_sources | map('basename') | list }}"
# The name goes by a variable: it may have blanks, as that of a second download has.
haproxy_certificate_check: |
  echo 'defaults
  timeout client 1s
  frontend https
  bind 127.0.0.1:443 ssl crt "$FILE"' | FILE=$0 haproxy -c -f /dev/stdin
haproxy_is_acme: "{{ haproxy_acme != '' and haproxy_front | bool }}"
haproxy_acme_directory: >-
  {{ {"letsencrypt": "https://acme-v02.api.letsencrypt.org/directory",
  "letsencrypt-staging": "https://acme-staging-v02.api.letsencrypt.org/directory"}.get(haproxy_acme, haproxy_acme) }}
# Each authority has a place of its own: who leaves the staging one gets all certificates anew.
haproxy_acme_dir: "/etc/haproxy/acme/{{ haproxy_acme_directory | regex_replace('^https?://', '') | regex_replace('[^a-zA-Z0-9.]+', '-') }}"
# Whose account all get. The first master may be down, or new: so one that is seen to have it (the one that most have), else a
# master that this run leaves out and that may have it, else the first that is there, which makes it.
haproxy_acme_holder: >-
  {%- set having = namespace(list=[], sums=[], most=[]) -%}
  {%- for host in ansible_play_hosts if ((hostvars[host].haproxy_acme_own | default({})).stat | default({})).exists | default(false) -%}
  {%- set having.list = having.list + [host] -%}
  {%- set having.sums = having.sums + [hostvars[host].haproxy_acme_own.stat.checksum | default("")] -%}
  {%- endfor -%}
  {%- for own in having.sums if 2 * having.sums | select("equalto", own) | list | length > having.sums | length -%}
  {%- set having.most = [having.list[having.sums.index(own)]] -%}
  {%- endfor -%}
  {{ (having.most + having.list + groups["mesos_masters"] | difference(ansible_play_hosts_all) + ansible_play_hosts) | first }}
haproxy_acme_config:
  folder: "{{ haproxy_acme_dir }}"
  order:
    - sh
    - -c
    - |
      umask 077; cd "$0" && cat ../account.pem request.csr {{ '../root.pem' if haproxy_acme_root != '' else '' }} >question.pem || exit
      systemctl start haproxy-acme || { cat error; exit 1; }
  domain: "{{ haproxy_acme_domain }}"
  checksHosts: "{{ haproxy_acme_check | bool }}"
# Marathon's, as the masters have them. They allow all: a bridge that has a certificate is not given them.
haproxy_credentials_file: /etc/haproxy/marathon-credentials
haproxy_credentials: >-
  {{ "" if haproxy_tls or haproxy_bridge == "none" else hostvars[groups["mesos_masters"] | first].marathon_extra_flags.http_credentials
  | default(hostvars[groups["mesos_masters"] | first].marathon_flags.http_credentials) | default(marathon_extra_flags.http_credentials) | default("") }}
# marathon_public_api_host has no default, and counts only as a DNS name that is not an inventory host: a project may have its own
# variable of that name. check-api-host.ts has the same rule.
haproxy_marathon_api_host: >-
  {{ marathon_public_api_host if marathon_public_api_host is defined and marathon_public_api_host is string
  and marathon_public_api_host not in groups["mesos_masters"] | default([]) + groups["mesos_slaves"] | default([])
  and marathon_public_api_host is match("([a-z0-9]([a-z0-9-]*[a-z0-9])?[.])+[a-z][a-z0-9-]*[a-z0-9]$") else "" }}
haproxy_bridge_config:
  marathons: "{{ haproxy_marathons }}"
  tlsDir: "{{ '/etc/provision/tls' if haproxy_tls else none }}"
  credentialsFile: "{{ haproxy_credentials_file if haproxy_credentials != '' else none }}"
  config: /etc/haproxy/haproxy.cfg
  template: "{{ '/etc/haproxy/haproxy.cfg.hbs' if haproxy_template != '' else none }}"
  statsPasswordFile: /etc/haproxy/stats-password
  # Where the bridge lists what it could not serve, for `provision doctor`.
  status: /run/haproxy-bridge.json
  # For Prometheus' node_exporter.
  numbers: /run/haproxy-bridge.prom
  groups: "{{ haproxy_groups }}"
  serviceAddress: "{{ haproxy_publish if haproxy_publish != '*' else none }}"
  # These three are omitted by default, because older bridges reject the keys.
  apiHost: "{{ haproxy_marathon_api_host if haproxy_front | bool else '' }}"
  accessLog: "{{ '' if haproxy_access_log | bool else false }}"
  proxyProtocolFrom: "{{ haproxy_proxy_protocol_from if haproxy_proxy_protocol_from | length > 0 else '' }}"
  # One place alone as text: a run of this role alone may meet a bridge of a version that takes no list.
  certificates: >-
    {{ "" if not haproxy_front | bool
    else haproxy_certificates if haproxy_certificate_paths | length == 0
    else haproxy_certificate_dir if haproxy_certificates == ""
    else [haproxy_certificate_dir, haproxy_certificates] }}
  acme: "{{ haproxy_acme_config if haproxy_is_acme else none }}"
  reservedPorts: >-
    {{ haproxy_reserved_ports | map("int") | list + ([956, 957, 958, 959, 960] if groups["cluster_databases"] | default([]) | length > 0 else []) }}
  taskPorts: "{{ haproxy_task_ports }}"
  # Also out of the state in which systemd has given it up; one that somebody has stopped stays so.
  reload:
    - sh
    - -c
    - |
      while [ "$(systemctl is-active haproxy)" = activating ]; do sleep 0.2; done
      if systemctl --quiet is-failed haproxy; then
        systemctl reset-failed haproxy
        exec systemctl start haproxy
      fi
      exec systemctl reload haproxy
# Only within an expression do numbers stay numbers. The last two are omitted by default, because older bridges reject the keys.
haproxy_bridge_numbers: >-
  {{ {
    'frontPort': haproxy_front_port | int if haproxy_front | bool else '',
    'statsPort': haproxy_stats_port | int,
    'pollIntervalMs': haproxy_poll_interval_s | int * 1000,
    'keepAliveMs': haproxy_keep_alive_s | int * 1000 if haproxy_front | bool and haproxy_keep_alive_s | int != 10 else '',
    'healthGraceMs': haproxy_health_grace_s | int * 1000 if haproxy_health_grace_s != 'auto' else ''
  } }}
# Where it is the front. A task of the same host may have none of these: role mesos-slave.
haproxy_front_ports: >-
  {{ ([haproxy_front_port] + ([443] if haproxy_is_acme or haproxy_certificates != "" or haproxy_certificate_paths | length > 0 else []))
  if haproxy_front | bool else [] }}
