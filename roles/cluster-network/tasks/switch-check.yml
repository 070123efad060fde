# Decides whether this run moves a running cluster to the routed network or starts to isolate it, and stops it if that is unsafe.
# Changes nothing.
- name: Look for daemons that predate the routed network
  stat:
    path: "{{ scheduler_runtime_dir | default('/opt/provision') }}/current"
  register: provision_switch_runtime
  when: not provision_mesh_published

- name: Collect the host's progress with the routed network
  set_fact:
    provision_switch_host: >-
      {{ {"isSwitched": provision_mesh_published.isSwitched | default(false), "isolates": provision_mesh_published.isolate | default(false),
      "hasSettings": provision_mesh_published | length > 0, "hasDaemons": provision_switch_runtime.stat.exists | default(true)} }}

# A host without settings is new or damaged, and follows the others.
- name: Plan the switch to the routed network
  vars:
    provision_switch_hosts: "{{ ansible_play_hosts | map('extract', hostvars, 'provision_switch_host') | list }}"
    provision_switch_deciding: >-
      {{ provision_switch_hosts | selectattr("hasSettings") | list or provision_switch_hosts | selectattr("hasDaemons") | list }}
  set_fact:
    provision_switch_is_pending: "{{ provision_switch_deciding | rejectattr('isSwitched') | list | length > 0 }}"
    provision_switch_was_open: "{{ provision_switch_deciding | rejectattr('isolates') | list | length > 0 }}"
  run_once: true

- name: Check the UDP port between the hosts
  include_tasks: switch-port.yml
  when: provision_switch_is_pending and ansible_play_hosts | length > 1

- name: Check the connections between projects
  include_tasks: switch-isolation.yml
  vars:
    # A new master has no Marathon yet.
    provision_switch_master: >-
      {{ groups["mesos_masters"] | map("extract", hostvars) | selectattr("provision_switch_host", "defined")
      | selectattr("provision_switch_host.hasDaemons") | map(attribute="inventory_hostname") | first | default(groups["mesos_masters"][0]) }}
  when: provision_switch_was_open and cluster_isolate_projects | bool
