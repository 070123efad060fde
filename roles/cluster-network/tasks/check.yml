# Decides whether the cluster is routed (provision_mesh_obstacle is empty) and sets provision_mesh_pool. Changes nothing.
# The controller cannot validate a template.
- name: Validate cluster_network_pool
  assert:
    that: cluster_network_pool is match("[0-9.]+/([89]|1[0-6])$") and cluster_network_pool | ipaddr("network/prefix") == cluster_network_pool
    fail_msg: "cluster_network_pool is {{ cluster_network_pool }}: use auto, or an IPv4 network from /8 to /16, such as 10.208.0.0/12"
    quiet: true
  any_errors_fatal: true
  when: cluster_network_pool != "auto"

- import_tasks: ../../base/tasks/load-addresses.yml

- name: Collect the host's stored pool
  set_fact:
    provision_mesh_stored_pool: "{{ provision_mesh_stored.pool | default('') }}"

- name: List the possible pools
  vars:
    # A host that was down when the pool was widened has a narrower one.
    provision_mesh_widest: >-
      {%- set pools = ansible_play_hosts | map("extract", hostvars, "provision_mesh_stored_pool") | select | unique | list -%}
      {{ (pools | map("ipaddr", "prefix") | zip(pools) | sort | map("last") | list)[:1] }}
  set_fact:
    provision_mesh_exists: "{{ provision_mesh_widest | length > 0 }}"
    provision_mesh_pools: "{{ [cluster_network_pool] if cluster_network_pool != 'auto' else provision_mesh_widest or provision_mesh_default_pools }}"
  run_once: true

- when: not provision_mesh_setting_obstacles
  check_mode: false
  block:
    - name: Inspect the host's network
      command:
        argv: >-
          {{ ["sh", "-c", lookup("file", "inspect.sh"), "sh", provision_mesh_pools | join(" "), cluster_network_port | string,
          "agent" if provision_mesh_is_agent else "master"]
          + cluster_nodes | dict2items | rejectattr("key", "equalto", inventory_hostname) | map(attribute="value.address") | list }}
        read_only: true
      register: provision_mesh_inspected

    - name: Check that service names will be available
      command:
        argv: [sh, -c, "{{ lookup('file', role_path ~ '/../dns/files/inspect.sh') }}", sh, "{{ provision_mesh_dns_network }}", none]
        read_only: true
      register: provision_mesh_dns
      when: provision_mesh_is_agent and not provision_mesh_stored_pool

- name: Collect the host's obstacles to the routed network
  set_fact:
    provision_mesh_found: "{{ provision_mesh_findings }}"

# Facts, because later plays need them.
- name: Select the pool
  vars:
    provision_mesh_all_found: "{{ ansible_play_hosts | map('extract', hostvars, 'provision_mesh_found') | list }}"
  set_fact:
    provision_mesh_obstacle: >-
      {{ ((provision_mesh_all_found | map(attribute="stored") | flatten if provision_mesh_is_partial and not provision_mesh_exists else [])
      + provision_mesh_all_found | map(attribute="obstacles") | flatten + [""]) | first }}
    provision_mesh_pool: >-
      {{ (provision_mesh_pools | reject("in", provision_mesh_all_found | map(attribute="taken") | flatten) | list + provision_mesh_pools) | first }}
  run_once: true

- name: Check the requirements for the routed network
  assert:
    that: not provision_mesh_errors
    fail_msg: "Cannot set up the routed network on {{ inventory_hostname }}: {{ provision_mesh_errors | join('. Also, ') }}"
    quiet: true
  any_errors_fatal: true
  when: provision_mesh_is_wanted or provision_mesh_is_required

- name: Check that a limited run does not start the routed network
  assert:
    that: provision_mesh_stored_pool or provision_mesh_setting_obstacles or provision_mesh_found.stored and not provision_mesh_exists
    fail_msg: >-
      {{ inventory_hostname }} is not in the routed network yet, and this run excludes {{ provision_mesh_left_out | join(", ") }}.
      Run it for all hosts first, at least with --tags firewall
    quiet: true
  any_errors_fatal: true
  when: provision_mesh_left_out | length > 0
