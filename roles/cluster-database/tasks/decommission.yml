# Takes a leaving host out of the databases. The next run replaces it in etcd.
- name: Inspect the leaving host's databases
  command:
    argv: [sh, -c, "{{ lookup('file', 'inspect.sh') }}", sh, "{{ cluster_database_dir }}", 127.0.0.1]
    read_only: true
  register: provision_db_inspected
  check_mode: false

- include_tasks: retire.yml
  vars:
    provision_db_own: "{{ provision_db_inspected.stdout | from_json }}"
    provision_db_is_host: false
    provision_db_is_voter: false
    provision_db_is_new: false

- name: Remove the databases' keys
  file:
    path: "{{ provision_db_etc }}/{{ item }}"
    state: absent
  loop: [authority.pem, marathon, marathon.json]
