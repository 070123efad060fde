- name: Validate backup_password
  assert:
    that: backup_password | string | length >= 12
    fail_msg: >-
      backup_repository needs a backup_password of at least 12 characters. Generate one with openssl rand -hex 24, and keep
      a copy outside the cluster: no backup can be read without it
    quiet: true

- name: Check that the daemons are built in
  assert:
    that: scheduler_source | default("builtin") == "builtin" and marathon_source | default("builtin") == "builtin"
    fail_msg: backup_repository needs the built-in Mesos and Marathon. Unset it
    quiet: true

- import_tasks: restic.yml

# The check creates the repositories. If it fails, the previous settings stay in use.
- name: Check the backup repository and write its settings
  template:
    src: backup.json.j2
    dest: "{{ backup_settings_file }}"
    group: marathon
    mode: "0640"
    validate: "{{ scheduler_runtime_home }}/bin/cluster-backup --prepare=%s{{ '' if provision_restic_has_format_2 | bool else ' --format=1' }}"
  diff: false
  throttle: 1
  register: provision_backup_settings

- import_tasks: reachable.yml

- import_tasks: restic-version.yml

- include_tasks: shared-directory.yml
  when: backup_repository.startswith("/")
