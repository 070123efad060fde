- name: Check the format of the backup stores' record
  assert:
    that: backup_store_plan.format == 1
    fail_msg: "{{ backup_store_file }} was written by a newer version of Provision. Upgrade Provision"
    quiet: true

- name: Check that backup_store_hosts names cluster hosts
  assert:
    that: backup_store_hosts | difference(backup_store_members) | length == 0
    fail_msg: >-
      backup_store_hosts lists {{ backup_store_hosts | difference(backup_store_members) | join(", ") }}, which is not a master
      or an agent in the inventory. Correct the list
    quiet: true

- name: Check that the password of the existing backups is known
  assert:
    that: backup_store_plan.hasPassword or backup_store_given_password | length >= 12 or not backup_store_plan.filled
    fail_msg: >-
      There are backups on {{ backup_store_plan.filled | join(", ") }}, but no reachable host has their password. Set
      backup_password to the one that provision backup --password printed. To start without them, move {{ backup_store_dir }} away there
    quiet: true

- import_tasks: ../../base/tasks/load-addresses.yml

- name: Choose the password of the built-in backup repository
  set_fact:
    backup_store_password: >-
      {{ backup_store_records | selectattr("password", "defined") | map(attribute="password") | first if backup_store_plan.hasPassword
      else backup_store_given_password if backup_store_given_password | length >= 12
      else lookup("password", "/dev/null length=32 chars=ascii_letters") }}
    backup_store_serving: "{{ backup_store_plan.stores + backup_store_plan.former }}"
  run_once: true
  no_log: true

- name: Create the backup stores' configuration directory
  file:
    path: "{{ backup_store_etc }}"
    state: directory
    mode: "0755"

- when: backup_store_enabled | bool
  block:
    - name: Install restic for the built-in backup repository
      apt:
        name: restic
        install_recommends: false
        cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"
        lock_timeout: 900

    - import_tasks: firewall.yml

    - name: Set up the backup stores
      include_tasks: store.yml
      when: backup_store_own.isMember and inventory_hostname in backup_store_serving

# Before the repository exists, so that an interrupted run cannot lose its password.
- import_tasks: record.yml

- name: Create the built-in backup repository, and copy it to new stores
  command: "{{ backup_store_programs }}/cluster-backup --stores=prepare{{ '' if backup_store_has_format_2 | bool else ' --format=1' }}"
  vars:
    backup_store_has_format_2: "{{ lookup('template', role_path ~ '/../backup/templates/has-format-2.j2') | trim }}"
  delegate_to: "{{ (backup_store_masters | select('in', ansible_play_hosts) | list + backup_store_masters) | first }}"
  run_once: true
  when: backup_store_plan.needsSync and backup_store_enabled | bool

- when: backup_store_plan.former | length > 0 and not ansible_check_mode
  block:
    - name: Drop the former backup stores
      set_fact:
        backup_store_serving: "{{ backup_store_plan.stores }}"

    - import_tasks: record.yml

- name: Stop the backup store on hosts that no longer have one
  include_tasks: retire.yml
  when: backup_store_own.hasSocket and (inventory_hostname not in backup_store_plan.stores or not backup_store_enabled | bool)

- name: Check the hosts' restic
  include_tasks: ../../backup/tasks/restic-version.yml
  vars:
    scheduler_runtime_home: "{{ scheduler_runtime_dir | default('/opt/provision') }}/current"
  when: backup_store_enabled | bool and backup_repository | default("") == ""
