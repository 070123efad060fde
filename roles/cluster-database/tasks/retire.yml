# Stops what this host no longer runs. The databases' files stay.
- when: provision_db_own.hasPatroni and not provision_db_is_host
  block:
    - name: Move the primary to another host
      shell: |
        systemctl is-active --quiet provision-patroni || exit 0
        provision-database switchover --from {{ inventory_hostname | quote }} || [ {{ provision_db_is_replaced | bool | int }} = 1 ]
      vars:
        # No remaining host belongs to this one's cluster.
        provision_db_is_replaced: "{{ provision_db_is_new | default(false) | bool }}"

    - name: Disable Patroni and the control service
      systemd:
        name: "{{ item }}"
        state: stopped
        enabled: false
      loop: [provision-patroni, provision-database]

    - name: Remove the database settings
      file:
        path: "{{ provision_db_etc }}/{{ item }}"
        state: absent
      loop: [settings.json, patroni.yml]

- when: provision_db_own.hasEtcd and not provision_db_is_voter
  block:
    - name: Disable etcd
      systemd:
        name: provision-etcd
        state: stopped
        enabled: false

    - name: Remove the data and the key of etcd
      file:
        path: "{{ item }}"
        state: absent
      loop: [/var/lib/provision-etcd/member, "{{ provision_db_etc }}/tls"]
