- name: Look for the built-in backup repository
  command:
    argv: [sh, -c, "{{ lookup('file', 'inspect.sh') }}", sh, "{{ backup_store_file }}", "{{ backup_store_dir }}", "{{ backup_store_former_file }}"]
    read_only: true
  register: backup_store_inspected
  check_mode: false
  no_log: true

- name: Look for the built-in backup repository on masters outside this run
  command:
    argv: [sh, -c, "{{ lookup('file', 'inspect.sh') }}", sh, "{{ backup_store_masters_file }}", "{{ backup_store_dir }}"]
    read_only: true
  delegate_to: "{{ item }}"
  loop: "{{ [] if backup_store_records_here else backup_store_masters | difference(ansible_play_hosts_all) }}"
  vars:
    backup_store_records_here: >-
      {{ backup_store_masters | intersect(ansible_play_hosts) | map("extract", hostvars, "backup_store_inspected")
      | map(attribute="stdout") | map("from_json") | map(attribute="record") | select | list }}
  run_once: true
  register: backup_store_elsewhere
  check_mode: false
  ignore_unreachable: true
  no_log: true

- name: Choose the hosts that store backups
  set_fact:
    backup_store_plan: "{{ backup_store_planned }}"
  run_once: true

- name: Report that the backup repository is missing
  debug:
    msg: "Warning: no backup repository was found, and only a run that reaches all hosts creates one."
  run_once: true
  when: backup_store_plan.isPostponed and backup_store_enabled | bool and not ansible_check_mode

- name: Set up the built-in backup repository
  include_tasks: enable.yml
  when: backup_store_plan.isWanted and (backup_store_enabled | bool or backup_store_plan.hasPassword)
