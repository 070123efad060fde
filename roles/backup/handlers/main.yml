# The timer holds on to the service as it was read.
- name: systemd reads how a backup is made
  systemd:
    daemon_reload: true
