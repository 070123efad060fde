- name: Start Patroni
  systemd:
    name: provision-patroni
    state: started
    enabled: true

- name: Wait until the host is the primary or a replica
  command: /usr/local/sbin/provision-database await-joined
  changed_when: false
  any_errors_fatal: true
  when: not ansible_check_mode
