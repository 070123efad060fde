- name: Check the format of the registry's record
  assert:
    that: registry_known.format | default(1) == 1
    fail_msg: "{{ registry_etc }}/registry.json was written by a newer version of Provision. Upgrade Provision"
    quiet: true

- name: Check that registry_hosts names cluster hosts
  assert:
    that: registry_hosts | difference(registry_members) | length == 0
    fail_msg: >-
      registry_hosts lists {{ registry_hosts | difference(registry_members) | join(", ") }}, which is not a master or an
      agent in the inventory. Correct the list
    quiet: true

- name: Check that uploads through the API have cluster TLS
  assert:
    that: registry_own.hasTls
    fail_msg: registry_api_uploads needs cluster TLS, which this host does not use. Enable TLS, or remove the setting
    quiet: true
  when: registry_api_uploads | bool and registry_own.isMember and not ansible_check_mode

- import_tasks: ../../base/tasks/load-addresses.yml

- name: Choose the registry hosts
  set_fact:
    registry_record: "{{ registry_planned }}"
  run_once: true

- name: List the hosts that serve images
  set_fact:
    registry_serving: "{{ registry_record.stores + registry_former }}"
  run_once: true

- name: Create the registry's configuration directory
  file:
    path: "{{ registry_etc }}"
    state: directory
    mode: "0755"

- name: Set up the registry hosts
  include_tasks: store.yml
  when: registry_own.isMember and inventory_hostname in registry_record.stores

- name: Set up the proxies
  include_tasks: proxy.yml
  when: registry_own.isMember and (registry_is_store or inventory_hostname in registry_agents)

- name: Copy missing images from the other registry hosts
  command:
    argv: "{{ ['/usr/local/sbin/provision-registry', 'sync'] + registry_sources | map('regex_replace', '^', '--from=') | list }}"
  vars:
    registry_sources: "{{ registry_peers | selectattr('key', 'in', ansible_play_hosts) | map(attribute='value') | list }}"
  register: registry_synced
  # A proxy that has just been reloaded may need a moment.
  until: registry_synced.rc == 0
  retries: 2
  delay: 1
  changed_when: registry_synced.rc == 0 and (registry_synced.stdout | from_json).copied | length > 0
  when: not ansible_check_mode and registry_own.isMember and inventory_hostname in registry_record.stores and registry_sources | length > 0

- name: Check that the new registry hosts have the images
  assert:
    that: registry_record.stores | difference(ansible_play_hosts) | length == 0
    fail_msg: >-
      The registry stays on {{ registry_former | join(", ") }}, because
      {{ registry_record.stores | difference(ansible_play_hosts) | join(", ") }} failed or is down. Repair it and run this again
    quiet: true
  when: registry_former | length > 0

# An agent that failed is left out, so that the next deploy tries it again.
- name: Record the registry hosts
  copy:
    content: "{{ registry_record | combine({'agents': registry_connected | items2dict}) | to_nice_json }}\n"
    dest: "{{ registry_etc }}/registry.json"
    mode: "0644"

- name: Tell Marathon where the registry is
  copy:
    content: "{{ registry_marathon_settings | to_nice_json }}\n"
    dest: "{{ registry_marathon_file }}"
    mode: "0644"
  when: inventory_hostname in registry_masters

- when: registry_former | length > 0
  block:
    - name: Drop the former registry hosts
      set_fact:
        registry_serving: "{{ registry_record.stores }}"

    - name: Update the registry hosts
      include_tasks: store.yml
      when: registry_own.isMember and registry_is_store

    - name: Update the proxies
      include_tasks: proxy.yml
      when: registry_own.isMember and (registry_is_store or inventory_hostname in registry_agents)

- name: Remove the registry from hosts that no longer store images
  include_tasks: retire.yml
  when: registry_own.hasStore and inventory_hostname not in registry_record.stores
