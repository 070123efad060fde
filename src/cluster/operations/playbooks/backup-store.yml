# `provision decommission` moves the built-in backup repository with this.
- name: Move the built-in backup repository
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  roles: [backup-store]
