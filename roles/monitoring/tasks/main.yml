# Includes, so that a cluster without monitoring loads nothing else.
- name: Set up monitoring
  include_tasks: enable.yml
  when: monitoring_enabled | bool

- when: not monitoring_enabled | bool
  block:
    - name: Look for monitoring from an earlier run
      stat:
        path: "{{ monitoring_etc }}"
      register: monitoring_found

    - name: Remove monitoring
      include_tasks: disable.yml
      when: monitoring_found.stat.exists
