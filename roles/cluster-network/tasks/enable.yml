- name: Install WireGuard
  apt:
    name: "{{ ['nftables'] + provision_mesh_packages }}"
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: Create the routed network's directories
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: "{{ [provision_mesh_directory, provision_mesh_bridge_file | dirname] + ([provision_mesh_drop_in | dirname] if provision_mesh_is_agent else []) }}"

- name: Delete the record of a former obstacle
  file:
    path: "{{ provision_mesh_directory }}/obstacle"
    state: absent
  when: provision_mesh_found.stored | length > 0

# Ubuntu's AppArmor profile lets wg open files only in /etc/wireguard.
- name: Generate the host's WireGuard key
  shell: |
    set -e
    umask 077
    mkdir -p /etc/wireguard
    cd /etc/wireguard
    wg genkey >provision.key
    wg pubkey <provision.key >provision.new
    sync provision.key provision.new
    mv provision.new provision.pub
  when: '"has-key" not in provision_mesh_inspected.stdout_lines'
  notify: reload the routed network

- name: Read the host's public key
  slurp:
    src: /etc/wireguard/provision.pub
  register: provision_mesh_key
  when: not ansible_check_mode or "has-key" in provision_mesh_inspected.stdout_lines

- name: Collect the host's tunnel settings
  set_fact:
    provision_mesh_profile: >-
      {{ {"node": provision_mesh_node | combine({"pathMtu": provision_mesh_node.pathMtu | int}),
      "generation": provision_mesh_stored.generation | default(0), "block": provision_mesh_stored.block | default("")} }}

- name: Assign address blocks
  set_fact:
    provision_mesh_plan: "{{ provision_mesh_planned }}"
  run_once: true

- any_errors_fatal: true
  block:
    - name: Check that a limited run changes no tunnel
      assert:
        that: not provision_mesh_plan.changed
        fail_msg: >-
          The key, address, port or pool of {{ provision_mesh_plan.changed | join(", ") }} has changed, and this run excludes
          {{ provision_mesh_left_out | join(", ") }}. Run it for all hosts first, at least with --tags firewall
        quiet: true
      when: provision_mesh_left_out | length > 0

    - name: Check that the host's key and block are its own
      assert:
        that:
          - provision_mesh_record.hosts.values() | selectattr("key", "equalto", provision_mesh_profile.node.key) | list | length == 1
          - provision_mesh_profile.block in ["", provision_mesh_block]
        fail_msg: |-
          Another host has the WireGuard key or the address block of {{ inventory_hostname }}. One is a clone, or has returned after its removal
          fix: on that host, stop the containers and run: bash {{ provision_mesh_directory }}/network.sh remove
        quiet: true

- import_tasks: write-peers.yml

- name: Write the routed network's rules and settings
  template:
    src: "{{ item }}.j2"
    dest: "{{ provision_mesh_directory }}/{{ item }}"
    mode: "0644"
  loop: [rules.nft, settings]
  notify: reload the routed network

- name: Install the routed network's script and units
  copy:
    src: "{{ item | basename }}"
    dest: "{{ item }}"
    mode: "0644"
  loop:
    - "{{ provision_mesh_directory }}/network.sh"
    - /etc/systemd/system/provision-network.service
    - /etc/systemd/system/provision-wireguard.service
  notify: restart the routed network

- name: Let haproxy-bridge load nftables rules
  copy:
    content: |
      # Written by provision (role cluster-network); changes here are overwritten.
      [Service]
      CapabilityBoundingSet=CAP_NET_ADMIN
    dest: "{{ provision_mesh_drop_in }}"
    mode: "0644"
  notify: restart haproxy-bridge for the routed network
  when: provision_mesh_is_agent

# Also while ufw is inactive: enabling it later would cut every tunnel. rules.nft keeps other hosts from the UDP port.
- name: Allow the routed network through ufw
  command:
    argv: [bash, "{{ provision_mesh_directory }}/network.sh", ufw, "{{ cluster_network_port }}"]
  when: '"ufw-lacks-rule " ~ provision_mesh_pool in provision_mesh_lines'

- block:
    - name: Start the routed network
      systemd:
        name: provision-network
        state: started
        enabled: true
      register: provision_mesh_service
  rescue:
    - import_tasks: ../../base/tasks/why-not.yml
      vars: {daemon_unit: provision-network}

- name: Apply the routed network's changes
  meta: flush_handlers

- name: Probe the new tunnels
  command:
    argv: [bash, "{{ provision_mesh_directory }}/network.sh", probe]
    stdin: "{{ provision_mesh_unproven | join('\n') }}"
  register: provision_mesh_probed
  changed_when: false
  when: not ansible_check_mode and provision_mesh_unproven | length > 0

- name: Check that the new tunnels work
  assert:
    that: provision_mesh_probed.stdout | default("") == ""
    fail_msg: |-
      {{ inventory_hostname }} cannot reach {{ provision_mesh_probed.stdout_lines | default([]) | sort | join(", ") }} through WireGuard
      fix: allow UDP port {{ cluster_network_port }} between the cluster's hosts (security group, firewall), and all input on the interface provision-wg
    quiet: true
  any_errors_fatal: true

- name: Enable the routed network in haproxy-bridge
  copy:
    content: "{{ provision_mesh_bridge_settings | to_nice_json }}\n"
    dest: "{{ provision_mesh_bridge_file }}"
    mode: "0644"

- name: Enable the routed network for new containers
  copy:
    content: "{{ {'format': 1, 'block': provision_mesh_block, 'mtu': provision_mesh_mtu | int} | to_nice_json }}\n"
    dest: "{{ provision_mesh_directory }}/agent.json"
    mode: "0644"
  when: provision_mesh_is_agent
