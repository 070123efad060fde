- import_tasks: ../../tls-common/tasks/main.yml

- name: Check that the daemons are built in
  assert:
    that: scheduler_source | default("builtin") == "builtin" and marathon_source | default("builtin") == "builtin"
    fail_msg: monitoring_enabled needs the built-in Mesos and Marathon. Unset it
    quiet: true

- name: Check that the distribution's packages are recent enough
  assert:
    that: ansible_distribution_version is version(needed.get(ansible_distribution, "0"), ">=") or not ansible_distribution_version[0].isdigit()
    fail_msg: >-
      Monitoring needs {{ ansible_distribution }} {{ needed.get(ansible_distribution) }} or later on
      {{ "masters" if monitoring_is_master else "agents" }}. Upgrade {{ inventory_hostname }}, or unset monitoring_enabled
    quiet: true
  vars:
    needed: "{{ {'Debian': '12', 'Ubuntu': '24.04' if monitoring_is_master else '22.04'} }}"
  when: ansible_distribution is defined

- name: Check that e-mail has both recipients and a server
  assert:
    that: (monitoring_email_to | length > 0) == (monitoring_smtp_url | length > 0)
    fail_msg: Set both monitoring_email_to and monitoring_smtp_url, or neither
    quiet: true
  when: monitoring_is_master

- import_tasks: install.yml

- name: Look for the servers on a former master
  stat:
    path: "{{ monitoring_etc }}/prometheus.yml"
  register: monitoring_former
  when: not monitoring_is_master

# Before the firewall reopens their ports.
- name: Remove the servers from a former master
  include_tasks: remove-units.yml
  vars:
    monitoring_removed_units: [provision-prometheus, provision-alertmanager]
  when: not monitoring_is_master and monitoring_former.stat.exists

- import_tasks: firewall.yml

- name: Link the bridge's metrics for the node exporter
  file:
    src: "{{ item }}"
    dest: "{{ monitoring_etc }}/textfile/{{ item | basename }}"
    state: link
    force: true
    follow: false
  loop: [/run/haproxy-bridge.prom, "{{ monitoring_bridge_settings.file }}"]
  when: monitoring_is_installed

- name: Let haproxy-bridge report requests and certificates
  copy:
    content: "{{ monitoring_bridge_settings | to_nice_json }}\n"
    dest: "{{ monitoring_bridge_file }}"
    mode: "0644"

- name: Configure Prometheus and Alertmanager
  include_tasks: servers.yml
  when: monitoring_is_master and monitoring_is_installed

- name: Install the monitoring units
  template:
    src: "{{ item }}.service.j2"
    dest: /etc/systemd/system/{{ item }}.service
    mode: "0644"
  loop: "{{ monitoring_programs | list }}"
  notify: restart monitoring

- name: Start the monitoring units
  systemd:
    name: "{{ item }}"
    state: started
    enabled: true
  loop: "{{ monitoring_programs | list }}"
  when: monitoring_is_installed

- meta: flush_handlers

- name: Wait for Prometheus and Alertmanager
  uri:
    url: http://127.0.0.1:{{ item }}/-/ready
    use_proxy: false
  loop: ["{{ monitoring_prometheus_port }}", "{{ monitoring_alertmanager_port }}"]
  register: monitoring_ready
  until: monitoring_ready.status == 200
  retries: 120
  delay: 1
  when: monitoring_is_master and not ansible_check_mode

# Last, so that the console never looks for servers that are not running yet.
- name: Tell Marathon where the servers are
  copy:
    content: "{{ monitoring_marathon_settings | to_nice_json }}\n"
    dest: "{{ monitoring_marathon_file }}"
    mode: "0644"
  when: monitoring_is_master
