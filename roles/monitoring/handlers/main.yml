- name: restart monitoring
  systemd:
    name: "{{ item }}"
    state: restarted
    daemon_reload: true
  loop: "{{ monitoring_programs | list }}"
  when: monitoring_enabled | bool and not ansible_check_mode

# A reload keeps the state of pending alerts. A unit that has just started may not handle the signal yet, and then restarts.
- name: reload monitoring
  systemd:
    name: "{{ item }}"
    state: reloaded
  loop: [provision-prometheus, provision-alertmanager]
  when: monitoring_enabled | bool and monitoring_is_master and not ansible_check_mode
