# A handler is still owed where a run ends between the file and this.
- name: systemd reads the units of the role haproxy
  systemd:
    daemon_reload: true

- name: restart haproxy-bridge
  when: haproxy_bridge == "daemon" and haproxy_bridge_service | default({}) is not changed
  service:
    name: haproxy-bridge
    state: restarted
