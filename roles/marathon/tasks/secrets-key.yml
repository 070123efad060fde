# Gives each master every key that any master has. No key is ever removed or replaced. Marathon reads the file on each use,
# so it needs no restart.
- name: Read the secrets key
  command:
    argv: "{{ marathon_read_keys }}"
    read_only: true
  register: marathon_own_keys
  check_mode: false
  no_log: true

- name: Read the secrets key on masters outside this run
  command:
    argv: "{{ marathon_read_keys }}"
  delegate_to: "{{ item }}"
  loop: "{{ marathon_other_masters }}"
  run_once: true
  register: marathon_other_keys
  changed_when: false
  check_mode: false
  ignore_unreachable: true
  no_log: true

# A master that is absent may hold the key, or could become the leader without the new one.
- name: Generate the secrets key
  shell: echo "provision-secrets-key-1 $(date -u +%FT%TZ) $(head -c 32 /dev/urandom | base64)"
  run_once: true
  register: marathon_new_key
  changed_when: false
  check_mode: false
  no_log: true
  when: marathon_found_keys | length == 0 and marathon_absent_masters | length == 0

- name: Report that the secrets key is missing
  debug:
    msg: >-
      No reachable master has a secrets key, and none was created because {{ marathon_absent_masters | join(", ") }} did not
      take part in this run. To use secrets, run again on all masters.
  run_once: true
  when: marathon_found_keys | length == 0 and marathon_absent_masters | length > 0

- name: Install the secrets key
  copy:
    content: "{{ marathon_key_lines | join(marathon_newline) }}\n"
    dest: "{{ marathon_key_file }}"
    group: "{{ marathon_group }}"
    mode: "0640"
  register: marathon_key_installed
  diff: false
  no_log: true
  when: marathon_own_keys is defined and marathon_key_lines | length > 0

# `provision doctor` reads this fact, because it cannot see the result of a no_log task.
- name: Record that the secrets key differed
  set_fact:
    hidden_file_changed: "{{ marathon_key_file }}"
  when: marathon_key_installed is changed and marathon_found_keys | length > 0
