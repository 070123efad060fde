# The packages and the recorded metrics stay.
- import_tasks: remove-units.yml
  vars:
    monitoring_removed_units: [provision-prometheus, provision-alertmanager, provision-node-exporter]

- name: Remove the monitoring configuration
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ monitoring_bridge_file }}", "{{ monitoring_etc }}"]
  diff: false

- name: Reopen the monitoring ports
  shell: "! systemctl --quiet is-active provision-firewall || systemctl reload provision-firewall"
