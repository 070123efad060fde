# These only warn: the host can still run apps, and a backup that fails there reports the same cause.
- name: Read restic's version
  command:
    cmd: restic version
    read_only: true
  register: provision_restic_version
  changed_when: false
  failed_when: false
  check_mode: false

- name: Check a restic before 0.14
  vars:
    provision_restic_minor: "{{ (provision_restic_version.stdout | default('') | regex_findall('^restic 0[.]([0-9]+)') + [99]) | first }}"
    provision_restic_fix: Install restic 0.14 or later as /usr/local/bin/restic, or upgrade the operating system
  when: provision_restic_minor | int < 14
  block:
    - name: Warn about an unsupported restic
      debug:
        msg: >-
          Warning: {{ inventory_hostname }} has restic 0.{{ provision_restic_minor }}, but backups and restores need 0.11 or
          later. {{ provision_restic_fix }}
      when: provision_restic_minor | int < 11

    - name: Read the backup repository's format
      command: "{{ scheduler_runtime_home }}/bin/cluster-backup --show=format"
      delegate_to: "{{ (groups['mesos_masters'] | select('in', ansible_play_hosts) | list + groups['mesos_masters']) | first }}"
      register: provision_restic_format
      changed_when: false
      failed_when: false
      ignore_unreachable: true
      check_mode: false

    - name: Warn about a backup repository that is too new
      debug:
        msg: >-
          Warning: backups and restores fail on {{ inventory_hostname }}, because its restic 0.{{ provision_restic_minor }} cannot
          open a repository of format 2. {{ provision_restic_fix }}
      when: provision_restic_format.stdout | default("") == "2" or "unsupported repository version" in provision_restic_format.stderr | default("")
