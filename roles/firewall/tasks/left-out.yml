# For a run that has a daemon's role and not this one: a daemon whose port is changed would listen outside the firewall.
- when: firewall_before is not defined and cluster_access == "closed" and not ansible_check_mode
  # The other hosts would go on, and look for the daemon at its new port.
  any_errors_fatal: true
  block:
    - name: which ports are closed
      slurp:
        src: "{{ firewall_file }}"
      register: firewall_as_it_is
      failed_when: false

    - name: no daemon moves to a port that is open
      assert:
        that: not firewall_open_ports
        fail_msg: >-
          The firewall does not close port {{ firewall_open_ports | join(", ") }} yet, and this run leaves it out.
          Run all roles, or name firewall among the tags
        quiet: true
      when: firewall_as_it_is.content is defined
