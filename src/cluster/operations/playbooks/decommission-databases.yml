# `provision decommission HOST` in a cluster with database hosts. It runs first, because the role may refuse.
- name: Remove the hosts from the databases
  hosts: "{{ leaving }}"
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    # decommission.yml reports an unreachable host, after it has stopped monitoring it.
    - name: Check for the replicated databases
      stat:
        path: /etc/provision/database
      register: replicated_databases
      ignore_unreachable: true

    - name: Leave the replicated databases
      include_role: {name: cluster-database, tasks_from: decommission}
      when: replicated_databases.stat.exists | default(false)
