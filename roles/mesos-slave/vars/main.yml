# Services of this host beside the slave, and where they listen: ports, or the file that names them. HAProxy's does not name
# the front's while a task has it.
mesos_slave_neighbours: >-
  {{ {"haproxy": ["/etc/haproxy/haproxy.cfg"] + mesos_slave_front_ports} | combine({
    "zookeeper": [zookeeper_client_port | default(2181), zookeeper_peer_port | default(2888), zookeeper_election_port | default(3888)],
    "mesos-master": [mesos_master_port | default(5050)],
    "marathon": [marathon_http_port | default(8080)],
  } if inventory_hostname in groups["mesos_masters"] else {}) }}
mesos_slave_front_ports: "{{ haproxy_front_ports | default([]) }}"

# "10.0.0.1:5050,10.0.0.2:5050": a master listens on one address, which its name need not mean.
mesos_slave_masters: >-
  {%- for host in groups["mesos_masters"] -%}
  {%- set own = hostvars[host] -%}
  {{ own.mesos_ip | default(own.ansible_default_ipv4.address) | default(host) }}:
  {{- own.mesos_master_port | default(mesos_master_port) | default(5050) }}{{ "" if loop.last else "," }}
  {%- endfor -%}
mesos_slave_masters_unknown: >-
  {%- set unknown = namespace(list=[]) -%}
  {%- for host in groups["mesos_masters"] if hostvars[host].ansible_default_ipv4 is not defined -%}
  {%- set unknown.list = unknown.list + [host] -%}
  {%- endfor -%}
  {{ unknown.list }}
