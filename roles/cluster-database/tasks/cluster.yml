- name: Install the database packages
  include_tasks: install.yml
  when: provision_db_is_voter

# In check mode, a new host has neither the programs nor the user that the other tasks need.
- when: not ansible_check_mode or (provision_db_own.record and (provision_db_own.hasPatroni or not provision_db_is_host))
  block:
    - import_tasks: certificates.yml

    - name: Set up etcd
      include_tasks: etcd.yml
      when: provision_db_is_voter

    - name: Set up Patroni
      include_tasks: patroni.yml
      when: provision_db_is_host

    - name: Stop the database services of a host that has left the group
      include_tasks: retire.yml
      when: (provision_db_own.hasEtcd and not provision_db_is_voter) or (provision_db_own.hasPatroni and not provision_db_is_host)

    - name: Record the database hosts
      copy:
        content: "{{ {'format': 1, 'addresses': provision_db_addresses, 'directory': cluster_database_dir} | to_nice_json }}\n"
        dest: "{{ provision_db_etc }}/hosts.json"
        mode: "0644"

    - name: Tell Marathon where the databases are
      copy:
        content: "{{ provision_db_marathon_settings | to_nice_json }}\n"
        dest: "{{ (marathon_extra_flags | default({})).database_settings_file | default(provision_db_etc ~ '/marathon.json') }}"
        mode: "0644"
      when: inventory_hostname in provision_db_masters and provision_db_hosts | intersect(ansible_play_hosts) | length > 0
