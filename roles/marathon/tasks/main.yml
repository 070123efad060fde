- import_tasks: ../../mesos-common/tasks/reachable.yml
  vars:
    reachable_name: marathon_zk
    reachable_urls: ["{{ marathon_zk }}"]
    reachable_own_port: "{{ zookeeper_client_port | default(2181) }}"

# The inventory check cannot know that TLS stayed off because ZooKeeper is too old.
- name: Check that marathon_public_api_host can require a login
  assert:
    that: marathon_source == "builtin" and mesos_tls_dir != ""
    fail_msg: >-
      marathon_public_api_host needs the built-in Marathon and cluster TLS, because logins do: set cluster_tls to true, or remove
      marathon_public_api_host
    quiet: true
  when: marathon_ingress_api_host != ""

# For a run without the firewall role, which sets provision_mesh_obstacle.
- name: Check that the routed network is set up
  command:
    argv:
      - sh
      - -c
      - '[ -e /etc/haproxy/bridge.d/network.json ] || cat /etc/provision/network/obstacle 2>/dev/null || echo "$0"'
      - the bundled firewall role has not set up the routed network; run all roles, or add firewall to --tags
    read_only: true
  register: marathon_stored_obstacle
  check_mode: false
  when: marathon_source == "builtin" and provision_mesh_obstacle is not defined

- name: Install the Marathon package
  apt:
    name: "{{ marathon_package }}"
  when: marathon_source == "package"

# useradd makes none on hosts whose login.defs says USERGROUPS_ENAB no.
- name: Create the marathon group
  group:
    name: marathon
    system: true
  when: marathon_source == "builtin"

- name: Create the marathon user
  user:
    name: marathon
    group: marathon
    system: true
    create_home: false
    shell: /usr/sbin/nologin
  when: marathon_source == "builtin"

- name: Create Marathon's directories
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - /etc/marathon
    - /etc/marathon/conf

- import_tasks: secrets-key.yml
  when: marathon_source == "builtin"

- name: Let Marathon read the host certificate and users file
  file:
    path: "{{ mesos_tls_dir }}/{{ item }}"
    state: touch
    access_time: preserve
    modification_time: preserve
    group: marathon
    mode: "0640"
  loop: [host.pem, users]
  when: mesos_tls_dir != "" and not ansible_check_mode

- import_tasks: ../../mesos-common/tasks/taken-back.yml
  vars:
    flags_folder: /etc/marathon/conf
    flags_wanted: "{{ marathon_own_flags | combine(marathon_flags, marathon_extra_flags) | list }}"
    flags_handler: restart marathon
    flags_packaged: "{{ marathon_source == 'package' }}"

# Flags may be passwords (http_credentials): read by Marathon alone.
- name: Write Marathon's flags
  copy:
    content: "{{ (marathon_own_flags | combine(marathon_flags, marathon_extra_flags))[item] }}\n"
    dest: "/etc/marathon/conf/{{ item }}"
    group: "{{ marathon_group }}"
    mode: "0640"
  diff: >-
    {{ item is not search('credential|secret|password|endpoints|^(zk|master)$')
    and '@' not in (marathon_own_flags | combine(marathon_flags, marathon_extra_flags))[item] | string }}
  # Names alone: --json tells the items.
  loop: "{{ marathon_own_flags | combine(marathon_flags, marathon_extra_flags) | list }}"
  notify: restart marathon

- name: Write Marathon's environment file
  template:
    src: marathon.default.hbs
    dest: /etc/default/marathon
    group: "{{ marathon_group }}"
    mode: "0640"
  # A diff would also show the password that is taken out.
  diff: false
  notify: restart marathon

- name: Install the Marathon unit
  template:
    src: marathon.service.hbs
    dest: /etc/systemd/system/marathon.service
    mode: "0644"
  notify: restart marathon
  when: marathon_source == "builtin"

- name: Install the Marathon Upstart job
  template:
    src: marathon.upstart.hbs
    dest: /etc/init/marathon.conf
    mode: "0644"
  notify: restart marathon
  when: marathon_source == "package" and ansible_service_mgr == "upstart"

- name: Enable Marathon at boot
  systemd:
    name: marathon
    enabled: true
  when: ansible_service_mgr == "systemd"

- name: Start Marathon
  systemd:
    name: marathon
    state: started
  register: marathon_service
  when: ansible_service_mgr == "systemd"

- name: Start Marathon (Upstart)
  service:
    name: marathon
    state: started
  when: ansible_service_mgr != "systemd"

# It is asked below, at the port that its files name now.
- name: Apply pending changes if Marathon has crashed
  meta: flush_handlers
  when: marathon_service.status.NRestarts | default(0) | int > 0

# One that cannot work ends and is started again and again: it must not count as running.
- import_tasks: answers.yml
  when: >-
    not ansible_check_mode and
    (marathon_service is changed or marathon_service.status.NRestarts | default(0) | int > 0)
