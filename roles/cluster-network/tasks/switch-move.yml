# Ends the switch that switch-check.yml has planned. The verify role includes it, once every daemon is upgraded.
- name: Report that the switch to the routed network waits for other hosts
  debug:
    msg: >-
      Projects move to the routed network, and isolation starts, in the first run that succeeds on
      {{ provision_mesh_hosts | difference(ansible_play_hosts) | join(", ") }} too
  run_once: true
  when: provision_mesh_hosts | difference(ansible_play_hosts) | length > 0

- when: provision_mesh_hosts | difference(ansible_play_hosts) | length == 0
  any_errors_fatal: true
  vars:
    provision_switch_master: "{{ groups['mesos_masters'][0] }}"
    provision_switch_route: "{{ provision_switch_url }}/v2/network-move?pool={{ provision_mesh_pool }}"
  block:
    - import_tasks: switch-marathon.yml

    - when: inventory_hostname == provision_switch_master
      module_defaults: {uri: "{{ provision_switch_request }}"}
      block:
        - name: List the projects that are not on the routed network
          uri:
            url: "{{ provision_switch_route }}"
          register: provision_switch_listed
          until: provision_switch_listed.status == 200
          retries: 30
          delay: 1

        - name: Move the projects to the routed network
          include_tasks: switch-project.yml
          loop: "{{ provision_switch_listed.json.unrouted | list }}"
          loop_control: {loop_var: provision_switch_group}

    - name: Read haproxy-bridge's network settings
      slurp:
        src: "{{ provision_mesh_bridge_file }}"
      register: provision_mesh_bridge_before

    - name: Finish the switch to the routed network
      copy:
        content: "{{ provision_mesh_published | combine({'isSwitched': true, 'isolate': cluster_isolate_projects | bool}) | to_nice_json }}\n"
        dest: "{{ provision_mesh_bridge_file }}"
        mode: "0644"
