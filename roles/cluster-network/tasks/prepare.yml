# Also in a run for other tags, which could remove what the running projects need.
- tags: always
  block:
    - name: Read the record of the routed network
      slurp:
        src: "{{ provision_mesh_directory }}/mesh.json"
      register: provision_mesh_file
      failed_when: false

    - name: Check the format of the routed network's record
      assert:
        that: provision_mesh_file.content | b64decode is search('(?s)\n    "format". 1,.*\n[}]\s*$')
        fail_msg: |-
          {{ provision_mesh_directory }}/mesh.json is corrupt or was written by a newer version of Provision
          fix: upgrade Provision. If the file is corrupt, delete it and run for all hosts
        quiet: true
      any_errors_fatal: true
      when: provision_mesh_file.content is defined

    - name: Check that the settings suit the routed network
      assert:
        that: not provision_mesh_setting_obstacles
        fail_msg: |-
          {{ inventory_hostname }} is in the routed network, which Compose projects need: {{ provision_mesh_setting_obstacles | join(". Also, ") }}
          fix: undo that setting. Or remove all Compose projects, then run on every host: bash {{ provision_mesh_directory }}/network.sh remove
        quiet: true
      any_errors_fatal: true
      when: provision_mesh_file.content is defined

# Before the include, so that one message fetches both files.
- name: Read haproxy-bridge's network settings
  slurp:
    src: "{{ provision_mesh_bridge_file }}"
  register: provision_mesh_bridge_before
  failed_when: false

- name: Check the routed network
  include_tasks: check.yml

- name: Check the switch of a running cluster to the routed network
  include_tasks: "{{ 'switch-check.yml' if provision_mesh_is_wanted else 'switch-obstacle.yml' }}"
  when: provision_mesh_is_wanted or provision_mesh_is_agent
