- name: Let the database user enter the backup directory
  file:
    path: "{{ provision_db_location }}"
    state: directory
    mode: o+x

- name: Create the directory of the database backups
  file:
    path: "{{ provision_db_location }}/postgres"
    state: directory
    owner: "{{ provision_db_user }}"
    group: "{{ provision_db_user }}"
    mode: "0700"

- name: Mark the directory of the database backups
  shell:
    cmd: openssl rand -hex 16 >id
    chdir: "{{ provision_db_location }}/postgres"
    creates: "{{ provision_db_location }}/postgres/id"
  throttle: 1

- name: Read the mark of the backup directory
  stat:
    path: "{{ provision_db_location }}/postgres/id"
  register: provision_db_mark

- name: Check that the database hosts share the backup directory
  assert:
    that: provision_db_hosts | select("in", ansible_play_hosts) | map("extract", hostvars, ["provision_db_mark", "stat", "checksum"]) | unique | list | length == 1
    fail_msg: >-
      {{ provision_db_location }} is not the same directory on all database hosts, so a new primary would not find the
      backups. Mount one network file system there, or use an s3: location
    quiet: true
  when: not ansible_check_mode
