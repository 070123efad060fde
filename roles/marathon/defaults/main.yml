# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
marathon_http_port: 8080
marathon_zookeeper_path: /marathon
marathon_zk_session_timeout_ms: 8000
marathon_zk: "zk://{{ mesos_zookeeper_servers }}{{ marathon_zookeeper_path }}"
marathon_package: marathon
marathon_rebalance: true

# Each becomes a file under /etc/marathon/conf (the packages up to 1.4) and MARATHON_<NAME> in /etc/default/marathon
# (the packages since).
marathon_flags:
  master: "{{ mesos_zk }}"
  zk: "{{ marathon_zk }}"
  hostname: "{{ mesos_hostname }}"
  http_port: "{{ marathon_http_port }}"
  zk_session_timeout: "{{ marathon_zk_session_timeout_ms }}"
marathon_extra_flags: {}

marathon_health_retries: 30
marathon_health_delay_s: 1
