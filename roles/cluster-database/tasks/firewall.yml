# A database host need not be in the cluster's firewall, so the role has a table of its own.
- name: Create the databases' configuration directory
  file:
    path: "{{ provision_db_etc }}"
    state: directory
    mode: "0755"

- when: cluster_access | default("closed") == "closed"
  block:
    - name: Read the addresses that the cluster admits
      slurp:
        src: /etc/provision/firewall.nft
      delegate_to: "{{ provision_db_signer }}"
      run_once: true
      register: provision_db_admitted
      failed_when: provision_db_admitted.content is not defined and not ansible_check_mode

    - name: Install nftables on the database hosts
      apt:
        name: nftables
        install_recommends: false
        cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"
      when: inventory_hostname not in provision_db_masters + provision_db_agents

    - name: Write the databases' firewall rules
      template:
        src: firewall.nft.j2
        dest: "{{ provision_db_etc }}/firewall.nft"
        mode: "0644"
      register: provision_db_rules

    - name: Install the databases' firewall unit
      copy:
        src: provision-database-firewall.service
        dest: /etc/systemd/system/
        mode: "0644"
      register: provision_db_firewall_unit

    - name: Start the databases' firewall
      systemd:
        name: provision-database-firewall
        state: "{{ 'restarted' if provision_db_rules is changed or provision_db_firewall_unit is changed else 'started' }}"
        enabled: true
        daemon_reload: "{{ provision_db_firewall_unit is changed }}"
      when: provision_db_own.record or not ansible_check_mode

- name: Remove the databases' firewall
  shell: |
    systemctl disable --now provision-database-firewall && nft delete table inet provision_database
    rm {{ provision_db_etc }}/firewall.nft
  args:
    removes: "{{ provision_db_etc }}/firewall.nft"
  when: cluster_access | default("closed") != "closed"
