- name: Install archive tools for the fetcher
  apt:
    name:
      - bzip2
      # For moving and backing up volumes.
      - rsync
      - unzip
      - xz-utils
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"
  when: scheduler_source == "builtin"

- include_tasks: ../../backup/tasks/agent.yml
  when: backup_repository | default("") != ""

- include_tasks: map-count.yml
  when: scheduler_source == "builtin"

- include_tasks: package-layout.yml
  when: scheduler_source == "package"

- name: Read the current work directory
  slurp:
    src: /etc/{{ mesos_slave_unit }}/work_dir
  register: mesos_slave_before
  failed_when: false

# In another folder it begins as a new slave: its tasks would run on unseen, beside those that replace them.
- name: Check that no tasks use the previous work directory
  command:
    argv:
      - sh
      - -c
      - |
        [ "$0" -ef "$1" ] && exit 0
        if ls -d "$0"/volumes/roles/*/*/ >/dev/null 2>&1 && [ ! -e "$1/volumes/reservations.json" ]; then
          echo "$0/volumes contains persistent volumes. Stop the agent and move that directory to $1/volumes before changing work_dir" >&2
          exit 1
        fi
        ls "$0"/meta/tasks/*/*.json >/dev/null 2>&1 || ls "$0"/meta/executors/*/*.json >/dev/null 2>&1 || exit 0
        echo "Changing work_dir to $1 would orphan the tasks recorded in $0. Stop them first, while the agent is running:" >&2
        echo "provision stop mesos-slave -l $2 moves them to other agents; if there are none, scale their apps to 0" >&2
        exit 1
      - "{{ mesos_slave_work_dir_before }}"
      - "{{ mesos_slave_work_dir_now }}"
      - "{{ inventory_hostname }}"
  vars:
    mesos_slave_work_dir_before: "{{ mesos_slave_before.content | default('') | b64decode | trim }}"
    mesos_slave_work_dir_now: "{{ mesos_slave_all_flags.work_dir | default('') }}"
  changed_when: false
  check_mode: false
  when: mesos_slave_work_dir_before not in ["", mesos_slave_work_dir_now]

- name: Create the agent's directories
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - /etc/{{ mesos_slave_unit }}
    - /etc/{{ mesos_slave_unit }}/attributes
    - "{{ mesos_slave_work_dir }}"

- name: Write the agent's environment file
  template:
    src: mesos-slave.default.hbs
    dest: /etc/default/{{ mesos_slave_unit }}
    mode: "0644"
  notify: restart mesos-slave

# On a master the masters' play has written those files, and no handler of this role was there to hear of it.
- name: Record checksums of the shared Mesos settings
  copy:
    content: "{{ mesos_zk_file.checksum }} {{ mesos_shared_file.checksum }}\n"
    dest: /etc/{{ mesos_slave_unit }}{{ '/' if scheduler_source == 'builtin' else '' }}.shared
    # mesos_zk may hold a password.
    mode: "0600"
  diff: false
  notify: restart mesos-slave
  when: inventory_hostname in groups["mesos_masters"]

# Their own flags say it: variables of another play are not seen here, nor facts of hosts that the run leaves out.
- name: Look up the masters' advertised addresses
  command:
    argv:
      - sh
      - -c
      - |
        exec 2>/dev/null
        cd /etc/mesos-master || exit 0
        echo "$(cat advertise_ip || cat ip):$(cat advertise_port || cat port || sed -n 's/^PORT=//p' /etc/default/mesos-master)"
    read_only: true
  delegate_to: "{{ item }}"
  loop: "{{ mesos_slave_masters_to_ask }}"
  register: mesos_slave_masters_said
  run_once: true
  ignore_unreachable: true
  failed_when: false
  check_mode: false
  when: mesos_tls_dir != ""

- name: Read the current list of masters
  slurp:
    src: /etc/mesos/masters
  register: mesos_slave_masters_before
  failed_when: false
  when: mesos_tls_dir != "" and mesos_slave_masters_heard | length < groups["mesos_masters"] | length

- name: Write the list of masters
  copy:
    content: "{{ mesos_slave_masters | join(',') }}\n"
    dest: /etc/mesos/masters
    mode: "0644"
  notify: restart mesos-slave
  when: mesos_tls_dir != ""

- name: Remove the list of masters when TLS is off
  file:
    path: /etc/mesos/masters
    state: absent
  notify: restart mesos-slave
  when: mesos_tls_dir == ""

- import_tasks: ../../mesos-common/tasks/taken-back.yml
  vars:
    flags_folder: /etc/{{ mesos_slave_unit }}
    flags_wanted: >-
      {{ mesos_slave_all_flags | list
      + mesos_slave_attributes | map('regex_replace', '^', 'attributes/') | list }}
    flags_handler: restart mesos-slave
    flags_packaged: "{{ scheduler_source == 'package' }}"

- name: Write the agent's flags
  copy:
    content: "{{ mesos_slave_all_flags[item] }}\n"
    dest: "/etc/{{ mesos_slave_unit }}/{{ item }}"
    # Some hold passwords.
    mode: "0640"
  diff: >-
    {{ item is not search('credential|environment|docker_config')
    and '@' not in mesos_slave_all_flags[item] | string }}
  # Names alone: --json tells the items.
  loop: "{{ mesos_slave_all_flags | list }}"
  notify: restart mesos-slave

- name: Write the agent's attributes
  copy:
    content: "{{ item.value }}\n"
    dest: "/etc/{{ mesos_slave_unit }}/attributes/{{ item.key }}"
    mode: "0644"
  loop: "{{ mesos_slave_attributes | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  notify: restart mesos-slave

- name: Remove the resource override
  file:
    path: /etc/{{ mesos_slave_unit }}/resources
    state: absent
  when: mesos_slave_resources == "" and "resources" not in mesos_slave_all_flags
  notify: restart mesos-slave

- name: Write the agent's resources
  copy:
    content: "{{ mesos_slave_resources }}\n"
    dest: /etc/{{ mesos_slave_unit }}/resources
    mode: "0644"
  when: mesos_slave_resources != ""
  notify: restart mesos-slave

- name: Install the script that stops tasks blocking a daemon's port
  template:
    src: free-ports.hbs
    dest: /usr/local/sbin/provision-free-ports
    mode: "0755"
  when: ansible_service_mgr == "systemd"

- name: Create drop-in directories for colocated services
  file:
    path: "/etc/systemd/system/{{ item.key }}.service.d"
    state: directory
    mode: "0755"
  loop: "{{ mesos_slave_neighbours | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  when: ansible_service_mgr == "systemd"

- name: Configure other daemons to stop tasks that block their ports
  copy:
    content: |
      # Written by provision (role mesos-slave); changes here are overwritten.
      [Service]
      ExecStartPre=-+/usr/local/sbin/provision-free-ports {{ item.value | join(" ") }}
      {% if item.key == "haproxy" and mesos_slave_front_ports %}
      # A HAProxy that fails to load a file gives up its ports for a moment.
      ExecReload=-+/usr/local/sbin/provision-free-ports {{ mesos_slave_front_ports | join(" ") }}
      {% endif %}
    dest: "/etc/systemd/system/{{ item.key }}.service.d/free-ports.conf"
    mode: "0644"
  loop: "{{ mesos_slave_neighbours | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  notify: systemd reads what the services beside the slave do first
  when: ansible_service_mgr == "systemd"

# The mesos-slave unit starts it.
- name: Install the unit that stops tasks at host shutdown
  template:
    src: mesos-tasks.service.hbs
    dest: /etc/systemd/system/mesos-tasks.service
    mode: "0644"
  notify:
    - systemd reads what the services beside the slave do first
    - restart mesos-slave
  when: scheduler_source == "builtin"

- name: Install the mesos-slave unit
  template:
    src: mesos-slave.service.hbs
    dest: /etc/systemd/system/mesos-slave.service
    mode: "0644"
  notify: restart mesos-slave
  when: scheduler_source == "builtin"

- name: Install the mesos-slave Upstart job
  template:
    src: mesos-slave.upstart.hbs
    dest: /etc/init/mesos-slave.conf
    mode: "0644"
  notify: restart mesos-slave
  when: scheduler_source == "package" and ansible_service_mgr == "upstart"

- name: Disable the packaged master on agents
  service:
    name: mesos-master
    state: stopped
    enabled: false
  when: scheduler_source == "package" and inventory_hostname not in groups["mesos_masters"]

- name: Enable mesos-slave at boot
  systemd:
    name: "{{ mesos_slave_unit }}"
    enabled: true
  when: ansible_service_mgr == "systemd"

- name: Start mesos-slave
  systemd:
    name: "{{ mesos_slave_unit }}"
    state: started
  register: mesos_slave_service
  when: ansible_service_mgr == "systemd"

- name: Start mesos-slave (Upstart)
  service:
    name: "{{ mesos_slave_unit }}"
    state: started
  when: ansible_service_mgr != "systemd"

# It is asked below, at the port that its files name now.
- name: Apply pending changes if mesos-slave has crashed
  meta: flush_handlers
  when: mesos_slave_service.status.NRestarts | default(0) | int > 0

# One that cannot work ends and is started again and again: it must not count as running.
- import_tasks: answers.yml
  when: >-
    not ansible_check_mode and
    (mesos_slave_service is changed or mesos_slave_service.status.NRestarts | default(0) | int > 0)
