# Chooses the addresses, and refuses what cannot work. Changes nothing.
- name: Gather the facts of the database hosts
  setup:
  when: provision_db_is_voter and ansible_distribution is not defined

- import_tasks: ../../base/tasks/load-addresses.yml

- name: Check that a master can sign the databases' certificates
  assert:
    that: provision_db_masters | intersect(ansible_play_hosts) | length > 0
    fail_msg: The database hosts need a master, and none is left in this run. Repair the masters first
    quiet: true
  run_once: true
  any_errors_fatal: true

- name: Inspect the database hosts
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'inspect.sh') }}"
      - sh
      - "{{ cluster_database_dir }}"
      - "{{ provision_db_nodes[provision_db_masters[0]].address | default(provision_db_masters[0]) }}"
    read_only: true
  register: provision_db_inspected
  check_mode: false

- name: Collect the state of the database hosts
  set_fact:
    provision_db_seen: "{{ provision_db_seen_now }}"
  run_once: true

- name: Choose the addresses of the database hosts
  set_fact:
    provision_db_addresses: "{{ provision_db_planned_addresses }}"
  run_once: true

- name: Check that the database hosts can work together
  assert:
    that: provision_db_problem == ""
    fail_msg: "{{ provision_db_problem }}"
    quiet: true
  vars:
    provision_db_problem: "{{ lookup('template', 'problem.j2') | trim }}"
  any_errors_fatal: true
