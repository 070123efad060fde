# `provision renew`: another authority takes the place of the cluster's own, and every host gets a certificate of it. In three
# steps, so that everybody trusts the certificates that are shown at any time; after each, ZooKeeper restarts host by host.
# One that is interrupted goes on with the next run of site.yml.
- name: hosts trust the next authority as well
  hosts: mesos_masters:mesos_slaves
  become: true
  vars:
    certificates_renew_authority: true
  pre_tasks:
    - name: whether this host has a certificate
      stat:
        path: /etc/provision/tls/host.pem
      register: renewed_host

    - name: there are certificates to renew
      assert:
        that: ansible_play_hosts | map("extract", hostvars, ["renewed_host", "stat", "exists"]) | select | list | length > 0
        fail_msg: "the hosts of this cluster speak plain text: provision INVENTORY gives them certificates, or says why not"
        quiet: true
  # Not of the play: a host that cannot be reached from the start is told by the last one.
  roles: [{role: certificates, any_errors_fatal: true}]

- name: and so does ZooKeeper
  hosts: mesos_masters
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [zookeeper]

- name: it signs, and the last one is still trusted
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [certificates]

- name: and so does ZooKeeper
  hosts: mesos_masters
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [zookeeper]

- name: the last one is trusted no more
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [certificates]

- name: and so does ZooKeeper
  hosts: mesos_masters
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [zookeeper]

# A host that does not follow keeps the others from going on.
- name: every step was taken
  hosts: mesos_masters
  become: true
  gather_facts: false
  tasks:
    - name: in how many parts the authority is
      command: grep -c BEGIN /etc/provision/authority.pem
      register: renewed_authority
      changed_when: false

    - name: the last one is gone
      assert:
        that: renewed_authority.stdout == "3"
        fail_msg: >-
          the last authority is still trusted: a host could not be reached, or did not follow. provision doctor says what is
          wrong with it; then type provision renew again, which goes on where this one ended
        quiet: true
