- name: Look for the monitoring programs
  stat:
    path: /usr/bin/{{ item }}
    get_checksum: false
  loop: "{{ monitoring_programs.values() | list }}"
  register: monitoring_files

# A package starts its own service, which is open to everyone and takes HAProxy's port 9090. A package that was installed
# before keeps its service.
- name: Mask the services of the packages to be installed
  file:
    src: /dev/null
    dest: /etc/systemd/system/{{ item }}.service
    state: link
    follow: false
  loop: "{{ monitoring_missing }}"

# The node exporter reads the state of services through D-Bus.
- name: Install the monitoring packages
  apt:
    name: "{{ monitoring_programs.values() | list + ['dbus'] }}"
    install_recommends: false
    lock_timeout: 900
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: Create the monitoring group
  group:
    name: "{{ monitoring_user }}"
    system: true

- name: Create the monitoring user
  user:
    name: "{{ monitoring_user }}"
    group: "{{ monitoring_user }}"
    system: true
    home: /nonexistent
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the monitoring configuration directories
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: ["{{ monitoring_etc }}", "{{ monitoring_etc }}/textfile", "{{ monitoring_bridge_file | dirname }}"]
