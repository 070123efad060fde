- name: Create the backup store's directory
  file:
    path: "{{ backup_store_dir }}"
    state: directory
    mode: "0700"

- name: Configure the backup store
  template:
    src: "{{ item.name }}.j2"
    dest: "{{ item.directory }}/{{ item.name }}"
    mode: "0644"
  loop:
    - {name: store.json, directory: "{{ backup_store_etc }}"}
    - {name: provision-backup-store.service, directory: /etc/systemd/system}
    - {name: provision-backup-store.socket, directory: /etc/systemd/system}
  register: backup_store_configured

# Not a handler: the next tasks need the store.
- name: Restart the backup store
  shell: systemctl daemon-reload && systemctl stop provision-backup-store.socket provision-backup-store.service
  when: backup_store_configured is changed and backup_store_own.hasSocket

- name: Start the backup store
  systemd:
    name: provision-backup-store.socket
    state: started
    enabled: true
  when: backup_store_own.hasSocket or not ansible_check_mode
