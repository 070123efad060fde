- name: Validate backup_kept
  assert:
    that: backup_kept | int > 0
    fail_msg: >-
      backup_kept is {{ backup_kept }}, which would delete all backups. Set it to 1 or more
    quiet: true
  when: backup_is_on

- name: Create the backup directory
  file:
    path: "{{ backup_dir }}"
    state: directory
    # Definitions of apps hold passwords.
    mode: "0700"
  when: backup_is_on

- name: Install the backup service
  template:
    src: provision-backup.service.hbs
    dest: /etc/systemd/system/provision-backup.service
    mode: "0644"
  notify: systemd reads how a backup is made
  when: backup_is_on

- name: Install the backup timer
  template:
    src: provision-backup.timer.hbs
    dest: /etc/systemd/system/provision-backup.timer
    mode: "0644"
    validate: >-
      sh -c 'systemd-analyze calendar "$(sed -n s/^OnCalendar=//p "$0")" || { echo backup_schedule is not a valid systemd calendar expression >&2; exit 1; }' %s
  register: backup_timer
  when: backup_is_on

- name: Start the backup timer
  systemd:
    name: provision-backup.timer
    state: "{{ 'restarted' if backup_timer is changed else 'started' }}"
    enabled: true
  when: backup_is_on

- name: Check for a backup timer
  stat:
    path: /etc/systemd/system/provision-backup.timer
  register: backup_timer_found
  when: not backup_is_on

- name: Disable the backup timer
  systemd:
    name: provision-backup.timer
    state: stopped
    enabled: false
  when: not backup_is_on and backup_timer_found.stat.exists

- include_tasks: repository.yml
  when: backup_repository != ""

- name: Write the settings for the built-in repository
  template:
    src: backup.json.j2
    dest: "{{ backup_settings_file }}"
    group: marathon
    mode: "0640"
  diff: false
  when: backup_has_repository and backup_repository == ""

- include_tasks: upload.yml
  when: backup_has_repository

- name: Remove the repository's settings
  file:
    path: "{{ backup_settings_file }}"
    state: absent
  register: backup_settings_removed
  when: not backup_has_repository

- name: Disable the upload timer
  systemd:
    name: provision-backup-upload.timer
    state: stopped
    enabled: false
  when: backup_settings_removed is changed
