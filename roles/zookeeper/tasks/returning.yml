# Masters that come back bring the data of the day they left. As a majority they would make the others take it.
- name: which part this server has
  command:
    argv: "{{ zookeeper_status_command }}"
  register: zookeeper_part
  changed_when: false
  failed_when: false
  when: zookeeper_log.matched > 0

- name: it is clear whose data counts
  assert:
    that: not zookeeper_is_split | bool
    fail_msg: >-
      {{ zookeeper_keepers | map(attribute="host") | join(", ") }} hold the data of different ZooKeeper ensembles, as where masters
      come back that had left, and only one can stay. On those that come back type: systemctl stop zookeeper. On those that have
      the apps of today: systemctl start zookeeper. Then run this again, which lays the old data aside
    quiet: true
  any_errors_fatal: true

- name: a server that comes back begins empty
  shell:
    cmd: |
      set -e
      # Also one that is just being started again. Where the package was removed there is none.
      service zookeeper stop || ! service zookeeper status
      mv -T version-2 "aside-$(date +%s)"
    chdir: "{{ zookeeper_data_dir }}"
  register: zookeeper_aside
  when: inventory_hostname in zookeeper_returning
