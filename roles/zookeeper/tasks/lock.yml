# The end of a change over, or back: only once every host has been through this run, and speaks as all will.
- name: which hosts may still speak otherwise
  debug:
    msg: >-
      {{ "TLS is taken" if not zookeeper_tls else "plain text is taken" if zookeeper_takes_plain | bool else "ZooKeeper admits slaves" }}
      until a run has reached {{ zookeeper_awaited | join(", ") }}
  run_once: true
  when: >-
    (zookeeper_tls and (zookeeper_takes_plain | bool or zookeeper_admitted_slaves | bool) or zookeeper_left_locked | length > 0)
    and zookeeper_awaited | length > 0

- name: ZooKeeper takes TLS alone, and of masters
  import_tasks: configure.yml
  vars:
    zookeeper_link: locked
    zookeeper_awaits_slaves: false
  when: zookeeper_tls and (zookeeper_takes_plain | bool or zookeeper_admitted_slaves | bool) and zookeeper_awaited | length == 0

- name: nobody is let in by plain text any more
  file:
    path: "{{ zookeeper_plain_text }}"
    state: absent
  when: zookeeper_tls and zookeeper_awaited | length == 0

- import_tasks: unlock.yml
  when: not zookeeper_tls and zookeeper_awaited | length == 0
