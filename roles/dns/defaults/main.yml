# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
dns_enabled: "{{ scheduler_source | default('builtin') == 'builtin' and haproxy_bridge | default('daemon') == 'daemon' }}"
dns_network: 198.18.240.0/20
dns_forwarders: []
