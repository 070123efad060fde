# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
cluster_access: closed

cluster_allow: []

cluster_close_task_ports: "{{ cluster_access == 'closed' }}"
firewall_task_ports: "{{ firewall_offered_ports or [[31000, 32000]] }}"

firewall_master_ports:
  - "{{ zookeeper_client_port | default(2181) }}"
  - "{{ zookeeper_peer_port | default(2888) }}"
  - "{{ zookeeper_election_port | default(3888) }}"
  - "{{ mesos_master_port | default(5050) }}"
  - "{{ marathon_http_port | default(8080) }}"
firewall_slave_ports:
  - "{{ mesos_slave_port | default(5051) }}"
