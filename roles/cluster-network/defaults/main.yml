# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
cluster_isolate_projects: "{{ cluster_access | default('closed') == 'closed' }}"
cluster_network_pool: auto
cluster_network_port: 51820
cluster_network_mtu: auto
