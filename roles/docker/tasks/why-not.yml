# systemctl only says where to look.
- name: why Docker does not start
  command:
    argv:
      - sh
      - -c
      - journalctl -q -t dockerd -o cat -n 3 >&2; exit 1
