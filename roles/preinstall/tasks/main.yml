- name: Check whether the host is new
  stat:
    path: "{{ item }}"
    get_checksum: false
    get_mime: false
    get_attributes: false
  loop: [/etc/mesos, /etc/default/mesos]
  register: preinstall_configured

# Existing hosts are left to the later plays, which upgrade the masters before the agents.
- name: Install software on new hosts
  include_tasks: install.yml
  when:
    - preinstall_configured is defined and not preinstall_configured.results | selectattr("stat.exists") | list
    - not ansible_skip_tags
    - ansible_service_mgr == "systemd" and not ansible_check_mode
