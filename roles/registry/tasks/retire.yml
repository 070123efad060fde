# The images stay on the disk.
- name: Look for the socket for Marathon's commands
  stat:
    path: /etc/systemd/system/provision-registry-command.socket
  register: registry_command_unit

- name: Stop the registry
  systemd:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: >-
    {{ ["provision-registry-sync.timer", "provision-registry.service"]
    + (["provision-registry-command.socket"] if registry_command_unit.stat.exists else [])
    + (["provision-registry-reload.path", "provision-registry-proxy.service"]
    if registry_own.hasProxy and inventory_hostname not in registry_agents else []) }}

- name: Remove the registry's programs and units
  file:
    path: "{{ item }}"
    state: absent
  loop:
    - /usr/local/sbin/provision-registry
    - "{{ registry_home }}"
    - "{{ registry_etc }}/store.json"
    - /etc/systemd/system/provision-registry-command.socket
    - /etc/systemd/system/provision-registry-command@.service
    - /etc/systemd/system/provision-registry-sync.service
    - /etc/systemd/system/provision-registry-sync.timer
    - /etc/systemd/system/provision-registry.service
