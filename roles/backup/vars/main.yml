backup_is_on: "{{ backup_schedule != '' and ansible_service_mgr == 'systemd' }}"
backup_settings_file: "{{ (marathon_extra_flags | default({})).backup_settings_file | default('/etc/marathon/backup.json') }}"
# The backup-store role provides the repository if the inventory names none.
backup_has_repository: >-
  {{ backup_repository != "" or (backup_store_enabled | default(true) | bool and scheduler_source | default("builtin") == "builtin"
  and marathon_source | default("builtin") == "builtin") }}
provision_restic_has_format_2: "{{ lookup('template', 'has-format-2.j2') | trim }}"
