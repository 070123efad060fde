# The firewall role imports prepare.yml before its own tasks, and this file after them.
- import_tasks: enable.yml
  when: provision_mesh_obstacle | default(none) == ""

- name: Go without the routed network
  include_tasks: unavailable.yml
  when: provision_mesh_obstacle | default("") != ""
