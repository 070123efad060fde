# The firewall role imports prepare.yml before its own tasks, and this file after them.
- name: Set up the routed network
  include_tasks: "{{ 'enable.yml' if provision_mesh_is_wanted else 'unavailable.yml' }}"
  when: provision_mesh_obstacle is defined
