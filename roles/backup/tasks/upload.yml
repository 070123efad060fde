- name: Install the upload service
  template:
    src: provision-backup-upload.service.j2
    dest: /etc/systemd/system/provision-backup-upload.service
    mode: "0644"
  notify: systemd reads how a backup is made

- name: Install the upload timer
  copy:
    src: provision-backup-upload.timer
    dest: /etc/systemd/system/provision-backup-upload.timer
    mode: "0644"

- name: Start the upload timer
  systemd:
    name: provision-backup-upload.timer
    state: started
    enabled: true
