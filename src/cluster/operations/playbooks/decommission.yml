# `provision decommission HOST`
- name: take hosts out of the cluster
  hosts: "{{ leaving }}"
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: its services have ended for good
      systemd:
        name: "{{ unit }}"
        state: stopped
        enabled: false
      loop: "{{ leaving_units[inventory_hostname] }}"
      loop_control:
        loop_var: unit

    - name: whether it makes backups
      stat:
        path: /etc/systemd/system/provision-backup.timer
      register: backup_timer

    - name: it makes none any more
      systemd:
        name: provision-backup.timer
        state: stopped
        enabled: false
      when: backup_timer.stat.exists

    - name: it takes no password of Marathon's with it
      file:
        path: "{{ item }}"
        state: absent
      loop:
        - /etc/marathon/conf/http_credentials
        - /etc/default/marathon
        - /etc/haproxy/marathon-credentials
      diff: false

    # Whoever gets the host or its disk next would be a master, or a slave that is sent apps and their
    # variables. The last masters keep the only copies that there are.
    - name: it takes no key with it
      file:
        path: "{{ item }}"
        state: absent
      loop:
        - /etc/provision/authority.pem
        - /etc/provision/tls/users
        - /etc/provision/tls/host.pem
        - /etc/zookeeper/conf/host.pem
        - /etc/provision/front
        - /etc/haproxy/acme
      diff: false
      when: groups["mesos_masters"] | default([]) | difference(leaving.split(",")) | length > 0
