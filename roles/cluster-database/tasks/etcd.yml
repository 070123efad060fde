- name: Install the etcd unit
  template:
    src: provision-etcd.service.j2
    dest: /etc/systemd/system/provision-etcd.service
    mode: "0644"
  register: provision_db_etcd_unit

- name: Load the etcd unit
  systemd:
    daemon_reload: true
  when: provision_db_etcd_unit is changed

# All members need the new CA before any can reach another.
- name: Restart etcd with a new CA
  command: systemctl restart --no-block provision-etcd
  when: provision_db_trust is changed and provision_db_own.hasEtcd

- name: Start the members of etcd
  command: systemctl start --no-block provision-etcd
  changed_when: false
  when: provision_db_own.hasEtcd

- name: Check that etcd can be reset
  assert:
    that: not provision_db_absent and provision_db_with_data | length <= 1
    fail_msg: cluster_database_reset_etcd needs all database hosts and the witness, and only one host with data. Run without it
    quiet: true
  when: cluster_database_reset_etcd | bool

- name: Join etcd
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'join-etcd.sh') }}"
      - sh
      - "{{ 'new' if provision_db_is_new or cluster_database_reset_etcd | bool else 'existing' }}"
      - "{{ inventory_hostname }}"
      - "{% for host, netloc in provision_db_netlocs.items() %}{{ host }}=https://{{ netloc }}:{{ provision_db_ports.peer }}{{ '' if loop.last else ',' }}{% endfor %}"
      - "{% for host, netloc in provision_db_netlocs.items() if host != inventory_hostname %}https://{{ netloc }}:{{ provision_db_ports.etcd }}{{ '' if loop.last else ',' }}{% endfor %}"
  register: provision_db_joined
  changed_when: provision_db_joined.stdout != ""
  throttle: 1
  any_errors_fatal: true

# A member is ready only with a majority, so none may wait for its turn.
- name: Start a new etcd
  command: systemctl start --no-block provision-etcd
  when: provision_db_joined is changed

- name: Start etcd
  systemd:
    name: provision-etcd
    state: "{{ 'restarted' if provision_db_etcd_unit is changed and provision_db_joined is not changed else 'started' }}"
    enabled: true
  throttle: 1
  any_errors_fatal: true
