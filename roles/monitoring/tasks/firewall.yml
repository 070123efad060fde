- name: Read the firewall's rules
  slurp:
    src: /etc/provision/firewall.nft
  register: monitoring_firewall
  failed_when: false

- when: monitoring_firewall.content is defined
  block:
    - name: Check that the firewall can close the monitoring ports
      assert:
        that: monitoring_etc in monitoring_firewall.content | b64decode
        fail_msg: This host's firewall is from an earlier version of Provision. Upgrade the cluster with provision INVENTORY
        quiet: true
      when: not ansible_check_mode

    - name: Close the monitoring ports to all but the masters
      template:
        src: firewall.nft.j2
        dest: "{{ monitoring_etc }}/firewall.nft"
        mode: "0644"
      register: monitoring_rules

    # Asks the kernel, so that a run after an interrupted one does not open the ports before the rules are loaded.
    - name: Compare the firewall with its rules
      command:
        argv: [sh, -c, "{{ lookup('file', role_path ~ '/../firewall/files/compare.sh') }}", sh, /etc/provision/firewall.nft]
        read_only: true
      register: monitoring_firewall_compared
      when: not ansible_check_mode

    - name: Reload the firewall
      command: systemctl reload-or-restart provision-firewall
      when: monitoring_rules is changed or monitoring_firewall_compared.stdout | default("") != ""
