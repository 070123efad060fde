- name: Install the control service
  copy:
    src: provision_database
    dest: /usr/local/lib/provision-database/
    mode: "0644"
    directory_mode: "0755"
  register: provision_db_program

- name: Install the provision-database command
  copy:
    src: provision-database.sh
    dest: /usr/local/sbin/provision-database
    mode: "0755"

- name: Check the PostgreSQL settings and extensions
  command:
    argv: [/usr/local/sbin/provision-database, check-settings]
    stdin: >-
      {{ {"majorVersion": provision_db_version, "ownParameters": provision_db_own_parameters, "extensions": cluster_database_extensions} | to_json }}
    read_only: true
  any_errors_fatal: true

- name: Create the data directories
  file:
    path: "{{ cluster_database_dir }}{{ item }}"
    state: directory
    owner: "{{ provision_db_user }}"
    group: "{{ provision_db_user }}"
    mode: "0700"
  loop: ["", /sockets, /pgbackrest, /pgbackrest/conf.d]

- name: Create the directories of the extensions' scripts
  file:
    path: "{{ provision_db_etc }}/extensions/{{ item }}"
    state: directory
    mode: "0755"
  loop: "{{ [''] + cluster_database_extensions }}"

- name: Let owners fill the extensions' tables
  copy:
    src: after-create.sql
    dest: "{{ provision_db_etc }}/extensions/{{ item }}/"
    mode: "0644"
  loop: "{{ cluster_database_extensions }}"

- name: Prepare the shared directory of the database backups
  include_tasks: shared-directory.yml
  when: provision_db_location.startswith("/")

- name: Derive the key of the database backups
  set_fact:
    provision_db_key: "k{{ provision_db_key_now }}"
  run_once: true
  no_log: true

- name: Configure the control service
  copy:
    content: "{{ provision_db_settings | to_nice_json }}\n"
    dest: "{{ provision_db_etc }}/settings.json"
    group: "{{ provision_db_user }}"
    mode: "0640"
  diff: false
  register: provision_db_configured

- name: Configure Patroni
  template:
    src: patroni.yml.j2
    dest: "{{ provision_db_etc }}/patroni.yml"
    mode: "0644"
  register: provision_db_patroni_configured

- name: Install the database units
  template:
    src: "{{ item }}.service.j2"
    dest: /etc/systemd/system/{{ item }}.service
    mode: "0644"
  loop: [provision-patroni, provision-database]
  register: provision_db_units

- name: Start the control service
  systemd:
    name: provision-database
    state: "{{ 'restarted' if [provision_db_program, provision_db_configured, provision_db_units, provision_db_request] | select('changed') | list else 'started' }}"
    enabled: true
    daemon_reload: "{{ provision_db_units is changed }}"

- name: Reload Patroni
  command: systemctl {{ "try-restart" if provision_db_trust is changed else "try-reload-or-restart" }} provision-patroni
  when: provision_db_own.dataVersion and (provision_db_patroni_configured is changed or provision_db_request is changed)

# An empty host would create a new cluster if it found neither a primary nor a record of one in etcd.
- name: Start Patroni on the hosts with data
  include_tasks: start-patroni.yml
  when: inventory_hostname in (provision_db_with_data or provision_db_hosts[:1])

- name: Start Patroni on the new hosts
  include_tasks: start-patroni.yml
  when: inventory_hostname not in (provision_db_with_data or provision_db_hosts[:1])

- name: Restart Patroni with its new unit
  shell: |
    provision-database switchover --from {{ inventory_hostname | quote }} && systemctl restart provision-patroni && provision-database await-joined
  when: provision_db_own.hasPatroni and provision_db_own.dataVersion and provision_db_units.results[0] is changed
  throttle: 1
  any_errors_fatal: true

# Only the primary acts.
- name: Apply the PostgreSQL settings and check the backup repository
  command:
    argv: "{{ ['/usr/local/sbin/provision-database', 'configure'] + provision_db_hosts | select('in', ansible_play_hosts) | list }}"
  register: provision_db_applied
  changed_when: provision_db_applied.stdout != "" and (provision_db_applied.stdout | from_json).isChanged
  when: not ansible_check_mode

- name: Warn that the databases have no backups
  debug:
    msg: "Warning: the databases have no backups, because {{ (provision_db_applied.stdout | from_json).backupsDisabledBecause }}"
  when: provision_db_applied.stdout | default("") != "" and (provision_db_applied.stdout | from_json).backupsDisabledBecause
