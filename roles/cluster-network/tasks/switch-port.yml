# A host that has its tunnels holds the port. ufw gets its rule later in the run. The probe of the tunnels covers both.
- check_mode: false
  any_errors_fatal: true
  module_defaults: {command: {expand_argument_vars: false}}
  vars:
    provision_switch_probe: [perl, -e, "{{ lookup('file', 'udp-probe.pl') }}", "{{ cluster_network_port | string }}"]
  block:
    - name: Listen on the UDP port
      command:
        argv: "{{ provision_switch_probe + ['listen', provision_mesh_node.address] }}"
      register: provision_switch_listener
      changed_when: false
      when: not provision_mesh_stored and provision_mesh_node.address | ipv4

    - name: Send a datagram to every host
      command:
        argv: >-
          {{ provision_switch_probe + ["send", inventory_hostname] + ansible_play_hosts | reject("equalto", inventory_hostname)
          | map("extract", hostvars) | map(attribute="provision_switch_listener.stdout", default="") | select | list }}
      changed_when: false

    - name: List the hosts whose datagram arrived
      command:
        argv: "{{ provision_switch_probe + ['report'] }}"
      register: provision_switch_senders
      changed_when: false
      when: provision_switch_listener.stdout | default("") != ""

    - name: Check that the UDP port is open
      vars:
        provision_switch_blocked: "{{ ansible_play_hosts | difference(provision_switch_senders.stdout_lines + [inventory_hostname]) | sort }}"
      assert:
        that: not provision_switch_blocked
        fail_msg: |-
          {{ provision_switch_blocked | join(", ") }} cannot reach UDP port {{ cluster_network_port }} of {{ inventory_hostname }}, which the routed network needs. The switch has not started
          fix: allow UDP port {{ cluster_network_port }} between all of the cluster's hosts (security group, firewall), or set cluster_network_port to an open one. Then run again
        quiet: true
      when: provision_switch_senders is not skipped
