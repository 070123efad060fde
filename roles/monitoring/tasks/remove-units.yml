- name: Find the monitoring units
  find:
    paths: /etc/systemd/system
    patterns: "{{ monitoring_removed_units | map('regex_replace', '$', '.service') | list }}"
  register: monitoring_units

- name: Stop the monitoring units
  systemd:
    name: "{{ item | basename }}"
    state: stopped
    enabled: false
  loop: "{{ monitoring_units.files | map(attribute='path') | list }}"

- name: Remove the monitoring units and the servers' settings
  file:
    path: "{{ item }}"
    state: absent
  loop: >-
    {{ monitoring_units.files | map(attribute="path") | list
    + [monitoring_marathon_file, monitoring_etc ~ "/alertmanager.yml", monitoring_etc ~ "/prometheus.yml"] }}
  diff: false
