- name: restart dns
  when: dns_enabled | bool and dns_service | default({}) is not changed
  block:
    - import_tasks: restart.yml

- name: restart group dns
  shell: systemctl daemon-reload && systemctl try-restart 'provision-dns-group@*'
  when: dns_enabled | bool
