- name: Record the backup stores
  copy:
    content: "{{ backup_store_record | to_nice_json }}\n"
    dest: "{{ backup_store_file }}"
    group: "{{ 'marathon' if inventory_hostname in backup_store_masters else 'root' }}"
    mode: "0640"
  diff: false
  when: backup_store_own.isMember and inventory_hostname in backup_store_masters + backup_store_serving

- name: Remove the record from hosts without a backup store
  file:
    path: "{{ backup_store_file }}"
    state: absent
  diff: false
  when: backup_store_own.record and inventory_hostname not in backup_store_masters + backup_store_serving

- name: Remove the record that the host had in its former role
  file:
    path: "{{ backup_store_former_file }}"
    state: absent
  diff: false
  when: backup_store_own.record and backup_store_own.isMember
