# The backups stay on the disk.
- name: Stop the backup store
  systemd:
    name: "{{ item }}"
    state: stopped
    enabled: "{{ false if item.endswith('.socket') else omit }}"
  loop: [provision-backup-store.socket, provision-backup-store.service]

- name: Remove the backup store's units
  file:
    path: /etc/systemd/system/{{ item }}
    state: absent
  loop: [provision-backup-store.service, provision-backup-store.socket]
