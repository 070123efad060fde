- name: Look for the firewall that closes the backup stores' port
  stat:
    path: /etc/provision/firewall.nft
  register: backup_store_firewall

# The same on every host, so that a store can move without a change.
- name: Close the backup stores' port to outsiders and containers
  copy:
    content: |
      # Written by provision (role backup-store); changes here are overwritten.
      add rule inet provision input tcp dport {{ backup_store_port }} jump members_only
      add rule inet provision forward ip daddr @members tcp dport {{ backup_store_port }} jump members_only
      add rule inet provision forward ip6 daddr @members6 tcp dport {{ backup_store_port }} jump members_only
    dest: "{{ backup_store_etc }}/firewall.nft"
    mode: "0644"
  register: backup_store_rules

# An interrupted run leaves rules that are not loaded. The firewall role finds and loads those.
- name: Load the rules for the backup stores' port
  command: systemctl reload-or-restart provision-firewall
  when: backup_store_firewall.stat.exists and backup_store_rules is changed
