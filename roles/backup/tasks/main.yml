- name: a backup is kept
  assert:
    that: backup_kept | int > 0
    fail_msg: backup_kept is {{ backup_kept }}, so that all backups would be removed. It takes a number of 1 or more
    quiet: true
  when: backup_is_on

- name: a place for backups
  file:
    path: "{{ backup_dir }}"
    state: directory
    # Definitions of apps hold passwords.
    mode: "0700"
  when: backup_is_on

- name: how a backup is made
  template:
    src: provision-backup.service.hbs
    dest: /etc/systemd/system/provision-backup.service
    mode: "0644"
  notify: systemd reads how a backup is made
  when: backup_is_on

- name: when a backup is made
  template:
    src: provision-backup.timer.hbs
    dest: /etc/systemd/system/provision-backup.timer
    mode: "0644"
    validate: >-
      sh -c 'systemd-analyze calendar "$(sed -n s/^OnCalendar=//p "$0")" || { echo backup_schedule is no time for systemd >&2; exit 1; }' %s
  register: backup_timer
  when: backup_is_on

- name: backups are made by themselves
  systemd:
    name: provision-backup.timer
    state: "{{ 'restarted' if backup_timer is changed else 'started' }}"
    enabled: true
  when: backup_is_on

- name: the timer, if there was one
  stat:
    path: /etc/systemd/system/provision-backup.timer
  register: backup_timer_found
  when: not backup_is_on

- name: no backups by themselves
  systemd:
    name: provision-backup.timer
    state: stopped
    enabled: false
  when: not backup_is_on and backup_timer_found.stat.exists
